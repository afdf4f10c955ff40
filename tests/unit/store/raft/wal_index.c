/* SPDX-License-Identifier: Apache-2.0 */
/* The index of the log, without a disk. */
#include "store/wal/wal_private.h"
#include "tests/lib/test.h"

static struct wal w;

/* Entries 5 to 9 of term 2, with 16 bytes each in memory. */
static void fill_log(void)
{
	for (w.next = 5; w.next <= 9; w.next++)
		wal_slot_push(&w, w.next,
			      &(struct wal_slot){ .term = 2, .len = 16, .cached = true });
}

TEST(wal_index, a_log_that_was_emptied_is_not_new)
{
	CHECK(wal_is_new(&w) && wal_first(&w) == 1 && wal_last(&w) == 0);
	fill_log();
	CHECK(!wal_is_new(&w) && wal_first(&w) == 5 && wal_last(&w) == 9);
	wal_slots_remove_prefix(&w, 20);
	CHECK(!wal_is_new(&w) && wal_first(&w) == 10 && wal_last(&w) == 9);
	CHECK_INT(w.cached_bytes, 0);
	wal_index_deinit(&w);
}

TEST(wal_index, only_written_and_released_entries_leave_a_full_cache)
{
	/* Written, released, limit, and the bytes that stay. */
	static const unsigned rows[][4] = { { 9, 9, 80, 80 },
					    { 9, 9, 79, 64 },
					    { 6, 9, 0, 48 },
					    { 9, 7, 0, 32 },
					    { 20, 20, 0, 0 } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		w = (struct wal){ .written = rows[i][0],
				  .released = rows[i][1],
				  .config.cache_bytes = rows[i][2] };
		fill_log();
		wal_cache_evict(&w);
		CHECK_INT(w.cached_bytes, rows[i][3]);
		for (uint64_t index = 5; index <= 9; index++)
			CHECK_INT(wal_slot(&w, index)->cached, (10 - index) * 16 <= rows[i][3]);
		wal_index_deinit(&w);
	}
}

/* Raft paper, figure 13: the log stays if it has the last entry of the snapshot. */
TEST(wal_index, the_log_continues_a_state_only_from_the_same_entry)
{
	static const unsigned rows[][3] = { { 0, 0, WAL_GAP },     { 3, 1, WAL_GAP },
					    { 4, 1, WAL_GOES_ON }, { 5, 2, WAL_GOES_ON },
					    { 5, 3, WAL_OLDER },   { 9, 2, WAL_GOES_ON },
					    { 10, 2, WAL_OLDER } };

	CHECK(wal_place(&w, 0, 0) == WAL_GOES_ON && wal_place(&w, 1, 1) == WAL_OLDER);
	fill_log();
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(wal_place(&w, rows[i][0], rows[i][1]), rows[i][2]);
	wal_index_deinit(&w);
}
