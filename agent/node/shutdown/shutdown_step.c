/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: stops the groups of pods one after the other, from the lowest priority to the highest. A group ends when
 * its pods have ended, at the latest after its time.
 */
#include "agent/node/shutdown/shutdown_step.h"

/* Pods below the lowest group belong to it. */
static size_t find_group(const struct shutdown_plan *p, int64_t priority)
{
	size_t i = p->count - 1;

	while (i > 0 && p->groups[i].priority > priority)
		i--;
	return i;
}

bool shutdown_step(const struct shutdown_plan *plan, struct shutdown_state *s,
		   struct shutdown_pod *pods, size_t count, uint64_t now_ms)
{
	for (; s->group < plan->count; s->group++, s->begun = false) {
		int64_t grace_s = plan->groups[s->group].grace_s;
		bool begins = !s->begun, runs = false;

		if (begins)
			s->until_ms = now_ms + (uint64_t)grace_s * 1000;
		s->begun = true;
		for (size_t i = 0; i < count; i++) {
			if (pods[i].ended || find_group(plan, pods[i].priority) != s->group)
				continue;
			runs = true;
			pods[i].stop = begins;
			pods[i].grace_s = grace_s;
		}
		if (runs && now_ms < s->until_ms)
			return false;
	}
	return true;
}
