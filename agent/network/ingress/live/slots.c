/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: assigns pools to HAProxy's backends, and endpoints to their servers.
 *
 *   SPARE -> USED <-> RETIRED -> SPARE
 */
#include "agent/network/ingress/live/slots.h"

#include "agent/network/proxy/backends.h"
#include "base/array.h"

/* Spare backends of the usual kinds. Each kind also gets one for every two of its pools. */
#define SPARE_HTTP  48
#define SPARE_OTHER 8
#define ADDED_MAX   20000 /* Servers. Only a new process frees their memory. */
#define SLOTS_MIN   4     /* Of a backend that prefers the servers of the configuration. */

/* Backends with the same directives, any of which can serve the same pools. */
struct ingress_backend_kind {
	struct ingress_pool pool; /* Without name, service and port. */
	struct map by_pool;       /* Name of a pool -> its used or retired backend. */
	struct ingress_backend_slots *spare;
	size_t spare_count;
	size_t wanted; /* A counter for one call. */
};

struct endpoints {
	const struct backend *items; /* Sorted by address and port. */
	size_t count;
};

static bool has_avoided_other(const struct service *row, const struct ip *address)
{
	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count; i++)
			if (slice->endpoints[i].avoided &&
			    !ip_eq(&slice->endpoints[i].address, address))
				return true;
	}
	return false;
}

static void filter_endpoints(const struct ingress_filter *f, const struct service *row,
			     struct backends *b)
{
	size_t kept = 0;

	for (size_t i = 0; i < b->cluster_count; i++)
		if (f->allows == NULL ||
		    f->allows(f->data, row, &b->cluster[i].address, b->cluster[i].port))
			b->cluster[kept++] = b->cluster[i];
	b->cluster_count = kept;
}

/* With a single server, HAProxy pauses for a second after a failed attempt to connect, even if that went to another
 * server. So the last endpoint beside avoided ones is listed twice. */
static struct endpoints find_endpoints(const struct ingress_slots *slots, const struct services *s,
				       const struct ingress_pool *pool, struct arena *a)
{
	const struct service *row =
		pool->service == NULL ? NULL : services_get(s, BYTES_STR(pool->service));
	const struct service_port *port =
		row == NULL ? NULL : services_find_tcp_port(row->spec, pool->port);
	struct backends b = { 0 };

	if (port != NULL) {
		proxy_backends(s, row, port, 4, a, &b);
		if (b.cluster_count == 0)
			proxy_backends(s, row, port, 16, a, &b);
		filter_endpoints(&slots->filter, row, &b);
	}
	if (b.cluster_count == 1 && s->avoided_count > 0 &&
	    has_avoided_other(row, &b.cluster->address)) {
		struct backend *twice = arena_alloc(a, 2 * sizeof(*twice));

		twice[0] = twice[1] = *b.cluster;
		return (struct endpoints){ twice, 2 };
	}
	return (struct endpoints){ b.cluster, b.cluster_count };
}

/* ---- servers ---- */

bool ingress_pool_uses_offsets(const struct ingress_pool *pool)
{
	return !pool->stream && pool->proxy_header == 0;
}

bool ingress_pool_speaks_h2(const struct ingress_pool *pool)
{
	return pool->protocol == INGRESS_GRPC || pool->protocol == INGRESS_GRPCS;
}

/* `add server` does not take max-reuse, which keeps such a pool from sharing connections among clients. */
static bool can_add_servers(const struct ingress_pool *pool)
{
	return !ingress_pool_speaks_h2(pool) || pool->proxy_header == 0;
}

static void write_verification(const struct ingress_pool *pool, struct buf *out)
{
	buf_printf(out, " ssl verify required ca-file %s sni str(%s) verifyhost %s",
		   pool->authorities, pool->hostname, pool->hostname);
	if (pool->identity != NULL)
		buf_printf(out, " crt %s", pool->identity);
	if (ingress_pool_speaks_h2(pool))
		buf_add_str(out, " alpn h2 proto h2");
}

/*
 * Disabled servers have different ports, because the cookie of a server is a hash of its address. For
 * Ingresses, certificates of pods are not verified, as in ingress-nginx. Few servers take WebSockets by HTTP/2
 * (RFC 8441), but most that speak h2c also speak HTTP/1.1.
 */
