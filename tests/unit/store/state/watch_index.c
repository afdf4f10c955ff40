/* SPDX-License-Identifier: Apache-2.0 */
/* The index of watches, compared with a search of all ranges. */
#include "store/watch_index.h"

#include "base/rand.h"
#include "store/kv.h"
#include "store/state_machine.h"
#include "store/watch_memo.h"
#include "tests/lib/test.h"

static struct watch_entry entries[24];

static void count_match(struct watch_entry *e, void *counts)
{
	((int *)counts)[e - entries]++;
}

TEST(watch_index, finds_each_watch_of_a_key_once)
{
	static const char letters[] = "abcdefghijklmnopqrst";
	struct key_range ranges[ARRAY_SIZE(entries)];
	struct watch_index ix = { 0 };
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int round = 0; round < 3000; round++) {
		size_t i = rng_below(&rng, ARRAY_SIZE(entries)), low = rng_below(&rng, 14);
		size_t width = rng_below(&rng, 8); /* 0: one key; 7: no upper bound. */

		if (entries[i].node != NULL) {
			watch_index_remove(&ix, &entries[i]);
		} else {
			ranges[i] = key_range(
				BYTES(&letters[low], 1),
				BYTES(width == 7 ? "" : &letters[low + width], width > 0));
			watch_index_add(&ix, &entries[i], &ranges[i],
					&(struct store_watch_value){ 0 });
		}
		for (const char *key = letters; *key != '\0'; key++) {
			const struct change c = { .kv = kv_new(BYTES(key, 1), BYTES(key, 1)) };
			int counts[ARRAY_SIZE(entries)] = { 0 };

			watch_index_match(&ix, &c, count_match, counts);
			for (size_t k = 0; k < ARRAY_SIZE(entries); k++)
				CHECK_INT(counts[k],
					  entries[k].node != NULL &&
						  key_range_contains(&ranges[k], BYTES(key, 1)));
			store_kv_unref(c.kv);
		}
	}
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
		if (entries[i].node != NULL)
			watch_index_remove(&ix, &entries[i]);
	}
	watch_index_deinit(&ix);
}

static struct bytes read_whole(struct bytes stored, struct bytes name)
{
	return stored;
}

static bool is_same(struct bytes old, struct bytes new, struct bytes name)
{
	return bytes_eq(old, new);
}

TEST(watch_index, agrees_with_the_memo_about_watches_that_select_values)
{
	static const struct {
		const char *old, *new;
		int version, matches[3];
	} rows[] = {
		{ NULL, "a", 1, { 1, 0, 1 } }, { "a", "a", 2, { 1, 0, 0 } },
		{ "a", "b", 2, { 1, 1, 1 } },  { "b", "", 0, { 0, 1, 1 } },
		{ NULL, "c", 2, { 1, 1, 1 } },
	};
	const struct store_watch_value only[] = { { read_whole, .value = BYTES_STR("a") },
						  { read_whole, .value = BYTES_STR("b") },
						  { .equal = is_same } };
	const struct key_range range = key_range(BYTES_STR("k"), BYTES_STR(""));
	struct watch_memo memo = { 0 };
	struct watch_index ix = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct change c = { i + 1, kv_new(range.low, BYTES_STR(rows[i].new)) };

		c.kv->version = rows[i].version;
		c.prev = rows[i].old != NULL ? kv_new(range.low, BYTES_STR(rows[i].old)) : NULL;
		for (size_t k = 0; k < ARRAY_SIZE(only); k++)
			watch_index_add(&ix, &entries[k], &range, &only[k]);
		for (size_t k = 0; k < ARRAY_SIZE(only); k++) {
			const struct watch_selection selection = watch_selection(&only[k]);
			int counts[ARRAY_SIZE(only)] = { 0 };

			watch_index_match(&ix, &c, count_match, counts);
			CHECK_INT(counts[k], rows[i].matches[k]);
			CHECK_INT(watch_memo_match(&memo, &selection, &c), rows[i].matches[k]);
			watch_index_remove(&ix, &entries[k]);
		}
		store_kv_unref(c.kv);
		store_kv_unref(c.prev);
	}
	watch_memo_deinit(&memo);
	watch_index_deinit(&ix);
}
