/* SPDX-License-Identifier: Apache-2.0 */
/* An in-memory API without a server, and virtual time. */
#include "tests/unit/sched/fake_api.h"

#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/wire.h"
#include "api/machinery/metadata.h"
#include "api/machinery/patch/patch.h"

struct fake_object {
	char *key, *resource, *ns, *name;
	struct type type;
	struct buf stored;
	int64_t revision;
};

struct fake_watch {
	struct list link;
	struct client_watch *watch;
	bool listed;
};

/* An event that is being delivered to a watch. */
struct fake_event {
	struct list link;
	struct fake_watch *to;
	enum client_event_type type;
	char *ns, *name;
	struct buf object;
	int64_t revision;
};

struct fake_call {
	struct list link;
	struct client_call *call;
};

struct fake_timer {
	struct heap_node node;
	struct clock_timer *owner;
};
_Static_assert(sizeof(struct fake_timer) <= sizeof(((struct clock_timer *)NULL)->storage),
	       "size of a timer");

/* Invalid input is an error in the test. Also used without the test harness (tests/bench). */
static void assert_ok(struct err *e)
{
	if (e != NULL)
		fatal(e);
}

/* ---- the clock ---- */

static struct fake_api *of_clock(struct clock *c)
{
	return container_of(c, struct fake_api, clock);
}

static uint64_t now_ms(struct clock *c)
{
	return of_clock(c)->now_ms;
}

static uint64_t now_us(struct clock *c)
{
	struct fake_api *f = of_clock(c);

	return f->now_ms * 1000 + (f->looked_us += f->look_us);
}

static int64_t wall_ms(struct clock *c)
{
	return INT64_C(1767225600000) + (int64_t)of_clock(c)->now_ms;
}

static uint64_t random_bits(struct clock *c)
{
	return of_clock(c)->random++;
}

static struct fake_timer *storage_of(const struct clock_timer *t)
{
	return (struct fake_timer *)t->storage;
}

static void timer_stop(struct clock *c, struct clock_timer *t)
{
	if (t->used)
		heap_remove(&of_clock(c)->timers, &storage_of(t)->node);
}

static void timer_start(struct clock *c, struct clock_timer *t, uint64_t delay_ms)
{
	struct fake_timer *storage = storage_of(t);

	timer_stop(c, t);
	*storage = (struct fake_timer){ .node = HEAP_NODE_INIT, .owner = t };
	t->used = true;
	heap_push(&of_clock(c)->timers, &storage->node, of_clock(c)->now_ms + delay_ms);
}

static bool timer_active(struct clock *c, const struct clock_timer *t)
{
	(void)c;
	return t->used && heap_contains(&storage_of(t)->node);
}

/* Runs the timers that are due. */
static bool run_timers(struct fake_api *f)
{
	bool ran = false;
	struct heap_node *n;

	while ((n = heap_min(&f->timers)) != NULL && n->key <= f->now_ms) {
		struct clock_timer *t = container_of(n, struct fake_timer, node)->owner;

		heap_pop(&f->timers);
		f->turns++;
		t->fn(t);
		ran = true;
	}
	return ran;
}

/* ---- objects and events ---- */

static char *key_of(const char *resource, const char *ns, const char *name)
{
	return mem_printf("%s/%s/%s", resource, ns, name);
}

static bool selected(const struct fake_watch *w, const struct fake_object *o)
{
	return strcmp(w->watch->target.resource, o->resource) == 0;
}

static void queue_event(struct fake_api *f, struct fake_watch *to, enum client_event_type type,
			const struct fake_object *o)
{
	struct fake_event *e = NEW(struct fake_event);

	e->to = to;
	e->type = type;
	e->ns = mem_strdup(o == NULL ? "" : o->ns);
	e->name = mem_strdup(o == NULL ? "" : o->name);
	e->revision = o == NULL ? f->revision : o->revision;
	if (o != NULL)
		buf_add(&e->object, o->stored.data, o->stored.len);
	list_push_back(&f->events, &e->link);
}

static void event_free(struct fake_event *e)
{
	list_remove(&e->link);
	free(e->ns);
	free(e->name);
	buf_deinit(&e->object);
	free(e);
}

static void queue_event_for_all(struct fake_api *f, enum client_event_type type,
				const struct fake_object *o)
{
	LIST_FOR(l, &f->watches) {
		struct fake_watch *w = container_of(l, struct fake_watch, link);

		if (w->listed && selected(w, o))
			queue_event(f, w, type, o);
	}
}

