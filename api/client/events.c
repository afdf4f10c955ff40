/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: sends Events. events_correlate.c decides immediately whether an Event is created or counted;
 * then it waits in a queue until a sender is free. There is one sender by default, or several for
 * components with many Events.
 *
 *   emit -> queue -> create -------> done
 *                 '> patch -404---> create (the Event had expired)
 *
 * Changes of one Event are sent in order, never by two senders at once. A call without a response
 * is repeated a few times, then the Event is dropped: failing Events must never block a component
 * or increase its memory.
 */
#define LOG_COMPONENT "events"
#include "api/client/events.h"

#include "api/client/events_correlate.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/cause/causes.h"
#include "base/cause/cause.h"
#include "base/flow_pool.h"
#include "base/limits.h"
#include "base/log.h"

#define TRIES_MAX 12    /* maxTriesPerEvent of client-go, */
#define RETRY_MS  10000 /* and its delay between them. */

/* One allocation, since thousands may wait. */
struct waiting {
	struct list link;
	struct flow_share *share; /* While it is in the queue. */
	const char *ns, *name;
	struct bytes create, patch; /* patch is empty for a new Event. */
};

struct sender {
	struct events *events;
	struct waiting *sending; /* NULL if the sender is free. */
	struct client_call call;
	struct clock_timer retry;
	int tries;
	bool creating; /* The current or next call is a create. */
	bool in_flight;
};

struct events {
	struct client *client;
	struct clock *clock;
	const char *component, *host;
	struct correlate correlate;
	struct arena scratch;
	struct list queue;
	struct flow_pool queued; /* Shared by namespaces. */
	uint64_t dropped, sequence;
	struct sender *senders;
	unsigned sender_count;
	void (*on_room)(void *data);
	void *room_data;
	bool closed;
};

static void events_free(struct events *e)
{
	LIST_FOR_SAFE(link, &e->queue)
		free(container_of(link, struct waiting, link));
	for (unsigned i = 0; i < e->sender_count; i++)
		free(e->senders[i].sending);
	free(e->senders);
	flow_pool_clear(&e->queued);
	correlate_deinit(&e->correlate);
	arena_deinit(&e->scratch);
	free(e);
}

/* ---- sending ---- */

static void on_done(struct client_call *call, const struct client_answer *answer);

static void send_current(struct sender *s)
{
	struct waiting *w = s->sending;

	s->in_flight = true;
	s->call = (struct client_call){
		.verb = s->creating ? "create" : "patch",
		.target = { .group = "",
			    .version = "v1",
			    .resource = "events",
			    .ns = w->ns,
			    .name = w->name,
			    .subresource = "" },
		.content_type = s->creating ? CLIENT_PROTOBUF : CLIENT_STRATEGIC_PATCH,
		.body = s->creating ? w->create : w->patch,
		.done = on_done,
	};
	client_call(s->events->client, &s->call);
}

/* NULL if all senders are busy, or one of them sends the same Event. */
static struct sender *free_sender(struct events *e, const struct waiting *next)
{
	struct sender *found = NULL;

	for (unsigned i = 0; i < e->sender_count; i++) {
		const struct waiting *w = e->senders[i].sending;

		if (w == NULL)
			found = &e->senders[i];
		else if (strcmp(w->name, next->name) == 0 && strcmp(w->ns, next->ns) == 0)
			return NULL;
	}
	return found;
}

static void send_next(struct events *e)
{
	while (!list_empty(&e->queue)) {
		struct waiting *next = container_of(e->queue.next, struct waiting, link);
		struct sender *s = free_sender(e, next);

		if (s == NULL)
			return;
		list_remove(&next->link);
		flow_share_give_back(next->share, 1);
		if (e->queued.used + 1 == LIMIT_EVENTS_PENDING - EVENTS_RESERVE &&
		    e->on_room != NULL)
			e->on_room(e->room_data);
		s->sending = next;
		s->tries = 0;
		s->creating = next->patch.len == 0;
		send_current(s);
	}
}

static void on_retry(struct clock_timer *timer)
{
	send_current(container_of(timer, struct sender, retry));
}

static bool any_in_flight(const struct events *e)
{
	for (unsigned i = 0; i < e->sender_count; i++)
		if (e->senders[i].in_flight)
			return true;
	return false;
}

static void on_done(struct client_call *call, const struct client_answer *answer)
{
	struct sender *s = container_of(call, struct sender, call);
	struct events *e = s->events;
	enum err_code code = answer->err == NULL ? ERR_OK : answer->err->code;

	s->in_flight = false;
	if (e->closed) {
		if (!any_in_flight(e))
			events_free(e);
		return;
	}
	if (code == ERR_NOT_FOUND && !s->creating) {
		s->creating = true;
		send_current(s);
		return;
	}
	/* Retries only if there was no response; an error response is final. */
	if (answer->status == 0 && code != ERR_OK && code != ERR_CLOSED && ++s->tries < TRIES_MAX) {
		clock_timer_start(&s->retry, RETRY_MS);
		return;
	}
	if (code != ERR_OK && code != ERR_ALREADY_EXISTS)
		log_debug("cannot send an event", LOG_STR("component", e->component),
			  LOG_ERR(answer->err));
	free(s->sending);
	s->sending = NULL;
	send_next(e);
}

