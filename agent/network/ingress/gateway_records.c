/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: matches and rules of routes as the records that gateway.lua executes.
 *
 *   M1   next,M2, method,GET, header,x-stage,beta rule,R,    conditions, and the rule if all hold
 *   R    set,X-A,1 draw,10, backend,9,B1 backend,1,B2
 *   B1   pool,gateway_shop:web:80:http,
 *
 * A record is a list of steps. Each has a name and two arguments, which are percent-encoded. The key of a
 * record is the digest of its steps, so it never changes in a running HAProxy.
 * [fields: unchecked]
 */
#include <ctype.h>

#include "agent/network/ingress/digests.h"
#include "agent/network/ingress/gateway_routes_impl.h"
#include "agent/network/ingress/guards/config.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/array.h"
#include "base/limits.h"

/* No step if the member is absent. */
static void add_member(struct buf *out, const char *name, const struct value *object,
		       const char *key)
{
	const struct value *v = value_get(object, key);

	if (v != NULL && v->type == VALUE_INT)
		buf_printf(out, " %s,%lld,", name, (long long)v->integer);
	else if (v != NULL)
		gateway_step_write(out, name, value_bytes(v), BYTES(NULL, 0));
}

/* Returns its key. HAProxy would split a line that is longer than its buffer. Requests that need a missing record
 * get 500. */
static const char *add_record(struct gateway_maker *m, const struct buf *steps)
{
	const char *key = ingress_digest(m->a, buf_bytes(steps));

	if (strlen(key) + steps->len >= (size_t)LIMIT_INGRESS_HEADER_BYTES)
		m->problem = "a rule of a route is too large";
	else if (map_set(&m->record_keys, BYTES_STR(key), m) == NULL)
		buf_printf(&m->records, "%s%.*s\n", key, BYTES_ARGS(*steps));
	return key;
}

/* ---- matches ---- */

/* Of several with the same name, the API wants only the first. */
static void add_comparisons(struct gateway_maker *m, struct buf *out, const struct value *list,
			    bool headers)
{
	static const char *const steps[2][2] = { { "query_like", "query" },
						 { "header_like", "header" } };
	struct map seen = { 0 };

	VALUE_FOR(item, list) {
		char *name = value_get_cstr(m->a, item, "name");

		for (char *c = name; headers && *c != '\0'; c++)
			*c = (char)tolower((uint8_t)*c);
		if (map_set(&seen, BYTES_STR(name), name) == NULL)
			gateway_step_write(
				out, steps[headers][value_is(value_get(item, "type"), "Exact")],
				BYTES_STR(name), value_get_bytes(item, "value"));
	}
	map_deinit(&seen);
}

const char *gateway_write_match(struct gateway_maker *m, const struct value *match,
				const char *rule, const char *next, bool *ret_has_conditions)
{
	scoped_buf line = { 0 };
	size_t begin;

	if (next != NULL)
		buf_printf(&line, " next,%s,", next);
	begin = line.len;
	add_member(&line, "method", match, "method");
	add_member(&line, "suffix", match, "suffix");
	add_comparisons(m, &line, value_get(match, "headers"), true);
	add_comparisons(m, &line, value_get(match, "queryParams"), false);
	if (value_is(value_path(match, "path.type"), "RegularExpression"))
		add_member(&line, "path_like", value_get(match, "path"), "value");
	*ret_has_conditions = line.len > begin;
	buf_printf(&line, " rule,%s,", rule);
	return add_record(m, &line);
}

/* ---- filters ---- */

static void add_modifier(struct buf *out, const struct value *modifier, bool response)
{
	VALUE_FOR(name, value_get(modifier, "remove"))
		gateway_step_write(out, response ? "response_remove" : "remove", value_bytes(name),
				   BYTES(NULL, 0));
	VALUE_FOR(h, value_get(modifier, "set"))
		gateway_step_write(out, response ? "response_set" : "set",
				   value_get_bytes(h, "name"), value_get_bytes(h, "value"));
	VALUE_FOR(h, value_get(modifier, "add"))
		gateway_step_write(out, response ? "response_add" : "add",
				   value_get_bytes(h, "name"), value_get_bytes(h, "value"));
}

