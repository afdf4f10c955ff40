/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Wiring: tripod.v1.State/Watch: sends changes after a revision while the stream has room.
 *
 * A bookmark comes first and shows the revision from which on no change is missed; more follow
 * while there are no changes. A change that moves an object into or out of the selection is ADDED
 * or DELETED. If the revision was compacted, the call ends with OUT_OF_RANGE and the client must
 * list again.
 */
#include "api/machinery/selector.h"
#include "api/server/server_impl.h"
#include "api/server/session/state_call.h"
#include "api/server/verbs/event_cache.h"

#define EVENTS_PER_TURN 64
#define BOOKMARK_MS     60000

struct state_stream {
	struct state_call *c;
	struct selector *selector; /* NULL: all objects. */
	struct store_watch *cursor;
	struct loop_timer bookmark;
	int64_t start, revision;
	bool blocked; /* The stream is full; on_writable continues. */
};

static struct arena *scratch_of(const struct state_stream *w)
{
	return &w->c->r.server->scratch;
}

static void note_sent(struct state_stream *w, bool more)
{
	w->blocked = w->blocked || !more;
}

static void send_bookmark(struct state_stream *w)
{
	Tripod__V1__WatchEvent event = TRIPOD__V1__WATCH_EVENT__INIT;
	Tripod__V1__Object object = TRIPOD__V1__OBJECT__INIT;
	char api_version[API_VERSION_MAX];

	object.api_version = (char *)type_api_version(w->c->r.type, api_version);
	object.kind = (char *)type_name(w->c->r.type);
	object.resource_version = arena_printf(scratch_of(w), "%lld", (long long)w->revision);
	event.type = TRIPOD__V1__WATCH_EVENT__TYPE__BOOKMARK;
	event.object = &object;
	note_sent(w, grpc_send(w->c->call, &event.base));
	arena_reset(scratch_of(w));
}

static bool match_selector(struct state_stream *w, const struct store_kv *kv)
{
	bool yes = w->selector == NULL ||
		   selector_match_stored(w->selector, w->c->r.schema, w->c->r.kind,
					 store_kv_value(kv), scratch_of(w));

	arena_reset(scratch_of(w));
	return yes;
}

/* Packs an event that shows the object with this revision. In the scratch arena. */
static struct err *pack_event(struct state_stream *w, Tripod__V1__WatchEvent__Type type,
			      const struct store_kv *kv, int64_t revision, struct bytes *ret)
{
	Tripod__V1__WatchEvent event = TRIPOD__V1__WATCH_EVENT__INIT;
	Tripod__V1__Object object;
	uint8_t *data;

	TRY(state_object(w->c, scratch_of(w), kv, &object));
	object.resource_version = arena_printf(scratch_of(w), "%lld", (long long)revision);
	event.type = type;
	event.object = &object;
	data = arena_alloc(scratch_of(w), protobuf_c_message_get_packed_size(&event.base));
	*ret = BYTES(data, protobuf_c_message_pack(&event.base, data));
	return NULL;
}

/* A deletion shows the last state of the object with the revision of the deletion. */
static struct err *send_event(struct state_stream *w, const struct store_event *ev)
{
	struct event_cache *cache = w->c->r.server->events;
	bool before = ev->prev != NULL && match_selector(w, ev->prev);
	bool after = !ev->deleted && match_selector(w, ev->kv);
	Tripod__V1__WatchEvent__Type type = !before ? TRIPOD__V1__WATCH_EVENT__TYPE__ADDED
					    : after ? TRIPOD__V1__WATCH_EVENT__TYPE__MODIFIED
						    : TRIPOD__V1__WATCH_EVENT__TYPE__DELETED;
	struct store_kv *object = after ? ev->kv : ev->prev;
	struct event_form form;
	struct blob *known;
	struct bytes packed;

