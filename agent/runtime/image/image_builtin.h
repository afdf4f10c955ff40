/* SPDX-License-Identifier: Apache-2.0 */
/* Images that a node makes of its own programs, so that they need no registry. Any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_BUILTIN_H
#define AGENT_RUNTIME_IMAGE_IMAGE_BUILTIN_H

#include "agent/runtime/image/image_archive.h"

/* For `tripod lab drill`. */
#define LEASE_HOLDER_IMAGE   "tripod.invalid/lease-holder:builtin"
#define LEASE_HOLDER_COMMAND "__lease-holder"

/* A different bit for each built-in image; 0 for any other name. */
unsigned image_builtin_bit(const char *name);
/* Puts the blobs of the image into the store at `dir`. Blocks. NOT_FOUND: a program is not installed. */
struct err *image_builtin_make(const char *name, const char *dir, const bool *cancel,
			       char digest[IMAGE_DIGEST_MAX],
			       char manifest[IMAGE_DIGEST_MAX]) MUST_CHECK;

#endif
