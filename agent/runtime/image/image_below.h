/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up paths in the layers below one that is being unpacked. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_BELOW_H
#define AGENT_RUNTIME_IMAGE_IMAGE_BELOW_H

#include "agent/runtime/image/image_attributes.h"

#define IMAGE_PATH_MAX 4096

/* Directories of unpacked layers, topmost first. */
struct image_below {
	const int *layers;
	size_t count;
};

/* What they have at a path. */
struct image_lower {
	const char *link; /* The target of a symbolic link, otherwise "". */
	bool is_directory;
	struct image_attributes attributes; /* Of the directory. */
};
/* `path` should have no links before its last component, but none leads out of the layers. The
 * result is in the arena. */
struct err *image_below_find(struct arena *a, const struct image_below *b, const char *path,
			     struct image_lower *ret) MUST_CHECK;

#endif
