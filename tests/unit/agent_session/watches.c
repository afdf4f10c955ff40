/* SPDX-License-Identifier: Apache-2.0 */
/* Watches over a session: events for the owner, requests to the next master, and invalid frames. */
#include <stdio.h>

#include "base/limits.h"
#include "base/rand.h"
#include "tests/lib/test.h"
#include "tests/unit/agent_session/fake_master.h"

struct test_watch {
	struct client_watch watch;
	struct fake *fake;
	void *kept;
	struct bytes kept_object;
	const char *stop_at; /* Cancels itself when this object arrives. */
	unsigned events;
};

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	static const char *const names[] = { "RESET", "PUT", "DELETE", "SYNCED", "PROGRESS" };
	struct test_watch *t = container_of(watch, struct test_watch, watch);

	t->events++;
	fake_record(t->fake, "%s%s%s@%lld", names[event->type], event->name[0] != '\0' ? " " : "",
		    event->name, (long long)event->revision);
	if (event->type == CLIENT_PUT && t->kept == NULL) {
		client_keep(t->fake->client, event->owner);
		t->kept = event->owner;
		t->kept_object = event->object;
	}
	if (t->stop_at != NULL && strcmp(event->name, t->stop_at) == 0)
		client_unwatch(t->fake->client, watch);
}

static void start_test(struct fake *f, struct test_watch *t)
{
	*t = (struct test_watch){ .watch = { .target = { .version = "v1", .resource = "pods" },
					     .field_selector = "spec.nodeName=n",
					     .on_event = on_event },
				  .fake = f };
	client_watch(f->client, &t->watch);
	fake_run(f, 1);
}

static void finish_test(struct test_watch *t)
{
	if (t->kept != NULL)
		client_release(t->fake->client, t->kept);
	if (t->stop_at == NULL)
		client_unwatch(t->fake->client, &t->watch);
	fake_close(t->fake);
}

#define LIST                                                                                       \
	"GET /api/v1/pods?watch=true&allowWatchBookmarks=true&sendInitialEvents=true&"             \
	"resourceVersionMatch=NotOlderThan&fieldSelector=spec.nodeName%3Dn|"
#define RESUME(revision)                                                                           \
	"GET /api/v1/pods?watch=true&allowWatchBookmarks=true&resourceVersion=" revision           \
	"&fieldSelector=spec.nodeName%3Dn|"

/* Sends two pods, and everything up to revision 7. */
static void send_list(struct fake *f)
{
	scoped_buf out = { 0 };

	fake_event(&out, "ADDED", "a", 3);
	fake_event(&out, "ADDED", "b", 5);
	fake_initial_end(&out, 7);
	/* In two parts, split inside a frame. */
	fake_answer(f, f->last_id, 200, BYTES(out.data, 30), false);
	fake_answer(f, f->last_id, 0, BYTES(out.data + 30, out.len - 30), false);
}

static void send_one(struct fake *f, const char *type, const char *name, int64_t revision)
{
	scoped_buf out = { 0 };

	fake_event(&out, type, name, revision);
	fake_answer(f, f->last_id, 0, buf_bytes(&out), false);
}

static void answer_beats(struct fake *f, unsigned seconds)
{
	while (seconds-- > 0) {
		fake_beat(f, f->last_beat, true);
		fake_run(f, 1000);
	}
}

TEST(watch, heartbeats_say_when_links_bring_no_pods)
{
	struct fake f;
	struct test_watch t;

	fake_open(&f, 2);
	session_report(f.session, true, 0);
	fake_welcome(&f, true);
	start_test(&f, &t);
	send_list(&f);
	answer_beats(&f, 60);
	fake_down(&f);
	fake_run(&f, 120000); /* No master answers. */
	while (f.link == NULL)
		fake_run(&f, 100);
	CHECK(!f.is_stalled);
	for (size_t i = 0; i < 6; i++) {
		fake_welcome(&f, true);
		answer_beats(&f, 4);
		fake_down(&f);
		fake_run(&f, 300);
	}
	CHECK(f.is_stalled);
	fake_welcome(&f, true);
	fake_answer(&f, f.last_id, 200, BYTES_STR(""), false);
	answer_beats(&f, 1);
	CHECK(!f.is_stalled);
	finish_test(&t);
}

TEST(watch, lists_then_follows_and_resumes_at_the_last_revision)
{
	struct fake f;
	struct test_watch t;

	fake_open(&f, 2);
	fake_welcome(&f, true);
	(void)fake_recorded(&f);
	start_test(&f, &t);
	CHECK_STR(fake_recorded(&f), "1 " LIST);
	send_list(&f);
	CHECK_STR(fake_recorded(&f), "RESET@0|PUT a@3|PUT b@5|SYNCED@7|");
	send_one(&f, "MODIFIED", "a", 8);
	send_one(&f, "DELETED", "b", 9);
	send_one(&f, "BOOKMARK", NULL, 12);
	CHECK_STR(fake_recorded(&f), "PUT a@8|DELETE b@9|PROGRESS@12|");
	fake_down(&f);
	fake_run(&f, 300);
	(void)fake_recorded(&f);
	fake_welcome(&f, true);
	CHECK_STR(fake_recorded(&f), "2 " RESUME("12"));
	fake_answer(&f, 2, 200, BYTES_STR(""), false);
	send_one(&f, "ADDED", "c", 15);
	CHECK_STR(fake_recorded(&f), "PUT c@15|");
	/* The server ends watches after some time; they resume without a delay. */
	fake_answer(&f, 2, 0, BYTES_STR(""), true);
	CHECK_STR(fake_recorded(&f), "3 " RESUME("15"));
	/* Retained objects are unchanged. */
	CHECK(memmem(t.kept_object.data, t.kept_object.len, "Pod", 3) != NULL);
	finish_test(&t);
}