static void add_target(struct buf *out, const struct value *target)
{
	add_member(out, "host", target, "hostname");
	add_member(out, "path", value_get(target, "path"), "replaceFullPath");
	add_member(out, "prefix", value_get(target, "path"), "replacePrefixMatch");
}

static void add_cors(struct buf *out, const struct value *cors)
{
	static const char *const lists[] = { "allowOrigins", "allowMethods", "allowHeaders",
					     "exposeHeaders" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		scoped_buf text = { 0 };

		VALUE_FOR(item, value_get(cors, lists[i])) {
			buf_add_str(&text, text.len > 0 ? ", " : "");
			buf_add(&text, value_bytes(item).data, value_bytes(item).len);
		}
		gateway_step_write(out, "cors", BYTES_STR(lists[i]), buf_bytes(&text));
	}
	buf_printf(out, " cors,maxAge,%lld cors,allowCredentials,%s",
		   (long long)value_integer(value_get(cors, "maxAge")),
		   value_true(value_get(cors, "allowCredentials")) ? "true" : "");
}

static void add_filters(struct buf *out, const struct value *filters)
{
	VALUE_FOR(filter, filters) {
		const struct value *redirect = value_get(filter, "requestRedirect");

		add_modifier(out, value_get(filter, "requestHeaderModifier"), false);
		add_modifier(out, value_get(filter, "responseHeaderModifier"), true);
		add_target(out, redirect ?: value_get(filter, "urlRewrite"));
		add_member(out, "redirect", redirect, "statusCode");
		add_member(out, "scheme", redirect, "scheme");
		add_member(out, "port", redirect, "port");
		if (value_get(filter, "cors") != NULL)
			add_cors(out, value_get(filter, "cors"));
	}
}

/* ---- backends ---- */

/* False: a file is missing, so that no connection may be made. */
static bool secure_pool(struct gateway_maker *m, const struct gateway_listener *l, const char *ns,
			const struct value *tls, struct ingress_pool *pool)
{
	const struct value *identity = value_get(l->gateway, "identity");
	bool system = value_true(value_get(tls, "system"));

	pool->hostname = value_get_cstr(m->a, tls, "hostname");
	pool->authorities = system ? m->node->system_authorities
				   : gateway_authorities_file(m, ns, value_get(tls, "authorities"));
	pool->identity = gateway_client_identity_file(m, identity);
	if (system && pool->authorities == NULL)
		m->problem = "a BackendTLSPolicy needs the system's CAs, which are not installed";
	if (pool->authorities == NULL || (identity != NULL && pool->identity == NULL))
		return false;
	pool->name =
		arena_printf(m->a, "%s:%s:%s:%s" INGRESS_VERIFIED_POOL, pool->name, pool->hostname,
			     system ? "system" : pool->authorities, pool->identity ?: "");
	return true;
}

/* NULL: the backend is invalid. */
static const char *need_pool(struct gateway_maker *m, const struct gateway_listener *l,
			     const struct value *backend, bool sticky)
{
	const char *ns = value_get_cstr(m->a, backend, "namespace"),
		   *name = value_get_cstr(m->a, backend, "name"), *variant = "http", *why;
	const struct value *tls = value_get(backend, "tls");
	struct ingress_pool pool = {
		.service = arena_printf(m->a, "%s/%s", ns, name),
		.port = arena_printf(m->a, "%d", (int)value_integer(value_get(backend, "port"))),
	};
	const struct service *service = services_get(m->node->services, BYTES_STR(pool.service));

	if (l->protocol != INGRESS_LISTEN_HTTP && l->protocol != INGRESS_LISTEN_HTTPS) {
		pool.stream = true;
		variant = "tcp";
	} else if (value_true(value_get(backend, "h2"))) {
		pool.protocol = INGRESS_GRPC;
		variant = "h2";
	}
	pool.name = arena_printf(m->a, "gateway_%s:%s:%s:%s", ns, name, pool.port, variant);
	if (sticky && !pool.stream) {
		pool.cookie = INGRESS_POD_COOKIE;
		pool.name = arena_printf(m->a, "%s:_sticky", pool.name);
	}
	if (service == NULL || (tls != NULL && l->protocol != INGRESS_LISTEN_PASSTHROUGH &&
				!secure_pool(m, l, ns, tls, &pool)))
		return NULL;
	if (map_get(&m->pool_names, BYTES_STR(pool.name)) != NULL)
		return pool.name;
	why = ingress_pool_reserve(m->a, &m->quota, ns, service, pool.port);
	if (why != NULL) {
		m->problem = arena_printf(m->a, "the backend %s: %s", pool.service, why);
		return NULL;
	}
	map_set(&m->pool_names, BYTES_STR(pool.name), m);
	ARENA_GROW_BY_COUNT(m->a, m->pools, m->pool_count);
	m->pools[m->pool_count++] = pool;
	return pool.name;
}

