/* SPDX-License-Identifier: Apache-2.0 */
/* Data maps, the copying of a fill, and the space of snapshots. Files stand in for devices. */
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/replicated.h"
#include "agent/storage/replicated/snapshot.h"
#include "base/rand.h"
#include "tests/unit/root.h"
#include "tests/lib/test.h"

#define GIB (INT64_C(1) << 30)

static int create_file(const char *name, int64_t bytes)
{
	scoped_free char *path = mem_printf("%s/%s", test_dir(), name);
	const int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	CHECK_INT(ftruncate(fd, bytes), 0);
	return fd;
}

static void write_byte(int fd, int64_t at, uint8_t byte)
{
	CHECK_INT(pwrite(fd, &byte, 1, at), 1);
}

TEST(replicated_data_map, has_the_chunks_with_any_byte_that_is_not_zero)
{
	static struct job_request request = {
		{ JOB_MAP, .number = 1, .bytes = 6 * LAYOUT_CHUNK + PIECE_BYTES, .map_request = 9 },
		"v"
	};
	static uint8_t map[LAYOUT_BITMAP_BYTES];
	scoped_fd fd = create_file("v.1", LAYOUT_DATA_AT + request.job.bytes);
	scoped_arena a = { 0 };
	struct kernel_volume k = kernel_volume_of(&a, "v");
	scoped_err struct err *no_direct_io = NULL;

	k.request = &request;
	snprintf(request.storage, sizeof(request.storage), "%s", test_dir());
	write_byte(fd, LAYOUT_DATA_AT + 2 * LAYOUT_CHUNK - 1, 1);
	write_byte(fd, LAYOUT_DATA_AT + 2 * LAYOUT_CHUNK, 0);
	write_byte(fd, LAYOUT_DATA_AT + 4 * LAYOUT_CHUNK, 1);
	no_direct_io = device_transfer(storage_path(&k), false, 0, map, LAYOUT_BLOCK);
	if (no_direct_io != NULL) {
		CHECK_ERR(data_map_write(&k), no_direct_io->code);
		return;
	}
	CHECK_OK(data_map_write(&k));
	CHECK_INT(pread(fd, map, sizeof(map), 256 << 10), sizeof(map));
	CHECK(layout_is_map(map, 9, (struct layout_stamp){ 0 }));
	CHECK_INT(map[256],
		  1 << 1 | 1 << 4 | 1 << 6 | 1 << 7); /* From the partial chunk on, all. */
}

TEST(replicated_data_map, is_refused_if_outdated_or_with_a_wrong_bit)
{
	static uint8_t map[LAYOUT_BITMAP_BYTES];
	const struct layout_stamp stamp = { 7, 5 };
	uint64_t seed = test_seed();

	CHECK(!layout_is_map(map, 0, (struct layout_stamp){ 0 }));
	layout_seal_map(map, 9, stamp);
	CHECK(map[8] == 9 && map[16] == 5);
	CHECK(layout_is_map(map, 9, (struct layout_stamp){ 8, 5 }));
	CHECK(!layout_is_map(map, 9, (struct layout_stamp){ 8, 8 }));
	CHECK(!layout_is_map(map, 10, stamp));
	map[256 + rng_next_of_seed(&seed) % (sizeof(map) - 256)] ^= 4;
	CHECK(!layout_is_map(map, 9, stamp));
}

