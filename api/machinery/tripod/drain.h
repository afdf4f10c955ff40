/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The rules for emptying a node, which are those of `kubectl drain --ignore-daemonsets`. Reboots,
 * `tripod leave` and the dashboard all drain by them, each with its own rights:
 *
 *   drain_find_lost_pod -> cordon -> drain_pods_to_evict -> drain_eviction of each, until none is left
 *
 * The eviction API enforces the disruption budgets. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_DRAIN_H
#define API_MACHINERY_TRIPOD_DRAIN_H

#include "api/machinery/value.h"

enum drain_fate {
	DRAIN_STAYS,    /* It belongs to the node: a static pod, or that of a DaemonSet. */
	DRAIN_ENDED,    /* Only its record and its log are left. */
	DRAIN_REPLACED, /* Its controller starts another one. */
	DRAIN_LOST,     /* It has no controller, so its eviction needs the user's consent. */
};
enum drain_fate drain_fate_of(const struct value *pod);
bool drain_loses_files(const struct value *pod); /* It runs, and has an emptyDir volume. */

struct drain {
	struct value pods;       /* The list of those on the node. */
	bool removes_ended;      /* Not for a node that returns, where their logs stay readable. */
	int64_t longest_grace_s; /* Longer grace periods are cut; 0: none is. */
};
struct value drain_pods_to_evict(struct arena *a, const struct drain *d);
/* A clause that names a pod with the fate DRAIN_LOST that is not ending anyway; or NULL. */
const char *drain_find_lost_pod(struct arena *a, const struct drain *d);
/* The body for the pod's subresource "eviction". Null: it is ending, and needs none. */
struct value drain_eviction(struct arena *a, const struct drain *d, const struct value *pod);
/* For messages: a clause that names one of the budgets that refuses an eviction; or NULL. */
const char *drain_find_spent_budget(struct arena *a, const struct drain *d,
				    const struct value *budgets);

#endif
