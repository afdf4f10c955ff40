/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts between a plan and its stored messages.
 *
 * Leaders of two releases read these messages during an upgrade, so their form must not change. They
 * have fewer stages than a plan, and the phase of the turn refines them:
 *
 *   stage       upgrade                           reboot               restart
 *   CHANGING    PREPARED with the action INSTALL  REBOOTING            RESTARTING
 *   RETURNING                                     RETURNING            RESTARTING, phase
 *   VERIFYING   the same or UPGRADED, phase       RETURNING, phase     RESTARTING, phase
 *   RECOVERING                                    RETURNING, phase
 *   REVERTING                                                          RESTARTING, phase
 *
 * The stages decide whose turn it is, and a stored turn that does not fit them is dropped. Whatever
 * the message says, the plan has only stages of its kind, and no machine but that of the turn is
 * past STAGE_PENDING.
 */
#include "master/rollout/formats.h"

#define UPGRADE_STATE(name) TRIPOD__V1__UPGRADE_PLAN__STATE__##name
#define UPGRADE_STAGE(name) TRIPOD__V1__UPGRADE_MACHINE__STAGE__##name
#define REBOOT_STATE(name)  TRIPOD__V1__REBOOT_PLAN__STATE__##name
#define REBOOT_STAGE(name)  TRIPOD__V1__REBOOT_MACHINE__STAGE__##name
#define PHASE(name)         TRIPOD__V1__ROLLOUT_TURN__PHASE__##name

/* Rows end with a `stored` of -1. In both directions the first row that matches counts. */
struct code {
	int own, stored;
};

static const struct code upgrade_states[] = {
	{ ROLLOUT_NONE, UPGRADE_STATE(NONE) },
	{ ROLLOUT_RUNNING, UPGRADE_STATE(RUNNING) },
	{ ROLLOUT_WAITING, UPGRADE_STATE(WAITING) },
	{ ROLLOUT_STOPPED, UPGRADE_STATE(STOPPED) },
	{ ROLLOUT_CANCELED, UPGRADE_STATE(CANCELED) },
	{ ROLLOUT_CANCELING, UPGRADE_STATE(CANCELED) },
	{ ROLLOUT_COMPLETE, UPGRADE_STATE(COMPLETE) },
	{ ROLLOUT_UNKNOWN, -1 },
};
static const struct code reboot_states[] = {
	{ ROLLOUT_NONE, REBOOT_STATE(NONE) },
	{ ROLLOUT_RUNNING, REBOOT_STATE(RUNNING) },
	{ ROLLOUT_CANCELING, REBOOT_STATE(CANCELING) },
	{ ROLLOUT_STOPPED, REBOOT_STATE(STOPPED) },
	{ ROLLOUT_CANCELED, REBOOT_STATE(CANCELED) },
	{ ROLLOUT_COMPLETE, REBOOT_STATE(COMPLETE) },
	{ ROLLOUT_UNKNOWN, -1 },
};
static const struct code upgrade_stages[] = {
	{ STAGE_ASKING, UPGRADE_STAGE(NEW) },         { STAGE_PREPARING, UPGRADE_STAGE(CHECKED) },
	{ STAGE_LISTED, UPGRADE_STAGE(CHECKED) },     { STAGE_PENDING, UPGRADE_STAGE(PREPARED) },
	{ STAGE_CHANGING, UPGRADE_STAGE(PREPARED) },  { STAGE_DONE, UPGRADE_STAGE(UPGRADED) },
	{ STAGE_VERIFYING, UPGRADE_STAGE(UPGRADED) }, { STAGE_SKIPPED, UPGRADE_STAGE(SKIPPED) },
	{ STAGE_FAILED, UPGRADE_STAGE(FAILED) },      { STAGE_UNKNOWN, -1 },
};
static const struct code reboot_stages[] = {
	{ STAGE_ASKING, REBOOT_STAGE(NEW) },           { STAGE_PENDING, REBOOT_STAGE(PENDING) },
	{ STAGE_DRAINING, REBOOT_STAGE(DRAINING) },    { STAGE_CHANGING, REBOOT_STAGE(REBOOTING) },
	{ STAGE_RETURNING, REBOOT_STAGE(RETURNING) },  { STAGE_VERIFYING, REBOOT_STAGE(RETURNING) },
	{ STAGE_RECOVERING, REBOOT_STAGE(RETURNING) }, { STAGE_DONE, REBOOT_STAGE(REBOOTED) },
	{ STAGE_LISTED, REBOOT_STAGE(LISTED) },        { STAGE_NEEDLESS, REBOOT_STAGE(NEEDLESS) },
	{ STAGE_SKIPPED, REBOOT_STAGE(SKIPPED) },      { STAGE_UNKNOWN, -1 },
};
static const struct code restart_stages[] = {
	{ STAGE_ASKING, REBOOT_STAGE(RESTART_NEW) },
	{ STAGE_PENDING, REBOOT_STAGE(RESTART_PENDING) },
	{ STAGE_CHANGING, REBOOT_STAGE(RESTARTING) },
	{ STAGE_RETURNING, REBOOT_STAGE(RESTARTING) },
	{ STAGE_VERIFYING, REBOOT_STAGE(RESTARTING) },
	{ STAGE_REVERTING, REBOOT_STAGE(RESTARTING) },
	{ STAGE_DONE, REBOOT_STAGE(RESTARTED) },
	{ STAGE_LISTED, REBOOT_STAGE(LISTED) },
	{ STAGE_NEEDLESS, REBOOT_STAGE(NEEDLESS) },
	{ STAGE_SKIPPED, REBOOT_STAGE(SKIPPED) },
	{ STAGE_UNKNOWN, -1 },
};
static const struct code *const stages[ROLLOUT_KINDS] = {
	[ROLLOUT_UPGRADE] = upgrade_stages,
	[ROLLOUT_REBOOT] = reboot_stages,
	[ROLLOUT_RESTART] = restart_stages,
};
static const struct code phases[] = {
	{ STAGE_RETURNING, PHASE(RETURNING) },
	{ STAGE_VERIFYING, PHASE(VERIFYING) },
	{ STAGE_RECOVERING, PHASE(RECOVERING) },
	{ STAGE_REVERTING, PHASE(REVERTING) },
	{ STAGE_UNKNOWN, -1 },
};

