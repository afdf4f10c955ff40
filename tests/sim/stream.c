/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: an implementation of net/conn/conn.h without a kernel: bytes are passed from one virtual loop to
 * another.
 *
 *   connecting -> open -> flushing -> lingering -> closed
 *
 * Output is sent at the end of the loop iteration in packets, each a post to the loop of the other
 * end; posts between two loops keep their order. A packet has the number of its connection, so that
 * one for a closed connection finds nothing and is answered with a reset. Unread bytes count
 * against a window, as in TCP.
 *
 * Between disconnected hosts, output waits in the queue and is tried again. Each connection is
 * checked periodically: if the other end was unreachable for dead_after_ms, it is closed.
 */
#include "tests/sim/stream.h"

#include <stdio.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/map.h"
#include "net/conn/conn_error.h"
#include "net/conn/conn_forward.h"
#include "net/conn/conn_peer_id.h"

#define WINDOW_BYTES  ((size_t)256 * 1024)
#define PACKET_BYTES  ((size_t)64 * 1024)
#define AGAIN_MS      200
#define DEAD_AFTER_MS 60000
#define PENDING_HIGH  ((size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)

struct stream_host {
	uint64_t id;
	char ip[48];
	bool off; /* The machine is off. */
	bool drops_probes;
	uint32_t handshake_us;
	uint64_t handshakes_end_us; /* When those that have begun will be done. */
	uint32_t ports;
	struct list loops, conns, listeners;
};

struct host_loop {
	struct list link;
	struct loop *loop;
};

struct listener {
	struct list link;
	struct stream_host *host;
	struct loop *loop;
	struct listener_config config;
	struct loop_later gone;
	void (*closed)(void *data);
	void *closed_data;
};

struct identity {
	struct tls_peer peer;
	const char *organization;
	const char *alpn;
	const char *san;
};

enum state { CONNECTING, OPEN, FLUSHING, LINGERING, CLOSED };

struct conn {
	struct list link; /* In its host. */
	uint64_t id;
	uint64_t other; /* The other end; 0: not connected yet */
	struct stream_host *host, *to;
	struct loop *loop;
	const struct conn_ops *ops;
	void *data;
	const struct identity *own, *peer; /* NULL: plain */
	enum state state;
	char address[128]; /* The address it connects to. */
	char remote[128];
	struct loop_timer deadline, probe;
	uint64_t close_ms, handshake_ms;
	bool accepted; /* Its handshake waits or has been done. */
	struct loop_later later;
	struct buf out, held; /* held: received while the owner had paused reading. */
	/* Total bytes sent by this end, and total bytes of the other end read by the owner here. */
	uint64_t sent, taken;
	uint32_t dead_after_ms;
	uint64_t silent_ms; /* Since when the other end is unreachable; 0 = it is reachable */
	bool paused, peer_ended, eof_reported, wants_writable, allows_pauses;
	struct err *error;
};

struct packet {
	struct loop_post post;
	enum {
		PACKET_SYN,
		PACKET_ACCEPTED,
		PACKET_DATA,
		PACKET_WINDOW,
		PACKET_END,
		PACKET_RESET
	} type;
	uint64_t from, to;
	struct buf bytes;
	struct listener *listener; /* For a SYN. */
};

static struct world *world;
static struct map hosts;             /* By address. */
static struct map loop_hosts;        /* By address of a loop. */
static struct map cuts;              /* By the ids of two hosts: number of cuts. */
static struct list closed_listeners; /* Packets on their way may still refer to them. */
static struct map conns;             /* By id. */
static uint64_t last_id, last_host;

static struct err aborted = ERR_STATIC(ERR_CANCELED, "the connection was aborted by this side");
static struct err reset = ERR_STATIC(ERR_CLOSED, "connection reset by peer");
static struct err refused = ERR_STATIC(ERR_CLOSED, "connection refused");
static struct err dead = ERR_STATIC(ERR_TIMEOUT, "the peer does not answer any more");
static struct err late = ERR_STATIC(ERR_TIMEOUT, "no connection in time");
static struct err too_large =
	ERR_STATIC(ERR_TOO_LARGE, "more output was queued than a connection may hold");

