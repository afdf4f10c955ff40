/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: closes the rules whose guards cannot be updated.
 *
 * If such a rule were left out, a rule with a shorter path would serve its requests without a guard. If the
 * route is too costly to read, its matches come from the stored table. These may be outdated or absent, so the
 * other rules that lead to its namespace are closed too.
 * [fields: unchecked]
 */
#include "api/machinery/codec/json.h"
#include "ctrl/gateway/gateway.h"

#define EVERY_HOST "(every)" /* Not valid as a name. */

static const struct cache_row *find_part(struct gateway_run *r, size_t number)
{
	return gateway_find(r, KIND_SECRET, GATEWAY_TABLE_NAMESPACE,
			    gateway_table_name(r->a, "routes", arena_printf(r->a, "%zu", number)));
}

static char *copy_lines(struct gateway_run *r, const struct cache_row *part)
{
	return value_cstr(r->a, value_path(gateway_read(r, part), "data.routes"));
}

static bool parse_record(struct arena *a, const char *line, struct value *ret)
{
	scoped_err struct err *e = json_parse(a, BYTES_STR(line), ret);

	return e == NULL;
}

static struct value close_rule(struct arena *a, const struct value *rule)
{
	struct value closed = value_object();

	value_take(a, &closed, rule, "matches");
	return closed;
}

/* ---- one route ---- */

/* The name is the first member of a record, so the routes of others need not be parsed. */
static void index_routes(struct gateway_run *r)
{
	static const char begin[] = "{\"name\":\"";

	map_set(&r->stored_routes, BYTES_STR(begin), r); /* An empty table is indexed only once. */
	for (size_t i = 0; i < GATEWAY_PARTS; i++) {
		for (char *rest = copy_lines(r, find_part(r, i)); rest != NULL;) {
			char *line = strsep(&rest, "\n");
			const char *name;

			if (strncmp(line, begin, strlen(begin)) != 0)
				continue;
			name = line + strlen(begin);
			map_set(&r->stored_routes, BYTES(name, strcspn(name, "\"")), line);
		}
	}
}

/* A namespace that is no longer admitted must not keep paths closed. An id is "UID/NAME". */
static bool is_still_admitted(struct gateway_run *r, const struct route *route, const char *id)
{
	const char *uid = arena_strndup(route->a, id, strcspn(id, "/"));
	const struct cache_row *row = cache_get_uid(reconcile_kind(r->rc, KIND_GATEWAY), uid);
	const struct parent *p;

	if (row == NULL && r->rc->kinds[KIND_LISTENER_SET] != NULL)
		row = cache_get_uid(r->rc->kinds[KIND_LISTENER_SET], uid);
	p = map_get_u64(&r->parents, (uintptr_t)row);
	for (size_t i = 0; p != NULL && i < p->listener_count; i++)
		if (strcmp(p->listeners[i].id, id) == 0)
			return gateway_listener_admits(r, &p->listeners[i], route->row->ns);
	return false;
}

/* False: the table is full. */
static bool add_closed_rules(struct gateway_run *r, const struct route *route, struct value *record)
{
	struct value rules = value_list();

	/* Rules with guards and closed rules have no backends of their own. */
	VALUE_FOR(rule, value_get(record, "rules"))
		if (value_get(rule, "backends") == NULL)
			value_append(route->a, &rules, close_rule(route->a, rule));
	value_set(route->a, record, "rules", rules);
	if (value_count(&rules) == 0 || value_count(value_get(record, "listeners")) == 0)
		return true;
	return gateway_add_closed_record(r, route, record);
}

static void keep_closed(struct gateway_run *r, const struct route *route)
{
	struct value record, listeners = value_list();
	struct arena *a = route->a;
	const char *line;

	if (r->rc->kinds[KIND_SECRET] == NULL)
		return;
	if (r->stored_routes.count == 0)
		index_routes(r);
	line = map_get(&r->stored_routes, BYTES_STR(gateway_name_route(route)));
	if (line == NULL || !parse_record(a, line, &record))
		return;
	VALUE_FOR(listener, value_get(&record, "listeners"))
		if (is_still_admitted(r, route, value_get_cstr(a, listener, "id")))
			value_append(a, &listeners, *listener);
	value_set(a, &record, "listeners", listeners);
	add_closed_rules(r, route, &record);
}

static bool may_have_guards(const struct cache_row *row)
{
	static const char *const types[] = { "\"ExtensionRef\"", "\"ExternalAuth\"" };

	for (size_t i = 0; i < ARRAY_SIZE(types); i++)
		if (memmem(row->object.data, row->object.len, types[i], strlen(types[i])) != NULL)
			return true;
	return false;
}

static uint64_t hash_host(struct bytes ns, struct bytes host)
{
	return hash_bytes(ns) * 31 + hash_bytes(host);
}

/* Its requests would go to the same host, or to a wildcard above it. */
static void note_missing(struct gateway_run *r, const struct route *route, const char *host)
{
	for (; host != NULL; host = gateway_host_parent(route->a, host)) {
		const uint64_t key = hash_host(BYTES_STR(route->row->ns), BYTES_STR(host));

		if (map_get_u64(&r->missing_guards, key) != NULL)
			return;
		map_set_u64(&r->missing_guards, key, (void *)route->row);
		gateway_spend(r, GATEWAY_NAME_COST);
	}
}