/* ---- recording ---- */

static void set_text(struct arena *a, struct value *object, const char *key, const char *text)
{
	if (text != NULL && text[0] != '\0')
		value_set_str(a, object, key, arena_strdup(a, text));
}

static struct value reference_value(struct arena *a, const struct event_about *about)
{
	struct value v = value_object();

	set_text(a, &v, "kind", about->kind);
	set_text(a, &v, "namespace", about->ns);
	set_text(a, &v, "name", about->name);
	set_text(a, &v, "uid", about->uid);
	set_text(a, &v, "apiVersion", about->api_version);
	if (about->revision != 0)
		value_set_str(a, &v, "resourceVersion",
			      arena_printf(a, "%lld", (long long)about->revision));
	set_text(a, &v, "fieldPath", about->field_path);
	return v;
}

/* The fields that both forms of Events have. */
static struct value event_value(struct arena *a, const struct event_about *about, const char *type,
				const char *reason, const char *message, const char *name,
				const char *ns)
{
	struct value v = value_object(), *meta = value_need_object(a, &v, "metadata");

	set_text(a, meta, "name", name);
	set_text(a, meta, "namespace", ns);
	value_set(a, &v, "involvedObject", reference_value(a, about));
	set_text(a, &v, "reason", reason);
	set_text(a, &v, "message", message);
	set_text(a, &v, "type", type);
	return v;
}

static const char *namespace_of(const struct event_about *about)
{
	return about->ns == NULL || about->ns[0] == '\0' ? "default" : about->ns;
}

/* Copies everything into one allocation. */
static struct waiting *new_waiting(const char *ns, const char *name, struct bytes create,
				   struct bytes patch)
{
	size_t ns_size = strlen(ns) + 1, name_size = strlen(name) + 1;
	struct waiting *w = mem_zalloc(sizeof(*w) + ns_size + name_size + create.len + patch.len);
	char *at = (char *)(w + 1);

	w->ns = memcpy(at, ns, ns_size);
	w->name = memcpy(at + ns_size, name, name_size);
	at += ns_size + name_size;
	w->create = BYTES(memcpy(at, create.data, create.len), create.len);
	if (patch.len > 0)
		w->patch = BYTES(memcpy(at + create.len, patch.data, patch.len), patch.len);
	return w;
}

/* patch is NULL for a new Event. */
static void enqueue_event(struct events *e, const char *ns, const char *name, struct value *v,
			  const struct value *patch)
{
	struct buf create = { 0 }, change = { 0 };
	struct waiting *w;

	codec_storage_write(schema_type("", "v1", "Event"), NULL, v, &create);
	if (patch != NULL)
		json_write(&change, patch);
	w = new_waiting(ns, name, buf_bytes(&create), buf_bytes(&change));
	buf_deinit(&create);
	buf_deinit(&change);
	list_push_back(&e->queue, &w->link);
	w->share = flow_pool_take(&e->queued, (struct flow_client){ ns, 0 }, 1);
	send_next(e);
}

/* A caller with on_room waits while the queue is full, and must lose no Event before that. */
static bool has_room(const struct events *e, const char *ns)
{
	if (e->on_room != NULL)
		return e->queued.used < LIMIT_EVENTS_PENDING;
	return flow_pool_has_room(&e->queued, (struct flow_client){ ns, 0 }, LIMIT_EVENTS_PENDING);
}

/*
 * "<object>.<nanoseconds in hex>". The clock has milliseconds, the rest is a sequence number.
 * Returns NULL if the queue is full and the Event must be dropped.
 */
static const char *make_name(struct events *e, const struct event_about *about, int64_t wall_ms)
{
	uint64_t stamp = (uint64_t)wall_ms * 1000000 + e->sequence++ % 1000000;

	if (!has_room(e, namespace_of(about))) {
		if (e->dropped++ % 1000 == 0)
			log_warn("event queue is full, dropping events",
				 LOG_STR("component", e->component));
		return NULL;
	}
	arena_reset(&e->scratch);
	return arena_printf(&e->scratch, "%s.%llx", about->name, (unsigned long long)stamp);
}

static void annotate_cause(struct arena *a, struct value *event, struct value name)
{
	struct value *meta = value_need_object(a, event, "metadata");

	value_set(a, value_need_object(a, meta, "annotations"), CAUSE_ANNOTATION, name);
}

void events_emit(struct events *e, const struct event_about *about, const char *type,
		 const char *reason, const char *message)
{
	events_emit_because(e, about, type, reason, message, NULL);
}

