/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decisions of a graceful node shutdown (Kubernetes: pkg/kubelet/nodeshutdown, KEP-2000 and KEP-2712): which pods
 * are stopped next, and with how much time. Pure.
 */
#ifndef AGENT_NODE_SHUTDOWN_SHUTDOWN_STEP_H
#define AGENT_NODE_SHUTDOWN_SHUTDOWN_STEP_H

#include "base/mem.h"

#define SHUTDOWN_GROUPS_MAX 32

/* Pods with at least this priority, up to that of the next group, have this time to end. */
struct shutdown_group {
	int64_t priority, grace_s;
};
struct shutdown_plan {
	struct shutdown_group groups[SHUTDOWN_GROUPS_MAX]; /* By priority. */
	size_t count;                                      /* 0 = no graceful shutdown. */
};
/* From shutdownGracePeriod and the part of it that critical pods have (shutdownGracePeriodCriticalPods). */
void shutdown_plan_set(struct shutdown_plan *p, int64_t total_s, int64_t critical_s);
/* Adds an entry of shutdownGracePeriodByPodPriority. ALREADY_EXISTS: the priority has one; TOO_LARGE. */
struct err *shutdown_plan_add(struct shutdown_plan *p, int64_t priority,
			      int64_t grace_s) MUST_CHECK;
int64_t shutdown_plan_total_s(const struct shutdown_plan *p);

struct shutdown_pod {
	int64_t priority;
	bool ended;
	/* Result: stop it now, within this time. */
	bool stop;
	int64_t grace_s;
};
/* Zeroed struct = the shutdown begins. */
struct shutdown_state {
	size_t group;
	bool begun;        /* The pods of the group were stopped ... */
	uint64_t until_ms; /* ... and have time until then. */
};
/* Called again when pods have ended, and at until_ms. Returns true when the machine may stop. */
bool shutdown_step(const struct shutdown_plan *plan, struct shutdown_state *s,
		   struct shutdown_pod *pods, size_t count, uint64_t now_ms);

#endif
