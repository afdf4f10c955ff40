/* SPDX-License-Identifier: Apache-2.0 */
/* step: the grants of an image, and the offer that follows from them. [fields: unchecked] */
#include "agent/runtime/image/sharing/grants.h"

#include "agent/runtime/image/image_index.h"
#include "api/machinery/tripod/image_sharing.h"
#include "base/array.h"

#define GRANTS_MAX 100

static void remove_grant(struct image *i, size_t place)
{
	struct image_grant *g = &i->grants[place];

	free(g->name);
	free(g->key);
	memmove(g, g + 1, (--i->grant_count - place) * sizeof(*g));
}

void image_add_grant(struct image *i, const char *name, const char *key, int64_t confirmed_ms)
{
	for (size_t n = i->grant_count; n-- > 0;)
		if (strcmp(i->grants[n].name, name) == 0 && strcmp(i->grants[n].key, key) == 0)
			remove_grant(i, n);
	if (i->grant_count == GRANTS_MAX)
		remove_grant(i, 0);
	ARRAY_RESIZE(i->grants, i->grant_count + 1);
	i->grants[i->grant_count++] =
		(struct image_grant){ mem_strdup(name), mem_strdup(key), confirmed_ms };
}

void image_clear_grants(struct image *i)
{
	while (i->grant_count > 0)
		remove_grant(i, i->grant_count - 1);
	free(i->grants);
	i->grants = NULL;
}

const char *image_offered_digest(const struct image *i, const struct image_ref *ref)
{
	return ref->digest[0] != '\0' ? ref->digest : i->digest;
}

/* Registries give access to whole repositories. */
static bool is_in_repository(struct arena *a, const char *name, const struct image_ref *ref)
{
	struct image_ref other;
	scoped_err struct err *e = image_ref_parse(a, name, &other);

	return e == NULL && strcmp(other.registry, ref->registry) == 0 &&
	       strcmp(other.repository, ref->repository) == 0;
}

bool image_make_offer(struct arena *a, const struct image *i, const struct image_ref *ref,
		      struct value *ret)
{
	struct value keys = value_list();
	int64_t confirmed_ms = 0;

	if (image_is_provided_as(i, ref->name))
		value_append(a, &keys, value_str(IMAGE_KEY_PUBLIC));
	for (size_t n = 0; n < i->grant_count; n++) {
		const struct image_grant *g = &i->grants[n];

		if (is_in_repository(a, g->name, ref) && !value_list_has(&keys, BYTES_STR(g->key)))
			value_append(a, &keys, value_str(g->key));
		if (strcmp(g->name, ref->name) == 0)
			confirmed_ms = max(confirmed_ms, g->confirmed_ms);
	}
	*ret = value_object();
	value_set_str(a, ret, "digest", image_offered_digest(i, ref));
	value_set(a, ret, "keys", keys);
	value_set(a, ret, "confirmedMs", value_int(confirmed_ms));
	return value_count(&keys) > 0;
}
