/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads from Nodes which of them serve Ingress. Agents mark their nodes with labels. */
#include "ctrl/load_balancer/ingress_nodes.h"

#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "api/machinery/tripod/proxy_health.h"
#include "base/ip.h"

/* The search in the stored text spares decoding every node for every Ingress. */
static bool has_lost_proxy(const struct cache_row *node)
{
	scoped_arena a = { 0 };

	return memmem(node->object.data, node->object.len, PROXY_HEALTH_NOTE,
		      strlen(PROXY_HEALTH_NOTE)) != NULL &&
	       proxy_health_is_down(proxy_health_read(&a, cache_read(&a, node)));
}

bool ingress_node_serves(const struct cache_row *node)
{
	return node != NULL && node->ready && !node->deleting &&
	       bytes_eq_str(cache_label(node, INGRESS_NODE_LABEL), "true") && !has_lost_proxy(node);
}

/* A cloud gives an external address to machines whose ports it may not expose. */
bool ingress_node_is_external(const struct value *node)
{
	VALUE_FOR(item, value_path(node, "status.addresses")) {
		if (value_is(value_get(item, "type"), "ExternalIP") &&
		    value_empty(value_path(node, "spec.providerID")))
			return true;
	}
	return false;
}

size_t ingress_node_read_addresses(struct arena *a, const struct cache_row *node,
				   struct bytes ret[2])
{
	const struct value *object = cache_read(a, node);
	const char *type = ingress_node_is_external(object) ? "ExternalIP" : "InternalIP";
	bool has[2] = { false };
	size_t n = 0;

	VALUE_FOR(item, value_path(object, "status.addresses")) {
		const char *text;
		struct ip ip;

		/* A node may write any text, with which the API would refuse the status of every Ingress. */
		if (!value_is(value_get(item, "type"), type) ||
		    !ip_parse_sloppy(value_get_bytes(item, "address"), &ip) || has[ip_is_v6(&ip)])
			continue;
		has[ip_is_v6(&ip)] = true;
		text = arena_ip_text(a, &ip);
		ret[n++] = BYTES_STR(text);
	}
	return n;
}

size_t ingress_nodes_choose(struct reconcile *rc, bool (*test)(const struct cache_row *node),
			    size_t max, const struct cache_row ***ret)
{
	const struct cache_kind *nodes = reconcile_kind(rc, KIND_NODE);
	const struct cache_row **first =
		arena_alloc(rc->arena, max * sizeof(const struct cache_row *));
	struct cache_cursor at;
	size_t n = 0;

	for (const struct cache_row *r = cache_first(nodes, &at); r != NULL; r = cache_next(&at)) {
		size_t i;

		if (!test(r))
			continue;
		for (i = n; i > 0 && strcmp(r->name, first[i - 1]->name) < 0; i--)
			if (i < max)
				first[i] = first[i - 1];
		if (i < max)
			first[i] = r;
		n = min(n + 1, max);
	}
	*ret = first;
	return n;
}

static bool same_addresses(const struct cache_row *x, const struct cache_row *y)
{
	struct bytes of_x[2], of_y[2];
	scoped_arena a = { 0 };
	size_t n;

	n = ingress_node_read_addresses(&a, x, of_x);
	if (ingress_node_read_addresses(&a, y, of_y) != n)
		return false;
	for (size_t i = 0; i < n; i++) {
		if (!bytes_eq(of_x[i], of_y[i]))
			return false;
	}
	return true;
}

bool ingress_nodes_differ(const struct cache_row *old, const struct cache_row *row)
{
	if (!ingress_node_serves(old) || !ingress_node_serves(row))
		return ingress_node_serves(old) || ingress_node_serves(row);
	return !same_addresses(old, row) ||
	       !bytes_eq(cache_label(old, INGRESS_PORTS_LABEL),
			 cache_label(row, INGRESS_PORTS_LABEL)) ||
	       cache_has_label(old, LOAD_BALANCER_EXCLUDED, NULL) !=
		       cache_has_label(row, LOAD_BALANCER_EXCLUDED, NULL);
}

bool ingress_is_served(struct reconcile *rc, const struct value *ingress)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_INGRESS_CLASS), "",
						arena_text(rc->arena, ingress_class_name(ingress)));

	return ingress_class_is_ours(ingress_class_name(ingress),
				     row == NULL ? NULL : cache_read(rc->arena, row));
}
