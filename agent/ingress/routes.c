/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: converts Ingresses to HAProxy maps.
 *
 *   hosts.map      a.example            a.example        selects the host whose rules apply: first
 *   wildcards.map  b.example            *.b.example      the exact name, then without its first label
 *   exact.map      a.example/login      shop:web:80
 *   patterns.map   ^a\.example(?i:/v\d) shop:web:80      regular expressions, the longest first
 *   prefix.map     a.example/shop/      shop:web:http    the longest matching prefix
 *   defaults.map   a.example            shop:web:80      the Ingress' own default backend
 *   options.map    shop/web:ssl         1                an annotation of the Ingress shop/web
 *                  a.example:clients    on               whether the host verifies certificates of clients
 *   rewrites.map   ^shop/web\|0:/a(?:/|$)(.*)$ /\1       rewrite-target of its first path
 *   canary.map     shop/next|0          shop:next:80     the backend of a canary,
 *   choices.map    ^shop/next\|(?:.*\n)?x-canary:...     and the headers that select it
 *                  ^a\.example\|CN=ann$  client           names in certificates of clients
 *
 * The value of a rule is its backend. If the Ingress has annotations, its name and the number of the
 * path follow ("shop:web:80|shop/web|0"), and then the same of a canary.
 *
 * Prefixes and the paths looked up end with a slash, since "/foo" must match "/foo" and "/foo/bar"
 * but not "/foobar". If two Ingresses define the same path, the first one in the list is used.
 *
 * HAProxy splits lines that are longer than its buffer. Long paths are omitted, since they could
 * otherwise inject entries for other hosts.
 */
#include "agent/ingress/routes.h"

#include "agent/ingress/config_paths.h"
#include "agent/ingress/headers.h"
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
	FILE_MAPS
};
static const char *const file_names[FILE_MAPS] = { "hosts.map",    "wildcards.map", "exact.map",
						   "patterns.map", "prefix.map",    "defaults.map",
						   "options.map",  "rewrites.map",  "canary.map",
						   "choices.map" };

struct maker {
	struct arena *a;
	const struct services *services;
	struct buf maps[FILE_MAPS];
	struct map keys[FILE_MAPS]; /* Keys already written. */
	struct map pools;           /* By name. */
	/* Key of a rule -> "shop/next|0". */
	struct map canaries[FILE_MAPS];
	const struct ingress_secrets *secrets;
	const struct map *headers;
	struct map clients; /* Host -> the struct ingress_row whose CAs verify clients. */
};

/* ---- escaping ---- */

