/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sets up the routes, addresses and devices of routes.h, and restores them when they are lost: by
 * `ip route flush`, by a network manager, or with a link that went down. One loop's thread.
 */
#ifndef AGENT_NETWORK_POD_ROUTING_H
#define AGENT_NETWORK_POD_ROUTING_H

#include "agent/network/pod/pod_sources.h"
#include "agent/network/pod/routes.h"

struct routing_config {
	struct loop *loop;
	struct setup *setup;
	/* Without own_cidr, own_cidr_v6 and vxlan_exists. Its strings are borrowed. */
	struct route_config routes;
	const struct pod_sources *pods; /* Those on the agent's bridge; borrowed. */
	/* routing_is_open has become true. */
	void (*on_open)(void *data);
	void *data;
};
struct routing;
struct routing *routing_open(const struct routing_config *config);
/* False while the routes of the previous run are being listed. */
bool routing_is_open(const struct routing *r);
/* Sets the pod networks of this node ("" = none) and of the others; they are copied. Requires
 * routing_is_open. */
void routing_set_nodes(struct routing *r, const char *own_cidr, const char *own_cidr_v6,
		       const struct route_node *nodes, size_t count);
/* Restores what is missing. Costs one system call if the kernel has reported no change. */
void routing_check(struct routing *r);
/* Leaves everything in place. Calls closed(data) last, after freeing r. */
void routing_close(struct routing *r, void (*closed)(void *data), void *data);

#endif
