/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the stages of an upgrade, with their orders.
 *
 *   ASKING (CHECK) -> PREPARING (PREPARE) -> PENDING -> CHANGING (INSTALL) <-> VERIFYING -> DONE
 *
 * One master takes a backup before the first turn. In its turn a machine runs the release on trial,
 * and asks for a verdict (arguments.h): with new findings it returns to the old release.
 */
#include "api/server/orders/orders.h"
#include "master/rollout/stages.h"

static struct order_name name_order(const struct rollout_machine *m,
				    Tripod__V1__Order__Action action)
{
	return (struct order_name){ m, m->member[0] != '\0', action, NULL };
}

static const char *describe_delay(const struct step *s, const Tripod__V1__Order *o)
{
	if (o->message[0] == '\0')
		return "has not finished in time";
	return arena_printf(s->a, "has not finished in time: %s", o->message);
}

static bool is_overdue(const struct step *s, const Tripod__V1__Order *o, enum rollout_wait wait)
{
	if (step_is_new_order(s, o))
		return false;
	return step_has_waited(s, o->state == ORDER(GIVEN) ? WAIT_ANSWER : wait);
}

/* Returns whether the order is done. Any other end of it moves the machine. */
static bool follow_order(struct step *s, struct rollout_machine *m, const Tripod__V1__Order *o,
			 enum rollout_wait wait)
{
	if (order_is_open(o)) {
		if (is_overdue(s, o, wait))
			step_fail(s, m, describe_delay(s, o));
	} else if (o->state == ORDER(DECLINED)) {
		step_skip(s, m, o->message);
	} else if (o->state == ORDER(NEEDLESS)) {
		m->message = o->message;
		step_move(s, m, STAGE_DONE);
	} else if (o->state != ORDER(DONE)) {
		step_fail(s, m, step_describe_failure(s, o));
	} else {
		m->message = o->message;
		return true;
	}
	return false;
}

/* ---- before the turns ---- */

void upgrade_ask(struct step *s, struct rollout_machine *m)
{
	static const char silence[] = "does not answer the upgrade: see its log";
	const Tripod__V1__Order *o = step_need_order(s, name_order(m, ACTION(CHECK)));
	const bool has_failed_before = m == s->plan->turn.machine;

	if (o->state == ORDER(GIVEN) && is_overdue(s, o, WAIT_ANSWER)) {
		/* A master is not passed over: as the leader it might not continue the plan. */
		if (m->member[0] != '\0' && !m->is_witness)
			step_fail(s, m, silence);
		else
			step_skip(s, m, silence);
	} else if (o->state == ORDER(NEEDLESS) && has_failed_before) {
		step_move(s, m, STAGE_VERIFYING); /* It could not go back. */
	} else if (follow_order(s, m, o, WAIT_ANSWER)) {
		if (has_failed_before)
			s->plan->turn = (struct rollout_turn){ 0 };
		step_move(s, m, s->plan->is_dry_run ? STAGE_LISTED : STAGE_PREPARING);
	}
}

void upgrade_fetch(struct step *s, struct rollout_machine *m)
{
	if (follow_order(s, m, step_need_order(s, name_order(m, ACTION(PREPARE))), WAIT_TRANSFER))
		step_move_on(s, m);
}

static struct rollout_machine *find_first_master(const struct step *s)
{
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		struct rollout_machine *m = &s->plan->machines[i];

		if (m->member[0] != '\0' && !m->is_witness && !step_is_removed(s, m))
			return m;
	}
	return NULL;
}

bool upgrade_has_backup(struct step *s)
{
	struct rollout_machine *m = find_first_master(s);
	const Tripod__V1__Order *o;

	if (s->plan->backup[0] != '\0')
		return true;
	if (m == NULL) {
		step_stop(s, "all its masters have left: start it again");
		return false;
	}
	o = step_need_order(s, name_order(m, ACTION(BACKUP)));
	if (o->state == ORDER(DONE)) {
		s->plan->backup = arena_printf(s->a, "%s:%s", m->name, o->message);
		step_drop_orders(s, m);
		s->plan->progress++;
	} else if (!order_is_open(o)) {
		step_stop(s, arena_printf(s->a, "%s: no backup: %s", m->name, o->message));
	} else if (is_overdue(s, o, WAIT_TRANSFER)) {
		step_stop(s,
			  arena_printf(s->a, "%s: no backup: %s", m->name, describe_delay(s, o)));
	} else {
		s->plan->message = arena_printf(s->a, "%s: its backup has not ended", m->name);
		if (step_is_new_order(s, o))
			s->plan->progress++;
	}
	return false;
}

