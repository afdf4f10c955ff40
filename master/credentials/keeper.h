/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A master's part in listing and revoking credentials (docs/internals/api/credentials.md): it ends their streams,
 * shares and saves their uses, and replaces its own when they are revoked.
 */
#ifndef MASTER_CREDENTIALS_KEEPER_H
#define MASTER_CREDENTIALS_KEEPER_H

#include "api/server/credentials/check.h"
#include "api/server/credentials/records.h"
#include "api/server/credentials/uses.h"
#include "api/server/prefix_watch.h"
#include "daemon/config/config.h"

#define CREDENTIALS_WATCHES 3

struct credentials_keeper {
	/* Set by the caller; borrowed. */
	struct store *store;
	struct api_auth *auth;
	struct loop *loop; /* That of `auth`. */
	const struct config *config;
	void (*on_revocation)(void *data); /* On the loop: a credential may have ended. */
	void *data;

	struct credential_uses *uses;
	struct prefix_watch watches[CREDENTIALS_WATCHES];
	struct loop_post start_post, news_post;
	struct loop_timer news_timer;
	bool is_stopped;
	uint64_t saved_ms; /* Main thread. */
};

/* ---- keeper.c ---- */

/* Before the loop runs, and before a server opens. */
void credentials_keeper_start(struct credentials_keeper *k);
/* On the loop, after the servers have closed and before `auth` closes. */
void credentials_keeper_stop(struct credentials_keeper *k);
void credentials_keeper_deinit(struct credentials_keeper *k); /* After the store has closed. */
/* For a broadcast of the store. False: it is about something else. */
bool credentials_keeper_receive(struct credentials_keeper *k, struct bytes payload);

/* ---- on the main thread; they block ---- */

/* Records this master's admin.conf and etcd client, and replaces those that are revoked. (own.c) */
void credentials_keep_own(struct credentials_keeper *k);
/* Every minute: saves uses and deletes obsolete records, when that is due. (saving.c) */
void credentials_save(struct credentials_keeper *k);

/* ---- inventory.c: any thread with RCU; reads files ---- */

struct credential_inventory {
	struct credentials_keeper *keeper;
	struct arena *a;
	int64_t now_s;
	struct value signers;            /* The ids of the trusted CAs and keys. */
	Tripod__V1__CredentialList list; /* Sorted by id, with states. */
};
struct err *credential_inventory_read(struct credentials_keeper *k, struct arena *a,
				      struct credential_inventory *ret) MUST_CHECK;
struct credential_facts credential_inventory_facts(const struct credential_inventory *v,
						   const Tripod__V1__Credential *c);

/* ---- requests.c: on the thread of the orders' keeper ---- */

struct orders_keeper;
struct orders_call;
struct err *credentials_answer(struct orders_keeper *k, struct orders_call *c) MUST_CHECK;

#endif
