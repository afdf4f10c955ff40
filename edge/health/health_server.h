/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP servers of the health ports. The agent knows the answers (agent/network/proxy/health_ports.h). */
#ifndef EDGE_HEALTH_HEALTH_SERVER_H
#define EDGE_HEALTH_HEALTH_SERVER_H

#include "edge/link/link.h"

struct health_server;
/* It lives as long as the process, like the link. */
struct health_server *health_server_new(struct loop *loop, struct edge_link *agent);
/* Takes the messages EDGE_HEALTH_... */
struct err *health_server_apply(struct health_server *s, const struct edge_message *m) MUST_CHECK;
/* Open and further requests get the answers of EDGE_HEALTH_FALLBACK. */
void health_server_lose_agent(struct health_server *s);
/* The same, and leaves new connections to the next process. */
void health_server_drain(struct health_server *s);
/* Whether all ports and their connections are closed. */
bool health_server_is_idle(const struct health_server *s);

#endif
