/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When the pods of a lost node may be evicted (handleDisruption in pkg/controller/nodelifecycle).
 *
 * If most nodes of a zone are lost, the cause is probably not the nodes. So a zone loses one node in
 * ten seconds, but one in a hundred while 55 % of more than 50 nodes are lost, and none while 55 % of a
 * smaller zone are. While no node of the cluster is ready, nothing is evicted; the first one that is
 * ready again begins such an interval in every zone, in which the others can return.
 */
#ifndef CTRL_NODE_NODE_ZONES_H
#define CTRL_NODE_NODE_ZONES_H

#include "api/client/cache.h"

#define NODE_EVICTION_MS UINT64_C(10000) /* --node-eviction-rate 0.1 */
#define NODE_ZONES_MAX   32              /* The last one also stands for further zones. */

/* Zeroed at first. */
struct node_zones {
	uint64_t counted_ms;
	uint32_t count;
	bool all_lost;
	struct node_zone {
		uint64_t name; /* Hash of region and zone. */
		uint64_t taken_ms;
		uint32_t ready, lost;
	} zones[NODE_ZONES_MAX];
};

/* No node is ready, as of the last second; `nodes` are all nodes. Time is monotonic. */
bool node_zones_all_lost(struct node_zones *z, const struct cache_kind *nodes, uint64_t now_ms);
/* 0: the pods of this node may be evicted; that begins the next interval of its zone. Otherwise the
 * time until it is worth asking again. */
uint64_t node_zones_take(struct node_zones *z, const struct cache_kind *nodes,
			 const struct cache_row *node, uint64_t now_ms);

#endif
