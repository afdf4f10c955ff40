/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The files of the image store: blobs, unpacked layers, and root file systems of containers. All
 * functions block. Any thread, but only one writer for each directory.
 *
 *   blobs/<hex>        manifests and configurations; layers until they are unpacked, or to be shared
 *   parsed/<hex>       the fields of a document (image_documents.c)
 *   l/<hex>/           an unpacked layer, named as image_layers.h says; complete if it exists
 *   tmp/               incomplete files; emptied at start
 *   c/<container>/     upper, work, rootfs
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_BLOBS_H
#define AGENT_RUNTIME_IMAGE_IMAGE_BLOBS_H

#include "agent/storage/disk/mount.h"
#include "agent/runtime/image/image_manifest.h"
#include "base/map.h"

#define IMAGE_LANES 4 /* Layers of an image that are fetched and unpacked at once. */

/* "cannot WHAT PATH" with errno: NO_SPACE or IO. */
struct err *image_path_error(const char *what, const char *path) MUST_CHECK;
/* Creates the directories and empties tmp/. */
struct err *image_blobs_open(const char *dir) MUST_CHECK;
char *image_blob_path(const char *dir, const char *digest); /* On the heap. */
char *image_layer_path(const char *dir, const char *id);    /* On the heap. */
bool image_blob_has(const char *dir, const char *digest);
bool image_layer_has(const char *dir, const char *id);
/* Reads a blob of at most `max` bytes and verifies its digest. NOT_FOUND, CORRUPT, TOO_LARGE. */
struct err *image_blob_read(struct arena *a, const char *dir, const char *digest, size_t max,
			    struct bytes *ret) MUST_CHECK;

/* Writes a blob. It gets its final name only if the digest is correct. */
struct image_writer;
struct err *image_writer_open(const char *dir, struct image_writer **ret) MUST_CHECK;
/* Limits the size, so that a blob cannot exceed what was announced and fill the disk. */
void image_writer_bound(struct image_writer *w, int64_t max);
struct err *image_writer_add(struct image_writer *w, const void *p, size_t len) MUST_CHECK;
struct err *
image_writer_restart(struct image_writer *w) MUST_CHECK; /* Discards what was written. */
int64_t image_writer_size(const struct image_writer *w);
/* The checks of image_writer_commit. Nothing can be added afterwards. */
struct err *image_writer_verify(struct image_writer *w, const char *digest,
				int64_t size) MUST_CHECK;
/* Opens what was written, for reading only. */
struct err *image_writer_read(const struct image_writer *w, int *ret_fd) MUST_CHECK;
/* Completes and always frees the writer. digest NULL: accept any; size < 0: accept any. CORRUPT
 * if either differs. ret_digest may be NULL. */
struct err *image_writer_commit(struct image_writer *w, const char *digest, int64_t size,
				char ret_digest[IMAGE_DIGEST_MAX]) MUST_CHECK;
void image_writer_abort(struct image_writer *w); /* Accepts NULL. */

/* Mounts the layers with a writable one on top at c/<id>/rootfs. label: SELinux label of all files; ""
 * = none. idmap: gives the files to the users of a pod; may be NULL. Idempotent.
 * is_volatile: as in pod_rootfs_request. *ret_rootfs is on the heap. */
struct err *image_rootfs_mount(const char *dir, const struct image_config *config,
			       const char *container_id, const char *label,
			       const struct disk_idmap *idmap, bool is_volatile,
			       char **ret_rootfs) MUST_CHECK;
/* Unmounts and removes the root file system. Succeeds if it does not exist. */
struct err *image_rootfs_remove(const char *dir, const char *container_id) MUST_CHECK;

/* Apart, since an uncompressed lowest layer has the same name in blobs/ and in l/. */
struct image_names {
	struct map blobs, layers;
};
/*
 * Adds the names of all files in blobs/ and l/ that containers use, in the arena. Returns false if
 * they are unknown for some container, so that no layer may be removed. (image_use.c)
 */
bool image_use_read(const char *dir, struct arena *a, struct image_names *names);

#endif
