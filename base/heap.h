/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Intrusive binary min-heap with removal from the middle. Elements embed struct heap_node; ties are
 * broken by insertion order, so that the same input gives the same order in a simulation. One
 * thread.
 */
#ifndef BASE_HEAP_H
#define BASE_HEAP_H

#include "base/mem.h"

struct heap_node {
	uint64_t key;
	uint64_t seq; /* Set by heap_push. */
	size_t index; /* SIZE_MAX = in no heap. */
};
#define HEAP_NODE_INIT                                                                             \
	{                                                                                          \
		.index = SIZE_MAX                                                                  \
	}

/* Has a copy of the key, because reading the nodes of a large heap misses the CPU's caches. */
struct heap_slot {
	uint64_t key;
	struct heap_node *node;
};

struct heap {
	struct heap_slot *slots;
	size_t count;
	size_t cap;
	uint64_t seq;
};

/* A zeroed struct heap is empty. */
void heap_deinit(struct heap *h);
void heap_push(struct heap *h, struct heap_node *n, uint64_t key); /* n must be in no heap. */
struct heap_node *heap_min(const struct heap *h);      /* NULL when empty; stays in the heap. */
struct heap_node *heap_pop(struct heap *h);            /* NULL when empty. */
void heap_remove(struct heap *h, struct heap_node *n); /* n in no heap: does nothing. */
static inline bool heap_contains(const struct heap_node *n)
{
	return n->index != SIZE_MAX;
}

#endif
