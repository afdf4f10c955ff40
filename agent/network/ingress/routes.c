/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts Ingresses to HAProxy maps.
 *
 *   hosts.map      a.example            a.example        selects the host whose rules apply: first
 *   wildcards.map  b.example            *.b.example      the exact name, then without its first label
 *   exact.map      a.example/login      shop:web:80
 *   prefix.map     a.example/shop/      shop:web:http    the longest matching prefix
 *   patterns.map   ^a\.example\|(?i:/v\d) shop:web:80@7  regular expressions, in their order
 *   guards.map     ^a\.example\|owner\|(?:(?i:/a.+b)|) 1  matches, unless a guard takes too many steps
 *   defaults.map   a.example            shop:web:80      the default backend of the host
 *   options.map    shop/web:ssl         1                an annotation of the Ingress shop/web
 *                  a.example:clients    on               whether the host verifies certificates of clients
 *   rewrites.map   ^shop/web\|0:(?i:/a/(.*)) /\1         rewrite-target of its first path
 *   redirects.map  ^shop/web\|...       https://b\3\4\5  permanent-redirect, with its variables
 *   canary.map     shop/next|0          shop:next:80     the backend of a canary,
 *   choices.map    ^shop/next\|(?:.*\n)?x-canary:...     and the headers that select it
 *                  ^a\.example\|CN=ann$  client           names in certificates of clients
 *
 * In keys and values, the names of hosts and Ingresses end with "=DIGEST" (digests.h), which is left out above.
 * Only the keys of the first two maps are plain.
 *
 * The value of a rule is "Ingress/shop/web;" for the log, and its pool. If the Ingress has annotations,
 * its name and the number of the path follow ("shop:web:80|shop/web|0"), and then the same of a canary.
 * On a host with regular expressions, each value ends with "@" and its place in the order of hosts.c.
 *
 * Prefixes and the paths looked up end with a slash, since "/foo" must match "/foo" and "/foo/bar"
 * but not "/foobar". A prefix with a guard has a second entry (guards/reach.c).
 *
 * HAProxy splits lines that are longer than its buffer, which could inject entries for other hosts.
 * Paths and annotations have limits with which their lines fit, also after escaping.
 */
#include "agent/network/ingress/routes.h"

#include "agent/network/ingress/digests.h"
#include "agent/network/ingress/headers.h"
#include "agent/network/ingress/hosts.h"
#include "agent/network/ingress/routes_certificates.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "api/machinery/tripod/ingress_service.h"
#include "base/encoding.h"
#include "base/limits.h"

enum file {
	FILE_HOSTS,
	FILE_WILDCARDS,
	FILE_EXACT,
	FILE_PATTERNS,
	FILE_PREFIX,
	FILE_DEFAULTS,
	FILE_OPTIONS,
	FILE_REWRITES,
	FILE_CANARY,
	FILE_CHOICES,
	FILE_GUARDS,
	FILE_REDIRECTS,
	FILE_MAPS
};
static const char *const file_names[FILE_MAPS] = {
	"hosts.map",   "wildcards.map", "exact.map",  "patterns.map", "prefix.map", "defaults.map",
	"options.map", "rewrites.map",  "canary.map", "choices.map",  "guards.map", "redirects.map"
};

/* A namespace gets so many pools although others have used up the limit. */
#define ASSURED_POOLS 100
#define COOKIE        "INGRESSCOOKIE"

struct maker {
	struct arena *a;
	const struct services *services;
	struct buf maps[FILE_MAPS];
	struct map keys[FILE_MAPS]; /* Keys already written. */
	struct map pools;           /* By name. */
	struct ingress_pool_quota quota;
	const struct ingress_secrets *secrets;
	const struct map *headers;
	struct ingress_problems *problems;
	struct ingress_hosts hosts;
	bool has_redirects;
	struct map cookies; /* Host -> struct cookie. */
	struct map names;   /* Key of an Ingress -> the same with its digest. */
};

