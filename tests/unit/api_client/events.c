/* SPDX-License-Identifier: Apache-2.0 */
/* Events: counting, combining, dropping and sending. */
#include "api/client/events.h"
#include "api/machinery/cause/causes.h"
#include "base/cause/cause.h"
#include "base/limits.h"

#include <stdio.h>

#include "api/client/events_correlate.h"
#include "tests/lib/fake_client.h"
#include "tests/lib/test.h"

static const struct event_about pod = {
	.api_version = "v1", .kind = "Pod", .ns = "n", .name = "p", .uid = "u"
};
static const struct event_about node = { .kind = "Node", .name = "x", .uid = "x" };

static struct correlated step(struct correlate *c, struct arena *a, const char *message,
			      int64_t wall_ms)
{
	struct correlated is;

	correlate_step(c, a, &pod, EVENT_NORMAL, "R", message, wall_ms, "fresh", &is);
	return is;
}

TEST(events_correlate, equal_events_are_counted)
{
	struct correlated is;
	struct correlate c;
	struct arena a;

	arena_init(&a, 0);
	correlate_init(&c);
	is = step(&c, &a, "m", 1000);
	CHECK(!is.patch && !is.skip);
	CHECK_INT(is.count, 1);
	is = step(&c, &a, "m", 2000);
	CHECK(is.patch);
	CHECK_INT(is.count, 2);
	CHECK_INT(is.first_ms, 1000);
	is = step(&c, &a, "other", 2000);
	CHECK(!is.patch);
	correlate_deinit(&c);
	arena_deinit(&a);
}

TEST(events_correlate, the_tenth_similar_event_is_combined)
{
	struct correlated is = { 0 };
	struct correlate c;
	struct arena a;

	arena_init(&a, 0);
	correlate_init(&c);
	for (int i = 1; i <= 9; i++) {
		is = step(&c, &a, arena_printf(&a, "m%d", i), 1000);
		CHECK(!is.patch && !is.combined && strncmp(is.message, "m", 1) == 0);
	}
	is = step(&c, &a, "m10", 1000);
	CHECK_STR(is.message, "(combined from similar events): m10");
	CHECK(!is.patch && is.combined);
	is = step(&c, &a, "m11", 1000);
	CHECK_STR(is.message, "(combined from similar events): m11");
	CHECK(is.patch);
	/* Ten minutes later the count starts again. */
	is = step(&c, &a, "m12", 1000 + 601 * 1000);
	CHECK_STR(is.message, "m12");
	correlate_deinit(&c);
	arena_deinit(&a);
}

TEST(events_correlate, excessive_events_are_dropped)
{
	struct correlated is = { 0 };
	struct correlate c;
	struct arena a;

	arena_init(&a, 0);
	correlate_init(&c);
	for (int i = 0; i < 25; i++)
		CHECK(!step(&c, &a, "m", 1000).skip);
	CHECK(step(&c, &a, "m", 1000).skip);
	is = step(&c, &a, "m", 1000 + 300 * 1000);
	CHECK(!is.skip);
	CHECK_INT(is.count, 27);
	CHECK(step(&c, &a, "m", 1000 + 300 * 1000).skip);
	correlate_deinit(&c);
	arena_deinit(&a);
}

TEST(events_correlate, memory_is_bounded)
{
	struct correlate c;

	correlate_init(&c);
	for (int i = 0; i < 5000; i++) {
		struct arena a;
		struct correlated is;

		arena_init(&a, 0);
		correlate_step(
			&c, &a,
			&(struct event_about){ .kind = "Pod", .name = arena_printf(&a, "p%d", i) },
			EVENT_NORMAL, "R", "m", 1000, "f", &is);
		arena_deinit(&a);
	}
	CHECK_INT(c.counts.map.count, 4096);
	CHECK_INT(c.spam.map.count, 4096);
	correlate_deinit(&c);
}

