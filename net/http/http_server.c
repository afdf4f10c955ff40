/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the HTTP server: listener, connections, protocol selection, time limits, drain, metrics.
 *
 *   accepted -> open -> (ALPN, or first bytes) h1 or h2 -> ... -> closed
 *
 * A connection whose ALPN is "h2", or whose first bytes are HTTP/2's preface (RFC 9113 section
 * 3.4), uses HTTP/2; all others HTTP/1.1. Output is sent once at the end of a turn by the
 * protocol's `work`: it is combined, and handlers are never called inside their own calls. One
 * timer for each connection checks all its time limits; activity only records the time.
 *
 * Failure modes: connections whose peer neither sends nor reads are closed after a time limit.
 * Closing is aborted after LIMIT_HANDSHAKE_MS if the peer does not read, and draining after its
 * grace period.
 */
#include <stdio.h>
#include <time.h>

#include "base/log.h"
#include "base/closing.h"
#include "base/progress.h"
#include "net/http/http_adopt.h"
#include "net/http/http_exchange.h"
#include "net/http/http_metrics.h"

#define LOG_COMPONENT "http"

static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
#define PREFACE_LEN (sizeof(preface) - 1)

METRIC_COUNTER(connections_displaced, "tripod_http_idle_connections_displaced_total",
	       "Idle connections closed because a listener or a client address had its maximum");

struct http_server {
	struct loop *loop;
	struct http_server_config config;
	struct listener *listener;
	struct listener *also[HTTP_ALSO_MAX]; /* For further addresses; NULL: none. */
	struct list connections;
	struct http_connection *local; /* In `connections`. NULL: none. */
	struct list free_exchanges;
	size_t free_count;
	struct buf scratch;
	struct http_guard guard;
	struct http_metrics *metrics;
	int64_t date_s;
	char date[40];
	bool draining;
	int listeners; /* Listeners that are not closed yet. */
	struct loop_timer grace;
	struct loop_post gone;
	bool gone_posted;
	struct closing closing;
};

bool http_server_is_lax(const struct http_server *s)
{
	return s->config.is_lax;
}

struct loop *http_server_loop(const struct http_server *s)
{
	return s->loop;
}

struct http_guard *http_server_guard(struct http_server *s)
{
	return &s->guard;
}

void http_server_count_begin(struct http_server *s)
{
	metric_add(&s->metrics->in_flight, 1);
}

void http_server_count_end(struct http_server *s, int status)
{
	http_metrics_answered(s->metrics, status);
}

static void count_sent(struct http_connection *c)
{
	metric_add(&c->server->metrics->sent, (int64_t)(c->sent - c->sent_counted));
	pace_count_sent(c, c->sent - c->sent_counted);
	c->sent_counted = c->sent;
}

struct list *http_server_free_exchanges(struct http_server *s, size_t **ret_count)
{
	*ret_count = &s->free_count;
	return &s->free_exchanges;
}

const char *http_server_too_large_json(const struct http_server *s)
{
	return s->config.too_large_json;
}

int64_t http_server_body_max(const struct http_server *s)
{
	return s->config.body_bytes_max;
}

uint64_t http_connection_idle_ms(const struct http_connection *c)
{
	return c->server->config.idle_ms;
}

uint64_t http_connection_header_ms(const struct http_connection *c)
{
	return c->server->config.header_ms;
}

struct buf *http_server_scratch(struct http_server *s)
{
	buf_reset(&s->scratch);
	return &s->scratch;
}

struct bytes http_server_date(struct http_server *s)
{
	int64_t now_s = loop_wall_ms(s->loop) / 1000;

	if (now_s != s->date_s) {
		static const char *const days[] = {
			"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"
		};
		static const char *const months[] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
						      "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };
		time_t t = (time_t)now_s;
		struct tm tm;

		/* RFC 9110 section 5.6.7: IMF-fixdate, independent of the locale. */
		gmtime_r(&t, &tm);
		snprintf(s->date, sizeof(s->date), "%s, %02d %s %04d %02d:%02d:%02d GMT",
			 days[tm.tm_wday], tm.tm_mday, months[tm.tm_mon], tm.tm_year + 1900,
			 tm.tm_hour, tm.tm_min, tm.tm_sec);
		s->date_s = now_s;
	}
	return BYTES_STR(s->date);
}

void http_server_request(struct exchange *x)
{
	struct http_server *s = x->connection->server;

	if (x->body_max >= 0 && (x->x.content_length < 0 || x->x.content_length > x->body_max) &&
	    s->config.is_streamed != NULL && s->config.is_streamed(s->config.data, &x->x))
		x->body_max = -1;
	if (x->body_max >= 0 && x->x.content_length > x->body_max && !s->config.sees_too_large) {
		exchange_refuse(x, 413);
		return;
	}
	x->handled = true;
	progress_note(x->x.method, x->x.path);
	s->config.on_request(s->config.data, &x->x);
	guard_charge(x);
}

