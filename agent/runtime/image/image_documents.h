/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the documents in the image store without parsing them in this process. Blocks; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_DOCUMENTS_H
#define AGENT_RUNTIME_IMAGE_IMAGE_DOCUMENTS_H

#include "agent/runtime/image/image_manifest.h"

/* Results are in the arena. Errors of image_blob_read and of the parsers in image_manifest.h; IO says
 * nothing about the document. */
struct err *image_document_read(struct arena *a, const char *dir, const char *digest,
				struct image_document *ret) MUST_CHECK;
struct err *image_config_read(struct arena *a, const char *dir, const char *digest,
			      struct image_config *ret) MUST_CHECK;

#endif
