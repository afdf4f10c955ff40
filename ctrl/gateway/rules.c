/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts the rules of all kinds of routes to the one form of the table, which follows HTTPRoute.
 *
 * A rule that cannot be served as written keeps its valid matches and loses its backends. Its requests then
 * fail, and do not reach another rule that lacks, for example, its filter for authentication.
 * [fields: unchecked]
 */
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/ingress_path.h"
#include "base/crc32c.h"
#include "ctrl/gateway/guards.h"

#define UNSUPPORTED "UnsupportedValue"
#define GRPC_TIMEOUT_MS                                                                            \
	(3600 * 1000) /* Streams are silent for long, and GRPCRoute has no timeouts. */

static bool note_unsupported(struct fault *f, const char *why)
{
	if (why != NULL)
		fault_note(f, UNSUPPORTED, why);
	return why != NULL;
}

/* ---- matches ---- */

static void set_path(struct arena *a, struct value *match, const char *type, const char *text)
{
	struct value *path = value_set(a, match, "path", value_object());

	value_set_str(a, path, "type", type);
	value_set_str(a, path, "value", text);
}

/* A part of the path of gRPC. Its anchors would never match there. */
static const char *read_pattern(struct arena *a, const char *text)
{
	size_t len;

	text += text[0] == '^';
	len = strlen(text);
	len -= len > 1 && text[len - 1] == '$' && text[len - 2] != '\\';
	return len == 0 ? "[^/]+" : arena_strndup(a, text, len);
}

/* A call is a request for /SERVICE/METHOD. Returns why the match is invalid, or NULL. */
static const char *convert_call(struct arena *a, struct value *match)
{
	const struct value *call = value_get(match, "method");
	const char *service = value_get_cstr(a, call, "service"),
		   *method = value_get_cstr(a, call, "method"),
		   *type = gateway_text(a, call, "type", "Exact");

	value_remove(match, "method");
	if (strcmp(type, "Exact") != 0) {
		set_path(a, match, type,
			 arena_printf(a, "/(?:%s)/(?:%s)", read_pattern(a, service),
				      read_pattern(a, method)));
		return ingress_path_check(a, BYTES_STR(service))
			       ?: ingress_path_check(a, BYTES_STR(method));
	}
	service += service[0] == '.';
	if (service[0] != '\0')
		set_path(a, match, method[0] != '\0' ? "Exact" : "PathPrefix",
			 arena_printf(a, "/%s/%s", service, method));
	else if (method[0] != '\0')
		value_set_str(a, match, "suffix", arena_printf(a, "/%s", method));
	return NULL;
}

static size_t weigh_comparison(const struct value *v, const char *key)
{
	return value_is(value_get(v, "type"), "RegularExpression")
		       ? gateway_pattern_cost(value_get_bytes(v, key))
		       : 0;
}

static size_t weigh_match(const struct value *match)
{
	const struct value *call = value_get(match, "method");
	size_t cost = weigh_comparison(value_get(match, "path"), "value") +
		      weigh_comparison(call, "service") + weigh_comparison(call, "method");

	VALUE_FOR(item, value_get(match, "headers"))
		cost += weigh_comparison(item, "value");
	VALUE_FOR(item, value_get(match, "queryParams"))
		cost += weigh_comparison(item, "value");
	return cost;
}

static struct value convert_matches(struct gateway_run *r, const struct route *route,
				    const struct value *rule, struct fault *f)
{
	const struct value *given = value_get(rule, "matches");
	struct value matches = value_list();
	struct arena *a = route->a;

	if (given != NULL && given->type != VALUE_LIST) {
		note_unsupported(f, "matches is not a list");
		return matches;
	}
	for (size_t i = 0; i < max(value_count(given), (size_t)1); i++) {
		struct value match = value_copy(a, value_at(given, i));
		const char *why;

		if (note_unsupported(f, match.type == VALUE_OBJECT ? NULL
								   : "a match is not an object"))
			continue;
		gateway_spend(r, weigh_match(&match));
		if (!gateway_may_report(r))
			break;
		gateway_check_members(a, &match, ",headers,method,path,queryParams,", UNSUPPORTED,
				      f);
		why = route->kind == KIND_GRPC_ROUTE ? convert_call(a, &match) : NULL;
		if (value_get(&match, "path") == NULL)
			set_path(a, &match, "PathPrefix", "/");
		if (!note_unsupported(f, why ?: gateway_match_check(a, &match)))
			value_append(a, &matches, match);
	}
	return matches;
}

