/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: takes the machines of a plan through the table of stages below.
 *
 * First all machines are asked, and for an upgrade prepared, so that what can be known in advance is
 * known before any of them changes. Then one machine after the other has its turn:
 *
 *   PENDING -> DRAINING -> CHANGING -> RETURNING -> VERIFYING -> RECOVERING -> DONE
 *
 * The next turn begins only when this one has ended. A machine that fails, or a wait that reaches
 * its limit (waits.c), stops the plan until a person resumes or cancels it. Before that, an
 * upgrade and a restart take their change of that machine back.
 *
 * A step depends only on the stored plan, the stored orders and the facts. So any leader continues
 * where another has ended, and a write that is lost is decided again.
 */
#include "base/sm.h"
#include "master/rollout/stages.h"

#define WITHDRAWALS_MAX 10
#define TEXT_MAX        600 /* Of a cause, which may come from a node. */

static const struct {
	/* For an upgrade, a reboot and a restart. NULL: that kind does not have the stage. */
	stage_function *advance[ROLLOUT_KINDS];
	/* Where a machine may move, besides the next stage of its kind, SKIPPED and FAILED. */
	uint64_t other_moves;
	size_t orders_at_once; /* For stages that many machines are in together. */
} stages[STAGE_DONE] = {
	[STAGE_ASKING] = { { upgrade_ask, reboot_ask, restart_ask },
			   SM_TO(STAGE_NEEDLESS) | SM_TO(STAGE_LISTED) | SM_TO(STAGE_VERIFYING) |
				   SM_TO(STAGE_DONE),
			   .orders_at_once = 64 },
	[STAGE_PREPARING] = { { upgrade_fetch, NULL, NULL },
			      SM_TO(STAGE_DONE),
			      .orders_at_once = 8 },
	[STAGE_PENDING] = { { upgrade_begin, reboot_begin, restart_begin }, SM_TO(STAGE_LISTED) },
	[STAGE_DRAINING] = { { NULL, reboot_drain, NULL }, SM_TO(STAGE_PENDING) },
	[STAGE_CHANGING] = { { upgrade_change, reboot_change, restart_change },
			     SM_TO(STAGE_PENDING) | SM_TO(STAGE_DRAINING) | SM_TO(STAGE_DONE) },
	[STAGE_RETURNING] = { { NULL, reboot_return, restart_return }, SM_TO(STAGE_REVERTING) },
	[STAGE_VERIFYING] = { { upgrade_verify, gate_verify, restart_verify },
			      SM_TO(STAGE_CHANGING) | SM_TO(STAGE_REVERTING) },
	[STAGE_RECOVERING] = { { NULL, reboot_recover, NULL } },
	[STAGE_REVERTING] = { { NULL, NULL, restart_revert } },
};

/* ---- machines ---- */

const struct rollout_sight *step_sight(const struct step *s, const struct rollout_machine *m)
{
	return &s->facts->machines[m - s->plan->machines];
}

bool step_is_up(const struct step *s, const struct rollout_machine *m)
{
	return step_sight(s, m)->member == DAEMON_UP && step_sight(s, m)->node == DAEMON_UP;
}

bool step_is_removed(const struct step *s, const struct rollout_machine *m)
{
	return step_sight(s, m)->member == DAEMON_REMOVED ||
	       step_sight(s, m)->node == DAEMON_REMOVED;
}

/* An upgrade goes on without a node that is down, and returns to it later. */
static bool is_passed_over(const struct step *s, const struct rollout_machine *m)
{
	return s->plan->kind == ROLLOUT_UPGRADE && m->member[0] == '\0' && m->is_down;
}

/* The store may still take a member for reachable, so its obstacle is not relied on. */
static const char *find_missing_member(const struct step *s)
{
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		if (s->facts->machines[i].member == DAEMON_DOWN)
			return arena_printf(s->a, "%s is down", s->plan->machines[i].member);
	}
	return s->facts->obstacle;
}

/* A machine that fails soon after its turn may show what the others would do. */
static const char *find_relapse(const struct step *s)
{
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		const struct rollout_machine *m = &s->plan->machines[i];

		if (m->stage == STAGE_DONE && !step_is_removed(s, m) && !step_is_up(s, m))
			return arena_printf(s->a, "%s is not ready", m->name);
	}
	return NULL;
}

const char *step_find_obstacle(const struct step *s, const struct rollout_machine *m)
{
	const enum rollout_kind kind = s->plan->kind;
	/* An agent holds no vote and its pods keep running, so it restarts while a member is down. */
	const bool needs_members =
		kind != ROLLOUT_RESTART || (m->member[0] != '\0' && !m->spares_member);
	const char *why = find_relapse(s);

	if (why == NULL && needs_members)
		why = find_missing_member(s);
	if (why == NULL && kind == ROLLOUT_REBOOT)
		why = reboot_find_obstacle(s, m);
	return why;
}

