/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: HTTP/1.1 client: writes a request, parses the response with llhttp.
 *
 *   connect -> head and body -> header -> (101: the connection is handed over) -> body -> done
 *
 * Failure modes: connection errors, a truncated or malformed response, a header beyond the limits,
 * or an invalid status end the request with an error in on_done. An invalid request is never sent.
 * There is no time limit for the response; the caller cancels the request.
 */
#include "net/http/http_client.h"

#include <unistd.h>

#include "base/limits.h"
#include "net/conn/conn_error.h"

static struct http_request *request_of(llhttp_t *parser)
{
	return container_of(parser, struct http_request, parser);
}

/* ---- the parser ---- */

static int fail_request(struct http_request *r, struct err *e)
{
	r->error = err_keep_first(r->error, e);
	return HPE_USER;
}

static int add_head(struct http_request *r, const char *at, size_t len)
{
	if (r->head.len + len > (size_t)LIMIT_HTTP_HEADER_BYTES)
		return fail_request(r, err_new(ERR_PROTOCOL, "the response header is too large"));
	buf_add(&r->head, at, len);
	return 0;
}

static int on_message_begin(llhttp_t *parser)
{
	struct http_request *r = request_of(parser);

	buf_reset(&r->head);
	r->fields = 0;
	r->in_value = false;
	return 0;
}

static int on_field(llhttp_t *parser, const char *at, size_t len)
{
	struct http_request *r = request_of(parser);

	if (r->has_header)
		return 0;  /* Trailers. */
	if (r->in_value) { /* The previous header is complete. */
		buf_add_byte(&r->head, 0);
		r->in_value = false;
	}
	for (size_t i = 0; i < len; i++) {
		char c = at[i] >= 'A' && at[i] <= 'Z' ? (char)(at[i] | 0x20) : at[i];

		if (add_head(r, &c, 1) != 0)
			return HPE_USER;
	}
	return 0;
}

static int on_field_complete(llhttp_t *parser)
{
	struct http_request *r = request_of(parser);

	if (r->has_header)
		return 0;
	if (++r->fields > (size_t)LIMIT_HTTP_HEADERS)
		return fail_request(r, err_new(ERR_PROTOCOL, "the response has too many headers"));
	buf_add_byte(&r->head, 0);
	return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t len)
{
	struct http_request *r = request_of(parser);

	return r->has_header ? 0 : add_head(r, at, len);
}

static int on_value_complete(llhttp_t *parser)
{
	request_of(parser)->in_value = true;
	return 0;
}

/* Name NUL value NUL ..., as a list. */
static struct http_header *make_header_list(struct http_request *r)
{
	struct http_header *list = arena_alloc(&r->arena, (r->fields + 1) * sizeof(*list));
	char *p = arena_dup(&r->arena, r->head.data, r->head.len);

	for (size_t i = 0; i < r->fields; i++) {
		list[i].name = BYTES_STR(p);
		p += list[i].name.len + 1;
		list[i].value = BYTES_STR(p);
		p += list[i].value.len + 1;
	}
	return list;
}

static int on_headers_complete(llhttp_t *parser)
{
	struct http_request *r = request_of(parser);

	buf_add_byte(&r->head, 0);
	/* RFC 9110 section 15. Proxies pass the status on and must not forward an invalid one. */
	if (parser->status_code < 100 || parser->status_code > 599)
		return fail_request(r,
				    err_new(ERR_PROTOCOL, "the response has the invalid status %d",
					    (int)parser->status_code));
	/* Informational: the answer follows (RFC 9110 section 15.2). llhttp has to be told that this
	 * one has no body, since it knows only the codes up to 103. */
	if (parser->status_code < 200 && parser->status_code != 101)
		return 1;
	r->has_header = true;
	if (parser->status_code == 101) {
		if (r->ops->on_upgraded == NULL)
			return fail_request(
				r, err_new(ERR_PROTOCOL, "the server changed the protocol"));
		return 2; /* No body; llhttp stops behind the header. */
	}
	r->ops->on_header(r, parser->status_code, make_header_list(r), r->fields);
	if (r->error != NULL) /* The callback has cancelled the request. */
		return HPE_USER;
	return r->head_request ? 1 : 0;
}

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
	struct http_request *r = request_of(parser);

	if (r->ops->on_body != NULL)
		r->ops->on_body(r, BYTES(at, len));
	return r->error != NULL ? HPE_USER : 0;
}

static int on_message_complete(llhttp_t *parser)
{
	struct http_request *r = request_of(parser);

	if (!r->has_header || parser->status_code == 101)
		return 0; /* After a 101 llhttp stops by itself. */
	r->done = true;
	r->keep_alive = llhttp_should_keep_alive(parser) != 0;
	return HPE_PAUSED;
}

static const llhttp_settings_t settings = {
	.on_message_begin = on_message_begin,
	.on_header_field = on_field,
	.on_header_field_complete = on_field_complete,
	.on_header_value = on_value,
	.on_header_value_complete = on_value_complete,
	.on_headers_complete = on_headers_complete,
	.on_body = on_body,
	.on_message_complete = on_message_complete,
};

