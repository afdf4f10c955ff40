/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches that want few of their window's changes: of a value, a key or a namespace.
 */
#include <stdio.h>

#include "tests/unit/store/state/state_fixture.h"
#include "base/rand.h"

static struct fixture f;

/* Test values begin with a digit that selects them: "1 ..."; an empty one has none, and that of "?"
 * is not known. */
static struct bytes read_digit(struct bytes stored, struct bytes name)
{
	CHECK(bytes_eq_str(name, "digit"));
	if (stored.len > 0 && stored.data[0] == '?')
		return BYTES(NULL, 0);
	return stored.len == 0 ? BYTES("", 0) : BYTES(stored.data, 1);
}

#define CHANGES_MAX 6000

struct watcher {
	struct store_watch *watch;
	const char *value; /* NULL: no selection. */
	int ready;
	bool lazy;
	size_t max;
	size_t count, strange;
	int64_t revisions[CHANGES_MAX]; /* Of events whose object has or had the value. */
};

static bool is_selected(const struct watcher *w, const struct store_kv *kv)
{
	return w->value == NULL ||
	       (kv != NULL &&
		bytes_eq_str(BYTES(kv->data + kv->key_len, kv->value_len > 0 ? 1 : 0), w->value));
}

static void drain(struct watcher *w)
{
	struct store_event events[64];
	int64_t progress;
	bool fragment;
	size_t n;

	while ((n = store_watch_next(w->watch, events, w->max, &fragment, &progress)) > 0) {
		for (size_t i = 0; i < n; i++) {
			if ((events[i].deleted || !is_selected(w, events[i].kv)) &&
			    !is_selected(w, events[i].prev)) {
				w->strange++;
				continue;
			}
			CHECK(w->count < CHANGES_MAX);
			w->revisions[w->count++] = events[i].kv->mod_revision;
		}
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
	test_fail(__FILE__, __LINE__, "the watch has ended: %s", e->message);
}

static const struct store_watch_ops ops = { on_ready, on_cancel };

static void watch(struct watcher *w, const char *key, const char *end, const char *value)
{
	struct store_watch_config config = { .key = BYTES_STR(key),
					     .range_end = BYTES_STR(end),
					     .prev = true,
					     .loop = f.loop,
					     .ops = &ops,
					     .data = w };

	if (value != NULL)
		config.only = (struct store_watch_value){ .read = read_digit,
							  .name = BYTES_STR("digit"),
							  .value = BYTES_STR(value) };
	w->value = value;
	w->max = 64;
	w->watch = state_watch_open(f.state, &config);
}

#define PODS "/registry/pods/", "/registry/pods0"

TEST(store_watch_values, a_change_wakes_those_that_select_its_old_or_new_value)
{
	static const struct {
		const char *put; /* NULL: delete */
		int woken[4];    /* Of the watches of "1", "2", "" and of everything. */
	} steps[] = {
		{ "1", { 1, 0, 0, 1 } },  { "1 more", { 1, 0, 0, 1 } }, { "2", { 1, 1, 0, 1 } },
		{ "3", { 0, 1, 0, 1 } },  { "", { 0, 0, 1, 1 } },       { "1", { 1, 0, 1, 1 } },
		{ NULL, { 1, 0, 0, 1 } }, { "2", { 0, 1, 0, 1 } },      { "?", { 1, 1, 1, 1 } },
		{ "2", { 1, 1, 1, 1 } },
	};
	struct watcher w[4] = { 0 };

	fixture_open(&f, test_seed(), NULL);
	watch(&w[0], PODS, "1");
	watch(&w[1], PODS, "2");
	watch(&w[2], PODS, "");
	watch(&w[3], PODS, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		if (steps[i].put != NULL)
			do_put(&f, "/registry/pods/a", steps[i].put);
		else
			do_delete(&f, "/registry/pods/a", "");
		do_put(&f, "/registry/nodes/a", "1");
		fixture_run(&f, 5);
		for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
			if (w[k].ready != steps[i].woken[k])
				test_fail(__FILE__, __LINE__, "step %zu woke watch %zu %d times", i,
					  k, w[k].ready);
			w[k].ready = 0;
		}
	}
	for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
		/* Only what might have the value. */
		CHECK_INT(w[k].strange, k == 1 || k == 3 ? 0 : 2);
		CHECK_INT(store_watch_progress(w[k].watch), 1 + 2 * ARRAY_SIZE(steps));
		store_watch_close(w[k].watch);
	}
	fixture_close(&f);
}

static bool equal_digits(struct bytes old, struct bytes new, struct bytes name)
{
	return bytes_eq(read_digit(old, name), read_digit(new, name));
}

TEST(store_watch_values, a_comparison_leaves_out_changes_between_equal_objects)
{
	static const struct {
		const char *put; /* NULL: delete */
		int woken;
	} steps[] = { { "1", 1 },      { "1 more", 0 }, { "2", 1 },
		      { "2 more", 0 }, { NULL, 1 },     { "2", 1 } };
	struct watcher w = { .max = 64 };
	struct watcher same = { .max = 64 };
	struct store_watch_config config = { .key = BYTES_STR("/registry/pods/"),
					     .range_end = BYTES_STR("/registry/pods0"),
					     .only = { .equal = equal_digits,
						       .name = BYTES_STR("digit") },
					     .prev = true,
					     .ops = &ops };

	fixture_open(&f, test_seed(), NULL);
	config.loop = f.loop;
	config.data = &w;
	w.watch = state_watch_open(f.state, &config);
	config.data = &same;
	same.watch = state_watch_open(f.state, &config);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		if (steps[i].put != NULL)
			do_put(&f, "/registry/pods/a", steps[i].put);
		else
			do_delete(&f, "/registry/pods/a", "");
		fixture_run(&f, 5);
		CHECK_INT(w.ready, steps[i].woken);
		CHECK_INT(same.ready, steps[i].woken);
		w.ready = same.ready = 0;
		CHECK_INT(store_watch_progress(w.watch), 2 + i);
	}
	CHECK_INT(w.count, 4);
	store_watch_close(w.watch);
	store_watch_close(same.watch);
	fixture_close(&f);
}