void fake_api_put(struct fake_api *f, const char *resource, struct type type, struct value *tree)
{
	scoped_arena a = { 0 };
	char *ns, *name, *key;
	struct fake_object *o;

	ns = value_cstr(&a, value_path(tree, "metadata.namespace"));
	name = value_cstr(&a, value_path(tree, "metadata.name"));
	key = key_of(resource, ns, name);
	o = map_get(&f->objects, BYTES_STR(key));
	if (o == NULL) {
		o = NEW(struct fake_object);
		*o = (struct fake_object){
			.key = key,
			.resource = mem_strdup(resource),
			.ns = mem_strdup(ns),
			.name = mem_strdup(name),
			.type = type,
		};
		map_set(&f->objects, BYTES_STR(o->key), o);
	} else {
		free(key);
	}
	o->revision = ++f->revision;
	buf_reset(&o->stored);
	codec_storage_write(type, NULL, tree, &o->stored);
	queue_event_for_all(f, CLIENT_PUT, o);
}

static void object_free(struct fake_object *o)
{
	free(o->key);
	free(o->resource);
	free(o->ns);
	free(o->name);
	buf_deinit(&o->stored);
	free(o);
}

static struct fake_object *find_object(struct fake_api *f, const char *resource, const char *ns,
				       const char *name)
{
	scoped_free char *key = key_of(resource, ns, name);

	return map_get(&f->objects, BYTES_STR(key));
}

void fake_api_damage(struct fake_api *f, const char *resource, const char *ns, const char *name)
{
	struct fake_object *o = find_object(f, resource, ns, name);
	const struct bytes message = codec_envelope_message(buf_bytes(&o->stored));
	struct wire w = wire_open(message);
	const uint8_t *last = w.p;
	struct wire_field field;

	while (wire_next(&w, &field) && w.p < w.end)
		last = w.p;
	o->stored.data[last - o->stored.data] |= 7;
	o->revision = ++f->revision;
	queue_event_for_all(f, CLIENT_PUT, o);
}

void fake_api_delete(struct fake_api *f, const char *resource, const char *ns, const char *name)
{
	struct fake_object *o = find_object(f, resource, ns, name);

	if (o == NULL)
		return;
	o->revision = ++f->revision;
	queue_event_for_all(f, CLIENT_DELETE, o);
	map_remove(&f->objects, BYTES_STR(o->key));
	object_free(o);
}

struct value *fake_api_get(struct fake_api *f, struct arena *a, const char *resource,
			   const char *ns, const char *name)
{
	struct fake_object *o = find_object(f, resource, ns, name);
	struct value *v;
	struct type type;

	if (o == NULL)
		return NULL;
	v = ARENA_NEW(a, struct value);
	assert_ok(codec_storage_read(
		a, BYTES(arena_dup(a, o->stored.data, o->stored.len), o->stored.len), &type, v));
	return v;
}

/* ---- the client ---- */

static struct fake_api *of_client(struct client *c)
{
	return container_of(c, struct fake_api, client);
}

static void on_call(struct client *c, struct client_call *call)
{
	struct fake_call *k = NEW(struct fake_call);

	k->call = call;
	list_push_back(&of_client(c)->calls, &k->link);
}

static void on_watch(struct client *c, struct client_watch *watch)
{
	struct fake_watch *w = NEW(struct fake_watch);

	w->watch = watch;
	watch->internal = w;
	list_push_back(&of_client(c)->watches, &w->link);
}

static void on_unwatch(struct client *c, struct client_watch *watch)
{
	struct fake_watch *w = watch->internal;

	LIST_FOR_SAFE(l, &of_client(c)->events) {
		struct fake_event *e = container_of(l, struct fake_event, link);

		if (e->to == w)
			event_free(e);
	}
	list_remove(&w->link);
	free(w);
}

static void read_body(struct arena *a, const struct client_call *call, struct value *ret)
{
	struct type type;

	if (codec_is_envelope(call->body))
		assert_ok(codec_storage_read(a, call->body, &type, ret));
	else
		assert_ok(json_parse(a, call->body, ret));
}

