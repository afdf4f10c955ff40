/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: /ui/traffic, the recent traffic of Ingresses or routes, summed over the nodes. */
#include <inttypes.h>

#include "api/server/dashboard/dashboard.h"
#include "api/server/history/object_key.h"
#include "api/server/query.h"
#include "api/server/session/session_table.h"
#include "api/server/usage/usage.h"
#include "base/map.h"

void dashboard_traffic_right(const struct query *q, struct attributes *at)
{
	const struct traffic_kind *kind = traffic_find_kind(query_get(q, "resource"));

	if (kind == NULL)
		return;
	at->is_resource = true;
	at->group = kind->group;
	at->version = "v1";
	at->resource = kind->resource;
	at->ns = query_get(q, "namespace");
	at->name = query_get(q, "name");
	at->verb = at->name[0] == '\0' ? "list" : "get";
}

static bool is_covered(const struct attributes *right, const char *route)
{
	struct traffic_route parts;

	return traffic_parse_route(BYTES_STR(route), &parts) &&
	       bytes_eq_str(parts.kind, traffic_find_kind(right->resource)->kind) &&
	       (right->ns[0] == '\0' || bytes_eq_str(parts.ns, right->ns)) &&
	       (right->name[0] == '\0' || bytes_eq_str(parts.name, right->name));
}

static void add_node(const struct usage *u, const struct attributes *right, struct arena *a,
		     struct map *sums)
{
	for (size_t i = 0; i < u->route_count; i++) {
		const struct route_traffic *more = &u->routes[i];
		struct route_traffic *sum;

		if (!is_covered(right, more->route))
			continue;
		sum = map_get(sums, BYTES_STR(more->route));
		if (sum == NULL) {
			sum = ARENA_NEW(a, struct route_traffic);
			sum->route = arena_strdup(a, more->route);
			map_set(sums, BYTES_STR(sum->route), sum);
		}
		traffic_add(&sum->traffic, &more->traffic);
	}
}

/* Nodes report a deleted route for some minutes, when another team may have its namespace's name. */
static bool route_exists(struct api_server *s, const struct attributes *right, const char *route)
{
	const struct object_name name = { right->group, right->resource, right->ns,
					  strrchr(route, '/') + 1 };
	scoped_arena a = { 0 };
	const char *key = object_key_make(&a, &name);
	struct store_kv *kv = store_get_now(s->config.store, BYTES_STR(key), NULL);

	store_kv_unref(kv);
	return kv != NULL;
}

static void write_route(const struct route_traffic *route, struct buf *out)
{
	static const unsigned percentiles[] = { 50, 95, 99 };
	const struct traffic *t = &route->traffic;

	buf_printf(out, "\"%s\":{", strchr(route->route, '/') + 1);
	for (size_t i = 0; i < ARRAY_SIZE(percentiles); i++) {
		const double ms = traffic_quantile_ms(t, percentiles[i] / 100.0);

		if (ms >= 0)
			buf_printf(out, "\"p%u\":%.1f,", percentiles[i], ms);
	}
	for (size_t i = 0; i < TRAFFIC_CODES; i++)
		if (t->counts[TRAFFIC_FIRST_CODE + i] > 0)
			buf_printf(out, "\"%s\":%" PRIu64 ",", traffic_codes[i],
				   t->counts[TRAFFIC_FIRST_CODE + i]);
	buf_printf(out, "\"requests\":%" PRIu64 ",", traffic_requests(t, ""));
	buf_printf(out, "\"clientErrors\":%" PRIu64 ",", traffic_requests(t, "4"));
	buf_printf(out, "\"serverErrors\":%" PRIu64 ",", traffic_requests(t, "5"));
	buf_printf(out, "\"connected\":%" PRIu64 ",", t->counts[TRAFFIC_CONNECTED]);
	buf_printf(out, "\"failed\":%" PRIu64 "}", t->counts[TRAFFIC_NOT_CONNECTED]);
}

void dashboard_traffic_write(struct api_server *s, const struct attributes *right, uint64_t now_ms,
			     struct buf *out)
{
	struct usage **nodes = NULL;
	const char *separator = "";
	struct map sums = { 0 };
	scoped_arena a = { 0 };

	if (s->config.sessions != NULL)
		nodes = usage_table_list(session_table_usage(s->config.sessions), &a, now_ms);
	for (size_t i = 0; nodes != NULL && nodes[i] != NULL; i++) {
		add_node(nodes[i], right, &a, &sums);
		usage_unref(nodes[i]);
	}
	buf_add_byte(out, '{');
	MAP_FOR(const struct route_traffic, route, &sums) {
		if (right->ns[0] != '\0' && !route_exists(s, right, route->route))
			continue;
		buf_add_str(out, separator);
		write_route(route, out);
		separator = ",";
	}
	buf_add_str(out, "}\n");
	map_deinit(&sums);
}
