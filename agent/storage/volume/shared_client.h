/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A client for the calls that pods cause. They get only a part of the node's session, and their namespaces
 * take turns. The session itself divides the watches. Events cannot be kept. One thread.
 */
#ifndef AGENT_STORAGE_VOLUME_SHARED_CLIENT_H
#define AGENT_STORAGE_VOLUME_SHARED_CLIENT_H

#include "api/client/client.h"
#include "base/fair_queue.h"

struct shared_client {
	struct client client;
	struct client *session;
	struct fair_queue waiting_calls;
	size_t calls; /* In progress. */
};

void shared_client_init(struct shared_client *c, struct client *session);
void shared_client_deinit(struct shared_client *c); /* After its last call. */

#endif
