/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: sorts the pods of a node by what a drain does to them, and writes their evictions.
 *
 * An eviction names the pod's UID, so that a repeated one cannot hit the successor that a
 * StatefulSet has given the same name. Nothing here fails: a missing field reads as empty.
 */
#include "api/machinery/tripod/drain.h"

#include "api/machinery/metadata.h"
#include "api/machinery/selector.h"

enum drain_fate drain_fate_of(const struct value *pod)
{
	const struct value *phase = value_path(pod, "status.phase");
	const struct value *controller = metadata_controller(pod);

	if (metadata_annotation(pod, "kubernetes.io/config.mirror") != NULL)
		return DRAIN_STAYS;
	if (value_is(phase, "Succeeded") || value_is(phase, "Failed"))
		return DRAIN_ENDED;
	if (controller == NULL)
		return DRAIN_LOST;
	if (value_is(value_get(controller, "kind"), "DaemonSet"))
		return DRAIN_STAYS;
	return DRAIN_REPLACED;
}

static bool is_interrupted(const struct value *pod)
{
	const enum drain_fate fate = drain_fate_of(pod);

	return fate == DRAIN_REPLACED || fate == DRAIN_LOST;
}

bool drain_loses_files(const struct value *pod)
{
	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct value *empty_dir = value_get(volume, "emptyDir");

		if (empty_dir != NULL && empty_dir->type != VALUE_NULL)
			return is_interrupted(pod);
	}
	return false;
}

struct value drain_pods_to_evict(struct arena *a, const struct drain *d)
{
	struct value pods = value_list();

	VALUE_FOR(pod, &d->pods) {
		if (is_interrupted(pod) || (d->removes_ended && drain_fate_of(pod) == DRAIN_ENDED))
			value_append(a, &pods, *pod);
	}
	return pods;
}

const char *drain_find_lost_pod(struct arena *a, const struct drain *d)
{
	VALUE_FOR(pod, &d->pods) {
		if (drain_fate_of(pod) == DRAIN_LOST && !metadata_is_deleting(pod))
			return arena_printf(a, "pod %s/%s has no controller that replaces it",
					    metadata_namespace(a, pod), metadata_name(a, pod));
	}
	return NULL;
}

static bool outlasts_drain(const struct drain *d, const struct value *pod)
{
	const struct value *grace_s = value_path(pod, "metadata.deletionGracePeriodSeconds");

	if (grace_s == NULL)
		grace_s = value_path(pod, "spec.terminationGracePeriodSeconds");
	return d->longest_grace_s != 0 && value_integer(grace_s) > d->longest_grace_s;
}

struct value drain_eviction(struct arena *a, const struct drain *d, const struct value *pod)
{
	struct value eviction = value_object();
	struct value *part;

	ASSERT(drain_fate_of(pod) != DRAIN_STAYS);
	if (metadata_is_deleting(pod) && !outlasts_drain(d, pod))
		return value_null();
	value_set_str(a, &eviction, "apiVersion", "policy/v1");
	value_set_str(a, &eviction, "kind", "Eviction");
	part = value_need_object(a, &eviction, "metadata");
	value_set_str(a, part, "namespace", metadata_namespace(a, pod));
	value_set_str(a, part, "name", metadata_name(a, pod));
	part = value_need_object(a, &eviction, "deleteOptions");
	if (outlasts_drain(d, pod))
		value_set(a, part, "gracePeriodSeconds", value_int(d->longest_grace_s));
	value_set_str(a, value_need_object(a, part, "preconditions"), "uid", metadata_uid(a, pod));
	return eviction;
}

static bool guards_a_pod(struct arena *a, const struct drain *d, const struct value *budget)
{
	struct selector *selector = NULL;
	scoped_err struct err *e =
		selector_of_guard(a, value_path(budget, "spec.selector"), &selector);

	if (e != NULL)
		return false;
	VALUE_FOR(pod, &d->pods) {
		if (is_interrupted(pod) && !metadata_is_deleting(pod) &&
		    bytes_eq(metadata_namespace_bytes(pod), metadata_namespace_bytes(budget)) &&
		    selector_match_labels(selector, metadata_labels(pod)))
			return true;
	}
	return false;
}

const char *drain_find_spent_budget(struct arena *a, const struct drain *d,
				    const struct value *budgets)
{
	VALUE_FOR(budget, budgets) {
		if (value_integer(value_path(budget, "status.disruptionsAllowed")) <= 0 &&
		    guards_a_pod(a, d, budget))
			return arena_printf(a, "the disruption budget %s/%s allows no eviction",
					    metadata_namespace(a, budget),
					    metadata_name(a, budget));
	}
	return NULL;
}