/* The part of the body that is shown in the transcript. */
static void write_line(const struct client_call *call, struct buf *line)
{
	const struct client_target *t = &call->target;
	scoped_arena a = { 0 };
	struct value body;

	if (call->body.len > 0)
		read_body(&a, call, &body);
	if (strcmp(t->resource, "events") == 0) {
		struct bytes reason = value_bytes(value_get(&body, "reason"));
		struct bytes text = value_bytes(value_get(&body, "message"));

		buf_printf(line, "event %.*s: %.*s", (int)reason.len, (const char *)reason.data,
			   (int)text.len, (const char *)text.data);
		buf_add_byte(line, '\0');
		return;
	}
	buf_printf(line, "%s %s%s%s %s%s%s", call->verb, t->resource,
		   t->subresource[0] != '\0' ? "/" : "", t->subresource, t->ns,
		   t->ns[0] != '\0' ? "/" : "", t->name);
	if (strcmp(t->subresource, "binding") == 0) {
		struct bytes node = value_bytes(value_path(&body, "target.name"));

		buf_printf(line, " -> %.*s", (int)node.len, (const char *)node.data);
	} else if (call->body.len > 0) {
		buf_add_byte(line, ' ');
		buf_add(line, call->body.data, call->body.len);
	}
	buf_add_byte(line, '\0');
}

struct outcome {
	enum err_code code; /* ERR_OK means success. */
	const char *message;
	struct fake_object *object;
};

static struct outcome bind_pod(struct fake_api *f, struct arena *a, struct fake_object *o,
			       struct bytes body)
{
	struct value binding;
	struct value *pod = fake_api_get(f, a, "pods", o->ns, o->name);
	struct value *spec = value_need_object(a, pod, "spec");

	assert_ok(json_parse(a, body, &binding));
	if (!value_empty(value_get(spec, "nodeName")))
		return (struct outcome){ ERR_CONFLICT, "pod is already assigned to a node", NULL };
	value_set(a, spec, "nodeName", *value_path(&binding, "target.name"));
	fake_api_put(f, "pods", o->type, pod);
	return (struct outcome){ .object = o };
}

static struct outcome patch_object(struct fake_api *f, struct arena *a, struct fake_object *o,
				   const struct client_call *call)
{
	struct value *tree = fake_api_get(f, a, o->resource, o->ns, o->name);
	const char *revision;

	assert_ok(codec_json_form(a, o->type, tree));
	if (strcmp(call->content_type, CLIENT_STRATEGIC_PATCH) == 0)
		assert_ok(strategic_patch_apply(a, o->type, tree, call->body));
	else
		assert_ok(merge_patch_apply(a, tree, call->body));
	assert_ok(codec_normalize(a, o->type, tree, NULL));
	revision = metadata_resource_version(a, tree);
	if (revision[0] != '\0' && strtoll(revision, NULL, 10) != o->revision)
		return (struct outcome){ ERR_CONFLICT, "the object has been modified", NULL };
	value_remove(value_get(tree, "metadata"), "resourceVersion");
	fake_api_put(f, o->resource, o->type, tree);
	return (struct outcome){ .object = o };
}

static struct outcome execute_call(struct fake_api *f, struct arena *a,
				   const struct client_call *call)
{
	const struct client_target *t = &call->target;
	struct fake_object *o;

	if (strcmp(t->resource, "events") == 0)
		return (struct outcome){ 0 };
	if (strcmp(call->verb, "get") != 0 && call->fence != f->term && f->term != 0)
		return (struct outcome){ ERR_CONFLICT, "another leader was elected", NULL };
	o = find_object(f, t->resource, t->ns, t->name);
	if (o == NULL)
		return (struct outcome){ ERR_NOT_FOUND, "not found", NULL };
	if (strcmp(t->subresource, "binding") == 0)
		return bind_pod(f, a, o, call->body);
	if (strcmp(call->verb, "patch") == 0)
		return patch_object(f, a, o, call);
	if (strcmp(call->verb, "delete") == 0) {
		fake_api_delete(f, t->resource, t->ns, t->name);
		return (struct outcome){ 0 };
	}
	return (struct outcome){ .object = o };
}

static void answer_call(struct fake_api *f, struct client_call *call)
{
	struct client_answer answer_call = { .status = 200, .reason = "" };
	struct err err = { .is_static = true };
	struct outcome out = { 0 };
	scoped_arena a = { 0 };
	scoped_buf line = { 0 };
	bool fails;

	if (!f->quiet || f->fail_times > 0)
		write_line(call, &line);
	fails = f->fail_times > 0 && strstr((const char *)line.data, f->fail_at) != NULL;
	if (!f->quiet)
		buf_printf(&f->transcript, "%s%s\n", (const char *)line.data, fails ? " !" : "");
	if (!fails || f->fail_done)
		out = execute_call(f, &a, call);
	if (fails) {
		f->fail_times--;
		out = (struct outcome){ f->fail_code, f->fail_message, NULL };
	}
	if (out.code != ERR_OK) {
		err.code = out.code;
		err.message = (char *)out.message;
		answer_call.err = &err;
		answer_call.status = err_code_http(out.code);
		if (out.code == ERR_UNAVAILABLE || out.code == ERR_CLOSED ||
		    strstr(out.message, "leader") != NULL)
			answer_call.status = 0;
	} else if (out.object != NULL) {
		/* The object may be deleted during the callback. */
		answer_call.body =
			BYTES(arena_dup(&a, out.object->stored.data, out.object->stored.len),
			      out.object->stored.len);
		answer_call.revision = out.object->revision;
	}
	call->done(call, &answer_call);
}

