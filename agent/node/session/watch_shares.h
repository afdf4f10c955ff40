/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Divides the watches of a session among namespaces. Nothing is refused: a watch beyond its namespace's
 * share becomes a list that is repeated, each time from RESET to SYNCED. One thread.
 */
#ifndef AGENT_NODE_SESSION_WATCH_SHARES_H
#define AGENT_NODE_SESSION_WATCH_SHARES_H

#include "api/client/client.h"
#include "base/fair_queue.h"
#include "base/flow_pool.h"
#include "net/loop/loop.h"

struct watch_shares {
	struct client *session;
	struct loop *loop;
	struct flow_pool watches;
	struct fair_queue waiting_lists;
	size_t lists; /* In progress. */
};

void watch_shares_init(struct watch_shares *c, struct client *session, struct loop *loop);
void watch_shares_deinit(struct watch_shares *c); /* After its last watch. */
/* As client_watch and client_unwatch. */
void watch_shares_start(struct watch_shares *c, struct client_watch *watch);
void watch_shares_stop(struct client_watch *watch);

#endif
