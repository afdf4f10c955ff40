/* SPDX-License-Identifier: Apache-2.0 */
/* step: assigns endpoints to the servers of HAProxy's backends. */
#include "agent/network/ingress/slots.h"

#include "agent/network/proxy/backends.h"

#define SLOTS_MIN  2
#define LINE_BYTES 8192 /* Fits into HAProxy's buffer (tune.bufsize). */

struct endpoints {
	const struct backend *items; /* Sorted by address and port. */
	size_t count;
};

/* ---- endpoints of a pool ---- */

static struct endpoints find_endpoints(const struct services *s, const struct ingress_pool *pool,
				       struct arena *a)
{
	const struct service *row = services_get(s, BYTES_STR(pool->service));
	const struct service_port *port =
		row == NULL ? NULL : services_find_tcp_port(row->spec, pool->port);
	struct backends b = { 0 };

	if (port != NULL) {
		proxy_backends(s, row, port, 4, a, &b);
		if (b.cluster_count == 0)
			proxy_backends(s, row, port, 16, a, &b);
	}
	return (struct endpoints){ b.cluster, b.cluster_count };
}

/* ---- servers ---- */

bool ingress_pool_uses_offsets(const struct ingress_pool *pool)
{
	return !pool->stream && pool->proxy_header == 0;
}

static struct ingress_slot make_slot(const struct backend *b)
{
	return (struct ingress_slot){ .address = b->address, .port = b->port };
}

/* Includes at least one spare server, since a rolling update begins with an additional pod. */
static size_t count_slots(size_t endpoints)
{
	size_t n = SLOTS_MIN;

	while (n <= endpoints)
		n *= 2;
	return n;
}

static struct ingress_pool copy_pool(struct arena *a, struct ingress_pool pool)
{
	const char **texts[] = { &pool.name,     &pool.service,     &pool.port,
				 &pool.hostname, &pool.authorities, &pool.identity };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++)
		if (*texts[i] != NULL)
			*texts[i] = arena_strdup(a, *texts[i]);
	return pool;
}

void ingress_slots_make(struct ingress_slots *s, const struct ingress_pool *pools, size_t count,
			const struct services *services)
{
	struct arena *a = &s->arena;
	scoped_arena scratch = { 0 };

	arena_init(a, 0);
	s->pool_count = count;
	s->pools = arena_zalloc(a, count * sizeof(*s->pools));
	for (size_t i = 0; i < count; i++) {
		const struct endpoints e = find_endpoints(services, &pools[i], &scratch);
		struct ingress_pool_slots *p = &s->pools[i];

		p->pool = copy_pool(a, pools[i]);
		p->count = count_slots(e.count);
		p->slots = arena_zalloc(a, p->count * sizeof(*p->slots));
		for (size_t j = 0; j < e.count; j++)
			p->slots[j] = make_slot(&e.items[j]);
	}
}

void ingress_slots_deinit(struct ingress_slots *s)
{
	arena_deinit(&s->arena);
	*s = (struct ingress_slots){ 0 };
}

bool ingress_slots_are_enough(const struct ingress_slots *s, const struct services *services)
{
	scoped_arena a = { 0 };

	for (size_t i = 0; i < s->pool_count; i++)
		if (find_endpoints(services, &s->pools[i].pool, &a).count > s->pools[i].count)
			return false;
	return true;
}

/* ---- changes ---- */

struct line {
	struct buf *out;
	size_t begin;
};

static void write_command(struct line *l, const struct buf *command)
{
	size_t len = l->out->len - l->begin;

	if (len > 0 && len + command->len + 1 > LINE_BYTES) {
		buf_add_byte(l->out, '\n');
		l->begin = l->out->len;
		len = 0;
	}
	if (len > 0)
		buf_add_byte(l->out, ';');
	buf_add(l->out, command->data, command->len);
}

static void set_slot(struct line *l, const struct ingress_pool_slots *p, size_t i,
		     const struct backend *to)
{
	const char *name = p->pool.name;
	char text[IP_TEXT_MAX];
	scoped_buf command = { 0 };

	if (to == NULL) {
		buf_printf(&command, "set server %s/s%zu state maint", name, i + 1);
	} else {
		buf_printf(&command, "set server %s/s%zu addr %s port %s%u", name, i + 1,
			   ip_text(&to->address, text),
			   ingress_pool_uses_offsets(&p->pool) ? "+" : "", (unsigned)to->port);
		if (p->slots[i].address.len == 0)
			buf_printf(&command, ";set server %s/s%zu state ready", name, i + 1);
	}
	write_command(l, &command);
	p->slots[i] = to == NULL ? (struct ingress_slot){ 0 } : make_slot(to);
}

static int by_address(const void *x, const void *y)
{
	const struct ingress_slot *slot = x;
	const struct backend *b = y;
	int c = ip_cmp(&slot->address, &b->address);

	return c != 0 ? c : (int)slot->port - (int)b->port;
}

/* Assigns a new endpoint to the server of a removed one, or to a spare server. */
static void update_pool(const struct ingress_pool_slots *p, const struct endpoints *e,
			struct line *l)
{
	scoped_free bool *placed = mem_zalloc(e->count);
	scoped_free bool *stays = mem_zalloc(p->count);
	size_t next = 0;

	for (size_t i = 0; i < p->count && e->count > 0; i++) {
		const struct backend *b =
			bsearch(&p->slots[i], e->items, e->count, sizeof(*e->items), by_address);

		stays[i] = b != NULL;
		if (b != NULL)
			placed[b - e->items] = true;
	}
	for (size_t i = 0; i < p->count; i++) {
		if (stays[i])
			continue;
		while (next < e->count && placed[next])
			next++;
		if (next < e->count)
			set_slot(l, p, i, &e->items[next++]);
		else if (p->slots[i].address.len != 0)
			set_slot(l, p, i, NULL);
	}
}

void ingress_slots_update(struct ingress_slots *s, const struct services *services,
			  struct buf *commands)
{
	struct line line = { .out = commands, .begin = commands->len };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < s->pool_count; i++) {
		const struct endpoints e = find_endpoints(services, &s->pools[i].pool, &a);

		update_pool(&s->pools[i], &e, &line);
	}
	if (commands->len > line.begin)
		buf_add_byte(commands, '\n');
}