static void server_free(struct http_server *s)
{
	struct list *l;

	while ((l = list_pop_front(&s->free_exchanges)) != NULL) {
		struct exchange *x = container_of(l, struct exchange, link);

		arena_deinit(&x->x.arena);
		free(x);
	}
	guard_deinit(&s->guard);
	buf_deinit(&s->scratch);
	free(s);
}

static void server_gone(struct loop_post *post)
{
	struct http_server *s = container_of(post, struct http_server, gone);
	const struct closing closing = s->closing;

	server_free(s);
	closing_end(closing);
}

static void server_check_gone(struct http_server *s)
{
	if (!s->draining || s->listeners > 0 || !list_empty(&s->connections) || s->gone_posted)
		return;
	s->gone_posted = true;
	loop_timer_stop(&s->grace);
	loop_post(s->loop, &s->gone, server_gone);
}

static void connection_free(struct http_connection *c)
{
	struct http_server *s = c->server;

	if (c->protocol != NULL)
		c->protocol->free(c);
	count_sent(c);
	pace_deinit(c);
	if (s->local == c)
		s->local = NULL;
	else
		metric_add(&s->metrics->connections, -1);
	loop_timer_stop(&c->timer);
	loop_later_cancel(s->loop, &c->later);
	list_remove(&c->link);
	buf_deinit(&c->early);
	free(c);
	server_check_gone(s);
}

void http_connection_write(struct http_connection *c, struct bytes data)
{
	c->sent += data.len;
	conn_write(c->conn, data);
}

void http_connection_close(struct http_connection *c)
{
	uint64_t within_ms = (uint64_t)LIMIT_HANDSHAKE_MS; /* If the peer does not read. */

	if (c->conn == NULL || c->state == CONNECTION_ENDING)
		return;
	if (conn_allows_pauses(c->conn)) {
		within_ms = (uint64_t)LIMIT_STREAM_CLOSE_MS;
		conn_set_close_within(c->conn, within_ms);
	}
	c->state = CONNECTION_ENDING;
	conn_close(c->conn);
	loop_timer_start(&c->timer, within_ms);
}

/* Finishes all exchanges before the first on_done, so that calls of handlers on the others do
 * nothing. */
static void finish_all(struct http_connection *c, const char *why, const struct err *e)
{
	LIST_FOR(l, &c->exchanges) {
		struct exchange *x = container_of(l, struct exchange, link);

		exchange_finish(x, err_new(ERR_CLOSED, "%s%s%s", why, e != NULL ? ": " : "",
					   e != NULL ? e->message : ""));
	}
}

void http_connection_abort(struct http_connection *c)
{
	if (c->server->local == c) {
		finish_all(c, "the server is closing", NULL);
		http_connection_work_soon(c);
	}
	if (c->conn == NULL)
		return;
	c->state = CONNECTION_ENDING;
	conn_abort(c->conn);
}

static void on_later(struct loop_later *later)
{
	struct http_connection *c = container_of(later, struct http_connection, later);

	if (c->conn == NULL && c->server->local != c) { /* Handed over. */
		exchange_run_ready(c);
		connection_free(c);
		return;
	}
	if (c->server->local == c) {
		c->protocol->work(c); /* May free it. */
		return;
	}
	if (c->protocol != NULL)
		c->protocol->work(c);
	if (c->sent != c->sent_counted)
		count_sent(c);
}

void http_connection_work_soon(struct http_connection *c)
{
	loop_later(c->server->loop, &c->later, on_later);
}

void http_connection_release(struct http_connection *c)
{
	c->conn = NULL;
	http_connection_work_soon(c);
}

static void select_protocol(struct http_connection *c, const struct http_protocol *protocol)
{
	struct buf early = c->early;

	c->early = (struct buf){ 0 };
	c->protocol = protocol;
	protocol->open(c);
	loop_timer_start(&c->timer, 0); /* The protocol's time limits apply from now on. */
	if (c->draining)
		protocol->drain(c);
	protocol->data(c, buf_bytes(&early));
	buf_deinit(&early);
}

