/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: project quotas through quotactl_fd(2) (Linux 5.14), which needs no path of a device.
 *
 * The project's id is the inode number of the directory: unique on its file system, and known again
 * after a restart.
 */
#include "agent/storage/disk/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/quota.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#ifndef PRJQUOTA
#define PRJQUOTA 2
#endif
#ifndef SYS_quotactl_fd
#define SYS_quotactl_fd 443
#endif
#define BLOCK_BYTES 1024 /* Unit of dqb_bhardlimit. */

static struct err *set_limit(int fd, uint32_t project, int64_t bytes)
{
	struct dqblk limit = { .dqb_bhardlimit = (uint64_t)(bytes + BLOCK_BYTES - 1) / BLOCK_BYTES,
			       .dqb_valid = QIF_BLIMITS };

	if (syscall(SYS_quotactl_fd, fd, QCMD((unsigned)Q_SETQUOTA, PRJQUOTA), project, &limit) ==
	    0)
		return NULL;
	if (errno == ESRCH || errno == ENOSYS || errno == EOPNOTSUPP || errno == EINVAL)
		return err_new(ERR_UNIMPLEMENTED, "the file system has no project quotas");
	return err_errno(errno, "cannot set a project quota");
}

struct err *disk_quota_set(const char *path, int64_t bytes)
{
	scoped_fd fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct fsxattr attributes;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) != 0)
		return err_errno(errno, "cannot open %s", path);
	TRY(set_limit(fd, (uint32_t)st.st_ino, bytes));
	if (ioctl(fd, FS_IOC_FSGETXATTR, &attributes) != 0)
		return err_errno(errno, "cannot read the project of %s", path);
	attributes.fsx_projid = (uint32_t)st.st_ino;
	attributes.fsx_xflags |= FS_XFLAG_PROJINHERIT;
	if (ioctl(fd, FS_IOC_FSSETXATTR, &attributes) != 0)
		return err_errno(errno, "cannot set the project of %s", path);
	return NULL;
}
