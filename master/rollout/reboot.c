/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the stages of a reboot, with their orders.
 *
 *   ASKING ("able") -> PENDING -> DRAINING -> CHANGING ("end BOOT") -> RETURNING ("alive") -> gate.c
 *
 * The obstacles are checked in each step until the machine has taken the order to reboot. A reboot
 * cannot be undone: a machine that fails stays cordoned, and the plan stops.
 */
#include "api/machinery/tripod/drain.h"
#include "api/machinery/tripod/kept_volume.h"
#include "api/machinery/tripod/replicated.h"
#include "api/server/orders/orders.h"
#include "master/rollout/stages.h"

/* The agent's file has the reboot command, if the machine has an agent. */
static struct order_name name_order(const struct rollout_machine *m, const char *argument)
{
	return (struct order_name){ m, m->node[0] == '\0', ACTION(REBOOT), argument };
}

static struct drain describe_drain(const struct step *s)
{
	return (struct drain){ .pods = s->facts->node.pods,
			       .longest_grace_s = step_longest_grace_s(s) };
}

bool reboot_may_have_happened(const struct step *s, const struct rollout_machine *m)
{
	return !step_is_up(s, m) || strcmp(s->facts->node.boot_id, m->boot_id) != 0;
}

/* ---- obstacles ---- */

/* The phase follows the copies only when the controller has run. */
static bool lacks_copies(const struct replicated_record *r)
{
	COPIES_FOR(c, r) {
		if (c->state != COPY_REMOVED &&
		    (c->state != COPY_CURRENT || c->is_away || c->bytes == COPY_BYTES_LOST))
			return true;
	}
	/* A file system that a team has damaged must not hold up the reboots. */
	if (r->writer_problem[0] != '\0' && r->differing_bytes == 0 &&
	    (int64_t)replicated_count(r, COPY_CURRENT) >= max(r->wanted_copies, 2))
		return false;
	return replicated_is_unhealthy(r);
}

static const char *find_needed_copy(struct arena *a, const char *node, const struct value *volumes)
{
	VALUE_FOR(volume, volumes) {
		const struct replicated_record r = replicated_read(a, volume);
		const bool writes = strcmp(r.writer, node) == 0;

		if (strcmp(r.phase, "Deleting") == 0 || strcmp(r.phase, KEPT_PHASE) == 0)
			continue;
		if ((writes || replicated_copy_on(&r, node) != NULL) && lacks_copies(&r))
			return arena_printf(a, "not all copies of volume %s are current", r.claim);
		if (writes && strcmp(r.wanted_writer, node) != 0)
			return arena_printf(a, "volume %s is still being detached", r.claim);
	}
	return NULL;
}

const char *reboot_find_obstacle(const struct step *s, const struct rollout_machine *m)
{
	const struct drain drain = describe_drain(s);
	const char *why = find_needed_copy(s->a, m->node, &s->facts->node.volumes);

	if (!step_is_up(s, m))
		return arena_printf(s->a, "%s is not ready", m->name);
	if (why == NULL && !s->plan->is_forced)
		why = drain_find_lost_pod(s->a, &drain);
	return why;
}

/* ---- stages ---- */

void reboot_ask(struct step *s, struct rollout_machine *m)
{
	const char *question = s->plan->takes_only_required ? REBOOT_ASK_REQUIRED : REBOOT_ASK_ABLE;
	const Tripod__V1__Order *o = step_need_order(s, name_order(m, question));

	if (!step_has_answer(s, m, o))
		return;
	if (o->state == ORDER(NEEDLESS)) {
		step_move(s, m, STAGE_NEEDLESS);
		return;
	}
	m->boot_id = arena_printf(s->a, "%.64s", order_progress(o).boot_id);
	step_move_on(s, m);
}

static const char *describe_evictions(struct step *s, const struct drain *drain)
{
	const struct value pods = drain_pods_to_evict(s->a, drain);
	const struct rollout_turn *turn = &s->plan->turn;
	const char *text = arena_printf(s->a, "pods to evict: %zu", value_count(&pods));

	gate_note_workloads(s, &pods);
	for (size_t i = 0; i < turn->workload_count; i++) {
		const Tripod__V1__RolloutWorkload *w = turn->workloads[i];

		/* A Job has no clients that would notice the gap. */
		if (w->ready == 1 && strcmp(w->kind, "Job") != 0)
			return arena_printf(s->a, "%s; %s %s/%s has only one that is ready", text,
					    w->kind, w->namespace_, w->name);
	}
	return text;
}