/* ---- backends ---- */

static bool is_guard(const struct value *filter)
{
	return value_is(value_get(filter, "type"), "ExtensionRef") ||
	       value_is(value_get(filter, "type"), "ExternalAuth");
}

static void copy_filters(struct route *route, struct value *to, const struct value *filters,
			 struct fault *f)
{
	VALUE_FOR(filter, filters)
		if (is_guard(filter))
			note_unsupported(f,
					 "ExtensionRef and ExternalAuth must be filters of a rule, "
					 "not of a backend");
	if (value_count(filters) > 0 &&
	    !note_unsupported(f, gateway_filters_check(route->a, filters)))
		value_set(route->a, to, "filters", *filters);
}

const struct value *gateway_service_port(const struct value *service, int64_t number, bool udp)
{
	VALUE_FOR(port, value_path(service, "spec.ports"))
		if (value_integer(value_get(port, "port")) == number &&
		    value_is(value_get(port, "protocol"), udp ? "UDP" : "TCP"))
			return port;
	return NULL;
}

/* Returns why a Service cannot be a backend, or NULL. */
static const char *check_service(const struct cache_row *row, const struct value *service)
{
	/* One request in a loop would take all connections of HAProxy, also those of Ingresses. */
	if (cache_has_label(row, GATEWAY_MANAGED_LABEL, NULL))
		return "belongs to a Gateway";
	return value_is(value_path(service, "spec.type"), "ExternalName")
		       ? "has the type ExternalName"
		       : NULL;
}

/* An invalid backend gets no Service. It keeps its weight, since that share of requests must fail. */
static void resolve_backend(struct gateway_run *r, struct route *route, const struct value *to,
			    struct value *backend)
{
	const struct reference ref = { route->kind, route->row->ns, to, "InvalidKind",
				       "BackendNotFound" };
	const struct cache_row *row = gateway_resolve(r, &ref, KIND_SERVICE, &route->resolved);
	const int64_t number = value_integer(value_get(to, "port"));
	const bool udp = route->kind == KIND_UDP_ROUTE;
	const struct value *service = gateway_read(r, row),
			   *port = gateway_service_port(service, number, udp);
	struct arena *a = route->a;
	const char *why;

	if (row == NULL)
		return;
	gateway_spend(r, value_count(value_path(service, "spec.ports")));
	why = check_service(row, service);
	if (why != NULL) {
		fault_note(&route->resolved, "InvalidKind",
			   arena_printf(a, "the Service %s %s, which is not supported", row->name,
					why));
		return;
	}
	if (port == NULL) {
		fault_note(&route->resolved, "BackendNotFound",
			   arena_printf(a, "the Service %s has no %s port %lld", row->name,
					udp ? "UDP" : "TCP", (long long)number));
		return;
	}
	if (!udp && !gateway_apply_policy(r, route, row, value_get_cstr(a, port, "name"), backend))
		return;
	if (route->kind == KIND_HTTP_ROUTE && value_get(backend, "tls") == NULL &&
	    value_is(value_get(port, "appProtocol"), "kubernetes.io/wss")) {
		fault_note(&route->resolved, "UnsupportedProtocol",
			   arena_printf(a, "the Service %s needs a BackendTLSPolicy", row->name));
		return;
	}
	value_set_str(a, backend, "namespace", row->ns);
	value_set_str(a, backend, "name", row->name);
	value_set(a, backend, "port", value_int(number));
	if (route->kind == KIND_GRPC_ROUTE ||
	    value_is(value_get(port, "appProtocol"), "kubernetes.io/h2c"))
		value_set(a, backend, "h2", value_bool(true));
}

