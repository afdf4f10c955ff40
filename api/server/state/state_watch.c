/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: tripod.v1.State/Watch: sends changes after a revision while the stream has room.
 *
 *   [the existing objects, in slices] -> bookmark -> changes
 *
 * The first bookmark shows the revision from which on no change is missed; more follow
 * while there are no changes. A change that moves an object into or out of the selection is ADDED
 * or DELETED. If the revision was compacted, the call ends with OUT_OF_RANGE and the client must
 * list again.
 *
 * Objects of a custom resource are shown by the schema with which the watch began. So it ends with UNAVAILABLE when
 * the definition has changed. While a webhook converts events, the cursor pauses.
 */
#include "api/machinery/custom/custom.h"
#include "api/machinery/selector.h"
#include "api/server/auth/lasting_rights.h"
#include "api/server/auth/past_rights.h"
#include "api/server/flow.h"
#include "api/server/request_wait.h"
#include "api/server/request_work.h"
#include "api/server/server_impl.h"
#include "api/server/state/state_call.h"
#include "api/server/verbs/event_cache.h"
#include "api/server/verbs/list_slice.h"
#include "api/server/verbs/pod_index.h"

#define EVENTS_PER_TURN 64
#define BOOKMARK_MS     60000

/* Events that wait for a conversion. */
struct held_batch {
	struct store_event events[EVENTS_PER_TURN];
	struct store_kv *kvs[2 * EVENTS_PER_TURN]; /* References: kv and prev of each event. */
	size_t count;
};

/* The objects with which a watch begins. */
struct initial_objects {
	struct state_stream *stream;
	struct arena arena;
	struct store_kv **kvs; /* References from `at` on. */
	size_t count, at;
	struct request_timer next_slice;
};

struct state_stream {
	struct state_call *c;
	struct selector *selector; /* NULL: all objects. */
	struct store_watch *cursor;
	struct request_timer bookmark;
	int64_t start, revision;
	struct initial_objects *initial; /* NULL: the watch sends changes. */
	struct held_batch *held;         /* NULL: none. */
	int64_t opened; /* Events up to this revision are of the past; 0: the right reaches them. */
	bool blocked;   /* The stream is full; on_writable continues. */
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
	event.initial_events_end = w->initial != NULL;
	note_sent(w, grpc_send(w->c->call, &event.base));
	arena_reset(scratch_of(w));
}

static bool match_selector(struct state_stream *w, const struct store_kv *kv, bool if_malformed)
{
	bool matches = if_malformed;

	err_free(selector_test_stored(w->selector, w->c->r.schema, w->c->r.kind, store_kv_key(kv),
				      store_kv_value(kv), scratch_of(w), &matches));
	arena_reset(scratch_of(w));
	return matches;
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
	bool before = ev->prev != NULL && match_selector(w, ev->prev, false);
	bool after = !ev->deleted && match_selector(w, ev->kv, before);
	Tripod__V1__WatchEvent__Type type = !before ? TRIPOD__V1__WATCH_EVENT__TYPE__ADDED
					    : after ? TRIPOD__V1__WATCH_EVENT__TYPE__MODIFIED
						    : TRIPOD__V1__WATCH_EVENT__TYPE__DELETED;
	struct store_kv *object = after ? ev->kv : ev->prev;
	/* The form of an event has no mask, and existing objects would displace the changes. */
	bool is_shared = w->c->mask == NULL && w->initial == NULL;
	struct event_form form;
	struct blob *known;
	struct bytes packed;

	if (!before && !after)
		return NULL;
	form = event_form(&w->c->r, EVENT_STATE, (unsigned)w->c->query.encoding << 4 | type, false);
	known = is_shared ? event_cache_find(cache, &form, object, ev->kv->mod_revision) : NULL;
	if (known != NULL) {
		note_sent(w, grpc_send_blob(w->c->call, known, 0, known->len));
		return NULL;
	}
	TRY(pack_event(w, type, object, ev->kv->mod_revision, &packed));
	if (is_shared)
		event_cache_add(cache, &form, object, ev->kv->mod_revision, false, packed);
	note_sent(w, grpc_send_packed(w->c->call, packed));
	arena_reset(scratch_of(w));
	return NULL;
}

static struct err *send_events(struct state_stream *w, const struct store_event *events,
			       size_t count)
{
	for (size_t i = 0; i < count; i++)
		TRY(send_event(w, &events[i]));
	return NULL;
}