static void on_open(struct conn *conn)
{
	struct http_connection *c = conn_data(conn);

	c->received_ms = loop_now_ms(c->server->loop);
	conn_set_liveness(conn, (struct conn_liveness){ .dead_after_ms = CONN_DEAD_AFTER_MS });
	if (strcmp(conn_alpn(conn), "h2") == 0)
		select_protocol(c, &h2_protocol);
	else if (strcmp(conn_alpn(conn), "http/1.1") == 0)
		select_protocol(c, &h1_protocol);
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct http_connection *c = conn_data(conn);
	size_t same;

	c->received_ms = loop_now_ms(c->server->loop);
	metric_add(&c->server->metrics->received, (int64_t)data.len);
	if (c->state == CONNECTION_ENDING)
		return;
	if (c->protocol != NULL) {
		pace_input(c, data);
		return;
	}
	buf_add(&c->early, data.data, data.len);
	same = min(c->early.len, PREFACE_LEN);
	if (memcmp(c->early.data, preface, same) != 0)
		select_protocol(c, &h1_protocol);
	else if (same == PREFACE_LEN)
		select_protocol(c, &h2_protocol);
}

static void on_eof(struct conn *conn)
{
	struct http_connection *c = conn_data(conn);

	pace_flush(c);
	if (c->conn == NULL) /* That input has upgraded it. */
		conn_close(conn);
	else if (c->protocol != NULL)
		c->protocol->eof(c);
	else
		http_connection_close(c);
}

static void on_writable(struct conn *conn)
{
	struct http_connection *c = conn_data(conn);

	c->drained_ms = loop_now_ms(c->server->loop);
	http_connection_work_soon(c);
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct http_connection *c = conn_data(conn);

	finish_all(c, "the connection was lost", e);
	exchange_run_ready(c);
	connection_free(c);
}

static const struct conn_ops connection_ops = {
	.on_open = on_open,
	.on_data = on_data,
	.on_eof = on_eof,
	.on_writable = on_writable,
	.on_close = on_close,
};

/* Returns whether the peer has stopped reading. Updates drained_ms if the kernel accepted output
 * since the last check. */
static bool output_is_stuck(struct http_connection *c, uint64_t now_ms)
{
	size_t pending = conn_write_pending(c->conn);
	uint64_t taken = c->sent - min(c->sent, (uint64_t)pending);

	if (!c->had_output || taken != c->taken ||
	    (conn_allows_pauses(c->conn) && !list_empty(&c->exchanges)))
		c->drained_ms = now_ms;
	c->taken = taken;
	c->had_output = pending > 0;
	return pending > 0 && now_ms - c->drained_ms >= c->server->config.idle_ms;
}

static void on_timer(struct loop_timer *timer)
{
	struct http_connection *c = container_of(timer, struct http_connection, timer);
	uint64_t now_ms = loop_now_ms(c->server->loop);
	uint64_t next;

	if (c->conn == NULL)
		return;
	if (c->state == CONNECTION_ENDING || output_is_stuck(c, now_ms)) {
		http_connection_abort(c);
		return;
	}
	if (c->protocol == NULL) { /* The protocol is still unknown. */
		http_connection_close(c);
		return;
	}
	next = c->protocol->tick(c, now_ms);
	if (next == 0)
		return;
	if (conn_write_pending(c->conn) > 0)
		next = min(next, now_ms + c->server->config.idle_ms / 2 + 1);
	loop_timer_start(timer, next > now_ms ? next - now_ms : 1);
}

static bool on_accept(void *data, struct conn *conn)
{
	struct http_server *s = data;
	struct http_connection *c;

	if (s->draining || (s->config.refuses != NULL && s->config.refuses(s->config.data, conn)))
		return false;
	c = NEW(struct http_connection);
	c->server = s;
	c->conn = conn;
	c->received_ms = loop_now_ms(s->loop);
	c->drained_ms = c->received_ms;
	list_init(&c->exchanges);
	list_init(&c->ready);
	loop_timer_init(&c->timer, s->loop, on_timer);
	/* The TLS handshake has its own time limit in conn; the limit for the first bytes starts
	 * after it. */
	loop_timer_start(&c->timer, s->config.header_ms + (s->config.listener.tls != NULL
								   ? (uint64_t)LIMIT_HANDSHAKE_MS
								   : 0));
	list_push_back(&s->connections, &c->link);
	metric_add(&s->metrics->connections, 1);
	conn_set(conn, &connection_ops, c);
	return true;
}

void http_server_adopt(struct http_server *s, struct conn *conn)
{
	if (!on_accept(s, conn))
		conn_abort(conn);
}

/* Closes the connection that has been idle for the longest time. HTTP clients reconnect when
 * they need it. Without one, a request of an unknown client has to give way. */
static bool close_idle_connection(void *data, uint64_t source)
{
	struct http_server *s = data;
	struct http_connection *longest = NULL;

	LIST_FOR(l, &s->connections) {
		struct http_connection *c = container_of(l, struct http_connection, link);

		if (c->conn == NULL || c->state == CONNECTION_ENDING ||
		    !list_empty(&c->exchanges) || (source != 0 && conn_source(c->conn) != source))
			continue;
		if (longest == NULL || c->received_ms < longest->received_ms)
			longest = c;
	}
	if (longest == NULL)
		return guard_make_room(&s->guard, source);
	metric_add(&connections_displaced, 1);
	http_connection_abort(longest);
	return true;
}

