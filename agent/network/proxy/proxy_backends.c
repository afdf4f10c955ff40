/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: selects the endpoints of a service port that receive traffic on this node.
 *
 * The rules are those of kube-proxy (KEP-1669 ProxyTerminatingEndpoints, KEP-2433 and KEP-4444
 * topology hints): ready endpoints or, if there are none, terminating ones that still serve, so
 * that a rolling restart of the last pod loses no traffic. Policy Local applies the same to
 * endpoints on this node. Hints are used only if every ready endpoint has them and at least one
 * matches this node or zone; otherwise some endpoint would get no traffic, or this node would have
 * no endpoint.
 *
 * Endpoints that this node does not reach are left out, unless no other one remains: the node may be
 * wrong, and a refusal is no better than a timeout. A hint gives way before that.
 */
#include <stdio.h>

#include "agent/network/proxy/proxy_impl.h"

enum hints { HINTS_NONE, HINTS_NODE, HINTS_ZONE };

static bool is_usable(const struct endpoint *e, bool ready)
{
	return ready ? e->ready : !e->ready && e->serving && e->terminating;
}

static bool has_zone_hint(const struct services *s, const struct endpoint *e)
{
	char word[256];

	if (s->zone == NULL)
		return false;
	snprintf(word, sizeof(word), ",%s,", s->zone);
	return strstr(e->zones, word) != NULL;
}

/* Finds the port of a slice for a service port by name; NULL = none. Slices of headless
 * services, which a label excludes from proxies, are found too, since Ingress uses them. */
static const struct slice_port *find_slice_port(const struct slice *slice,
						const struct service_port *port)
{
	const struct slice_port *p = services_find_port(slice, port->name);

	if (p == NULL || p->protocol != port->protocol || p->port == 0)
		return NULL;
	return slice->other_proxy && !slice->service->spec->headless ? NULL : p;
}

static enum hints choose_hints(const struct services *s, const struct service *row,
			       const struct service_port *port, uint8_t ip_len)
{
	bool all_nodes = true, all_zones = true, any_node = false, any_zone = false;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		if (slice->ip_len != ip_len || find_slice_port(slice, port) == NULL)
			continue;
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (!e->ready)
				continue;
			all_nodes &= e->hints_nodes;
			all_zones &= e->zones[0] != '\0';
			any_node |= e->hint_node;
			any_zone |= has_zone_hint(s, e);
		}
	}
	if (all_nodes && any_node)
		return HINTS_NODE;
	return all_zones && any_zone ? HINTS_ZONE : HINTS_NONE;
}

static int backend_cmp(const void *a, const void *b)
{
	const struct backend *x = a, *y = b;
	int c = ip_cmp(&x->address, &y->address);

	return c != 0 ? c : (int)x->port - (int)y->port;
}

/* Sorts and removes duplicates: an endpoint may temporarily be in two slices. */
static size_t sort_unique(struct backend *list, size_t count)
{
	size_t n = 0;

	qsort(list, count, sizeof(*list), backend_cmp);
	for (size_t i = 0; i < count; i++)
		if (n == 0 || backend_cmp(&list[n - 1], &list[i]) != 0)
			list[n++] = list[i];
	return n;
}

/* `list` must be as long as the sum of the weights, which services_count_endpoints includes. */
static size_t repeat_by_weight(struct backend *list, size_t count)
{
	size_t total = 0;

	for (size_t i = 0; i < count; i++)
		total += list[i].weight;
	for (size_t to = total; to > count;) {
		const struct backend b = list[--count];

		for (unsigned i = 0; i < b.weight; i++)
			list[--to] = b;
	}
	return total;
}

struct choice {
	bool ready, local_only, with_avoided;
	enum hints hints;
};

static size_t choose_endpoints(const struct services *s, const struct service *row,
			       const struct service_port *port, uint8_t ip_len, struct choice c,
			       struct backend *out)
{
	const bool weighted = port->protocol == PROTOCOL_UDP && row->spec->affinity_s == 0;
	size_t n = 0;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);
		const struct slice_port *p = find_slice_port(slice, port);

		if (slice->ip_len != ip_len || p == NULL)
			continue;
		for (size_t i = 0; i < slice->endpoint_count; i++) {
			const struct endpoint *e = &slice->endpoints[i];

			if (!is_usable(e, c.ready) || (c.local_only && !e->local) ||
			    (e->avoided && !c.with_avoided) ||
			    (c.hints == HINTS_NODE && !e->hint_node) ||
			    (c.hints == HINTS_ZONE && !has_zone_hint(s, e)))
				continue;
			out[n++] = (struct backend){ .address = e->address,
						     .port = p->port,
						     .local = e->local,
						     .node = e->node,
						     .weight = weighted ? slice->udp_weight : 1 };
		}
	}
	return repeat_by_weight(out, sort_unique(out, n));
}

/* Takes the first choice that has endpoints. */
static size_t choose_first(const struct services *s, const struct service *row,
			   const struct service_port *port, uint8_t ip_len,
			   const struct choice *choices, size_t choice_count, struct backend *out)
{
	size_t count = 0;

	for (size_t i = 0; i < choice_count && count == 0; i++)
		count = choose_endpoints(s, row, port, ip_len, choices[i], out);
	return count;
}

void proxy_backends(const struct services *s, const struct service *row,
		    const struct service_port *port, uint8_t ip_len, struct arena *a,
		    struct backends *ret)
{
	const enum hints hints = choose_hints(s, row, port, ip_len);
	const struct choice cluster[] = {
		{ .ready = true, .hints = hints },
		{ .ready = true },
		{ .ready = false },
		{ .ready = true, .with_avoided = true, .hints = hints },
		{ .ready = false, .with_avoided = true },
	};
	const struct choice local[] = {
		{ .ready = true, .local_only = true },
		{ .ready = false, .local_only = true },
	};
	const size_t max = services_count_endpoints(row, ip_len);

	*ret = (struct backends){ .cluster = arena_alloc(a, max * sizeof(struct backend)),
				  .local = arena_alloc(a, max * sizeof(struct backend)) };
	ret->cluster_count =
		choose_first(s, row, port, ip_len, cluster, ARRAY_SIZE(cluster), ret->cluster);
	ret->local_count = choose_first(s, row, port, ip_len, local, ARRAY_SIZE(local), ret->local);
}
