/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services and their endpoints for the proxy and DNS of this node: compact rows made from Service
 * and EndpointSlice objects. Pure; one thread.
 *
 *   struct services --by key "ns/name"--> struct service --list--> struct slice, struct slice ...
 *
 * Slices may arrive before their Service and remain after it; the row is then not `present`. Each
 * change adds the service's row to `changed`, once, until a consumer removes it.
 */
#ifndef EDGE_SERVICES_SERVICES_H
#define EDGE_SERVICES_SERVICES_H

#include "api/machinery/value.h"
#include "base/ip.h"
#include "base/list.h"
#include "base/map.h"

enum protocol { PROTOCOL_TCP, PROTOCOL_UDP, PROTOCOL_SCTP, PROTOCOL_COUNT };
const char *protocol_name(enum protocol p); /* Returns "tcp" etc., as nftables and DNS spell it. */

/* A port of a Service on the node's own addresses. */
enum own_port {
	OWN_PORT_NONE,
	OWN_PORT_ASSIGNED, /* By the controller. The proxy chooses one of the next. */
	OWN_PORT_SERVED,
	OWN_PORT_UNUSED, /* The node is excluded, or HAProxy listens there for the Gateway. */
	OWN_PORT_REFUSED,
};

struct service_port {
	const char *name; /* "" = none. */
	enum protocol protocol;
	uint16_t port, node_port; /* 0 = none. */
	uint16_t proxy_port;      /* Where HAProxy listens for a Gateway; 0 = none. */
	enum own_port own;
};

struct endpoint {
	struct ip address;
	const char *hostname; /* "" = none. */
	const char *pod;      /* Name of the endpoint's Pod, "" = none. */
	const char *node;     /* "" = none. */
	bool local;           /* On this node. */
	bool ready, serving, terminating;
	bool avoided; /* This node does not reach it; see services_set_avoided. */
	/* Whether there are node hints, and whether one names this node. */
	bool hints_nodes, hint_node;
	const char *zones; /* Zone hints as ",a,b,"; "" = none. */
};

struct slice_port {
	const char *name;
	enum protocol protocol;
	uint16_t port; /* 0 = none: not served. */
};

/* Where an address occurs, for reverse lookups. */
struct address_use {
	struct list ring; /* The uses of the same address; has no head. */
	const struct ip *address;
	const struct service *service;
	const struct endpoint *endpoint; /* NULL: it is a cluster IP. */
};

struct slice {
	struct arena arena; /* Owns all other members. */
	struct list link;   /* In service.slices. */
	struct service *service;
	const char *key;     /* "ns/name" of the slice. */
	int64_t trigger_s;   /* Time of the pods' last change; 0 = none. */
	uint8_t ip_len;      /* 4 or 16; 0 = host names (FQDN). */
	bool other_proxy;    /* A label excludes it from service proxies. */
	uint16_t udp_weight; /* Shares of each endpoint at UDP ports; at least 1. */
	bool seen;
	struct slice_port *ports; /* Sorted by name. */
	size_t port_count;
	struct endpoint *endpoints;
	size_t endpoint_count;
	struct address_use *uses; /* One for each endpoint. */
};

