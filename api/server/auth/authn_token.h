/* SPDX-License-Identifier: Apache-2.0 */
/* Bearer tokens in a cluster whose issuer of service-account tokens is a setting. */
#ifndef API_SERVER_AUTH_AUTHN_TOKEN_H
#define API_SERVER_AUTH_AUTHN_TOKEN_H

#include "api/server/auth/auth.h"

struct token_issuers {
	const char *current;
	struct rbac_texts former;    /* Their tokens are still valid. */
	struct rbac_texts audiences; /* Of the API. */
};
/* auth_check_token with these in place of the issuer and audiences of `auth`. */
struct err *auth_check_token_of(struct api_auth *auth, const struct token_issuers *issuers,
				struct arena *a, struct bytes token, struct rbac_texts audiences,
				int64_t now_s, struct token_result *ret,
				bool *ret_known) MUST_CHECK;

#endif
