/* SPDX-License-Identifier: Apache-2.0 */
/* reachability.c in a simulation, by the millisecond, of a node, its kernel's reports, a network and a peer. */
#include "agent/network/reach/reachability.h"
#include "base/rand.h"
#include "tests/lib/test.h"

#define NEVER       UINT64_MAX
#define IN_FLIGHT   4096
#define BATCH_MS    10
#define EXPECTED_MS 2000

enum event_kind { EVENT_ANSWER, EVENT_SENT, EVENT_HEARD, EVENT_PROBE_ANSWER };

struct event {
	enum event_kind kind;
	uint64_t at_ms, probed_ms;
};

struct world {
	struct rng rng;
	uint64_t delay_ms; /* In each direction, like the loss. */
	unsigned loss_percent;
	uint64_t packet_gap_ms;  /* On average; 0 = no traffic. */
	uint64_t pause_gap_ms;   /* Likewise for the pauses of the agent, */
	uint64_t pause_ms;       /* which last up to this. */
	unsigned unsent_percent; /* Of probes, for lack of sockets. */
	uint64_t firewall_ms;    /* From then on, plain probes are dropped. */
	bool is_udp;             /* Then nothing can be imitated. */
	uint64_t down_ms, up_ms; /* The peer's outage. */

	uint64_t now_ms, paused_until_ms, sent_until_ms, heard_until_ms, expected_until_ms;
	struct event events[IN_FLIGHT];
	size_t event_count;
	struct reachability r;

	/* Results; times of the first occurrence, 0 = none. */
	uint64_t unanswered_ms, avoided_ms, lost_ms;
	unsigned probes, avoidances;
};

static uint64_t draw(struct world *w, uint64_t below)
{
	return rng_below(&w->rng, below);
}

static struct world *make_world(uint64_t run)
{
	struct world *w = NEW(struct world);

	rng_seed(&w->rng, test_seed() + run);
	w->now_ms = 1000;
	w->firewall_ms = w->down_ms = w->up_ms = NEVER;
	return w;
}

static void add_event(struct world *w, enum event_kind kind, uint64_t delay_ms)
{
	CHECK(w->event_count < IN_FLIGHT);
	w->events[w->event_count++] = (struct event){ kind, w->now_ms + delay_ms, w->now_ms };
}

static bool is_down(const struct world *w)
{
	return w->now_ms >= w->down_ms && w->now_ms < w->up_ms;
}

static void ask_peer(struct world *w, enum event_kind answer)
{
	if (!is_down(w) && draw(w, 100) >= w->loss_percent && draw(w, 100) >= w->loss_percent)
		add_event(w, answer, 2 * w->delay_ms + 1);
}

static void send_traffic(struct world *w)
{
	if (is_down(w) && w->unanswered_ms == 0)
		w->unanswered_ms = w->now_ms;
	if (w->now_ms >= w->sent_until_ms) {
		w->sent_until_ms = w->now_ms + REACH_SAMPLE_MS;
		w->expected_until_ms = w->now_ms + EXPECTED_MS;
		add_event(w, EVENT_SENT, BATCH_MS);
	}
	ask_peer(w, EVENT_ANSWER);
}

static void sample_answer(struct world *w)
{
	if (w->now_ms < w->heard_until_ms ||
	    (w->now_ms >= w->expected_until_ms && !reachability_is_silent(&w->r)))
		return;
	w->heard_until_ms = w->now_ms + REACH_SAMPLE_MS;
	add_event(w, EVENT_HEARD, BATCH_MS);
}

static void deliver_events(struct world *w)
{
	for (size_t i = 0; i < w->event_count;) {
		const struct event e = w->events[i];

		if (e.at_ms > w->now_ms ||
		    (e.kind != EVENT_ANSWER && w->now_ms < w->paused_until_ms)) {
			i++;
			continue;
		}
		memmove(&w->events[i], &w->events[i + 1], (--w->event_count - i) * sizeof(e));
		if (e.kind == EVENT_ANSWER)
			sample_answer(w);
		else if (e.kind == EVENT_SENT)
			reachability_note_sent(&w->r, w->now_ms);
		else if (e.kind == EVENT_HEARD)
			reachability_note_heard(&w->r, w->now_ms);
		else
			reachability_note_probe_answer(&w->r, e.probed_ms, w->now_ms);
	}
}

