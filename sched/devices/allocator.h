/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds devices for the claims of a pod on a node, like the structured allocator of Kubernetes: the
 * first solution in the order of claims, requests, alternatives, pools, slices and devices.
 *
 * An allocator lives for one scheduling cycle, and remembers what is the same for all nodes. It
 * changes nothing outside itself. Work is counted in steps, not in time, so that a decision does not
 * depend on the load of the machine.
 */
#ifndef SCHED_DEVICES_ALLOCATOR_H
#define SCHED_DEVICES_ALLOCATOR_H

#include "sched/cache.h"

struct allocator;

struct wanted_claim {
	const char *key;             /* "namespace/name" */
	const struct value *devices; /* spec.devices. Its classes must exist. */
};

enum allocation_outcome {
	ALLOCATION_FOUND,
	ALLOCATION_REFUSED,    /* On this node. */
	ALLOCATION_TOO_COSTLY, /* The steps for this node, or for all, are used up. */
	ALLOCATION_FAULTY,     /* A selector fails, or the claims exceed a limit: on any node. */
};

struct allocation {
	enum allocation_outcome outcome;
	const char *message; /* Unless found. */
	int64_t score;       /* Higher with earlier alternatives. */
};

/* The allocator and its results are in the arena. The cache must not change until it is freed. */
struct allocator *sched_allocator_new(struct arena *a, const struct cache *cache);
void sched_allocator_free(struct allocator *al);
struct allocation sched_allocator_try(struct allocator *al, const struct node *n,
				      const struct wanted_claim *claims, size_t count);
/*
 * Returns status.allocation for each claim, after sched_allocator_try has succeeded with the same
 * arguments. The trees borrow from the cache. `random` is the seed for the ids of shares.
 */
struct value *sched_allocator_choose(struct allocator *al, const struct node *n,
				     const struct wanted_claim *claims, size_t count,
				     uint64_t random);

#endif
