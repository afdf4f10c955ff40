/* SPDX-License-Identifier: Apache-2.0 */
/* Attributes of the files of an image. Blocks; any thread. Failures return false with errno. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_ATTRIBUTES_H
#define AGENT_RUNTIME_IMAGE_IMAGE_ATTRIBUTES_H

#include <sys/stat.h>

#include "base/mem.h"

/* Sets an extended attribute of a file of this type, without following a link. Skips those that an
 * image must not set or the file cannot have. */
bool image_attribute_set(const char *path, mode_t type, const char *name, struct bytes value);

/* The attribute of opaque directories. A user namespace cannot use "trusted.", so overlays are
 * mounted with the option userxattr there. Needs /proc. */
const char *image_opaque_attribute(void);

struct image_attributes {
	struct stat stat;
	struct image_extended {
		const char *name;
		struct bytes value;
	} * extended;
	size_t count;
};
/* The two halves of image_attributes_copy. The second one needs no /proc. */
bool image_attributes_read(struct arena *a, int from, struct image_attributes *ret);
bool image_attributes_apply(const struct image_attributes *at, const char *path);
/* Gives a file the owner, extended attributes, mode and time of `from` (O_PATH is sufficient),
 * which has the same type. */
bool image_attributes_copy(int from, const char *path);

#endif
