/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: shares the crashes of this master with the others, and follows the verdict on all of them
 * (docs/internals/base/crashes.md). It runs on every master, in safe mode too.
 *
 *   own journal, keys of the other masters -> fingerprints of their objects -> verdict
 *     -> the list of work that is set aside; events; the end of safe mode
 *
 * Each master writes only its own key, and repeats a write that failed. Without crashes there is no
 * key and no timer.
 */
#define LOG_COMPONENT "crash"
#include "api/client/events.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/object_work.h"
#include "api/server/history/object_key.h"
#include "api/server/prefix_watch.h"
#include "api/server/request.h"
#include "base/array.h"
#include "base/crash/journal.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/map.h"
#include "base/metrics.h"
#include "master/control/control.h"

#define CRASHES_PREFIX "/tripod/crashes/" /* And the name of a master. */
#define CHECK_MS       1000

METRIC_GAUGE(set_aside_count, "tripod_work_set_aside",
	     "Objects and requests that masters skip after crashes");
METRIC_GAUGE(safe_mode, "tripod_safe_mode",
	     "1 while this master runs no controllers, since it kept crashing");

/* Saves decoding an object at each check. */
struct known_object {
	int64_t revision;
	uint64_t fingerprint;
	char key[];
};

struct keeper {
	struct control_lane *lane;
	struct store *store;
	struct events *events;
	struct prefix_watch watch;
	struct loop_timer timer;
	struct map objects; /* struct known_object by key. */
	bool leads;
	bool has_reported; /* All that is set aside has an event of this term. */
	struct store_write write;
	struct store_transfer transfer;
	bool is_waiting; /* For one of these two. */
};

/* The data of one check. */
struct check {
	struct keeper *keeper;
	struct arena *a;
	struct store_status status;
	int64_t now_ms;
	struct crash *crashes;
	size_t count, cap;
	uint64_t sound_peer; /* A master that is connected and not in safe mode; 0: none. */
};

/* ---- objects ---- */

/* Returns a reference, or NULL. */
static struct store_kv *find_object(const struct check *c, const struct work_name *n)
{
	struct object_name name = { n->group, n->resource, n->ns, n->name };

	if (n->resource[0] == '\0' || n->name[0] == '\0')
		return NULL;
	if (object_name_is(&name, "namespaces")) /* Its requests have it as their namespace. */
		name.ns = "";
	return store_get_now(c->keeper->store, BYTES_STR(object_key_make(c->a, &name)), NULL);
}

static uint64_t find_fingerprint(const struct check *c, const struct work_name *n)
{
	struct store_kv *kv = find_object(c, n);
	struct known_object *known;

	if (kv == NULL)
		return FINGERPRINT_ABSENT;
	known = map_get(&c->keeper->objects, store_kv_key(kv));
	if (known == NULL) {
		known = mem_zalloc(sizeof(*known) + kv->key_len);
		memcpy(known->key, kv->data, kv->key_len);
		map_set(&c->keeper->objects, BYTES(known->key, kv->key_len), known);
	}
	if (known->revision != kv->mod_revision)
		known->fingerprint = object_fingerprint(&(struct object_work){
			n->group, n->resource, n->ns, n->name, store_kv_value(kv) });
	known->revision = kv->mod_revision;
	store_kv_unref(kv);
	return known->fingerprint;
}

static void forget_objects(struct keeper *k)
{
	MAP_FOR(struct known_object, known, &k->objects)
		free(known);
	map_deinit(&k->objects);
}

/* ---- the crashes of all masters ---- */

static void add_crash(struct check *c, const struct crash *crash)
{
	ARENA_GROW(c->a, c->crashes, c->count, c->cap);
	c->crashes[c->count++] = *crash;
}

/* A master that has not caught up may have old versions of the objects. */
static void add_own_crashes(struct check *c)
{
	size_t count;
	struct crash *own = crash_journal_list(&count);

	for (size_t i = 0; i < count; i++) {
		if (!crash_counts(&own[i].record, c->now_ms))
			continue;
		if (c->status.caught_up)
			crash_journal_observe(&own[i], find_fingerprint(c, &own[i].record.work));
		add_crash(c, &own[i]);
	}
}

