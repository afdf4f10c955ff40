/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The protocol by which masters reach a node that accepts no connections (docs/internals/agent/tunnel.md).
 * The node sends these requests to the API port, over HTTP/1.1 and with its certificate:
 *
 *   GET PATH/MASTER          upgrade to the control connection. Each byte of the master is a ticket
 *                            and asks for a data connection; bytes of the node are ignored
 *   GET PATH/MASTER/TICKET   upgrade to a data connection, which leads to the agent's server
 *   GET PATH                 {"master": NAME, "connected": whether it has a control connection}
 *
 * A master of another name answers 421, as happens behind a load balancer.
 */
#ifndef API_MACHINERY_TRIPOD_NODE_TUNNEL_H
#define API_MACHINERY_TRIPOD_NODE_TUNNEL_H

#include "api/machinery/value.h"
#include "base/ip.h"

#define NODE_TUNNEL_PATH        "/tripod/v1/tunnel"
#define NODE_TUNNEL_UPGRADE     "tripod-tunnel"
#define NODE_TUNNEL_MISDIRECTED 421

/* In declaredFeatures of a Node: no master connects to its address, which may be another machine's. */
#define NODE_TUNNEL_FEATURE "TripodTunnel"

static inline bool node_uses_tunnel(const struct value *node)
{
	return value_list_has(value_path(node, "status.declaredFeatures"),
			      BYTES_STR(NODE_TUNNEL_FEATURE));
}

/*
 * Through a tunnel, masters expect the node's name in its certificate instead of its address: behind
 * NAT a node cannot prove a new one. The exception is a name that TLS would take for an address.
 */
static inline bool node_tunnel_verifies_name(const char *node)
{
	struct ip ip;

	return !ip_parse_sloppy(BYTES_STR(node), &ip);
}

#endif