/* ---- escaping ---- */

/* The API server admits nothing else; this is a second check. */
static bool is_plain(const char *text)
{
	return text[0] != '\0' && strlen(text) <= 253 &&
	       text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")] == '\0';
}

/* ---- map entries ---- */

/* Each pool has its own servers in HAProxy. Returns why a Service gets no further one, or NULL. */
static const char *reserve_servers(struct arena *a, struct ingress_pool_quota *q, const char *ns,
				   const struct service *service)
{
	size_t v4 = services_count_endpoints(service, 4),
	       v6 = services_count_endpoints(service, 16);
	size_t *used = map_get(&q->servers, BYTES_STR(service->key));

	if (used == NULL) {
		used = ARENA_NEW(a, size_t);
		map_set(&q->servers, BYTES_STR(service->key), used);
	} else if (*used + max(v4, v6) > (size_t)LIMIT_INGRESS_SERVICE_ENDPOINTS) {
		return "Ingresses refer to too many ports of a Service with so many endpoints";
	}
	*used += max(v4, v6);
	q->count++;
	flow_pool_take(&q->counts, (struct flow_client){ ns, 0 }, 1);
	return NULL;
}

void ingress_pool_quota_deinit(struct ingress_pool_quota *q)
{
	flow_pool_clear(&q->counts);
	map_deinit(&q->servers);
}

const char *ingress_pool_reserve(struct arena *a, struct ingress_pool_quota *q, const char *ns,
				 const struct service *service, const char *port)
{
	if (service == NULL)
		return "the Service does not exist";
	if (service->spec->external_name != NULL)
		return "Services of the type ExternalName are not supported";
	if (q->count >= (size_t)LIMIT_INGRESS_POOLS &&
	    flow_pool_load(&q->counts, (struct flow_client){ ns, 0 }) >= ASSURED_POOLS)
		return "Ingresses refer to too many ports of Services";
	if (services_find_tcp_port(service->spec, port) != NULL)
		return reserve_servers(a, q, ns, service);
	return "the Service has no such TCP port";
}

static bool is_https_port(const struct service_port *port)
{
	return port != NULL &&
	       (port->port == 443 || bytes_has_prefix(BYTES_STR(port->name), BYTES_STR("https")));
}

/* The Ingress decides, then the Service, then its port. */
static enum ingress_protocol choose_protocol(const struct ingress_row *row,
					     const struct service *service, const char *port)
{
	if (row->options.has_protocol || service == NULL)
		return row->options.protocol;
	if (service->spec->as_backend->has_protocol)
		return service->spec->as_backend->protocol;
	if (!row->ignores_https_ports && is_https_port(services_find_tcp_port(service->spec, port)))
		return INGRESS_HTTPS;
	return INGRESS_HTTP;
}

/* Reports the annotations of a Service that are not supported. False: it must get no requests. */
static bool check_service(struct maker *m, const struct ingress_row *row,
			  const struct service *service)
{
	const struct ingress_service *s = service->spec->as_backend;

	if (s->guard != NULL && !row->options.ignores_guards) {
		ingress_problems_add(
			m->problems, row, "InvalidBackend",
			"the backend %s answers 503: its annotation %s is not supported and may "
			"restrict access (move it to the Ingress, or set " INGRESS_GUARDS
			" to ignore there)",
			service->name, s->guard);
		return false;
	}
	if (s->ignored != NULL)
		ingress_problems_add(m->problems, row, "AnnotationIgnored",
				     "%s of the Service %s: has no effect", s->ignored,
				     service->name);
	return true;
}