void gateway_close_route(struct gateway_run *r, const struct route *route, struct value *record)
{
	const bool is_complete =
		gateway_may_report(r) && gateway_route_check(route->a, record) == NULL;

	if (is_complete && add_closed_rules(r, route, record))
		return;
	keep_closed(r, route);
	if (!may_have_guards(route->row))
		return;
	VALUE_FOR(listener, value_get(record, "listeners"))
		VALUE_FOR(host, value_get(listener, "hosts"))
			note_missing(r, route, value_cstr(route->a, host));
}

void gateway_close_unread_route(struct gateway_run *r, const struct route *route)
{
	keep_closed(r, route);
	if (may_have_guards(route->row))
		note_missing(r, route, EVERY_HOST);
}

/* ---- routes that could bypass a missing guard ---- */

/* The route of this namespace whose requests the record could get; NULL = none. */
static const struct cache_row *find_missing(struct gateway_run *r, struct bytes ns,
					    const struct value *record)
{
	const struct cache_row *found =
		map_get_u64(&r->missing_guards, hash_host(ns, BYTES_STR(EVERY_HOST)));

	VALUE_FOR(listener, value_get(record, "listeners"))
		VALUE_FOR(host, value_get(listener, "hosts"))
			found = found
					?: map_get_u64(&r->missing_guards,
						       hash_host(ns, value_bytes(host)));
	return found;
}

/* Finds the object of a record. False: it is of a kind that gets no HTTP requests. */
static bool find_route(struct gateway_run *r, const struct value *record, struct route *route)
{
	char *kind = value_get_cstr(route->a, record, "name");
	const char *ns = strsep(&kind, "/");
	const char *name = strsep(&kind, " ");

	route->kind = value_true(value_get(record, "grpc")) ? KIND_GRPC_ROUTE : KIND_HTTP_ROUTE;
	if (kind != NULL && strcmp(kind, kind_name(route->kind)) == 0)
		route->row = cache_get(reconcile_kind(r->rc, route->kind), ns, name);
	return route->row != NULL;
}

static void close_bypass(struct gateway_run *r, const struct route *route, struct value *record)
{
	const struct cache_row *own = find_missing(r, BYTES_STR(route->row->ns), record),
			       *cause = NULL;
	struct value rules = value_list();
	const char *text;

	VALUE_FOR(rule, value_get(record, "rules")) {
		const struct cache_row *missing = NULL;

		VALUE_FOR(backend, value_get(value_get(rule, "guarded") ?: rule, "backends"))
			if (missing == NULL)
				missing =
					own
						?: find_missing(
							   r, value_get_bytes(backend, "namespace"),
							   record);
		value_append(route->a, &rules,
			     missing == NULL ? *rule : close_rule(route->a, rule));
		cause = cause ?: missing;
	}
	if (cause == NULL)
		return;
	value_set(route->a, record, "rules", rules);
	text = arena_printf(route->a,
			    "its requests fail, since they could bypass a guard of the route "
			    "%s/%s, which is not served",
			    cause->ns, cause->name);
	gateway_warn(r, route->row, route->kind, (struct fault){ "GuardNotServed", text });
}

void gateway_close_bypasses(struct gateway_run *r)
{
	for (size_t i = 0; i < GATEWAY_PARTS && r->missing_guards.count > 0; i++) {
		scoped_free char *lines = mem_text(buf_bytes(&r->parts[i]));

		buf_reset(&r->parts[i]);
		for (char *rest = lines; rest != NULL;) {
			scoped_arena a = { 0 };
			struct route route = { .a = &a };
			struct value record;

			if (!parse_record(&a, strsep(&rest, "\n"), &record))
				continue;
			if (find_route(r, &record, &route))
				close_bypass(r, &route, &record);
			json_write(&r->parts[i], &record);
			buf_add_byte(&r->parts[i], '\n');
		}
	}
}

/* ---- all routes ---- */

static void write_closed(const char *line, struct buf *out)
{
	struct value record, rules = value_list();
	scoped_arena a = { 0 };

	if (!parse_record(&a, line, &record))
		return;
	VALUE_FOR(rule, value_get(&record, "rules"))
		value_append(&a, &rules,
			     value_get(rule, "guarded") == NULL ? *rule : close_rule(&a, rule));
	value_set(&a, &record, "rules", rules);
	json_write(out, &record);
	buf_add_byte(out, '\n');
}

void gateway_plan_closing(struct gateway_run *r)
{
	for (size_t i = 0; i < GATEWAY_PARTS; i++) {
		const struct cache_row *part = find_part(r, i);
		struct value secret;

		if (part == NULL)
			continue;
		for (char *rest = copy_lines(r, part); rest != NULL;)
			write_closed(strsep(&rest, "\n"), &r->parts[i]);
		secret = value_copy(r->a, gateway_read(r, part));
		gateway_set_entry(r->a, value_set(r->a, &secret, "data", value_object()), "routes",
				  buf_bytes(&r->parts[i]));
		gateway_plan_object(r, NULL, KIND_SECRET, part, &secret);
	}
}
