/* SPDX-License-Identifier: Apache-2.0 */
/* Authentication challenges of registries (RFC 9110, 11.6.1; OCI distribution-spec; Docker's
 * token authentication). Pure. */
#ifndef WORKERS_IMAGE_IMAGE_CHALLENGE_H
#define WORKERS_IMAGE_IMAGE_CHALLENGE_H

#include "base/mem.h"

enum image_scheme { IMAGE_SCHEME_NONE, IMAGE_SCHEME_BASIC, IMAGE_SCHEME_BEARER };

#define IMAGE_CHALLENGE_TEXT_MAX 1024
struct image_challenge {
	enum image_scheme scheme;
	/* URL that issues bearer tokens, and its parameters. */
	char realm[IMAGE_CHALLENGE_TEXT_MAX];
	char service[IMAGE_CHALLENGE_TEXT_MAX];
	char scope[IMAGE_CHALLENGE_TEXT_MAX]; /* Several are separated by spaces. */
};

/* Parses a WWW-Authenticate header, which may contain several challenges. Keeps the best one,
 * including the previous value of *c: Bearer before Basic. Zeroed = none yet. */
void image_challenge_add(struct image_challenge *c, struct bytes value);

#endif
