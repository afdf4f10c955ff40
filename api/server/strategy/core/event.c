/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Event of the core group and of events.k8s.io. Errors have the field names of the core group
 * for both.
 */
#include "api/machinery/metadata.h"
#include "api/server/strategy/strategies.h"

/* Fields that have different names in core and events.k8s.io. */
struct event_names {
	const char *regarding, *controller, *message;
};
static const struct event_names old_names = { "involvedObject", "reportingComponent", "message" };
static const struct event_names new_names = { "regarding", "reportingController", "note" };

static void check_namespaces(struct field_errors *e, const struct value *object,
			     const struct event_names *names)
{
	const struct value *ns = value_path(object, "metadata.namespace"),
			   *about = value_get(value_get(object, names->regarding), "namespace");
	bool timed = value_get(object, "eventTime") != NULL;
	bool fine = bytes_eq(value_bytes(ns), value_bytes(about));

	/* Events about cluster-scoped objects are in the namespace "default", those with an
	 * eventTime also in "kube-system". */
	if (value_empty(about))
		fine = value_is(ns, "default") || (timed && value_is(ns, "kube-system"));
	else if (timed)
		return;
	if (!fine)
		bad_text(e, ROOT("involvedObject.namespace"), value_bytes(about),
			 "does not match event.namespace");
}

static void check_short(struct field_errors *e, const struct value *object, const char *name,
			const char *path, size_t max)
{
	const struct value empty = value_str("");

	if (value_get_bytes(object, name).len > max)
		bad_value(e, ROOT(path), &empty, "can have at most %zu characters", max);
}

/* Required fields of events with an eventTime. */
static void check_timed(struct field_errors *e, const struct value *object,
			const struct event_names *names)
{
	static const char *const short_texts[] = { "reportingInstance", "action", "reason" };

	if (value_empty(value_get(object, names->controller)))
		bad_required(e, ROOT(names->controller), "");
	check_text(e, ROOT(names->controller), value_get_bytes(object, names->controller),
		   FORMAT_LABEL_KEY);
	for (size_t i = 0; i < ARRAY_SIZE(short_texts); i++) {
		check_required(e, ROOT(""), object, short_texts[i]);
		check_short(e, object, short_texts[i], short_texts[i], 128);
	}
	check_short(e, object, names->message, "message", 1024);
}

static void check_old_shape(struct field_errors *e, const struct value *object,
			    const struct event_names *names)
{
	check_namespaces(e, object, names);
	if (value_get(object, "eventTime") != NULL)
		check_timed(e, object, names);
	check_text(e, ROOT("namespace"), metadata_namespace_bytes(object),
		   FORMAT_DNS1123_SUBDOMAIN);
}

static void validate_core_event(const struct value *object, struct field_errors *e)
{
	check_old_shape(e, object, &old_names);
}

static void validate_core_event_update(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	check_old_shape(e, object, &old_names);
}

const struct strategy event_strategy = {
	.group = "",
	.kind = "Event",
	.validate = validate_core_event,
	.validate_update = validate_core_event_update,
};

/* ---- events.k8s.io ---- */

static void check_series(struct field_errors *e, const struct value *series)
{
	const struct value empty = value_str("");

	if (series == NULL)
		return;
	if (value_integer(value_get(series, "count")) < 2)
		bad_value(e, ROOT("series.count"), &empty, "should be at least 2");
	if (value_empty(value_get(series, "lastObservedTime")))
		bad_required(e, ROOT("series.lastObservedTime"), "");
}

/* Also a struct of empty fields. */
static bool is_unset(const struct value *v)
{
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		if (!value_empty(&value_member_at(v, i)->value))
			return false;
	}
	return value_member_count(v) > 0 || value_empty(v);
}

static void check_new_fields(struct field_errors *e, const struct value *object)
{
	static const struct {
		const char *name, *path;
	} unset[] = {
		{ "deprecatedFirstTimestamp", "firstTimestamp" },
		{ "deprecatedLastTimestamp", "lastTimestamp" },
		{ "deprecatedCount", "count" },
		{ "deprecatedSource", "source" },
	};
	const struct value *type = value_get(object, "type"), empty = value_str("");

	check_series(e, value_get(object, "series"));
	if (value_get(object, "eventTime") == NULL)
		bad_required(e, ROOT("eventTime"), "");
	if (!value_is(type, "Normal") && !value_is(type, "Warning"))
		bad_value(e, ROOT("type"), &empty, "has invalid value: %s",
			  value_cstr(e->arena, type));
	for (size_t i = 0; i < ARRAY_SIZE(unset); i++) {
		if (!is_unset(value_get(object, unset[i].name)))
			bad_value(e, ROOT(unset[i].path), &empty, "needs to be unset");
	}
}

static void validate_new_event(const struct value *object, struct field_errors *e)
{
	check_old_shape(e, object, &new_names);
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_new_fields(e, object);
}

static bool same_value(struct arena *a, const struct value *x, const struct value *y)
{
	return (value_empty(x) && value_empty(y)) ||
	       (x != NULL && y != NULL && value_equal(a, x, y));
}

static void validate_new_event_update(const struct value *object, const struct value *old,
				      struct field_errors *e)
{
	static const struct {
		const char *name, *path;
		enum k8s_message type; /* Type of an object. */
	} fixed[] = {
		{ "regarding", "involvedObject", K8S_CORE_V1_OBJECT_REFERENCE },
		{ "reason", "reason", 0 },
		{ "note", "message", 0 },
		{ "deprecatedSource", "source", K8S_CORE_V1_EVENT_SOURCE },
		{ "deprecatedFirstTimestamp", "firstTimestamp", 0 },
		{ "deprecatedLastTimestamp", "lastTimestamp", 0 },
		{ "deprecatedCount", "count", 0 },
		{ "reason", "reason", 0 },
		{ "type", "type", 0 },
		{ "eventTime", "eventTime", 0 },
		{ "action", "action", 0 },
		{ "related", "related", K8S_CORE_V1_OBJECT_REFERENCE },
		{ "reportingController", "reportingController", 0 },
		{ "reportingInstance", "reportingInstance", 0 },
	};

	check_old_shape(e, object, &new_names);
	check_object_meta_update(e, object, old);
	if (!value_equal(e->arena, value_get(object, "series"), value_get(old, "series")))
		check_series(e, value_get(object, "series"));
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++) {
		const struct value *v = value_get(object, fixed[i].name),
				   *before = value_get(old, fixed[i].name);
		bool is_pointer = strcmp(fixed[i].name, "related") == 0;

		if (is_pointer ? value_equal(e->arena, v, before) : same_value(e->arena, v, before))
			continue;
		if (fixed[i].type != 0)
			bad_object(e, ROOT(fixed[i].path), fixed[i].type, true, v, IMMUTABLE);
		else
			bad_value(e, ROOT(fixed[i].path), text_or_empty(v), IMMUTABLE);
	}
}

const struct strategy new_event_strategy = {
	.group = "events.k8s.io",
	.kind = "Event",
	.validate = validate_new_event,
	.validate_update = validate_new_event_update,
};
