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

		if (s->sent_ms >= end_ms || s->state == SAMPLE_RUNNING)
			continue;
		if (s->state == SAMPLE_FAILED) {
			f.failed++;
			f.failing_ms = max(f.failing_ms, s->sent_ms - begin_ms);
			continue;
		}
		f.succeeded++;
		if (s->ended_ms < next_ms) {
			f.gap_ms = max(f.gap_ms, next_ms - s->ended_ms);
			next_ms = s->ended_ms;
		}
	}
	f.gap_ms = max(f.gap_ms, next_ms - begin_ms);
	return f;
}
