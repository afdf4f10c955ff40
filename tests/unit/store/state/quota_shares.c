/* SPDX-License-Identifier: Apache-2.0 */
/* Which puts fit into the share of their namespace. */
#include "store/quota_shares.h"

#include "tests/lib/test.h"

#define LARGE   "/registry/pods/large/x"
#define SMALL   "/registry/leases/small/x"
#define NODE    "/registry/minions/large"
#define FOREIGN "/other/pods/foreign/x"

TEST(quota_shares, only_a_large_namespace_stops_growing)
{
	static const struct {
		const char *key;
		int64_t old_bytes, new_bytes, free_bytes;
		bool fits;
	} rows[] = {
		{ LARGE, 0, 9, 190001, true },
		{ LARGE, 0, 9, 190000, false },
		{ "/registry/example.test/widgets/large/x", 0, 9, 190000, false },
		{ LARGE, 1, 4097, 100000, true },
		{ LARGE, 1, 4098, 100000, false },
		{ LARGE, 1, 20, 90001, true },
		{ LARGE, 1, 20, 90000, false },
		{ LARGE, 20, 20, 0, true },
		{ LARGE, 20, 19, -1, true },
		{ SMALL, 0, 800, 200, true },
		{ SMALL, 0, 800, 199, false },
		{ "/registry/pods/new/x", 0, 800, 200, true },
		{ NODE, 0, 9, 0, true },
		{ FOREIGN, 0, 9, 0, true },
	};
	struct quota_shares s = { 0 };

	quota_shares_count(&s, BYTES_STR(LARGE), 1000000);
	quota_shares_count(&s, BYTES_STR("/registry/secrets/large/y"), 710000);
	quota_shares_count(&s, BYTES_STR(SMALL), 1000);
	quota_shares_count(&s, BYTES_STR(NODE), 1000000);
	quota_shares_count(&s, BYTES_STR(FOREIGN), 1000000);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct quota_put put = { BYTES_STR(rows[i].key), rows[i].old_bytes,
					       rows[i].new_bytes, rows[i].free_bytes };

		if (rows[i].fits)
			CHECK_OK(quota_shares_check(&s, put));
		else
			CHECK_ERR(quota_shares_check(&s, put), ERR_FORBIDDEN);
	}
	quota_shares_count(&s, BYTES_STR(SMALL), -1000);
	CHECK_INT(s.by_namespace.count, 1);
	quota_shares_deinit(&s);
}
