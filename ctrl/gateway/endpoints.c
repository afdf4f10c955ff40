/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the EndpointSlices of a Gateway's Service.
 *
 * Ports of TCP lead to HAProxy on the nodes. HAProxy does not forward UDP, so these ports get copies of the slices
 * of their route's backends, and the service proxy forwards the datagrams.
 * [fields: unchecked]
 */
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/proxy_health.h"
#include "base/ip.h"
#include "base/limits.h"
#include "ctrl/gateway/gateway.h"
#include "ctrl/load_balancer/node_addresses.h"

#define SERVICE_LABEL "kubernetes.io/service-name"
#define SHARES_MIN    100
#define POD_SHARES    10   /* On average, so that rounding changes a weight little. */
#define SLICE_COST    2048 /* For gateway_spend. */

struct slice {
	const char *service, *suffix, *family;
	struct value ports, endpoints;
	int64_t weight; /* 0 = none. */
};

static void plan_slice(struct gateway_run *r, const struct gateway *g, const struct slice *s)
{
	struct arena *a = r->a;
	const char *name = arena_printf(a, "gateway-%s-%s", g->own.row->uid, s->suffix);
	const struct cache_row *stored = gateway_find(r, KIND_ENDPOINT_SLICE, g->own.row->ns, name);
	struct value slice = gateway_begin_object(r, g, stored, name);

	if (value_count(&s->ports) == 0 || value_count(&s->endpoints) == 0)
		return;
	value_set_str(a, metadata_labels(&slice), SERVICE_LABEL, s->service);
	value_set_str(a, metadata_labels(&slice), "endpointslice.kubernetes.io/managed-by",
		      "gateway-controller.tripod.io");
	if (s->weight != 0)
		value_set_str(a, metadata_annotations(&slice), GATEWAY_SLICE_WEIGHT,
			      arena_printf(a, "%d", (int)s->weight));
	value_set_str(a, &slice, "addressType", s->family);
	value_set(a, &slice, "ports", s->ports);
	value_set(a, &slice, "endpoints", s->endpoints);
	gateway_plan_object(r, g, KIND_ENDPOINT_SLICE, stored, &slice);
}

/* ---- nodes ---- */

bool gateway_node_serves(const struct cache_row *node)
{
	return node != NULL && node->ready && !node->deleting &&
	       bytes_eq_str(cache_label(node, GATEWAY_NODE_LABEL), "true");
}

void gateway_list_nodes(struct gateway_run *r, struct value ret[2])
{
	const enum controller_kind kind = KIND_NODE;
	const struct cache_row **rows;
	size_t count = gateway_list(r, &kind, 1, &rows), taken = 0;

	ret[0] = ret[1] = value_list();
	for (size_t i = 0; i < count; i++)
		if (gateway_node_serves(rows[i]) && taken++ < (size_t)LIMIT_GATEWAY_NODES)
			node_addresses_add_endpoints(r->a, gateway_read(r, rows[i]), ret);
}

static bool has_all_ports(struct gateway_run *r, const struct gateway *g,
			  const struct value *endpoint)
{
	scoped_arena a = { 0 };
	const struct cache_row *node = cache_get(reconcile_kind(r->rc, KIND_NODE), "",
						 value_get_cstr(&a, endpoint, "nodeName"));
	const char *health = proxy_health_read(&a, gateway_read(r, node));

	for (size_t i = 0; i < g->port_count; i++)
		if (!g->ports[i]->udp && !proxy_health_has_port(health, g->ports[i]->proxy_port))
			return false;
	return true;
}

/* If no node has all ports, all nodes stay: some of the ports may work. */
static struct value choose_nodes(struct gateway_run *r, struct gateway *g,
				 const struct value *nodes)
{
	struct value healthy = value_list();

	VALUE_FOR(endpoint, nodes)
		if (has_all_ports(r, g, endpoint))
			value_append(r->a, &healthy, *endpoint);
	if (value_count(&healthy) > 0 || value_count(nodes) == 0)
		return healthy;
	fault_note(&g->programmed, "NoResources",
		   "no node serves all its ports; see their condition SetupIncomplete");
	return *nodes;
}

/* ---- UDP ---- */

struct udp_backend {
	struct value slices;
	const struct value *port; /* Of the Service. */
	int64_t weight;
	int64_t ready[2]; /* Endpoints of IPv4 and IPv6. */
};

static bool is_v6(const struct value *slice)
{
	return value_is(value_get(slice, "addressType"), "IPv6");
}

static struct udp_backend read_backend(struct gateway_run *r, const struct value *record)
{
	const char *ns = value_get_cstr(r->a, record, "namespace"),
		   *name = value_get_cstr(r->a, record, "name");
	const struct selector_key key =
		selector_label_key(BYTES_STR(SERVICE_LABEL), BYTES_STR(name));
	struct udp_backend b = { .slices = value_list(),
				 .weight = value_integer(value_get(record, "weight")) };
	struct cache_cursor at;

