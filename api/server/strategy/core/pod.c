/* SPDX-License-Identifier: Apache-2.0 */
/* step: Pod: initial values and validation on creation. */
#include "api/server/verbs/verbs.h"

#include "api/machinery/defaults.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/warnings.h"

static void check_images(struct field_errors *e, const struct value *spec, const char *list)
{
	const struct value *containers = value_get(spec, list);

	for (EACH(i, containers)) {
		const struct value *image = value_get(value_at(containers, i), "image");

		if (has_padding(value_bytes(image)))
			bad_value(e, IN(AT(IN(ROOT("spec"), list), i), "image"), image,
				  "must not have leading or trailing whitespace");
	}
}

static void check_tokens(struct field_errors *e, const struct value *spec)
{
	const struct value *volumes = value_get(spec, "volumes");

	for (EACH(i, volumes)) {
		const struct value *sources = value_path(value_at(volumes, i), "projected.sources");

		for (EACH(j, sources)) {
			if (value_get(value_at(sources, j), "serviceAccountToken") != NULL &&
			    value_empty(value_get(spec, "serviceAccountName")))
				bad_forbidden(
					e,
					IN(AT(IN(IN(AT(ROOT("spec.volumes"), i), "projected"),
						 "sources"),
					      j),
					   "serviceAccountToken"),
					"must not be specified when serviceAccountName is not set");
		}
	}
}

void check_pod(struct field_errors *e, const struct value *pod, const struct value *old)
{
	static const struct value nothing = { .type = VALUE_OBJECT };
	const struct value *meta = value_get(pod, "metadata"), *spec = value_get(pod, "spec");
	struct pod_check check = {
		.e = e,
		.meta = meta,
		.spec = spec != NULL ? spec : &nothing,
		.old_spec = value_get(old, "spec"),
		.is_pod = true,
		.pod_name = value_get_cstr(e->arena, meta, "name"),
	};

	validate_object_meta(meta, true, name_dns_subdomain, "metadata", e);
	check_pod_annotations(e, ROOT("metadata.annotations"), meta, check.spec);
	check_pod_spec(&check, ROOT("spec"));
	check_tokens(e, check.spec);
	check_images(e, check.spec, "containers");
	check_images(e, check.spec, "initContainers");
}

static void validate_pod(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec");

	check_pod(e, object, NULL);
	if (value_count(value_get(spec, "ephemeralContainers")) > 0)
		bad_forbidden(e, ROOT("spec.ephemeralContainers"), "cannot be set on create");
	if (!value_empty(value_get(spec, "nodeName")) &&
	    value_count(value_get(spec, "schedulingGates")) > 0)
		bad_forbidden(e, ROOT("spec.nodeName"),
			      "cannot be set until all schedulingGates have been cleared");
	check_annotation_profiles(e, ROOT("spec"), value_get(object, "metadata"), spec);
}

/* ---- preparation ---- */

static void set_gated_condition(struct arena *a, struct value *status, const char *now)
{
	struct value condition = value_object();

	value_set_str(a, &condition, "type", "PodScheduled");
	value_set_str(a, &condition, "status", "False");
	value_set_str(a, &condition, "lastTransitionTime", now);
	value_set_str(a, &condition, "reason", "SchedulingGated");
	value_set_str(a, &condition, "message",
		      "Scheduling is blocked due to non-empty scheduling gates");
	value_append(a, value_need_list(a, status, "conditions"), condition);
}

/* As in Kubernetes, a negative grace period becomes one second. */
static void default_grace_period(struct api_request *r)
{
	struct value *spec = value_need_object(r->a, &r->object, "spec");

	if (value_integer(value_get(spec, "terminationGracePeriodSeconds")) < 0)
		value_set(r->a, spec, "terminationGracePeriodSeconds", value_int(1));
}

static void prepare_pod_create(struct api_request *r)
{
	const struct defaults defaults = { .arena = r->a };
	struct value *spec = value_need_object(r->a, &r->object, "spec");
	struct value *status = value_need_object(r->a, &r->object, "status");

	/* Containers that admission has added need their requests first. */
	if (value_get(spec, "resources") != NULL) {
		defaults_core_v1_pod(&defaults, &r->object);
		defaults_pod_resources(&defaults, spec);
	}
	value_set_str(r->a, status, "phase", "Pending");
	value_set_str(r->a, status, "qosClass", pod_qos_class(r->a, spec));
	pod_merge_label_keys(r->a, &r->object);
	pod_take_app_armor(r);
	default_grace_period(r);
	if (value_count(value_get(spec, "schedulingGates")) > 0)
		set_gated_condition(r->a, status, api_now_text(r));
}

/* Replaces the spec in a copy of the stored pod. From the metadata of the request only
 * managedFields are kept. */
static void replace_spec(struct api_request *r, struct value spec)
{
	struct value kept = value_copy(r->a, &r->old);

	restore_meta(r, META_FOR_STATUS);
	value_take(r->a, &kept, &r->object, "metadata");
	value_set(r->a, &kept, "spec", spec);
	r->object = kept;
}

