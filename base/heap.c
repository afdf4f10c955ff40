/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Binary min-heap of intrusive nodes. A node stores its index, so that a cancelled timer is removed
 * from the middle in O(log n). Equal keys are removed in insertion order, which keeps simulations
 * repeatable.
 */
#include "base/heap.h"

#include "base/array.h"

static bool is_before(struct heap_slot a, struct heap_slot b)
{
	return a.key != b.key ? a.key < b.key : a.node->seq < b.node->seq;
}

static void put_slot(struct heap *h, size_t index, struct heap_slot slot)
{
	h->slots[index] = slot;
	slot.node->index = index;
}

static void sift_up(struct heap *h, size_t index, struct heap_slot slot)
{
	while (index > 0) {
		size_t parent = (index - 1) / 2;

		if (!is_before(slot, h->slots[parent]))
			break;
		put_slot(h, index, h->slots[parent]);
		index = parent;
	}
	put_slot(h, index, slot);
}

static void sift_down(struct heap *h, size_t index, struct heap_slot slot)
{
	for (;;) {
		size_t child = 2 * index + 1;

		if (child >= h->count)
			break;
		if (child + 1 < h->count && is_before(h->slots[child + 1], h->slots[child]))
			child++;
		if (!is_before(h->slots[child], slot))
			break;
		put_slot(h, index, h->slots[child]);
		index = child;
	}
	put_slot(h, index, slot);
}

void heap_deinit(struct heap *h)
{
	for (size_t i = 0; i < h->count; i++)
		h->slots[i].node->index = SIZE_MAX;
	free(h->slots);
	*h = (struct heap){ 0 };
}

void heap_push(struct heap *h, struct heap_node *n, uint64_t key)
{
	ASSERT(!heap_contains(n));
	ARRAY_GROW(h->slots, h->count, h->cap);
	n->key = key;
	n->seq = h->seq++;
	sift_up(h, h->count++, (struct heap_slot){ key, n });
}

struct heap_node *heap_min(const struct heap *h)
{
	return h->count > 0 ? h->slots[0].node : NULL;
}

struct heap_node *heap_pop(struct heap *h)
{
	struct heap_node *n = heap_min(h);

	if (n != NULL)
		heap_remove(h, n);
	return n;
}

void heap_remove(struct heap *h, struct heap_node *n)
{
	struct heap_slot last;
	size_t index = n->index;

	if (!heap_contains(n))
		return;
	ASSERT(index < h->count);
	ASSERT(h->slots[index].node == n);
	last = h->slots[--h->count];
	n->index = SIZE_MAX;
	if (last.node == n)
		return;
	if (index > 0 && is_before(last, h->slots[(index - 1) / 2]))
		sift_up(h, index, last);
	else
		sift_down(h, index, last);
}
