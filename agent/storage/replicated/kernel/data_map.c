/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: finds the chunks of a copy that have anything but zeros. A map has the form of a bitmap, and a
 * chunk counts as data in any doubt.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"

static uint8_t *new_full_map(struct arena *a)
{
	return memset(arena_alloc(a, LAYOUT_BITMAP_BYTES), 0xff, LAYOUT_BITMAP_BYTES);
}

/*
 * ext4 and XFS report space that was allocated but never written as a hole. Other file systems are not
 * asked: some have reported holes where a write was under way.
 */
static void clear_unwritten(const struct kernel_volume *k, uint8_t *map)
{
	const char *file = storage_direct_file(k, PART_DATA);
	scoped_fd fd = file != NULL ? open(file, O_RDONLY | O_CLOEXEC) : -1;
	const int64_t size = fd >= 0 ? lseek(fd, 0, SEEK_END) - LAYOUT_DATA_AT : 0;
	const int64_t chunks = min(size, REPLICATED_BYTES_MAX) / LAYOUT_CHUNK;

	for (int64_t chunk = 0; chunk < chunks; chunk++) {
		const int64_t data = lseek(fd, LAYOUT_DATA_AT + chunk * LAYOUT_CHUNK, SEEK_DATA);
		const int64_t next = data < 0 ? chunks : (data - LAYOUT_DATA_AT) / LAYOUT_CHUNK;

		if (data < 0 && errno != ENXIO)
			return;
		for (; chunk < min(next, chunks); chunk++)
			layout_clear_bit(map, chunk);
	}
}

/* Most chunks with data show that in their first block. */
static bool reads_as_zeros(int fd, uint8_t *piece, int64_t at, int64_t end)
{
	for (int64_t bytes = LAYOUT_BLOCK; at < end; bytes = min(end - at, PIECE_BYTES)) {
		if (pread(fd, piece, (size_t)bytes, LAYOUT_DATA_AT + at) != bytes ||
		    !device_is_zeros(piece, (size_t)bytes))
			return false;
		at += bytes;
	}
	return true;
}

struct err *data_map_write(const struct kernel_volume *k)
{
	const struct volume_job *job = &k->request->job;
	uint8_t *map = new_full_map(k->a), *piece = device_new_piece(k->a);
	const char *path = storage_path(k);
	scoped_fd fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint8_t stamp[LAYOUT_BLOCK];

	if (fd < 0)
		return err_errno(errno, "cannot open %s", path);
	TRY(device_transfer(path, false, LAYOUT_STAMP_AT, stamp, sizeof(stamp)));
	clear_unwritten(k, map);
	for (int64_t chunk = 0; chunk < job->bytes / LAYOUT_CHUNK; chunk++)
		if (layout_has_bit(map, chunk) &&
		    reads_as_zeros(fd, piece, chunk * LAYOUT_CHUNK, (chunk + 1) * LAYOUT_CHUNK))
			layout_clear_bit(map, chunk);
	layout_seal_map(map, job->map_request, layout_read_stamp(stamp));
	return device_transfer(path, true, LAYOUT_MAP_AT, map, LAYOUT_BITMAP_BYTES);
}

/* Past the gates, where a bad block costs no copy. */
uint8_t *data_map_read(const struct kernel_volume *k, const struct gates *sources,
		       struct layout_stamp current)
{
	const int64_t request = k->request->job.map_request;
	uint8_t *map = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);

	GATES_FOR(g, sources) {
		const char *disk = gate_raw_disk(k, g);
		scoped_err struct err *e = NULL;

		if (disk == NULL || g->facts.session > request)
			continue;
		e = device_transfer(disk, false, LAYOUT_MAP_AT, map, LAYOUT_BITMAP_BYTES);
		if (e == NULL && layout_is_map(map, request, current))
			return map;
	}
	return NULL;
}

static bool is_own_copy_in_sync(const struct kernel_volume *k)
{
	struct gates all = { 0 };

	err_free(array_list_members(k, &all));
	GATES_FOR(g, &all)
		if (g->facts.session == k->request->job.local_session)
			return g->facts.state == GATE_OPEN && g->facts.member == MEMBER_IN_SYNC;
	return false;
}

/* Where md's bitmap has a bit, another copy may have data that this one has yet to get. */
const uint8_t *data_map_estimate(const struct kernel_volume *k)
{
	uint8_t *map = new_full_map(k->a), *bitmap = new_full_map(k->a);

	if (!is_own_copy_in_sync(k))
		return map;
	err_free(device_transfer(storage_path(k), false, LAYOUT_BITMAP_AT, bitmap,
				 LAYOUT_BITMAP_BYTES));
	clear_unwritten(k, map);
	layout_merge_bits(map, bitmap);
	return is_own_copy_in_sync(k) ? map : new_full_map(k->a);
}
