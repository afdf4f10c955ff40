/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a gRPC call, client side.
 *
 *   started -> HEADERS -> messages both ways -> trailers, stream closed -> on_done
 *                 \-- deadline, cancel, RST_STREAM, connection lost --> on_done
 *
 * Messages are packed directly into the call's queue; nghttp2 reads it as flow control allows.
 * Calls are recycled by a free list of the client, because a load generator starts a hundred
 * thousand a second.
 *
 * Failure modes: HTTP errors are mapped to a gRPC status by "HTTP to gRPC Status Code Mapping", and
 * stream resets by the table in PROTOCOL-HTTP2. A message beyond MESSAGE_MAX ends the call with
 * RESOURCE_EXHAUSTED.
 */
#include "base/cause/cause.h"
#include "base/limits.h"
#include "net/grpc/grpc_client.h"

enum {
	QUEUE_HIGH = 256 * 1024,
	QUEUE_LOW = 128 * 1024,
	UNUSED_MAX = 1024,
};
#define MESSAGE_MAX     ((size_t)256 * 1024 * 1024)
#define CONNECTION_HIGH ((size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)

enum {
	CANCELLED = 1,
	UNKNOWN = 2,
	DEADLINE_EXCEEDED = 4,
	PERMISSION_DENIED = 7,
	RESOURCE_EXHAUSTED = 8
};
enum {
	UNIMPLEMENTED = 12,
	INTERNAL = 13,
	UNAVAILABLE = 14,
	UNAUTHENTICATED = 16,
	STATUS_COUNT = 17
};

static enum err_code code_of(int status)
{
	static const enum err_code codes[STATUS_COUNT] = {
		ERR_OK,
		ERR_CANCELED,
		ERR_INTERNAL,
		ERR_BAD_REQUEST,
		ERR_TIMEOUT,
		ERR_NOT_FOUND,
		ERR_ALREADY_EXISTS,
		ERR_FORBIDDEN,
		ERR_TOO_MANY_REQUESTS,
		ERR_PRECONDITION,
		ERR_CONFLICT,
		ERR_COMPACTED,
		ERR_UNIMPLEMENTED,
		ERR_INTERNAL,
		ERR_UNAVAILABLE,
		ERR_CORRUPT,
		ERR_UNAUTHORIZED,
	};

	return status >= 0 && status < STATUS_COUNT ? codes[status] : ERR_INTERNAL;
}

static int status_of_http(int http_status)
{
	switch (http_status) {
	case 400:
		return INTERNAL;
	case 401:
		return UNAUTHENTICATED;
	case 403:
		return PERMISSION_DENIED;
	case 404:
		return UNIMPLEMENTED;
	case 429:
	case 502:
	case 503:
	case 504:
		return UNAVAILABLE;
	default:
		return UNKNOWN;
	}
}

static int status_of_reset(uint32_t error_code)
{
	switch (error_code) {
	case NGHTTP2_REFUSED_STREAM:
		return UNAVAILABLE;
	case NGHTTP2_CANCEL:
		return CANCELLED;
	case NGHTTP2_ENHANCE_YOUR_CALM:
		return RESOURCE_EXHAUSTED;
	case NGHTTP2_INADEQUATE_SECURITY:
		return PERMISSION_DENIED;
	default:
		return INTERNAL;
	}
}

/* on_done is due. */
static void end_call(struct grpc_client_call *call)
{
	call->ended = true;
	loop_timer_stop(&call->deadline);
	list_remove(&call->ready);
	list_push_back(&call->client->ready, &call->ready);
	grpc_client_work_soon(call->client);
}

void grpc_client_call_fail(struct grpc_client_call *call, int status, struct err *e)
{
	if (call->ended) {
		err_free(e);
		return;
	}
	call->grpc_status = status;
	call->error = e;
	if (call->stream_id > 0 && call->client->state != GRPC_CLIENT_GONE) {
		/* A queued call has no stream yet: nghttp2 removes it from its queue. */
		(void)nghttp2_session_set_stream_user_data(call->client->session, call->stream_id,
							   NULL);
		(void)nghttp2_submit_rst_stream(call->client->session, NGHTTP2_FLAG_NONE,
						call->stream_id, NGHTTP2_CANCEL);
	}
	end_call(call);
}

void grpc_client_call_header(struct grpc_client_call *call, struct bytes name, struct bytes value)
{
	static const char type[] = "application/grpc";
	size_t digits = 0;
	int v = 0;

	if (bytes_eq_str(name, GRPC_CAUSE_TRAILER))
		call->cause = cause_find(value);
	if (name.len == 0 || (name.data[0] != ':' && name.data[0] != 'g' && name.data[0] != 'c'))
		return;
	while (digits < value.len && digits < 4 && value.data[digits] >= '0' &&
	       value.data[digits] <= '9')
		v = v * 10 + (value.data[digits++] - '0');
	if (bytes_eq_str(name, ":status"))
		call->http_status = v;
	else if (bytes_eq_str(name, "grpc-status"))
		call->grpc_status = digits > 0 && digits == value.len ? v : UNKNOWN;
	else if (bytes_eq_str(name, "content-type"))
		call->is_grpc = bytes_has_prefix(value, BYTES(type, sizeof(type) - 1));
	else if (bytes_eq_str(name, "grpc-message") && call->message == NULL)
		call->message = grpc_message_decode(value);
}