static void add_crashes_of_peer(struct check *c, const struct store_member *m)
{
	struct store_kv *kv =
		store_get_now(c->keeper->store,
			      BYTES_STR(arena_printf(c->a, CRASHES_PREFIX "%s", m->name)), NULL);
	const size_t first = c->count;
	struct crash crash = { .fingerprint = FINGERPRINT_UNKNOWN };

	for (size_t i = 0; kv != NULL && i < (size_t)LIMIT_CRASH_RECORDS; i++) {
		if (!crash_record_read(store_kv_value(kv), i, c->keeper->lane->config->version,
				       &crash.record) ||
		    !crash_counts(&crash.record, c->now_ms))
			continue;
		if (c->status.caught_up)
			crash.fingerprint = find_fingerprint(c, &crash.record.work);
		add_crash(c, &crash);
	}
	store_kv_unref(kv);
	if (c->count > first &&
	    verdict_safe_mode(c->crashes + first, c->count - first, c->now_ms) != NULL)
		return;
	if (m->voter && m->reachable)
		c->sound_peer = m->id;
}

static void end_wait(struct keeper *k)
{
	k->is_waiting = false;
	loop_timer_start(&k->timer, k->lane->closed != NULL ? 0 : CHECK_MS);
}

static void on_written(struct store_write *w, const struct store_result *result)
{
	end_wait(container_of(w, struct keeper, write));
}

/* The check has only this master's crashes so far. */
static void publish_crashes(struct check *c)
{
	struct keeper *k = c->keeper;
	const char *key = arena_printf(c->a, CRASHES_PREFIX "%s", k->lane->config->name);
	struct store_kv *kv = store_get_now(k->store, BYTES_STR(key), NULL);
	Tripod__Log__Command command = TRIPOD__LOG__COMMAND__INIT;
	scoped_buf records = { 0 };
	struct commit commit;
	bool is_current;

	for (size_t i = 0; i < c->count; i++)
		buf_add(&records, &c->crashes[i].record, sizeof(c->crashes[i].record));
	is_current =
		kv == NULL ? records.len == 0 : bytes_eq(store_kv_value(kv), buf_bytes(&records));
	store_kv_unref(kv);
	if (is_current || k->is_waiting)
		return;
	commit_init(&commit);
	if (records.len > 0)
		commit_put(c->a, &commit, key, buf_bytes(&records));
	else
		commit_delete(c->a, &commit, key);
	command.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	command.txn = &commit.txn;
	k->write = (struct store_write){ .command = &command,
					 .loop = k->lane->loop,
					 .done = on_written };
	k->is_waiting = true;
	store_write_submit(k->store, &k->write);
}

/* ---- work that is set aside ---- */

/* The event is about the object if it exists and is built in, and otherwise about its namespace. */
static void emit_event(const struct check *c, const struct set_aside *item)
{
	const struct work_name *n = &item->name;
	const struct schema_kind *kind =
		object_key_kind(&(struct object_name){ n->group, n->resource, n->ns, n->name });
	const char *ns = n->ns[0] != '\0' ? n->ns : "kube-system";
	struct event_about about = {
		.api_version = "v1", .kind = "Namespace", .ns = ns, .name = ns
	};
	struct store_kv *kv = find_object(c, n);
	char api_version[API_VERSION_MAX];
	struct metadata meta;

	if (kv != NULL && kind != NULL) {
		const struct type type = kind_type(&schema_builtin, kind);

		err_free(metadata_read(c->a, store_kv_value(kv), &meta));
		about = (struct event_about){ type_api_version(type, api_version), type_name(type),
					      n->ns, n->name, arena_text(c->a, meta.uid) };
	}
	store_kv_unref(kv);
	events_emit(c->keeper->events, &about, EVENT_WARNING, EVENT_SET_ASIDE,
		    set_aside_text(c->a, item));
}

