/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Routes to the pods of other nodes, as commands for iproute2's batch mode. Pure.
 *
 * Our routes have a protocol number, by which a later agent recognizes them.
 */
#ifndef AGENT_NETWORK_POD_ROUTES_H
#define AGENT_NETWORK_POD_ROUTES_H

#include "agent/network/network.h"
#include "agent/network/services.h"
#include "base/ip.h"

#define ROUTES_PROTOCOL        "84"
#define ROUTES_PROTOCOL_NUMBER 84
#define ROUTES_VXLAN           "tripod-vx"

struct route_node {
	const char *pod_cidr; /* "10.244.2.0/24" */
	const char *address;  /* Of the same family. */
	/* The node's pod network, from which its MAC address on the VXLAN device is derived: that of IPv4, if it
	 * has one. */
	const char *mac_cidr;
};
struct route_config {
	enum network_backend backend;
	const char *device;                     /* The interface with this node's address. */
	const char *address, *address_v6;       /* This node's addresses. "" = none. */
	const char *service_cidr_v6;            /* "" = none. */
	const char *own_cidr, *own_cidr_v6;     /* "" = none. */
	const char *service_cidr, *cluster_dns; /* "" = none. */
	/* NETWORK_AUTO: the networks of both addresses on the interface; len 0 = none. */
	struct cidr links[2];
	bool vxlan_exists; /* The VXLAN device exists. */
	unsigned mtu;      /* For pod packets. */
};
struct route_commands {
	struct buf ip, bridge; /* Input for `ip -batch` and `bridge -batch`, with -force. */
};
void route_commands_deinit(struct route_commands *c);

/*
 * Appends what does not depend on other nodes: the route to service addresses (without it the
 * node's own packets would be rejected before nftables sees them), the DNS address, and the VXLAN
 * device.
 */
void routes_base(const struct route_config *config, struct route_commands *out);

/* Known routes, to emit only changes. Zeroed: none. */
struct routes {
	struct map known; /* CIDR -> struct in routes.c */
};
/* Adds the routes of the previous run, from `ip -j route show proto 84`. */
void routes_learn(struct routes *r, const struct value *list, const struct route_config *config);
void routes_update(struct routes *r, const struct route_config *config,
		   const struct route_node *nodes, size_t count, struct route_commands *out);
void routes_deinit(struct routes *r);

/* What the kernel has. */
struct route_state {
	struct route_device {
		bool exists, up;
		char mac[18];
		const struct ip *addresses;
		size_t address_count;
	} loopback, vxlan, bridge;
	size_t route_count;        /* With our protocol number. */
	size_t tunnel_entry_count; /* Permanent neighbours and forwarding entries of the VXLAN device. */
	bool has_pods; /* Pods were connected to the bridge, which the CNI plugin has set up. */
	/* Their interfaces that are down or not on the bridge. */
	const char **loose_ports;
	size_t loose_count;
};
/* Returns a sentence about something that the kernel lacks, or NULL. */
const char *routes_missing(const struct routes *r, const struct route_config *config,
			   const struct route_state *state);
/* Appends commands that set up everything again. bridge_mac: for a new bridge; "" = any. */
void routes_restore(const struct routes *r, const struct route_config *config,
		    const struct route_state *state, const char *bridge_mac,
		    struct route_commands *out);

#endif
