/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: watches of an agent over its session.
 *
 *   queue -> sent (id): RESET, PUT ..., SYNCED, then changes
 *         -> lost -> queue, from the last revision
 *
 * A watch begins with the current objects (WatchList, KEP-3157) and resumes after the last revision
 * that it saw, so that a change of the master requires no new list. It starts again if it was
 * interrupted before the list was complete, or if that revision is too old (410). Refused
 * requests are retried with exponential back-off. Limit: the size of one event; flow control stops
 * the stream while the agent is busy.
 */
#define LOG_COMPONENT "session"
#include "base/backoff.h"
#include "base/log.h"
#include "agent/node/session/session_impl.h"
#include "api/client/crashed_objects.h"
#include "api/machinery/tripod/hosts/ingress_outline.h"
#include "api/client/rest.h"
#include "api/machinery/metadata.h"

#define RETRY_FIRST_MS 100
#define RETRY_MAX_MS   10000
#define RELIST_MS      300000 /* Gives objects that were set aside their next attempt. */

struct watch {
	struct outgoing out;
	struct session *session;
	struct client_watch *watch;
	struct list link; /* In the list of the session's watches. */
	struct buf in;    /* Bytes of an incomplete frame. */
	struct arena arena;
	int64_t revision; /* All events up to this revision were delivered. */
	bool synced;      /* The list was complete once, so the watch can resume at `revision`. */
	bool lists;       /* This request begins with a list: RESET comes first. */
	int status;
	struct loop_timer retry, relist;
	unsigned failures;
	unsigned depth; /* Number of on_event calls in progress. */
	bool dead;      /* Canceled inside on_event. */
};

static void watch_free(struct watch *w)
{
	loop_timer_stop(&w->relist);
	loop_timer_stop(&w->retry);
	buf_deinit(&w->in);
	arena_deinit(&w->arena);
	free(w);
}

/* Returns false if the owner canceled the watch in its callback. */
static bool deliver_event(struct watch *w, const struct client_event *event)
{
	w->depth++;
	w->watch->on_event(w->watch, event);
	w->depth--;
	return !w->dead;
}

static void queue_request(struct watch *w)
{
	list_remove(&w->out.link);
	list_push_back(&w->session->queue, &w->out.link);
	session_work_soon(w->session);
}

static void on_retry(struct loop_timer *t)
{
	queue_request(container_of(t, struct watch, retry));
}

static void retry_later(struct watch *w)
{
	uint64_t wait_ms = backoff_after(++w->failures, RETRY_FIRST_MS, RETRY_MAX_MS);

	loop_timer_start(&w->retry, backoff_jitter(wait_ms, rng_u64(loop_rng(w->session->loop))));
}

/* Ends the request; later answers to it are ignored. */
static void end_request(struct watch *w)
{
	session_forget(w->session, &w->out);
	buf_reset(&w->in);
	w->status = 0;
	if (!w->synced)
		w->revision = 0;
}

static void reset_revision(struct watch *w)
{
	w->synced = false;
	w->revision = 0;
}

static void handle_expiry(struct watch *w)
{
	log_info("the revision of a watch is too old, listing again",
		 LOG_STR("node", w->session->node), LOG_STR("resource", w->watch->target.resource));
	reset_revision(w);
}

static void handle_refusal(struct watch *w, int status, struct bytes body)
{
	int64_t seconds = 0;
	const char *reason;
	scoped_err struct err *e = rest_error(&w->arena, status, body, NULL, &reason, &seconds);

	if (e->code == ERR_COMPACTED)
		handle_expiry(w);
	else if (w->failures == 0)
		log_warn("a watch was refused", LOG_STR("node", w->session->node),
			 LOG_STR("resource", w->watch->target.resource), LOG_ERR(e));
	end_request(w);
	arena_reset(&w->arena);
	retry_later(w);
}

/* ---- Objects that crash the agent ---- */

#define ACTOR_OUTLINE "the agent's reader of hosts and paths"

/* The owners of these watches do what is safe with an object that they cannot decode. */
static bool may_set_aside(const struct object_work *object)
{
	static const char *const resources[] = { "services", "endpointslices", "ingresses",
						 "networkpolicies" };

	for (size_t i = 0; i < ARRAY_SIZE(resources); i++)
		if (strcmp(object->resource, resources[i]) == 0)
			return true;
	return false;
}

static void on_relist(struct loop_timer *t)
{
	struct watch *w = container_of(t, struct watch, relist);

	if (w->status != 200) {
		loop_timer_start(t, RETRY_MAX_MS);
		return;
	}
	session_send_cancel(w->session, w->out.id);
	reset_revision(w);
	end_request(w);
	queue_request(w);
}

/* This is other work, so that an outline that also crashes the agent is left out in turn. */
static bool deliver_outline(struct watch *w, const struct object_work *object,
			    struct client_event *event)
{
	WORK(work, ACTOR_OUTLINE, object_work_describe, object, NULL);
	scoped_buf outline = { 0 };

