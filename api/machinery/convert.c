/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: conversions. The two Event kinds differ in field names. HorizontalPodAutoscaler v1 has only
 * the CPU target; other metrics, conditions and the behaviour are kept in annotations, as JSON of
 * the v1 types (autoscaling.alpha.kubernetes.io/...).
 */
#include <ctype.h>

#include "api/machinery/convert.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"

/* Moves a member to another object under a new name. */
static void move_member(struct arena *a, struct value *from, const char *name, struct value *to,
			const char *new_name)
{
	struct value *v = value_get(from, name);
	struct value moved;

	if (v == NULL)
		return;
	moved = *v;
	value_remove(from, name);
	value_set(a, to, new_name, moved);
}

static const char *const event_names[][2] = {
	/* core/v1, events.k8s.io/v1 */
	{ "involvedObject", "regarding" },
	{ "message", "note" },
	{ "reportingComponent", "reportingController" },
	{ "source", "deprecatedSource" },
	{ "firstTimestamp", "deprecatedFirstTimestamp" },
	{ "lastTimestamp", "deprecatedLastTimestamp" },
	{ "count", "deprecatedCount" },
};

static void convert_event(struct arena *a, struct value *v, bool to_core)
{
	for (size_t i = 0; i < ARRAY_SIZE(event_names); i++)
		move_member(a, v, event_names[i][to_core ? 1 : 0], v,
			    event_names[i][to_core ? 0 : 1]);
}

static bool is_cpu_resource(const struct value *metric)
{
	return value_is(value_get(metric, "type"), "Resource") &&
	       value_is(value_path(metric, "resource.name"), "cpu");
}

/* Field names of targets and current values differ between v2 and the annotations of v1. */
struct metric_names {
	const char *source;      /* "resource", "pods", ... */
	const char *utilization; /* v1 field for averageUtilization; NULL = none. */
	const char *average;     /* v1 field for averageValue. */
	const char *value;       /* v1 field for value. */
};
static const struct metric_names spec_names[] = {
	{ "resource", "targetAverageUtilization", "targetAverageValue", NULL },
	{ "containerResource", "targetAverageUtilization", "targetAverageValue", NULL },
	{ "pods", NULL, "targetAverageValue", NULL },
	{ "object", NULL, "averageValue", "targetValue" },
	{ "external", NULL, "targetAverageValue", "targetValue" },
};
static const struct metric_names status_names[] = {
	{ "resource", "currentAverageUtilization", "currentAverageValue", NULL },
	{ "containerResource", "currentAverageUtilization", "currentAverageValue", NULL },
	{ "pods", NULL, "currentAverageValue", NULL },
	{ "object", NULL, "averageValue", "currentValue" },
	{ "external", NULL, "currentAverageValue", "currentValue" },
};

/* metric: {name, selector} of v2 is metricName and selector or metricSelector in v1. */
static void identifier_to_v1(struct arena *a, struct value *source, bool external)
{
	struct value metric;

	if (value_get(source, "metric") == NULL)
		return;
	metric = *value_get(source, "metric");
	value_remove(source, "metric");
	move_member(a, &metric, "name", source, "metricName");
	move_member(a, &metric, "selector", source, external ? "metricSelector" : "selector");
}

static void identifier_to_v2(struct arena *a, struct value *source, bool external)
{
	struct value metric = value_object();

	move_member(a, source, "metricName", &metric, "name");
	move_member(a, source, external ? "metricSelector" : "selector", &metric, "selector");
	value_set(a, source, "metric", metric);
}

static bool has_identifier(const struct metric_names *n)
{
	return n->utilization == NULL;
}

static void metric_to_v1(struct arena *a, struct value *metric, const struct metric_names *names,
			 const char *part)
{
	for (size_t i = 0; i < 5; i++) {
		struct value *source = value_get(metric, names[i].source);
		struct value target;

		if (source == NULL)
			continue;
		target =
			value_get(source, part) == NULL ? value_object() : *value_get(source, part);
		value_remove(source, part);
		if (names[i].utilization != NULL)
			move_member(a, &target, "averageUtilization", source, names[i].utilization);
		move_member(a, &target, "averageValue", source, names[i].average);
		if (names[i].value != NULL)
			move_member(a, &target, "value", source, names[i].value);
		if (strcmp(names[i].source, "object") == 0)
			move_member(a, source, "describedObject", source, "target");
		if (has_identifier(&names[i]))
			identifier_to_v1(a, source, strcmp(names[i].source, "external") == 0);
	}
}

