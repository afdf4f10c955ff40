/* SPDX-License-Identifier: Apache-2.0 */
/* Shares of namespaces in the session of a node, in virtual time. The test stands for the session. */
#include "agent/node/session/watch_shares.h"

#include "base/limits.h"
#include "tests/lib/test.h"

#define MANY  3000
#define SHARE (LIMIT_NODE_POD_WATCHES / 2)

struct rig {
	struct client session;
	struct list unanswered;
	int open, most_open;
	struct world *world;
	struct watch_shares shared;
};

struct counted_watch {
	struct client_watch watch;
	int lists;
};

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
	static const struct client_ops ops = { .watch = on_watch, .unwatch = on_unwatch };

	*r = (struct rig){ .session.ops = &ops, .world = world_new(1) };
	list_init(&r->unanswered);
	watch_shares_init(&r->shared, &r->session, world_loop_new(r->world, "agent"));
}

static void rig_close(struct rig *r)
{
	CHECK_INT(r->open, 0);
	watch_shares_deinit(&r->shared);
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

TEST(watch_shares, watches_beyond_a_share_are_listed_until_there_is_room)
{
	scoped_free struct counted_watch *all = mem_zalloc((MANY + 1) * sizeof(*all));
	struct rig r;

	rig_open(&r);
	for (int i = 0; i <= MANY; i++) {
		all[i].watch = (struct client_watch){ .target.ns = i < MANY ? "large" : "small",
						      .on_event = on_event };
		watch_shares_start(&r.shared, &all[i].watch);
	}
	answer_watches_after(&r, 40000); /* The first lists time out. */
	CHECK_INT(r.open, SHARE + 1);
	answer_watches_after(&r, 61000);
	for (int i = 0; i <= MANY; i++)
		CHECK_INT(all[i].lists, i < SHARE || i == MANY ? 1 : 2);
	CHECK(r.most_open < SHARE + 32);
	for (int i = 0; i < SHARE; i++)
		watch_shares_stop(&all[i].watch);
	CHECK_INT(r.open, 1);
	world_run_until(r.world, world_now_ms(r.world) + 61000);
	CHECK(r.open > SHARE);
	for (int i = SHARE; i <= MANY; i++)
		watch_shares_stop(&all[i].watch);
	rig_close(&r);
}
