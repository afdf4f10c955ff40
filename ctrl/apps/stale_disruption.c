/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: removes the condition DisruptionTarget from Pods that still run after two minutes
 * (syncStalePodDisruption in pkg/controller/disruption).
 *
 * Evictions set the condition first and then delete the Pod, which may fail. If the condition
 * stayed, a later failure of the Pod would count as a disruption (podFailurePolicy of Jobs).
 * Conditions set by kubelet are kept.
 */
#include "api/machinery/codec/wire.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/pods.h"
#include "proto/out/k8s_numbers.h"

#define TARGET  "DisruptionTarget"
#define STALE_S 120 /* stalePodDisruptionTimeout */

static struct err *stale_disruption_reconcile(struct reconcile *rc)
{
	const struct cache_row *pod = cache_get(reconcile_kind(rc, KIND_POD), rc->ns, rc->name);
	struct value now = condition_time(rc->arena, reconcile_now_s(rc));
	const struct value *target;
	int64_t end_ms;

	if (pod == NULL || pod->deleting || pod_is_ended(pod))
		return NULL;
	target = condition_find(value_get(cache_read(rc->arena, pod), "status"), TARGET);
	if (!value_is(value_get(target, "status"), "True") ||
	    value_is(value_get(target, "reason"), "TerminationByKubelet"))
		return NULL;
	end_ms = (condition_seconds(value_get(target, "lastTransitionTime")) + STALE_S) * 1000;
	if (end_ms > rc->now_ms) {
		plan_again(rc->plan, (uint64_t)(end_ms - rc->now_ms));
		return NULL;
	}
	plan_patch(rc->plan, pod, "status", CLIENT_STRATEGIC_PATCH,
		   arena_printf(rc->arena,
				"{\"metadata\":{\"uid\":\"%s\",\"resourceVersion\":\"%lld\"},"
				"\"status\":{\"conditions\":[{\"type\":\"" TARGET
				"\",\"status\":\"False\",\"reason\":null,\"message\":null,"
				"\"observedGeneration\":%lld,\"lastTransitionTime\":\"%s\"}]}}",
				pod->uid, (long long)pod->revision, (long long)pod->generation,
				value_cstr(rc->arena, &now)))
		->tolerate = ERR_NOT_FOUND;
	return NULL;
}

static bool is_target(const struct cache_row *pod)
{
	struct wire w = wire_open(wire_payload(cache_message(pod), NUMBER_OF(Pod, status)));
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(PodStatus, conditions) &&
		    bytes_eq_str(wire_payload(f.payload, NUMBER_OF(PodCondition, type)), TARGET))
			return bytes_eq_str(
				wire_payload(f.payload, NUMBER_OF(PodCondition, status)), "True");
	return false;
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (row != NULL && pod_is_active(row) && is_target(row))
		enqueue_self(e, old, row);
}

const struct controller stale_disruption_controller = {
	.name = "controllermanager",
	.account = "disruption-controller",
	.watches = { { KIND_POD, enqueue_of_pod } },
	.reconcile = stale_disruption_reconcile,
};
