/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ResourceSlice, in which a driver publishes the devices of a pool and the nodes that can
 * access them (pkg/apis/resource/validation). device_capacity.c validates request policies.
 */
#include "api/server/strategy/resource/device_capacity.h"
#include "api/server/strategy/resource/device_rules.h"
#include "api/server/strategy/core/pod_rules.h"

#define POOL_NAME_MAX       253
#define DEVICES_MAX         128
#define SPECIAL_DEVICES_MAX 64 /* Maximum if a device has taints or consumes counters. */
#define PROPERTIES_MAX      32
#define TEXT_MAX            64
#define TAINTS_MAX          16
#define COUNTER_SETS_MAX    8
#define COUNTERS_MAX        32
#define CONSUMPTIONS_MAX    2
#define CONDITIONS_MAX      4

void check_pool_name(struct field_errors *e, const struct field_path *p, const struct value *name)
{
	struct bytes text = value_bytes(name), part = text;
	const uint8_t *slash;

	if (text.len == 0) {
		bad_required(e, p, "");
		return;
	}
	if (text.len > POOL_NAME_MAX)
		bad_too_long(e, p, POOL_NAME_MAX);
	for (; (slash = memchr(part.data, '/', part.len)) != NULL;) {
		size_t len = (size_t)(slash - (const uint8_t *)part.data);

		check_text(e, p, BYTES(part.data, len), FORMAT_DNS1123_SUBDOMAIN);
		part = BYTES(slash + 1, part.len - len - 1);
	}
	check_text(e, p, part, FORMAT_DNS1123_SUBDOMAIN);
}

static void check_pool(struct field_errors *e, const struct field_path *p, const struct value *pool)
{
	int64_t count = value_integer(value_get(pool, "resourceSliceCount"));

	check_pool_name(e, IN(p, "name"), value_get(pool, "name"));
	if (count <= 0)
		bad_int(e, IN(p, "resourceSliceCount"), count, "must be greater than zero");
	if (value_integer(value_get(pool, "generation")) < 0)
		bad_int(e, IN(p, "generation"), value_integer(value_get(pool, "generation")),
			"must be greater than or equal to zero");
}

/* ---- node selection ---- */

struct selection {
	struct buf names; /* "`nodeName`, `allNodes`" */
	size_t count;
};

static void selected_by(struct selection *s, const char *name)
{
	buf_printf(&s->names, "%s`%s`", s->count++ == 0 ? "" : ", ", name);
}

static void check_true(struct field_errors *e, const struct field_path *p, const struct value *v,
		       const char *name, struct selection *s)
{
	const struct value *flag = value_get(v, name);

	if (flag == NULL)
		return;
	if (value_true(flag))
		selected_by(s, name);
	else
		bad_value(e, IN(p, name), flag, "must be either unset or set to true");
}

static void check_nodes(struct field_errors *e, const struct field_path *p, const struct value *v,
			const char *empty_name, struct selection *s)
{
	const struct value *name = value_get(v, "nodeName"),
			   *selector = value_get(v, "nodeSelector");

	if (name != NULL && value_empty(name)) {
		bad_value(e, IN(p, "nodeName"), name, "%s", empty_name);
	} else if (name != NULL) {
		selected_by(s, "nodeName");
		check_text(e, IN(p, "nodeName"), value_bytes(name), FORMAT_DNS1123_SUBDOMAIN);
	}
	if (selector != NULL) {
		selected_by(s, "nodeSelector");
		check_node_selector(e, IN(p, "nodeSelector"), selector);
	}
	check_true(e, p, v, "allNodes", s);
}

static void check_one_selection(struct field_errors *e, const struct field_path *p,
				const struct selection *s, const char *wanted, const char *several)
{
	if (s->count == 0)
		bad_required(e, p, wanted);
	else if (s->count > 1)
		bad_text(e, p, BYTES_STR(arena_printf(e->arena, "{%.*s}", BYTES_ARGS(s->names))),
			 "%s%s", wanted, several);
}

