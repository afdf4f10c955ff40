/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of an upgrade in a model of a cluster. Only the packed messages last from one step to the next. */
#include "api/server/orders/orders.h"
#include "master/rollout/arguments.h"
#include "master/rollout/formats.h"
#include "master/rollout/step.h"
#include "master/upgrade/target.h"
#include "tests/lib/test.h"

#define MEMBERS   3
#define MACHINES  6
#define TICKS_MAX 5000

#define PLAN(name)  TRIPOD__V1__UPGRADE_PLAN__STATE__##name
#define STAGE(name) TRIPOD__V1__UPGRADE_MACHINE__STAGE__##name

static const char *const names[MACHINES] = { "a", "b", "w", "x", "y", "z" };

/* What a machine makes of the release. SICKLY: it runs, but has a finding. */
enum nature { SOUND, PACKAGED, SILENT, UNTRUSTING, BROKEN, HANGING, SICKLY };

struct cluster {
	struct arena a;
	Tripod__V1__UpgradePlan *plan;
	Tripod__V1__Orders *orders;
	struct model {
		enum nature nature;
		unsigned off_ticks;
		bool has_left, is_unpacked, is_on_trial, is_new;
		bool has_old_fault;
		unsigned trial_ticks, trial_count;
	} machines[MACHINES];
	size_t leader;
	uint64_t quiet_ms, next_id;
	size_t examined; /* 1 + the machine that the last step has asked about. */
	bool examinations_hang, backup_fails;
	bool has_backup, is_restored, loses_write;
	char trials[64]; /* The names of the machines, in the order of their restarts. */
};

static void cluster_deinit(struct cluster *c)
{
	arena_deinit(&c->a);
}
#define scoped_cluster __attribute__((cleanup(cluster_deinit))) struct cluster

static void *make_empty(struct cluster *c, const ProtobufCMessageDescriptor *type)
{
	return orders_unpack(&c->a, type, BYTES_STR(""));
}

static struct cluster start_upgrade(void)
{
	struct cluster c = { .next_id = 1 };

	c.orders = make_empty(&c, &tripod__v1__orders__descriptor);
	c.plan = make_empty(&c, &tripod__v1__upgrade_plan__descriptor);
	c.plan->state = PLAN(RUNNING);
	c.plan->target = make_empty(&c, &tripod__v1__upgrade_target__descriptor);
	c.plan->target->timeout_s = 300;
	c.plan->machine = arena_alloc(&c.a, MACHINES * sizeof(void *));
	for (size_t i = 0; i < MACHINES; i++) {
		Tripod__V1__UpgradeMachine *m =
			make_empty(&c, &tripod__v1__upgrade_machine__descriptor);

		m->name = (char *)names[i];
		if (i >= 2)
			m->role = i == 2 ? UPGRADE_ROLE(WITNESS) : UPGRADE_ROLE(NODE);
		c.plan->machine[c.plan->n_machine++] = m;
	}
	return c;
}

/* A trial begins with the restart of the daemons. */
static bool is_down(const struct model *m)
{
	return m->off_ticks > 0 || (m->is_on_trial && (m->trial_ticks < 3 || m->nature == HANGING));
}

static size_t count_members_down(const struct cluster *c)
{
	size_t n = 0;

	for (size_t i = 0; i < MEMBERS; i++)
		n += is_down(&c->machines[i]);
	return n;
}

static struct bytes pack_message(struct cluster *c, const ProtobufCMessage *m)
{
	const ProtobufCBinaryData packed = orders_pack(&c->a, m);

	return BYTES(packed.data, packed.len);
}

static const struct rollout_examination *examine_machine(struct cluster *c, const struct model *m)
{
	struct rollout_finding *findings = arena_alloc(&c->a, 2 * sizeof(*findings));
	struct rollout_examination result = { findings, .streak = ROLLOUT_STREAK_MIN };

	if (m->has_old_fault)
		findings[result.count++] = (struct rollout_finding){ "Disk", "its disk fills" };
	if (m->nature == SICKLY && (m->is_new || m->is_on_trial))
		findings[result.count++] = (struct rollout_finding){ "Setup", "no haproxy runs" };
	return arena_dup(&c->a, &result, sizeof(result));
}

