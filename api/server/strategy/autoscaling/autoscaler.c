/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: HorizontalPodAutoscaler. An object of autoscaling/v1 is converted and validated as
 * autoscaling/v2, and errors have the paths of v2.
 */
#include "api/machinery/convert.h"
#include "api/machinery/api_features.h"
#include "api/machinery/metadata.h"
#include "api/server/strategy/resource_rules.h"
#include "api/server/strategy/strategies.h"

/* Sources in the order of validation; types in the order of error messages. */
static const char *const sources[] = { "object", "external", "pods", "resource",
				       "containerResource" };
static const char *const types[] = { "ContainerResource", "External", "Object", "Pods",
				     "Resource",          NULL };

static bool has_group(struct bytes api_version)
{
	return api_version.len > 0 && api_version.data[0] != '/' &&
	       memchr(api_version.data, '/', api_version.len) != NULL;
}

static bool is_api_version(struct bytes t)
{
	size_t slashes = 0;

	for (size_t i = 0; i < t.len; i++)
		slashes += t.data[i] == '/';
	return slashes <= 1;
}

static void check_reference(struct field_errors *e, const struct field_path *p,
			    const struct value *ref, bool needs_group)
{
	const struct value *version = value_get(ref, "apiVersion");

	check_required_format(e, p, ref, "kind", FORMAT_PATH_SEGMENT);
	check_required_format(e, p, ref, "name", FORMAT_PATH_SEGMENT);
	if (!is_api_version(value_bytes(version)))
		bad_value(e, IN(p, "apiVersion"), version, "unexpected GroupVersion string: %s",
			  value_cstr(e->arena, version));
	else if (needs_group && !has_group(value_bytes(version)))
		bad_text(e, IN(p, "apiVersion"), value_bytes(version),
			 "apiVersion must specify API group");
}

static void check_positive(struct field_errors *e, const struct field_path *p,
			   const struct value *v)
{
	if (v != NULL && amount(v).nano <= 0)
		bad_value(e, p, v, "must be positive");
}

static void check_target(struct field_errors *e, const struct field_path *p,
			 const struct value *target)
{
	const struct value *type = value_get(target, "type"),
			   *percent = value_get(target, "averageUtilization");

	if (value_empty(type))
		bad_required(e, IN(p, "type"), "must specify a metric target type");
	if (!value_is(type, "Utilization") && !value_is(type, "Value") &&
	    !value_is(type, "AverageValue"))
		bad_text(e, IN(p, "type"), value_bytes(type),
			 "must be either Utilization, Value, or AverageValue");
	check_positive(e, IN(p, "value"), value_get(target, "value"));
	check_positive(e, IN(p, "averageValue"), value_get(target, "averageValue"));
	if (percent != NULL && value_integer(percent) < 1)
		bad_value(e, IN(p, "averageUtilization"), percent, "must be greater than 0");
}

static void check_metric_name(struct field_errors *e, const struct field_path *p,
			      const struct value *source)
{
	const struct value *name = value_path(source, "metric.name");
	const struct field_path *at = IN(IN(p, "metric"), "name");

	if (value_empty(name))
		bad_required(e, at, "must specify a metric name");
	else
		check_text(e, at, value_bytes(name), FORMAT_PATH_SEGMENT);
}

static void check_utilization(struct field_errors *e, const struct field_path *p,
			      const struct value *target)
{
	const struct value *percent = value_get(target, "averageUtilization"),
			   *raw = value_get(target, "averageValue");

	if (percent == NULL && raw == NULL)
		bad_required(e, IN(p, "averageUtilization"),
			     "must set either a target raw value or a target utilization");
	if (percent != NULL && raw != NULL)
		bad_forbidden(e, IN(p, "averageValue"),
			      "may not set both a target raw value and a target utilization");
}

static void check_container_resource(struct field_errors *e, const struct field_path *p,
				     const struct value *source)
{
	const struct value *name = value_get(source, "name"),
			   *container = value_get(source, "container");

	if (value_empty(name))
		bad_required(e, IN(p, "name"), "must specify a resource name");
	else
		check_container_resource_name(e, IN(p, "name"), value_bytes(name));
	if (value_empty(container))
		bad_required(e, IN(p, "container"), "must specify a container");
	else
		check_text(e, IN(p, "container"), value_bytes(container), FORMAT_DNS1123_LABEL);
}

