/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a gRPC call, server side: messages in, messages and a status out.
 *
 *   on_message* -> on_half_close -+-> finished (grpc_finish, error, deadline) -> on_done
 *  (the answer may come any time)-+
 *
 * A call is allocated in the arena of its exchange. A unary request in one DATA frame, the usual
 * case, is unpacked without a copy; the response is packed directly into the output queue. A
 * response without messages is "trailers-only": one HEADERS frame.
 *
 * Failure modes all become a status with grpc-go's wording, since clients match on it: message too
 * large, compressed, not protobuf, deadline. A deadline that is exceeded while output is blocked
 * resets the stream instead, since queued output cannot be withdrawn. The handler is notified of a
 * deadline at once.
 */
#include "base/cause/cause.h"
#include "base/limits.h"
#include "net/grpc/grpc_server.h"
#include "net/http/http_exchange.h"
#include "net/http/http_metrics.h"
#include "net/http/http_work.h"

static struct grpc_server_call *private_of(struct grpc_call *call)
{
	return container_of(call, struct grpc_server_call, pub);
}

struct grpc_server *grpc_call_server(const struct grpc_call *call)
{
	return container_of(call, const struct grpc_server_call, pub)->server;
}

/* The status as headers or trailers: grpc-status, and the error's message and cause, if any. */
static size_t put_status(struct grpc_server_call *c, int status, const struct err *e,
			 struct http_header *to)
{
	struct arena *arena = c->pub.arena;
	const char *text = arena_printf(arena, "%d", status);
	size_t n = 0;

	to[n++] = (struct http_header){ BYTES_STR("grpc-status"), BYTES_STR(text) };
	if (e != NULL && e->message[0] != '\0')
		to[n++] = (struct http_header){ BYTES_STR("grpc-message"),
						grpc_message_encode(arena, e->message) };
	if (e != NULL && e->cause != NULL)
		to[n++] = (struct http_header){ BYTES_STR(GRPC_CAUSE_TRAILER),
						BYTES_STR(e->cause->name) };
	return n;
}

/* Once for each call. */
static void mark_finished(struct grpc_server_call *c, int status)
{
	c->finished = true;
	if (c->entry != NULL)
		grpc_metrics_end(c->entry->metrics, status, http_exchange_us(c->pub.exchange));
}

static void send_status(struct grpc_server_call *c, const struct err *e)
{
	int status = e == NULL ? 0 : err_code_grpc(e->code);
	struct http_header h[5];
	size_t n = 0;

	if (c->finished)
		return;
	mark_finished(c, status);
	loop_timer_stop(&c->deadline);
	if (c->begun) {
		if (status == 0)
			http_end(c->pub.exchange,
				 &(struct http_header){ BYTES_STR("grpc-status"), BYTES_STR("0") },
				 1);
		else
			http_end(c->pub.exchange, h, put_status(c, status, e, h));
		return;
	}
	h[n++] = (struct http_header){ BYTES_STR("content-type"), c->content_type };
	n += put_status(c, status, e, h + n);
	if (status == err_code_grpc(ERR_UNIMPLEMENTED))
		h[n++] = (struct http_header){ BYTES_STR("grpc-accept-encoding"),
					       BYTES_STR("identity") };
	http_respond(c->pub.exchange, 200, h, n, true);
}

static void finish_with_error(struct grpc_server_call *c, struct err *e)
{
	send_status(c, e);
	err_free(e);
}

void grpc_finish(struct grpc_call *call, struct err *e)
{
	finish_with_error(private_of(call), e);
}

/* Unpacks and delivers a request message. Unary: in the call's arena; client-streaming: in a
 * temporary one. */
