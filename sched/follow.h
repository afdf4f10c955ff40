/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Updates cache and queue from watch events: pending pods, pods on nodes, and events that may make
 * pending pods schedulable (eventhandlers.go of kube-scheduler).
 */
#ifndef SCHED_FOLLOW_H
#define SCHED_FOLLOW_H

#include "sched/queue.h"

struct follow {
	struct cache *cache;
	struct queue *queue;
	const char *scheduler_name;
	uint64_t now_ms;  /* Set by the caller before each call. */
	size_t pod_block; /* See pod_parse. */
};

/* The tree is only needed during the call. */
void sched_follow_pod_put(struct follow *f, const struct value *tree, int64_t revision);
void sched_follow_pod_delete(struct follow *f, struct bytes key);
void sched_follow_pods_begin(struct follow *f);
void sched_follow_pods_complete(struct follow *f);

void sched_follow_node_put(struct follow *f, const struct value *tree);
void sched_follow_node_delete(struct follow *f, struct bytes name);
void sched_follow_nodes_begin(struct follow *f);
void sched_follow_nodes_complete(struct follow *f);

void sched_follow_object_put(struct follow *f, enum object_kind kind, const struct value *tree,
			     int64_t revision);
void sched_follow_object_delete(struct follow *f, enum object_kind kind, struct bytes key);
void sched_follow_objects_complete(struct follow *f, enum object_kind kind);

#endif