void ingress_slots_write_server(const struct ingress_backend_slots *b, size_t index,
				struct buf *out)
{
	static const char *const protocols[] = { [INGRESS_HTTP] = "",
						 [INGRESS_HTTPS] = " ssl verify none",
						 [INGRESS_GRPC] = " proto h2 ws h1",
						 [INGRESS_GRPCS] = " ssl verify none alpn h2" };
	static const char *const headers[] = { "", " send-proxy", " send-proxy-v2" };
	const char *sign = ingress_pool_uses_offsets(&b->pool) ? "+" : "";
	const struct ingress_slot *slot = &b->slots[index];
	char text[IP_TEXT_MAX];

	if (slot->address.len == 0)
		buf_printf(out, "127.0.0.1:%s%zu disabled", sign, index % UINT16_MAX + 1);
	else if (ip_is_v6(&slot->address))
		buf_printf(out, "[%s]:%s%u", ip_text(&slot->address, text), sign, slot->port);
	else
		buf_printf(out, "%s:%s%u", ip_text(&slot->address, text), sign, slot->port);
	if (b->pool.hostname != NULL)
		write_verification(&b->pool, out);
	else
		buf_add_str(out, protocols[b->pool.protocol]);
	buf_add_str(out, headers[b->pool.proxy_header]);
}

static void add_slot(struct ingress_backend_slots *b, const struct backend *endpoint)
{
	struct ingress_slot slot = { 0 };

	if (endpoint != NULL)
		slot = (struct ingress_slot){ endpoint->address, endpoint->port };
	ARRAY_GROW(b->slots, b->count, b->cap);
	b->slots[b->count++] = slot;
}

/* In HAProxy 2.6.12, an added server sends only one request over each connection of HTTP/2. So such backends
 * begin with spare servers. */
static void fill_backend(const struct ingress_slots *s, struct ingress_backend_slots *b,
			 const struct services *services)
{
	scoped_arena a = { 0 };
	const struct endpoints e = find_endpoints(s, services, &b->pool, &a);

	for (size_t i = 0; i < e.count; i++)
		add_slot(b, &e.items[i]);
	while (ingress_pool_speaks_h2(&b->pool) && b->count < max(2 * e.count, (size_t)SLOTS_MIN))
		add_slot(b, NULL);
	/* An added server can name only those CAs and certificates that HAProxy has read at its start. */
	if (b->count == 0 && b->pool.hostname != NULL)
		add_slot(b, NULL);
}

/* ---- kinds ---- */

static char *describe_kind(const struct ingress_pool *p)
{
	return mem_printf("%d %u %d|%s|%s|%s|%s", (int)p->protocol, p->proxy_header, p->stream,
			  p->hostname ?: "", p->authorities ?: "", p->identity ?: "",
			  p->cookie ?: "");
}

static struct ingress_backend_kind *find_kind(const struct ingress_slots *s,
					      const struct ingress_pool *pool)
{
	scoped_free char *key = describe_kind(pool);

	return map_get(&s->kinds, BYTES_STR(key));
}

static struct ingress_backend_kind *need_kind(struct ingress_slots *s, struct ingress_pool pool)
{
	const char **texts[] = { &pool.hostname, &pool.authorities, &pool.identity, &pool.cookie };
	scoped_free char *key = describe_kind(&pool);
	struct ingress_backend_kind *kind = map_get(&s->kinds, BYTES_STR(key));

	if (kind != NULL)
		return kind;
	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		if (*texts[i] != NULL)
			*texts[i] = arena_strdup(&s->arena, *texts[i]);
	pool.name = pool.service = pool.port = NULL;
	kind = ARENA_NEW(&s->arena, struct ingress_backend_kind);
	kind->pool = pool;
	map_set(&s->kinds, BYTES_STR(arena_strdup(&s->arena, key)), kind);
	return kind;
}

/* ---- backends ---- */

static void make_spare(struct ingress_backend_slots *b)
{
	if (b->pool.name != NULL)
		map_remove(&b->kind->by_pool, BYTES_STR(b->pool.name));
	free((char *)b->pool.name);
	free((char *)b->pool.service);
	free((char *)b->pool.port);
	b->pool = b->kind->pool;
	b->state = INGRESS_BACKEND_SPARE;
	b->next_spare = b->kind->spare;
	b->kind->spare = b;
	b->kind->spare_count++;
}

