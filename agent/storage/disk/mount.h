/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a path is a mount point, according to the kernel (statx(2), STATX_ATTR_MOUNT_ROOT).
 * Device numbers do not reveal bind mounts of the same file system. Does not wait for file servers. */
#ifndef AGENT_STORAGE_DISK_MOUNT_H
#define AGENT_STORAGE_DISK_MOUNT_H

#include "base/mem.h"

bool disk_is_mount(const char *path); /* Does not follow links. */
bool disk_is_mount_fd(int fd);

/* Lets mounts below path reach containers, which needs a shared mount, as systemd makes all of them; a private one is
 * changed. With slave_is_enough, a slave mount, which receives the node's mounts, is left as it is. Follows links. */
struct err *disk_share_mount(const char *path, bool slave_is_enough) MUST_CHECK;

/* CONFLICT if any process has a mount of this directory, or of something in it. Blocks. */
struct err *disk_require_unbound(const char *path) MUST_CHECK;
/* The same for all entries of a directory in one search. Maps the names of those that are mounted, and ""
 * for the directory itself, to a process ID as text. Keys and values are in the arena. */
struct map;
struct err *disk_find_bound(struct arena *a, const char *path, struct map *ret) MUST_CHECK;

/* A user namespace for idmapped mounts, in which files of user 0 belong to the namespace's root. */
struct disk_idmap {
	const char *userns; /* Its path; NULL = none. */
	uint32_t root;      /* The ID of that root on the node. */
};

struct disk_bind {
	const char *source, *target;
	const char *userns; /* Makes the top mount idmapped; NULL = not. */
	bool read_only;     /* Likewise only the top. */
};
/* Creates the target, and binds the source there with the mounts below it, as slaves. Blocks. */
struct err *disk_bind(const struct disk_bind *b) MUST_CHECK;

#endif
