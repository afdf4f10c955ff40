/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses addresses of LoadBalancerPools for Services: the lowest free one of the first pool
 * by name that the Service may use. As in MetalLB, pools for certain namespaces or labels come first.
 */
#include "ctrl/load_balancer/load_balancer_pools.h"

#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/array.h"
#include "proto/out/k8s_numbers.h"

/* Without SSH, DHCP, DHCPv6, node ports, and the ports that Linux chooses for clients. */
static const struct port_range default_ports[] = {
	{ 1, 21 }, { 23, 66 }, { 69, 545 }, { 548, 29999 }
};

struct pool {
	const char *name;
	struct address_range *ranges;
	size_t range_count;
	bool of_nodes; /* It has these ports of the nodes' addresses, and no ranges. */
	const struct port_range *ports;
	size_t port_count;
	bool auto_assign;
	const struct value *namespaces;
	bool all_services; /* No selector. */
	struct selector *selector;
};

/* A Service that uses an address, or something else if `balancer` is NULL. */
struct user {
	const struct balancer *balancer;
	const char *why; /* Without a balancer: why the address is reserved. */
	struct user *next;
};

struct pools {
	struct arena *arena;
	struct pool *pools; /* Sorted by name. */
	size_t count, cap;
	struct map users; /* Address -> list of struct user. */
};

static const char *const address_annotations[] = { "metallb.io/loadBalancerIPs",
						   "metallb.universe.tf/loadBalancerIPs",
						   "kube-vip.io/loadbalancerIPs" };
static const char *const pool_annotations[] = { "metallb.io/address-pool",
						"metallb.universe.tf/address-pool" };
static const char *const sharing_annotations[] = { "metallb.io/allow-shared-ip",
						   "metallb.universe.tf/allow-shared-ip" };
static const char *const cilium_addresses[] = { "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips" };
static const char *const cilium_keys[] = { "lbipam.cilium.io/sharing-key",
					   "io.cilium/lb-ipam-sharing-key" };
static const char *const cilium_namespaces[] = { "lbipam.cilium.io/sharing-cross-namespace",
						 "io.cilium/lb-ipam-sharing-cross-namespace" };

/* ---- requests ---- */

static struct bytes find_annotation(const struct value *service, const char *const *names,
				    size_t count)
{
	const struct value *annotations = metadata_annotations(service);

	for (size_t i = 0; i < count; i++) {
		struct bytes text = value_get_bytes(annotations, names[i]);

		if (text.len > 0)
			return text;
	}
	return BYTES(NULL, 0);
}

static struct bytes trim_spaces(struct bytes b)
{
	while (b.len > 0 && *b.data == ' ')
		b = BYTES(b.data + 1, b.len - 1);
	while (b.len > 0 && b.data[b.len - 1] == ' ')
		b.len--;
	return b;
}

/* Parses "10.0.0.1,2001:db8::1". */
static bool read_addresses(struct arena *a, struct bytes list, struct balancer *b)
{
	size_t max = 1;

	for (size_t i = 0; i < list.len; i++)
		max += list.data[i] == ',';
	b->requested = arena_alloc(a, max * sizeof(*b->requested));
	while (list.len > 0) {
		const uint8_t *comma = memchr(list.data, ',', list.len);
		size_t len = comma == NULL ? list.len : (size_t)(comma - list.data);
		size_t next = comma == NULL ? len : len + 1;

		if (!ip_parse_sloppy(trim_spaces(BYTES(list.data, len)),
				     &b->requested[b->requested_count++]))
			return false;
		list = BYTES(list.data + next, list.len - next);
	}
	return true;
}