static struct ingress_backend_slots *use_backend(struct ingress_slots *s,
						 const struct ingress_pool *pool)
{
	struct ingress_backend_kind *kind = find_kind(s, pool);
	struct ingress_backend_slots *b;

	ASSERT(kind != NULL);
	b = map_get(&kind->by_pool, BYTES_STR(pool->name));
	if (b == NULL) {
		b = kind->spare;
		ASSERT(b != NULL && b->state == INGRESS_BACKEND_SPARE);
		kind->spare = b->next_spare;
		kind->spare_count--;
		b->pool.name = mem_strdup(pool->name);
		b->pool.service = mem_strdup(pool->service);
		b->pool.port = mem_strdup(pool->port);
		map_set(&kind->by_pool, BYTES_STR(b->pool.name), b);
	}
	b->state = INGRESS_BACKEND_USED;
	return b;
}

void ingress_slots_assign(struct ingress_slots *s, const struct ingress_routes *routes,
			  uint64_t now_ms)
{
	for (size_t i = 0; i < s->backend_count; i++) {
		struct ingress_backend_slots *b = &s->backends[i];

		if (b->state != INGRESS_BACKEND_USED)
			continue;
		b->state = INGRESS_BACKEND_RETIRED;
		b->retired_until_ms = now_ms + INGRESS_GRACE_MS;
	}
	for (size_t i = 0; i < routes->pool_count; i++)
		use_backend(s, &routes->pools[i]);
}

/* A pool whose kind has changed has a used and a retired backend. */
static void write_pools(const struct ingress_slots *s, struct buf *out)
{
	struct map chosen = { 0 };

	for (size_t i = 0; i < s->backend_count; i++) {
		struct ingress_backend_slots *b = &s->backends[i];

		if (b->state == INGRESS_BACKEND_SPARE)
			continue;
		if (b->state == INGRESS_BACKEND_USED ||
		    map_get(&chosen, BYTES_STR(b->pool.name)) == NULL)
			map_set(&chosen, BYTES_STR(b->pool.name), b);
	}
	for (size_t i = 0; i < s->backend_count; i++) {
		const struct ingress_backend_slots *b = &s->backends[i];

		if (b->state != INGRESS_BACKEND_SPARE &&
		    map_get(&chosen, BYTES_STR(b->pool.name)) == b)
			buf_printf(out, "%s b%zu\n", b->pool.name, i);
	}
	map_deinit(&chosen);
}

/* ---- a new process ---- */

/* Whether the replaced process may pass on requests for this backend (config.c). */
static bool is_inherited(const struct ingress_backend_slots *b)
{
	return b->state != INGRESS_BACKEND_SPARE && !b->pool.stream && b->pool.hostname == NULL;
}

static void count_pool(struct ingress_slots *s, const struct ingress_pool *pool)
{
	struct ingress_backend_kind *kind = need_kind(s, *pool);

	map_set(&kind->by_pool, BYTES_STR(pool->name), kind);
}

/* Sets `wanted` of each kind. */
static void count_backends(struct ingress_slots *s, const struct ingress_routes *routes,
			   const struct ingress_slots *previous)
{
	for (size_t i = 0; i < routes->pool_count; i++)
		count_pool(s, &routes->pools[i]);
	for (size_t i = 0; i < previous->backend_count; i++)
		if (is_inherited(&previous->backends[i]))
			count_pool(s, &previous->backends[i].pool);
	MAP_FOR(struct ingress_backend_kind, kind, &s->kinds) {
		kind->wanted = kind->by_pool.count + kind->by_pool.count / 2;
		map_deinit(&kind->by_pool);
	}
	need_kind(s, (struct ingress_pool){ .protocol = INGRESS_HTTP })->wanted += SPARE_HTTP;
	need_kind(s, (struct ingress_pool){ .protocol = INGRESS_GRPC })->wanted += SPARE_OTHER;
	if (routes->port_count > 0)
		need_kind(s, (struct ingress_pool){ .stream = true })->wanted += SPARE_OTHER;
}

