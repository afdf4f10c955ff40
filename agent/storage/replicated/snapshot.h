/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Temporary snapshots of the replicated volumes that this node writes (docs/internals/agent/snapshots.md).
 * The kernel removes a snapshot when its descriptor is closed and its mount is gone, so also when the
 * process is killed. For processes with one thread; all calls may wait for disks.
 */
#ifndef AGENT_STORAGE_REPLICATED_SNAPSHOT_H
#define AGENT_STORAGE_REPLICATED_SNAPSHOT_H

#include "api/machinery/space/disks.h"

struct block_snapshot {
	const char *id, *name; /* Of the volume, and of the device. */
	const char *device;    /* Its path. */
	const char *fs_type;   /* NULL: a raw device. */
	int fd;                /* For reading, once the snapshot is taken. The caller closes it. */
	int64_t cow_bytes;     /* The size of its copy-on-write file. */
};

/*
 * `path` is a directory or the raw device of a volume. False for other kinds of volumes, for one that an
 * earlier release has mounted, and if the kernel lacks dm-snapshot.
 */
bool block_snapshot_is_possible(const char *path);
/* The directory for the saved blocks, and their space there; 0 if both places are too full. */
const char *block_snapshot_choose_place(const struct space_place places[2], int64_t volume_bytes,
					int64_t *ret_bytes);
/* Does the slow part. What pods overwrite later is kept in a file without a name, in the place with more room. */
struct err *block_snapshot_prepare(struct arena *a, const char *path,
				   const struct space_place places[2],
				   struct block_snapshot *ret) MUST_CHECK;
/*
 * Gives prepared snapshots of different volumes the same moment, as a power cut would: they lack what is
 * only in the page cache. New requests wait until those that are under way have ended.
 */
struct err *block_snapshots_take(const struct block_snapshot *snapshots, size_t count) MUST_CHECK;
/* Read-only, after replaying the journal. The caller needs a mount namespace of its own. */
struct err *block_snapshot_mount(const struct block_snapshot *s, const char *dir) MUST_CHECK;
/* Nothing that was read counts unless this succeeds afterwards. Its error explains failed reads. */
struct err *block_snapshot_check(const struct block_snapshot *s) MUST_CHECK;

#endif
