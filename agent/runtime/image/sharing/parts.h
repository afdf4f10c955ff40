/* SPDX-License-Identifier: Apache-2.0 */
/* The blobs that another node needs to verify and install an image. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_SHARING_PARTS_H
#define AGENT_RUNTIME_IMAGE_SHARING_PARTS_H

#include "agent/runtime/image/image_select.h"

/*
 * Selects the manifest below `digest`, and then treats its layers like the documents: s->fetch adds
 * those that are missing, and s->visit is called for each. Both may be NULL.
 */
struct err *image_parts_walk(struct image_select *s, const char *digest) MUST_CHECK;

#endif
