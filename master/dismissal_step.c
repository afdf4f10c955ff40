/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see dismissal_step.h.
 *
 * A ready master accepts connections to the virtual IP even if another holds it: those of pods and
 * containers on its own machine never leave that machine.
 */
#include "master/dismissal_step.h"

#define LASTING_MS 1500

/* Returns whether the fact has just begun to count. */
static bool follow_fact(struct lasting_fact *fact, bool is_true, uint64_t now_ms,
			struct dismissal_plan *plan)
{
	if (!is_true)
		fact->state = FACT_FALSE;
	else if (fact->state == FACT_FALSE)
		*fact = (struct lasting_fact){ FACT_NEW, now_ms };
	if (fact->state != FACT_NEW)
		return false;
	if (now_ms - fact->since_ms >= LASTING_MS) {
		fact->state = FACT_LASTING;
		return true;
	}
	plan->again_ms = min(plan->again_ms ?: LASTING_MS, fact->since_ms + LASTING_MS - now_ms);
	return false;
}

struct dismissal_plan dismissal_step(struct dismissal_state *s, const struct dismissal_facts *f)
{
	const bool lacks_virtual_ip = f->has_other_masters && !f->holds_virtual_ip;
	const bool hangs = f->has_other_masters && f->own.store_hangs;
	const bool is_new_unfit = f->own.is_replaceable && !s->was_replaceable;
	struct dismissal_plan plan = { 0 };

	s->was_replaceable = f->own.is_replaceable;
	plan.ends_virtual_ip =
		follow_fact(&s->lacks_virtual_ip, lacks_virtual_ip, f->now_ms, &plan);
	plan.ends_virtual_ip |= follow_fact(
		&s->is_useless, lacks_virtual_ip && (hangs || !f->is_ready), f->now_ms, &plan);
	plan.refuses_virtual_ip = s->is_useless.state == FACT_LASTING;
	plan.ends_all = follow_fact(&s->hangs, hangs, f->now_ms, &plan) || is_new_unfit;
	/* At once, since leases of a few seconds depend on them, and their clients lose nothing. */
	plan.ends_streams = hangs || is_new_unfit;
	plan.refuses_streams = hangs;
	return plan;
}
