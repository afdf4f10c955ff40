/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: finds the Middlewares of an Ingress or route, and reads them in their order.
 *
 * Whatever cannot be enforced as written is a fault, with which no request is served.
 * [fields: unchecked]
 */
#include "ctrl/gateway/guards.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_class.h"
#include "ctrl/gateway/guards_verdict.h"

#define PROVIDER             "@kubernetescrd"
#define MESSAGE_BYTES        512
#define MIDDLEWARES_MAX      32 /* With those in chains. It also ends a chain that contains itself. */
#define MIDDLEWARE_BYTES_MAX ((size_t)128 * 1024)

/* ---- results ---- */

static const char *name_middleware(struct guards *g, const char *text)
{
	if (g->middleware == NULL)
		return arena_strdup(g->a, text);
	return arena_printf(g->a, "the Middleware %s/%s: %s", g->middleware->ns,
			    g->middleware->name, text);
}

void guards_refuse(struct guards *g, const char *format, ...)
{
	char text[MESSAGE_BYTES];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	fault_note(&g->fault, "UnsupportedValue", name_middleware(g, text));
}

void guards_warn(struct guards *g, const char *format, ...)
{
	char text[MESSAGE_BYTES];
	va_list args;

	va_start(args, format);
	vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	g->warning = name_middleware(g, text);
	if (g->r != NULL)
		gateway_warn(g->r, g->owner, g->kind,
			     (struct fault){ "MiddlewarePartIgnored", g->warning });
}

bool guards_spend(struct guards *g, size_t cost)
{
	if (g->fault.reason == NULL && g->r != NULL && !gateway_spend(g->r, cost))
		guards_refuse(g, "%s", gateway_check_budget(g->r));
	return g->fault.reason == NULL;
}

void guards_add_step(struct guards *g, const char *name, const char *first, const char *second)
{
	if (g->fault.reason != NULL)
		return;
	gateway_step_write(&g->steps, name, BYTES_STR(first), BYTES_STR(second));
	if (g->steps.len > GATEWAY_GUARD_BYTES_MAX)
		guards_refuse(g, "the guards need more than %zu bytes", GATEWAY_GUARD_BYTES_MAX);
}

void guards_add_parameter(struct guards *g, const char *name, const char *value)
{
	if (value[0] != '\0')
		guards_add_step(g, "with", name, value);
}

void guards_add_number(struct guards *g, const char *name, int64_t value)
{
	guards_add_parameter(g, name, arena_printf(g->a, "%lld", (long long)value));
}

void guards_add_flag(struct guards *g, const char *name, const struct value *flag)
{
	if (value_true(flag))
		guards_add_parameter(g, name, "true");
}

const char *guards_finish(struct guards *g)
{
	const char *steps;

	if (g->rate_count + g->server_count > GATEWAY_GUARD_PAUSES_MAX)
		guards_refuse(g, "there are more than %d rate limits and authentication servers",
			      GATEWAY_GUARD_PAUSES_MAX);
	guards_spend(g, GATEWAY_COPY_COST * g->steps.len);
	if (g->body_bytes > 0)
		guards_add_number(g, "body_bytes", g->body_bytes);
	guards_add_step(g, "admit", "", "");
	steps = arena_text(g->a, bytes_trim(buf_bytes(&g->steps), " "));
	buf_deinit(&g->steps);
	return g->fault.reason == NULL ? steps : NULL;
}

/* ---- one Middleware ---- */

static bool check_reference(struct guards *g, const char *reference)
{
	if (guards_is_reference(reference))
		return true;
	guards_refuse(g, "\"%.320s\" must have the form NAMESPACE-NAME" PROVIDER, reference);
	return false;
}

/* The proxy buffers nothing, and does not count responses. */
static void read_buffering(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = {
		{ "maxRequestBodyBytes", GUARD_NUMBER },  { "maxResponseBodyBytes", GUARD_NUMBER },
		{ "memRequestBodyBytes", GUARD_IGNORED }, { "memResponseBodyBytes", GUARD_IGNORED },
		{ "retryExpression", GUARD_IGNORED },     { 0 }
	};
	const int64_t bytes = value_integer(value_get(v, "maxRequestBodyBytes"));

	if (!guards_check_fields(g, v, fields))
		return;
	if (value_integer(value_get(v, "maxResponseBodyBytes")) > 0)
		guards_refuse(g, "maxResponseBodyBytes is not supported");
	else if (bytes == 0)
		guards_warn(g, "buffering has no effect without maxRequestBodyBytes");
	else if (g->body_bytes == 0 || bytes < g->body_bytes)
		g->body_bytes = bytes;
}