static struct value convert_backends(struct gateway_run *r, struct route *route,
				     const struct value *rule, struct fault *f)
{
	struct value backends = value_list();

	VALUE_FOR(to, value_get(rule, "backendRefs")) {
		int64_t weight = value_get(to, "weight") == NULL
					 ? 1
					 : value_integer(value_get(to, "weight"));
		struct value backend = value_object();

		value_set(route->a, &backend, "weight", value_int(weight));
		resolve_backend(r, route, to, &backend);
		copy_filters(route, &backend, value_get(to, "filters"), f);
		if (weight != 0)
			value_append(route->a, &backends, backend);
	}
	return backends;
}

/* ---- guards ---- */

static void read_guard(struct guards *g, struct route *route, const struct value *filter)
{
	const struct value *ref = value_get(filter, "extensionRef"),
			   *auth = value_get(filter, "externalAuth");
	struct value backend = value_object();

	if (value_count(filter) != 2) {
		guards_refuse(g, "the fields of a filter do not fit its type");
	} else if (auth != NULL) {
		resolve_backend(g->r, route, value_get(auth, "backendRef"), &backend);
		guards_read_external_auth(g, auth, &backend);
	} else if (value_is(value_get(ref, "group"), TRAEFIK_GROUP) &&
		   value_is(value_get(ref, "kind"), kind_name(KIND_MIDDLEWARE))) {
		guards_add_middleware(g, route->row->ns, value_get_cstr(g->a, ref, "name"));
		fault_note(&route->resolved, g->fault.reason, g->fault.message);
	} else {
		fault_note(&g->fault, "InvalidKind",
			   "extensionRef must be a Middleware of " TRAEFIK_GROUP);
		fault_note(&route->resolved, g->fault.reason, g->fault.message);
	}
}

/*
 * All guards run in the place of the first. What follows them moves to the member "guarded", so that an agent
 * that knows no guards finds a rule without backends.
 */
static void convert_filters(struct gateway_run *r, struct route *route, const struct value *filters,
			    struct value *result, struct fault *f)
{
	struct guards g = { .r = r, .a = route->a, .owner = route->row, .kind = route->kind };
	struct value before = value_list(), after = value_list(), *others = &before;
	struct value guarded = value_object();
	struct arena *a = route->a;
	const char *steps;

	if (!value_empty(filters) && filters->type != VALUE_LIST) {
		note_unsupported(f, "filters is not a list");
		return;
	}
	for (size_t i = 0; i < value_item_count(filters); i++) {
		const struct value *filter = value_item(filters, i);

		if (is_guard(filter)) {
			read_guard(&g, route, filter);
			others = &after;
		} else {
			value_append(a, others, *filter);
		}
	}
	copy_filters(route, result, &before, f);
	if (others == &before)
		return;
	for (size_t i = 0; i < route->gateway_count && g.has_allow_list; i++)
		if (gateway_hides_clients(r, route->gateways[i]))
			guards_refuse(&g,
				      "ipAllowList needs the addresses of clients, which an "
				      "external service proxy hides for a Gateway with UDP; give "
				      "the UDP listeners of %s their own Gateway",
				      route->gateways[i]->own.row->name);
	steps = guards_finish(&g);
	if (note_unsupported(f, g.fault.message))
		return;
	value_set_str(a, &guarded, "steps", steps);
	copy_filters(route, &guarded, &after, f);
	value_take(a, &guarded, result, "backends");
	value_remove(result, "backends");
	value_set(a, result, "guarded", guarded);
}

/* ---- sessions ---- */

/* In seconds; 0: there is none. */
static int64_t read_lifetime(const struct value *text, struct fault *f)
{
	int64_t nanos = 0;
	scoped_err struct err *e = text == NULL ? NULL : duration_parse(value_bytes(text), &nanos);

	if (e != NULL || nanos < 0)
		note_unsupported(f, "absoluteTimeout is invalid");
	return nanos > 0 ? max(nanos / 1000000000, INT64_C(1)) : 0;
}

/* Rules must not share a session, so the default name of its cookie is that of the route and rule. */
static struct value convert_session(const struct route *route, size_t index, const struct value *v,
				    struct fault *f)
{
	struct arena *a = route->a;
	const char *id = arena_printf(a, "%s/%s/%zu", route->row->ns, route->row->name, index);
	struct value session = value_object(), name = value_text(value_get_bytes(v, "sessionName"));