static int decode_number(const struct code *row, int stored)
{
	while (row->stored != -1 && row->stored != stored)
		row++;
	return row->own;
}

/* Returns `otherwise` for a value without a row, such as that of a later release. */
static int encode_number(const struct code *row, int own, int otherwise)
{
	while (row->stored != -1 && row->own != own)
		row++;
	return row->stored != -1 ? row->stored : otherwise;
}

/* ---- the turn ---- */

static void decode_turn(struct rollout *r, const Tripod__V1__RolloutTurn *turn)
{
	r->turn.is_examined = turn->examined;
	r->turn.findings = turn->finding;
	r->turn.finding_count = turn->n_finding;
	r->turn.workloads = turn->workload;
	r->turn.workload_count = turn->n_workload;
}

static Tripod__V1__RolloutTurn *encode_turn(struct arena *a, const struct rollout *r,
					    Tripod__V1__RolloutTurn *turn)
{
	const Tripod__V1__RolloutTurn empty = TRIPOD__V1__ROLLOUT_TURN__INIT;

	if (r->turn.machine == NULL)
		return NULL;
	if (turn == NULL || strcmp(turn->machine, r->turn.machine->name) != 0)
		turn = arena_dup(a, &empty, sizeof(empty));
	turn->machine = (char *)r->turn.machine->name;
	turn->phase = encode_number(phases, r->turn.machine->stage, PHASE(NONE));
	turn->progress = r->progress;
	turn->examined = r->turn.is_examined;
	turn->finding = r->turn.findings;
	turn->n_finding = r->turn.finding_count;
	turn->workload = r->turn.workloads;
	turn->n_workload = r->turn.workload_count;
	return turn;
}

static struct rollout make_plan(struct arena *a, enum rollout_kind kind, size_t machine_count)
{
	struct rollout r = { .kind = kind, .message = "", .backup = "" };

	r.machines = arena_zalloc(a, (machine_count + 1) * sizeof(*r.machines));
	r.machine_count = machine_count;
	return r;
}

/* ---- UpgradePlan ---- */