	if (!before && !after)
		return NULL;
	form = event_form(&w->c->r, EVENT_STATE, type, false);
	known = event_cache_find(cache, &form, object, ev->kv->mod_revision);
	if (known != NULL) {
		note_sent(w, grpc_send_blob(w->c->call, known, 0, known->len));
		return NULL;
	}
	TRY(pack_event(w, type, object, ev->kv->mod_revision, &packed));
	event_cache_add(cache, &form, object, ev->kv->mod_revision, false, packed);
	note_sent(w, grpc_send_packed(w->c->call, packed));
	arena_reset(scratch_of(w));
	return NULL;
}

static void send_pending(struct state_stream *w)
{
	struct store_event events[EVENTS_PER_TURN];
	bool fragment;
	size_t n;

	while (!w->blocked && (n = store_watch_next(w->cursor, events, EVENTS_PER_TURN, &fragment,
						    &w->revision)) > 0) {
		for (size_t i = 0; i < n; i++) {
			struct err *e = send_event(w, &events[i]);

			if (e != NULL) {
				state_call_fail(w->c, e); /* Calls cleanup. */
				w->blocked = true;
				return;
			}
		}
	}
}

static void on_ready(struct store_watch *cursor)
{
	struct state_stream *w = store_watch_data(cursor);

	if (w->c->call != NULL)
		send_pending(w);
}

static void on_cancel(struct store_watch *cursor, const struct err *e, int64_t compact_revision)
{
	struct state_stream *w = store_watch_data(cursor);

	w->cursor = NULL;
	store_watch_close(cursor);
	if (e->code == ERR_COMPACTED)
		state_call_fail(w->c,
				err_new(ERR_COMPACTED, "too old resource version: %lld (%lld)",
					(long long)w->start, (long long)compact_revision));
	else
		state_call_fail(w->c, err_new(e->code, "%s", e->message));
}

static void on_bookmark(struct loop_timer *t)
{
	struct state_stream *w = container_of(t, struct state_stream, bookmark);

	loop_timer_start(t, BOOKMARK_MS);
	if (w->blocked || w->cursor == NULL)
		return;
	w->revision = max(w->revision, store_watch_progress(w->cursor));
	send_bookmark(w);
}

void state_watch_writable(struct grpc_call *call)
{
	struct state_call *c = call->data;
	struct state_stream *w = c == NULL ? NULL : c->own;

	if (w == NULL || w->cursor == NULL)
		return;
	w->blocked = false;
	send_pending(w);
}

static void cleanup_watch(struct state_call *c)
{
	struct state_stream *w = c->own;

	loop_timer_stop(&w->bookmark);
	if (w->cursor != NULL)
		store_watch_close(w->cursor);
	w->cursor = NULL;
}

static void start_watch(struct state_call *c)
{
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	struct state_stream *w = c->own;
	struct store_watch_config config = {
		.prev = true, .loop = c->r.loop, .ops = &ops, .data = w
	};

	watch_scope(&c->r, w->selector, &config);
	w->revision = w->start != 0 ? w->start : store_revision(api_store(c->r.server));
	w->start = w->revision;
	config.start_revision = w->revision + 1;
	w->cursor = store_watch_open(api_store(c->r.server), &config);
	loop_timer_start(&w->bookmark, BOOKMARK_MS);
	send_bookmark(w);
	send_pending(w);
}

void state_watch(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Tripod__V1__WatchRequest *q = (const Tripod__V1__WatchRequest *)message;
	struct state_call *c = state_call_begin(call, "watch", q->name);
	struct api_request *r;
	struct state_stream *w;
	struct err *e;

	if (c == NULL)
		return;
	r = &c->r;
	w = ARENA_NEW(r->a, struct state_stream);
	w->c = c;
	loop_timer_init(&w->bookmark, r->loop, on_bookmark);
	c->own = w;
	c->cleanup = cleanup_watch;
	e = selector_parse(r->a, r->schema, r->kind, q->label_selector, q->field_selector, r->at.ns,
			   &w->selector);
	if (e == NULL)
		e = api_list_revision(r->a, q->resource_version, &w->start);
	if (e != NULL)
		state_call_fail(c, e);
	else
		state_call_wait(c, q->resource_version, start_watch);
}
