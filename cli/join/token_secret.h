/* SPDX-License-Identifier: Apache-2.0 */
/* Bootstrap tokens as Secrets in kube-system, by requests to a master. */
#ifndef CLI_JOIN_TOKEN_SECRET_H
#define CLI_JOIN_TOKEN_SECRET_H

#include "api/server/join/join_service.h"
#include "cli/join/join_token.h"
#include "daemon/client/request.h"

#define TOKEN_SECRETS "/api/v1/namespaces/" BOOTSTRAP_TOKEN_NAMESPACE "/secrets"

/* A token for masters admits all three. */
enum token_role { TOKEN_NODE, TOKEN_MASTER, TOKEN_WITNESS };
struct token_properties {
	enum token_role role;
	int64_t ttl_s;    /* 0 = it does not expire. */
	const char *note; /* For `tripod token list`; NULL = none. */
};
/* Creates a token; ret->hash is left alone. */
struct err *token_secret_create(const struct request_target *to,
				const struct token_properties *properties,
				struct join_token *ret) MUST_CHECK;

/* A text of the Secret's data, in the arena; "" = absent. */
const char *token_secret_text(struct arena *a, const struct value *secret, const char *key);

#endif
