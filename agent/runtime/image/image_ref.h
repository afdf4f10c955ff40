/* SPDX-License-Identifier: Apache-2.0 */
/* Image names as Docker and Kubernetes write them. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_REF_H
#define AGENT_RUNTIME_IMAGE_IMAGE_REF_H

#include "base/mem.h"

struct image_ref {
	const char *registry;   /* "docker.io", "localhost:5000" */
	const char *repository; /* "library/busybox" */
	const char *tag;        /* "" with a digest only, otherwise not empty. */
	const char *digest;     /* "sha256:..." or "" */
	const char *name;       /* "docker.io/library/busybox:1.36", "...@sha256:..." */
};

/*
 * "busybox" and "docker.io/busybox" mean docker.io/library/busybox:latest. A first component that contains a dot or colon,
 * or is "localhost", is a registry (distribution/reference: ParseNormalizedNamed). Strings are in
 * the arena. BAD_REQUEST has Docker's messages ("invalid reference format", "repository name (...)
 * must be lowercase").
 */
struct err *image_ref_parse(struct arena *a, const char *text, struct image_ref *ret) MUST_CHECK;
/* "docker.io/library/busybox@sha256:..." */
char *image_ref_with_digest(struct arena *a, const struct image_ref *ref, const char *digest);
/* True for "sha256:" and 64 lower-case hex digits. */
bool image_digest_valid(const char *text);

#endif
