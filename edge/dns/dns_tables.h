/* SPDX-License-Identifier: Apache-2.0 */
/* What the DNS server knows: copies of the agent's tables, built from its messages. Pure. */
#ifndef EDGE_DNS_DNS_TABLES_H
#define EDGE_DNS_DNS_TABLES_H

#include "edge/dns/dns.h"
#include "edge/link/messages.h"

struct dns_client {
	char name[64 + IP_TEXT_MAX]; /* "NAMESPACE/ADDRESS" */
	size_t group_len;
	bool is_allowed;
};

struct dns_tables {
	struct dns_config config; /* For dns_answer; valid after EDGE_DNS_ZONE. */
	/* Private. */
	char *domain;
	struct services *services;
	struct services *next; /* Between EDGE_DNS_BEGIN and _END; else NULL. */
	struct dns_settings *settings;
	struct dns_nodes node_names;
	struct dns_clients {
		struct cidr *items;
		size_t count;
	} nodes;
	struct map pods; /* Address -> struct dns_client, in the arena. */
	struct arena arena;
};
void dns_tables_init(struct dns_tables *t);
void dns_tables_deinit(struct dns_tables *t);
/* Takes EDGE_DNS_ZONE up to EDGE_DNS_PODS, and EDGE_DNS_NODE_NAME. */
struct err *dns_tables_apply(struct dns_tables *t, const struct edge_message *m) MUST_CHECK;
/*
 * True for pods, nodes and local processes. For others that can route to it, the node would be an open
 * resolver (RFC 5358), and would expose the names of Services.
 */
bool dns_tables_allow(const struct dns_tables *t, const struct ip *client);
/* Clients that are no pods of this node form two groups: those that are allowed, and the others. */
void dns_tables_identify(const struct dns_tables *t, const struct ip *ip, struct dns_client *ret);

#endif
