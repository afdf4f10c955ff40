/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records Events like client-go's recorder: repeated Events increase a count, similar ones are
 * combined, and excessive ones are dropped.
 *
 * Events are sent in order from a bounded queue, best effort. When it is full, Events are dropped
 * and counted; a caller can avoid that with events_full. One thread.
 */
#ifndef API_CLIENT_EVENTS_H
#define API_CLIENT_EVENTS_H

#include "api/client/client.h"
#include "api/client/clock.h"

/* The involved object of an Event. NULL or "" if not set. */
struct event_about {
	const char *api_version, *kind, *ns, *name, *uid;
	int64_t revision; /* 0 if not set. */
	const char *field_path;
};
#define EVENT_NORMAL  "Normal"
#define EVENT_WARNING "Warning"

struct events;
/*
 * component becomes source.component and reportingComponent ("deployment-controller"), host becomes
 * source.host ("" for none). All arguments are borrowed until events_close.
 */
struct events *events_open(struct client *client, struct clock *clock, const char *component,
			   const char *host);
/*
 * Drops the queue. Memory is freed when the call in flight has ended, so the client must outlive
 * it. e may be NULL.
 */
void events_close(struct events *e);
/*
 * Sends up to this many Events at once, for components with many Events that must not be dropped.
 * on_room is called when events_full becomes false; it must not record Events itself.
 */
#define EVENTS_SENDERS 64
void events_set_parallel(struct events *e, void (*on_room)(void *data), void *data);
/* Whether the caller should start no more work. The queue still takes EVENTS_RESERVE Events, for
 * the work in progress. */
#define EVENTS_RESERVE 1000
bool events_full(const struct events *e);
/* All strings are copied. */
void events_emit(struct events *e, const struct event_about *about, const char *type,
		 const char *reason, const char *message);
/* The same with the cause of a failure, for cause_of_event. It may be NULL. */
void events_emit_because(struct events *e, const struct event_about *about, const char *type,
			 const char *reason, const char *message, const struct cause *cause);
/*
 * Records an Event of the newer form, as the scheduler does: with the action ("Binding") and a
 * related object (or NULL).
 */
void events_emit_action(struct events *e, const struct event_about *about,
			const struct event_about *related, const char *type, const char *reason,
			const char *action, const char *message);

#endif
