/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of load balancers that this node may announce. Pure. */
#ifndef AGENT_NETWORK_BALANCER_BALANCER_ADDRESSES_H
#define AGENT_NETWORK_BALANCER_BALANCER_ADDRESSES_H

#include "edge/services/services.h"
#include "edge/announce/election.h"
#include "base/ip.h"

struct balancer_node {
	bool excluded; /* This node must not receive traffic of load balancers. */
	bool lacks_master;
	/* Addresses of nodes, pods and masters, which are never announced. */
	const struct cidr *reserved;
	size_t reserved_count;
};
/* Returns the addresses that Tripod has assigned, sorted, each once. In the arena. */
size_t balancer_addresses(const struct services *s, const struct balancer_node *node,
			  struct arena *a, struct election_address **ret);
/*
 * Keeps, of all nodes that are offered, those whose addresses follow `own`. So the nodes of a link do
 * not all ask the same ones.
 */
void balancer_offer_neighbour(struct link_neighbours *n, const struct ip *own, struct ip other);

#endif