static void check_source(struct field_errors *e, const struct field_path *p,
			 const struct value *source, size_t which)
{
	const struct value *target = value_get(source, "target"),
			   *amount_of = value_get(target, "value"),
			   *average = value_get(target, "averageValue");
	const struct field_path *at = IN(p, "target");

	if (which == 0)
		check_reference(e, IN(p, "describedObject"), value_get(source, "describedObject"),
				false);
	if (which < 3)
		check_metric_name(e, p, source);
	else if (which == 4)
		check_container_resource(e, p, source);
	else if (value_empty(value_get(source, "name")))
		bad_required(e, IN(p, "name"), "must specify a resource name");
	check_target(e, at, target);
	if (which == 0 && amount_of == NULL && average == NULL)
		bad_required(e, IN(at, "averageValue"),
			     "must set either a target value or averageValue");
	if (which == 1 && amount_of == NULL && average == NULL)
		bad_required(e, IN(at, "averageValue"),
			     "must set either a target value for metric or a per-pod target");
	if (which == 1 && amount_of != NULL && average != NULL)
		bad_forbidden(e, IN(at, "value"),
			      "may not set both a target value for metric and a per-pod target");
	if (which == 2 && average == NULL)
		bad_required(e, IN(at, "averageValue"),
			     "must specify a positive target averageValue");
	if (which >= 3)
		check_utilization(e, at, target);
}

/* "ContainerResource" becomes "containerResource". */
static const char *source_member(struct arena *a, const struct value *type)
{
	char *name = value_cstr(a, type);

	if (name[0] >= 'A' && name[0] <= 'Z')
		name[0] = (char)(name[0] - 'A' + 'a');
	return name;
}

static void check_metric(struct field_errors *e, const struct field_path *p,
			 const struct value *metric)
{
	const struct value *type = value_get(metric, "type");
	const char *expected = source_member(e->arena, type);
	bool known = text_in(value_bytes(type), types), first = true;

	if (value_empty(type))
		bad_required(e, IN(p, "type"), "must specify a metric source type");
	if (!known)
		bad_unsupported(e, IN(p, "type"), type, types);
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		const struct value *source = value_get(metric, sources[i]);

		if (source == NULL || !first)
			continue;
		first = false;
		check_source(e, IN(p, sources[i]), source, i);
	}
	if (!known) {
		bad_unsupported(e, IN(p, "type"), type, types);
		return;
	}
	if (value_get(metric, expected) == NULL)
		bad_required(e, IN(p, expected),
			     "must populate information for the given metric source");
	for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
		if (value_get(metric, sources[i]) != NULL && strcmp(sources[i], expected) != 0)
			bad_forbidden(e, IN(p, sources[i]),
				      "must populate the given metric source only");
	}
}

/* ---- behaviour ---- */

static void check_most(struct field_errors *e, const struct field_path *p, const struct value *v,
		       int64_t max)
{
	if (v != NULL && value_integer(v) > max)
		bad_value(e, p, v, "must be less than or equal to %lld", (long long)max);
}

static void check_policy(struct field_errors *e, const struct field_path *p,
			 const struct value *policy)
{
	static const char *const kinds[] = { "Percent", "Pods", NULL };
	static const char *const numbers[] = { "value", "periodSeconds" };

	if (!text_in(value_get_bytes(policy, "type"), kinds))
		bad_unsupported(e, IN(p, "type"), value_get(policy, "type"), kinds);
	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
		if (value_integer(value_get(policy, numbers[i])) <= 0)
			bad_int(e, IN(p, numbers[i]), value_integer(value_get(policy, numbers[i])),
				"must be greater than zero");
	}
	check_most(e, IN(p, "periodSeconds"), value_get(policy, "periodSeconds"), 1800);
}

static void check_scaling(struct field_errors *e, const struct field_path *p,
			  const struct value *rules)
{
	static const char *const selections[] = { "Disabled", "Max", "Min", NULL };
	const struct value *window = value_get(rules, "stabilizationWindowSeconds"),
			   *select = value_get(rules, "selectPolicy");
	const struct value *policies = value_get(rules, "policies"),
			   *tolerance = value_get(rules, "tolerance");

	if (rules == NULL)
		return;
	if (window != NULL && value_integer(window) < 0)
		bad_value(e, IN(p, "stabilizationWindowSeconds"), window,
			  "must be greater than or equal to zero");
	check_most(e, IN(p, "stabilizationWindowSeconds"), window, 3600);
	if (select != NULL && !text_in(value_bytes(select), selections))
		bad_unsupported(e, IN(p, "selectPolicy"), select, selections);
	if (value_count(policies) == 0)
		bad_required(e, IN(p, "policies"), "must specify at least one Policy");
	for (EACH(i, policies))
		check_policy(e, AT(IN(p, "policies"), i), value_at(policies, i));
	if (tolerance != NULL && amount_is_negative(tolerance))
		bad_value(e, IN(p, "tolerance"), tolerance, NOT_NEGATIVE);
}

