/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: assigns addresses of LoadBalancerPools to Services of type LoadBalancer. Agents announce
 * them (agent/network/balancer/announce.h). A pool with nodeAddresses assigns ports of the nodes' own
 * addresses instead.
 *
 * All Services share one key, so that no address is assigned twice. Served are Services of
 * Tripod's class, and while there is a pool also those without a class that no other
 * controller has given an address. A finalizer marks them. It keeps the address reserved until no
 * node announces it any more.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/array.h"
#include "base/ip.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "ctrl/load_balancer/load_balancer_pools.h"
#include "ctrl/load_balancer/node_addresses.h"
#include "ctrl/load_balancer/port_claims.h"
#include "proto/out/k8s_numbers.h"

#define WRITES_A_RUN      64
#define SERVICE_WORK(row) ROW_WORK(load_balancer_controller.name, row)

struct load_balancer {
	const struct cache_row *row;
	struct value *service;
	struct balancer balancer;
	bool owned; /* It has our finalizer. */
	bool served;
	bool uses_family[2];    /* IPv4, IPv6 */
	struct ip addresses[2]; /* Valid if `has` is set, unless it is on the nodes. */
	bool has[2];
	bool on_nodes;             /* It uses their own addresses, */
	struct value node_ingress; /* with these entries for its status. */
	const char *refused;       /* Why it gets no address; NULL if it has one. */
};

struct assignment {
	struct reconcile *rc;
	struct pools *pools;
	struct node_addresses nodes; /* Read only if a Service may use them. */
	struct port_claims ports;
	struct load_balancer *list;
	const struct cache_row **skipped; /* Services that are set aside or cannot be decoded. */
	size_t count, skipped_count, writes;
};

/* Events about failures are only sent again when the Service or a pool has changed. */
struct load_balancer_memory {
	int64_t reported; /* Revision up to which failures were reported. */
};

static bool has_balancer_type(const struct cache_row *service)
{
	return balancer_has_type(cache_message(service));
}

static bool has_class(const struct load_balancer *l)
{
	return value_path(l->service, "spec.loadBalancerClass") != NULL;
}

static const struct value *read_ingress(const struct load_balancer *l)
{
	return value_path(l->service, "status.loadBalancer.ingress");
}

/* ---- writes ---- */

static struct plan_op *patch_service(struct assignment *w, const struct load_balancer *l,
				     const struct value *patch)
{
	struct reconcile *rc = w->rc;
	struct plan_op *op;

	op = plan_patch(rc->plan, l->row, "status", CLIENT_STRATEGIC_PATCH,
			arena_json_text(rc->arena, patch));
	op->tolerate = ERR_NOT_FOUND;
	op->alone = true;
	w->writes++;
	return op;
}

/* The finalizers are removed together with the addresses. */
static void release_service(struct assignment *w, const struct load_balancer *l)
{
	struct arena *a = w->rc->arena;
	struct value patch = value_object();
	struct value *meta = value_need_object(a, &patch, "metadata");

	value_append(a, value_need_list(a, meta, "$deleteFromPrimitiveList/finalizers"),
		     value_str(LOAD_BALANCER_FINALIZER));
	if (metadata_has_finalizer(l->service, LOAD_BALANCER_CLEANUP))
		value_append(a, value_get(meta, "$deleteFromPrimitiveList/finalizers"),
			     value_str(LOAD_BALANCER_CLEANUP));
	if (value_count(read_ingress(l)) > 0)
		value_set(a, value_need_object(a, &patch, "status"), "loadBalancer", value_null());
	patch_service(w, l, &patch);
}

static struct value wanted_ingress(struct arena *a, const struct load_balancer *l)
{
	struct value list = value_list();

	if (l->on_nodes)
		return l->node_ingress;
	for (size_t i = 0; i < 2; i++) {
		struct value *item;

		if (!l->has[i])
			continue;
		item = value_append(a, &list, value_object());
		value_set_str(a, item, "ip", arena_ip_text(a, &l->addresses[i]));
		value_set_str(a, item, "ipMode", "VIP");
	}
	return list;
}