/* The annotations of `protocol_row` choose the protocol. */
static const char *get_pool(struct maker *m, const struct ingress_row *row,
			    const struct ingress_backend *b, const struct ingress_row *protocol_row)
{
	static const char *const variants[] = { [INGRESS_HTTP] = "",
						[INGRESS_HTTPS] = ":https",
						[INGRESS_GRPC] = ":grpc",
						[INGRESS_GRPCS] = ":grpcs" };
	static const char *const headers[] = { "", ":proxy-v1", ":proxy-v2" };
	struct ingress_pool *pool;
	const char *name, *service, *why;
	const struct service *found;
	enum ingress_protocol protocol;
	bool sticky;

	if (b->service == NULL)
		ingress_problems_add(m->problems, row, "InvalidBackend",
				     "a backend that is no Service answers 503");
	if (row->closed || b->service == NULL || !is_plain(row->ns) || !is_plain(b->service) ||
	    !is_plain(b->port))
		return INGRESS_EMPTY_POOL;
	service = arena_printf(m->a, "%s/%s", row->ns, b->service);
	found = services_get(m->services, BYTES_STR(service));
	if (found != NULL && !check_service(m, row, found))
		return INGRESS_EMPTY_POOL;
	protocol = choose_protocol(protocol_row, found, b->port);
	sticky = row->options.sticky || (found != NULL && found->spec->as_backend->sticky);
	name = arena_printf(m->a, "%s:%s:%s%s%s%s", row->ns, b->service, b->port,
			    variants[protocol], sticky ? ":sticky" : "",
			    headers[row->options.proxy_header]);
	pool = map_get(&m->pools, BYTES_STR(name));
	if (pool != NULL)
		return pool->name;
	why = ingress_pool_reserve(m->a, &m->quota, row->ns, found, b->port);
	if (why != NULL) {
		ingress_problems_add(m->problems, row, "InvalidBackend",
				     "the backend %s:%s answers 503: %s", b->service, b->port, why);
		return INGRESS_EMPTY_POOL;
	}
	pool = ARENA_NEW(m->a, struct ingress_pool);
	*pool = (struct ingress_pool){ .name = name,
				       .service = service,
				       .port = b->port,
				       .protocol = protocol,
				       .cookie = sticky ? COOKIE : NULL,
				       .proxy_header = row->options.proxy_header };
	map_set(&m->pools, BYTES_STR(name), pool);
	return name;
}

/* Adds an entry unless the key already exists. */
static void add_entry(struct maker *m, enum file file, struct bytes key, const char *value)
{
	const char *copy;

	if (map_get(&m->keys[file], key) != NULL)
		return;
	ASSERT(key.len + strlen(value) < (size_t)LIMIT_INGRESS_HEADER_BYTES);
	copy = arena_dup(m->a, key.data, key.len);
	map_set(&m->keys[file], BYTES(copy, key.len), m);
	buf_printf(&m->maps[file], "%s %s\n", copy, value);
}

/* ---- annotations ---- */

static bool has_options(const struct ingress_row *row)
{
	return !row->closed && (row->options.count > 0 || row->headers != NULL);
}

static const char *name_row(struct maker *m, const struct ingress_row *row)
{
	const char *name = map_get(&m->names, row->key);

	return name ?: arena_printf(m->a, "%s=" INGRESS_DIGEST, (const char *)row->key.data);
}

static const char *name_host(struct maker *m, const struct ingress_host *host)
{
	return arena_printf(m->a, "%s=" INGRESS_DIGEST, host->name);
}

/* Appends such a name to a regular expression. */
static void quote_name(struct buf *key, const char *name)
{
	const size_t len = strcspn(name, "=");

	ingress_regex_quote(key, BYTES(name, len));
	buf_add_str(key, name + len);
}

/* `number`: that of the path; the default backend has the number after the last one. */
static const char *name_path(struct maker *m, const struct ingress_row *row, size_t number)
{
	return arena_printf(m->a, "%s|%zu", name_row(m, row), number);
}

/* For a host, an Ingress or a path. */
static void add_named_option(struct maker *m, const char *owner, const char *name,
			     const char *value)
{
	add_entry(m, FILE_OPTIONS, BYTES_STR(arena_printf(m->a, "%s:%s", owner, name)), value);
}

static void add_option(struct maker *m, const struct ingress_row *row, const char *name,
		       const char *value)
{
	add_named_option(m, name_row(m, row), name, value);
}