void events_emit_because(struct events *e, const struct event_about *about, const char *type,
			 const char *reason, const char *message, const struct cause *cause)
{
	int64_t wall_ms = clock_wall_ms(e->clock);
	const char *name = make_name(e, about, wall_ms);
	struct value v, source = value_object(), patch = value_object();
	struct arena *a = &e->scratch;
	struct event_about counted = *about;
	struct correlated is;

	if (name == NULL)
		return;
	/* Each cause is limited and combined by itself, so that a lasting one hides no new one. */
	if (cause != NULL)
		counted.field_path =
			arena_printf(a, "%s\n%s", about->field_path ?: "", cause->name);
	/* Nor may a container's routine Events suppress the warning that outdates a cause. */
	else if (strcmp(type, EVENT_WARNING) == 0 && (about->field_path ?: "")[0] != '\0')
		counted.field_path = arena_printf(a, "%s\n\n%s", about->field_path, reason);
	correlate_step(&e->correlate, a, &counted, type, reason, message, wall_ms, name, &is);
	if (is.skip)
		return;
	v = event_value(a, about, type, reason, is.message, is.name, namespace_of(about));
	set_text(a, &source, "component", e->component);
	set_text(a, &source, "host", e->host);
	value_set(a, &v, "source", source);
	value_set_str(a, &v, "firstTimestamp", arena_time_text(a, is.first_ms));
	value_set_str(a, &v, "lastTimestamp", arena_time_text(a, wall_ms));
	value_set(a, &v, "count", value_int(is.count));
	/* client-go omits these in combined Events. */
	if (!is.combined) {
		set_text(a, &v, "reportingComponent", e->component);
		set_text(a, &v, "reportingInstance", e->host);
	}
	value_set(a, &patch, "count", value_int(is.count));
	value_set_str(a, &patch, "lastTimestamp", arena_time_text(a, wall_ms));
	value_set_str(a, &patch, "message", is.message);
	if (cause != NULL)
		annotate_cause(a, &v, value_text(BYTES_STR(cause->name)));
	enqueue_event(e, namespace_of(about), is.name, &v, is.patch ? &patch : NULL);
}

void events_emit_action(struct events *e, const struct event_about *about,
			const struct event_about *related, const char *type, const char *reason,
			const char *action, const char *message)
{
	int64_t wall_ms = clock_wall_ms(e->clock);
	const char *name = make_name(e, about, wall_ms);
	struct value v, patch = value_object(), *series;
	struct arena *a = &e->scratch;
	struct correlated is;

	if (name == NULL)
		return;
	correlate_series_step(&e->correlate, a, about, type, reason, action, wall_ms, name, &is);
	if (is.skip)
		return;
	v = event_value(a, about, type, reason, message, is.name, namespace_of(about));
	value_set_str(a, &v, "eventTime", arena_micro_time_text(a, is.first_ms));
	set_text(a, &v, "action", action);
	if (related != NULL)
		value_set(a, &v, "related", reference_value(a, related));
	set_text(a, &v, "reportingComponent", e->component);
	value_set_str(a, &v, "reportingInstance", arena_printf(a, "%s-%s", e->component, e->host));
	if (is.patch) {
		series = value_need_object(a, &patch, "series");
		value_set(a, series, "count", value_int(is.count));
		value_set_str(a, series, "lastObservedTime", arena_micro_time_text(a, wall_ms));
		value_set(a, &v, "series", *series);
	}
	enqueue_event(e, namespace_of(about), is.name, &v, is.patch ? &patch : NULL);
}

bool events_full(const struct events *e)
{
	return e->queued.used >= LIMIT_EVENTS_PENDING - EVENTS_RESERVE;
}

static void make_senders(struct events *e, unsigned count)
{
	e->senders = mem_zalloc(count * sizeof(*e->senders));
	e->sender_count = count;
	for (unsigned i = 0; i < count; i++) {
		e->senders[i].events = e;
		clock_timer_init(&e->senders[i].retry, e->clock, on_retry);
	}
}

struct events *events_open(struct client *client, struct clock *clock, const char *component,
			   const char *host)
{
	struct events *e = NEW(struct events);

	*e = (struct events){
		.client = client, .clock = clock, .component = component, .host = host
	};
	/* Prevents two masters, or a restarted one, from using the same names. */
	e->sequence = clock_random(clock) % 1000000;
	correlate_init(&e->correlate);
	list_init(&e->queue);
	make_senders(e, 1);
	return e;
}

void events_set_parallel(struct events *e, void (*on_room)(void *data), void *data)
{
	ASSERT(e->sender_count == 1 && e->senders[0].sending == NULL);
	free(e->senders);
	make_senders(e, EVENTS_SENDERS);
	e->on_room = on_room;
	e->room_data = data;
}

void events_close(struct events *e)
{
	if (e == NULL)
		return;
	for (unsigned i = 0; i < e->sender_count; i++)
		clock_timer_stop(&e->senders[i].retry);
	e->closed = true;
	if (!any_in_flight(e))
		events_free(e);
}
