/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts the table of Gateways to HAProxy maps.
 *
 *   gateway-hosts.map      a.example|61000-80  H1/L/http         host, listener and its protocol
 *   gateway-wildcards.map  .example|61000-80   H2/L/http         the same, the longest first
 *   gateway-exact.map      H1/login            POOL;ROUTE;M1;6   the first match, the length of the path
 *                          H1~                 -;-;M3;1          the matches with regular expressions
 *                          H1>                 H2                the host that is tried after H1
 *   gateway-prefix.map     H1/shop/            -;-;M4;6
 *                          H1/login/|          POOL;ROUTE;M1;6   exact paths again, to need one lookup
 *   gateway-records.map    M1                                    see gateway_records.c
 *
 * H1, L and M1 are digests (digests.h).
 * "61000-80" names a port: that of the node, and that of the Gateway. A path has a POOL if its first
 * match takes all requests and forwards them unchanged. Other requests are decided by gateway.lua.
 *
 * A name belongs to its most specific listener, so the routes of other listeners never serve it.
 * [fields: unchecked]
 */
#include "agent/network/ingress/config_gateways.h"
#include "agent/network/ingress/config_paths.h"
#include "agent/network/ingress/digests.h"
#include "agent/network/ingress/gateway_routes_impl.h"
#include "api/machinery/tripod/gateway_table.h"
#include "base/array.h"
#include "base/limits.h"

#define PATTERNS "~"

static const char *const protocols[] = { [INGRESS_LISTEN_HTTP] = "http",
					 [INGRESS_LISTEN_HTTPS] = "https",
					 [INGRESS_LISTEN_TLS] = "tls",
					 [INGRESS_LISTEN_PASSTHROUGH] = "passthrough",
					 [INGRESS_LISTEN_TCP] = "tcp" };

struct match {
	struct gateway_host *host;
	const char *path; /* Normalized, a prefix with a slash at its end; or PATTERNS. */
	bool prefix;
	uint64_t rank; /* The highest applies. */
	size_t age;
	const struct value *record;
	struct gateway_rule rule;
};

struct matches {
	struct match *items;
	size_t count, cap;
};

enum path_map { MAP_EXACT, MAP_PREFIXES, MAP_COUNT };

void gateway_add_file(struct gateway_maker *m, const char *name, struct bytes content,
		      enum ingress_file_kind kind)
{
	ingress_routes_add_file(m->a, m->routes, (struct ingress_file){ name, content, kind });
}

/* ---- hosts ---- */

const char *gateway_host_key(struct arena *a, const struct gateway_port *port, const char *name)
{
	return arena_printf(a, "%s|%s", name, port->served->name);
}

struct gateway_host *gateway_find_host(struct gateway_maker *m, const struct gateway_port *port,
				       const char *name)
{
	scoped_arena a = { 0 };

	for (; name != NULL; name = gateway_host_parent(&a, name)) {
		const char *key = gateway_host_key(&a, port, name);
		struct gateway_host *host = map_get(&m->hosts, BYTES_STR(key));

		if (host != NULL)
			return host;
	}
	return NULL;
}

static struct gateway_host *add_host(struct gateway_maker *m, struct gateway_listener *l,
				     const char *name)
{
	struct gateway_host *host = ARENA_NEW(m->a, struct gateway_host);

	*host = (struct gateway_host){ .key = gateway_host_key(m->a, l->port, name),
				       .name = name,
				       .listener = l,
				       .number = m->hosts.count };
	map_set(&m->hosts, BYTES_STR(host->key), host);
	return host;
}

/* NULL: the name belongs to another listener. */
static struct gateway_host *need_host(struct gateway_maker *m, struct gateway_listener *l,
				      const char *name)
{
	struct gateway_host *host = gateway_find_host(m, l->port, name);

	if (host == NULL || host->listener != l)
		return NULL;
	if (strcmp(host->name, name) == 0)
		return host;
	if (l->host[1] != '\0' && strcmp(strchr(name, '.') ?: "", l->host + 1) != 0) {
		ARENA_GROW_BY_COUNT(m->a, l->deep_hosts, l->deep_host_count);
		l->deep_hosts[l->deep_host_count++] = name;
	}
	return add_host(m, l, name);
}

/* The host whose routes are tried after those of this one; NULL = none. */
static struct gateway_host *find_next_host(struct gateway_maker *m, const struct gateway_host *host)
{
	struct gateway_host *next =
		gateway_find_host(m, host->listener->port, gateway_host_parent(m->a, host->name));