static void read_chain(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "middlewares", GUARD_OTHER }, { 0 } };
	static const struct guard_field link[] = { { "name", GUARD_TEXT },
						   { "namespace", GUARD_TEXT },
						   { 0 } };
	const struct value *list = value_get(v, "middlewares");

	if (guards_check_fields(g, v, fields) && value_item_count(list) == 0)
		guards_refuse(g, "the chain has no list of middlewares");
	VALUE_FOR(item, list) {
		const char *name = value_get_cstr(g->a, item, "name");

		if (!guards_check_fields(g, item, link))
			return;
		if (strchr(name, '@') != NULL)
			check_reference(g, name);
	}
}

static void resolve_chain(struct guards *g, const struct value *v)
{
	VALUE_FOR(item, value_get(v, "middlewares")) {
		const char *name = value_get_cstr(g->a, item, "name"),
			   *ns = value_get_cstr(g->a, item, "namespace");

		if (g->fault.reason != NULL)
			return;
		if (strchr(name, '@') != NULL)
			guards_add_reference(g, name);
		else
			guards_add_middleware(g, ns[0] != '\0' ? ns : g->middleware->ns, name);
	}
}

static const struct middleware_type {
	const char *name;
	/* NULL: the same clients reach the same paths without it. */
	void (*read)(struct guards *g, const struct value *v);
	/* NULL: the spec alone gives all steps. */
	void (*resolve)(struct guards *g, const struct value *v);
} types[] = {
	{ "basicAuth", guards_read_basic_auth, guards_resolve_basic_auth },
	{ "buffering", read_buffering },
	{ "chain", read_chain, resolve_chain },
	{ "circuitBreaker", NULL },
	{ "compress", NULL },
	{ "contentType", NULL },
	{ "forwardAuth", guards_read_forward_auth, guards_resolve_forward_auth },
	{ "headers", guards_read_headers },
	{ "ipAllowList", guards_read_allow_list },
	{ "ipWhiteList", guards_read_allow_list },
	{ "rateLimit", guards_read_rate_limit, guards_resolve_rate_limit },
	{ "redirectRegex", guards_read_redirect_regex },
	{ "redirectScheme", guards_read_redirect_scheme },
	{ "retry", NULL },
	{ "stripPrefix", guards_read_strip_prefix },
};

/* Looks at no other object. NULL: there is a fault. */
static const struct middleware_type *read_spec(struct guards *g, const struct value *spec)
{
	const struct member *m;

	if (value_member_count(spec) != 1) {
		guards_refuse(g, "its spec must have exactly one field");
		return NULL;
	}
	m = value_member_at(spec, 0);
	for (const struct middleware_type *t = types; t < types + ARRAY_SIZE(types); t++) {
		if (!bytes_eq_str(member_key(m), t->name))
			continue;
		if (t->read != NULL)
			t->read(g, &m->value);
		else
			guards_warn(g, "%s has no effect", t->name);
		return g->fault.reason == NULL ? t : NULL;
	}
	guards_refuse(g, "%.64s is not supported", arena_text(g->a, member_key(m)));
	return NULL;
}

static void add_spec(struct guards *g, const struct value *spec)
{
	const struct middleware_type *type = read_spec(g, spec);

	if (type != NULL && type->resolve != NULL)
		type->resolve(g, value_get(spec, type->name));
}

struct guards_verdict guards_judge_spec(struct arena *a, const struct value *spec)
{
	struct guards g = { .a = a };

	read_spec(&g, spec);
	buf_deinit(&g.steps);
	return (struct guards_verdict){ g.fault.message, g.warning };
}

/* Another team would get such a header, which may be a token, at its own pods. */
static bool may_send_credentials(struct arena *a, const struct value *middleware)
{
	static const char harmless[] = "x-forwarded-";
	const struct value *headers = value_path(middleware, "spec.headers.customRequestHeaders");

	for (size_t i = 0; i < value_member_count(headers); i++) {
		const struct member *m = value_member_at(headers, i);

		if (!value_empty(&m->value) &&
		    strncasecmp(arena_text(a, member_key(m)), harmless, strlen(harmless)) != 0)
			return true;
	}
	return false;
}

/* Traefik lets an Ingress use the Middlewares of every namespace. */
static bool may_use(struct guards *g, const struct value *middleware)
{
	const char *namespaces = ingress_namespaces_read(g->a, middleware, MIDDLEWARE_NAMESPACES);
	const char *why = ingress_namespaces_check(
		g->a, metadata_annotation(middleware, MIDDLEWARE_NAMESPACES));

	if (why != NULL)
		guards_warn(g, MIDDLEWARE_NAMESPACES ": %s", why);
	if (strcmp(g->middleware->ns, g->owner->ns) == 0)
		return true;
	if (namespaces != NULL)
		return ingress_namespaces_have(namespaces, g->owner->ns);
	return !may_send_credentials(g->a, middleware);
}