static void tick_agent(struct world *w)
{
	const bool was_silent = reachability_is_silent(&w->r);
	const struct reach_actions actions = reachability_tick(&w->r, w->now_ms);

	CHECK(w->r.due_ms == 0 || w->r.due_ms > w->now_ms);
	w->probes += actions.probe;
	w->avoidances += !was_silent && reachability_is_silent(&w->r);
	if (w->r.state == REACH_AVOIDED && w->avoided_ms == 0)
		w->avoided_ms = w->now_ms;
	if (w->r.state == REACH_LOST && w->lost_ms == 0)
		w->lost_ms = w->now_ms;
	if (actions.probe && draw(w, 100) < w->unsent_percent) {
		reachability_note_unsent(&w->r);
		return;
	}
	if (actions.probe && w->now_ms < w->firewall_ms)
		ask_peer(w, EVENT_PROBE_ANSWER);
	if (actions.imitate && !w->is_udp && w->r.sent_ms != 0)
		ask_peer(w, EVENT_ANSWER);
}

/* After a pause, the timer fires before the waiting answers are read. */
static void run_for(struct world *w, uint64_t duration_ms)
{
	for (const uint64_t end_ms = w->now_ms + duration_ms; w->now_ms < end_ms; w->now_ms++) {
		if (w->packet_gap_ms > 0 && draw(w, w->packet_gap_ms) == 0)
			send_traffic(w);
		if (w->now_ms >= w->paused_until_ms && w->r.due_ms != 0 && w->now_ms >= w->r.due_ms)
			tick_agent(w);
		deliver_events(w);
		if (w->pause_gap_ms > 0 && w->now_ms >= w->paused_until_ms &&
		    draw(w, w->pause_gap_ms) == 0)
			w->paused_until_ms = w->now_ms + draw(w, w->pause_ms);
	}
}

static uint64_t draw_scale(struct world *w, unsigned most_bits)
{
	return 1 + draw(w, UINT64_C(1) << draw(w, most_bits + 1));
}

TEST(reachability, no_mixture_of_trouble_loses_a_living_peer)
{
	for (uint64_t run = 0; run < 300; run++) {
		scoped_free struct world *w = make_world(run);

		w->delay_ms = draw(w, 101);
		w->loss_percent = (unsigned)draw(w, 6);
		w->packet_gap_ms = 2 + draw_scale(w, 14);
		w->pause_gap_ms = draw(w, 2) * draw_scale(w, 13);
		w->pause_ms = draw_scale(w, 15);
		w->unsent_percent = (unsigned)draw(w, 3) * 50;
		w->firewall_ms = draw(w, 2) == 0 ? NEVER : draw(w, 30000);
		for (int i = 0; i < 4; i++) {
			/* A link that stutters. */
			w->down_ms = w->now_ms + draw(w, 10000);
			w->up_ms = w->down_ms + draw(w, 2) * draw(w, 4000);
			run_for(w, 15000);
			w->down_ms = NEVER;
			run_for(w, w->pause_ms + 2000);
		}
		CHECK_INT(w->lost_ms, 0);
	}
}

TEST(reachability, delay_and_loss_rarely_cause_avoidance)
{
	static const uint64_t delays_ms[] = { 0, 50, 100 }, gaps_ms[] = { 5, 100, 1000 };
	unsigned avoidances = 0;

	for (size_t i = 0; i < ARRAY_SIZE(delays_ms) * ARRAY_SIZE(gaps_ms); i++) {
		scoped_free struct world *w = make_world(i);

		w->delay_ms = delays_ms[i / ARRAY_SIZE(gaps_ms)];
		w->packet_gap_ms = gaps_ms[i % ARRAY_SIZE(gaps_ms)];
		w->loss_percent = 5;
		run_for(w, 20000); /* Until the round trip is known. */
		w->avoidances = 0;
		run_for(w, 400000);
		avoidances += w->avoidances;
	}
	CHECK(avoidances <= 5); /* In an hour. */
}