/* ---- hosts ---- */

void stream_init(struct world *w)
{
	world = w;
	list_init(&closed_listeners);
}

struct stream_host *stream_host_new(const char *ip)
{
	struct stream_host *h = NEW(struct stream_host);

	snprintf(h->ip, sizeof(h->ip), "%s", ip);
	h->id = ++last_host;
	h->off = true;
	list_init(&h->loops);
	list_init(&h->conns);
	list_init(&h->listeners);
	map_set(&hosts, BYTES_STR(h->ip), h);
	return h;
}

void stream_host_adopt(struct stream_host *h, struct loop *loop)
{
	struct host_loop *l = NEW(struct host_loop);

	l->loop = loop;
	map_set_u64(&loop_hosts, (uintptr_t)loop, h);
	h->off = false;
	list_push_back(&h->loops, &l->link);
}

static struct stream_host *host_of(const struct loop *loop)
{
	struct stream_host *h = map_get_u64(&loop_hosts, (uintptr_t)loop);

	ASSERT(h != NULL);
	return h;
}

static uint64_t key_of_pair(const struct stream_host *a, const struct stream_host *b)
{
	return min(a->id, b->id) << 32 | max(a->id, b->id);
}

void stream_cut(struct stream_host *a, struct stream_host *b, bool cut)
{
	uint64_t pair = key_of_pair(a, b);
	uintptr_t count = (uintptr_t)map_get_u64(&cuts, pair);

	ASSERT(cut || count > 0);
	count += cut ? 1 : (uintptr_t)-1;
	if (count > 0)
		map_set_u64(&cuts, pair, (void *)count);
	else
		map_remove_u64(&cuts, pair);
}

void stream_host_drop_probes(struct stream_host *h, bool drops)
{
	h->drops_probes = drops;
}

bool stream_answers_probe(struct loop *from, const struct address *to)
{
	const struct stream_host *h = map_get(&hosts, BYTES(to->text, strcspn(to->text, ":")));

	return h != NULL && !h->off && !h->drops_probes &&
	       map_get_u64(&cuts, key_of_pair(host_of(from), h)) == NULL;
}

static bool is_reachable(const struct conn *c)
{
	return c->to != NULL && !c->to->off &&
	       map_get_u64(&cuts, key_of_pair(c->host, c->to)) == NULL;
}

struct tls *stream_identity(const char *common_name, const char *organization, const char *alpn)
{
	struct identity *i = NEW(struct identity);

	i->organization = mem_strdup(organization);
	i->alpn = mem_strdup(alpn);
	i->peer = (struct tls_peer){ .verified = true,
				     .common_name = mem_strdup(common_name),
				     .organizations = &i->organization,
				     .organization_count = 1 };
	return (struct tls *)i;
}

void stream_identity_set_san(struct tls *identity, const char *san)
{
	struct identity *i = (struct identity *)identity;

	i->san = san;
	i->peer.sans = &i->san;
	i->peer.san_count = 1;
}

/* ---- packets ---- */

static struct conn *find_conn(uint64_t id)
{
	return id == 0 ? NULL : map_get_u64(&conns, id);
}

static void on_packet(struct loop_post *post);

static struct packet *packet_new(int type, const struct conn *c)
{
	struct packet *p = NEW(struct packet);

	p->type = type;
	p->from = c->id;
	p->to = c->other;
	return p;
}

/* A closed connection answers with a reset; a machine that is off does not answer. */
static void send_packet(struct conn *c, struct packet *p)
{
	struct conn *other = find_conn(p->to);

	if (is_reachable(c) && other != NULL) {
		loop_post(other->loop, &p->post, on_packet);
		return;
	}
	if (is_reachable(c) && p->type != PACKET_RESET) {
		p->type = PACKET_RESET;
		p->to = c->id;
		buf_reset(&p->bytes);
		loop_post(c->loop, &p->post, on_packet);
		return;
	}
	buf_deinit(&p->bytes);
	free(p);
}

/* ---- closing ---- */

