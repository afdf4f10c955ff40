/* SPDX-License-Identifier: Apache-2.0 */
/* What a node records about the origin of an image in order to offer it to others. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_SHARING_GRANTS_H
#define AGENT_RUNTIME_IMAGE_SHARING_GRANTS_H

#include "agent/runtime/image/image_manifest.h"
#include "agent/runtime/image/image_ref.h"

/* A name under which the image was pulled or imported, and the credential used for that. */
struct image_grant {
	char *name;
	char *key; /* image_auth_key, or IMAGE_KEY_PUBLIC. */
	int64_t confirmed_ms;
};
struct image;
/* Replaces the grant with the same name and key, or the oldest of too many. Copies the strings. */
void image_add_grant(struct image *i, const char *name, const char *key, int64_t confirmed_ms);
void image_clear_grants(struct image *i);

/* `ref` is a name of the image. */
const char *image_offered_digest(const struct image *i, const struct image_ref *ref);
/* *ret points into the image. Returns false if it is unknown who may use the name `ref`. */
bool image_make_offer(struct arena *a, const struct image *i, const struct image_ref *ref,
		      struct value *ret);

#endif
