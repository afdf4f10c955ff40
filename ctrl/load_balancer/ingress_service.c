/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the Service of type LoadBalancer that gives all Ingresses an address of a LoadBalancerPool. As with a Gateway,
 * its endpoints are the proxies of the nodes. There is one key.
 *
 * It exists while there is an Ingress, and a pool has an address for it. It never waits for one, or it would take the
 * address of the next Service that is deleted and created again. Fields that are not set here are left to users.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/limits.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/load_balancer/ingress_nodes.h"
#include "ctrl/load_balancer/load_balancer_pools.h"
#include "ctrl/load_balancer/node_addresses.h"

#define SERVICE_LABEL "kubernetes.io/service-name"

/* Of HTTP and HTTPS. */
static const char *const port_names[2] = { "http", "https" };
static const uint16_t service_ports[2] = { LOAD_BALANCER_HTTP_PORT, LOAD_BALANCER_HTTPS_PORT };

struct proxies {
	uint16_t ports[2];         /* On the nodes; 0 = none. */
	struct value endpoints[2]; /* Lists, of IPv4 and IPv6. */
	bool has_external_address;
};

/* ---- nodes ---- */

static bool read_ports(const struct cache_row *node, uint16_t ret[2])
{
	scoped_free char *text = mem_text(cache_label(node, INGRESS_PORTS_LABEL));
	char *end;
	const unsigned long http = strtoul(text, &end, 10),
			    https = *end == '-' ? strtoul(end + 1, &end, 10) : 0;

	ret[0] = (uint16_t)http;
	ret[1] = (uint16_t)https;
	return *end == '\0' && max(http, https) > 0 && max(http, https) <= UINT16_MAX;
}

static bool is_proxy(const struct cache_row *node)
{
	uint16_t ports[2];

	return ingress_node_serves(node) && read_ports(node, ports) &&
	       !cache_has_label(node, LOAD_BALANCER_EXCLUDED, NULL);
}

/* All endpoints of a slice have the same ports, so those of the first node count. */
static struct proxies find_proxies(struct reconcile *rc)
{
	struct proxies p = { .endpoints = { value_list(), value_list() } };
	const struct cache_row **nodes;
	const size_t count =
		ingress_nodes_choose(rc, is_proxy, (size_t)LIMIT_GATEWAY_NODES, &nodes);

	if (count > 0)
		read_ports(nodes[0], p.ports);
	for (size_t i = 0; i < count; i++) {
		const struct value *node = cache_read(rc->arena, nodes[i]);
		uint16_t ports[2];

		p.has_external_address |= ingress_node_is_external(node);
		if (read_ports(nodes[i], ports) && memcmp(ports, p.ports, sizeof(ports)) == 0)
			node_addresses_add_endpoints(rc->arena, node, p.endpoints);
	}
	return p;
}

/* ---- objects ---- */

static struct value begin_object(struct arena *a, const struct value *stored, const char *name)
{
	struct value object = value_copy(a, stored),
		     *meta = value_need_object(a, &object, "metadata");

	value_set_str(a, meta, "namespace", INGRESS_SERVICE_NAMESPACE);
	value_set_str(a, meta, "name", name);
	value_set_str(a, value_need_object(a, meta, "labels"), INGRESS_SERVICE_LABEL, "true");
	return object;
}

static void plan_object(struct reconcile *rc, enum controller_kind kind, const struct value *stored,
			struct value object)
{
	struct value *kept = ARENA_NEW(rc->arena, struct value);

	*kept = object;
	if (stored == NULL || !value_equal(rc->arena, stored, kept))
		(stored == NULL ? plan_create : plan_update)(rc->plan, kind_resource(kind),
							     kind_message(kind), kept);
}

static struct value describe_ports(struct arena *a, const struct proxies *p, bool of_service)
{
	struct value list = value_list();

	for (size_t i = 0; i < 2; i++) {
		struct value *port;

		if (p->ports[i] == 0)
			continue;
		port = value_append(a, &list, value_object());
		value_set_str(a, port, "name", port_names[i]);
		value_set_str(a, port, "protocol", "TCP");
		value_set(a, port, "port", value_int(of_service ? service_ports[i] : p->ports[i]));
		if (of_service)
			value_set(a, port, "targetPort", value_int(p->ports[i]));
	}
	return list;
}

