/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see soundness.h.
 *
 * A trial is in time only if none of its six packets is lost. That holds for three in four with a loss
 * of 5 % in each direction, and for one in eight with 30 %.
 */
#include "agent/network/reach/soundness.h"

#define TIMEOUT_MS     150 /* Beyond three round trips. TCP repeats no segment so soon. */
#define TIMEOUT_MAX_MS 2000
#define RESULT_MS      20  /* A result may follow its timeout by so much. */
#define LATE_MS        100 /* A tick that is so late shows that this node was paused. */

#define SURVEY_TRIALS    24
#define SURVEY_PAUSE_MS  42 /* A survey covers a second, the longest period of a CPU quota. */
#define SOUND_TRIALS     10
#define RECOVERED_TRIALS 15
#define STALLED_TRIALS   3
#define SICK_SURVEYS     2

#define REST_MS          1000
#define CHECKS_A_REST    20 /* Of all peers together. */
#define SICK_REST_MS     2000
#define UNOPENED_REST_MS 10000

bool soundness_is_sick(const struct soundness *s)
{
	return s->bad_surveys >= SICK_SURVEYS;
}

bool soundness_too_many_sick(size_t sick, size_t peers)
{
	return sick > max(peers / 2, (size_t)1);
}

static uint64_t choose_timeout_ms(const struct soundness_view *view)
{
	return min(TIMEOUT_MS + 3 * view->round_trip_ms, (uint64_t)TIMEOUT_MAX_MS);
}

static void begin_rest(struct soundness *s, const struct soundness_view *view, uint64_t ms)
{
	s->state = SOUNDNESS_RESTING;
	s->due_ms = view->now_ms + ms * (1 + view->peers / CHECKS_A_REST);
}

void soundness_note_traffic(struct soundness *s, uint64_t now_ms)
{
	s->is_used = true;
	if (s->state == SOUNDNESS_IDLE)
		begin_rest(s, &(struct soundness_view){ .now_ms = now_ms }, REST_MS);
}

void soundness_note_outcome(struct soundness *s, enum trial_outcome outcome)
{
	s->outcomes[outcome]++;
}

/* The rest outlasts the trials that still run. */
void soundness_note_unsent(struct soundness *s, const struct soundness_view *view)
{
	begin_rest(s, view, REST_MS + choose_timeout_ms(view));
}

static void begin_trials(struct soundness *s, bool is_survey)
{
	*s = (struct soundness){ .state = is_survey ? SOUNDNESS_SURVEYING : SOUNDNESS_CHECKING,
				 .bad_surveys = s->bad_surveys };
}

static void judge_survey(struct soundness *s, const struct soundness_view *view)
{
	const unsigned in_time = s->outcomes[TRIAL_IN_TIME], stalled = s->outcomes[TRIAL_STALLED];

	if (in_time + stalled == 0) {
		s->bad_surveys = 0;
		begin_rest(s, view, UNOPENED_REST_MS);
	} else if (soundness_is_sick(s) && in_time < RECOVERED_TRIALS) {
		begin_rest(s, view, SICK_REST_MS);
	} else if (in_time < SOUND_TRIALS && stalled >= STALLED_TRIALS) {
		s->bad_surveys++;
		begin_rest(s, view, 0);
	} else {
		s->bad_surveys = 0;
		begin_rest(s, view, REST_MS);
	}
}

static bool has_trials_left(const struct soundness *s)
{
	return s->state == SOUNDNESS_CHECKING
		       ? s->sent == 0
		       : s->state == SOUNDNESS_SURVEYING && s->sent < SURVEY_TRIALS;
}

static void advance_state(struct soundness *s, const struct soundness_view *view)
{
	if (s->state == SOUNDNESS_RESTING && (s->is_used || s->bad_surveys > 0))
		begin_trials(s, s->bad_surveys > 0);
	else if (s->state == SOUNDNESS_RESTING)
		*s = (struct soundness){ .state = SOUNDNESS_IDLE };
	else if (view->now_ms - s->due_ms > LATE_MS)
		soundness_note_unsent(s, view);
	else if (s->state == SOUNDNESS_CHECKING && s->outcomes[TRIAL_IN_TIME] > 0)
		begin_rest(s, view, REST_MS);
	else if (s->state == SOUNDNESS_CHECKING)
		begin_trials(s, true);
	else if (!has_trials_left(s))
		judge_survey(s, view);
}

uint64_t soundness_tick(struct soundness *s, const struct soundness_view *view)
{
	const uint64_t timeout_ms = choose_timeout_ms(view);

	advance_state(s, view);
	if (!has_trials_left(s))
		return 0;
	s->sent++;
	s->due_ms = view->now_ms + (has_trials_left(s) ? SURVEY_PAUSE_MS : timeout_ms + RESULT_MS);
	return timeout_ms;
}
