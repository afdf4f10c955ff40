/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: builds the files of a volume from API objects.
 *
 * A projected volume combines the files of its sources. The API rejects explicit paths that occur
 * twice; if keys collide, the later source wins, as in kubelet. Missing optional objects and items
 * give no files.
 */
#include "agent/storage/volume/volume_payload.h"

#include <string.h>

#include "agent/storage/volume/trust_bundle.h"
#include "base/array.h"
#include "base/cause/cause.h"
#include "base/limits.h"
#include "base/map.h"

/* A few bytes of a pod's spec can name a large object once more. */
static struct err *count_file(struct volume_files *files, const char *path, struct bytes data)
{
	const size_t entry_bytes = files->in_memory ? 4096 : 512;

	files->pod_bytes += entry_bytes + data.len;
	for (const char *c = path; *c != '\0'; c++)
		files->pod_bytes += *c == '/' ? entry_bytes : 0;
	if (files->pod_bytes <= (size_t)LIMIT_POD_VOLUME_FILE_BYTES)
		return NULL;
	return err_new(ERR_TOO_LARGE, "the files of the pod's volumes need more than %d MiB",
		       (int)(LIMIT_POD_VOLUME_FILE_BYTES >> 20));
}

/* Removes the components "." and "", which the API accepts. It refuses "..". */
static const char *clean_path(struct arena *a, const char *path)
{
	scoped_free char *copy = mem_strdup(path);
	scoped_buf out = { 0 };
	char *rest = copy;

	while (rest != NULL) {
		const char *part = strsep(&rest, "/");

		if (part[0] != '\0' && strcmp(part, ".") != 0)
			buf_printf(&out, "%s%s", out.len > 0 ? "/" : "", part);
	}
	return arena_text(a, buf_bytes(&out));
}

static struct err *add_file(struct arena *a, struct volume_files *files, const char *path,
			    struct bytes data, uint32_t mode, int64_t user)
{
	TRY(count_file(files, path, data));
	ARENA_GROW(a, files->items, files->count, files->cap);
	files->items[files->count++] =
		(struct volume_file){ clean_path(a, path), data, mode, user };
	return NULL;
}

/* If several files have the same path, keeps the last one at the position of the first. */
static void merge_files(struct volume_files *files)
{
	struct map places = { 0 }; /* path -> index + 1 */
	size_t count = 0;

	for (size_t i = 0; i < files->count; i++) {
		struct bytes path = BYTES_STR(files->items[i].path);
		size_t place = (uintptr_t)map_get(&places, path);

		if (place == 0) {
			place = ++count;
			map_set(&places, path, (void *)(uintptr_t)place);
		}
		files->items[place - 1] = files->items[i];
	}
	files->count = count;
	map_deinit(&places);
}

static uint32_t get_mode(const struct value *item, const struct value *default_mode)
{
	const struct value *own = value_get(item, "mode");

	if (own != NULL)
		return (uint32_t)value_integer(own) & 0777;
	return default_mode != NULL ? (uint32_t)value_integer(default_mode) & 0777 : 0644;
}

static const struct value *find_entry(const struct value *object, struct bytes key)
{
	const struct value *v = value_get_key(value_get(object, "data"), key);

	return v != NULL ? v : value_get_key(value_get(object, "binaryData"), key);
}

static struct err *add_all_keys(struct arena *a, const struct value *map,
				const struct value *default_mode, struct volume_files *files)
{
	for (size_t i = 0; i < value_member_count(map); i++) {
		struct bytes key = member_key(value_member_at(map, i));

		TRY(add_file(a, files, arena_text(a, key),
			     value_bytes(&value_member_at(map, i)->value),
			     get_mode(NULL, default_mode), -1));
	}
	return NULL;
}

/* All keys of a ConfigMap or Secret, or the selected items. */
static struct err *add_object(struct arena *a, const struct payload_inputs *in,
			      enum source_kind kind, const struct value *source, const char *name,
			      const struct value *default_mode, struct volume_files *files)
{
	const struct value *object = in->object(in->data, kind, name);
	const struct value *items = value_get(source, "items");
	bool optional = value_true(value_get(source, "optional"));

	if (object == NULL && optional)
		return NULL;
	if (object == NULL)
		return err_because(CAUSE(ConfigSourceMissing),
				   err_new(ERR_NOT_FOUND, "%s \"%s\" not found",
					   kind == SOURCE_SECRET ? "secret" : "configmap", name));
	if (value_count(items) == 0) {
		TRY(add_all_keys(a, value_get(object, "data"), default_mode, files));
		return add_all_keys(a, value_get(object, "binaryData"), default_mode, files);
	}
	VALUE_FOR(item, items) {
		const struct value *data = find_entry(object, value_get_bytes(item, "key"));

		if (data == NULL && optional)
			continue;
		if (data == NULL)
			return err_because(
				CAUSE(ConfigKeyMissing),
				err_new(ERR_BAD_REQUEST, "%s key: %s",
					kind == SOURCE_SECRET
						? "references non-existent secret"
						: "configmap references non-existent config",
					value_get_cstr(a, item, "key")));
		TRY(add_file(a, files, value_get_cstr(a, item, "path"), value_bytes(data),
			     get_mode(item, default_mode), -1));
	}
	return NULL;
}

