/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: merges a source into the target, in passes that each hold one object at a time.
 *
 *   survey   which objects of the target others depend on
 *   decide   the fate of each object; first namespaces and definitions, which the others need
 *   write    adapt, repair references, put
 *
 * Afterwards every owner reference of an imported object names an object that exists, so the garbage
 * collector deletes nothing because of the import.
 */
#include "cli/migrate/merge.h"

#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/machinery/storage_keys.h"
#include "base/limits.h"
#include "api/server/settings/table.h"
#include "api/machinery/codec/json.h"
#include "cli/migrate/review.h"
#include "store/store.h"

#define OWNER_DEPTH_MAX  8 /* Owners can form a cycle. */
#define ACCOUNT_UID_NOTE "kubernetes.io/service-account.uid"
#define TOKEN_TYPE       "kubernetes.io/service-account-token"

enum fate { LEFT_OUT, ADDED, REPLACING };

struct record {
	const char *controller; /* Its uid, if the object is derived from it. */
	const char *uid_here;   /* Of the target's object with the same key; NULL = none. */
	enum fate fate;
};

struct merger {
	struct merge *g;
	struct arena lasting, scratch;
	struct buf stored;
	struct map records;   /* By the uid in the source. */
	struct map available; /* Keys of namespaces and definitions; "DEFINITION/group/version". */
	struct map needed;    /* Uids and keys on which objects of the target depend. */
	struct map target_uids;
	struct map node_addresses; /* Of the source. */
};

static void add_to_set(struct merger *r, struct map *set, struct bytes text)
{
	if (map_get(set, text) == NULL)
		map_set(set, BYTES(arena_dup(&r->lasting, text.data, text.len), text.len), set);
}

static bool is_available(struct merger *r, const char *prefix, const char *name)
{
	const char *key = arena_printf(&r->scratch, "%s%s", prefix, name);

	return map_get(&r->available, BYTES_STR(key)) != NULL;
}

static bool is_prerequisite(struct bytes key)
{
	return bytes_has_prefix(key, BYTES_STR(KEYS_NAMESPACES)) ||
	       bytes_has_prefix(key, BYTES_STR(KEYS_CRDS));
}

static void make_available(struct merger *r, struct bytes key, const struct value *object)
{
	const struct value *versions = value_path(object, "spec.versions");
	struct arena *a = &r->scratch;

	add_to_set(r, &r->available, key);
	VALUE_FOR(version, versions) {
		const char *text = arena_printf(a, "%s/%s/%s", metadata_name(a, object),
						value_cstr(a, value_path(object, "spec.group")),
						value_get_cstr(a, version, "name"));

		add_to_set(r, &r->available, BYTES_STR(text));
	}
}

static void count_bytes(struct merge *g, struct bytes key, struct bytes value)
{
	g->store_bytes += (int64_t)(sizeof(struct store_kv) + key.len + value.len);
}

struct err *merge_put(struct merge *g, const char *key, struct bytes value)
{
	count_bytes(g, BYTES_STR(key), value);
	return g->mode == MERGE_WRITE ? database_edit_put(g->target, key, value) : NULL;
}

/* ---- survey ---- */

/* Tokens are valid only as long as their account keeps its uid. */
static bool may_hold_token(const struct database_row *row)
{
	return bytes_has_prefix(row->key, BYTES_STR(KEYS_PODS)) ||
	       (bytes_has_prefix(row->key, BYTES_STR(KEYS_SECRETS)) &&
		memmem(row->value.data, row->value.len, TOKEN_TYPE, strlen(TOKEN_TYPE)) != NULL);
}

/* The setting has precedence over the master's file. [fields: unchecked] */
static struct err *read_quota(struct merger *r, struct bytes stored)
{
	struct value settings;

	TRY(json_parse(&r->scratch, stored, &settings));
	json_numbers(&settings);
	r->g->quota_bytes = value_integer(value_get(&settings, "quotaBytes")) ?: r->g->quota_bytes;
	return NULL;
}

static struct err *survey_row(void *data, const struct database_row *row)
{
	struct merger *r = data;
	struct arena *a = &r->scratch;
	struct value object = value_null();
	struct metadata meta;

