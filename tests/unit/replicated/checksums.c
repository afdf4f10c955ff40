/* SPDX-License-Identifier: Apache-2.0 */
/* The file of checksums: its format, and what a holder does with it. */
#include <endian.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/file.h"
#include "tests/lib/test.h"

#define MIB(n) ((int64_t)(n) << 20)

static const uint8_t zeros[LAYOUT_BLOCK];

TEST(replicated_checksum_layout, those_of_zeros_equal_the_computed_ones_up_to_the_largest_volume)
{
	uint8_t values[64 * CHECKSUM_BYTES], one[CHECKSUM_BYTES];

	/* Around each power of two, where counting changes the most bits. */
	for (int64_t middle = 32; middle <= INT64_C(1) << 32; middle *= 2) {
		const int64_t first = (middle - 32) * LAYOUT_BLOCK;

		checksum_compute_zeros(checksum_place_of(first), values, sizeof(values));
		for (int64_t i = 0; i < 64; i++) {
			checksum_compute(zeros, first + i * LAYOUT_BLOCK, one);
			CHECK(memcmp(one, values + i * CHECKSUM_BYTES, sizeof(one)) == 0);
		}
	}
}

TEST(replicated_checksum_layout, a_superblock_tells_what_is_outdated)
{
	static const struct {
		uint8_t flags;
		int64_t recalculated;
		struct checksum_state want;
	} cases[] = {
		{ 0, 0, { CHECKSUMS_CLOSED, INT64_MAX } },
		{ 2, MIB(32), { CHECKSUMS_CLOSED, MIB(32) } },
		{ 2, MIB(65), { CHECKSUMS_CLOSED, INT64_MAX } },
		{ 4, 0, { CHECKSUMS_OPEN, INT64_MAX } },
		{ 6, MIB(32), { CHECKSUMS_OPEN, INT64_MAX } },
	};
	static uint8_t bitmap[CHECKSUM_BITMAP_BYTES];
	uint8_t block[LAYOUT_BLOCK];

	CHECK_INT(checksum_read_superblock(zeros).state, CHECKSUMS_UNUSED);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const uint64_t sectors = htole64((uint64_t)cases[i].recalculated / 512);

		checksum_write_superblock(block, MIB(65), false);
		block[24] = cases[i].flags;
		memcpy(block + 32, &sectors, sizeof(sectors));
		CHECK_INT(checksum_read_superblock(block).state, cases[i].want.state);
		CHECK_INT(checksum_read_superblock(block).outdated_from,
			  cases[i].want.outdated_from);
	}
	checksum_write_bitmap(bitmap, MIB(32), MIB(65));
	CHECK_INT(bitmap[0], 0x1c);
	checksum_write_bitmap(bitmap, INT64_MAX, LAYOUT_DATA_AT + REPLICATED_BYTES_MAX);
	CHECK(device_is_zeros(bitmap, sizeof(bitmap)));
}

TEST(replicated_checksum_layout, a_new_stamp_lacks_the_mark_and_one_bit_does_not_change_it)
{
	uint8_t block[LAYOUT_BLOCK];

	for (int is_marked = 0; is_marked < 2; is_marked++) {
		layout_write_stamp(block, (struct layout_stamp){ UINT64_MAX, UINT64_MAX });
		if (is_marked)
			layout_mark_checksummed(block);
		block[17] ^= 1;
		CHECK_INT(layout_is_checksummed(block), is_marked);
	}
}

/* ---- the holder ---- */

struct holder {
	struct arena arena;
	struct job_request request;
	struct kernel_volume k;
};

/* False: this file system has no direct I/O, like tmpfs before Linux 6.6. */
static bool open_holder(struct holder *h, enum copy_origin origin)
{
	uint8_t block[LAYOUT_BLOCK];
	scoped_err struct err *e = NULL;

	*h = (struct holder){
		.request = { { JOB_PREPARE, .number = 1, .bytes = MIB(16), .origin = origin }, "v" }
	};
	h->k = kernel_volume_of(&h->arena, "v");
	h->k.request = &h->request;
	snprintf(h->request.storage, sizeof(h->request.storage), "%s", test_dir());
	CHECK_INT(chdir(test_dir()), 0);
	CHECK_OK(file_write("probe", BYTES(zeros, sizeof(zeros)), 0600));
	e = device_transfer("probe", false, 0, block, sizeof(block));
	CHECK_INT(unlink("probe"), 0);
	return e == NULL;
}