/* "ns/name HTTPRoute" as "HTTPRoute/ns/name". */
static const char *name_object(struct gateway_maker *m, const struct value *route)
{
	char *kind = arena_printf(m->a, "%.400s", value_get_cstr(m->a, route, "name"));
	const char *name = strsep(&kind, " ");
	scoped_buf text = { 0 };

	buf_add_escaped(&text, BYTES_STR(kind ?: ""), "");
	buf_add_byte(&text, '/');
	buf_add_escaped(&text, BYTES_STR(name), "/");
	return arena_text(m->a, buf_bytes(&text));
}

/* Returns the pool that gets all requests unchanged; NULL = none. */
static const char *add_backends(struct gateway_maker *m, const struct gateway_listener *l,
				const struct value *backends, bool sticky, struct buf *out)
{
	scoped_buf choices = { 0 }, own = { 0 };
	const char *only = NULL;
	int64_t total = 0;

	VALUE_FOR(backend, backends) {
		const int64_t weight = value_integer(value_get(backend, "weight"));
		const char *pool = need_pool(m, l, backend, sticky), *key;

		buf_reset(&own);
		buf_printf(&own, " pool,%s,", pool ?: "");
		add_filters(&own, value_get(backend, "filters"));
		key = add_record(m, &own);
		buf_printf(&choices, " backend,%d,%s", (int)weight, key);
		total += weight;
		if (sticky && pool != NULL)
			buf_printf(out, " keep,%s,%s", key, pool);
		if (value_count(backends) == 1 && value_empty(value_get(backend, "filters")))
			only = pool;
	}
	if (total > 0)
		buf_printf(out, " draw,%lld,%.*s", (long long)total, BYTES_ARGS(choices));
	return only;
}

static void add_guards(struct gateway_maker *m, const struct value *guarded, struct buf *out)
{
	scoped_buf steps = { 0 };

	m->routes->has_guards = true;
	buf_printf(&steps, " %.*s", BYTES_ARGS(value_get_bytes(guarded, "steps")));
	buf_printf(out, " guards,%s,", add_record(m, &steps));
	add_filters(out, value_get(guarded, "filters"));
}

static void add_session(struct gateway_maker *m, const struct value *session, struct buf *out)
{
	const char *lifetime = arena_printf(
		m->a, "%lld", (long long)value_integer(value_get(session, "lifetime")));

	m->routes->has_guards = true;
	gateway_step_write(out, "session", value_get_bytes(session, "name"), BYTES_STR(lifetime));
	if (value_true(value_get(session, "permanent")))
		buf_add_str(out, " permanent,,");
}

struct gateway_rule gateway_write_rule(struct gateway_maker *m, const struct gateway_listener *l,
				       const struct value *route, const struct value *rule)
{
	const struct value *guarded = value_get(rule, "guarded"),
			   *session = value_get(rule, "session");
	const bool plain = guarded == NULL && session == NULL &&
			   value_empty(value_get(rule, "filters")) &&
			   value_get(rule, "timeout") == NULL;
	struct gateway_rule written = { .object = name_object(m, route) };
	scoped_buf line = { 0 };
	const char *pool;

	/* Clients of gRPC read 503 as UNAVAILABLE. */
	buf_printf(&line, " object,%s, failure,%d,", written.object,
		   value_true(value_get(route, "grpc")) ? 503 : 500);
	if (session != NULL)
		add_session(m, session, &line);
	add_filters(&line, value_get(rule, "filters"));
	if (guarded != NULL)
		add_guards(m, guarded, &line);
	add_member(&line, "timeout", rule, "timeout");
	pool = add_backends(m, l, value_get(guarded ?: rule, "backends"), session != NULL, &line);
	written.pool = plain ? pool : NULL;
	written.key = add_record(m, &line);
	return written;
}
