/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up paths in the layers below one that is being unpacked. Blocks; any thread. */
#ifndef AGENT_IMAGE_IMAGE_BELOW_H
#define AGENT_IMAGE_IMAGE_BELOW_H

#include <sys/stat.h>

#include "base/mem.h"

#define IMAGE_PATH_MAX 4096

/* Directories of unpacked layers, topmost first. */
struct image_below {
	const int *layers;
	size_t count;
};

/* Opens a path such as "usr/bin" with the directory as root, like chroot. A symbolic link as
 * last component is not followed. -1 with errno on failure. */
int image_open_in(int directory, const char *path, uint64_t flags);

/* Looks up a directory or symbolic link. `path` must have no links before its last component.
 * Returns the directory (O_PATH), otherwise -1. link: the target of a link, otherwise "". */
int image_below_open(const struct image_below *b, const char *path, char ret_link[IMAGE_PATH_MAX]);

#endif
