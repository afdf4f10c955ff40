/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: asks the health monitor for an examination, and keeps the findings that count for a rollout.
 *
 *   IDLE --request--> WAITING --result, or replaced by another request--> IDLE
 *
 * Only findings about this machine count: a fault elsewhere is no reason to take a release back.
 */
#include "master/rollout/examiner.h"

#include "base/array.h"
#include "master/health/monitor.h"

#define PAUSE_MS 3000

static bool concerns_machine(const struct finding *f, const struct rollout_machine *m)
{
	return (m->node[0] != '\0' && finding_concerns(f, m->node)) ||
	       (m->member[0] != '\0' && finding_concerns(f, m->member));
}

/* A node with kubelet can never be examined. That is no gap, and counts only if it is new. */
static bool counts_against(const struct finding *f, const struct rollout_machine *m)
{
	if (f->check == CHECK_NodeNotExamined)
		return concerns_machine(f, m);
	return finding_stops_rollout(f) && concerns_machine(f, m);
}

/* The agent has not been asked, or has not answered in full, so a fault could be unseen. */
static bool is_gap(const struct finding *f, const struct rollout_machine *m)
{
	if (f->check == CHECK_JudgementFails)
		return true;
	if (f->check == CHECK_NodeNotExamined)
		return f->where[0] == '\0';
	if (f->check == CHECK_TestPodFails)
		return f->level == FINDING_SKIPPED && concerns_machine(f, m);
	if (f->check == CHECK_APIRefuses || f->check == CHECK_NodeUnreachable)
		return m->node[0] != '\0' && strcmp(f->where, m->node) == 0;
	return false;
}

struct rollout_examination examiner_select(struct arena *a, const struct findings *all,
					   const struct rollout_machine *m)
{
	struct rollout_finding *kept = arena_alloc(a, (all->count + 1) * sizeof(*kept));
	struct rollout_examination result = { .findings = kept };

	for (size_t i = 0; i < all->count; i++) {
		const struct finding *f = &all->items[i];

		if (is_gap(f, m))
			result.gap = arena_strdup(a, finding_summary(a, f));
		if (counts_against(f, m))
			kept[result.count++] = (struct rollout_finding){
				arena_strdup(a, finding_key(a, f)),
				arena_strdup(a, finding_summary(a, f)),
			};
	}
	return result;
}

static bool has_finding(const struct rollout_examination *examination, const char *key)
{
	for (size_t i = 0; i < examination->count; i++) {
		if (strcmp(examination->findings[i].key, key) == 0)
			return true;
	}
	return false;
}

struct rollout_examination examiner_combine(struct arena *a,
					    const struct rollout_examination *earlier,
					    const struct rollout_examination *latest)
{
	static const struct rollout_examination none = { 0 };
	struct rollout_examination result = *latest;
	struct rollout_finding *kept;

	if (earlier == NULL)
		earlier = &none;
	kept = array_copy(a, latest->findings, latest->count, latest->count + earlier->count + 1,
			  sizeof(*kept));
	for (size_t i = 0; i < earlier->count; i++) {
		struct rollout_finding f = earlier->findings[i];

		if (latest->gap == NULL)
			f.absences++;
		if (f.absences >= ROLLOUT_ABSENCES_MIN || has_finding(latest, f.key))
			continue;
		f.key = arena_strdup(a, f.key);
		f.text = arena_strdup(a, f.text);
		kept[result.count++] = f;
	}
	result.findings = kept;
	result.streak = latest->gap == NULL ? earlier->streak + 1 : 0;
	return result;
}

static void keep_result(struct examiner *x, const struct findings *all,
			const struct rollout_machine *m)
{
	struct arena next = { 0 };
	const struct rollout_examination latest = examiner_select(&next, all, m);
	const struct rollout_examination result = examiner_combine(&next, x->last, &latest);

	x->last = arena_dup(&next, &result, sizeof(result));
	arena_deinit(&x->arena);
	x->arena = next;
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
		x->ticket = health_monitor_examine(monitor, m->node[0] != '\0' ? m->node : m->name);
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