/* Reads only what it wants, even when it was behind for a while. */
TEST(store_watch_values, a_watch_that_is_behind_gets_no_changes_of_others)
{
	struct watcher w = { .lazy = true };
	struct watcher key = { .lazy = true };
	char name[32];

	fixture_open(&f, test_seed(), NULL);
	watch(&w, PODS, "1");
	watch(&key, "/registry/pods/7", "", NULL);
	for (int i = 0; i < 1000; i++) {
		snprintf(name, sizeof(name), "/registry/pods/%d", i % 100);
		do_put(&f, name, i % 10 == 0 ? "1" : "2");
	}
	fixture_run(&f, 5);
	drain(&w);
	drain(&key);
	CHECK_INT(w.count, 100);
	CHECK_INT(w.strange, 0);
	CHECK_INT(key.count, 10);
	store_watch_close(w.watch);
	store_watch_close(key.watch);
	fixture_close(&f);
}

/* As after a failover, when watches resume at the revision that they know. */
TEST(store_watch_values, a_watch_from_an_old_revision_gets_no_changes_of_others)
{
	struct watcher w[3] = { 0 };
	char name[32];

	fixture_open(&f, test_seed(), NULL);
	for (int i = 0; i < 6000; i++) { /* More than the memo has. */
		snprintf(name, sizeof(name), "/registry/pods/%d", i % 100);
		do_put(&f, name, i % 10 == 0 ? "1" : i % 10 == 1 ? "2" : "3");
	}
	for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
		struct store_watch_config config = {
			.key = BYTES_STR("/registry/pods/"),
			.range_end = BYTES_STR("/registry/pods0"),
			.only = { .read = read_digit, .name = BYTES_STR("digit") },
			.start_revision = 2,
			.prev = true,
			.loop = f.loop,
			.ops = &ops,
			.data = &w[k],
		};

		w[k].value = (const char *[]){ "1", "2", "4" }[k];
		w[k].max = 64;
		config.only.value = BYTES_STR(w[k].value);
		w[k].watch = state_watch_open(f.state, &config);
	}
	fixture_run(&f, 5);
	for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
		CHECK_INT(w[k].count, k == 2 ? 0 : 600);
		CHECK_INT(w[k].strange, 0);
		CHECK_INT(store_watch_progress(w[k].watch), 6001);
		store_watch_close(w[k].watch);
	}
	fixture_close(&f);
}

/* What each watch of the random test must get. */
static bool is_expected(const struct watcher *w, const struct watcher *key_watch, int key,
			const char *old, const char *now)
{
	if (w == key_watch)
		return key == 3;
	return w->value == NULL || (old != NULL && strcmp(old, w->value) == 0) ||
	       (now != NULL && strcmp(now, w->value) == 0);
}

TEST(store_watch_values, no_change_is_missed_or_repeated_at_any_speed)
{
	static const char *const values[] = { "", "1", "2", "3" };
	static struct watcher w[6], expected[6];
	const char *now[20] = { 0 };
	struct rng r;

	rng_seed(&r, test_seed());
	f.window_bytes = rng_chance(&r, 500) ? 20000 : 0; /* Some fall out of the window. */
	fixture_open(&f, test_seed(), NULL);
	for (size_t i = 0; i < ARRAY_SIZE(values); i++)
		watch(&w[i], PODS, values[i]);
	watch(&w[4], "/registry/pods/3", "", NULL);
	watch(&w[5], PODS, NULL);
	for (int i = 0; i < 5000; i++) {
		int key = (int)rng_below(&r, ARRAY_SIZE(now));
		const char *next = rng_chance(&r, 100) ? NULL : values[rng_below(&r, 4)];
		char name[32];

		if (next == NULL && now[key] == NULL)
			continue;
		snprintf(name, sizeof(name), "/registry/pods/%d", key);
		if (next != NULL)
			do_put(&f, name, next);
		else
			do_delete(&f, name, "");
		for (size_t k = 0; k < ARRAY_SIZE(w); k++)
			if (is_expected(&w[k], &w[4], key, now[key], next))
				expected[k].revisions[expected[k].count++] = f.last.r.revision;
		now[key] = next;
		if (rng_chance(&r, 50))
			fixture_run(&f, rng_below(&r, 10));
		if (rng_chance(&r, 5)) {
			struct watcher *one = &w[rng_below(&r, ARRAY_SIZE(w))];

			one->lazy = !one->lazy;
			one->max = 1 + rng_below(&r, 64);
			if (!one->lazy)
				drain(one);
		}
	}
	for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
		w[k].lazy = false;
		drain(&w[k]);
	}
	fixture_run(&f, 1000);
	for (size_t k = 0; k < ARRAY_SIZE(w); k++) {
		CHECK_INT(w[k].count, expected[k].count);
		CHECK(memcmp(w[k].revisions, expected[k].revisions,
			     w[k].count * sizeof(w[k].revisions[0])) == 0);
		store_watch_close(w[k].watch);
	}
	fixture_close(&f);
}