	return next != NULL && next->listener == host->listener ? next : NULL;
}

/* ---- listeners ---- */

static bool read_protocol(const struct value *record, enum ingress_listening *ret)
{
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
		if (value_is(value_get(record, "protocol"), protocols[i])) {
			*ret = (enum ingress_listening)i;
			return true;
		}
	}
	return false;
}

static bool begins_with_tls(enum ingress_listening protocol)
{
	return protocol != INGRESS_LISTEN_HTTP && protocol != INGRESS_LISTEN_TCP;
}

static bool fits_port(struct gateway_maker *m, const struct gateway_listener *l)
{
	const struct gateway_port *port = l->port;
	const struct gateway_host *same = gateway_find_host(m, port, l->host);
	enum ingress_listening first =
		(port->listener_count > 0 ? port->listeners[0] : l)->protocol;

	/* Without the CAs, every client would be admitted. */
	if (l->protocol == INGRESS_LISTEN_HTTPS && port->served->clients == NULL &&
	    value_get(port->record, "clients") != NULL)
		return false;
	return (same == NULL || strcmp(same->name, l->host) != 0) &&
	       (first == l->protocol || (begins_with_tls(first) && begins_with_tls(l->protocol)));
}

static void add_listener(struct gateway_maker *m, const struct value *gateway,
			 struct gateway_port *port, const struct value *record)
{
	struct gateway_listener *l = ARENA_NEW(m->a, struct gateway_listener);
	const char *id = value_get_cstr(m->a, record, "id");

	*l = (struct gateway_listener){ .gateway = gateway,
					.record = record,
					.port = port,
					.host = value_get_cstr(m->a, record, "host"),
					.digest = ingress_digest(m->a, BYTES_STR(id)) };
	if (!read_protocol(record, &l->protocol) || !fits_port(m, l)) {
		m->problem = arena_printf(m->a, "a listener of %s is invalid",
					  value_get_cstr(m->a, gateway, "name"));
		return;
	}
	port->served->has[l->protocol] = true;
	ARENA_GROW_BY_COUNT(m->a, port->listeners, port->listener_count);
	port->listeners[port->listener_count++] = l;
	map_set(&m->listeners, BYTES_STR(id), l);
	add_host(m, l, l->host);
}

struct port_use {
	const struct gateway_row *row;
	const struct value *record;
	uint16_t number;
};

static int by_port(const void *x, const void *y)
{
	const struct port_use *a = x, *b = y;

	return (a->number - b->number) ?: strcmp(a->row->name, b->row->name);
}

/* Sorted, so that equal tables give equal files. */
static size_t list_ports(struct gateway_maker *m, struct port_use **ret)
{
	struct port_use *uses = NULL;
	size_t count = 0;

	MAP_FOR(const struct gateway_row, row, &m->rows->rows) {
		const char *name = value_get_cstr(m->a, &row->gateway, "name");

		if (row->problem != NULL)
			m->problem =
				arena_printf(m->a, "the Secret %s: %s", row->name, row->problem);
		if (row->trial != NULL && row->trial->refusal != NULL)
			m->problem =
				arena_printf(m->a, "%s is refused: %s", name, row->trial->refusal);
		if (row->trial == NULL || row->trial->closed)
			continue;
		VALUE_FOR(port, value_get(&row->gateway, "ports")) {
			uint16_t number = (uint16_t)value_integer(value_get(port, "proxyPort"));

			if (map_get_u64(m->node->busy_ports, number) != NULL) {
				m->problem = arena_printf(m->a, "%s needs port %u, which is in use",
							  name, number);
				continue;
			}
			ARENA_GROW_BY_COUNT(m->a, uses, count);
			uses[count++] = (struct port_use){ row, port, number };
		}
	}
	if (count > 0)
		qsort(uses, count, sizeof(*uses), by_port);
	*ret = uses;
	return count;
}

/* Returns one item for each of routes->ports. */
static struct gateway_port *add_ports(struct gateway_maker *m, struct ingress_routes *routes)
{
	struct port_use *uses;
	size_t count = list_ports(m, &uses);
	struct gateway_port *ports = arena_zalloc(m->a, count * sizeof(*ports));

