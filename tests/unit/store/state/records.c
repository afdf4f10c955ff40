/* SPDX-License-Identifier: Apache-2.0 */
/* Records of the log and chunks of the timeline: what is written is read, and damage is refused. */
#include <endian.h>

#include "base/crc32c.h"
#include "store/database/timeline_chunk.h"
#include "store/wal/wal_record.h"
#include "tests/lib/test.h"

#define SALT 77

static bool is_good(const uint8_t *p, size_t len)
{
	struct wal_record r;
	const bool good = wal_record_decode(p, WAL_RECORD_HEADER + len, SALT, &r) == WAL_GOOD;

	CHECK_INT(wal_record_check(p, p + WAL_RECORD_HEADER, len, SALT, &r) == WAL_GOOD, good);
	return good;
}

TEST(wal_record, is_read_only_when_it_is_whole_and_unchanged)
{
	for (uint32_t len = 0; len <= 8; len++) {
		const struct wal_record want = { len, 2, 3, 4, 5, WAL_CHANGE };
		uint8_t p[WAL_RECORD_HEADER + 8];
		struct wal_record r;

		memset(p, 0xff, sizeof(p));
		wal_record_encode(p, SALT, &want, "12345678");
		for (size_t i = WAL_RECORD_HEADER + len; i < wal_record_bytes(len); i++)
			CHECK_INT(p[i], 0);
		for (size_t i = 0; i < WAL_RECORD_HEADER + len; i++) {
			CHECK_INT(wal_record_decode(p, i, SALT, &r),
				  i < WAL_RECORD_HEADER ? WAL_BAD : WAL_MORE);
			p[i] ^= 1;
			CHECK(!is_good(p, len));
			p[i] ^= 1;
		}
		CHECK(is_good(p, len));
		CHECK_INT(wal_record_decode(p, sizeof(p), SALT, &r), WAL_GOOD);
		CHECK(r.len == len && r.index == 2 && r.term == 3 && r.batch == 4 && r.start == 5 &&
		      r.kind == WAL_CHANGE);
	}
	CHECK(wal_salt(1, 1) != wal_salt(2, 1) && wal_salt(1, 1) != wal_salt(1, 2));
}

TEST(wal_record, a_right_checksum_does_not_make_an_unknown_header_valid)
{
	static const struct {
		uint8_t offset, value;
		bool good;
	} rows[] = { { 32, WAL_END, true },
		     { 32, WAL_END + 1 },
		     { 32, 0 },
		     { 33, 2 },
		     { 34, 0 },
		     { 35, 0 },
		     { 36, 1 } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		uint8_t p[WAL_RECORD_HEADER];
		uint32_t sum;

		wal_record_encode(p, SALT, &(struct wal_record){ .kind = WAL_COMMAND }, "");
		p[rows[i].offset] = rows[i].value;
		sum = htole32(crc32c(SALT, p + 4, sizeof(p) - 4));
		memcpy(p, &sum, sizeof(sum));
		CHECK_INT(is_good(p, 0), rows[i].good);
	}
}

static struct timeline_entry make_entry(void)
{
	static char user[] = "jo";

	return (struct timeline_entry){
		.change = { .revision = 9,
			    .key = BYTES_STR("key"),
			    .type = TIMELINE_DELETED,
			    .origin = { .type = 1, .time_ms = 8, .undoes = 7, .user = user } },
		.applied_ms = 6,
		.old_revision = 5,
		.old_value = BYTES_STR("old"),
	};
}

TEST(timeline_chunk, consists_of_whole_entries)
{
	const struct timeline_entry e = make_entry();
	const int64_t size = timeline_entry_size(&e);
	scoped_buf bytes = { 0 }, again = { 0 };
	scoped_timeline_chunk c = { 0 };

	timeline_entry_encode(&e, &bytes);
	timeline_entry_encode(&e, &bytes);
	for (int64_t len = 0; len <= 2 * size; len++) {
		scoped_err struct err *error =
			timeline_chunk_decode(&c, BYTES(bytes.data, (size_t)len), 1000);

		CHECK_INT(error == NULL, len == size || len == 2 * size);
	}
	ASSERT(c.entries != NULL);
	CHECK(c.after_id == 1000 - 2 * size && c.entries[0].change.id == 1000 - size);
	for (size_t i = 0; i < c.count; i++)
		timeline_entry_encode(&c.entries[i], &again);
	CHECK(bytes_eq(buf_bytes(&again), buf_bytes(&bytes)));
	*(char *)memmem(bytes.data, bytes.len, "jo", 2) = '\0';
	CHECK_ERR(timeline_chunk_decode(&c, buf_bytes(&bytes), 1000), ERR_CORRUPT);
}

TEST(timeline_chunk, a_hole_comes_first_and_fits_before_its_end)
{
	struct timeline_entry e = make_entry();
	scoped_timeline_chunk c = { 0 };
	scoped_buf bytes = { 0 };

	e.hole_bytes = 100;
	timeline_entry_encode(&e, &bytes);
	CHECK_OK(timeline_chunk_decode(&c, buf_bytes(&bytes), (int64_t)bytes.len + 100));
	CHECK(c.after_id == 0 && c.entries[0].hole_bytes == 100);
	CHECK_ERR(timeline_chunk_decode(&c, buf_bytes(&bytes), (int64_t)bytes.len + 99),
		  ERR_CORRUPT);
	timeline_entry_encode(&e, &bytes);
	CHECK_ERR(timeline_chunk_decode(&c, buf_bytes(&bytes), 1000), ERR_CORRUPT);
}