static void set_work_aside(const struct check *c)
{
	struct keeper *k = c->keeper;
	size_t count;
	const struct set_aside *items =
		verdict_set_aside(c->a, c->crashes, c->count, c->now_ms, &count);

	for (size_t i = 0; i < count && k->leads; i++) {
		if (k->has_reported && set_aside_has(&items[i]))
			continue;
		log_error("skipping work", LOG_STR("why", set_aside_text(c->a, &items[i])));
		emit_event(c, &items[i]);
	}
	k->has_reported = k->leads;
	metric_set(&set_aside_count, (int64_t)count);
	if (set_aside_replace(items, count))
		control_resume(k->lane->control);
}

/* ---- safe mode ---- */

static void on_transferred(struct store_transfer *t, const struct err *e)
{
	end_wait(container_of(t, struct keeper, transfer));
}

static void follow_safe_mode(const struct check *c, bool is_due)
{
	struct keeper *k = c->keeper;

	if (safe_mode_cause(c->a) == NULL)
		return;
	metric_set(&safe_mode, is_due);
	if (!is_due) {
		log_info("leaving safe mode");
		safe_mode_set(NULL);
		control_resume(k->lane->control);
	} else if (k->leads && c->sound_peer != 0 && !k->is_waiting) {
		k->transfer = (struct store_transfer){ .loop = k->lane->loop,
						       .to = c->sound_peer,
						       .done = on_transferred };
		k->is_waiting = true;
		store_transfer_submit(k->store, &k->transfer);
	}
}

/* ---- the component ---- */

static void check_crashes(void *data)
{
	struct keeper *k = data;
	scoped_arena a = { 0 };
	struct check c = { .keeper = k, .a = &a, .now_ms = loop_wall_ms(k->lane->loop) };
	bool needs_safe_mode;

	store_status_get(k->store, &c.status);
	add_own_crashes(&c);
	needs_safe_mode = verdict_safe_mode(c.crashes, c.count, c.now_ms) != NULL;
	publish_crashes(&c);
	for (size_t i = 0; i < c.status.member_count; i++) {
		const struct store_member *m = &c.status.members[i];

		if (m->id != c.status.member_id && !m->witness)
			add_crashes_of_peer(&c, m);
	}
	set_work_aside(&c);
	follow_safe_mode(&c, needs_safe_mode);
	if (k->objects.count > 2 * c.count)
		forget_objects(k);
	if (c.count > 0)
		loop_timer_start(&k->timer, CHECK_MS);
}

static void on_timer(struct loop_timer *timer)
{
	struct keeper *k = container_of(timer, struct keeper, timer);

	if (k->lane->closed == NULL) {
		check_crashes(k);
	} else if (!k->is_waiting) {
		forget_objects(k);
		k->lane->closed(k->lane);
		free(k);
	}
}

static void *open_keeper(struct control_lane *l)
{
	static const struct prefix_watch_ops ops = { .changed = check_crashes };
	static const char *const groups[] = { "system:masters", NULL };
	struct client *client =
		control_lane_client(l, "system:apiserver", groups, "kube-apiserver", "");
	struct keeper *k = NEW(struct keeper);

	k->lane = l;
	k->store = l->config->store;
	k->events = events_open(client, &l->clock.clock, "tripod-master", l->config->name);
	loop_timer_init(&k->timer, l->loop, on_timer);
	prefix_watch_start(&k->watch, k->store, l->loop, CRASHES_PREFIX,
			   (struct store_watch_value){ 0 }, &ops, k);
	check_crashes(k);
	return k;
}

static void start_keeper(void *component, uint64_t term)
{
	struct keeper *k = component;

	k->leads = true;
	check_crashes(k);
}

static void stop_keeper(void *component)
{
	struct keeper *k = component;

	k->leads = false;
}

static void close_keeper(void *component)
{
	struct keeper *k = component;

	prefix_watch_stop(&k->watch);
	events_close(k->events);
	loop_timer_start(&k->timer, 0);
}

const struct control_component control_crashes = { .name = "crashes",
						   .open = open_keeper,
						   .lead = start_keeper,
						   .stop = stop_keeper,
						   .close = close_keeper };
