/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the Watch service: one stream carries many watches, each a cursor of the store.
 *
 * A create request opens a cursor and is answered with `created`. When the store reports that a
 * watch has events, it is appended to the stream's ready list. The first watch of the list sends
 * one batch of events, in one or several responses, and returns to the end of the list until it has
 * no more. When gRPC's queue is full this stops until on_writable, so that a slow client costs a
 * cursor, not a queue. For control answers, the client's requests are paused in the same way.
 *
 * A response never ends in the middle of a revision, unless the client allows fragments. A revision
 * larger than one batch is first collected in watch->partial.
 *
 * Progress: a request is answered when every watch of the stream has reached the store's revision
 * at the time of the request. The smallest progress of all watches is that of the stream. A watch
 * that still reads the database delays the answer.
 *
 * Failures: a compacted start revision cancels one watch. Without a leader, streams of clients that
 * request it (`hasleader: true`) end with "etcdserver: no leader", so that the client can resume
 * elsewhere from its last revision. All other streams stay open, as in etcd, and continue when
 * there is a leader again, because other clients treat this error as the final end of a watch.
 */
#include "store/etcd/etcd_convert.h"
#include "store/etcd/etcd_service.h"

#include "base/limits.h"
#include "base/map.h"
#include "base/metrics.h"

METRIC_GAUGE(watches_open, "tripod_etcd_watches", "Watches open over the etcd API");
METRIC_COUNTER(events_sent, "tripod_etcd_watch_events_total",
	       "Events sent to watches of the etcd API");

#define BATCH_EVENTS      256
#define RESPONSE_BYTES    (1024 * 1024) /* A response ends at the next revision above this size. */
#define EVENT_FRAME_BYTES 64
#define NO_WATCH          (-1) /* The watch id in answers that concern no watch, or all. */

struct stream {
	struct etcd_stream base;
	struct etcd_server *server;
	struct grpc_call *call;
	struct map watches; /* id -> struct watch */
	int64_t next_id;
	struct list ready;
	bool needs_leader; /* The client requires an error when there is no leader. */
	bool blocked;      /* gRPC's queue is full. */
	/* A WatchProgressRequest waits until every watch has reached this revision; 0 = none. */
	int64_t progress_wanted;
	struct loop_timer notify;
};

struct watch {
	struct list link; /* In stream->ready, or linked to itself. */
	struct stream *stream;
	struct store_watch *cursor;
	int64_t id;
	bool prev;
	bool fragment;
	bool cut; /* The last response was a fragment that did not complete its revision. */
	bool progress_notify;
	bool quiet; /* No events since the last notification tick. */
	bool notify_due;
	struct buf partial; /* Packed events of an incomplete revision. */
};

static void send_ready(struct stream *s);

/* ---- answers ---- */

/* Handles the result of sending: false = gRPC's queue is full. */
static void note_queue(struct stream *s, bool writable)
{
	if (!writable && !s->blocked) {
		s->blocked = true;
		grpc_pause(s->call);
	}
}

static void send_head(struct stream *s, const struct etcd_watch_head *head)
{
	struct etcd_pack *pack = &s->server->pack;

	etcd_pack_reset(pack);
	etcd_pack_watch_head(pack, etcd_header(s->server), head);
	note_queue(s, etcd_send_packed(s->call));
}

/* Sends the events of one response. `more`: its last revision continues in the next one
 * (fragment). */
static void send_events(struct watch *w, const struct store_event *events, size_t n, bool more,
			int64_t revision)
{
	struct stream *s = w->stream;
	struct etcd_pack *pack = &s->server->pack;
	struct etcd_watch_head head = { .revision = revision, .watch_id = w->id, .fragment = more };

	w->cut = more;
	etcd_pack_reset(pack);
	etcd_pack_events(pack, events, n, w->prev);
	if (w->partial.len == 0) {
		etcd_pack_watch_head(pack, etcd_header(s->server), &head);
		note_queue(s, etcd_send_packed(s->call));
	} else { /* Collected events first; the fields of the head may be anywhere. */
		struct bytes last = etcd_pack_bytes(pack);

		buf_add(&w->partial, last.data, last.len);
		etcd_pack_reset(pack);
		etcd_pack_watch_head(pack, etcd_header(s->server), &head);
		last = etcd_pack_bytes(pack);
		buf_add(&w->partial, last.data, last.len);
		note_queue(s, grpc_send_packed(s->call, buf_bytes(&w->partial)));
		buf_deinit(&w->partial);
	}
	metric_add(&events_sent, (int64_t)n);
}

