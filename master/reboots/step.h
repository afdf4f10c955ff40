/* SPDX-License-Identifier: Apache-2.0 */
/* Decisions about reboots in turn (docs/operate/reboot.md). Pure. */
#ifndef MASTER_REBOOTS_STEP_H
#define MASTER_REBOOTS_STEP_H

#include "api/machinery/value.h"
#include "api/server/orders/orders.h"
#include "proto/out/tripod/reboots.pb-c.h"

#define REBOOT_STAGE(name) TRIPOD__V1__REBOOT_MACHINE__STAGE__##name
#define REBOOT_STATE(name) TRIPOD__V1__REBOOT_PLAN__STATE__##name
#define REBOOT_VERB(name)  TRIPOD__V1__REBOOT_REQUEST__VERB__##name

#define REBOOT_OWNER "a reboot" /* Of the orders. */
/* Arguments of an order. The first three are DONE with the boot id as their message. */
#define REBOOT_ASK_ABLE     "able"
#define REBOOT_ASK_REQUIRED "required"
#define REBOOT_ASK_ALIVE    "alive"
#define REBOOT_END_BOOT     "end " /* With a boot id. DONE in any other boot, so it can be repeated. */
/* Arguments of an order with the action RESTART. */
#define RESTART_MEMBER "member"
#define RESTART_AGENT  "agent"

/* What is on the node of the present machine. Lists of objects, empty for a machine that is no node. */
struct reboot_node {
	const char *name, *boot_id;
	struct value pods, budgets, volumes;
	bool is_cordoned;
};

struct reboot_view {
	/* Objects with their names as keys. */
	struct value nodes, ready_nodes, members, ready_members;
	const char *obstacle; /* Of orders_obstacle. */
	struct reboot_node node;
	const char *refusal; /* Of the last cordon or eviction, unless by a budget; or NULL. */
	bool is_window_open;
	int64_t revision;
	uint64_t waited_ms; /* Since `progress` of the plan has changed. */
	/* An order waits for the next heartbeat, which comes in this time. */
	uint64_t node_grace_ms;
	uint64_t random;
};

/* Changes plan and orders. Returns the pods to evict. */
struct value reboot_step(struct arena *a, const struct reboot_view *view,
			 Tripod__V1__RebootPlan *plan, Tripod__V1__Orders *orders);
Tripod__V1__RebootMachine *
reboot_present_machine(const Tripod__V1__RebootPlan *plan);            /* Or NULL. */
const char *reboot_node_to_cordon(const Tripod__V1__RebootPlan *plan); /* The only one, or "". */

static inline bool reboot_is_active(const Tripod__V1__RebootPlan *plan)
{
	return plan->state == REBOOT_STATE(RUNNING) || plan->state == REBOOT_STATE(CANCELING);
}

/* The plan restarts daemons, and neither drains nor reboots. */
static inline bool reboot_is_restart(const Tripod__V1__RebootPlan *plan)
{
	return plan->request != NULL && plan->request->verb == REBOOT_VERB(RESTART);
}

static inline char *reboot_machine_name(const Tripod__V1__RebootMachine *m)
{
	return m->node[0] != '\0' ? m->node : m->member;
}

/* ---- drain.c ---- */

struct value reboot_pods_to_evict(struct arena *a, const struct reboot_node *n);
/* The grace period for the eviction of a pod whose own would outlast the drain; 0: it keeps its own. */
int64_t reboot_shorter_grace_s(const struct value *pod, uint32_t timeout_s);
/* The timeout, and some more while a pod terminates whose grace period ends about then. */
uint64_t reboot_drain_timeout_s(const struct reboot_node *n, uint32_t timeout_s);
/* These return a clause, or NULL. */
const char *reboot_find_unowned_pod(struct arena *a, const struct reboot_node *n);
const char *reboot_find_spent_budget(struct arena *a, const struct reboot_node *n);
const char *reboot_find_needed_copy(struct arena *a, const struct reboot_node *n);

#endif
