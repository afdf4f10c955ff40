/* SPDX-License-Identifier: Apache-2.0 */
/* master/failover/liveness.c: one machine and its observers, in virtual time. */
#include "master/failover/liveness.h"

#include "base/rand.h"
#include "net/conn/tcp_probe.h"
#include "tests/lib/test.h"

#define STEP_MS     10
#define PENDING_MAX 32
#define NEVER       0

enum reach { ANSWERS, SILENT, NO_ROUTE, NO_OBSERVER };

struct rig {
	struct liveness liveness;
	struct liveness_view view;
	enum reach own, observer;
	struct pending {
		uint64_t due_ms; /* 0 = free. */
		bool own, answered;
	} pending[PENDING_MAX];
	uint64_t tick_ms;
	uint64_t first_ms[LIVENESS_LOST +
			  1]; /* When each state was first seen, since the last `run`. */
	size_t probes;
};

static void send_probe(struct rig *r, bool own)
{
	enum reach reach = own ? r->own : r->observer;
	struct pending *p = r->pending;

	while (p->due_ms != 0)
		CHECK(++p < r->pending + PENDING_MAX);
	if (reach != NO_OBSERVER)
		*p = (struct pending){ r->view.now_ms + (reach == SILENT ? TCP_PROBE_MS : STEP_MS),
				       own, reach == ANSWERS };
	r->probes += own;
}

static void step(struct rig *r)
{
	struct liveness_actions actions;

	r->view.now_ms += STEP_MS;
	for (struct pending *p = r->pending; p < r->pending + PENDING_MAX; p++) {
		if (p->due_ms == 0 || p->due_ms > r->view.now_ms)
			continue;
		(p->own ? liveness_add_own : liveness_add_observer)(&r->liveness, p->answered,
								    r->view.now_ms);
		p->due_ms = 0;
	}
	if (r->view.now_ms < r->tick_ms)
		return;
	r->tick_ms = r->view.now_ms + LIVENESS_TICK_MS;
	actions = liveness_tick(&r->liveness, &r->view, true);
	if (actions.probe)
		send_probe(r, true);
	if (actions.ask_observers)
		send_probe(r, false);
}

static void run(struct rig *r, enum reach own, enum reach observer, uint64_t for_ms)
{
	r->own = own;
	r->observer = observer;
	memset(r->first_ms, 0, sizeof(r->first_ms));
	for (uint64_t ms = STEP_MS; ms <= for_ms; ms += STEP_MS) {
		step(r);
		if (r->first_ms[r->liveness.state] == NEVER)
			r->first_ms[r->liveness.state] = ms;
	}
}

static struct rig leader_of_three(uint64_t answering_ms)
{
	struct rig r = { .view = { .now_ms = 1, .leads = true, .nodes = 3, .missing = 1 } };

	run(&r, ANSWERS, ANSWERS, answering_ms);
	return r;
}

TEST(liveness, a_failed_machine_is_found_in_time_whenever_it_fails)
{
	for (uint64_t phase_ms = 0; phase_ms < 1000; phase_ms += STEP_MS) {
		for (enum reach reach = SILENT; reach <= NO_ROUTE; reach++) {
			struct rig r = leader_of_three(3000 + phase_ms);

			run(&r, reach, reach, 8000);
			CHECK(r.first_ms[LIVENESS_SILENT] >= 1250 &&
			      r.first_ms[LIVENESS_SILENT] <= 2500);
			CHECK(r.first_ms[LIVENESS_LOST] >= 5750 &&
			      r.first_ms[LIVENESS_LOST] <= 7000);
			run(&r, ANSWERS, ANSWERS, 1100);
			CHECK_INT(r.liveness.state, LIVENESS_ANSWERING);
		}
	}
}

TEST(liveness, a_closed_tunnel_ends_a_suspicion_but_no_conclusion)
{
	static const enum liveness_state cases[][2] = {
		{ LIVENESS_ANSWERING, LIVENESS_UNPROVEN }, { LIVENESS_SUSPECT, LIVENESS_UNPROVEN },
		{ LIVENESS_AWAITED, LIVENESS_AWAITED },    { LIVENESS_SILENT, LIVENESS_SILENT },
		{ LIVENESS_LOST, LIVENESS_LOST },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct liveness l = { .state = cases[i][0] };

		liveness_add_unknown(&l);
		CHECK_INT(l.state, cases[i][1]);
	}
}

TEST(liveness, silence_needs_an_observer_and_an_earlier_answer)
{
	static const struct {
		uint64_t answering_ms;
		enum reach observer;
		enum liveness_state want;
	} cases[] = {
		{ 3000, ANSWERS, LIVENESS_UNPROVEN },
		{ 3000, NO_OBSERVER, LIVENESS_SUSPECT },
		{ 0, SILENT, LIVENESS_UNPROVEN },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct rig r = leader_of_three(cases[i].answering_ms);

		run(&r, SILENT, cases[i].observer, 600000);
		CHECK_INT(r.first_ms[LIVENESS_SILENT], NEVER);
		CHECK_INT(r.liveness.state, cases[i].want);
	}
}

static struct rig leader_after_a_power_cut(void)
{
	struct rig r = { .liveness.recalled = true,
			 .view = { .now_ms = 1, .nodes = 3, .missing = 1 } };

	run(&r, SILENT, SILENT, 3000);
	r.view.leads = true;
	liveness_adopt(&r.liveness, LIVENESS_ANSWERING);
	return r;
}

