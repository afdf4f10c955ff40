/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches: from now, from a revision, from the database, and their ends.
 */
#include <stdio.h>

#include "tests/unit/store/state/state_fixture.h"

static struct fixture f;

struct watcher {
	struct store_watch *watch;
	struct fixture *f;
	size_t max;
	int64_t database_max;
	bool lazy; /* on_ready does not read. */
	int ready;
	char text[8192];
	int64_t progress;
	enum err_code end;
	int64_t compact_revision;
};

static void drain(struct watcher *w)
{
	struct store_event events[64];
	bool fragment;
	size_t n;

	while ((n = store_watch_next(w->watch, events, w->max, &fragment, &w->progress)) > 0) {
		for (size_t i = 0; i < n; i++) {
			struct bytes key = store_kv_key(events[i].kv);
			struct bytes value = store_kv_value(events[i].kv);
			size_t len = strlen(w->text);

			snprintf(w->text + len, sizeof(w->text) - len, "%s%.*s=%.*s@%lld",
				 events[i].deleted ? "-" : "+", (int)key.len, key.data,
				 (int)value.len, value.data, (long long)events[i].kv->mod_revision);
			len = strlen(w->text);
			if (events[i].prev != NULL)
				snprintf(w->text + len, sizeof(w->text) - len, "(was %.*s)",
					 (int)events[i].prev->value_len,
					 store_kv_value(events[i].prev).data);
			strcat(w->text, " ");
		}
		strcat(w->text, fragment ? "~ " : "| ");
	}
}

static void on_ready(struct store_watch *watch)
{
	struct watcher *w = store_watch_data(watch);

	w->ready++;
	if (!w->lazy)
		drain(w);
}

static void on_cancel(struct store_watch *watch, const struct err *e, int64_t compact_revision)
{
	struct watcher *w = store_watch_data(watch);

	CHECK_INT(w->end, ERR_OK);
	w->end = e->code;
	w->compact_revision = compact_revision;
}

static const struct store_watch_ops ops = { on_ready, on_cancel };

static void watch(struct watcher *w, const char *key, const char *end, int64_t start)
{
	struct store_watch_config config = {
		.start_revision = start,
		.database_max = w->database_max,
		.prev = true,
		.loop = f.loop,
		.ops = &ops,
		.data = w,
	};
	ProtobufCBinaryData k = data_of(&f, key);
	ProtobufCBinaryData e = data_of(&f, end);

	config.key = BYTES(k.data, k.len);
	config.range_end = BYTES(e.data, e.len);
	w->f = &f;
	if (w->max == 0)
		w->max = 64;
	w->watch = state_watch_open(f.state, &config);
	CHECK_STR(w->text, "");
}

static void open_fixture(int64_t window_bytes)
{
	f.window_bytes = window_bytes;
	fixture_open(&f, test_seed(), NULL);
}

static void unwatch(struct watcher *w)
{
	store_watch_close(w->watch);
	*w = (struct watcher){ 0 };
}

TEST(store_watch, changes_arrive_in_order_with_previous_values)
{
	struct watcher a = { 0 };
	struct watcher all = { 0 };

	open_fixture(0);
	do_put(&f, "a", "0");
	watch(&a, "a", "", 0);
	watch(&all, "\1", "\1", 0);
	CHECK_INT(store_watch_progress(a.watch), 2);
	do_put(&f, "a", "1");
	do_put(&f, "b", "1");
	do_txn(&f,
	       txn_then(&f, txn_then(&f, txn_new(&f), op_put(&f, "a", "2")), op_put(&f, "c", "2")));
	do_delete(&f, "a", "z");
	CHECK_INT(store_watch_progress(a.watch), 2);
	fixture_run(&f, 10);
	CHECK_STR(a.text, "+a=1@3(was 0) +a=2@5(was 1) -a=@6(was 2) | ");
	CHECK_STR(all.text, "+a=1@3(was 0) +b=1@4 +a=2@5(was 1) +c=2@5 -a=@6(was 2) -b=@6(was 1) "
			    "-c=@6(was 2) | ");
	CHECK_INT(a.progress, 6);
	do_put(&f, "x", "1");
	fixture_run(&f, 10);
	CHECK_INT(a.ready, 1); /* It does not match x. */
	CHECK_INT(store_watch_progress(a.watch), 7);
	unwatch(&a);
	unwatch(&all);
	fixture_close(&f);
}

