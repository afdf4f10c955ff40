/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: API calls of an agent over its session.
 *
 *   queue -> sent (id) -> parts of the answer -> done
 *     ^        |
 *     '--------' connection lost: reads are repeated, writes fail with UNAVAILABLE
 *
 * A queued call has not been sent to any master, so it can be sent to the next one until its
 * timeout. Limits: number of calls (TOO_MANY_REQUESTS), size of an answer (TOO_LARGE).
 */
#include "agent/node/session/session_impl.h"
#include "api/client/rest.h"
#include "api/machinery/metadata.h"
#include "base/crash/owner.h"

#define TIMEOUT_MS 30000
#define STOP_MS    5000 /* Well below the 90 s after which systemd kills the agent. */

struct call {
	struct outgoing out;
	struct session *session;
	struct client_call *call;
	uint64_t work_owner;
	struct arena arena;
	const char *method, *path;
	struct buf body; /* Of the answer. */
	int status;
	int64_t retry_after_s;
	uint64_t begin_ms;
	struct err *error; /* Error to report for a call that was refused. */
	struct loop_timer deadline;
};

static struct err closed = ERR_STATIC(ERR_CLOSED, "the session is closed");

static void call_free(struct call *c)
{
	loop_timer_stop(&c->deadline);
	arena_deinit(&c->arena);
	buf_deinit(&c->body);
	err_free(c->error);
	free(c);
}

/* Removes the call from all lists before done, which may send the next call. */
static void finish_call(struct call *c, const struct client_answer *answer)
{
	struct session *s = c->session;
	struct client_call *call = c->call;
	INHERITED_WORK(c->work_owner);

	if (c->out.id != 0)
		s->sent_calls--;
	session_forget(s, &c->out);
	s->calls--;
	loop_timer_stop(&c->deadline);
	call->internal = NULL;
	if (c->method != NULL)
		rest_call_count(c->method, answer->status,
				(loop_now_ms(s->loop) - c->begin_ms) * 1000);
	call->done(call, answer);
	call_free(c);
	if (!list_empty(&s->queue))
		session_work_soon(s);
}

/* Completes the call without an answer. Borrows e. */
static void fail_call(struct call *c, const struct err *e)
{
	finish_call(c, &(struct client_answer){ .err = e, .reason = "" });
}

static void start_deadline(struct call *c)
{
	const struct session *s = c->session;
	uint64_t now_ms = loop_now_ms(s->loop);
	uint64_t wait_ms = c->call->timeout_ms != 0 ? c->call->timeout_ms : TIMEOUT_MS;

	if (s->calls_end_ms != 0)
		wait_ms = min(wait_ms, s->calls_end_ms > now_ms ? s->calls_end_ms - now_ms : 0);
	loop_timer_start(&c->deadline, wait_ms);
}

static void on_deadline(struct loop_timer *t)
{
	static struct err timeout = ERR_STATIC(ERR_TIMEOUT, "no master answered in time");
	struct call *c = container_of(t, struct call, deadline);

	session_send_cancel(c->session, c->out.id);
	fail_call(c, &timeout);
}

void session_call(struct client *client, struct client_call *call)
{
	struct session *s = (struct session *)client;
	struct call *c = NEW(struct call);

	c->session = s;
	c->call = call;
	c->work_owner = work_owner_current();
	c->begin_ms = loop_now_ms(s->loop);
	call->internal = c;
	arena_init(&c->arena, 512);
	loop_timer_init(&c->deadline, s->loop, on_deadline);
	list_init(&c->out.link);
	s->calls++;
	if (session_is(s, SESSION_CLOSING))
		c->error = err_new(ERR_CLOSED, "the session is closed");
	else if (s->calls > LIMIT_SESSION_CALLS)
		c->error = err_new(ERR_TOO_MANY_REQUESTS, "too many calls wait for a master");
	else
		c->error = rest_request(&c->arena, call, &c->method, &c->path);
	if (c->error != NULL) {
		list_push_back(&s->due, &c->out.link);
	} else {
		list_push_back(&s->queue, &c->out.link);
		if (!session_is(s, SESSION_NEW) || s->calls_end_ms != 0)
			start_deadline(c);
	}
	session_work_soon(s);
}

