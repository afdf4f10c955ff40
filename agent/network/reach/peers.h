/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The peers of a node: what it may reach or not. Another node counts twice for each IP family, since
 * the path to its pods can fail while that to its own address works. Pure.
 */
#ifndef AGENT_NETWORK_REACH_PEERS_H
#define AGENT_NETWORK_REACH_PEERS_H

#include "agent/network/node_rows.h"

/* Probes of a pod network go to this port of its gateway. Nothing listens there: a reset is the answer. */
#define PEER_GATEWAY_PORT 9

struct peer {
	struct cidr range; /* A podCIDR, or the address of a node or master. */
	bool is_machine;
	const char *node; /* Borrowed from its row; "" = a master that is no node. */
	struct ip probe;
	uint16_t probe_port;
	bool suspected; /* The Node has the condition Unreachable. */
};

/* Sorted and disjoint. */
struct peer_ranges {
	const struct cidr *items;
	size_t count;
};

struct peer_list {
	struct peer *items; /* Sorted and disjoint. */
	size_t count;
	struct ip own_gateways[2]; /* Of IPv4 and IPv6; len 0 = none. */
	bool is_arriving;          /* Probes of these get no answer (arrival.h). */
};

/* `own` has this node's addresses of IPv4 and IPv6 (len 0 = none): other families have no peers.
 * with_pods: pods have addresses from the podCIDR of their node. */
struct peer_list peers_list(struct arena *a, const struct node_rows *nodes,
			    const struct services *services, const struct ip own[2],
			    bool with_pods);

/* Appends a struct cidr for each address whose endpoints are all on one of `nodes`, a set of names.
 * Any namespace can have an EndpointSlice with the address, so one such endpoint proves nothing. */
void peers_add_endpoints(const struct services *services, const struct map *nodes, struct buf *out);
/* Whether a pod with hostNetwork serves a Service at this port of its machine. */
bool peers_is_pod_port(const struct services *services, const struct ip *address, uint16_t port);

#endif