TEST(store_watch, a_watch_may_start_at_past_and_future_revisions)
{
	struct watcher past = { 0 };
	struct watcher future = { 0 };

	open_fixture(0);
	for (int i = 0; i < 5; i++)
		do_put(&f, "a", "v");
	watch(&past, "a", "b", 4);
	watch(&future, "a", "b", 8);
	fixture_run(&f, 10);
	CHECK_STR(past.text, "+a=v@4(was v) +a=v@5(was v) +a=v@6(was v) | ");
	do_put(&f, "a", "w");
	do_put(&f, "a", "x");
	fixture_run(&f, 10);
	CHECK_STR(future.text, "+a=x@8(was w) | ");
	unwatch(&past);
	unwatch(&future);
	fixture_close(&f);
}

TEST(store_watch, after_a_restart_history_has_old_events)
{
	struct watcher w = { 0 };
	struct watcher kind = { .max = 1 };

	open_fixture(0);
	do_put(&f, "/registry/pods/a/1", "0");
	do_put(&f, "/registry/pods/a/2", "0");
	do_put(&f, "/registry/nodes/n", "0");
	do_delete(&f, "/registry/pods/a/1", "");
	fixture_reopen(&f);
	watch(&w, "\1", "\1", 2);
	watch(&kind, "/registry/pods/", "/registry/pods0", 3);
	do_put(&f, "/registry/pods/a/2", "1");
	fixture_run(&f, 1000);
	CHECK_STR(w.text, "+/registry/pods/a/1=0@2 +/registry/pods/a/2=0@3 +/registry/nodes/n=0@4 "
			  "-/registry/pods/a/1=@5(was 0) | +/registry/pods/a/2=1@6(was 0) | ");
	CHECK_STR(kind.text, "+/registry/pods/a/2=0@3 | -/registry/pods/a/1=@5(was 0) | "
			     "+/registry/pods/a/2=1@6(was 0) | ");
	do_put(&f, "/registry/pods/a/2", "2");
	fixture_run(&f, 10);
	CHECK(strstr(kind.text, "2=2@7(was 1) | ") != NULL);
	unwatch(&w);
	unwatch(&kind);
	fixture_close(&f);
}

TEST(store_watch, a_start_too_far_before_the_windows_ends_a_watch_with_a_limit)
{
	struct watcher near = { .database_max = 2 }, far = { .database_max = 2 };

	open_fixture(0);
	for (int i = 0; i < 5; i++)
		do_put(&f, "a", "v");
	fixture_reopen(&f); /* The windows begin at revision 7. */
	watch(&near, "a", "", 5);
	watch(&far, "a", "", 4);
	fixture_run(&f, 1000);
	CHECK_STR(near.text, "+a=v@5(was v) +a=v@6(was v) | ");
	CHECK_INT(near.end, ERR_OK);
	CHECK_STR(far.text, "");
	CHECK_INT(far.end, ERR_COMPACTED);
	CHECK_INT(far.compact_revision, 7);
	unwatch(&near);
	unwatch(&far);
	fixture_close(&f);
}

TEST(store_watch, a_slow_watch_reads_history_and_returns_to_the_windows)
{
	struct watcher w = { .lazy = true, .max = 7 };
	char want[32];
	const char *at;

	open_fixture(500); /* A window has only a few changes. */
	watch(&w, "/registry/pods/", "/registry/pods0", 0);
	for (int i = 0; i < 100; i++) {
		do_put(&f, "/registry/pods/a", "value");
		do_put(&f, "/registry/nodes/a", "value");
	}
	fixture_run(&f, 1000); /* Committed, so the window may drop them. */
	CHECK_INT(w.ready, 1);
	w.lazy = false;
	drain(&w);
	fixture_run(&f, 1000);
	do_put(&f, "/registry/pods/a", "last");
	fixture_run(&f, 10);
	at = w.text;
	for (int i = 0; i < 100; i++) {
		snprintf(want, sizeof(want), "+/registry/pods/a=value@%d", 2 + 2 * i);
		at = strstr(at, want);
		CHECK(at != NULL);
	}
	CHECK(strstr(at, "a=last@202(was value) | ") != NULL);
	unwatch(&w);
	fixture_close(&f);
}