static void make_backends(struct ingress_slots *s)
{
	size_t left;

	MAP_FOR(const struct ingress_backend_kind, kind, &s->kinds)
		s->backend_count += kind->wanted;
	s->backends = arena_zalloc(&s->arena, s->backend_count * sizeof(*s->backends));
	left = s->backend_count;
	MAP_FOR(struct ingress_backend_kind, kind, &s->kinds) {
		while (kind->spare_count < kind->wanted) {
			s->backends[--left].kind = kind;
			make_spare(&s->backends[left]);
		}
	}
}

void ingress_slots_make(struct ingress_slots *s, const struct ingress_routes *routes,
			const struct ingress_slots *previous, const struct services *services,
			uint64_t now_ms)
{
	scoped_buf pools = { 0 };

	*s = (struct ingress_slots){ .filter = routes->filter };
	count_backends(s, routes, previous);
	make_backends(s);
	for (size_t i = 0; i < previous->backend_count; i++) {
		const struct ingress_backend_slots *before = &previous->backends[i];
		struct ingress_backend_slots *b;

		if (!is_inherited(before))
			continue;
		b = use_backend(s, &before->pool);
		b->state = before->state;
		b->retired_until_ms = before->retired_until_ms;
	}
	ingress_slots_assign(s, routes, now_ms);
	for (size_t i = 0; i < s->backend_count; i++)
		fill_backend(s, &s->backends[i], services);
	write_pools(s, &pools);
	live_map_init(&s->pools, INGRESS_POOLS_FILE, buf_bytes(&pools));
}

void ingress_slots_deinit(struct ingress_slots *s)
{
	for (size_t i = 0; i < s->backend_count; i++) {
		if (s->backends[i].state != INGRESS_BACKEND_SPARE)
			make_spare(&s->backends[i]);
		free(s->backends[i].slots);
	}
	MAP_FOR(struct ingress_backend_kind, kind, &s->kinds)
		map_deinit(&kind->by_pool);
	map_deinit(&s->kinds);
	live_map_deinit(&s->pools);
	arena_deinit(&s->arena);
	*s = (struct ingress_slots){ 0 };
}

bool ingress_slots_are_enough(struct ingress_slots *s, const struct ingress_routes *routes,
			      const struct services *services)
{
	scoped_arena a = { 0 };

	MAP_FOR(struct ingress_backend_kind, kind, &s->kinds)
		kind->wanted = 0;
	for (size_t i = 0; i < routes->pool_count; i++) {
		const struct ingress_pool *pool = &routes->pools[i];
		struct ingress_backend_kind *kind = find_kind(s, pool);
		const struct ingress_backend_slots *b;
		size_t servers = SLOTS_MIN;

		if (kind == NULL)
			return false;
		b = map_get(&kind->by_pool, BYTES_STR(pool->name));
		if (b != NULL)
			servers = b->count;
		else if (++kind->wanted > kind->spare_count)
			return false;
		if (!can_add_servers(pool) && find_endpoints(s, services, pool, &a).count > servers)
			return false;
	}
	return s->added_servers <= ADDED_MAX;
}

/* ---- changes ---- */

struct update {
	struct ingress_backend_slots *backend;
	size_t number;
	struct ingress_commands *out;
};

static void set_server(const struct update *u, const char *answer, size_t i, const char *arguments)
{
	ingress_commands_add(u->out, answer, "set server b%zu/s%zu %s", u->number, i, arguments);
	if (!u->backend->pool.stream)
		ingress_commands_add(u->out, answer,
				     "set server b%zu" INGRESS_ONCE_SUFFIX "/s%zu %s", u->number, i,
				     arguments);
}