TEST(events_correlate, a_series_is_written_after_its_second_event_and_then_rarely)
{
	static const struct {
		int64_t at_s;
		bool skip, patch;
		int count;
	} steps[] = {
		{ 0, false, false, 1 },   { 10, false, true, 2 },  { 20, true, true, 3 },
		{ 300, true, true, 4 },   { 380, false, true, 5 }, { 390, true, true, 6 },
		{ 800, false, false, 1 },
	};
	struct event_about about = pod;
	struct correlated is;
	struct correlate c;
	struct arena a;

	arena_init(&a, 0);
	correlate_init(&c);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		correlate_series_step(&c, &a, &about, EVENT_WARNING, "R", "A", steps[i].at_s * 1000,
				      "n", &is);
		CHECK_INT(is.skip, steps[i].skip);
		CHECK_INT(is.patch, steps[i].patch);
		CHECK_INT(is.count, steps[i].count);
	}
	/* The object has changed: a new Event. */
	about.revision = 7;
	correlate_series_step(&c, &a, &about, EVENT_WARNING, "R", "A", 800 * 1000, "n", &is);
	CHECK_INT(is.count, 1);
	correlate_deinit(&c);
	arena_deinit(&a);
}

struct world {
	struct fake_clock clock;
	struct fake_client client;
	struct events *events;
};

static void init_bench(struct world *w)
{
	fake_clock_init(&w->clock, 1);
	fake_client_init(&w->client, &w->clock);
	w->events = events_open(&w->client.client, &w->clock.clock, "c", "");
}

static void deinit_bench(struct world *w)
{
	events_close(w->events);
	fake_client_drop_calls(&w->client);
	fake_client_deinit(&w->client);
	fake_clock_deinit(&w->clock);
}

static void check_event(void *data, const char *ns, const char *name)
{
	struct world *w = data;
	struct arena a;
	struct value *e;

	arena_init(&a, 0);
	e = fake_client_get(&w->client, &a, "events", ns, name);
	CHECK(strncmp(name, strcmp(ns, "n") == 0 ? "p." : "x.", 2) == 0);
	CHECK(value_is(value_path(e, "source.component"), "c"));
	if (strcmp(ns, "n") == 0) {
		CHECK_INT(value_integer(value_get(e, "count")), 2);
		CHECK(value_is(value_path(e, "involvedObject.uid"), "u"));
		CHECK(value_is(value_get(e, "firstTimestamp"), "2026-01-01T00:00:00Z"));
		CHECK(value_is(value_get(e, "lastTimestamp"), "2026-01-01T00:01:00Z"));
	} else {
		/* Events of cluster-scoped objects are in this namespace. */
		CHECK_STR(ns, "default");
	}
	arena_deinit(&a);
}

TEST(events, are_created_and_counted_up)
{
	struct world w;

	init_bench(&w);
	events_emit(w.events, &pod, EVENT_NORMAL, "R", "m");
	events_emit(w.events, &node, EVENT_WARNING, "R", "m");
	fake_client_run(&w.client, 60000);
	events_emit(w.events, &pod, EVENT_NORMAL, "R", "m");
	fake_client_run(&w.client, 60000);
	CHECK_INT(fake_client_count(&w.client, "events"), 2);
	fake_client_each(&w.client, "events", check_event, &w);
	deinit_bench(&w);
}

static void check_cause(void *data, const char *ns, const char *name)
{
	struct world *w = data;
	scoped_arena a = { 0 };
	const struct value *e = fake_client_get(&w->client, &a, "events", ns, name);
	const bool is_last = strstr(value_get_cstr(&a, e, "message"), "last") != NULL;

	CHECK_STR(cause_name(cause_of_event(e)), is_last ? "" : "QuotaExceeded");
}

TEST(events, of_different_causes_are_not_combined)
{
	scoped_arena a = { 0 };
	struct world w;

	init_bench(&w);
	for (int i = 0; i < 12; i++)
		events_emit_because(w.events, &pod, EVENT_WARNING, "R", arena_printf(&a, "%d", i),
				    CAUSE(QuotaExceeded));
	events_emit(w.events, &pod, EVENT_WARNING, "R", "last");
	fake_client_run(&w.client, 60000);
	CHECK_INT(fake_client_count(&w.client, "events"), 11);
	fake_client_each(&w.client, "events", check_cause, &w);
	deinit_bench(&w);
}

TEST(events, of_a_container_suppress_no_warning_with_another_reason)
{
	struct event_about container = pod;
	struct world w;

	container.field_path = "spec.containers{c}";
	init_bench(&w);
	for (int i = 0; i < 30; i++) {
		events_emit(w.events, &container, EVENT_NORMAL, "Pulled", "m");
		events_emit(w.events, &container, EVENT_WARNING, "BackOff", "m");
	}
	events_emit(w.events, &container, EVENT_WARNING, "Failed", "m");
	fake_client_run(&w.client, 60000);
	CHECK_INT(fake_client_count(&w.client, "events"), 3);
	deinit_bench(&w);
}