static void add_options(struct maker *m, const struct ingress_row *row)
{
	const struct ingress_header_list *headers =
		row->headers == NULL ? NULL : map_get(m->headers, BYTES_STR(row->headers));

	for (size_t i = 0; i < row->options.count; i++)
		add_option(m, row, row->options.items[i].name, row->options.items[i].value);
	if (row->headers != NULL && (headers == NULL || !headers->valid))
		add_option(m, row, "closed", "1");
	for (size_t i = 0; headers != NULL && i < headers->count; i++)
		add_option(m, row, arena_printf(m->a, "header:%s", headers->items[i].name),
			   headers->items[i].value);
	if (row->options.location != NULL) {
		scoped_buf key = { 0 };

		buf_add_byte(&key, '^');
		quote_name(&key, name_row(m, row));
		buf_add_str(&key, "\\|" INGRESS_LOCATION_PATTERN);
		add_entry(m, FILE_REDIRECTS, buf_bytes(&key), row->options.location);
	}
	for (size_t i = 0; i < row->options.condition_count; i++) {
		const struct ingress_option *c = &row->options.conditions[i];
		scoped_buf key = { 0 };

		buf_add_str(&key, "(?s)^");
		quote_name(&key, name_row(m, row));
		buf_printf(&key, "\\|(?:.*\\n)?%s", c->name);
		add_entry(m, FILE_CHOICES, buf_bytes(&key), c->value);
	}
}

/* Entries for the paths of an Ingress are added later, with their hosts. Its digest must cover them too. */
static void describe_paths(const struct ingress_row *row, struct buf *out)
{
	buf_printf(out, "%s\n", row->options.rewrite ?: "");
	for (size_t i = 0; i < row->path_count; i++) {
		const struct ingress_path *p = &row->paths[i];

		buf_printf(out, "%d %d %zu ", p->exact, p->pattern, p->path.len);
		buf_add(out, p->path.data, p->path.len);
	}
}

static void add_row(struct maker *m, const struct ingress_row *row)
{
	const struct ingress_group group = ingress_group_begin(m->maps, FILE_MAPS);
	scoped_buf paths = { 0 };
	const char *digest;

	if (row->missing_guard != NULL)
		ingress_problems_add(m->problems, row, "GuardNotServed",
				     "its requests get 503, since they could bypass a guard of the "
				     "Ingress %s, which %s",
				     (const char *)row->missing_guard->key.data,
				     row->missing_guard->content != INGRESS_WHOLE
					     ? "is set aside or cannot be decoded"
					     : "exceeds the limit of paths");
	if (!row->closed)
		add_options(m, row);
	describe_paths(row, &paths);
	digest = ingress_group_end(m->a, &group, buf_bytes(&paths));
	map_set(&m->names, row->key,
		arena_printf(m->a, "%s=%s", (const char *)row->key.data, digest));
}

/*
 * Writes a target, "/new/$2?a=$1", as a decoded text, like the groups. The result is escaped afterwards
 * (config_options.c), except for characters behind a NUL, which no request has: those that structure
 * the query, and a slash for targets that may begin with their own.
 */
static void add_target(struct buf *out, const char *target)
{
	bool query = false;

	buf_add_str(out, target[0] == '$' ? "\\x00/" : "");
	for (const char *c = target; *c != '\0'; c++) {
		if (*c == '$') {
			buf_printf(out, "\\%c", *++c);
		} else if (*c == '%' && hex_digit_value((uint8_t)c[1]) >= 0 &&
			   hex_digit_value((uint8_t)c[2]) >= 0) {
			buf_printf(out, "\\x%c%c", c[1], c[2]);
			c += 2;
		} else if (strchr(query ? "&=+" : "?", *c) != NULL) {
			buf_printf(out, "\\x00%c", *c);
			query = true;
		} else {
			buf_printf(out, "%s%c", *c == '\\' ? "\\" : "", *c);
		}
	}
}

