/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: compiles custom kinds from definitions in the store's memory. The lock is held for
 * look-ups only: two loops may compile the same kind at the same time, and one result is dropped.
 */
#include "api/server/custom_kinds.h"

#include <pthread.h>

#define LOG_COMPONENT "api"
#include "api/machinery/condition.h"
#include "api/machinery/storage_keys.h"
#include "api/server/admission.h"
#include "api/server/verbs/prefix_state.h"
#include "api/machinery/codec/json.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/list.h"
#include "base/map.h"

#define SWEEP_MIN  64
#define SLOW_BYTES (32 * 1024) /* Size of a definition that takes about 2 ms to compile. */

/* A compiled kind. Key: "v1/widgets.example.com". */
struct kept_kind {
	struct list link; /* In `used`. */
	struct custom *custom;
	size_t bytes;
	size_t name_len;
	char name[];
};

/* The heads of a definition. Key: "widgets.example.com". */
struct definition {
	int64_t revision;
	bool established;
	size_t count;
	struct custom **heads;
	char name[];
};

struct custom_kinds {
	pthread_mutex_t lock; /* Protects everything below. */
	struct map map;       /* Of struct kept_kind. */
	struct list used;     /* The same, least recently used first. */
	size_t bytes;         /* Sum of kept_kind.bytes. */
	struct map definitions;
	size_t sweep_at; /* Number of definitions at which deleted ones are looked for. */
};

struct custom_kinds *custom_kinds_new(void)
{
	struct custom_kinds *k = NEW(struct custom_kinds);

	pthread_mutex_init(&k->lock, NULL);
	list_init(&k->used);
	k->sweep_at = SWEEP_MIN;
	return k;
}

static void free_kept(struct custom_kinds *k, struct kept_kind *kept)
{
	if (kept == NULL)
		return;
	map_remove(&k->map, BYTES(kept->name, kept->name_len));
	list_remove(&kept->link);
	k->bytes -= kept->bytes;
	custom_unref(kept->custom);
	free(kept);
}

static void free_definition(struct definition *d)
{
	if (d == NULL)
		return;
	for (size_t i = 0; i < d->count; i++)
		custom_unref(d->heads[i]);
	free(d->heads);
	free(d);
}

void custom_kinds_free(struct custom_kinds *k)
{
	if (k == NULL)
		return;
	LIST_FOR_SAFE(l, &k->used) {
		free_kept(k, container_of(l, struct kept_kind, link));
	}
	MAP_FOR(void, d, &k->definitions)
		free_definition(d);
	map_deinit(&k->map);
	map_deinit(&k->definitions);
	pthread_mutex_destroy(&k->lock);
	free(k);
}

/* ---- definitions ---- */

static bool has_condition(const struct value *definition, const char *type)
{
	return condition_is(value_get(definition, "status"), type, "True");
}

/* A kind whose names are taken by another kind of its group is not served. */
static bool is_accepted(const struct value *definition)
{
	return has_condition(definition, "Established") ||
	       has_condition(definition, "NamesAccepted");
}

static struct err *read_definition(struct arena *a, struct bytes stored, struct value *ret)
{
	struct type t;

	return codec_storage_read(a, stored, &t, ret);
}

static struct custom *compile_kind(const struct store_kv *kv, const char *version)
{
	struct custom *custom = NULL;
	struct value definition;
	scoped_arena a = { 0 };
	struct err *e;

	arena_init(&a, 65536);
	e = read_definition(&a, store_kv_value(kv), &definition);
	if (e == NULL && is_accepted(&definition))
		e = custom_new(&definition, version, kv->mod_revision, CUSTOM_WHOLE, &custom);
	if (e != NULL && e->code != ERR_NOT_FOUND)
		log_warn("cannot compile a custom kind", LOG_BYTES("key", store_kv_key(kv)),
			 LOG_ERR(e));
	err_free(e);
	return custom;
}

/* ---- compiled kinds ---- */