TEST(store_watch, a_revision_is_split_only_as_fragments)
{
	struct watcher w = { .max = 3 };
	Tripod__Log__Txn *t;

	open_fixture(0);
	watch(&w, "a", "z", 0);
	do_put(&f, "a", "1");
	do_put(&f, "b", "1");
	t = txn_new(&f);
	txn_then(&f, t, op_put(&f, "c", "2"));
	txn_then(&f, t, op_put(&f, "d", "2"));
	do_txn(&f, t); /* Does not fit after a and b. */
	t = txn_new(&f);
	for (const char *const *k = (const char *const[]){ "e", "f", "g", "h", NULL }; *k != NULL;
	     k++)
		txn_then(&f, t, op_put(&f, *k, "3"));
	do_txn(&f, t);
	fixture_run(&f, 10);
	CHECK_STR(w.text, "+a=1@2 +b=1@3 | +c=2@4 +d=2@4 | +e=3@5 +f=3@5 +g=3@5 ~ +h=3@5 | ");
	CHECK_INT(w.progress, 5);
	/* The same from the database. */
	fixture_forget(&f);
	unwatch(&w);
	w.max = 3;
	fixture_reopen(&f);
	watch(&w, "a", "z", 2);
	fixture_run(&f, 1000);
	CHECK_STR(w.text, "+a=1@2 +b=1@3 | +c=2@4 +d=2@4 | +e=3@5 +f=3@5 +g=3@5 ~ +h=3@5 | ");
	unwatch(&w);
	fixture_close(&f);
}

TEST(store_watch, filters)
{
	struct watcher puts = { 0 };
	struct store_watch_config config = {
		.no_delete = true, .loop = NULL, .ops = &ops, .data = &puts
	};
	struct watcher deletes = { 0 };

	open_fixture(0);
	config.loop = f.loop;
	config.key = BYTES_STR("a");
	puts.max = 64;
	puts.watch = state_watch_open(f.state, &config);
	config.no_delete = false;
	config.no_put = true;
	config.data = &deletes;
	deletes.max = 64;
	deletes.watch = state_watch_open(f.state, &config);
	do_put(&f, "a", "1");
	do_delete(&f, "a", "");
	fixture_run(&f, 10);
	CHECK_STR(puts.text, "+a=1@2 | ");
	CHECK_STR(deletes.text, "-a=@3 | ");
	unwatch(&puts);
	unwatch(&deletes);
	fixture_close(&f);
}

TEST(store_watch, compacted_starts_end_the_watch)
{
	struct watcher w = { 0 };
	struct watcher at = { 0 };

	open_fixture(0);
	for (int i = 0; i < 5; i++)
		do_put(&f, "a", "v");
	do_delete(&f, "a", "");
	do_compact(&f, 7);
	fixture_run(&f, 1000);
	watch(&w, "a", "", 6);
	CHECK_INT(w.end, ERR_OK); /* Not inside the call. */
	fixture_run(&f, 10);
	CHECK_INT(w.end, ERR_COMPACTED);
	CHECK_INT(w.compact_revision, 7);
	unwatch(&w);
	/* At the compaction revision itself, changes are known, but not the previous values. */
	fixture_reopen(&f);
	watch(&at, "a", "", 7);
	fixture_run(&f, 1000);
	CHECK_STR(at.text, "-a=@7 | ");
	unwatch(&at);
	/* A scan that reaches the compaction revision. */
	watch(&at, "a", "", 7);
	do_put(&f, "a", "1");
	do_put(&f, "a", "2");
	do_compact(&f, 9);
	fixture_run(&f, 1000);
	CHECK(at.end == ERR_COMPACTED || strcmp(at.text, "-a=@7 | +a=1@8 +a=2@9(was 1) | ") == 0);
	unwatch(&at);
	fixture_close(&f);
}

TEST(store_watch, losing_the_leader_ends_all_watches)
{
	static const struct err lost = ERR_STATIC(ERR_UNAVAILABLE, "etcdserver: no leader");
	struct watcher a = { 0 };
	struct watcher b = { .lazy = true };
	struct watcher c = { 0 };
	struct watcher quiet = { 0 };

	open_fixture(0);
	watch(&a, "a", "", 0);
	watch(&b, "a", "", 0);
	watch(&quiet, "z", "", 0);
	do_put(&f, "a", "1");
	state_watches_cancel(f.state, &lost);
	state_watches_cancel(f.state, &lost);
	do_put(&f, "a", "2");
	fixture_run(&f, 10);
	CHECK_INT(a.end, ERR_UNAVAILABLE);
	CHECK_INT(b.end, ERR_UNAVAILABLE);
	CHECK_STR(a.text, "");
	CHECK_INT(store_watch_progress(a.watch), 1); /* A new watch from there misses nothing. */
	CHECK_INT(store_watch_progress(quiet.watch), 2);
	watch(&c, "a", "", 0); /* Later watches are not affected. */
	do_put(&f, "a", "3");
	fixture_run(&f, 10);
	CHECK_STR(c.text, "+a=3@4(was 2) | ");
	unwatch(&a);
	unwatch(&b);
	unwatch(&c);
	unwatch(&quiet);
	fixture_close(&f);
}

