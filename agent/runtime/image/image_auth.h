/* SPDX-License-Identifier: Apache-2.0 */
/* Registry credentials from imagePullSecrets. Pure. */
#ifndef AGENT_RUNTIME_IMAGE_IMAGE_AUTH_H
#define AGENT_RUNTIME_IMAGE_IMAGE_AUTH_H

#include "agent/runtime/image/image_manifest.h"
#include "agent/runtime/image/image_ref.h"
#include "api/machinery/value.h"

struct image_auth {
	const char *username, *password; /* "" = none. */
	bool of_node;  /* Not a pod's: all pods may use the images that they give access to. */
	bool is_token; /* The password is a refresh token of OAuth 2. */
	/* A key like image_auth_key for their Secret, which stays when its password changes. NULL = none. */
	const char *secret;
};
struct image_auths {
	struct image_auth *items;
	size_t count, cap;
};

/* The strings are borrowed. */
void image_auths_append(struct arena *a, struct image_auths *auths, struct image_auth auth);
/* Sets username and password from base64 of "USER:PASSWORD". */
bool image_auth_decode(struct arena *a, struct bytes base64, struct image_auth *auth);
/* Whether this is one of the hosts that serve docker.io. */
bool image_is_docker_hub(struct bytes host);

/*
 * Adds the matching credentials of a Secret (canonical tree) of type kubernetes.io/dockerconfigjson
 * or dockercfg. Matching follows kubelet's keyring: host, with or without scheme, then a path
 * prefix; "*" matches within one component of the host. Allocates in the arena. Returns NULL, or
 * why the Secret provides nothing: "is not valid JSON".
 */
const char *image_auths_add(struct arena *a, const struct value *secret,
			    const struct image_ref *ref, struct image_auths *auths);

/* The same for the text of a node's config.json or .dockercfg. ref NULL: only checks it. */
struct err *image_auths_add_of_node(struct arena *a, struct bytes text, const struct image_ref *ref,
				    struct image_auths *auths) MUST_CHECK;

/* Whether the key of an entry matches by those rules. */
bool image_auth_matches(const char *entry, const struct image_ref *ref);

/* Returns a hash that identifies the credentials without revealing them: "sha256:...". */
void image_auth_key(const struct image_auth *auth, char ret[IMAGE_DIGEST_MAX]);

#endif