struct http_connection *http_server_local(struct http_server *s)
{
	struct http_connection *c = s->local;

	if (c != NULL || s->draining)
		return s->draining ? NULL : c;
	c = NEW(struct http_connection);
	c->server = s;
	c->protocol = &http_local_protocol;
	list_init(&c->exchanges);
	list_init(&c->ready);
	list_init(&c->due);
	loop_timer_init(&c->timer, s->loop, on_timer);
	list_push_back(&s->connections, &c->link);
	s->local = c;
	return c;
}

void http_connection_end_local(struct http_connection *c)
{
	ASSERT(c->draining && list_empty(&c->exchanges));
	connection_free(c);
}

static void on_grace_end(struct loop_timer *timer)
{
	struct http_server *s = container_of(timer, struct http_server, grace);
	size_t cut = 0;

	LIST_FOR(l, &s->connections) {
		http_connection_abort(container_of(l, struct http_connection, link));
		cut += 1;
	}
	log_warn("draining timed out, connections were aborted", LOG_STR("server", s->config.name),
		 LOG_UINT("count", cut));
}

static struct err *open_further_listeners(struct http_server *s)
{
	struct listener_config config = s->config.listener;

	for (size_t i = 0; i < HTTP_ALSO_MAX; i++) {
		if (s->config.also[i].text[0] == '\0')
			continue;
		config.address = s->config.also[i];
		TRY(listener_open(s->loop, &config, &s->also[i]));
		s->listeners++;
	}
	return NULL;
}

struct err *http_server_open(struct loop *loop, const struct http_server_config *config,
			     struct http_server **ret)
{
	struct http_server *s = NEW(struct http_server);
	struct err *e;

	s->loop = loop;
	s->config = *config;
	if (s->config.name == NULL)
		s->config.name = "http";
	if (s->config.idle_ms == 0)
		s->config.idle_ms = (uint64_t)LIMIT_CONNECTION_IDLE_MS;
	if (s->config.header_ms == 0)
		s->config.header_ms = (uint64_t)LIMIT_HANDSHAKE_MS;
	if (s->config.body_bytes_max == 0)
		s->config.body_bytes_max = LIMIT_HTTP_BODY_BYTES;
	s->config.listener.on_accept = on_accept;
	s->config.listener.make_room = close_idle_connection;
	s->config.listener.data = s;
	s->date_s = INT64_MIN;
	list_init(&s->connections);
	list_init(&s->free_exchanges);
	guard_init(&s->guard, loop, config);
	loop_timer_init(&s->grace, loop, on_grace_end);
	s->metrics = http_metrics_for(s->config.name);
	s->config.name = s->metrics->name;
	e = config->no_listener ? NULL : listener_open(loop, &s->config.listener, &s->listener);
	if (e != NULL) {
		server_free(s);
		return e;
	}
	s->listeners = s->listener != NULL;
	e = open_further_listeners(s);
	if (e != NULL) {
		http_server_close(s, 0, NULL, NULL);
		return e;
	}
	*ret = s;
	return NULL;
}

const char *http_server_address(const struct http_server *s)
{
	return s->listener == NULL ? "" : listener_address(s->listener);
}

size_t http_server_abort_connections(struct http_server *s,
				     bool (*is_chosen)(void *data, const struct conn *conn),
				     void *data)
{
	size_t count = 0;

	LIST_FOR(l, &s->connections) {
		struct http_connection *c = container_of(l, struct http_connection, link);

		if (c->conn == NULL || c->state == CONNECTION_ENDING || !is_chosen(data, c->conn))
			continue;
		http_connection_abort(c);
		count++;
	}
	return count;
}

static void on_listener_closed(void *data)
{
	struct http_server *s = data;

	s->listeners--;
	server_check_gone(s);
}

void http_server_close(struct http_server *s, uint64_t grace_ms, void (*closed)(void *data),
		       void *data)
{
	ASSERT(!s->draining);
	s->draining = true;
	closing_begin(&s->closing, closed, data);
	if (s->listener != NULL)
		listener_close(s->listener, on_listener_closed, s);
	for (size_t i = 0; i < HTTP_ALSO_MAX; i++) {
		if (s->also[i] != NULL)
			listener_close(s->also[i], on_listener_closed, s);
	}
	loop_timer_start(&s->grace, grace_ms);
	LIST_FOR(l, &s->connections) {
		struct http_connection *c = container_of(l, struct http_connection, link);

		c->draining = true;
		if (c->protocol != NULL)
			c->protocol->drain(c);
		else
			http_connection_close(c);
	}
	server_check_gone(s);
}
