/* SPDX-License-Identifier: Apache-2.0 */
/* statvfs(3) in bytes. A file system without a size, such as ramfs, has only zeros. */
#include "base/os/disk_space.h"

#include <sys/statvfs.h>

static struct disk_space convert_blocks(const struct statvfs *fs)
{
	return (struct disk_space){
		.capacity = (uint64_t)fs->f_blocks * fs->f_frsize,
		.available = (uint64_t)fs->f_bavail * fs->f_frsize,
		.used = (uint64_t)(fs->f_blocks - fs->f_bfree) * fs->f_frsize,
		.inodes = fs->f_files,
		.inodes_free = fs->f_ffree,
		.inodes_used = fs->f_files - fs->f_ffree,
		.is_read_only = (fs->f_flag & ST_RDONLY) != 0,
	};
}

bool disk_space_read(const char *path, struct disk_space *ret)
{
	struct statvfs fs;

	if (statvfs(path, &fs) != 0)
		return false;
	*ret = convert_blocks(&fs);
	return true;
}

bool disk_space_read_fd(int fd, struct disk_space *ret)
{
	struct statvfs fs;

	if (fstatvfs(fd, &fs) != 0)
		return false;
	*ret = convert_blocks(&fs);
	return true;
}