static void end_watch(struct state_stream *w, struct err *e)
{
	w->blocked = true;
	state_call_fail(w->c, e);
}

/* allow_deleted: the last events of a deleted definition are the deletions of its objects. */
static struct err *check_definition(const struct state_stream *w, bool allow_deleted)
{
	const struct api_request *r = &w->c->r;
	const struct schema *schema;
	struct custom *now;
	bool same;

	if (r->custom == NULL)
		return NULL;
	api_find_kind(r->server, r->at.group, r->at.version, r->at.resource, &schema, &now);
	same = now == NULL ? allow_deleted : now->look == r->custom->look;
	custom_unref(now);
	return same ? NULL
		    : err_new(ERR_UNAVAILABLE, "the definition of %s.%s has changed: watch again",
			      r->at.resource, r->at.group);
}

static void drop_held(struct state_stream *w)
{
	for (size_t i = 0; w->held != NULL && i < 2 * w->held->count; i++)
		store_kv_unref(w->held->kvs[i]);
	free(w->held);
	w->held = NULL;
}

static void send_pending(struct state_stream *w);

static void on_converted(struct state_call *c)
{
	struct state_stream *w = c->own;
	struct held_batch *held = w->held;
	struct err *e;

	for (size_t i = 0; i < held->count; i++) {
		held->events[i].kv = held->kvs[2 * i];
		held->events[i].prev = held->kvs[2 * i + 1];
	}
	e = send_events(w, held->events, held->count);
	drop_held(w);
	if (e != NULL)
		end_watch(w, e);
	else
		send_pending(w);
}

/* True: on_converted sends them. */
static bool convert_events(struct state_stream *w, const struct store_event *events, size_t count)
{
	if (!state_call_has_converter(w->c))
		return false;
	w->held = NEW(struct held_batch);
	w->held->count = count;
	for (size_t i = 0; i < count; i++) {
		w->held->events[i] = events[i];
		w->held->kvs[2 * i] = store_kv_ref(events[i].kv);
		w->held->kvs[2 * i + 1] =
			events[i].prev == NULL ? NULL : store_kv_ref(events[i].prev);
	}
	if (state_call_convert(w->c, w->held->kvs, 2 * count, on_converted))
		return true;
	drop_held(w);
	return false;
}

static void on_right_restored(struct api_request *r)
{
	struct state_call *c = container_of(r, struct state_call, r);

	if (c->call != NULL)
		send_pending(c->own);
}

static bool can_send(const struct state_stream *w)
{
	return !w->blocked && w->held == NULL && w->cursor != NULL &&
	       lasting_rights_may_send(&w->c->r, on_right_restored);
}

static void send_batch(struct state_stream *w, const struct store_event *events, size_t count)
{
	/* After the events are read, so that the definition is at least as new as they are. */
	struct err *e = check_definition(w, true);

	if (e == NULL && w->initial == NULL && events[0].kv->mod_revision <= w->opened) {
		e = rights_check_event(&w->c->r, &events[0]);
		w->opened = 0;
	}
	if (e == NULL && !convert_events(w, events, count))
		e = send_events(w, events, count);
	if (e != NULL)
		end_watch(w, e);
}

/* ---- existing objects ---- */

static void on_next_slice(struct request_timer *timer)
{
	send_pending(container_of(timer, struct initial_objects, next_slice)->stream);
}

static struct err *read_initial(struct state_stream *w, const struct store_watch_config *scope)
{
	struct api_request *r = &w->c->r;
	struct initial_objects *initial = ARENA_NEW(r->a, struct initial_objects);
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };

	initial->stream = w;
	request_timer_init(&initial->next_slice, r, on_next_slice);
	w->initial = initial;
	range.key = (ProtobufCBinaryData){ scope->key.len, (uint8_t *)scope->key.data };
	range.range_end =
		(ProtobufCBinaryData){ scope->range_end.len, (uint8_t *)scope->range_end.data };
	range.serializable = true;
	pod_index_read(r, w->selector, &range, &initial->arena, &result);
	if (result.err != NULL)
		return api_read_error(r, result.err);
	initial->kvs = result.kvs;
	initial->count = result.kv_count;
	w->revision = result.revision;
	return request_count_bytes(r, initial->arena.used) ? NULL : flow_bytes_error();
}

