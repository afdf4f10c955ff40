/* SPDX-License-Identifier: Apache-2.0 */
/* ID tokens of OpenID Connect, after token_parse. Pure. Errors are UNAUTHORIZED. */
#ifndef API_SERVER_LOGIN_ID_TOKEN_H
#define API_SERVER_LOGIN_ID_TOKEN_H

#include "api/server/auth/token.h"
#include "api/server/login/document.h"

#define LOGIN_REFUSAL(...) err_new(ERR_UNAUTHORIZED, __VA_ARGS__)

/* Has a key of this JSON Web Key Set signed the token? (signature.c) */
bool id_token_is_signed(const struct token *t, const struct value *key_set);
/* Does the claim "iss" name the issuer of this item of `jwt`? */
bool id_token_is_of(const struct value *jwt, struct bytes issuer);
/* Checks the claims of a signed token against an item of `jwt`. The UserInfo borrows from `d`. */
struct err *id_token_map(const struct login_document *d, const struct value *jwt, struct arena *a,
			 const struct token *t, int64_t now_s, struct value *ret_info) MUST_CHECK;
/* Checks a UserInfo of another server and copies it into the arena. */
struct err *login_user_read(struct arena *a, const struct value *info, struct user *ret) MUST_CHECK;

#endif
