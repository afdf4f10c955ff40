/* SPDX-License-Identifier: Apache-2.0 */
/* Shares of namespaces in the session of a node, in virtual time. The test stands for the session. */
#include "agent/storage/volume/shared_client.h"

#include "base/limits.h"
#include "tests/lib/test.h"

#define MANY  3000
#define SHARE (LIMIT_NODE_POD_WATCHES / 2)

struct rig {
	struct client session;
	struct list unanswered, calls;
	int open, most_open;
	struct world *world;
	struct shared_client shared;
};

struct counted_watch {
	struct client_watch watch;
	int lists;
};

static void on_call(struct client *c, struct client_call *call)
{
	list_push_back(&container_of(c, struct rig, session)->calls, &call->link);
}

static void on_watch(struct client *c, struct client_watch *watch)
{
	struct rig *r = container_of(c, struct rig, session);

	list_push_back(&r->unanswered, &watch->link);
	r->open++;
	r->most_open = max(r->most_open, r->open);
}

static void on_unwatch(struct client *c, struct client_watch *watch)
{
	list_remove(&watch->link);
	container_of(c, struct rig, session)->open--;
}

static void rig_open(struct rig *r)
{
	static const struct client_ops ops = { .call = on_call,
					       .watch = on_watch,
					       .unwatch = on_unwatch };

	*r = (struct rig){ .session.ops = &ops, .world = world_new(1) };
	list_init(&r->unanswered);
	list_init(&r->calls);
	shared_client_init(&r->shared, &r->session, world_loop_new(r->world, "agent"));
}

static void rig_close(struct rig *r)
{
	CHECK_INT(r->open, 0);
	shared_client_deinit(&r->shared);
	world_free(r->world);
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	container_of(watch, struct counted_watch, watch)->lists++;
}

static void answer_watches_after(struct rig *r, uint64_t ms)
{
	world_run_until(r->world, world_now_ms(r->world) + ms);
	while (!list_empty(&r->unanswered)) {
		struct client_watch *w =
			container_of(r->unanswered.next, struct client_watch, link);

		list_remove(&w->link);
		w->on_event(w, &(struct client_event){ .type = CLIENT_SYNCED });
	}
}

TEST(shared_client, watches_beyond_a_share_are_listed_until_there_is_room)
{
	scoped_free struct counted_watch *all = mem_zalloc((MANY + 1) * sizeof(*all));
	struct rig r;

	rig_open(&r);
	for (int i = 0; i <= MANY; i++) {
		all[i].watch = (struct client_watch){ .target.ns = i < MANY ? "large" : "small",
						      .on_event = on_event };
		client_watch(&r.shared.client, &all[i].watch);
	}
	answer_watches_after(&r, 40000); /* The first lists time out. */
	CHECK_INT(r.open, SHARE + 1);
	answer_watches_after(&r, 61000);
	for (int i = 0; i <= MANY; i++)
		CHECK_INT(all[i].lists, i < SHARE || i == MANY ? 1 : 2);
	CHECK(r.most_open < SHARE + 32);
	for (int i = 0; i < SHARE; i++)
		client_unwatch(&r.shared.client, &all[i].watch);
	CHECK_INT(r.open, 1);
	world_run_until(r.world, world_now_ms(r.world) + 61000);
	CHECK(r.open > SHARE);
	for (int i = SHARE; i <= MANY; i++)
		client_unwatch(&r.shared.client, &all[i].watch);
	rig_close(&r);
}

static void on_done(struct client_call *call, const struct client_answer *answer)
{
	call->verb = "answered";
}

TEST(shared_client, namespaces_take_turns_with_their_calls)
{
	scoped_free struct client_call *all = mem_zalloc((MANY + 1) * sizeof(*all));
	int answered = 0;
	struct rig r;

	rig_open(&r);
	for (int i = 0; i <= MANY; i++) {
		all[i] = (struct client_call){ .verb = "get",
					       .target.ns = i < MANY ? "large" : "small",
					       .done = on_done };
		client_call(&r.shared.client, &all[i]);
	}
	while (!list_empty(&r.calls)) {
		struct client_call *call = container_of(r.calls.next, struct client_call, link);

		list_remove(&call->link);
		call->done(call, &(struct client_answer){ 0 });
		if (++answered == LIMIT_NODE_POD_CALLS + 2)
			CHECK_STR(all[MANY].verb, "answered");
	}
	CHECK_INT(answered, MANY + 1);
	rig_close(&r);
}
