/* SPDX-License-Identifier: Apache-2.0 */
/* io: goes through the indexes, the manifest, the configuration and the layers of an image. */
#include "agent/runtime/image/sharing/parts.h"

#include "agent/runtime/image/image_documents.h"

struct err *image_parts_walk(struct image_select *s, const char *digest)
{
	scoped_arena a = { 0 };
	struct image_document d;

	TRY(image_select_run(s, digest));
	TRY(image_document_read(&a, s->dir, s->manifest, &d));
	for (size_t i = 0; i < d.layer_count; i++) {
		if (s->fetch != NULL && !image_blob_has(s->dir, d.layers[i].digest))
			TRY(s->fetch(s->data, "blobs", &d.layers[i]));
		if (s->visit != NULL)
			s->visit(s->data, d.layers[i].digest);
	}
	return NULL;
}
