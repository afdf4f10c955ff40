/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compact rows of NetworkPolicies, labels of namespaces, and pods with their addresses, and the
 * rules derived from them for this node's pods. Pure; one thread.
 */
#ifndef AGENT_NETWORK_POLICY_POLICY_ROWS_H
#define AGENT_NETWORK_POLICY_POLICY_ROWS_H

#include "agent/network/node_rows.h"

enum policy_kind { POLICY_POLICIES, POLICY_NAMESPACES, POLICY_PODS, POLICY_KINDS };

/* An entry of policy_rows.by_address. */
struct policy_address {
	struct ip ip;    /* len 0: there is none. */
	bool is_of_node; /* The pod has hostNetwork. */
	const struct policy_row *pod;
	struct policy_address *next; /* Of another pod. */
};

struct policy_row {
	struct arena arena; /* Owns all other members. */
	const char *key;    /* "ns/name", or the name of a namespace. */
	const char *ns;
	const char *uid; /* Of a policy. */
	bool reported;   /* The policy is cut, which has been reported. */
	/* The spec of a policy, null if it cannot be decoded; of others { labels, named ports, uid, hostIPs }. */
	struct value v;
	/* Of IPv4 and IPv6; "" = none, or shared with the node. */
	char ips[2][IP_TEXT_MAX];
	struct policy_address addresses[2];
	bool local;        /* Connected on this node; the addresses come from the network. */
	bool listed, seen; /* The API object exists. */
};

/* What rules need to know beside the rows. Pointers are borrowed. */
struct policy_site {
	const struct node_rows *nodes; /* NULL = not known yet. */
	const char *node;              /* The name of this one. */
	struct cidr services[2];       /* The ranges of cluster IPs, IPv4 first; len 0 = none. */
	bool has_tunnel;     /* Services may lead to a proxy by the first address of its podCIDR. */
	unsigned proxy_user; /* That of HAProxy. */
};

struct policy_rows {
	struct policy_site site;
	struct map rows[POLICY_KINDS];
	struct map by_address;     /* ip_bytes -> the first struct policy_address. */
	uint16_t ingress_ports[2]; /* At which HAProxy listens, for HTTP and HTTPS; 0 = none. */
	bool has_gateways;
};

/* What rows are made of, as a client_watch names it; NULL: everything. */
extern const char *const policy_row_fields[POLICY_KINDS];
/* Returns true if a field changed that rules depend on. */
bool policy_rows_put(struct policy_rows *r, enum policy_kind kind, const struct value *object);
void policy_rows_put_undecodable(struct policy_rows *r, const char *ns, const char *policy);
bool policy_rows_remove(struct policy_rows *r, enum policy_kind kind, struct bytes key);
/* Called at the begin and end of a list: sweep removes rows that were not put since mark. Mark
 * and sweep without a put remove all rows when a watch ends. */
void policy_rows_mark(struct policy_rows *r, enum policy_kind kind);
bool policy_rows_sweep(struct policy_rows *r, enum policy_kind kind);
/* Reports that a pod of this node is connected, or with count 0 that it no longer is. `pod` may
 * be NULL. */
void policy_rows_set_local(struct policy_rows *r, const char *ns, const char *name, const char *uid,
			   const struct value *pod, const struct ip *ips, size_t count);
/* NULL: the namespace has none, or does not exist. */
const struct value *policy_rows_namespace_labels(const struct policy_rows *r, const char *name);
void policy_rows_deinit(struct policy_rows *r);

/* ---- policy_rules.c ---- */
/* Appends the commands that replace the table of policies of an IP family, whatever its previous
 * content. Equal rows produce equal text. Adds the rows of policies that exceed a limit or cannot be
 * read completely to `cut`, unless that is NULL. */
void policy_rules(const struct policy_rows *r, bool v6, struct buf *out, struct map *cut);

#endif
