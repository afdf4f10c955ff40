/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: receives DNS queries over UDP and TCP.
 *
 *   query -> dns_queue -> dns_answer (step) -> answer
 *                                           -> dns_forward -> dns_continue, or unchanged -> answer
 *
 * Reading goes before answering, since a full socket would drop the queries of all namespaces. A connection
 * has one query in the queue at a time. If there are too many connections, the namespace with the most
 * loses one.
 *
 * Forwarded answers for closed TCP connections are discarded, and so are UDP answers that cannot be sent.
 */
#include "edge/dns/dns_server.h"

#include <sys/socket.h>

#include "base/os/system_clock.h"
#include "edge/dns/dns_forward.h"
#include "edge/dns/dns_queue.h"
#include "edge/dns/dns_tables.h"
#include "edge/link/metrics.h"
#include "net/conn/handover.h"

#define BATCH         1024    /* Messages read in one loop iteration, */
#define WORK_US       1000    /* and the time for answers in it. */
#define STALE_US      5000000 /* By then the resolver has repeated a query by UDP, or given up. */
#define TCP_IDLE_MS   10000
#define TCP_CLIENTS   128
#define PIPELINED_MAX 32 /* Forwarded queries of one connection. */

struct tcp_client {
	struct dns_server *server;
	struct dns_client from;
	struct list link;
	struct flow_share *share; /* NULL: it is being closed, and not in the list. */
	/* NULL: closed; the struct remains until its queries are complete. */
	struct conn *conn;
	struct buf input;
	struct loop_timer idle;
	size_t waiting; /* Queries without an answer. */
};

struct query {
	struct dns_queue_item item;
	struct dns_forward_query forwarded;
	struct dns_server *server;
	struct dns_client from;
	struct tcp_client *client; /* NULL: received over UDP. */
	struct sockaddr_storage address;
	socklen_t address_len;
	char *cname;
	bool rewritten, names_node;
	uint64_t received_us;
	size_t len;
	uint8_t message[];
};

struct dns_server {
	struct loop *loop;
	struct dns_tables tables;
	struct loop_fd_watch udp;
	int udp_fd;
	struct listener *listener;
	struct list clients; /* The one that has been silent for longest is first. */
	struct flow_pool connections;
	struct dns_queue queue;
	struct loop_later work;
	struct loop_timer more_work;
	size_t query_count;
	struct dns_forward *forward;
	struct arena arena; /* Reset for each query. */
	uint32_t rotate;
};

static void take_tcp_query(struct tcp_client *c);

static struct flow_client get_flow(const struct dns_client *c)
{
	return (struct flow_client){ c->name, c->group_len };
}

/* ---- answers ---- */

static enum edge_counter counter_of_rcode(unsigned rcode)
{
	switch (rcode) {
	case DNS_NOERROR:
		return EDGE_COUNT_DNS_NOERROR;
	case DNS_NXDOMAIN:
		return EDGE_COUNT_DNS_NXDOMAIN;
	case DNS_SERVFAIL:
		return EDGE_COUNT_DNS_SERVFAIL;
	case DNS_REFUSED:
		return EDGE_COUNT_DNS_REFUSED;
	default:
		return EDGE_COUNT_DNS_OTHER;
	}
}

static void send_answer(const struct query *q, struct bytes message)
{
	const uint8_t len[2] = { (uint8_t)(message.len >> 8), (uint8_t)message.len };

	if (message.len < DNS_HEADER_BYTES)
		return;
	edge_count(counter_of_rcode(message.data[3] & 0x0f)); /* RFC 1035, 4.1.1. */
	edge_observe_dns_us(system_monotonic_us() - q->received_us);
	if (q->client == NULL) {
		(void)!sendto(q->server->udp_fd, message.data, message.len,
			      MSG_DONTWAIT | MSG_NOSIGNAL, (const struct sockaddr *)&q->address,
			      q->address_len);
	} else if (q->client->conn != NULL) {
		conn_write(q->client->conn, BYTES(len, 2));
		conn_write(q->client->conn, message);
	}
}

