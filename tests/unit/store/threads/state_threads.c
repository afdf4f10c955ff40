/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state on real loops: one thread applies, two loops have watches (some slow, so that they read
 * the database), two threads read the newest revision. For ThreadSanitizer; and every watch must see
 * everything in order.
 */
#include <pthread.h>
#include <stdio.h>
#include <urcu/urcu-memb.h>

#include "store/state.h"
#include "tests/lib/test.h"

#define ENTRIES  1500
#define WATCHERS 12
#define KEYS     40

struct side {
	struct loop *loop;
	struct loop_post open;
	struct watcher {
		struct store_watch *watch;
		struct side *side;
		struct loop_timer timer;
		bool slow;
		int key; /* -1 = all */
		int64_t last;
		int events;
		int wanted;
		bool done;
	} watchers[WATCHERS / 2];
	int open_count;
	int done_count;
};

static struct loop *store_loop;
static struct state *state;
static struct side sides[2];
static struct loop_post feeding;
static struct loop_post stopping;
static uint64_t entries;
static bool readers_stop;
static int sides_done;

static void on_result(void *data, uint64_t sequence, const struct store_result *result)
{
}

static void on_fatal(void *data, struct err *e)
{
	test_fail(__FILE__, __LINE__, "%s", e->message);
}

/* ---- the store's loop ---- */

static void apply_one(void)
{
	Tripod__Log__Entry entry = TRIPOD__LOG__ENTRY__INIT;
	Tripod__Log__Command c = TRIPOD__LOG__COMMAND__INIT;
	Tripod__Log__Txn txn = TRIPOD__LOG__TXN__INIT;
	Tripod__Log__Op op = TRIPOD__LOG__OP__INIT;
	Tripod__Log__Put put = TRIPOD__LOG__PUT__INIT;
	Tripod__Log__Command *commands = &c;
	Tripod__Log__Op *ops = &op;
	uint8_t packed[256];
	char key[32];

	put.key.len =
		(size_t)snprintf(key, sizeof(key), "/registry/pods/%03d", (int)(entries % KEYS));
	put.key.data = (uint8_t *)key;
	put.value = put.key;
	op.op_case = TRIPOD__LOG__OP__OP_PUT;
	op.put = &put;
	txn.n_success = 1;
	txn.success = &ops;
	c.body_case = TRIPOD__LOG__COMMAND__BODY_TXN;
	c.txn = &txn;
	entry.format = 1;
	entry.n_command = 1;
	entry.command = &commands;
	entries++;
	CHECK_OK(state_apply(state, entries, 1,
			     BYTES(packed, tripod__log__entry__pack(&entry, packed))));
}

static void feed(struct loop_post *post)
{
	for (int i = 0; i < 5 && entries < ENTRIES; i++)
		apply_one();
	state_publish(state);
	if (entries < ENTRIES)
		loop_post(store_loop, post, feed);
}

static void stopped(void *data)
{
	loop_stop(store_loop);
}

static void stop(struct loop_post *post)
{
	state_stop(state, stopped, NULL);
}

/* ---- the watches' loops ---- */

static void drain(struct watcher *w)
{
	struct store_event events[16];
	bool fragment;
	int64_t revision;
	size_t n;

	while ((n = store_watch_next(w->watch, events, w->slow ? 2 : 16, &fragment, &revision)) >
	       0) {
		for (size_t i = 0; i < n; i++) {
			CHECK(events[i].kv->mod_revision > w->last);
			if (w->key < 0)
				CHECK_INT(events[i].kv->mod_revision, w->last + 1);
			if (w->events > 0 && w->key >= 0)
				CHECK_INT(events[i].prev->mod_revision, w->last);
			w->last = events[i].kv->mod_revision;
			w->events++;
		}
		if (w->slow) {
			loop_timer_start(&w->timer, 1);
			break;
		}
	}
	if (!w->done && w->events == w->wanted) {
		w->done = true;
		if (++w->side->done_count == WATCHERS / 2 &&
		    __atomic_add_fetch(&sides_done, 1, __ATOMIC_ACQ_REL) == 2)
			loop_post(store_loop, &stopping, stop);
	}
}

static void on_timer(struct loop_timer *t)
{
	drain(container_of(t, struct watcher, timer));
}

static void on_ready(struct store_watch *watch)
{
	struct watcher *w = store_watch_data(watch);

	if (!loop_timer_active(&w->timer))
		drain(w);
}