static struct custom *find_kept(struct custom_kinds *k, struct bytes name, int64_t revision)
{
	struct custom *custom = NULL;
	struct kept_kind *kept;

	pthread_mutex_lock(&k->lock);
	kept = map_get(&k->map, name);
	if (kept != NULL && kept->custom->revision == revision) {
		custom = custom_ref(kept->custom);
		list_remove(&kept->link);
		list_push_back(&k->used, &kept->link);
	}
	pthread_mutex_unlock(&k->lock);
	return custom;
}

static struct store_kv *get_definition(struct store *store, const char *resource, const char *group)
{
	scoped_free char *key = mem_printf(KEYS_CRDS "%s.%s", resource, group);

	return store_get_now(store, BYTES_STR(key), NULL);
}

static void keep_kind(struct custom_kinds *k, struct bytes name, struct custom *custom)
{
	struct kept_kind *kept = mem_alloc(sizeof(*kept) + name.len);

	kept->custom = custom_ref(custom);
	kept->bytes = custom->arena.used;
	kept->name_len = name.len;
	memcpy(kept->name, name.data, name.len);
	pthread_mutex_lock(&k->lock);
	free_kept(k, map_get(&k->map, name));
	map_set(&k->map, BYTES(kept->name, name.len), kept);
	list_push_back(&k->used, &kept->link);
	k->bytes += kept->bytes;
	while (k->bytes > (size_t)LIMIT_CUSTOM_SCHEMA_BYTES && k->used.next != &kept->link)
		free_kept(k, container_of(k->used.next, struct kept_kind, link));
	pthread_mutex_unlock(&k->lock);
}

static void forget_kind(struct custom_kinds *k, struct bytes name)
{
	pthread_mutex_lock(&k->lock);
	free_kept(k, map_get(&k->map, name));
	pthread_mutex_unlock(&k->lock);
}

struct custom *custom_kinds_defined(struct custom_kinds *k, struct store *store, const char *group,
				    const char *version, const char *resource)
{
	scoped_free char *name = mem_printf("%s/%s.%s", version, resource, group);
	struct store_kv *kv = get_definition(store, resource, group);
	struct custom *custom;

	if (kv == NULL) {
		forget_kind(k, BYTES_STR(name));
		return NULL;
	}
	custom = find_kept(k, BYTES_STR(name), kv->mod_revision);
	if (custom == NULL) {
		custom = compile_kind(kv, version);
		if (custom != NULL)
			keep_kind(k, BYTES_STR(name), custom);
	}
	store_kv_unref(kv);
	return custom;
}

struct custom *custom_kinds_find(struct custom_kinds *k, struct store *store, const char *group,
				 const char *version, const char *resource)
{
	struct custom *custom = custom_kinds_defined(k, store, group, version, resource);

	if (custom == NULL || custom->is_served)
		return custom;
	custom_unref(custom);
	return NULL;
}

bool custom_kinds_is_slow(struct custom_kinds *k, struct store *store, const char *group,
			  const char *version, const char *resource)
{
	struct store_kv *kv = get_definition(store, resource, group);
	bool slow = kv != NULL && kv->value_len > SLOW_BYTES;

	if (slow) {
		scoped_free char *name = mem_printf("%s/%s.%s", version, resource, group);
		struct custom *custom = find_kept(k, BYTES_STR(name), kv->mod_revision);

		slow = custom == NULL;
		custom_unref(custom);
	}
	store_kv_unref(kv);
	return slow;
}

/* ---- heads: kinds without their schema ---- */

static void add_head(struct definition *d, const struct value *definition,
		     const struct value *version, struct bytes hashes)
{
	scoped_free char *name = mem_strndup((const char *)value_bytes(version).data, version->len);
	const struct value *accepted = value_path(definition, "status.acceptedNames");
	struct custom *custom = NULL;
	scoped_buf text = { 0 };

	err_free(custom_new(definition, name, d->revision, CUSTOM_HEAD, &custom));
	if (custom == NULL)
		return;
	json_write(&text, value_get(definition, "spec"));
	if (accepted != NULL)
		json_write(&text, accepted);
	buf_add(&text, hashes.data, hashes.len);
	document_hash(buf_bytes(&text), custom->published);
	ARRAY_RESIZE(d->heads, d->count + 1);
	d->heads[d->count++] = custom;
}

