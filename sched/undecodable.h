/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The objects of one kind that cannot be decoded. They are not in the cache, so decisions that would
 * be wrong without them ask here (docs/internals/base/crashes.md). Zeroed = none.
 */
#ifndef SCHED_UNDECODABLE_H
#define SCHED_UNDECODABLE_H

#include "base/map.h"

struct undecodable {
	struct map by_key; /* "namespace/name", or "name". */
	/* Sets: where these objects are. Only pods have a node. */
	struct map namespaces, nodes;
};

void sched_undecodable_deinit(struct undecodable *u);
/* Copies its arguments. `node` is "" if there is none or it is unknown. */
void sched_undecodable_add(struct undecodable *u, struct bytes key, const char *node);
/* False: the object was not among them. */
bool sched_undecodable_remove(struct undecodable *u, struct bytes key);
/* Around a list. Its end removes the objects that were not added again; true if there were any. */
void sched_undecodable_begin(struct undecodable *u);
bool sched_undecodable_complete(struct undecodable *u);

/* For any of the three maps. */
static inline bool sched_undecodable_has(const struct map *set, struct bytes name)
{
	return set->count > 0 && map_get(set, name) != NULL;
}

#endif
