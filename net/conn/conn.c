/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one connection, over libuv's streams and a TLS session.
 *
 *                          on_open
 *   connecting -> handshake ---> open -> flushing -> lingering -> closed
 *        |            |           |         |            |          ^   on_close
 *        +------------+-----------+---------+------------+----------+
 *
 * Normal path: the handshake advances in bounded steps (net/conn/conn_handshake.c). Then input is read
 * into the loop's read buffer, decrypted into its plaintext buffer and passed to on_data. Output is
 * sent at the end of the turn (net/conn/conn_flush.c).
 *
 * conn_close flushes, sends close_notify and FIN, and then waits for the peer's FIN while it
 * discards input: closing a socket with unread input makes the kernel send RST, which can destroy
 * our last bytes at the peer. A deadline bounds both states. A failed handshake ends in the same
 * way, so that its alert arrives.
 *
 * Failure modes: socket errors, FIN without close_notify (truncation), deadlines, and output beyond
 * its limit close the connection at once; on_close gets the reason. conn_abort sends RST.
 *
 * No callback runs inside a conn_* call: these change state and queue a loop_later. on_close runs
 * in libuv's close callback.
 */
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cause/cause.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "net/conn/conn_error.h"
#include "net/conn/conn_impl.h"

METRIC_GAUGE(connections_open, "tripod_connections_open", "Connections that exist");
METRIC_COUNTER(handshakes_failed, "tripod_tls_handshake_failures_total",
	       "TLS handshakes that failed or timed out");

static const struct sm_state conn_states[] = {
	[CONN_CONNECTING] = { "connecting",
			      SM_TO(CONN_HANDSHAKE) | SM_TO(CONN_OPEN) | SM_TO(CONN_CLOSED),
			      false },
	[CONN_HANDSHAKE] = { "handshake",
			     SM_TO(CONN_OPEN) | SM_TO(CONN_FLUSHING) | SM_TO(CONN_CLOSED), false },
	[CONN_OPEN] = { "open", SM_TO(CONN_FLUSHING) | SM_TO(CONN_CLOSED), false },
	[CONN_FLUSHING] = { "flushing", SM_TO(CONN_LINGERING) | SM_TO(CONN_CLOSED), false },
	[CONN_LINGERING] = { "lingering", SM_TO(CONN_CLOSED), false },
	[CONN_CLOSED] = { "closed", 0, true },
};
static const struct sm_conf conn_conf = { "conn", conn_states, ARRAY_SIZE(conn_states) };

static struct err aborted = ERR_STATIC(ERR_CANCELED, "the connection was aborted by this side");
static struct err cut = ERR_STATIC(ERR_CLOSED, "the peer closed without close_notify");

bool conn_error_is_bare_eof(const struct err *e)
{
	return e == &cut;
}

struct conn_connect {
	uv_connect_t request;
	struct conn *conn;
};

/* ---- shared by the connections of a loop ---- */

static void free_shared(void *slot)
{
	struct conn_shared *shared = slot;

	for (size_t i = 0; i < shared->spare_count; i++)
		buf_deinit(&shared->spare[i]);
	buf_deinit(&shared->wire);
	free(shared->plain);
	free(shared->read);
	free(shared);
}

struct conn_shared *conn_shared_of(struct loop *loop)
{
	struct conn_shared *shared = loop_uv_slot(loop);

	if (shared == NULL) {
		shared = NEW(struct conn_shared);
		shared->read = mem_alloc(CONN_READ_BYTES);
		shared->plain = mem_alloc(CONN_READ_BYTES);
		conn_handshakes_init(shared, loop);
		loop_uv_set_slot(loop, shared, free_shared);
	}
	return shared;
}

/* ---- closing ---- */

