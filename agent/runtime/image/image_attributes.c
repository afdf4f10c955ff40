/* SPDX-License-Identifier: Apache-2.0 */
/* io: sets attributes of unpacked and copied files. Paths below /proc/self/fd stand in for the
 * functions *xattrat(), which Linux has only since 6.13. */
#include "agent/runtime/image/image_attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/array.h"
#include "base/os/processes.h"

static bool has_prefix(const char *name, const char *prefix)
{
	return strncmp(name, prefix, strlen(prefix)) == 0;
}

bool image_attribute_set(const char *path, mode_t type, const char *name, struct bytes value)
{
	/* overlayfs interprets the first two; the label is the container's. */
	if (has_prefix(name, "trusted.") || has_prefix(name, "user.overlay.") ||
	    strcmp(name, "security.selinux") == 0 || value.len > XATTR_SIZE_MAX)
		return true;
	if (has_prefix(name, "user.") && !S_ISREG(type) && !S_ISDIR(type))
		return true;
	return lsetxattr(path, name, value.data, value.len, 0) == 0 || errno == ENOTSUP;
}

const char *image_opaque_attribute(void)
{
	return processes_in_user_namespace() ? "user.overlay.opaque" : "trusted.overlay.opaque";
}

static bool read_extended(struct arena *a, int from, struct image_attributes *ret)
{
	scoped_free char *source = mem_printf("/proc/self/fd/%d", from);
	scoped_free char *names = NULL, *value = NULL;
	ssize_t len = listxattr(source, NULL, 0);

	if (len <= 0)
		return len == 0 || errno == ENOTSUP;
	names = mem_alloc((size_t)len);
	value = mem_alloc(XATTR_SIZE_MAX);
	len = listxattr(source, names, (size_t)len);
	for (ssize_t at = 0; at < len; at += (ssize_t)strlen(names + at) + 1) {
		ssize_t n = getxattr(source, names + at, value, XATTR_SIZE_MAX);

		if (n < 0)
			return false;
		ARENA_GROW_BY_COUNT(a, ret->extended, ret->count);
		ret->extended[ret->count++] =
			(struct image_extended){ arena_strdup(a, names + at),
						 BYTES(arena_dup(a, value, (size_t)n), (size_t)n) };
	}
	return len >= 0;
}

bool image_attributes_read(struct arena *a, int from, struct image_attributes *ret)
{
	*ret = (struct image_attributes){ 0 };
	return fstat(from, &ret->stat) == 0 &&
	       (S_ISLNK(ret->stat.st_mode) || read_extended(a, from, ret));
}

bool image_attributes_apply(const struct image_attributes *at, const char *path)
{
	const struct stat *st = &at->stat;

	/* The owner first, since changing it clears the set-uid bit and the capabilities. */
	if (fchownat(AT_FDCWD, path, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) != 0)
		return false;
	for (size_t i = 0; i < at->count; i++)
		if (!image_attribute_set(path, st->st_mode, at->extended[i].name,
					 at->extended[i].value))
			return false;
	if (!S_ISLNK(st->st_mode) && fchmodat(AT_FDCWD, path, st->st_mode & 07777, 0) != 0)
		return false;
	return utimensat(AT_FDCWD, path, (struct timespec[]){ st->st_atim, st->st_mtim },
			 AT_SYMLINK_NOFOLLOW) == 0;
}

bool image_attributes_copy(int from, const char *path)
{
	struct image_attributes at;
	scoped_arena a = { 0 };

	return image_attributes_read(&a, from, &at) && image_attributes_apply(&at, path);
}