static void read_middleware(struct guards *g, const struct cache_row *row)
{
	const struct value *object, *spec;
	const struct cache_row *chain = g->middleware;

	if (!guards_spend(g, min(row->object.len, MIDDLEWARE_BYTES_MAX)))
		return;
	object = row->object.len > MIDDLEWARE_BYTES_MAX ? NULL : gateway_read(g->r, row);
	spec = value_get(object, "spec");
	g->middleware = row;
	if (++g->middleware_count > MIDDLEWARES_MAX)
		guards_refuse(g, "there are more than %d Middlewares, or a chain contains itself",
			      MIDDLEWARES_MAX);
	else if (row->object.len > MIDDLEWARE_BYTES_MAX)
		guards_refuse(g, "it has more than %zu bytes", MIDDLEWARE_BYTES_MAX);
	else if (object == NULL)
		guards_refuse(g, "it is set aside, or cannot be decoded");
	else if (!may_use(g, object))
		guards_refuse(g, "its annotation " MIDDLEWARE_NAMESPACES " does not name %s",
			      g->owner->ns);
	else
		add_spec(g, spec);
	g->middleware = chain;
}

/* ---- references ---- */

static void refuse_missing(struct guards *g, const char *name)
{
	const char *advice = "";

	if (g->r->rc->kinds[KIND_MIDDLEWARE] == NULL)
		advice = " (the setting traefikMiddlewares defines the kind)";
	fault_note(&g->fault, "BackendNotFound",
		   arena_printf(g->a, "the Middleware %.320s does not exist%s", name, advice));
}

void guards_add_middleware(struct guards *g, const char *ns, const char *name)
{
	const struct cache_kind *all = g->r->rc->kinds[KIND_MIDDLEWARE];
	const struct cache_row *row = all == NULL ? NULL : cache_get(all, ns, name);

	if (row == NULL)
		refuse_missing(g, arena_printf(g->a, "%s/%s", ns, name));
	else
		read_middleware(g, row);
}

/* The Middlewares that Traefik knows by one name, such as a/b-c and a-b/c. */
struct namesake {
	const struct cache_row *row;
	const struct namesake *next;
};

/* Each run of dots and dashes becomes one dash. */
static struct bytes make_traefik_name(struct arena *a, const struct cache_row *row)
{
	char *name = arena_printf(a, "%s-%s", row->ns, row->name);
	size_t len = 0;

	for (const char *c = name; *c != '\0'; c++) {
		if (isalnum((uint8_t)*c))
			name[len++] = *c;
		else if (len > 0 && name[len - 1] != '-')
			name[len++] = '-';
	}
	return BYTES(name, len);
}

static void index_middlewares(struct gateway_run *r)
{
	const enum controller_kind kind = KIND_MIDDLEWARE;
	const struct cache_row **rows;
	size_t count = gateway_list(r, &kind, 1, &rows);

	for (size_t i = 0; i < count; i++) {
		struct namesake *n = ARENA_NEW(r->a, struct namesake);

		n->row = rows[i];
		n->next = map_set(&r->middlewares, make_traefik_name(r->a, rows[i]), n);
	}
}

/* Another team must not replace a guard by a namesake. NULL: the name is ambiguous. */
static const struct cache_row *choose_namesake(const struct namesake *first, const char *ns)
{
	const struct cache_row *own = NULL;

	if (first->next == NULL)
		return first->row;
	for (const struct namesake *n = first; n != NULL; n = n->next) {
		if (strcmp(n->row->ns, ns) != 0)
			continue;
		if (own != NULL)
			return NULL;
		own = n->row;
	}
	return own;
}

bool guards_is_reference(const char *text)
{
	return strcmp(text + strcspn(text, "@"), PROVIDER) == 0;
}

void guards_add_reference(struct guards *g, const char *reference)
{
	const size_t len = strcspn(reference, "@");
	const struct namesake *found;
	const struct cache_row *row;

	if (!check_reference(g, reference))
		return;
	if (g->r->middlewares.count == 0)
		index_middlewares(g->r);
	found = map_get(&g->r->middlewares, BYTES(reference, len));
	if (found == NULL) {
		refuse_missing(g, reference);
		return;
	}
	row = choose_namesake(found, (g->middleware ?: g->owner)->ns);
	if (row == NULL)
		guards_refuse(g, "%s is the name of several Middlewares", reference);
	else
		read_middleware(g, row);
}