/* ---- the connection ---- */

static void free_request(struct http_request *r)
{
	arena_deinit(&r->arena);
	buf_deinit(&r->head);
	err_free(r->error);
	r->error = NULL;
	r->conn = NULL;
}

static void hand_over_connection(struct http_request *r, struct bytes rest)
{
	struct http_header *headers = make_header_list(r);
	struct conn *conn = r->conn;
	struct arena arena = r->arena;
	struct buf head = r->head;

	r->conn = NULL;
	r->done = true;
	r->ops->on_upgraded(r, headers, r->fields, conn, rest); /* r may be gone. */
	arena_deinit(&arena);
	buf_deinit(&head);
}

/* `end`: of the input. Input behind the response would be read as the next response. */
static bool can_keep_connection(const struct http_request *r, const uint8_t *end)
{
	return r->pool != NULL && r->keep_alive && !r->streams && r->error == NULL &&
	       conn_write_pending(r->conn) == 0 &&
	       (const uint8_t *)llhttp_get_error_pos(&r->parser) == end;
}

static void keep_connection(struct http_request *r)
{
	http_pool_put(r->pool, r->tls, r->pool_key, r->conn);
	free_request(r);
	r->ops->on_done(r, NULL);
}

static void on_open(struct conn *conn)
{
	((struct http_request *)conn_data(conn))->opened = true;
	conn_set_liveness(
		conn,
		CONN_LIVENESS_OF_STREAMS); /* Nothing else would notice the death of a stream's server. */
}

static void end_connection(struct http_request *r)
{
	if (r->lenient && r->received)
		conn_close(r->conn);
	else
		conn_abort(r->conn);
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct http_request *r = conn_data(conn);
	enum llhttp_errno rc;

	if (r->done || r->error != NULL)
		return;
	/* Go accepts further blanks before the status code, and llhttp has no option for that. */
	if (r->lenient && !r->received && data.len > 10 && memcmp(data.data + 8, "  ", 2) == 0) {
		llhttp_execute(&r->parser, (const char *)data.data, 9);
		for (size_t i = 0; data.len > 0 && (i < 9 || data.data[0] == ' '); i++)
			data = BYTES(data.data + 1, data.len - 1);
	}
	r->received = true;
	rc = llhttp_execute(&r->parser, (const char *)data.data, data.len);
	r->status = r->parser.status_code;
	if (rc == HPE_PAUSED_UPGRADE) {
		const uint8_t *at = (const uint8_t *)llhttp_get_error_pos(&r->parser);

		hand_over_connection(r, BYTES(at, (size_t)(data.data + data.len - at)));
		return;
	}
	if (rc != HPE_OK && !r->done && r->error == NULL)
		r->error = err_new(ERR_PROTOCOL, "the response is not valid HTTP: %s",
				   llhttp_get_error_reason(&r->parser));
	if (can_keep_connection(r, data.data + data.len))
		keep_connection(r);
	else if (r->done || r->error != NULL)
		end_connection(r);
}

static void on_eof(struct conn *conn)
{
	struct http_request *r = conn_data(conn);

	/* An answer without a length ends here. */
	if (!r->done && llhttp_finish(&r->parser) != HPE_OK && !r->done && r->error == NULL)
		r->error = err_new(ERR_UNAVAILABLE, "the response was truncated");
	conn_close(conn);
}

static void on_writable(struct conn *conn)
{
	struct http_request *r = conn_data(conn);

	if (r->streams && r->error == NULL && r->ops->on_writable != NULL)
		r->ops->on_writable(r);
}

static void on_close(struct conn *conn, const struct err *e)
{
	static struct err cut =
		ERR_STATIC(ERR_UNAVAILABLE, "the connection was closed before the response");
	struct http_request *r = conn_data(conn);
	const struct http_request_ops *ops = r->ops;
	struct err *error;
	bool complete;

	/* Many servers end a response without a length in this way, and Go's client accepts it. */
	if (conn_error_is_bare_eof(e) && r->has_header && !r->done && r->error == NULL)
		(void)llhttp_finish(&r->parser);
	error = r->error;
	complete = r->done && error == NULL;
	r->error = NULL;
	free_request(r);
	r->done = true;
	ops->on_done(r, complete ? NULL : error != NULL ? error : e != NULL ? e : &cut);
	err_free(error);
}

static const char *host_of(const struct http_request *r)
{
	return r->host != NULL ? r->host : r->server_name != NULL ? r->server_name : "localhost";
}

/* Callers build requests from object names and client input. A line break in them would allow
 * request injection. */
