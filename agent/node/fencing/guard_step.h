/* SPDX-License-Identifier: Apache-2.0 */
/* What the guard decides in one pass over its table (docs/internals/agent/fencing.md). Pure. */
#ifndef AGENT_NODE_FENCING_GUARD_STEP_H
#define AGENT_NODE_FENCING_GUARD_STEP_H

#include "agent/node/fencing/guard_table.h"

#define GUARD_PASS_MS 100

/* The caller sets the first two, and reads the clock before the table. */
struct guard_pass {
	uint64_t now_ms;
	bool is_ending;
	unsigned active;      /* Pods that may still run or write, */
	uint64_t deadline_ms; /* and the earliest of their deadlines. */
};

enum guard_processes {
	GUARD_RUNNING,
	GUARD_KILLED, /* None returns from the kernel, but they may be in the middle of a write. */
	GUARD_GONE,
};

enum guard_action {
	GUARD_FEED,
	GUARD_STARVE, /* The watchdog resets the machine, unless a later pass feeds it in time. */
	GUARD_EXIT,
};

/* These two take the deadline as it is in the slot. */
bool guard_must_kill(const struct guard_pass *p, uint64_t deadline_ms);
/* Returns whether its volumes are to be unmounted now. */
bool guard_add_pod(struct guard_pass *p, uint64_t deadline_ms, enum guard_processes processes,
		   enum guard_volumes volumes);
enum guard_action guard_decide(const struct guard_pass *p);
/* Whether a new guard may open the watchdog that a dead one has left running. */
bool guard_may_take_over(const struct guard_pass *p, unsigned watchdog_s);

#endif
