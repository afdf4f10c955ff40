/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see reachability.h.
 *
 * A report of traffic stands for all packets of the next REACH_SAMPLE_MS, so only a sign of life after
 * that time settles it. While traffic flows in both directions, each report is followed by an answer
 * and another report, and no probe is sent. One probe follows the end of a burst.
 */
#include "agent/network/reach/reachability.h"

#include "base/backoff.h"

#define SETTLE_MS (REACH_SAMPLE_MS + 25) /* Reports are late by a batch and a clock tick. */
/* With 5 % loss in each direction, one in 100,000 of such series fails. */
#define FAST_PROBES     5
#define FAST_MS         30
#define PLAIN_PROBES    3 /* Before imitations, which can leave a half-open socket at a server. */
#define AVOIDED_MS      250
#define LOST_MS         1000
#define SUSPECTED_MS    10000 /* Every node probes a suspected one, maybe for days. */
#define HOLD_FIRST_MS   30000
#define HOLD_LONGEST_MS 480000

static void enter_state(struct reachability *r, enum reach_state state, uint64_t due_ms)
{
	r->state = state;
	r->due_ms = due_ms;
	r->missed = 0;
}

/* The masters may miss a peer that this node reaches. They would then not tell of its failure. */
static void become_quiet(struct reachability *r, uint64_t now_ms)
{
	enter_state(r, REACH_QUIET, r->suspected ? now_ms + SUSPECTED_MS : 0);
}

/* The first traffic is probed at once, to learn whether probes pass and how long they take. */
static void expect_answer(struct reachability *r, uint64_t now_ms)
{
	const uint64_t settled_ms = max(r->sent_ms + SETTLE_MS, now_ms);

	enter_state(r, REACH_EXPECTING, r->probing == PROBING_UNTRIED ? now_ms : settled_ms);
}

void reachability_note_sent(struct reachability *r, uint64_t now_ms)
{
	const bool was_answered = r->missed == 0 && r->heard_ms >= r->sent_ms;

	r->sent_ms = now_ms;
	if (r->unanswered_ms == 0 && r->heard_ms + SETTLE_MS < now_ms)
		r->unanswered_ms = now_ms;
	if (r->state == REACH_QUIET || (r->state == REACH_EXPECTING && was_answered))
		expect_answer(r, now_ms);
}

/* The peer was alive at `alive_ms` or later. */
static void note_answer(struct reachability *r, uint64_t alive_ms, uint64_t now_ms)
{
	r->heard_ms = now_ms;
	r->unanswered_ms = r->hold_ms = 0;
	if (r->state == REACH_QUIET || alive_ms >= r->sent_ms + SETTLE_MS)
		become_quiet(r, now_ms);
	else
		expect_answer(r, now_ms);
}

void reachability_note_heard(struct reachability *r, uint64_t now_ms)
{
	if (reachability_is_silent(r))
		r->probing = PROBING_DOUBTFUL;
	note_answer(r, now_ms, now_ms);
}

void reachability_note_probe_answer(struct reachability *r, uint64_t probed_ms, uint64_t now_ms)
{
	r->probing = PROBING_WORKS;
	r->round_trips_ms[1] = r->round_trips_ms[0];
	r->round_trips_ms[0] = now_ms - probed_ms;
	note_answer(r, probed_ms, now_ms);
}

void reachability_note_unsent(struct reachability *r)
{
	if (r->missed > 0)
		r->missed--;
}

void reachability_set_suspected(struct reachability *r, bool suspected, uint64_t now_ms)
{
	if (suspected == r->suspected)
		return;
	r->suspected = suspected;
	if (suspected && r->state == REACH_QUIET)
		enter_state(r, REACH_EXPECTING, now_ms);
	else if (!suspected && (r->state == REACH_QUIET || r->state == REACH_LOST))
		become_quiet(r, now_ms);
}

/* Probes that never had an answer may meet a firewall, so their silence alone is no evidence. */
static bool has_evidence(const struct reachability *r, uint64_t now_ms)
{
	return r->probing == PROBING_WORKS || r->suspected ||
	       (r->unanswered_ms != 0 && now_ms >= r->unanswered_ms + SETTLE_MS);
}

static uint64_t choose_pause_ms(const struct reachability *r)
{
	switch (r->state) {
	case REACH_EXPECTING:
		return FAST_MS + reachability_round_trip_ms(r) / 2;
	case REACH_AVOIDED:
		return AVOIDED_MS;
	default:
		return r->suspected ? SUSPECTED_MS : LOST_MS;
	}
}

static uint64_t choose_patience_ms(const struct reachability *r)
{
	return r->uses_wireguard && !r->suspected ? REACH_HANDSHAKES_MS : REACH_LOST_MS;
}

static void advance_state(struct reachability *r, uint64_t now_ms)
{
	switch (r->state) {
	case REACH_QUIET:
		if (r->suspected)
			enter_state(r, REACH_EXPECTING, now_ms);
		break;
	case REACH_EXPECTING:
		if (r->missed < FAST_PROBES)
			break;
		if (has_evidence(r, now_ms))
			enter_state(r, REACH_AVOIDED, now_ms);
		else if (r->unanswered_ms == 0)
			become_quiet(r, now_ms);
		break;
	case REACH_AVOIDED:
		if (r->missed < choose_patience_ms(r) / AVOIDED_MS)
			break;
		r->hold_ms = backoff_next(r->hold_ms, HOLD_FIRST_MS, HOLD_LONGEST_MS);
		r->held_until_ms = now_ms + r->hold_ms;
		enter_state(r, REACH_LOST, now_ms);
		break;
	case REACH_LOST:
		if (r->suspected || now_ms < r->held_until_ms)
			break;
		r->probing = PROBING_DOUBTFUL;
		r->unanswered_ms = 0;
		become_quiet(r, now_ms);
		break;
	}
}

struct reach_actions reachability_tick(struct reachability *r, uint64_t now_ms)
{
	advance_state(r, now_ms);
	if (r->state == REACH_QUIET)
		return (struct reach_actions){ 0 };
	if (r->probing == PROBING_UNTRIED)
		r->probing = PROBING_DOUBTFUL;
	r->missed++;
	r->due_ms = now_ms + choose_pause_ms(r);
	return (struct reach_actions){
		.probe = true,
		.imitate = reachability_is_silent(r) || r->missed > PLAIN_PROBES,
	};
}