	gateway_check_members(a, v, ",absoluteTimeout,cookieConfig,sessionName,type,", UNSUPPORTED,
			      f);
	gateway_check_members(a, value_get(v, "cookieConfig"), ",lifetimeType,", UNSUPPORTED, f);
	if (strcmp(gateway_text(a, v, "type", "Cookie"), "Cookie") != 0)
		note_unsupported(f, "sessionPersistence supports only the type Cookie");
	if (value_empty(&name))
		name = value_str(arena_printf(a, "session-%08x", crc32c(0, id, strlen(id))));
	if (gateway_header_name_check(&name) != NULL)
		note_unsupported(f, "sessionName is not valid as the name of a cookie");
	value_set(a, &session, "name", name);
	value_set(a, &session, "lifetime",
		  value_int(read_lifetime(value_get(v, "absoluteTimeout"), f)));
	if (value_is(value_path(v, "cookieConfig.lifetimeType"), "Permanent"))
		value_set(a, &session, "permanent", value_bool(true));
	return session;
}

/* ---- rules ---- */

/* A request is sent once, so the shorter of both timeouts applies. 0: there is none. */
static int64_t read_timeout(const struct value *timeouts, struct fault *f)
{
	int64_t shortest = GATEWAY_TIMEOUT_MS_MAX;

	for (int i = 0; i < 2; i++) {
		const struct value *text =
			value_get(timeouts, i == 0 ? "request" : "backendRequest");
		int64_t nanos = 0;
		struct err *e = text == NULL ? NULL : duration_parse(value_bytes(text), &nanos);

		if (!note_unsupported(f, e == NULL ? NULL : "a timeout is invalid") && nanos > 0)
			shortest = min(shortest, max(nanos / 1000000, INT64_C(1)));
		err_free(e);
	}
	return value_empty(timeouts) ? 0 : shortest;
}

static struct value convert_rule(struct gateway_run *r, struct route *route, size_t index,
				 const struct value *rule, struct fault *f)
{
	int64_t timeout = route->kind == KIND_GRPC_ROUTE
				  ? GRPC_TIMEOUT_MS
				  : read_timeout(value_get(rule, "timeouts"), f);
	const struct value *session = value_get(rule, "sessionPersistence");
	struct value result = value_object();
	struct arena *a = route->a;

	gateway_check_members(a, rule,
			      ",backendRefs,filters,matches,name,sessionPersistence,timeouts,",
			      UNSUPPORTED, f);
	value_set(a, &result, "matches", convert_matches(r, route, rule, f));
	value_set(a, &result, "backends", convert_backends(r, route, rule, f));
	convert_filters(r, route, value_get(rule, "filters"), &result, f);
	if (session != NULL)
		value_set(a, &result, "session", convert_session(route, index, session, f));
	if (timeout != 0)
		value_set(a, &result, "timeout", value_int(timeout));
	if (f->reason != NULL) {
		value_remove(&result, "backends");
		value_remove(&result, "filters");
		value_remove(&result, "guarded");
		value_remove(&result, "session");
	}
	return result;
}

struct value gateway_convert_rules(struct gateway_run *r, struct route *route)
{
	bool has_matches = route->kind == KIND_HTTP_ROUTE || route->kind == KIND_GRPC_ROUTE;
	struct value rules = value_list();

	VALUE_FOR(rule, value_path(route->object, "spec.rules")) {
		size_t index = value_count(&rules);
		struct fault f = { 0 };

		/* A route beyond the budget still needs its matches, to close those with guards. */
		gateway_spend(r, GATEWAY_STEP_COST);
		if (!gateway_may_report(r))
			break;
		if (!has_matches && index > 0)
			note_unsupported(&f, "only the first rule applies");
		value_append(route->a, &rules, convert_rule(r, route, index, rule, &f));
		if (f.reason == NULL)
			route->valid_rules++;
		else /* The API prescribes the first two words. */
			fault_note(&route->dropped, f.reason,
				   arena_printf(route->a, "Dropped Rule spec.rules[%zu]: %s", index,
						f.message));
	}
	return rules;
}
