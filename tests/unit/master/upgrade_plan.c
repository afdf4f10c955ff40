/* SPDX-License-Identifier: Apache-2.0 */
/* The plan of an upgrade in a model of a cluster. Only the packed messages last from one step to the next. */
#include "api/server/orders/orders.h"
#include "master/upgrade/plan_step.h"
#include "tests/lib/test.h"

#define MEMBERS   3
#define MACHINES  6
#define ANSWER_MS 75000
#define TICKS_MAX 5000

static const char *const names[MACHINES] = { "a", "b", "w", "x", "y", "z" };

enum nature { SOUND, PACKAGED, OLDER, UNTRUSTING, BROKEN, HANGING };

struct cluster {
	struct arena a;
	Tripod__V1__UpgradePlan *plan;
	Tripod__V1__Orders *orders;
	struct model {
		enum nature nature;
		unsigned off_ticks;
		bool has_left, is_unpacked, is_on_trial, is_new;
	} machines[MACHINES];
	size_t leader;
	uint64_t quiet_ms, next_id;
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
	c.plan->machine = arena_alloc(&c.a, MACHINES * sizeof(void *));
	for (size_t i = 0; i < MACHINES; i++) {
		Tripod__V1__UpgradeMachine *m =
			make_empty(&c, &tripod__v1__upgrade_machine__descriptor);

		m->name = (char *)names[i];
		m->role = i >= MEMBERS ? ROLE(NODE) : i == 2 ? ROLE(WITNESS) : ROLE(MASTER);
		c.plan->machine[c.plan->n_machine++] = m;
	}
	return c;
}

static size_t count_members_down(const struct cluster *c)
{
	size_t n = 0;

	for (size_t i = 0; i < MEMBERS; i++)
		n += c->machines[i].off_ticks > 0 || c->machines[i].is_on_trial;
	return n;
}

static struct bytes pack_message(struct cluster *c, const ProtobufCMessage *m)
{
	const ProtobufCBinaryData packed = orders_pack(&c->a, m);

	return BYTES(packed.data, packed.len);
}

static void run_leader(struct cluster *c)
{
	struct bytes plan = pack_message(c, &c->plan->base),
		     orders = pack_message(c, &c->orders->base);
	enum presence presence[MACHINES];
	const struct plan_facts facts = { presence,       count_members_down(c) > 0 ? "down" : NULL,
					  c->is_restored, c->quiet_ms += 1000,
					  ANSWER_MS,      c->next_id += MACHINES };

	for (size_t i = 0; i < MACHINES; i++) {
		const struct model *m = &c->machines[i];

		presence[i] = m->off_ticks > 0 || m->is_on_trial ? PRESENCE_DOWN : PRESENCE_UP;
		if (m->has_left)
			presence[i] = PRESENCE_LEFT;
	}
	if (presence[c->leader] != PRESENCE_UP) {
		c->leader = !c->leader;
		c->quiet_ms = 0;
		return;
	}
	presence[c->leader] = PRESENCE_LEADS;
	plan_step(&c->a, c->plan, c->orders, &facts);
	for (size_t i = 0; i < c->orders->n_order; i++)
		CHECK(c->orders->order[i]->id < facts.first_id || count_members_down(c) == 0);
	if (!c->loses_write) {
		if (!bytes_eq(plan, pack_message(c, &c->plan->base)))
			c->quiet_ms = 0;
		plan = pack_message(c, &c->plan->base);
		orders = pack_message(c, &c->orders->base);
	}
	c->plan = orders_unpack(&c->a, c->plan->base.descriptor, plan);
	c->orders = orders_unpack(&c->a, c->orders->base.descriptor, orders);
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
}

static Tripod__V1__Order__State carry_out(struct cluster *c, size_t i, const Tripod__V1__Order *o)
{
	struct model *m = &c->machines[i];

	CHECK(!c->plan->dry_run || o->action == ACTION(CHECK));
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
			return ORDER(GIVEN);
		begin_trial(c, i);
		return ORDER(TAKEN);
	}
	m->is_on_trial = m->nature == HANGING;
	m->is_new = m->nature == SOUND;
	return m->nature == BROKEN ? ORDER(FAILED) : ORDER(TAKEN);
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

		if (o != NULL && c->machines[i].off_ticks == 0 && c->machines[i].nature != OLDER)
			o->state = o->state == ORDER(GIVEN) ? ORDER(TAKEN) : carry_out(c, i, o);
	}
}

