/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: gives a repository a node that stores it. [fields: unchecked]
 *
 * That happens before a backup, when it is known which node reads the volume. A repository never changes
 * its node. Where that no longer fits, a successor begins with a password of its own, and the repository
 * retires like one of an earlier epoch.
 */
#include "api/machinery/tripod/local_path.h"
#include "api/machinery/tripod/replicated.h"
#include "base/array.h"
#include "ctrl/volume/backup/backups.h"
#include "ctrl/volume/provisioner.h"

#define STORE_FAILURES_MAX 5 /* In a row: with their pauses, more than any reboot takes. */
#define SHUNNED_MS         (INT64_C(24) * 3600 * 1000)

const char *backup_store_name(const struct backup_repository *r)
{
	const struct value *store = value_get(&r->state, "store");

	return store != NULL ? value_cstr(r->rc->arena, store) : NULL;
}

bool backup_store_is_gone(const struct backup_repository *r)
{
	const char *name = backup_store_name(r);

	return name != NULL && cache_get(reconcile_kind(r->rc, KIND_NODE), "", name) == NULL;
}

const char *backup_store_host(const struct backup_repository *r)
{
	return value_get(&r->state, "directory") != NULL ? r->target.directory_node ?: ""
							 : backup_store_name(r);
}

const char *backup_store_check(const struct backup_repository *r)
{
	const struct value *directory = value_get(&r->state, "directory");

	if (directory != NULL && !value_is(directory, r->target.directory_id ?: ""))
		return "the directory with these backups is not the target: see 'tripod backup "
		       "configure --directory'";
	if (backup_store_host(r) == NULL && r->target.bucket[0] == '\0')
		return "the cluster has no bucket: see 'tripod backup configure'";
	return NULL;
}

bool backup_node_knows_stores(const struct cache_row *node)
{
	return node != NULL && provisioner_mentions(node, BACKUP_STORE_FREE_NOTE);
}

void backup_store_note_full(struct backup_repository *r)
{
	value_set(r->rc->arena, &r->state, "storeFailures", value_int(STORE_FAILURES_MAX));
}

/* With a comma at each end. */
static const char *list_copies(struct reconcile *rc, const struct backup_claim *c)
{
	const struct value *volume =
		provisioner_read(rc, KIND_PERSISTENT_VOLUME, "",
				 value_cstr(rc->arena, value_path(c->object, "spec.volumeName")));

	return arena_printf(rc->arena, ",%s,%s,",
			    value_cstr(rc->arena, volume_note(volume, REPLICATED_NODES_NOTE)),
			    value_cstr(rc->arena, volume_note(volume, LOCAL_PATH_NODE_NOTE)));
}

static bool is_usable(const struct cache_row *node)
{
	return node->ready && !node->deleting && backup_node_knows_stores(node);
}

struct backup_node *backup_list_nodes(const struct backup_repository *r,
				      const struct backup_claim *c, const char *reader,
				      size_t *ret_count)
{
	const char *copies = list_copies(r->rc, c), *store = backup_store_host(r) ?: "";
	struct arena *a = r->rc->arena;
	struct backup_node *nodes = NULL;
	struct cache_cursor at;

	*ret_count = 0;
	for (const struct cache_row *n = cache_first(reconcile_kind(r->rc, KIND_NODE), &at);
	     n != NULL; n = cache_next(&at)) {
		ARENA_GROW_BY_COUNT(a, nodes, *ret_count);
		nodes[(*ret_count)++] = (struct backup_node){
			.name = n->name,
			.zone = arena_text(a, cache_label(n, "topology.kubernetes.io/zone")),
			.is_usable = is_usable(n),
			.is_master = cache_label(n, "node-role.kubernetes.io/control-plane").data !=
				     NULL,
			.has_copy = strstr(copies, arena_printf(a, ",%s,", n->name)) != NULL,
			.is_reader = strcmp(n->name, reader) == 0,
			.is_store = strcmp(n->name, store) == 0,
		};
	}
	return nodes;
}

static bool keeps_failing(const struct backup_repository *r)
{
	return backup_repository_number(r, "storeFailures") >= STORE_FAILURES_MAX;
}

/* The nodes that have lately failed as stores of the claim, each with the time. */
static struct value list_shunned(const struct backup_repository *r)
{
	const struct value *earlier = value_get(&r->state, "shunned");
	struct value shunned = value_object();
	struct reconcile *rc = r->rc;

