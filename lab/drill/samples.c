/* SPDX-License-Identifier: Apache-2.0 */
/* step: sums up the requests of a drill. */
#include "lab/drill/samples.h"

struct sample_figures samples_sum_up(const struct sample *samples, size_t count, uint64_t begin_ms,
				     uint64_t end_ms)
{
	struct sample_figures f = { 0 };
	/* A later request may end sooner. So, backwards: the first success of those from here on. */
	uint64_t next_ms = end_ms;

	for (size_t i = count; i-- > 0 && samples[i].sent_ms >= begin_ms;) {
		const struct sample *s = &samples[i];

		if (s->sent_ms >= end_ms)
			continue;
		if (s->state == SAMPLE_RUNNING) {
			f.running++;
			continue;
		}
		if (s->state == SAMPLE_FAILED) {
			f.failed++;
			f.failing_ms = max(f.failing_ms, s->sent_ms - begin_ms);
			continue;
		}
		f.succeeded++;
		f.slowest_ms = max(f.slowest_ms, s->ended_ms - s->sent_ms);
		if (s->ended_ms < next_ms) {
			f.gap_ms = max(f.gap_ms, next_ms - s->ended_ms);
			next_ms = s->ended_ms;
		}
	}
	f.gap_ms = max(f.gap_ms, next_ms - begin_ms);
	return f;
}

static void count_reset(const struct waiter_sample *s, uint64_t begin_ms, struct wait_figures *f)
{
	f->reset_ms = max(f->reset_ms, s->ended_ms - min(s->ended_ms, begin_ms));
}

static bool is_listed(const char *name, const char *const *names, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (strcmp(names[i], name) == 0)
			return true;
	return false;
}

struct wait_figures waiters_sum_up_pods(const struct waiter_sample *samples, size_t count,
					const char *const *hit, size_t hit_count, uint64_t begin_ms)
{
	struct wait_figures f = { WAIT_NONE };

	for (const struct waiter_sample *s = samples; s < samples + count; s++) {
		if (!is_listed(s->node, hit, hit_count)) {
			f.others_reset += s->state == WAITER_ENDED;
		} else if (s->state != WAITER_ENDED) {
			f.state = WAIT_HANGS;
		} else if (f.state != WAIT_HANGS) {
			f.state = WAIT_RESET;
			count_reset(s, begin_ms, &f);
		}
	}
	return f;
}

struct wait_figures waiters_sum_up_api(const struct waiter_sample *samples, size_t count,
				       bool is_master_hit, uint64_t begin_ms)
{
	struct wait_figures f = { is_master_hit ? WAIT_HANGS : WAIT_NONE };

	for (const struct waiter_sample *s = samples; s < samples + count; s++) {
		if (s->state != WAITER_ENDED)
			continue;
		if (is_master_hit) {
			f.state = WAIT_RESET;
			count_reset(s, begin_ms, &f);
		} else {
			f.others_reset++;
		}
	}
	return f;
}
