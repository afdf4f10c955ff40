/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A master's part in orders (docs/internals/master/orders.md). It answers tripod.v1.Maintenance, and delivers the
 * orders for itself and the witness. Both run on one thread, which may block and exists only while there
 * is work.
 */
#ifndef MASTER_ORDERS_KEEPER_H
#define MASTER_ORDERS_KEEPER_H

#include <pthread.h>

#include "api/server/orders/orders.h"
#include "api/server/orders/service.h"

#define ORDERS_PREFIX "/tripod/" /* Of all keys after whose change the keeper is to be woken. */

struct orders_keeper {
	/* Set by the caller; borrowed. */
	struct store *store;
	struct loop *loop; /* For the answers of the store. */
	struct session_table *sessions;
	struct credentials_keeper *credentials;
	const char *name, *dir;

	struct orders_handler handler;
	pthread_mutex_t lock; /* For the members up to `call_count`. */
	pthread_cond_t wake;
	pthread_t thread;
	enum { KEEPER_UNUSED, KEEPER_RUNNING, KEEPER_IDLE, KEEPER_CLOSED } state;
	bool is_due;
	struct list calls;
	size_t call_count;
};

void orders_keeper_init(struct orders_keeper *k);
/* On the main thread: after a change of the keys or of the leader, and every minute. */
void orders_keeper_wake(struct orders_keeper *k);
/* Before the store and the authorizer close. Later calls are refused. */
void orders_keeper_stop(struct orders_keeper *k);

/* ---- on the keeper's thread (calls.c) ---- */

struct err *orders_answer(struct orders_keeper *k, struct orders_call *c) MUST_CHECK;
/* Waits until the command is applied; without one, until this master has all committed writes. */
struct err *orders_submit(struct orders_keeper *k, const Tripod__Log__Command *command) MUST_CHECK;
/* CONFLICT: a key has changed. */
struct err *orders_write(struct orders_keeper *k, const struct orders_change *changes,
			 size_t count) MUST_CHECK;

#endif