/* The policy Local keeps the addresses of clients. */
static struct value describe_service(struct arena *a, const struct value *stored,
				     const struct proxies *p)
{
	struct value service = begin_object(a, stored, INGRESS_SERVICE_NAME),
		     *spec = value_need_object(a, &service, "spec"),
		     ports = describe_ports(a, p, true);

	if (value_count(&ports) > 0)
		value_set(a, spec, "ports", ports);
	value_set_str(a, spec, "type", "LoadBalancer");
	value_set_str(a, spec, "loadBalancerClass", LOAD_BALANCER_CLASS);
	value_set_str(a, spec, "externalTrafficPolicy", "Local");
	value_set(a, spec, "allocateLoadBalancerNodePorts", value_bool(false));
	if (stored == NULL)
		value_set_str(a, spec, "ipFamilyPolicy", "PreferDualStack");
	return service;
}

static void plan_slice(struct reconcile *rc, const struct cache_row *service,
		       const struct proxies *p, bool v6)
{
	struct arena *a = rc->arena;
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_ENDPOINT_SLICE),
						INGRESS_SERVICE_NAMESPACE, INGRESS_SLICE_NAME(v6));
	const struct value *stored = row == NULL ? NULL : cache_read(a, row);
	struct value slice = begin_object(a, stored, INGRESS_SLICE_NAME(v6)),
		     owner = owner_refs_value(a, service, KIND_SERVICE);

	if (value_count(&p->endpoints[v6]) == 0) {
		if (row != NULL && !row->deleting)
			plan_delete(rc->plan, row, NULL);
		return;
	}
	/* It would need the permission to change the owner's finalizers. */
	value_remove(&owner, "blockOwnerDeletion");
	value_append(a,
		     value_set(a, value_get(&slice, "metadata"), "ownerReferences", value_list()),
		     owner);
	value_set_str(a, metadata_labels(&slice), SERVICE_LABEL, INGRESS_SERVICE_NAME);
	value_set_str(a, metadata_labels(&slice), "endpointslice.kubernetes.io/managed-by",
		      "ingress-service-controller.tripod.io");
	value_set_str(a, &slice, "addressType", v6 ? "IPv6" : "IPv4");
	value_set(a, &slice, "ports", describe_ports(a, p, false));
	value_set(a, &slice, "endpoints", p->endpoints[v6]);
	plan_object(rc, KIND_ENDPOINT_SLICE, stored, slice);
}

/* ---- whether it exists ---- */

static bool has_ingress(struct reconcile *rc)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(reconcile_kind(rc, KIND_INGRESS), &at);
	     r != NULL; r = cache_next(&at))
		if (ingress_is_served(rc, cache_read(rc->arena, r)))
			return true;
	return false;
}

/* Also the addresses that Services only request. */
static void reserve_addresses(struct reconcile *rc, struct pools *pools)
{
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(reconcile_kind(rc, KIND_SERVICE), &at);
	     r != NULL; r = cache_next(&at)) {
		scoped_arena a = { 0 };
		const struct value *service =
			balancer_has_type(cache_message(r)) ? cache_read(&a, r) : NULL;
		struct balancer b;
		const char *invalid;
		struct ip ip;

		if (service == NULL || cache_has_label(r, INGRESS_SERVICE_LABEL, NULL))
			continue;
		VALUE_FOR(item, value_path(service, "status.loadBalancer.ingress"))
			if (ip_parse_sloppy(value_get_bytes(item, "ip"), &ip))
				pools_reserve(pools, &ip, "");
		if (balancer_read(&a, service, &b, &invalid))
			for (size_t i = 0; i < b.requested_count; i++)
				pools_reserve(pools, &b.requested[i], "");
	}
}

