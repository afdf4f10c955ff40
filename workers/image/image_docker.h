/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the "docker-archive" format that `docker save` wrote before Docker 25. Used by
 * job_archive.c; blocks. */
#ifndef WORKERS_IMAGE_IMAGE_DOCKER_H
#define WORKERS_IMAGE_IMAGE_DOCKER_H

#include "agent/runtime/image/image_archive.h"

/* Empty if all but the first two members are zero. */
struct docker_archive {
	struct err *(*store)(void *data, struct bytes blob, char ret_digest[IMAGE_DIGEST_MAX]);
	void *data;
	struct buf manifest; /* Content of manifest.json. */
	struct docker_file {
		char *name;
		char *link; /* Name of another file with the same content, or NULL. */
		char digest[IMAGE_DIGEST_MAX];
		int64_t size;
	} * files;
	size_t count, cap;
};

/* Registers a file whose content is in the image store. TOO_LARGE: too many files. */
struct err *docker_archive_add(struct docker_archive *d, const char *name, const char *digest,
			       int64_t size) MUST_CHECK;
/* Registers a link to another file, which is used for identical layers. */
struct err *docker_archive_add_link(struct docker_archive *d, const char *name,
				    const char *target) MUST_CHECK;
/* Generates a manifest in the image store for each named image. BAD_REQUEST: not a
 * docker-archive. */
struct err *docker_archive_list(struct arena *a, const struct docker_archive *d,
				struct image_archive_entry **ret, size_t *ret_count) MUST_CHECK;
void docker_archive_deinit(struct docker_archive *d);

#endif
