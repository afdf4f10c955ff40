/* SPDX-License-Identifier: Apache-2.0 */
/* step: when a machine is probed, and when its silence is believed. */
#include "master/failover/liveness.h"

#include "base/limits.h"
#include "net/conn/tcp_probe.h"

#define INTERVAL_MS 1000
#define ASK_MS      500
/* An observer counts for this long. It covers two rounds of asking, so that one lost message delays nothing. */
#define AGREED_MS 2500
/* Masters that do not lead only find out whether their probes arrive, for the time when they will. */
#define FOLLOWER_MS 5000
/* Others have answers so often while this master has none that a firewall must be between. */
#define REFUTED_MAX 3
#define FEW_NODES   10

uint64_t liveness_interval_ms(size_t nodes)
{
	return max((uint64_t)INTERVAL_MS, nodes * 1000 / (uint64_t)LIMIT_NODE_PROBES);
}

bool liveness_is_missing(const struct liveness *l)
{
	return l->state >= LIVENESS_SUSPECT;
}

bool liveness_too_many_missing(const struct liveness_view *view)
{
	return 2 * view->missing > view->nodes ||
	       view->missing - view->lost > max((size_t)FEW_NODES, view->nodes / 10);
}

static void conclude(struct liveness *l, const struct liveness_view *view)
{
	bool agreed = l->agreed_ms != 0 && view->now_ms - l->agreed_ms <= AGREED_MS;
	bool must_answer =
		l->state == LIVENESS_ANSWERING || (l->state == LIVENESS_UNPROVEN && l->recalled);
	uint32_t lost_misses = l->recalled ? LIVENESS_BOOT_MISSES : LIVENESS_LOST_MISSES;

	/* When such an outage ends, nodes return one after the other: the last ones get the whole time again. */
	if (l->state != LIVENESS_LOST && liveness_too_many_missing(view))
		l->misses = min(l->misses, (uint32_t)LIVENESS_SILENT_MISSES);
	/* With no node left to take the traffic, the only effect would be empty Services when the nodes return. */
	if (l->state == LIVENESS_SUSPECT && view->missing == view->nodes)
		l->misses = 0;
	if (must_answer && l->waiting_ms != 0 && view->now_ms - l->waiting_ms >= LIVENESS_TICK_MS)
		l->state = LIVENESS_SUSPECT;
	else if (l->state == LIVENESS_SUSPECT && agreed && l->misses >= LIVENESS_SILENT_MISSES)
		l->state = l->recalled || liveness_too_many_missing(view) ? LIVENESS_AWAITED
									  : LIVENESS_SILENT;
	else if (l->state >= LIVENESS_AWAITED && agreed && l->misses >= lost_misses)
		l->state = LIVENESS_LOST;
}

static uint64_t pause_ms(const struct liveness *l, const struct liveness_view *view)
{
	uint64_t interval = liveness_interval_ms(view->nodes);

	if (!view->leads)
		return l->state == LIVENESS_UNPROVEN ? max(interval, (uint64_t)FOLLOWER_MS)
						     : UINT64_MAX;
	if (!liveness_is_missing(l))
		return interval;
	return l->state == LIVENESS_LOST || l->misses >= 2 * LIVENESS_LOST_MISSES
		       ? INTERVAL_MS
		       : LIVENESS_TICK_MS;
}

struct liveness_actions liveness_tick(struct liveness *l, const struct liveness_view *view,
				      bool may_probe)
{
	struct liveness_actions actions = { 0 };
	uint64_t pause;

	if (view->leads)
		conclude(l, view);
	pause = pause_ms(l, view);
	if (!may_probe || pause == UINT64_MAX ||
	    (l->probed_ms != 0 && view->now_ms - l->probed_ms < pause))
		return actions;
	actions.probe = true;
	l->probed_ms = view->now_ms;
	if (l->waiting_ms == 0)
		l->waiting_ms = view->now_ms;
	if (liveness_is_missing(l) && l->state != LIVENESS_LOST &&
	    view->now_ms - l->asked_ms >= ASK_MS) {
		actions.ask_observers = true;
		l->asked_ms = view->now_ms;
	}
	return actions;
}

bool liveness_is_proven(const struct liveness *l, bool stored)
{
	if (l->state == LIVENESS_ANSWERING && l->refuted == 0)
		return true;
	return stored && l->refuted < REFUTED_MAX;
}

static void set_alive(struct liveness *l, enum liveness_state state)
{
	*l = (struct liveness){ .state = state, .probed_ms = l->probed_ms, .refuted = l->refuted };
}

/* A probe ends up to TCP_PROBE_MS after it was sent, so one that ends sooner may be older than the last sign of life. */
static bool is_current(const struct liveness *l, uint64_t now_ms)
{
	return l->waiting_ms != 0 && now_ms - l->waiting_ms >= TCP_PROBE_MS;
}

void liveness_add_own(struct liveness *l, bool answered, uint64_t now_ms)
{
	if (answered) {
		l->refuted = 0;
		set_alive(l, LIVENESS_ANSWERING);
	} else if (is_current(l, now_ms) && l->misses < UINT32_MAX) {
		l->misses++;
	}
}

void liveness_add_unknown(struct liveness *l)
{
	if (l->state < LIVENESS_AWAITED)
		set_alive(l, LIVENESS_UNPROVEN);
}

void liveness_add_observer(struct liveness *l, bool answered, uint64_t now_ms)
{
	if (!liveness_is_missing(l))
		return;
	if (answered)
		set_alive(l, ++l->refuted < REFUTED_MAX ? LIVENESS_ANSWERING : LIVENESS_UNPROVEN);
	else
		l->agreed_ms = now_ms;
}

void liveness_adopt(struct liveness *l, enum liveness_state concluded)
{
	bool recalled = l->recalled && concluded != LIVENESS_UNPROVEN;

	if (concluded == LIVENESS_ANSWERING && (l->state == LIVENESS_UNPROVEN || recalled))
		concluded = LIVENESS_UNPROVEN;
	*l = (struct liveness){ .state = concluded, .recalled = recalled };
}
