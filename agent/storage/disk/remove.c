/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: removes untrusted directory trees.
 *
 * nftw(3) is not sufficient. It uses full paths, so that a tree deeper than PATH_MAX could never be
 * removed, and it recognizes mounts by device number, which bind mounts of the same file system
 * share. Here each directory is opened relative to its parent, without following links, and checked
 * for mounts (mount.h).
 *
 * Directories deeper than DEPTH are moved to the top under an unused name and removed from there,
 * which limits descriptors and stack.
 */
#include "agent/storage/disk/remove.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/storage/disk/mount.h"

#define DEPTH 64

struct removal {
	int top;
	unsigned moved;
	bool again;
	bool mounted;
};

static int remove_entries(struct removal *r, int fd, int depth);

static int move_up(struct removal *r, int parent, const char *name)
{
	char spare[32];

	do
		snprintf(spare, sizeof(spare), ".deep-%u", r->moved++);
	while (renameat2(parent, name, r->top, spare, RENAME_NOREPLACE) != 0 && errno == EEXIST);
	r->again = true;
	return 0;
}

static int remove_entry(struct removal *r, int parent, const char *name, int depth)
{
	int fd;

	if (unlinkat(parent, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR && errno != EPERM)
		return -1;
	if (unlinkat(parent, name, AT_REMOVEDIR) == 0)
		return 0;
	if (errno != ENOTEMPTY && errno != EEXIST && errno != EBUSY)
		return -1;
	fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return -1;
	if (disk_is_mount_fd(fd)) {
		close(fd);
		r->mounted = true;
		errno = EBUSY;
		return -1;
	}
	if (depth >= DEPTH) {
		close(fd);
		return move_up(r, parent, name);
	}
	if (remove_entries(r, fd, depth + 1) != 0)
		return -1;
	return unlinkat(parent, name, AT_REMOVEDIR);
}

/* Takes ownership of fd. */
static int remove_entries(struct removal *r, int fd, int depth)
{
	DIR *dir = fdopendir(fd);
	struct dirent *d;
	int result = 0, eno;

	if (dir == NULL) {
		close(fd);
		return -1;
	}
	while (result == 0 && (d = readdir(dir)) != NULL)
		if (strcmp(d->d_name, ".") != 0 && strcmp(d->d_name, "..") != 0)
			result = remove_entry(r, dirfd(dir), d->d_name, depth);
	eno = errno;
	closedir(dir);
	errno = eno;
	return result;
}

static struct err *remove_error(const struct removal *r, const char *path)
{
	if (r->mounted)
		return err_new(ERR_CONFLICT, "cannot remove '%s': something is mounted there",
			       path);
	return err_errno(errno, "cannot remove '%s'", path);
}

static struct err *remove_at(int directory, const char *path)
{
	struct removal r = { .again = true };

	if (unlinkat(directory, path, 0) == 0 || errno == ENOENT || errno == ENOTDIR)
		return NULL;
	if (errno != EISDIR && errno != EPERM && errno != EBUSY)
		return remove_error(&r, path);
	while (r.again) {
		scoped_fd top =
			openat(directory, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		int fd;

		r.mounted = top >= 0 && disk_is_mount_fd(top);
		fd = top >= 0 && !r.mounted ? openat(top, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
					    : -1;
		r.top = top;
		r.again = false;
		if (fd < 0 || remove_entries(&r, fd, 0) != 0)
			return remove_error(&r, path);
	}
	return unlinkat(directory, path, AT_REMOVEDIR) == 0 ? NULL : remove_error(&r, path);
}

struct err *disk_remove(const char *path)
{
	return remove_at(AT_FDCWD, path);
}

struct err *disk_remove_at(int directory, const char *name)
{
	ASSERT(strchr(name, '/') == NULL && strcmp(name, "..") != 0);
	return remove_at(directory, name);
}
