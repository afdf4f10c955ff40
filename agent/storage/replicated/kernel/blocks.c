/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: unreadable blocks in the only current copy.
 *
 * A gate cannot tell a bad block from a lost disk, so a recovery that read one would cost the volume
 * its last copy. These functions read past the gates, where an error has no consequence.
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"

#define SCAN_BYTES_MAX (INT64_C(1) << 30)

struct disk_reader {
	struct gate gate;
	const char *device, *raw_device;
	uint8_t *buffer; /* PIECE_BYTES, aligned for direct I/O. */
};

static struct err *find_source(const struct kernel_volume *k, struct disk_reader *ret)
{
	struct gates all;

	*ret = (struct disk_reader){ .buffer = device_new_piece(k->a) };
	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all) {
		ret->gate = *g;
		ret->device = gate_disk(k, g);
		ret->raw_device = gate_raw_disk(k, g);
		if (g->facts.member == MEMBER_IN_SYNC && ret->device != NULL &&
		    ret->raw_device != NULL)
			return NULL;
	}
	return err_new(ERR_NOT_FOUND, "a device of %s has disappeared", k->array);
}

/* Advances *at to the first unreadable block of the data, or to `end`. */
static struct err *skip_readable(const struct disk_reader *r, int64_t *at, int64_t end)
{
	scoped_fd fd = open(r->device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	int64_t suspect_end = 0;

	if (fd < 0)
		return err_errno(errno, "cannot open %s", r->device);
	while (*at < end) {
		const int64_t bytes =
			*at < suspect_end ? LAYOUT_BLOCK : min(end - *at, PIECE_BYTES);

		if (pread(fd, r->buffer, (size_t)bytes, LAYOUT_DATA_AT + *at) == bytes)
			*at += bytes;
		else if (*at >= suspect_end)
			suspect_end = *at + bytes;
		else /* If the label fails too, the cause is not in this block. */
			return device_transfer(r->raw_device, false, 0, r->buffer, LAYOUT_BLOCK);
	}
	return NULL;
}

/* No pod may write meanwhile. A block that one has written since it failed is readable again. */
static struct err *restore_if_unchanged(const struct kernel_volume *k,
					const struct disk_reader *source,
					uint8_t block[LAYOUT_BLOCK], int64_t at)
{
	uint8_t wanted[CHECKSUM_BYTES], found[CHECKSUM_BYTES];
	scoped_err struct err *unreadable =
		device_transfer(source->device, false, at, source->buffer, LAYOUT_BLOCK);

	if (unreadable == NULL)
		return NULL;
	TRY(device_flush(source->device));
	TRY(integrity_read_checksum(k, &source->gate, at, wanted));
	checksum_compute(block, at, found);
	if (memcmp(wanted, found, sizeof(found)) != 0)
		return NULL;
	return device_transfer(source->device, true, at, block, LAYOUT_BLOCK);
}

/* A copy that catches up still has the right data if that has the checksum of the bad block. */
static struct err *restore_from_stale_copy(const struct kernel_volume *k, const struct gates *all,
					   const struct disk_reader *source, int64_t at)
{
	if (!source->gate.facts.has_checksums)
		return NULL;
	GATES_FOR(g, all) {
		const char *disk = gate_raw_disk(k, g);
		scoped_err struct err *e = NULL;
		uint8_t block[LAYOUT_BLOCK];
		scoped_fd lock = -1;

		if (g->facts.member != MEMBER_SYNCING || disk == NULL ||
		    (e = device_transfer(disk, false, LAYOUT_DATA_AT + at, block, sizeof(block))) !=
			    NULL)
			continue;
		TRY(top_pause(k, &lock));
		e = restore_if_unchanged(k, source, block, LAYOUT_DATA_AT + at);
		TRY(top_update_locked(k));
	}
	return NULL;
}

/* The same as skip_readable, but past the blocks that can be restored. */
static struct err *skip_restorable(const struct kernel_volume *k, const struct gates *all,
				   const struct disk_reader *source, int64_t *at, int64_t end)
{
	for (int64_t tried = -1;; tried = *at) {
		TRY(skip_readable(source, at, end));
		if (*at == end || *at == tried)
			return NULL;
		TRY(restore_from_stale_copy(k, all, source, *at));
	}
}

/* Reads as much as the array copies in two seconds, so that other jobs get their turn. */
struct err *blocks_scan(const struct kernel_volume *k, int64_t *ret_unreadable_end)
{
	const struct volume_job *job = &k->request->job;
	uint8_t *bitmap = arena_alloc(k->a, LAYOUT_BITMAP_BYTES);
	int64_t chunk = array_copy_limit(k), budget = min(2 * job->bytes_per_s, SCAN_BYTES_MAX);
	struct disk_reader source;
	size_t in_sync = 0;
	struct gates all;

	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all)
		in_sync += g->facts.member == MEMBER_IN_SYNC;
	if (in_sync > 1) /* The array has only waited for the end of a difference. */
		return array_raise_copy_limit(k, layout_chunks(job->bytes));
	TRY(find_source(k, &source));
	memset(bitmap, 0xff, LAYOUT_BITMAP_BYTES); /* Stays if the bitmap is unreadable. */
	err_free(device_transfer(source.device, false, LAYOUT_BITMAP_AT, bitmap,
				 LAYOUT_BITMAP_BYTES));
	for (; chunk < layout_chunks(job->bytes) && budget > 0; chunk++) {
		const int64_t end = min((chunk + 1) * LAYOUT_CHUNK, job->bytes);
		int64_t at = chunk * LAYOUT_CHUNK;

		if (!layout_has_bit(bitmap, chunk))
			continue;
		TRY(array_raise_copy_limit(k, chunk));
		TRY(skip_restorable(k, &all, &source, &at, end));
		if (at < end) {
			*ret_unreadable_end = at + LAYOUT_BLOCK;
			return err_new(ERR_IO, "the current copy cannot be read at byte %lld",
				       (long long)at);
		}
		budget -= LAYOUT_CHUNK;
	}
	return array_raise_copy_limit(k, chunk);
}

