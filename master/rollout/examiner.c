/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: asks the health monitor for an examination, and keeps the findings that count for a rollout.
 *
 *   IDLE --request--> WAITING --result, or replaced by another request--> IDLE
 *
 * Only findings about this machine count: a fault elsewhere is no reason to take a release back.
 */
#include "master/rollout/examiner.h"

#include "master/health/monitor.h"

#define PAUSE_MS 3000

static bool concerns_machine(const struct finding *f, const struct rollout_machine *m)
{
	return (m->node[0] != '\0' && finding_concerns(f, m->node)) ||
	       (m->member[0] != '\0' && finding_concerns(f, m->member));
}

/* A machine that could not be examined has not shown that it is healthy. */
static bool counts_against(const struct finding *f, const struct rollout_machine *m)
{
	if (f->check == CHECK_NodeNotExamined)
		return f->where[0] == '\0' || strcmp(f->where, m->name) == 0;
	return finding_stops_rollout(f) && concerns_machine(f, m);
}

static void keep_result(struct examiner *x, const struct findings *all,
			const struct rollout_machine *m)
{
	struct arena *a = &x->arena;
	struct rollout_examination result = { 0 };
	struct rollout_finding *kept;

	arena_reset(a);
	kept = arena_alloc(a, (all->count + 1) * sizeof(*kept));
	for (size_t i = 0; i < all->count; i++) {
		const struct finding *f = &all->items[i];

		if (counts_against(f, m))
			kept[result.count++] = (struct rollout_finding){
				arena_strdup(a, finding_key(a, f)),
				arena_strdup(a, finding_summary(a, f)),
			};
	}
	result.findings = kept;
	x->last = arena_dup(a, &result, sizeof(result));
}

void examiner_advance(struct examiner *x, struct health_monitor *monitor,
		      const struct rollout_machine *m, uint64_t now_ms)
{
	scoped_arena a = { 0 };
	enum examination_state state;
	struct findings all;

	if (x->state == EXAMINER_IDLE) {
		if (now_ms < x->next_ms)
			return;
		x->ticket = health_monitor_examine(monitor, m->name);
		x->state = EXAMINER_WAITING;
	}
	state = health_monitor_result(monitor, x->ticket, &a, &all);
	if (state == EXAMINATION_RUNNING)
		return;
	if (state == EXAMINATION_DONE)
		keep_result(x, &all, m);
	x->state = EXAMINER_IDLE;
	x->next_ms = now_ms + PAUSE_MS;
}

void examiner_forget(struct examiner *x)
{
	arena_deinit(&x->arena);
	*x = (struct examiner){ 0 };
}
