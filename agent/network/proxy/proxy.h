/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The service proxy: computes nftables commands from rows of services. Pure; one thread.
 *
 * Services and endpoints are map elements; the chains are fixed except for one per number of
 * endpoints. A change therefore costs a few elements, regardless of the number of services. Chains
 * and maps are described in proxy_rules.c.
 *
 * Commands are one transaction, large ones several. If one fails, the caller must call proxy_resync,
 * which replaces everything and preserves client affinity.
 */
#ifndef AGENT_NETWORK_PROXY_PROXY_H
#define AGENT_NETWORK_PROXY_PROXY_H

#include "agent/network/node_rows.h"
#include "edge/services/services.h"
#include "api/machinery/tripod/dns_endpoint.h"
#include "base/ip.h"

/* The node's DNS server listens here, and port 53 of the cluster DNS is translated to it. */
#define PROXY_DNS_PORT DNS_ENDPOINT_PORT
/* This bit of the connection mark tells other firewalls what the cluster needs: connections of this
 * node's pods, those to them from pods, nodes and host ports, and those to Services and the DNS. */
#define PROXY_MARK_ADMITTED "0x1000"

/* This line separates transactions. */
#define PROXY_COMMIT "# commit\n"

/* The reason of events about a port of this node's own addresses. Other nodes may serve that port. */
#define PROXY_PORT_IN_USE "PortInUse"

/* The node's own addresses, as far as Services may use them. */
struct proxy_own_addresses {
	struct ip ips[NODE_IPS_MAX];
	size_t count;
};

static inline uint64_t proxy_port_key(enum protocol protocol, uint16_t port)
{
	return (uint64_t)protocol << 16 | port;
}

struct proxy_config {
	bool v6; /* Also proxy IPv6, with a second table. */
	/* The service CIDRs of IPv4 and IPv6; NULL = unknown, so that unused addresses in it are
	 * not rejected. */
	const char *service_cidrs[2];
	/* This node serves it itself, unless its Service selects ready pods of an external network. */
	struct ip cluster_dns;
	struct ip dns_endpoint; /* Where the DNS server listens; len 0: on cluster_dns. */
	bool external_proxy; /* No Service is served, nor the address of the DNS. Host ports are. */
	bool external_network; /* Masquerading of pods is left to their provider. */
	/* Packets to other nodes' addresses bypass the tunnel of the pod network. Networks that check
	 * sources, and a strict rp_filter, would drop them with a pod's address. */
	bool masquerade_to_nodes;
	const struct node_rows *nodes; /* Borrowed; needed with masquerade_to_nodes. */
	/* Addresses of masters, nodes and pods. Services cannot use them as external addresses,
	 * since they would take over their ports. */
	const struct cidr *reserved;
	size_t reserved_count;
	struct proxy_own_addresses own;
	uint16_t ingress_http, ingress_https; /* 0 = none. */
	/* The ports of the node's programs, by proxy_port_key. NULL: unknown, so that all count as used. */
	const struct map *listeners;
	/* An external address or some ports of a Service are not served; `reason` is that of an event.
	 * Called inside proxy_step, once for a change; may be NULL. */
	void (*on_refused)(void *data, const struct service *row, const char *reason,
			   const char *message);
	void *data;
};

struct proxy;
struct proxy *proxy_new(const struct proxy_config *config); /* Copies the configuration. */
void proxy_free(struct proxy *p, struct services *s);

/* A changed UDP address and port of a Service or node, with its valid endpoints. Flows to other
 * endpoints must be deleted, since conntrack would keep sending them to a removed pod. */
struct proxy_backend {
	struct ip address;
	uint16_t port;
};
struct proxy_flows {
	struct ip address; /* len 0: a node port on any address. */
	uint16_t port;
	struct proxy_backend *backends;
	size_t backend_count;
	bool is_tcp; /* Only for the Service `kubernetes`; see conntrack.h. */
};
struct proxy_flow_list {
	struct proxy_flows *items; /* In the arena passed to the call. */
	size_t count;
};

/* Removes at most `max` rows from s->changed and appends the commands for them. Appends nothing
 * if nothing changed. */
void proxy_step(struct proxy *p, struct services *s, size_t max, struct buf *commands,
		struct arena *a, struct proxy_flow_list *ret_flows);
/* Ways to rebuild everything, in the order in which they are tried. */
enum proxy_resync {
	/* Large tables go through standby maps. Fails without an effect if packets still use those
	 * of an interrupted resync. */
	RESYNC_IN_PARTS,
	RESYNC_AT_ONCE,
	RESYNC_RECREATE, /* Replaces tables with a different layout, which loses client affinity. */
	/* If the kernel refuses so large a transaction. New connections fail until it is complete. */
	RESYNC_RECREATE_IN_PARTS
};
void proxy_resync(struct proxy *p, enum proxy_resync how, struct buf *commands);
/* Adds every UDP frontend to the result of proxy_step, since flows that began while the rules were lost are not translated. */
void proxy_add_all_flows(struct proxy *p, struct arena *a, struct proxy_flow_list *flows);

/* Sets the networks of all pods, those of this node's pods, and the addresses of the nodes. The next
 * proxy_step writes them. */
void proxy_set_nodes(struct proxy *p, const char *const *pod_cidrs, size_t cidr_count,
		     const char *const *own_cidrs, size_t own_count,
		     const char *const *node_addresses, size_t address_count);
/* Called after config.nodes or the avoided addresses have changed. */
void proxy_recheck_tunnels(const struct proxy *p, struct services *s);

/* Replaces `reserved` of the configuration, for the next step. */
void proxy_set_reserved(struct proxy *p, struct services *s, const struct cidr *list, size_t count);

/* The same for `own`, and for `listeners`, which is borrowed and must be set again after a change. */
void proxy_set_own_addresses(struct proxy *p, struct services *s,
			     const struct proxy_own_addresses *own);
void proxy_set_listeners(struct proxy *p, const struct map *listeners);

struct proxy_host_port {
	struct ip host_ip; /* len 0: every address of the node. */
	enum protocol protocol;
	uint16_t host_port, port;
};
/* Replaces the host ports of a pod with these addresses, at most one of each family; count 0 removes
 * them. */
void proxy_set_host_ports(struct proxy *p, const char *uid, const struct ip *pods, size_t pod_count,
			  const struct proxy_host_port *ports, size_t count, struct buf *commands);

size_t proxy_element_count(const struct proxy *p);

#endif
