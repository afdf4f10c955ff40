/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: implements a component's watches with cursors of the store.
 *
 *   begin -> START: may the user? -> RESET, then what memory holds, in slices -> SYNCED -> FOLLOW
 *     ^        | refused, no such kind     .----------------------------------------^  |
 *     '- WAIT <'                           '- the cursor broke off: reopened behind --<'
 *            ^------------------------------------ the last revision; compacted: START
 *
 * The list and the cursor meet at one revision of the store, so nothing is missed between them. An
 * event refers to the store's key-value. Selectors are evaluated for the new and the previous
 * object, as in the API's watch. At most SLICE objects are delivered in one loop iteration.
 *
 * While another master leads, events wait for a moment (control_client_set_lag). A new pod changes
 * three times in a short time, and its cache then reads it once.
 *
 * Failure modes: a member without a leader ends its cursors (UNAVAILABLE). The watch resumes after
 * the last delivered revision, with exponential back-off up to PAUSE_MS_MAX, or when it is woken. An
 * authorization failure is retried in the same way.
 */
#define LOG_COMPONENT "control"
#include "api/machinery/tripod/object_work.h"
#include "base/backoff.h"
#include "base/log.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/selector.h"
#include "api/server/verbs/verbs.h"
#include "master/control/control_client.h"

#define SLICE        512
#define BATCH        64
#define PAUSE_MS_MIN 50
#define PAUSE_MS_MAX 5000

struct watch_run {
	struct control_client *owner;
	struct client_watch *watch; /* NULL: unwatched; freed when no callback uses it. */
	struct arena arena;         /* Prefix, selector. */
	struct arena scratch;       /* Of one object. */
	const struct schema *schema;
	const struct schema_kind *kind;
	struct custom *custom; /* The custom resource definition's kind, if it is one. */
	struct selector *selector;
	const char *prefix, *end;
	const char *group, *resource; /* Copies, since a callback may end the watch. */
	struct store_watch *cursor;
	struct store_kv **list; /* Position in the list that is being delivered. */
	size_t list_count, list_at;
	bool listing; /* RESET was delivered, SYNCED not yet. */
	bool known; /* The component has a complete list: the cursor may resume after `revision`. */
	int64_t revision; /* Everything up to it was delivered. */
	uint64_t pause_ms;
	bool refused; /* The failure was logged. */
	struct loop_timer pause;
	struct loop_timer lag; /* Active: events wait. */
	struct loop_later work;
	bool working;
};

static void work_soon(struct watch_run *run);

static void list_drop(struct watch_run *run)
{
	for (; run->list_at < run->list_count; run->list_at++)
		store_kv_unref(run->list[run->list_at]);
	free(run->list);
	run->list = NULL;
	run->list_at = run->list_count = 0;
	run->listing = false;
}

static void run_free(struct watch_run *run)
{
	loop_timer_stop(&run->pause);
	loop_timer_stop(&run->lag);
	loop_later_cancel(run->owner->loop, &run->work);
	if (run->cursor != NULL)
		store_watch_close(run->cursor);
	list_drop(run);
	custom_unref(run->custom);
	arena_deinit(&run->arena);
	arena_deinit(&run->scratch);
	free(run);
}

/* ---- delivery ---- */

static bool matches_selectors(struct watch_run *run, const struct store_kv *kv)
{
	bool yes = true; /* Controllers and scheduler must know of a malformed object. */

	if (run->selector == NULL)
		return true;
	err_free(selector_test_stored(run->selector, run->schema, run->kind, store_kv_key(kv),
				      store_kv_value(kv), &run->scratch, &yes));
	arena_reset(&run->scratch);
	return yes;
}

static void deliver_event(struct watch_run *run, const struct client_event *event)
{
	const struct object_work object = { run->group, run->resource, event->ns, event->name };
	ESSENTIAL_WORK(work, "a cache", object_work_describe, &object, NULL);

	if (run->watch != NULL)
		run->watch->on_event(run->watch, event);
}