static void on_cancel(struct store_watch *watch, const struct err *e, int64_t compact_revision)
{
	struct watcher *w = store_watch_data(watch);

	CHECK_INT(e->code, ERR_CLOSED);
	loop_timer_stop(&w->timer);
	store_watch_close(watch);
	if (--w->side->open_count == 0)
		loop_stop(w->side->loop);
}

static void open_all(struct loop_post *post)
{
	static const struct store_watch_ops ops = { on_ready, on_cancel };
	struct side *s = container_of(post, struct side, open);

	for (int i = 0; i < WATCHERS / 2; i++) {
		struct watcher *w = &s->watchers[i];
		struct store_watch_config config = {
			.prev = true,
			.start_revision = 2,
			.loop = s->loop,
			.ops = &ops,
			.data = w,
		};
		char key[32];

		w->side = s;
		w->slow = i == 1;
		w->key = i < 3 ? -1 : i;
		w->last = 1;
		w->wanted = w->key < 0 ? ENTRIES : (ENTRIES + KEYS - 1 - w->key) / KEYS;
		config.key = BYTES_STR("/registry/pods/");
		config.range_end = BYTES_STR("/registry/pods0");
		if (w->key >= 0) {
			config.key = BYTES(
				key, snprintf(key, sizeof(key), "/registry/pods/%03d", w->key));
			config.range_end = BYTES(NULL, 0);
		}
		loop_timer_init(&w->timer, s->loop, on_timer);
		w->watch = state_watch_open(state, &config);
		s->open_count++;
	}
}

/* ---- readers ---- */

static void *reader(void *data)
{
	scoped_arena arena = { 0 };
	int64_t last = 0;

	urcu_memb_register_thread();
	while (!__atomic_load_n(&readers_stop, __ATOMIC_RELAXED)) {
		Tripod__Log__Range range = TRIPOD__LOG__RANGE__INIT;
		struct store_range_result out;
		uint8_t key[] = "/registry/";
		uint8_t end[] = "/registry0";

		int64_t published = state_revision(state);

		range.key = (ProtobufCBinaryData){ 10, key };
		range.range_end = (ProtobufCBinaryData){ 10, end };
		state_range_now(state, &range, &arena, &out);
		CHECK(out.err == NULL);
		CHECK(out.revision >=
		      max(last, published)); /* Every published revision is readable. */
		CHECK_INT(out.kv_count, min(out.revision - 1, KEYS));
		CHECK_INT(out.kv_count, out.count);
		last = out.revision;
		for (size_t i = 0; i < out.kv_count; i++) {
			CHECK(out.kvs[i]->mod_revision <= out.revision);
			CHECK(bytes_eq(store_kv_key(out.kvs[i]), store_kv_value(out.kvs[i])));
			store_kv_unref(out.kvs[i]);
		}
		arena_reset(&arena);
	}
	urcu_memb_unregister_thread();
	return NULL;
}

TEST(store_state_threads, watches_and_readers_on_other_threads)
{
	struct state_config config = {
		.dir = test_dir(),
		.self = 1,
		.session = 1,
		.watch_window_bytes = 5000,
		.on_result = on_result,
		.on_fatal = on_fatal,
	};
	pthread_t threads[2];

	urcu_memb_register_thread();
	store_loop = loop_new("store");
	config.loop = store_loop;
	CHECK_OK(state_open(&config, &state));
	loop_thread_start(store_loop);
	for (size_t i = 0; i < 2; i++) {
		sides[i].loop = loop_new("api");
		loop_thread_start(sides[i].loop);
		pthread_create(&threads[i], NULL, reader, NULL);
	}
	loop_post(sides[0].loop, &sides[0].open, open_all);
	loop_post(store_loop, &feeding, feed);
	loop_post(sides[1].loop, &sides[1].open, open_all);
	loop_thread_join(store_loop);
	for (size_t i = 0; i < 2; i++)
		loop_thread_join(sides[i].loop);
	__atomic_store_n(&readers_stop, true, __ATOMIC_RELAXED);
	for (size_t i = 0; i < 2; i++)
		pthread_join(threads[i], NULL);
	state_close(state);
	for (size_t i = 0; i < 2; i++) {
		for (int k = 0; k < WATCHERS / 2; k++) {
			const struct watcher *w = &sides[i].watchers[k];

			CHECK_INT(w->events, w->wanted);
		}
		loop_free(sides[i].loop);
	}
	loop_free(store_loop);
	urcu_memb_unregister_thread();
}
