/* SPDX-License-Identifier: Apache-2.0 */
/* Ends HAProxy's connections with the pods of failed machines. */
#ifndef AGENT_NETWORK_PROXY_DEAD_CONNECTIONS_H
#define AGENT_NETWORK_PROXY_DEAD_CONNECTIONS_H

#include "agent/network/node_rows.h"

/* Periodic. Lists the sockets only when a node has just become NODE_DEAD. */
void dead_connections_check(struct node_rows *nodes, const struct services *services,
			    uint64_t now_ms);

#endif
