/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the files of the allocator: allocator.c, pools.c, selectors.c, capacity.c, results.c. */
#ifndef SCHED_DEVICES_ALLOCATOR_IMPL_H
#define SCHED_DEVICES_ALLOCATOR_IMPL_H

#include "api/machinery/device_claims.h"
#include "api/machinery/quantity.h"
#include "sched/devices/allocator.h"

/* What a device takes from a counter of its pool while it is in use. */
struct counter_use {
	__int128 amount, *left;
};

/* A device with its use, including that by the current search. */
struct candidate {
	const struct slice_device *device;
	const struct value *slice; /* Its spec. */
	const struct value *capacity, *taints;
	__int128 *left; /* For each capacity, if the device can be shared; otherwise NULL. */
	struct counter_use *counters;
	uint32_t counter_count;
	uint32_t owners, shares; /* Allocations of the whole device, and of parts. */
};

struct allocator {
	struct arena *arena;
	struct arena search_arena, cel_arena; /* Reset for each node, and for each evaluation. */
	const struct cache *cache;
	int64_t steps_left;           /* For all nodes. */
	struct map slices;            /* pools.c */
	struct map programs, matches; /* selectors.c */
};

/* An exact request, or one alternative of a request. */
struct option {
	const struct value *tree;
	const char *name; /* "request" or "request/alternative" */
	const struct object *device_class;
	const struct value *tolerations, *capacity;
	uint32_t claim;       /* Its index. */
	uint32_t constraints; /* Bits of the claim's constraints that apply. */
	bool admin;
	size_t count;
	uint8_t *suits; /* For each candidate, see allocator.c. */
};

struct request {
	struct bytes name;
	struct option *options;
	size_t option_count, chosen;
};

struct pick {
	const struct option *option;
	struct candidate *candidate;
};

/* The search on one node. */
struct search {
	struct allocator *allocator;
	struct arena *arena;
	const struct node *node;
	const struct wanted_claim *claims;
	int64_t steps_left;
	struct allocation result; /* A message ends the search. */
	struct candidate **candidates;
	size_t candidate_count;
	const char *incomplete_pool, *invalid_pool; /* One of the node's that cannot be used. */
	struct request *requests;                   /* Of all claims. */
	size_t request_count;
	struct pick *picks; /* A stack, in the order of the requests. */
	size_t pick_count, pick_cap;
};

/* allocator.c. Both return false if the search has ended. The first message counts. */
bool sched_search_spend(struct search *s, size_t steps);
bool sched_search_stop(struct search *s, enum allocation_outcome outcome, const char *message);

/* pools.c: sets the candidates of the node, in the order in which they are tried. */
void sched_pools_gather(struct search *s);

/* selectors.c: do the selectors of class and request accept the device? A failure ends the search. */
bool sched_selectors_match(struct search *s, const struct option *o, const struct candidate *c);
void sched_selectors_deinit(struct allocator *al);

/* capacity.c. An absent quantity is 0. */
struct quantity sched_capacity_read(const struct value *quantity);
/* What a request takes of the device's i-th capacity. False: its policy allows no such amount. */
bool sched_capacity_needed(const struct option *o, const struct candidate *c, size_t i,
			   struct quantity *ret);
bool sched_capacity_suffices(const struct option *o, const struct candidate *c);
bool sched_counters_suffice(const struct candidate *c);
/* Takes (sign 1) or returns (sign -1) the counters of a device, or all that a pick uses. */
void sched_counters_take(const struct candidate *c, int sign);
void sched_capacity_take(const struct pick *p, int sign);

/* results.c: status.allocation of a claim after a successful search, in the allocator's arena. */
struct value sched_results_build(const struct search *s, uint32_t claim, uint64_t *random);

#endif
