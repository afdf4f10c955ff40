/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the manifest for this node below an index. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_SELECT_H
#define AGENT_RUNTIME_IMAGE_IMAGE_SELECT_H

#include "agent/runtime/image/image_blobs.h"

struct image_select {
	const char *dir;
	/* Adds a document that the image store lacks; kind: "manifests" or "blobs". NULL: all that
	 * exist are in the store. */
	struct err *(*fetch)(void *data, const char *kind, const struct image_blob *blob);
	bool fetches_all; /* Also the documents that the store has. */
	/* Called for each document that was read; may be NULL. */
	void (*visit)(void *data, const char *digest);
	void *data;
	/* Output: the manifest. It is in the store, as is its configuration. */
	char manifest[IMAGE_DIGEST_MAX];
	/* Whether its configuration names a platform of this node. */
	bool fits;
};
/* digest: a document in the store. A manifest is the result whatever its platform. NOT_FOUND: an
 * index has nothing for this node. */
struct err *image_select_run(struct image_select *s, const char *digest) MUST_CHECK;

#endif