void grpc_client_call_body(struct grpc_client_call *call, struct bytes part)
{
	struct bytes message;

	while (!call->ended && call->is_grpc && call->http_status == 200) {
		switch (grpc_deframe(&call->in, MESSAGE_MAX, &part, &message)) {
		case GRPC_FRAME_MORE:
			return;
		case GRPC_FRAME_MESSAGE:
			if (call->ops->on_message != NULL)
				call->ops->on_message(call, message);
			break;
		case GRPC_FRAME_TOO_LARGE:
			grpc_client_call_fail(
				call, RESOURCE_EXHAUSTED,
				err_new(ERR_TOO_MANY_REQUESTS,
					"grpc: received message larger than max (%zu vs. %zu)",
					message.len, MESSAGE_MAX));
			return;
		case GRPC_FRAME_COMPRESSED:
			grpc_client_call_fail(call, INTERNAL,
					      err_new(ERR_INTERNAL,
						      "grpc: compressed flag set with identity or "
						      "empty encoding"));
			return;
		}
	}
}

void grpc_client_call_closed(struct grpc_client_call *call, uint32_t error_code)
{
	if (call->ended)
		return;
	if (call->grpc_status < 0 && error_code != NGHTTP2_NO_ERROR) {
		call->grpc_status = status_of_reset(error_code);
		call->error = err_new(code_of(call->grpc_status), "the server reset the stream: %s",
				      nghttp2_http2_strerror(error_code));
	} else if (call->grpc_status < 0 && (call->http_status != 200 || !call->is_grpc)) {
		call->grpc_status = status_of_http(call->http_status);
		call->error = err_new(code_of(call->grpc_status),
				      "unexpected HTTP status code received from server: %d",
				      call->http_status);
	} else if (call->grpc_status < 0) {
		call->grpc_status = INTERNAL;
		call->error =
			err_new(ERR_INTERNAL, "server closed the stream without sending trailers");
	} else if (call->grpc_status == 0 && !grpc_deframer_is_between(&call->in)) {
		call->grpc_status = INTERNAL;
		call->error = err_new(ERR_INTERNAL, "unexpected EOF");
	} else if (call->grpc_status != 0) {
		call->error = err_new(code_of(call->grpc_status), "%s",
				      call->message != NULL ? call->message : "");
		call->error->cause = call->cause;
	}
	end_call(call);
}

static void free_call(struct grpc_client_call *call)
{
	struct grpc_client *c = call->client;

	list_remove(&call->link); /* Before the callback, which may look for active calls. */
	if (call->ops->on_done != NULL)
		call->ops->on_done(call, call->grpc_status, call->error);
	http_queue_clear(&call->out);
	grpc_deframer_deinit(&call->in);
	free(call->message);
	err_free(call->error);
	if (c->unused_count < UNUSED_MAX) {
		c->unused_count += 1;
		list_push_front(&c->unused, &call->link);
	} else {
		free(call);
	}
}

void grpc_client_run_ready(struct grpc_client *c)
{
	struct list *l;

	while ((l = list_pop_front(&c->ready)) != NULL) {
		struct grpc_client_call *call = container_of(l, struct grpc_client_call, ready);

		if (call->ended) {
			free_call(call);
		} else if (call->notify_writable && call->out.bytes < QUEUE_LOW) {
			call->notify_writable = false;
			if (call->ops->on_writable != NULL)
				call->ops->on_writable(call);
		}
	}
}

ssize_t grpc_client_take_body(nghttp2_session *session, int32_t stream_id, uint8_t *buf, size_t len,
			      uint32_t *flags, nghttp2_data_source *source, void *user_data)
{
	struct grpc_client_call *call = nghttp2_session_get_stream_user_data(session, stream_id);
	size_t n;

	if (call == NULL)
		return NGHTTP2_ERR_DEFERRED; /* RST_STREAM is queued. */
	n = min(len, call->out.bytes);
	if (call->out.bytes == 0 && !call->half_closed) {
		call->deferred = true;
		return NGHTTP2_ERR_DEFERRED;
	}
	if (n == call->out.bytes && call->half_closed)
		*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (n > 0)
		*flags |= NGHTTP2_DATA_FLAG_NO_COPY;
	return (ssize_t)n;
}

