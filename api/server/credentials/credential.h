/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Ids, records and states of the certificates and tokens that the cluster issues
 * (docs/internals/api/credentials.md). Pure.
 */
#ifndef API_SERVER_CREDENTIALS_CREDENTIAL_H
#define API_SERVER_CREDENTIALS_CREDENTIAL_H

#include "api/server/auth/token.h"
#include "net/tls/tls_peer_id.h"
#include "proto/out/tripod/credentials.pb-c.h"

#define CREDENTIAL_KIND(name)  TRIPOD__V1__CREDENTIAL__KIND__##name
#define CREDENTIAL_STATE(name) TRIPOD__V1__CREDENTIAL__STATE__##name
#define CREDENTIALS_VERB(name) TRIPOD__V1__CREDENTIALS_REQUEST__VERB__##name

#define CREDENTIAL_ID_LEN        TLS_PEER_ID_LEN
#define CREDENTIAL_ID_SHOWN      12
#define CREDENTIAL_ID_PREFIX_MIN 8
#define CREDENTIAL_NO_TIME       INT64_MAX

/* Of a user, as in Kubernetes: the fingerprint of its certificate, or the "jti" of its token. */
#define CREDENTIAL_ID_EXTRA "authentication.kubernetes.io/credential-id"

/* What the check of a request needs. */
struct credential {
	char id[CREDENTIAL_ID_LEN + 1]; /* "": the cluster has not issued it. */
	const char *user;               /* Borrowed. */
	/* CREDENTIAL_NO_TIME: the revocation of its user does not apply by time. */
	int64_t issued_s;
	/* Machines renew it often, so its uses are noted only if it has a record. */
	bool is_routine;
};
struct credential credential_of_certificate(const struct tls_peer *peer, const char *id);
/* `text` is the whole token, and `user` its account's. */
struct credential credential_of_claims(const struct token_claims *claims, struct bytes text,
				       const char *user);
/* For a token of OpenID Connect. It has no id, and ends only with all that its user has. */
struct credential credential_of_id_token(const struct token_claims *claims, const char *user);
struct credential credential_of_join_token(struct bytes text, const char *user);
/* From the claim "jti". The id stays "" unless that is a UUID. */
void credential_set_token_id(struct credential *c, const char *jti);
/* Is it all or the start of an id, with at least `digits_min` digits? */
bool credential_id_is_valid(const char *text, size_t digits_min);

/* Records are in the arena, and their texts have a bounded length. */
Tripod__V1__Credential *credential_describe_certificate(struct arena *a,
							const struct tls_peer *peer, const char *id,
							bool is_for_etcd);
/* NULL: the text is no token of this cluster's forms. Its signature is not checked. */
Tripod__V1__Credential *credential_describe_token(struct arena *a, struct bytes text);
/* Of a decoded Secret; NULL: it holds no token that the API would accept from it. */
Tripod__V1__Credential *credential_describe_secret(struct arena *a, const struct value *secret);
/* What a client may state about a credential: nothing about its use or revocation. */
Tripod__V1__Credential *credential_copy_stated(struct arena *a, const Tripod__V1__Credential *from);
const char *credential_signer_text(struct arena *a, uint64_t authority_id);

/* Adds what `from` knows about the same credential, and borrows its texts. Returns whether `into` has changed. */
bool credential_merge(Tripod__V1__Credential *into, const Tripod__V1__Credential *from);
/* Is it covered by the revocation of its user at `revoked_s`? `record` NULL: it has none. */
bool credential_precedes(int64_t issued_s, const Tripod__V1__Credential *record, int64_t revoked_s);

struct credential_facts {
	int64_t now_s;
	bool has_signer; /* Its CA or signing key is still trusted. */
	bool has_holder; /* Its service account and its Secret exist, as far as it has them. */
};
Tripod__V1__Credential__State credential_judge(const Tripod__V1__Credential *c,
					       const struct credential_facts *f);
/* May its record be deleted? A missing signer does not count: this master may lack the newest keys. */
bool credential_is_obsolete(const Tripod__V1__Credential *c, const struct credential_facts *f);

const char *credential_kind_name(Tripod__V1__Credential__Kind kind); /* "admin.conf" */

#endif
