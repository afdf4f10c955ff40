/* SPDX-License-Identifier: Apache-2.0 */
/* io: sets attributes of unpacked and copied files. Paths below /proc/self/fd stand in for the
 * functions *xattrat(), which Linux has only since 6.13. */
#include "agent/image/image_attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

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

static bool copy_extended(int from, mode_t type, const char *to)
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

		if (n < 0 || !image_attribute_set(to, type, names + at, BYTES(value, (size_t)n)))
			return false;
	}
	return len >= 0;
}

bool image_attributes_copy(int from, const char *path)
{
	struct stat st;

	/* The owner first, since changing it clears the set-uid bit and the capabilities. */
	if (fstat(from, &st) != 0 || lchown(path, st.st_uid, st.st_gid) != 0)
		return false;
	if (!S_ISLNK(st.st_mode) &&
	    (!copy_extended(from, st.st_mode, path) || chmod(path, st.st_mode & 07777) != 0))
		return false;
	return utimensat(AT_FDCWD, path, (struct timespec[]){ st.st_atim, st.st_mtim },
			 AT_SYMLINK_NOFOLLOW) == 0;
}
