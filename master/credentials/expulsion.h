/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the streams and connections of revoked credentials, for the API and etcd servers of one loop. */
#ifndef MASTER_CREDENTIALS_EXPULSION_H
#define MASTER_CREDENTIALS_EXPULSION_H

#include <stdatomic.h>

#include "api/server/server.h"
#include "store/etcd/etcd_server.h"

struct expulsion {
	/* Set by the owner; borrowed. */
	struct store *store;
	struct loop *loop;
	struct api_server *api; /* NULL after expulsion_stop. */
	struct etcd_server *etcd;
	/* Private. */
	struct loop_timer timer;
	struct loop_post post;
	atomic_bool is_posted;
};

void expulsion_start(struct expulsion *x); /* Before the loop runs. */
/* A credential may have ended. Any thread, until the loop is freed. */
void expulsion_review(struct expulsion *x);
void expulsion_stop(struct expulsion *x); /* On the loop, before the servers close. */

#endif
