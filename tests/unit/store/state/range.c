/* SPDX-License-Identifier: Apache-2.0 */
/* Filters, order and limit of etcd's Range request, each alone. */
#include "store/range.h"

#include "store/kv.h"
#include "tests/lib/test.h"

#define BY(name) .target = TRIPOD__LOG__RANGE__TARGET__##name
#define DOWN     .order = TRIPOD__LOG__RANGE__ORDER__DESCEND

/* A key that is left out and not dropped fails the test as a leak. */
TEST(store_range, bounds_are_inclusive_and_the_limit_applies_last)
{
	static const struct {
		const char *key, *value;
		int64_t create, mod, version;
	} stored[] = { { "a", "y", 4, 6, 2 }, { "b", "z", 2, 7, 3 }, { "c", "x", 3, 5, 2 } };
	static const struct {
		Tripod__Log__Range request;
		const char *keys;
		bool more;
	} rows[] = {
		{ { .limit = 3 }, "abc" },
		{ { .limit = 2 }, "ab", true },
		{ { DOWN, .limit = 1 }, "c", true },
		{ { .min_mod_revision = 6 }, "ab" },
		{ { .max_mod_revision = 6 }, "ac" },
		{ { .min_create_revision = 3 }, "ac" },
		{ { .max_create_revision = 3 }, "bc" },
		{ { .max_mod_revision = 5, .limit = 1 }, "c" },
		{ { BY(CREATE) }, "bca" },
		{ { BY(MOD), DOWN }, "bac" },
		{ { BY(VALUE) }, "cab" },
		{ { BY(VERSION) }, "acb" },
		{ { BY(VERSION), DOWN }, "bac" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		size_t count = min(range_fetch_max(&rows[i].request), ARRAY_SIZE(stored));
		struct store_kv *kvs[ARRAY_SIZE(stored)];
		bool more = !rows[i].more;
		char keys[4] = "";

		for (size_t k = 0; k < count; k++) {
			kvs[k] = kv_new(BYTES_STR(stored[k].key), BYTES_STR(stored[k].value));
			kvs[k]->create_revision = stored[k].create;
			kvs[k]->mod_revision = stored[k].mod;
			kvs[k]->version = stored[k].version;
		}
		range_finish(&rows[i].request, kvs, &count, &more, store_kv_unref);
		for (size_t k = 0; k < count; k++) {
			keys[k] = (char)kvs[k]->data[0];
			store_kv_unref(kvs[k]);
		}
		CHECK_STR(keys, rows[i].keys);
		CHECK_INT(more, rows[i].more);
	}
}
