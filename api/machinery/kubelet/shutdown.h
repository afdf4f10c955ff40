/* SPDX-License-Identifier: Apache-2.0 */
/* The time that pods of each priority get in a graceful node shutdown. Pure. */
#ifndef API_MACHINERY_KUBELET_SHUTDOWN_H
#define API_MACHINERY_KUBELET_SHUTDOWN_H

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

#endif
