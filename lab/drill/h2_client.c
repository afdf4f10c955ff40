/* SPDX-License-Identifier: Apache-2.0 */
/* io: see h2_client.h. Every request ends by the timer `end`, which a response or an error makes due at once. */
#include "lab/drill/h2_client.h"

#include <nghttp2/nghttp2.h>

#define BODY_BYTES_MAX 65536

static void end_request(struct h2_client *c, int status)
{
	c->stream = 0;
	c->status = status;
	loop_timer_start(&c->end, 0);
}

static void send_frames(struct h2_client *c)
{
	const uint8_t *data;
	ssize_t len;

	while (c->is_open && (len = nghttp2_session_mem_send(c->session, &data)) > 0)
		conn_write(c->conn, BYTES(data, (size_t)len));
}

/* ---- callbacks of nghttp2 ---- */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
		     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
		     void *data)
{
	struct h2_client *c = data;

	if (frame->hd.stream_id == c->stream && bytes_eq_str(BYTES(name, name_len), ":status"))
		c->status = (int)strtol((const char *)value, NULL, 10);
	return 0;
}

static int on_chunk(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *chunk,
		    size_t len, void *data)
{
	struct h2_client *c = data;

	if (stream == c->stream)
		buf_add(&c->received, chunk, len);
	return c->received.len <= BODY_BYTES_MAX ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *data)
{
	struct h2_client *c = data;

	if (stream == c->stream)
		end_request(c, code == NGHTTP2_NO_ERROR ? c->status : H2_CLIENT_DISCONNECTED);
	return 0;
}

static ssize_t read_body(nghttp2_session *session, int32_t stream, uint8_t *out, size_t size,
			 uint32_t *flags, nghttp2_data_source *source, void *data)
{
	struct h2_client *c = data;
	const size_t len = min(size, c->unsent.len);

	if (stream != c->stream)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	memcpy(out, c->unsent.data, len);
	buf_consume(&c->unsent, len);
	if (c->unsent.len == 0)
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	return (ssize_t)len;
}

/* ---- the connection ---- */

static void forget_connection(struct h2_client *c)
{
	nghttp2_session_del(c->session);
	c->session = NULL;
	c->conn = NULL;
	c->is_open = false;
	if (c->stream != 0)
		end_request(c, H2_CLIENT_DISCONNECTED);
}

void h2_client_disconnect(struct h2_client *c)
{
	if (c->conn != NULL)
		conn_abort(c->conn);
	forget_connection(c);
}

static void on_open(struct conn *conn)
{
	struct h2_client *c = conn_data(conn);

	c->is_open = true;
	send_frames(c);
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct h2_client *c = conn_data(conn);

	if (nghttp2_session_mem_recv(c->session, data.data, data.len) < 0)
		h2_client_disconnect(c);
	send_frames(c);
}

static void on_close(struct conn *conn, const struct err *e)
{
	struct h2_client *c = conn_data(conn);

	if (conn == c->conn)
		forget_connection(c);
}

static bool start_connection(struct h2_client *c)
{
	static const struct conn_ops ops = { .on_open = on_open,
					     .on_data = on_data,
					     .on_close = on_close };
	scoped_err struct err *e =
		conn_connect(c->loop, &c->to.address, c->to.tls, c->to.server_name,
			     REQUEST_CONNECT_MS, &ops, c, &c->conn);
	nghttp2_session_callbacks *callbacks;

	if (e != NULL)
		return false;
	ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_chunk);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
	ASSERT(nghttp2_session_client_new(&c->session, callbacks, c) == 0);
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, NULL, 0);
	return true;
}

/* ---- requests ---- */

static void on_end(struct loop_timer *timer)
{
	struct h2_client *c = container_of(timer, struct h2_client, end);

	if (c->stream != 0) {
		nghttp2_submit_rst_stream(c->session, NGHTTP2_FLAG_NONE, c->stream, NGHTTP2_CANCEL);
		c->stream = 0;
		c->status = H2_CLIENT_TIMED_OUT;
		send_frames(c);
	}
	c->on_done(c, c->status, buf_bytes(&c->received));
}

void h2_client_init(struct h2_client *c)
{
	loop_timer_init(&c->end, c->loop, on_end);
}

static nghttp2_nv make_header(const char *name, const char *value)
{
	return (nghttp2_nv){ (uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value) };
}

void h2_client_send(struct h2_client *c, const char *method, const char *path, const char *body,
		    uint64_t timeout_ms)
{
	scoped_free char *authorization = mem_printf("Bearer %s", c->to.bearer);
	const nghttp2_data_provider provider = { .read_callback = read_body };
	const nghttp2_nv headers[] = {
		make_header(":method", method),
		make_header(":scheme", "https"),
		make_header(":authority", c->to.address.text),
		make_header(":path", path),
		make_header("authorization", authorization),
		make_header("content-type", "application/json"),
	};

	ASSERT(!loop_timer_active(&c->end));
	buf_reset(&c->received);
	buf_reset(&c->unsent);
	buf_add_str(&c->unsent, body);
	c->status = H2_CLIENT_DISCONNECTED;
	if (!c->is_open || nghttp2_session_check_request_allowed(c->session) == 0)
		h2_client_disconnect(c);
	if (c->conn != NULL || start_connection(c))
		c->stream = nghttp2_submit_request(c->session, NULL, headers, ARRAY_SIZE(headers),
						   c->unsent.len > 0 ? &provider : NULL, NULL);
	if (c->stream <= 0) {
		end_request(c, H2_CLIENT_DISCONNECTED);
		return;
	}
	loop_timer_start(&c->end, timeout_ms);
	send_frames(c);
}
