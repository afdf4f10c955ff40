/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: forwards queries to the servers in the node's resolv.conf, or to those of a domain.
 *
 *   in the cache --> done      an equal query is pending --> done when that one is
 *
 *   send by UDP -- answer --> done     (truncated, and the client uses TCP: repeat by TCP)
 *        | timeout of TRY_MS, or refused
 *        v
 *   next server, at most TRIES in total --> done without an answer
 *
 * The server that answered last is tried first. Each list of servers has its own limit of queries, so
 * one that is down does not affect other domains.
 */
#include <errno.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/flow_pool.h"
#include "base/closing.h"
#include "base/limits.h"
#include "edge/dns/dns_cache.h"
#include "edge/dns/dns_forward.h"
#include "edge/link/metrics.h"

#define TRY_MS   2000
#define TRIES    3
#define DNS_PORT 53
/* All TRIES of this length end within the 5 s for which resolvers wait. */
#define SHORT_TRY_MS 1500
/* Queries that wait for an equal one. They hold memory, but no socket. */
#define JOINED_MAX (16 * (int64_t)LIMIT_DNS_FORWARDS)

struct server {
	struct sockaddr_storage address;
	socklen_t len;
	struct address tcp;
};

struct server_list {
	struct list link;
	struct dns_servers key;
	uint64_t serial; /* In the keys of the cache, since other servers may give other answers. */
	struct server servers[DNS_SERVERS_MAX];
	size_t count, preferred; /* preferred: index of the server that answered last. */
	size_t query_count;
	struct flow_pool started; /* Of these queries. */
};

struct dns_forward {
	struct loop *loop;
	struct server_list of_node;
	/* Of domains, the last used one first. They outlive the settings, as their queries do. */
	struct list lists;
	struct list queries;
	size_t query_count;
	uint64_t last_serial;
	struct dns_cache cache;
	struct flow_pool joined;
	struct map pending; /* Key -> the query that was sent. */
	struct loop_later later;
	struct closing closing;
};

static void try_next(struct dns_forward_query *q);

/* ---- servers ---- */

static void add_server(struct server_list *list, const struct ip *ip, uint16_t port, unsigned zone)
{
	struct server *s = &list->servers[list->count++];
	char text[IP_TEXT_MAX];
	scoped_free char *host = zone == 0 ? mem_strdup(ip_text(ip, text))
					   : mem_printf("%s%%%u", ip_text(ip, text), zone);

	*s = (struct server){ 0 };
	s->len = ip_to_socket(ip, port, &s->address);
	if (zone != 0)
		((struct sockaddr_in6 *)&s->address)->sin6_scope_id = zone;
	err_free(address_from_host(host, port, &s->tcp));
}

void dns_forward_set_upstreams(struct dns_forward *f, const struct edge_upstream *servers,
			       size_t count)
{
	ASSERT(count <= DNS_SERVERS_MAX);
	f->of_node.count = f->of_node.preferred = 0;
	f->of_node.serial = ++f->last_serial;
	for (size_t i = 0; i < count; i++)
		add_server(&f->of_node, &servers[i].ip, DNS_PORT, servers[i].zone);
}

/* Frees those without queries behind the first `keep`. */
static void trim_lists(struct dns_forward *f, size_t keep)
{
	size_t seen = 0;

	LIST_FOR_SAFE(link, &f->lists) {
		struct server_list *list = container_of(link, struct server_list, link);

		if (seen++ < keep || list->query_count > 0)
			continue;
		list_remove(link);
		flow_pool_deinit(&list->started);
		free(list);
	}
}

static struct server_list *need_list(struct dns_forward *f, const struct dns_servers *servers)
{
	struct server_list *list;

	LIST_FOR(link, &f->lists) {
		list = container_of(link, struct server_list, link);
		if (memcmp(&list->key, servers, sizeof(*servers)) != 0)
			continue;
		list_remove(link);
		list_push_front(&f->lists, link);
		return list;
	}
	trim_lists(f, (size_t)LIMIT_DNS_DOMAINS);
	list = NEW(struct server_list);
	list->key = *servers;
	list->serial = ++f->last_serial;
	for (size_t i = 0; i < servers->count; i++)
		add_server(list, &servers->ips[i], servers->ports[i], 0);
	list_push_front(&f->lists, &list->link);
	return list;
}

/* ---- completion ---- */

static void drop_socket(struct dns_forward_query *q)
{
	loop_timer_stop(&q->timer);
	if (q->fd >= 0) {
		loop_unwatch_fd(&q->watch);
		close(q->fd);
		q->fd = -1;
	}
}

static void check_closed(struct dns_forward *f)
{
	const struct closing closing = f->closing;

	if (!f->closing.has_begun || f->query_count > 0)
		return;
	loop_later_cancel(f->loop, &f->later); /* The last query can end before on_close runs. */
	trim_lists(f, 0);
	flow_pool_deinit(&f->of_node.started);
	dns_cache_deinit(&f->cache);
	flow_pool_deinit(&f->joined);
	map_deinit(&f->pending);
	free(f);
	closing_end(closing);
}

