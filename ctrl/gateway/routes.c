/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: attaches routes to listeners, adds them to the table and reports their status.
 *
 * Routes are read one at a time and the oldest first, so that a limit refuses the newest.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "base/array.h"
#include "ctrl/gateway/former_certificates.h"
#include "ctrl/gateway/gateway.h"

#define PARENTS_MAX 32 /* In a status. */

static const enum controller_kind kinds[] = { KIND_HTTP_ROUTE, KIND_GRPC_ROUTE, KIND_TLS_ROUTE,
					      KIND_TCP_ROUTE, KIND_UDP_ROUTE };

struct attachments {
	struct binding {
		const struct value *ref;
		struct fault accepted;
	} * bindings; /* For each parentRef that is Tripod's. */
	struct listener **listeners;
	size_t binding_count, listener_count;
	struct value served; /* "listeners" of the record. */
};

static struct value intersect_hosts(const struct route *route, const struct listener *l)
{
	const struct value *names = value_path(route->object, "spec.hostnames");
	struct value hosts = value_list();

	if (value_count(names) == 0)
		value_append(route->a, &hosts, value_str(l->host));
	VALUE_FOR(name, names) {
		const char *host = gateway_hosts_intersect(l->host, value_cstr(route->a, name));

		if (host != NULL)
			value_append(route->a, &hosts, value_str(host));
	}
	return hosts;
}

/* Only the dates that differ from the creation of the route. */
static void add_dates(struct gateway_run *r, const struct route *route, const struct value *hosts,
		      struct value *item)
{
	VALUE_FOR(host, hosts) {
		const char *name = value_cstr(route->a, host);
		const int64_t since_s = gateway_date_host(r, route->row, name).since_s;

		if (since_s != route->row->created_s)
			value_set(route->a, value_need_object(route->a, item, "since"), name,
				  value_int(since_s));
	}
}

static void attach_listener(struct gateway_run *r, struct route *route, struct attachments *to,
			    struct listener *l, struct value hosts)
{
	struct arena *a = route->a;
	struct value *item;

	if (l->last_route == route->row)
		return;
	l->last_route = route->row;
	ARENA_GROW_BY_COUNT(a, to->listeners, to->listener_count);
	to->listeners[to->listener_count++] = l;
	if (!l->served || l->port->udp)
		return;
	item = value_append(a, &to->served, value_object());
	value_set_str(a, item, "id", l->id);
	value_set(a, item, "hosts", hosts);
	if (l->port->is_shared)
		add_dates(r, route, &hosts, item);
	VALUE_FOR(host, &hosts)
		gateway_check_replacements(r, l, value_cstr(a, host));
}

/* The fault is that of the listener that came closest to taking the route. */
static struct fault attach_parent(struct gateway_run *r, struct route *route,
				  struct attachments *to, const struct parent *p,
				  const struct value *ref)
{
	enum { NONE, NAMED, ALLOWED, ATTACHED };
	static const struct fault faults[] = {
		[NONE] = { "NoMatchingParent", "the parent has no such listener" },
		[NAMED] = { "NotAllowedByListeners",
			    "no listener allows this kind of route from this namespace" },
		[ALLOWED] = { "NoMatchingListenerHostname", "no listener has a matching hostname" },
		[ATTACHED] = { NULL, NULL },
	};
	const struct value *section = value_get(ref, "sectionName"), *port = value_get(ref, "port");
	int best = NONE;

	for (size_t i = 0; i < p->listener_count; i++) {
		struct listener *l = &p->listeners[i];
		struct value hosts;

		if ((section != NULL && !value_is(section, l->name)) ||
		    (port != NULL && value_integer(port) != l->number))
			continue;
		best = max(best, NAMED);
		if (!value_list_has(&l->kinds, BYTES_STR(kind_name(route->kind))) ||
		    !gateway_listener_admits(r, l, route->row->ns))
			continue;
		hosts = intersect_hosts(route, l);
		gateway_spend(
			r, GATEWAY_STEP_COST *
				   (1 + value_count(value_path(route->object, "spec.hostnames"))));
		best = max(best, value_count(&hosts) > 0 ? ATTACHED : ALLOWED);
		if (value_count(&hosts) > 0)
			attach_listener(r, route, to, l, hosts);
	}
	if (best == ATTACHED) {
		ARENA_GROW_BY_COUNT(route->a, route->gateways, route->gateway_count);
		route->gateways[route->gateway_count++] = p->gateway;
	}
	return faults[best];
}

const char *gateway_name_route(const struct route *route)
{
	return arena_printf(route->a, "%s/%s %s", route->row->ns, route->row->name,
			    kind_name(route->kind));
}

static void claim_hosts(struct gateway_run *r, const struct route *route,
			const struct attachments *to)
{
	for (size_t i = 0; i < to->listener_count; i++) {
		const struct listener *l = to->listeners[i];
		const struct value hosts = l->served ? intersect_hosts(route, l) : value_list();

		VALUE_FOR(host, &hosts)
			gateway_claim_host(r, route, l, value_cstr(route->a, host));
	}
}

static bool has_guards(const struct value *record)
{
	VALUE_FOR(rule, value_get(record, "rules"))
		if (value_get(rule, "guarded") != NULL)
			return true;
	return false;
}

