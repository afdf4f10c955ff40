/* SPDX-License-Identifier: Apache-2.0 */
/* Disk usage of directory trees. */
#ifndef AGENT_STORAGE_DISK_USAGE_H
#define AGENT_STORAGE_DISK_USAGE_H

#include "base/mem.h"

struct disk_usage {
	uint64_t bytes, inodes;
};
/* Adds the usage of `path` and everything below, except other mounts. A file with several names
 * counts once, and a missing path adds nothing. Blocks; any thread, as all of these. */
void disk_usage_add(const char *path, struct disk_usage *usage);
/* The same, but it stops at that time of the monotonic clock, and then returns false. */
bool disk_usage_add_until(const char *path, uint64_t end_ms, struct disk_usage *usage);
/* Saves the present usage of a tree in the file <path>.usage. */
struct err *disk_usage_mark(const char *path) MUST_CHECK;
/* Adds by how much the marked trees in the directory have grown since then. */
void disk_usage_add_growth(const char *directory, struct disk_usage *usage);

#endif
