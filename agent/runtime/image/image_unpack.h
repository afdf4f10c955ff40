/* SPDX-License-Identifier: Apache-2.0 */
/* Unpacks layers into directories for overlayfs. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_UNPACK_H
#define AGENT_RUNTIME_IMAGE_IMAGE_UNPACK_H

#include "agent/runtime/image/image_below.h"

struct image_unpack {
	int blob;      /* A tar, optionally compressed by gzip or zstd. Open for reading only. */
	int directory; /* Empty. */
	const char *diff_id; /* Expected digest of the uncompressed tar; NULL = not checked. */
	const bool *cancel;  /* Relaxed atomic. */
	/* Provides the image's lower layers, and may wait for them. Called only for directories that
	 * the tar uses but does not contain. NULL: there are none. */
	struct err *(*find_below)(void *data, struct image_below *ret);
	void *data;
};
/* No layer can affect files outside the directory. BAD_REQUEST, CORRUPT (different digest),
 * TOO_LARGE, CANCELED, NO_SPACE, IO. */
struct err *image_unpack(const struct image_unpack *layer) MUST_CHECK;

#endif
