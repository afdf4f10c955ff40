/* SPDX-License-Identifier: Apache-2.0 */
/* soundness.c with a model of trials, in virtual time. */
#include "agent/network/reach/soundness.h"

#include "base/rand.h"
#include "tests/lib/test.h"

#define HOUR_MS 3600000

struct path {
	unsigned loss_percent; /* In each direction. */
	uint64_t round_trip_ms;
	bool has_mtu_hole, is_closed;
	bool is_starved;   /* The peer runs 20 ms of each second. */
	uint64_t pause_ms; /* This node is paused for up to this time before each tick. */
	bool has_no_traffic;
};

struct world {
	struct rng rng;
	struct soundness s;
	uint64_t now_ms;
	unsigned trials;
};

static bool pass_packets(struct world *w, const struct path *p, unsigned count)
{
	while (count > 0 && rng_below(&w->rng, 100) >= p->loss_percent)
		count--;
	return count == 0;
}

static enum trial_outcome make_trial(struct world *w, const struct path *p, uint64_t timeout_ms)
{
	const uint64_t wait_ms = p->is_starved ? 980 - min(w->now_ms % 1000, UINT64_C(980)) : 0;

	w->trials++;
	if (p->is_closed || !pass_packets(w, p, 2))
		return TRIAL_UNOPENED;
	return !p->has_mtu_hole && pass_packets(w, p, 4) &&
			       wait_ms + 2 * p->round_trip_ms < timeout_ms
		       ? TRIAL_IN_TIME
		       : TRIAL_STALLED;
}

/* Returns the time until the verdict has changed, or 0 if it has not. */
static uint64_t run_path(struct world *w, struct path p, uint64_t for_ms)
{
	const bool was_sick = soundness_is_sick(&w->s);
	const uint64_t began_ms = w->now_ms;

	while (w->now_ms < began_ms + for_ms && soundness_is_sick(&w->s) == was_sick) {
		const uint64_t pause_ms = rng_below(&w->rng, p.pause_ms + 1);
		uint64_t timeout_ms;

		if (!p.has_no_traffic)
			soundness_note_traffic(&w->s, w->now_ms);
		if (w->s.due_ms == 0)
			return 0;
		w->now_ms = w->s.due_ms + pause_ms;
		timeout_ms = soundness_tick(
			&w->s, &(struct soundness_view){ w->now_ms, p.round_trip_ms, 2 });
		if (timeout_ms > 0)
			soundness_note_outcome(&w->s, pause_ms > timeout_ms
							      ? TRIAL_STALLED
							      : make_trial(w, &p, timeout_ms));
	}
	return soundness_is_sick(&w->s) == was_sick ? 0 : w->now_ms - began_ms;
}

static struct world make_world(uint64_t run)
{
	struct world w = { .now_ms = 1 + 37 * run };

	rng_seed(&w.rng, test_seed() + run);
	return w;
}

TEST(soundness, a_sick_peer_is_found_and_stays_so_until_it_recovers)
{
	static const struct {
		struct path path;
		uint64_t within_ms;
	} cases[] = {
		{ { .has_mtu_hole = true }, 4000 },
		{ { .is_starved = true }, 8000 },
		{ { .loss_percent = 30 }, 15000 },
	};

	for (uint64_t run = 0; run < 30 * ARRAY_SIZE(cases); run++) {
		struct path p = cases[run % ARRAY_SIZE(cases)].path;
		struct world w = make_world(run);

		CHECK(run_path(&w, p, cases[run % ARRAY_SIZE(cases)].within_ms) != 0);
		p.has_no_traffic = true;
		CHECK_INT(run_path(&w, p, 60000), 0);
		CHECK(run_path(&w, (struct path){ .has_no_traffic = true }, 5000) != 0);
	}
}

TEST(soundness, a_poor_path_a_firewall_or_own_pauses_make_no_peer_sick)
{
	static const struct path paths[] = {
		{ .loss_percent = 5 },
		{ .loss_percent = 5, .round_trip_ms = 200, .pause_ms = 80 },
		{ .is_closed = true },
		{ .pause_ms = 1000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct world w = make_world(i);

		CHECK_INT(run_path(&w, paths[i], HOUR_MS), 0);
	}
}

TEST(soundness, a_peer_costs_a_trial_a_second_and_nothing_without_traffic)
{
	struct world w = make_world(0);

	run_path(&w, (struct path){ 0 }, 100000);
	CHECK(w.trials > 50 && w.trials <= 100);
	w.trials = 0;
	run_path(&w, (struct path){ .has_no_traffic = true }, HOUR_MS);
	CHECK(w.trials <= 1);
	CHECK_INT(w.s.due_ms, 0);
}

TEST(soundness, a_peer_whose_port_has_closed_is_no_longer_sick)
{
	struct world w = make_world(0);

	CHECK(run_path(&w, (struct path){ .has_mtu_hole = true }, 10000) != 0);
	CHECK(run_path(&w, (struct path){ .is_closed = true }, 10000) != 0);
}

TEST(soundness, at_most_half_of_the_peers_count_as_sick)
{
	CHECK(!soundness_too_many_sick(1, 1));
	CHECK(!soundness_too_many_sick(1, 2));
	CHECK(soundness_too_many_sick(2, 2));
	CHECK(!soundness_too_many_sick(5, 10));
	CHECK(soundness_too_many_sick(6, 10));
}