/* ---- moves ---- */

static enum rollout_stage find_next_stage(enum rollout_kind kind, enum rollout_stage stage)
{
	do
		stage++;
	while (stage < STAGE_DONE && stages[stage].advance[kind] == NULL);
	return stage == STAGE_REVERTING ? STAGE_DONE : stage;
}

void step_move(struct step *s, struct rollout_machine *m, enum rollout_stage to)
{
	struct rollout *plan = s->plan;

	ASSERT(m->stage < STAGE_DONE);
	ASSERT(to == find_next_stage(plan->kind, m->stage) || to == STAGE_SKIPPED ||
	       to == STAGE_FAILED || (stages[m->stage].other_moves & SM_TO(to)) != 0);
	/* Only the machine whose turn it is gets past the queue, and in a dry run none. */
	ASSERT(to <= STAGE_PENDING || to >= STAGE_DONE ||
	       (m == plan->turn.machine && !plan->is_dry_run));
	if (m->stage < STAGE_PENDING)
		m->withdrawals = 0;
	m->stage = to;
	step_drop_orders(s, m);
	if (m == plan->turn.machine && to >= STAGE_DONE && to != STAGE_FAILED)
		plan->turn = (struct rollout_turn){ 0 };
	plan->message = "";
	plan->progress++;
}

void step_move_on(struct step *s, struct rollout_machine *m)
{
	step_move(s, m, find_next_stage(s->plan->kind, m->stage));
}

void step_skip(struct step *s, struct rollout_machine *m, const char *why)
{
	m->message = arena_printf(s->a, "%.*s", TEXT_MAX, why);
	step_move(s, m, STAGE_SKIPPED);
}

/* A node that could not be drained is uncordoned, but not one that has yet to pass the gate. */
static void end_plan(struct step *s, enum rollout_state state, const char *message)
{
	struct rollout_machine *m = s->plan->turn.machine;

	if (m != NULL && m->stage == STAGE_DRAINING &&
	    (state != ROLLOUT_STOPPED || !reboot_may_have_happened(s, m)))
		step_move(s, m, STAGE_PENDING);
	/* After a cancel, only the cordon of a reboot is a reason to wait for a person. */
	if (state == ROLLOUT_STOPPED && s->plan->state == ROLLOUT_CANCELING &&
	    s->plan->kind != ROLLOUT_REBOOT)
		state = ROLLOUT_CANCELED;
	s->plan->state = state;
	s->plan->message = message;
	s->needed_count = 0;
}

void step_stop(struct step *s, const char *cause)
{
	end_plan(s, ROLLOUT_STOPPED, cause);
}

static void stop_at(struct step *s, const struct rollout_machine *m, const char *why)
{
	step_stop(s, arena_printf(s->a, "%s: %.*s", m->name, TEXT_MAX, why));
}

/* Reboots and restarts keep the machine's stage, from which they are resumed. */
void step_fail(struct step *s, struct rollout_machine *m, const char *why)
{
	const bool is_in_advance = m->stage < STAGE_PENDING;

	if (s->plan->kind == ROLLOUT_UPGRADE) {
		m->message = arena_printf(s->a, "%.*s", TEXT_MAX, why);
		step_move(s, m, STAGE_FAILED);
	}
	if (s->plan->kind != ROLLOUT_UPGRADE || !is_in_advance)
		stop_at(s, m, why);
}

/* Each new order restarts the timeout, so an obstacle that flaps would hold the plan for good. */
static void count_withdrawal(struct step *s, struct rollout_machine *m, const char *why)
{
	if (s->plan->state == ROLLOUT_RUNNING && ++m->withdrawals >= WITHDRAWALS_MAX)
		stop_at(s, m, arena_printf(s->a, "its step was put off again and again: %s", why));
}

void step_withdraw(struct step *s, struct rollout_machine *m, const char *why)
{
	step_move(s, m, s->plan->kind == ROLLOUT_REBOOT ? STAGE_DRAINING : STAGE_PENDING);
	count_withdrawal(s, m, why);
}

static void advance_machine(struct step *s, struct rollout_machine *m)
{
	ASSERT(m->stage < STAGE_DONE && stages[m->stage].advance[s->plan->kind] != NULL);
	/* One that is removed later stops the plan, since a cloud deletes the Node of a dead one. */
	if (m->stage < STAGE_CHANGING && step_is_removed(s, m))
		step_skip(s, m, "it was removed from the cluster");
	else
		stages[m->stage].advance[s->plan->kind](s, m);
}

