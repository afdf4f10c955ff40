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

#endif