static void end_query(struct dns_forward_query *q, struct bytes answer)
{
	struct dns_forward *f = q->owner;
	struct buf message = q->message, input = q->input;

	drop_socket(q);
	list_remove(&q->link);
	if (q->share != NULL)
		flow_share_give_back(q->share, 1);
	q->list->query_count--;
	f->query_count--;
	buf_deinit(&q->key);
	q->done(q, answer); /* Frees q. */
	buf_deinit(&message);
	buf_deinit(&input);
	check_closed(f);
}

static void end_joined_queries(struct dns_forward_query *first, struct bytes answer)
{
	uint32_t steps = 0;

	LIST_FOR_SAFE(link, &first->joined) {
		struct dns_forward_query *q = container_of(link, struct dns_forward_query, link);

		dns_cache_rotate(answer, ++steps, &q->input);
		end_query(q, buf_bytes(&q->input));
	}
}

/* With the answer of a server, or without one. */
static void complete_query(struct dns_forward_query *q, struct bytes answer)
{
	struct dns_forward *f = q->owner;
	const struct bytes key = buf_bytes(&q->key);

	if (answer.len == 0)
		edge_count(EDGE_COUNT_DNS_FORWARD_FAILURES);
	if (key.len > 0 && map_get(&f->pending, key) == q) {
		map_remove(&f->pending, key);
		dns_cache_put(&f->cache, key, answer, loop_now_ms(f->loop));
	}
	end_joined_queries(q, answer);
	end_query(q, answer);
}

/* ---- TCP, after a truncated answer ---- */

static void on_tcp_open(struct conn *conn)
{
	struct dns_forward_query *q = conn_data(conn);
	uint8_t len[2] = { (uint8_t)(q->message.len >> 8), (uint8_t)q->message.len };

	conn_write(conn, BYTES(len, 2));
	conn_write(conn, buf_bytes(&q->message));
}

static void on_tcp_data(struct conn *conn, struct bytes data)
{
	struct dns_forward_query *q = conn_data(conn);
	size_t expected;

	if (q == NULL)
		return;
	buf_add(&q->input, data.data, data.len);
	expected = q->input.len < 2 ? SIZE_MAX
				    : 2 + ((size_t)q->input.data[0] << 8 | q->input.data[1]);
	if (q->input.len >= expected)
		conn_close(conn);
}

/* A closed connection completes the query, with an answer if one was received. */
static void on_tcp_close(struct conn *conn, const struct err *e)
{
	struct dns_forward_query *q = conn_data(conn);
	struct bytes answer = { 0 };

	q->conn = NULL;
	if (q->input.len > 2) {
		size_t len = (size_t)q->input.data[0] << 8 | q->input.data[1];

		if (q->input.len >= len + 2)
			answer = BYTES(q->input.data + 2, len);
	}
	if (answer.len == 0 || !dns_is_answer(buf_bytes(&q->message), answer))
		complete_query(q, BYTES(NULL, 0));
	else
		complete_query(q, answer);
}

static void retry_by_tcp(struct dns_forward_query *q, const struct server *server)
{
	static const struct conn_ops ops = { .on_open = on_tcp_open,
					     .on_data = on_tcp_data,
					     .on_close = on_tcp_close };
	struct err *e;

	drop_socket(q);
	e = conn_connect(q->owner->loop, &server->tcp, NULL, NULL, TRY_MS, &ops, q, &q->conn);
	if (e == NULL) {
		loop_timer_start(&q->timer, (uint64_t)TRY_MS * TRIES);
		return;
	}
	err_free(e);
	complete_query(q, BYTES(NULL, 0));
}

/* ---- UDP ---- */

static void on_answer(struct loop_fd_watch *watch)
{
	struct dns_forward_query *q = container_of(watch, struct dns_forward_query, watch);
	static uint8_t message[UINT16_MAX];
	ssize_t n = recv(q->fd, message, sizeof(message), MSG_DONTWAIT);
	struct bytes answer = BYTES(message, n < 0 ? 0 : (size_t)n);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n < 0) { /* Connection refused: do not wait for the timeout. */
		q->attempt++;
		try_next(q);
		return;
	}
	if (!dns_is_answer(buf_bytes(&q->message), answer))
		return;
	q->list->preferred = q->server;
	if (q->tcp && (answer.data[2] & 0x02) != 0)
		retry_by_tcp(q, &q->list->servers[q->server]);
	else
		complete_query(q, answer);
}

static void on_timeout(struct loop_timer *timer)
{
	struct dns_forward_query *q = container_of(timer, struct dns_forward_query, timer);

	if (q->conn != NULL) {
		conn_abort(q->conn);
		return;
	}
	q->attempt++;
	try_next(q);
}

