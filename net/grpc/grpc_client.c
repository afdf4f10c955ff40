/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the gRPC client's connection: one conn, one nghttp2 client session, many calls.
 *
 * Calls may be started before the connection is open; nghttp2 queues them, also beyond the server's
 * limit of streams. All output of a turn is sent by one loop_later. Callbacks find calls by stream
 * id, so a call that has already ended (deadline, cancel) is not found.
 *
 * Failure modes: connecting fails or the connection is lost: every call ends with UNAVAILABLE, then
 * on_down is called. The server sends GOAWAY: calls that it will not process end with UNAVAILABLE,
 * the others complete, then the connection is closed.
 */
#include <pthread.h>

#include "base/limits.h"
#include "net/grpc/grpc_client.h"

enum {
	STREAM_WINDOW = 1024 * 1024,
	CONNECTION_WINDOW = 16 * 1024 * 1024,
	DEAD_AFTER_MS = 20 * 1000,
};
#define CONNECTION_HIGH ((size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)

static struct grpc_client_call *stream_call(nghttp2_session *session, int32_t stream_id)
{
	return nghttp2_session_get_stream_user_data(session, stream_id);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
		     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
		     void *user_data)
{
	struct grpc_client_call *call = stream_call(session, frame->hd.stream_id);

	if (call != NULL && frame->hd.type == NGHTTP2_HEADERS)
		grpc_client_call_header(call, BYTES(name, name_len), BYTES(value, value_len));
	return 0;
}

static int on_data_chunk(nghttp2_session *session, uint8_t flags, int32_t stream_id,
			 const uint8_t *data, size_t len, void *user_data)
{
	struct grpc_client_call *call = stream_call(session, stream_id);

	if (call != NULL)
		grpc_client_call_body(call, BYTES(data, len));
	return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream_id, uint32_t error_code,
			   void *user_data)
{
	struct grpc_client_call *call = stream_call(session, stream_id);

	if (call == NULL)
		return 0;
	(void)nghttp2_session_set_stream_user_data(session, stream_id, NULL);
	call->stream_id = -1;
	grpc_client_call_closed(call, error_code);
	return 0;
}

static nghttp2_session_callbacks *callbacks;
static nghttp2_option *options;

static void make_callbacks(void)
{
	if (nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&options) != 0)
		fatal(err_new(ERR_INTERNAL, "out of memory"));
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data_chunk);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
	nghttp2_session_callbacks_set_send_data_callback(callbacks, grpc_client_send_data);
	nghttp2_option_set_no_closed_streams(options, 1);
}

static void client_free(struct grpc_client *c)
{
	struct list *l;

	while ((l = list_pop_front(&c->unused)) != NULL)
		free(container_of(l, struct grpc_client_call, link));
	nghttp2_session_del(c->session);
	loop_later_cancel(c->loop, &c->later);
	err_free(c->error);
	free(c->authority);
	free(c);
}

static void flush_output(struct grpc_client *c)
{
	while (conn_write_pending(c->conn) < CONNECTION_HIGH) {
		const uint8_t *data;
		ssize_t n = nghttp2_session_mem_send(c->session, &data);

		if (n < 0) {
			conn_abort(c->conn);
			return;
		}
		if (n == 0)
			break;
		conn_write(c->conn, BYTES(data, (size_t)n));
	}
}

static void on_later(struct loop_later *later)
{
	struct grpc_client *c = container_of(later, struct grpc_client, later);

	if (grpc_client_is_ending(c)) {
		LIST_FOR_SAFE(l, &c->calls)
			grpc_client_call_fail(container_of(l, struct grpc_client_call, link),
					      err_code_grpc(ERR_CANCELED),
					      err_new(ERR_CANCELED, "the client was closed"));
	}
	if (c->state == GRPC_CLIENT_OPEN || c->state == GRPC_CLIENT_LEAVING)
		flush_output(c);
	grpc_client_run_ready(c);
	if (grpc_client_is_ending(c)) {
		conn_close(c->conn);
	} else if (c->state == GRPC_CLIENT_OPEN && nghttp2_session_want_read(c->session) == 0 &&
		   nghttp2_session_want_write(c->session) == 0) {
		if (c->error == NULL)
			c->error = err_new(ERR_UNAVAILABLE, "the server closes the connection");
		conn_close(c->conn);
	}
}

void grpc_client_work_soon(struct grpc_client *c)
{
	if (c->state != GRPC_CLIENT_GONE)
		loop_later(c->loop, &c->later, on_later);
}

