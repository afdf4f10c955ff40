/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announces the addresses of load balancers to routers by BGP. Each node with a working service proxy
 * announces itself as next hop, so that routers share connections among the nodes (ECMP).
 *
 * BIRD runs only while a BGPPeer selects this node, and ends with the agent. One loop's thread.
 */
#ifndef AGENT_NETWORK_BGP_BGP_H
#define AGENT_NETWORK_BGP_BGP_H

#include "agent/network/bgp/bird_config.h"
#include "agent/network/setup.h"
#include "api/client/client.h"
#include "api/client/clock.h"
#include "net/loop/loop.h"

struct bgp_config {
	struct loop *loop;
	struct client *client;
	struct setup *setup; /* Gets failures of BIRD. */
	struct clock *clock; /* For events. */
	/* Borrowed until closed. */
	const char *node_name;
	const char *dir;
	struct bgp_node node;
};
struct bgp;
struct bgp *bgp_open(const struct bgp_config *config);
/* This node's Node object, for nodeSelectors. */
void bgp_set_node(struct bgp *b, const struct value *node);
/* What this node can serve; sorted and copied. Nothing is announced before the first call. */
void bgp_set_addresses(struct bgp *b, const struct ip *addresses, size_t count);
void bgp_close(struct bgp *b, void (*closed)(void *data), void *data);

#endif