	count_bytes(r->g, row->key, row->value);
	if (bytes_eq_str(row->key, CLUSTER_SETTINGS_KEY))
		return read_quota(r, row->value);
	if (!bytes_has_prefix(row->key, BYTES_STR(KEYS_ROOT)) ||
	    bytes_has_prefix(row->key, BYTES_STR(CLUSTER_SETTINGS_KEY)) ||
	    bytes_has_prefix(row->key, BYTES_STR(KEYS_NODE_PORTS)))
		return NULL;
	arena_reset(a);
	TRY(err_wrap(metadata_read(a, row->value, &meta), "%s of this cluster",
		     arena_text(a, row->key)));
	add_to_set(r, &r->target_uids, meta.uid);
	for (size_t i = 0; i < meta.owner_count; i++)
		add_to_set(r, &r->needed, meta.owners[i].uid);
	if (may_hold_token(row)) {
		const char *key =
			arena_printf(a, KEYS_SERVICE_ACCOUNTS "%s/default", arena_text(a, meta.ns));

		add_to_set(r, &r->needed, BYTES_STR(key));
	}
	if (bytes_has_prefix(row->key, BYTES_STR(KEYS_CRDS)))
		TRY(custom_definition_read(a, row->value, &object, NULL));
	if (is_prerequisite(row->key) && !meta.deleting)
		make_available(r, row->key, &object);
	return NULL;
}

/* ---- decide ---- */

/* What can be said without the value, which may be encrypted or of an unknown version. */
static enum finding judge_name(struct merger *r, const struct migrant *m)
{
	enum finding omitted = migrant_omitted_name(m->name);
	const char *slash = strchr(m->path, '/');

	if (exclusions_match(r->g->exclusions, m->name))
		return FINDING_EXCLUDED;
	if (r->g->keeps_network_plugin && migrant_is_network_plugin(m->name))
		omitted = FINDING_NONE;
	if (omitted != FINDING_NONE)
		return omitted;
	if (m->kind == NULL && !is_available(r, KEYS_CRDS, m->resource))
		return FINDING_NO_KIND;
	if (slash != NULL && !is_available(r, KEYS_NAMESPACES,
					   arena_strndup(m->a, m->path, (size_t)(slash - m->path))))
		return FINDING_NO_NAMESPACE;
	return FINDING_NONE;
}

static enum finding judge_content(struct merger *r, const struct migrant *m, const char *key,
				  const char *uid_here)
{
	enum finding omitted = migrant_omitted_content(m);

	if (omitted != FINDING_NONE)
		return omitted;
	if (uid_here != NULL) {
		if (bytes_eq_str(metadata_uid_bytes(&m->value), uid_here))
			return FINDING_PRESENT;
		if (!migrant_is_default(m) || map_get(&r->needed, BYTES_STR(uid_here)) != NULL ||
		    map_get(&r->needed, BYTES_STR(key)) != NULL)
			return FINDING_EXISTS;
	}
	if (m->kind == NULL && !is_available(r, arena_printf(m->a, "%s/", m->resource),
					     value_get_cstr(m->a, &m->value, "apiVersion")))
		return FINDING_NO_VERSION;
	return FINDING_NONE;
}

static struct err *find_uid_here(struct merger *r, const char *key, const char **ret)
{
	struct metadata meta;
	struct bytes stored;

	if (r->g->target == NULL)
		return NULL;
	TRY(database_edit_get(r->g->target, key, &r->scratch, &stored));
	if (stored.data == NULL)
		return NULL;
	TRY(metadata_read(&r->scratch, stored, &meta));
	*ret = arena_text(&r->lasting, meta.uid);
	return NULL;
}

static struct err *register_record(struct merger *r, const struct migrant *m, const char *key,
				   struct record *record)
{
	const char *uid = metadata_uid(&r->lasting, &m->value);

	if (!migrant_is(
		    m,
		    "ipaddresses.networking.k8s.io")) /* Tripod's have the uid of their Service. */
		map_set(&r->records, BYTES_STR(uid), record);
	if (migrant_is_derived(m))
		record->controller =
			value_get_cstr(&r->lasting, metadata_controller(&m->value), "uid");
	return find_uid_here(r, key, &record->uid_here);
}

static void note_addresses(struct merger *r, const struct value *node)
{
	const struct value *addresses = value_path(node, "status.addresses");

	for (size_t i = 0; i < value_count(addresses); i++) {
		const struct value *address = value_get(value_at(addresses, i), "address");

		if (!value_empty(address))
			add_to_set(r, &r->node_addresses, value_bytes(address));
	}
}

/* These objects stay behind, but show how the source was set up. */
static void survey_source(struct merger *r, const struct migrant *m)
{
	if (migrant_is(m, "nodes")) {
		note_addresses(r, &m->value);
		review_node(m, r->g->findings);
	}
	if (r->g->target != NULL ||
	    strcmp(m->name, "servicecidrs.networking.k8s.io/kubernetes") != 0)
		return;
	VALUE_FOR(range, value_path(&m->value, "spec.cidrs"))
		findings_add(r->g->findings, FINDING_SERVICE_RANGE, m->name,
			     value_cstr(m->a, range));
}

static struct err *decide_fate(struct merger *r, const struct spool_entry *entry,
			       struct record *record)
{
	scoped_err struct err *unreadable = NULL;
	struct findings *f = r->g->findings;
	enum finding why;
	struct migrant m;

