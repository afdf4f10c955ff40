/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests to one registry during a pull, made by a confined process. Blocks. Each lane is used by one
 * thread at a time; functions without that argument use lane 0.
 */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_REGISTRY_H
#define AGENT_RUNTIME_IMAGE_IMAGE_REGISTRY_H

#include "agent/runtime/image/image_pull.h"

struct registry;
/* For the present endpoint of the pull, which is borrowed until registry_close. */
struct err *registry_open(struct image_pull *pull, struct registry **ret) MUST_CHECK;
void registry_close(struct registry *r); /* Accepts NULL. */
/* Makes the other lanes usable, with the logins so far. Idempotent. */
struct err *registry_split(struct registry *r) MUST_CHECK;
/* The lane's last request failed temporarily: repeat it after this time, on any lane, to continue
 * where it stopped. 0 = the error is final. Resets the times of all lanes. */
int64_t registry_take_pause_ms(struct registry *r, size_t lane);

/* Fetches the document /v2/<repository>/<kind>/<what> into the pull's image store; kind: "manifests"
 * or "blobs". digest NULL: accept any content. ret_digest may be NULL. */
struct err *registry_fetch(struct registry *r, const char *kind, const char *what,
			   const char *digest, char ret_digest[IMAGE_DIGEST_MAX]) MUST_CHECK;
/* Fetches and verifies a layer. url: one of its descriptor, which is asked without credentials or
 * retries; NULL = the registry. */
struct err *registry_fetch_layer(struct registry *r, size_t lane, const struct image_blob *blob,
				 const char *url, struct image_writer **ret) MUST_CHECK;
/* Gets the current digest of a tag by a HEAD request, which registries do not count as a pull.
 * "": the registry does not report it. */
struct err *registry_resolve(struct registry *r, const char *what,
			     char ret_digest[IMAGE_DIGEST_MAX]) MUST_CHECK;

#endif