static void close_cb(uv_handle_t *handle)
{
	struct conn *conn = container_of(handle, struct conn, uv.handle);

	if (conn->ops != NULL)
		conn->ops->on_close(conn, conn->error);
	if (conn->origin != NULL)
		conn->origin->on_gone(conn->origin, conn->error);
	/* on_close must not start anything, but may have: the memory is freed here. */
	loop_timer_stop(&conn->deadline);
	loop_later_cancel(conn->loop, &conn->later);
	if (conn->listener != NULL)
		listener_connection_gone(conn->listener);
	tls_session_free(conn->tls);
	output_deinit(&conn->out);
	buf_deinit(&conn->wire);
	buf_deinit(&conn->held);
	err_free(conn->error);
	free(conn);
	metric_add(&connections_open, -1);
}

void conn_drop(struct conn *conn, struct err *e)
{
	if (conn_is_closed(conn)) {
		err_free(e);
		return;
	}
	if (sm_state(&conn->sm) == CONN_HANDSHAKE && e != NULL)
		metric_add(&handshakes_failed, 1);
	sm_move(&conn->sm, CONN_CLOSED);
	conn->error = err_keep_first(conn->error, e);
	loop_timer_stop(&conn->deadline);
	loop_later_cancel(conn->loop, &conn->later);
	conn_handshake_cancel(conn);
	output_deinit(&conn->out);
	if (conn->listener != NULL)
		listener_connection_ended(conn);
	uv_close(&conn->uv.handle, close_cb);
}

static const struct cause *find_cause(int uv_code)
{
	switch (uv_code) {
	case UV_ECONNREFUSED:
		return CAUSE(ConnectionRefused);
	case UV_ETIMEDOUT:
	case UV_EHOSTUNREACH:
		return CAUSE(ConnectionUnanswered);
	case UV_ENETUNREACH:
		return CAUSE(NoRoute);
	case UV_EPERM:
		return CAUSE(ConnectionForbidden);
	default:
		return NULL;
	}
}

struct err *conn_stream_err(const struct conn *conn, int uv_code)
{
	bool silent =
		uv_code == UV_ETIMEDOUT || uv_code == UV_EHOSTUNREACH || uv_code == UV_ENETUNREACH;
	enum err_code code = silent ? ERR_TIMEOUT : ERR_CLOSED;

	return err_because(find_cause(uv_code), err_new(code, "connection with %s: %s",
							conn->remote, uv_strerror(uv_code)));
}

/* From open or handshake: sends what is queued, then closes the connection. Takes ownership of
 * e. */
static void flush_and_close(struct conn *conn, struct err *e)
{
	conn->error = err_keep_first(conn->error, e);
	if (sm_state(&conn->sm) == CONN_HANDSHAKE)
		metric_add(&handshakes_failed, 1);
	sm_move(&conn->sm, CONN_FLUSHING);
	conn->paused = false;
	loop_timer_start(&conn->deadline, conn->close_ms != 0
						  ? conn->close_ms
						  : (uint64_t)LIMIT_CONNECTION_CLOSE_MS);
	loop_later(conn->loop, &conn->later, conn_later_cb);
}

void conn_set_close_within(struct conn *conn, uint64_t ms)
{
	conn->close_ms = ms;
}

void conn_set_long_linger(struct conn *conn)
{
	conn->close_ms = conn->linger_ms = (uint64_t)LIMIT_STREAM_CLOSE_MS;
}

/* Everything was sent. */
void conn_begin_linger(struct conn *conn)
{
	uv_os_fd_t fd;

	if (conn->socket_ended || uv_fileno(&conn->uv.handle, &fd) != 0 ||
	    shutdown(fd, SHUT_WR) != 0) {
		conn_drop(conn, NULL);
		return;
	}
	sm_move(&conn->sm, CONN_LINGERING);
	loop_timer_start(&conn->deadline,
			 max(conn->linger_ms, (uint64_t)LIMIT_CONNECTION_LINGER_MS));
	conn_start_reading(conn);
}