static struct err *check_head(const struct http_request *r)
{
	if (!http_name_is_clean(BYTES_STR(r->method)))
		return err_new(ERR_BAD_REQUEST, "the method is not a token");
	if (!http_target_is_clean(BYTES_STR(r->path)))
		return err_new(ERR_BAD_REQUEST, "the path has a blank or a control character");
	if (!http_target_is_clean(BYTES_STR(host_of(r))))
		return err_new(ERR_BAD_REQUEST, "the host has a blank or a control character");
	for (size_t i = 0; i < r->header_count; i++) {
		if (!http_name_is_clean(r->headers[i].name) ||
		    !http_value_is_clean(r->headers[i].value))
			return err_new(ERR_BAD_REQUEST, "a header has a control character");
	}
	return NULL;
}

static void write_head(struct http_request *r)
{
	scoped_buf head = { 0 };
	const char *host = host_of(r);

	buf_printf(&head,
		   host == r->server_name && host_is_v6(host) ? "%s %s HTTP/1.1\r\nHost: [%s]\r\n"
							      : "%s %s HTTP/1.1\r\nHost: %s\r\n",
		   r->method, r->path, host);
	for (size_t i = 0; i < r->header_count; i++)
		buf_printf(&head, "%.*s: %.*s\r\n", BYTES_ARGS(r->headers[i].name),
			   BYTES_ARGS(r->headers[i].value));
	if (r->streams && r->body_length < 0)
		buf_add_str(&head, "transfer-encoding: chunked\r\n");
	else if (r->streams)
		buf_printf(&head, "content-length: %lld\r\n", (long long)r->body_length);
	else if (r->body.len > 0)
		buf_printf(&head, "content-length: %zu\r\n", r->body.len);
	buf_add_str(&head, "\r\n");
	conn_write(r->conn, buf_bytes(&head));
	if (r->streams)
		http_request_write(r, r->body);
	else if (r->body.len > 0)
		conn_write(r->conn, r->body);
}

struct err *http_request_start(struct loop *loop, struct http_request *r)
{
	static const struct conn_ops conn_ops = {
		.on_open = on_open,
		.on_data = on_data,
		.on_eof = on_eof,
		.on_writable = on_writable,
		.on_close = on_close,
	};
	uint64_t timeout_ms =
		r->connect_timeout_ms != 0 ? r->connect_timeout_ms : (uint64_t)LIMIT_HANDSHAKE_MS;
	struct err *e = check_head(r);

	if (e != NULL) {
		if (r->connected != 0)
			close(r->connected);
		if (r->reused != NULL)
			http_pool_put(r->pool, r->tls, r->pool_key, r->reused);
		return e;
	}
	arena_init(&r->arena, 0);
	r->head = (struct buf){ 0 };
	r->fields = 0;
	r->in_value = r->has_header = r->done = r->received = r->keep_alive = false;
	r->error = NULL;
	r->head_request = strcmp(r->method, "HEAD") == 0;
	llhttp_init(&r->parser, HTTP_RESPONSE, &settings);
	llhttp_set_lenient_optional_cr_before_lf(&r->parser, r->lenient);
	llhttp_set_lenient_spaces_after_chunk_size(&r->parser, r->lenient);
	llhttp_set_lenient_version(&r->parser, r->lenient);
	llhttp_set_lenient_chunked_length(&r->parser, r->lenient);
	r->opened = false;
	r->status = 0;
	r->conn = r->reused;
	if (r->reused != NULL)
		conn_set(r->conn, &conn_ops, r);
	else if (r->connected != 0)
		e = conn_adopt(loop, r->connected, r->tls, r->server_name, timeout_ms, &conn_ops, r,
			       &r->conn);
	else
		e = conn_connect(loop, &r->to, r->tls, r->server_name, timeout_ms, &conn_ops, r,
				 &r->conn);
	if (e != NULL) {
		free_request(r);
		return e;
	}
	write_head(r);
	return NULL;
}

bool http_request_is_stale(const struct http_request *r, const struct err *e)
{
	return r->reused != NULL && !r->received && e != NULL && e->code != ERR_CANCELED;
}

bool http_request_write(struct http_request *r, struct bytes part)
{
	scoped_buf frame = { 0 };

	if (r->conn == NULL || part.len == 0)
		return true;
	if (r->body_length < 0) {
		buf_printf(&frame, "%zx\r\n", part.len);
		conn_write(r->conn, buf_bytes(&frame));
	}
	conn_write(r->conn, part);
	if (r->body_length < 0)
		conn_write(r->conn, BYTES_STR("\r\n"));
	return conn_write_pending(r->conn) < (size_t)LIMIT_CONNECTION_WRITE_BYTES / 2;
}

void http_request_end(struct http_request *r)
{
	if (r->conn != NULL && r->streams && r->body_length < 0)
		conn_write(r->conn, BYTES_STR("0\r\n\r\n"));
}

void http_request_pause(struct http_request *r)
{
	if (r->conn != NULL)
		conn_pause(r->conn);
}

void http_request_resume(struct http_request *r)
{
	if (r->conn != NULL)
		conn_resume(r->conn);
}

void http_request_cancel(struct http_request *r)
{
	if (r->conn == NULL || r->done || r->error != NULL)
		return;
	r->error = err_new(ERR_CANCELED, "the request was cancelled");
	end_connection(r);
}