/* v1 has no type of a target, and shows the absent value of an object as 0. */
static void complete_target(struct arena *a, const struct metric_names *n, struct value *target)
{
	bool is_object = strcmp(n->source, "object") == 0;
	const char *type = "AverageValue";

	if (value_get(target, "averageUtilization") != NULL)
		type = "Utilization";
	else if (is_object ? value_get(target, "averageValue") == NULL
			   : value_get(target, "value") != NULL)
		type = "Value";
	else if (value_is(value_get(target, "value"), "0"))
		value_remove(target, "value");
	value_set_str(a, target, "type", type);
}

static void metric_to_v2(struct arena *a, struct value *metric, const struct metric_names *names,
			 const char *part)
{
	for (size_t i = 0; i < 5; i++) {
		struct value *source = value_get(metric, names[i].source);
		struct value target = value_object();

		if (source == NULL || source->type != VALUE_OBJECT)
			continue;
		if (strcmp(names[i].source, "object") == 0)
			move_member(a, source, "target", source, "describedObject");
		if (names[i].utilization != NULL)
			move_member(a, source, names[i].utilization, &target, "averageUtilization");
		move_member(a, source, names[i].average, &target, "averageValue");
		if (names[i].value != NULL)
			move_member(a, source, names[i].value, &target, "value");
		if (strcmp(part, "target") == 0)
			complete_target(a, &names[i], &target);
		value_set(a, source, part, target);
		if (has_identifier(&names[i]))
			identifier_to_v2(a, source, strcmp(names[i].source, "external") == 0);
	}
}

/* Kubernetes writes the behavior with the field names of Go, which begin with a capital. */
static void set_initials(struct arena *a, struct value *v, int (*to_case)(int c))
{
	for (uint32_t i = 0; i < value_item_count(v); i++)
		set_initials(a, value_item(v, i), to_case);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct member *m = value_member_at(v, i);
		char *key = arena_dup(a, m->key, m->key_len);

		key[0] = (char)to_case((unsigned char)key[0]);
		m->key = key;
		set_initials(a, &m->value, to_case);
	}
	if (v->type == VALUE_OBJECT)
		value_moved(v);
}

static void remove_annotation(struct value *v, const char *name)
{
	struct value *annotations = metadata_annotations(v);

	if (value_get(annotations, name) == NULL)
		return;
	value_remove(annotations, name);
	if (annotations->len == 0)
		value_remove(value_get(v, "metadata"), "annotations");
}

static const char *const autoscaler_annotations[] = { AUTOSCALER_METRICS, AUTOSCALER_BEHAVIOR,
						      AUTOSCALER_CURRENT_METRICS,
						      AUTOSCALER_CONDITIONS };

void convert_drop_annotations(struct value *autoscaler)
{
	for (size_t i = 0; i < ARRAY_SIZE(autoscaler_annotations); i++)
		remove_annotation(autoscaler, autoscaler_annotations[i]);
}

struct err *convert_check_annotations(const struct value *autoscaler)
{
	size_t values = 0;

	for (size_t i = 0; i < ARRAY_SIZE(autoscaler_annotations); i++)
		values += json_count_values(
			value_bytes(metadata_annotation(autoscaler, autoscaler_annotations[i])));
	return value_check_count(values);
}

/* Removes an annotation. Returns whether it had JSON. */
static bool take_annotation(struct arena *a, struct value *v, const char *name, struct value *ret)
{
	const struct value *text = metadata_annotation(v, name);
	scoped_err struct err *e = NULL;

	if (text == NULL)
		return false;
	e = json_parse(a, value_bytes(text), ret);
	remove_annotation(v, name);
	return e == NULL;
}

/* Users write these annotations. As in Kubernetes, one that does not have its type is ignored. */
static bool normalize_as(struct arena *a, struct type t, struct value *v)
{
	scoped_err struct err *e = NULL;

	if (v->type != VALUE_OBJECT)
		return false;
	e = codec_normalize(a, t, v, NULL);
	return e == NULL;
}

static bool take_list(struct arena *a, struct value *v, const char *name, struct type element,
		      struct value *ret)
{
	if (!take_annotation(a, v, name, ret) || ret->type != VALUE_LIST)
		return false;
	for (uint32_t i = 0; i < value_item_count(ret); i++)
		if (!normalize_as(a, element, value_item(ret, i)))
			return false;
	return true;
}

static bool take_behavior(struct arena *a, struct value *v, struct value *ret)
{
	if (!take_annotation(a, v, AUTOSCALER_BEHAVIOR, ret))
		return false;
	set_initials(a, ret, tolower);
	return normalize_as(a, type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER_BEHAVIOR),
			    ret) &&
	       value_count(ret) > 0;
}