static void keep_all_but_ephemeral_containers(struct api_request *r)
{
	struct value spec = value_copy(r->a, value_need_object(r->a, &r->old, "spec"));

	value_take(r->a, &spec, value_get(&r->object, "spec"), "ephemeralContainers");
	replace_spec(r, spec);
}

/* Copies resources and resize policies container by container. If the names of the containers
 * differ, the whole list is copied, which validation rejects. */
static void copy_container_resources(struct arena *a, struct value *spec,
				     const struct value *wanted, const char *list)
{
	const struct value *mine = value_get(wanted, list);
	struct value *containers = value_get(spec, list);

	for (EACH(i, mine)) {
		const struct value *from = value_at(mine, i);
		struct value *to = value_at(containers, i);

		if (!bytes_eq(value_get_bytes(from, "name"), value_get_bytes(to, "name"))) {
			value_set(a, spec, list, *mine);
			return;
		}
		value_take(a, to, from, "resources");
		value_take(a, to, from, "resizePolicy");
	}
}

static void keep_all_but_resources(struct api_request *r)
{
	static const char *const lists[] = { "containers", "initContainers" };
	struct value spec = value_copy(r->a, value_need_object(r->a, &r->old, "spec"));
	const struct value *wanted = value_get(&r->object, "spec");

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++) {
		if (value_count(value_get(wanted, lists[i])) !=
		    value_count(value_get(&spec, lists[i])))
			return;
	}
	value_take(r->a, &spec, wanted, "resources");
	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		copy_container_resources(r->a, &spec, wanted, lists[i]);
	replace_spec(r, spec);
}

/* A client that does not know a field sends the object back without it. */
static void keep_if_absent(struct arena *a, struct value *v, const struct value *old,
			   const char *name)
{
	if (value_get(v, name) == NULL)
		value_take(a, v, old, name);
}

static void complete_updated_spec(struct api_request *r)
{
	struct value *spec = value_need_object(r->a, &r->object, "spec");
	const struct value *old = value_get(&r->old, "spec");

	keep_if_absent(r->a, spec, old, "resources");
	/* The manifest from which the pod was created can be applied again. */
	if (value_get(spec, "resources") != NULL &&
	    !semantic_equal(type_builtin(K8S_CORE_V1_RESOURCE_REQUIREMENTS),
			    value_get(spec, "resources"), value_get(old, "resources")))
		defaults_pod_resources(&(struct defaults){ .arena = r->a }, spec);
	default_grace_period(r);
}

static void prepare_pod_update(struct api_request *r)
{
	if (strcmp(r->at.subresource, "ephemeralcontainers") == 0)
		keep_all_but_ephemeral_containers(r);
	else if (strcmp(r->at.subresource, "resize") == 0)
		keep_all_but_resources(r);
	else
		complete_updated_spec(r);
}

/* Keeps observedGeneration if the client does not know the field. */
static void keep_observed_generation(struct arena *a, struct value *to, const struct value *old)
{
	if (value_integer(value_get(to, "observedGeneration")) == 0)
		value_take(a, to, old, "observedGeneration");
}

/* Conditions of one type are paired in their order. */
static void keep_condition_generations(struct arena *a, const struct value *list,
				       const struct value *old)
{
	struct value by_type = value_object(); /* Lists, with the first condition at the end. */

	for (size_t i = value_count(old); i-- > 0;) {
		struct bytes type = value_get_bytes(value_at(old, i), "type");
		struct value *same = value_get_key(&by_type, type);

		if (same == NULL)
			same = value_set_key(a, &by_type, type, value_list());
		value_append(a, same, *value_at(old, i));
	}
	for (EACH(i, list)) {
		struct value *c = value_at(list, i);
		struct value *same = value_get_key(&by_type, value_get_bytes(c, "type"));

		if (value_count(same) == 0)
			continue;
		keep_observed_generation(a, c, value_at(same, same->len - 1));
		value_remove_at(same, same->len - 1);
	}
}

static void prepare_pod_status(struct api_request *r)
{
	const struct value *old = value_get(&r->old, "status");
	struct value *status = value_need_object(r->a, &r->object, "status");

	if (value_empty(value_get(status, "qosClass")) && value_get(old, "qosClass") != NULL)
		value_take(r->a, status, old, "qosClass");
	keep_observed_generation(r->a, status, old);
	keep_condition_generations(r->a, value_get(status, "conditions"),
				   value_get(old, "conditions"));
	keep_if_absent(r->a, status, old, "resourceClaimStatuses");
	keep_if_absent(r->a, status, old, "extendedResourceClaimStatus");
}

const struct strategy pod_strategy = {
	.group = "",
	.kind = "Pod",
	.prepare_create = prepare_pod_create,
	.prepare_update = prepare_pod_update,
	.prepare_status = prepare_pod_status,
	.validate = validate_pod,
	.validate_update = validate_pod_update,
	.validate_status = validate_pod_status,
	.warn = warn_pod,
	.warn_status = warn_pod_status,
};