/* Notes what older objects take from the route. Returns whether Ingresses have all its hosts. */
static bool find_conflicts(struct gateway_run *r, struct route *route, const struct attachments *to,
			   const struct value *record)
{
	const bool is_guarded = has_guards(record);
	size_t kept = 0, lost = 0;
	const char *why;

	for (size_t i = 0; i < to->listener_count; i++) {
		const struct listener *l = to->listeners[i];
		const struct value hosts = l->served ? intersect_hosts(route, l) : value_list();

		VALUE_FOR(host, &hosts) {
			const char *name = value_cstr(route->a, host);

			why = gateway_check_host(r, route, l, name);
			kept += why == NULL;
			lost += why != NULL;
			if (why == NULL && is_guarded)
				why = gateway_check_wildcard(r, route, l, name);
			if (why != NULL)
				fault_note(&route->conflict, "HostnameConflict", why);
		}
	}
	why = gateway_claim_matches(r, route, record);
	if (why != NULL)
		fault_note(&route->conflict, "MatchConflict", why);
	if (route->conflict.reason != NULL)
		gateway_warn(r, route->row, route->kind, route->conflict);
	return lost > 0 && kept == 0;
}

/* Returns why no parent accepts it. */
static struct fault serve_route(struct gateway_run *r, struct route *route,
				const struct attachments *to)
{
	struct value record = value_object(), rules = gateway_convert_rules(r, route);
	const struct cache_row *row = route->row;
	struct arena *a = route->a;
	const char *why;

	value_set_str(a, &record, "name", gateway_name_route(route));
	value_set(a, &record, "created", value_int(row->created_s));
	if (route->kind == KIND_GRPC_ROUTE)
		value_set(a, &record, "grpc", value_bool(true));
	value_set(a, &record, "listeners", to->served);
	value_set(a, &record, "rules", rules);
	why = gateway_check_budget(r) ?: gateway_route_check(a, &record);
	if (why == NULL && value_count(&to->served) > 0)
		why = gateway_add_record(r, route, &record);
	if (why != NULL) {
		gateway_close_route(r, route, &record);
		return (struct fault){ "UnsupportedValue", why };
	}
	claim_hosts(r, route, to);
	if (find_conflicts(r, route, to, &record))
		return route->conflict;
	if (route->valid_rules == 0 && route->dropped.reason != NULL)
		return route->dropped;
	for (size_t i = 0; i < to->listener_count; i++) {
		struct listener *l = to->listeners[i];

		l->routes++;
		if (l->served && l->port->udp && l->port->udp_route.type == VALUE_NULL)
			l->port->udp_route = value_copy_deep(r->a, &record);
	}
	return (struct fault){ 0 };
}

static void report_route(struct gateway_run *r, const struct route *route,
			 const struct attachments *to, struct fault refusal)
{
	const struct value *stored = value_path(route->object, "status.parents");
	struct value entries = value_list();
	struct arena *a = route->a;

	for (size_t i = 0; i < to->binding_count; i++) {
		struct binding b = to->bindings[i];
		struct condition_list c = gateway_begin_conditions(
			r, a, route->row, gateway_find_entry(a, stored, "parentRef", b.ref));

		fault_note(&b.accepted, refusal.reason, refusal.message);
		gateway_add_verdict(&c, "Accepted", b.accepted);
		gateway_add_verdict(&c, "ResolvedRefs", route->resolved);
		if (b.accepted.reason == NULL && route->dropped.reason != NULL)
			gateway_add_condition(&c, "PartiallyInvalid", true, route->dropped);
		if (route->conflict.reason != NULL)
			gateway_add_condition(&c, "Conflicted", true, route->conflict);
		value_append(a, &entries, gateway_make_entry(&c, "parentRef", b.ref));
	}
	gateway_report_entries(r, a, route->row, route->object, "parents", &entries, PARENTS_MAX);
}

static void read_route(struct gateway_run *r, struct arena *a, const struct cache_row *row)
{
	GATEWAY_WORK(row);
	struct value *object = gateway_may_report(r) ? cache_read_work(a, &work) : NULL;
	struct route route = { .a = a, .row = row, .object = object };
	struct attachments to = { .served = value_list() };
	struct fault refusal = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		if (row->kind == r->rc->kinds[kinds[i]])
			route.kind = kinds[i];
	if (object == NULL) {
		gateway_warn(r, row, route.kind,
			     (struct fault){
				     "NotServed",
				     gateway_check_budget(r)
					     ?: "the route is set aside, or cannot be decoded" });
		gateway_close_unread_route(r, &route);
		return;
	}
	json_numbers(object);
	VALUE_FOR(ref, value_path(object, "spec.parentRefs")) {
		const struct parent *p = gateway_find_parent(r, ref, row->ns);
		struct fault accepted;

		if (p == NULL)
			continue;
		accepted = attach_parent(r, &route, &to, p, ref);
		ARENA_GROW_BY_COUNT(a, to.bindings, to.binding_count);
		to.bindings[to.binding_count++] = (struct binding){ ref, accepted };
	}
	if (to.binding_count > 0) {
		refusal = serve_route(r, &route, &to);
		gateway_warn_of_annotations(r, row, route.kind, object);
	}
	report_route(r, &route, &to, refusal);
}

static void visit_route(struct gateway_run *r, const struct cache_row *row, void *arena)
{
	read_route(r, arena, row);
	arena_reset(arena);
	/* Only now, so that the size of its own status cannot change whether a route is served. */
	gateway_spend(r, row->object.len);
}

void gateway_read_routes(struct gateway_run *r)
{
	const struct cache_row **rows;
	const size_t count = gateway_list(r, kinds, ARRAY_SIZE(kinds), &rows);
	scoped_arena a = { 0 };

	arena_init(&a, 64 * 1024);
	gateway_visit(r, rows, count, visit_route, &a);
	gateway_close_bypasses(r);
}
