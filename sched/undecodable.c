/* SPDX-License-Identifier: Apache-2.0 */
/* step: see undecodable.h. Removals are rare, so they build the sets again. */
#include "sched/undecodable.h"

#include "base/mem.h"

struct entry {
	char *key, *node;
	bool is_listed;
};

static void free_entry(struct entry *e)
{
	free(e->key);
	free(e->node);
	free(e);
}

static void index_entry(struct undecodable *u, struct entry *e)
{
	const char *slash = strchr(e->key, '/');

	if (slash != NULL)
		map_set(&u->namespaces, BYTES(e->key, (size_t)(slash - e->key)), e);
	if (e->node[0] != '\0')
		map_set(&u->nodes, BYTES_STR(e->node), e);
}

static void rebuild_sets(struct undecodable *u)
{
	map_deinit(&u->namespaces);
	map_deinit(&u->nodes);
	*u = (struct undecodable){ .by_key = u->by_key };
	MAP_FOR(struct entry, e, &u->by_key)
		index_entry(u, e);
}

void sched_undecodable_deinit(struct undecodable *u)
{
	MAP_FOR(struct entry, e, &u->by_key)
		free_entry(e);
	map_deinit(&u->by_key);
	map_deinit(&u->namespaces);
	map_deinit(&u->nodes);
}

void sched_undecodable_add(struct undecodable *u, struct bytes key, const char *node)
{
	struct entry *e = map_get(&u->by_key, key);

	if (e != NULL && (node[0] == '\0' || strcmp(node, e->node) == 0)) {
		e->is_listed = true;
		return;
	}
	sched_undecodable_remove(u, key);
	e = NEW(struct entry);
	*e = (struct entry){ mem_text(key), mem_strdup(node), true };
	map_set(&u->by_key, BYTES_STR(e->key), e);
	index_entry(u, e);
}

bool sched_undecodable_remove(struct undecodable *u, struct bytes key)
{
	struct entry *e = map_remove(&u->by_key, key);

	if (e == NULL)
		return false;
	free_entry(e);
	rebuild_sets(u);
	return true;
}

void sched_undecodable_begin(struct undecodable *u)
{
	MAP_FOR(struct entry, e, &u->by_key)
		e->is_listed = false;
}

bool sched_undecodable_complete(struct undecodable *u)
{
	const size_t before = u->by_key.count;

	MAP_FOR(struct entry, e, &u->by_key) {
		if (!e->is_listed)
			free_entry(map_remove(&u->by_key, BYTES_STR(e->key)));
	}
	rebuild_sets(u);
	return u->by_key.count < before;
}