/* A copy that catches up has an earlier version of the block, or zeros if it is new. */
static struct err *overwrite_block(const struct kernel_volume *k, const char *source,
				   const char *const *stale, int64_t at)
{
	uint8_t block[LAYOUT_BLOCK] = { 0 };
	const char *volume = "";

	for (; *stale != NULL && device_is_zeros(block, sizeof(block)); stale++)
		err_free(device_transfer(*stale, false, LAYOUT_DATA_AT + at, block, sizeof(block)));
	TRY(top_find(k, &volume));
	TRY(device_transfer(volume, true, at, block, sizeof(block)));
	return err_wrap(device_transfer(source, false, LAYOUT_DATA_AT + at, block, sizeof(block)),
			"the disk does not replace its bad block at byte %lld, so move or restore "
			"the claim",
			(long long)at);
}

struct err *blocks_overwrite_unreadable(const struct kernel_volume *k, int64_t *ret_count)
{
	const int64_t end = k->request->job.bytes;
	const char *stale[REPLICATED_COPIES_MAX + 1] = { 0 };
	size_t in_sync = 0, syncing = 0;
	struct disk_reader source;
	struct gates all;

	TRY(array_list_members(k, &all));
	GATES_FOR(g, &all) {
		in_sync += g->facts.member == MEMBER_IN_SYNC;
		if (g->facts.member != MEMBER_SYNCING)
			continue;
		stale[syncing] = gate_disk(k, g);
		if (stale[syncing++] == NULL)
			return err_new(ERR_NOT_FOUND, "a device of %s has disappeared", k->array);
	}
	if (in_sync > 1)
		return NULL;
	TRY(find_source(k, &source));
	for (int64_t at = 0;; at += LAYOUT_BLOCK) {
		TRY(skip_readable(&source, &at, end));
		if (at == end)
			return NULL;
		TRY(overwrite_block(k, source.device, stale, at));
		++*ret_count;
	}
}
