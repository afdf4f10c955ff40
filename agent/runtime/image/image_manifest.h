/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The documents of an image: index, manifest and configuration (OCI image-spec 1.1, and Docker's
 * equivalent schema 2). Pure; accepts untrusted input.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_MANIFEST_H
#define AGENT_RUNTIME_IMAGE_IMAGE_MANIFEST_H

#include "api/machinery/value.h"

/* Docker's limit is 127. This many fit into a page of mount options. */
#define IMAGE_LAYERS_MAX   160
#define IMAGE_ENTRIES_MAX  1024 /* Of an index. */
#define IMAGE_DOCUMENT_MAX ((size_t)4 << 20)
#define IMAGE_BLOB_MAX     ((int64_t)32 << 30)
#define IMAGE_DIGEST_MAX   72 /* "sha256:", 64 digits, NUL. */
#define IMAGE_ACCEPT                                                                               \
	"application/vnd.oci.image.index.v1+json, "                                                \
	"application/vnd.docker.distribution.manifest.list.v2+json, "                              \
	"application/vnd.oci.image.manifest.v1+json, "                                             \
	"application/vnd.docker.distribution.manifest.v2+json"

/* A member of an object, or else one whose key differs in case: Go reads JSON so, and some tools
 * depend on it. */
const struct value *image_member(const struct value *object, const char *key);

struct image_blob {
	char digest[IMAGE_DIGEST_MAX];
	int64_t size;
	const char *const *urls; /* Other places of a layer, NULL-terminated. */
};
/* With Go's names, as the document spells them; "" = unspecified. */
struct image_platform {
	const char *os, *architecture, *variant;
};
/* An entry of an index: a platform, or a named image of an archive. */
struct image_entry {
	struct image_blob blob;
	struct image_platform platform;
	const char *name; /* Annotation with the image's name; "" = none. */
};
struct image_document {
	bool is_index;
	struct image_entry *entries; /* For an index. */
	size_t entry_count;
	struct image_blob config; /* For a manifest. */
	struct image_blob *layers;
	size_t layer_count;
};
/* Allocates in the arena. BAD_REQUEST describes the error. */
struct err *image_document_parse(struct arena *a, struct bytes json,
				 struct image_document *ret) MUST_CHECK;
/*
 * Returns the best entry for a Linux node of an architecture ("amd64"), or the next best behind
 * `after` (may be NULL). Entries without a platform come last. NULL: no further one fits.
 */
const struct image_entry *image_document_choose(const struct image_document *d,
						const char *architecture,
						const struct image_entry *after);
/* Whether such a node runs this platform. True if it is unspecified. */
bool image_platform_fits(const struct image_platform *p, const char *architecture);

struct image_config {
	/* Lists are NULL-terminated. volumes: directories that are mounts of their own. */
	const char *const *entrypoint, *const *command, *const *env, *const *volumes;
	const char *user, *working_dir, *stop_signal;
	struct image_platform platform;
	char (*diff_ids)[IMAGE_DIGEST_MAX];
	size_t diff_count;
};
struct err *image_config_parse(struct arena *a, struct bytes json,
			       struct image_config *ret) MUST_CHECK;

#endif