/* The subject is "shop/web|0:/the/path". The target replaces the whole path. */
static void add_rewrite(struct maker *m, const struct ingress_rule *r)
{
	scoped_buf key = { 0 }, value = { 0 };

	buf_add_byte(&key, '^');
	quote_name(&key, name_row(m, r->row));
	buf_printf(&key, "\\|%zu:", r->number);
	if (r->match == INGRESS_PATTERN)
		ingress_path_write(&key, BYTES_STR(r->path), true);
	add_target(&value, r->row->options.rewrite);
	buf_add_byte(&value, '\0');
	add_entry(m, FILE_REWRITES, buf_bytes(&key), (const char *)value.data);
}

/* ---- rules ---- */

struct cookie {
	struct ingress_pool *pool;
	size_t age; /* Of its oldest rule. */
};

static void use_own_cookie(struct maker *m, struct ingress_pool *pool)
{
	char *name = arena_printf(m->a, COOKIE ".%s.%s", pool->service, pool->port);

	name[strcspn(name, "/")] = '.';
	pool->cookie = name;
}

/* Pools of one host would overwrite each other's cookie, so only the oldest has the usual one. Returns `name`. */
static const char *use_pool(struct maker *m, const struct ingress_host *host, size_t age,
			    const char *name)
{
	struct ingress_pool *pool = map_get(&m->pools, BYTES_STR(name));
	struct cookie *c = map_get(&m->cookies, BYTES_STR(host->name));

	if (pool == NULL || pool->cookie == NULL)
		return name;
	if (c == NULL) {
		c = ARENA_NEW(m->a, struct cookie);
		*c = (struct cookie){ pool, age };
		map_set(&m->cookies, BYTES_STR(host->name), c);
	}
	if (c->pool != pool)
		use_own_cookie(m, age < c->age ? c->pool : pool);
	if (age < c->age)
		*c = (struct cookie){ pool, age };
	return name;
}

/* A canary speaks the protocol of its Ingress, unless it names one. */
static const char *add_canary(struct maker *m, const struct ingress_rule *r)
{
	const struct ingress_row *row = r->canary;
	const char *name = name_path(m, row, r->canary_number);
	const struct ingress_row *protocol_row =
		row->options.protocol != INGRESS_HTTP ? row : r->row;

	add_entry(m, FILE_CANARY, BYTES_STR(name),
		  use_pool(m, r->host, r->age,
			   get_pool(m, row, &row->paths[r->canary_number].backend, protocol_row)));
	return name;
}

/* Returns the value of a rule, and adds the entries that it refers to. */
static const char *write_route(struct maker *m, const struct ingress_rule *r)
{
	const struct ingress_row *row = r->row;
	const struct ingress_path *p = &row->paths[r->number];
	bool challenge =
		ingress_rule_is_challenge(r) && (has_options(row) || r->host->clients != NULL ||
						 ingress_hosts_redirect(&m->hosts, r->host, row));
	const char *route, *name;

	if (r->closed)
		return INGRESS_EMPTY_POOL;
	route = use_pool(m, r->host, r->age, get_pool(m, row, &p->backend, row));
	if (!has_options(row) && r->canary == NULL && !challenge)
		return route;
	name = name_path(m, row, r->number);
	if (challenge)
		add_named_option(m, name, "challenge", "1");
	if (ingress_options_rewrite(&row->options, p->path))
		add_rewrite(m, r);
	route = arena_printf(m->a, "%s|%s", route, name);
	return r->canary == NULL ? route : arena_printf(m->a, "%s|%s", route, add_canary(m, r));
}

static const char *with_object(struct maker *m, const struct ingress_row *row, const char *route)
{
	return arena_printf(m->a, "Ingress/%s;%s", (const char *)row->key.data, route);
}

