/* SPDX-License-Identifier: Apache-2.0 */
/* File systems on block devices and servers, using the system's programs (util-linux, mkfs.*,
 * mount.nfs). */
#ifndef AGENT_STORAGE_DISK_DEVICE_H
#define AGENT_STORAGE_DISK_DEVICE_H

#include "base/mem.h"

/* File systems, partition tables and LVM all have more than their signature in this first part. */
#define DISK_ZERO_BYTES (INT64_C(1) << 20)

/* CORRUPT unless the device begins with so many zeros. Blocks. */
struct err *disk_require_zeros(const char *device, int64_t bytes) MUST_CHECK;

struct disk_format {
	int64_t zero_bytes;
	/* ext4 gets its bitmaps and inodes every 32 GiB instead of every 2 GiB, and no orphan file. */
	bool is_compact;
	struct buf *corrections; /* Gets what fsck has changed; NULL = the log does. */
};
#define DISK_FORMAT_USUAL ((struct disk_format){ DISK_ZERO_BYTES })

/*
 * Mounts the device at a directory, which is created; an existing mount stays. A device that has no
 * signature and begins with `zero_bytes` zeros is formatted first, with ext4 by default, except with
 * the option ro.
 * options: "noatime,discard", or "". Blocks, for minutes on a large disk.
 */
struct err *disk_mount_device(const char *device, const char *path, const char *fs_type,
			      const char *options, struct disk_format format) MUST_CHECK;

/* Is the device mounted, also in another namespace or after a lazy unmount, or part of another device? */
bool disk_device_is_used(const char *device);

/*
 * Makes a new file system look like a local volume: empty, and writable for all. Databases refuse a
 * directory that has lost+found, and e2fsck creates it again if it needs it. Idempotent; blocks.
 */
struct err *disk_make_root_plain(const char *path) MUST_CHECK;

/* False for ".", ".." and what mkfs creates. */
bool disk_entry_is_content(const char *name);
/* Is it a directory without content, or a device whose first `bytes_max` are zeros? Blocks. */
struct err *disk_check_empty(const char *path, int64_t bytes_max, bool *ret) MUST_CHECK;

/* Grows the file system that is mounted at `path` to the size of its device: ext, XFS or Btrfs. Blocks. */
struct err *disk_grow_mounted(const char *path) MUST_CHECK;

/*
 * Mounts what a server exports: type "nfs", source "server:/path". An existing mount stays. A server
 * that does not answer is an error after two and a half minutes. Blocks.
 */
struct err *disk_mount_export(const char *type, const char *source, const char *path,
			      const char *options) MUST_CHECK;

#endif