static struct rollout_machine decode_upgrade_machine(const struct rollout *r,
						     const Tripod__V1__UpgradeMachine *from)
{
	struct rollout_machine m = {
		.name = from->name,
		.member = from->role != UPGRADE_ROLE(NODE) ? from->name : "",
		.node = from->role == UPGRADE_ROLE(NODE) ? from->name : "",
		.is_witness = from->role == UPGRADE_ROLE(WITNESS),
		.stage = decode_number(upgrade_stages, from->stage),
		.message = from->message,
		.action = from->action,
		.withdrawals = from->withdrawals,
		.is_down = from->down,
		.boot_id = "",
	};

	if (r->is_dry_run && (m.stage == STAGE_PREPARING || m.stage == STAGE_PENDING))
		m.stage = STAGE_LISTED;
	return m;
}

static void decode_upgrade_turn(struct rollout *r, const Tripod__V1__RolloutTurn *turn)
{
	struct rollout_machine *installing = NULL, *named = NULL;

	for (struct rollout_machine *m = r->machines; m < r->machines + r->machine_count; m++) {
		if (installing == NULL && m->action == ACTION(INSTALL))
			installing = m;
		if (turn != NULL && strcmp(turn->machine, m->name) == 0)
			named = m;
	}
	if (installing != NULL) {
		r->turn.machine = installing;
		installing->stage = STAGE_CHANGING;
		if (r->state == ROLLOUT_CANCELED)
			r->state = ROLLOUT_CANCELING;
	}
	if (named == NULL || (installing != NULL && installing != named))
		return;
	if (turn->phase == PHASE(VERIFYING) &&
	    (installing != NULL || (named->stage == STAGE_DONE && r->state == ROLLOUT_RUNNING)))
		named->stage = STAGE_VERIFYING;
	if (named->stage < STAGE_DONE || named->stage == STAGE_FAILED) {
		r->turn.machine = named;
		decode_turn(r, turn);
	}
}

static struct rollout decode_upgrade(struct arena *a, const Tripod__V1__UpgradePlan *from)
{
	struct rollout r =
		make_plan(a, ROLLOUT_UPGRADE, from->target != NULL ? from->n_machine : 0);

	r.is_dry_run = from->dry_run;
	if (from->target == NULL)
		return r;
	r.state = decode_number(upgrade_states, from->state);
	r.message = from->message;
	r.progress = from->progress;
	r.writer = from->writer;
	r.backup = from->backup;
	r.id = from->id;
	r.timeout_s = from->target->timeout_s;
	r.ignores_findings = from->target->ignore_findings;
	r.target = from->target;
	for (size_t i = 0; i < r.machine_count; i++)
		r.machines[i] = decode_upgrade_machine(&r, from->machine[i]);
	if (!r.is_dry_run)
		decode_upgrade_turn(&r, from->turn);
	return r;
}

static void encode_upgrade(struct arena *a, const struct rollout *r, Tripod__V1__UpgradePlan *to)
{
	ASSERT(r->machine_count == to->n_machine);
	to->state = encode_number(upgrade_states, r->state, to->state);
	to->message = (char *)r->message;
	to->progress = r->progress;
	to->writer = r->writer;
	to->backup = (char *)r->backup;
	to->turn = encode_turn(a, r, to->turn);
	for (size_t i = 0; i < r->machine_count; i++) {
		const struct rollout_machine *m = &r->machines[i];
		Tripod__V1__UpgradeMachine *stored = to->machine[i];

		stored->stage = encode_number(upgrade_stages, m->stage, stored->stage);
		if (m->stage == STAGE_VERIFYING && m->action == ACTION(INSTALL))
			stored->stage = UPGRADE_STAGE(PREPARED); /* It may still go back. */
		stored->message = (char *)m->message;
		stored->action = m->action;
		stored->withdrawals = m->withdrawals;
		stored->down = m->is_down;
	}
}

/* ---- RebootPlan ---- */

static struct rollout_machine decode_reboot_machine(const struct rollout *r,
						    const Tripod__V1__RebootMachine *from)
{
	return (struct rollout_machine){
		.name = from->node[0] != '\0' ? from->node : from->member,
		.member = from->member,
		.node = from->node,
		.stage = decode_number(stages[r->kind], from->stage),
		.message = from->message,
		.withdrawals = from->withdrawals,
		.boot_id = from->boot_id,
		.spares_member = from->spares_member,
		.spares_agent = from->spares_agent,
	};
}

