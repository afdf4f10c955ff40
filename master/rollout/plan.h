/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A rollout changes one machine after the other: it upgrades them, reboots them, or restarts their
 * daemons (docs/internals/master/rollouts.md). This is its plan in memory. Pure; texts are never NULL.
 */
#ifndef MASTER_ROLLOUT_PLAN_H
#define MASTER_ROLLOUT_PLAN_H

#include "base/mem.h"
#include "proto/out/tripod/orders.pb-c.h"

#define ACTION(name) TRIPOD__V1__ORDER__ACTION__##name
#define ORDER(name)  TRIPOD__V1__ORDER__STATE__##name

enum rollout_kind { ROLLOUT_UPGRADE, ROLLOUT_REBOOT, ROLLOUT_RESTART, ROLLOUT_KINDS };

enum rollout_state {
	ROLLOUT_NONE,
	ROLLOUT_RUNNING,
	ROLLOUT_WAITING,   /* Only nodes that are down remain of an upgrade. */
	ROLLOUT_CANCELING, /* A machine that is being changed has yet to return. */
	ROLLOUT_STOPPED,   /* It waits for a person. */
	ROLLOUT_CANCELED,
	ROLLOUT_COMPLETE,
	ROLLOUT_UNKNOWN, /* Of a later release. */
};

/* In their order. The table in step.c says which of them each kind has. */
enum rollout_stage {
	/* Many machines at once: */
	STAGE_ASKING,    /* Can it, and does it need to? */
	STAGE_PREPARING, /* It fetches the release. */
	/* One machine at a time: */
	STAGE_PENDING,    /* It waits for its turn, and then for a healthy cluster. */
	STAGE_DRAINING,   /* Its pods move away. */
	STAGE_CHANGING,   /* It has the order that takes it down. */
	STAGE_RETURNING,  /* It becomes ready. */
	STAGE_VERIFYING,  /* It is examined until it has no new finding. */
	STAGE_RECOVERING, /* The evicted workloads become as ready as before. */
	STAGE_REVERTING,  /* Only after a failure: its agent returns to the earlier settings. */
	/* Results: */
	STAGE_DONE,
	STAGE_LISTED,   /* A dry run would change it. */
	STAGE_NEEDLESS, /* It does not ask for a change. */
	STAGE_SKIPPED,
	STAGE_FAILED,
	STAGE_UNKNOWN, /* Of a later release. */
	ROLLOUT_STAGES,
};

struct rollout_machine {
	const char *name;
	/* "": it is none. An upgrade has one order for both, and names only the member. */
	const char *member, *node;
	bool is_witness; /* Known only to upgrades. */
	enum rollout_stage stage;
	const char *message;
	Tripod__V1__Order__Action action; /* Of its order. */
	uint32_t withdrawals;             /* Of its orders, by an obstacle. */
	bool is_down;
	const char *boot_id;              /* Before its reboot. */
	bool spares_member, spares_agent; /* From its restart. */
};

/* How things were before the present machine was changed. */
struct rollout_turn {
	struct rollout_machine *machine; /* NULL: it is nobody's turn. */
	bool is_examined;
	char **findings; /* Their keys. */
	size_t finding_count;
	Tripod__V1__RolloutWorkload **workloads;
	size_t workload_count;
	/* Later pods are there despite the cordon, and would return after an eviction. */
	int64_t cordon_revision;
};

struct rollout {
	enum rollout_kind kind;
	enum rollout_state state;
	const char *message; /* What it waits for, or why it has ended. */
	uint32_t progress;   /* Each change restarts the timeout. */
	uint64_t writer;     /* As Orders.giver. */
	struct rollout_machine *machines;
	size_t machine_count;
	struct rollout_turn turn;
	const char *backup; /* Of an upgrade: "MACHINE:FILE"; "": none yet. */

	/* What was asked for. No step changes it. */
	uint64_t id;
	uint32_t timeout_s;
	bool is_dry_run, is_of_window, is_forced, takes_only_required, ignores_findings;
	Tripod__V1__UpgradeTarget *target; /* NULL unless it is an upgrade. */
};

bool rollout_is_active(const struct rollout *r);
/* It has begun to take a machine down, and has not finished with it. */
bool rollout_is_changing(const struct rollout *r);
const char *rollout_owner(const struct rollout *r); /* For Orders.owner. */
/* The only one, or "". */
const char *rollout_node_to_cordon(const struct rollout *r);
size_t rollout_count(const struct rollout *r, enum rollout_stage stage);

struct rollout_words {
	const char *subject; /* "reboots" */
	const char *command; /* It has the verbs status, resume and cancel. */
};
extern const struct rollout_words rollout_words[ROLLOUT_KINDS];

/* Both can be repeated. False: the plan's state does not allow it. */
bool rollout_resume(struct rollout *r) MUST_CHECK;
bool rollout_cancel(struct rollout *r) MUST_CHECK;

#endif
