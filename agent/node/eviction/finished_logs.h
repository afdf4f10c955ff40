/* SPDX-License-Identifier: Apache-2.0 */
/* Removes the logs of finished pods, which is all that the node keeps of their containers. */
#ifndef AGENT_NODE_EVICTION_FINISHED_LOGS_H
#define AGENT_NODE_EVICTION_FINISHED_LOGS_H

#include "agent/pod/pod.h"
#include "api/machinery/space/account.h"

struct finished_logs_request {
	struct pods *pods; /* Must stay open until `done`. */
	struct worker *worker;
	uint64_t device; /* Logs on other file systems stay. */
	enum space_unit unit;
	uint64_t lacking;
	void (*done)(void *data); /* Not inside finished_logs_remove. */
	void *data;
};
/* The largest go first, and no more than necessary. Each pod gets an event. */
void finished_logs_remove(const struct finished_logs_request *request);

#endif
