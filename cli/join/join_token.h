/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The text by which a machine joins a cluster: a bootstrap token, a colon, and the SHA-256 of the
 * public key of the cluster's CA:
 *
 *   abcdef.0123456789abcdef:6f8a... (64 hexadecimal digits)
 *
 * The machine sends the token only to a server whose certificate that CA has signed. Pure.
 */
#ifndef CLI_JOIN_JOIN_TOKEN_H
#define CLI_JOIN_JOIN_TOKEN_H

#include "api/server/auth/auth.h"
#include "net/tls/pki.h"

struct join_token {
	char token[BOOTSTRAP_TOKEN_LEN + 1]; /* "abcdef.0123456789abcdef" */
	uint8_t hash[PKI_HASH_BYTES];
};
#define JOIN_TOKEN_TEXT_MAX (BOOTSTRAP_TOKEN_LEN + 1 + 2 * PKI_HASH_BYTES + 1)

/* BAD_REQUEST does not repeat the text, which is a secret. */
struct err *join_token_parse(const char *text, struct join_token *ret) MUST_CHECK;
void join_token_format(const struct join_token *t, char text[JOIN_TOKEN_TEXT_MAX]);
/* Makes a token from random bytes. */
void join_token_choose(const uint8_t random[BOOTSTRAP_TOKEN_LEN],
		       char ret[BOOTSTRAP_TOKEN_LEN + 1]);

#endif