	arena_reset(&r->scratch);
	if (!migrant_init(&m, &r->scratch, entry->key)) {
		/* The key of k3s' bootstrap data has a part of the hash of its token. */
		findings_add(f, FINDING_NO_OBJECT,
			     arena_strndup(m.a, entry->key, 1 + strcspn(entry->key + 1, "/")),
			     NULL);
		return NULL;
	}
	TRY(buf_read_at(&r->stored, r->g->source->fd, entry->at, entry->len));
	why = judge_name(r, &m);
	unreadable = migrant_decode(&m, buf_bytes(&r->stored));
	if (unreadable == NULL) {
		TRY(register_record(r, &m, entry->key, record));
		survey_source(r, &m);
		if (why == FINDING_NONE)
			why = judge_content(r, &m, entry->key, record->uid_here);
	}
	if (why != FINDING_NONE)
		findings_add(f, why, m.name, NULL);
	else if (unreadable != NULL && unreadable->code == ERR_FORBIDDEN)
		findings_add(f, FINDING_ENCRYPTED, m.name, NULL);
	else if (unreadable != NULL)
		findings_add(f,
			     unreadable->code == ERR_TOO_LARGE ? FINDING_TOO_LARGE
							       : FINDING_UNREADABLE,
			     m.name, unreadable->message);
	else
		record->fate = record->uid_here != NULL ? REPLACING : ADDED;
	if (record->fate != LEFT_OUT && is_prerequisite(BYTES_STR(entry->key)))
		make_available(r, BYTES_STR(entry->key), &m.value);
	return NULL;
}

/*
 * Derived objects only come together with their owner. Otherwise the pods of an add-on would run, and
 * a repeated import would bring back pods that their controller has replaced since.
 */
static bool is_imported(const struct merger *r, const struct record *record)
{
	for (int depth = 0; record != NULL && depth < OWNER_DEPTH_MAX; depth++) {
		if (record->fate == LEFT_OUT)
			return false;
		record = record->controller == NULL
				 ? NULL
				 : map_get(&r->records, BYTES_STR(record->controller));
	}
	return true;
}

/* ---- write ---- */

/* Makes the uid that of the same object in the target. NO_OWNER: there will be none. */
static enum finding follow_uid(const struct merger *r, struct value *uid)
{
	const struct record *record = map_get(&r->records, value_bytes(uid));

	if (value_empty(uid))
		return FINDING_NO_OWNER;
	if ((record != NULL && is_imported(r, record)) ||
	    map_get(&r->target_uids, value_bytes(uid)) != NULL)
		return FINDING_NONE;
	if (record == NULL || record->uid_here == NULL)
		return FINDING_NO_OWNER;
	*uid = value_str(record->uid_here);
	return FINDING_NEW_OWNER;
}

static void repair_references(struct merger *r, struct migrant *m)
{
	struct value *owners = value_path(&m->value, "metadata.ownerReferences");

	for (size_t i = value_count(owners); i-- > 0;) {
		const struct value *owner = value_at(owners, i);
		enum finding change = follow_uid(r, value_get(owner, "uid"));

		if (change == FINDING_NONE)
			continue;
		findings_add(r->g->findings, change, m->name,
			     arena_printf(m->a, "%s %s", value_get_cstr(m->a, owner, "kind"),
					  value_get_cstr(m->a, owner, "name")));
		if (change == FINDING_NO_OWNER)
			value_remove_at(owners, i);
	}
	if (value_count(owners) == 0)
		value_remove(value_get(&m->value, "metadata"), "ownerReferences");
	if (migrant_is(m, "secrets"))
		follow_uid(r, metadata_annotation(&m->value, ACCOUNT_UID_NOTE));
}

/* As of k3s' ServiceLB. Nodes here would intercept connections to those machines. */
static void drop_node_addresses(struct merger *r, struct migrant *service)
{
	struct value *ingress = value_path(&service->value, "status.loadBalancer.ingress");
	size_t count = value_count(ingress);

	for (size_t i = count; i-- > 0;) {
		const struct value *ip = value_get(value_at(ingress, i), "ip");

		if (!value_empty(ip) && map_get(&r->node_addresses, value_bytes(ip)) != NULL)
			value_remove_at(ingress, i);
	}
	if (value_count(ingress) < count)
		findings_add(r->g->findings, FINDING_NODE_ADDRESS, service->name, NULL);
}

static struct err *read_target(struct merger *r, const char *key, struct value *ret)
{
	struct bytes stored;
	struct type type;

	TRY(database_edit_get(r->g->target, key, &r->scratch, &stored));
	return err_wrap(codec_storage_read(&r->scratch, stored, &type, ret), "%s of this cluster",
			key);
}

/* Not left to its controller, whose write could need a webhook whose pods wait for this ConfigMap. */
static struct err *replace_root_ca(struct merger *r, struct migrant *m)
{
	struct value own;