static void check_device_nodes(struct field_errors *e, const struct field_path *p,
			       const struct value *v, bool per_device)
{
	struct selection s = { 0 };

	if (per_device) {
		check_nodes(e, p, v, "must not be empty", &s);
		check_one_selection(e, p, &s,
				    "exactly one of `nodeName`, `nodeSelector`, or `allNodes` is "
				    "required when `perDeviceNodeSelection` is set to true in the "
				    "ResourceSlice spec",
				    "");
	} else if (value_get(v, "nodeName") != NULL || value_get(v, "nodeSelector") != NULL ||
		   value_get(v, "allNodes") != NULL) {
		bad_value(e, p, NULL,
			  "`nodeName`, `nodeSelector` and `allNodes` can only be set if "
			  "`perDeviceNodeSelection` is set to true in the ResourceSlice spec");
	}
	buf_deinit(&s.names);
}

/* ---- devices ---- */

static const uint8_t *skip_number(const uint8_t *s, const uint8_t *end)
{
	if (s == end || *s < '0' || *s > '9')
		return NULL;
	if (*s == '0')
		return s + 1;
	while (s < end && *s >= '0' && *s <= '9')
		s++;
	return s;
}

/* Skips identifiers separated by dots. In a pre-release, numeric ones must not have a leading
 * zero. */
static const uint8_t *skip_identifiers(const uint8_t *s, const uint8_t *end, bool prerelease)
{
	for (;; s++) {
		const uint8_t *begin = s;
		bool digits = true;

		for (; s < end && (*s == '-' || (*s >= '0' && *s <= '9') ||
				   (*s >= 'A' && *s <= 'Z') || (*s >= 'a' && *s <= 'z'));
		     s++)
			digits = digits && *s >= '0' && *s <= '9';
		if (s == begin || (prerelease && digits && *begin == '0' && s - begin > 1))
			return NULL;
		if (s == end || *s != '.')
			return s;
	}
}

/* semver.org 2.0.0: 1.2.3-alpha.1+build */
static bool is_version(struct bytes text)
{
	const uint8_t *s = text.data, *end = s + text.len;

	for (int i = 0; i < 3; i++) {
		if (i > 0 && (s == end || *s++ != '.'))
			return false;
		s = skip_number(s, end);
		if (s == NULL)
			return false;
	}
	if (s < end && *s == '-')
		s = skip_identifiers(s + 1, end, true);
	if (s != NULL && s < end && *s == '+')
		s = skip_identifiers(s + 1, end, false);
	return s == end;
}

/* [fields: unchecked] */
static void check_attribute(struct field_errors *e, const struct field_path *p,
			    const struct value *v)
{
	static const struct {
		const char *name, *internal;
	} kinds[] = { { "int", "IntValue" },
		      { "bool", "BoolValue" },
		      { "string", "StringValue" },
		      { "version", "VersionValue" } };
	struct value printed = value_object();
	const struct value *text = value_get(v, "string"), *version = value_get(v, "version");
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
		const struct value *one = value_get(v, kinds[i].name);

		count += one != NULL;
		value_set(e->arena, &printed, kinds[i].internal, one == NULL ? value_null() : *one);
	}
	if (value_bytes(text).len > TEXT_MAX)
		bad_too_long(e, IN(p, "string"), TEXT_MAX);
	if (version != NULL && !is_version(value_bytes(version)))
		bad_value(e, IN(p, "version"), version,
			  "must be a string compatible with semver.org spec 2.0.0");
	if (value_bytes(version).len > TEXT_MAX)
		bad_too_long(e, IN(p, "version"), TEXT_MAX);
	if (count == 0)
		bad_text(e, p, BYTES("", 0), "exactly one value must be specified");
	else if (count > 1)
		bad_value(e, p, &printed, "exactly one value must be specified");
}

