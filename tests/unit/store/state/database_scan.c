/* SPDX-License-Identifier: Apache-2.0 */
/* Scans of old revisions, for watches that are behind the windows. */
#include "store/state_impl.h"
#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

/* Revisions 2 to 5 with the rows 1 to 5: revision 4 has two of them. */
static void write_rows(void)
{
	fixture_open(&f, test_seed(), NULL);
	do_put(&f, "a", "1");
	do_put(&f, "b", "2");
	do_txn(&f,
	       txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "a", "3")), op_put(&f, "c", "4")));
	do_put(&f, "a", "5");
	fixture_run(&f, 1000);
}

TEST(database_scan, stops_at_the_first_revision_that_the_windows_have)
{
	static const struct {
		uint64_t end_id;
		size_t events;
		uint64_t next_id;
		int64_t next_revision;
	} table[] = {
		{ 0, 5, 6, 6 },
		{ 1, 0, 1, 2 },
		{ 2, 1, 2, 3 },
		{ 3, 2, 3, 4 },
		/* Row 4 is within revision 4, which is read as a whole. */
		{ 4, 4, 5, 5 },
		{ 5, 4, 5, 5 },
		{ 99, 5, 6, 6 },
	};

	write_rows();
	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct database_scan scan = { .range = key_range(BYTES_STR("a"), BYTES_STR("z")),
					      .revision = 2,
					      .end_id = table[i].end_id,
					      .events_max = 100,
					      .bytes_max = 10000 };

		CHECK_OK(database_scan(f.state->database, &scan));
		CHECK_INT(scan.event_count, table[i].events);
		CHECK_INT(scan.id, table[i].next_id);
		CHECK_INT(scan.revision, table[i].next_revision);
		CHECK(!scan.partial);
		for (size_t k = 0; k < scan.event_count; k++) {
			CHECK_INT(scan.events[k].id, k + 1);
			store_kv_unref(scan.events[k].kv);
		}
		free(scan.events);
	}
	fixture_close(&f);
}
