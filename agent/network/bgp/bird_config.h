/* SPDX-License-Identifier: Apache-2.0 */
/* BIRD's configuration file and what it reports about sessions. Pure. */
#ifndef AGENT_NETWORK_BGP_BIRD_CONFIG_H
#define AGENT_NETWORK_BGP_BIRD_CONFIG_H

#include "agent/network/bgp/peers.h"

struct bgp_session {
	const struct bgp_peer *peer;
	struct bytes password; /* From bgp_password_read; empty = none. */
};
struct bgp_node {
	struct ip addresses[2]; /* IPv4 and IPv6 address; len 0 = none. */
	struct cidr links[2];   /* The networks that they are in. */
};

/* Whether the node has an address of the router's IP family. */
bool bgp_node_reaches(const struct bgp_node *node, const struct bgp_peer *peer);
/* All sessions must have a router that the node reaches. `addresses`: what is announced, sorted. */
void bird_config_write(const struct bgp_node *node, const struct bgp_session *sessions,
		       size_t session_count, const struct ip *addresses, size_t address_count,
		       struct buf *out);

/*
 * Finds a session in the output of `birdc show protocols`. *ret_state is "Established", or the state
 * and the last error, such as "Active Socket: Connection refused"; borrowed from the text. False: there
 * is no such session.
 */
bool bird_state_read(struct bytes text, const struct bgp_peer *peer, struct bytes *ret_state);
#define BIRD_ESTABLISHED "Established"

#endif
