/* SPDX-License-Identifier: Apache-2.0 */
/* Shares of namespaces in the session of a node. The test stands for the session. */
#include "agent/storage/volume/shared_client.h"

#include "base/limits.h"
#include "tests/lib/test.h"

#define MANY 3000

struct rig {
	struct client session;
	struct list calls;
	struct shared_client shared;
};

static void on_call(struct client *c, struct client_call *call)
{
	list_push_back(&container_of(c, struct rig, session)->calls, &call->link);
}

static void on_done(struct client_call *call, const struct client_answer *answer)
{
	call->verb = "answered";
}

TEST(shared_client, namespaces_take_turns_with_their_calls)
{
	scoped_free struct client_call *all = mem_zalloc((MANY + 1) * sizeof(*all));
	int answered = 0;
	static const struct client_ops ops = { .call = on_call };
	struct rig r = { .session.ops = &ops };

	list_init(&r.calls);
	shared_client_init(&r.shared, &r.session);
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
	shared_client_deinit(&r.shared);
}
