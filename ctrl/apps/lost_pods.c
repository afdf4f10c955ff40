/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which Pods on a lost machine get a replacement before they are evicted.
 *
 * Whether the replacement can run is left to the scheduler: the owner keeps the old Pod until the new one is ready.
 */
#include "ctrl/apps/lost_pods.h"

#include "api/machinery/taints.h"
#include "api/machinery/tripod/fencing.h"
#include "api/machinery/tripod/node_unreachable.h"
#include "ctrl/apps/int_or_percent.h"
#include "ctrl/conditions.h"
#include "ctrl/pods.h"

#define NEVER INT64_MAX

static bool is_shared_claim(struct reconcile *rc, const struct value *name)
{
	const struct cache_row *claim = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM),
						  rc->ns, value_cstr(rc->arena, name));

	return claim != NULL && pod_claim_is_shared(cache_read(rc->arena, claim));
}

/* A second Pod would lack the data of the first, or write to it while the first may still run. */
static bool has_own_data(struct reconcile *rc, const struct value *pod)
{
	static const char *const sources[] = { "hostPath", "iscsi", "fc", "rbd", "flexVolume" };
	struct value shared = value_object(); /* All volumes may name one large claim. */

	VALUE_FOR(volume, value_path(pod, "spec.volumes")) {
		const struct value *claim = value_path(volume, "persistentVolumeClaim.claimName");

		if (claim != NULL && value_get_key(&shared, value_bytes(claim)) == NULL) {
			if (!is_shared_claim(rc, claim))
				return true;
			value_set_key(rc->arena, &shared, value_bytes(claim), value_null());
		}
		for (size_t j = 0; j < ARRAY_SIZE(sources); j++)
			if (value_get(volume, sources[j]) != NULL)
				return true;
	}
	return false;
}

static int64_t began_s(const struct value *condition)
{
	return condition_seconds(value_get(condition, "lastTransitionTime"));
}

/*
 * Unix time. A toleration holds, unless it is the one that every Pod gets whose template has none.
 * It counts from MachineLost, since the time of the condition changes with its reason.
 */
static int64_t tolerated_until(struct arena *a, const struct value *pod,
			       const struct value *pod_template, const struct value *loss)
{
	const struct value *toleration = pod_unreachable_toleration(a, pod, TAINT_NO_EXECUTE),
			   *seconds = value_get(toleration, "tolerationSeconds");

	if (toleration != NULL && seconds == NULL)
		return NEVER;
	if (value_integer(seconds) <= 0 ||
	    (value_integer(seconds) == DEFAULT_TOLERATION_S &&
	     pod_unreachable_toleration(a, pod_template, TAINT_NO_EXECUTE) == NULL))
		return 0;
	return value_is(value_get(loss, "reason"), NODE_MACHINE_LOST)
		       ? condition_later(began_s(loss), seconds)
		       : NEVER;
}

/*
 * The condition of the Node because of which its Pods are replaced; NULL: none.
 * A machine that boots answers before its agent runs, and its Pods have ended. So it counts as lost until that reports.
 */
static const struct value *find_loss(const struct value *node)
{
	const struct value *c = node_unreachable(node);

	/* Before the taint, the scheduler might put the replacement on the same node. */
	if (c != NULL && !value_is(value_get(c, "reason"), NODE_AWAITED) &&
	    taint_find(value_path(node, "spec.taints"), TAINT_UNREACHABLE, TAINT_NO_SCHEDULE) !=
		    NULL)
		return c;
	c = condition_find(value_get(node, "status"), "Ready");
	return value_is(value_get(c, "reason"), NODE_MACHINE_LOST) ? c : NULL;
}

static bool is_sound(const struct cache_row *node)
{
	return node == NULL || (node->ready && !node->unreachable);
}

/* The two strategies by which users say that they want no further Pod. */
static bool forbids_surge(struct reconcile *rc, const struct cache_row *owner)
{
	const struct cache_row *deployment =
		owner->controller == NULL ? NULL
					  : cache_get_uid(reconcile_kind(rc, KIND_DEPLOYMENT),
							  owner->controller->uid);
	const struct value *strategy =
		deployment == NULL ? NULL
				   : value_path(cache_read(rc->arena, deployment), "spec.strategy");
	const struct value *surge = value_path(strategy, "rollingUpdate.maxSurge");

	return value_is(value_get(strategy, "type"), "Recreate") ||
	       (surge != NULL && int_or_percent_scale(rc->arena, surge, 1, true) == 0);
}

static int64_t replacement_time(struct reconcile *rc, const struct cache_row *row,
				const struct value *pod_template, struct arena *scratch)
{
	const struct cache_row *node =
		row->ready ? NULL : cache_get(reconcile_kind(rc, KIND_NODE), "", row->node);
	const struct value *loss = is_sound(node) ? NULL : find_loss(cache_read(scratch, node)),
			   *pod;

	if (loss == NULL)
		return NEVER;
	pod = cache_read(scratch, row);
	/* The replacement would come to the same node, as a Pod did that was created after the loss. */
	if (pod == NULL || row->created_s >= began_s(loss) ||
	    !value_empty(value_path(pod_template, "spec.nodeName")) ||
	    pod_unreachable_toleration(scratch, pod, TAINT_NO_SCHEDULE) != NULL)
		return NEVER;
	if (has_own_data(rc, pod) || fencing_is_requested(pod))
		return NEVER;
	return tolerated_until(scratch, pod, pod_template, loss);
}

struct claims lost_pods_take(struct reconcile *rc, const struct cache_row *owner,
			     const struct value *pod_template, struct claims *pods)
{
	struct claims lost = { 0 };
	scoped_arena scratch = { 0 };
	size_t kept = 0;

	for (size_t i = 0; i < pods->count; i++) {
		int64_t at_s = replacement_time(rc, pods->rows[i], pod_template, &scratch);

		arena_reset(&scratch);
		if (at_s != NEVER && lost.count == 0 && forbids_surge(rc, owner))
			at_s = NEVER;
		if (at_s > reconcile_now_s(rc)) {
			if (at_s != NEVER)
				plan_again(rc->plan, (uint64_t)(at_s * 1000 - rc->now_ms));
			pods->rows[kept++] = pods->rows[i];
			continue;
		}
		if (lost.rows == NULL)
			lost.rows = arena_alloc(rc->arena,
						pods->count * sizeof(const struct cache_row *));
		lost.rows[lost.count++] = pods->rows[i];
	}
	pods->count = kept;
	return lost;
}

void lost_pods_enqueue(struct enqueue *e, enum controller_kind kind, const struct cache_row *old,
		       const struct cache_row *node)
{
	struct cache_cursor at;

	if (old == NULL || (is_sound(old) && is_sound(node)))
		return;
	for (const struct cache_row *p = cache_on_node(e->kinds[KIND_POD], old->name, &at);
	     p != NULL; p = cache_next(&at))
		owner_refs_enqueue(e, kind, NULL, p);
}
