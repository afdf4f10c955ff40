/* SPDX-License-Identifier: Apache-2.0 */
/* io: the file system on an array, and its mounts for pods. Each function can be repeated. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/disk/mount.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "base/os/file.h"
#include "base/os/mountinfo.h"

#define MOUNTINFO_BYTES    ((size_t)64 << 20)
#define XFS_IN_PROGRESS_AT 126 /* sb_inprogress */

static const char *device_of(const struct kernel_volume *k)
{
	return arena_printf(k->a, "/dev/%s", k->array);
}

/* mkfs.xfs writes its signature first, so a power cut leaves a volume that is neither empty nor usable. */
static struct err *erase_unfinished_xfs(const char *device)
{
	uint8_t block[LAYOUT_BLOCK];

	TRY(device_transfer(device, false, 0, block, sizeof(block)));
	if (memcmp(block, "XFSB", 4) != 0 || block[XFS_IN_PROGRESS_AT] != 1)
		return NULL;
	memset(block, 0, sizeof(block));
	return device_transfer(device, true, 0, block, sizeof(block));
}

struct err *mounts_stage(const struct kernel_volume *k)
{
	const struct job_request *r = k->request;

	if (r->fs_type[0] == '\0' || disk_is_mount(r->staging))
		return NULL;
	/* A blank volume may have the remains of an interrupted mkfs. Any other must be all zeros. */
	if (r->is_blank)
		TRY(erase_unfinished_xfs(device_of(k)));
	return disk_mount_device(device_of(k), r->staging, r->fs_type, r->options,
				 r->is_blank ? 0 : INT64_MAX);
}

struct err *mounts_publish(const struct kernel_volume *k)
{
	const struct job_request *r = k->request;
	const bool is_raw = r->fs_type[0] == '\0';

	if (disk_is_mount(r->target))
		return NULL;
	if (!is_raw && !disk_is_mount(r->staging))
		return err_new(ERR_PRECONDITION, "the volume is no longer mounted at %s",
			       r->staging);
	return disk_bind(&(struct disk_bind){ is_raw ? device_of(k) : r->staging, r->target,
					      .read_only = r->is_read_only });
}

/* A raw device is not opened exclusively, but has a bind mount for its pod. */
struct err *mounts_require_none(const struct kernel_volume *k)
{
	scoped_buf list = { 0 };

	TRY(file_read("/proc/self/mountinfo", MOUNTINFO_BYTES, &list));
	if (disk_device_is_used(device_of(k)) ||
	    strstr(arena_text(k->a, buf_bytes(&list)), k->array) != NULL)
		return err_new(ERR_CONFLICT, "the volume is mounted: stop its pods first");
	return NULL;
}

static struct err *unmount_path(const char *path)
{
	return umount2(path, UMOUNT_NOFOLLOW) == 0 || errno == EINVAL || errno == ENOENT
		       ? NULL
		       : err_errno(errno, "cannot unmount %s", path);
}

struct err *mounts_remove(const struct kernel_volume *k)
{
	const char *path = k->request->target;

	/* Otherwise the last unmount, which writes, could be that of a subPath in the agent. */
	if (strcmp(path, k->request->staging) == 0)
		TRY(mounts_remove_all(k));
	TRY(unmount_path(path));
	return remove(path) == 0 || errno == ENOENT ? NULL
						    : err_errno(errno, "cannot remove %s", path);
}

/* Later mounts first, since they may be below earlier ones. */
struct err *mounts_remove_all(const struct kernel_volume *k)
{
	const char *number = sysfs_read(k->a, arena_printf(k->a, "/sys/block/%s", k->array), "dev");
	scoped_buf list = { 0 };
	char *text, *line;

	buf_add_byte(&list, '\n');
	TRY(file_read("/proc/self/mountinfo", MOUNTINFO_BYTES, &list));
	text = arena_text(k->a, buf_bytes(&list));
	for (size_t len = list.len; (line = memrchr(text, '\n', len)) != NULL;
	     len = (size_t)(line - text)) {
		struct mountinfo m;
		char device[32];

		*line = '\0';
		if (sscanf(line + 1, "%*u %*u %31s", device) != 1 || strcmp(device, number) != 0 ||
		    !mountinfo_parse(line + 1, &m))
			continue;
		TRY(unmount_path(m.point));
		/* That also ends its duplicates in containers with a hostPath above it. */
		if (strstr(m.point, "/" REPLICATED_DRIVER "/") != NULL)
			(void)!rmdir(m.point);
	}
	return NULL;
}