TEST(store_watch, watches_may_outlive_the_state)
{
	struct watcher w = { 0 };
	bool done = false;
	struct fixture *keep = &f;

	open_fixture(0);
	watch(&w, "a", "", 0);
	fixture_reopen(keep);
	fixture_run(&f, 10);
	CHECK_INT(w.end, ERR_CLOSED);
	CHECK(!done);
	unwatch(&w);
	fixture_close(&f);
}

static void close_it(struct store_watch *watch_)
{
	struct watcher *w = store_watch_data(watch_);

	w->ready++;
	store_watch_close(watch_);
	w->watch = NULL;
}

TEST(store_watch, a_watch_may_be_closed_in_its_callback)
{
	static const struct store_watch_ops closing = { close_it, on_cancel };
	struct watcher w[3] = { 0 };

	open_fixture(0);
	for (size_t i = 0; i < 3; i++) {
		struct store_watch_config config = { .loop = f.loop,
						     .ops = &closing,
						     .data = &w[i] };

		config.key = BYTES_STR("a");
		w[i].watch = state_watch_open(f.state, &config);
	}
	do_put(&f, "a", "1");
	do_put(&f, "a", "1");
	fixture_run(&f, 10);
	for (size_t i = 0; i < 3; i++)
		CHECK_INT(w[i].ready, 1);
	fixture_close(&f);
}

/* The index: each change wakes exactly those watches whose range has its key. */
TEST(store_watch, changes_wake_exactly_the_matching_ranges)
{
	static const struct {
		const char *key, *end;
	} ranges[] = {
		{ "a", "" },
		{ "b", "" },
		{ "a", "c" },
		{ "b", "\1" },
		{ "\1", "\1" },
		{ "ab", "b" },
		{ "/registry/", "/registry0" },
		{ "/registry/pods/", "/registry/pods0" },
		{ "/registry/pods/x/", "/registry/pods/x0" },
		{ "/registry/apps.k8s.io/deployments/", "/registry/apps.k8s.io/deployments0" },
		{ "/registry/apps.k8s.io/", "/registry/apps.k8s.io0" },
		{ "/registry/pods/a", "/registry/pods/b" },
		{ "/registry/p", "/registry/q" },
		{ "b", "a" },
	};
	static const char *const keys[] = {
		"a",
		"ab",
		"abc",
		"b",
		"c",
		"/registry/pods/x/1",
		"/registry/pods/a",
		"/registry/pods/ab",
		"/registry/podsx",
		"/registry/nodes/1",
		"/registry/apps.k8s.io/deployments/n/1",
		"/registry/apps.k8s.io/x/1",
		"/registry/x",
		"\3",
	};
	struct watcher w[2 * ARRAY_SIZE(ranges)] = { 0 };

	open_fixture(0);
	for (size_t i = 0; i < ARRAY_SIZE(w); i++) {
		w[i].lazy = true;
		watch(&w[i], ranges[i / 2].key, ranges[i / 2].end, 0);
	}
	for (size_t k = 0; k < ARRAY_SIZE(keys); k++) {
		do_put(&f, keys[k], "v");
		fixture_run(&f, 5);
		for (size_t i = 0; i < ARRAY_SIZE(w); i++) {
			ProtobufCBinaryData key = data_of(&f, ranges[i / 2].key);
			ProtobufCBinaryData end = data_of(&f, ranges[i / 2].end);
			struct bytes c = BYTES_STR(keys[k]);
			bool in = bytes_cmp(c, BYTES(key.data, key.len)) >= 0;

			if (end.len == 0)
				in = bytes_eq(c, BYTES(key.data, key.len));
			else if (!(end.len == 1 && end.data[0] == 0))
				in = in && bytes_cmp(c, BYTES(end.data, end.len)) < 0;
			if (w[i].ready != in)
				test_fail(__FILE__, __LINE__, "range %zu, key %s: woken %d times",
					  i / 2, keys[k], w[i].ready);
			w[i].ready = 0;
			w[i].text[0] = '\0';
			drain(&w[i]);
			CHECK((w[i].text[0] != '\0') == in);
			w[i].text[0] = '\0';
		}
	}
	for (size_t i = 0; i < ARRAY_SIZE(w); i++)
		unwatch(&w[i]);
	fixture_close(&f);
}