	routes->ports = arena_zalloc(m->a, count * sizeof(*routes->ports));
	for (size_t i = 0; i < count; i++) {
		const struct value *record = uses[i].record;
		char *gateway = value_get_cstr(m->a, &uses[i].row->gateway, "name");
		struct gateway_port *port = &ports[routes->port_count];

		if (i > 0 && uses[i].number == uses[i - 1].number)
			continue;
		*port = (struct gateway_port){ .record = record,
					       .served = &routes->ports[routes->port_count] };
		*port->served = (struct ingress_port){
			.name = arena_printf(m->a, "%u-%d", uses[i].number,
					     (int)value_integer(value_get(record, "port"))),
			.number = uses[i].number,
			.clients = gateway_authorities_file(m, strsep(&gateway, "/"),
							    value_get(record, "clients")),
			.any_client = value_true(value_get(record, "anyClient")),
		};
		VALUE_FOR(listener, value_get(record, "listeners"))
			add_listener(m, &uses[i].row->gateway, port, listener);
		routes->port_count += port->listener_count > 0;
	}
	return ports;
}

static void write_ports(struct gateway_maker *m, const struct gateway_port *ports, size_t count)
{
	scoped_buf list = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct ingress_port *p = ports[i].served;

		buf_printf(&list, "%s %s %d\n", p->name, p->clients ?: "-", p->any_client);
		if (p->has[INGRESS_LISTEN_HTTPS] || p->has[INGRESS_LISTEN_TLS])
			gateway_write_certificates(m, &ports[i]);
	}
	gateway_add_file(m, GATEWAY_PORTS_FILE, buf_bytes(&list), INGRESS_FILE_FIXED);
}

/* ---- matches ---- */

/* Of matches with the same path: the longer expression, a method, more headers, more parameters. */
static uint64_t rank_match(const struct value *record, size_t pattern_len)
{
	bool method = value_get(record, "method") != NULL || value_get(record, "suffix") != NULL;

	return (uint64_t)pattern_len << 33 | (uint64_t)method << 32 |
	       value_count(value_get(record, "headers")) << 16 |
	       value_count(value_get(record, "queryParams"));
}

static void add_match(struct gateway_maker *m, struct matches *list, struct gateway_host *host,
		      const struct value *record, struct gateway_rule rule)
{
	const struct value *type = value_path(record, "path.type");
	struct bytes text = value_bytes(value_path(record, "path.value"));
	bool prefix = value_is(type, "PathPrefix"), pattern = value_is(type, "RegularExpression");
	scoped_buf path = { 0 };

	ingress_path_normalize(&path, text);
	if (prefix && path.data[path.len - 1] != '/')
		buf_add_byte(&path, '/');
	host->has_patterns |= pattern;
	ARRAY_GROW(list->items, list->count, list->cap);
	list->items[list->count] = (struct match){
		.host = host,
		.path = pattern ? PATTERNS : arena_text(m->a, buf_bytes(&path)),
		.prefix = prefix,
		.rank = rank_match(record, pattern ? text.len : 0),
		.age = list->count,
		.record = record,
		.rule = rule,
	};
	list->count++;
}

static void note_route(struct gateway_host *host, const struct gateway_route *route,
		       const struct value *attachment)
{
	const struct value *date = value_get(value_get(attachment, "since"), host->name);
	const int64_t since_s = date != NULL ? value_integer(date) : route->created_s;

	if (host->oldest == NULL)
		host->oldest = route;
	if (host->earliest == NULL || since_s < host->since_s) {
		host->earliest = route;
		host->since_s = since_s;
	}
}

static void attach_route(struct gateway_maker *m, struct matches *list,
			 const struct gateway_route *route, const struct value *attachment)
{
	struct gateway_listener *l = map_get(&m->listeners, value_get_bytes(attachment, "id"));
	const struct value closed = value_object();

	if (l == NULL)
		return;
	VALUE_FOR(record, value_get(&route->record, "rules")) {
		struct gateway_rule rule = gateway_write_rule(m, l, &route->record, record);

		VALUE_FOR(name, value_get(attachment, "hosts")) {
			struct gateway_host *host = need_host(m, l, value_cstr(m->a, name));
			struct gateway_rule used = rule;

			if (host == NULL)
				continue;
			note_route(host, route, attachment);
			if (gateway_bypasses_ingress(m, host, route, record))
				used = gateway_write_rule(m, l, &route->record, &closed);
			VALUE_FOR(match, value_get(record, "matches"))
				add_match(m, list, host, match, used);
		}
	}
}