	b.port = gateway_service_port(gateway_read(r, gateway_find(r, KIND_SERVICE, ns, name)),
				      value_integer(value_get(record, "port")), true);
	gateway_use(r, KIND_ENDPOINT_SLICE, ns, name);
	for (const struct cache_row *row = cache_with_values(
		     reconcile_kind(r->rc, KIND_ENDPOINT_SLICE), ns, &key, 1, &at);
	     row != NULL; row = cache_next(&at)) {
		/* Copies of copies would multiply without end if a Gateway were its own backend. */
		bool usable = b.port != NULL &&
			      bytes_eq_str(cache_label(row, SERVICE_LABEL), name) &&
			      !cache_has_label(row, GATEWAY_MANAGED_LABEL, NULL);
		const struct value *slice =
			usable && gateway_spend(r, GATEWAY_COPY_COST * row->object.len + SLICE_COST)
				? gateway_read(r, row)
				: NULL;

		if (slice != NULL)
			value_append(r->a, &b.slices, *slice);
		VALUE_FOR(endpoint, value_get(slice, "endpoints")) {
			const struct value *ready = value_path(endpoint, "conditions.ready");

			b.ready[is_v6(slice)] += ready == NULL || value_true(ready);
		}
	}
	return b;
}

static struct slice copy_slice(struct arena *a, const struct listener_port *port,
			       const struct udp_backend *b, const struct value *source)
{
	struct slice s = { .family = value_get_cstr(a, source, "addressType"),
			   .ports = value_list(),
			   .endpoints = value_list() };

	VALUE_FOR(item, value_get(source, "ports"))
		if (value_same_text(item, b->port, "name") && !value_empty(value_get(item, "port")))
			value_append(a, &s.ports,
				     gateway_describe_port(a, port,
							   value_integer(value_get(item, "port"))));
	VALUE_FOR(item, value_get(source, "endpoints")) {
		struct value *endpoint = value_append(a, &s.endpoints, value_object());

		value_take(a, endpoint, item, "addresses");
		value_take(a, endpoint, item, "conditions");
		value_take(a, endpoint, item, "nodeName");
	}
	return s;
}

static void plan_udp(struct gateway_run *r, const struct gateway *g, const char *service,
		     const struct listener_port *port)
{
	const struct value *records =
		value_get(value_at(value_get(&port->udp_route, "rules"), 0), "backends");
	size_t count = value_count(records);
	struct udp_backend *backends = arena_alloc(r->a, count * sizeof(*backends));
	char *route = value_get_cstr(r->a, &port->udp_route, "name");
	int64_t total = 0, shares = 0;

	r->budget = gateway_need_budget(r, strsep(&route, "/"));
	for (size_t i = 0; i < count; i++) {
		backends[i] = read_backend(r, value_at(records, i));
		total += backends[i].weight;
		shares += POD_SHARES * max(backends[i].ready[0], backends[i].ready[1]);
	}
	if (count > 0 && gateway_check_budget(r) != NULL)
		gateway_warn(r, g->own.row, KIND_GATEWAY,
			     (struct fault){ "NotServed",
					     "a UDPRoute lacks endpoints, since the routes "
					     "of its namespace are too costly" });
	r->budget = NULL;
	shares = count == 1 ? 1 : min(max(shares, SHARES_MIN), GATEWAY_SLICE_SHARES_MAX);
	for (size_t i = 0; i < count; i++) {
		VALUE_FOR(source, &backends[i].slices) {
			int64_t divisor = max(total * backends[i].ready[is_v6(source)], total);
			struct slice s = copy_slice(r->a, port, &backends[i], source);

			s.service = service;
			s.suffix = arena_printf(r->a, "%d-%zu-%s", (int)port->number, i,
						metadata_uid(r->a, source));
			s.weight = max((shares * backends[i].weight + divisor / 2) / divisor, 1);
			plan_slice(r, g, &s);
		}
	}
}

void gateway_plan_endpoints(struct gateway_run *r, struct gateway *g, const char *service,
			    const struct value nodes[2])
{
	struct value ports = value_list();

	for (size_t i = 0; i < g->port_count; i++) {
		if (g->ports[i]->udp)
			plan_udp(r, g, service, g->ports[i]);
		else
			value_append(
				r->a, &ports,
				gateway_describe_port(r->a, g->ports[i], g->ports[i]->proxy_port));
	}
	plan_slice(r, g,
		   &(struct slice){ service, "ipv4", "IPv4", ports, choose_nodes(r, g, &nodes[0]),
				    0 });
	plan_slice(r, g,
		   &(struct slice){ service, "ipv6", "IPv6", ports, choose_nodes(r, g, &nodes[1]),
				    0 });
}