static const char *predict_turn(struct step *s, const struct rollout_machine *m)
{
	const struct drain drain = describe_drain(s);
	const char *why = step_find_obstacle(s, m);

	if (why == NULL)
		why = drain_find_spent_budget(s->a, &drain, &s->facts->node.budgets);
	if (why != NULL)
		return arena_printf(s->a, "it would wait: %s", why);
	if (m->member[0] != '\0' && s->facts->ready_members < 3)
		return "the API would be down meanwhile";
	return m->node[0] != '\0' ? describe_evictions(s, &drain) : "";
}

void reboot_begin(struct step *s, struct rollout_machine *m)
{
	const char *obstacle = step_find_obstacle(s, m);

	s->plan->turn.cordon_revision = 0;
	if (s->plan->is_dry_run) {
		m->message = predict_turn(s, m);
		step_move(s, m, STAGE_LISTED);
	} else if (obstacle != NULL) {
		step_wait(s, m, WAIT_CLUSTER, obstacle);
	} else if (gate_note_findings(s, m)) {
		step_move_on(s, m);
	}
}

static void evict_pods(struct step *s, struct rollout_machine *m, const struct drain *drain,
		       const struct value *pods)
{
	const char *why = s->facts->refusal;

	/*
	 * An evicted pod may be the node's DNS server, and able to run nowhere else. It returns only
	 * after the gate, so the gate compares with the drained node.
	 */
	if (!reboot_may_have_happened(s, m))
		gate_forget_findings(s);
	gate_note_workloads(s, pods);
	s->effects.evictions = value_list();
	VALUE_FOR(pod, pods) {
		const struct value eviction = drain_eviction(s->a, drain, pod);

		if (eviction.type != VALUE_NULL)
			value_append(s->a, &s->effects.evictions, eviction);
	}
	if (why == NULL)
		why = drain_find_spent_budget(s->a, drain, &s->facts->node.budgets);
	step_wait(s, m, WAIT_DRAIN, why != NULL ? why : "its pods have not ended");
}

void reboot_drain(struct step *s, struct rollout_machine *m)
{
	const struct rollout_facts *facts = s->facts;
	const struct drain drain = describe_drain(s);
	const struct value pods = drain_pods_to_evict(s->a, &drain);
	const char *obstacle = step_find_obstacle(s, m);

	if (!facts->node.is_cordoned)
		s->plan->turn.cordon_revision = 0;
	else if (s->plan->turn.cordon_revision == 0)
		s->plan->turn.cordon_revision = facts->revision;
	if (obstacle != NULL)
		step_wait(s, m, WAIT_DRAIN, obstacle);
	else if (m->node[0] != '\0' && !facts->node.is_cordoned)
		step_wait(s, m, WAIT_DRAIN,
			  facts->refusal != NULL ? facts->refusal : "it is not cordoned yet");
	else if (value_count(&pods) > 0)
		evict_pods(s, m, &drain, &pods);
	else if (gate_note_findings(s, m))
		step_move_on(s, m);
}

void reboot_change(struct step *s, struct rollout_machine *m)
{
	const char *argument = arena_printf(s->a, REBOOT_END_BOOT "%s", m->boot_id);
	const Tripod__V1__Order *o = step_need_change(s, m, name_order(m, argument));

	if (o == NULL)
		return;
	if (order_is_open(o))
		step_wait(s, m, WAIT_STEP, "it has not returned");
	else if (o->state == ORDER(DONE))
		step_move_on(s, m);
	else
		step_fail(s, m, step_describe_failure(s, o));
}

/* A master sees a new order only once it has applied the log up to it. */
static void await_member(struct step *s, struct rollout_machine *m)
{
	const struct order_name question = { m, true, ACTION(REBOOT), REBOOT_ASK_ALIVE };
	const Tripod__V1__Order *o = step_need_order(s, question);

	if (o->state != ORDER(DONE)) {
		step_wait(s, m, WAIT_STEP, "its store has not caught up");
		return;
	}
	m->message = "";
	if (m->node[0] != '\0' && strcmp(order_progress(o).boot_id, s->facts->node.boot_id) != 0)
		m->message = arena_printf(
			s->a, "it has rebooted, but master %s is on another machine", m->member);
	step_move_on(s, m);
}

/* A node that was back within its grace period is ready by the status of its former boot. */
void reboot_return(struct step *s, struct rollout_machine *m)
{
	const bool has_old_status =
		m->node[0] != '\0' && strcmp(s->facts->node.boot_id, m->boot_id) == 0;

	if (!step_is_up(s, m) || has_old_status)
		step_wait(s, m, WAIT_STEP, "it is not ready");
	else if (m->member[0] != '\0')
		await_member(s, m);
	else
		step_move_on(s, m);
}

/* A machine with a message has rebooted only in part. It counts as skipped, but not before the gate. */
void reboot_recover(struct step *s, struct rollout_machine *m)
{
	if (!gate_await_workloads(s, m))
		return;
	if (m->message[0] != '\0')
		step_skip(s, m, m->message);
	else
		step_move_on(s, m);
}
