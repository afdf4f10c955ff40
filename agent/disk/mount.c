/* SPDX-License-Identifier: Apache-2.0 */
/* I/O: mount points. */
#include "agent/disk/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define LOG_COMPONENT "disk"
#include "base/log.h"

static bool is_root(int directory, const char *path, int flags)
{
	struct statx sx;

	return statx(directory, path, flags | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC, STATX_INO,
		     &sx) == 0 &&
	       (sx.stx_attributes & sx.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool disk_is_mount(const char *path)
{
	return is_root(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW);
}

bool disk_is_mount_fd(int fd)
{
	return is_root(fd, "", AT_EMPTY_PATH);
}

/* Reads the optional fields of a mount, such as "shared:1 master:2", from /proc/self/mountinfo. */
static char *read_propagation(uint64_t mount_id)
{
	FILE *f = fopen("/proc/self/mountinfo", "re");
	scoped_free char *line = NULL;
	char *fields = NULL;
	size_t cap = 0;

	while (f != NULL && fields == NULL && getline(&line, &cap, f) > 0)
		if (strtoull(line, NULL, 10) == mount_id)
			(void)sscanf(line, "%*u %*u %*s %*s %*s %*s %m[^-]", &fields);
	if (f != NULL)
		fclose(f);
	return fields != NULL ? fields : mem_strdup("");
}

struct err *disk_share_mount(const char *path, bool slave_is_enough)
{
	scoped_free char *point = realpath(path, NULL);
	scoped_free char *fields = NULL;
	struct statx sx;

	if (point == NULL || statx(AT_FDCWD, point, AT_NO_AUTOMOUNT, STATX_MNT_ID, &sx) != 0)
		return err_errno(errno, "cannot look at %s", path);
	fields = read_propagation(sx.stx_mnt_id);
	if (strstr(fields, "shared:") != NULL ||
	    (slave_is_enough && strstr(fields, "master:") != NULL))
		return NULL;
	while (strcmp(point, "/") != 0 && !disk_is_mount(point)) {
		char *slash = strrchr(point, '/');

		slash[slash == point] = '\0';
	}
	if (mount(NULL, point, NULL, MS_SHARED, NULL) != 0)
		return err_errno(errno,
				 "path \"%s\" is mounted on \"%s\" but it is not a shared mount, "
				 "and cannot become one",
				 path, point);
	log_info("a mount is shared with containers now", LOG_STR("mount", point));
	return NULL;
}
