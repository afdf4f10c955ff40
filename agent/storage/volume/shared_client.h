/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client for the requests that pods cause, which divides a part of the node's session among their
 * namespaces. Nothing is refused: calls wait, and a watch beyond its namespace's share becomes a list
 * that is repeated, each time from RESET to SYNCED. Events cannot be kept. One thread.
 */
#ifndef AGENT_STORAGE_VOLUME_SHARED_CLIENT_H
#define AGENT_STORAGE_VOLUME_SHARED_CLIENT_H

#include "api/client/client.h"
#include "base/fair_queue.h"
#include "base/flow_pool.h"
#include "net/loop/loop.h"

struct shared_client {
	struct client client;
	struct client *session;
	struct loop *loop;
	struct flow_pool watches;
	struct fair_queue waiting_lists, waiting_calls;
	size_t lists, calls; /* In progress. */
};

void shared_client_init(struct shared_client *c, struct client *session, struct loop *loop);
void shared_client_deinit(struct shared_client *c); /* After its last call and watch. */

#endif