static void check_properties(struct field_errors *e, const struct field_path *p,
			     const struct value *v)
{
	const struct value *attributes = value_get(v, "attributes"),
			   *capacity = value_get(v, "capacity");
	size_t count = value_count(attributes) + value_count(capacity);

	if (count > PROPERTIES_MAX)
		bad_int(e, p, (int64_t)count,
			"the total number of attributes and capacities must not exceed %d",
			PROPERTIES_MAX);
	for (EACH(i, attributes)) {
		struct bytes name = member_key(value_member_at(attributes, i));

		check_qualified_name(e, IN(p, "attributes"), name);
		check_attribute(e, KEY(IN(p, "attributes"), name),
				&value_member_at(attributes, i)->value);
	}
	for (EACH(i, capacity)) {
		struct bytes name = member_key(value_member_at(capacity, i));

		check_qualified_name(e, IN(p, "capacity"), name);
		check_device_capacity(e, KEY(IN(p, "capacity"), name),
				      &value_member_at(capacity, i)->value,
				      value_true(value_get(v, "allowMultipleAllocations")));
	}
}

void check_device_taint(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	static const char *const effects[] = { "NoExecute", "NoSchedule", "None", NULL };

	check_text(e, IN(p, "key"), value_get_bytes(v, "key"), FORMAT_LABEL_KEY);
	check_format(e, p, v, "value", FORMAT_LABEL_VALUE);
	check_required_enum(e, p, v, "effect", effects);
}

static void check_counters(struct field_errors *e, const struct field_path *p,
			   const struct value *v, const char *name)
{
	const struct value *counters = value_get(v, "counters");

	check_required_format(e, p, v, name, FORMAT_DNS1123_LABEL);
	if (value_count(counters) == 0) {
		bad_required(e, IN(p, "counters"), "");
		return;
	}
	if (!check_count(e, IN(p, "counters"), counters, COUNTERS_MAX))
		return;
	for (EACH(i, counters))
		check_text(e, IN(p, "counters"), member_key(value_member_at(counters, i)),
			   FORMAT_DNS1123_LABEL);
}

static void check_consumptions(struct field_errors *e, const struct field_path *p,
			       const struct value *list)
{
	struct value seen = value_object();

	if (!check_count(e, p, list, CONSUMPTIONS_MAX))
		return;
	for (EACH(i, list))
		check_counters(e, AT(p, i), value_at(list, i), "counterSet");
	for (EACH(i, list)) {
		const struct value *name = value_get(value_at(list, i), "counterSet");

		if (!text_once(e->arena, &seen, value_bytes(name)))
			bad_duplicate(e, AT(p, i), name);
	}
}

static void check_condition_names(struct field_errors *e, const struct field_path *p,
				  const struct value *list)
{
	if (!check_count(e, p, list, CONDITIONS_MAX))
		return;
	for (EACH(i, list))
		check_text(e, AT(p, i), value_bytes(value_at(list, i)), FORMAT_LABEL_KEY);
}

void check_binding_conditions(struct field_errors *e, const struct field_path *p,
			      const struct value *v)
{
	const struct value *good = value_get(v, "bindingConditions"),
			   *bad = value_get(v, "bindingFailureConditions");
	const struct field_path *at_good = IN(p, "bindingConditions"),
				*at_bad = IN(p, "bindingFailureConditions");
	struct value seen = value_object(), failures = value_object();

	check_condition_names(e, at_good, good);
	check_condition_names(e, at_bad, bad);
	for (EACH(i, good)) {
		if (!text_once(e->arena, &seen, value_bytes(value_at(good, i))))
			bad_duplicate(e, AT(at_good, i), value_at(good, i));
	}
	for (EACH(i, bad)) {
		const struct value *one = value_at(bad, i);

		if (!text_once(e->arena, &failures, value_bytes(one)))
			bad_duplicate(e, AT(at_bad, i), one);
		if (value_list_has(good, value_bytes(one)))
			bad_value(e, AT(at_bad, i), one,
				  "bindingFailureConditions must not overlap with "
				  "bindingConditions");
	}
	if (value_count(good) == 0 && value_count(bad) > 0)
		bad_printed(e, at_good, "null",
			    "bindingConditions are required to use bindingFailureConditions");
	if (value_count(bad) == 0 && value_count(good) > 0)
		bad_printed(e, at_bad, "null",
			    "bindingFailureConditions are required to use bindingConditions");
}