static struct err *add_pod_fields(struct arena *a, const struct payload_inputs *in,
				  const struct value *items, const struct value *default_mode,
				  struct volume_files *files)
{
	VALUE_FOR(item, items) {
		const struct value *field = value_get(item, "fieldRef");
		const struct value *resource = value_get(item, "resourceFieldRef");
		struct bytes text;

		if (field != NULL)
			TRY(volume_downward_field(a, in->pod, value_get_cstr(a, field, "fieldPath"),
						  &text));
		else
			TRY(volume_downward_resource(a, in->pod, NULL, resource, &in->node, &text));
		TRY(add_file(a, files, value_get_cstr(a, item, "path"), text,
			     get_mode(item, default_mode), -1));
	}
	return NULL;
}

/* Like kubelet: mode 0600 if the pod has a single known user, or with fsGroup. No path, no file. */
static struct err *add_credential(struct arena *a, const struct payload_inputs *in,
				  const struct volume *v, const struct value *path,
				  struct bytes data, struct volume_files *files)
{
	uint32_t mode = get_mode(NULL, value_get(v->value, "defaultMode"));

	if (value_empty(path))
		return NULL;
	if (in->plan->fs_user >= 0 || in->plan->fs_group >= 0)
		mode = 0600;
	return add_file(a, files, value_cstr(a, path), data, mode, in->plan->fs_user);
}

static struct err *add_trust_bundle(struct arena *a, const struct payload_inputs *in,
				    const struct volume *v, const struct value *source,
				    struct volume_files *files)
{
	struct bytes text;

	TRY(trust_bundle_make(a, &in->trust_bundles, source, &text));
	return add_credential(a, in, v, value_get(source, "path"), text, files);
}

static struct err *add_certificate(struct arena *a, const struct payload_inputs *in,
				   const struct volume *v, size_t index, const struct value *source,
				   struct volume_files *files)
{
	struct bytes key, chain;
	uint8_t *both;

	TRY(in->certificate(in->data, v, index, &key, &chain));
	both = arena_alloc(a, key.len + chain.len);
	memcpy(both, key.data, key.len);
	memcpy(both + key.len, chain.data, chain.len);
	TRY(add_credential(a, in, v, value_get(source, "credentialBundlePath"),
			   BYTES(both, key.len + chain.len), files));
	TRY(add_credential(a, in, v, value_get(source, "keyPath"), BYTES(both, key.len), files));
	return add_credential(a, in, v, value_get(source, "certificateChainPath"),
			      BYTES(both + key.len, chain.len), files);
}

static struct err *add_projected(struct arena *a, const struct payload_inputs *in,
				 const struct volume *v, struct volume_files *files)
{
	const struct value *sources = value_get(v->value, "sources");
	const struct value *default_mode = value_get(v->value, "defaultMode");

	for (size_t i = 0; i < value_count(sources); i++) {
		const struct value *s = value_at(sources, i);
		const struct value *part;

		if ((part = value_get(s, "configMap")) != NULL)
			TRY(add_object(a, in, SOURCE_CONFIG_MAP, part,
				       value_get_cstr(a, part, "name"), default_mode, files));
		else if ((part = value_get(s, "secret")) != NULL)
			TRY(add_object(a, in, SOURCE_SECRET, part, value_get_cstr(a, part, "name"),
				       default_mode, files));
		else if ((part = value_get(s, "downwardAPI")) != NULL)
			TRY(add_pod_fields(a, in, value_get(part, "items"), default_mode, files));
		else if ((part = value_get(s, "serviceAccountToken")) != NULL)
			TRY(add_credential(a, in, v, value_get(part, "path"),
					   in->token(in->data, v, i), files));
		else if ((part = value_get(s, "clusterTrustBundle")) != NULL)
			TRY(add_trust_bundle(a, in, v, part, files));
		else if ((part = value_get(s, "podCertificate")) != NULL)
			TRY(add_certificate(a, in, v, i, part, files));
	}
	return NULL;
}

struct err *volume_payload_make(struct arena *a, const struct payload_inputs *in,
				const struct volume *v, struct volume_files *ret)
{
	const struct value *default_mode = value_get(v->value, "defaultMode");

	*ret = (struct volume_files){ .in_memory = v->memory, .pod_bytes = in->pod_bytes };
	switch (v->kind) {
	case VOLUME_CONFIG_MAP:
		TRY(add_object(a, in, SOURCE_CONFIG_MAP, v->value,
			       value_get_cstr(a, v->value, "name"), default_mode, ret));
		break;
	case VOLUME_SECRET:
		TRY(add_object(a, in, SOURCE_SECRET, v->value,
			       value_get_cstr(a, v->value, "secretName"), default_mode, ret));
		break;
	case VOLUME_DOWNWARD_API:
		TRY(add_pod_fields(a, in, value_get(v->value, "items"), default_mode, ret));
		break;
	case VOLUME_PROJECTED:
		TRY(add_projected(a, in, v, ret));
		break;
	case VOLUME_EMPTY_DIR:
	case VOLUME_HOST_PATH:
	case VOLUME_CLAIM:
	case VOLUME_IMAGE:
		break;
	}
	merge_files(ret);
	return NULL;
}
