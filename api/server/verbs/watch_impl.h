/* SPDX-License-Identifier: Apache-2.0 */
/* A watch of the API, shared by watch.c and watch_output.c. */
#ifndef API_SERVER_VERBS_WATCH_IMPL_H
#define API_SERVER_VERBS_WATCH_IMPL_H

#include "api/machinery/selector.h"
#include "api/server/gzip.h"
#include "api/server/request_wait.h"
#include "api/server/server_impl.h"
#include "api/server/webhook/conversion.h"
#include "net/http/websocket.h"

#define EVENTS_PER_TURN 64

/* Events whose objects are being converted. */
struct held_events {
	struct store_event events[EVENTS_PER_TURN];
	/* For each event the new and the previous object. */
	struct store_kv *kvs[2 * EVENTS_PER_TURN];
	size_t count;
};

struct watch {
	struct api_request *r;
	struct selector *selector;
	struct store_watch *cursor;
	struct store_watch *definition; /* Watches the definition of a custom kind. */
	struct request_barrier barrier;
	struct request_timer timeout, bookmark;
	struct backlog_item step;
	uint64_t deadline_ms;      /* When the timeout fires, on the loop's clock. */
	struct store_kv **initial; /* Initial objects still to be sent. */
	size_t initial_count, initial_at;
	/* Memory of `initial`. Freed after the initial events, since it grows with the collection. */
	struct arena initial_arena;
	/* So many initial objects are in a version that the request can read. */
	size_t initial_readable;
	struct conversion conversion;
	struct held_events *held; /* NULL: initial objects are being converted. */
	/* A conversion is in flight; the watch must not be freed before its end. */
	bool converting;
	int64_t revision;         /* Everything up to this revision was sent. */
	int64_t start;            /* 0 = begin with the initial state. */
	struct websocket *socket; /* NULL: events are the response body. */
	struct list open;         /* In the server's watch_sockets. */
	int64_t opened; /* Events up to this revision are of the past; 0: the right reaches them. */
	bool ended;
	bool streaming;     /* The header was sent. */
	bool mark_initial;  /* Send a bookmark after the initial events. */
	bool share_initial; /* Other watches begin with the same objects. */
	bool table_sent;    /* The first table contains the column definitions. */
	bool blocked;       /* The socket is full; on_writable continues. */
	bool ending;        /* Send nothing more and end. */
	bool is_gzip;
	struct gzip_join gzip;
	struct buf out;
};

enum event { EVENT_ADDED, EVENT_MODIFIED, EVENT_DELETED, EVENT_BOOKMARK, EVENT_ERROR };

/* ---- watch_output.c ---- */

/* The response of a watch without WebSocket. */
void watch_begin_response(struct watch *w);
void watch_end_response(struct watch *w);
/*
 * Sends an event, or adds it to w->out; `revision` is that of the change, which a deleted object does not
 * have. initial: an object that existed at the beginning of the watch. share: other watches may need
 * the same event.
 */
struct err *watch_send_object(struct watch *w, enum event event, struct store_kv *object,
			      int64_t revision, bool initial, bool share) MUST_CHECK;
/* initial_end: marks the end of the initial events. */
void watch_send_bookmark(struct watch *w, bool initial_end);
/* Takes ownership of e. */
void watch_send_error(struct watch *w, struct err *e);
/* Sends what was added to w->out. False: the socket is full. */
bool watch_send_output(struct watch *w);

#endif