	if (!work_is_set_aside(&work))
		ingress_outline_write(object->stored, &outline);
	event->object = BYTES(arena_dup(&w->arena, outline.data, outline.len), outline.len);
	return deliver_event(w, event);
}

/* An object that is set aside arrives without its content, an Ingress as its outline. Neither can be kept. */
static bool deliver_as_work(struct watch *w, struct client_event *event)
{
	const struct client_target *kind = &w->watch->target;
	const struct object_work object = { kind->group, kind->resource, event->ns, event->name,
					    event->type == CLIENT_PUT ? event->object
								      : BYTES("", 0) };
	WORK(work, ACTOR_NODE_WATCH, object_work_describe, &object, NULL);

	work.is_essential = !may_set_aside(&object);
	if (!work.is_essential)
		crashed_objects_observe(&object, true, loop_wall_ms(w->session->loop));
	if (work_is_set_aside(&work)) {
		event->object.len = 0;
		if (!loop_timer_active(&w->relist))
			loop_timer_start(&w->relist, RELIST_MS);
		if (event->type == CLIENT_PUT && strcmp(object.resource, "ingresses") == 0)
			return deliver_outline(w, &object, event);
	}
	return deliver_event(w, event);
}

/* ---- Frames ---- */

static bool deliver_object(struct watch *w, enum client_event_type type, struct blob *blob,
			   struct bytes object, const struct metadata *meta)
{
	struct client_event event = {
		.type = type,
		.ns = arena_text(&w->arena, meta->ns),
		.name = arena_text(&w->arena, meta->name),
		.object = object,
		.owner = blob,
		.revision = meta->revision,
	};
	bool alive = deliver_as_work(w, &event);

	if (alive)
		w->revision = max(w->revision, meta->revision);
	return alive;
}

static bool process_bookmark(struct watch *w, const struct metadata *meta)
{
	bool first = w->lists && meta->initial_events_end;

	w->revision = max(w->revision, meta->revision);
	if (!w->synced && !first)
		return true;
	w->synced = true;
	return deliver_event(
		w, &(struct client_event){ .type = first ? CLIENT_SYNCED : CLIENT_PROGRESS,
					   .ns = "",
					   .name = "",
					   .revision = w->revision });
}

/* Processes one event. *ret_alive: the watch was not canceled. */
static struct err *process_frame(struct watch *w, struct bytes frame, bool *ret_alive)
{
	struct rest_event event;
	struct metadata meta;
	struct blob *blob;

	*ret_alive = true;
	TRY(rest_event_read(frame, &event));
	if (event.type == REST_ERROR) {
		int64_t seconds;
		const char *reason;

		return rest_error(&w->arena, 0, event.object, NULL, &reason, &seconds);
	}
	TRY(metadata_read(&w->arena, event.object, &meta));
	if (event.type == REST_BOOKMARK) {
		*ret_alive = process_bookmark(w, &meta);
		return NULL;
	}
	blob = blob_new(event.object.data, event.object.len);
	*ret_alive = deliver_object(w, event.type == REST_DELETED ? CLIENT_DELETE : CLIENT_PUT,
				    blob, blob_bytes(blob), &meta);
	blob_unref(blob);
	return NULL;
}

/* A master that has lost its leader ends all watches at once: one warning stands for them. */
static void log_interruption(struct watch *w, const struct err *e)
{
	struct session *s = w->session;
	uint64_t now = loop_now_ms(s->loop);

	if (e->code == ERR_UNAVAILABLE && now < s->interruptions_quiet_ms)
		return;
	s->interruptions_quiet_ms = now + 1000;
	log_warn("a watch was interrupted", LOG_STR("node", s->node),
		 LOG_STR("resource", w->watch->target.resource), LOG_ERR(e));
}

/* Handles an ERROR event or an invalid frame. */
static void handle_error(struct watch *w, struct err *e)
{
	if (e->code == ERR_CORRUPT || e->code == ERR_TOO_LARGE)
		reset_revision(w);
	if (e->code == ERR_COMPACTED)
		handle_expiry(w);
	else
		log_interruption(w, e);
	err_free(e);
	session_send_cancel(w->session, w->out.id);
	end_request(w);
	arena_reset(&w->arena);
	retry_later(w);
}

/* Processes all complete frames. Returns false if the request or the watch has ended. */
static bool process_bytes(struct watch *w, struct bytes part)
{
	struct bytes rest;
	bool alive = true;

	buf_add(&w->in, part.data, part.len);
	rest = buf_bytes(&w->in);
	for (;;) {
		struct bytes frame;
		size_t taken;
		bool whole;
		struct err *e =
			rest_frame(rest, (size_t)LIMIT_SESSION_FRAME_BYTES, &frame, &taken, &whole);

		if (e == NULL && !whole)
			break;
		if (e == NULL)
			e = process_frame(w, frame, &alive);
		if (!alive) {
			watch_free(w);
			return false;
		}
		if (e != NULL) {
			handle_error(w, e);
			return false;
		}
		w->failures = 0;
		arena_reset(&w->arena);
		rest = BYTES(rest.data + taken, rest.len - taken);
	}
	buf_consume(&w->in, w->in.len - rest.len);
	if (w->in.len == 0 && w->in.cap > 65536)
		buf_deinit(&w->in); /* Frees the buffer of a large list. */
	return true;
}