/* MetalLB's key is valid in all namespaces, Cilium's only in the listed ones. [fields: unchecked] */
static void read_sharing(struct arena *a, struct balancer *b)
{
	char *rest;

	b->sharing =
		find_annotation(b->service, sharing_annotations, ARRAY_SIZE(sharing_annotations));
	b->shares_with = value_object();
	if (b->sharing.len > 0) {
		value_set(a, &b->shares_with, "*", value_bool(true));
		return;
	}
	b->sharing = find_annotation(b->service, cilium_keys, ARRAY_SIZE(cilium_keys));
	value_set_key(a, &b->shares_with, b->ns, value_bool(true));
	rest = arena_text(
		a, find_annotation(b->service, cilium_namespaces, ARRAY_SIZE(cilium_namespaces)));
	while (rest != NULL) {
		const char *ns = strsep(&rest, ",");

		value_set_key(a, &b->shares_with, trim_spaces(BYTES_STR(ns)), value_bool(true));
	}
}

bool balancer_has_type(struct bytes service)
{
	return bytes_eq_str(wire_payload(wire_payload(service, NUMBER_OF(Service, spec)),
					 NUMBER_OF(ServiceSpec, type)),
			    "LoadBalancer");
}

bool balancer_read(struct arena *a, const struct value *service, struct balancer *ret,
		   const char **ret_invalid)
{
	struct bytes list =
		find_annotation(service, address_annotations, ARRAY_SIZE(address_annotations));

	*ret = (struct balancer){
		.service = service,
		.ns = metadata_namespace_bytes(service),
		.prefers_last = metadata_label(service, INGRESS_SERVICE_LABEL) != NULL,
		.pool = find_annotation(service, pool_annotations, ARRAY_SIZE(pool_annotations)),
	};
	read_sharing(a, ret);
	if (list.len == 0)
		list = value_bytes(value_path(service, "spec.loadBalancerIP"));
	if (list.len == 0) {
		list = find_annotation(service, cilium_addresses, ARRAY_SIZE(cilium_addresses));
		ret->keeps_addresses = true;
	}
	if (read_addresses(a, list, ret))
		return true;
	*ret_invalid = arena_text(a, list);
	return false;
}

/* ---- pools ---- */

struct pools *pools_new(struct arena *a)
{
	struct pools *p = ARENA_NEW(a, struct pools);

	p->arena = a;
	return p;
}

void pools_free(struct pools *p)
{
	map_deinit(&p->users);
}

size_t pools_count(const struct pools *p)
{
	return p->count;
}

static struct pool *insert_pool(struct pools *p, const char *name)
{
	size_t i;

	ARENA_GROW(p->arena, p->pools, p->count, p->cap);
	for (i = p->count++; i > 0 && strcmp(name, p->pools[i - 1].name) < 0; i--)
		p->pools[i] = p->pools[i - 1];
	return &p->pools[i];
}

static void read_ports(struct arena *a, const struct value *list, struct pool *pool)
{
	struct port_range *ports;

	if (value_count(list) == 0) {
		pool->ports = default_ports;
		pool->port_count = ARRAY_SIZE(default_ports);
		return;
	}
	ports = arena_alloc(a, value_count(list) * sizeof(*ports));
	VALUE_FOR(item, list)
		if (load_balancer_parse_ports(value_bytes(item), &ports[pool->port_count]))
			pool->port_count++;
	pool->ports = ports;
}

void pools_add(struct pools *p, const struct value *object)
{
	const struct value *spec = value_get(object, "spec"), *list = value_get(spec, "addresses"),
			   *selector = value_get(spec, "serviceSelector"),
			   *automatic = value_get(spec, "autoAssign");
	const char *name = metadata_name(p->arena, object);
	struct pool *pool = insert_pool(p, name);
	struct err *e = NULL;

	*pool = (struct pool){
		.name = name,
		.ranges = arena_alloc(p->arena, value_count(list) * sizeof(*pool->ranges)),
		.of_nodes = value_true(value_get(spec, "nodeAddresses")),
		.auto_assign = automatic == NULL || value_true(automatic),
		.namespaces = value_get(spec, "namespaces"),
		.all_services = selector == NULL,
	};
	VALUE_FOR(item, list)
		if (address_range_parse(value_bytes(item), &pool->ranges[pool->range_count]))
			pool->range_count++;
	if (pool->of_nodes)
		read_ports(p->arena, value_get(spec, "ports"), pool);
	if (selector != NULL)
		e = selector_from_value(p->arena, selector, &pool->selector);
	if (e != NULL) /* Validation has refused such selectors. */
		pool->range_count = pool->port_count = 0;
	err_free(e);
}

