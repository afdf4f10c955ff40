/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the table of policies that make HAProxy a pod, for one IP family. Pure. */
#ifndef AGENT_NETWORK_POLICY_POLICY_PROXY_H
#define AGENT_NETWORK_POLICY_POLICY_PROXY_H

#include "agent/network/policy/policy_rows.h"

#define POLICY_TABLE "tripod_policy"
/* Names in the table. The caller writes both maps, which lead from a pod's address to its chain. */
#define POLICY_TO_POD   "to_pod"
#define POLICY_FROM_POD "from_pod"
#define POLICY_PROXIES  "proxies"  /* The set of their addresses. */
#define POLICY_TUNNELS  "tunnels"  /* That of their nodes' tunnels, with site.has_tunnel. */
#define POLICY_TO_PROXY "to_proxy" /* A chain that accepts packets to the ports of a proxy. */

/* That of one node. */
struct policy_proxy {
	struct ip address;
	struct ip node; /* The InternalIP; len 0 = none. */
	struct cidr pods;
	bool is_own;
	bool knows_proxies; /* The node has PROXY_POD_FEATURE. */
};
struct policy_proxies {
	const struct policy_rows *rows;
	bool v6;
	struct policy_proxy *items; /* Sorted by address. */
	size_t count;
	const struct policy_proxy *own; /* NULL: this node has no podCIDR of the family. */
};
struct policy_proxies policy_proxies_list(struct arena *a, const struct policy_rows *r, bool v6);
/* Whether HAProxy runs on this node. */
bool policy_proxy_runs(const struct policy_rows *r);
/* peers: `from` or `to` of a rule in a policy of this namespace. */
bool policy_proxy_is_selected(const struct policy_rows *r, const char *ns,
			      const struct value *peers);

/* These append declarations. The first has those that rules of policies refer to. */
void policy_proxies_write_peers(const struct policy_proxies *p, bool ingress, bool egress,
				struct buf *out);
void policy_proxies_write_source(const struct policy_proxies *p, struct buf *out);
/* ingress, egress: POLICY_TO_POD and POLICY_FROM_POD exist. */
void policy_proxies_write_hooks(const struct policy_proxies *p, bool ingress, bool egress,
				struct buf *out);

/* Appends commands that write only the translation of the source, whether or not the table exists. */
void policy_proxy_write_source_alone(const struct policy_rows *r, bool v6, struct buf *out);

#endif
