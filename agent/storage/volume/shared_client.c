/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: see shared_client.h. The states of a watch:
 *
 *   RESTING --its namespace has room--> WATCHING
 *      ^  '--otherwise--> QUEUED --its turn--> LISTING
 *      '------------- SYNCED, or a timeout -------'
 */
#include "agent/storage/volume/shared_client.h"

#include "base/limits.h"
#include "base/sm.h"

#define LISTS_MAX       16
#define LIST_TIMEOUT_MS 15000
#define REST_MS         60000

/* ---- watches ---- */

enum state { RESTING, QUEUED, LISTING, WATCHING };

static const struct sm_state states[] = {
	[RESTING] = { "resting", SM_TO(QUEUED) | SM_TO(WATCHING), false },
	[QUEUED] = { "queued", SM_TO(LISTING), false },
	[LISTING] = { "listing", SM_TO(RESTING), false },
	[WATCHING] = { "watching", 0, true },
};
static const struct sm_conf conf = { "watch for a pod", states, ARRAY_SIZE(states) };

struct shared_watch {
	struct shared_client *client;
	struct client_watch *owner;
	struct client_watch sent;
	struct sm sm;
	struct flow_share *share; /* While WATCHING. */
	struct fair_item turn;    /* While QUEUED. */
	struct loop_timer timer;  /* Ends LISTING and RESTING. */
};

static void start_lists(struct shared_client *c)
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
	client_unwatch(w->client->session, &w->sent);
	w->client->lists--;
	sm_move(&w->sm, RESTING);
	start_lists(w->client);
}

static void place_watch(struct shared_watch *w)
{
	struct shared_client *c = w->client;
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

static void start_watch(struct client *client, struct client_watch *watch)
{
	struct shared_watch *w = NEW(struct shared_watch);

	w->client = container_of(client, struct shared_client, client);
	w->owner = watch;
	w->sent = *watch;
	w->sent.on_event = on_event;
	watch->internal = w;
	sm_init(&w->sm, &conf, RESTING);
	loop_timer_init(&w->timer, w->client->loop, on_timer);
	place_watch(w);
}

static void stop_watch(struct client *client, struct client_watch *watch)
{
	struct shared_watch *w = watch->internal;

	if (sm_state(&w->sm) == WATCHING) {
		client_unwatch(w->client->session, &w->sent);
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

/* ---- calls ---- */

struct shared_call {
	struct shared_client *client;
	struct client_call *owner;
	struct client_call sent;
	struct fair_item turn;
};

static void send_calls(struct shared_client *c)
{
	while (c->calls < LIMIT_NODE_POD_CALLS && fair_queue_first(&c->waiting_calls) != NULL) {
		struct fair_item *turn = fair_queue_pop(&c->waiting_calls);

		c->calls++;
		client_call(c->session, &container_of(turn, struct shared_call, turn)->sent);
	}
}

static void on_answer(struct client_call *sent, const struct client_answer *answer)
{
	struct shared_call *call = container_of(sent, struct shared_call, sent);

	call->client->calls--;
	send_calls(call->client);
	call->owner->done(call->owner, answer); /* May end the client. */
	free(call);
}

static void queue_call(struct client *client, struct client_call *owner)
{
	struct shared_call *call = NEW(struct shared_call);

	call->client = container_of(client, struct shared_client, client);
	call->owner = owner;
	call->sent = *owner;
	call->sent.done = on_answer;
	fair_queue_push(&call->client->waiting_calls, owner->target.ns, &call->turn);
	send_calls(call->client);
}

void shared_client_init(struct shared_client *c, struct client *session, struct loop *loop)
{
	static const struct client_ops ops = { .call = queue_call,
					       .watch = start_watch,
					       .unwatch = stop_watch };

	*c = (struct shared_client){ .client.ops = &ops, .session = session, .loop = loop };
	fair_queue_init(&c->waiting_lists);
	fair_queue_init(&c->waiting_calls);
}

void shared_client_deinit(struct shared_client *c)
{
	ASSERT(c->calls == 0 && c->lists == 0);
	flow_pool_deinit(&c->watches);
}