/* Chunk 0 has data on no side, 1 in the source, 2 in the target, and 3 on both. */
TEST(replicated_fill, erases_an_earlier_attempt_and_writes_no_other_zeros)
{
	static uint8_t from_map[LAYOUT_BITMAP_BYTES] = { [256] = 0xb },
		       to_map[LAYOUT_BITMAP_BYTES] = { [256] = 0xc };
	static uint8_t expected[PIECE_BYTES], found[PIECE_BYTES];
	const int64_t bytes = 4 * LAYOUT_CHUNK;
	scoped_fd from = create_file("from", bytes);
	scoped_fd to = create_file("to", bytes);
	const struct fill_side source = { from, from_map }, target = { to, to_map };
	uint64_t seed = test_seed();

	for (int chunk = 1; chunk < 4; chunk++)
		for (int side = 0; side < 2; side++)
			if ((chunk >> side & 1) != 0)
				write_byte(
					side == 0 ? from : to,
					chunk * LAYOUT_CHUNK +
						(int64_t)(rng_next_of_seed(&seed) % LAYOUT_CHUNK),
					(uint8_t)(1 + side));
	CHECK_OK(fill_copy_data(&source, &target, bytes, GIB));
	CHECK(lseek(to, 0, SEEK_DATA) >= LAYOUT_CHUNK);
	for (int64_t at = 0; at < bytes; at += PIECE_BYTES) {
		CHECK_INT(pread(from, expected, PIECE_BYTES, at), PIECE_BYTES);
		CHECK_INT(pread(to, found, PIECE_BYTES, at), PIECE_BYTES);
		CHECK(memcmp(expected, found, PIECE_BYTES) == 0);
	}
	CHECK_INT(ftruncate(from, bytes - 1), 0);
	CHECK_ERR(fill_copy_data(&source, &target, bytes, GIB), ERR_IO);
}

/* Otherwise a kept volume would be erased for a copy that still does not fit. */
TEST(replicated_space, is_negative_below_what_copies_leave)
{
	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mount("none", test_dir(), "tmpfs", 0, "size=100g") == 0);
	CHECK_INT(replicated_directory_bytes(test_dir(), 15 * GIB), 80 * GIB);
	CHECK_INT(replicated_directory_bytes(test_dir(), 99 * GIB), -4 * GIB);
	CHECK(umount(test_dir()) == 0);
}

/* As all copies are on ZFS. */
TEST(replicated_space, lacks_what_sparse_copies_may_still_take)
{
	static const char *const names[] = { "pvc-1.7", "pvc-2.1.new", "disk.img" };
	scoped_arena a = { 0 };

	test_need_root();
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mount("none", test_dir(), "tmpfs", 0, "size=100g") == 0);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		scoped_fd fd = open(arena_printf(&a, "%s/%s", test_dir(), names[i]),
				    O_RDWR | O_CREAT | O_CLOEXEC, 0600);

		CHECK_INT(ftruncate(fd, 30 * GIB), 0);
		if (i == 0) /* Writes take what the copy had already. */
			CHECK_INT(fallocate(fd, 0, 0, 4 << 20), 0);
	}
	CHECK_INT(replicated_unallocated_bytes(test_dir()), 60 * GIB - (4 << 20));
	CHECK_INT(replicated_directory_bytes(test_dir(), 15 * GIB), 20 * GIB);
	CHECK(umount(test_dir()) == 0);
}

TEST(replicated_snapshot, takes_a_quarter_of_what_the_emptier_disk_can_spare)
{
	static const struct {
		struct space_place places[2];
		int64_t volume, expected; /* GiB */
		const char *path;
	} cases[] = {
		{ { { "node", 20 * GIB }, { "copies" } }, 1, 1, "node" },
		{ { { "node", 20 * GIB }, { "" } }, 30, 20, "node" },
		{ { { "node", 20 * GIB }, { "copies" } }, 30, 30, "copies" },
		{ { { "node", 100 * GIB }, { "copies" } }, 300, 64, "copies" },
		{ { { "node", 100 * GIB }, { "missing" } }, 30, 0, "node" },
	};

	test_need_root();
	CHECK(chdir(test_dir()) == 0 && mkdir("node", 0700) == 0 && mkdir("copies", 0700) == 0);
	CHECK(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	CHECK(mount("none", "node", "tmpfs", 0, "size=100g") == 0);
	CHECK(mount("none", "copies", "tmpfs", 0, "size=900g") == 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		int64_t bytes;

		CHECK_STR(
			block_snapshot_choose_place(cases[i].places, cases[i].volume * GIB, &bytes),
			cases[i].path);
		CHECK_INT(bytes, cases[i].expected * GIB);
	}
	CHECK(umount("node") == 0 && umount("copies") == 0);
}