static struct plan_op_event assigned_event(struct assignment *w, const struct load_balancer *l,
					   const struct value *ingress)
{
	struct arena *a = w->rc->arena;
	scoped_buf text = { 0 };

	VALUE_FOR(item, ingress)
		buf_printf(&text, "%s\"%s\"", text.len > 0 ? " " : "",
			   value_get_cstr(a, item, "ip"));
	return (struct plan_op_event){
		.about = owner_refs_about(a, l->row, KIND_SERVICE),
		.type = EVENT_NORMAL,
		.reason = "IPAllocated",
		.message = arena_printf(a, "Assigned IP [%.*s]", BYTES_ARGS(text)),
	};
}

static void add_finalizer(struct arena *a, struct value *patch, const char *name)
{
	value_append(a, value_need_list(a, value_need_object(a, patch, "metadata"), "finalizers"),
		     value_str(name));
}

static void write_addresses(struct assignment *w, const struct load_balancer *l)
{
	struct arena *a = w->rc->arena;
	struct value ingress = wanted_ingress(a, l), patch = value_object();
	const struct value *stored = read_ingress(l);
	bool same = value_count(stored) == value_count(&ingress) &&
		    (value_count(stored) == 0 || value_equal(a, stored, &ingress));
	/* A cloud's controller would take the finalizer on a Service with a class for its own. */
	bool lacks_cleanup =
		!has_class(l) && !metadata_has_finalizer(l->service, LOAD_BALANCER_CLEANUP);
	struct plan_op *op;

	if (same && ((l->owned && !lacks_cleanup) || value_count(&ingress) == 0))
		return;
	if (!l->owned)
		add_finalizer(a, &patch, LOAD_BALANCER_FINALIZER);
	if (lacks_cleanup)
		add_finalizer(a, &patch, LOAD_BALANCER_CLEANUP);
	value_set(a, value_need_object(a, value_need_object(a, &patch, "status"), "loadBalancer"),
		  "ingress", ingress);
	op = patch_service(w, l, &patch);
	if (value_count(&ingress) > 0 && !(same && l->owned))
		op->on_success = assigned_event(w, l, &ingress);
}

/* ---- selection of Services ---- */

static void take_foreign_addresses(struct assignment *w, const struct load_balancer *l)
{
	const struct value *ingress = read_ingress(l);

	VALUE_FOR(item, ingress) {
		struct ip ip;

		if (ip_parse_sloppy(value_get_bytes(item, "ip"), &ip))
			pools_take(w->pools, &l->balancer, &ip);
	}
}

/* No other controller has begun to serve it. */
static bool is_unclaimed(const struct load_balancer *l)
{
	return value_count(read_ingress(l)) == 0 &&
	       !metadata_has_finalizer(l->service, LOAD_BALANCER_CLEANUP);
}

static bool is_served(const struct assignment *w, const struct load_balancer *l)
{
	const struct value *class_name = value_path(l->service, "spec.loadBalancerClass");

	if (l->row->deleting || !has_balancer_type(l->row))
		return false;
	if (class_name != NULL)
		return value_is(class_name, LOAD_BALANCER_CLASS);
	return pools_count(w->pools) > 0 && (l->owned || is_unclaimed(l));
}

static void read_families(struct load_balancer *l)
{
	VALUE_FOR(family, value_path(l->service, "spec.ipFamilies"))
		l->uses_family[value_is(family, "IPv6")] = true;
	if (!l->uses_family[0] && !l->uses_family[1])
		l->uses_family[0] = true;
}

/* Until the Service of Ingresses has an address, it comes after those of users. */
static bool is_unasked(const struct load_balancer *l)
{
	return !l->owned && cache_has_label(l->row, INGRESS_SERVICE_LABEL, NULL);
}

