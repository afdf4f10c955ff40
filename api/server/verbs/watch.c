/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: WATCH (API concepts, "Efficient detection of changes", "Streaming lists").
 *
 * A watch reads from a cursor of the store while the socket has room. Events are encoded from the
 * shared bytes of their key-values. Selectors are applied to the new and the previous object: a
 * change that moves an object into or out of the selection is ADDED or DELETED.
 *
 * Events of a custom kind show objects by the schema with which the watch began. When the
 * definition changes, the watch ends and the client resumes where it stopped. Otherwise new fields
 * would be missing in events, and the client's next update would delete them. Events with objects
 * that a webhook must convert are held until it has; the cursor pauses.
 *
 * Over a WebSocket each event is a message. Its exchange ends with the upgrade, the request with
 * the socket.
 *
 *   INITIAL (without a revision, or with sendInitialEvents: existing objects as ADDED)
 *           -> BOOKMARK (initial-events-end) -> EVENTS until the timeout
 */
#include <stdio.h>

#include "api/machinery/custom/custom.h"
#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"
#include "api/machinery/storage_keys.h"
#include "api/server/auth/lasting_rights.h"
#include "api/server/auth/past_rights.h"
#include "api/server/custom_kinds.h"
#include "api/server/local.h"
#include "api/server/verbs/list_pieces.h"
#include "api/server/verbs/pod_index.h"
#include "api/server/verbs/prefix_state.h"
#include "api/server/server_impl.h"
#include "api/server/verbs/verbs.h"
#include "api/server/verbs/watch_impl.h"

#define TIMEOUT_MIN_S 1800
#define TIMEOUT_MAX_S 31536000
#define BOOKMARK_MS   60000
/* Nodes: when thousands lose their master, their watches should resume within the store's windows. */
#define BOOKMARK_NODE_MS 15000
#define BOOKMARK_LAST_MS 2000 /* The last bookmark precedes the timeout by this time. */
#define INITIAL_AT_ONCE  200

static void watch_end(struct watch *w)
{
	struct api_request *r = w->r;

	loop_timer_stop(&w->timeout.plain);
	loop_timer_stop(&w->bookmark.plain);
	backlog_cancel(&w->step);
	if (w->cursor != NULL)
		store_watch_close(w->cursor);
	if (w->definition != NULL)
		store_watch_close(w->definition);
	for (; w->initial_at < w->initial_count; w->initial_at++)
		store_kv_unref(w->initial[w->initial_at]);
	arena_deinit(&w->initial_arena);
	buf_deinit(&w->out);
	w->ended = true;
	r->stream = NULL;
	request_unref(r);
}

static bool has_client(const struct watch *w)
{
	return w->socket != NULL || w->r->x != NULL;
}

static void finish_watch(struct watch *w)
{
	if (w->socket != NULL)
		websocket_close(w->socket, 1000);
	else if (w->r->x != NULL && w->streaming)
		watch_end_response(w);
	watch_end(w);
}

/* ---- definitions ---- */

enum definition_state { DEFINITION_SAME, DEFINITION_CHANGED, DEFINITION_GONE };

/* Compares the schema that objects are shown by with the one at the beginning of the watch. */
static enum definition_state compare_definition(const struct watch *w)
{
	const struct api_request *r = w->r;
	const struct schema *schema;
	enum definition_state definition_state;
	struct custom *now;

	if (r->custom == NULL)
		return DEFINITION_SAME;
	api_find_kind(r->server, r->at.group, r->at.version, r->at.resource, &schema, &now);
	if (now == NULL)
		return DEFINITION_GONE;
	definition_state = now->look == r->custom->look ? DEFINITION_SAME : DEFINITION_CHANGED;
	custom_unref(now);
	return definition_state;
}

/* ---- sending ---- */

static struct err *test_selector(struct watch *w, const struct store_kv *kv, bool *matches)
{
	struct arena *scratch = &w->r->server->scratch;
	struct err *e =
		selector_test_stored(w->selector, w->r->schema, w->r->kind, store_kv_key(kv),
				     store_kv_value(kv), scratch, matches);

	arena_reset(scratch);
	return e;
}

static bool match_selector(struct watch *w, const struct store_kv *kv, bool if_malformed)
{
	bool matches = if_malformed;

	err_free(test_selector(w, kv, &matches));
	return matches;
}