static void free_client_if_unused(struct tcp_client *c)
{
	if (c->conn != NULL || c->waiting > 0)
		return;
	buf_deinit(&c->input);
	free(c);
}

static void free_query(struct query *q)
{
	if (q->client != NULL) {
		q->client->waiting--;
		free_client_if_unused(q->client);
	}
	q->server->query_count--;
	free(q->cname);
	free(q);
}

static void unlist_client(struct tcp_client *c)
{
	if (c->share == NULL)
		return;
	list_remove(&c->link);
	loop_timer_stop(&c->idle);
	flow_share_give_back(c->share, 1);
	c->share = NULL;
}

/* It counts until it is gone, so that a client that does not read gets no further connections. */
static void close_client(struct tcp_client *c)
{
	buf_reset(&c->input);
	conn_close(c->conn);
}

static void complete_answer(const struct query *q, struct bytes upstream, struct buf *out)
{
	const struct bytes message = BYTES(q->message, q->len);
	const bool tcp = q->client != NULL;
	struct dns_config config = q->server->tables.config;

	config.client_namespace = BYTES(q->from.name, q->from.group_len - 1);
	if (q->names_node && dns_fall_back(&config, message, upstream, tcp, out))
		return;
	if (upstream.len == 0)
		dns_fail(message, DNS_SERVFAIL, out);
	else if (q->cname != NULL || q->rewritten)
		dns_continue(message, q->cname, upstream, tcp, out);
	else
		dns_pass_on(message, upstream, tcp, out);
}

static void on_forwarded(struct dns_forward_query *forwarded, struct bytes answer)
{
	struct query *q = container_of(forwarded, struct query, forwarded);
	scoped_buf out = { 0 };

	complete_answer(q, answer, &out);
	send_answer(q, buf_bytes(&out));
	free_query(q);
}

static void forward_query(struct query *q, const struct dns_reply *reply)
{
	if (reply->cname != NULL)
		q->cname = mem_strdup(reply->cname);
	q->rewritten = reply->rewritten;
	q->names_node = reply->names_node;
	q->forwarded = (struct dns_forward_query){ .query = buf_bytes(&reply->upstream_query),
						   .servers = reply->servers,
						   .from = get_flow(&q->from),
						   .tcp = q->client != NULL,
						   .has_fallback = reply->names_node,
						   .done = on_forwarded };
	dns_forward_send(q->server->forward, &q->forwarded);
}

static void answer_query(struct dns_server *s, struct query *q)
{
	const struct bytes message = BYTES(q->message, q->len);
	struct tcp_client *c = q->client;
	struct dns_reply reply = { 0 };

	arena_reset(&s->arena);
	dns_answer(&s->tables.config, message, c != NULL, s->rotate++, &s->arena, &reply);
	if (reply.outcome != DNS_IGNORED && !q->from.is_allowed) {
		buf_reset(&reply.out);
		dns_fail(message, DNS_REFUSED, &reply.out);
		reply.outcome = DNS_ANSWERED;
	}
	if (c != NULL && reply.outcome == DNS_FORWARD && c->waiting > PIPELINED_MAX)
		reply.outcome = DNS_IGNORED;
	send_answer(q, buf_bytes(&reply.out));
	if (c != NULL && reply.outcome == DNS_IGNORED)
		close_client(c);
	else if (c != NULL)
		take_tcp_query(c);
	if (reply.outcome == DNS_FORWARD)
		forward_query(q, &reply);
	else
		free_query(q);
	buf_deinit(&reply.out);
	buf_deinit(&reply.upstream_query);
}

/* ---- the queue ---- */

static bool is_abandoned(const struct query *q, uint64_t now_us)
{
	return q->client != NULL ? q->client->share == NULL : now_us > q->received_us + STALE_US;
}

