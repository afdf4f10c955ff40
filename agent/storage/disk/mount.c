/* SPDX-License-Identifier: Apache-2.0 */
/* io: mount points. */
#include "agent/storage/disk/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define LOG_COMPONENT "disk"
#include "base/log.h"
#include "base/os/mountinfo.h"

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

/* Whether the mount gets mounts from others, and unless a slave is enough, also passes them on. */
static bool propagates(uint64_t mount_id, bool slave_is_enough)
{
	FILE *f = fopen("/proc/self/mountinfo", "re");
	scoped_free char *line = NULL;
	struct mountinfo m;
	bool found = false;
	size_t cap = 0;

	if (f == NULL)
		return false;
	while (!found && getline(&line, &cap, f) > 0)
		found = mountinfo_parse(line, &m) && m.id == mount_id;
	fclose(f);
	return found && (m.is_shared || (slave_is_enough && m.is_slave));
}

struct err *disk_share_mount(const char *path, bool slave_is_enough)
{
	scoped_free char *point = realpath(path, NULL);
	struct statx sx;

	if (point == NULL || statx(AT_FDCWD, point, AT_NO_AUTOMOUNT, STATX_MNT_ID, &sx) != 0)
		return err_errno(errno, "cannot look at %s", path);
	if (propagates(sx.stx_mnt_id, slave_is_enough))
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

static struct err *map_owners(int tree, const struct disk_bind *b)
{
	scoped_fd userns = open(b->userns, O_RDONLY | O_CLOEXEC);
	struct mount_attr attr = { .attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (uint64_t)userns };

	if (userns < 0)
		return err_errno(errno, "cannot open %s", b->userns);
	if (mount_setattr(tree, "", AT_EMPTY_PATH, &attr, sizeof(attr)) == 0)
		return NULL;
	if (errno == EINVAL)
		return err_new(ERR_UNIMPLEMENTED,
			       "hostUsers: false needs idmapped mounts, which this kernel "
			       "lacks for the file system of %s",
			       b->source);
	return err_errno(errno, "cannot make an idmapped mount of %s", b->source);
}

struct err *disk_bind(const struct disk_bind *b)
{
	scoped_fd tree =
		open_tree(AT_FDCWD, b->source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);
	struct mount_attr all = { .propagation = MS_SLAVE };
	struct mount_attr top = { .attr_set = b->read_only ? MOUNT_ATTR_RDONLY : 0 };
	struct stat st;
	int rc;

	if (tree < 0 || fstat(tree, &st) != 0 ||
	    mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &all, sizeof(all)) != 0 ||
	    mount_setattr(tree, "", AT_EMPTY_PATH, &top, sizeof(top)) != 0)
		return errno == ENOSYS
			       ? err_new(ERR_UNIMPLEMENTED, "this kernel has no idmapped mounts")
			       : err_errno(errno, "cannot bind %s", b->source);
	if (b->userns != NULL)
		TRY(map_owners(tree, b));
	rc = S_ISDIR(st.st_mode) ? mkdir(b->target, 0700) : mknod(b->target, S_IFREG | 0600, 0);
	if ((rc != 0 && errno != EEXIST) ||
	    move_mount(tree, "", AT_FDCWD, b->target, MOVE_MOUNT_F_EMPTY_PATH) != 0)
		return err_errno(errno, "cannot mount %s", b->target);
	return NULL;
}