static int older_first(const void *x, const void *y)
{
	const struct gateway_route *a = x, *b = y;

	if (a->created_s != b->created_s)
		return a->created_s < b->created_s ? -1 : 1;
	return bytes_cmp(a->name, b->name);
}

static void add_routes(struct gateway_maker *m, struct matches *list)
{
	struct gateway_route *routes = NULL;
	size_t count = 0, cap = 0, weight = 0;

	MAP_FOR(const struct gateway_row, row, &m->rows->rows) {
		for (size_t i = 0; i < row->route_count; i++) {
			ARENA_GROW(m->a, routes, count, cap);
			routes[count++] = row->routes[i];
		}
	}
	if (count > 0)
		qsort(routes, count, sizeof(*routes), older_first);
	for (size_t i = 0; i < count; i++) {
		/* The controller enforces the limit, and has a reserve beyond it. */
		if (weight + routes[i].weight > 2 * (size_t)LIMIT_GATEWAY_MATCHES) {
			m->problem = "there are too many routes";
			continue;
		}
		weight += routes[i].weight;
		VALUE_FOR(attachment, value_get(&routes[i].record, "listeners"))
			attach_route(m, list, &routes[i], attachment);
	}
}

static int compare_paths(const struct match *a, const struct match *b)
{
	if (a->host != b->host)
		return a->host->number < b->host->number ? -1 : 1;
	return (a->prefix - b->prefix) ?: strcmp(b->path, a->path);
}

static int by_precedence(const void *x, const void *y)
{
	const struct match *a = x, *b = y;
	int c = compare_paths(a, b);

	if (c != 0)
		return c;
	if (a->rank != b->rank)
		return a->rank > b->rank ? -1 : 1;
	return (a->age > b->age) - (a->age < b->age);
}

static void sort_matches(struct matches *list)
{
	if (list->count > 0)
		qsort(list->items, list->count, sizeof(*list->items), by_precedence);
	for (size_t i = 0; i < list->count; i++) {
		struct gateway_host *host = list->items[i].host;

		if (host->match_count++ == 0)
			host->first_match = i;
	}
}

/* Writes the entry of a path, and the records of its matches. Each of these refers to the next one. */
static void write_path(struct gateway_maker *m, const struct match *first, size_t count,
		       struct buf maps[MAP_COUNT])
{
	const char *key = NULL;
	bool has_conditions = false;
	scoped_buf value = { 0 };

	for (size_t i = count; i-- > 0;)
		key = gateway_write_match(m, first[i].record, first[i].rule.key, key,
					  &has_conditions);
	if (has_conditions || first->rule.pool == NULL ||
	    (first->prefix && first->host->has_patterns))
		buf_add_str(&value, "-;-");
	else
		buf_printf(&value, "%s;%s", first->rule.pool, first->rule.object);
	buf_printf(&value, ";%s;%zu", key, strlen(first->path));
	buf_printf(&maps[first->prefix ? MAP_PREFIXES : MAP_EXACT], INGRESS_DIGEST "%s %.*s\n",
		   first->path, BYTES_ARGS(value));
	if (!first->prefix && strcmp(first->path, PATTERNS) != 0)
		buf_printf(&maps[MAP_PREFIXES], INGRESS_DIGEST "%s" GATEWAY_PATH_END " %.*s\n",
			   first->path, BYTES_ARGS(value));
}

static void write_host(struct gateway_maker *m, struct gateway_host *host,
		       const struct matches *list, struct buf maps[MAP_COUNT])
{
	const struct ingress_group group = ingress_group_begin(maps, MAP_COUNT);
	const struct gateway_host *next = find_next_host(m, host);
	const size_t last = host->first_match + host->match_count;

	for (size_t begin = host->first_match, end; begin < last; begin = end) {
		const struct match *first = &list->items[begin];

		end = begin + 1;
		while (end < last && compare_paths(first, &list->items[end]) == 0)
			end++;
		write_path(m, first, end - begin, maps);
	}
	if (next != NULL) {
		ASSERT(next->digest != NULL);
		buf_printf(&maps[MAP_EXACT], INGRESS_DIGEST "> %s\n", next->digest);
	}
	host->digest = ingress_group_end(m->a, &group, BYTES_STR(host->key));
}