TEST(events, expired_events_are_created_again)
{
	struct world w;

	init_bench(&w);
	events_emit(w.events, &pod, EVENT_NORMAL, "R", "m");
	fake_client_run(&w.client, 1000);
	/* The Event has expired. */
	fake_client_fail(&w.client, &(struct fake_fault){ .verb = "patch",
							  .kind = FAKE_REFUSE,
							  .code = ERR_NOT_FOUND,
							  .message = "gone",
							  .times = 1 });
	events_emit(w.events, &pod, EVENT_NORMAL, "R", "m");
	fake_client_run(&w.client, 2000);
	buf_add_byte(&w.client.transcript, '\0');
	CHECK(strstr(strstr((char *)w.client.transcript.data, "patch events"), "create events") !=
	      NULL);
	deinit_bench(&w);
}

static void emit_about(struct world *w, int i)
{
	char name[16];

	snprintf(name, sizeof(name), "p%d", i);
	events_emit(w->events, &(struct event_about){ .kind = "Pod", .ns = "n", .name = name },
		    EVENT_NORMAL, "R", "m");
}

TEST(events, are_dropped_beyond_the_share_of_their_namespace)
{
	struct world w;

	init_bench(&w);
	for (int i = 0; i < LIMIT_EVENTS_PENDING + 500; i++)
		emit_about(&w, i);
	events_emit(w.events, &node, EVENT_NORMAL, "R", "m");
	fake_client_run(&w.client, 1000);
	/* One that is sent immediately, half of the queue, and that of another namespace. */
	CHECK_INT(fake_client_count(&w.client, "events"), LIMIT_EVENTS_PENDING / 2 + 2);
	deinit_bench(&w);
}

static void count_up(void *data)
{
	++*(int *)data;
}

TEST(events, callers_that_wait_for_room_lose_none)
{
	struct world w;
	int calls = 0, i = 0;

	init_bench(&w);
	events_set_parallel(w.events, count_up, &calls);
	for (int round = 1; round <= 2; round++) {
		while (!events_full(w.events))
			emit_about(&w, i++);
		for (int in_progress = 0; in_progress < EVENTS_RESERVE; in_progress++)
			emit_about(&w, i++);
		CHECK_INT(calls, round - 1);
		fake_client_run(&w.client, (uint64_t)round * 1000);
		CHECK_INT(calls, round);
	}
	CHECK_INT(fake_client_count(&w.client, "events"), i);
	deinit_bench(&w);
}

TEST(events, changes_of_one_event_are_sent_in_order)
{
	struct world w;

	init_bench(&w);
	events_set_parallel(w.events, count_up, &(int){ 0 });
	for (int i = 0; i < 5; i++)
		events_emit(w.events, &pod, EVENT_NORMAL, "R", "m");
	emit_about(&w, 1);
	fake_client_run(&w.client, 1000);
	CHECK_INT(fake_client_count(&w.client, "events"), 2);
	buf_add_byte(&w.client.transcript, '\0');
	/* A patch that arrives before its create would fail. */
	CHECK(strstr((char *)w.client.transcript.data, "->") == NULL);
	deinit_bench(&w);
}

static void check_series(void *data, const char *ns, const char *name)
{
	struct world *w = data;
	struct arena a;
	struct value *e;

	arena_init(&a, 0);
	e = fake_client_get(&w->client, &a, "events", ns, name);
	CHECK(value_is(value_get(e, "eventTime"), "2026-01-01T00:00:00.000000Z"));
	CHECK(value_is(value_get(e, "action"), "A"));
	CHECK(value_is(value_path(e, "related.name"), "x"));
	CHECK(value_is(value_get(e, "reportingInstance"), "c-"));
	CHECK_INT(value_integer(value_path(e, "series.count")), 2);
	CHECK(value_get(e, "count") == NULL && value_get(e, "firstTimestamp") == NULL);
	arena_deinit(&a);
}

TEST(events, support_the_newer_form)
{
	struct world w;

	init_bench(&w);
	for (int i = 0; i < 3; i++)
		events_emit_action(w.events, &pod, &node, EVENT_WARNING, "R", "A", "m");
	fake_client_run(&w.client, 1000);
	CHECK_INT(fake_client_count(&w.client, "events"), 1);
	fake_client_each(&w.client, "events", check_series, &w);
	deinit_bench(&w);
}
