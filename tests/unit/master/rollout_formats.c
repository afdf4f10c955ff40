/* SPDX-License-Identifier: Apache-2.0 */
/* Stored plans that no leader of this release has written. */
#include "api/server/orders/orders.h"
#include "master/rollout/formats.h"
#include "master/rollout/step.h"
#include "tests/lib/test.h"

#define MACHINES 3

static const char *const names[MACHINES] = { "a", "b", "c" };

static void *make_empty(struct arena *a, const ProtobufCMessageDescriptor *type)
{
	return orders_unpack(a, type, BYTES_STR(""));
}

TEST(rollout_formats, what_a_later_release_has_added_is_kept)
{
	/* RUNNING with a request; node "n" in stage 99 and with a field 30; a field 31. */
	static const char text[] =
		"\x08\x01\x1a\x02\x08\x01\x22\x08\x0a\x01n\x18\x63\xf0\x01\x07\xf8\x01\x09";
	scoped_arena a = { 0 };
	ProtobufCMessage *stored =
		orders_unpack(&a, &tripod__v1__reboot_plan__descriptor, BYTES_STR(text));
	const struct rollout plan = rollout_decode(&a, stored);
	ProtobufCBinaryData again;

	CHECK_INT(plan.machines[0].stage, STAGE_UNKNOWN);
	rollout_encode(&a, &plan, stored);
	again = orders_pack(&a, stored);
	CHECK(bytes_eq_str(BYTES(again.data, again.len), text));
}

static Tripod__V1__RolloutTurn *draw_turn(struct arena *a, struct rng *rng)
{
	Tripod__V1__RolloutTurn *turn = make_empty(a, &tripod__v1__rollout_turn__descriptor);

	turn->machine = (char *)names[rng_below(rng, MACHINES)];
	turn->phase = rng_below(rng, 6);
	turn->examined = rng_chance(rng, 500);
	return rng_chance(rng, 200) ? NULL : turn;
}

static ProtobufCMessage *draw_upgrade(struct arena *a, struct rng *rng)
{
	Tripod__V1__UpgradePlan *plan = make_empty(a, &tripod__v1__upgrade_plan__descriptor);

	plan->target = make_empty(a, &tripod__v1__upgrade_target__descriptor);
	plan->state = rng_chance(rng, 500) ? 1 : rng_below(rng, 7);
	plan->dry_run = rng_chance(rng, 100);
	plan->turn = draw_turn(a, rng);
	plan->machine = arena_alloc(a, MACHINES * sizeof(void *));
	for (; plan->n_machine < MACHINES; plan->n_machine++) {
		Tripod__V1__UpgradeMachine *m =
			make_empty(a, &tripod__v1__upgrade_machine__descriptor);

		m->name = (char *)names[plan->n_machine];
		m->role = rng_below(rng, 4);
		m->stage = rng_below(rng, 7);
		m->action = rng_below(rng, 8);
		m->down = rng_chance(rng, 200);
		plan->machine[plan->n_machine] = m;
	}
	return &plan->base;
}

static ProtobufCMessage *draw_reboots(struct arena *a, struct rng *rng)
{
	Tripod__V1__RebootPlan *plan = make_empty(a, &tripod__v1__reboot_plan__descriptor);

	plan->request = make_empty(a, &tripod__v1__reboot_request__descriptor);
	plan->request->verb = rng_chance(rng, 500) ? REBOOT_VERB(START) : REBOOT_VERB(RESTART);
	plan->request->dry_run = rng_chance(rng, 100);
	plan->request->timeout_s = 600;
	plan->state = rng_chance(rng, 500) ? 1 : rng_below(rng, 7);
	plan->turn = draw_turn(a, rng);
	plan->machine = arena_alloc(a, MACHINES * sizeof(void *));
	for (; plan->n_machine < MACHINES; plan->n_machine++) {
		Tripod__V1__RebootMachine *m =
			make_empty(a, &tripod__v1__reboot_machine__descriptor);

		if (rng_chance(rng, 700))
			m->node = (char *)names[plan->n_machine];
		if (rng_chance(rng, 700))
			m->member = (char *)names[plan->n_machine];
		m->stage = rng_below(rng, 14);
		plan->machine[plan->n_machine] = m;
	}
	return &plan->base;
}

static struct rollout_facts draw_facts(struct arena *a, struct rng *rng)
{
	static const struct rollout_finding finding = { "key", "text" };
	static const struct rollout_examination results[] = {
		{ &finding, 0, .streak = ROLLOUT_STREAK_MIN },
		{ &finding, 1 },
	};
	struct rollout_sight *sights = arena_zalloc(a, MACHINES * sizeof(*sights));
	struct rollout_facts facts = { sights, .node.boot_id = "boot" };

	if (rng_chance(rng, 200))
		sights[rng_below(rng, MACHINES)].member = rng_below(rng, 3);
	if (rng_chance(rng, 200))
		sights[rng_below(rng, MACHINES)].node = rng_below(rng, 3);
	if (rng_chance(rng, 100))
		facts.obstacle = "w is down";
	if (rng_chance(rng, 700))
		facts.examination = &results[rng_below(rng, 2)];
	facts.node.is_cordoned = rng_chance(rng, 700);
	facts.waited_ms = rng_chance(rng, 100) ? 9000000 : 0;
	facts.first_id = rng_u64(rng) / 2 + 1;
	return facts;
}

static void draw_reports(struct rng *rng, Tripod__V1__Orders *orders)
{
	for (size_t i = 0; i < orders->n_order; i++) {
		const unsigned state =
			rng_chance(rng, 800) ? rng_range(rng, 1, 2) : rng_below(rng, 7);

		if (order_is_open(orders->order[i]))
			(void)order_take_report(orders->order[i], state,
						(char *)(rng_chance(rng, 500) ? "on trial 1" : ""),
						NULL);
	}
}

/* The steps assert their invariants, and no stored plan or report may end a master. */
TEST(rollout_formats, any_plan_with_any_reports_keeps_the_invariants)
{
	size_t complete = 0;
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int run = 0; run < 5000; run++) {
		Tripod__V1__Orders orders = TRIPOD__V1__ORDERS__INIT;
		scoped_arena a = { 0 };
		ProtobufCMessage *stored =
			run % 2 == 0 ? draw_upgrade(&a, &rng) : draw_reboots(&a, &rng);

		for (int step = 0; step < 60; step++) {
			const struct rollout_facts facts = draw_facts(&a, &rng);
			struct rollout plan = rollout_decode(&a, stored);

			if (rng_chance(&rng, 100) && rollout_resume(&plan))
				CHECK(rollout_is_active(&plan));
			else if (rng_chance(&rng, 10) && rollout_cancel(&plan))
				CHECK(plan.state != ROLLOUT_RUNNING);
			else
				rollout_step(&a, &facts, &plan, &orders);
			rollout_encode(&a, &plan, stored);
			draw_reports(&rng, &orders);
		}
		complete += rollout_decode(&a, stored).state == ROLLOUT_COMPLETE;
	}
	CHECK(complete > 1000);
}
