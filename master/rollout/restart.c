/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the stages of a restart of daemons, with their orders.
 *
 *   ASKING ("able", "pending") -> PENDING -> CHANGING ("member", "agent") -> RETURNING -> VERIFYING
 *   RETURNING or VERIFYING fails -> REVERTING ("revert") -> the plan stops
 *
 * Containers keep running, so nothing is drained. Each daemon is asked by itself: a setting for
 * nodes must not restart the only master. An agent that fails returns to its earlier settings. Those
 * of the cluster are not changed, so they are then pending on this machine as on the remaining ones.
 */
#include "api/server/orders/orders.h"
#include "master/rollout/stages.h"

static struct order_name name_order(const struct rollout_machine *m, bool is_for_member,
				    const char *argument)
{
	return (struct order_name){ m, is_for_member, ACTION(RESTART), argument };
}

/* Shows each pending setting once, also if both daemons have it. */
static void note_answer(struct step *s, struct rollout_machine *m, const Tripod__V1__Order *o,
			struct value *shown)
{
	char *rest = arena_printf(s->a, "%.250s", o->message);

	while (rest != NULL && o->state != ORDER(NEEDLESS)) {
		const char *name = strsep(&rest, ", ");

		if (name[0] == '\0' || value_list_has(shown, BYTES_STR(name)))
			continue;
		m->message = value_empty(shown) ? arena_printf(s->a, "for %s", name)
						: arena_printf(s->a, "%s, %s", m->message, name);
		value_append(s->a, shown, value_str(name));
	}
}

void restart_ask(struct step *s, struct rollout_machine *m)
{
	const char *question =
		s->plan->takes_only_required ? RESTART_ASK_PENDING : RESTART_ASK_ABLE;
	const Tripod__V1__Order *member = NULL, *agent = NULL;
	struct value shown = value_list();

	if (m->member[0] != '\0')
		member = step_need_order(s, name_order(m, true, question));
	if (m->node[0] != '\0')
		agent = step_need_order(s, name_order(m, false, question));
	if (member != NULL && !step_has_answer(s, m, member))
		return;
	if (agent != NULL && !step_has_answer(s, m, agent))
		return;
	m->spares_member = member == NULL || member->state == ORDER(NEEDLESS);
	m->spares_agent = agent == NULL || agent->state == ORDER(NEEDLESS);
	if (member != NULL)
		note_answer(s, m, member, &shown);
	if (agent != NULL)
		note_answer(s, m, agent, &shown);
	if (!m->spares_member || !m->spares_agent)
		step_move_on(s, m);
	else if (m == s->plan->turn.machine && !s->plan->is_dry_run)
		step_move(s, m, STAGE_VERIFYING); /* The plan has stopped at it. */
	else
		step_move(s, m, STAGE_NEEDLESS);
}

static bool restarts_member(const struct rollout_machine *m)
{
	return m->member[0] != '\0' && !m->spares_member;
}

static bool restarts_agent(const struct rollout_machine *m)
{
	return m->node[0] != '\0' && !m->spares_agent;
}

static const char *predict_turn(const struct step *s, const struct rollout_machine *m)
{
	const char *obstacle = step_find_obstacle(s, m);
	const char *separator = m->message[0] != '\0' ? "; " : "";

	if (obstacle != NULL)
		return arena_printf(s->a, "%s%sit would wait: %s", m->message, separator, obstacle);
	if (restarts_member(m) && s->facts->ready_members < 3)
		return arena_printf(s->a, "%s%sthe API would be down meanwhile", m->message,
				    separator);
	return m->message;
}

void restart_begin(struct step *s, struct rollout_machine *m)
{
	const char *obstacle = step_find_obstacle(s, m);

	if (s->plan->is_dry_run) {
		m->message = predict_turn(s, m);
		step_move(s, m, STAGE_LISTED);
	} else if (obstacle != NULL) {
		step_wait(s, m, WAIT_CLUSTER, obstacle);
	} else if (gate_note_findings(s, m)) {
		step_move_on(s, m);
	}
}

/* Returns whether the new process has contact with the cluster. */
static bool follow_daemon(struct step *s, struct rollout_machine *m, const Tripod__V1__Order *o)
{
	if (o == NULL)
		return false;
	if (o->state == ORDER(GIVEN))
		step_wait(s, m, WAIT_STEP, "it has not begun its restart");
	else if (o->state == ORDER(TAKEN) && o->member)
		step_wait(s, m, WAIT_STEP, "its store has not returned");
	else if (o->state == ORDER(TAKEN))
		step_wait(s, m, WAIT_STEP, "its agent has not returned");
	else if (o->state != ORDER(DONE))
		step_fail(s, m, step_describe_failure(s, o));
	return o->state == ORDER(DONE);
}

void restart_change(struct step *s, struct rollout_machine *m)
{
	const struct order_name member = name_order(m, true, RESTART_MEMBER);
	const struct order_name agent = name_order(m, false, RESTART_AGENT);

	if (restarts_member(m)) {
		if (!follow_daemon(s, m, step_need_change(s, m, member)))
			return;
		/* Once is enough, also if the order for the agent is put off. */
		m->spares_member = true;
		s->plan->progress++;
		step_drop_orders(s, m);
		return;
	}
	if (!restarts_agent(m) || follow_daemon(s, m, step_need_change(s, m, agent)))
		step_move_on(s, m);
}

/* The machine's message keeps the cause until the plan stops. */
static void fail_machine(struct step *s, struct rollout_machine *m, const char *why)
{
	if (!restarts_agent(m)) {
		step_fail(s, m, why);
		return;
	}
	m->message = arena_printf(s->a, "%.400s", why);
	step_move(s, m, STAGE_REVERTING);
}

void restart_return(struct step *s, struct rollout_machine *m)
{
	if (step_is_up(s, m))
		step_move_on(s, m);
	else if (step_has_waited(s, WAIT_STEP) && step_sight(s, m)->node == DAEMON_DOWN)
		fail_machine(s, m, "it is not ready");
	else
		step_wait(s, m, WAIT_STEP, "it is not ready");
}

void restart_verify(struct step *s, struct rollout_machine *m)
{
	const char *why = gate_try(s, m);

	if (why != NULL)
		fail_machine(s, m, why);
}

static const char *describe_reversion(struct arena *a, const Tripod__V1__Order *o)
{
	if (order_is_open(o))
		return "its agent has not returned to its earlier settings in time";
	if (o->state == ORDER(NEEDLESS))
		return "its agent has no earlier settings to return to";
	if (o->state != ORDER(DONE))
		return arena_printf(a, "its agent keeps the new settings: %s", o->message);
	return "its agent has returned to its earlier settings";
}

/* Neither a cancel nor an obstacle holds this up: an agent has no vote, and its pods keep running. */
void restart_revert(struct step *s, struct rollout_machine *m)
{
	const Tripod__V1__Order *o = step_need_order(s, name_order(m, false, RESTART_REVERT));

	if (order_is_open(o) && !step_has_waited(s, WAIT_REVERT)) {
		step_wait(s, m, WAIT_REVERT, "its agent is returning to its earlier settings");
		return;
	}
	step_fail(s, m, arena_printf(s->a, "%s; %s", m->message, describe_reversion(s->a, o)));
	m->message = "";
}
