/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see memory_qos.h. Containers are throttled one by one, so that none slows down another. A
 * pod is throttled as a whole only if its containers share a pod-level limit.
 */
#include "agent/runtime/memory_qos.h"

#include "agent/runtime/oci_spec.h"

static int64_t find_high(const struct memory_qos_policy *p, int64_t request, int64_t limit)
{
	const double exact = (double)request + p->throttling_factor * (double)(limit - request);
	int64_t high;

	if (p->throttling_factor <= 0 || limit <= request || exact >= (double)INT64_MAX)
		return 0;
	high = (int64_t)exact / p->page_bytes * p->page_bytes;
	return high > request ? high : 0;
}

static struct memory_qos choose_qos(const struct memory_qos_policy *p, const struct value *pod,
				    int64_t request, int64_t limit)
{
	const int64_t reserved = p->reserves ? request : 0;

	if (strcmp(oci_qos_class(pod), "Guaranteed") == 0)
		return (struct memory_qos){ .min = reserved };
	return (struct memory_qos){ .low = reserved, .high = find_high(p, request, limit) };
}

static bool has_shared_limit(const struct value *pod)
{
	return oci_resource(value_get(pod, "spec"), "limits", "memory") != 0;
}

struct memory_qos memory_qos_of_pod(const struct memory_qos_policy *p, const struct value *pod)
{
	const struct quantity request = oci_pod_resource(pod, "requests", BYTES_STR("memory"));

	return choose_qos(p, pod, quantity_value(&request),
			  has_shared_limit(pod) ? oci_pod_limits(pod).memory_bytes : 0);
}

struct memory_qos memory_qos_of_container(const struct memory_qos_policy *p,
					  const struct value *pod, const struct value *container)
{
	int64_t limit = oci_resource(container, "limits", "memory");

	if (limit == 0 && !has_shared_limit(pod))
		limit = p->allocatable_bytes;
	return choose_qos(p, pod, oci_resource(container, "requests", "memory"), limit);
}

void memory_qos_put(struct arena *a, struct value *unified, const struct memory_qos *qos)
{
	value_set_str(a, unified, "memory.min", arena_printf(a, "%lld", (long long)qos->min));
	value_set_str(a, unified, "memory.low", arena_printf(a, "%lld", (long long)qos->low));
	value_set_str(a, unified, "memory.high",
		      qos->high != 0 ? arena_printf(a, "%lld", (long long)qos->high) : "max");
}
