/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the hosts and guarded matches of a route whose requests go to another object.
 *
 * This is only for the status. Nodes use the same functions (shared_hosts.h).
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "api/machinery/tripod/hosts/shared_hosts.h"
#include "ctrl/gateway/gateway.h"

struct host_owner {
	const struct cache_row *row;
	struct ingress_claim claim;
	bool lists_namespaces; /* Itself, and not by its class. */
};

/* The oldest Ingresses whose default backend could serve unknown hosts. */
struct fallbacks {
	struct host_owner without_rules, with_rules;
};

/* ---- Ingresses ---- */

static const struct host_owner *find_wildcard(struct gateway_run *r, const char *host)
{
	const char *dot = strchr(host, '.');
	scoped_free char *wildcard = dot == NULL ? NULL : mem_printf("*%s", dot);

	return wildcard == NULL ? NULL : map_get(&r->ingress_hosts, BYTES_STR(wildcard));
}

/* The order of agent/network/ingress/hosts.c, if x is the newer Ingress. */
static bool speaks_before(const struct host_owner *x, const struct host_owner *y)
{
	return (host_user_compare(x->claim.owner, y->claim.owner)
			?: y->lists_namespaces - x->lists_namespaces) < 0;
}

static void add_ingress_host(struct gateway_run *r, const char *host, const struct host_owner *from)
{
	const struct host_owner *above = find_wildcard(r, host);
	struct host_owner *owner = map_get(&r->ingress_hosts, BYTES_STR(host));
	scoped_arena a = { 0 };

	if (above != NULL && shared_host_excludes(&above->claim, from->row->ns) &&
	    host_user_compare(above->claim.owner, from->claim.owner) < 0)
		return;
	if (owner != NULL && !speaks_before(from, owner))
		return;
	if (owner == NULL)
		owner = ARENA_NEW(r->a, struct host_owner);
	*owner = *from;
	owner->claim.name = arena_strdup(r->a, host);
	map_set(&r->ingress_hosts, BYTES_STR(owner->claim.name), owner);
	while ((host = gateway_host_parent(&a, host)) != NULL &&
	       gateway_spend(r, GATEWAY_NAME_COST)) {
		const uint64_t key = hash_bytes(BYTES_STR(host));

		if (map_get_u64(&r->ingresses_below, key) != NULL)
			break;
		map_set_u64(&r->ingresses_below, key, owner);
	}
}

static void add_dated_host(struct gateway_run *r, const char *host, struct host_owner owner,
			   const struct host_dates *dates)
{
	owner.claim.owner.since_s = host_dates_get(dates, host);
	add_ingress_host(r, host, &owner);
}

static void note_fallback(struct fallbacks *f, const struct host_owner *owner, bool has_rules)
{
	struct host_owner *oldest = has_rules ? &f->with_rules : &f->without_rules;

	if (oldest->row == NULL && (!has_rules || owner->claim.namespaces == NULL))
		*oldest = *owner;
}

static void read_ingress(struct gateway_run *r, const struct cache_row *row, void *fallbacks)
{
	GATEWAY_WORK(row);
	scoped_arena a = { 0 };
	struct host_owner owner = { .row = row, .claim.owner = { row->ns, row->created_s } };
	const struct value *ingress, *class, *rules;
	struct ingress_options options;
	struct host_dates dates;

	if (!gateway_spend(r, row->object.len))
		return;
	ingress = cache_read_work(&a, &work);
	if (!gateway_read_ingress(r, &a, ingress, &class, &options) || options.canary)
		return;
	owner.claim.namespaces = ingress_namespaces_read(r->a, ingress, INGRESS_HOST_NAMESPACES);
	owner.lists_namespaces = owner.claim.namespaces != NULL;
	if (!owner.lists_namespaces)
		owner.claim.namespaces =
			ingress_namespaces_read(r->a, class, INGRESS_HOST_NAMESPACES);
	dates = host_dates_read(&a, ingress);
	rules = value_path(ingress, "spec.rules");
	VALUE_FOR(rule, rules) {
		const char *host = value_get_cstr(&a, rule, "host");

		add_dated_host(r, host[0] == '\0' ? "*" : host, owner, &dates);
	}
	for (size_t i = 0; i < options.alias_count; i++)
		add_dated_host(r, options.aliases[i], owner, &dates);
	if (value_path(ingress, "spec.defaultBackend") != NULL)
		note_fallback(fallbacks, &owner, value_count(rules) > 0);
}

/* ---- listeners ---- */

static uint64_t hash_port_host(const struct listener_port *port, const char *host)
{
	return hash_bytes(BYTES_STR(host)) + (uintptr_t)port;
}