/* name: "widgets.example.com". A definition that cannot be read or whose names are not accepted has
 * no heads. */
static struct definition *make_definition(const struct store_kv *kv, struct bytes name)
{
	struct definition *d = mem_zalloc(sizeof(*d) + name.len);
	struct value v = value_null();
	const struct value *versions;
	scoped_buf hashes = { 0 };
	scoped_arena a = { 0 };

	arena_init(&a, 16384);
	d->revision = kv->mod_revision;
	memcpy(d->name, name.data, name.len);
	err_free(custom_definition_read(&a, store_kv_value(kv), &v, &hashes));
	versions = value_path(&v, "spec.versions");
	d->established = has_condition(&v, "Established");
	for (size_t i = 0; is_accepted(&v) && i < value_count(versions); i++) {
		const struct value *version = value_get(value_at(versions, i), "name");

		if (version != NULL && version->type == VALUE_STRING)
			add_head(d, &v, version, buf_bytes(&hashes));
	}
	return d;
}

/* Removes definitions that were deleted from the store. Called with the lock held. */
static void remove_deleted(struct custom_kinds *k, struct store *store)
{
	struct bytes name;
	size_t at = 0;
	void *d;

	while (map_next(&k->definitions, &at, &name, &d)) {
		scoped_free char *key = mem_printf(KEYS_CRDS "%.*s", (int)name.len, name.data);
		struct store_kv *kv = store_get_now(store, BYTES_STR(key), NULL);

		if (kv == NULL) {
			map_remove(&k->definitions, name);
			free_definition(d);
		}
		store_kv_unref(kv);
	}
	k->sweep_at = max(2 * k->definitions.count, (size_t)SWEEP_MIN);
}

/* Appends references to heads of a definition: the one of `version`, or with NULL all, if the
 * definition is established. */
static void append_heads(struct custom_kinds *k, struct store *store, const struct store_kv *kv,
			 const char *version, struct custom_heads *ret)
{
	const struct bytes key = store_kv_key(kv);
	const struct bytes name = BYTES(key.data + strlen(KEYS_CRDS), key.len - strlen(KEYS_CRDS));
	struct definition *d, *made = NULL;

	pthread_mutex_lock(&k->lock);
	d = map_get(&k->definitions, name);
	if (d == NULL || d->revision != kv->mod_revision) {
		pthread_mutex_unlock(&k->lock);
		made = make_definition(kv, name);
		pthread_mutex_lock(&k->lock);
		if (k->definitions.count >= k->sweep_at)
			remove_deleted(k, store);
		free_definition(map_remove(&k->definitions, name));
		map_set(&k->definitions, BYTES(made->name, name.len), made);
		d = made;
	}
	for (size_t i = 0; i < d->count; i++) {
		const struct schema *s = &d->heads[i]->schema;

		if (version == NULL ? !d->established
				    : strcmp(type_version(kind_type(s, s->kinds)), version) != 0)
			continue;
		ARRAY_RESIZE(ret->items, ret->count + 1);
		ret->items[ret->count++] = custom_ref(d->heads[i]);
	}
	pthread_mutex_unlock(&k->lock);
}

struct custom *custom_kinds_head(struct custom_kinds *k, struct store *store, const char *group,
				 const char *version, const char *resource)
{
	struct store_kv *kv = get_definition(store, resource, group);
	struct custom_heads found = { 0 };
	struct custom *head = NULL;

	if (kv != NULL)
		append_heads(k, store, kv, version, &found);
	if (found.count > 0)
		head = custom_ref(found.items[0]);
	custom_heads_close(&found);
	store_kv_unref(kv);
	return head;
}

