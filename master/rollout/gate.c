/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides whether a machine has come through its change, so that the next one may follow.
 *
 * The turn records the earlier state: the machine's findings before it goes down, and the ready pods of
 * each workload before the first eviction. Afterwards nothing may be worse. A fault that existed before
 * does not stop the rollout, since the rollout may repair it.
 *
 * Findings come and go, just after a start and with faults such as a daemon that crashes now and then.
 * So the machine is examined again and again, until several examinations in a row have no new finding
 * or the timeout ends. An examination that has no result, or has not reached the machine, counts
 * neither before nor after the change.
 */
#include "api/machinery/metadata.h"
#include "base/array.h"
#include "master/rollout/stages.h"

/* For one machine. Further findings count as new, and further workloads are not awaited. */
#define FINDINGS_MAX  500
#define WORKLOADS_MAX 500

/* ---- findings ---- */

/* Why the last examination says nothing about the machine, or NULL. */
static const char *describe_gap(const struct step *s)
{
	const struct rollout_examination *examination = s->facts->examination;

	if (examination == NULL)
		return "the check of its health has not ended";
	if (examination->gap == NULL)
		return NULL;
	return arena_printf(s->a, "its health cannot be checked (see --ignore-findings): %s",
			    examination->gap);
}

bool gate_note_findings(struct step *s, struct rollout_machine *m)
{
	const char *gap = describe_gap(s);
	const struct rollout_examination *examination = s->facts->examination;
	struct rollout_turn *turn = &s->plan->turn;

	ASSERT(m == turn->machine);
	if (turn->is_examined || s->plan->ignores_findings)
		return true;
	if (gap != NULL) {
		s->effects.examine = m;
		step_wait(s, m, WAIT_FIRST_EXAMINATION, gap);
		return false;
	}
	turn->is_examined = true;
	turn->finding_count = 0;
	turn->findings = arena_alloc(s->a, (examination->count + 1) * sizeof(*turn->findings));
	for (size_t i = 0; i < examination->count && turn->finding_count < FINDINGS_MAX; i++) {
		const struct rollout_finding *f = &examination->findings[i];

		if (f->absences == 0)
			turn->findings[turn->finding_count++] = arena_strdup(s->a, f->key);
	}
	return true;
}

void gate_forget_findings(struct step *s)
{
	s->plan->turn.is_examined = false;
	s->plan->turn.finding_count = 0;
}

static bool was_found_before(const struct rollout_turn *turn, const char *key)
{
	for (size_t i = 0; i < turn->finding_count; i++) {
		if (strcmp(turn->findings[i], key) == 0)
			return true;
	}
	return false;
}

/* Causes come before their effects, and present findings before absent ones. */
static const struct rollout_finding *find_new_finding(const struct step *s)
{
	const struct rollout_examination *examination = s->facts->examination;

	for (size_t i = 0; i < examination->count; i++) {
		if (!was_found_before(&s->plan->turn, examination->findings[i].key))
			return &examination->findings[i];
	}
	return NULL;
}

/* Why the machine does not pass yet, or NULL. A short timeout does not cut the repetitions short. */
static const char *describe_doubt(const struct step *s, enum rollout_wait *ret_wait)
{
	const char *gap = describe_gap(s);
	const struct rollout_finding *f;

	*ret_wait = WAIT_EXAMINATION;
	if (gap != NULL)
		return gap;
	f = find_new_finding(s);
	if (f != NULL && f->absences == 0) {
		*ret_wait = WAIT_STEP;
		return arena_printf(s->a, "it has a new finding: %s", f->text);
	}
	if (f != NULL)
		return arena_printf(s->a, "it had a new finding, which may return: %s", f->text);
	if (s->facts->examination->streak < ROLLOUT_STREAK_MIN)
		return "it has not been healthy for long enough";
	return NULL;
}

enum gate_verdict gate_judge(struct step *s, struct rollout_machine *m, const char **ret_why)
{
	enum rollout_wait wait;

