/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The disk of a simulated member: named files in memory that keep track of unsynced writes, and
 * what a power loss does to those. It outlives crashes of the member. Both the log (sim_disk) and
 * SQLite (sim_vfs) use it.
 *
 * Creating, renaming and removing a file are durable at once, as store/wal/disk.h requires;
 * contents and sizes are durable after sim_file_sync. One thread.
 */
#ifndef TESTS_SIM_FS_H
#define TESTS_SIM_FS_H

#include "base/rand.h"
#include "store/wal/disk.h"

struct sim_fs;
struct sim_file;

enum sim_crash {
	SIM_CRASH_PROCESS, /* kill -9: all written data stay. */
	SIM_CRASH_POWER,   /* Unsynced writes are lost, kept or torn, by sector and in any order. */
};

/* Deliberate defects for the self-test of the checkers; never set in a normal run. */
enum sim_sabotage {
	SIM_SABOTAGE_NONE,
	SIM_SABOTAGE_LOSE_SYNCED, /* A power loss also removes the data synced last. */
	SIM_SABOTAGE_SYNC_LIES,   /* A sync makes nothing durable. */
};

struct sim_fs *sim_fs_new(uint64_t seed, int64_t capacity);
void sim_fs_free(struct sim_fs *fs);
/* Every operation fails (the process is being destroyed) until sim_fs_restart. */
void sim_fs_crash(struct sim_fs *fs, enum sim_crash how);
void sim_fs_restart(struct sim_fs *fs);
void sim_fs_wipe(struct sim_fs *fs); /* Empties the directory; between crash and restart. */
/* Fills an empty disk with the files of `from`, with its unsynced writes; they are durable then. */
void sim_fs_copy(struct sim_fs *to, const char *to_dir, struct sim_fs *from);
/* Another program uses the disk except for `free` bytes; INT64_MAX ends that. */
void sim_fs_fill(struct sim_fs *fs, int64_t free_bytes);
/* The n-th write or sync from now fails with EIO; 0 = none. */
void sim_fs_break(struct sim_fs *fs, uint32_t operations);
/* The n-th read from now has a wrong bit. */
void sim_fs_misread(struct sim_fs *fs, uint32_t reads);
/* Written bytes whose sync failed stay in the cache marked as clean: no later sync writes them.
 * Not for files that are truncated meanwhile, because a resize writes everything. */
void sim_fs_drop_failed(struct sim_fs *fs);
void sim_fs_sabotage(struct sim_fs *fs, enum sim_sabotage how);
uint64_t sim_fs_syncs(const struct sim_fs *fs);
int64_t sim_fs_used(const struct sim_fs *fs);
const char *sim_fs_search(struct sim_fs *fs, struct bytes text); /* A file with it, or NULL. */
struct rng *sim_fs_rng(struct sim_fs *fs);
bool sim_fs_dead(const struct sim_fs *fs);

/* Handles are reference-counted: an unlinked file lives until its last close. NULL: absent, and
 * `create` not set. */
struct sim_file *sim_file_open(struct sim_fs *fs, const char *path, bool create);
void sim_file_close(struct sim_file *f);
bool sim_file_exists(struct sim_fs *fs, const char *path);
size_t sim_file_read(struct sim_file *f, uint64_t offset, void *p, size_t len);
struct err *sim_file_write(struct sim_file *f, uint64_t offset, const void *p,
			   size_t len) MUST_CHECK;
struct err *sim_file_sync(struct sim_file *f) MUST_CHECK;
struct err *sim_file_truncate(struct sim_file *f, uint64_t size) MUST_CHECK;
struct err *sim_file_allocate(struct sim_file *f, uint64_t size) MUST_CHECK;
/* Damage, also while the process is down. Neither makes the file longer. */
void sim_file_damage(struct sim_file *f, uint64_t offset, struct bytes content);
void sim_file_cut(struct sim_file *f, uint64_t size);
uint64_t sim_file_size(const struct sim_file *f);
struct err *sim_file_rename(struct sim_fs *fs, const char *from, const char *to) MUST_CHECK;
void sim_file_unlink(struct sim_fs *fs, const char *path);
void sim_file_unlink_tree(struct sim_fs *fs, const char *prefix);
void **sim_file_slot(struct sim_file *f); /* For the VFS: locks and shared memory of this file. */

/* store/wal/disk.h for the directory `dir` of fs. */
struct disk *sim_disk_new(struct sim_fs *fs, const char *dir);

/* A SQLite VFS named `name` on fs. To be unregistered before sim_fs_free. sim_vfs_crash drops
 * locks and shared memory. */
void sim_vfs_register(struct sim_fs *fs, const char *name);
void sim_vfs_unregister(const char *name);

#endif