static int compare_age(const void *x, const void *y)
{
	const struct load_balancer *a = x, *b = y;
	int c = strcmp(a->row->ns, b->row->ns);

	if (is_unasked(a) != is_unasked(b))
		return is_unasked(a) ? 1 : -1;
	if (a->row->created_s != b->row->created_s)
		return a->row->created_s < b->row->created_s ? -1 : 1;
	return c != 0 ? c : strcmp(a->row->name, b->row->name);
}

static void collect_services(struct assignment *w)
{
	const struct cache_kind *services = reconcile_kind(w->rc, KIND_SERVICE);
	struct cache_cursor at;
	size_t max = 0;

	for (const struct cache_row *r = cache_first(services, &at); r != NULL; r = cache_next(&at))
		max += has_balancer_type(r) || r->has_finalizers;
	w->list = arena_zalloc(w->rc->arena, max * sizeof(*w->list));
	for (const struct cache_row *r = cache_first(services, &at); r != NULL;
	     r = cache_next(&at)) {
		struct load_balancer *l = &w->list[w->count];
		SERVICE_WORK(r);

		if (!has_balancer_type(r) && !r->has_finalizers)
			continue;
		l->row = r;
		l->service = cache_read_work(w->rc->arena, &work);
		if (l->service == NULL) {
			ARENA_GROW_BY_COUNT(w->rc->arena, w->skipped, w->skipped_count);
			w->skipped[w->skipped_count++] = r;
			continue;
		}
		l->owned = metadata_has_finalizer(l->service, LOAD_BALANCER_FINALIZER);
		w->count += l->owned || has_balancer_type(r);
	}
	qsort(w->list, w->count, sizeof(*w->list), compare_age);
}

static void select_services(struct assignment *w)
{
	for (size_t i = 0; i < w->count; i++) {
		struct load_balancer *l = &w->list[i];
		const char *invalid = NULL;
		SERVICE_WORK(l->row);

		if (!balancer_read(w->rc->arena, l->service, &l->balancer, &invalid)) {
			l->refused = arena_printf(w->rc->arena, "invalid IP \"%s\"", invalid);
			l->balancer.requested_count =
				0; /* A typing error does not cost it its address. */
		}
		read_families(l);
		l->served = is_served(w, l);
		if (!l->served && l->owned)
			release_service(w, l);
		else if (!l->served)
			take_foreign_addresses(w, l);
	}
}

/* ---- the nodes' own addresses ---- */

static void read_node_addresses(struct assignment *w)
{
	bool needed = false;

	for (size_t i = 0; i < w->count && !needed; i++)
		needed = w->list[i].served && pools_offer_nodes(w->pools, &w->list[i].balancer);
	if (needed)
		w->nodes = node_addresses_read(w->rc);
	w->ports.pools = w->pools;
	w->ports.ingress_everywhere = node_addresses_all_serve_ingress(&w->nodes);
}

/* A new pool moves no Service, neither to the nodes nor away from them. */
static bool belongs_on_nodes(const struct assignment *w, const struct load_balancer *l)
{
	const struct balancer *b = &l->balancer;

	if (!l->served || l->has[0] || l->has[1] || !pools_offer_nodes(w->pools, b))
		return false;
	for (size_t i = 0; i < b->requested_count; i++)
		if (!node_addresses_have(&w->nodes, &b->requested[i]))
			return false;
	if (b->requested_count > 0 || load_balancer_held_ports(l->service) != NULL)
		return true;
	return l->refused == NULL && pools_prefer_nodes(w->pools, b);
}