static void conn_free(struct conn *c)
{
	map_remove_u64(&conns, c->id);
	list_remove(&c->link);
	buf_deinit(&c->out);
	buf_deinit(&c->held);
	free(c);
}

static void on_gone(struct loop_later *later)
{
	struct conn *c = container_of(later, struct conn, later);

	if (c->ops != NULL)
		c->ops->on_close(c, c->error);
	loop_timer_stop(&c->deadline);
	loop_timer_stop(&c->probe);
	loop_later_cancel(c->loop, &c->later);
	conn_free(c);
}

/* e is static. */
static void drop_conn(struct conn *c, struct err *e)
{
	if (c->state == CLOSED)
		return;
	c->state = CLOSED;
	if (c->error == NULL)
		c->error = e;
	buf_reset(&c->out);
	loop_timer_stop(&c->deadline);
	loop_timer_stop(&c->probe);
	loop_later_cancel(c->loop, &c->later);
	loop_later(c->loop, &c->later, on_gone);
}

static void on_deadline(struct loop_timer *t)
{
	struct conn *c = container_of(t, struct conn, deadline);

	if (c->state != LINGERING)
		send_packet(c, packet_new(PACKET_RESET, c));
	drop_conn(c, c->state == CONNECTING ? &late : c->state == FLUSHING ? &dead : NULL);
}

/* ---- output ---- */

static void on_later(struct loop_later *later);

static void schedule_flush(struct conn *c)
{
	if (c->state != CLOSED)
		loop_later(c->loop, &c->later, on_later);
}

static void flush_output(struct conn *c)
{
	struct conn *other = find_conn(c->other);

	while (c->out.len > 0 && is_reachable(c)) {
		struct packet *p;
		size_t n = min(c->out.len, PACKET_BYTES);

		if (other != NULL && c->sent - other->taken >= WINDOW_BYTES)
			return;
		p = packet_new(PACKET_DATA, c);
		buf_add(&p->bytes, c->out.data, n);
		buf_consume(&c->out, n);
		c->sent += n;
		send_packet(c, p);
	}
	if (c->out.len > 0) {
		loop_timer_start(&c->probe, AGAIN_MS);
	} else if (c->state == FLUSHING) {
		c->state = LINGERING;
		send_packet(c, packet_new(PACKET_END, c));
		if (c->peer_ended)
			drop_conn(c, NULL);
		else
			loop_timer_start(&c->deadline, (uint64_t)LIMIT_CONNECTION_LINGER_MS);
	} else if (c->wants_writable && c->state == OPEN) {
		c->wants_writable = false;
		if (c->ops->on_writable != NULL)
			c->ops->on_writable(c);
	}
}

/* ---- input ---- */

static void end_of_input(struct conn *c)
{
	if (c->eof_reported || c->paused || c->held.len > 0 || c->state != OPEN)
		return;
	c->eof_reported = true;
	if (c->ops->on_eof != NULL)
		c->ops->on_eof(c);
	else
		conn_close(c);
}

static void deliver_input(struct conn *c, struct bytes data)
{
	struct conn *other = find_conn(c->other);
	bool full = other != NULL && other->sent - c->taken >= WINDOW_BYTES;

	c->taken += data.len;
	if (full)
		send_packet(c, packet_new(PACKET_WINDOW, c));
	if (c->state == OPEN)
		c->ops->on_data(c, data);
}

static void on_later(struct loop_later *later)
{
	struct conn *c = container_of(later, struct conn, later);

	if (c->state == CONNECTING)
		return;
	if (c->held.len > 0 && !c->paused) {
		struct buf held = c->held;

		c->held = (struct buf){ 0 };
		deliver_input(c, buf_bytes(&held));
		buf_deinit(&held);
	}
	if (c->peer_ended)
		end_of_input(c);
	if (c->state != CLOSED)
		flush_output(c);
}

/* ---- connecting ---- */

static struct conn *conn_new(struct loop *loop, struct stream_host *host);

static void become_open(struct conn *c)
{
	c->state = OPEN;
	loop_timer_stop(&c->deadline);
	loop_timer_start(&c->probe, c->dead_after_ms / 4);
	schedule_flush(c);
	if (c->ops->on_open != NULL)
		c->ops->on_open(c);
}

