/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: field owners of a Scale (KEP-2222: the scale subresource has its own field managers, who
 * own one field of the parent).
 *
 * As in Kubernetes, only appliers are the same manager in both versions. So even a write that does
 * not change the replicas moves them from an "Update" entry of the parent to one without a time,
 * and changes the object.
 */
#include "api/machinery/patch/managed_scale.h"

#include "api/machinery/patch/managed_rules.h"

#define SCALE_VERSION "autoscaling/v1"

static void read_entries(struct arena *a, const struct value *meta, struct managed_entries *ret)
{
	struct err *e = managed_entries_read(a, value_get(meta, "managedFields"), ret);

	if (e != NULL)
		*ret = (struct managed_entries){ 0 };
	err_free(e);
}

static const struct field_set *path_for(struct arena *a, const struct replicas_paths *paths,
					const struct managed_entry *e, const struct field_set *own)
{
	const struct value *other = value_get_key(&paths->others, e->api_version);

	if (other == NULL)
		return own;
	return value_empty(other) ? NULL : field_set_path(a, value_cstr(a, other));
}

static bool has_replicas(struct arena *a, const struct managed_entry *e,
			 const struct field_set *path)
{
	return field_set_intersection(a, e->set, path) != NULL;
}

void managed_scale_from(struct arena *a, struct type t, const struct replicas_paths *paths,
			const struct value *parent, struct value *scale_meta)
{
	const struct field_set *path = field_set_path(a, paths->own);
	struct managed_entries entries;
	size_t kept = 0;

	read_entries(a, value_get(parent, "metadata"), &entries);
	for (size_t i = 0; i < entries.count; i++) {
		struct managed_entry e = entries.items[i];

		if (!managed_knows_version(t, e.api_version) ||
		    !has_replicas(a, &e, path_for(a, paths, &e, path)))
			continue;
		e.api_version = BYTES_STR(SCALE_VERSION);
		e.set = field_set_path(a, "spec.replicas");
		entries.items[kept++] = e;
	}
	entries.count = kept;
	managed_entries_write(a, &entries, scale_meta);
}

static const char *applier_key(struct arena *a, const struct managed_entry *e)
{
	return arena_printf(a, "%zu:%.*s%.*s", e->manager.len, BYTES_ARGS(e->manager),
			    BYTES_ARGS(e->subresource));
}

/* The positions of the appliers' entries, by applier_key. */
static struct value index_appliers(struct arena *a, const struct managed_entries *entries)
{
	struct value index = value_object();

	for (size_t i = entries->count; i-- > 0;) {
		if (managed_is_apply(&entries->items[i]))
			value_set(a, &index, applier_key(a, &entries->items[i]),
				  value_int((int64_t)i));
	}
	return index;
}

/* Removes the entry of an applier from those of the Scale, if it exists. */
static bool take_applier(struct arena *a, struct managed_entries *scale,
			 const struct value *appliers, const struct managed_entry *writer)
{
	const struct value *at = value_get(appliers, applier_key(a, writer));

	if (at == NULL || !managed_is_apply(writer))
		return false;
	scale->items[at->integer].set = NULL;
	return true;
}

void managed_scale_to(struct arena *a, struct type t, const struct replicas_paths *paths,
		      struct value *parent, const struct value *scale_meta)
{
	const struct field_set *path = field_set_path(a, paths->own);
	const struct field_set *in_scale = field_set_path(a, "spec.replicas");
	struct value *meta = value_need_object(a, parent, "metadata");
	char version[API_VERSION_MAX];
	struct managed_entries entries;
	struct managed_entries scale;
	struct value appliers;

	read_entries(a, meta, &entries);
	read_entries(a, scale_meta, &scale);
	appliers = index_appliers(a, &scale);
	for (size_t i = 0; i < entries.count; i++) {
		struct managed_entry *e = &entries.items[i];
		const struct field_set *replicas = path_for(a, paths, e, path);

		if (!managed_knows_version(t, e->api_version))
			e->set = NULL;
		else if (has_replicas(a, e, replicas) && !take_applier(a, &scale, &appliers, e))
			e->set = field_set_difference(a, e->set, replicas);
	}
	for (size_t i = 0; i < scale.count; i++) {
		struct managed_entry e = scale.items[i];

		if (!has_replicas(a, &e, in_scale))
			continue;
		e.api_version = BYTES_STR(arena_strdup(a, type_api_version(t, version)));
		e.set = path;
		e.time = BYTES(NULL, 0);
		managed_entries_add(a, &entries, &e);
	}
	managed_entries_sweep(&entries);
	managed_entries_write(a, &entries, meta);
}
