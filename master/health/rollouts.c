/* SPDX-License-Identifier: Apache-2.0 */
/* io: reads the stored plans of rollouts for those that have stopped. */
#include "master/health/facts.h"
#include "master/rollout/store.h"

struct value health_stopped_rollouts(struct store *store, struct arena *a)
{
	static const enum rollout_slot slots[] = { SLOT_UPGRADE, SLOT_REBOOTS_AND_RESTARTS };
	struct value stopped = value_object();

	for (size_t i = 0; i < ARRAY_SIZE(slots); i++) {
		const struct rollout plan = rollout_read(store, a, slots[i]).plan;

		if (plan.state == ROLLOUT_STOPPED)
			value_set_str(a, &stopped, rollout_words[plan.kind].subject, plan.message);
	}
	return stopped;
}