static void on_open(struct conn *conn)
{
	struct grpc_client *c = conn_data(conn);

	if (c->state == GRPC_CLIENT_CONNECTING)
		c->state = GRPC_CLIENT_OPEN;
	conn_set_liveness(conn, (struct conn_liveness){ .dead_after_ms = c->dead_after_ms });
	grpc_client_work_soon(c);
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct grpc_client *c = conn_data(conn);
	ssize_t rc = nghttp2_session_mem_recv(c->session, data.data, data.len);

	if (rc < 0) {
		if (c->error == NULL)
			c->error = err_new(ERR_UNAVAILABLE, "the server does not speak HTTP/2: %s",
					   nghttp2_strerror((int)rc));
		conn_abort(conn);
		return;
	}
	grpc_client_work_soon(c);
}

static void on_writable(struct conn *conn)
{
	grpc_client_work_soon(conn_data(conn));
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct grpc_client *c = conn_data(conn);
	const struct err *cause = e != NULL ? e : c->error;
	const char *why = cause != NULL ? cause->message : "the server closed it";
	const struct cause *typed = cause != NULL ? cause->cause : NULL;
	const bool is_wanted = grpc_client_is_ending(c);

	c->state = GRPC_CLIENT_GONE;
	LIST_FOR_SAFE(l, &c->calls) {
		struct grpc_client_call *call = container_of(l, struct grpc_client_call, link);

		if (is_wanted)
			grpc_client_call_fail(call, err_code_grpc(ERR_CANCELED),
					      err_new(ERR_CANCELED, "the client was closed"));
		else
			grpc_client_call_fail(
				call, err_code_grpc(ERR_UNAVAILABLE),
				err_because(typed,
					    err_new(ERR_UNAVAILABLE, "connection lost: %s", why)));
	}
	grpc_client_run_ready(c);
	if (is_wanted) {
		c->on_down(c->data, NULL);
	} else {
		struct err *down =
			err_because(typed, err_new(ERR_UNAVAILABLE, "connection to %s lost: %s",
						   c->authority, why));

		c->on_down(c->data, down);
		err_free(down);
	}
	client_free(c);
}

static const struct conn_ops ops = {
	.on_open = on_open,
	.on_data = on_data,
	.on_writable = on_writable,
	.on_close = on_close,
};

struct err *grpc_client_open(struct loop *loop, const struct grpc_client_config *config,
			     struct grpc_client **ret)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	const nghttp2_settings_entry settings[] = {
		{ NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
		{ NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW },
		{ NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, (uint32_t)LIMIT_HTTP_HEADER_BYTES },
	};
	struct grpc_client *c = NEW(struct grpc_client);
	struct err *e;

	pthread_once(&once, make_callbacks);
	c->loop = loop;
	c->on_down = config->on_down;
	c->data = config->data;
	c->dead_after_ms = config->dead_after_ms != 0 ? config->dead_after_ms : DEAD_AFTER_MS;
	c->metadata_name = config->metadata_name;
	c->metadata_value = config->metadata_value;
	c->tls = config->tls != NULL;
	if (config->server_name == NULL)
		c->authority = mem_strdup(config->address.text);
	else
		c->authority = mem_printf(host_is_v6(config->server_name) ? "[%s]" : "%s",
					  config->server_name);
	list_init(&c->calls);
	list_init(&c->ready);
	list_init(&c->unused);
	h2_memory_init(&c->memory);
	if (nghttp2_session_client_new3(&c->session, callbacks, c, options, &c->memory.mem) != 0 ||
	    nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, settings,
				    ARRAY_SIZE(settings)) != 0 ||
	    nghttp2_session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0,
						  CONNECTION_WINDOW) != 0)
		fatal(err_new(ERR_INTERNAL, "out of memory"));
	e = conn_connect(loop, &config->address, config->tls, config->server_name,
			 config->connect_timeout_ms, &ops, c, &c->conn);
	if (e != NULL) {
		client_free(c);
		return e;
	}
	if (config->tcp_timeout_ms != 0)
		conn_limit_connect(c->conn, config->tcp_timeout_ms);
	*ret = c;
	return NULL;
}

void grpc_client_close(struct grpc_client *c)
{
	if (c->state == GRPC_CLIENT_GONE || grpc_client_is_ending(c))
		return;
	c->state = c->state == GRPC_CLIENT_OPEN ? GRPC_CLIENT_LEAVING : GRPC_CLIENT_CANCELED;
	(void)nghttp2_session_terminate_session(c->session, NGHTTP2_NO_ERROR);
	grpc_client_work_soon(c);
}

void grpc_client_abort(struct grpc_client *c)
{
	if (c->state == GRPC_CLIENT_GONE)
		return;
	c->state = GRPC_CLIENT_CANCELED;
	conn_abort(c->conn);
}

const struct conn *grpc_client_conn(const struct grpc_client *c)
{
	return c->state == GRPC_CLIENT_GONE ? NULL : c->conn;
}