static void collect_events(struct watch *w, const struct store_event *events, size_t n)
{
	struct etcd_pack *pack = &w->stream->server->pack;
	struct bytes packed;

	etcd_pack_reset(pack);
	etcd_pack_events(pack, events, n, w->prev);
	packed = etcd_pack_bytes(pack);
	buf_add(&w->partial, packed.data, packed.len);
	metric_add(&events_sent, (int64_t)n);
}

static size_t event_bytes(const struct watch *w, const struct store_event *e)
{
	size_t bytes = EVENT_FRAME_BYTES + e->kv->key_len + e->kv->value_len;

	if (w->prev && e->prev != NULL)
		bytes += EVENT_FRAME_BYTES + e->prev->key_len + e->prev->value_len;
	return bytes;
}

/* Number of events for the next response: up to RESPONSE_BYTES, then, without fragments, to the
 * end of the revision. */
static size_t response_len(const struct watch *w, const struct store_event *events, size_t n)
{
	size_t bytes = event_bytes(w, &events[0]);
	size_t len = 1;

	while (len < n) {
		bool same = events[len].kv->mod_revision == events[len - 1].kv->mod_revision;

		bytes += event_bytes(w, &events[len]);
		if (bytes > RESPONSE_BYTES && (w->fragment || !same))
			break;
		len++;
	}
	return len;
}

/* Sends a batch as responses. `open`: the store has more events of the batch's last revision. */
static void send_batch(struct watch *w, const struct store_event *events, size_t n, bool open,
		       int64_t revision)
{
	size_t at = 0;

	w->quiet = false;
	while (at < n) {
		size_t len = response_len(w, events + at, n - at);
		int64_t last = events[at + len - 1].kv->mod_revision;
		bool end = at + len == n;
		bool cut = end ? open : events[at + len].kv->mod_revision == last;

		if (cut && !w->fragment)
			collect_events(w, events + at, len);
		else
			send_events(w, events + at, len, cut,
				    end && !open ? max(revision, last) : last);
		at += len;
	}
}

/* ---- progress ---- */

static int64_t watch_progress(const struct watch *w)
{
	return min(store_watch_progress(w->cursor), store_revision(w->stream->server->store));
}

/* The progress of a watch includes only events that were sent. Without watches there is no
 * answer, as in etcd. */
static void answer_progress(struct stream *s)
{
	int64_t revision = INT64_MAX;

	MAP_FOR(void, value, &s->watches)
		revision = min(revision, watch_progress(value));
	if (revision < s->progress_wanted)
		return; /* A watch is behind; it will become ready again. */
	s->progress_wanted = 0;
	if (s->watches.count > 0)
		send_head(s,
			  &(struct etcd_watch_head){ .revision = revision, .watch_id = NO_WATCH });
}

static void mark_ready(struct watch *w)
{
	list_remove(&w->link);
	list_push_back(&w->stream->ready, &w->link);
}

static void on_notify(struct loop_timer *timer)
{
	struct stream *s = container_of(timer, struct stream, notify);

	MAP_FOR(struct watch, w, &s->watches) {
		if (w->progress_notify && w->quiet) {
			w->notify_due = true;
			mark_ready(w);
		}
		w->quiet = true;
	}
	loop_timer_start(timer, s->server->progress_notify_ms +
					rng_below(loop_rng(s->server->loop),
						  s->server->progress_notify_ms / 10 + 1));
	send_ready(s);
}

/* ---- sending events ---- */

static void pump_watch(struct watch *w)
{
	struct store_event events[BATCH_EVENTS];
	struct stream *s = w->stream;
	bool open = false;
	int64_t revision = 0;
	size_t n = store_watch_next(w->cursor, events, BATCH_EVENTS, &open, &revision);

	if (n > 0) {
		send_batch(w, events, n, open, revision);
		mark_ready(w); /* To the end of the list. */
		return;
	}
	list_remove(&w->link);
	if (w->notify_due && w->partial.len == 0) {
		w->notify_due = false;
		send_head(s, &(struct etcd_watch_head){ .revision = watch_progress(w),
							.watch_id = w->id });
	}
}

static void send_ready(struct stream *s)
{
	struct list *first;

	while (!s->blocked && (first = list_first(&s->ready)) != NULL)
		pump_watch(container_of(first, struct watch, link));
	if (!s->blocked && s->progress_wanted != 0)
		answer_progress(s);
}

static void on_writable(struct grpc_call *call)
{
	struct stream *s = call->data;

	if (s == NULL || !s->blocked)
		return;
	s->blocked = false;
	grpc_resume(call);
	send_ready(s);
}