/* HAProxy 2.6.12 gives an added server no pool of idle connections by default. */
static void add_server(const struct update *u)
{
	static const char answer[] = "New server registered";
	struct ingress_backend_slots *b = u->backend;
	const char *idle =
		ingress_pool_uses_offsets(&b->pool) ? " pool-max-conn -1 pool-purge-delay 5s" : "";
	scoped_buf arguments = { 0 };

	add_slot(b, NULL);
	ingress_slots_write_server(b, b->count - 1, &arguments);
	ingress_commands_add(u->out, answer, "add server b%zu/s%zu %.*s%s", u->number, b->count - 1,
			     BYTES_ARGS(arguments), idle);
	if (b->pool.stream)
		return;
	if (!ingress_pool_speaks_h2(&b->pool))
		idle = " " INGRESS_NO_IDLE_CONNECTIONS;
	ingress_commands_add(u->out, answer, "add server b%zu" INGRESS_ONCE_SUFFIX "/s%zu %.*s%s",
			     u->number, b->count - 1, BYTES_ARGS(arguments), idle);
}

static void enable_server(const struct update *u, size_t i, const struct backend *to)
{
	struct ingress_backend_slots *b = u->backend;
	char text[IP_TEXT_MAX];
	scoped_free char *address =
		mem_printf("addr %s port %s%u", ip_text(&to->address, text),
			   ingress_pool_uses_offsets(&b->pool) ? "+" : "", to->port);

	set_server(u, "change", i, address);
	if (b->slots[i].address.len == 0)
		set_server(u, "", i, "state ready");
	b->slots[i] = (struct ingress_slot){ to->address, to->port };
}

static void disable_server(const struct update *u, size_t i)
{
	set_server(u, "", i, "state maint");
	u->backend->slots[i] = (struct ingress_slot){ 0 };
}

static int by_address(const void *x, const void *y)
{
	const struct ingress_slot *slot = x;
	const struct backend *b = y;
	int c = ip_cmp(&slot->address, &b->address);

	return c != 0 ? c : (int)slot->port - (int)b->port;
}

static bool is_listed_twice(const struct endpoints *e)
{
	return e->count == 2 && e->items[0].port == e->items[1].port &&
	       ip_eq(&e->items[0].address, &e->items[1].address);
}

/* Assigns a new endpoint to the server of a removed one, or to a disabled server. Servers are disabled
 * last, so that a backend whose endpoints are all replaced is never empty. */
static void update_servers(const struct update *u, const struct endpoints *e)
{
	const struct ingress_backend_slots *b = u->backend;
	scoped_free bool *placed = mem_zalloc(e->count);
	scoped_free bool *stays = mem_zalloc(b->count);
	size_t next = 0;

	for (size_t i = 0; i < b->count && e->count > 0; i++) {
		const struct backend *found =
			bsearch(&b->slots[i], e->items, e->count, sizeof(*e->items), by_address);

		if (found != NULL && placed[found - e->items] && is_listed_twice(e))
			found = &e->items[found == e->items];
		stays[i] = found != NULL && !placed[found - e->items];
		if (found != NULL)
			placed[found - e->items] = true;
	}
	for (size_t i = 0; i < b->count; i++) {
		if (stays[i])
			continue;
		while (next < e->count && placed[next])
			next++;
		if (next < e->count)
			enable_server(u, i, &e->items[next++]);
		else if (b->slots[i].address.len != 0)
			disable_server(u, i);
	}
}

void ingress_slots_update(struct ingress_slots *s, const struct services *services, uint64_t now_ms,
			  struct ingress_commands *out)
{
	scoped_arena a = { 0 };
	scoped_buf pools = { 0 };

	for (size_t i = 0; i < s->backend_count; i++) {
		struct ingress_backend_slots *b = &s->backends[i];
		const struct update u = { .backend = b, .number = i, .out = out };
		struct endpoints e;

		if (b->state == INGRESS_BACKEND_RETIRED && now_ms >= b->retired_until_ms)
			make_spare(b);
		e = find_endpoints(s, services, &b->pool, &a);
		while (b->count < e.count && can_add_servers(&b->pool)) {
			add_server(&u);
			s->added_servers++;
		}
		update_servers(&u, &e);
	}
	write_pools(s, &pools);
	live_map_replace(&s->pools, buf_bytes(&pools), out);
}

uint64_t ingress_slots_due_ms(const struct ingress_slots *s)
{
	uint64_t due_ms = UINT64_MAX;

	for (size_t i = 0; i < s->backend_count; i++)
		if (s->backends[i].state == INGRESS_BACKEND_RETIRED)
			due_ms = min(due_ms, s->backends[i].retired_until_ms);
	return due_ms;
}