/* ---- Called by the session ---- */

void session_watch_send(struct session *s, struct outgoing *o)
{
	struct watch *w = container_of(o, struct watch, out);
	Tripod__V1__Request request = TRIPOD__V1__REQUEST__INIT;

	w->lists = !w->synced;
	request.method = (char *)"GET";
	request.path = (char *)rest_watch_path(&w->arena, w->watch, w->synced ? w->revision : 0);
	request.accept = (char *)REST_WATCH_ACCEPT;
	session_send_request(s, o, &request);
	arena_reset(&w->arena);
}

void session_watch_answer(struct session *s, struct outgoing *o, const Tripod__V1__Answer *a)
{
	struct watch *w = container_of(o, struct watch, out);
	struct bytes part = BYTES(a->body.data, a->body.len);

	if (w->status == 0 && a->status != 0) {
		w->status = (int)a->status;
		if (w->status == 200 && w->lists &&
		    !deliver_event(w, &(struct client_event){
					      .type = CLIENT_RESET, .ns = "", .name = "" })) {
			watch_free(w);
			return;
		}
	}
	if (w->status != 0 && w->status != 200) { /* The body is a Status. */
		if (w->in.len + part.len <= LIMIT_SESSION_FRAME_BYTES)
			buf_add(&w->in, part.data, part.len);
		if (a->end)
			handle_refusal(w, w->status, buf_bytes(&w->in));
		return;
	}
	if (part.len > 0 && !process_bytes(w, part))
		return;
	if (!a->end)
		return;
	/* The server ended the watch after its maximum duration, or aborted it. */
	end_request(w);
	if (a->broken[0] != '\0')
		retry_later(w);
	else
		queue_request(w);
}

void session_watch_lost(struct session *s, struct outgoing *o)
{
	struct watch *w = container_of(o, struct watch, out);

	end_request(w);
	queue_request(w);
}

bool session_watch_has_pods(const struct session *s)
{
	LIST_FOR(l, &s->watches) {
		const struct watch *w = container_of(l, struct watch, link);

		if (strcmp(w->watch->target.resource, "pods") == 0 &&
		    bytes_has_prefix(BYTES_STR(w->watch->field_selector ?: ""),
				     BYTES_STR("spec.nodeName=")))
			return w->status == 200 && w->synced;
	}
	return true;
}

/* ---- Client interface ---- */

static void send_watch(struct client *client, struct client_watch *watch)
{
	struct session *s = container_of(client, struct session, sender);
	struct watch *w = NEW(struct watch);

	w->session = s;
	w->watch = watch;
	w->out.is_watch = true;
	watch->internal = w;
	arena_init(&w->arena, 512);
	loop_timer_init(&w->relist, s->loop, on_relist);
	loop_timer_init(&w->retry, s->loop, on_retry);
	list_push_back(&s->watches, &w->link);
	list_init(&w->out.link);
	queue_request(w);
}

static void cancel_watch(struct client *client, struct client_watch *watch)
{
	struct session *s = container_of(client, struct session, sender);
	struct watch *w = watch->internal;

	watch->internal = NULL;
	session_send_cancel(s, w->out.id);
	session_forget(s, &w->out);
	list_remove(&w->link);
	loop_timer_stop(&w->retry);
	w->dead = true;
	if (w->depth == 0)
		watch_free(w);
}

void session_watches_init(struct session *s)
{
	static const struct client_ops ops = { .watch = send_watch, .unwatch = cancel_watch };

	s->sender.ops = &ops;
	list_init(&s->watches);
	watch_shares_init(&s->shares, &s->sender, s->loop);
}

/* The number of other watches does not depend on the objects of users. */
static bool has_namespace(const struct client_watch *watch)
{
	return watch->target.ns != NULL && watch->target.ns[0] != '\0';
}

void session_watch(struct client *client, struct client_watch *watch)
{
	struct session *s = (struct session *)client;

	if (has_namespace(watch))
		watch_shares_start(&s->shares, watch);
	else
		send_watch(&s->sender, watch);
}

void session_unwatch(struct client *client, struct client_watch *watch)
{
	struct session *s = (struct session *)client;

	if (has_namespace(watch))
		watch_shares_stop(watch);
	else
		cancel_watch(&s->sender, watch);
}

void session_keep(struct client *client, void *owner)
{
	blob_ref(owner);
}

void session_release(struct client *client, void *owner)
{
	blob_unref(owner);
}