static void assign_node_addresses(struct assignment *w, struct load_balancer *l)
{
	struct arena *a = w->rc->arena;
	const struct port_grant grant = port_claims_take(&w->ports, a, &l->balancer);
	struct node_demand demand = {
		.service = l->row,
		.local = value_is(value_path(l->service, "spec.externalTrafficPolicy"), "Local"),
		.replaces_ingress = grant.replaces_ingress,
	};

	l->node_ingress = value_list();
	for (int v6 = 0; v6 < 2 && value_count(&grant.ports) > 0; v6++) {
		struct value addresses;

		if (!l->uses_family[v6])
			continue;
		demand.v6 = v6;
		addresses = node_addresses_choose(w->rc, &w->nodes, &demand);
		l->has[v6] = value_count(&addresses) > 0;
		VALUE_FOR(address, &addresses) {
			struct value *item = value_append(a, &l->node_ingress, value_object());

			value_set(a, item, "ip", *address);
			value_set_str(a, item, "ipMode", "Proxy");
			value_set(a, item, "ports", grant.ports);
		}
	}
	if (l->refused == NULL)
		l->refused = grant.refused;
	if (l->refused == NULL && value_count(&l->node_ingress) == 0)
		l->refused = "no node that serves load balancers has an address of its IP family";
}

static int64_t read_port_number(struct bytes status)
{
	struct wire fields = wire_open(status);
	struct wire_field f = { 0 };

	while (wire_next(&fields, &f))
		if (f.number == NUMBER_OF(PortStatus, port))
			return (int64_t)f.varint;
	return 0;
}

static void reserve_ports(struct assignment *w, struct bytes ingress)
{
	struct wire fields = wire_open(ingress);
	struct wire_field f;

	while (wire_next(&fields, &f))
		if (f.number == NUMBER_OF(LoadBalancerIngress, ports))
			port_claims_reserve(
				&w->ports,
				bytes_eq_str(
					wire_payload(f.payload, NUMBER_OF(PortStatus, protocol)),
					"UDP"),
				read_port_number(f.payload));
}

/* ---- addresses ---- */

static bool is_requested(const struct load_balancer *l, const struct ip *ip)
{
	const struct balancer *b = &l->balancer;

	for (size_t i = 0; i < b->requested_count; i++)
		if (ip_eq(&b->requested[i], ip))
			return true;
	return b->requested_count == 0;
}

static void take_address(struct assignment *w, struct load_balancer *l, const struct ip *ip)
{
	l->addresses[ip_is_v6(ip)] = *ip;
	l->has[ip_is_v6(ip)] = true;
	pools_take(w->pools, &l->balancer, ip);
}

static void keep_addresses(struct assignment *w, struct load_balancer *l)
{
	const struct value *ingress = read_ingress(l);
	SERVICE_WORK(l->row);

	for (size_t i = 0; l->served && i < value_count(ingress); i++) {
		struct ip ip;

		if (ip_parse_sloppy(value_get_bytes(value_at(ingress, i), "ip"), &ip) &&
		    l->uses_family[ip_is_v6(&ip)] && !l->has[ip_is_v6(&ip)] &&
		    (l->balancer.keeps_addresses || is_requested(l, &ip)) &&
		    pools_refuse(w->pools, &l->balancer, &ip) == NULL)
			take_address(w, l, &ip);
	}
	l->on_nodes = belongs_on_nodes(w, l);
	if (l->on_nodes)
		port_claims_keep(&w->ports, &l->balancer);
}

static void reserve_skipped(struct assignment *w, const struct cache_row *service)
{
	struct wire ingress = wire_open(
		wire_payload(wire_payload(cache_message(service), NUMBER_OF(Service, status)),
			     NUMBER_OF(ServiceStatus, loadBalancer)));
	struct wire_field f;
	struct ip ip;

	while (wire_next(&ingress, &f)) {
		if (f.number != NUMBER_OF(LoadBalancerStatus, ingress) ||
		    !ip_parse_sloppy(wire_payload(f.payload, NUMBER_OF(LoadBalancerIngress, ip)),
				     &ip))
			continue;
		pools_reserve(w->pools, &ip, "it is used by a Service that is set aside");
		reserve_ports(w, f.payload);
	}
}

static const char *explain_other_address(const struct load_balancer *l, const struct ip *held)
{
	if (is_requested(l, held))
		return "it requests two addresses of one IP family";
	return "Cilium's annotation does not replace an address; to move the Service, set "
	       "metallb.io/loadBalancerIPs";
}

