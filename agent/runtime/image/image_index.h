/* SPDX-License-Identifier: Apache-2.0 */
/* The images of a node: names and digests, in memory and as the JSON of images.json. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_INDEX_H
#define AGENT_RUNTIME_IMAGE_IMAGE_INDEX_H

#include "agent/runtime/image/image_manifest.h"
#include "agent/runtime/image/image_ref.h"
#include "agent/runtime/image/sharing/grants.h"

#define IMAGE_KEYS_MAX 100

struct image {
	/* Digest to which the names refer, possibly that of an index. */
	char digest[IMAGE_DIGEST_MAX];
	char manifest[IMAGE_DIGEST_MAX]; /* Manifest for this platform. */
	char config[IMAGE_DIGEST_MAX];
	int64_t size;
	bool provided; /* Imported from a provided archive. */
	char **names; /* "docker.io/library/busybox:1.36", "docker.io/library/busybox@sha256:..." */
	size_t name_count;
	/* Of a provided image: further names that a registry gave it, and that may move there. */
	char **pulled;
	size_t pulled_count;
	/* Credentials that gave access at a registry (image_auth_key), their Secrets, and repositories
	 * that needed none (image_open_repository). Empty: available to everyone. */
	char **keys;
	size_t key_count;
	struct image_grant *grants; /* Recorded only while the node shares images. */
	size_t grant_count;
	bool from_node; /* The last pull was from another node. */
	/* Data of the owner: the parsed configuration, loaded on demand, and the number of uses. */
	struct arena arena;
	struct image_config parsed;
	bool is_parsed;
	unsigned containers;
	uint64_t used_ms;
};
struct image_archive_seen {
	char *file;
	int64_t mtime_ns, size; /* Both 0: it has to be read again. */
	char **digests;         /* Of its images, which it pins. */
	size_t digest_count;
	bool has_digests; /* False if an earlier version has read it: it pins every provided image. */
};
struct image_index {
	struct image **items;
	size_t count, cap;
	struct image_archive_seen *archives;
	size_t archive_count, archive_cap;
	bool shares; /* As the settings last said: packed layers are kept for other nodes. */
};

void image_index_deinit(struct image_index *x); /* A zeroed index is empty. */
/* Adds the images of the JSON text. Invalid entries are skipped. */
struct err *image_index_parse(struct image_index *x, struct bytes json) MUST_CHECK;
void image_index_format(const struct image_index *x, struct buf *out);

/* Finds an image by name, by name with digest, or by digest ("sha256:..."). NULL: none. */
struct image *image_index_find(const struct image_index *x, const struct image_ref *ref);
struct image *image_index_find_digest(const struct image_index *x, const char *digest);
/*
 * Assigns the name to this image and removes it from the previous one, which remains while it has
 * other names or a container uses it. Returns the image, borrowed until it is removed.
 */
struct image *image_index_put(struct image_index *x, const struct image_ref *name,
			      const struct image *image);
/* Whether this name of the image comes from an archive, so that it is never pulled. */
bool image_is_provided_as(const struct image *i, const char *name);
void image_index_remove(struct image_index *x, struct image *image);
void image_forget_names(struct image *i);
/* Records that the registry gave access with these credentials; NULL: to everyone. */
void image_allow(struct image *i, const char *key);
/* Records that the repository of this name gives the image to everyone. As in kubelet, that says
 * nothing about its names in other repositories. */
void image_open_repository(struct image *i, const struct image_ref *name);
/* Whether pods need no credentials for this name of the image. */
bool image_is_open_as(const struct image *i, const struct image_ref *name);

/* Whether an archive that still exists has the image, so that it is never collected. */
bool image_is_pinned(const struct image_index *x, const struct image *i);
/* The name of that archive, or NULL. */
const char *image_pinning_archive(const struct image_index *x, const struct image *i);

bool image_index_knows_archive(const struct image_index *x, const char *file, int64_t mtime_ns,
			       int64_t size);
/* Adds or replaces an archive. Everything is copied. */
void image_index_note_archive(struct image_index *x, const struct image_archive_seen *archive);
void image_index_drop_archive(struct image_index *x, size_t place); /* Moves the last one there. */
/* All archives have to be read again; they pin their images meanwhile. */
void image_index_outdate_archives(struct image_index *x);

#endif
