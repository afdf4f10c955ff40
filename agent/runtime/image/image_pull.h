/* SPDX-License-Identifier: Apache-2.0 */
/* Pulls an image from a registry (OCI distribution-spec 1.1). Blocks; one pull for each thread. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_PULL_H
#define AGENT_RUNTIME_IMAGE_IMAGE_PULL_H

#include "agent/runtime/image/image_auth.h"
#include "agent/runtime/image/image_blobs.h"
#include "agent/runtime/image/sources/registries.h"

struct image_pull {
	/* Input; borrowed. */
	const char *dir;
	const struct image_ref *ref;
	const struct image_auths *auths;
	const struct image_route *route;
	const char *present; /* Digest to which the name referred so far; NULL = none. */
	const bool *cancel;  /* Relaxed atomic. */
	bool shares;         /* Also fetches layers that are unpacked already, for other nodes. */
	/* With CHECK, a name that may have moved ends the call with an error and MOVED. Call again with DOWNLOAD. */
	enum { IMAGE_PULL_DOWNLOAD, IMAGE_PULL_CHECK, IMAGE_PULL_MOVED } stage;
	/* Output. */
	/* Digest to which the name refers, possibly that of an index. */
	char digest[IMAGE_DIGEST_MAX];
	char manifest[IMAGE_DIGEST_MAX]; /* Manifest for this platform. */
	/* Credentials of the pod that the registry accepted; NULL = none needed. */
	const struct image_auth *used;
	/* With `shares`: the key of what gave access, be it the pod's or the node's; "" = unknown. */
	char key[IMAGE_DIGEST_MAX];
	/* The last digest that an endpoint gave the name, even if it failed later; "" = none. */
	char resolved[IMAGE_DIGEST_MAX];
	bool refused; /* Something else than an outage has made an endpoint fail. */
	/* Set with an error if the registry is overloaded or the connection was lost: call again
	 * after this time to continue. 0 = the error is final. */
	int64_t again_ms;
	size_t endpoint;    /* Place in the route of the one that was asked last. */
	struct buf skipped; /* Why those before it failed, each after "; ". The caller frees it. */
	/* State of image_pull_run between calls. */
	struct registry *registry;
	size_t delivered; /* Documents below `digest` that this endpoint has sent. */
};
/*
 * Stores the documents, unpacks missing layers, and verifies each. NOT_FOUND, UNAUTHORIZED,
 * FORBIDDEN, UNAVAILABLE (registry not reached), CORRUPT, CANCELED, TOO_LARGE, NO_SPACE.
 */
struct err *image_pull_run(struct image_pull *pull) MUST_CHECK;
/* The endpoint is unreachable, broken or busy. */
bool image_failure_is_outage(const struct err *e);
/* No other source would help. */
bool image_failure_is_local(const struct err *e);
/* The key for access without a login: that of the client certificate, or IMAGE_KEY_PUBLIC. "": the
 * certificate's key cannot be read. */
void image_endpoint_key(const struct image_endpoint *e, char ret[IMAGE_DIGEST_MAX]);

#endif
