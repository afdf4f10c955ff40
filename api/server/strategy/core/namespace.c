/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Namespace. A new one has the phase Active and the finalizer "kubernetes" in its spec. The
 * namespace controller removes that when the namespace is empty; spec.finalizers can only be
 * changed through the subresource finalize.
 */
#include "api/machinery/metadata.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/strategies.h"

static void prepare_namespace_create(struct api_request *r)
{
	struct value *finalizers =
		value_need_list(r->a, value_need_object(r->a, &r->object, "spec"), "finalizers");

	value_set(r->a, value_need_object(r->a, &r->object, "status"), "phase",
		  value_str("Active"));
	if (!value_list_has(finalizers, BYTES_STR("kubernetes")))
		value_append(r->a, finalizers, value_str("kubernetes"));
}

static void prepare_namespace_update(struct api_request *r)
{
	/* Beyond Kubernetes: the right to finalize is none to change labels, such as those of PodSecurity. */
	if (strcmp(r->at.subresource, "finalize") == 0)
		restore_meta(r, "labels annotations ownerReferences deletionTimestamp");
	else
		value_take(r->a, value_need_object(r->a, &r->object, "spec"),
			   value_get(&r->old, "spec"), "finalizers");
}

static void validate_namespace(const struct value *object, struct field_errors *e)
{
	const struct value *finalizers = value_path(object, "spec.finalizers");

	validate_object_meta(value_get(object, "metadata"), false, name_dns_label, "metadata", e);
	for (EACH(i, finalizers)) {
		check_text(e, ROOT("spec.finalizers"), value_bytes(value_at(finalizers, i)),
			   FORMAT_LABEL_KEY);
		check_finalizer_name(e, ROOT("spec.finalizers"), value_at(finalizers, i));
	}
}

static void validate_namespace_update(const struct value *object, const struct value *old,
				      struct field_errors *e)
{
	validate_namespace(object, e);
	check_object_meta_update(e, object, old);
}

static void validate_namespace_status(const struct value *object, const struct value *old,
				      struct field_errors *e)
{
	const struct value *phase = value_path(object, "status.phase");

	check_object_meta_update(e, object, old);
	if (!metadata_is_deleting(object)) {
		if (!value_is(phase, "Active"))
			bad_text(e, ROOT("status.Phase"), value_bytes(phase),
				 "may only be 'Active' if `deletionTimestamp` is empty");
	} else if (!value_is(phase, "Terminating")) {
		bad_text(e, ROOT("status.Phase"), value_bytes(phase),
			 "may only be 'Terminating' if `deletionTimestamp` is not empty");
	}
}

const struct strategy namespace_strategy = {
	.group = "",
	.kind = "Namespace",
	.prepare_create = prepare_namespace_create,
	.prepare_update = prepare_namespace_update,
	.validate = validate_namespace,
	.validate_update = validate_namespace_update,
	.validate_status = validate_namespace_status,
};