static struct gateway_claim *add_gateway_host(struct gateway_run *r, const struct listener *l,
					      const char *host)
{
	struct gateway_claim *claim = ARENA_NEW(r->a, struct gateway_claim);

	*claim = (struct gateway_claim){
		.name = arena_strdup(r->a, host),
		.listener_host = l->host,
		.is_exclusive =
			!value_is(value_path(l->spec, "allowedRoutes.namespaces.from"), "All"),
		.listener = gateway_date_listener(r, l),
		.agreed_until_s = r->dates.agreed_until_s,
	};
	map_set_u64(&r->gateway_hosts, hash_port_host(l->port, host), claim);
	return claim;
}

/* The most specific one that covers the host; NULL = none. */
static struct gateway_claim *find_nearest(struct gateway_run *r, const struct listener_port *port,
					  const char *host)
{
	struct gateway_claim *claim = NULL;
	scoped_arena a = { 0 };

	for (; host != NULL && claim == NULL; host = gateway_host_parent(&a, host)) {
		gateway_spend(r, GATEWAY_STEP_COST);
		claim = map_get_u64(&r->gateway_hosts, hash_port_host(port, host));
	}
	return claim;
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
	for (size_t i = 0; i < g->listener_count; i++)
		if (g->listeners[i]->served && g->listeners[i]->port->is_shared)
			add_gateway_host(r, g->listeners[i], g->listeners[i]->host);
}

void gateway_read_ingresses(struct gateway_run *r)
{
	const enum controller_kind kind = KIND_INGRESS;
	struct fallbacks fallbacks = { 0 };
	const struct cache_row **rows;
	size_t count;

	r->memory->shares_ports = false;
	for (size_t i = 0; i < r->parent_count && r->parent_list[i]->kind == KIND_GATEWAY; i++)
		find_shared_ports(r, r->parent_list[i]->gateway);
	if (!r->memory->shares_ports)
		return;
	count = gateway_list(r, &kind, 1, &rows);
	gateway_visit(r, rows, count, read_ingress, &fallbacks);
	if (map_get(&r->ingress_hosts, BYTES_STR("*")) != NULL)
		return;
	if (fallbacks.without_rules.row != NULL)
		add_ingress_host(r, "*", &fallbacks.without_rules);
	else if (fallbacks.with_rules.row != NULL)
		add_ingress_host(r, "*", &fallbacks.with_rules);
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

/* Accepts NULL. */
static bool gets_host(struct gateway_run *r, const struct listener_port *port,
		      const struct host_owner *owner)
{
	const struct gateway_claim *nearest;
	enum host_verdict verdict;

	if (owner == NULL)
		return false;
	nearest = find_nearest(r, port, owner->claim.name);
	verdict = nearest == NULL ? HOST_UNCONTESTED : shared_host_decide(&owner->claim, nearest);
	return verdict == HOST_UNCONTESTED || verdict == HOST_OF_OLDER_INGRESS;
}

static const char *describe_loss(const struct route *route, const struct listener *l,
				 const struct host_owner *owner, const char *host)
{
	return arena_printf(
		route->a,
		"the Ingress %s/%s serves %s at port %d, without the filters of this route",
		owner->row->ns, owner->row->name, host, (int)l->number);
}

void gateway_claim_host(struct gateway_run *r, const struct route *route, const struct listener *l,
			const char *host)
{
	struct gateway_claim *claim = l->port->is_shared ? find_nearest(r, l->port, host) : NULL;
	struct host_user user;

	/* A name belongs to its most specific listener. */
	if (claim == NULL || strcmp(claim->listener_host, l->host) != 0)
		return;
	if (strcmp(claim->name, host) != 0)
		claim = add_gateway_host(r, l, host);
	user = gateway_date_host(r, route->row, host);
	if (claim->route.ns == NULL || user.since_s < claim->route.since_s)
		claim->route = user;
}

const char *gateway_check_host(struct gateway_run *r, const struct route *route,
			       const struct listener *l, const char *host)
{
	const struct gateway_claim *claim =
		l->port->is_shared ? find_nearest(r, l->port, host) : NULL;
	const struct host_owner *owner = map_get(&r->ingress_hosts, BYTES_STR(host));

	if (claim == NULL)
		return NULL;
	if (gets_host(r, l->port, owner))
		return describe_loss(route, l, owner, host);
	owner = find_wildcard(r, host);
	if (gets_host(r, l->port, owner) && shared_host_is_kept(&owner->claim, claim))
		return describe_loss(route, l, owner, host);
	return NULL;
}

const char *gateway_check_wildcard(struct gateway_run *r, const struct route *route,
				   const struct listener *l, const char *host)
{
	const struct host_owner *owner =
		map_get_u64(&r->ingresses_below, hash_bytes(BYTES_STR(host)));

	if (!l->port->is_shared || !gets_host(r, l->port, owner))
		return NULL;
	return describe_loss(route, l, owner, owner->claim.name);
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