static void deadline_cb(struct loop_timer *timer)
{
	struct conn *conn = container_of(timer, struct conn, deadline);

	switch (sm_state(&conn->sm)) {
	case CONN_CONNECTING:
		conn_drop(conn, err_because(CAUSE(ConnectionUnanswered),
					    err_new(ERR_TIMEOUT, "connecting to %s timed out",
						    conn->remote)));
		break;
	case CONN_HANDSHAKE:
		conn_drop(conn,
			  err_new(ERR_TIMEOUT, "TLS handshake with %s timed out", conn->remote));
		break;
	case CONN_OPEN:
		conn_check_peer(conn);
		break;
	case CONN_FLUSHING:
		conn_drop(conn, err_new(ERR_TIMEOUT, "%s does not read the remaining output",
					conn->remote));
		break;
	default: /* Lingering. */
		conn_drop(conn, NULL);
	}
}

/* ---- input ---- */

static void handle_eof(struct conn *conn)
{
	if (conn->peer_ended)
		return;
	conn->peer_ended = true;
	if (conn->ops->on_eof != NULL)
		conn->ops->on_eof(conn);
	else
		conn_close(conn);
}

static void enter_open(struct conn *conn)
{
	sm_move(&conn->sm, CONN_OPEN);
	loop_timer_stop(&conn->deadline);
	if (conn->paused)
		uv_read_stop(&conn->uv.stream);
	if (conn->out.len > 0)
		loop_later(conn->loop, &conn->later, conn_later_cb);
	if (conn->ops->on_open != NULL)
		conn->ops->on_open(conn);
}

static void continue_handshake(struct conn *conn, struct bytes *in)
{
	struct err *e = NULL;
	enum tls_status status = tls_session_handshake(conn->tls, in, &conn->wire, &e);

	if (conn->wire.len > 0)
		loop_later(conn->loop, &conn->later, conn_later_cb);
	if (status == TLS_OK) {
		enter_open(conn);
	} else if (status == TLS_FAILED) {
		conn->tls_broken = true;
		flush_and_close(conn, err_wrap(e, "TLS handshake with %s", conn->remote));
	}
}

/* Decrypts one record and delivers it, if the connection is open and not paused. True: there may
 * be more. */
static bool deliver_record(struct conn *conn, struct bytes *in)
{
	struct err *e = NULL;
	size_t len;
	enum tls_status status = tls_session_read(conn->tls, in, &conn->wire, conn->shared->plain,
						  CONN_READ_BYTES, &len, &e);

	if (conn->wire.len > 0)
		loop_later(conn->loop, &conn->later, conn_later_cb);
	if (len > 0)
		conn->ops->on_data(conn, BYTES(conn->shared->plain, len));
	if (status == TLS_FAILED) {
		conn->tls_broken = true;
		if (conn_is_open(conn))
			flush_and_close(conn, err_wrap(e, "connection with %s", conn->remote));
		else
			err_free(e);
	} else if (status == TLS_EOF && conn_is_open(conn) && !conn->paused) {
		handle_eof(conn);
	}
	return status == TLS_OK;
}

void conn_input_tls(struct conn *conn, struct bytes in)
{
	bool more = true;

	if (sm_state(&conn->sm) == CONN_HANDSHAKE)
		continue_handshake(conn, &in);
	while (more && conn_is_open(conn) && !conn->paused)
		more = deliver_record(conn, &in);
	if (conn_is_open(conn) && conn->paused && in.len > 0)
		buf_add(&conn->held, in.data, in.len);
}

/* libuv reports a reset that arrives together with the last data as EOF. */
static int socket_error(const struct conn *conn)
{
	int error = 0;
	socklen_t len = sizeof(error);
	uv_os_fd_t fd;

	if (uv_fileno(&conn->uv.handle, &fd) == 0)
		getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len);
	return error;
}

/* A relay passes on a close_notify by closing one direction, and exits if its client is gone. */
static bool has_lost_relay(const struct conn *conn)
{
	struct pollfd socket = { 0 };

	return conn->origin != NULL && uv_fileno(&conn->uv.handle, &socket.fd) == 0 &&
	       poll(&socket, 1, 0) == 1 && (socket.revents & POLLHUP) != 0;
}