static struct rollout_facts gather_facts(struct cluster *c)
{
	struct rollout_sight *sights = arena_zalloc(&c->a, MACHINES * sizeof(*sights));
	struct rollout_facts facts = { .machines = sights,
				       .is_restored = c->is_restored,
				       .waited_ms = c->quiet_ms += 1000,
				       .node_grace_ms = 50000,
				       .first_id = c->next_id += MACHINES };

	for (size_t i = 0; i < MACHINES; i++) {
		enum daemon_sight *daemon = i < MEMBERS ? &sights[i].member : &sights[i].node;

		*daemon = is_down(&c->machines[i]) ? DAEMON_DOWN : DAEMON_UP;
		if (c->machines[i].has_left)
			*daemon = DAEMON_REMOVED;
	}
	sights[c->leader].leads = true;
	if (c->examined != 0 && !c->examinations_hang)
		facts.examination = examine_machine(c, &c->machines[c->examined - 1]);
	return facts;
}

/* The store's own obstacle is left out, since it may still take a member for reachable. */
static void run_leader(struct cluster *c)
{
	struct bytes stored = pack_message(c, &c->plan->base),
		     orders = pack_message(c, &c->orders->base);
	struct rollout plan = rollout_decode(&c->a, &c->plan->base);
	const struct rollout_facts facts = gather_facts(c);
	const uint32_t progress = plan.progress;
	struct rollout_effects effects;

	c->examined = 0;
	if (is_down(&c->machines[c->leader])) {
		c->leader = !c->leader;
		c->quiet_ms = 0;
		return;
	}
	effects = rollout_step(&c->a, &facts, &plan, c->orders);
	rollout_encode(&c->a, &plan, &c->plan->base);
	if (effects.examine != NULL)
		c->examined = 1 + (size_t)(effects.examine - plan.machines);
	for (size_t i = 0; i < c->orders->n_order; i++)
		CHECK(c->orders->order[i]->id < facts.first_id || count_members_down(c) == 0);
	if (!c->loses_write) {
		if (plan.progress != progress)
			c->quiet_ms = 0;
		stored = pack_message(c, &c->plan->base);
		orders = pack_message(c, &c->orders->base);
	}
	c->plan = orders_unpack(&c->a, c->plan->base.descriptor, stored);
	c->orders = orders_unpack(&c->a, c->orders->base.descriptor, orders);
}

static bool send_request(struct cluster *c, bool (*change)(struct rollout *r))
{
	struct rollout plan = rollout_decode(&c->a, &c->plan->base);
	const bool is_accepted = change(&plan);

	rollout_encode(&c->a, &plan, &c->plan->base);
	c->quiet_ms = 0;
	return is_accepted;
}

static void begin_trial(struct cluster *c, size_t i)
{
	CHECK(c->has_backup && c->machines[i].is_unpacked);
	CHECK_INT(c->orders->n_order, 1);
	for (size_t j = 0; j < MACHINES; j++) {
		CHECK(!c->machines[j].is_on_trial);
		CHECK(i < MEMBERS || j >= MEMBERS || c->machines[j].is_new ||
		      c->machines[j].nature != SOUND);
	}
	CHECK(strlen(c->trials) + 1 < sizeof(c->trials));
	c->trials[strlen(c->trials)] = names[i][0];
	c->machines[i].is_on_trial = true;
	c->machines[i].trial_ticks = 0;
	c->machines[i].trial_count++;
}

