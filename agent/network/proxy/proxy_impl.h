/* SPDX-License-Identifier: Apache-2.0 */
/* Interface between the source files of the proxy: map elements and chains. */
#ifndef AGENT_NETWORK_PROXY_PROXY_IMPL_H
#define AGENT_NETWORK_PROXY_PROXY_IMPL_H

#include "agent/network/proxy/backends.h"
#include "agent/network/proxy/proxy.h"

/* Maps and sets of a table, in the order of the names in proxy_rules.c. */
enum proxy_map {
	MAP_SERVICE_IPS, /* address, protocol, port -> chain */
	/* The same for packets from outside with externalTrafficPolicy Local. */
	MAP_SERVICE_IPS_EXTERNAL,
	MAP_ENDPOINTS,    /* address, protocol, port, mark -> endpoint */
	MAP_ENDPOINT_IDS, /* address, protocol, port, slot -> mark */
	MAP_NODE_PORTS,   /* protocol, port -> chain */
	MAP_NODE_PORTS_EXTERNAL,
	MAP_NODE_PORT_ENDPOINTS,
	MAP_NODE_PORT_IDS,
	MAP_HOST_PORTS,       /* protocol, port -> pod */
	MAP_HOST_IP_PORTS,    /* address, protocol, port -> pod */
	SET_REFUSED_IPS,      /* Frontends without endpoints: address, protocol, port */
	SET_REFUSED_PORTS,    /* protocol, port */
	SET_CLUSTER_IPS,      /* Cluster IPs. */
	SET_FIREWALL,         /* Frontends with loadBalancerSourceRanges */
	SET_FIREWALL_ALLOWED, /* and the first and last address of each range. */
	SET_HAIRPIN,          /* Endpoints of this node, as pairs of the same address. */
	SET_OWN_PODS,         /* Networks of this node's pods. */
	SET_PODS_AND_NODES,   /* Sources that belong to the cluster. */
	SET_NO_MASQUERADE,    /* What pods reach with their own source address. */
	SET_GLOBAL_PODS,      /* Networks of this node's pods that are never masqueraded. */
	SET_INTERNAL_PORTS,   /* HAProxy's ports for Gateways with source ranges: protocol, port */
	PROXY_MAP_COUNT
};

/* `id` consists of the family ('4', '6'), 'A' + map, and the key. */
struct element {
	const char *id;
	const char *value; /* "" for a set. */
};
static inline const char *element_key(const struct element *e)
{
	return e->id + 2;
}

static inline bool element_v6(const struct element *e)
{
	return e->id[0] == '6';
}

static inline enum proxy_map element_map(const struct element *e)
{
	return (enum proxy_map)(e->id[1] - 'A');
}

/* The elements of one owner (a service, the nodes, or a pod's host ports), sorted by id. */
struct element_list {
	struct arena arena;
	struct element *items;
	size_t count, cap;
	bool contested; /* An element belongs to another owner and was omitted. */
};
void element_list_init(struct element_list *l);
void element_list_deinit(struct element_list *l);
void element_add(struct element_list *l, bool v6, enum proxy_map map, const char *key,
		 const char *value);
/* Sorts by id and removes duplicates. */
void element_list_finish(struct element_list *l);

/* The chain for a number of endpoints. */
enum masquerade { MASQUERADE_OTHERS, MASQUERADE_ALL, MASQUERADE_NONE };
struct chain {
	bool v6, node_port, external; /* external: uses slots from 65536 on. */
	enum masquerade masquerade;
	uint32_t count;
	uint32_t affinity_s; /* 0 = no affinity. */
};
#define EXTERNAL_SLOT  65536
#define CHAIN_NAME_MAX 40
const char *proxy_chain_name(const struct chain *c, char name[CHAIN_NAME_MAX]);
/* Parses a chain name; returns false for anything else, such as the verdict drop. */
bool proxy_chain_parse(bool v6, const char *name, struct chain *ret);
/* Creates or replaces the chain. It reads the maps of endpoints with this suffix: "" or STANDBY. */
void proxy_chain_commands(const struct chain *c, const char *suffix, struct buf *out);
#define STANDBY "_standby"
bool proxy_map_has_standby(enum proxy_map map);
/* Create the standby maps unless they exist, and delete them. */
void proxy_standby_add(bool v6, struct buf *out);
void proxy_standby_delete(bool v6, struct buf *out);
void proxy_table_add(bool v6, bool recreate, struct buf *out);
/* Appends the fixed chains of the table and its maps, all empty. */
void proxy_table_commands(const struct proxy_config *config, bool v6, struct buf *out);
const char *proxy_map_name(enum proxy_map map);

/* Elements to delete and to add, by family and map. Zeroed = empty. */
struct proxy_batch {
	struct buf removes[2][PROXY_MAP_COUNT], adds[2][PROXY_MAP_COUNT];
	size_t count;
};
/* libnftables needs 2.3 KB for each element of a transaction. */
#define BATCH_ELEMENTS 8192
void proxy_batch_add(struct proxy_batch *b, const struct element *e);
void proxy_batch_remove(struct proxy_batch *b, const struct element *e);
/* Appends one transaction; `suffix` is that of the names of the maps. */
void proxy_batch_write(const struct proxy_batch *b, const char *suffix, struct buf *out);
/* The same in transactions of about BATCH_ELEMENTS. All elements of a frontend are in one of them. */
void proxy_batch_write_parts(const struct proxy_batch *b, const char *suffix, struct buf *out);
void proxy_batch_deinit(struct proxy_batch *b); /* Leaves it empty. */

bool proxy_serves(const struct service *row, const struct proxy_config *config);
/* Sets external_refused and ingress_refused of all services, and marks those as changed for which
 * they change. */
void proxy_assign_addresses(struct services *s, const struct proxy_config *config);
/* The same for `own` of their ports. host_ports: those of this node's pods, by proxy_port_key. */
void proxy_assign_own_ports(struct services *s, const struct proxy_config *config,
			    const struct map *host_ports);
/* If HAProxy serves the port, replaces b->cluster by those backends that see the address of a pod. */
void proxy_keep_pod_sources(const struct services *s, const struct service *row,
			    const struct service_port *port, const struct proxy_config *config,
			    struct backends *b);
/* Appends the elements of a service, none if this node does not proxy it. The caller finishes
 * the list. Returns how many of its last ports are refused because of LIMIT_SERVICE_ENTRIES. */
size_t proxy_service_elements(const struct services *s, const struct service *row,
			      const struct proxy_config *config, struct element_list *out);

/* Returns the UDP frontends in either list, with their endpoints in the second one. */
void proxy_flows_of(const struct element_list *before, const struct element_list *after,
		    struct arena *a, struct proxy_flow_list *flows);
/* Returns the frontend of the Service `kubernetes`; for any other, one without backends. */
struct proxy_flows proxy_flows_of_api(const struct service *row, struct arena *a);

#endif