static void handle_socket_eof(struct conn *conn)
{
	int error = socket_error(conn);

	conn->socket_ended = true;
	if (error != 0 && sm_state(&conn->sm) != CONN_LINGERING) {
		conn_drop(conn, conn_stream_err(conn, -error));
		return;
	}
	switch (sm_state(&conn->sm)) {
	case CONN_HANDSHAKE:
		conn_drop(conn,
			  err_new(ERR_CLOSED, "%s closed during the TLS handshake", conn->remote));
		break;
	case CONN_OPEN:
		if (conn->tls == NULL && !has_lost_relay(conn))
			handle_eof(conn);
		else if (!conn->peer_ended)
			conn_drop(conn, &cut);
		break;
	case CONN_LINGERING:
		conn_drop(conn, NULL);
		break;
	default: /* While flushing: output continues until it is sent or fails. */
		break;
	}
}

static void alloc_cb(uv_handle_t *handle, size_t suggested, uv_buf_t *ret)
{
	struct conn *conn = container_of(handle, struct conn, uv.handle);

	*ret = uv_buf_init((char *)conn->shared->read, CONN_READ_BYTES);
}

static void read_cb(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
	struct conn *conn = container_of(stream, struct conn, uv.stream);
	int state = sm_state(&conn->sm);

	if (n == 0)
		return;
	if (n == UV_EOF)
		handle_socket_eof(conn);
	else if (n < 0)
		conn_drop(conn, state == CONN_LINGERING ? NULL : conn_stream_err(conn, (int)n));
	/* While closing, input is discarded. */
	else if (state != CONN_OPEN && state != CONN_HANDSHAKE)
		return;
	else if (state == CONN_HANDSHAKE)
		conn_handshake_queue(conn, BYTES(buf->base, n));
	else if (conn->tls != NULL)
		conn_input_tls(conn, BYTES(buf->base, n));
	else if (!conn->peer_ended)
		conn->ops->on_data(conn, BYTES(buf->base, n));
}

void conn_start_reading(struct conn *conn)
{
	int rc;

	if ((conn->paused && conn_is_open(conn)) || conn->socket_ended || conn_is_closed(conn) ||
	    !list_empty(&conn->handshake_link))
		return;
	rc = uv_read_start(&conn->uv.stream, alloc_cb, read_cb);
	if (rc != 0 && rc != UV_EALREADY)
		conn_drop(conn, conn_stream_err(conn, rc));
}

/* Runs at the end of a turn: delivers input that a pause held back, then flushes output. */
void conn_later_cb(struct loop_later *later)
{
	struct conn *conn = container_of(later, struct conn, later);

	if (conn_is_open(conn) && !conn->paused && conn->tls != NULL && !conn->peer_ended) {
		struct buf held = conn->held;

		conn->held = (struct buf){ 0 };
		if (held.len > 0 || conn->resumed)
			conn_input_tls(conn, buf_bytes(&held));
		buf_deinit(&held);
	}
	conn->resumed = false;
	if (sm_state(&conn->sm) != CONN_CONNECTING)
		conn_start_reading(conn);
	conn_flush(conn);
}

/* ---- opening ---- */

struct conn *conn_new(struct loop *loop, struct tls_session *tls, bool is_unix)
{
	struct conn *conn = NEW(struct conn);
	int rc;

	if (is_unix)
		rc = uv_pipe_init(loop_uv(loop), &conn->uv.pipe, 0);
	else
		rc = uv_tcp_init(loop_uv(loop), &conn->uv.tcp);
	ASSERT(rc == 0);
	conn->loop = loop;
	conn->shared = conn_shared_of(loop);
	conn->tls = tls;
	list_init(&conn->handshake_link);
	sm_init(&conn->sm, &conn_conf, CONN_CONNECTING);
	loop_timer_init(&conn->deadline, loop, deadline_cb);
	metric_add(&connections_open, 1);
	return conn;
}

void conn_accepted(struct conn *conn, uint64_t handshake_ms)
{
	if (conn_is_closed(conn)) /* on_accept aborted it. */
		return;
	if (conn->tls != NULL) {
		sm_move(&conn->sm, CONN_HANDSHAKE);
		loop_timer_start(&conn->deadline, handshake_ms);
	} else {
		enter_open(conn);
	}
	conn_start_reading(conn);
}

