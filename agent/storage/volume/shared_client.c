/* SPDX-License-Identifier: Apache-2.0 */
/* wiring: see shared_client.h. */
#include "agent/storage/volume/shared_client.h"

#include "base/crash/owner.h"
#include "base/limits.h"

static void start_watch(struct client *client, struct client_watch *watch)
{
	client_watch(container_of(client, struct shared_client, client)->session, watch);
}

static void stop_watch(struct client *client, struct client_watch *watch)
{
	client_unwatch(container_of(client, struct shared_client, client)->session, watch);
}

struct shared_call {
	struct shared_client *client;
	struct client_call *owner;
	struct client_call sent;
	struct fair_item turn;
	uint64_t work_owner;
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
	INHERITED_WORK(call->work_owner);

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
	call->work_owner = work_owner_current();
	call->sent = *owner;
	call->sent.done = on_answer;
	fair_queue_push(&call->client->waiting_calls, owner->target.ns, &call->turn);
	send_calls(call->client);
}

void shared_client_init(struct shared_client *c, struct client *session)
{
	static const struct client_ops ops = { .call = queue_call,
					       .watch = start_watch,
					       .unwatch = stop_watch };

	*c = (struct shared_client){ .client.ops = &ops, .session = session };
	fair_queue_init(&c->waiting_calls);
}

void shared_client_deinit(struct shared_client *c)
{
	ASSERT(c->calls == 0);
}