/* The entry is for a host and an Ingress, since only some hosts of an Ingress may have TLS. */
static void add_redirect(struct maker *m, const struct ingress_host *host,
			 const struct ingress_row *row)
{
	if (!ingress_hosts_redirect(&m->hosts, host, row))
		return;
	m->has_redirects = true;
	add_named_option(m, name_host(m, host),
			 arena_printf(m->a, "ssl:Ingress/%s", (const char *)row->key.data), "1");
}

/* The subject is "a.example|/the/path". */
static void begin_pattern(struct buf *key, const struct ingress_host *host, int64_t steps)
{
	buf_printf(key, "(*LIMIT_MATCH=%lld)^", (long long)steps);
	ingress_regex_quote(key, BYTES_STR(host->name));
	buf_add_str(key, "=" INGRESS_DIGEST "\\|");
}

/*
 * Expressions ignore case. So beside them a guarded literal path must too, as in ingress-nginx, or "/ADMIN" would
 * pass the guard of "/admin" by the open rule "/(.*)".
 */
static void add_other_cases(struct maker *m, const struct ingress_rule *r, const char *route)
{
	bool prefix = r->match == INGRESS_PREFIX;
	scoped_buf key = { 0 }, quoted = { 0 };

	ingress_regex_quote(&quoted, BYTES(r->path, strlen(r->path) - prefix));
	begin_pattern(&key, r->host, LIMIT_INGRESS_MATCH_STEPS);
	ingress_path_write(&key, buf_bytes(&quoted), true);
	if (r->other_end != NULL)
		buf_printf(&key, "(?:/|$|%s)", r->other_end);
	else
		buf_add_str(&key, prefix ? "(?:/|$)" : "$");
	add_entry(m, FILE_PATTERNS, buf_bytes(&key), route);
}

static void add_rule(struct maker *m, const struct ingress_rule *r, size_t place)
{
	static const enum file files[] = { [INGRESS_EXACT] = FILE_EXACT,
					   [INGRESS_PREFIX] = FILE_PREFIX,
					   [INGRESS_PATTERN] = FILE_PATTERNS };
	const char *route = with_object(m, r->row, write_route(m, r));
	scoped_buf key = { 0 };

	add_redirect(m, r->host, r->row);
	if (r->match == INGRESS_PATTERN) {
		begin_pattern(&key, r->host, LIMIT_INGRESS_MATCH_STEPS);
		ingress_path_write(&key, BYTES_STR(r->path), true);
	} else {
		buf_printf(&key, "%s%s", name_host(m, r->host), r->path);
	}
	if (r->host->patterns > 0)
		route = arena_printf(m->a, "%s@%zu", route, place);
	add_entry(m, files[r->match], buf_bytes(&key), route);
	if (r->other_end != NULL) {
		key.len -= strlen("/");
		buf_add_str(&key, r->other_end);
		add_entry(m, FILE_PREFIX, buf_bytes(&key), route);
	}
	if (r->host->patterns > 0 && r->match != INGRESS_PATTERN && r->row->options.guarded)
		add_other_cases(m, r, route);
}

/*
 * For HAProxy, a match that takes too many steps is no match, and a client could so pass a guard. This
 * expression tries the guards of the owner or of the guests, with fewer steps, and then matches in any
 * case. If it does not, the rules from the first of these guards on refuse the request.
 */
static void add_guards(struct maker *m, const struct ingress_rule *rules, size_t count, bool guests)
{
	const char *name = guests ? "guests" : "owner";
	scoped_buf key = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct ingress_rule *r = &rules[i];

		if (r->match != INGRESS_PATTERN || !r->row->options.guarded ||
		    (r->seniority > 0) != guests || !ingress_path_backtracks(BYTES_STR(r->path)))
			continue;
		if (key.len == 0) {
			begin_pattern(&key, r->host, LIMIT_INGRESS_MATCH_STEPS - 1);
			buf_printf(&key, "%s\\|(?:", name);
			add_named_option(m, name_host(m, r->host), name,
					 arena_printf(m->a, "%zu", i));
		}
		ingress_path_write(&key, BYTES_STR(r->path), true);
		buf_add_byte(&key, '|');
	}
	if (key.len == 0)
		return;
	buf_add_byte(&key, ')');
	add_entry(m, FILE_GUARDS, buf_bytes(&key), "1");
}

