/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: looks up paths in a stack of unpacked layers with the semantics of overlayfs: the topmost
 * layer that contains the path applies, and a whiteout, an opaque directory or a file in place of a
 * parent hides all lower layers.
 */
#include "agent/runtime/image/image_below.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/runtime/image/image_attributes.h"

/* With the directory as root, like chroot. */
static int open_in(int directory, const char *path, uint64_t flags)
{
	struct open_how how = { .flags = flags | O_CLOEXEC,
				.resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS };

	return (int)syscall(SYS_openat2, directory, path[0] == '\0' ? "." : path, &how,
			    sizeof(how));
}

static bool is_opaque(int fd)
{
	char path[64], value[4];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	return getxattr(path, image_opaque_attribute(), value, sizeof(value)) > 0;
}

/* True if the layer, which lacks the path, hides it in the layers below. */
static bool layer_hides(int layer, const char *path)
{
	char part[IMAGE_PATH_MAX];

	snprintf(part, sizeof(part), "%s", path);
	for (char *slash; (slash = strrchr(part, '/')) != NULL;) {
		scoped_fd fd = -1;
		struct stat st;

		*slash = '\0';
		fd = open_in(layer, part, O_PATH | O_NOFOLLOW);
		if (fd >= 0)
			return fstat(fd, &st) != 0 || !S_ISDIR(st.st_mode) || is_opaque(fd);
	}
	return false;
}

struct err *image_below_find(struct arena *a, const struct image_below *b, const char *path,
			     struct image_lower *ret)
{
	char link[IMAGE_PATH_MAX];
	scoped_fd fd = -1;
	struct stat st;
	ssize_t n;

	*ret = (struct image_lower){ .link = "" };
	for (size_t i = 0; fd < 0 && i < b->count; i++) {
		fd = open_in(b->layers[i], path, O_PATH | O_NOFOLLOW);
		if (fd < 0 && layer_hides(b->layers[i], path))
			break;
	}
	if (fd < 0)
		return NULL;
	ret->is_directory = fstat(fd, &st) == 0 && S_ISDIR(st.st_mode);
	if (ret->is_directory && !image_attributes_read(a, fd, &ret->attributes))
		return err_errno(errno, "cannot read the attributes of %s in a layer", path);
	n = readlinkat(fd, "", link, sizeof(link) - 1);
	if (n > 0)
		ret->link = arena_strndup(a, link, (size_t)n);
	return NULL;
}
