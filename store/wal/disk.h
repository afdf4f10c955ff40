/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The few file operations that the write-ahead log and the metadata need, as a table, so that the
 * simulator can lose or tear unsynced writes, run out of space or fail. All calls block. They run
 * on the log writer's thread or at start, with two exceptions on the store's loop: term and vote
 * are written there, because they must be durable before any message that follows from them; and
 * entries that left the cache are read there, possibly while another part of the same file is
 * written.
 *
 * Names are relative to the directory on which the disk was opened. Callers never retry a failed
 * operation, because the state after a failed sync is unknown: the process ends. The exception is
 * ERR_NO_SPACE of `allocate`, which is expected.
 */
#ifndef STORE_WAL_DISK_H
#define STORE_WAL_DISK_H

#include "base/mem.h"

struct disk_file {
	const struct disk_ops *ops;
};
struct disk {
	const struct disk_ops *ops;
};
struct disk_ops {
	/* Opens for reading and writing. `create` creates the file if it is absent, and syncs
	 * the directory. Absent without `create`: ERR_NOT_FOUND. */
	struct err *(*open)(struct disk *d, const char *name, bool create, struct disk_file **ret);
	void (*close)(struct disk_file *f);
	struct err *(*read)(struct disk_file *f, uint64_t offset, void *p, size_t len,
			    size_t *ret_len); /* Short only at the end of the file. */
	struct err *(*write)(struct disk_file *f, uint64_t offset, const void *p,
			     size_t len);         /* Writes everything or fails. */
	struct err *(*sync)(struct disk_file *f); /* fdatasync */
	struct err *(*size)(struct disk_file *f, uint64_t *ret_size);
	/* Makes the next read of these bytes reach the device. May be NULL. */
	void (*drop_cache)(struct disk_file *f, uint64_t offset, uint64_t len);
	/* The name is gone, or is that of another file. False if that is unknown. May be NULL. */
	bool (*has_lost_name)(struct disk *d, const char *name, struct disk_file *f);
	/* Reserves blocks, so that later writes to them cannot fail for lack of space
	 * (fallocate). */
	struct err *(*allocate)(struct disk_file *f, uint64_t size);
	/*
	 * Tries to give the file `more` bytes of blocks beyond those that it has, without changing its
	 * size. Returns the bytes of all its blocks, and 0 where writes to them could still fail for
	 * lack of space. Runs on the store's loop. May be NULL.
	 */
	int64_t (*hold_blocks)(struct disk_file *f, int64_t more);
	/* Atomic; syncs the directory. */
	struct err *(*rename)(struct disk *d, const char *from, const char *to);
	/* The file may be absent; syncs the directory. */
	struct err *(*unlink)(struct disk *d, const char *name);
	/* File names in the directory, sorted. Array and strings are in the arena. */
	struct err *(*list)(struct disk *d, struct arena *a, const char ***ret_names,
			    size_t *ret_count);
	struct err *(*space)(struct disk *d, int64_t *ret_free_bytes, int64_t *ret_total_bytes);
	void (*free)(struct disk *d);
};
/* Whether the file exists, after `create` has made an empty one. */
struct err *disk_find_file(struct disk *d, const char *name, bool create,
			   bool *ret_found) MUST_CHECK;
/* CORRUPT if the next start would not find this open file under its name. */
struct err *disk_check_name(struct disk *d, const char *name, struct disk_file *f) MUST_CHECK;
/* The real disk (store/wal/disk_posix.c). The directory must exist. ERR_CONFLICT if another
 * process holds the lock dir/lock. */
struct err *disk_posix_open(const char *dir, struct disk **ret) MUST_CHECK;

#endif
