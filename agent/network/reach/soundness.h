/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a peer that answers is sick all the same: its path loses many packets or all large
 * ones, or its processes seldom run. The evidence is trials (net/http/http_trials.h). Pure.
 *
 *        traffic            it was used              not in time
 *   IDLE -------> RESTING --------------> CHECKING --------------> SURVEYING: many trials, a verdict
 *     ^--------------'  ^--------------------'-------------------------'
 *
 * A sick peer is surveyed until it has recovered, since it gets no traffic.
 */
#ifndef AGENT_NETWORK_REACH_SOUNDNESS_H
#define AGENT_NETWORK_REACH_SOUNDNESS_H

#include "base/mem.h"

enum trial_outcome {
	TRIAL_IN_TIME,
	TRIAL_STALLED,  /* It had a connection, but no response in time. */
	TRIAL_UNOPENED, /* That proves nothing: a firewall may drop it, or no agent runs. */
	TRIAL_OUTCOMES,
};

/* Zeroed at first. Times are monotonic and above 0. */
struct soundness {
	enum { SOUNDNESS_IDLE, SOUNDNESS_RESTING, SOUNDNESS_CHECKING, SOUNDNESS_SURVEYING } state;
	uint64_t due_ms;      /* Of the next soundness_tick; 0 = none. */
	bool is_used;         /* Since the last check. */
	unsigned bad_surveys; /* In a row. */
	unsigned sent, outcomes[TRIAL_OUTCOMES];
};

struct soundness_view {
	uint64_t now_ms, round_trip_ms;
	size_t peers; /* Of this node. With many, each is checked less often. */
};

void soundness_note_traffic(struct soundness *s, uint64_t now_ms);
void soundness_note_outcome(struct soundness *s, enum trial_outcome outcome);
/* This node could not start the trial of the last tick. */
void soundness_note_unsent(struct soundness *s, const struct soundness_view *view);
/* At `due_ms` or later. Returns the timeout of a trial to start now, or 0. */
uint64_t soundness_tick(struct soundness *s, const struct soundness_view *view);
bool soundness_is_sick(const struct soundness *s);
/* Whether so many are sick that this node or a general overload is the likelier cause. */
bool soundness_too_many_sick(size_t sick, size_t peers);

#endif