/* ---- lifetime of a watch ---- */

static void watch_free(struct watch *w)
{
	map_remove_u64(&w->stream->watches, (uint64_t)w->id);
	list_remove(&w->link);
	if (w->cursor != NULL)
		store_watch_close(w->cursor);
	buf_deinit(&w->partial);
	free(w);
	metric_add(&watches_open, -1);
}

static void on_ready(struct store_watch *cursor)
{
	struct watch *w = store_watch_data(cursor);

	mark_ready(w);
	send_ready(w->stream);
}

static void stream_end(struct stream *s, struct err *e);

/* The store ended the cursor, not the watch: opens a new one after the last revision sent. */
static void reopen_cursor(struct watch *w)
{
	struct store_watch *ended = w->cursor;
	struct store_watch_config config = *store_watch_config(ended);

	config.start_revision = store_watch_progress(ended) + 1;
	buf_deinit(&w->partial); /* Drops an incomplete revision, which is delivered again. */
	w->cursor = store_watch_open(w->stream->server->store, &config);
	store_watch_close(ended);
	send_ready(w->stream);
}

static void on_cancel(struct store_watch *cursor, const struct err *e, int64_t compact_revision)
{
	struct watch *w = store_watch_data(cursor);
	struct stream *s = w->stream;
	struct etcd_watch_head head = { .revision = store_revision(s->server->store),
					.watch_id = w->id,
					.canceled = true,
					.compact_revision = compact_revision };

	if (e->code == ERR_UNAVAILABLE && !s->needs_leader && !w->cut) {
		if (store_is_unreliable(s->server->store))
			stream_end(s, &etcd_err_not_caught_up);
		else
			reopen_cursor(w);
		return;
	}
	if (e->code != ERR_COMPACTED) { /* No watch of this member can continue. */
		stream_end(s, etcd_error(e));
		return;
	}
	watch_free(w);
	send_head(s, &head);
	send_ready(s); /* It may have been the one that delayed an answer. */
}

static const struct store_watch_ops watch_ops = { .on_ready = on_ready, .on_cancel = on_cancel };

static void refuse_watch(struct stream *s, const char *reason)
{
	send_head(s, &(struct etcd_watch_head){ .revision = store_revision(s->server->store),
						.watch_id = NO_WATCH,
						.created = true,
						.canceled = true,
						.cancel_reason = reason });
}

/* 0 requests the next free id. Returns false if the client's own id is in use. */
static bool choose_id(struct stream *s, int64_t wanted, int64_t *ret_id)
{
	if (wanted != 0) {
		*ret_id = wanted;
		return map_get_u64(&s->watches, (uint64_t)wanted) == NULL;
	}
	while (map_get_u64(&s->watches, (uint64_t)s->next_id) != NULL)
		s->next_id++;
	*ret_id = s->next_id++;
	return true;
}

static void watch_open(struct stream *s, const Etcdserverpb__WatchCreateRequest *request,
		       const struct etcd_watch_request *range, int64_t id)
{
	/* Fixes the start of a watch "from now on": the client may resume from the revision in
	 * the answer's header. */
	int64_t now = store_revision(s->server->store);
	struct watch *w = NEW(struct watch);

	list_init(&w->link);
	w->stream = s;
	w->id = id;
	w->prev = request->prev_kv;
	w->fragment = request->fragment;
	w->progress_notify = request->progress_notify;
	w->quiet = true;
	w->cursor = store_watch_open(s->server->store,
				     &(struct store_watch_config){
					     .key = range->key,
					     .range_end = range->range_end,
					     .start_revision = request->start_revision != 0
								       ? request->start_revision
								       : now + 1,
					     .prev = request->prev_kv,
					     .no_put = range->no_put,
					     .no_delete = range->no_delete,
					     .loop = s->server->loop,
					     .ops = &watch_ops,
					     .data = w,
				     });
	map_set_u64(&s->watches, (uint64_t)id, w);
	metric_add(&watches_open, 1);
	if (w->progress_notify && !loop_timer_active(&s->notify))
		loop_timer_start(&s->notify, s->server->progress_notify_ms);
	send_head(s, &(struct etcd_watch_head){ .revision = now, .watch_id = id, .created = true });
	if (s->server->is_guarded) {
		const struct etcd_guard guard = etcd_current_guard(s->server);

		if (etcd_guard_is_erased(&guard, range->key, range->range_end,
					 request->start_revision))
			on_cancel(w->cursor, &etcd_err_compacted, guard.last_erasure);
	}
}

