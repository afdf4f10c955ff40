/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: PersistentVolumeClaim. A new one has the phase Pending. Its spec is immutable, except for
 * fields that binding sets and for a larger size.
 */
#include "api/machinery/metadata.h"
#include "api/server/strategy/core/claim_rules.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/spec_diff.h"
#include "api/server/strategy/warnings.h"

static const char *const volume_modes[] = { "Block", "Filesystem", NULL };

void check_access_modes(struct field_errors *e, const struct field_path *p,
			const struct value *modes)
{
	static const char *const known[] = { "ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce",
					     "ReadWriteOncePod", NULL };
	bool has_others = false;

	for (EACH(i, modes)) {
		if (!text_in(value_bytes(value_at(modes, i)), known))
			bad_unsupported(e, p, value_at(modes, i), known);
		else if (!value_is(value_at(modes, i), "ReadWriteOncePod"))
			has_others = true;
	}
	if (has_others && value_list_has(modes, BYTES_STR("ReadWriteOncePod")))
		bad_forbidden(e, p, "may not use ReadWriteOncePod with other access modes");
}

static void check_data_source(struct field_errors *e, const struct field_path *p,
			      const struct value *source, bool create)
{
	const struct value *group = value_get(source, "apiGroup"),
			   *kind = value_get(source, "kind");

	if (source == NULL)
		return;
	check_required(e, p, source, "name");
	check_required(e, p, source, "kind");
	if (value_empty(group) && !value_is(kind, "PersistentVolumeClaim"))
		bad_text(e, p, value_bytes(kind),
			 "must be 'PersistentVolumeClaim' when referencing the default apiGroup");
	if (create)
		check_format(e, p, source, "apiGroup", FORMAT_DNS1123_SUBDOMAIN);
	check_format(e, p, source, "namespace", FORMAT_DNS1123_LABEL);
}

static void check_sources(struct field_errors *e, const struct field_path *p,
			  const struct value *spec, bool create)
{
	const struct value *source = value_get(spec, "dataSource"),
			   *ref = value_get(spec, "dataSourceRef");

	check_data_source(e, IN(p, "dataSource"), source, create);
	check_data_source(e, IN(p, "dataSourceRef"), ref, create);
	if (ref == NULL)
		return;
	if (!value_empty(value_get(ref, "namespace"))) {
		if (source != NULL)
			bad_printed(
				e, p, "{}",
				"may not be specified when dataSourceRef.namespace is specified");
	} else if (source != NULL && !is_same_reference(source, ref)) {
		bad_printed(e, p, "{}", "must match dataSourceRef");
	}
}

void check_claim_spec(struct field_errors *e, const struct field_path *p, const struct value *spec,
		      bool create)
{
	const struct value *modes = value_get(spec, "accessModes"),
			   *mode = value_get(spec, "volumeMode");
	const struct value *storage = value_path(spec, "resources.requests.storage");
	const struct field_path *at = KEY(IN(p, "resources"), BYTES_STR("storage"));

	if (value_count(modes) == 0)
		bad_required(e, IN(p, "accessModes"), "at least 1 access mode is required");
	check_label_selector(e, IN(p, "selector"), value_get(spec, "selector"), false);
	check_access_modes(e, IN(p, "accessModes"), modes);
	if (storage == NULL)
		bad_required(e, at, "");
	else if (amount(storage).nano <= 0)
		bad_value(e, at, storage, "must be greater than zero");
	check_format(e, p, spec, "storageClassName", FORMAT_DNS1123_SUBDOMAIN);
	if (mode != NULL && !text_in(value_bytes(mode), volume_modes))
		bad_unsupported(e, IN(p, "volumeMode"), mode, volume_modes);
	check_sources(e, p, spec, create);
	check_format(e, p, spec, "volumeAttributesClassName", FORMAT_DNS1123_SUBDOMAIN);
}

static void check_claim(struct field_errors *e, const struct value *object, bool create)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_claim_spec(e, ROOT("spec"), value_get(object, "spec"), create);
}

static void validate_claim(const struct value *object, struct field_errors *e)
{
	check_claim(e, object, true);
}

/* ---- updates ---- */