/* Determines the type of event for this watch; false = none. */
static bool classify_event(struct watch *w, const struct store_event *ev, enum event *ret)
{
	bool before = ev->prev != NULL && match_selector(w, ev->prev, false);
	bool after = !ev->deleted && match_selector(w, ev->kv, before);

	if (!before && !after)
		return false;
	*ret = !before ? EVENT_ADDED : after ? EVENT_MODIFIED : EVENT_DELETED;
	return true;
}

static struct err *send_event(struct watch *w, enum event event, const struct store_event *ev)
{
	return watch_send_object(w, event, event == EVENT_DELETED ? ev->prev : ev->kv,
				 ev->kv->mod_revision, false, true);
}

static void send_pending(struct watch *w);
static void on_send(struct backlog_item *step);
static void on_converted(struct conversion *c, struct err *e);

static bool has_converter(const struct watch *w)
{
	return w->r->custom != NULL && w->r->custom->webhook.type != VALUE_NULL;
}

/* True: a conversion has started, and on_converted will continue. */
static bool start_conversion(struct watch *w, struct store_kv **kvs, size_t count)
{
	struct api_request *r = w->r;
	bool due = false;

	for (size_t i = 0; i < count && !due; i++)
		due = kvs[i] != NULL && conversion_is_due(r, kvs[i]);
	if (!due)
		return false;
	w->conversion = (struct conversion){ .r = r,
					     .api_version = r->custom->api_version,
					     .kvs = kvs,
					     .count = count,
					     .done = on_converted };
	w->converting = true;
	conversion_begin(&w->conversion);
	return true;
}

static bool convert_initial(struct watch *w)
{
	size_t count = min(w->initial_count - w->initial_at, (size_t)INITIAL_AT_ONCE);

	if (!has_converter(w) || w->initial_at < w->initial_readable)
		return false;
	w->initial_readable = w->initial_at + count;
	return start_conversion(w, w->initial + w->initial_at, count);
}

/* Compressed events may take long to fill the socket. True: the rest follows in a later turn. */
static bool yield_initial(struct watch *w)
{
	struct backlog_client *client = w->r->flow.client;

	if (!w->is_gzip || w->initial_at == w->initial_count || client == NULL ||
	    !backlog_should_yield(client))
		return false;
	backlog_defer(client, &w->step, on_send);
	return true;
}

static struct err *send_initial(struct watch *w)
{
	while (w->initial_at < w->initial_count) {
		struct store_kv *kv = w->initial[w->initial_at];
		bool matches = false;
		struct err *e;

		if (convert_initial(w))
			return NULL;
		e = test_selector(w, kv, &matches);
		if (matches)
			e = watch_send_object(w, EVENT_ADDED, kv, kv->mod_revision, true,
					      w->share_initial);
		store_kv_unref(kv);
		w->initial_at++;
		if (e != NULL)
			return e;
		if ((w->out.len > 16384 || w->blocked) &&
		    (!watch_send_output(w) || yield_initial(w)))
			return NULL;
	}
	if (w->initial != NULL) {
		if (w->is_gzip) /* Later output is not compressed. */
			watch_send_output(w);
		w->initial = NULL;
		arena_deinit(&w->initial_arena);
	}
	if (w->mark_initial) {
		w->mark_initial = false;
		watch_send_bookmark(w, true);
	}
	return NULL;
}

static struct err *send_events(struct watch *w, const struct store_event *events, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		enum event event;

		if (classify_event(w, &events[i], &event))
			TRY(send_event(w, event, &events[i]));
	}
	return NULL;
}

static void free_held(struct held_events *held)
{
	for (size_t i = 0; held != NULL && i < 2 * held->count; i++)
		store_kv_unref(held->kvs[i]);
	free(held);
}

/* Previous objects are needed for deletions and for selectors. */
static bool convert_events(struct watch *w, const struct store_event *events, size_t n)
{
	struct held_events *held;

	if (!has_converter(w))
		return false;
	held = NEW(struct held_events);
	held->count = n;
	for (size_t i = 0; i < n; i++) {
		const struct store_event *ev = &events[i];

		held->events[i] = *ev;
		held->kvs[2 * i] = store_kv_ref(ev->kv);
		if (ev->prev != NULL && (ev->deleted || w->selector != NULL))
			held->kvs[2 * i + 1] = store_kv_ref(ev->prev);
	}
	if (!start_conversion(w, held->kvs, 2 * n)) {
		free_held(held);
		return false;
	}
	w->held = held;
	return true;
}

