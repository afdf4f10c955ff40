/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Graceful shutdown of the node: when the machine is about to stop, its pods end in the order of their priorities
 * before it does. One loop's thread.
 */
#ifndef AGENT_NODE_SHUTDOWN_SHUTDOWN_H
#define AGENT_NODE_SHUTDOWN_SHUTDOWN_H

#include "agent/pod/pod.h"
#include "agent/node/shutdown/shutdown_step.h"
#include "agent/pod/static/static_pods.h"

struct shutdown;
struct config_agent;
struct shutdown_config {
	struct loop *loop;
	struct pods *pods;
	struct static_pods *static_pods;
	const struct config_agent *keys; /* See config_agent.h. */
	/* The shutdown began, or was cancelled. Not called inside a call of this module. */
	void (*on_change)(void *data);
	/* Asked repeatedly once the pods have ended. False delays the shutdown, for a limited time. */
	bool (*release_volumes)(void *data);
	void *data;
};
struct shutdown *shutdown_open(const struct shutdown_config *config);
bool shutdown_is_active(const struct shutdown *s);
void shutdown_reconfigure(struct shutdown *s, const struct config_agent *keys);
/*
 * When the agent stops: asks the service manager whether the machine does, and then ends the pods.
 * That covers shutdowns which logind has not announced. `done` is not called inside the call.
 */
void shutdown_quiesce(struct shutdown *s, void (*done)(void *data), void *data);
void shutdown_close(struct shutdown *s, void (*closed)(void *data), void *data);

#endif
