/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The live tree compared with a sorted array, and with concurrent readers.
 */
#include "store/tree.h"

#include <pthread.h>
#include <stdio.h>

#include "base/rand.h"
#include "store/range.h"
#include "store/tree_node.h"
#include "tests/lib/test.h"

static int64_t check_node(const struct tree_node *n, struct store_kv **last)
{
	int64_t keys = 0;

	ASSERT(n->count > 0);
	ASSERT(n->count <= node_max(n));
	for (uint32_t i = 0; i < n->count; i++) {
		struct bytes key = store_kv_key(node_kvs(n)[i]);

		ASSERT(key.len >= n->prefix);
		ASSERT(bytes_has_prefix(key, key_prefix(store_kv_key(node_low(n)), n->prefix)));
		ASSERT(node_hints(n)[i] == key_hint(key, n->prefix));
		if (n->level > 0) {
			const struct inner *in = inner_of(n);

			ASSERT(in->child[i]->level + 1 == n->level);
			ASSERT(in->low[i] == node_low(in->child[i]));
			ASSERT(in->keys[i] == check_node(in->child[i], last));
			keys += in->keys[i];
			continue;
		}
		if (*last != NULL)
			ASSERT(bytes_cmp(store_kv_key(*last), store_kv_key(leaf_of(n)->kv[i])) < 0);
		*last = leaf_of(n)->kv[i];
		keys++;
	}
	return keys;
}

/* Checks order, counts and lowest keys of every node. */
static void tree_check(const struct tree_node *root, int64_t count)
{
	struct store_kv *last = NULL;

	ASSERT(count == (root == NULL ? 0 : check_node(root, &last)));
}

#define KEYS 3000

#define KEY_BYTES_MAX 80

/* Sorted, so that the order of numbers is that of their keys. */
static struct key {
	uint8_t data[KEY_BYTES_MAX];
	size_t len;
} irregular[KEYS + 10];

static int compare_keys(const void *a, const void *b)
{
	const struct key *x = a, *y = b;

	return bytes_cmp(BYTES(x->data, x->len), BYTES(y->data, y->len));
}

/* Each key continues a part of an earlier one: prefixes of all lengths, keys that are prefixes of
 * others, and bytes 0 and 255 at their ends. */
static void make_irregular_keys(struct rng *rng)
{
	static const uint8_t alphabet[] = { 0, 0, 1, '/', 'a', 0x80, 0xff };

	irregular[0] = (struct key){ .data = "/", .len = 1 };
	for (size_t n = 1; n < ARRAY_SIZE(irregular);) {
		struct key k = irregular[rng_below(rng, n)];
		bool is_new = true;

		k.len -= rng_below(rng, min(k.len, (size_t)8) + 1);
		for (size_t more = 1 + rng_below(rng, 12); more > 0 && k.len < KEY_BYTES_MAX;
		     more--)
			k.data[k.len++] = alphabet[rng_below(rng, ARRAY_SIZE(alphabet))];
		for (size_t i = 0; i < n && is_new; i++)
			is_new = compare_keys(&irregular[i], &k) != 0;
		if (is_new)
			irregular[n++] = k;
	}
	qsort(irregular, ARRAY_SIZE(irregular), sizeof(irregular[0]), compare_keys);
}

/* buf has 32 bytes. */
typedef struct bytes key_fn(char *buf, unsigned int n);

static struct bytes key_irregular(char *buf, unsigned int n)
{
	return BYTES(irregular[n].data, irregular[n].len);
}

static struct bytes key_numbered(char *buf, unsigned int n)
{
	return BYTES(buf, snprintf(buf, 32, "key-%06u", n));
}

static struct store_kv *kv_of(struct bytes key, int64_t revision)
{
	struct store_kv *kv = kv_new(key, BYTES_STR("value"));

	kv->mod_revision = revision;
	return kv;
}

static struct store_kv *kv_numbered(unsigned int n, int64_t revision)
{
	char key[32];

	return kv_of(key_numbered(key, n), revision);
}