static struct err *send_held(struct watch *w, struct held_events *held)
{
	for (size_t i = 0; i < held->count; i++) {
		struct store_event *ev = &held->events[i];

		ev->kv = held->kvs[2 * i];
		/* A previous object that was not converted only matters by its existence. */
		if (ev->prev != NULL)
			ev->prev = held->kvs[2 * i + 1] != NULL ? held->kvs[2 * i + 1] : ev->kv;
	}
	return send_events(w, held->events, held->count);
}

static struct err *send_new_events(struct watch *w)
{
	struct store_event events[EVENTS_PER_TURN];
	bool fragment;
	size_t n;

	while (!w->blocked && (n = store_watch_next(w->cursor, events, EVENTS_PER_TURN, &fragment,
						    &w->revision)) > 0) {
		if (events[0].kv->mod_revision <= w->opened)
			TRY(rights_check_event(w->r, &events[0]));
		w->opened = 0;
		/* Read after the events, so the definition is at least as new as they are. */
		w->ending = w->ending || compare_definition(w) == DEFINITION_CHANGED;
		if (w->ending || convert_events(w, events, n))
			return NULL;
		TRY(send_events(w, events, n));
		watch_send_output(w);
	}
	return NULL;
}

static void end_with_error(struct watch *w, struct err *e)
{
	watch_send_error(w, e);
	watch_send_output(w);
	finish_watch(w);
}

static void on_send(struct backlog_item *step);

static void on_right_restored(struct api_request *r)
{
	struct watch *w = r->stream;

	if (w != NULL)
		flow_run(r, &w->step, on_send);
}

static bool can_send(struct watch *w)
{
	return has_client(w) && !w->blocked && !w->converting &&
	       lasting_rights_may_send(w->r, on_right_restored);
}

static void send_pending(struct watch *w)
{
	struct err *e;

	if (!can_send(w))
		return;
	e = send_initial(w);
	if (w->initial_at == w->initial_count)
		flow_unseat(w->r);
	if (e == NULL && w->initial_at == w->initial_count && !w->blocked)
		e = send_new_events(w);
	if (e != NULL) {
		end_with_error(w, e);
		return;
	}
	if (watch_send_output(w) && !w->converting && w->initial_at == w->initial_count &&
	    (w->ending || compare_definition(w) != DEFINITION_SAME))
		finish_watch(w);
}

static void on_converted(struct conversion *c, struct err *e)
{
	struct watch *w = container_of(c, struct watch, conversion);
	struct held_events *held = w->held;

	w->converting = false;
	w->held = NULL;
	if (e == NULL && held != NULL && !w->ending)
		e = send_held(w, held);
	free_held(held);
	if (w->ending) {
		err_free(e);
		finish_watch(w);
	} else if (e != NULL) {
		end_with_error(w, e);
	} else {
		watch_send_output(w);
		send_pending(w);
	}
}

/* During a conversion, postpones the end of the watch to the end of the conversion. */
static bool postpone_end(struct watch *w)
{
	if (!w->converting)
		return false;
	w->ending = true;
	loop_timer_stop(&w->bookmark.plain);
	return true;
}

static void on_send(struct backlog_item *step)
{
	send_pending(container_of(step, struct watch, step));
}

static void on_writable(struct api_request *r)
{
	struct watch *w = r->stream;

	if (w == NULL)
		return;
	w->blocked = false;
	flow_run(r, &w->step, on_send);
}

static void on_gone(struct api_request *r)
{
	struct watch *w = r->stream;

	if (w != NULL && w->cursor != NULL && !postpone_end(w))
		watch_end(w);
}

static void on_revoked(struct api_request *r, struct err *e)
{
	struct watch *w = r->stream;

	if (w != NULL && !postpone_end(w))
		end_with_error(w, e);
	else
		err_free(e);
}

static void on_ready(struct store_watch *cursor)
{
	struct watch *w = store_watch_data(cursor);

	flow_run(w->r, &w->step, on_send);
}

static struct err *too_old_error(const struct watch *w, int64_t oldest)
{
	return status_new(ERR_COMPACTED, 410, "Expired", 0, "too old resource version: %lld (%lld)",
			  (long long)w->start, (long long)oldest);
}

static void on_definition(struct store_watch *cursor)
{
	struct watch *w = store_watch_data(cursor);
	struct store_event events[4];
	int64_t revision;
	bool fragment;

	while (store_watch_next(cursor, events, ARRAY_SIZE(events), &fragment, &revision) > 0)
		;
	flow_run(w->r, &w->step, on_send);
}

