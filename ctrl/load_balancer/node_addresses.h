/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of nodes that stand in the status of a Service of a pool with nodeAddresses. Pure. */
#ifndef CTRL_LOAD_BALANCER_NODE_ADDRESSES_H
#define CTRL_LOAD_BALANCER_NODE_ADDRESSES_H

#include "base/ip.h"
#include "ctrl/core/controller.h"

/* Of the nodes that are not excluded, sorted by their names. */
struct node_addresses {
	struct node_address {
		const struct cache_row *node;
		struct ip ip;
	} * items;
	size_t count;
};
/* For each IP family the ExternalIPs, or the InternalIPs if no node has one. In the arena. */
struct node_addresses node_addresses_read(struct reconcile *rc);
bool node_addresses_have(const struct node_addresses *all, const struct ip *ip);
bool node_addresses_all_serve_ingress(const struct node_addresses *all);

struct node_demand {
	const struct cache_row *service;
	bool v6;
	bool local; /* externalTrafficPolicy Local */
	bool replaces_ingress;
};
/* Returns a list of texts: the addresses that work for the Service. If none works it returns the others,
 * since a status without addresses would cost the Service its ports and its DNS records. */
struct value node_addresses_choose(struct reconcile *rc, const struct node_addresses *all,
				   const struct node_demand *demand);
/* Whether a change of a Node can change these results. Accepts NULL. */
bool node_addresses_differ(const struct cache_row *old, const struct cache_row *row);

/* Appends a Node as an endpoint to the lists of IPv4 and IPv6, for a Service that leads to its proxy. */
void node_addresses_add_endpoints(struct arena *a, const struct value *node, struct value lists[2]);

#endif