static void deliver_mark(struct watch_run *run, enum client_event_type type)
{
	const struct client_event event = {
		.type = type, .ns = "", .name = "", .revision = run->revision
	};

	deliver_event(run, &event);
}

/* "/registry/pods/ns/name" behind "/registry/pods/" or "/registry/pods/ns/". */
static void deliver_object(struct watch_run *run, enum client_event_type type,
			   const struct store_kv *key, struct store_kv *object)
{
	struct client_event event = { .type = type, .ns = "", .revision = key->mod_revision };
	size_t kind_len = strlen(run->prefix);
	const struct client_target *t = &run->watch->target;
	struct bytes k = store_kv_key(key);
	char *rest =
		arena_strndup(&run->scratch, (const char *)k.data + kind_len, k.len - kind_len);
	char *slash = strchr(rest, '/');

	if ((run->kind->flags & KIND_NAMESPACED) != 0 && t->ns != NULL && t->ns[0] != '\0') {
		event.ns = t->ns;
	} else if (slash != NULL) {
		*slash = '\0';
		event.ns = rest;
		rest = slash + 1;
	}
	event.name = rest;
	if (object != NULL) {
		event.object = store_kv_value(object);
		event.owner = object;
	}
	deliver_event(run, &event);
	arena_reset(&run->scratch);
}

static void deliver_store_event(struct watch_run *run, const struct store_event *ev)
{
	/* The previous object is unknown; the component may have it, so the event is delivered. */
	bool created = !ev->deleted && ev->kv->create_revision == ev->kv->mod_revision;
	bool before = !created && (ev->prev == NULL || matches_selectors(run, ev->prev));
	bool after = !ev->deleted && matches_selectors(run, ev->kv);

	if (after && run->owner->lag_ms > 0 && store_kv_is_replaced(ev->kv))
		return;
	if (after)
		deliver_object(run, CLIENT_PUT, ev->kv, ev->kv);
	else if (before)
		deliver_object(run, CLIENT_DELETE, ev->kv, ev->prev);
}

/* Delivers a slice of the list. */
static void deliver_list_slice(struct watch_run *run)
{
	for (size_t i = 0; i < SLICE && run->list_at < run->list_count && run->watch != NULL; i++) {
		struct store_kv *kv = run->list[run->list_at++];

		if (matches_selectors(run, kv))
			deliver_object(run, CLIENT_PUT, kv, kv);
		store_kv_unref(kv);
	}
	if (run->list_at < run->list_count || run->watch == NULL)
		return;
	list_drop(run);
	run->known = true;
	run->pause_ms = 0;
	deliver_mark(run, CLIENT_SYNCED);
}

/* False: nothing more to deliver at the moment. */
static bool deliver_batch(struct watch_run *run)
{
	struct store_event events[BATCH];
	int64_t revision = run->revision;
	bool fragment;
	size_t n = store_watch_next(run->cursor, events, BATCH, &fragment, &revision);

	for (size_t i = 0; i < n && run->watch != NULL; i++)
		deliver_store_event(run, &events[i]);
	if (n == 0)
		revision = max(revision, store_watch_progress(run->cursor));
	if (revision > run->revision) {
		run->pause_ms = 0;
		run->revision = revision;
		if (!fragment)
			deliver_mark(run, CLIENT_PROGRESS);
	}
	return n > 0;
}

/* ---- starting ---- */

static void begin_back_off(struct watch_run *run)
{
	run->pause_ms = backoff_next(run->pause_ms, PAUSE_MS_MIN, PAUSE_MS_MAX);
	loop_timer_start(&run->pause, run->pause_ms);
}

static void on_ready(struct store_watch *cursor)
{
	struct watch_run *run = store_watch_data(cursor);

	if (run->owner->lag_ms == 0)
		work_soon(run);
	else if (!loop_timer_active(&run->lag))
		loop_timer_start(&run->lag, run->owner->lag_ms);
}

