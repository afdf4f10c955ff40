/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Routes to the pods of other nodes, as a list of changes. Pure.
 *
 * Our routes have a protocol number, by which a later agent recognizes them.
 */
#ifndef AGENT_NETWORK_POD_ROUTES_H
#define AGENT_NETWORK_POD_ROUTES_H

#include "agent/network/network.h"
#include "agent/network/pod/path.h"
#include "edge/services/services.h"
#include "net/link/link_change.h"

#define ROUTES_PROTOCOL 84
#define ROUTES_VXLAN    "tripod-vx"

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
	unsigned mtu; /* For pod packets. */
};
/* These functions append struct link_change to `out`. Names of devices are borrowed. */

/*
 * Appends what does not depend on other nodes: the route to service addresses (without it the
 * node's own packets would be rejected before nftables sees them), the DNS address, and the VXLAN
 * device.
 */
void routes_base(const struct route_config *config, struct buf *out);

/* Known routes, to emit only changes. Zeroed: none. */
struct routes {
	struct map known;  /* CIDR -> struct in routes.c */
	size_t neighbours; /* Those of them that have a path to choose. */
	bool lacks_vxlan;  /* The kernel has refused the device. */
};
/* Adds a route of the agent's previous run, so that it is removed if its node has left, and stays in the tunnel. */
void routes_learn(struct routes *r, const char *cidr, bool is_tunnel,
		  const struct route_config *config);
void routes_update(struct routes *r, const struct route_config *config,
		   const struct route_node *nodes, size_t count, struct buf *out);
void routes_deinit(struct routes *r);

/* NETWORK_AUTO: what to send to another node, see path.h. */
struct route_probe {
	struct path_action action;
	struct cidr pods;
	uint8_t mac[6]; /* Of its VXLAN device. */
};
/* An event of the node with this pod network; those of unknown nodes are ignored. Appends struct route_probe to `probes`. */
void routes_step_path(struct routes *r, const struct route_config *config, const char *cidr,
		      enum path_event event, uint64_t now_ms, struct buf *probes, struct buf *out);
/* Appends the probes of some paths that are due. Returns the time for the next call; UINT64_MAX = none. */
uint64_t routes_test_paths(struct routes *r, uint64_t now_ms, struct buf *probes);

/* What the kernel has. */
struct route_state {
	struct route_device {
		bool exists, up;
		uint8_t mac[6];
		const struct ip *addresses;
		size_t address_count;
	} loopback, vxlan, bridge;
	const struct route_entry {
		struct cidr to;
		bool is_tunnel;
	} * routes; /* With our protocol number. */
	size_t route_count;
	size_t tunnel_entry_count; /* Permanent neighbours and forwarding entries of the VXLAN device. */
	bool has_pods; /* Pods were connected to the bridge, which the CNI plugin has set up. */
	/* Their interfaces that are down or not on the bridge. */
	const char **loose_ports;
	size_t loose_count;
};
/* Returns a sentence about something that the kernel lacks, or NULL. */
const char *routes_missing(const struct routes *r, const struct route_config *config,
			   const struct route_state *state);
/* Appends changes that set up everything again. bridge_mac: for a new bridge; zero = any. */
void routes_restore(const struct routes *r, const struct route_config *config,
		    const struct route_state *state, const uint8_t bridge_mac[6], struct buf *out);

#endif