/* Returns the new spec with its mutable fields reset to the old values. */
static struct value reset_mutable_fields(struct arena *a, const struct value *spec,
					 const struct value *old, bool bound)
{
	struct value copy = value_copy(a, spec), *requests;

	if (value_empty(value_get(old, "volumeName")))
		value_take(a, &copy, old, "volumeName");
	if (value_get(old, "storageClassName") == NULL)
		value_take(a, &copy, old, "storageClassName");
	if (!bound)
		return copy;
	value_take(a, &copy, old, "volumeAttributesClassName");
	requests = value_get(value_get(&copy, "resources"), "requests");
	if (requests != NULL)
		value_take(a, requests, value_path(old, "resources.requests"), "storage");
	return copy;
}

static void check_size(struct field_errors *e, const struct value *object, const struct value *old)
{
	const struct value *size = value_path(object, "spec.resources.requests.storage"),
			   *before = value_path(old, "spec.resources.requests.storage");
	const struct value *capacity = value_path(old, "status.capacity.storage");

	if (amount_cmp(size, before) < 0 && amount_cmp(size, capacity) <= 0)
		bad_forbidden(e, ROOT("spec.resources.requests.storage"),
			      "field can not be less than status.capacity");
}

static void check_attributes_class(struct field_errors *e, const struct value *object,
				   const struct value *old)
{
	const struct value *class_name = value_path(object, "spec.volumeAttributesClassName"),
			   *before = value_path(old, "spec.volumeAttributesClassName");
	const struct field_path *p = ROOT("spec.volumeAttributesClassName");

	if (value_equal(e->arena, class_name, before) ||
	    value_path(old, "status.currentVolumeAttributesClassName") == NULL)
		return;
	if (class_name == NULL)
		bad_forbidden(e, p,
			      "update to nil is forbidden when "
			      "status.currentVolumeAttributesClassName is not nil");
	else if (value_empty(class_name))
		bad_forbidden(e, p,
			      "update to empty string is forbidden when "
			      "status.currentVolumeAttributesClassName is not nil");
}

#define BETA_CLASS "volume.beta.kubernetes.io/storage-class"

/* The class of the annotation can move to the spec, but not change. */
static void check_beta_class(struct field_errors *e, const struct value *object,
			     const struct value *old)
{
	const struct value *note = metadata_annotation(object, BETA_CLASS),
			   *old_note = metadata_annotation(old, BETA_CLASS),
			   *name = value_path(object, "spec.storageClassName");
	bool moves = old_note != NULL && name != NULL &&
		     value_path(old, "spec.storageClassName") == NULL;

	if (moves && !bytes_eq(value_bytes(name), value_bytes(old_note)))
		bad_forbidden(e, ROOT("spec"),
			      "storageClassName must equal the annotation " BETA_CLASS);
	if (!moves || note != NULL)
		check_immutable_text(e, IN(ROOT("metadata.annotations"), BETA_CLASS), note,
				     old_note);
}

static void validate_claim_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *old_spec = value_get(old, "spec");
	bool bound = value_is(value_path(old, "status.phase"), "Bound");
	struct value munged;

	check_object_meta_update(e, object, old);
	check_claim(e, object, false);
	munged = reset_mutable_fields(e->arena, spec, old_spec, bound);
	check_beta_class(e, object, old);
	if (!semantic_equal(type_builtin(K8S_CORE_V1_PERSISTENT_VOLUME_CLAIM_SPEC), &munged,
			    old_spec))
		bad_forbidden(e, ROOT("spec"),
			      "spec is immutable after creation except resources.requests and "
			      "volumeAttributesClassName for bound claims\n%s",
			      spec_diff(e->arena, K8S_CORE_V1_PERSISTENT_VOLUME_CLAIM_SPEC,
					old_spec, &munged));
	check_size(e, object, old);
	check_immutable_text(e, ROOT("volumeMode"), value_get(spec, "volumeMode"),
			     value_get(old_spec, "volumeMode"));
	check_attributes_class(e, object, old);
}

/* ---- status ---- */