static void deliver_message(struct grpc_server_call *c, struct bytes packed)
{
	const struct grpc_method *m = c->entry->method;
	ProtobufCMessage *message;
	struct arena own;
	struct err *e;
	HTTP_WORK(c->pub.exchange, &packed);

	/* Sessions of agents and watches of etcd carry the work of all their users. */
	work.is_essential = m->client_streaming;
	if (!m->client_streaming) {
		if (c->got_message)
			return; /* Further messages are ignored, as in grpc-go. */
		c->got_message = true;
		e = http_check_work(&work)
			    ?: grpc_unpack(c->pub.arena, m->request, true, packed, &message);
		if (e != NULL)
			finish_with_error(c, e);
		else
			m->on_message(&c->pub, message);
		return;
	}
	arena_init(&own, 2048);
	e = grpc_unpack(&own, m->request, c->entry->recursive, packed, &message);
	if (e != NULL)
		finish_with_error(c, e);
	else
		m->on_message(&c->pub, message);
	arena_deinit(&own);
}

/* A call may be silent between the messages of a stream, but not in one or before its only one. */
static void note_incomplete_message(struct grpc_server_call *c)
{
	bool first = !c->entry->method->client_streaming && !c->got_message;

	http_expect_input(c->pub.exchange, first || !grpc_deframer_is_between(&c->in),
			  c->in.partial.cap);
}

static void deframe_body(struct grpc_server_call *c, struct bytes in)
{
	struct bytes message;
	enum grpc_frame f;

	while (!c->finished && !c->paused) {
		f = grpc_deframe(&c->in, c->message_bytes_max, &in, &message);
		switch (f) {
		case GRPC_FRAME_MORE:
			note_incomplete_message(c);
			return;
		case GRPC_FRAME_MESSAGE:
			http_expect_input(c->pub.exchange, false, 0);
			deliver_message(c, message);
			break;
		case GRPC_FRAME_TOO_LARGE:
			finish_with_error(
				c, err_new(ERR_TOO_MANY_REQUESTS,
					   "grpc: received message larger than max (%zu vs. %zu)",
					   message.len, c->message_bytes_max));
			return;
		case GRPC_FRAME_COMPRESSED:
			finish_with_error(c, err_new(ERR_INTERNAL, "grpc: compressed flag set with "
								   "identity or empty encoding"));
			return;
		}
	}
	if (!c->finished)
		buf_add(&c->rest, in.data, in.len);
}

static void on_body(struct http_exchange *x, struct bytes part)
{
	struct grpc_server_call *c = x->data;

	if (c->paused)
		buf_add(&c->rest, part.data, part.len);
	else
		deframe_body(c, part);
}

static void handle_half_close(struct grpc_server_call *c)
{
	const struct grpc_method *m = c->entry->method;

	if (c->finished || c->end_reported)
		return;
	c->end_reported = true;
	if (!grpc_deframer_is_between(&c->in)) {
		finish_with_error(c, err_new(ERR_INTERNAL, "unexpected EOF"));
		return;
	}
	if (!m->client_streaming) {
		if (!c->got_message)
			finish_with_error(
				c, err_new(ERR_INTERNAL,
					   "cardinality violation: received no request message "
					   "from non-client-streaming RPC"));
		return;
	}
	if (m->on_half_close != NULL)
		m->on_half_close(&c->pub);
	else
		send_status(c, NULL);
}

static void on_end(struct http_exchange *x)
{
	struct grpc_server_call *c = x->data;

	c->half_closed = true;
	if (!c->paused && c->rest.len == 0)
		handle_half_close(c);
}

static void on_writable(struct http_exchange *x)
{
	struct grpc_server_call *c = x->data;

	if (!c->finished && c->entry->method->on_writable != NULL)
		c->entry->method->on_writable(&c->pub);
}

static void call_on_done(struct grpc_server_call *c)
{
	if (c->done_called || c->entry == NULL)
		return;
	c->done_called = true;
	if (c->entry->method->on_done != NULL)
		c->entry->method->on_done(&c->pub);
}