static Tripod__V1__Order__State continue_trial(struct cluster *c, struct model *m,
					       Tripod__V1__Order *o)
{
	Tripod__V1__OrderProgress progress = TRIPOD__V1__ORDER_PROGRESS__INIT;
	const char *go_back = arena_printf(&c->a, TRIAL_RETURN "%u: ", m->trial_count);

	m->trial_ticks++;
	if (is_down(m))
		return ORDER(TAKEN);
	if (m->nature == BROKEN || bytes_has_prefix(BYTES_STR(o->argument), BYTES_STR(go_back))) {
		m->is_on_trial = false;
		o->message = arena_printf(&c->a, "has returned (%s)", o->argument);
		return ORDER(FAILED);
	}
	if (o->argument[0] == '\0' ||
	    strcmp(o->argument, arena_printf(&c->a, TRIAL_KEEP "%u", m->trial_count)) == 0) {
		m->is_on_trial = false;
		m->is_new = true;
		return ORDER(DONE);
	}
	progress.trial = m->trial_count;
	o->progress = arena_dup(&c->a, &progress, sizeof(progress));
	return ORDER(TAKEN);
}

static Tripod__V1__Order__State carry_out(struct cluster *c, size_t i, Tripod__V1__Order *o)
{
	struct model *m = &c->machines[i];

	CHECK(c->orders->target != NULL);
	CHECK(!c->plan->dry_run || o->action == ACTION(CHECK));
	if (o->action == ACTION(BACKUP) && c->backup_fails)
		return ORDER(FAILED);
	c->has_backup |= o->action == ACTION(BACKUP);
	m->is_unpacked |= o->action == ACTION(PREPARE);
	if (o->action == ACTION(BACKUP))
		return ORDER(DONE);
	if (m->nature == PACKAGED || m->nature == UNTRUSTING)
		return m->nature == PACKAGED ? ORDER(DECLINED) : ORDER(FAILED);
	if (m->is_new || o->action != ACTION(INSTALL))
		return m->is_new ? ORDER(NEEDLESS) : ORDER(DONE);
	if (!m->is_on_trial) {
		if (i < MEMBERS && count_members_down(c) > 0)
			return ORDER(TAKEN);
		begin_trial(c, i);
		o->message = (char *)"restarting";
		return ORDER(TAKEN);
	}
	return continue_trial(c, m, o);
}

/* One second. */
static void run_tick(struct cluster *c)
{
	for (size_t i = 0; i < MACHINES; i++)
		c->machines[i].off_ticks -= c->machines[i].off_ticks > 0;
	if (count_members_down(c) > 1) {
		c->quiet_ms = 0;
		return;
	}
	run_leader(c);
	for (size_t i = 0; i < MACHINES; i++) {
		Tripod__V1__Order *o = orders_find_open(c->orders, names[i], i < MEMBERS);

		if (o != NULL && c->machines[i].off_ticks == 0 && c->machines[i].nature != SILENT)
			o->state = o->state == ORDER(GIVEN) ? ORDER(TAKEN) : carry_out(c, i, o);
	}
}

static void run_until(struct cluster *c, Tripod__V1__UpgradePlan__State state)
{
	for (int i = 0; i < TICKS_MAX && (c->plan->state != state || c->orders->owner[0] != '\0');
	     i++)
		run_tick(c);
	CHECK_INT(c->plan->state, state);
	CHECK_STR(c->orders->owner, "");
}

static void cut_power(struct cluster *c, unsigned mask, unsigned ticks)
{
	for (size_t i = 0; i < MACHINES; i++) {
		if ((mask >> i & 1) != 0) {
			c->machines[i].off_ticks = ticks;
			c->machines[i].is_on_trial = false;
		}
	}
}

static void check_completes(struct cluster *c)
{
	run_until(c, PLAN(COMPLETE));
	for (size_t i = 0; i < MACHINES; i++)
		CHECK(c->machines[i].is_new);
}

TEST(rollout_upgrade, no_machine_is_changed_without_a_backup)
{
	scoped_cluster c = start_upgrade();

	c.backup_fails = true;
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.plan->message, "a: no backup: ");
	CHECK_STR(c.trials, "");
}

