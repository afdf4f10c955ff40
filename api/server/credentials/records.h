/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Credentials and revocations in the store (docs/internals/api/credentials.md). Their keys are no API
 * objects, so no role of RBAC can change them. Any thread with RCU; nothing waits.
 */
#ifndef API_SERVER_CREDENTIALS_RECORDS_H
#define API_SERVER_CREDENTIALS_RECORDS_H

#include "api/server/credentials/credential.h"
#include "store/store.h"

/* Not below "/tripod/", where each change wakes the masters. */
#define CREDENTIALS_PREFIX         "/tripod-credentials/"
#define KNOWN_CREDENTIALS_PREFIX   CREDENTIALS_PREFIX "known/"
#define REVOCATIONS_PREFIX         CREDENTIALS_PREFIX "revoked/"
#define REVOKED_CREDENTIALS_PREFIX REVOCATIONS_PREFIX "ids/"
#define REVOKED_USERS_PREFIX       REVOCATIONS_PREFIX "users/"

bool credential_is_revoked(struct store *s, const struct credential *c);
bool credential_is_known(struct store *s, const char *id);
/* In the arena; NULL: it is absent or damaged. */
Tripod__V1__Credential *credential_read_known(struct store *s, struct arena *a, const char *id);
/* When all that this user had was revoked; 0: never. */
int64_t credentials_user_revoked_s(struct store *s, const char *user);
bool credentials_are_full(struct store *s);

/* In the arena; NULL: the bytes are damaged. */
Tripod__V1__Credential *credential_unpack(struct arena *a, struct bytes packed);
/* Without the members that are only for replies. */
struct bytes credential_pack(struct arena *a, const Tripod__V1__Credential *c);

struct commit;
/*
 * Adds to a transaction what makes the record of this credential include `news`. The transaction fails if
 * the record changes meanwhile. False: there is nothing to write.
 */
bool credential_commit(struct store *s, struct arena *a, struct commit *commit,
		       const Tripod__V1__Credential *news);

#endif