/* An object with these members of another, and null for those that it lacks. */
static struct value with_members(struct arena *a, const struct value *from,
				 const char *const *names)
{
	struct value to = value_object();

	if (from == NULL)
		return value_null();
	for (; *names != NULL; names++) {
		const struct value *v = value_get(from, *names);

		value_set(a, &to, *names, v == NULL ? value_null() : value_copy(a, v));
	}
	return to;
}

static void write_behavior(struct arena *a, const struct value *behavior, struct buf *out)
{
	static const char *const rules[] = { "stabilizationWindowSeconds", "selectPolicy",
					     "policies", "tolerance", NULL };
	struct value shown = value_object();

	value_set(a, &shown, "scaleUp", with_members(a, value_get(behavior, "scaleUp"), rules));
	value_set(a, &shown, "scaleDown", with_members(a, value_get(behavior, "scaleDown"), rules));
	set_initials(a, &shown, toupper);
	json_write(out, &shown);
}

/* Writes a list with elements of a v1 type, or the behavior, to the annotation. */
static void put_annotation(struct arena *a, struct value *v, const char *name, struct value *list,
			   const struct type *element)
{
	struct value *annotations =
		value_need_object(a, value_need_object(a, v, "metadata"), "annotations");
	scoped_buf text = { 0 };

	if (element != NULL) {
		buf_add_byte(&text, '[');
		for (uint32_t i = 0; i < value_item_count(list); i++) {
			if (i > 0)
				buf_add_byte(&text, ',');
			codec_json_write(*element, value_item(list, i), NULL, &text);
		}
		buf_add_byte(&text, ']');
	} else {
		write_behavior(a, list, &text);
	}
	value_set(a, annotations, name,
		  value_text(BYTES(arena_dup(a, text.data, text.len), text.len)));
}

static void hpa_to_v1(struct arena *a, struct value *v)
{
	const struct type spec_type = type_builtin(K8S_AUTOSCALING_V1_METRIC_SPEC);
	const struct type status_type = type_builtin(K8S_AUTOSCALING_V1_METRIC_STATUS);
	const struct type condition_type =
		type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER_CONDITION);
	struct value others = value_list();
	struct value current = value_list();
	struct value *spec = value_need_object(a, v, "spec");
	struct value *metrics = value_get(spec, "metrics");
	struct value *status;
	bool have_cpu = false;

	/* In v2 they mean nothing, and must not turn into fields on the way back. */
	convert_drop_annotations(v);
	for (uint32_t i = 0; i < value_item_count(metrics); i++) {
		struct value *utilization =
			value_path(value_item(metrics, i), "resource.target.averageUtilization");

		if (!have_cpu && is_cpu_resource(value_item(metrics, i)) && utilization != NULL) {
			value_set(a, spec, "targetCPUUtilizationPercentage", *utilization);
			metrics = value_get(spec, "metrics");
			have_cpu = true;
			continue;
		}
		metric_to_v1(a, value_item(metrics, i), spec_names, "target");
		value_append(a, &others, *value_item(metrics, i));
	}
	value_remove(spec, "metrics");
	if (others.len > 0)
		put_annotation(a, v, AUTOSCALER_METRICS, &others, &spec_type);
	spec = value_get(v, "spec");
	if (value_get(spec, "behavior") != NULL) {
		struct value behavior = *value_get(spec, "behavior");

		value_remove(spec, "behavior");
		put_annotation(a, v, AUTOSCALER_BEHAVIOR, &behavior, NULL);
	}
	status = value_get(v, "status");
	if (status == NULL)
		return;
	metrics = value_get(status, "currentMetrics");
	for (uint32_t i = 0; i < value_item_count(metrics); i++) {
		struct value *utilization =
			value_path(value_item(metrics, i), "resource.current.averageUtilization");

		if (is_cpu_resource(value_item(metrics, i)) && utilization != NULL) {
			value_set(a, status, "currentCPUUtilizationPercentage", *utilization);
			metrics = value_get(status, "currentMetrics");
		}
		metric_to_v1(a, value_item(metrics, i), status_names, "current");
		value_append(a, &current, *value_item(metrics, i));
	}
	value_remove(status, "currentMetrics");
	if (current.len > 0)
		put_annotation(a, v, AUTOSCALER_CURRENT_METRICS, &current, &status_type);
	status = value_get(v, "status");
	if (value_count(value_get(status, "conditions")) > 0) {
		struct value conditions = *value_get(status, "conditions");

		value_remove(status, "conditions");
		put_annotation(a, v, AUTOSCALER_CONDITIONS, &conditions, &condition_type);
	}
}