static void on_syn(struct packet *p)
{
	struct conn *from = find_conn(p->from), *c;
	struct listener *l = p->listener;

	if (from == NULL || from->state != CONNECTING)
		return;
	c = conn_new(l->loop, l->host);
	c->other = from->id;
	c->to = from->host;
	c->own = (const struct identity *)l->config.tls;
	c->peer = from->own;
	snprintf(c->remote, sizeof(c->remote), "%s:%u", from->host->ip,
		 30000 + ++from->host->ports);
	from->other = c->id;
	send_packet(c, packet_new(PACKET_ACCEPTED, c));
	if (l->config.on_accept(l->config.data, c)) {
		become_open(c);
	} else {
		c->ops = NULL;
		drop_conn(c, NULL);
	}
}

static struct listener *listener_at(const char *address, struct stream_host **ret_host)
{
	const char *colon = strrchr(address, ':');
	struct stream_host *host;

	ASSERT(colon != NULL);
	host = map_get(&hosts, BYTES(address, (size_t)(colon - address)));
	if (host == NULL)
		return NULL;
	*ret_host = host;
	LIST_FOR(l, &host->listeners) {
		struct listener *listener = container_of(l, struct listener, link);

		if (strcmp(listener->config.address.text, address) == 0)
			return listener;
	}
	return NULL;
}

/* The kernel accepts the connection at once; then it waits for its handshake. */
static void begin_handshake(struct conn *c)
{
	struct stream_host *to = c->to;
	uint64_t now_us = loop_now_us(c->loop);

	c->accepted = true;
	to->handshakes_end_us = max(now_us, to->handshakes_end_us) + to->handshake_us;
	loop_timer_start(&c->deadline, c->handshake_ms);
	loop_timer_start(&c->probe, (to->handshakes_end_us - now_us) / 1000 + 1);
}

static void send_syn(struct conn *c)
{
	struct listener *l = listener_at(c->address, &c->to);
	struct packet *p;

	if (!is_reachable(c)) {
		loop_timer_start(&c->probe, AGAIN_MS);
		return;
	}
	if (l == NULL) {
		drop_conn(c, &refused);
		return;
	}
	if (c->own != NULL && c->to->handshake_us > 0 && !c->accepted) {
		begin_handshake(c);
		return;
	}
	p = packet_new(PACKET_SYN, c);
	p->listener = l;
	loop_post(l->loop, &p->post, on_packet);
}

/* ---- packets received ---- */

static void receive_packet(struct conn *c, struct packet *p)
{
	switch (p->type) {
	case PACKET_SYN:
		break;
	case PACKET_ACCEPTED:
		if (c->state == CONNECTING)
			become_open(c);
		break;
	case PACKET_DATA:
		if (c->paused)
			buf_add(&c->held, p->bytes.data, p->bytes.len);
		else
			deliver_input(c, buf_bytes(&p->bytes));
		break;
	case PACKET_WINDOW:
		schedule_flush(c);
		break;
	case PACKET_END:
		c->peer_ended = true;
		if (c->state == LINGERING)
			drop_conn(c, NULL);
		else
			end_of_input(c);
		break;
	case PACKET_RESET:
		drop_conn(c, c->state == LINGERING ? NULL : &reset);
		break;
	}
}

static void on_packet(struct loop_post *post)
{
	struct packet *p = container_of(post, struct packet, post);
	struct conn *c = find_conn(p->to);

	if (p->type == PACKET_SYN)
		on_syn(p);
	else if (c != NULL && c->state != CLOSED)
		receive_packet(c, p);
	buf_deinit(&p->bytes);
	free(p);
}