static void check_allocated(struct field_errors *e, const struct value *status)
{
	static const char *const native[] = { "storage", NULL };
	static const char *const states[] = {
		"ControllerResizeInProgress", "ControllerResizeInfeasible", "NodeResizeInProgress",
		"NodeResizeInfeasible",       "NodeResizePending",          NULL
	};
	const struct value *list = value_get(status, "allocatedResourceStatuses"),
			   *amounts = value_get(status, "allocatedResources");
	const struct field_path *p = ROOT("status.allocatedResourceStatuses");

	for (EACH(i, list)) {
		struct bytes key = member_key(value_member_at(list, i));
		const struct value shown = value_text(key);

		check_text(e, p, key, FORMAT_LABEL_KEY);
		if (resource_is_native(key) && !text_in(key, native))
			bad_unsupported(e, p, &shown, native);
		if (!text_in(value_bytes(&value_member_at(list, i)->value), states))
			bad_unsupported(e, p, &shown, states);
	}
	for (EACH(i, amounts)) {
		struct bytes key = member_key(value_member_at(amounts, i));
		const struct value shown = value_text(key);

		if (check_text(e, ROOT("status.allocatedResources"), key, FORMAT_LABEL_KEY) &&
		    resource_is_native(key) && !text_in(key, native))
			bad_unsupported(e, ROOT("status.allocatedResources"), &shown, native);
		if (amount_is_negative(&value_member_at(amounts, i)->value))
			bad_whole_amount(e, KEY(ROOT("status.allocatedResources"), key),
					 &value_member_at(amounts, i)->value);
	}
}

static void validate_claim_status(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	const struct value *capacity = value_path(object, "status.capacity");

	check_object_meta_update(e, object, old);
	if (value_count(value_path(object, "spec.accessModes")) == 0)
		bad_required(e, ROOT("Spec.accessModes"), "");
	for (EACH(i, capacity)) {
		if (amount_is_negative(&value_member_at(capacity, i)->value))
			bad_whole_amount(e,
					 KEY(ROOT("status.capacity"),
					     member_key(value_member_at(capacity, i))),
					 &value_member_at(capacity, i)->value);
	}
	check_allocated(e, value_get(object, "status"));
}

/* ---- preparation ---- */

static struct value without_namespace(struct arena *a, const struct value *ref)
{
	struct value local = value_copy(a, ref);

	value_remove(&local, "namespace");
	return local;
}

/* dataSource and dataSourceRef have the same content. References to other namespaces need a feature
 * gate that is off. */
static void mirror_sources(struct arena *a, struct value *spec, const struct value *old)
{
	const struct value *ref = value_get(spec, "dataSourceRef");

	if (!value_empty(value_get(ref, "namespace")) &&
	    value_path(old, "spec.dataSourceRef") == NULL) {
		value_remove(spec, "dataSourceRef");
		ref = NULL;
	}
	if (ref == NULL && value_get(spec, "dataSource") != NULL)
		value_set(a, spec, "dataSourceRef", value_copy(a, value_get(spec, "dataSource")));
	else if (ref != NULL && value_get(spec, "dataSource") == NULL)
		value_set(a, spec, "dataSource", without_namespace(a, ref));
}

/* For backwards compatibility, unsupported kinds in dataSource are dropped instead of rejected
 * (EnforceDataSourceBackwardsCompatibility). */
static void drop_unsupported_source(struct value *spec)
{
	const struct value *source = value_get(spec, "dataSource"),
			   *group = value_get(source, "apiGroup"),
			   *ref = value_get(spec, "dataSourceRef");

	if (ref != NULL && value_empty(value_get(ref, "namespace")))
		return;
	if ((value_is(value_get(source, "kind"), "PersistentVolumeClaim") && value_empty(group)) ||
	    (value_is(value_get(source, "kind"), "VolumeSnapshot") &&
	     value_is(group, "snapshot.storage.k8s.io")))
		return;
	value_remove(spec, "dataSource");
}

static void prepare_claim_create(struct api_request *r)
{
	drop_unsupported_source(value_need_object(r->a, &r->object, "spec"));
	value_set(r->a, value_need_object(r->a, &r->object, "status"), "phase",
		  value_str("Pending"));
	mirror_sources(r->a, value_need_object(r->a, &r->object, "spec"), &r->old);
}

static void prepare_claim_update(struct api_request *r)
{
	struct value *spec = value_need_object(r->a, &r->object, "spec");

	if (value_path(&r->old, "spec.dataSourceRef") == NULL) {
		/* Earlier releases have stored such claims. A copy would change the immutable spec. */
		if (value_path(&r->old, "spec.dataSource") != NULL &&
		    value_get(spec, "dataSource") != NULL)
			return;
		drop_unsupported_source(spec);
	}
	mirror_sources(r->a, spec, &r->old);
}

const struct strategy persistent_volume_claim_strategy = {
	.group = "",
	.kind = "PersistentVolumeClaim",
	.prepare_create = prepare_claim_create,
	.prepare_update = prepare_claim_update,
	.validate = validate_claim,
	.validate_update = validate_claim_update,
	.validate_status = validate_claim_status,
	.warn = warn_persistent_volume_claim,
};
