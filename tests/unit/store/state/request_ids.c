/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Request ids: which requests are applied, and the encoding of a member's row.
 */
#include "store/request_ids.h"

#include <stdio.h>

#include "base/rand.h"
#include "tests/lib/test.h"

static enum request_seen add(struct request_ids *r, uint64_t member, uint64_t session,
			     uint64_t sequence, uint64_t low_water)
{
	Tripod__Log__RequestId id = TRIPOD__LOG__REQUEST_ID__INIT;

	id.member = member;
	id.session = session;
	id.sequence = sequence;
	id.low_water = low_water;
	return request_ids_add(r, &id);
}

TEST(store_request_ids, a_sequence_number_is_new_once)
{
	static const struct {
		uint64_t member, session, sequence, low_water;
		enum request_seen want;
	} rows[] = {
		{ 1, 1, 1, 1, REQUEST_FRESH },
		{ 1, 1, 1, 1, REQUEST_DUPLICATE },
		{ 1, 1, 3, 1, REQUEST_FRESH },
		{ 1, 1, 2, 1, REQUEST_FRESH },
		{ 1, 1, 3, 1, REQUEST_DUPLICATE },
		{ 2, 1, 1, 1, REQUEST_FRESH },
		{ 1, 1, 9, 8, REQUEST_FRESH },
		{ 1, 1, 5, 1, REQUEST_DUPLICATE }, /* Below the low water mark. */
		{ 1, 1, 8, 8, REQUEST_FRESH },
		{ 1, 2, 1, 1, REQUEST_FRESH }, /* A new process. */
		{ 1, 1, 20, 8, REQUEST_OLD },
		{ 1, 2, 1, 1, REQUEST_DUPLICATE },
		{ 1, 2, 0, 1, REQUEST_DUPLICATE },
		{ 1, 2, UINT64_MAX, 1, REQUEST_DUPLICATE },
	};
	struct request_ids r = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(add(&r, rows[i].member, rows[i].session, rows[i].sequence,
			      rows[i].low_water),
			  rows[i].want);
	request_ids_clear(&r);
}

TEST(store_request_ids, agrees_with_a_simple_set_and_with_its_row)
{
	static bool seen[2000];
	struct request_ids r = { 0 };
	struct rng rng;
	uint64_t low = 1;

	rng_seed(&rng, test_seed());
	for (int i = 0; i < 20000; i++) {
		uint64_t ahead = rng_below(&rng, 60), raised = rng_below(&rng, 5);
		uint64_t sequence = min(low + ahead, 1999);
		bool fresh = sequence >= low && !seen[sequence];

		if (rng_chance(&rng, 30))
			low = min(low + raised, sequence);
		fresh = fresh && sequence >= low;
		CHECK_INT(add(&r, 7, 1, sequence, low), fresh ? REQUEST_FRESH : REQUEST_DUPLICATE);
		seen[sequence] |= fresh;
		if (i % 1000 == 0) {
			struct request_ids copy = { 0 };
			scoped_buf row = { 0 };

			request_member_encode(r.members[0], &row);
			CHECK_OK(request_ids_load(&copy, 7, buf_bytes(&row)));
			CHECK(request_ids_hash(&copy) == request_ids_hash(&r));
			request_ids_clear(&copy);
		}
	}
	request_ids_clear(&r);
}

TEST(store_request_ids, memory_is_limited)
{
	struct request_ids r = { 0 };

	for (uint64_t i = 1; i <= 3 * REQUEST_RANGES_MAX; i++)
		CHECK_INT(add(&r, 1, 1, 2 * i, 1), REQUEST_FRESH);
	CHECK(r.members[0]->count <= REQUEST_RANGES_MAX);
	CHECK_INT(add(&r, 1, 1, 3, 1), REQUEST_DUPLICATE); /* Too old to be known. */
	for (uint64_t member = 2; member < 200; member++)
		add(&r, member, 1, 1, 1);
	CHECK_INT(r.count, REQUEST_MEMBERS_MAX);
	CHECK_ERR(request_ids_load(&r, 500, BYTES_STR("session low mark")), ERR_CORRUPT);
	CHECK(request_ids_forget(&r, 5));
	CHECK(!request_ids_forget(&r, 5));
	CHECK_INT(add(&r, 500, 1, 1, 1), REQUEST_FRESH);
	request_ids_clear(&r);
}

TEST(store_request_ids, damaged_rows_are_refused)
{
	struct request_ids r = { 0 };
	uint8_t row[48] = { [0] = 1, [8] = 5, [16] = 9, [24] = 8 }; /* A range from 9 to 8. */

	CHECK_ERR(request_ids_load(&r, 1, BYTES(row, 32)), ERR_CORRUPT);
	CHECK_ERR(request_ids_load(&r, 1, BYTES(row, 15)), ERR_CORRUPT);
	CHECK_ERR(request_ids_load(&r, 1, BYTES(row, 24)), ERR_CORRUPT);
	row[24] = 9;
	CHECK_OK(request_ids_load(&r, 1, BYTES(row, 32)));
	row[32] = 9;
	row[40] = 9;
	CHECK_ERR(request_ids_load(&r, 1, BYTES(row, 48)), ERR_CORRUPT);
	request_ids_clear(&r);
}

TEST(store_request_ids, each_change_marks_the_row_for_the_database)
{
	/* Session, sequence, low water mark, and whether the row changes. */
	static const uint64_t rows[][4] = { { 1, 5, 1, true }, { 1, 5, 1, false },
					    { 1, 6, 1, true }, { 1, 6, 3, true },
					    { 2, 0, 1, true }, { 1, 7, 7, false } };
	struct request_ids r = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		add(&r, 1, rows[i][0], rows[i][1], rows[i][2]);
		CHECK_INT(r.members[0]->dirty, rows[i][3]);
		r.members[0]->dirty = false;
	}
	request_ids_clear(&r);
}