/* Checks that the other end is still there, and sends output that waited for the network. */
static void on_probe(struct loop_timer *t)
{
	struct conn *c = container_of(t, struct conn, probe);
	uint64_t now_ms = loop_now_ms(c->loop);

	if (c->state == CONNECTING) {
		send_syn(c);
		return;
	}
	loop_timer_start(t, c->out.len > 0 ? AGAIN_MS : c->dead_after_ms / 4);
	if (is_reachable(c)) {
		c->silent_ms = 0;
		if (find_conn(c->other) == NULL)
			drop_conn(c, c->state == LINGERING ? NULL : &reset);
		else
			schedule_flush(c);
	} else if (c->silent_ms == 0) {
		c->silent_ms = now_ms;
		/* The delay after which a broken connection is noticed. */
	} else if (now_ms - c->silent_ms >= c->dead_after_ms / 4 * 3) {
		drop_conn(c, &dead);
	}
}

static struct conn *conn_new(struct loop *loop, struct stream_host *host)
{
	struct conn *c = NEW(struct conn);

	c->id = ++last_id;
	c->loop = loop;
	c->host = host;
	c->dead_after_ms = DEAD_AFTER_MS;
	c->close_ms = (uint64_t)LIMIT_CONNECTION_CLOSE_MS;
	loop_timer_init(&c->deadline, loop, on_deadline);
	loop_timer_init(&c->probe, loop, on_probe);
	map_set_u64(&conns, c->id, c);
	list_push_back(&host->conns, &c->link);
	return c;
}

/* ---- end of a process ---- */

void stream_host_crash(struct stream_host *h, bool silent)
{
	struct list *l;

	while ((l = list_first(&h->conns)) != NULL) {
		struct conn *c = container_of(l, struct conn, link);

		if (!silent && c->state != CLOSED)
			send_packet(c, packet_new(PACKET_RESET, c));
		conn_free(c);
	}
	while ((l = list_pop_front(&h->listeners)) != NULL)
		;
	while ((l = list_pop_front(&h->loops)) != NULL) {
		struct host_loop *old = container_of(l, struct host_loop, link);

		map_remove_u64(&loop_hosts, (uintptr_t)old->loop);
		free(old);
	}
	h->off = silent;
	h->handshakes_end_us = 0;
}

void stream_host_set_handshake(struct stream_host *h, uint32_t us)
{
	h->handshake_us = us;
}

/* ---- net/conn/conn.h ---- */

struct err *conn_connect(struct loop *loop, const struct address *to, struct tls *tls,
			 const char *server_name, uint64_t timeout_ms, const struct conn_ops *ops,
			 void *data, struct conn **ret_conn)
{
	struct conn *c = conn_new(loop, host_of(loop));

	c->ops = ops;
	c->data = data;
	c->own = (const struct identity *)tls;
	snprintf(c->address, sizeof(c->address), "%s", to->text);
	snprintf(c->remote, sizeof(c->remote), "%s", to->text);
	c->handshake_ms = timeout_ms == 0 ? (uint64_t)LIMIT_HANDSHAKE_MS : timeout_ms;
	loop_timer_start(&c->deadline, c->handshake_ms);
	loop_timer_start(&c->probe, 0);
	*ret_conn = c;
	return NULL;
}

void conn_limit_connect(struct conn *conn, uint64_t tcp_ms)
{
	if (conn->state == CONNECTING && !conn->accepted)
		loop_timer_start(&conn->deadline, tcp_ms);
}

struct err *conn_adopt(struct loop *loop, int fd, struct tls *tls, const char *server_name,
		       uint64_t timeout_ms, const struct conn_ops *ops, void *data,
		       struct conn **ret_conn)
{
	close(fd);
	return err_new(ERR_UNIMPLEMENTED, "a simulated machine has no real sockets");
}

void *conn_data(const struct conn *conn)
{
	return conn->data;
}

void conn_set(struct conn *conn, const struct conn_ops *ops, void *data)
{
	conn->ops = ops;
	conn->data = data;
}

struct loop *conn_loop(const struct conn *conn)
{
	return conn->loop;
}

const char *conn_peer_id(const struct conn *conn)
{
	return "";
}

const struct tls_peer *conn_peer(const struct conn *conn)
{
	static const struct tls_peer anonymous = { .common_name = "" };

	return conn->peer == NULL ? &anonymous : &conn->peer->peer;
}

