/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see watch_shares.h. The states of a watch:
 *
 *   RESTING --its namespace has room--> WATCHING
 *      ^  '--otherwise--> QUEUED --its turn--> LISTING
 *      '------------- SYNCED, or a timeout -------'
 */
#include "agent/node/session/watch_shares.h"

#include "base/limits.h"
#include "base/sm.h"

#define LISTS_MAX       16
#define LIST_TIMEOUT_MS 15000
#define REST_MS         60000

enum state { RESTING, QUEUED, LISTING, WATCHING };

static const struct sm_state states[] = {
	[RESTING] = { "resting", SM_TO(QUEUED) | SM_TO(WATCHING), false },
	[QUEUED] = { "queued", SM_TO(LISTING), false },
	[LISTING] = { "listing", SM_TO(RESTING), false },
	[WATCHING] = { "watching", 0, true },
};
static const struct sm_conf conf = { "watch in a namespace", states, ARRAY_SIZE(states) };

struct shared_watch {
	struct watch_shares *shares;
	struct client_watch *owner;
	struct client_watch sent;
	struct sm sm;
	struct flow_share *share; /* While WATCHING. */
	struct fair_item turn;    /* While QUEUED. */
	struct loop_timer timer;  /* Ends LISTING and RESTING. */
};

static void start_lists(struct watch_shares *c)
{
	while (c->lists < LISTS_MAX && fair_queue_first(&c->waiting_lists) != NULL) {
		struct fair_item *turn = fair_queue_pop(&c->waiting_lists);
		struct shared_watch *w = container_of(turn, struct shared_watch, turn);

		c->lists++;
		sm_move(&w->sm, LISTING);
		loop_timer_start(&w->timer, LIST_TIMEOUT_MS);
		client_watch(c->session, &w->sent);
	}
}

static void end_list(struct shared_watch *w)
{
	client_unwatch(w->shares->session, &w->sent);
	w->shares->lists--;
	sm_move(&w->sm, RESTING);
	start_lists(w->shares);
}

static void place_watch(struct shared_watch *w)
{
	struct watch_shares *c = w->shares;
	const struct flow_client ns = { .name = w->sent.target.ns };

	if (flow_pool_has_room(&c->watches, ns, LIMIT_NODE_POD_WATCHES)) {
		sm_move(&w->sm, WATCHING);
		w->share = flow_pool_take(&c->watches, ns, 1);
		client_watch(c->session, &w->sent);
		return;
	}
	sm_move(&w->sm, QUEUED);
	fair_queue_push(&c->waiting_lists, ns.name, &w->turn);
	start_lists(c);
}

static void on_timer(struct loop_timer *timer)
{
	struct shared_watch *w = container_of(timer, struct shared_watch, timer);

	if (sm_state(&w->sm) == LISTING)
		end_list(w);
	place_watch(w);
}

static void on_event(struct client_watch *sent, const struct client_event *event)
{
	struct shared_watch *w = container_of(sent, struct shared_watch, sent);

	if (event->type == CLIENT_SYNCED && sm_state(&w->sm) == LISTING) {
		end_list(w);
		loop_timer_start(&w->timer, REST_MS);
	}
	w->owner->on_event(w->owner, event); /* May free w. */
}

void watch_shares_start(struct watch_shares *c, struct client_watch *watch)
{
	struct shared_watch *w = NEW(struct shared_watch);

	w->shares = c;
	w->owner = watch;
	w->sent = *watch;
	w->sent.on_event = on_event;
	watch->internal = w;
	sm_init(&w->sm, &conf, RESTING);
	loop_timer_init(&w->timer, w->shares->loop, on_timer);
	place_watch(w);
}

void watch_shares_stop(struct client_watch *watch)
{
	struct shared_watch *w = watch->internal;

	if (sm_state(&w->sm) == WATCHING) {
		client_unwatch(w->shares->session, &w->sent);
		flow_share_give_back(w->share, 1);
	} else if (sm_state(&w->sm) == LISTING) {
		end_list(w);
	} else if (sm_state(&w->sm) == QUEUED) {
		fair_queue_remove(&w->turn);
	}
	loop_timer_stop(&w->timer);
	watch->internal = NULL;
	free(w);
}

void watch_shares_init(struct watch_shares *c, struct client *session, struct loop *loop)
{
	*c = (struct watch_shares){ .session = session, .loop = loop };
	fair_queue_init(&c->waiting_lists);
}

void watch_shares_deinit(struct watch_shares *c)
{
	ASSERT(c->lists == 0);
	flow_pool_deinit(&c->watches);
}