static bool is_address_free(struct reconcile *rc, const struct value *service,
			    const struct proxies *p)
{
	struct pools *pools = pools_new(rc->arena);
	struct cache_cursor at;
	struct balancer b;
	const char *invalid;
	struct ip ip;
	bool found = false;

	/* A user's request gets its answer in the Service's events. */
	if (!balancer_read(rc->arena, service, &b, &invalid) || b.requested_count > 0)
		found = true;
	for (const struct cache_row *r =
		     cache_first(reconcile_kind(rc, KIND_LOAD_BALANCER_POOL), &at);
	     r != NULL; r = cache_next(&at)) {
		const struct value *pool = cache_read(rc->arena, r);

		if (pool != NULL && !r->deleting)
			pools_add(pools, pool);
	}
	if (!found && pools_count(pools) > 0 && !pools_prefer_nodes(pools, &b)) {
		reserve_addresses(rc, pools);
		for (int v6 = 0; v6 < 2; v6++)
			found |= value_count(&p->endpoints[v6]) > 0 &&
				 pools_choose(pools, &b, v6, &ip);
	}
	pools_free(pools);
	return found;
}

/* Clients of nodes with external addresses could not reach an address of the nodes' own network. */
static bool is_wanted(struct reconcile *rc, const struct value *service, const struct proxies *p)
{
	if (!has_ingress(rc))
		return false;
	if (value_count(value_path(service, "status.loadBalancer.ingress")) > 0)
		return load_balancer_held_ports(service) == NULL;
	return !p->has_external_address && is_address_free(rc, service, p);
}

static struct err *ingress_service_reconcile(struct reconcile *rc)
{
	const struct cache_row *row = cache_get(reconcile_kind(rc, KIND_SERVICE),
						INGRESS_SERVICE_NAMESPACE, INGRESS_SERVICE_NAME);
	const struct value *stored = row == NULL ? NULL : cache_read(rc->arena, row);
	struct proxies proxies;
	struct value service;

	if (row == NULL ? reconcile_kind(rc, KIND_LOAD_BALANCER_POOL)->count == 0
			: row->deleting || !cache_has_label(row, INGRESS_SERVICE_LABEL, NULL))
		return NULL;
	proxies = find_proxies(rc);
	service = describe_service(rc->arena, stored, &proxies);
	if (!is_wanted(rc, &service, &proxies)) {
		if (row != NULL)
			plan_delete(rc->plan, row, NULL);
		return NULL;
	}
	for (int v6 = 0; v6 < 2 && row != NULL; v6++)
		plan_slice(rc, row, &proxies, v6);
	plan_object(rc, KIND_SERVICE, stored, service);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_service(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	enqueue_key(e, INGRESS_SERVICE_NAMESPACE, INGRESS_SERVICE_NAME);
}

static void enqueue_for_own(struct enqueue *e, const struct cache_row *old,
			    const struct cache_row *row)
{
	if (cache_has_label(old ?: row, INGRESS_SERVICE_LABEL, NULL))
		enqueue_service(e, old, row);
}

/* Another Service may get the last address first. */
static void enqueue_for_service(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if (row != NULL && balancer_has_type(cache_message(row)) &&
	    cache_get(e->kinds[KIND_SERVICE], INGRESS_SERVICE_NAMESPACE, INGRESS_SERVICE_NAME) !=
		    NULL)
		enqueue_service(e, old, row);
	else
		enqueue_for_own(e, old, row);
}

static void enqueue_for_node(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (e->kinds[KIND_LOAD_BALANCER_POOL]->count > 0 && ingress_nodes_differ(old, row))
		enqueue_service(e, old, row);
}

const struct controller ingress_service_controller = {
	.name = "ingress-service-controller",
	.account = GATEWAY_ACCOUNT,
	.watches = { { KIND_INGRESS, enqueue_service },
		     { KIND_INGRESS_CLASS, enqueue_service },
		     { KIND_LOAD_BALANCER_POOL, enqueue_service },
		     { KIND_NODE, enqueue_for_node },
		     { KIND_SERVICE, enqueue_for_service },
		     { KIND_ENDPOINT_SLICE, enqueue_for_own } },
	.reconcile = ingress_service_reconcile,
};
