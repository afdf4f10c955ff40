/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Service account tokens: JSON Web Tokens (RFC 7515, RFC 7519), signed with ES256 or RS256.
 *
 *   parse (token_jwt.c, pure) -> signature (token_sign.c, OpenSSL; cached by token_cache.c)
 *                             -> claims (token_claims.c, pure)
 */
#ifndef API_SERVER_AUTH_TOKEN_H
#define API_SERVER_AUTH_TOKEN_H

#include "api/machinery/value.h"

/* ---- parsing untrusted input (token_jwt.c) ---- */

struct token_ref {
	bool given;
	const char *name, *uid; /* "" = not set. */
};
/* Marks a missing time claim. */
#define TOKEN_NO_TIME INT64_MIN
struct token_claims {
	const char *issuer, *id;
	const char *const *audiences;
	size_t audience_count;
	/* Unix seconds, or TOKEN_NO_TIME. After stale_s its holder should have renewed it. */
	int64_t expires_s, not_before_s, issued_s, stale_s;
	const char *ns;
	struct token_ref service_account, pod, secret, node;
	/* A legacy token from a Secret: has no times and audiences and is valid while the Secret
	 * contains it. */
	bool legacy;
	const char *subject; /* Legacy tokens only; otherwise "". */
};
struct token {
	const char *algorithm, *key_id; /* "" = not set. */
	struct bytes signed_part;       /* header.payload, borrowed from the token. */
	struct bytes signature;
	struct token_claims claims; /* Untrusted until the signature is verified. */
};
/* Parses compact serialization with strict base64url, at most LIMIT_TOKEN_BYTES. Strings are in the
 * arena. UNAUTHORIZED: malformed. */
struct err *token_parse(struct arena *a, struct bytes text, struct token *ret) MUST_CHECK;
void base64url_encode(struct bytes data, struct buf *out);
/* The result is in the arena. False: not strict unpadded base64url. */
bool base64url_decode(struct arena *a, struct bytes text, struct bytes *ret);

/* ---- keys (token_sign.c): immutable, reference-counted, any thread ---- */

struct token_keys;
/* private_file NULL: signing is not possible. public_files: NULL-terminated or NULL; of a private
 * key in them, the public half is used. */
struct err *token_keys_open(const char *private_file, const char *const *public_files,
			    struct token_keys **ret) MUST_CHECK;
struct token_keys *token_keys_ref(struct token_keys *keys);
void token_keys_unref(struct token_keys *keys); /* NULL is allowed. */
/* Unique for each key set that this process reads; never 0. */
uint64_t token_keys_generation(const struct token_keys *keys);
/* Signs the payload (JSON) and appends the token. */
struct err *token_keys_sign(struct token_keys *keys, struct bytes payload,
			    struct buf *out) MUST_CHECK;
/* UNAUTHORIZED unless the signature was made by a key with this algorithm and id (no id: any key).
 */
struct err *token_keys_verify(struct token_keys *keys, const struct token *token) MUST_CHECK;
/* Appends the i-th public key as a JSON Web Key (RFC 7517, RFC 7518) and returns its algorithm;
 * NULL = no more. */
const char *token_keys_jwk(struct token_keys *keys, size_t i, struct buf *out);
void token_digest(struct bytes data, uint8_t ret[32]); /* SHA-256 */

/* Caches claims of tokens with valid signatures: a bounded table by SHA-256. Any thread.
 * (token_cache.c) */
struct token_cache;
struct token_cache *token_cache_new(void);
void token_cache_free(struct token_cache *c);
/* Copies the claims into the arena; false: the token is not cached for these keys. */
bool token_cache_find(struct token_cache *c, const struct token_keys *keys, struct bytes token,
		      struct arena *a, struct token_claims *ret);
void token_cache_add(struct token_cache *c, const struct token_keys *keys, struct bytes token,
		     const struct token_claims *claims);

/* ---- claims (token_claims.c) ---- */

struct token_claims token_claims_copy(struct arena *a, const struct token_claims *c);

/* State of an object that a token is bound to. */
struct token_object {
	bool found;
	const char *uid;
	int64_t deleted_s; /* deletionTimestamp; TOKEN_NO_TIME = not terminating. */
};
/* Checks expiry, not-before and issued-at with a minute of leeway each. UNAUTHORIZED with
 * Kubernetes' message. */
struct err *token_check_times(const struct token_claims *c, int64_t now_s) MUST_CHECK;
/* Checks that the service account and the bound objects still exist with the same uid. */
struct err *token_check_bound(const struct token_claims *c,
			      const struct token_object *service_account,
			      const struct token_object *pod, const struct token_object *secret,
			      const struct token_object *node, int64_t now_s) MUST_CHECK;

/* State of the Secret that must contain a legacy token. */
struct token_secret {
	struct token_object object;
	struct bytes token;
	bool invalid; /* Labelled kubernetes.io/legacy-token-invalid-since. */
};
struct err *token_check_legacy(const struct token_claims *c, struct bytes token,
			       const struct token_object *service_account,
			       const struct token_secret *secret) MUST_CHECK;

/*
 * A Secret whose legacy token was used. Its label TOKEN_LAST_USED contains the day, so that
 * ctrl/auth/legacy_token.c can delete unused ones. Any thread. (token_use.c)
 */
#define TOKEN_LAST_USED "kubernetes.io/legacy-token-last-used"
struct token_use {
	const char *ns, *name, *uid;
};
struct token_uses;
struct token_uses *token_uses_new(void);
void token_uses_free(struct token_uses *u); /* NULL is allowed. */
/* Copies it, unless it is contained or LIMIT_TOKEN_USES is reached. */
void token_uses_add(struct token_uses *u, const struct token_use *use);
/* Removes one and copies it into the arena; false: there is none. */
bool token_uses_take(struct token_uses *u, struct arena *a, struct token_use *ret);

/* Claims of a new token. References that are not set are omitted. */
struct token_request_claims {
	const char *issuer, *ns, *id;
	struct token_ref service_account, pod, secret, node;
	const char *const *audiences;
	size_t audience_count;
	int64_t now_s, expires_s;
	int64_t warn_after_s; /* 0 = none. */
};
void token_claims_write(struct arena *a, const struct token_request_claims *c, struct buf *out);

/* ---- documents of the issuer (token_discovery.c) ---- */

/* jwks_uri is "https://<external_address>/openid/v1/jwks". */
void openid_configuration_write(struct arena *a, const char *issuer, const char *external_address,
				struct token_keys *keys, struct buf *out);
void openid_keys_write(struct token_keys *keys, struct buf *out);

#endif