static void on_cancel(struct store_watch *cursor, const struct err *e, int64_t compact_revision)
{
	struct watch_run *run = store_watch_data(cursor);

	run->cursor = NULL;
	store_watch_close(cursor);
	if (e->code == ERR_COMPACTED)
		run->known = false;
	if (e->code != ERR_CLOSED)
		begin_back_off(run);
}

static void open_cursor(struct watch_run *run)
{
	static const struct store_watch_ops ops = { .on_ready = on_ready, .on_cancel = on_cancel };
	const struct store_watch_config config = {
		.key = BYTES_STR(run->prefix),
		.range_end = BYTES_STR(run->end),
		.only = watch_value(run->selector),
		.start_revision = run->revision + 1,
		.prev = true,
		.loop = run->owner->loop,
		.ops = &ops,
		.data = run,
	};

	run->cursor = store_watch_open(run->owner->store, &config);
}

static struct err *may_watch(struct watch_run *run)
{
	static const char *const verbs[] = { "list", "watch" };
	const struct client_target *t = &run->watch->target;
	struct control_client *c = run->owner;
	struct attributes at = {
		.is_resource = true,
		.path = "",
		.prefix = t->group[0] == '\0' ? "api" : "apis",
		.group = t->group,
		.version = t->version,
		.ns = t->ns == NULL ? "" : t->ns,
		.resource = t->resource,
		.subresource = "",
		.name = "",
		.field_selector = "",
		.label_selector = "",
	};

	for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
		const char *reason = "";
		bool allowed;

		at.verb = verbs[i];
		allowed = api_authorize(c->server, &c->user, &at, &run->scratch, &reason) ==
			  DECISION_ALLOW;
		arena_reset(&run->scratch);
		if (!allowed)
			return err_new(ERR_FORBIDDEN, "'%s' may not %s %s", c->user.name, verbs[i],
				       t->resource);
	}
	return NULL;
}

/* Resolves target and selectors at each start, since custom resource definitions may change. */
static struct err *resolve_target(struct watch_run *run)
{
	const struct client_target *t = &run->watch->target;
	const char *ns = t->ns == NULL ? "" : t->ns;
	scoped_buf key = { 0 };
	char *end;

	TRY(may_watch(run));
	arena_reset(&run->arena);
	custom_unref(run->custom);
	run->kind = api_find_kind_head(run->owner->server, t->group, t->version, t->resource,
				       &run->schema, &run->custom);
	if (run->kind == NULL)
		return err_new(ERR_NOT_FOUND, "there is no resource %s of %s/%s", t->resource,
			       t->group, t->version);
	TRY(selector_parse(&run->arena, run->schema, run->kind, run->watch->label_selector,
			   run->watch->field_selector, ns, &run->selector));
	kind_storage_key(run->schema, run->kind, ns, NULL, &key);
	run->group = arena_strdup(&run->arena, run->watch->target.group);
	run->resource = arena_strdup(&run->arena, run->watch->target.resource);
	run->prefix = arena_text(&run->arena, buf_bytes(&key));
	end = arena_text(&run->arena, buf_bytes(&key));
	end[key.len - 1]++;
	run->end = end;
	return NULL;
}

/* Pins the current state in memory and opens a cursor after its revision. */
static void take_list(struct watch_run *run)
{
	Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
	struct store_range_result result = { 0 };
	scoped_arena a = { 0 };

	range.key =
		(ProtobufCBinaryData){ .len = strlen(run->prefix), .data = (uint8_t *)run->prefix };
	range.range_end =
		(ProtobufCBinaryData){ .len = strlen(run->end), .data = (uint8_t *)run->end };
	range.serializable = true;
	store_range_now(run->owner->store, &range, &a, &result);
	run->list_count = result.kv_count;
	run->list_at = 0;
	run->list = mem_alloc((result.kv_count + 1) * sizeof(struct store_kv *));
	if (result.kv_count > 0)
		memcpy(run->list, result.kvs, result.kv_count * sizeof(struct store_kv *));
	run->revision = result.revision;
	run->listing = true;
}