TEST(liveness, a_machine_that_does_not_boot_leaves_services_at_once_and_is_lost_later)
{
	struct rig r = leader_after_a_power_cut();

	run(&r, SILENT, SILENT, 60000);
	CHECK(r.first_ms[LIVENESS_AWAITED] >= 1250 && r.first_ms[LIVENESS_AWAITED] <= 2500);
	CHECK_INT(r.first_ms[LIVENESS_SILENT], NEVER);
	CHECK(r.first_ms[LIVENESS_LOST] >= 27000 && r.first_ms[LIVENESS_LOST] <= 33000);
	CHECK(liveness_is_proven(&r.liveness, true));
}

TEST(liveness, the_time_for_booting_ends_with_the_first_answer)
{
	struct rig r = leader_after_a_power_cut();

	run(&r, SILENT, SILENT, 20000);
	run(&r, ANSWERS, ANSWERS, 3000);
	CHECK_INT(r.first_ms[LIVENESS_LOST], NEVER);
	run(&r, SILENT, SILENT, 7000);
	CHECK_INT(r.liveness.state, LIVENESS_LOST);
}

TEST(liveness, own_answers_make_the_stored_proof_and_a_firewall_ends_it)
{
	struct rig r = leader_after_a_power_cut();

	run(&r, SILENT, ANSWERS, 10000);
	CHECK_INT(r.first_ms[LIVENESS_AWAITED], NEVER);
	CHECK(!liveness_is_proven(&r.liveness, true));
	run(&r, SILENT, SILENT, 60000);
	CHECK_INT(r.liveness.state, LIVENESS_UNPROVEN);
	CHECK(!liveness_is_proven(&r.liveness, false));
	run(&r, ANSWERS, ANSWERS, 2000);
	CHECK(liveness_is_proven(&r.liveness, false));
}

TEST(liveness, stutters_of_two_seconds_and_pauses_of_the_leader_lose_no_machine)
{
	struct rig r = leader_of_three(3000);
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int i = 0; i < 5000; i++) {
		enum reach reach = rng_range(&rng, 0, 1) == 0 ? SILENT : NO_ROUTE;

		run(&r, reach, reach, rng_range(&rng, 0, 2000));
		CHECK_INT(r.first_ms[LIVENESS_LOST], NEVER);
		if (rng_range(&rng, 0, 9) == 0)
			r.view.now_ms += rng_range(&rng, 0, 100000);
		run(&r, ANSWERS, ANSWERS, rng_range(&rng, LIVENESS_TICK_MS + 2 * STEP_MS, 3000));
		CHECK_INT(r.first_ms[LIVENESS_LOST], NEVER);
	}
}

TEST(liveness, none_is_lost_while_many_are_missing)
{
	static const struct {
		size_t nodes, missing, lost;
		bool is_lost;
	} cases[] = {
		{ 5, 3, 0, false },   { 2, 1, 0, true },      { 3, 2, 1, false },
		{ 5, 2, 0, true },    { 60, 10, 0, true },    { 60, 11, 0, false },
		{ 60, 21, 20, true }, { 5000, 500, 0, true }, { 5000, 501, 0, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct rig r = leader_of_three(3000);

		r.view.nodes = cases[i].nodes;
		r.view.missing = cases[i].missing;
		r.view.lost = cases[i].lost;
		run(&r, SILENT, SILENT, 100000);
		CHECK_INT(r.liveness.state, cases[i].is_lost ? LIVENESS_LOST : LIVENESS_AWAITED);
		CHECK_INT(r.first_ms[LIVENESS_SILENT] != NEVER, cases[i].is_lost);
	}
}

TEST(liveness, services_keep_their_pods_while_no_node_answers)
{
	struct rig r = leader_of_three(3000);

	r.view.missing = 3;
	run(&r, SILENT, SILENT, 60000);
	CHECK_INT(r.liveness.state, LIVENESS_SUSPECT);
	r.view.missing = 2;
	run(&r, SILENT, SILENT, 1000);
	CHECK(r.first_ms[LIVENESS_AWAITED] > LIVENESS_TICK_MS);
}

TEST(liveness, after_an_outage_of_many_the_last_ones_have_time_to_return)
{
	struct rig r = leader_of_three(3000);

	r.view.missing = 2;
	run(&r, SILENT, SILENT, 60000);
	r.view.missing = 1;
	run(&r, SILENT, SILENT, 6000);
	CHECK(r.first_ms[LIVENESS_LOST] > 4000);
	CHECK_INT(r.first_ms[LIVENESS_SILENT], NEVER);
}

TEST(liveness, a_follower_probes_until_it_has_an_answer_and_concludes_as_the_leader)
{
	struct rig r = { .view = { .now_ms = 1, .nodes = 3, .missing = 1 } };

	run(&r, SILENT, SILENT, 9000);
	run(&r, ANSWERS, ANSWERS, 60000);
	run(&r, SILENT, SILENT, 60000);
	CHECK_INT(r.probes, 3);
	CHECK_INT(r.liveness.state, LIVENESS_ANSWERING);
	r.view.leads = true;
	liveness_adopt(&r.liveness, LIVENESS_ANSWERING);
	run(&r, SILENT, SILENT, 1500);
	CHECK_INT(r.liveness.state, LIVENESS_SILENT);
}

TEST(liveness, probes_at_rest_do_not_grow_with_the_nodes)
{
	CHECK_INT(liveness_interval_ms(3), 1000);
	CHECK_INT(liveness_interval_ms(100), 1000);
	CHECK_INT(liveness_interval_ms(5000), 50000);
}