/* The same reason also ends the watch of the objects. */
static void on_definition_cancel(struct store_watch *cursor, const struct err *e, int64_t compacted)
{
	struct watch *w = store_watch_data(cursor);

	w->definition = NULL;
	store_watch_close(cursor);
}

static void on_cancel(struct store_watch *cursor, const struct err *e, int64_t compact_revision)
{
	struct watch *w = store_watch_data(cursor);

	w->cursor = NULL;
	store_watch_close(cursor);
	if (postpone_end(w))
		return; /* The client learns the reason when it resumes. */
	if (e->code == ERR_COMPACTED)
		watch_send_error(w, too_old_error(w, compact_revision));
	else
		watch_send_error(w, status_new(e->code, 0, NULL, 1, "%s", e->message));
	if (has_client(w))
		watch_send_output(w);
	finish_watch(w);
}

static void on_timeout(struct request_timer *t)
{
	struct watch *w = container_of(t, struct watch, timeout);

	if (!postpone_end(w))
		finish_watch(w);
}

/* Schedules the next bookmark. The last one lets a client resume at a recent revision even if
 * nothing has changed. */
static void start_bookmarks(struct watch *w)
{
	uint64_t now = loop_now_ms(w->r->loop), last = w->deadline_ms - BOOKMARK_LAST_MS;
	uint64_t wait_ms = api_local_of(w->r) != NULL ? BOOKMARK_NODE_MS : BOOKMARK_MS;

	if (w->deadline_ms > now + BOOKMARK_LAST_MS)
		loop_timer_start(&w->bookmark.plain, min(last - now, wait_ms));
}

static void on_bookmark(struct request_timer *t)
{
	struct watch *w = container_of(t, struct watch, bookmark);
	int64_t revision = store_watch_progress(w->cursor);

	if (can_send(w) && w->initial_at == w->initial_count) {
		w->revision = max(w->revision, revision);
		watch_send_bookmark(w, false);
		watch_send_output(w);
	}
	start_bookmarks(w);
}

/* ---- WebSocket ---- */

static void on_message(struct websocket *socket, struct bytes message)
{
	/* Messages from the client are ignored. */
}

static void on_socket_writable(struct websocket *socket)
{
	struct watch *w = websocket_data(socket);

	if (w->ended)
		return;
	w->blocked = false;
	flow_run(w->r, &w->step, on_send);
}

static void on_socket_close(struct websocket *socket, const struct err *e)
{
	struct watch *w = websocket_data(socket);

	w->socket = NULL;
	list_remove(&w->open);
	if (!w->ended && !postpone_end(w))
		watch_end(w);
	request_unref(w->r);
}

void watch_abort_sockets(struct api_server *s)
{
	LIST_FOR_SAFE(e, &s->watch_sockets)
		websocket_abort(container_of(e, struct watch, open)->socket);
}

/* ---- opening ---- */

/* Sends the header or upgrades to a WebSocket. False: the upgrade was refused. */
static bool open_stream(struct watch *w)
{
	static const struct websocket_ops ops = { .on_message = on_message,
						  .on_writable = on_socket_writable,
						  .on_close = on_socket_close };
	static const char *const protocols[] = { "binary.k8s.io", "base64.binary.k8s.io", NULL };
	struct api_request *r = w->r;

	w->streaming = true;
	if (!websocket_requested(r->x)) {
		watch_begin_response(w);
		return true;
	}
	w->socket = websocket_accept(r->x, websocket_choose(r->x, protocols), &ops, w);
	if (w->socket == NULL) {
		respond_error(r, err_new(ERR_BAD_REQUEST, "Upgrade request required"));
		return false;
	}
	request_ref(r);
	r->answered = true;
	list_push_back(&r->server->watch_sockets, &w->open);
	return true;
}

static uint64_t choose_timeout_ms(struct watch *w)
{
	int64_t requested = w->r->options.timeout_s;

	if (requested != 0)
		return (uint64_t)max(min(requested, TIMEOUT_MAX_S), 0) * 1000;
	return 1000 * rng_range(loop_rng(w->r->loop), TIMEOUT_MIN_S, 2 * TIMEOUT_MIN_S);
}

/* Takes references to the existing objects; the cursor continues after them. */
static void read_initial(struct watch *w, const struct store_watch_config *config)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };

	range.key = (ProtobufCBinaryData){ .len = config->key.len,
					   .data = (uint8_t *)config->key.data };
	range.range_end = (ProtobufCBinaryData){ .len = config->range_end.len,
						 .data = (uint8_t *)config->range_end.data };
	range.serializable = true;
	arena_init(&w->initial_arena, 0);
	pod_index_read(w->r, w->selector, &range, &w->initial_arena, &result);
	w->initial = result.kvs;
	w->initial_count = result.kv_count;
	w->revision = result.revision;
	w->share_initial = w->selector == NULL &&
			   list_pieces_note(w->r->server->pieces, request_prefix(w->r), 0, true);
}