TEST(watch, lists_again_after_its_revision_was_compacted)
{
	struct fake f;
	struct test_watch t;

	fake_open(&f, 2);
	fake_welcome(&f, true);
	start_test(&f, &t);
	send_list(&f);
	(void)fake_recorded(&f);
	send_one(&f, "ERROR", "Expired", 410);
	CHECK_STR(fake_recorded(&f), "cancel 1|");
	fake_run(&f, 300);
	CHECK_STR(fake_recorded(&f), "2 " LIST);
	send_list(&f);
	CHECK_STR(fake_recorded(&f), "RESET@0|PUT a@3|PUT b@5|SYNCED@7|");
	/* The resumed request is refused. */
	fake_answer(&f, 2, 0, BYTES_STR(""), true);
	CHECK_STR(fake_recorded(&f), "3 " RESUME("7"));
	fake_answer(&f, 3, 410, BYTES_STR(""), true);
	fake_run(&f, 300);
	CHECK_STR(fake_recorded(&f), "4 " LIST);
	finish_test(&t);
}

TEST(watch, an_interrupted_list_starts_again)
{
	struct fake f;
	struct test_watch t;
	scoped_buf out = { 0 };

	fake_open(&f, 1);
	fake_welcome(&f, true);
	start_test(&f, &t);
	(void)fake_recorded(&f);
	fake_event(&out, "ADDED", "a", 3);
	fake_answer(&f, 1, 200, buf_bytes(&out), false);
	CHECK_STR(fake_recorded(&f), "RESET@0|PUT a@3|");
	fake_down(&f);
	fake_run(&f, 300);
	(void)fake_recorded(&f);
	fake_welcome(&f, true);
	CHECK_STR(fake_recorded(&f), "2 " LIST);
	finish_test(&t);
}

TEST(watch, refused_requests_are_retried_with_back_off)
{
	struct fake f;
	struct test_watch t;
	uint64_t waited[9];

	fake_open(&f, 1);
	f.lively = true;
	fake_welcome(&f, true);
	start_test(&f, &t);
	for (unsigned id = 1; id < 9; id++) {
		uint64_t begun = world_now_ms(f.world);

		fake_answer(&f, id, 403, BYTES_STR(""), true);
		while (f.last_id == id)
			fake_run(&f, 10);
		waited[id] = world_now_ms(f.world) - begun;
		CHECK(waited[id] <= 10100);
		/* After two doublings the delay is longer than any random part. */
		CHECK(id < 3 || id > 7 || waited[id] > waited[id - 2]);
	}
	CHECK_INT(t.events, 0);
	finish_test(&t);
}

TEST(watch, only_status_200_has_events)
{
	static const unsigned statuses[] = { 100, 204, 302 };
	struct fake f;
	struct test_watch t;
	scoped_buf out = { 0 };

	fake_open(&f, 1);
	f.lively = true;
	fake_welcome(&f, true);
	start_test(&f, &t);
	fake_event(&out, "ADDED", "a", 3);
	for (unsigned id = 1; id <= ARRAY_SIZE(statuses); id++) {
		fake_answer(&f, id, statuses[id - 1], buf_bytes(&out), true);
		CHECK_INT(t.events, 0);
		fake_run(&f, 3000);
		CHECK_INT(f.last_id, id + 1);
	}
	finish_test(&t);
}

TEST(watch, can_be_canceled_inside_an_event)
{
	struct fake f;
	struct test_watch t;

	fake_open(&f, 1);
	fake_welcome(&f, true);
	start_test(&f, &t);
	t.stop_at = "a";
	(void)fake_recorded(&f);
	send_list(&f);
	CHECK_STR(fake_recorded(&f), "RESET@0|PUT a@3|cancel 1|");
	finish_test(&t);
}

/* Invalid data never causes a wrong event or a crash, and the watch recovers. */
TEST(watch, invalid_frames_start_the_watch_again)
{
	struct fake f;
	struct test_watch t;
	struct rng rng;
	static const uint8_t huge[] = { 0xff, 0xff, 0xff, 0xff, 1 };

	rng_seed(&rng, test_seed());
	fake_open(&f, 1);
	f.lively = true;
	fake_welcome(&f, true);
	start_test(&f, &t);
	send_list(&f);
	(void)fake_recorded(&f);
	fake_answer(&f, 1, 0, BYTES(huge, sizeof(huge)), false);
	CHECK_STR(fake_recorded(&f), "cancel 1|");
	fake_run(&f, 300);
	CHECK_STR(fake_recorded(&f), "2 " LIST);
	for (int round = 0; round < 300; round++) {
		uint8_t junk[64];
		uint64_t id = f.last_id;
		size_t len = 5 + rng_below(&rng, sizeof(junk) - 5);
		scoped_buf out = { 0 };

		for (size_t i = 0; i < len; i++)
			junk[i] = (uint8_t)rng_u64(&rng);
		if (round % 2 == 0) { /* A complete frame with invalid content. */
			junk[0] = junk[1] = junk[2] = 0;
			junk[3] = (uint8_t)(len - 4);
			buf_add(&out, junk, len);
		} else { /* A valid frame with one changed byte. */
			fake_event(&out, "MODIFIED", "a", 8);
			out.data[4 + rng_below(&rng, out.len - 4)] ^=
				(uint8_t)(1 + rng_below(&rng, 255));
		}
		fake_answer(&f, id, 200, buf_bytes(&out), false);
		fake_answer(&f, id, 0, BYTES_STR(""), true);
		fake_run(&f, 11000);
		CHECK(f.last_id > id);
		(void)fake_recorded(&f);
	}
	finish_test(&t);
}