static void serve_queue(struct dns_server *s)
{
	uint64_t now_us = system_monotonic_us();
	const uint64_t end_us = now_us + WORK_US;

	while (now_us < end_us) {
		struct dns_queue_item *item = dns_queue_pop(&s->queue);
		const uint64_t began_us = now_us;
		struct query *q;

		if (item == NULL)
			return;
		q = container_of(item, struct query, item);
		if (is_abandoned(q, now_us))
			free_query(q);
		else
			answer_query(s, q);
		now_us = system_monotonic_us();
		dns_queue_charge(&s->queue, now_us - began_us);
	}
	/* With 0, libuv may run the timer again without polling. */
	loop_timer_start(&s->more_work, 1);
}

static void on_work(struct loop_later *later)
{
	serve_queue(container_of(later, struct dns_server, work));
}

static void on_more_work(struct loop_timer *timer)
{
	serve_queue(container_of(timer, struct dns_server, more_work));
}

/* Returns NULL if the client has too many. */
static struct query *queue_query(struct dns_server *s, const struct dns_client *from,
				 struct bytes message)
{
	struct query *q = mem_zalloc(sizeof(*q) + message.len);

	if (!dns_queue_push(&s->queue, get_flow(from), &q->item, sizeof(*q) + message.len)) {
		free(q);
		return NULL;
	}
	q->server = s;
	q->from = *from;
	q->received_us = system_monotonic_us();
	q->len = message.len;
	memcpy(q->message, message.data, message.len);
	s->query_count++;
	return q;
}

/* ---- UDP ---- */

/* Returns false if the socket is empty. */
static bool read_udp_query(struct dns_server *s)
{
	static uint8_t message[4096];
	struct sockaddr_storage address;
	socklen_t len = sizeof(address);
	const ssize_t n = recvfrom(s->udp_fd, message, sizeof(message), MSG_DONTWAIT,
				   (struct sockaddr *)&address, &len);
	struct dns_client from;
	struct query *q;
	struct ip ip;

	if (n < 0 || !ip_from_socket((struct sockaddr *)&address, &ip))
		return false;
	edge_count(EDGE_COUNT_DNS_UDP);
	dns_tables_identify(&s->tables, &ip, &from);
	q = queue_query(s, &from, BYTES(message, (size_t)n));
	if (q != NULL) {
		q->address = address;
		q->address_len = len;
	}
	return true;
}

static void on_udp_readable(struct loop_fd_watch *watch)
{
	struct dns_server *s = container_of(watch, struct dns_server, udp);

	for (int i = 0; i < BATCH && read_udp_query(s); i++)
		continue;
	loop_later(s->loop, &s->work, on_work);
}

static struct err *serve_udp(struct dns_server *s, int fd)
{
	s->udp_fd = fd;
	s->udp.on_readable = on_udp_readable;
	return loop_watch_fd(s->loop, &s->udp, fd);
}

/* ---- TCP ---- */

static void take_tcp_query(struct tcp_client *c)
{
	const size_t len = c->input.len < 2 ? 0 : (size_t)c->input.data[0] << 8 | c->input.data[1];
	struct query *q;

	if (c->input.len < len + 2) {
		conn_resume(c->conn);
		return;
	}
	edge_count(EDGE_COUNT_DNS_TCP);
	q = queue_query(c->server, &c->from, BYTES(c->input.data + 2, len));
	if (q == NULL) {
		close_client(c);
		return;
	}
	q->client = c;
	c->waiting++;
	buf_consume(&c->input, len + 2);
	conn_pause(c->conn);
}

static void on_tcp_data(struct conn *conn, struct bytes data)
{
	struct tcp_client *c = conn_data(conn);
	struct dns_server *s = c->server;

	if (c->share == NULL)
		return;
	list_remove(&c->link);
	list_push_back(&s->clients, &c->link);
	loop_timer_start(&c->idle, TCP_IDLE_MS);
	buf_add(&c->input, data.data, data.len);
	take_tcp_query(c);
	loop_later(s->loop, &s->work, on_work);
}