/* ---- all machines at once ---- */

enum selection { ALL_MACHINES, ONLY_MASTERS };

/* Returns whether any machine was in that stage. */
static bool advance_together(struct step *s, enum rollout_stage stage, enum selection selection)
{
	size_t count = 0;

	for (size_t i = 0; i < s->plan->machine_count; i++) {
		struct rollout_machine *m = &s->plan->machines[i];
		const bool is_master = m->member[0] != '\0' && !m->is_witness;

		if (m->stage != stage || is_passed_over(s, m))
			continue;
		if (selection == ONLY_MASTERS && !is_master)
			continue;
		if (s->needed_count >= stages[stage].orders_at_once)
			break;
		advance_machine(s, m);
		count++;
		if (!rollout_is_active(s->plan))
			return true;
	}
	for (size_t i = 0; i < s->needed_count; i++) {
		if (step_is_new_order(s, s->needed[i]))
			s->plan->progress++;
	}
	if (s->needed_count > 0)
		s->plan->message =
			arena_printf(s->a, "%s: %s", s->needed[0]->machine,
				     stage == STAGE_ASKING ? "it has not answered yet"
							   : "it does not have the release yet");
	return count > 0;
}

static bool stop_at_failed_machine(struct step *s)
{
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		const struct rollout_machine *m = &s->plan->machines[i];

		if (m->stage == STAGE_FAILED) {
			stop_at(s, m, m->message);
			return true;
		}
	}
	return false;
}

/* Returns whether the machines are ready for their turns. */
static bool prepare_machines(struct step *s)
{
	/* Questions continue after a failure, so that one run shows all problems. */
	if (advance_together(s, STAGE_ASKING, ALL_MACHINES) || stop_at_failed_machine(s))
		return false;
	/* Masters prepare first, since the others download from them. */
	if (advance_together(s, STAGE_PREPARING, ONLY_MASTERS) ||
	    advance_together(s, STAGE_PREPARING, ALL_MACHINES))
		return false;
	return s->plan->kind != ROLLOUT_UPGRADE || upgrade_has_backup(s);
}

/* ---- turns ---- */

/* Followers, the witness, the leader, nodes: one change of the leader, and no node newer than a master. */
static int rank_machine(const struct step *s, const struct rollout_machine *m)
{
	if (s->plan->kind != ROLLOUT_UPGRADE)
		return 0; /* Their list is in that order. */
	if (m->member[0] == '\0')
		return 3;
	if (step_sight(s, m)->leads)
		return 2;
	return m->is_witness ? 1 : 0;
}

static struct rollout_machine *choose_machine(const struct step *s)
{
	struct rollout_machine *best = NULL;

	for (size_t i = 0; i < s->plan->machine_count; i++) {
		struct rollout_machine *m = &s->plan->machines[i];

		if (m->stage != STAGE_PENDING || is_passed_over(s, m))
			continue;
		if (best == NULL || rank_machine(s, m) < rank_machine(s, best))
			best = m;
	}
	return best;
}

/* A new turn takes a step of its own, since the facts describe the machine that had it before. */
static void advance_turn(struct step *s)
{
	struct rollout_machine *m = choose_machine(s);

	ASSERT(m != NULL);
	if (m == s->plan->turn.machine) {
		advance_machine(s, m);
		return;
	}
	s->plan->turn = (struct rollout_turn){ .machine = m };
	s->plan->progress++;
}

/* ---- the plan ---- */

/* A node's return counts only between turns and orders, so that one that flaps holds up nothing. */
static void follow_presence(struct step *s)
{
	const struct rollout_machine *present = s->plan->turn.machine;
	const bool is_busy = s->given_count > 0 || (present != NULL && !present->is_down);

	for (size_t i = 0; i < s->plan->machine_count; i++) {
		struct rollout_machine *m = &s->plan->machines[i];
		const bool stays_down = is_busy && m->is_down && m->member[0] == '\0';

		m->is_down = stays_down || (!step_is_up(s, m) && !step_is_removed(s, m));
		if (m->stage >= STAGE_DONE && m->member[0] == '\0')
			m->is_down = false;
	}
}

static bool has_work(const struct step *s)
{
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		const struct rollout_machine *m = &s->plan->machines[i];

		if (m->stage < STAGE_DONE && !is_passed_over(s, m))
			return true;
	}
	return false;
}

