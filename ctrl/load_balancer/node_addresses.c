/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: chooses the addresses of nodes to publish, as k3s' ServiceLB does. They only inform clients:
 * a node that is not listed serves the ports too.
 */
#include "ctrl/load_balancer/node_addresses.h"

#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/array.h"
#include "base/limits.h"

#define SERVICE_LABEL "kubernetes.io/service-name"

static bool find_address(const struct value *node, const char *type, bool v6, struct ip *ret)
{
	VALUE_FOR(item, value_path(node, "status.addresses"))
		if (value_is(value_get(item, "type"), type) &&
		    ip_parse_sloppy(value_get_bytes(item, "address"), ret) && ip_is_v6(ret) == v6 &&
		    ip_is_global_unicast(ret))
			return true;
	return false;
}

/* Returns whether a node has such an address. */
static bool add_addresses(struct reconcile *rc, const char *type, bool v6,
			  struct node_addresses *all)
{
	const size_t before = all->count;
	struct cache_cursor at;

	for (const struct cache_row *r = cache_first(reconcile_kind(rc, KIND_NODE), &at); r != NULL;
	     r = cache_next(&at)) {
		scoped_arena a = { 0 };
		struct ip ip;

		if (r->deleting || cache_has_label(r, LOAD_BALANCER_EXCLUDED, NULL) ||
		    !find_address(cache_read(&a, r), type, v6, &ip))
			continue;
		ARENA_GROW_BY_COUNT(rc->arena, all->items, all->count);
		all->items[all->count++] = (struct node_address){ r, ip };
	}
	return all->count > before;
}

static int compare_names(const void *x, const void *y)
{
	const struct node_address *a = x, *b = y;

	return strcmp(a->node->name, b->node->name);
}

struct node_addresses node_addresses_read(struct reconcile *rc)
{
	struct node_addresses all = { 0 };

	for (int v6 = 0; v6 < 2; v6++)
		if (!add_addresses(rc, "ExternalIP", v6, &all))
			add_addresses(rc, "InternalIP", v6, &all);
	if (all.count > 1)
		qsort(all.items, all.count, sizeof(*all.items), compare_names);
	return all;
}

bool node_addresses_have(const struct node_addresses *all, const struct ip *ip)
{
	for (size_t i = 0; i < all->count; i++)
		if (ip_eq(&all->items[i].ip, ip))
			return true;
	return false;
}

static bool serves_ingress(const struct cache_row *node)
{
	return bytes_eq_str(cache_label(node, INGRESS_NODE_LABEL), "true");
}

bool node_addresses_all_serve_ingress(const struct node_addresses *all)
{
	for (size_t i = 0; i < all->count; i++)
		if (!serves_ingress(all->items[i].node))
			return false;
	return all->count > 0;
}

/* Returns an object whose members are the names of the nodes with a ready endpoint. */
static struct value find_endpoints(struct reconcile *rc, struct arena *a,
				   const struct cache_row *service)
{
	const struct selector_key key =
		selector_label_key(BYTES_STR(SERVICE_LABEL), BYTES_STR(service->name));
	const struct cache_kind *slices = reconcile_kind(rc, KIND_ENDPOINT_SLICE);
	struct value nodes = value_object();
	struct cache_cursor at;

	for (const struct cache_row *r = cache_with_values(slices, service->ns, &key, 1, &at);
	     r != NULL; r = cache_next(&at)) {
		if (!bytes_eq_str(cache_label(r, SERVICE_LABEL), service->name))
			continue;
		VALUE_FOR(endpoint, value_get(cache_read(a, r), "endpoints")) {
			const struct value *ready = value_path(endpoint, "conditions.ready");

			if (ready == NULL || value_true(ready))
				value_set(a, &nodes, value_get_cstr(a, endpoint, "nodeName"),
					  value_bool(true));
		}
	}
	return nodes;
}

/* Nodes behind one router have the same ExternalIP. */
static void add_once(struct arena *a, struct value *list, const struct ip *ip)
{
	char text[IP_TEXT_MAX];

	ip_text(ip, text);
	if (value_count(list) < LIMIT_INGRESS_ADDRESSES && !value_list_has(list, BYTES_STR(text)))
		value_append(a, list, value_str(arena_strdup(a, text)));
}

struct value node_addresses_choose(struct reconcile *rc, const struct node_addresses *all,
				   const struct node_demand *demand)
{
	struct value working = value_list(), others = value_list(), endpoints = value_object();
	scoped_arena a = { 0 };

	if (demand->local)
		endpoints = find_endpoints(rc, &a, demand->service);
	for (size_t i = 0; i < all->count; i++) {
		const struct node_address *item = &all->items[i];
		const bool has_endpoint =
			!demand->local || value_get(&endpoints, item->node->name) != NULL;

		if (ip_is_v6(&item->ip) != demand->v6 ||
		    (demand->replaces_ingress && serves_ingress(item->node)))
			continue;
		add_once(rc->arena, item->node->ready && has_endpoint ? &working : &others,
			 &item->ip);
	}
	return value_count(&working) > 0 ? working : others;
}

bool node_addresses_differ(const struct cache_row *old, const struct cache_row *row)
{
	scoped_arena a = { 0 };

	if (old == NULL || row == NULL || old->ready != row->ready ||
	    old->deleting != row->deleting || !cache_same_labels_and_spec(old, row))
		return true;
	return !value_equal(&a, value_path(cache_read(&a, old), "status.addresses"),
			    value_path(cache_read(&a, row), "status.addresses"));
}

void node_addresses_add_endpoints(struct arena *a, const struct value *node, struct value lists[2])
{
	bool has[2] = { false };

	VALUE_FOR(item, value_path(node, "status.addresses")) {
		struct value *endpoint;
		struct ip ip;

		/* One address that a slice may not have would make the slices of all nodes invalid. */
		if (!value_is(value_get(item, "type"), "InternalIP") ||
		    !ip_parse_sloppy(value_get_bytes(item, "address"), &ip) ||
		    !ip_is_global_unicast(&ip) || has[ip_is_v6(&ip)])
			continue;
		has[ip_is_v6(&ip)] = true;
		endpoint = value_append(a, &lists[ip_is_v6(&ip)], value_object());
		value_append(a, value_need_list(a, endpoint, "addresses"),
			     value_str(arena_ip_text(a, &ip)));
		value_set(a, value_need_object(a, endpoint, "conditions"), "ready",
			  value_bool(true));
		value_set_str(a, endpoint, "nodeName", metadata_name(a, node));
	}
}
