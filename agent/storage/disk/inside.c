/* SPDX-License-Identifier: Apache-2.0 */
/* io: files in an untrusted directory tree (openat2(2), RESOLVE_IN_ROOT). */
#include "agent/storage/disk/inside.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int disk_open_inside(const char *root, const char *path, int64_t *ret_size)
{
	struct open_how how = { .flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
				.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };
	scoped_fd dir = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat st;
	int fd;

	if (dir < 0)
		return -1;
	fd = (int)syscall(SYS_openat2, dir, path, &how, sizeof(how));
	if (fd < 0)
		return -1;
	if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode)) {
		close(fd);
		return -1;
	}
	if (ret_size != NULL)
		*ret_size = st.st_size;
	return fd;
}

static int open_in_root(int root, const char *path)
{
	struct open_how how = { .flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
				.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };

	return (int)syscall(SYS_openat2, root, path, &how, sizeof(how));
}

/* It gets the owner of the tree, which for a user namespace is not the node's root. */
static bool make_dir(int root, int above, const char *name)
{
	struct stat st;

	return fstat(root, &st) == 0 && mkdirat(above, name, 0755) == 0 &&
	       (st.st_uid == geteuid() ||
		fchownat(above, name, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW) == 0);
}

char *disk_dir_inside(const char *root, const char *path)
{
	scoped_fd dir = open(root, O_PATH | O_DIRECTORY | O_CLOEXEC);
	scoped_free char *copy = mem_strdup(path);
	char link[64], real[PATH_MAX], *saved = NULL;
	int fd = dir < 0 ? -1 : open_in_root(dir, ".");
	ssize_t n;

	/* Creates one component after the other; `copy` is restored step by step to the whole
	 * path. */
	for (char *part = strtok_r(copy, "/", &saved); part != NULL && fd >= 0;
	     part = strtok_r(NULL, "/", &saved)) {
		scoped_fd above = fd;
		size_t len = (size_t)(part - copy) + strlen(part);
		scoped_free char *until = mem_strndup(path, len);

		fd = open_in_root(dir, until);
		if (fd < 0 && errno == ENOENT && make_dir(dir, above, part))
			fd = open_in_root(dir, until);
	}
	if (fd < 0)
		return NULL;
	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	n = readlink(link, real, sizeof(real) - 1);
	close(fd);
	return n <= 0 ? NULL : mem_strndup(real, (size_t)n);
}