/* old: stored spec; NULL on creation. */
static void check_spec(struct field_errors *e, const struct value *spec, const struct value *old)
{
	const struct value *min = value_get(spec, "minReplicas"),
			   *max = value_get(spec, "maxReplicas"),
			   *metrics = value_get(spec, "metrics");
	bool outside = false; /* At least one metric does not depend on the pods themselves. */

	check_min(e, ROOT("spec"), spec, "minReplicas",
		  feature_gate_is_off("HPAScaleToZero") &&
				  (old == NULL || value_integer(value_get(old, "minReplicas")) > 0)
			  ? 1
			  : 0);
	if (value_integer(max) == 0)
		bad_required(e, ROOT("spec.maxReplicas"), "must be set and greater than 0");
	else if (value_integer(max) < 1)
		bad_value(e, ROOT("spec.maxReplicas"), max, "must be greater than or equal to 1");
	if (min != NULL && value_integer(max) < value_integer(min))
		bad_int(e, ROOT("spec.maxReplicas"), value_integer(max),
			"must be greater than or equal to `minReplicas`");
	check_reference(
		e, ROOT("spec.scaleTargetRef"), value_get(spec, "scaleTargetRef"),
		!value_is(value_path(spec, "scaleTargetRef.kind"), "ReplicationController"));
	for (EACH(i, metrics)) {
		const struct value *type = value_get(value_at(metrics, i), "type");

		check_metric(e, AT(ROOT("spec.metrics"), i), value_at(metrics, i));
		outside = outside || value_is(type, "Object") || value_is(type, "External");
	}
	if (min != NULL && value_integer(min) == 0 && !outside)
		bad_forbidden(e, ROOT("spec.metrics"),
			      "must specify at least one Object or External metric to support "
			      "scaling to zero replicas");
	check_scaling(e, ROOT("spec.behavior.scaleUp"), value_path(spec, "behavior.scaleUp"));
	check_scaling(e, ROOT("spec.behavior.scaleDown"), value_path(spec, "behavior.scaleDown"));
}

/* Converts the object to autoscaling/v2. */
static struct value convert_to_v2(struct arena *a, const struct value *object)
{
	struct value copy = value_copy(a, object);

	/* Defaults give every object of v2 a metric; a decoded one need not state its version. */
	if (value_path(object, "spec.metrics") == NULL)
		err_free(convert_value(
			a, type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER),
			type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER), &copy));
	return copy;
}

static void validate_autoscaler(const struct value *object, struct field_errors *e)
{
	const struct value v2 = convert_to_v2(e->arena, object);

	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_spec(e, value_get(&v2, "spec"), NULL);
}

static void validate_autoscaler_update(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	const struct value v2 = convert_to_v2(e->arena, object),
			   old_v2 = convert_to_v2(e->arena, old);

	check_object_meta_update(e, object, old);
	check_spec(e, value_get(&v2, "spec"), value_get(&old_v2, "spec"));
}

static void validate_autoscaler_status(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_not_negative(e, ROOT("status"), value_get(object, "status"), "currentReplicas");
	check_not_negative(e, ROOT("status"), value_get(object, "status"), "desiredReplicas");
}

/* They mean nothing in v2. */
static void drop_annotations_of_v1(struct api_request *r)
{
	if (type_eq(r->resource_type, type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER)))
		convert_drop_annotations(&r->object);
}

/* In autoscaling/v1, parts of spec and status are annotations. They are reset with the rest. */
static void restore_annotation(struct api_request *r, const char *name)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata");

	if (metadata_annotation(&r->object, name) != NULL ||
	    metadata_annotation(&r->old, name) != NULL)
		value_take(r->a, value_need_object(r->a, meta, "annotations"),
			   metadata_annotations(&r->old), name);
}

static void keep_status(struct api_request *r)
{
	restore_annotation(r, AUTOSCALER_CURRENT_METRICS);
	restore_annotation(r, AUTOSCALER_CONDITIONS);
	drop_annotations_of_v1(r);
}

static void keep_spec(struct api_request *r)
{
	restore_annotation(r, AUTOSCALER_METRICS);
	restore_annotation(r, AUTOSCALER_BEHAVIOR);
	drop_annotations_of_v1(r);
}

/* The answer shows the annotations of v1 as they will be read. */
static void prepare_autoscaler_create(struct api_request *r)
{
	keep_status(r);
	convert_there_and_back(r->a, r->resource_type, kind_storage_type(r->schema, r->kind),
			       &r->object);
}

const struct strategy autoscaler_strategy = {
	.group = "autoscaling",
	.kind = "HorizontalPodAutoscaler",
	.complete = drop_annotations_of_v1,
	.prepare_create = prepare_autoscaler_create,
	.prepare_update = keep_status,
	.prepare_status = keep_spec,
	.validate = validate_autoscaler,
	.validate_update = validate_autoscaler_update,
	.validate_status = validate_autoscaler_status,
};
