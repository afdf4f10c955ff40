/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions of a rollout (docs/internals/master/rollouts.md). Pure. */
#ifndef MASTER_ROLLOUT_STEP_H
#define MASTER_ROLLOUT_STEP_H

#include "api/machinery/value.h"
#include "master/rollout/plan.h"

enum daemon_sight { DAEMON_UP, DAEMON_DOWN, DAEMON_REMOVED };

/* A daemon that the machine does not have counts as up. */
struct rollout_sight {
	enum daemon_sight member, node;
	bool leads;
};

/* How many pods of a workload are ready, and how many it wants. Both 0: it is gone. */
struct rollout_readiness {
	uint32_t ready, wanted;
};

/* The node whose turn it is to reboot. Its lists of objects are empty if there is none. */
struct rollout_node {
	const char *boot_id;
	bool is_cordoned;
	struct value pods, budgets, volumes;
};

/* A machine passes the gate after so many examinations in a row. */
#define ROLLOUT_STREAK_MIN 3
/* A finding counts as gone after so many examinations without it. */
#define ROLLOUT_ABSENCES_MIN 8

struct rollout_finding {
	const char *key; /* The same in each examination, and in each release. */
	const char *text;
	/* In how many examinations it has been absent since it was last found. 0: it is there. */
	uint32_t absences;
};
struct rollout_examination {
	const struct rollout_finding *findings;
	size_t count;
	const char *gap; /* Why the machine's network and proxy were not tried, or NULL. */
	uint32_t streak; /* How many in a row had no gap, up to this one. */
};

struct rollout_facts {
	const struct rollout_sight *machines; /* One for each machine of the plan. */
	const char *obstacle;                 /* Why no member may go down now, or NULL. */
	size_t ready_members;
	bool is_restored; /* The plan's writer is no member. */
	bool is_window_open;
	struct rollout_node node;
	const char *refusal; /* Of the last cordon or eviction, unless by a budget; or NULL. */
	/* The last one that has begun and ended since the plan's progress; or NULL. */
	const struct rollout_examination *examination;
	/* Asked only about the workloads of a drain. */
	struct rollout_readiness (*read_readiness)(void *data,
						   const Tripod__V1__RolloutWorkload *w);
	void *data;
	int64_t revision;   /* Of the store. */
	uint64_t waited_ms; /* For how long this leader has seen no progress. */
	uint64_t
		node_grace_ms; /* An order waits for the next heartbeat, which comes in this time. */
	uint64_t first_id;     /* For new orders; those after it are unused too. */
};

/* For the caller to do, but only once plan and orders are stored. */
struct rollout_effects {
	struct value evictions;                /* A list of their bodies. */
	const struct rollout_machine *examine; /* Or NULL. */
};

/* Changes plan and orders, which the caller stores together. */
struct rollout_effects rollout_step(struct arena *a, const struct rollout_facts *facts,
				    struct rollout *plan, Tripod__V1__Orders *orders);

#endif
