/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Names of unpacked layers in l/. Blocks; any thread.
 *
 * What a layer looks like when unpacked depends on the layers below it, which provide the owners,
 * modes and links of directories that it does not contain. So it is named by its chain id (OCI
 * image-spec, config.md), which covers all of them.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_LAYERS_H
#define AGENT_RUNTIME_IMAGE_IMAGE_LAYERS_H

#include "agent/runtime/image/image_manifest.h"

/* The lowest first. */
struct image_layers {
	char ids[IMAGE_LAYERS_MAX][IMAGE_DIGEST_MAX];
	size_t count;
};

/* The ids under which the layers of an image are unpacked: their chain ids. */
void image_layers_chain(const struct image_config *config, struct image_layers *ret);
/*
 * The ids under which an installed image has them. Earlier versions named layers by their diff ids;
 * such a layer serves until the image is pulled or imported again. Returns false if one is missing.
 */
bool image_layers_find(const char *dir, const struct image_config *config,
		       struct image_layers *ret);

#endif