static bool send_query(struct dns_forward_query *q)
{
	const struct server *server = &q->list->servers[q->server];

	rand_secure(q->message.data, 2);
	q->fd = socket(server->address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (q->fd < 0)
		return false;
	q->watch = (struct loop_fd_watch){ .on_readable = on_answer };
	if (connect(q->fd, (const struct sockaddr *)&server->address, server->len) == 0 &&
	    send(q->fd, q->message.data, q->message.len, MSG_NOSIGNAL) == (ssize_t)q->message.len) {
		struct err *e = loop_watch_fd(q->owner->loop, &q->watch, q->fd);

		if (e == NULL)
			return true;
		err_free(e);
	}
	close(q->fd);
	q->fd = -1;
	return false;
}

static void try_next(struct dns_forward_query *q)
{
	drop_socket(q);
	for (; q->attempt < TRIES && q->list->count > 0; q->attempt++) {
		q->server = (q->first + q->attempt) % q->list->count;
		if (!send_query(q))
			continue;
		loop_timer_start(&q->timer, q->has_fallback ? SHORT_TRY_MS : TRY_MS);
		return;
	}
	complete_query(q, BYTES(NULL, 0));
}

/* ---- start ---- */

static void forward_query(struct dns_forward_query *q)
{
	struct dns_forward *f = q->owner;
	struct dns_forward_query *first =
		q->key.len > 0 ? map_get(&f->pending, buf_bytes(&q->key)) : NULL;
	struct flow_pool *pool = first != NULL ? &f->joined : &q->list->started;

	if (f->closing.has_begun ||
	    !flow_pool_has_room(pool, q->from, first != NULL ? JOINED_MAX : LIMIT_DNS_FORWARDS)) {
		complete_query(q, BYTES(NULL, 0));
		return;
	}
	q->share = flow_pool_take(pool, q->from, 1);
	if (first != NULL) {
		list_remove(&q->link);
		list_push_back(&first->joined, &q->link);
		return;
	}
	if (q->key.len > 0)
		map_set(&f->pending, buf_bytes(&q->key), q);
	edge_count(EDGE_COUNT_DNS_FORWARDED);
	q->first = q->list->preferred;
	try_next(q);
}

static void on_start(struct loop_later *later)
{
	struct dns_forward_query *q = container_of(later, struct dns_forward_query, later);
	struct dns_forward *f = q->owner;

	if (q->key.len > 0 &&
	    dns_cache_get(&f->cache, buf_bytes(&q->key), loop_now_ms(f->loop), &q->input))
		end_query(q, buf_bytes(&q->input));
	else
		forward_query(q);
}

/* The key has all that the server sees, so no client can choose what the query of another one gets. */
static void write_message(struct dns_forward_query *q)
{
	q->message = q->key = (struct buf){ 0 };
	if (q->owner->cache.ttl_max_s == 0 || !dns_cache_normalize(q->query, &q->message)) {
		buf_add(&q->message, q->query.data, q->query.len);
		return;
	}
	buf_add(&q->key, &q->list->serial, sizeof(q->list->serial));
	buf_add_byte(&q->key, q->tcp);
	buf_add(&q->key, q->message.data, q->message.len);
}

void dns_forward_send(struct dns_forward *f, struct dns_forward_query *q)
{
	q->owner = f;
	q->list = q->servers != NULL ? need_list(f, q->servers) : &f->of_node;
	q->list->query_count++;
	q->input = (struct buf){ 0 };
	write_message(q);
	list_init(&q->joined);
	q->fd = -1;
	q->attempt = 0;
	q->share = NULL;
	q->conn = NULL;
	loop_timer_init(&q->timer, f->loop, on_timeout);
	list_push_back(&f->queries, &q->link);
	f->query_count++;
	q->later = (struct loop_later){ 0 };
	loop_later(f->loop, &q->later, on_start);
}

struct dns_forward *dns_forward_new(struct loop *loop)
{
	struct dns_forward *f = NEW(struct dns_forward);

	f->loop = loop;
	list_init(&f->queries);
	list_init(&f->lists);
	dns_cache_init(&f->cache);
	return f;
}

void dns_forward_set_cache(struct dns_forward *f, uint32_t ttl_max_s)
{
	dns_cache_set_ttl_max(&f->cache, ttl_max_s);
}

static void on_close(struct loop_later *later)
{
	struct dns_forward *f = container_of(later, struct dns_forward, later);

	f->query_count++; /* Keeps f alive while the loop completes its queries. */
	LIST_FOR_SAFE(link, &f->queries) {
		struct dns_forward_query *q = container_of(link, struct dns_forward_query, link);

		if (q->conn != NULL)
			conn_abort(q->conn);
		else if (!q->later.pending)
			complete_query(q, BYTES(NULL, 0));
	}
	f->query_count--;
	check_closed(f);
}

void dns_forward_close(struct dns_forward *f, void (*closed)(void *data), void *data)
{
	closing_begin(&f->closing, closed, data);
	loop_later(f->loop, &f->later, on_close);
}
