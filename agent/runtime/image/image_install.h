/* SPDX-License-Identifier: Apache-2.0 */
/* Makes an image usable whose documents are in the store. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_INSTALL_H
#define AGENT_RUNTIME_IMAGE_IMAGE_INSTALL_H

#include "agent/runtime/image/image_blobs.h"

struct image_install {
	const char *dir, *manifest;
	const bool *cancel; /* Relaxed atomic. */
	bool keep_blobs;    /* Further images or other nodes may need the layers' blobs. */
	/* Gets a blob that the store lacks, verified but not committed; NULL = none. Called on several
	 * threads, each with its own lane below IMAGE_LANES. */
	struct err *(*fetch)(void *data, size_t lane, const struct image_blob *blob,
			     struct image_writer **ret);
	void *data;
	/* Output. */
	char config[IMAGE_DIGEST_MAX];
	int64_t size;       /* Compressed size of layers, configuration and manifest. */
	size_t failed_lane; /* Where the error occurred. */
};
/* Unpacks missing layers and removes their blobs. Complete layers stay also after an error.
 * NOT_FOUND: a blob does not exist. */
struct err *image_install(struct image_install *install) MUST_CHECK;

#endif
