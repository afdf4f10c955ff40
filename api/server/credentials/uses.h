/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When credentials were last used, in memory. Masters tell each other, and save it now and then, so a
 * request causes no write. One table for all API loops; any thread.
 */
#ifndef API_SERVER_CREDENTIALS_USES_H
#define API_SERVER_CREDENTIALS_USES_H

#include "api/server/credentials/credential.h"

struct credential_uses;
struct credential_uses *credential_uses_new(void);
void credential_uses_free(struct credential_uses *u);
/* `on_news` is called under the table's lock, once until credential_uses_take_news. NULL ends that. */
void credential_uses_watch(struct credential_uses *u, void (*on_news)(void *data), void *data);

/*
 * Notes a use that the store has permitted at `revision`. False: the table lacks the credential or its renewal, and
 * the caller adds it.
 */
bool credential_uses_touch(struct credential_uses *u, const struct credential *c, int64_t revision,
			   int64_t now_s);
/* Notes a use only if the last one was permitted at the same revision, which spares a look at the store. */
bool credential_uses_repeat(struct credential_uses *u, const struct credential *c, int64_t revision,
			    int64_t now_s);
/* Copies the record, or merges it. `is_news`: the other masters do not have it. */
void credential_uses_add(struct credential_uses *u, const Tripod__V1__Credential *c, bool is_news);

/* Both return copies in the arena. */
Tripod__V1__CredentialList credential_uses_list(struct credential_uses *u, struct arena *a);
Tripod__V1__CredentialList credential_uses_take_news(struct credential_uses *u, struct arena *a);
/* Removes an entry, unless it was used after `used_s`. */
void credential_uses_forget(struct credential_uses *u, const char *id, int64_t used_s);

#endif