TEST(reachability, one_unanswered_packet_is_enough)
{
	for (uint64_t run = 0; run < 300; run++) {
		scoped_free struct world *w = make_world(run);

		w->packet_gap_ms = draw_scale(w, 11);
		w->down_ms = w->now_ms + 10000 + draw(w, 1000);
		while (w->unanswered_ms == 0)
			run_for(w, 1);
		w->packet_gap_ms *= draw(w, 2);
		run_for(w, 8000);
		CHECK(w->avoided_ms > w->down_ms && w->avoided_ms <= w->unanswered_ms + 450);
		CHECK_INT(w->lost_ms, w->avoided_ms + REACH_LOST_MS);
		w->up_ms = w->now_ms;
		run_for(w, 1100);
		CHECK(!reachability_is_silent(&w->r));
	}
}

/* Each lost handshake keeps the path closed for another 5.3 s. */
TEST(reachability, four_lost_handshakes_lose_no_peer_and_delay_no_reset_of_a_dead_one)
{
	static const struct {
		uint64_t silence_ms;
		bool suspected;
		uint64_t lost_after_ms; /* Since the avoidance; 0 = never. */
	} cases[] = {
		{ 2 * 5334, false, 0 },
		{ 4 * 5334, false, 0 },
		{ 60000, false, REACH_HANDSHAKES_MS },
		{ 60000, true, REACH_LOST_MS },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_free struct world *w = make_world(i);

		w->r.uses_wireguard = true;
		w->packet_gap_ms = 50;
		w->down_ms = w->now_ms;
		w->up_ms = w->down_ms + cases[i].silence_ms;
		run_for(w, 2000);
		reachability_set_suspected(&w->r, cases[i].suspected, w->now_ms);
		run_for(w, 30000);
		CHECK_INT(w->lost_ms != 0 ? w->lost_ms - w->avoided_ms : 0, cases[i].lost_after_ms);
	}
}

TEST(reachability, a_peer_that_never_answered_is_avoided)
{
	scoped_free struct world *w = make_world(0);

	w->down_ms = 0;
	send_traffic(w);
	run_for(w, 300);
	CHECK_INT(w->r.state, REACH_AVOIDED);
}

TEST(reachability, neither_idleness_nor_steady_traffic_needs_probes)
{
	scoped_free struct world *w = make_world(0);

	run_for(w, 10000);
	CHECK_INT(w->probes, 0);
	w->packet_gap_ms = 1;
	run_for(w, 10000);
	CHECK_INT(w->probes, 1);
	w->packet_gap_ms = 0;
	run_for(w, 10000);
	CHECK_INT(w->probes, 2);
	CHECK_INT(w->r.due_ms, 0);
}

TEST(reachability, a_firewall_against_all_probes_costs_no_endpoint)
{
	scoped_free struct world *w = make_world(0);

	w->firewall_ms = 0;
	w->is_udp = true;
	w->packet_gap_ms = 500;
	run_for(w, 60000);
	CHECK_INT(w->avoidances, 0);
}

TEST(reachability, traffic_tries_a_lost_peer_ever_more_rarely)
{
	scoped_free struct world *w = make_world(0);

	w->down_ms = 0;
	w->packet_gap_ms = 10;
	run_for(w, 30000 + 60000 + 120000);
	CHECK_INT(w->avoidances, 3);
}

TEST(reachability, the_masters_suspicion_replaces_traffic)
{
	scoped_free struct world *w = make_world(0);

	reachability_set_suspected(&w->r, true, w->now_ms);
	run_for(w, 25000);
	CHECK(w->avoidances == 0 && w->probes == 3);
	w->down_ms = w->now_ms;
	run_for(w, 600000);
	CHECK(w->avoidances == 1 && w->r.state == REACH_LOST);
	reachability_set_suspected(&w->r, false, w->now_ms);
	CHECK(w->r.state == REACH_QUIET && w->r.due_ms == 0);
}