/* Machines take their turns in the order of the list. Each change of a stage counts as progress. */
static void decode_reboot_turn(struct rollout *r, const Tripod__V1__RolloutTurn *turn)
{
	struct rollout_machine *first = NULL;
	enum rollout_stage refined;

	for (struct rollout_machine *m = r->machines; m < r->machines + r->machine_count; m++) {
		if (m->stage > STAGE_PENDING && m->stage < STAGE_DONE &&
		    (first != NULL || r->is_dry_run))
			m->stage = STAGE_PENDING;
		if (first == NULL && m->stage < STAGE_DONE)
			first = m;
	}
	if (first == NULL)
		return;
	if (first->stage > STAGE_PENDING)
		r->turn.machine = first;
	if (turn == NULL || strcmp(turn->machine, first->name) != 0)
		return;
	r->turn.machine = first;
	decode_turn(r, turn);
	refined = decode_number(phases, turn->phase);
	if (turn->progress == r->progress &&
	    encode_number(stages[r->kind], refined, -1) ==
		    encode_number(stages[r->kind], first->stage, -1))
		first->stage = refined;
}

static struct rollout decode_reboots(struct arena *a, const Tripod__V1__RebootPlan *from)
{
	const Tripod__V1__RebootRequest *request = from->request;
	struct rollout r = make_plan(a, ROLLOUT_REBOOT, request != NULL ? from->n_machine : 0);

	if (request == NULL)
		return r;
	if (request->verb == REBOOT_VERB(RESTART))
		r.kind = ROLLOUT_RESTART;
	r.state = decode_number(reboot_states, from->state);
	r.message = from->message;
	r.progress = from->progress;
	r.writer = from->writer;
	r.id = request->id;
	r.timeout_s = request->timeout_s;
	r.is_dry_run = request->dry_run;
	r.is_of_window = from->of_window;
	r.is_forced = request->force;
	r.takes_only_required = request->only_required;
	r.ignores_findings = request->ignore_findings;
	for (size_t i = 0; i < r.machine_count; i++)
		r.machines[i] = decode_reboot_machine(&r, from->machine[i]);
	decode_reboot_turn(&r, from->turn);
	r.turn.cordon_revision = from->cordon_revision;
	return r;
}

static void encode_reboots(struct arena *a, const struct rollout *r, Tripod__V1__RebootPlan *to)
{
	ASSERT(r->machine_count == to->n_machine);
	to->state = encode_number(reboot_states, r->state, to->state);
	to->message = (char *)r->message;
	to->progress = r->progress;
	to->writer = r->writer;
	to->of_window = r->is_of_window;
	to->cordon_revision = r->turn.cordon_revision;
	to->turn = encode_turn(a, r, to->turn);
	for (size_t i = 0; i < r->machine_count; i++) {
		const struct rollout_machine *m = &r->machines[i];
		Tripod__V1__RebootMachine *stored = to->machine[i];

		stored->stage = encode_number(stages[r->kind], m->stage, stored->stage);
		stored->message = (char *)m->message;
		stored->withdrawals = m->withdrawals;
		stored->boot_id = (char *)m->boot_id;
		stored->spares_member = m->spares_member;
		stored->spares_agent = m->spares_agent;
	}
}

/* ---- either ---- */

struct rollout rollout_decode(struct arena *a, const ProtobufCMessage *stored)
{
	if (stored->descriptor == &tripod__v1__upgrade_plan__descriptor)
		return decode_upgrade(a, (const Tripod__V1__UpgradePlan *)stored);
	ASSERT(stored->descriptor == &tripod__v1__reboot_plan__descriptor);
	return decode_reboots(a, (const Tripod__V1__RebootPlan *)stored);
}

void rollout_encode(struct arena *a, const struct rollout *r, ProtobufCMessage *stored)
{
	if (r->state == ROLLOUT_NONE)
		return;
	if (r->kind == ROLLOUT_UPGRADE)
		encode_upgrade(a, r, (Tripod__V1__UpgradePlan *)stored);
	else
		encode_reboots(a, r, (Tripod__V1__RebootPlan *)stored);
}