/* The API server admits nothing else; this is a second check. */
static bool is_plain(const char *text)
{
	return text[0] != '\0' && strlen(text) <= 253 &&
	       text[strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-")] == '\0';
}

static bool is_host(const char *host)
{
	return strcmp(host, "*") == 0 || is_plain(strncmp(host, "*.", 2) == 0 ? host + 2 : host);
}

/* ---- map entries ---- */

static const char *get_pool(struct maker *m, const struct ingress_row *row,
			    const struct ingress_backend *b)
{
	static const char *const variants[] = { [INGRESS_HTTP] = "",
						[INGRESS_HTTPS] = ":https",
						[INGRESS_GRPC] = ":grpc",
						[INGRESS_GRPCS] = ":grpcs" };
	static const char *const headers[] = { "", ":proxy-v1", ":proxy-v2" };
	struct ingress_pool *pool;
	const char *name, *service;

	if (b->service == NULL || !is_plain(row->ns) || !is_plain(b->service) || !is_plain(b->port))
		return INGRESS_EMPTY_POOL;
	name = arena_printf(m->a, "%s:%s:%s%s%s%s", row->ns, b->service, b->port,
			    variants[row->options.protocol], row->options.sticky ? ":sticky" : "",
			    headers[row->options.proxy_header]);
	pool = map_get(&m->pools, BYTES_STR(name));
	if (pool != NULL)
		return pool->name;
	service = arena_printf(m->a, "%s/%s", row->ns, b->service);
	if (m->pools.count >= (size_t)LIMIT_INGRESS_POOLS ||
	    services_get(m->services, BYTES_STR(service)) == NULL)
		return INGRESS_EMPTY_POOL;
	pool = ARENA_NEW(m->a, struct ingress_pool);
	*pool = (struct ingress_pool){ .name = name,
				       .service = service,
				       .port = b->port,
				       .protocol = row->options.protocol,
				       .sticky = row->options.sticky,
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
	copy = arena_dup(m->a, key.data, key.len);
	map_set(&m->keys[file], BYTES(copy, key.len), m);
	buf_printf(&m->maps[file], "%s %s\n", copy, value);
}

/* ---- annotations ---- */

static bool has_options(const struct ingress_row *row)
{
	return row->options.count > 0 || row->options.rewrite != NULL || row->headers != NULL;
}

/* `number`: that of the path; the default backend has the number after the last one. */
static const char *write_route(struct maker *m, const struct ingress_row *row,
			       const struct ingress_backend *b, size_t number, const char *canary)
{
	const char *pool = get_pool(m, row, b);

	if (!has_options(row) && canary == NULL)
		return pool;
	return arena_printf(m->a, "%s|%s|%zu%s%s", pool, (const char *)row->key.data, number,
			    canary == NULL ? "" : "|", canary == NULL ? "" : canary);
}

static void add_option(struct maker *m, const struct ingress_row *row, const char *name,
		       const char *value)
{
	const char *key = arena_printf(m->a, "%s:%s", (const char *)row->key.data, name);

	add_entry(m, FILE_OPTIONS, BYTES_STR(key), value);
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
}

/* Writes a target, "/new/$2?a=$1", for a match in which `group` is the first one; 0: each has its own
 * number. Groups that the path does not have are empty. */
static void add_target(struct buf *out, const char *target, unsigned group)
{
	for (const char *c = target; *c != '\0'; c++) {
		if (*c == '#')
			buf_add_str(out, "%23");
		else if (*c != '$')
			buf_add_byte(out, (uint8_t)*c);
		else if (group == 0)
			buf_printf(out, "\\%c", *++c);
		else if ((unsigned)(*++c - '0') == group)
			buf_add_str(out, "\\1");
	}
}

/* The subject is "shop/web|0:/the/path". A target without a group replaces the whole path.
 * literal.data NULL: the path is a regular expression. */
static void add_rewrite(struct maker *m, const struct ingress_row *row,
			const struct ingress_path *p, struct bytes literal, unsigned group,
			size_t number)
{
	scoped_buf path = { 0 }, key = { 0 }, value = { 0 };

	buf_add_byte(&key, '^');
	ingress_regex_quote(&key, row->key);
	buf_printf(&key, "\\|%zu:", number);
	if (literal.data == NULL) {
		buf_printf(&key, "(?i:%.*s)", (int)p->path.len, (const char *)p->path.data);
		add_target(&value, row->options.rewrite, 0);
	} else {
		ingress_path_normalize(&path, literal);
		ingress_regex_quote(&key, buf_bytes(&path));
		buf_add_str(&key, "(?:/|$)(.*)$");
		add_target(&value, row->options.rewrite, group == 0 ? 10 : group);
	}
	add_entry(m, FILE_REWRITES, buf_bytes(&key),
		  arena_strndup(m->a, (const char *)value.data, value.len));
}

/* ---- rules ---- */

static void add_host(struct maker *m, const struct ingress_row *row, const char *host)
{
	if (!is_host(host))
		return;
	if (strncmp(host, "*.", 2) == 0)
		add_entry(m, FILE_WILDCARDS, BYTES_STR(host + 2), host);
	else if (strcmp(host, "*") != 0)
		add_entry(m, FILE_HOSTS, BYTES_STR(host), host);
	if (row->has_default)
		add_entry(m, FILE_DEFAULTS, BYTES_STR(host),
			  write_route(m, row, &row->fallback, row->path_count, NULL));
}

static void add_canary(struct maker *m, const struct ingress_row *row, const struct ingress_path *p,
		       enum file file, struct bytes key, size_t number)
{
	char *id = arena_printf(m->a, "%s|%zu", (const char *)row->key.data, number);
	const char *copy = arena_dup(m->a, key.data, key.len);

	if (map_get(&m->canaries[file], key) != NULL)
		return;
	map_set(&m->canaries[file], BYTES(copy, key.len), id);
	add_entry(m, FILE_CANARY, BYTES_STR(id), get_pool(m, row, &p->backend));
}

/* Writes the key of a path in the file of its kind. *ret_literal: see add_rewrite. False: no request
 * can match it. */
static bool write_key(const struct ingress_row *row, const struct ingress_path *p, const char *host,
		      struct buf *key, enum file *ret_file, struct bytes *ret_literal,
		      unsigned *ret_group)
{
	struct bytes path = p->path;

	if (!is_host(host) || path.len > (size_t)LIMIT_INGRESS_PATH_BYTES)
		return false;
	*ret_file = p->exact ? FILE_EXACT : FILE_PREFIX;
	*ret_group = 0;
	if (row->options.regex && !p->exact && !ingress_path_split(p->path, &path, ret_group)) {
		if (ingress_path_check(p->path) != NULL)
			return false;
		buf_add_byte(key, '^');
		ingress_regex_quote(key, BYTES_STR(host));
		buf_printf(key, "(?i:%.*s)", (int)p->path.len, (const char *)p->path.data);
		*ret_file = FILE_PATTERNS;
		*ret_literal = BYTES(NULL, 0);
		return true;
	}
	*ret_literal = BYTES(path.data == NULL ? (const uint8_t *)"" : path.data, path.len);
	buf_add_str(key, host);
	ingress_path_normalize(key, path);
	if (!p->exact && key->data[key->len - 1] != '/')
		buf_add_byte(key, '/');
	return true;
}

static void add_route(struct maker *m, const struct ingress_row *row, const struct ingress_path *p,
		      const char *host, size_t number)
{
	struct bytes literal;
	enum file file;
	unsigned group;
	scoped_buf key = { 0 };

	if (!write_key(row, p, host, &key, &file, &literal, &group))
		return;
	if (row->options.canary) {
		add_canary(m, row, p, file, buf_bytes(&key), number);
		return;
	}
	add_entry(m, file, buf_bytes(&key),
		  write_route(m, row, &p->backend, number,
			      map_get(&m->canaries[file], buf_bytes(&key))));
	if (row->options.rewrite != NULL)
		add_rewrite(m, row, p, literal, group, number);
}

static void add_routes(struct maker *m, const struct ingress_row *row)
{
	for (size_t i = 0; i < row->path_count; i++) {
		add_route(m, row, &row->paths[i], row->paths[i].host, i);
		for (size_t j = 0; j < row->options.alias_count; j++)
			add_route(m, row, &row->paths[i], row->options.aliases[j], i);
	}
	add_options(m, row);
	for (size_t i = 0; i < row->options.condition_count; i++) {
		const struct ingress_option *c = &row->options.conditions[i];
		scoped_buf key = { 0 };

		buf_add_str(&key, "(?s)^");
		ingress_regex_quote(&key, row->key);
		buf_printf(&key, "\\|(?:.*\\n)?%s", c->name);
		add_entry(m, FILE_CHOICES, buf_bytes(&key), c->value);
	}
}

static void add_host_option(struct maker *m, const char *host, const char *name, const char *value)
{
	add_entry(m, FILE_OPTIONS, BYTES_STR(arena_printf(m->a, "%s:%s", host, name)), value);
}

/* The first Ingress that requires client certificates for a host does so for all of its paths. */
static void add_clients(struct maker *m, const struct ingress_row *row, const char *host)
{
	const struct ingress_clients *c = &row->options.clients;
	bool known = m->secrets != NULL && row->clients != NULL &&
		     map_get(&m->secrets->authorities, BYTES_STR(row->clients)) != NULL;

	if (row->clients == NULL || !is_host(host) || map_get(&m->clients, BYTES_STR(host)) != NULL)
		return;
	map_set(&m->clients, BYTES_STR(host), (void *)row);
	add_host_option(m, host, "clients", !known ? "closed" : c->optional ? "optional" : "on");
	if (c->pass)
		add_host_option(m, host, "pass", "1");
	if (c->page != NULL)
		add_host_option(m, host, "page", c->page);
	if (c->name != NULL) {
		scoped_buf key = { 0 };

		add_host_option(m, host, "names", "1");
		buf_add_byte(&key, '^');
		ingress_regex_quote(&key, BYTES_STR(host));
		buf_printf(&key, "\\|(?:%s)$", c->name);
		add_entry(m, FILE_CHOICES, buf_bytes(&key), "client");
	}
}

static void add_ingress(struct maker *m, const struct ingress_row *row)
{
	for (size_t i = 0; i < row->host_count; i++) {
		add_host(m, row, row->hosts[i]);
		add_clients(m, row, row->hosts[i]);
	}
	for (size_t i = 0; i < row->options.alias_count; i++) {
		add_host(m, row, row->options.aliases[i]);
		add_clients(m, row, row->options.aliases[i]);
	}
	add_routes(m, row);
}

/* ---- certificates ---- */

struct certificates {
	const struct ingress_secrets *secrets;
	const char *fallback; /* File. */
	struct map files;     /* "KIND ns/name" -> struct ingress_file. */
	struct map hosts;     /* Names with a certificate -> struct ingress_file. */
	struct buf list;
};

/* Returns the file with what is in the map of this kind; NULL: there is nothing. */
static struct ingress_file *get_file(struct maker *m, struct certificates *c, const char *kind,
				     const struct map *map, const char *secret)
{
	struct blob *pem = secret == NULL ? NULL : map_get(map, BYTES_STR(secret));
	const char *key = arena_printf(m->a, "%s %s", kind, secret == NULL ? "" : secret);
	struct ingress_file *file = map_get(&c->files, BYTES_STR(key));

	if (pem == NULL || file != NULL)
		return file;
	file = ARENA_NEW(m->a, struct ingress_file);
	*file = (struct ingress_file){
		.name = arena_printf(m->a, "%s%zu.pem", kind, c->files.count + 1),
		.content = blob_bytes(pem),
	};
	map_set(&c->files, BYTES_STR(key), file);
	return file;
}

/* A name of the host "*.b.example"; NULL: the host has no wildcard above it. */
static const char *wildcard_of(struct maker *m, const char *host)
{
	const char *dot = strchr(host, '.');

	return dot == NULL || host[0] == '*' ? NULL : arena_printf(m->a, "*%s", dot);
}

/* The host whose rules apply to this name is selected like that of a request. */
static const struct ingress_row *find_clients(struct maker *m, const char *host)
{
	const char *wildcard = wildcard_of(m, host);

	if (wildcard == NULL || map_get(&m->keys[FILE_HOSTS], BYTES_STR(host)) != NULL)
		return map_get(&m->clients, BYTES_STR(host));
	return map_get(&m->clients, BYTES_STR(wildcard));
}

/* A line of certificates.list: the file, how clients are verified, the host. */
static void add_line(struct maker *m, struct certificates *c, const char *name, const char *host)
{
	const struct ingress_row *row = find_clients(m, host);
	const char *key = row == NULL ? NULL : row->clients;
	const struct ingress_file *file = get_file(m, c, "ca-", &c->secrets->authorities, key),
				  *lists = get_file(m, c, "crl-", &c->secrets->revocations, key);

	buf_add_str(&c->list, name);
	if (file != NULL)
		buf_printf(&c->list, " [verify optional ca-file %s%s%s]", file->name,
			   lists == NULL ? "" : " crl-file ", lists == NULL ? "" : lists->name);
	buf_printf(&c->list, " %s\n", host);
}

static void add_certificate(struct maker *m, struct certificates *c, const struct ingress_tls *tls)
{
	struct ingress_file *file = get_file(m, c, "", &c->secrets->pems, tls->secret);

	for (size_t i = 0; i < tls->host_count && file != NULL; i++) {
		struct bytes host = BYTES_STR(tls->hosts[i]);

		if (!is_host(tls->hosts[i]) || map_get(&c->hosts, host) != NULL)
			continue;
		map_set(&c->hosts, host, file);
		if (strcmp(tls->hosts[i], "*") == 0)
			c->fallback = file->name;
		else
			add_line(m, c, file->name, tls->hosts[i]);
	}
}

/* Hosts that verify clients have a line, whatever their certificate. */
static void add_other_clients(struct maker *m, struct certificates *c)
{
	struct bytes key;
	size_t pos = 0;
	void *row;

	while (map_next(&m->clients, &pos, &key, &row)) {
		const char *host = arena_strndup(m->a, (const char *)key.data, key.len),
			   *wildcard = wildcard_of(m, host);
		const struct ingress_file *file =
			wildcard == NULL ? NULL : map_get(&c->hosts, BYTES_STR(wildcard));

		if (map_get(&c->hosts, key) == NULL)
			add_line(m, c, file == NULL ? c->fallback : file->name, host);
	}
}

static void add_file(struct ingress_routes *r, struct arena *a, const char *name,
		     const struct buf *content)
{
	r->files[r->file_count++] =
		(struct ingress_file){ name, BYTES(arena_dup(a, content->data, content->len),
						   content->len) };
}

/* The first certificate in the list is used for clients without SNI and for unknown hosts. "!*"
 * prevents its own names from being matched, since it might contain hosts of others. */
static void write_certificates(struct maker *m, const struct ingress_row *const *rows, size_t count,
			       struct ingress_routes *ret)
{
	struct certificates c = { .secrets = m->secrets, .fallback = INGRESS_DEFAULT_CERTIFICATE };
	struct ingress_file *maps = ret->files;
	scoped_buf list = { 0 };
	struct bytes key;
	size_t pos = 0;
	void *file;

	for (size_t i = 0; i < count; i++)
		for (size_t j = 0; j < rows[i]->tls_count; j++)
			add_certificate(m, &c, &rows[i]->tls[j]);
	add_other_clients(m, &c);
	ret->files = arena_alloc(m->a, (ret->file_count + 1 + c.files.count) * sizeof(*maps));
	memcpy(ret->files, maps, ret->file_count * sizeof(*maps));
	buf_printf(&list, "%s !*\n", c.fallback);
	buf_add(&list, c.list.data, c.list.len);
	add_file(ret, m->a, "certificates.list", &list);
	while (map_next(&c.files, &pos, &key, &file))
		ret->files[ret->file_count++] = *(struct ingress_file *)file;
	map_deinit(&c.files);
	map_deinit(&c.hosts);
	buf_deinit(&c.list);
}

/* ---- routes ---- */

static int by_name(const void *x, const void *y)
{
	return strcmp(((const struct ingress_pool *)x)->name,
		      ((const struct ingress_pool *)y)->name);
}

static int by_file_name(const void *x, const void *y)
{
	return strcmp(((const struct ingress_file *)x)->name,
		      ((const struct ingress_file *)y)->name);
}

/* Finds the backend for requests that match no rule: the default backend of an Ingress without
 * rules, otherwise that of any Ingress. */
static const char *find_fallback(struct maker *m, const struct ingress_row *const *rows,
				 size_t count)
{
	for (int with_rules = 0; with_rules < 2; with_rules++)
		for (size_t i = 0; i < count; i++)
			if (rows[i]->has_default && !rows[i]->options.canary &&
			    (rows[i]->host_count > 0) == with_rules)
				return write_route(m, rows[i], &rows[i]->fallback,
						   rows[i]->path_count, NULL);
	return NULL;
}

static void collect_pools(struct maker *m, struct ingress_routes *ret)
{
	struct bytes key;
	size_t pos = 0;
	void *pool;

	ret->pools = arena_alloc(m->a, m->pools.count * sizeof(*ret->pools));
	while (map_next(&m->pools, &pos, &key, &pool))
		ret->pools[ret->pool_count++] = *(struct ingress_pool *)pool;
	if (ret->pool_count > 0)
		qsort(ret->pools, ret->pool_count, sizeof(*ret->pools), by_name);
}

static void add_prefixes(struct ingress_prefixes *to, const struct ingress_prefixes *from)
{
	for (size_t i = 0; i < ARRAY_SIZE(to->v4); i++)
		to->v4[i] |= from->v4[i];
	for (size_t i = 0; i < ARRAY_SIZE(to->v6); i++)
		to->v6[i] |= from->v6[i];
}

struct line {
	struct bytes text; /* With its end. */
	size_t number, key_len;
};

/* As in ingress-nginx. */
static int longest_first(const void *x, const void *y)
{
	const struct line *a = x, *b = y;

	if (a->key_len != b->key_len)
		return a->key_len > b->key_len ? -1 : 1;
	return a->number < b->number ? -1 : 1;
}

static void sort_patterns(struct buf *map)
{
	struct bytes rest = buf_bytes(map);
	size_t count = 0;
	scoped_buf lines = { 0 }, sorted = { 0 };
	struct line *list;

	while (rest.len > 0) {
		size_t len =
			(size_t)((const uint8_t *)memchr(rest.data, '\n', rest.len) - rest.data) +
			1;
		const struct line line = {
			.text = BYTES(rest.data, len),
			.number = count++,
			.key_len =
				(size_t)((const uint8_t *)memchr(rest.data, ' ', len) - rest.data)
		};

		buf_add(&lines, &line, sizeof(line));
		rest = BYTES(rest.data + len, rest.len - len);
	}
	if (count < 2)
		return;
	list = (struct line *)lines.data;
	qsort(list, count, sizeof(*list), longest_first);
	for (size_t i = 0; i < count; i++)
		buf_add(&sorted, list[i].text.data, list[i].text.len);
	memcpy(map->data, sorted.data, sorted.len);
}

void ingress_routes_make(const struct ingress_row *const *rows, size_t count,
			 const struct services *services, const struct ingress_secrets *secrets,
			 const struct map *headers, struct arena *a, struct ingress_routes *ret)
{
	struct maker m = { .a = a, .services = services, .secrets = secrets, .headers = headers };

	*ret = (struct ingress_routes){ .files = arena_alloc(a, FILE_MAPS * sizeof(*ret->files)) };
	/* Canaries first: they have no rules of their own, but take a part of the requests of others. */
	for (size_t i = 0; i < count; i++)
		if (rows[i]->options.canary)
			add_routes(&m, rows[i]);
	for (size_t i = 0; i < count; i++) {
		if (!rows[i]->options.canary)
			add_ingress(&m, rows[i]);
		ret->has_options |= has_options(rows[i]) || rows[i]->options.canary;
		add_prefixes(&ret->prefixes, &rows[i]->options.prefixes);
		ret->has_auth |= rows[i]->options.auth;
	}
	ret->fallback = find_fallback(&m, rows, count);
	sort_patterns(&m.maps[FILE_PATTERNS]);
	collect_pools(&m, ret);
	ret->has_clients = m.clients.count > 0;
	for (int i = 0; i < FILE_MAPS; i++)
		add_file(ret, a, file_names[i], &m.maps[i]);
	if (secrets != NULL)
		write_certificates(&m, rows, count, ret);
	for (int i = 0; i < FILE_MAPS; i++) {
		buf_deinit(&m.maps[i]);
		map_deinit(&m.keys[i]);
		map_deinit(&m.canaries[i]);
	}
	map_deinit(&m.pools);
	map_deinit(&m.clients);
	qsort(ret->files, ret->file_count, sizeof(*ret->files), by_file_name);
}
