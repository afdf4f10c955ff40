/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: makes a plan of the machines in the store's memory, and stores a person's changes to it.
 *
 * A start can be repeated with the same id, since its reply may be lost. It is refused while the
 * machines are busy. A write that conflicts with the leader's is repeated by orders_answer.
 */
#include "master/rollout/requests.h"

#include "base/array.h"
#include "base/limits.h"
#include "base/os/system_clock.h"
#include "master/machines/machines.h"
#include "master/upgrade/target.h"

#define WINDOW_TIMEOUT_S 1800
#define WINDOW_AGAIN_S   3600 /* In a window, machines are asked this often. */

static void sign_plan(struct store *s, struct rollout *plan)
{
	struct store_status st;

	store_status_get(s, &st);
	plan->writer = st.member_id;
}

/* ---- upgrades ---- */

static void add_upgrade_machine(struct arena *a, Tripod__V1__UpgradePlan *plan, char *name,
				Tripod__V1__UpgradeMachine__Role role)
{
	Tripod__V1__UpgradeMachine m = TRIPOD__V1__UPGRADE_MACHINE__INIT;

	m.name = name;
	m.role = role;
	ARENA_GROW_BY_COUNT(a, plan->machine, plan->n_machine);
	plan->machine[plan->n_machine++] = arena_dup(a, &m, sizeof(m));
}

/* A node that only has a member's address may be another machine, and so gets orders of its own. */
static struct err *add_upgrade_machines(struct store *s, struct arena *a,
					Tripod__V1__UpgradePlan *plan)
{
	const Tripod__V1__MachineList all = machines_read(s, a);

	for (size_t i = 0; i < all.n_machine; i++) {
		const Tripod__V1__Machine *m = all.machine[i];

		if (m->state == MACHINE_STATE(REMOVED))
			continue;
		if (m->member[0] != '\0')
			add_upgrade_machine(a, plan, m->member,
					    m->witness ? UPGRADE_ROLE(WITNESS)
						       : UPGRADE_ROLE(MASTER));
		if (m->node[0] != '\0' && strcmp(m->node, m->member) != 0)
			add_upgrade_machine(a, plan, m->node, UPGRADE_ROLE(NODE));
	}
	if (plan->n_machine > (size_t)LIMIT_UPGRADE_MACHINES)
		return err_new(ERR_PRECONDITION, "the cluster has more than %d machines",
			       (int)LIMIT_UPGRADE_MACHINES);
	return NULL;
}

static struct err *start_upgrade(struct store *s, struct orders_call *c,
				 struct stored_rollout *stored)
{
	const Tripod__V1__UpgradeRequest *request = (const void *)c->request;
	Tripod__V1__UpgradePlan *plan = (Tripod__V1__UpgradePlan *)stored->message;
	const char *owner = orders_read(s, &c->arena, NULL)->owner;
	const char *obstacle = orders_obstacle(s, &c->arena);

	TRY(upgrade_check_target(request->target));
	if (stored->plan.state != ROLLOUT_NONE && stored->plan.id == request->id)
		return NULL;
	if (owner[0] == '\0' && stored->plan.state == ROLLOUT_RUNNING && !request->dry_run)
		owner = rollout_owner(&stored->plan);
	if (owner[0] != '\0')
		return err_new(ERR_PRECONDITION, "the machines are busy with %s", owner);
	if (obstacle != NULL)
		return err_new(ERR_PRECONDITION, "the cluster is not healthy: %s", obstacle);
	tripod__v1__upgrade_plan__init(plan);
	plan->id = request->id;
	plan->state = TRIPOD__V1__UPGRADE_PLAN__STATE__RUNNING;
	plan->message = (char *)"the leader has not begun; one with an older Tripod never does";
	plan->target = request->target;
	plan->dry_run = request->dry_run;
	plan->user = (char *)c->user;
	plan->started_s = system_wall_s();
	TRY(add_upgrade_machines(s, &c->arena, plan));
	stored->plan = rollout_decode(&c->arena, &plan->base);
	return NULL;
}

static struct err *change_upgrade(struct orders_keeper *k, struct orders_call *c)
{
	const Tripod__V1__UpgradeRequest *request = (const void *)c->request;
	struct stored_rollout stored = rollout_read(
		k->store, &c->arena, request->dry_run ? SLOT_UPGRADE_DRY_RUN : SLOT_UPGRADE);
	struct orders_change change;