/* part: "target" or "current". */
static void add_cpu_metric(struct arena *a, struct value *list, const char *part,
			   const struct value *percentage)
{
	struct value target = value_object();
	struct value resource = value_object();
	struct value metric = value_object();

	if (strcmp(part, "target") == 0)
		value_set_str(a, &target, "type", "Utilization");
	value_set(a, &target, "averageUtilization", *percentage);
	value_set_str(a, &resource, "name", "cpu");
	value_set(a, &resource, part, target);
	value_set_str(a, &metric, "type", "Resource");
	value_set(a, &metric, "resource", resource);
	value_append(a, list, metric);
}

static void hpa_to_v2(struct arena *a, struct value *v)
{
	struct value *spec = value_need_object(a, v, "spec");
	struct value *percentage = value_get(spec, "targetCPUUtilizationPercentage");
	const struct value default_percentage = value_int(80);
	struct value metrics = value_list();
	struct value list;
	struct value *status;

	if (take_list(a, v, AUTOSCALER_METRICS, type_builtin(K8S_AUTOSCALING_V1_METRIC_SPEC),
		      &list)) {
		for (uint32_t i = 0; i < value_item_count(&list); i++) {
			metric_to_v2(a, value_item(&list, i), spec_names, "target");
			value_append(a, &metrics, *value_item(&list, i));
		}
	}
	if (percentage != NULL && percentage->type != VALUE_NULL) /* An apply may leave a null. */
		add_cpu_metric(a, &metrics, "target", percentage);
	else if (metrics.len == 0)
		add_cpu_metric(a, &metrics, "target", &default_percentage);
	value_remove(spec, "targetCPUUtilizationPercentage");
	value_set(a, spec, "metrics", metrics);
	if (take_behavior(a, v, &list))
		value_set(a, value_get(v, "spec"), "behavior", list);
	status = value_get(v, "status");
	percentage = value_get(status, "currentCPUUtilizationPercentage");
	if (percentage != NULL && percentage->type != VALUE_NULL) {
		list = value_list();
		add_cpu_metric(a, &list, "current", percentage);
		value_remove(status, "currentCPUUtilizationPercentage");
		value_set(a, status, "currentMetrics", list);
	}
	if (take_list(a, v, AUTOSCALER_CURRENT_METRICS,
		      type_builtin(K8S_AUTOSCALING_V1_METRIC_STATUS), &list)) {
		for (uint32_t i = 0; i < value_item_count(&list); i++)
			metric_to_v2(a, value_item(&list, i), status_names, "current");
		value_set(a, value_need_object(a, v, "status"), "currentMetrics", list);
	}
	if (take_list(a, v, AUTOSCALER_CONDITIONS,
		      type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER_CONDITION), &list))
		value_set(a, value_need_object(a, v, "status"), "conditions", list);
}

struct err *convert_value(struct arena *a, struct type from, struct type to, struct value *v)
{
	struct type core = type_builtin(K8S_CORE_V1_EVENT);
	struct type events = type_builtin(K8S_EVENTS_V1_EVENT);
	struct type v1 = type_builtin(K8S_AUTOSCALING_V1_HORIZONTAL_POD_AUTOSCALER);
	struct type v2 = type_builtin(K8S_AUTOSCALING_V2_HORIZONTAL_POD_AUTOSCALER);
	struct err *too_large = NULL;

	if (type_eq(from, to))
		return NULL;
	if (type_eq(from, v1) && type_eq(to, v2))
		too_large = convert_check_annotations(v);
	if (too_large != NULL)
		convert_drop_annotations(v);
	if (type_eq(from, core) && type_eq(to, events))
		convert_event(a, v, false);
	else if (type_eq(from, events) && type_eq(to, core))
		convert_event(a, v, true);
	else if (type_eq(from, v2) && type_eq(to, v1))
		hpa_to_v1(a, v);
	else if (type_eq(from, v1) && type_eq(to, v2))
		hpa_to_v2(a, v);
	else
		return err_new(ERR_UNIMPLEMENTED, "no conversion from %s to %s", type_name(from),
			       type_name(to));
	/* Values from annotations are not canonical yet. */
	return err_keep_first(too_large, codec_normalize(a, to, v, NULL));
}

void convert_there_and_back(struct arena *a, struct type t, struct type stored, struct value *v)
{
	scoped_err struct err *too_large = convert_check_annotations(v);

	if (too_large != NULL) /* They stay, so that the object is refused. */
		return;
	err_free(convert_value(a, t, stored, v));
	err_free(convert_value(a, stored, t, v));
}