static struct custom *find_if_kind(struct custom_kinds *k, struct store *store,
				   const char *resource, const char *api_version, const char *kind)
{
	size_t n = strcspn(api_version, "/");
	scoped_free char *group = mem_strndup(api_version, n);
	struct custom *custom =
		api_version[n] == '\0'
			? NULL
			: custom_kinds_find(k, store, group, api_version + n + 1, resource);

	if (custom == NULL ||
	    strcmp(type_name(kind_type(&custom->schema, custom->schema.kinds)), kind) == 0)
		return custom;
	custom_unref(custom);
	return NULL;
}

struct custom *custom_kinds_named(struct custom_kinds *k, struct store *store,
				  const char *api_version, const char *kind)
{
	size_t group_len = strcspn(api_version, "/");
	struct store_range_result result;
	struct custom *found = NULL;
	scoped_arena a = { 0 };

	prefix_range(store, &a, KEYS_CRDS, &result);
	for (size_t i = 0; i < result.kv_count; i++) {
		/* "widgets.example.com" */
		const struct bytes key = store_kv_key(result.kvs[i]);
		char *resource = arena_strndup(&a, (const char *)key.data + strlen(KEYS_CRDS),
					       key.len - strlen(KEYS_CRDS));
		char *dot = strchr(resource, '.');

		store_kv_unref(result.kvs[i]);
		if (found != NULL || dot == NULL || strlen(dot + 1) != group_len ||
		    strncmp(dot + 1, api_version, group_len) != 0)
			continue;
		*dot = '\0';
		found = find_if_kind(k, store, resource, api_version, kind);
	}
	return found;
}

/* ---- heads of all definitions ---- */

void custom_heads_open(struct custom_kinds *k, struct store *store, struct custom_heads *ret)
{
	struct store_range_result result;
	scoped_arena a = { 0 };

	*ret = (struct custom_heads){ 0 };
	prefix_range(store, &a, KEYS_CRDS, &result);
	for (size_t i = 0; i < result.kv_count; i++) {
		append_heads(k, store, result.kvs[i], NULL, ret);
		store_kv_unref(result.kvs[i]);
	}
	ret->schemas = mem_alloc((ret->count + 1) * sizeof(struct schema *));
	for (size_t i = 0; i < ret->count; i++)
		ret->schemas[i] = &ret->items[i]->schema;
}

struct value custom_head_schema(struct arena *a, struct store *store, const struct custom *head)
{
	const struct schema *s = &head->schema;
	struct type t = kind_type(s, s->kinds);
	struct store_kv *kv =
		get_definition(store, schema_string(s, s->kinds[0].plural), type_group(t));
	struct value definition = value_null(), schema = value_null();

	if (kv != NULL) {
		struct bytes stored = store_kv_value(kv);

		err_free(read_definition(
			a, BYTES(arena_dup(a, stored.data, stored.len), stored.len), &definition));
		schema = custom_definition_schema(a, &definition, type_version(t));
	}
	store_kv_unref(kv);
	return schema;
}

void custom_heads_close(struct custom_heads *h)
{
	for (size_t i = 0; i < h->count; i++)
		custom_unref(h->items[i]);
	free(h->items);
	free(h->schemas);
}

uint64_t custom_kinds_state(struct store *store)
{
	return prefix_state(store, KEYS_CRDS);
}

static size_t count_definitions(struct store *store)
{
	struct store_range_result result;
	scoped_arena a = { 0 };

	prefix_range(store, &a, KEYS_CRDS, &result);
	for (size_t i = 0; i < result.kv_count; i++)
		store_kv_unref(result.kvs[i]);
	return result.kv_count;
}

struct err *custom_kinds_validate(struct admission *ad)
{
	size_t count;

	if (!admission_is(ad, OPERATION_CREATE, "apiextensions.k8s.io",
			  "customresourcedefinitions"))
		return NULL;
	count = count_definitions(api_store(ad->r->server));
	return count < (size_t)LIMIT_CUSTOM_KINDS
		       ? NULL
		       : admission_forbid(ad, "there are %zu definitions already", count);
}