static void start_deadlines(struct list *outgoing)
{
	LIST_FOR(l, outgoing) {
		struct outgoing *o = container_of(l, struct outgoing, link);

		if (!o->is_watch)
			start_deadline(container_of(o, struct call, out));
	}
}

void session_call_start_deadlines(struct session *s)
{
	start_deadlines(&s->queue);
}

void session_shorten_calls(struct session *s)
{
	s->calls_end_ms = loop_now_ms(s->loop) + (session_is(s, SESSION_CONNECTED) ? STOP_MS : 1);
	start_deadlines(&s->queue);
	start_deadlines(&s->sent);
}

void session_call_run_due(struct session *s)
{
	struct list due;

	list_init(&due);
	list_splice_back(&due, &s->due);
	for (struct list *l; (l = list_pop_front(&due)) != NULL;) {
		struct call *c = container_of(l, struct call, out.link);

		fail_call(c, c->error);
	}
}

void session_call_send(struct session *s, struct outgoing *o)
{
	struct call *c = container_of(o, struct call, out);
	Tripod__V1__Request request = TRIPOD__V1__REQUEST__INIT;

	request.method = (char *)c->method;
	request.path = (char *)c->path;
	request.accept = (char *)CLIENT_PROTOBUF;
	if (c->call->content_type != NULL)
		request.content_type = (char *)c->call->content_type;
	request.body = (ProtobufCBinaryData){ .len = c->call->body.len,
					      .data = (uint8_t *)c->call->body.data };
	s->sent_calls++;
	session_send_request(s, o, &request);
}

static void complete_call(struct call *c)
{
	struct client_answer answer = { .status = c->status,
					.reason = "",
					.retry_after_s = c->retry_after_s };
	struct metadata meta;
	scoped_err struct err *e = NULL;

	if (c->status < 200 || c->status >= 300) {
		e = rest_error(&c->arena, c->status, buf_bytes(&c->body), c->call, &answer.reason,
			       &answer.retry_after_s);
		answer.err = e;
	} else {
		answer.body = buf_bytes(&c->body);
		/* Statuses and lists have no revision. */
		err_free(metadata_read(&c->arena, answer.body, &meta));
		answer.revision = meta.revision;
	}
	finish_call(c, &answer);
}

void session_call_answer(struct session *s, struct outgoing *o, const Tripod__V1__Answer *a)
{
	static struct err too_large = ERR_STATIC(ERR_TOO_LARGE, "the answer is too large");
	static struct err broken = ERR_STATIC(ERR_UNAVAILABLE, "the master aborted the answer");
	struct call *c = container_of(o, struct call, out);

	if (a->status != 0) {
		c->status = (int)a->status;
		c->retry_after_s = a->retry_after_s;
	}
	if (c->body.len + a->body.len > LIMIT_SESSION_CALL_BYTES) {
		session_send_cancel(s, o->id);
		fail_call(c, &too_large);
		return;
	}
	buf_add(&c->body, a->body.data, a->body.len);
	if (!a->end)
		return;
	if (a->broken[0] != '\0' || c->status == 0)
		fail_call(c, &broken);
	else
		complete_call(c);
}

void session_call_lost(struct session *s, struct outgoing *o)
{
	static struct err unavailable = ERR_STATIC(
		ERR_UNAVAILABLE,
		"connection to the master lost before its answer; the outcome is unknown");
	struct call *c = container_of(o, struct call, out);

	s->sent_calls--;
	if (session_is(s, SESSION_CLOSING) || strcmp(c->method, "GET") != 0) {
		fail_call(c, session_is(s, SESSION_CLOSING) ? &closed : &unavailable);
		return;
	}
	buf_reset(&c->body);
	c->status = 0;
	list_push_back(&s->queue, &o->link);
}

void session_call_close_all(struct session *s)
{
	struct list *const lists[] = { &s->due, &s->queue, &s->sent };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		for (struct list *l; (l = list_first(lists[i])) != NULL;) {
			struct outgoing *o = container_of(l, struct outgoing, link);

			ASSERT(!o->is_watch);
			fail_call(container_of(o, struct call, out), &closed);
		}
	}
}
