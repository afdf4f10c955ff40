/* SPDX-License-Identifier: Apache-2.0 */
/* The addresses of nodes by their names. Pure. */
#ifndef EDGE_DNS_DNS_NODES_H
#define EDGE_DNS_DNS_NODES_H

#include "base/ip.h"
#include "base/map.h"

struct dns_node {
	struct ip addresses[2]; /* len 0 = none. */
	char name[];
};

/* Zeroed = none. */
struct dns_nodes {
	struct map by_name;
};
void dns_nodes_deinit(struct dns_nodes *n);
/* Without addresses it removes the node. Ignores a name that no node may answer for. */
void dns_nodes_set(struct dns_nodes *n, const char *name, const struct ip addresses[2]);
/* NULL = none. Accepts NULL for no nodes. */
const struct dns_node *dns_nodes_find(const struct dns_nodes *n, const char *name);

#endif
