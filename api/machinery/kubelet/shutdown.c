/* SPDX-License-Identifier: Apache-2.0 */
/* step: builds the plan of a shutdown from the keys shutdownGracePeriod*. */
#include "api/machinery/kubelet/shutdown.h"

#define CRITICAL_PRIORITY 2000000000 /* scheduling.SystemCriticalPriority */

void shutdown_plan_set(struct shutdown_plan *p, int64_t total_s, int64_t critical_s)
{
	*p = (struct shutdown_plan){ 0 };
	if (total_s <= 0)
		return;
	p->groups[p->count++] = (struct shutdown_group){ 0, total_s - critical_s };
	p->groups[p->count++] = (struct shutdown_group){ CRITICAL_PRIORITY, critical_s };
}

struct err *shutdown_plan_add(struct shutdown_plan *p, int64_t priority, int64_t grace_s)
{
	size_t at = 0;

	if (p->count == SHUTDOWN_GROUPS_MAX)
		return err_new(ERR_TOO_LARGE, "must have at most %d entries", SHUTDOWN_GROUPS_MAX);
	while (at < p->count && p->groups[at].priority < priority)
		at++;
	if (at < p->count && p->groups[at].priority == priority)
		return err_new(ERR_ALREADY_EXISTS, "priority %lld has two entries",
			       (long long)priority);
	memmove(&p->groups[at + 1], &p->groups[at], (p->count - at) * sizeof(*p->groups));
	p->groups[at] = (struct shutdown_group){ priority, grace_s };
	p->count++;
	return NULL;
}

int64_t shutdown_plan_total_s(const struct shutdown_plan *p)
{
	int64_t sum = 0;

	for (size_t i = 0; i < p->count; i++)
		sum += p->groups[i].grace_s;
	return sum;
}
