/* SPDX-License-Identifier: Apache-2.0 */
/* Memory QoS (KEP-2570): protection of requests, and throttling below limits. Pure. */
#ifndef AGENT_RUNTIME_MEMORY_QOS_H
#define AGENT_RUNTIME_MEMORY_QOS_H

#include "agent/runtime/runtime.h"
#include "api/machinery/value.h"

/* Zeroed, it gives neither. */
struct memory_qos_policy {
	bool reserves;
	double throttling_factor;
	int64_t allocatable_bytes, page_bytes;
};

struct memory_qos memory_qos_of_pod(const struct memory_qos_policy *p, const struct value *pod);
struct memory_qos memory_qos_of_container(const struct memory_qos_policy *p,
					  const struct value *pod, const struct value *container);
/* Sets all three files in `unified` of the OCI or the CRI. */
void memory_qos_put(struct arena *a, struct value *unified, const struct memory_qos *qos);

static inline bool memory_qos_is_set(const struct memory_qos *qos)
{
	return qos->min != 0 || qos->low != 0 || qos->high != 0;
}

#endif
