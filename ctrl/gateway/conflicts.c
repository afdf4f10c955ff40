/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the hosts and guarded matches of a route whose requests go to an older object.
 *
 * This is only for the status. Nodes decide by the same rules (agent/network/ingress/gateway_sharing.c).
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "ctrl/gateway/gateway.h"

/* The oldest Ingress of a host. */
struct ingress_claim {
	const struct cache_row *row;
	const char *namespaces; /* For ingress_namespaces_have. */
};

/* ---- Ingresses ---- */

static void add_claim(struct gateway_run *r, const char *host, struct ingress_claim *claim)
{
	if (map_get(&r->ingress_hosts, BYTES_STR(host)) == NULL)
		map_set(&r->ingress_hosts, BYTES_STR(arena_strdup(r->a, host)), claim);
}

static void read_ingress(struct gateway_run *r, const struct cache_row *row, void *data)
{
	GATEWAY_WORK(row);
	scoped_arena a = { 0 };
	const struct value *ingress, *class;
	struct ingress_options options;
	struct ingress_claim *claim;

	if (!gateway_spend(r, row->object.len))
		return;
	ingress = cache_read_work(&a, &work);
	if (!gateway_read_ingress(r, &a, ingress, &class, &options) || options.canary)
		return;
	claim = ARENA_NEW(r->a, struct ingress_claim);
	claim->row = row;
	claim->namespaces =
		ingress_namespaces_read(r->a, ingress, INGRESS_HOST_NAMESPACES)
			?: ingress_namespaces_read(r->a, class, INGRESS_HOST_NAMESPACES);
	VALUE_FOR(rule, value_path(ingress, "spec.rules"))
		add_claim(r,
			  value_empty(value_get(rule, "host")) ? "*"
							       : value_get_cstr(&a, rule, "host"),
			  claim);
	for (size_t i = 0; i < options.alias_count; i++)
		add_claim(r, options.aliases[i], claim);
}

static void find_shared_ports(struct gateway_run *r, const struct gateway *g)
{
	GATEWAY_WORK(g->own.row);

	for (size_t i = 0; i < g->port_count; i++) {
		struct value record = value_object();

		gateway_describe_sharing(r, g, g->ports[i], &record);
		g->ports[i]->is_shared = value_true(value_get(&record, "shared"));
		r->memory->shares_ports |= g->ports[i]->is_shared;
	}
}

void gateway_read_ingresses(struct gateway_run *r)
{
	const enum controller_kind kind = KIND_INGRESS;
	const struct cache_row **rows;
	size_t count;

	r->memory->shares_ports = false;
	for (size_t i = 0; i < r->parent_count && r->parent_list[i]->kind == KIND_GATEWAY; i++)
		find_shared_ports(r, r->parent_list[i]->gateway);
	if (!r->memory->shares_ports)
		return;
	count = gateway_list(r, &kind, 1, &rows);
	gateway_visit(r, rows, count, read_ingress, NULL);
}

/* ---- routes ---- */

static uint64_t hash_host(struct bytes listener, struct bytes host)
{
	return hash_bytes(listener) * 31 + hash_bytes(host);
}

static const struct cache_row *need_first(struct gateway_run *r, uint64_t key,
					  const struct route *route)
{
	const struct cache_row *first = map_get_u64(&r->first_routes, key);

	if (first == NULL)
		map_set_u64(&r->first_routes, key, (void *)route->row);
	return first ?: route->row;
}

static bool is_reserved(const struct listener *l, const struct cache_row *ingress,
			const struct cache_row *route)
{
	const struct cache_row *parent = l->parent->row;

	if (strcmp(l->host, "*") == 0 ||
	    value_is(value_path(l->spec, "allowedRoutes.namespaces.from"), "All"))
		return false;
	return ingress->created_s > parent->created_s && strcmp(ingress->ns, parent->ns) != 0 &&
	       strcmp(ingress->ns, route->ns) != 0;
}

/* The Ingress with this host, or with a wildcard above it that excludes the namespace. */
static const struct cache_row *find_ingress(struct gateway_run *r, const char *host, const char *ns)
{
	const struct ingress_claim *claim = map_get(&r->ingress_hosts, BYTES_STR(host));
	scoped_free char *wildcard = mem_printf("*%s", strchrnul(host, '.'));

	if (claim != NULL)
		return claim->row;
	claim = map_get(&r->ingress_hosts, BYTES_STR(wildcard));
	if (claim == NULL || claim->namespaces == NULL || strcmp(wildcard, "*") == 0)
		return NULL;
	if (strcmp(claim->row->ns, ns) == 0 || ingress_namespaces_have(claim->namespaces, ns))
		return NULL;
	return claim->row;
}

const char *gateway_claim_host(struct gateway_run *r, const struct route *route,
			       const struct listener *l, const char *host)
{
	const struct cache_row *first, *ingress;

	if (!l->port->is_shared)
		return NULL;
	first = need_first(r, hash_host(BYTES_STR(l->id), BYTES_STR(host)), route);
	ingress = find_ingress(r, host, first->ns);
	if (ingress == NULL || ingress->created_s > first->created_s ||
	    is_reserved(l, ingress, first))
		return NULL;
	return arena_printf(
		route->a,
		"the older Ingress %s/%s serves %s at port %d, without the filters of this route",
		ingress->ns, ingress->name, host, (int)l->number);
}

/* Returns an older route with the same match for one of the hosts; NULL = none. */
static const struct cache_row *claim_match(struct gateway_run *r, const struct route *route,
					   const struct value *listeners, const struct value *match)
{
	const uint64_t hash = hash_bytes(BYTES_STR(arena_json_text(route->a, match)));
	const struct cache_row *older = NULL;

	VALUE_FOR(listener, listeners) {
		VALUE_FOR(host, value_get(listener, "hosts")) {
			const uint64_t key =
				hash_host(value_get_bytes(listener, "id"), value_bytes(host)) ^
				hash;
			const struct cache_row *first = need_first(r, key, route);

			if (first != route->row)
				older = first;
		}
	}
	return older;
}

const char *gateway_claim_matches(struct gateway_run *r, const struct route *route,
				  const struct value *record)
{
	const struct cache_row *winner = NULL;

	VALUE_FOR(rule, value_get(record, "rules")) {
		VALUE_FOR(match, value_get(rule, "matches")) {
			const struct cache_row *older =
				claim_match(r, route, value_get(record, "listeners"), match);

			if (winner == NULL && value_get(rule, "guarded") != NULL)
				winner = older;
		}
	}
	if (winner == NULL)
		return NULL;
	return arena_printf(route->a,
			    "the older route %s/%s has the same match, and serves it without the "
			    "guards of this route",
			    winner->ns, winner->name);
}