/* The socket is connected. */
static void start_session(struct conn *conn)
{
	if (conn->tls != NULL) {
		sm_move(&conn->sm, CONN_HANDSHAKE);
		conn_input_tls(conn, BYTES(NULL, 0)); /* Sends the ClientHello. */
	} else {
		enter_open(conn);
	}
	conn_start_reading(conn);
}

static void connect_cb(uv_connect_t *request, int status)
{
	struct conn_connect *c = container_of(request, struct conn_connect, request);
	struct conn *conn = c->conn;

	free(c);
	if (conn_is_closed(conn))
		return;
	if (status < 0) {
		conn_drop(conn, err_because(find_cause(status),
					    err_new(status == UV_ECONNREFUSED ? ERR_CLOSED
									      : ERR_UNAVAILABLE,
						    "cannot connect to %s: %s", conn->remote,
						    uv_strerror(status))));
		return;
	}
	if (conn->handshake_ms != 0)
		loop_timer_start(&conn->deadline, conn->handshake_ms);
	start_session(conn);
}

static void begin_connect(struct conn *conn, const struct address_socket *to)
{
	struct conn_connect *c = NEW(struct conn_connect);
	int rc = 0;

	c->conn = conn;
	if (to->any.sa_family == AF_UNIX) {
		uv_pipe_connect(&c->request, &conn->uv.pipe, to->local.sun_path, connect_cb);
		return;
	}
	uv_tcp_nodelay(&conn->uv.tcp, 1);
	rc = uv_tcp_connect(&c->request, &conn->uv.tcp, &to->any, connect_cb);
	if (rc == 0)
		return;
	free(c);
	conn_drop(conn,
		  err_because(find_cause(rc), err_new(ERR_UNAVAILABLE, "cannot connect to %s: %s",
						      conn->remote, uv_strerror(rc))));
}

struct err *conn_connect(struct loop *loop, const struct address *to, struct tls *tls,
			 const char *server_name, uint64_t timeout_ms, const struct conn_ops *ops,
			 void *data, struct conn **ret_conn)
{
	struct tls_session *session = NULL;
	struct address_socket socket;
	struct conn *conn;

	if (loop_uv(loop) == NULL)
		return err_new(ERR_UNIMPLEMENTED, "a virtual loop has no sockets");
	TRY(address_to_socket(to, &socket));
	if (tls != NULL)
		TRY(tls_session_new(tls, server_name, &session));
	conn = conn_new(loop, session, socket.any.sa_family == AF_UNIX);
	conn->ops = ops;
	conn->data = data;
	address_from_socket(&socket.any, conn->remote, sizeof(conn->remote));
	conn->connect_ms = timeout_ms == 0 ? (uint64_t)LIMIT_HANDSHAKE_MS : timeout_ms;
	loop_timer_start(&conn->deadline, conn->connect_ms);
	begin_connect(conn, &socket);
	*ret_conn = conn;
	return NULL;
}

void conn_limit_connect(struct conn *conn, uint64_t tcp_ms)
{
	if (sm_state(&conn->sm) != CONN_CONNECTING || tcp_ms >= conn->connect_ms)
		return;
	conn->handshake_ms = conn->connect_ms - tcp_ms;
	loop_timer_start(&conn->deadline, tcp_ms);
}

static void adopted_cb(struct loop_later *later)
{
	struct conn *conn = container_of(later, struct conn, later);

	start_session(conn);
	conn_flush(conn);
}

struct err *conn_adopt(struct loop *loop, int fd, struct tls *tls, const char *server_name,
		       uint64_t timeout_ms, const struct conn_ops *ops, void *data,
		       struct conn **ret_conn)
{
	struct tls_session *session = NULL;
	struct err *e = tls == NULL ? NULL : tls_session_new(tls, server_name, &session);
	struct conn *conn;
	int rc;