	for (size_t i = 0; i < value_member_count(earlier); i++) {
		const struct member *m = value_member_at(earlier, i);

		if (value_integer(&m->value) > rc->now_ms - SHUNNED_MS)
			value_set_key(rc->arena, &shunned, member_key(m), m->value);
	}
	if (keeps_failing(r))
		value_set(rc->arena, &shunned, backup_store_name(r), value_int(rc->now_ms));
	return shunned;
}

static const struct backup_node *choose_store(const struct backup_member *m,
					      struct backup_node *nodes, size_t count)
{
	const struct value shunned = list_shunned(&m->repository);
	struct reconcile *rc = m->repository.rc;
	const struct value *last = backup_state_last(backup_newest_state(rc, m->claim.row));

	for (struct backup_node *n = nodes; n < nodes + count; n++) {
		const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_NODE), "", n->name);
		scoped_arena a = { 0 };

		n->has_failed = value_get(&shunned, n->name) != NULL;
		if (n->is_usable)
			n->free_bytes = provisioner_bytes(
				volume_note(cache_read(&a, row), BACKUP_STORE_FREE_NOTE));
	}
	return backup_choose_store(nodes, count, max(value_integer(value_get(last, "bytes")), 0));
}

/* `store` is NULL for the bucket or directory. */
static void begin_successor(const struct backup_repository *r, const char *store)
{
	static const char *const inherited[] = { "namespace", "claim",    "uid",     "retainMs",
						 "keep",      "minAgeMs", "dailyMs", "problem" };
	struct arena *a = r->rc->arena;
	struct value state = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(inherited); i++)
		value_take(a, &state, &r->state, inherited[i]);
	if (store != NULL) {
		value_set_str(a, &state, "store", store);
		value_set(a, &state, "shunned", list_shunned(r));
	}
	backup_repository_create(r->rc, &r->target, backup_successor_name(r), &state);
}

/* A damaged repository cannot be repaired by a node that may only append. */
static bool prefers_successor(const struct backup_repository *r, const struct backup_node *nodes,
			      size_t count, const struct backup_node *store)
{
	return keeps_failing(r) || value_get(&r->state, "damage") != NULL ||
	       backup_node_has_all_data(nodes, count, store) ||
	       (!store->is_usable && backup_list_newest(r, false) == NULL);
}

/* An agent of an earlier release repairs a repository itself. */
static enum backup_place place_in_target(const struct backup_repository *r, const char *reader)
{
	if (value_get(&r->state, "damage") == NULL ||
	    !backup_node_knows_stores(cache_get(reconcile_kind(r->rc, KIND_NODE), "", reader)))
		return PLACE_FITS;
	begin_successor(r, NULL);
	return PLACE_CHANGES;
}

/* The usual case, which needs no list of all nodes. */
static bool stays_on_its_node(const struct backup_member *m, const char *reader)
{
	const struct backup_repository *r = &m->repository;
	const char *name = backup_store_name(r);
	const struct cache_row *n = cache_get(reconcile_kind(r->rc, KIND_NODE), "", name);

	return n != NULL && is_usable(n) && strcmp(name, reader) != 0 && !keeps_failing(r) &&
	       value_get(&r->state, "damage") == NULL &&
	       strstr(list_copies(r->rc, &m->claim), arena_printf(r->rc->arena, ",%s,", name)) ==
		       NULL;
}

enum backup_place backup_place(struct backup_member *m, const char *reader)
{
	struct backup_repository *r = &m->repository;
	const struct backup_node *store = NULL, *chosen;
	struct backup_node *nodes;
	size_t count;

	if (backup_store_name(r) == NULL)
		return place_in_target(r, reader);
	if (stays_on_its_node(m, reader))
		return PLACE_FITS;
	nodes = backup_list_nodes(r, &m->claim, reader, &count);
	for (size_t i = 0; i < count; i++)
		if (nodes[i].is_store && !nodes[i].is_reader)
			store = &nodes[i];
	if (store != NULL && !prefers_successor(r, nodes, count, store))
		return PLACE_FITS;
	chosen = choose_store(m, nodes, count);
	if (chosen == NULL)
		return store != NULL ? PLACE_FITS : PLACE_NONE;
	if (reader[0] == '\0')
		return PLACE_FITS;
	if (backup_store_name(r)[0] != '\0') {
		begin_successor(r, arena_strdup(r->rc->arena, chosen->name));
	} else {
		value_set_str(r->rc->arena, &r->state, "store", chosen->name);
		backup_repository_save(r);
	}
	return PLACE_CHANGES;
}
