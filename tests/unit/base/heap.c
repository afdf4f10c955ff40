/* SPDX-License-Identifier: Apache-2.0 */
/* base/heap.h and base/list.h. */
#include "base/heap.h"
#include "base/list.h"
#include "base/rand.h"
#include "tests/lib/test.h"

TEST(heap, empty_heap_returns_null)
{
	struct heap h = { 0 };

	CHECK(heap_min(&h) == NULL);
	CHECK(heap_pop(&h) == NULL);
	heap_deinit(&h);
}

TEST(heap, equal_keys_are_popped_in_insertion_order)
{
	struct heap h = { 0 };
	struct heap_node nodes[100];

	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
		nodes[i] = (struct heap_node)HEAP_NODE_INIT;
		heap_push(&h, &nodes[i], i % 3);
	}
	for (size_t key = 0; key < 3; key++) {
		for (size_t i = key; i < ARRAY_SIZE(nodes); i += 3)
			CHECK(heap_pop(&h) == &nodes[i]);
	}
	heap_deinit(&h);
}

TEST(heap, nodes_in_a_heap_cannot_be_pushed_again)
{
	struct heap h = { 0 };
	struct heap_node n = HEAP_NODE_INIT;

	heap_push(&h, &n, 1);
	CHECK_ABORTS(heap_push(&h, &n, 2));
	CHECK(heap_pop(&h) == &n);
	heap_push(&h, &n, 2);
	CHECK_INT(heap_min(&h)->key, 2);
	heap_deinit(&h);
	CHECK(!heap_contains(&n));
}

TEST(heap, removing_an_absent_node_does_nothing)
{
	struct heap h = { 0 };
	struct heap_node in = HEAP_NODE_INIT;
	struct heap_node out = HEAP_NODE_INIT;

	heap_push(&h, &in, 1);
	heap_remove(&h, &out);
	CHECK(heap_min(&h) == &in);
	heap_remove(&h, &in);
	heap_remove(&h, &in);
	CHECK(heap_min(&h) == NULL);
	heap_deinit(&h);
}

/* Against a model: an array that is searched for the smallest (key, order). */
TEST(heap, random_pushes_pops_and_removals_match_a_model)
{
	struct heap h = { 0 };
	struct heap_node nodes[200];
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (size_t i = 0; i < ARRAY_SIZE(nodes); i++)
		nodes[i] = (struct heap_node)HEAP_NODE_INIT;
	for (int step = 0; step < 20000; step++) {
		struct heap_node *n = &nodes[rng_below(&rng, ARRAY_SIZE(nodes))];
		struct heap_node *want = NULL;

		if (!heap_contains(n))
			heap_push(&h, n, rng_below(&rng, 50));
		else if (rng_chance(&rng, 400))
			heap_remove(&h, n);
		for (size_t i = 0; i < ARRAY_SIZE(nodes); i++) {
			struct heap_node *m = &nodes[i];

			if (heap_contains(m) && (want == NULL || m->key < want->key ||
						 (m->key == want->key && m->seq < want->seq)))
				want = m;
		}
		CHECK(heap_min(&h) == want);
		if (rng_chance(&rng, 300)) {
			CHECK(heap_pop(&h) == want);
			CHECK(want == NULL || !heap_contains(want));
		}
	}
	heap_deinit(&h);
}

struct item {
	int number;
	struct list link;
};

static int sum_in_order(const struct list *head)
{
	int digits = 0;

	LIST_FOR(e, head)
		digits = digits * 10 + container_of(e, struct item, link)->number;
	return digits;
}

TEST(list, keeps_the_order_when_elements_are_removed)
{
	struct item items[4] = { { 1 }, { 2 }, { 3 }, { 4 } };
	struct list head;

	list_init(&head);
	CHECK(list_empty(&head));
	CHECK(list_first(&head) == NULL);
	CHECK(list_pop_front(&head) == NULL);
	for (size_t i = 0; i < 3; i++)
		list_push_back(&head, &items[i].link);
	list_push_front(&head, &items[3].link);
	CHECK_INT(sum_in_order(&head), 4123);
	list_remove(&items[1].link);
	list_remove(&items[1].link);
	CHECK_INT(sum_in_order(&head), 413);
	CHECK(list_pop_front(&head) == &items[3].link);
	CHECK_INT(sum_in_order(&head), 13);
}

TEST(list, splice_moves_all_to_the_end)
{
	struct item items[4] = { { 1 }, { 2 }, { 3 }, { 4 } };
	struct list to;
	struct list from;

	list_init(&to);
	list_init(&from);
	list_splice_back(&to, &from);
	CHECK(list_empty(&to));
	list_push_back(&to, &items[0].link);
	list_push_back(&from, &items[1].link);
	list_push_back(&from, &items[2].link);
	list_splice_back(&to, &from);
	CHECK_INT(sum_in_order(&to), 123);
	CHECK(list_empty(&from));
	list_push_back(&from, &items[3].link);
	list_splice_back(&to, &from);
	CHECK_INT(sum_in_order(&to), 1234);
}

TEST(list, body_of_a_safe_loop_may_remove_the_element)
{
	struct item items[4] = { { 1 }, { 2 }, { 3 }, { 4 } };
	struct list head;

	list_init(&head);
	for (size_t i = 0; i < ARRAY_SIZE(items); i++)
		list_push_back(&head, &items[i].link);
	LIST_FOR_SAFE(e, &head) {
		if (container_of(e, struct item, link)->number % 2 == 0)
			list_remove(e);
	}
	CHECK_INT(sum_in_order(&head), 13);
}
