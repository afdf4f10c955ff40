/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The agent's port on the network. The agent binds it, but accepts nothing and reads nothing there:
 * each connection is served by a confined process (edge/port), which reaches the agent's server only
 * after the client has proved a certificate, or has a token that permits its first request. Loop's thread.
 */
#ifndef AGENT_SERVER_PORT_H
#define AGENT_SERVER_PORT_H

#include "agent/network/setup.h"
#include "agent/server/server.h"

struct agent_port;
/* Everything is borrowed until closed. */
struct agent_port_config {
	struct loop *loop;
	struct setup *setup;
	struct address address;
	struct tls *tls; /* For a server. A reload applies to the next connection. */
	struct agent_server *server;
	uint64_t
		drain_ms; /* After one side of a connection has ended, for the other to read the rest. */
};
struct err *agent_port_open(const struct agent_port_config *config,
			    struct agent_port **ret) MUST_CHECK;
/* Aborts all connections. Calls closed(data) last, never inside this function. */
void agent_port_close(struct agent_port *p, void (*closed)(void *data), void *data);

#endif
