/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ranks this node for each address of a load balancer.
 *
 *   endpoints of the Service      externalTrafficPolicy Cluster   Local
 *   on this node                  preferred                       preferred
 *   on other nodes only           possible                        not
 *   none                          not                             not
 *
 * The TCP ports of a Gateway are always Local (proxy_elements.c). So while any node runs its proxy, only
 * those endpoints count.
 *
 * Services that share an address have the same endpoints or the policy Cluster
 * (ctrl/load_balancer/load_balancer_pools.c), so the best rank of any of them applies.
 */
#include "agent/network/balancer/balancer_addresses.h"

/* As in proxy_backends.c, terminating endpoints serve while there are no others. */
static bool is_serving(const struct endpoint *e)
{
	return e->ready || (e->serving && e->terminating);
}

static bool is_of_proxies(const struct slice *slice)
{
	return slice->service->spec->of_gateway && slice->port_count > 0 &&
	       slice->ports[0].protocol == PROTOCOL_TCP;
}

static bool has_proxies(const struct service *row, uint8_t ip_len)
{
	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		if (slice->ip_len == ip_len && is_of_proxies(slice))
			return true;
	}
	return false;
}

static enum election_rank rank_service(const struct service *row, uint8_t ip_len)
{
	const bool needs_proxy = has_proxies(row, ip_len);
	enum election_rank rank = ELECTION_NOT;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		if (slice->ip_len != ip_len || slice->other_proxy ||
		    (needs_proxy && !is_of_proxies(slice)))
			continue;
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (is_serving(e) && e->local)
				return ELECTION_PREFERRED;
			if (is_serving(e) && !row->spec->external_local && !needs_proxy)
				rank = max(rank,
					   e->avoided ? ELECTION_LAST_RESORT : ELECTION_POSSIBLE);
		}
	}
	return rank;
}

static bool is_reserved(const struct balancer_node *node, const struct ip *ip)
{
	for (size_t i = 0; i < node->reserved_count; i++)
		if (cidr_has(&node->reserved[i], ip))
			return true;
	return false;
}

static bool is_announced(const struct service *row)
{
	return row->present && row->spec->announced && !row->spec->other_proxy;
}

static int compare_address(const void *x, const void *y)
{
	const struct election_address *a = x, *b = y;
	int c = ip_cmp(&a->ip, &b->ip);

	return c != 0 ? c : (int)b->rank - (int)a->rank;
}

size_t balancer_addresses(const struct services *s, const struct balancer_node *node,
			  struct arena *a, struct election_address **ret)
{
	size_t max = 0, count = 0, unique = 0;

	MAP_FOR(const struct service, row, &s->services)
		max += is_announced(row) ? row->spec->ingress_ip_count : 0;
	*ret = arena_zalloc(a, max * sizeof(**ret));
	if (max == 0)
		return 0;
	MAP_FOR(const struct service, row, &s->services) {
		for (size_t i = 0; is_announced(row) && i < row->spec->ingress_ip_count; i++) {
			const struct ip *ip = &row->spec->ingress_ips[i];

			if (is_reserved(node, ip))
				continue;
			(*ret)[count].ip = *ip;
			(*ret)[count++].rank =
				node->excluded ? ELECTION_NOT : rank_service(row, ip->len);
		}
	}
	qsort(*ret, count, sizeof(**ret), compare_address);
	for (size_t i = 0; i < count; i++)
		if (unique == 0 || ip_cmp(&(*ret)[unique - 1].ip, &(*ret)[i].ip) != 0)
			(*ret)[unique++] = (*ret)[i];
	for (size_t i = 0; i < unique && node->lacks_master; i++)
		if ((*ret)[i].rank != ELECTION_NOT)
			(*ret)[i].rank = ELECTION_LAST_RESORT;
	return unique;
}

/* In the order of addresses, which begins after `own` and wraps around. */
static bool comes_before(const struct ip *x, const struct ip *y, const struct ip *own)
{
	const bool x_wraps = ip_cmp(x, own) < 0, y_wraps = ip_cmp(y, own) < 0;

	return x_wraps != y_wraps ? y_wraps : ip_cmp(x, y) < 0;
}

void balancer_offer_neighbour(struct link_neighbours *n, const struct ip *own, struct ip other)
{
	for (size_t i = 0; i < LINK_NODES_MAX && other.len != 0 && !ip_eq(&other, own); i++) {
		const struct ip earlier = n->nodes[i];

		if (earlier.len == 0 || comes_before(&other, &earlier, own)) {
			n->nodes[i] = other;
			other = earlier;
		}
	}
}
