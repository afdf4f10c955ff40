/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the condition Unused of PersistentVolumeClaims, which is true while no unfinished Pod refers to
 * the claim (pkg/controller/volume/pvcprotection). A key is a namespace, so that one pass over the Pods
 * serves all claims.
 */
#include "api/machinery/codec/wire.h"
#include "ctrl/conditions.h"
#include "ctrl/controllers.h"
#include "ctrl/pods.h"
#include "ctrl/volume/volumes.h"
#include "proto/out/k8s_numbers.h"

#define KIND       KIND_PERSISTENT_VOLUME_CLAIM
#define WRITES_MAX 100 /* Of one run; their events cause the next. */
/* A write to a new claim would conflict with those of scheduler and provisioner, and delay its Pod. */
#define BINDING_WAIT_S 30
/* Each run reads all Pods and claims, so a large namespace pauses after it: this long for so many. */
#define PAUSE_MS      100
#define PAUSE_OBJECTS 200

static bool is_recorded(struct bytes status, bool unused)
{
	struct wire w = wire_open(status);
	struct wire_field f;

	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(PersistentVolumeClaimStatus, conditions) &&
		    f.type == WIRE_BYTES &&
		    bytes_eq_str(wire_payload(f.payload,
					      NUMBER_OF(PersistentVolumeClaimCondition, type)),
				 "Unused"))
			return bytes_eq_str(
				wire_payload(f.payload,
					     NUMBER_OF(PersistentVolumeClaimCondition, status)),
				unused ? "True" : "False");
	}
	return false;
}

static void update_claim(struct reconcile *rc, const struct cache_row *row, bool unused)
{
	const struct bytes status =
		wire_payload(cache_message(row), NUMBER_OF(PersistentVolumeClaim, status));
	const int64_t wait_ms = (row->created_s + BINDING_WAIT_S) * 1000 - rc->now_ms;
	const struct condition c = {
		.type = "Unused",
		.status = unused ? "True" : "False",
		.reason = unused ? "NoPodsUsingPVC" : "PodUsingPVC",
		.message = unused ? "No pods are currently referencing this PVC"
				  : "A pod is currently referencing this PVC",
		.now_s = reconcile_now_s(rc),
	};
	struct value *claim;
	struct plan_op *op;

	if (row->deleting || is_recorded(status, unused))
		return;
	if (wait_ms > 0 &&
	    !bytes_eq_str(wire_payload(status, NUMBER_OF(PersistentVolumeClaimStatus, phase)),
			  "Bound")) {
		plan_again(rc->plan, (uint64_t)wait_ms);
		return;
	}
	claim = cache_read(rc->arena, row);
	if (claim == NULL)
		return;
	condition_set(rc->arena, value_need_object(rc->arena, claim, "status"), &c, false);
	op = plan_update_status(rc->plan, kind_resource(KIND), kind_message(KIND), claim);
	op->tolerate = ERR_NOT_FOUND;
	op->alone = true;
}

static struct err *claim_usage_reconcile(struct reconcile *rc)
{
	struct map used = { 0 };
	struct cache_cursor at;
	uint64_t *pause_end_ms = reconcile_memory(rc, uint64_t), objects = 0;

	if (cache_in_ns(reconcile_kind(rc, KIND), rc->ns, &at) == NULL) {
		reconcile_forget(rc);
		return NULL;
	}
	if (rc->monotonic_ms < *pause_end_ms) {
		plan_again(rc->plan, *pause_end_ms - rc->monotonic_ms);
		return NULL;
	}
	for (const struct cache_row *p = cache_in_ns(reconcile_kind(rc, KIND_POD), rc->ns, &at);
	     p != NULL; p = cache_next(&at), objects++) {
		if (!pod_is_ended(p))
			volume_claims_named(rc->arena, cache_message(p), &used);
	}
	plan_group_begin(rc->plan, false);
	for (const struct cache_row *c = cache_in_ns(reconcile_kind(rc, KIND), rc->ns, &at);
	     c != NULL && rc->plan->op_count < WRITES_MAX; c = cache_next(&at), objects++)
		update_claim(rc, c, map_get(&used, BYTES_STR(c->name)) == NULL);
	plan_group_end(rc->plan);
	*pause_end_ms =
		objects < PAUSE_OBJECTS ? 0 : rc->monotonic_ms + objects / PAUSE_OBJECTS * PAUSE_MS;
	map_deinit(&used);
	return NULL;
}

static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	enqueue_key(e, (row != NULL ? row : old)->ns, "");
}

static void enqueue_if_user(struct enqueue *e, const struct cache_row *pod)
{
	struct map used = { 0 };
	scoped_arena a = { 0 };

	if (pod == NULL)
		return;
	volume_claims_named(&a, cache_message(pod), &used);
	if (used.count > 0)
		enqueue_key(e, pod->ns, "");
	map_deinit(&used);
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (e->all || (old != NULL && row != NULL && strcmp(old->uid, row->uid) == 0 &&
		       pod_is_ended(old) == pod_is_ended(row) &&
		       volume_pod_is_shut_down(old) == volume_pod_is_shut_down(row)))
		return;
	enqueue_if_user(e, old);
	enqueue_if_user(e, row);
}

const struct controller claim_usage_controller = {
	.name = "pvc-usage-controller",
	.account = "pvc-protection-controller",
	.watches = { { KIND, enqueue_of_claim }, { KIND_POD, enqueue_of_pod } },
	.reconcile = claim_usage_reconcile,
};