static void check_device(struct field_errors *e, const struct field_path *p, const struct value *v)
{
	const struct value *taints = value_get(v, "taints");

	check_text(e, IN(p, "name"), value_get_bytes(v, "name"), FORMAT_DNS1123_LABEL);
	check_properties(e, p, v);
	if (check_count(e, IN(p, "taints"), taints, TAINTS_MAX)) {
		for (EACH(i, taints))
			check_device_taint(e, AT(IN(p, "taints"), i), value_at(taints, i));
	}
	check_consumptions(e, IN(p, "consumesCounters"), value_get(v, "consumesCounters"));
	check_binding_conditions(e, p, v);
}

static size_t devices_max(const struct value *devices)
{
	for (EACH(i, devices)) {
		const struct value *one = value_at(devices, i);

		if (value_count(value_get(one, "taints")) > 0 ||
		    value_count(value_get(one, "consumesCounters")) > 0)
			return SPECIAL_DEVICES_MAX;
	}
	return DEVICES_MAX;
}

static void check_devices(struct field_errors *e, const struct field_path *p,
			  const struct value *spec)
{
	const struct value *devices = value_get(spec, "devices");
	bool per_device = value_true(value_get(spec, "perDeviceNodeSelection"));

	if (!check_count(e, p, devices, devices_max(devices)))
		return;
	for (EACH(i, devices))
		check_device(e, AT(p, i), value_at(devices, i));
	check_names_once(e, p, devices);
	for (EACH(i, devices))
		check_device_nodes(e, AT(p, i), value_at(devices, i), per_device);
}

/* ---- strategy ---- */

static void check_spec(struct field_errors *e, const struct value *spec, const struct value *old)
{
	static const char *const fixed[] = { "driver", "nodeName" };
	const struct value *counters = value_get(spec, "sharedCounters"),
			   *selector = value_get(spec, "nodeSelector"),
			   *terms = value_get(selector, "nodeSelectorTerms");
	const struct field_path *p = ROOT("spec");
	struct selection s = { 0 };

	check_csi_driver_name(e, IN(p, "driver"), value_get_bytes(spec, "driver"));
	check_pool(e, IN(p, "pool"), value_get(spec, "pool"));
	if (old != NULL)
		check_immutable_text(e, IN(p, "pool.name"), value_path(spec, "pool.name"),
				     value_path(old, "pool.name"));
	for (size_t i = 0; old != NULL && i < ARRAY_SIZE(fixed); i++)
		check_immutable_text(e, IN(p, fixed[i]), value_get(spec, fixed[i]),
				     value_get(old, fixed[i]));
	check_nodes(e, p, spec, "must be either unset or set to a non-empty string", &s);
	/* A single term allows merging the selectors of several slices. */
	if (selector != NULL && value_count(terms) != 1)
		bad_object(e, IN(IN(p, "nodeSelector"), "nodeSelectorTerms"),
			   K8S_CORE_V1_NODE_SELECTOR_TERM, true, terms,
			   "must have exactly one node selector term");
	check_true(e, p, spec, "perDeviceNodeSelection", &s);
	check_one_selection(e, p, &s,
			    "exactly one of `nodeName`, `nodeSelector`, `allNodes`, "
			    "`perDeviceNodeSelection` is required",
			    ", but multiple fields are set");
	buf_deinit(&s.names);
	if (counters != NULL && value_get(spec, "devices") != NULL)
		bad_text(e, p, BYTES("", 0),
			 "only one of `sharedCounters` or `devices` is allowed");
	check_devices(e, IN(p, "devices"), spec);
	if (check_count(e, IN(p, "sharedCounters"), counters, COUNTER_SETS_MAX)) {
		for (EACH(i, counters))
			check_counters(e, AT(IN(p, "sharedCounters"), i), value_at(counters, i),
				       "name");
		check_names_once(e, IN(p, "sharedCounters"), counters);
	}
}

static void validate_slice(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			     e);
	check_spec(e, value_get(object, "spec"), NULL);
}

static void validate_slice_update(const struct value *object, const struct value *old,
				  struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_spec(e, value_get(object, "spec"), value_get(old, "spec"));
}

const struct strategy resource_slice_strategy = {
	.group = "resource.k8s.io",
	.kind = "ResourceSlice",
	.validate = validate_slice,
	.validate_update = validate_slice_update,
};
