/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: copies a directory of an image to the node's file system.
 *
 * Programs declare a VOLUME where overlayfs does not serve them: Docker and BuildKit mount overlays
 * of their own there. The image is not trusted, so no link is followed. Hard
 * links stay links, so that the copy is not larger than the original.
 */
#include "agent/runtime/image/image_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/runtime/image/image_attributes.h"
#include "agent/runtime/image/image_below.h"
#include "base/limits.h"
#include "base/map.h"
#include "base/os/directory.h"

struct copy {
	const char *label;
	struct arena a;
	struct map linked; /* Device and inode of a file with several names -> its first copy. */
};

static bool copy_content(int from, const char *to)
{
	scoped_free char *path = mem_printf("/proc/self/fd/%d", from);
	scoped_fd in = open(path, O_RDONLY | O_CLOEXEC);
	scoped_fd out = in < 0 ? -1 : open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	ssize_t n = -1;

	while (out >= 0 &&
	       ((n = sendfile(out, in, NULL, 1 << 30)) > 0 || (n < 0 && errno == EINTR)))
		;
	return n == 0;
}

static bool create_like(int from, const struct stat *st, const char *to)
{
	char target[IMAGE_PATH_MAX];
	ssize_t n;

	if (S_ISDIR(st->st_mode))
		return mkdir(to, 0700) == 0;
	if (S_ISREG(st->st_mode))
		return copy_content(from, to);
	if (!S_ISLNK(st->st_mode))
		return mknod(to, st->st_mode, st->st_rdev) == 0;
	n = readlinkat(from, "", target, sizeof(target) - 1);
	target[max(n, 0)] = '\0';
	return n > 0 && symlink(target, to) == 0;
}

static bool set_label(const char *path, const char *label)
{
	return label[0] == '\0' ||
	       lsetxattr(path, "security.selinux", label, strlen(label) + 1, 0) == 0;
}

/* Returns the earlier copy of a file with several names, or notes this one and returns NULL. */
static const char *find_linked(struct copy *c, const struct stat *st, const char *to)
{
	const uint64_t id[2] = { st->st_dev, st->st_ino };
	const char *earlier;

	if (S_ISDIR(st->st_mode) || st->st_nlink < 2)
		return NULL;
	earlier = map_get(&c->linked, BYTES(id, sizeof(id)));
	if (earlier == NULL)
		map_set(&c->linked, BYTES(arena_dup(&c->a, id, sizeof(id)), sizeof(id)),
			arena_strdup(&c->a, to));
	return earlier;
}

static struct err *copy_entry(struct copy *c, int from, const char *to, int depth);

static struct err *copy_children(struct copy *c, int from, const char *to, int depth)
{
	scoped_free char *path = mem_printf("/proc/self/fd/%d", from);
	struct err *e = NULL;
	struct dirent *entry;
	scoped_dir *d = NULL;

	if (depth == LIMIT_IMAGE_VOLUME_DEPTH)
		return err_new(ERR_TOO_LARGE, "it has more than %d levels of directories", depth);
	d = opendir(path);
	if (d == NULL)
		return err_errno(errno, "cannot read the original of %s", to);
	while (e == NULL && (entry = readdir(d)) != NULL) {
		scoped_free char *below = mem_printf("%s/%s", to, entry->d_name);
		scoped_fd fd = -1;

		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		fd = openat(from, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
		if (fd >= 0)
			e = copy_entry(c, fd, below, depth + 1);
		else if (errno != ENOENT) /* overlayfs lists some whiteouts. */
			e = err_errno(errno, "cannot read the original of %s", below);
	}
	return e;
}

static struct err *copy_entry(struct copy *c, int from, const char *to, int depth)
{
	const char *earlier;
	struct stat st;

	if (fstat(from, &st) != 0)
		return err_errno(errno, "cannot read the original of %s", to);
	earlier = find_linked(c, &st, to);
	if (earlier != NULL)
		return link(earlier, to) == 0 ? NULL : err_errno(errno, "cannot link %s", to);
	if (!create_like(from, &st, to))
		return err_errno(errno, "cannot create %s", to);
	if (S_ISDIR(st.st_mode))
		TRY(copy_children(c, from, to, depth));
	if (!image_attributes_copy(from, to) || !set_label(to, c->label))
		return err_errno(errno, "cannot set the attributes of %s", to);
	return NULL;
}

struct err *image_volume_create(const char *from, const char *to, const char *label)
{
	scoped_fd fd = open(from, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	struct copy c = { .label = label };
	struct err *e;

	if (fd < 0)
		return err_errno(errno, "cannot open %s", from);
	e = copy_entry(&c, fd, to, 0);
	map_deinit(&c.linked);
	arena_deinit(&c.a);
	return e;
}