static bool answer_calls(struct fake_api *f)
{
	bool any = false;

	while (!f->hold && !list_empty(&f->calls)) {
		struct fake_call *k =
			container_of(list_pop_front(&f->calls), struct fake_call, link);
		struct client_call *call = k->call;

		free(k);
		answer_call(f, call);
		any = true;
	}
	return any;
}

static void list_for(struct fake_api *f, struct fake_watch *w)
{
	struct bytes key;
	size_t pos = 0;
	void *x;

	w->listed = true;
	queue_event(f, w, CLIENT_RESET, NULL);
	while (map_next(&f->objects, &pos, &key, &x)) {
		if (selected(w, x))
			queue_event(f, w, CLIENT_PUT, x);
	}
	queue_event(f, w, CLIENT_SYNCED, NULL);
}

static bool deliver_events(struct fake_api *f)
{
	bool any = false;

	LIST_FOR(l, &f->watches) {
		struct fake_watch *w = container_of(l, struct fake_watch, link);

		if (!w->listed)
			list_for(f, w);
	}
	while (!list_empty(&f->events)) {
		struct fake_event *e =
			container_of(list_first(&f->events), struct fake_event, link);
		const struct client_event event = {
			.type = e->type,
			.ns = e->ns,
			.name = e->name,
			.object = buf_bytes(&e->object),
			.revision = e->revision,
		};
		struct client_watch *watch = e->to->watch;

		/* Stays in the list during delivery, since the callback may close its watch. */
		list_remove(&e->link);
		watch->on_event(watch, &event);
		event_free(e);
		any = true;
	}
	return any;
}

void fake_api_settle(struct fake_api *f)
{
	bool busy = true;

	while (busy) {
		busy = deliver_events(f);
		busy |= answer_calls(f);
		busy |= run_timers(f);
	}
}

void fake_api_advance(struct fake_api *f, uint64_t ms)
{
	uint64_t end = f->now_ms + ms;
	struct heap_node *n;

	fake_api_settle(f);
	while ((n = heap_min(&f->timers)) != NULL && n->key <= end) {
		f->now_ms = max(f->now_ms, n->key);
		fake_api_settle(f);
	}
	f->now_ms = end;
}

const char *fake_api_take_transcript(struct fake_api *f)
{
	free(f->taken);
	buf_add_byte(&f->transcript, '\0');
	f->taken = mem_strdup((const char *)f->transcript.data);
	buf_reset(&f->transcript);
	return f->taken;
}

static void keep(struct client *c, void *owner)
{
	(void)c;
	(void)owner;
}

void fake_api_init(struct fake_api *f)
{
	static const struct client_ops client_ops = {
		.call = on_call,
		.watch = on_watch,
		.unwatch = on_unwatch,
		.keep = keep,
		.release = keep,
	};
	static const struct clock_ops clock_ops = {
		.now_ms = now_ms,
		.now_us = now_us,
		.wall_ms = wall_ms,
		.random = random_bits,
		.timer_start = timer_start,
		.timer_stop = timer_stop,
		.timer_active = timer_active,
	};

	*f = (struct fake_api){ .client = { &client_ops },
				.clock = { &clock_ops },
				.now_ms = 1000000 };
	list_init(&f->watches);
	list_init(&f->calls);
	list_init(&f->events);
}

void fake_api_deinit(struct fake_api *f)
{
	struct bytes key;
	size_t pos = 0;
	void *x;

	ASSERT(list_empty(&f->calls) && list_empty(&f->watches));
	while (map_next(&f->objects, &pos, &key, &x)) {
		map_remove(&f->objects, key);
		object_free(x);
	}
	map_deinit(&f->objects);
	heap_deinit(&f->timers);
	buf_deinit(&f->transcript);
	free(f->taken);
}
