/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of all nodes that this node's network needs. Pure; one thread. */
#ifndef AGENT_NETWORK_NODE_ROWS_H
#define AGENT_NETWORK_NODE_ROWS_H

#include "edge/services/services.h"

#define NODE_CIDRS_MAX 2
#define NODE_IPS_MAX   16
/* What rows are made of, as a client_watch names it. Heartbeats change other fields. */
#define NODE_ROW_FIELDS                                                                            \
	"metadata.labels,metadata.deletionTimestamp,spec,status.addresses,status.declaredFeatures"

struct node_row {
	struct arena arena; /* Owns all other members. */
	const char *name;
	const char *addresses[2];          /* InternalIPs of IPv4 and IPv6; "" = none. */
	const char *zone;                  /* "" = none. */
	const char *cidrs[NODE_CIDRS_MAX]; /* Its podCIDRs in canonical form. */
	size_t cidr_count;
	struct ip ips[NODE_IPS_MAX]; /* All reported addresses. */
	size_t ip_count;
	bool leaving;       /* Being deleted, or marked for deletion by the cluster autoscaler. */
	bool excluded;      /* From load balancers, by a label. */
	bool unreachable;   /* By that condition, which arrives with the taint that follows it. */
	bool knows_proxies; /* It has PROXY_POD_FEATURE. */
	bool seen;
};
struct node_rows {
	struct map rows; /* By name. */
};
/* Returns true if the row changed. */
bool node_rows_put(struct node_rows *n, const struct value *node);
bool node_rows_remove(struct node_rows *n, struct bytes name);
void node_rows_mark(struct node_rows *n);
void node_rows_sweep(struct node_rows *n);
const struct node_row *node_rows_get(const struct node_rows *n, const char *name);
void node_rows_deinit(struct node_rows *n);

#endif
