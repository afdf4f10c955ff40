/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the record of a manifest, a ConfigMap in kube-system with the objects that the file created. A
 * later leader compares it with its own file.
 */
#include <ctype.h>

#include <openssl/evp.h>

#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "master/manifests/manifest.h"

#define NAME_PART_MAX  60
#define VERSIONS_MAX   64
#define VERSION_DIGITS 12

/* "ingress/Nginx_1.yaml" -> "manifest-ingress-nginx-1.yaml-5f0c6d21e3" */
static const char *name_record(struct arena *a, const char *path)
{
	uint8_t hash[EVP_MAX_MD_SIZE];
	char part[NAME_PART_MAX + 1];
	size_t n = 0;

	ASSERT(EVP_Digest(path, strlen(path), hash, NULL, EVP_sha256(), NULL) == 1);
	for (; path[n] != '\0' && n < NAME_PART_MAX; n++) {
		char c = (char)tolower((unsigned char)path[n]);

		part[n] = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') ? c : '-';
	}
	part[n] = '\0';
	return arena_printf(a, "manifest-%s-%02x%02x%02x%02x%02x", part, hash[0], hash[1], hash[2],
			    hash[3], hash[4]);
}

struct manifest_record *manifest_record_new(const char *path)
{
	struct manifest_record *r = NEW(struct manifest_record);

	arena_init(&r->arena, 1024);
	r->path = arena_strdup(&r->arena, path);
	r->name = name_record(&r->arena, path);
	r->master = "";
	r->hash = "";
	r->versions = mem_strdup("");
	return r;
}

void manifest_record_free(struct manifest_record *r)
{
	if (r == NULL)
		return;
	arena_deinit(&r->arena);
	free(r->versions);
	free(r);
}

static void add_entry(struct manifest_record *r, const struct manifest_entry *e)
{
	struct arena *a = &r->arena;

	ARENA_GROW(a, r->entries, r->count, r->cap);
	r->entries[r->count++] =
		(struct manifest_entry){ .api_version = arena_strdup(a, e->api_version),
					 .kind = arena_strdup(a, e->kind),
					 .ns = arena_strdup(a, e->ns),
					 .name = arena_strdup(a, e->name) };
}

void manifest_record_add(struct manifest_record *r, const struct manifest_object *o)
{
	add_entry(r, &(struct manifest_entry){ o->api_version, o->kind, o->ns, o->name });
	r->dirty = true;
}

static const char *find_version(const struct manifest_record *r, const char *hash)
{
	return memmem(r->versions, strlen(r->versions), hash, strnlen(hash, VERSION_DIGITS));
}

static void add_version(struct manifest_record *r, const char *hash)
{
	char *earlier = r->versions;

	r->versions = mem_printf("%.*s %.*s", VERSION_DIGITS, hash,
				 (VERSIONS_MAX - 1) * (VERSION_DIGITS + 1), earlier);
	free(earlier);
}

void manifest_record_begin(struct manifest_record *r, const char *master, const char *hash)
{
	r->state = RECORD_APPLIED;
	if (strcmp(r->master, master) != 0) {
		r->master = arena_strdup(&r->arena, master);
		r->dirty = true;
	}
	if (find_version(r, hash) != r->versions) {
		add_version(r, hash);
		r->hash = "";
		r->dirty = true;
	}
}

bool manifest_record_supersedes(const struct manifest_record *r, const char *hash)
{
	const char *found = find_version(r, hash);

	return found != NULL && found != r->versions;
}

struct manifest_record *manifest_record_read(const struct value *config_map)
{
	const struct value *data = value_get(config_map, "data"),
			   *text = value_get(data, "objects");
	struct value objects = value_null();
	struct manifest_record *r;
	scoped_arena a = { 0 };

	if (value_count(data) == 0 || value_get_bytes(data, "file").len == 0)
		return NULL;
	err_free(json_parse(&a, value_bytes(text), &objects));
	r = manifest_record_new(value_get_cstr(&a, data, "file"));
	r->name = metadata_name(&r->arena, config_map);
	r->master = value_get_cstr(&r->arena, data, "master");
	r->hash = value_get_cstr(&r->arena, data, "hash");
	free(r->versions);
	r->versions = mem_text(value_get_bytes(data, "versions"));
	if (r->versions[0] == '\0' && r->hash[0] != '\0') /* Written by an earlier release. */
		add_version(r, r->hash);
	VALUE_FOR(o, &objects)
		add_entry(r, &(struct manifest_entry){
				     value_get_cstr(&a, o, "apiVersion"),
				     value_get_cstr(&a, o, "kind"),
				     value_get_cstr(&a, o, "namespace"),
				     value_get_cstr(&a, o, "name"),
			     });
	return r;
}

/* A JSON list with one object on each line, so that people can read the ConfigMap. */
static void write_entries(struct arena *a, const struct manifest_record *r, struct buf *out)
{
	for (size_t i = 0; i < r->count; i++) {
		const struct manifest_entry *e = &r->entries[i];
		struct value entry = value_object();

		value_set_str(a, &entry, "apiVersion", e->api_version);
		value_set_str(a, &entry, "kind", e->kind);
		if (e->ns[0] != '\0')
			value_set_str(a, &entry, "namespace", e->ns);
		value_set_str(a, &entry, "name", e->name);
		buf_add_str(out, i == 0 ? "[\n" : ",\n");
		json_write(out, &entry);
	}
	buf_add_str(out, r->count == 0 ? "[]" : "\n]");
}

void manifest_record_write(const struct manifest_record *r, struct buf *out)
{
	struct value config_map = value_object(), *meta, *data;
	scoped_buf entries = { 0 };
	scoped_arena a = { 0 };

	write_entries(&a, r, &entries);
	value_set_str(&a, &config_map, "apiVersion", "v1");
	value_set_str(&a, &config_map, "kind", "ConfigMap");
	meta = value_need_object(&a, &config_map, "metadata");
	value_set_str(&a, meta, "name", r->name);
	value_set_str(&a, meta, "namespace", "kube-system");
	value_set_str(&a, value_need_object(&a, meta, "labels"), MANIFEST_LABEL, "true");
	data = value_need_object(&a, &config_map, "data");
	value_set_str(&a, data, "file", r->path);
	value_set_str(&a, data, "master", r->master);
	value_set_str(&a, data, "hash", r->hash);
	value_set_str(&a, data, "versions", r->versions);
	value_set(&a, data, "objects", value_text(buf_bytes(&entries)));
	json_write(out, &config_map);
}