static bool pool_accepts(const struct pool *pool, const struct balancer *b)
{
	if (b->pool.len > 0 && !bytes_eq_str(b->pool, pool->name))
		return false;
	if (value_count(pool->namespaces) > 0 && !value_list_has(pool->namespaces, b->ns))
		return false;
	return pool->all_services ||
	       selector_match_labels(pool->selector, metadata_labels(b->service));
}

static bool pool_assigns(const struct pool *pool, const struct balancer *b)
{
	return pool_accepts(pool, b) && (pool->auto_assign || b->pool.len > 0);
}

static bool pool_is_dedicated(const struct pool *pool)
{
	return value_count(pool->namespaces) > 0 || !pool->all_services;
}

static bool pool_has(const struct pool *pool, const struct ip *ip)
{
	for (size_t i = 0; i < pool->range_count; i++)
		if (address_range_has(&pool->ranges[i], ip))
			return true;
	return false;
}

/* ---- users of addresses ---- */

static struct user *add_user(struct pools *p, const struct balancer *b, const struct ip *ip)
{
	struct user *user = ARENA_NEW(p->arena, struct user);
	struct bytes key = ip_bytes(ip);

	user->balancer = b;
	user->next = map_get(&p->users, key);
	map_set(&p->users, BYTES(arena_dup(p->arena, key.data, key.len), key.len), user);
	return user;
}

void pools_reserve(struct pools *p, const struct ip *ip, const char *why)
{
	add_user(p, NULL, ip)->why = why;
}

void pools_take(struct pools *p, const struct balancer *b, const struct ip *ip)
{
	add_user(p, b, ip);
}

static uint64_t port_identity(const struct value *port)
{
	const struct value *protocol = value_get(port, "protocol");

	return (uint64_t)value_integer(value_get(port, "port")) << 2 |
	       (uint64_t)value_is(protocol, "UDP") << 1 | value_is(protocol, "SCTP");
}

static bool have_common_port(const struct balancer *x, const struct balancer *y)
{
	struct map ports = { 0 };
	bool found = false;

	VALUE_FOR(port, value_path(x->service, "spec.ports"))
		map_set_u64(&ports, port_identity(port), &ports);
	VALUE_FOR(port, value_path(y->service, "spec.ports"))
		found = found || map_get_u64(&ports, port_identity(port)) != NULL;
	map_deinit(&ports);
	return found;
}

static bool is_local(const struct balancer *b)
{
	return value_is(value_path(b->service, "spec.externalTrafficPolicy"), "Local");
}

/* One node announces an address. With externalTrafficPolicy Local it must have endpoints of every
 * Service, which is certain only if they select the same pods. */
static bool have_same_nodes(struct arena *a, const struct balancer *x, const struct balancer *y)
{
	const struct value *s = value_path(x->service, "spec.selector"),
			   *t = value_path(y->service, "spec.selector");

	return (!is_local(x) && !is_local(y)) || (s != NULL && t != NULL && value_equal(a, s, t));
}

/* [fields: unchecked] */
static bool shares_with(const struct balancer *b, struct bytes ns)
{
	return value_get(&b->shares_with, "*") != NULL ||
	       value_get_key(&b->shares_with, ns) != NULL;
}

static const char *refuse_sharing(struct arena *a, const struct balancer *x,
				  const struct balancer *y)
{
	bool permitted = x->sharing.len > 0 && bytes_eq(x->sharing, y->sharing) &&
			 shares_with(x, y->ns) && shares_with(y, x->ns);

	if (!permitted && (!bytes_eq(x->ns, y->ns) || x->requested_count + y->requested_count == 0))
		return "it is used by another Service";
	if (have_common_port(x, y))
		return "another Service uses one of the ports";
	return have_same_nodes(a, x, y) ? NULL
					: "with externalTrafficPolicy Local only Services with the "
					  "same selector can share an address";
}

