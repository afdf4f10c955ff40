/* SPDX-License-Identifier: Apache-2.0 */
/* Imports and writes OCI image archives. Functions block; any thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_ARCHIVE_H
#define AGENT_RUNTIME_IMAGE_IMAGE_ARCHIVE_H

#include "agent/runtime/image/image_blobs.h"

struct image_archive_entry {
	const char *name; /* Name of the image in the archive; in the arena. */
	char digest[IMAGE_DIGEST_MAX];
	char manifest[IMAGE_DIGEST_MAX];
};
/*
 * Imports the content of an OCI archive (image-layout.md in a tar, optionally compressed) into the
 * image store, and lists the named images for this platform; others are logged. CORRUPT if content does not match its
 * digest.
 */
struct err *image_archive_import(struct arena *a, const char *file, const char *dir,
				 const bool *cancel, struct image_archive_entry **ret,
				 size_t *ret_count) MUST_CHECK;

/* A file of an image to be built. */
struct image_file {
	const char *path; /* "bin/busybox" */
	const char *link; /* Target of a symbolic link; NULL = none. */
	const char *from; /* Local file to copy; NULL = use `text`. */
	const char *text; /* NULL without link and from: a directory. */
	uint32_t mode;
};
struct image_build {
	const char *const *names; /* NULL-terminated. */
	const struct image_file *files;
	size_t file_count;
	const char *const *entrypoint, *const *command,
					       *const *env; /* NULL-terminated; may be NULL. */
};
/* Writes an OCI archive with one layer. Equal input produces equal bytes. Replaces the file
 * atomically. */
struct err *image_archive_write(const char *file, const struct image_build *build) MUST_CHECK;

#endif