static void compare(struct tree *t, const int64_t *model, struct rng *rng, key_fn *key_of)
{
	struct tree_iter it;
	struct store_kv *kv;
	char key[32];
	unsigned int from = (unsigned int)rng_below(rng, KEYS + 10);
	int64_t rank = 0;
	int64_t count = 0;

	for (unsigned int i = 0; i < KEYS; i++) {
		count += model[i] != 0;
		rank += model[i] != 0 && i < from;
	}
	CHECK_INT(t->count, count);
	CHECK_INT(tree_count(t->node), count);
	CHECK_INT(tree_rank(t->node, key_of(key, from)), rank);
	tree_seek(&it, t->node, key_of(key, from));
	for (unsigned int i = from; i < KEYS; i++) {
		if (model[i] == 0)
			continue;
		kv = tree_next(&it);
		CHECK(kv != NULL);
		CHECK(bytes_eq(store_kv_key(kv), key_of(key, i)));
		CHECK_INT(kv->mod_revision, model[i]);
	}
	CHECK(tree_next(&it) == NULL);
}

static void random_run(uint64_t seed, bool ascending, key_fn *key_of)
{
	static int64_t model[KEYS];
	struct tree t;
	struct rng rng;
	char key[32];

	memset(model, 0, sizeof(model));
	rng_seed(&rng, seed);
	tree_init(&t);
	for (int64_t i = 1; i < 20000; i++) {
		unsigned int n = ascending && i < KEYS ? (unsigned int)i
						       : (unsigned int)rng_below(&rng, KEYS);
		/* Grows for a while, then shrinks until it is empty. */
		bool removes = rng_chance(&rng, i < 10000 ? 200 : 900);
		struct store_kv *old = removes ? tree_remove(&t, key_of(key, n))
					       : tree_put(&t, kv_of(key_of(key, n), i));

		CHECK_INT(old != NULL ? old->mod_revision : 0, model[n]);
		model[n] = removes ? 0 : i;
		if (rng_chance(&rng, 100))
			tree_publish(&t, i, 0);
		if (i % 100 == 0)
			tree_check(t.node, t.count);
		if (i % 500 == 0)
			compare(&t, model, &rng, key_of);
	}
	for (unsigned int n = 0; n < KEYS; n++)
		tree_remove(&t, key_of(key, n));
	CHECK_INT(t.count, 0);
	CHECK(t.node == NULL);
	tree_deinit(&t);
}

TEST(store_tree, agrees_with_a_sorted_array)
{
	urcu_memb_register_thread();
	for (uint64_t i = 0; i < 6; i++)
		random_run(test_seed() + i, i % 2 == 0, key_numbered);
	urcu_memb_unregister_thread();
}

TEST(store_tree, agrees_with_a_sorted_array_for_irregular_keys)
{
	struct rng rng;

	urcu_memb_register_thread();
	rng_seed(&rng, test_seed());
	for (uint64_t i = 0; i < 6; i++) {
		make_irregular_keys(&rng);
		random_run(test_seed() + i, i % 2 == 0, key_irregular);
	}
	urcu_memb_unregister_thread();
}

TEST(store_tree, finds_keys_that_share_more_than_the_longest_prefix)
{
	const size_t len = UINT16_MAX + 100;
	scoped_free uint8_t *key = mem_zalloc(len);
	struct tree t;

	urcu_memb_register_thread();
	tree_init(&t);
	for (unsigned int i = 0; i < 200; i++) {
		key[len - 1] = (uint8_t)(i * 7 % 200);
		tree_put(&t, kv_of(BYTES(key, len), key[len - 1]));
	}
	tree_check(t.node, 200);
	for (unsigned int i = 0; i < 200; i++) {
		key[len - 1] = (uint8_t)i;
		CHECK_INT(tree_rank(t.node, BYTES(key, len)), i);
		CHECK_INT(tree_get(t.node, BYTES(key, len))->mod_revision, i);
	}
	tree_deinit(&t);
	urcu_memb_unregister_thread();
}

