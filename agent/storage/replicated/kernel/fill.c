/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: gives a new volume the data of a snapshot of another one. This node is the writer of both.
 *
 * Zeros are written only over what an earlier attempt has left, so unused space stays unwritten.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/replicated/kernel/kernel.h"
#include "agent/storage/replicated/snapshot.h"
#include "base/os/system_clock.h"

static struct err *read_piece(const struct fill_side *side, int64_t at, uint8_t *piece)
{
	ssize_t n = PIECE_BYTES;

	if (layout_has_bit(side->map, at / LAYOUT_CHUNK))
		n = pread(side->fd, piece, PIECE_BYTES, at);
	else
		memset(piece, 0, PIECE_BYTES);
	if (n != PIECE_BYTES)
		return err_errno(n < 0 ? errno : EIO, "cannot read at byte %lld", (long long)at);
	return NULL;
}

struct err *fill_copy_data(const struct fill_side *from, const struct fill_side *to, int64_t bytes,
			   int64_t bytes_per_s)
{
	scoped_arena a = { 0 };
	uint8_t *piece = device_new_piece(&a), *old = device_new_piece(&a);
	uint64_t due_us = 0;

	for (int64_t at = 0; at < bytes; at += PIECE_BYTES) {
		ssize_t n;

		if (!layout_has_bit(from->map, at / LAYOUT_CHUNK) &&
		    !layout_has_bit(to->map, at / LAYOUT_CHUNK))
			continue;
		TRY(read_piece(from, at, piece));
		if (device_is_zeros(piece, PIECE_BYTES)) {
			TRY(read_piece(to, at, old));
			if (device_is_zeros(old, PIECE_BYTES))
				continue;
		}
		device_limit_rate(bytes_per_s, &due_us);
		n = pwrite(to->fd, piece, PIECE_BYTES, at);
		if (n != PIECE_BYTES)
			return err_errno(n < 0 ? errno : EIO, "cannot write at byte %lld",
					 (long long)at);
	}
	return fsync(to->fd) == 0 ? NULL : err_errno(errno, "cannot flush the new volume");
}

static struct err *copy_snapshot(const struct kernel_volume *k, const struct kernel_volume *source,
				 const struct block_snapshot *snapshot)
{
	const struct volume_job *job = &k->request->job;
	const char *target = "";
	scoped_fd from = -1;
	scoped_fd to = -1;
	int64_t bytes = 0;
	dev_t number;

	TRY(device_measure(snapshot->device, &number, &bytes));
	if (bytes > job->bytes)
		return err_new(ERR_TOO_LARGE, "the source has grown to %lld MiB",
			       (long long)(bytes >> 20));
	TRY(top_find(k, &target));
	from = open(snapshot->device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	to = open(target, O_RDWR | O_EXCL | O_DIRECT | O_CLOEXEC);
	if (from < 0 || to < 0)
		return err_errno(errno, "cannot open %s", to < 0 ? target : snapshot->device);
	return fill_copy_data(&(struct fill_side){ from, data_map_estimate(source) },
			      &(struct fill_side){ to, data_map_estimate(k) }, bytes,
			      job->bytes_per_s);
}

static struct kernel_volume source_of(const struct kernel_volume *k)
{
	struct job_request *r = ARENA_NEW(k->a, struct job_request);
	struct kernel_volume source = kernel_volume_of(k->a, k->request->fill.volume);

	*r = *k->request;
	snprintf(r->volume, sizeof(r->volume), "%s", k->request->fill.volume);
	r->job = (struct volume_job){ .number = r->fill.number, .local_session = r->fill.session };
	source.request = r;
	return source;
}

struct err *fill_volume(const struct kernel_volume *k, int64_t *ret_time_s)
{
	const struct kernel_volume source = source_of(k);
	struct block_snapshot snapshot;
	const char *device = "";
	struct err *e, *lost;

	TRY(mounts_require_none(k));
	TRY(top_need(&source, &device));
	TRY(snapshot_prepare_in_job(k, device, &snapshot));
	TRY(mounts_sync(&source));
	TRY(block_snapshots_take(&snapshot, 1));
	*ret_time_s = system_wall_s();
	e = copy_snapshot(k, &source, &snapshot);
	lost = block_snapshot_check(&snapshot);
	if (lost == NULL)
		return e;
	err_free(e);
	return lost;
}
