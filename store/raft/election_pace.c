/* SPDX-License-Identifier: Apache-2.0 */
/* step: the election timeout in use (why and how: election_pace.h). */
#include "store/raft/election_pace.h"

void election_pace_init(struct election_pace *p, uint32_t configured_ms, uint64_t now_ms)
{
	*p = (struct election_pace){ .configured_ms = configured_ms,
				     .factor = 1,
				     .calm_from_ms = now_ms,
				     .period = now_ms / PACE_PERIOD_MS };
}

static uint32_t factor_max(const struct election_pace *p)
{
	return max(PACE_TIMEOUT_MAX_MS / p->configured_ms, 4u);
}

void election_pace_lost(struct election_pace *p, uint64_t now_ms)
{
	uint64_t oldest;

	p->losses[p->next] = max(now_ms, 1);
	p->next = (p->next + 1) % PACE_LOSSES;
	p->calm_from_ms = now_ms;
	oldest = p->losses[p->next]; /* 0: fewer than that many so far. */
	if (oldest == 0 || now_ms - oldest > (uint64_t)PACE_WITHIN_MS * p->factor ||
	    2 * p->factor > factor_max(p))
		return;
	p->factor *= 2;
	memset(p->losses, 0, sizeof(p->losses)); /* The next doubling needs three more losses. */
}

static void keep_longest(uint32_t longest[PACE_RANK], uint32_t ms)
{
	for (size_t i = 0; i < PACE_RANK; i++) {
		uint32_t shorter = min(longest[i], ms);

		longest[i] = max(longest[i], ms);
		ms = shorter;
	}
}

static void close_delay(struct election_pace *p)
{
	keep_longest(p->delays_ms[p->period % PACE_PERIODS], p->delay_ms);
	p->delay_ms = 0;
}

void election_pace_delay(struct election_pace *p, uint64_t now_ms, uint64_t ms)
{
	if (2 * ms <= p->configured_ms)
		return;
	if (now_ms - p->delay_end_ms >= ms)
		close_delay(p);
	p->delay_ms = max(p->delay_ms, (uint32_t)min(ms, (uint64_t)UINT32_MAX / 4));
	p->delay_end_ms = now_ms;
}

static void forget_old_delays(struct election_pace *p, uint64_t now_ms)
{
	uint64_t period = now_ms / PACE_PERIOD_MS;

	if (now_ms - p->delay_end_ms >= PACE_PERIOD_MS)
		close_delay(p);
	for (size_t n = 0; p->period < period && n < PACE_PERIODS; n++)
		memset(p->delays_ms[++p->period % PACE_PERIODS], 0, sizeof(p->delays_ms[0]));
	p->period = period;
}

uint32_t election_pace_tick(struct election_pace *p, uint64_t now_ms)
{
	uint32_t longest[PACE_RANK] = { 0 };
	uint32_t factor;

	if (p->factor > 1 && now_ms - p->calm_from_ms >= PACE_CALM_MS) {
		p->factor /= 2;
		p->calm_from_ms = now_ms;
	}
	forget_old_delays(p, now_ms);
	keep_longest(longest, p->delay_ms);
	for (size_t i = 0; i < PACE_PERIODS; i++) {
		for (size_t k = 0; k < PACE_RANK; k++)
			keep_longest(longest, p->delays_ms[i][k]);
	}
	factor = (2 * longest[PACE_RANK - 1] + p->configured_ms - 1) / p->configured_ms;
	return p->configured_ms * max(p->factor, min(factor, factor_max(p)));
}