static void run_until(struct cluster *c, Tripod__V1__UpgradePlan__State state)
{
	for (int i = 0; i < TICKS_MAX && (c->plan->state != state || c->orders->n_order > 0); i++)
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

TEST(upgrade_plan, one_odd_machine_is_skipped_or_stops_the_plan)
{
	static const struct {
		size_t machine;
		enum nature nature;
		Tripod__V1__UpgradeMachine__Stage stage;
		const char *trials;
	} rows[] = {
		{ 0, SOUND, STAGE(UPGRADED), "bwaxyz" }, { 0, PACKAGED, STAGE(SKIPPED), "bwxyz" },
		{ 4, OLDER, STAGE(SKIPPED), "bwaxz" },   { 1, OLDER, STAGE(FAILED), "" },
		{ 5, UNTRUSTING, STAGE(FAILED), "" },    { 1, BROKEN, STAGE(FAILED), "b" },
		{ 4, BROKEN, STAGE(FAILED), "bwaxy" },   { 3, HANGING, STAGE(FAILED), "bwax" },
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
		CHECK_OK(plan_resume(c.plan));
		check_completes(&c);
	}
}

TEST(upgrade_plan, survives_a_power_cut_at_every_step)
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

TEST(upgrade_plan, survives_random_power_cuts_elections_and_lost_writes)
{
	struct rng rng;

	rng_seed(&rng, test_seed());
	for (int run = 0; run < 100; run++) {
		scoped_cluster c = start_upgrade();

		for (int tick = 0; tick < 100; tick++) {
			if (rng_chance(&rng, 80))
				cut_power(&c, (unsigned)rng_below(&rng, 64),
					  (unsigned)rng_range(&rng, 1, 15));
			if (rng_chance(&rng, 100))
				c.leader = !c.leader;
			if (rng_chance(&rng, 50) && plan_is_active(c.plan))
				CHECK_OK(plan_resume(
					c.plan)); /* A laptop that has lost the reply. */
			c.loses_write = rng_chance(&rng, 200);
			run_tick(&c);
		}
		c.loses_write = false;
		check_completes(&c);
	}
}

TEST(upgrade_plan, waits_for_a_master_for_any_time)
{
	scoped_cluster c = start_upgrade();

	while (!c.machines[1].is_on_trial)
		run_tick(&c);
	cut_power(&c, 2, 2000);
	check_completes(&c);
}

/* The store may still take a member for reachable, so the plan does not rely on its obstacle. */
TEST(upgrade_plan, gives_no_order_while_a_master_or_the_witness_is_down)
{
	for (size_t down = 1; down < MACHINES; down++) {
		scoped_cluster c = start_upgrade();
		enum presence presence[MACHINES];

		for (size_t i = 0; i < MACHINES; i++)
			presence[i] = i == down ? PRESENCE_DOWN : PRESENCE_UP;
		presence[0] = PRESENCE_LEADS;
		plan_step(&c.a, c.plan, c.orders,
			  &(struct plan_facts){ presence, NULL, false, 1000, ANSWER_MS, 1 });
		CHECK_INT(c.orders->n_order == 0, down < MEMBERS);
	}
}

TEST(upgrade_plan, a_node_that_was_off_follows_after_the_orders_of_others)
{
	scoped_cluster c = start_upgrade();

	cut_power(&c, 8 | 16, TICKS_MAX);
	run_until(&c, PLAN(WAITING));
	c.orders->owner = (char *)"reboots";
	c.machines[3].off_ticks = 0;
	c.machines[4].has_left = true;
	run_tick(&c);
	CHECK_STR(c.plan->message, "the machines are busy with reboots");
	CHECK_STR(c.orders->owner, "reboots");
	CHECK_INT(c.orders->n_order, 0);
	c.orders->owner = (char *)"";
	run_until(&c, PLAN(COMPLETE));
	CHECK_STR(c.trials, "bwazx");
}

TEST(upgrade_plan, cancel_holds_the_orders_until_a_restart_has_ended)
{
	scoped_cluster c = start_upgrade();

	while (!c.machines[1].is_on_trial)
		run_tick(&c);
	CHECK_OK(plan_cancel(c.plan));
	run_until(&c, PLAN(CANCELED));
	CHECK_STR(c.trials, "b");
	CHECK_INT(c.plan->machine[1]->stage, STAGE(UPGRADED));
	CHECK_ERR(plan_resume(c.plan), ERR_PRECONDITION);
}

TEST(upgrade_plan, a_flapping_node_does_not_extend_the_time_for_a_restart)
{
	scoped_cluster c = start_upgrade();

	c.machines[3].nature = HANGING;
	for (int tick = 1; tick < TICKS_MAX && c.plan->state == PLAN(RUNNING); tick++) {
		if (tick % 100 == 0)
			cut_power(&c, 32, 50);
		run_tick(&c);
	}
	CHECK_STR(c.plan->message, "x: has not finished in time");
}

TEST(upgrade_plan, a_flapping_node_does_not_extend_the_time_for_an_answer)
{
	scoped_cluster c = start_upgrade();

	c.machines[3].nature = OLDER;
	for (int tick = 1; tick < TICKS_MAX && c.plan->state == PLAN(RUNNING); tick++) {
		if (tick % 40 == 0)
			cut_power(&c, 32, 20);
		run_tick(&c);
	}
	CHECK_INT(c.plan->machine[3]->stage, STAGE(SKIPPED));
	CHECK(c.machines[4].is_new);
}

TEST(upgrade_plan, a_restored_cluster_does_not_continue)
{
	scoped_cluster c = start_upgrade();

	while (!c.has_backup)
		run_tick(&c);
	c.is_restored = true;
	tripod__v1__orders__init(c.orders);
	run_until(&c, PLAN(STOPPED));
	CHECK_STR(c.trials, "");
}

TEST(upgrade_plan, a_dry_run_only_checks)
{
	scoped_cluster c = start_upgrade();

	c.plan->dry_run = true;
	cut_power(&c, 32, 2 * TICKS_MAX);
	run_until(&c, PLAN(COMPLETE));
	CHECK_INT(c.plan->machine[4]->stage, STAGE(CHECKED));
	CHECK(c.plan->machine[5]->down);
}