TEST(rollout_upgrade, one_odd_machine_is_skipped_or_stops_the_plan)
{
	static const struct {
		size_t machine;
		enum nature nature;
		Tripod__V1__UpgradeMachine__Stage stage;
		const char *trials;
	} rows[] = {
		{ 0, SOUND, STAGE(UPGRADED), "bwaxyz" }, { 0, PACKAGED, STAGE(SKIPPED), "bwxyz" },
		{ 4, SILENT, STAGE(SKIPPED), "bwaxz" },  { 1, SILENT, STAGE(FAILED), "" },
		{ 5, UNTRUSTING, STAGE(FAILED), "" },    { 1, BROKEN, STAGE(FAILED), "b" },
		{ 4, BROKEN, STAGE(FAILED), "bwaxy" },   { 3, HANGING, STAGE(FAILED), "bwax" },
		{ 1, SICKLY, STAGE(FAILED), "b" },       { 4, SICKLY, STAGE(FAILED), "bwaxy" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_cluster c = start_upgrade();

		c.machines[rows[i].machine].nature = rows[i].nature;
		run_until(&c, rows[i].stage == STAGE(FAILED) ? PLAN(STOPPED) : PLAN(COMPLETE));
		CHECK_INT(c.plan->machine[rows[i].machine]->stage, rows[i].stage);
		CHECK_STR(c.trials, rows[i].trials);
		if (rows[i].stage != STAGE(FAILED))
			continue;
		c.machines[rows[i].machine] = (struct model){ SOUND };
		CHECK(send_request(&c, rollout_resume));
		check_completes(&c);
	}
}

TEST(rollout_upgrade, survives_a_power_cut_at_every_step)
{
	static const unsigned masks[] = { 1, 2, 4, 8, 32, 3, 63 };

	for (size_t i = 0; i < ARRAY_SIZE(masks); i++) {
		for (int at = 0;; at++) {
			scoped_cluster c = start_upgrade();

			for (int tick = 0; tick < at; tick++)
				run_tick(&c);
			if (c.plan->state == PLAN(COMPLETE))
				break;
			cut_power(&c, masks[i], 100);
			check_completes(&c);
		}
	}
}

TEST(rollout_upgrade, survives_random_power_cuts_elections_and_lost_writes)
{
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int run = 0; run < 100; run++) {
		scoped_cluster c = start_upgrade();

		for (int tick = 0; tick < 200; tick++) {
			if (rng_chance(&rng, 40))
				cut_power(&c, (unsigned)rng_below(&rng, 64),
					  (unsigned)rng_range(&rng, 1, 15));
			if (rng_chance(&rng, 100))
				c.leader = !c.leader;
			/* A laptop that has lost the reply, or an obstacle that came too often. */
			if (c.plan->state == PLAN(STOPPED))
				CHECK(strstr(c.plan->message, "again and again") != NULL);
			if (c.plan->state == PLAN(STOPPED) ||
			    (c.plan->state == PLAN(RUNNING) && rng_chance(&rng, 50)))
				CHECK(send_request(&c, rollout_resume));
			c.loses_write = rng_chance(&rng, 200);
			run_tick(&c);
		}
		c.loses_write = false;
		cut_power(&c, 63, 1);
		if (c.plan->state == PLAN(STOPPED))
			CHECK(send_request(&c, rollout_resume));
		check_completes(&c);
	}
}

TEST(rollout_upgrade, waits_for_a_master_that_loses_power_in_its_trial)
{
	scoped_cluster c = start_upgrade();

	while (!c.machines[1].is_on_trial)
		run_tick(&c);
	cut_power(&c, 2, 2000);
	check_completes(&c);
}

