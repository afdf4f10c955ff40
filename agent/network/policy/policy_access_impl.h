/* SPDX-License-Identifier: Apache-2.0 */
/* What policy_access.c and policy_access_map.c share. */
#ifndef AGENT_NETWORK_POLICY_POLICY_ACCESS_IMPL_H
#define AGENT_NETWORK_POLICY_POLICY_ACCESS_IMPL_H

#include "agent/network/policy/policy_access.h"
#include "agent/network/policy/policy_ports.h"
#include "agent/network/policy/policy_scope.h"
#include "base/limits.h"

struct peer {
	bool is_block, in_own_namespace;
	struct selector *namespaces, *pods;
	struct cidr network, *holes; /* Sorted and disjoint. */
	size_t hole_count;
};

struct rule {
	const struct value *ports;
	struct peer *peers; /* Without those that cannot be read. */
	size_t peer_count;
	bool has_all_peers, selects_proxy;
	size_t steps; /* Of one comparison, at most. */
};

struct policy {
	struct policy_scope scope;
	size_t steps; /* Of its selector. */
	struct rule *rules[2];
	size_t rule_counts[2];
};

struct space {
	const char *name;
	const struct value *labels;
	struct policy *policies;
	size_t policy_count;
	bool isolates_all; /* For egress: whatever labels a pod has. */
	size_t steps;
	/* The last question to policy_access_is_stranger, and its answer. */
	const struct space *asked;
	bool is_stranger;
};

/* A pod, or other addresses. */
struct target {
	struct cidr network;
	const struct policy_row *pod; /* NULL: it is none. */
	struct space *space;          /* That of the pod. */
	/* The pods that claim the same address, for a moment after it has changed hands. */
	struct target *next;
};

struct policy_access {
	struct arena a;
	const struct policy_rows *rows;
	const struct services *services;
	bool is_read;          /* The members that follow are filled. */
	struct map spaces;     /* By name. */
	struct map nodes;      /* A set: their addresses. */
	struct map gateways;   /* A set: the addresses of nodes within their podCIDRs. */
	struct cidr *internal; /* The ranges of pods and Services, sorted. */
	size_t internal_count;
	struct ip sources[2]; /* A pod of this node might have these; len 0 = unknown. */
};

/* False: the namespace has used up its share. */
static inline bool spend_steps(struct space *s, size_t steps)
{
	s->steps += steps;
	return s->steps <= (size_t)LIMIT_POLICY_STEPS;
}

static inline bool is_internal(const struct policy_access *x, const struct ip *address)
{
	return cidr_list_has(x->internal, x->internal_count, address);
}

/* Reads the policies and nodes, once. The functions that follow need that. */
void policy_access_read(struct policy_access *x);
/* The pods with an address, except those with hostNetwork; NULL = none. */
const struct target *policy_access_find_pods(struct policy_access *x, const struct ip *address);
/* Creates it if necessary. */
struct space *policy_access_space(struct policy_access *x, struct bytes name);
/* Whether the ingress rules of `to` treat `from` like a namespace without labels. */
bool policy_access_is_stranger(const struct space *from, struct space *to);
/* The ports that `from` reaches: by its own rules, at the pods with one address, and at a Service. */
struct policy_ports policy_access_egress(const struct policy_access *x, struct space *from,
					 const struct target *t);
struct policy_ports policy_access_pod(const struct policy_access *x, struct space *from,
				      const struct target *first);
struct policy_ports policy_access_service(struct policy_access *x, struct space *from,
					  const struct service *service, uint8_t ip_len);

#endif
