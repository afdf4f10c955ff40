/* SPDX-License-Identifier: Apache-2.0 */
/* The pod networks and addresses of all nodes, as routes and rules need them. Pure. */
#ifndef AGENT_NETWORK_NODE_LISTS_H
#define AGENT_NETWORK_NODE_LISTS_H

#include "agent/network/keys.h"
#include "agent/network/node_rows.h"
#include "agent/network/pod/routes.h"

struct node_lists {
	const char **cidrs, **addresses;
	struct route_node *routes;
	size_t cidr_count, address_count, route_count;
	const char *own[NODE_CIDRS_MAX];
	size_t own_count;
};

/* The lists are in the arena, and borrow from the rows. WireGuard needs no routes. */
void node_lists_gather(const struct node_rows *nodes, const struct config_agent *keys,
		       bool with_routes, struct arena *a, struct node_lists *l);
/* The first one of this IP family; "" = none. */
const char *node_lists_find_cidr(const char *const *cidrs, size_t count, bool v6);

#endif
