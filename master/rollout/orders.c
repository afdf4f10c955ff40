/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the orders of a rollout.
 *
 * In each step the stages ask for the orders that they need. One that exists is kept with its state,
 * and one that was lost is given again. All others are thereby withdrawn.
 *
 * Every order that takes something down passes step_need_change, unless it reverts an agent that has
 * failed. step_assert_orders checks the result: a rollout never has two machines down, nor a member
 * beside another that is missing.
 */
#include "api/server/orders/orders.h"
#include "base/array.h"
#include "base/cause/cause.h"
#include "master/rollout/stages.h"

static const char *name_receiver(struct order_name name)
{
	return name.is_for_member ? name.machine->member : name.machine->node;
}

static Tripod__V1__Order *search_orders(Tripod__V1__Order **orders, size_t count,
					struct order_name name)
{
	for (size_t i = 0; i < count; i++) {
		Tripod__V1__Order *o = orders[i];

		if (o->action == name.action && (o->member != 0) == name.is_for_member &&
		    strcmp(o->machine, name_receiver(name)) == 0 &&
		    (name.argument == NULL || strcmp(o->argument, name.argument) == 0))
			return o;
	}
	return NULL;
}

static bool is_for_machine(const Tripod__V1__Order *o, const struct rollout_machine *m)
{
	return strcmp(o->machine, o->member ? m->member : m->node) == 0;
}

Tripod__V1__Order *step_find_order(const struct step *s, struct order_name name)
{
	return search_orders(s->given, s->given_count, name);
}

static Tripod__V1__Order *make_order(struct step *s, struct order_name name)
{
	Tripod__V1__Order o = TRIPOD__V1__ORDER__INIT;

	o.id = s->next_id++;
	o.machine = (char *)name_receiver(name);
	o.member = name.is_for_member;
	o.action = name.action;
	if (name.argument != NULL)
		o.argument = (char *)name.argument;
	return arena_dup(s->a, &o, sizeof(o));
}

Tripod__V1__Order *step_need_order(struct step *s, struct order_name name)
{
	Tripod__V1__Order *o = search_orders(s->needed, s->needed_count, name);

	if (o != NULL)
		return o;
	o = step_find_order(s, name);
	if (o == NULL)
		o = make_order(s, name);
	ARENA_GROW_BY_COUNT(s->a, s->needed, s->needed_count);
	s->needed[s->needed_count++] = o;
	return o;
}

Tripod__V1__Order *step_need_change(struct step *s, struct rollout_machine *m,
				    struct order_name name)
{
	const Tripod__V1__Order *o = step_find_order(s, name);
	const char *obstacle;

	if (o != NULL && o->state != ORDER(GIVEN))
		return step_need_order(s, name);
	if (s->plan->state == ROLLOUT_CANCELING)
		obstacle = "the plan is canceled";
	else
		obstacle = step_find_obstacle(s, m);
	if (obstacle == NULL)
		return step_need_order(s, name);
	step_withdraw(s, m, obstacle);
	return NULL;
}

void step_drop_orders(struct step *s, const struct rollout_machine *m)
{
	size_t kept = 0;

	for (size_t i = 0; i < s->needed_count; i++) {
		if (!is_for_machine(s->needed[i], m))
			s->needed[kept++] = s->needed[i];
	}
	s->needed_count = kept;
}

Tripod__V1__Order__Action step_action_of(const struct step *s, const struct rollout_machine *m)
{
	for (size_t i = 0; i < s->needed_count; i++) {
		if (is_for_machine(s->needed[i], m))
			return s->needed[i]->action;
	}
	return ACTION(NONE);
}

bool step_is_new_order(const struct step *s, const Tripod__V1__Order *o)
{
	return o->id >= s->facts->first_id && o->id < s->next_id;
}

const char *step_describe_failure(const struct step *s, const Tripod__V1__Order *o)
{
	const char *name = order_progress(o).cause;
	const struct cause *cause = cause_find(BYTES_STR(name));

	if (cause == NULL || cause->fault != FAULT_OF_MACHINE)
		return o->message;
	return arena_printf(s->a, "%s (%s)", o->message, cause->remedy);
}

/* The machine at which the plan has stopped must be repaired, or the fault would reach the next. */
static void give_up_asking(struct step *s, struct rollout_machine *m, const char *why)
{
	if (m == s->plan->turn.machine)
		step_fail(s, m, why);
	else
		step_skip(s, m, why);
}

bool step_has_answer(struct step *s, struct rollout_machine *m, const Tripod__V1__Order *o)
{
	if (o->state == ORDER(DONE) || o->state == ORDER(NEEDLESS))
		return true;
	if (step_is_new_order(s, o))
		return false;
	if (!order_is_open(o))
		give_up_asking(s, m, step_describe_failure(s, o));
	else if (!step_is_up(s, m) && step_has_waited(s, WAIT_RECONNECT))
		give_up_asking(s, m, "it is not ready");
	else if (step_has_waited(s, WAIT_ANSWER))
		give_up_asking(s, m, "it does not answer");
	return false;
}

/* ---- invariants ---- */

static bool takes_down(const Tripod__V1__Order *o)
{
	if (o->action == ACTION(REBOOT))
		return bytes_has_prefix(BYTES_STR(o->argument), BYTES_STR(REBOOT_END_BOOT));
	if (o->action == ACTION(RESTART))
		return strcmp(o->argument, RESTART_MEMBER) == 0 ||
		       strcmp(o->argument, RESTART_AGENT) == 0 ||
		       strcmp(o->argument, RESTART_REVERT) == 0;
	return o->action == ACTION(INSTALL);
}

static void assert_members_are_up(const struct step *s)
{
	ASSERT(s->facts->obstacle == NULL);
	for (size_t i = 0; i < s->plan->machine_count; i++)
		ASSERT(s->facts->machines[i].member != DAEMON_DOWN);
}

void step_assert_orders(const struct step *s)
{
	const struct rollout *plan = s->plan;
	size_t count = 0;

	for (size_t i = 0; i < s->needed_count; i++) {
		const Tripod__V1__Order *o = s->needed[i];

		if (!order_is_open(o) || !takes_down(o))
			continue;
		count++;
		ASSERT(!plan->is_dry_run);
		ASSERT(rollout_is_changing(plan) && is_for_machine(o, plan->turn.machine));
		if (o->state != ORDER(GIVEN) || plan->turn.machine->stage == STAGE_REVERTING)
			continue;
		ASSERT(plan->state == ROLLOUT_RUNNING);
		if (o->member || o->action != ACTION(RESTART))
			assert_members_are_up(s);
	}
	ASSERT(count <= 1);
}
