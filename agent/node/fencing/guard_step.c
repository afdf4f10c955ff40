/* SPDX-License-Identifier: Apache-2.0 */
/* step: the watchdog is fed only while each pod is either within its deadline or known to have stopped. */
#include "agent/node/fencing/guard_step.h"

bool guard_must_kill(const struct guard_pass *p, uint64_t deadline_ms)
{
	return p->is_ending || (deadline_ms & GUARD_FINAL) != 0 || p->now_ms >= deadline_ms;
}

/* The kernel writes to a mounted volume also without a process: dirty pages, the journal. */
bool guard_add_pod(struct guard_pass *p, uint64_t deadline_ms, enum guard_processes processes,
		   enum guard_volumes volumes)
{
	if (processes != GUARD_RUNNING && volumes == GUARD_UNMOUNTED)
		return false;
	deadline_ms &= ~GUARD_FINAL;
	if (p->active++ == 0 || deadline_ms < p->deadline_ms)
		p->deadline_ms = deadline_ms;
	return processes == GUARD_GONE && volumes == GUARD_MOUNTED;
}

enum guard_action guard_decide(const struct guard_pass *p)
{
	if (p->active == 0)
		return p->is_ending ? GUARD_EXIT : GUARD_FEED;
	return p->now_ms < p->deadline_ms ? GUARD_FEED : GUARD_STARVE;
}

/* To open is to feed. The dead guard's file may still be closed before that, which is one feed more. */
bool guard_may_take_over(const struct guard_pass *p, unsigned watchdog_s)
{
	return p->active == 0 || p->now_ms + watchdog_s * UINT64_C(1000) < p->deadline_ms;
}