/* HAProxy tries expressions one by one. This one spares a host those of the following hosts, which have more. */
static void end_patterns(struct maker *m, const struct ingress_host *host, size_t place)
{
	scoped_buf key = { 0 };

	begin_pattern(&key, host, LIMIT_INGRESS_MATCH_STEPS);
	add_entry(m, FILE_PATTERNS, buf_bytes(&key), arena_printf(m->a, "none@%zu", place));
}

static void add_rules(struct maker *m, const struct ingress_host *host,
		      const struct ingress_rule *rules, size_t count)
{
	for (size_t i = 0; i < count; i++)
		add_rule(m, &rules[i], i);
	if (count == 0 || host->patterns == 0)
		return;
	add_named_option(m, name_host(m, host), "patterns", "1");
	add_guards(m, rules, count, false);
	add_guards(m, rules, count, true);
	end_patterns(m, host, count);
}

static void add_clients(struct maker *m, const struct ingress_host *served)
{
	const struct ingress_row *row = served->clients;
	const struct ingress_clients *c = &row->options.clients;
	const char *host = name_host(m, served);
	scoped_buf key = { 0 };

	if (row->closed || m->secrets == NULL ||
	    map_get(&m->secrets->authorities, BYTES_STR(row->clients)) == NULL) {
		add_named_option(m, host, "clients", "closed");
		return;
	}
	add_named_option(m, host, "clients", c->optional ? "optional" : "on");
	if (c->pass)
		add_named_option(m, host, "pass", "1");
	if (c->depth > 0)
		add_named_option(m, host, "depth", arena_printf(m->a, "%d", c->depth));
	if (c->page != NULL)
		add_named_option(m, host, "page", c->page);
	if (c->name == NULL)
		return;
	add_named_option(m, host, "names", "1");
	begin_pattern(&key, served, LIMIT_INGRESS_MATCH_STEPS);
	ingress_path_write(&key, BYTES_STR(c->name), false);
	buf_add_byte(&key, '$');
	add_entry(m, FILE_CHOICES, buf_bytes(&key), "client");
}

static void add_default(struct maker *m, const struct ingress_host *host)
{
	const struct ingress_row *row = host->fallback;
	const char *route = use_pool(m, host, SIZE_MAX, get_pool(m, row, &row->fallback, row));

	if (has_options(row))
		route = arena_printf(m->a, "%s|%s", route, name_path(m, row, row->path_count));
	add_redirect(m, host, row);
	add_entry(m, FILE_DEFAULTS, BYTES_STR(name_host(m, host)), with_object(m, row, route));
}

static void add_host(struct maker *m, const struct ingress_host *host,
		     const struct ingress_rule *rules, size_t count)
{
	const struct ingress_group group = ingress_group_begin(m->maps, FILE_MAPS);

	add_rules(m, host, rules, count);
	if (host->clients != NULL)
		add_clients(m, host);
	if (host->fallback != NULL)
		add_default(m, host);
	if (strncmp(host->name, "*.", 2) == 0)
		add_entry(m, FILE_WILDCARDS, BYTES_STR(host->name + 2), name_host(m, host));
	else if (strcmp(host->name, "*") != 0)
		add_entry(m, FILE_HOSTS, BYTES_STR(host->name), name_host(m, host));
	else if (count > 0 || host->fallback != NULL)
		add_entry(m, FILE_WILDCARDS, BYTES_STR("*"), name_host(m, host));
	ingress_group_end(m->a, &group, BYTES(NULL, 0));
}