static void handle_create(struct stream *s, const Etcdserverpb__WatchCreateRequest *request)
{
	struct etcd_watch_request range;
	int64_t id;

	/* The store's current revision may be long outdated here. */
	if (!etcd_caught_up(s->server) || store_is_unreliable(s->server->store))
		stream_end(s, &etcd_err_not_caught_up);
	else if (s->needs_leader && !etcd_ready(s->server))
		stream_end(s, &etcd_err_no_leader);
	else if (request->start_revision < 0)
		refuse_watch(s, etcd_err_compacted.message);
	else if (!etcd_convert_watch(request, &range))
		refuse_watch(s, "mvcc: watcher range is empty");
	else if (s->watches.count >= (size_t)LIMIT_WATCHES_PER_STREAM)
		refuse_watch(s, "etcdserver: too many watches on the stream");
	else if (!choose_id(s, request->watch_id, &id))
		refuse_watch(s, "mvcc: duplicate watch ID provided on the WatchStream");
	else
		watch_open(s, request, &range, id);
}

/* An unknown id gets no answer, as in etcd, since the watch may have ended by itself. */
static void handle_cancel(struct stream *s, int64_t id)
{
	struct watch *w = map_get_u64(&s->watches, (uint64_t)id);

	if (w == NULL)
		return;
	watch_free(w);
	send_head(s, &(struct etcd_watch_head){ .revision = store_revision(s->server->store),
						.watch_id = id,
						.canceled = true });
	send_ready(s); /* It may have been the one that delayed an answer. */
}

static void handle_progress(struct stream *s)
{
	s->progress_wanted = store_revision(s->server->store);
	send_ready(s);
}

/* ---- lifetime of a stream ---- */

static void stream_free(struct stream *s)
{
	MAP_FOR(void, value, &s->watches)
		watch_free(value);
	map_deinit(&s->watches);
	loop_timer_stop(&s->notify);
	list_remove(&s->base.link);
	s->call->data = NULL;
	free(s);
}

static void stream_end(struct stream *s, struct err *e)
{
	struct grpc_call *call = s->call;

	stream_free(s);
	grpc_finish(call, e);
}

static void on_server_close(struct etcd_stream *base, struct err *e)
{
	stream_end(container_of(base, struct stream, base), e);
}

static struct stream *stream_new(struct grpc_call *call)
{
	struct stream *s = NEW(struct stream);

	s->server = etcd_of(call);
	s->call = call;
	s->needs_leader = bytes_eq_str(http_header_get(call->exchange, "hasleader"), "true");
	s->base.finish = on_server_close;
	list_init(&s->ready);
	list_push_back(&s->server->streams, &s->base.link);
	loop_timer_init(&s->notify, s->server->loop, on_notify);
	call->data = s;
	return s;
}

static void on_message(struct grpc_call *call, const ProtobufCMessage *message)
{
	const Etcdserverpb__WatchRequest *request = (const Etcdserverpb__WatchRequest *)message;
	struct stream *s = call->data;

	if (s == NULL && etcd_of(call)->refuses_streams) {
		grpc_finish(call, &etcd_err_no_leader);
		return;
	}
	if (s == NULL)
		s = stream_new(call);
	switch (request->request_union_case) {
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST:
		handle_create(s, request->create_request);
		break;
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST:
		handle_cancel(s, request->cancel_request->watch_id);
		break;
	case ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST:
		handle_progress(s);
		break;
	default: /* Unknown requests are ignored, as in etcd. */
		break;
	}
}

/* A client that sends no more requests still receives events until it disconnects. */
static void on_half_close(struct grpc_call *call)
{
}

/* The client has disconnected, or the server ended the call and data is NULL. */
static void on_done(struct grpc_call *call)
{
	if (call->data != NULL)
		stream_free(call->data);
}

static const struct grpc_method methods[] = {
	{
		.path = "/etcdserverpb.Watch/Watch",
		.request = &etcdserverpb__watch_request__descriptor,
		.response = &etcdserverpb__watch_response__descriptor,
		.client_streaming = true,
		.on_message = on_message,
		.on_half_close = on_half_close,
		.on_writable = on_writable,
		.on_done = on_done,
	},
};

const struct grpc_service etcd_watch_service = {
	.name = "etcdserverpb.Watch",
	.methods = methods,
	.method_count = ARRAY_SIZE(methods),
	.descriptor = &etcdserverpb__watch__descriptor,
	.file_descriptor_set = etcd_rpc_desc,
	.file_descriptor_set_len = ETCD_RPC_DESC_LEN,
};