/* ---- the turn ---- */

/* The stored stage CHANGING is PREPARED with this order, so both come in one step. */
void upgrade_begin(struct step *s, struct rollout_machine *m)
{
	Tripod__V1__Order *o;

	if (!gate_note_findings(s, m))
		return;
	step_move_on(s, m);
	o = step_need_change(s, m, name_order(m, ACTION(INSTALL)));
	if (o != NULL && step_is_new_order(s, o) && s->plan->turn.is_examined)
		o->argument = (char *)TRIAL_JUDGE;
}

static bool starts_with(const char *text, const char *prefix)
{
	return bytes_has_prefix(BYTES_STR(text), BYTES_STR(prefix));
}

static bool awaits_verdict(const struct step *s, const Tripod__V1__Order *o)
{
	const unsigned trial = order_progress(o).trial;

	if (o->state != ORDER(TAKEN) || trial == 0)
		return false;
	return strcmp(o->argument, arena_printf(s->a, TRIAL_KEEP "%u", trial)) != 0 &&
	       !starts_with(o->argument, arena_printf(s->a, TRIAL_RETURN "%u:", trial));
}

static void move_with_order(struct step *s, struct rollout_machine *m, enum rollout_stage to,
			    const char *argument)
{
	step_move(s, m, to);
	step_need_order(s, name_order(m, ACTION(INSTALL)))->argument = (char *)argument;
}

void upgrade_change(struct step *s, struct rollout_machine *m)
{
	const Tripod__V1__Order *o = step_find_order(s, name_order(m, ACTION(INSTALL)));

	if (step_is_removed(s, m) && (o == NULL || order_is_open(o))) {
		step_skip(s, m, "it was removed from the cluster");
		return;
	}
	/* A node that is down before it has begun is passed over. */
	if (o == NULL || (o->state == ORDER(GIVEN) && m->is_down)) {
		step_withdraw(s, m, "it does not answer");
		return;
	}
	if (step_need_change(s, m, name_order(m, ACTION(INSTALL))) == NULL)
		return;
	if (awaits_verdict(s, o)) {
		move_with_order(s, m, STAGE_VERIFYING, TRIAL_JUDGING);
	} else if (follow_order(s, m, o, WAIT_INSTALL)) {
		step_move(s, m,
			  starts_with(o->argument, TRIAL_KEEP) ? STAGE_DONE : STAGE_VERIFYING);
	} else if (m->stage == STAGE_CHANGING) {
		step_wait(s, m, WAIT_INSTALL, "its installation has not ended");
	}
}

void upgrade_verify(struct step *s, struct rollout_machine *m)
{
	const Tripod__V1__Order *o = step_find_order(s, name_order(m, ACTION(INSTALL)));
	const char *why = NULL;

	if (o == NULL) {
		gate_verify(s, m);
		return;
	}
	if (!awaits_verdict(s, o)) {
		/* Its trial has ended by itself, or by a power cut. */
		step_move(s, m, STAGE_CHANGING);
		step_need_change(s, m, name_order(m, ACTION(INSTALL)));
		return;
	}
	step_need_order(s, name_order(m, ACTION(INSTALL)));
	switch (gate_judge(s, m, &why)) {
	case GATE_OPEN:
		move_with_order(s, m, STAGE_CHANGING,
				arena_printf(s->a, TRIAL_KEEP "%u", order_progress(o).trial));
		break;
	case GATE_SHUT:
		move_with_order(s, m, STAGE_CHANGING,
				arena_printf(s->a, TRIAL_RETURN "%u: %.400s",
					     order_progress(o).trial, why));
		break;
	case GATE_WAITS:
		break;
	}
}
