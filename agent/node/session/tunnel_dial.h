/* SPDX-License-Identifier: Apache-2.0 */
/* Opens one connection of a tunnel (api/machinery/tripod/node_tunnel.h). Used on the loop's thread. */
#ifndef AGENT_NODE_SESSION_TUNNEL_DIAL_H
#define AGENT_NODE_SESSION_TUNNEL_DIAL_H

#include "net/http/http_client.h"

/* A master, or a load balancer in front of all. */
struct tunnel_route {
	struct address address;
	char server_name[256];
};

struct tunnel_dial {
	/* The caller fills these. */
	struct loop *loop;
	struct tls *tls;
	struct tunnel_route route;
	char path[128];
	uint64_t connect_ms; /* For TCP and TLS; 0 = LIMIT_HANDSHAKE_MS, the limit of the whole. */
	unsigned repeats;    /* How often to try again when another master answers. */
	/* Called once, with a connection to take over (conn_set) and its first input, or a borrowed error. */
	void (*done)(struct tunnel_dial *d, struct conn *conn, struct bytes rest,
		     const struct err *e);
	/* Private. */
	struct http_request http;
	struct loop_timer deadline;
	int status;
};
/* On error no callback follows. */
struct err *tunnel_dial_start(struct tunnel_dial *d) MUST_CHECK;
void tunnel_dial_cancel(struct tunnel_dial *d); /* done is still called, with an error. */

#endif