static const char *refuse_used(const struct pools *p, const struct balancer *b, const struct ip *ip)
{
	for (const struct user *u = map_get(&p->users, ip_bytes(ip)); u != NULL; u = u->next) {
		const char *why =
			u->balancer == NULL ? u->why : refuse_sharing(p->arena, b, u->balancer);

		if (why != NULL)
			return why;
	}
	return NULL;
}

const char *pools_refuse(const struct pools *p, const struct balancer *b, const struct ip *ip)
{
	for (size_t i = 0; i < p->count; i++)
		if (pool_accepts(&p->pools[i], b) && pool_has(&p->pools[i], ip))
			return refuse_used(p, b, ip);
	return "no LoadBalancerPool for this Service contains it";
}

/* Some routers and clients do not accept the first and last address of a former class C network. */
static bool is_avoided(const struct ip *ip)
{
	return !ip_is_v6(ip) && (ip->bytes[3] == 0 || ip->bytes[3] == 255);
}

/* False after the lowest address. */
static bool step_down(struct ip *ip)
{
	for (size_t i = ip->len; i-- > 0;)
		if (ip->bytes[i]-- != 0)
			return true;
	return false;
}

static bool choose_from_range(const struct pools *p, const struct balancer *b,
			      const struct address_range *r, struct ip *ret)
{
	struct ip ip = b->prefers_last ? r->last : r->first;

	do {
		const struct user *u = map_get(&p->users, ip_bytes(&ip));
		bool shares = b->sharing.len > 0 && refuse_used(p, b, &ip) == NULL;

		if (!is_avoided(&ip) && (u == NULL || shares)) {
			*ret = ip;
			return true;
		}
	} while ((b->prefers_last ? step_down(&ip) : ip_next(&ip)) && address_range_has(r, &ip));
	return false;
}

bool pools_choose(struct pools *p, const struct balancer *b, bool v6, struct ip *ret)
{
	for (size_t i = 0; i < 2 * p->count; i++) {
		const struct pool *pool = &p->pools[i % p->count];

		if (pool_is_dedicated(pool) != (i < p->count) || !pool_assigns(pool, b))
			continue;
		for (size_t j = 0; j < pool->range_count; j++)
			if (ip_is_v6(&pool->ranges[j].first) == v6 &&
			    choose_from_range(p, b, &pool->ranges[j], ret))
				return true;
	}
	return false;
}

const char *pools_explain(const struct pools *p, const struct balancer *b)
{
	for (size_t i = 0; i < p->count; i++)
		if (pool_assigns(&p->pools[i], b))
			return "no available IPs";
	if (b->pool.len > 0)
		return arena_printf(
			p->arena,
			"the LoadBalancerPool \"%.*s\" does not exist or is for other Services",
			(int)min(b->pool.len, (size_t)253), (const char *)b->pool.data);
	return "no LoadBalancerPool assigns addresses to this Service";
}

/* ---- pools with the nodes' addresses ---- */

bool pools_offer_nodes(const struct pools *p, const struct balancer *b)
{
	for (size_t i = 0; i < p->count; i++)
		if (p->pools[i].of_nodes && pool_accepts(&p->pools[i], b))
			return true;
	return false;
}

static bool comes_before(const struct pool *x, const struct pool *y)
{
	if (pool_is_dedicated(x) != pool_is_dedicated(y))
		return pool_is_dedicated(x);
	return !x->of_nodes;
}

bool pools_prefer_nodes(const struct pools *p, const struct balancer *b)
{
	const struct pool *first = NULL;

	for (size_t i = 0; i < p->count; i++)
		if (pool_assigns(&p->pools[i], b) &&
		    (first == NULL || comes_before(&p->pools[i], first)))
			first = &p->pools[i];
	return first != NULL && first->of_nodes;
}

bool pools_permit_port(const struct pools *p, const struct balancer *b, int64_t port)
{
	for (size_t i = 0; i < p->count; i++) {
		const struct pool *pool = &p->pools[i];

		for (size_t j = 0; j < pool->port_count; j++)
			if (port >= pool->ports[j].first && port <= pool->ports[j].last &&
			    pool_accepts(pool, b))
				return true;
	}
	return false;
}