/* The client's first protocol is accepted. */
const char *conn_alpn(const struct conn *conn)
{
	const struct identity *client = conn->peer != NULL ? conn->peer : conn->own;

	return client == NULL ? "" : client->alpn;
}

const char *conn_remote(const struct conn *conn)
{
	return conn->remote;
}

uint32_t conn_round_trip_us(const struct conn *conn)
{
	(void)conn;
	return 0;
}

/* The address without its port. */
uint64_t conn_source(const struct conn *conn)
{
	const char *port = strrchr(conn->remote, ':');
	uint64_t source = 1;

	for (const char *c = conn->remote; port != NULL && c < port; c++)
		source = source * 257 + (uint8_t)*c;
	return source;
}

void conn_write(struct conn *conn, struct bytes data)
{
	if (data.len == 0 || conn->state > OPEN)
		return;
	if (conn->out.len > (size_t)LIMIT_CONNECTION_WRITE_BYTES) {
		drop_conn(conn, &too_large);
		return;
	}
	buf_add(&conn->out, data.data, data.len);
	conn->wants_writable |= conn->out.len >= PENDING_HIGH;
	schedule_flush(conn);
}

void conn_write_blob(struct conn *conn, struct blob *blob, size_t offset, size_t len)
{
	conn_write(conn, BYTES(blob->data + offset, len));
}

bool conn_forward(struct conn *conn, struct bytes data)
{
	conn_write(conn, data);
	return conn->state <= OPEN && conn->out.len < PENDING_HIGH;
}

size_t conn_write_pending(const struct conn *conn)
{
	return conn->out.len;
}

void conn_pause(struct conn *conn)
{
	conn->paused = true;
}

void conn_resume(struct conn *conn)
{
	conn->paused = false;
	schedule_flush(conn);
}

void conn_set_long_linger(struct conn *conn)
{
	conn_set_close_within(conn, (uint64_t)LIMIT_STREAM_CLOSE_MS);
}

void conn_set_close_within(struct conn *conn, uint64_t ms)
{
	conn->close_ms = ms;
}

void conn_close(struct conn *conn)
{
	if (conn->state == CONNECTING)
		drop_conn(conn, NULL);
	if (conn->state != OPEN)
		return;
	conn->state = FLUSHING;
	conn->paused = false;
	loop_timer_start(&conn->deadline, conn->close_ms);
	schedule_flush(conn);
}

void conn_abort(struct conn *conn)
{
	if (conn->state != CLOSED)
		send_packet(conn, packet_new(PACKET_RESET, conn));
	drop_conn(conn, &aborted);
}

/* A simulated peer never counts as dead for not reading. */
void conn_set_liveness(struct conn *conn, struct conn_liveness policy)
{
	conn->allows_pauses = policy.allows_pauses;
	conn->dead_after_ms = policy.dead_after_ms;
	if (conn->state == OPEN)
		loop_timer_start(&conn->probe, policy.dead_after_ms / 4);
}

/* The simulated kernel sends no keepalives. */
struct tcp_silence conn_silence(const struct conn *conn)
{
	return (struct tcp_silence){ 0 };
}

bool conn_allows_pauses(const struct conn *conn)
{
	return conn->allows_pauses;
}

struct err *listener_open(struct loop *loop, const struct listener_config *config,
			  struct listener **ret)
{
	struct listener *l = NEW(struct listener);

	l->host = host_of(loop);
	l->loop = loop;
	l->config = *config;
	list_push_back(&l->host->listeners, &l->link);
	*ret = l;
	return NULL;
}

const char *listener_address(const struct listener *l)
{
	return l->config.address.text;
}

static void on_listener_gone(struct loop_later *later)
{
	struct listener *l = container_of(later, struct listener, gone);

	if (l->closed != NULL)
		l->closed(l->closed_data);
}

/* There is no TLS here. */
bool conn_error_is_bare_eof(const struct err *e)
{
	return false;
}

void listener_close(struct listener *l, void (*closed)(void *data), void *data)
{
	l->closed = closed;
	l->closed_data = data;
	list_remove(&l->link);
	list_push_back(&closed_listeners, &l->link);
	loop_later(l->loop, &l->gone, on_listener_gone);
}