static void on_tcp_close(struct conn *conn, const struct err *e)
{
	struct tcp_client *c = conn_data(conn);

	c->conn = NULL;
	unlist_client(c);
	free_client_if_unused(c);
}

static void on_tcp_idle(struct loop_timer *timer)
{
	close_client(container_of(timer, struct tcp_client, idle));
}

/* Of the namespace with the most connections, the one that has been silent for longest. A connection that
 * waits for an answer is chosen only if all of them do. */
static struct tcp_client *choose_victim(const struct dns_server *s)
{
	struct tcp_client *victim = NULL;
	int64_t highest = 0;

	LIST_FOR(link, &s->clients) {
		struct tcp_client *c = container_of(link, struct tcp_client, link);
		const struct flow_usage usage =
			flow_pool_usage(&s->connections, get_flow(&c->from));
		const int64_t score = 2 * (usage.own + usage.others) + (c->waiting == 0);

		if (score > highest) {
			highest = score;
			victim = c;
		}
	}
	ASSERT(victim != NULL);
	return victim;
}

static bool on_accept(void *data, struct conn *conn)
{
	static const struct conn_ops ops = { .on_data = on_tcp_data, .on_close = on_tcp_close };
	struct dns_server *s = data;
	struct bytes host, port;
	struct tcp_client *c;
	struct ip ip;

	if (!address_split(conn_remote(conn), &host, &port) || !ip_parse(host, &ip))
		return false;
	if (s->connections.used == TCP_CLIENTS) {
		c = choose_victim(s);
		unlist_client(c);
		conn_abort(c->conn);
	}
	c = NEW(struct tcp_client);
	c->server = s;
	c->conn = conn;
	dns_tables_identify(&s->tables, &ip, &c->from);
	c->share = flow_pool_take(&s->connections, get_flow(&c->from), 1);
	list_push_back(&s->clients, &c->link);
	loop_timer_init(&c->idle, s->loop, on_tcp_idle);
	loop_timer_start(&c->idle, TCP_IDLE_MS);
	conn_set(conn, &ops, c);
	return true;
}

static struct err *serve_tcp(struct dns_server *s, int fd)
{
	const struct listener_config config = { .address = address_of_descriptor(fd),
						.on_accept = on_accept,
						.data = s };

	return listener_open(s->loop, &config, &s->listener);
}

/* ---- messages of the agent ---- */

struct dns_server *dns_server_new(struct loop *loop)
{
	struct dns_server *s = NEW(struct dns_server);

	s->loop = loop;
	s->forward = dns_forward_new(loop);
	dns_tables_init(&s->tables);
	list_init(&s->clients);
	loop_timer_init(&s->more_work, loop, on_more_work);
	return s;
}

struct err *dns_server_apply(struct dns_server *s, const struct edge_message *m)
{
	switch (m->type) {
	case EDGE_DNS_UDP:
		return serve_udp(s, m->fd);
	case EDGE_DNS_TCP:
		return serve_tcp(s, m->fd);
	case EDGE_DNS_UPSTREAMS:
		dns_forward_set_upstreams(s->forward, m->upstreams.items, m->upstreams.count);
		dns_forward_set_cache(s->forward, m->upstreams.cache_s);
		return NULL;
	default:
		return dns_tables_apply(&s->tables, m);
	}
}

static void on_listener_closed(void *data)
{
	struct dns_server *s = data;

	s->listener = NULL;
}

void dns_server_drain(struct dns_server *s)
{
	loop_unwatch_fd(&s->udp);
	if (s->listener != NULL)
		listener_close(s->listener, on_listener_closed, s);
}

bool dns_server_is_idle(const struct dns_server *s)
{
	return s->query_count == 0 && s->connections.used == 0;
}
