/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The election timeout in use: the configured one, or a longer one where that is too short. Pure.
 *
 * Short timeouts suit a good network and a fast machine. Where processes or packets stall for
 * longer now and then, each stall would cause an election, which stops writes. So the timeout is the
 * longer of these two, up to PACE_TIMEOUT_MAX_MS or four times the configured one:
 *
 *   delays  twice the third longest delay of the last minute. One or two, such as a paused process
 *           or a cable that was pulled, say nothing about the next one.
 *   losses  the configured timeout times a factor. Three lost leaders within PACE_WITHIN_MS times
 *           that factor double it; each half minute without a loss halves it. A leader whose
 *           process ended does not count.
 */
#ifndef STORE_RAFT_ELECTION_PACE_H
#define STORE_RAFT_ELECTION_PACE_H

#include "base/mem.h"

#define PACE_LOSSES         3
#define PACE_WITHIN_MS      10000
#define PACE_CALM_MS        30000
#define PACE_TIMEOUT_MAX_MS 8000
#define PACE_PERIODS        12 /* Delays count for that many periods. */
#define PACE_PERIOD_MS      5000
#define PACE_RANK           3

struct election_pace {
	uint32_t configured_ms;
	uint32_t factor;              /* A power of two. */
	uint64_t losses[PACE_LOSSES]; /* Times of the last losses, a ring. */
	size_t next;
	uint64_t calm_from_ms;
	uint32_t delays_ms[PACE_PERIODS]
			  [PACE_RANK]; /* The longest of each period, longest first. */
	uint64_t period;               /* The current one, counted from time 0. */
	uint64_t delay_end_ms;         /* Of the last delay. */
	uint32_t delay_ms;             /* The last one, which is not in delays_ms yet. */
};
void election_pace_init(struct election_pace *p, uint32_t configured_ms, uint64_t now_ms);
void election_pace_lost(struct election_pace *p, uint64_t now_ms); /* A leader was lost. */
/* Something that was due came `ms` late, and has come now. Delays that overlap count once, since one
 * stall is noticed in several places. */
void election_pace_delay(struct election_pace *p, uint64_t now_ms, uint64_t ms);
/* To be called periodically; returns the timeout. It is a multiple of the configured one. */
uint32_t election_pace_tick(struct election_pace *p, uint64_t now_ms);

#endif