int grpc_client_send_data(nghttp2_session *session, nghttp2_frame *frame,
			  const uint8_t *frame_header, size_t len, nghttp2_data_source *source,
			  void *user_data)
{
	struct grpc_client *c = user_data;
	struct grpc_client_call *call =
		nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

	if (call == NULL) /* The call ended after the frame was created; nothing was sent. */
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	if (conn_write_pending(c->conn) >= CONNECTION_HIGH)
		return NGHTTP2_ERR_WOULDBLOCK;
	conn_write(c->conn, BYTES(frame_header, 9));
	http_queue_move(&call->out, c->conn, len);
	if (call->notify_writable && call->out.bytes < QUEUE_LOW && list_empty(&call->ready))
		list_push_back(&c->ready, &call->ready);
	return 0;
}

static void on_deadline(struct loop_timer *timer)
{
	grpc_client_call_fail(container_of(timer, struct grpc_client_call, deadline),
			      DEADLINE_EXCEEDED, err_new(ERR_TIMEOUT, "context deadline exceeded"));
}

static nghttp2_nv make_header(const char *name, const char *value, bool copy_value)
{
	return (nghttp2_nv){
		.name = (uint8_t *)name,
		.namelen = strlen(name),
		.value = (uint8_t *)value,
		.valuelen = strlen(value),
		.flags = (uint8_t)(NGHTTP2_NV_FLAG_NO_COPY_NAME |
				   (copy_value ? 0 : NGHTTP2_NV_FLAG_NO_COPY_VALUE)),
	};
}

struct grpc_client_call *grpc_client_call(struct grpc_client *c, const char *path,
					  uint64_t timeout_ms,
					  const struct grpc_client_call_ops *ops, void *data)
{
	nghttp2_data_provider body = { .read_callback = grpc_client_take_body };
	struct grpc_client_call *call;
	struct list *l;
	nghttp2_nv nva[9];
	size_t n = 0;
	char timeout[12];

	if (c->state == GRPC_CLIENT_GONE)
		return NULL;
	l = list_pop_front(&c->unused);
	if (l != NULL)
		c->unused_count -= 1;
	call = l != NULL ? container_of(l, struct grpc_client_call, link)
			 : mem_alloc(sizeof(*call));
	*call = (struct grpc_client_call){
		.client = c, .ops = ops, .data = data, .grpc_status = -1
	};
	list_init(&call->ready);
	list_push_back(&c->calls, &call->link);
	loop_timer_init(&call->deadline, c->loop, on_deadline);
	nva[n++] = make_header(":method", "POST", false);
	nva[n++] = make_header(":scheme", c->tls ? "https" : "http", false);
	nva[n++] = make_header(":path", path, true);
	nva[n++] = make_header(":authority", c->authority, false);
	nva[n++] = make_header("te", "trailers", false);
	nva[n++] = make_header("content-type", "application/grpc", false);
	if (c->metadata_name == NULL || strcmp(c->metadata_name, "user-agent") != 0)
		nva[n++] = make_header("user-agent", "tripod-grpc", false);
	if (c->metadata_name != NULL)
		nva[n++] = make_header(c->metadata_name, c->metadata_value, false);
	if (timeout_ms > 0) {
		grpc_timeout_format(timeout_ms, timeout);
		nva[n++] = make_header("grpc-timeout", timeout, true);
		loop_timer_start(&call->deadline, timeout_ms);
	}
	call->stream_id = -1;
	if (!grpc_client_is_ending(c))
		call->stream_id = nghttp2_submit_request(c->session, NULL, nva, n, &body, call);
	if (call->stream_id < 0)
		grpc_client_call_fail(
			call, UNAVAILABLE,
			err_new(ERR_UNAVAILABLE, "the connection accepts no more calls"));
	grpc_client_work_soon(c);
	return call;
}

void *grpc_client_call_data(const struct grpc_client_call *call)
{
	return call->data;
}

static void resume_stream(struct grpc_client_call *call)
{
	if (call->deferred) {
		call->deferred = false;
		(void)nghttp2_session_resume_data(call->client->session, call->stream_id);
	}
	grpc_client_work_soon(call->client);
}

bool grpc_client_send(struct grpc_client_call *call, const ProtobufCMessage *message)
{
	size_t len = protobuf_c_message_get_packed_size(message);
	uint8_t *to;

	if (call->ended || call->half_closed)
		return true;
	to = http_queue_reserve(&call->out, NULL, GRPC_PREFIX_LEN + len);
	grpc_put_prefix(to, len);
	protobuf_c_message_pack(message, to + GRPC_PREFIX_LEN);
	resume_stream(call);
	if (call->out.bytes < QUEUE_HIGH)
		return true;
	call->notify_writable = true;
	return false;
}

void grpc_client_half_close(struct grpc_client_call *call)
{
	if (call->ended || call->half_closed)
		return;
	call->half_closed = true;
	resume_stream(call);
}

void grpc_client_cancel(struct grpc_client_call *call)
{
	grpc_client_call_fail(call, CANCELLED, err_new(ERR_CANCELED, "context canceled"));
}
