/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decisions of a graceful node shutdown (Kubernetes: pkg/kubelet/nodeshutdown, KEP-2000 and KEP-2712): which pods
 * are stopped next, and with how much time. Pure.
 */
#ifndef AGENT_NODE_SHUTDOWN_SHUTDOWN_STEP_H
#define AGENT_NODE_SHUTDOWN_SHUTDOWN_STEP_H

#include "api/machinery/kubelet/shutdown.h"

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
