/* SPDX-License-Identifier: Apache-2.0 */
/* The size and free space of a file system. Blocks; any thread. */
#ifndef BASE_OS_DISK_SPACE_H
#define BASE_OS_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

/* In bytes. The blocks that are reserved for root are neither available nor used. */
struct disk_space {
	uint64_t capacity, available, used;
	uint64_t inodes, inodes_free, inodes_used;
	bool is_read_only;
};
/* False, with errno: the file system does not answer, and `ret` is unchanged. */
bool disk_space_read(const char *path, struct disk_space *ret);
bool disk_space_read_fd(int fd, struct disk_space *ret);

#endif