	TRY(read_target(r, MERGE_ROOT_CA_KEY, &own));
	value_take(m->a, &m->value, &own, "data");
	return NULL;
}

/* Labels and annotations that only the replaced object has are settings of this cluster. */
static struct err *inherit_metadata(struct merger *r, struct migrant *m, const char *key)
{
	static const char *const maps[] = { "labels", "annotations" };
	struct value old;

	TRY(read_target(r, key, &old));
	for (size_t i = 0; i < ARRAY_SIZE(maps); i++) {
		const struct value *from = value_get(value_get(&old, "metadata"), maps[i]);

		for (size_t j = 0; j < value_member_count(from); j++) {
			struct value *to =
				value_need_object(m->a, value_get(&m->value, "metadata"), maps[i]);
			struct bytes name = member_key(value_member_at(from, j));

			if (value_get_key(to, name) == NULL)
				value_set_key(m->a, to, name, value_member_at(from, j)->value);
		}
	}
	findings_add(r->g->findings, FINDING_REPLACES, m->name, NULL);
	return NULL;
}

static struct err *fit_into_target(struct merger *r, struct migrant *m, const char *key,
				   enum fate fate)
{
	if (fate == REPLACING)
		TRY(inherit_metadata(r, m, key));
	if (migrant_is(m, "services"))
		return merge_service(r->g, m);
	if (migrant_is(m, "configmaps") &&
	    bytes_eq_str(metadata_name_bytes(&m->value), MERGE_ROOT_CA))
		return replace_root_ca(r, m);
	return NULL;
}

static struct err *write_object(struct merger *r, const struct spool_entry *entry,
				const struct record *record)
{
	struct merge *g = r->g;
	scoped_buf out = { 0 };
	struct migrant m;

	arena_reset(&r->scratch);
	if (record->fate == LEFT_OUT || !migrant_init(&m, &r->scratch, entry->key))
		return NULL;
	if (!is_imported(r, record)) {
		findings_add(g->findings, FINDING_DERIVED, m.name, NULL);
		return NULL;
	}
	TRY(buf_read_at(&r->stored, g->source->fd, entry->at, entry->len));
	TRY(migrant_decode(&m, buf_bytes(&r->stored)));
	repair_references(r, &m);
	migrant_adapt(&m, g->findings);
	review_traffic(&m, g->findings);
	if (migrant_is(&m, "services"))
		drop_node_addresses(r, &m);
	if (g->target != NULL)
		TRY(fit_into_target(r, &m, entry->key, record->fate));
	migrant_encode(&m, &out);
	if (out.len > (size_t)LIMIT_REQUEST_BYTES)
		findings_add(g->findings, FINDING_TOO_LARGE, m.name,
			     arena_printf(m.a, "%zu bytes, the limit is %lld", out.len,
					  (long long)LIMIT_REQUEST_BYTES));
	g->imported++;
	return merge_put(g, entry->key, buf_bytes(&out));
}

static struct err *run_passes(struct merger *r)
{
	struct merge *g = r->g;
	size_t count = g->source->entries.count;
	scoped_free const struct spool_entry **entries = spool_sorted(g->source);
	scoped_free struct record *records = mem_zalloc(count * sizeof(*records));

	if (g->target != NULL)
		TRY(database_edit_each(g->target, survey_row, r));
	for (size_t i = 0; i < count; i++) {
		if (is_prerequisite(BYTES_STR(entries[i]->key)))
			TRY(decide_fate(r, entries[i], &records[i]));
	}
	for (size_t i = 0; i < count; i++) {
		if (!is_prerequisite(BYTES_STR(entries[i]->key)))
			TRY(decide_fate(r, entries[i], &records[i]));
	}
	for (size_t i = 0; i < count; i++)
		TRY(write_object(r, entries[i], &records[i]));
	for (size_t i = 0; i < g->exclusions->count; i++) {
		if (!g->exclusions->items[i].matched)
			findings_add(g->findings, FINDING_UNUSED_PATTERN,
				     g->exclusions->items[i].pattern, NULL);
	}
	if (g->store_bytes > g->quota_bytes)
		findings_add(g->findings, FINDING_TOO_LARGE, "all objects",
			     arena_printf(&r->scratch, "%lld bytes, quotaBytes is %lld",
					  (long long)g->store_bytes, (long long)g->quota_bytes));
	return NULL;
}

struct err *merge_run(struct merge *g)
{
	struct merger r = { .g = g };
	struct err *e = run_passes(&r);

	map_deinit(&r.records);
	map_deinit(&r.available);
	map_deinit(&r.needed);
	map_deinit(&r.node_addresses);
	map_deinit(&r.target_uids);
	buf_deinit(&r.stored);
	arena_deinit(&r.scratch);
	arena_deinit(&r.lasting);
	return e;
}