static void drop_initial(struct state_stream *w)
{
	struct initial_objects *initial = w->initial;

	if (initial == NULL)
		return;
	loop_timer_stop(&initial->next_slice.plain);
	while (initial->at < initial->count)
		store_kv_unref(initial->kvs[initial->at++]);
	arena_deinit(&initial->arena);
	w->initial = NULL;
	(void)flow_hold_bytes(&w->c->r, 0);
}

/* Sends one slice, or after the last one the bookmark. */
static void send_initial(struct state_stream *w)
{
	struct initial_objects *initial = w->initial;
	struct store_event events[EVENTS_PER_TURN];
	size_t left = LIST_SLICE_BYTES, count = 0;

	if (initial->at == initial->count) {
		send_bookmark(w);
		drop_initial(w);
		return;
	}
	while (count < EVENTS_PER_TURN && left > 0 && initial->at < initial->count) {
		struct store_kv *kv = initial->kvs[initial->at++];

		list_slice_charge(&left, kv, 1);
		events[count++] = (struct store_event){ .kv = kv };
	}
	send_batch(w, events, count);
	for (size_t i = 0; i < count; i++)
		store_kv_unref(events[i].kv);
	/* What the client does not read counts against its next requests. */
	(void)request_count_bytes(&w->c->r, initial->arena.used);
	loop_timer_start(&initial->next_slice.plain, 0);
}

/* ---- the stream ---- */

static void send_pending(struct state_stream *w)
{
	REQUEST_WORK(&w->c->r);

	if (can_send(w) && w->initial != NULL)
		send_initial(w);
	while (can_send(w) && w->initial == NULL) {
		struct store_event events[EVENTS_PER_TURN];
		bool fragment;
		size_t count = store_watch_next(w->cursor, events, EVENTS_PER_TURN, &fragment,
						&w->revision);

		if (count == 0)
			return;
		send_batch(w, events, count);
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
		state_call_fail(w->c, err_copy(e));
}

static void on_bookmark(struct request_timer *t)
{
	struct state_stream *w = container_of(t, struct state_stream, bookmark);
	struct err *e;

	loop_timer_start(&t->plain, BOOKMARK_MS);
	if (!can_send(w) || w->initial != NULL)
		return;
	e = check_definition(w, false);
	if (e != NULL) {
		end_watch(w, e);
		return;
	}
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

	loop_timer_stop(&w->bookmark.plain);
	drop_held(w);
	drop_initial(w);
	if (w->cursor != NULL)
		store_watch_close(w->cursor);
	w->cursor = NULL;
}

static void open_cursor(struct state_call *c)
{
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	const Tripod__V1__WatchRequest *q = (const Tripod__V1__WatchRequest *)c->query.message;
	struct state_stream *w = c->own;
	struct store_watch_config config = {
		.prev = true, .loop = c->r.loop, .ops = &ops, .data = w
	};

	watch_scope(&c->r, w->selector, &config);
	w->revision = w->start != 0 ? w->start : store_revision(api_store(c->r.server));
	if (q->send_initial_events) {
		struct err *e = read_initial(w, &config);

		if (e != NULL) {
			end_watch(w, e);
			return;
		}
	}
	w->start = w->revision;
	w->opened = store_revision(api_store(c->r.server));
	config.start_revision = w->revision + 1;
	w->cursor = store_watch_open(api_store(c->r.server), &config);
	loop_timer_start(&w->bookmark.plain, BOOKMARK_MS);
	if (w->initial == NULL)
		send_bookmark(w);
	send_pending(w);
}

static void start_watch(struct state_call *c)
{
	const Tripod__V1__WatchRequest *q = (const Tripod__V1__WatchRequest *)c->query.message;
	struct api_request *r = &c->r;
	struct state_stream *w = ARENA_NEW(r->a, struct state_stream);
	struct err *e;

	w->c = c;
	request_timer_init(&w->bookmark, r, on_bookmark);
	c->own = w;
	c->cleanup = cleanup_watch;
	e = selector_parse(r->a, r->schema, r->kind, q->label_selector, q->field_selector, r->at.ns,
			   &w->selector);
	if (e == NULL)
		e = api_list_revision(r->a, q->resource_version, &w->start);
	if (e != NULL)
		state_call_fail(c, e);
	else
		state_call_wait(c, q->resource_version, open_cursor);
}

void state_watch(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Tripod__V1__WatchRequest *q = (const Tripod__V1__WatchRequest *)message;

	state_call_begin(call,
			 &(struct state_query){ "watch", message, q->name, q->resource_version,
						q->encoding, start_watch, q->label_selector,
						q->field_selector, NULL, q->read_mask });
}