static void prepare_copy(struct holder *h)
{
	int64_t bytes;

	CHECK_OK(storage_prepare(&h->k, &bytes));
	CHECK_INT(bytes, h->request.job.bytes);
	h->request.job.origin = ORIGIN_EXISTING;
}

static struct checksum_state read_state(void)
{
	uint8_t block[LAYOUT_BLOCK];

	CHECK_OK(device_transfer("v.1.checksums", false, CHECKSUM_SUPERBLOCK_AT, block,
				 sizeof(block)));
	return checksum_read_superblock(block);
}

/* But for the label, which only the holder reads. */
static void check_all_checksums(void)
{
	scoped_buf copy = { 0 };
	scoped_buf checksums = { 0 };
	uint8_t value[CHECKSUM_BYTES];

	CHECK_OK(file_read("v.1", (size_t)MIB(100), &copy));
	CHECK_OK(file_read("v.1.checksums", (size_t)MIB(1), &checksums));
	CHECK_INT(checksums.len, checksum_file_bytes((int64_t)copy.len));
	for (int64_t at = LAYOUT_BLOCK; at < (int64_t)copy.len; at += LAYOUT_BLOCK) {
		checksum_compute(copy.data + at, at, value);
		if (memcmp(value, checksums.data + checksum_place_of(at), sizeof(value)) != 0)
			test_fail(__FILE__, __LINE__, "byte %lld", (long long)at);
	}
}

TEST(replicated_checksum_file, is_right_for_a_new_copy_and_after_an_expansion)
{
	static struct holder h;

	if (!open_holder(&h, ORIGIN_NEW_STALE))
		return;
	prepare_copy(&h);
	CHECK_INT(read_state().state, CHECKSUMS_CLOSED);
	check_all_checksums();
	h.request.job.bytes = MIB(70);
	prepare_copy(&h);
	CHECK_INT(read_state().state, CHECKSUMS_CLOSED);
	check_all_checksums();
	CHECK_OK(storage_delete(&h.k));
	CHECK_INT(rmdir(test_dir()), 0);
	arena_deinit(&h.arena);
}

TEST(replicated_checksum_file, is_made_again_as_unused_if_it_is_lost_cut_or_of_another_copy)
{
	enum { LOST, EMPTY, CUT, OF_ANOTHER_COPY, FAULTS };
	static struct holder h;

	if (!open_holder(&h, ORIGIN_NEW_CURRENT))
		return;
	for (int fault = LOST; fault < FAULTS; fault++) {
		h.request.job.origin = ORIGIN_NEW_CURRENT;
		prepare_copy(&h);
		CHECK_OK(storage_require_checksums(&h.k));
		if (fault == OF_ANOTHER_COPY) {
			h.request.job.origin = ORIGIN_NEW_CURRENT;
			h.request.job.number = 2;
			prepare_copy(&h);
			h.request.job.number = 1;
			CHECK_INT(rename("v.2", "v.1"), 0);
		} else if (fault == LOST) {
			CHECK_INT(unlink("v.1.checksums"), 0);
		} else {
			CHECK_INT(truncate("v.1.checksums", fault == CUT ? CHECKSUM_VALUES_AT : 0),
				  0);
		}
		CHECK_ERR(storage_require_checksums(&h.k), ERR_NOT_FOUND);
		prepare_copy(&h);
		CHECK_OK(storage_require_checksums(&h.k));
		CHECK_INT(read_state().state, CHECKSUMS_UNUSED);
		CHECK_OK(storage_delete(&h.k));
	}
	arena_deinit(&h.arena);
}