static void take_requested(struct assignment *w, struct load_balancer *l)
{
	const struct balancer *b = &l->balancer;

	for (size_t i = 0; i < b->requested_count && l->refused == NULL; i++) {
		const struct ip *ip = &b->requested[i];
		const char *why;

		if (l->has[ip_is_v6(ip)] && !ip_eq(&l->addresses[ip_is_v6(ip)], ip))
			l->refused = explain_other_address(l, &l->addresses[ip_is_v6(ip)]);
		if (l->has[ip_is_v6(ip)])
			continue;
		why = l->uses_family[ip_is_v6(ip)] ? pools_refuse(w->pools, b, ip)
						   : "the Service does not use its IP family";
		if (why == NULL)
			take_address(w, l, ip);
		else
			l->refused = arena_printf(w->rc->arena, "cannot assign %s: %s",
						  arena_ip_text(w->rc->arena, ip), why);
	}
}

static void assign_free_addresses(struct assignment *w, struct load_balancer *l)
{
	struct ip ip;

	take_requested(w, l);
	for (int v6 = 0; v6 < 2 && l->balancer.requested_count == 0 && l->refused == NULL; v6++)
		if (l->uses_family[v6] && !l->has[v6] &&
		    pools_choose(w->pools, &l->balancer, v6 != 0, &ip))
			take_address(w, l, &ip);
}

static void assign_addresses(struct assignment *w, struct load_balancer *l)
{
	if (l->on_nodes)
		assign_node_addresses(w, l);
	else
		assign_free_addresses(w, l);
	if (l->refused != NULL)
		return;
	if (!l->has[0] && !l->has[1])
		l->refused = pools_explain(w->pools, &l->balancer);
	else if (l->has[0] != l->has[1] &&
		 value_is(value_path(l->service, "spec.ipFamilyPolicy"), "RequireDualStack"))
		l->refused = l->has[0] ? "it has no IPv6 address" : "it has no IPv4 address";
}

static void report_failure(struct assignment *w, const struct load_balancer *l, int64_t reported)
{
	struct arena *a = w->rc->arena;

	if (l->refused == NULL || l->row->revision <= reported)
		return;
	plan_event(w->rc->plan, owner_refs_about(a, l->row, KIND_SERVICE), EVENT_WARNING,
		   "AllocationFailed",
		   arena_printf(a, "Failed to allocate IP for \"%s/%s\": %s", l->row->ns,
				l->row->name, l->refused));
}

/* Not a warning, since another controller may be about to serve it. */
static void report_waiting(struct assignment *w, const struct load_balancer *l, int64_t reported)
{
	const char *message = "there is no LoadBalancerPool; create one, unless another controller "
			      "serves this Service";

	if (l->owned || l->row->deleting || has_class(l) || value_count(read_ingress(l)) > 0 ||
	    l->row->revision <= reported || (pools_count(w->pools) == 0 && !is_unclaimed(l)))
		return;
	if (pools_count(w->pools) > 0)
		message = "it gets no address of a LoadBalancerPool while it has a cloud's "
			  "finalizer " LOAD_BALANCER_CLEANUP;
	plan_event(w->rc->plan, owner_refs_about(w->rc->arena, l->row, KIND_SERVICE), EVENT_NORMAL,
		   "WaitingForLoadBalancer", message);
}

/* ---- pools ---- */

/* Returns the revision of the newest pool. */
static int64_t read_pools(struct assignment *w)
{
	const struct cache_kind *pools = reconcile_kind(w->rc, KIND_LOAD_BALANCER_POOL);
	int64_t newest = 0;
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(pools, &at); r != NULL; r = cache_next(&at)) {
		const struct value *pool = cache_read(w->rc->arena, r);

		newest = max(newest, r->revision);
		if (pool != NULL && !r->deleting)
			pools_add(w->pools, pool);
	}
	return newest;
}

