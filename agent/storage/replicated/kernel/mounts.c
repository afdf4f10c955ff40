/* SPDX-License-Identifier: Apache-2.0 */
/* io: the file system of a volume, and its mounts for pods. Each function can be repeated. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

#include "agent/storage/disk/device.h"
#include "agent/storage/disk/mount.h"
#include "agent/storage/replicated/kernel/kernel.h"
#include "base/array.h"
#include "base/os/file.h"
#include "base/os/mountinfo.h"

#define MOUNTINFO_BYTES    ((size_t)64 << 20)
#define XFS_IN_PROGRESS_AT 126 /* sb_inprogress */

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

/* Clones have the same UUID, and may be on the same node. */
static const char *options_of(const struct kernel_volume *k)
{
	const struct job_request *r = k->request;

	if (strcmp(r->fs_type, "xfs") != 0)
		return r->options;
	return arena_printf(k->a, "nouuid%s%s", r->options[0] != '\0' ? "," : "", r->options);
}

struct err *mounts_stage(const struct kernel_volume *k)
{
	const struct job_request *r = k->request;
	/* Each place with metadata costs every new copy a whole chunk. */
	const struct disk_format format = { r->is_blank ? 0 : INT64_MAX, .is_compact = true,
					    .corrections = k->warning };
	const char *device = "";

	if (r->fs_type[0] == '\0')
		return NULL;
	TRY(top_need(k, &device));
	TRY(dir_make(r->staging, 0750));
	/* A blank volume may have the remains of an interrupted mkfs. Any other must be all zeros. */
	if (r->is_blank && !disk_is_mount(r->staging))
		TRY(erase_unfinished_xfs(device));
	TRY(disk_mount_device(device, r->staging, r->fs_type, options_of(k), format));
	if (r->is_blank && r->is_plain)
		TRY(disk_make_root_plain(r->staging));
	/* Its source may have been smaller. A file system that is too full to grow is still usable. */
	if (r->is_filled && access(r->staging, W_OK) == 0) {
		scoped_err struct err *e = disk_grow_mounted(r->staging);

		if (e != NULL)
			buf_add_str(k->warning, e->message);
	}
	return NULL;
}

struct err *mounts_publish(const struct kernel_volume *k)
{
	const struct job_request *r = k->request;
	const bool is_raw = r->fs_type[0] == '\0';
	const char *source = r->staging;

	if (disk_is_mount(r->target))
		return NULL;
	if (!is_raw && !disk_is_mount(r->staging))
		return err_new(ERR_PRECONDITION, "the volume is no longer mounted at %s",
			       r->staging);
	if (is_raw)
		TRY(top_need(k, &source));
	return disk_bind(&(struct disk_bind){ source, r->target, .read_only = r->is_read_only });
}

/* *ret: where the file system is mounted, the latest mount first, and then NULL. */
static struct err *list_mounts(const struct kernel_volume *k, const char ***ret,
			       bool *ret_has_raw_user)
{
	const char *device = "", *name, *number, **points = NULL;
	size_t count = 0, cap = 0;
	scoped_buf list = { 0 };
	char *text, *line;

	TRY(top_find(k, &device));
	name = strrchr(device, '/');
	number = sysfs_read(k->a, arena_printf(k->a, "/sys/block%s", name), "dev");
	buf_add_byte(&list, '\n');
	TRY(file_read("/proc/self/mountinfo", MOUNTINFO_BYTES, &list));
	text = arena_text(k->a, buf_bytes(&list));
	/* A raw device is not opened exclusively, but is the root of a bind mount for its pod. */
	*ret_has_raw_user = strstr(text, arena_printf(k->a, " %s ", name)) != NULL;
	for (size_t len = list.len; (line = memrchr(text, '\n', len)) != NULL;
	     len = (size_t)(line - text)) {
		struct mountinfo m;
		char found[32];

		*line = '\0';
		if (sscanf(line + 1, "%*u %*u %31s", found) != 1 || strcmp(found, number) != 0 ||
		    !mountinfo_parse(line + 1, &m))
			continue;
		ARENA_GROW(k->a, points, count, cap);
		points[count++] = m.point;
	}
	ARENA_GROW(k->a, points, count, cap);
	points[count] = NULL;
	*ret = points;
	return NULL;
}

struct err *mounts_exist(const struct kernel_volume *k, bool *ret)
{
	const char *device = "", **points;

	TRY(top_find(k, &device));
	TRY(list_mounts(k, &points, ret));
	*ret |= points[0] != NULL || disk_device_is_used(device);
	return NULL;
}

struct err *mounts_require_none(const struct kernel_volume *k)
{
	bool is_mounted = true;

	TRY(mounts_exist(k, &is_mounted));
	return is_mounted ? err_new(ERR_CONFLICT, "the volume is mounted: stop its pods first")
			  : NULL;
}

struct err *mounts_sync(const struct kernel_volume *k)
{
	const char **points;
	scoped_fd fd = -1;
	bool unused;

	TRY(list_mounts(k, &points, &unused));
	if (points[0] == NULL)
		return NULL;
	while (points[1] != NULL) /* The earliest mount lasts longest. */
		points++;
	fd = open(points[0], O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd >= 0 && syncfs(fd) == 0 ? NULL : err_errno(errno, "cannot sync %s", points[0]);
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
	const char **points;
	bool unused;

	TRY(list_mounts(k, &points, &unused));
	for (; *points != NULL; points++) {
		TRY(unmount_path(*points));
		/* That also ends its duplicates in containers with a hostPath above it. */
		if (strstr(*points, "/" REPLICATED_DRIVER "/") != NULL)
			(void)!rmdir(*points);
	}
	return NULL;
}
