/* SPDX-License-Identifier: Apache-2.0 */
/* What step.c and the functions in its table of stages share. Pure. */
#ifndef MASTER_ROLLOUT_STAGES_H
#define MASTER_ROLLOUT_STAGES_H

#include "master/rollout/arguments.h"
#include "master/rollout/step.h"

/* One call of rollout_step. */
struct step {
	struct arena *a;
	const struct rollout_facts *facts;
	struct rollout *plan;
	/* Orders follow from the plan: one that no stage asks for in this step is withdrawn. */
	Tripod__V1__Order **given, **needed;
	size_t given_count, needed_count;
	uint64_t next_id;
	struct rollout_effects effects;
};
typedef void stage_function(struct step *s, struct rollout_machine *m);

/* ---- step.c: stages and states ---- */

/* Each drops the machine's orders. */
void step_move(struct step *s, struct rollout_machine *m, enum rollout_stage to);
void step_move_on(struct step *s, struct rollout_machine *m); /* To the next stage of this kind. */
void step_skip(struct step *s, struct rollout_machine *m, const char *why);
/* Takes back an order that the machine has not begun with. */
void step_withdraw(struct step *s, struct rollout_machine *m, const char *why);
/* Stops the plan at this machine. */
void step_fail(struct step *s, struct rollout_machine *m, const char *why);
void step_stop(struct step *s, const char *cause); /* At no machine in particular. */

const struct rollout_sight *step_sight(const struct step *s, const struct rollout_machine *m);
bool step_is_up(const struct step *s, const struct rollout_machine *m);
bool step_is_removed(const struct step *s, const struct rollout_machine *m);
/* Why the machine must not go down now, or NULL. */
const char *step_find_obstacle(const struct step *s, const struct rollout_machine *m);

/* ---- waits.c ---- */

enum rollout_wait {
	WAIT_SETTLE,    /* For a daemon that has just started to report what it lacks. */
	WAIT_RECONNECT, /* For a machine that is down when it is asked. */
	WAIT_ANSWER,    /* For a machine that is up to take an order. */
	WAIT_TRANSFER,  /* For a download or a backup. */
	WAIT_CLUSTER,   /* For the end of an obstacle. */
	WAIT_STEP,
	WAIT_DRAIN,
	WAIT_INSTALL,
	WAIT_REVERT,
	WAIT_FIRST_EXAMINATION,
	WAIT_EXAMINATION,
};
bool step_has_waited(const struct step *s, enum rollout_wait wait);
/* Says in the plan's message what it waits for, and fails once the limit has passed. */
void step_wait(struct step *s, struct rollout_machine *m, enum rollout_wait wait, const char *why);
int64_t step_longest_grace_s(const struct step *s); /* Of an evicted pod. */

/* ---- orders.c ---- */

struct order_name {
	const struct rollout_machine *machine;
	bool is_for_member;
	Tripod__V1__Order__Action action;
	const char *argument; /* NULL: any, and a new order has none. */
};
Tripod__V1__Order *step_find_order(const struct step *s, struct order_name name); /* Or NULL. */
/* Keeps the order, or gives it. */
Tripod__V1__Order *step_need_order(struct step *s, struct order_name name);
/*
 * The same for an order that takes the machine or a daemon down. NULL: it was not taken yet and must
 * not be, so the machine has left its stage.
 */
Tripod__V1__Order *step_need_change(struct step *s, struct rollout_machine *m,
				    struct order_name name);
void step_drop_orders(struct step *s, const struct rollout_machine *m);
/* Of the order that the machine keeps; NONE if there is none. */
Tripod__V1__Order__Action step_action_of(const struct step *s, const struct rollout_machine *m);
bool step_is_new_order(const struct step *s, const Tripod__V1__Order *o);
/* The order's message, and the remedy if the machine is at fault. */
const char *step_describe_failure(const struct step *s, const Tripod__V1__Order *o);
/* For STAGE_ASKING: skips a machine that has failed, is down or is silent. True: the order is done. */
bool step_has_answer(struct step *s, struct rollout_machine *m, const Tripod__V1__Order *o);
void step_assert_orders(const struct step *s);

/* ---- gate.c ---- */

/* False: the plan waits for the examination. */
bool gate_note_findings(struct step *s, struct rollout_machine *m);
void gate_forget_findings(struct step *s); /* They have to be noted again. */
enum gate_verdict { GATE_WAITS, GATE_OPEN, GATE_SHUT };
/* Has the machine new findings? Sets the plan's message while it waits, and *ret_why if it is shut. */
enum gate_verdict gate_judge(struct step *s, struct rollout_machine *m, const char **ret_why);
void gate_note_workloads(struct step *s, const struct value *pods);
/* False: the plan waits for a workload, or has stopped. */
bool gate_await_workloads(struct step *s, struct rollout_machine *m);
/* Moves a machine on that passes. Returns why it has failed, or NULL. */
const char *gate_try(struct step *s, struct rollout_machine *m);
stage_function gate_verify; /* The same, but a failure stops the plan. */

/* ---- the kinds: upgrade.c, reboot.c, restart.c ---- */

stage_function upgrade_ask, upgrade_fetch, upgrade_begin, upgrade_change, upgrade_verify;
bool upgrade_has_backup(struct step *s); /* Otherwise it orders one. */
stage_function reboot_ask, reboot_begin, reboot_drain, reboot_change, reboot_return, reboot_recover;
/* For STAGE_DRAINING, to which a resume also returns a machine that has had its order. */
bool reboot_may_have_happened(const struct step *s, const struct rollout_machine *m);
const char *reboot_find_obstacle(const struct step *s, const struct rollout_machine *m);
stage_function restart_ask, restart_begin, restart_change, restart_return, restart_verify,
	restart_revert;

#endif