struct service_spec {
	struct arena arena; /* Owns all other members. */
	const char *uid;
	const char *external_name; /* NULL = another type. */
	bool headless, node_ports; /* node_ports: type NodePort or LoadBalancer. */
	bool has_selector, publish_not_ready;
	bool other_proxy;                    /* A label excludes it from service proxies. */
	bool internal_local, external_local; /* Traffic policies. */
	/* Its load balancer addresses were assigned by Tripod, so nodes announce them. */
	bool announced;
	const struct ingress_service *as_backend;
	bool of_gateway;
	bool of_ingress; /* It gives all Ingresses an address. */
	bool of_cloud;   /* Its load balancer may send to node ports. */
	/* If it has ports of the nodes' own addresses: one of those addresses. Otherwise len is 0. */
	struct ip node_address;
	uint32_t affinity_s;  /* 0 = none. */
	uint16_t health_port; /* 0 = none. */
	struct ip *cluster_ips, *external_ips, *ingress_ips;
	size_t cluster_ip_count, external_ip_count, ingress_ip_count;
	struct address_use *uses; /* One for each cluster IP. */
	/* For each of these addresses: it is not served. Set by the proxy. */
	bool *external_refused, *ingress_refused;
	int64_t created_s;
	const char **source_ranges; /* loadBalancerSourceRanges, CIDRs. */
	size_t source_range_count;
	struct service_port *ports;
	size_t port_count;
	struct value tcp_ports; /* Positions in `ports` by name and by number, if there are many. */
};
/* The TCP port with this name or decimal number, or NULL. */
const struct service_port *services_find_tcp_port(const struct service_spec *spec,
						  const char *wanted);

struct service {
	char *key;        /* "ns/name", owned. */
	const char *name; /* The part of the key after the slash. */
	size_t ns_len;
	bool present, seen;
	struct service_spec *spec; /* NULL when not present. */
	struct list slices;
	struct list changed; /* In services.changed, or unlinked. */
	void *proxied;       /* Data of the proxy for this row. */
};

struct services {
	const char *node; /* Name of this node, borrowed, */
	char *zone;       /* and its zone (topology.kubernetes.io/zone), owned; NULL = none. */
	struct map services, slices; /* By key. */
	struct map addresses;        /* One struct address_use of each address. */
	struct map namespaces;       /* Those that have Services. */
	/* Both lists have been received, so that absent objects do not exist. Set by the owner. */
	bool known;
	/* Of the last change of a slice, and up to which all changes are here. Set by the owner. */
	int64_t changed_revision, known_revision;
	/* A Service with addresses has changed. Reset by the proxy. */
	bool addresses_changed;
	size_t on_nodes; /* Services with a node_address. */
	struct list changed;
	struct cidr *avoided; /* Owned; sorted and disjoint. */
	size_t avoided_count;
};

void services_init(struct services *s, const char *node);
/* The proxy must have released the rows (`proxied` is NULL). */
void services_deinit(struct services *s);

/* Adds or updates an object (canonical tree). Fields beyond the limits of a row are omitted. */
void services_put(struct services *s, const struct value *service);
void services_remove(struct services *s, struct bytes key);
/* Returns when the Service's pods changed (Unix time in s), if this slice is the first version that
 * shows it, otherwise 0. */
int64_t services_put_slice(struct services *s, const struct value *slice);
void services_remove_slice(struct services *s, struct bytes key);

/* Called at the begin and end of a list: sweep removes objects that were not put since mark. */
void services_mark(struct services *s);
void services_sweep(struct services *s);
void services_mark_slices(struct services *s);
void services_sweep_slices(struct services *s);
void services_set_zone(struct services *s, struct bytes zone);
/* Replaces the addresses that this node does not reach. Present and later endpoints among them are
 * `avoided`, except those on this node. Returns whether an endpoint has changed. */
bool services_set_avoided(struct services *s, const struct cidr *ranges, size_t count);
bool services_is_avoided(const struct services *s, const struct ip *address);

/* Returns NULL if the Service does not exist. */
struct service *services_get(const struct services *s, struct bytes key);
bool services_has_namespace(const struct services *s, struct bytes ns);
/* One use of the address, that as a cluster IP if any, whose ring has the others; NULL if there is none.
 * Its Service may not be present. */
const struct address_use *services_find_address(const struct services *s, const struct ip *ip);
/* The port of a slice with this name, NULL if there is none. */
const struct slice_port *services_find_port(const struct slice *slice, const char *name);
/* Endpoints in the slices of one address family, ready or not. An empty slice counts as one, and
 * an endpoint as often as its weight says. */
size_t services_count_endpoints(const struct service *row, uint8_t ip_len);
/* Frees a row that was removed from `changed`, unless it is still in use. */
void services_release(struct services *s, struct service *row);

#endif
