/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which address of the LoadBalancerPools a Service gets. Pure.
 *
 * Addresses that Services have already are added with pools_take, then pools_choose finds addresses
 * for the others. Services share an address when their ports differ and they permit it (see
 * pools_refuse). Everything is in the arena.
 */
#ifndef CTRL_LOAD_BALANCER_LOAD_BALANCER_POOLS_H
#define CTRL_LOAD_BALANCER_LOAD_BALANCER_POOLS_H

#include "api/machinery/address_range.h"
#include "api/machinery/value.h"
#include "base/map.h"

/* What a Service of type LoadBalancer requests. */
struct balancer {
	const struct value *service;
	struct bytes ns;
	struct ip *requested; /* Addresses; empty: any. */
	size_t requested_count;
	/* The request replaces no address. Earlier releases ignored Cilium's annotation and assigned any
	 * address, which an upgrade must not take away. */
	bool keeps_addresses;
	/* For Ingresses, which get an address unasked: people request the first ones of a range. */
	bool prefers_last;
	struct bytes pool;        /* Name of the pool; empty: any. */
	struct bytes sharing;     /* Services with the same key may share an address. */
	struct value shares_with; /* Its members are the namespaces of those, or "*". */
};
/* Whether an encoded Service has the type LoadBalancer. */
bool balancer_has_type(struct bytes service);
/* Reads loadBalancerIP and the annotations of MetalLB, kube-vip and Cilium. Returns false, with the text in
 * *ret_invalid, if a requested address is none. */
bool balancer_read(struct arena *a, const struct value *service, struct balancer *ret,
		   const char **ret_invalid);

struct pools;
struct pools *pools_new(struct arena *a);
void pools_free(struct pools *p); /* Call it before the arena ends. */
/* Adds a LoadBalancerPool. */
void pools_add(struct pools *p, const struct value *pool);
size_t pools_count(const struct pools *p);
/* The address belongs to something else, such as a node. pools_refuse returns `why`. */
void pools_reserve(struct pools *p, const struct ip *ip, const char *why);
/* Returns NULL if the Service may have the address, otherwise the reason. */
const char *pools_refuse(const struct pools *p, const struct balancer *b, const struct ip *ip);
void pools_take(struct pools *p, const struct balancer *b, const struct ip *ip);
/* Finds an address of a family for a Service that requests none. */
bool pools_choose(struct pools *p, const struct balancer *b, bool v6, struct ip *ret);
/* Why pools_choose found none. */
const char *pools_explain(const struct pools *p, const struct balancer *b);

/* Whether a pool with nodeAddresses accepts the Service. */
bool pools_offer_nodes(const struct pools *p, const struct balancer *b);
/* Whether such a pool comes first for a Service that requests no address. A full pool of free addresses
 * still comes before it, since the addresses of nodes may be public. */
bool pools_prefer_nodes(const struct pools *p, const struct balancer *b);
/* Whether such a pool lets the Service have this port. */
bool pools_permit_port(const struct pools *p, const struct balancer *b, int64_t port);

#endif