static void on_done(struct http_exchange *x, const struct err *e)
{
	struct grpc_server_call *c = x->data;

	if (!c->finished)
		mark_finished(c, err_code_grpc(ERR_CANCELED));
	loop_timer_stop(&c->deadline);
	loop_later_cancel(x->loop, &c->later);
	call_on_done(c);
	grpc_deframer_deinit(&c->in);
	buf_deinit(&c->rest);
}

const struct http_ops grpc_call_ops = {
	.on_body = on_body,
	.on_end = on_end,
	.on_writable = on_writable,
	.on_done = on_done,
};

void grpc_call_on_deadline(struct loop_timer *timer)
{
	struct grpc_server_call *c = container_of(timer, struct grpc_server_call, deadline);

	if (http_queued(c->pub.exchange) == 0) {
		finish_with_error(c, err_new(ERR_TIMEOUT, "context deadline exceeded"));
	} else {
		if (!c->finished)
			mark_finished(c, err_code_grpc(ERR_TIMEOUT));
		http_abort(c->pub.exchange);
	}
	call_on_done(c);
}

void grpc_pause(struct grpc_call *call)
{
	private_of(call)->paused = true;
	http_pause(call->exchange);
}

static void on_resumed(struct loop_later *later)
{
	struct grpc_server_call *c = container_of(later, struct grpc_server_call, later);
	struct buf rest = c->rest;

	if (c->paused || c->finished)
		return;
	c->rest = (struct buf){ 0 };
	deframe_body(c, buf_bytes(&rest));
	buf_deinit(&rest);
	if (c->paused || c->finished)
		return;
	if (c->half_closed)
		handle_half_close(c);
	else
		http_resume(c->pub.exchange);
}

void grpc_resume(struct grpc_call *call)
{
	struct grpc_server_call *c = private_of(call);

	if (!c->paused)
		return;
	c->paused = false;
	loop_later(call->loop, &c->later, on_resumed);
}

/* Sends the response header before the first message. False: the call has ended, and output is
 * dropped. */
static bool begin_response(struct grpc_server_call *c)
{
	const struct http_header h = { BYTES_STR("content-type"), c->content_type };

	if (c->finished)
		return false;
	if (!c->begun) {
		c->begun = true;
		http_respond(c->pub.exchange, 200, &h, 1, false);
	}
	return true;
}

static void pack_message(struct grpc_server_call *c, const ProtobufCMessage *message, bool last)
{
	size_t len = protobuf_c_message_get_packed_size(message);
	uint8_t *to = http_reserve(c->pub.exchange, GRPC_PREFIX_LEN + len, last);

	grpc_put_prefix(to, len);
	protobuf_c_message_pack(message, to + GRPC_PREFIX_LEN);
}

bool grpc_send(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct grpc_server_call *c = private_of(call);

	if (!begin_response(c))
		return true;
	pack_message(c, message, false);
	return http_has_room(call->exchange);
}

bool grpc_send_packed(struct grpc_call *call, struct bytes packed)
{
	struct grpc_server_call *c = private_of(call);
	uint8_t prefix[GRPC_PREFIX_LEN];

	if (!begin_response(c))
		return true;
	grpc_put_prefix(prefix, packed.len);
	http_write(call->exchange, BYTES(prefix, sizeof(prefix)));
	return http_write(call->exchange, packed);
}

bool grpc_send_blob(struct grpc_call *call, struct blob *blob, size_t offset, size_t len)
{
	struct grpc_server_call *c = private_of(call);
	uint8_t prefix[GRPC_PREFIX_LEN];

	if (!begin_response(c))
		return true;
	grpc_put_prefix(prefix, len);
	http_write(call->exchange, BYTES(prefix, sizeof(prefix)));
	return http_write_blob(call->exchange, blob, offset, len);
}

void grpc_reply(struct grpc_call *call, const ProtobufCMessage *message)
{
	struct grpc_server_call *c = private_of(call);

	if (!begin_response(c))
		return;
	pack_message(c, message, true);
	send_status(c, NULL);
}
