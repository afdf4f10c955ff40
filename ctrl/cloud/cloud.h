/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data of cloud providers, and the decisions of the cloud controller manager about nodes
 * and load balancers. Pure; the calls to providers are in cli/cloud.
 */
#ifndef CTRL_CLOUD_CLOUD_H
#define CTRL_CLOUD_CLOUD_H

#include "api/machinery/tripod/cloud_names.h"
#include "api/machinery/value.h"

/* spec.loadBalancerClass of Services for the cloud's load balancers. */
#define CLOUD_BALANCER_CLASS "tripod.io/cloud"

struct cloud_address {
	const char *type; /* "InternalIP", "ExternalIP", "InternalDNS" ... */
	const char *address;
};
/* Texts are "" if the provider does not have them. */
struct cloud_machine {
	const char *id; /* spec.providerID: "linode://123" */
	const char *name;
	const char *type, *region, *zone;
	const struct cloud_address *addresses;
	size_t address_count;
	bool stopped;
};
struct cloud_machines {
	const struct cloud_machine *items;
	size_t count;
};

/* ---- nodes (nodes.c) ---- */

/* The machine of a node: that with its providerID, or for a new node that with its name or address. */
const struct cloud_machine *cloud_machine_of(const struct cloud_machines *machines,
					     const struct value *node);

struct cloud_node_plan {
	bool remove;       /* The machine no longer exists. */
	struct buf patch;  /* Merge patch of the Node; empty = none. */
	struct buf status; /* Strategic merge patch of its status; empty = none. */
};
void cloud_node_plan_deinit(struct cloud_node_plan *p);
/*
 * What changes of a node. `machine` NULL: the provider does not have it. `prefix` is that of the
 * provider's ids, "linode://": nodes of others are left alone.
 */
void cloud_node_decide(struct arena *a, const struct value *node,
		       const struct cloud_machine *machine, const char *prefix,
		       struct cloud_node_plan *ret);

/* The network of a node's pods, IPv4. */
struct cloud_route {
	const char *machine, *cidr;
};
/* Appends the routes of a node to `list`. */
void cloud_routes_read(struct arena *a, const struct value *node,
		       const struct cloud_machine *machine, struct buf *list);

/* ---- load balancers (balancers.c) ---- */

struct cloud_port {
	const char *name;
	uint16_t port, node_port;
	bool udp;
};
struct cloud_target {
	const char *name, *address; /* Of a node. */
};
struct cloud_balancer {
	const char *ns, *name, *uid;
	const struct value *service;
	bool wanted; /* False: the cloud's load balancer is to be removed. */
	bool marked; /* The Service has the finalizer. */
	struct cloud_port *ports;
	size_t port_count;
	uint16_t health_port; /* healthCheckNodePort; 0 = none. */
};
/* False: the Service needs nothing from a cloud. has_pools: Services without a class get addresses of
 * LoadBalancerPools. */
bool cloud_balancer_read(struct arena *a, const struct value *service, bool has_pools,
			 struct cloud_balancer *ret);
/* The nodes that get connections, sorted by name. `machines` have their internal addresses. */
void cloud_targets_read(struct arena *a, const struct value *const *nodes, size_t count,
			const struct cloud_machines *machines, struct cloud_target **ret,
			size_t *ret_count);
/* Strategic merge patches of the Service's status. */
void cloud_balancer_mark(struct arena *a, struct buf *out);
void cloud_balancer_release(struct arena *a, struct buf *out);
/* The public side of a load balancer. */
struct cloud_front {
	const char *ip, *host; /* One of them may be "". */
	bool proxies;          /* It changes what clients send, so that pods must not bypass it. */
	const char *warning;   /* For an event of the Service; NULL = none. */
};
/* False: the Service has this status already. */
bool cloud_balancer_publish(struct arena *a, const struct cloud_balancer *b,
			    const struct cloud_front *front, struct buf *out);

#endif
