/* SPDX-License-Identifier: Apache-2.0 */
/* The process of one connection to the agent's port: TLS, the gate, and then a relay to the agent. */
#ifndef EDGE_PORT_CONNECTION_H
#define EDGE_PORT_CONNECTION_H

#include "edge/link/channel.h"
#include "net/tls/tls_keyless.h"

struct port_connection_config {
	int client_fd;
	int channel_fd; /* To the agent, for this connection alone. */
	struct tls_keyless *tls;
	const char *nonce;
};
/* Returns when the connection has ended. The process must exit then: nothing is freed. */
struct err *port_connection_run(const struct port_connection_config *config) MUST_CHECK;

#endif
