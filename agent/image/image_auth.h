/* SPDX-License-Identifier: Apache-2.0 */
/* Registry credentials from imagePullSecrets. Pure. */
#ifndef AGENT_IMAGE_IMAGE_AUTH_H
#define AGENT_IMAGE_IMAGE_AUTH_H

#include "agent/image/image_manifest.h"
#include "agent/image/image_ref.h"
#include "api/machinery/value.h"

struct image_auth {
	const char *username, *password; /* "" = none. */
};
struct image_auths {
	struct image_auth *items;
	size_t count, cap;
};

/*
 * Adds the matching credentials of a Secret (canonical tree) of type kubernetes.io/dockerconfigjson
 * or dockercfg. Matching follows kubelet's keyring: host, with or without scheme, then a path
 * prefix; "*" matches within one component of the host. Allocates in the arena. Returns NULL, or
 * why the Secret provides nothing: "is not valid JSON".
 */
const char *image_auths_add(struct arena *a, const struct value *secret,
			    const struct image_ref *ref, struct image_auths *auths);

/* Returns a hash that identifies the credentials without revealing them: "sha256:...". */
void image_auth_key(const struct image_auth *auth, char ret[IMAGE_DIGEST_MAX]);

#endif