	switch (request->verb) {
	case UPGRADE_VERB(START):
		TRY(start_upgrade(k->store, c, &stored));
		break;
	case UPGRADE_VERB(RESUME):
		if (!rollout_resume(&stored.plan))
			return err_new(ERR_PRECONDITION, "no upgrade has stopped");
		break;
	case UPGRADE_VERB(CANCEL):
		if (!rollout_cancel(&stored.plan))
			return err_new(ERR_PRECONDITION, "there is no upgrade to cancel");
		break;
	default:
		return err_new(ERR_BAD_REQUEST, "this master does not know the verb %d",
			       (int)request->verb);
	}
	sign_plan(k->store, &stored.plan);
	change = rollout_change(&c->arena, &stored);
	return orders_write(k, &change, 1);
}

struct err *rollout_answer_upgrade(struct orders_keeper *k, struct orders_call *c)
{
	const Tripod__V1__UpgradeRequest *request = (const void *)c->request;

	if (request->verb != UPGRADE_VERB(GET))
		TRY(change_upgrade(k, c));
	c->reply = &upgrade_status_read(k->store, &c->arena, request->dry_run)->base;
	return NULL;
}

/* ---- reboots and restarts ---- */

static bool has_name(const Tripod__V1__Machine *m, const char *name)
{
	return name[0] != '\0' && (strcmp(m->node, name) == 0 || strcmp(m->member, name) == 0);
}

static bool takes_part(const Tripod__V1__Machine *m)
{
	return m->node_kind != MACHINE_KIND(HOLLOW) && m->state != MACHINE_STATE(REMOVED);
}

/* Sets ret_is_named[i] for each machine of the list that the request names. */
static struct err *find_named(const Tripod__V1__MachineList *all,
			      const Tripod__V1__RebootRequest *request, bool *ret_is_named)
{
	for (size_t n = 0; n < request->n_machine; n++) {
		const char *name = request->machine[n];
		size_t i = 0;

		while (i < all->n_machine &&
		       !(takes_part(all->machine[i]) && has_name(all->machine[i], name)))
			i++;
		if (i == all->n_machine)
			return err_new(ERR_NOT_FOUND, "the cluster has no machine '%.253s'", name);
		if (ret_is_named[i])
			return err_new(ERR_BAD_REQUEST, "machine %s is named twice", name);
		ret_is_named[i] = true;
	}
	return NULL;
}

static void add_reboot_machine(struct arena *a, Tripod__V1__RebootPlan *plan,
			       const Tripod__V1__Machine *from)
{
	Tripod__V1__RebootMachine m = TRIPOD__V1__REBOOT_MACHINE__INIT;

	m.node = from->node;
	m.member = from->member;
	if (plan->request->verb == REBOOT_VERB(RESTART))
		m.stage = TRIPOD__V1__REBOOT_MACHINE__STAGE__RESTART_NEW;
	if (from->node_kind == MACHINE_KIND(KUBELET)) {
		m.stage = TRIPOD__V1__REBOOT_MACHINE__STAGE__SKIPPED;
		m.message = (char *)"it runs no agent of Tripod";
	}
	ARENA_GROW_BY_COUNT(a, plan->machine, plan->n_machine);
	plan->machine[plan->n_machine++] = arena_dup(a, &m, sizeof(m));
}

/* A dry run changes nothing, and its command may have been interrupted, so it can be replaced. */
static struct err *check_idle(struct store *s, struct arena *a, const struct rollout *last)
{
	const struct rollout_words *words = &rollout_words[last->kind];
	const char *owner = orders_read(s, a, NULL)->owner;

	if (last->is_dry_run && (owner[0] == '\0' || strcmp(owner, rollout_owner(last)) == 0))
		return NULL;
	if (last->state == ROLLOUT_STOPPED)
		return err_new(ERR_CONFLICT,
			       "earlier %s have stopped (%s): run '%s resume' or '%s cancel'",
			       words->subject, last->message, words->command, words->command);
	if (rollout_is_active(last))
		return err_new(ERR_CONFLICT, "%s are in progress: see '%s status'", words->subject,
			       words->command);
	if (owner[0] != '\0')
		return err_new(ERR_CONFLICT, "%s is in progress", owner);
	return NULL;
}

/* The machines keep the order of machines_read. */
static struct err *start_reboots(struct store *s, struct arena *a,
				 const Tripod__V1__RebootRequest *request,
				 struct stored_rollout *stored)
{
	Tripod__V1__RebootPlan *plan = (Tripod__V1__RebootPlan *)stored->message;
	Tripod__V1__MachineList all;
	bool *is_named;

