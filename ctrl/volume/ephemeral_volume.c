/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: creates a PersistentVolumeClaim <pod>-<volume> for each ephemeral volume of a Pod
 * (pkg/controller/volume/ephemeral). It is owned by the Pod and deleted with it. If another claim
 * has this name, the Pod has to wait.
 */
#include "api/machinery/codec/wire.h"
#include "ctrl/controllers.h"
#include "ctrl/core/owner_refs.h"
#include "proto/out/k8s_numbers.h"

static void create_claim(struct reconcile *rc, const struct cache_row *pod, const char *name,
			 const struct value *claim_template)
{
	static const char *const notes[] = { "labels", "annotations" };
	struct value claim = value_object(),
		     *meta = value_need_object(rc->arena, &claim, "metadata");
	const struct value *spec = value_get(claim_template, "spec");

	value_set_str(rc->arena, meta, "name", name);
	value_set_str(rc->arena, meta, "namespace", pod->ns);
	for (size_t i = 0; i < ARRAY_SIZE(notes); i++) {
		const struct value *v = value_path(claim_template, "metadata");

		if (value_get(v, notes[i]) != NULL)
			value_set(rc->arena, meta, notes[i], *value_get(v, notes[i]));
	}
	owner_refs_add(rc->arena, meta, pod, KIND_POD);
	if (spec != NULL)
		value_set(rc->arena, &claim, "spec", *spec);
	plan_create(rc->plan, kind_resource(KIND_PERSISTENT_VOLUME_CLAIM),
		    kind_message(KIND_PERSISTENT_VOLUME_CLAIM), &claim);
}

/* The other claim may be deleted, so the key is retried. */
static void report_foreign_claim(struct reconcile *rc, const struct cache_row *pod,
				 const char *volume, const char *claim)
{
	const char *message = arena_printf(
		rc->arena,
		"ephemeral volume %s: PVC %s/%s was not created for pod %s/%s (pod is not owner)",
		volume, pod->ns, claim, pod->ns, pod->name);

	plan_event(rc->plan, owner_refs_about(rc->arena, pod, KIND_POD), EVENT_WARNING,
		   "FailedBinding", message);
	plan_retry(rc->plan, message);
}

static void ensure_claim(struct reconcile *rc, const struct cache_row *pod,
			 const struct value *volume)
{
	const struct value *claim_template = value_path(volume, "ephemeral.volumeClaimTemplate");
	const char *of = value_get_cstr(rc->arena, volume, "name");
	const char *name = arena_printf(rc->arena, "%s-%s", pod->name, of);
	const struct cache_row *claim;

	if (claim_template == NULL)
		return;
	claim = cache_get(reconcile_kind(rc, KIND_PERSISTENT_VOLUME_CLAIM), pod->ns, name);
	if (claim == NULL)
		create_claim(rc, pod, name, claim_template);
	else if (claim->controller == NULL || strcmp(claim->controller->uid, pod->uid) != 0)
		report_foreign_claim(rc, pod, of, name);
}

static struct err *ephemeral_volume_reconcile(struct reconcile *rc)
{
	const struct cache_row *pod = cache_get(reconcile_kind(rc, KIND_POD), rc->ns, rc->name);
	const struct value *volumes;

	if (pod == NULL || pod->deleting)
		return NULL;
	volumes = value_path(cache_read(rc->arena, pod), "spec.volumes");
	VALUE_FOR(volume, volumes)
		ensure_claim(rc, pod, volume);
	return NULL;
}

/* Few Pods have such a volume. */
static bool has_ephemeral(const struct cache_row *pod)
{
	struct wire w = wire_open(wire_payload(cache_message(pod), NUMBER_OF(Pod, spec)));
	struct wire_field f;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(PodSpec, volumes) && f.type == WIRE_BYTES &&
		    wire_payload(wire_payload(f.payload, NUMBER_OF(Volume, volumeSource)),
				 NUMBER_OF(VolumeSource, ephemeral))
				    .len > 0)
			return true;
	return false;
}

static void enqueue_of_pod(struct enqueue *e, const struct cache_row *old,
			   const struct cache_row *row)
{
	if (old == NULL && has_ephemeral(row))
		enqueue_key(e, row->ns, row->name);
}

/* A claim that was deleted before its Pod is created again. */
static void enqueue_of_claim(struct enqueue *e, const struct cache_row *old,
			     const struct cache_row *row)
{
	if (row == NULL)
		owner_refs_enqueue(e, KIND_POD, old, row);
}

const struct controller ephemeral_volume_controller = {
	.name = "ephemeral_volume",
	.account = "ephemeral-volume-controller",
	.watches = { { KIND_POD, enqueue_of_pod },
		     { KIND_PERSISTENT_VOLUME_CLAIM, enqueue_of_claim } },
	.reconcile = ephemeral_volume_reconcile,
};