	if (e != NULL) {
		close(fd);
		return e;
	}
	conn = conn_new(loop, session, true);
	conn->ops = ops;
	conn->data = data;
	snprintf(conn->remote, sizeof(conn->remote), "the peer");
	rc = uv_pipe_open(&conn->uv.pipe, fd);
	ASSERT(rc == 0);
	loop_timer_start(&conn->deadline,
			 timeout_ms == 0 ? (uint64_t)LIMIT_HANDSHAKE_MS : timeout_ms);
	loop_later(loop, &conn->later, adopted_cb);
	*ret_conn = conn;
	return NULL;
}

struct err *conn_adopt_accepted(struct loop *loop, int fd, struct tls *tls,
				const struct conn_ops *ops, void *data, struct conn **ret_conn)
{
	struct tls_session *session = NULL;
	struct err *e = tls_session_new(tls, NULL, &session);
	struct conn *conn;
	int rc;

	if (e != NULL) {
		close(fd);
		return e;
	}
	conn = conn_new(loop, session, false);
	conn->ops = ops;
	conn->data = data;
	snprintf(conn->remote, sizeof(conn->remote), "the client");
	rc = uv_tcp_open(&conn->uv.tcp, fd);
	ASSERT(rc == 0);
	conn_accepted(conn, (uint64_t)LIMIT_HANDSHAKE_MS);
	*ret_conn = conn;
	return NULL;
}

void conn_set_origin(struct conn *conn, struct conn_origin *origin)
{
	struct sockaddr_storage address;

	ASSERT(conn->tls == NULL && conn->listener == NULL);
	ip_to_socket(&origin->ip, origin->port, &address);
	address_from_socket((const struct sockaddr *)&address, conn->remote, sizeof(conn->remote));
	conn->source = conn_source_of(&origin->ip);
	conn->origin = origin;
}

void conn_count_failed_handshake(void)
{
	metric_add(&handshakes_failed, 1);
}

/* ---- calls of the owner ---- */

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

const struct tls_peer *conn_peer(const struct conn *conn)
{
	static const struct tls_peer anonymous = { .common_name = "" };

	if (conn->origin != NULL)
		return &conn->origin->peer;
	return conn->tls == NULL ? &anonymous : tls_session_peer(conn->tls);
}

const char *conn_peer_id(const struct conn *conn)
{
	if (conn->origin != NULL)
		return conn->origin->peer_id.text;
	return conn->tls == NULL ? "" : tls_session_peer_id(conn->tls);
}

struct conn_origin *conn_get_origin(const struct conn *conn)
{
	return conn->origin;
}

const char *conn_alpn(const struct conn *conn)
{
	return conn->tls == NULL ? "" : tls_session_alpn(conn->tls);
}

const char *conn_remote(const struct conn *conn)
{
	return conn->remote;
}

uint32_t conn_round_trip_us(const struct conn *conn)
{
	struct tcp_info info = { 0 };
	socklen_t len = sizeof(info);
	uv_os_fd_t fd;

	if (uv_fileno(&conn->uv.handle, &fd) != 0 ||
	    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len) != 0)
		return 0;
	return info.tcpi_rtt;
}

void conn_pause(struct conn *conn)
{
	if (sm_state(&conn->sm) > CONN_OPEN)
		return;
	conn->paused = true;
	if (conn_is_open(conn))
		uv_read_stop(&conn->uv.stream);
}

void conn_resume(struct conn *conn)
{
	if (!conn->paused)
		return;
	conn->paused = false;
	conn->resumed = true;
	if (conn_is_open(conn))
		loop_later(conn->loop, &conn->later, conn_later_cb);
}

void conn_close(struct conn *conn)
{
	if (conn_is_open(conn))
		flush_and_close(conn, NULL);
	else if (sm_state(&conn->sm) < CONN_OPEN)
		conn_drop(conn, NULL);
}

void conn_abort(struct conn *conn)
{
	struct linger reset = { .l_onoff = 1, .l_linger = 0 };
	uv_os_fd_t fd;

	if (conn_is_closed(conn))
		return;
	if (conn->uv.handle.type == UV_TCP && uv_fileno(&conn->uv.handle, &fd) == 0)
		setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	conn_drop(conn, &aborted);
}
