/* SPDX-License-Identifier: Apache-2.0 */
/* step: the fixed parts of conditions. They have spaces, so no name of an object or taint can match. */
#include "health/workloads/conditions_adapter.h"

#include "base/cause/match.h"

/* The message counts the nodes for each reason. These are in the reverse order of the filters. */
static const struct cause_pattern scheduler_reasons[] = {
	{ "no nodes available*", CAUSE(NoNodes) },
	{ "*persistentvolumeclaim \"*\" not found*", CAUSE(ClaimAbsent) },
	{ "*persistentvolumeclaim \"*\" is being deleted*", CAUSE(ClaimAbsent) },
	{ "*unbound immediate*", CAUSE(ClaimWithoutVolume) },
	{ "*anti-affinity rules*", CAUSE(PodAntiAffinityUnmet) },
	{ "*pod affinity rules*", CAUSE(PodAffinityUnmet) },
	{ "*missing required label*", CAUSE(SpreadLabelMissing) },
	{ "*topology spread*", CAUSE(SpreadUnmet) },
	{ "*PersistentVolume's node affinity*", CAUSE(VolumeOnUnusableNode) },
	{ "*find available persistent volumes*", CAUSE(ClaimFitsNoVolume) },
	{ "*enough free storage*", CAUSE(NodesLackStorage) },
	{ "*ReadWriteOncePod access mode*", CAUSE(ClaimTaken) },
	{ "*in use on another node*", CAUSE(ClaimTaken) },
	{ "*Too many pods*", CAUSE(NodesFull) },
	{ "* Insufficient cpu, *", CAUSE(NodesLackCPU) },
	{ "* Insufficient cpu. *", CAUSE(NodesLackCPU) },
	{ "* Insufficient memory, *", CAUSE(NodesLackMemory) },
	{ "* Insufficient memory. *", CAUSE(NodesLackMemory) },
	{ "* Insufficient *", CAUSE(NodesLackResource) },
	{ "*free ports*", CAUSE(NodesLackPorts) },
	{ "*node affinity/selector*", CAUSE(NodesLackLabels) },
	{ "*untolerated taint*", CAUSE(NodesTainted) },
	{ "*were unschedulable*", CAUSE(NodesCordoned) },
	{ 0 },
};

struct scheduler_verdict conditions_read_scheduler(const char *message)
{
	/* What follows is about pods that could be evicted. */
	const char *end = strstr(message, " preemption: ") ?: strchr(message, '\0');
	scoped_free char *reasons = mem_printf("%.*s ", (int)(end - message), message);

	return (struct scheduler_verdict){
		.cause = cause_match(scheduler_reasons, reasons),
		.has_cordons = strstr(reasons, "were unschedulable") != NULL,
		.has_taints = strstr(reasons, "untolerated taint") != NULL,
	};
}

const struct cause *conditions_read_autoscaler(struct arena *a, const struct value *active)
{
	static const struct cause_pattern rows[] = {
		{ "* from custom metrics API*", CAUSE(MetricUnserved) },
		{ "* from external metrics API*", CAUSE(MetricUnserved) },
		{ "*missing request for *", CAUSE(AutoscalerLacksRequest) },
		{ 0 },
	};

	if (value_is(value_get(active, "reason"), "AmbiguousSelector"))
		return CAUSE(AutoscalersOverlap);
	return cause_match(rows, value_get_cstr(a, active, "message"));
}
