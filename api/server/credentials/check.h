/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last step of authentication: refuses a credential that is revoked, and notes the use of any other.
 * UNAUTHORIZED: it is revoked. Any thread with RCU; nothing waits.
 */
#ifndef API_SERVER_CREDENTIALS_CHECK_H
#define API_SERVER_CREDENTIALS_CHECK_H

#include "api/server/credentials/credential.h"

struct api_auth;
struct conn;
struct credential_uses;
struct user;

/* One for each struct api_auth. */
struct credential_check {
	struct store *store;
	struct credential_uses *uses; /* Borrowed; NULL: uses are not noted. */
	/* When a master began that may have missed revocations; 0: it has all of them. See below. */
	_Atomic int64_t uninformed_since_ms;
};
struct credential_check *auth_credentials(struct api_auth *auth);

/* For a connection with a verified certificate. */
struct err *credential_check_certificate(struct credential_check *k, const struct conn *conn,
					 bool is_for_etcd, int64_t now_s) MUST_CHECK;
struct err *credential_check_token(struct credential_check *k, const struct credential *c,
				   struct bytes text, int64_t now_s) MUST_CHECK;
/*
 * For the subject of a SubjectAccessReview, which a node has authenticated by a certificate, and described in
 * the extra PORT_CERTIFICATE_EXTRA. Removes that extra. `is_use`: a node has sent the review.
 */
struct err *credential_check_subject(struct credential_check *k, struct arena *a, struct user *u,
				     bool is_use, int64_t now_s) MUST_CHECK;

/*
 * A master that starts may have missed revocations. A request that it authenticated now would wait for the
 * leader, and then succeed. So this is UNAVAILABLE until the master has caught up, or has looked for a leader
 * in vain. Without a majority, administrators need to read its last state. `now_ms` is monotonic.
 */
struct err *credential_check_informed(struct credential_check *k, uint64_t now_ms) MUST_CHECK;

#endif