TEST(store_tree, a_published_root_does_not_change)
{
	const struct tree_root *root;
	struct tree t;
	struct tree_iter it;
	unsigned int n = 0;
	char key[32];

	urcu_memb_register_thread();
	tree_init(&t);
	for (unsigned int i = 0; i < 500; i++)
		tree_put(&t, kv_numbered(i, 1));
	tree_publish(&t, 1, 0);
	store_read_lock();
	root = tree_read(&t);
	for (unsigned int i = 0; i < 500; i += 2)
		tree_remove(&t, key_numbered(key, i));
	for (unsigned int i = 1; i < 500; i += 2)
		tree_put(&t, kv_numbered(i, 2));
	tree_seek(&it, root->node, BYTES(NULL, 0));
	for (struct store_kv *kv = tree_next(&it); kv != NULL; kv = tree_next(&it), n++)
		CHECK_INT(kv->mod_revision, 1);
	CHECK_INT(n, 500);
	CHECK_INT(root->count, 500);
	store_read_unlock();
	tree_deinit(&t);
	urcu_memb_unregister_thread();
}

TEST(store_tree, ascending_keys_fill_their_leaves)
{
	struct tree t;
	struct tree_iter it;
	uint16_t leaf_end = 0;
	unsigned int leaves = 0;

	urcu_memb_register_thread();
	tree_init(&t);
	for (unsigned int i = 0; i < 64 * 100; i++)
		tree_put(&t, kv_numbered(i, 1));
	tree_seek(&it, t.node, BYTES(NULL, 0));
	for (struct store_kv *kv = tree_next(&it); kv != NULL; kv = tree_next(&it)) {
		leaves += it.index[it.depth - 1] <= leaf_end;
		leaf_end = it.index[it.depth - 1];
	}
	CHECK(leaves < 110);
	tree_deinit(&t);
	urcu_memb_unregister_thread();
}

/*
 * Writers move a token between keys without changing the number of keys; every reader must always
 * see all of them.
 */
struct readers {
	struct tree tree;
	bool stop;
	int64_t reads;
};

static void *reader(void *data)
{
	struct readers *r = data;
	scoped_arena arena = { 0 };

	urcu_memb_register_thread();
	while (!__atomic_load_n(&r->stop, __ATOMIC_RELAXED)) {
		static const struct key_range all = { .type = KEY_RANGE_OPEN };
		struct store_kv **kvs;
		const struct tree_root *root;
		int64_t sum = 0;
		size_t count;

		store_read_lock();
		root = tree_read(&r->tree);
		kvs = range_collect(root->node, &all, &arena, &count);
		for (size_t i = 0; i < count; i++)
			store_kv_ref(kvs[i]);
		CHECK_INT(root->count, 400);
		CHECK_INT(count, 400);
		store_read_unlock();
		for (size_t i = 0; i < count; i++) {
			sum += kvs[i]->value_len;
			store_kv_unref(kvs[i]);
		}
		CHECK_INT(sum, 400 * 5);
		arena_reset(&arena);
		__atomic_fetch_add(&r->reads, 1, __ATOMIC_RELAXED);
	}
	urcu_memb_unregister_thread();
	return NULL;
}

TEST(store_tree, readers_see_complete_batches)
{
	static struct readers r;
	pthread_t threads[3];
	struct rng rng;
	bool live[1000] = { false };
	unsigned int at = 0;
	char key[32];

	rng_seed(&rng, test_seed());
	urcu_memb_register_thread();
	tree_init(&r.tree);
	for (unsigned int i = 0; i < 400; i++) {
		tree_put(&r.tree, kv_numbered(i, 1));
		live[i] = true;
	}
	tree_publish(&r.tree, 1, 0);
	for (size_t i = 0; i < 3; i++)
		pthread_create(&threads[i], NULL, reader, &r);
	for (int64_t i = 2; i < 3000 || __atomic_load_n(&r.reads, __ATOMIC_RELAXED) < 300; i++) {
		do
			at = (unsigned int)rng_below(&rng, 1000);
		while (!live[at]);
		tree_remove(&r.tree, key_numbered(key, at));
		live[at] = false;
		do
			at = (unsigned int)rng_below(&rng, 1000);
		while (live[at]);
		tree_put(&r.tree, kv_numbered(at, i));
		live[at] = true;
		tree_publish(&r.tree, i, 0);
	}
	__atomic_store_n(&r.stop, true, __ATOMIC_RELAXED);
	for (size_t i = 0; i < 3; i++)
		pthread_join(threads[i], NULL);
	tree_deinit(&r.tree);
	urcu_memb_unregister_thread();
}
