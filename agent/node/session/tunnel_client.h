/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tunnels of a node to all masters, through which they reach the agent's server
 * (docs/internals/agent/tunnel.md). Used on the loop's thread.
 */
#ifndef AGENT_NODE_SESSION_TUNNEL_CLIENT_H
#define AGENT_NODE_SESSION_TUNNEL_CLIENT_H

#include "agent/node/session/session.h"

struct tunnel_client;
/* tls: for HTTP/1.1, borrowed. server: the only address to which connections of masters are passed. */
struct tunnel_client *tunnel_client_open(struct loop *loop, struct tls *tls,
					 const struct address *server);
/* Aborts all connections. Calls closed(data) last. */
void tunnel_client_close(struct tunnel_client *t, void (*closed)(void *data), void *data);

/* Connects to new masters, and disconnects from those that have left. */
void tunnel_client_set_masters(struct tunnel_client *t, const Tripod__V1__ClusterView *view);
/* A load balancer, for masters that do not answer at their own address. */
void tunnel_client_set_fallback(struct tunnel_client *t, const struct address *address,
				const char *server_name);

#endif