TEST(rollout_upgrade, stops_after_an_hour_without_a_master_or_the_witness)
{
	for (unsigned down = 1; down < MEMBERS; down++) {
		scoped_cluster c = start_upgrade();

		cut_power(&c, 1u << down, TICKS_MAX);
		for (int tick = 0; tick < 3500; tick++)
			run_tick(&c);
		CHECK(c.plan->state == PLAN(RUNNING) && c.orders->n_order == 0);
		CHECK_STR(c.plan->message, arena_printf(&c.a, "%s is down", names[down]));
		run_until(&c, PLAN(STOPPED));
	}
}

TEST(rollout_upgrade, a_node_that_fails_after_its_turn_holds_up_the_others)
{
	scoped_cluster c = start_upgrade();

	for (int tick = 0; tick < TICKS_MAX && !c.machines[3].is_new; tick++)
		run_tick(&c);
	cut_power(&c, 8, 2 * TICKS_MAX);
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.plan->message, "x is not ready");
	CHECK_STR(c.trials, "bwax");
	c.machines[3].off_ticks = 0;
	CHECK(send_request(&c, rollout_resume));
	check_completes(&c);
}

TEST(rollout_upgrade, a_master_that_flaps_stops_it)
{
	scoped_cluster c = start_upgrade();

	c.machines[3].nature = SILENT;
	for (int tick = 1; tick < TICKS_MAX && c.plan->state == PLAN(RUNNING); tick++) {
		if (tick % 40 == 0)
			cut_power(&c, 2, 20);
		run_tick(&c);
	}
	CHECK_STR(c.plan->message, "x: its step was put off again and again: b is down");
}

TEST(rollout_upgrade, a_new_finding_takes_the_release_back_and_an_old_one_does_not)
{
	scoped_cluster c = start_upgrade();

	c.machines[1].has_old_fault = c.machines[2].has_old_fault = true;
	c.machines[2].nature = SICKLY;
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.plan->message, "w: has returned (return on trial 1: it has a new finding: no "
				   "haproxy runs)");
	CHECK(c.machines[1].is_new && !c.machines[2].is_new);
}

TEST(rollout_upgrade, a_trial_that_cannot_be_examined_is_not_kept)
{
	scoped_cluster c = start_upgrade();

	while (!c.machines[1].is_on_trial)
		run_tick(&c);
	c.examinations_hang = true;
	run_until(&c, PLAN(STOPPED));
	CHECK(strstr(c.plan->message, "the check of its health has not ended") != NULL);
	CHECK(!c.machines[1].is_new);
}

TEST(rollout_upgrade, a_verdict_does_not_apply_to_the_next_trial)
{
	scoped_cluster c = start_upgrade();

	do {
		run_tick(&c);
		run_leader(&c);
	} while (c.orders->n_order == 0 || c.orders->order[0]->argument[0] != TRIAL_KEEP[0]);
	cut_power(&c, 2, 5);
	c.machines[1].nature = SICKLY;
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.trials, "bb");
}

TEST(rollout_upgrade, findings_can_be_ignored)
{
	scoped_cluster c = start_upgrade();

	c.plan->target->ignore_findings = true;
	c.examinations_hang = true;
	c.machines[1].nature = SICKLY;
	check_completes(&c);
}

/* Leaders of two releases read the plan during an upgrade. */
TEST(rollout_upgrade, keeps_the_stored_form_of_a_trial)
{
	scoped_cluster c = start_upgrade();

	while (c.plan->state != PLAN(COMPLETE)) {
		run_tick(&c);
		for (size_t i = 0; i < MACHINES; i++) {
			if (!c.machines[i].is_on_trial)
				continue;
			CHECK_INT(c.plan->machine[i]->stage, STAGE(PREPARED));
			CHECK_INT(c.plan->machine[i]->action, ACTION(INSTALL));
			CHECK(orders_find_open(c.orders, names[i], i < MEMBERS) != NULL);
		}
	}
}