static void start_watch(struct watch_run *run)
{
	struct err *e = resolve_target(run);

	if (e != NULL) {
		if (!run->refused)
			log_warn("cannot watch", LOG_STR("user", run->owner->user.name),
				 LOG_ERR(e));
		run->refused = true;
		err_free(e);
		begin_back_off(run);
		return;
	}
	run->refused = false;
	if (!run->known)
		take_list(run);
	open_cursor(run);
	if (run->listing)
		deliver_mark(run, CLIENT_RESET);
}

/* ---- the loop ---- */

static void on_work(struct loop_later *later)
{
	struct watch_run *run = container_of(later, struct watch_run, work);
	bool more = false;

	run->working = true;
	if (run->cursor == NULL && !loop_timer_active(&run->pause)) {
		list_drop(run);
		start_watch(run);
		more = run->cursor != NULL;
	} else if (run->listing) {
		deliver_list_slice(run);
		more = true;
	} else if (run->cursor != NULL) {
		more = deliver_batch(run);
	}
	run->working = false;
	if (run->watch == NULL)
		run_free(run);
	else if (more)
		work_soon(run);
}

static void work_soon(struct watch_run *run)
{
	loop_later(run->owner->loop, &run->work, on_work);
}

static void on_pause_end(struct loop_timer *timer)
{
	work_soon(container_of(timer, struct watch_run, pause));
}

static void on_lag(struct loop_timer *timer)
{
	work_soon(container_of(timer, struct watch_run, lag));
}

static void deliver_waiting(struct watch_run *run)
{
	loop_timer_stop(&run->lag);
	run->working = true;
	while (run->watch != NULL && run->cursor != NULL && !run->listing && deliver_batch(run))
		;
	run->working = false;
	if (run->watch == NULL)
		run_free(run);
}

static struct watch_run *find_waiting(const struct control_client *c)
{
	LIST_FOR(l, &c->watches) {
		struct watch_run *run = container_of(l, struct client_watch, link)->internal;

		if (loop_timer_active(&run->lag))
			return run;
	}
	return NULL;
}

void control_client_set_lag(struct client *client, uint64_t ms)
{
	struct control_client *c = container_of(client, struct control_client, client);
	struct watch_run *run;

	c->lag_ms = ms;
	/* An event may open and end watches, so each search starts from the beginning. */
	while (ms == 0 && (run = find_waiting(c)) != NULL)
		deliver_waiting(run);
}

void control_watch_progress(struct control_client *c)
{
	LIST_FOR(l, &c->watches) {
		struct client_watch *watch = container_of(l, struct client_watch, link);

		work_soon(watch->internal);
	}
}

void control_client_wake(struct client *client)
{
	struct control_client *c = container_of(client, struct control_client, client);

	LIST_FOR(l, &c->watches) {
		struct watch_run *run = container_of(l, struct client_watch, link)->internal;

		if (loop_timer_active(&run->pause)) {
			loop_timer_stop(&run->pause);
			run->pause_ms = 0;
			work_soon(run);
		}
	}
}

void control_watch_begin(struct client *client, struct client_watch *watch)
{
	struct control_client *c = container_of(client, struct control_client, client);
	struct watch_run *run = NEW(struct watch_run);

	run->owner = c;
	run->watch = watch;
	arena_init(&run->arena, 512);
	arena_init(&run->scratch, 1024);
	loop_timer_init(&run->pause, c->loop, on_pause_end);
	loop_timer_init(&run->lag, c->loop, on_lag);
	watch->internal = run;
	list_push_back(&c->watches, &watch->link);
	work_soon(run);
}

void control_watch_end(struct client *client, struct client_watch *watch)
{
	struct watch_run *run = watch->internal;

	if (run == NULL)
		return;
	list_remove(&watch->link);
	watch->internal = NULL;
	run->watch = NULL;
	if (!run->working)
		run_free(run);
}