static void finish_plan(struct step *s)
{
	bool has_absent = false;

	if (stop_at_failed_machine(s))
		return;
	for (size_t i = 0; i < s->plan->machine_count; i++) {
		if (s->plan->machines[i].stage < STAGE_DONE)
			has_absent = true;
	}
	s->plan->turn = (struct rollout_turn){ 0 };
	if (has_absent && !s->plan->is_dry_run)
		end_plan(s, ROLLOUT_WAITING, "nodes that are down follow when they are Ready");
	else
		end_plan(s, ROLLOUT_COMPLETE, "");
}

/* What keeps the whole plan from giving orders, or NULL. An upgrade needs all masters throughout. */
static const char *find_hold(const struct step *s, const char *owner)
{
	if (owner[0] != '\0' && strcmp(owner, rollout_owner(s->plan)) != 0)
		return arena_printf(s->a, "the machines are busy with %s", owner);
	if (s->plan->kind == ROLLOUT_UPGRADE && !rollout_is_changing(s->plan))
		return find_missing_member(s) ?: find_relapse(s);
	return NULL;
}

static void hold_plan(struct step *s, const char *why)
{
	struct rollout *plan = s->plan;

	plan->message = why;
	if (plan->state == ROLLOUT_WAITING || stop_at_failed_machine(s))
		return;
	if (step_has_waited(s, WAIT_CLUSTER) && s->given_count == 0)
		step_stop(s, why);
	for (size_t i = 0; i < plan->machine_count; i++) {
		if (plan->machines[i].action == ACTION(NONE) || !rollout_is_active(plan))
			continue;
		count_withdrawal(s, &plan->machines[i], why);
		plan->progress++;
	}
}

static void advance_plan(struct step *s, const char *owner)
{
	struct rollout *plan = s->plan;
	const bool is_changing = rollout_is_changing(plan);
	const char *hold = find_hold(s, owner);
	struct rollout_machine *present = plan->turn.machine;

	if (s->facts->is_restored) {
		step_stop(s, "the cluster was restored, or a master has left");
	} else if (!is_changing && plan->state == ROLLOUT_CANCELING) {
		end_plan(s, ROLLOUT_CANCELED, "");
	} else if (!is_changing && plan->is_of_window && !s->facts->is_window_open) {
		end_plan(s, ROLLOUT_CANCELED, "the window has closed");
	} else if (!is_changing && !has_work(s)) {
		finish_plan(s);
	} else if (hold != NULL) {
		hold_plan(s, hold);
	} else if (plan->state == ROLLOUT_WAITING || owner[0] == '\0') {
		/* It takes the orders, and its time counts from now. */
		if (plan->state == ROLLOUT_WAITING)
			plan->state = ROLLOUT_RUNNING;
		plan->message = "";
		plan->progress++;
	} else {
		plan->message = "";
		if (is_changing || (present != NULL && present->stage == STAGE_DRAINING))
			advance_machine(s, present);
		else if (prepare_machines(s))
			advance_turn(s);
	}
}

/* Takes the orders if they are free, and releases them at the end. */
static void publish_orders(const struct step *s, Tripod__V1__Orders *orders)
{
	const struct rollout *plan = s->plan;
	const bool runs = plan->state == ROLLOUT_RUNNING || plan->state == ROLLOUT_CANCELING;
	const bool owns = strcmp(orders->owner, rollout_owner(plan)) == 0;

	ASSERT(s->needed_count == 0 || (runs && owns));
	if (owns && !runs) {
		tripod__v1__orders__init(orders);
	} else if (runs && (owns || orders->owner[0] == '\0')) {
		orders->owner = (char *)rollout_owner(plan);
		orders->target = plan->target;
		orders->order = s->needed;
		orders->n_order = s->needed_count;
	}
}

struct rollout_effects rollout_step(struct arena *a, const struct rollout_facts *facts,
				    struct rollout *plan, Tripod__V1__Orders *orders)
{
	struct step s = { .a = a, .facts = facts, .plan = plan, .next_id = facts->first_id };

	if (strcmp(orders->owner, rollout_owner(plan)) == 0) {
		s.given = orders->order;
		s.given_count = orders->n_order;
	}
	if (rollout_is_active(plan)) {
		follow_presence(&s);
		advance_plan(&s, orders->owner);
	}
	for (size_t i = 0; i < plan->machine_count; i++)
		plan->machines[i].action = step_action_of(&s, &plan->machines[i]);
	step_assert_orders(&s);
	publish_orders(&s, orders);
	if (!rollout_is_active(plan))
		return (struct rollout_effects){ 0 };
	/* Pods are evicted only from the one node that is cordoned. */
	ASSERT(value_count(&s.effects.evictions) == 0 ||
	       (facts->node.is_cordoned && rollout_node_to_cordon(plan)[0] != '\0'));
	return s.effects;
}