	/* The user's choice. */
	if (!s->plan->turn.is_examined)
		return GATE_OPEN;
	*ret_why = describe_doubt(s, &wait);
	if (*ret_why == NULL)
		return GATE_OPEN;
	if (step_has_waited(s, wait))
		return GATE_SHUT;
	step_wait(s, m, wait, *ret_why);
	if (step_has_waited(s, WAIT_SETTLE))
		s->effects.examine = m;
	return GATE_WAITS;
}

/* No machine follows a cancel, so there is nothing to wait for. */
const char *gate_try(struct step *s, struct rollout_machine *m)
{
	enum gate_verdict verdict = GATE_OPEN;
	const char *why = NULL;

	if (s->plan->state != ROLLOUT_CANCELING)
		verdict = gate_judge(s, m, &why);
	if (verdict == GATE_OPEN)
		step_move_on(s, m);
	return verdict == GATE_SHUT ? why : NULL;
}

void gate_verify(struct step *s, struct rollout_machine *m)
{
	const char *why = gate_try(s, m);

	if (why != NULL)
		step_fail(s, m, why);
}

/* ---- workloads ---- */

static bool has_workload(const struct rollout_turn *turn, const char *uid)
{
	for (size_t i = 0; i < turn->workload_count; i++) {
		if (strcmp(turn->workloads[i]->uid, uid) == 0)
			return true;
	}
	return false;
}

static void note_workload(struct step *s, const struct value *pod, const struct value *controller)
{
	Tripod__V1__RolloutWorkload w = TRIPOD__V1__ROLLOUT_WORKLOAD__INIT;
	struct rollout_turn *turn = &s->plan->turn;

	/* Users write owner references, in which these texts have no limit. */
	w.uid = arena_printf(s->a, "%.64s", value_get_cstr(s->a, controller, "uid"));
	if (has_workload(turn, w.uid) || turn->workload_count >= WORKLOADS_MAX)
		return;
	w.api_version = arena_printf(s->a, "%.64s", value_get_cstr(s->a, controller, "apiVersion"));
	w.kind = arena_printf(s->a, "%.64s", value_get_cstr(s->a, controller, "kind"));
	w.name = arena_printf(s->a, "%.253s", value_get_cstr(s->a, controller, "name"));
	w.namespace_ = metadata_namespace(s->a, pod);
	w.ready = s->facts->read_readiness(s->facts->data, &w).ready;
	turn->workloads = array_copy(s->a, turn->workloads, turn->workload_count,
				     turn->workload_count + 1, sizeof(void *));
	turn->workloads[turn->workload_count++] = arena_dup(s->a, &w, sizeof(w));
}

/* Nothing replaces a pod without a controller, which is evicted only by force. */
void gate_note_workloads(struct step *s, const struct value *pods)
{
	VALUE_FOR(pod, pods) {
		const struct value *controller = metadata_controller(pod);

		if (controller != NULL)
			note_workload(s, pod, controller);
	}
}

/* One that was scaled down or deleted meanwhile needs no more pods than it wants. */
static const char *find_weakened_workload(const struct step *s)
{
	const struct rollout_turn *turn = &s->plan->turn;

	for (size_t i = 0; i < turn->workload_count; i++) {
		const Tripod__V1__RolloutWorkload *w = turn->workloads[i];
		const struct rollout_readiness now = s->facts->read_readiness(s->facts->data, w);
		const uint32_t needed = min(w->ready, now.wanted);

		if (now.ready < needed)
			return arena_printf(s->a, "%s %s/%s has %u of its former %u pods ready",
					    w->kind, w->namespace_, w->name, now.ready, needed);
	}
	return NULL;
}

/* The node is uncordoned by now, since some pods can run nowhere else. */
bool gate_await_workloads(struct step *s, struct rollout_machine *m)
{
	const char *why = NULL;

	if (s->plan->state != ROLLOUT_CANCELING)
		why = find_weakened_workload(s);
	if (why != NULL)
		step_wait(s, m, WAIT_STEP, why);
	return why == NULL;
}
