/* SPDX-License-Identifier: Apache-2.0 */
/* Reads conditions whose messages have Kubernetes' wording, whichever program has written them. Pure. */
#ifndef HEALTH_WORKLOADS_CONDITIONS_ADAPTER_H
#define HEALTH_WORKLOADS_CONDITIONS_ADAPTER_H

#include "api/machinery/value.h"

struct scheduler_verdict {
	const struct cause *cause; /* What the most suitable nodes have failed; NULL: not known. */
	bool has_cordons, has_taints; /* These have excluded some nodes. */
};
/* From the message of the condition PodScheduled. */
struct scheduler_verdict conditions_read_scheduler(const char *message);

/* From the condition ScalingActive; NULL if the cause is not known. */
const struct cause *conditions_read_autoscaler(struct arena *a, const struct value *active);

#endif