static void add_hosts(struct maker *m)
{
	const struct ingress_rule *rules = m->hosts.rules;
	scoped_free bool *has_rules = mem_zalloc(m->hosts.count + 1);

	for (size_t begin = 0, end = 0; begin < m->hosts.rule_count; begin = end) {
		const struct ingress_host *host = rules[begin].host;

		while (end < m->hosts.rule_count && rules[end].host == host)
			end++;
		add_host(m, host, rules + begin, end - begin);
		has_rules[host->number] = true;
	}
	for (size_t i = 0; i < m->hosts.count; i++)
		if (!has_rules[m->hosts.items[i]->number])
			add_host(m, m->hosts.items[i], NULL, 0);
}

/* ---- routes ---- */

static int by_name(const void *x, const void *y)
{
	return strcmp(((const struct ingress_pool *)x)->name,
		      ((const struct ingress_pool *)y)->name);
}

static enum ingress_file_kind get_kind(enum file file)
{
	if (file == FILE_HOSTS)
		return INGRESS_FILE_HOSTS;
	return file == FILE_WILDCARDS ? INGRESS_FILE_MAP : INGRESS_FILE_RULES;
}

static void collect_pools(struct maker *m, struct ingress_routes *ret)
{
	ret->pools = arena_alloc(m->a, m->pools.count * sizeof(*ret->pools));
	MAP_FOR(void, pool, &m->pools)
		ret->pools[ret->pool_count++] = *(struct ingress_pool *)pool;
	if (ret->pool_count > 0)
		qsort(ret->pools, ret->pool_count, sizeof(*ret->pools), by_name);
}

void ingress_prefixes_add(struct ingress_prefixes *to, const struct ingress_prefixes *from)
{
	for (size_t i = 0; i < ARRAY_SIZE(to->v4); i++)
		to->v4[i] |= from->v4[i];
	for (size_t i = 0; i < ARRAY_SIZE(to->v6); i++)
		to->v6[i] |= from->v6[i];
}

void ingress_routes_make(const struct ingress_row *const *rows, size_t count,
			 const struct services *services, const struct ingress_secrets *secrets,
			 const struct map *headers, struct ingress_problems *problems,
			 struct ingress_routes *ret)
{
	struct arena *a = problems->a;
	struct maker m = { .a = a,
			   .services = services,
			   .secrets = secrets,
			   .headers = headers,
			   .problems = problems };

	*ret = (struct ingress_routes){ .has_ingresses = count > 0 };
	ingress_hosts_make(rows, count, problems, &m.hosts);
	if (secrets != NULL)
		ingress_routes_choose_certificates(rows, count, &m.hosts, secrets, problems, ret);
	for (size_t i = 0; i < count; i++)
		add_row(&m, rows[i]);
	add_hosts(&m);
	ret->hosts = m.hosts.items;
	ret->host_count = m.hosts.count;
	for (size_t i = 0; i < m.hosts.count; i++) {
		ret->has_patterns |= m.hosts.items[i]->patterns > 0;
		ret->has_clients |= m.hosts.items[i]->clients != NULL;
	}
	ret->has_options = ret->has_clients || m.has_redirects;
	for (size_t i = 0; i < count; i++) {
		if (rows[i]->closed)
			continue;
		ret->has_options |= has_options(rows[i]) || rows[i]->options.canary;
		ingress_prefixes_add(&ret->prefixes, &rows[i]->options.prefixes);
		ret->has_auth |= rows[i]->options.auth;
		ret->has_guards |= rows[i]->guards != NULL;
	}
	collect_pools(&m, ret);
	for (int i = 0; i < FILE_MAPS; i++)
		ingress_routes_add_file(a, ret,
					(struct ingress_file){ file_names[i], buf_bytes(&m.maps[i]),
							       get_kind((enum file)i) });
	for (int i = 0; i < FILE_MAPS; i++) {
		buf_deinit(&m.maps[i]);
		map_deinit(&m.keys[i]);
	}
	map_deinit(&m.pools);
	ingress_pool_quota_deinit(&m.quota);
	map_deinit(&m.cookies);
	map_deinit(&m.names);
	ingress_hosts_deinit(&m.hosts);
}