	if (request->id != 0 && stored->plan.id == request->id)
		return NULL;
	TRY(check_idle(s, a, &stored->plan));
	all = machines_read(s, a);
	is_named = arena_zalloc(a, all.n_machine + 1);
	TRY(find_named(&all, request, is_named));
	tripod__v1__reboot_plan__init(plan);
	plan->state = TRIPOD__V1__REBOOT_PLAN__STATE__RUNNING;
	plan->request = arena_dup(a, request, sizeof(*request));
	if (request->timeout_s == 0)
		plan->request->timeout_s = WINDOW_TIMEOUT_S;
	for (size_t i = 0; i < all.n_machine; i++) {
		if (is_named[i] || (request->n_machine == 0 && takes_part(all.machine[i])))
			add_reboot_machine(a, plan, all.machine[i]);
	}
	stored->plan = rollout_decode(a, &plan->base);
	return NULL;
}

/* The time after which a window waits for an hour; 0: it need not. A dry run passes it on. */
static int64_t read_window_delay_s(const struct stored_rollout *stored)
{
	const struct rollout *last = &stored->plan;

	if (last->is_of_window || last->state == ROLLOUT_CANCELED || last->is_dry_run)
		return ((const Tripod__V1__RebootPlan *)stored->message)->requested_s;
	return 0;
}

static struct err *change_reboots(struct store *s, struct arena *a,
				  const Tripod__V1__RebootRequest *request, int64_t now_s,
				  struct stored_rollout *stored)
{
	const int64_t delayed_from_s = read_window_delay_s(stored);

	switch (request->verb) {
	case REBOOT_VERB(START):
	case REBOOT_VERB(RESTART):
		TRY(start_reboots(s, a, request, stored));
		break;
	case REBOOT_VERB(RESUME):
		if (!rollout_resume(&stored->plan))
			return err_new(ERR_CONFLICT, "there are no stopped reboots or restarts");
		break;
	case REBOOT_VERB(CANCEL):
		if (!rollout_cancel(&stored->plan))
			return err_new(ERR_CONFLICT, "no reboots or restarts are in progress");
		break;
	default:
		return err_new(ERR_BAD_REQUEST, "this release does not know the request");
	}
	((Tripod__V1__RebootPlan *)stored->message)->requested_s =
		request->dry_run ? delayed_from_s : now_s;
	sign_plan(s, &stored->plan);
	return NULL;
}

struct err *rollout_answer_reboot(struct orders_keeper *k, struct orders_call *c)
{
	const Tripod__V1__RebootRequest *request = (const void *)c->request;
	struct stored_rollout stored = rollout_read(k->store, &c->arena, SLOT_REBOOTS_AND_RESTARTS);
	struct orders_change changes[] = { { 0 }, { ORDERS_KEY } };
	Tripod__V1__Orders *orders = orders_read(k->store, &c->arena, &changes[1].revision);
	const uint64_t former_id = stored.plan.id;

	c->reply = stored.message;
	if (request->verb == REBOOT_VERB(GET))
		return NULL;
	TRY(change_reboots(k->store, &c->arena, request, system_wall_s(), &stored));
	changes[0] = rollout_change(&c->arena, &stored);
	if (stored.plan.id == former_id || strcmp(orders->owner, rollout_owner(&stored.plan)) != 0)
		return orders_write(k, changes, 1);
	/* The answers to the replaced dry run may be outdated. */
	orders->n_order = 0;
	changes[1].message = &orders->base;
	return orders_write(k, changes, 2);
}

void rollout_start_window(struct store *s, struct arena *a, int64_t now_s,
			  struct stored_rollout *stored)
{
	const int64_t delayed_from_s = read_window_delay_s(stored);
	Tripod__V1__RebootRequest request = TRIPOD__V1__REBOOT_REQUEST__INIT;
	scoped_err struct err *refusal = NULL;

	if (rollout_is_active(&stored->plan))
		return;
	if (delayed_from_s <= now_s && delayed_from_s > now_s - WINDOW_AGAIN_S)
		return;
	request.verb = REBOOT_VERB(START);
	request.only_required = true;
	refusal = change_reboots(s, a, &request, now_s, stored);
	if (refusal == NULL)
		stored->plan.is_of_window = true;
}