/* A wildcard follows the names that it covers, also "a.b" and "*.b", which have the same length. */
static int longest_first(const void *x, const void *y)
{
	const char *a = *(const char *const *)x, *b = *(const char *const *)y;

	return ((int)strlen(b) - (int)strlen(a)) ?: strcmp(b, a);
}

/* The keys of the hosts of Gateways, and of Ingresses at shared ports. */
static size_t list_keys(struct gateway_maker *m, const char ***ret)
{
	const char **keys = arena_alloc(m->a, (m->hosts.count + m->ceded.count) * sizeof(*keys));
	size_t count = 0;

	MAP_FOR(const struct gateway_host, host, &m->hosts)
		keys[count++] = host->key;
	MAP_FOR(const char, key, &m->ceded)
		if (map_get(&m->hosts, BYTES_STR(key)) == NULL)
			keys[count++] = key;
	qsort(keys, count, sizeof(*keys), longest_first);
	*ret = keys;
	return count;
}

/* The least specific host is written first, since the entries of others have its digest. */
static void write_paths(struct gateway_maker *m, const char *const *keys, size_t count,
			const struct matches *list)
{
	static const char *const names[MAP_COUNT] = { "gateway-exact.map", "gateway-prefix.map" };
	struct buf maps[MAP_COUNT] = { 0 };

	for (size_t i = count; i-- > 0;) {
		struct gateway_host *host = map_get(&m->hosts, BYTES_STR(keys[i]));

		if (host != NULL)
			write_host(m, host, list, maps);
	}
	for (size_t i = 0; i < MAP_COUNT; i++) {
		gateway_add_file(m, names[i], buf_bytes(&maps[i]), INGRESS_FILE_RULES);
		buf_deinit(&maps[i]);
	}
	gateway_add_file(m, "gateway-records.map", buf_bytes(&m->records), INGRESS_FILE_RULES);
}

static void write_hosts(struct gateway_maker *m, const struct matches *list)
{
	scoped_buf exact = { 0 }, wildcards = { 0 };
	const char **keys;
	const size_t count = list_keys(m, &keys);

	write_paths(m, keys, count, list);
	for (size_t i = 0; i < count; i++) {
		const struct gateway_host *h = map_get(&m->hosts, BYTES_STR(keys[i]));
		const bool wildcard = keys[i][0] == '*';
		struct buf *out = wildcard ? &wildcards : &exact;

		if (map_get(&m->ceded, BYTES_STR(keys[i])) != NULL)
			buf_printf(out, "%s " GATEWAY_CEDED "\n", keys[i] + wildcard);
		else
			buf_printf(out, "%s %s/%s/%s\n", keys[i] + wildcard, h->digest,
				   h->listener->digest, protocols[h->listener->protocol]);
	}
	gateway_add_file(m, "gateway-hosts.map", buf_bytes(&exact), INGRESS_FILE_HOSTS);
	gateway_add_file(m, "gateway-wildcards.map", buf_bytes(&wildcards), INGRESS_FILE_MAP);
}

/* ---- routes ---- */

static void append_pools(struct gateway_maker *m, struct ingress_routes *r)
{
	r->pools = array_copy(m->a, r->pools, r->pool_count, r->pool_count + m->pool_count,
			      sizeof(*r->pools));
	for (size_t i = 0; i < m->pool_count; i++)
		r->pools[r->pool_count++] = m->pools[i];
}

const char *gateway_routes_add(struct arena *a, const struct gateway_rows *rows,
			       const struct gateway_node *node, struct ingress_routes *routes)
{
	struct gateway_maker m = { .a = a, .rows = rows, .node = node, .routes = routes };
	struct gateway_port *ports = add_ports(&m, routes);
	struct matches list = { 0 };

	if (routes->port_count > 0) {
		add_routes(&m, &list);
		sort_matches(&list);
		for (size_t i = 0; i < routes->port_count; i++)
			gateway_share_port(&m, &ports[i]);
		write_hosts(&m, &list);
		write_ports(&m, ports, routes->port_count);
		append_pools(&m, routes);
	}
	free(list.items);
	map_deinit(&m.listeners);
	map_deinit(&m.hosts);
	map_deinit(&m.ceded);
	map_deinit(&m.record_keys);
	map_deinit(&m.pem_names);
	map_deinit(&m.pool_names);
	ingress_pool_quota_deinit(&m.quota);
	flow_pool_clear(&m.authority_bytes);
	buf_deinit(&m.records);
	return m.problem;
}