TEST(rollout_upgrade, a_node_that_was_off_follows_after_the_orders_of_others)
{
	scoped_cluster c = start_upgrade();

	cut_power(&c, 8 | 16, 2 * TICKS_MAX);
	run_until(&c, PLAN(WAITING));
	c.orders->owner = (char *)"reboots";
	c.machines[3].off_ticks = 0;
	c.machines[4].has_left = true;
	for (int tick = 0; tick < 4000; tick++)
		run_tick(&c);
	CHECK_STR(c.plan->message, "the machines are busy with reboots");
	CHECK_STR(c.orders->owner, "reboots");
	CHECK_INT(c.orders->n_order, 0);
	c.orders->owner = (char *)"";
	run_until(&c, PLAN(COMPLETE));
	CHECK_STR(c.trials, "bwazx");
}

TEST(rollout_upgrade, cancel_holds_the_orders_until_a_restart_has_ended)
{
	scoped_cluster c = start_upgrade();

	while (!c.machines[1].is_on_trial)
		run_tick(&c);
	CHECK(send_request(&c, rollout_cancel));
	run_until(&c, PLAN(CANCELED));
	CHECK_STR(c.trials, "b");
	CHECK_INT(c.plan->machine[1]->stage, STAGE(UPGRADED));
	CHECK(!send_request(&c, rollout_resume));
}

TEST(rollout_upgrade, a_flapping_node_does_not_extend_the_time_for_a_restart)
{
	scoped_cluster c = start_upgrade();

	c.machines[3].nature = HANGING;
	for (int tick = 1; tick < TICKS_MAX && c.plan->state == PLAN(RUNNING); tick++) {
		if (tick % 100 == 0)
			cut_power(&c, 32, 50);
		run_tick(&c);
	}
	CHECK_STR(c.plan->message, "x: has not finished in time: restarting");
}

TEST(rollout_upgrade, a_flapping_node_does_not_extend_the_time_for_an_answer)
{
	scoped_cluster c = start_upgrade();

	c.machines[3].nature = SILENT;
	for (int tick = 1; tick < TICKS_MAX && c.plan->state == PLAN(RUNNING); tick++) {
		if (tick % 40 == 0)
			cut_power(&c, 32, 20);
		run_tick(&c);
	}
	CHECK_INT(c.plan->machine[3]->stage, STAGE(SKIPPED));
	CHECK(c.machines[4].is_new);
}

TEST(rollout_upgrade, a_restored_cluster_does_not_continue)
{
	scoped_cluster c = start_upgrade();

	while (!c.has_backup)
		run_tick(&c);
	c.is_restored = true;
	tripod__v1__orders__init(c.orders);
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.trials, "");
}

TEST(rollout_upgrade, a_dry_run_only_checks)
{
	scoped_cluster c = start_upgrade();

	c.plan->dry_run = true;
	cut_power(&c, 32, 2 * TICKS_MAX);
	run_until(&c, PLAN(COMPLETE));
	CHECK_INT(c.plan->machine[4]->stage, STAGE(CHECKED));
	CHECK(c.plan->machine[5]->down);
}

TEST(rollout_upgrade, a_release_that_is_too_old_is_refused_in_advance)
{
	static uint8_t sum[32];
	Tripod__V1__Archive archive = TRIPOD__V1__ARCHIVE__INIT, *archives[] = { &archive };
	Tripod__V1__UpgradeTarget target = TRIPOD__V1__UPGRADE_TARGET__INIT;

	archive.architecture = (char *)"amd64";
	archive.sha256 = archive.signature = (ProtobufCBinaryData){ sizeof(sum), sum };
	archive.size = target.timeout_s = target.n_archive = 1;
	target.archive = archives;
	archive.release = (char *)"0.3.0-a";
	target.version = (char *)"0.3.0";
	CHECK_OK(upgrade_check_target(&target));
	archive.release = (char *)"0.2.0-a";
	target.version = (char *)"0.2.0";
	CHECK_ERR(upgrade_check_target(&target), ERR_PRECONDITION);
}