static struct store_watch *watch_definition(struct watch *w)
{
	static const struct store_watch_ops ops = { .on_ready = on_definition,
						    .on_cancel = on_definition_cancel };
	const struct api_request *r = w->r;
	const char *key;

	if (r->custom == NULL)
		return NULL;
	key = arena_printf(r->a, KEYS_CRDS "%s.%s", r->at.resource, r->at.group);
	return store_watch_open(
		api_store(r->server),
		&(struct store_watch_config){
			.key = BYTES_STR(key), .loop = r->loop, .ops = &ops, .data = w });
}

static void start_watch(struct backlog_item *step)
{
	struct watch *w = container_of(step, struct watch, step);
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	struct api_request *r = w->r;
	struct store_watch_config config = {
		.prev = true, .loop = r->loop, .ops = &ops, .data = w
	};
	int64_t first = w->start == 0 ? 0 : first_known_revision(api_store(r->server));
	uint64_t timeout;

	watch_scope(r, w->selector, &config);
	if (r->x == NULL) {
		watch_end(w);
		return;
	}
	if (!open_stream(w)) {
		watch_end(w);
		return;
	}
	if (w->start < first) {
		watch_send_error(w, too_old_error(w, first));
		watch_send_output(w);
		finish_watch(w);
		return;
	}
	w->revision = w->start;
	if (r->options.has_send_initial_events ? r->options.send_initial_events : w->start == 0)
		read_initial(w, &config);
	else if (w->start == 0)
		w->revision = store_revision(api_store(r->server));
	w->opened = store_revision(api_store(r->server));
	config.start_revision = w->revision + 1;
	w->cursor = store_watch_open(api_store(r->server), &config);
	w->definition = watch_definition(w);
	r->stream = w;
	r->on_revoked = on_revoked;
	r->on_writable = w->socket == NULL ? on_writable : NULL;
	r->on_gone = w->socket == NULL ? on_gone : NULL;
	timeout = choose_timeout_ms(w);
	w->deadline_ms = loop_now_ms(r->loop) + timeout;
	loop_timer_start(&w->timeout.plain, timeout);
	if (r->options.allow_bookmarks)
		start_bookmarks(w);
	w->mark_initial = r->options.send_initial_events && r->options.allow_bookmarks;
	/* Sends the header at once: clients wait for it before they wait for events. */
	send_pending(w);
}

static void on_barrier(struct request_barrier *b, const struct err *e, int64_t revision)
{
	struct watch *w = container_of(b, struct watch, barrier);

	if (e != NULL) {
		respond_error(w->r, api_read_error(w->r, e));
		watch_end(w);
		return;
	}
	flow_run(w->r, &w->step, start_watch);
}

static struct err *parse_start_revision(struct api_request *r, int64_t *ret)
{
	const char *text = r->options.resource_version;
	const char *why = api_parse_revision(r->a, text, ret);
	struct field_errors errors = { .arena = r->a };

	if (why == NULL)
		return NULL;
	field_invalid_text(&errors, "resourceVersion", BYTES_STR(text), "%s", why);
	return status_new(ERR_INTERNAL, 500, "", 0, "%s", field_errors_text(&errors));
}

void verb_watch(struct api_request *r)
{
	struct watch *w = ARENA_NEW(r->a, struct watch);
	const struct request_options *o = &r->options;
	struct err *e;

	w->r = request_ref(r);
	request_timer_init(&w->timeout, r, on_timeout);
	request_timer_init(&w->bookmark, r, on_bookmark);
	e = selector_parse(r->a, r->schema, r->kind, o->label_selector, o->field_selector, r->at.ns,
			   &w->selector);
	if (e == NULL)
		e = parse_start_revision(r, &w->start);
	if (e != NULL) {
		respond_error(r, e);
		watch_end(w);
		return;
	}
	if (o->resource_version[0] == '\0')
		request_await_revision(r, &w->barrier, 0, on_barrier);
	else if (w->start > store_revision(api_store(r->server)))
		request_await_revision(r, &w->barrier, w->start, on_barrier);
	else
		flow_run(w->r, &w->step, start_watch);
}