static void reserve_nodes(struct assignment *w)
{
	const struct cache_kind *nodes = reconcile_kind(w->rc, KIND_NODE);
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(nodes, &at); r != NULL; r = cache_next(&at)) {
		const struct value *list =
			value_path(cache_read(w->rc->arena, r), "status.addresses");
		struct ip ip;

		VALUE_FOR(item, list)
			if (ip_parse_sloppy(value_get_bytes(item, "address"), &ip))
				pools_reserve(w->pools, &ip,
					      "it belongs to a node, which needs a pool with "
					      "nodeAddresses");
	}
}

static struct err *load_balancer_reconcile(struct reconcile *rc)
{
	struct load_balancer_memory *memory = reconcile_memory(rc, struct load_balancer_memory);
	struct assignment w = { .rc = rc, .pools = pools_new(rc->arena) };
	int64_t newest = read_pools(&w);
	int64_t reported = newest > memory->reported ? 0 : memory->reported;

	collect_services(&w);
	if (w.count > 0 && pools_count(w.pools) > 0)
		reserve_nodes(&w);
	plan_group_begin(rc->plan, false);
	select_services(&w);
	read_node_addresses(&w);
	for (size_t i = 0; i < w.count; i++)
		keep_addresses(&w, &w.list[i]);
	/* Only now, so that Services which share such an address keep it. */
	for (size_t i = 0; i < w.skipped_count; i++)
		reserve_skipped(&w, w.skipped[i]);
	for (size_t i = 0; i < w.count && w.writes < WRITES_A_RUN; i++) {
		struct load_balancer *l = &w.list[i];
		SERVICE_WORK(l->row);

		newest = max(newest, l->row->revision);
		if (!l->served) {
			report_waiting(&w, l, reported);
			continue;
		}
		assign_addresses(&w, l);
		write_addresses(&w, l);
		report_failure(&w, l, reported);
	}
	plan_group_end(rc->plan);
	port_claims_deinit(&w.ports);
	pools_free(w.pools);
	if (w.writes >= WRITES_A_RUN)
		plan_again(rc->plan, 0);
	else
		memory->reported = max(reported, newest);
	return NULL;
}

/* ---- keys ---- */

static void enqueue_for_service(struct enqueue *e, const struct cache_row *old,
				const struct cache_row *row)
{
	if ((old != NULL && has_balancer_type(old)) ||
	    (row != NULL && (has_balancer_type(row) || row->has_finalizers)))
		enqueue_key(e, "", "services");
}

static void enqueue_for_pool(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	enqueue_key(e, "", "services");
}

static bool has_pool_of_nodes(const struct enqueue *e)
{
	scoped_arena a = { 0 };
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(e->kinds[KIND_LOAD_BALANCER_POOL], &at);
	     r != NULL; r = cache_next(&at))
		if (value_true(value_path(cache_read(&a, r), "spec.nodeAddresses")))
			return true;
	return false;
}

static void enqueue_for_node(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (has_pool_of_nodes(e) && node_addresses_differ(old, row))
		enqueue_key(e, "", "services");
}

static void enqueue_for_slice(struct enqueue *e, const struct cache_row *old,
			      const struct cache_row *row)
{
	const struct cache_row *slice = row ?: old;
	scoped_free char *name = mem_text(cache_label(slice, "kubernetes.io/service-name"));
	const struct cache_row *service = cache_get(e->kinds[KIND_SERVICE], slice->ns, name);

	if (service != NULL && has_balancer_type(service) && has_pool_of_nodes(e))
		enqueue_key(e, "", "services");
}

const struct controller load_balancer_controller = {
	.name = "service-controller",
	.account = "service-controller",
	.watches = { { KIND_SERVICE, enqueue_for_service },
		     { KIND_LOAD_BALANCER_POOL, enqueue_for_pool },
		     { KIND_NODE, enqueue_for_node },
		     { KIND_ENDPOINT_SLICE, enqueue_for_slice } },
	.reconcile = load_balancer_reconcile,
};
