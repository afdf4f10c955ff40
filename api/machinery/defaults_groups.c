/* SPDX-License-Identifier: Apache-2.0 */
/* step: defaults of the other groups that depend on other fields. Functions are named after
 * Kubernetes' messages. */
#include <ctype.h>

#include "api/machinery/defaults.h"
#include "api/machinery/api_features.h"
#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"

static bool is_absent(const struct value *v, const char *key)
{
	return value_get(v, key) == NULL;
}

static void set_if_absent(const struct defaults *d, struct value *v, const char *key,
			  struct value def)
{
	if (is_absent(v, key))
		value_set(d->arena, v, key, def);
}

/* Sets an empty type to RollingUpdate. Returns true if the type is then RollingUpdate. */
static bool is_rolling(const struct defaults *d, struct value *strategy)
{
	if (value_empty(value_get(strategy, "type")))
		value_set_str(d->arena, strategy, "type", "RollingUpdate");
	return value_is(value_get(strategy, "type"), "RollingUpdate");
}

void defaults_apps_v1_deployment_strategy(const struct defaults *d, struct value *v)
{
	struct value *rolling;

	if (!is_rolling(d, v))
		return;
	rolling = value_need_object(d->arena, v, "rollingUpdate");
	set_if_absent(d, rolling, "maxUnavailable", value_str("25%"));
	set_if_absent(d, rolling, "maxSurge", value_str("25%"));
}

void defaults_apps_v1_daemon_set_update_strategy(const struct defaults *d, struct value *v)
{
	struct value *rolling;
	/* With OnDelete, both numbers of an existing rollingUpdate default to 0. */
	bool rolls = is_rolling(d, v);

	if (!rolls && is_absent(v, "rollingUpdate"))
		return;
	rolling = value_need_object(d->arena, v, "rollingUpdate");
	set_if_absent(d, rolling, "maxUnavailable", value_int(rolls ? 1 : 0));
	set_if_absent(d, rolling, "maxSurge", value_int(0));
}

/* Only an unspecified strategy gets rollingUpdate; an existing one is completed. */
void defaults_apps_v1_stateful_set_update_strategy(const struct defaults *d, struct value *v)
{
	bool was_empty = value_empty(value_get(v, "type"));

	if (!is_rolling(d, v))
		return;
	if (was_empty)
		value_need_object(d->arena, v, "rollingUpdate");
	if (value_get(v, "rollingUpdate") == NULL)
		return;
	set_if_absent(d, value_get(v, "rollingUpdate"), "partition", value_int(0));
	if (!feature_gate_is_off("MaxUnavailableStatefulSet"))
		set_if_absent(d, value_get(v, "rollingUpdate"), "maxUnavailable", value_int(1));
}

void defaults_autoscaling_v1_horizontal_pod_autoscaler(const struct defaults *d, struct value *v)
{
	const struct value *annotations = metadata_annotations(v);

	if (value_get(annotations, "autoscaling.alpha.kubernetes.io/metrics") == NULL)
		set_if_absent(d, value_need_object(d->arena, v, "spec"),
			      "targetCPUUtilizationPercentage", value_int(80));
}

static void add_policy(const struct defaults *d, struct value *list, const char *type, int value)
{
	struct value *policy = value_append(d->arena, list, value_object());

	value_set_str(d->arena, policy, "type", type);
	value_set(d->arena, policy, "value", value_int(value));
	value_set(d->arena, policy, "periodSeconds", value_int(15));
}

void defaults_autoscaling_v2_horizontal_pod_autoscaler_behavior(const struct defaults *d,
								struct value *v)
{
	struct value *up = value_need_object(d->arena, v, "scaleUp");
	struct value *down;

	set_if_absent(d, up, "stabilizationWindowSeconds", value_int(0));
	set_if_absent(d, up, "selectPolicy", value_str("Max"));
	if (is_absent(up, "policies")) {
		add_policy(d, value_need_list(d->arena, up, "policies"), "Pods", 4);
		add_policy(d, value_need_list(d->arena, up, "policies"), "Percent", 100);
	}
	down = value_need_object(d->arena, v, "scaleDown");
	set_if_absent(d, down, "selectPolicy", value_str("Max"));
	if (is_absent(down, "policies"))
		add_policy(d, value_need_list(d->arena, down, "policies"), "Percent", 100);
}

void defaults_batch_v1_job(const struct defaults *d, struct value *v)
{
	struct value *spec = value_need_object(d->arena, v, "spec");
	const struct value *labels;
	struct value *meta;

	if (is_absent(spec, "completions") && is_absent(spec, "parallelism"))
		value_set(d->arena, spec, "completions", value_int(1));
	set_if_absent(d, spec, "parallelism", value_int(1));
	set_if_absent(d, spec, "backoffLimit",
		      value_int(is_absent(spec, "backoffLimitPerIndex") ? 6 : INT32_MAX));
	set_if_absent(
		d, spec, "podReplacementPolicy",
		value_str(is_absent(spec, "podFailurePolicy") ? "TerminatingOrFailed" : "Failed"));
	/* Only for a Job; the template of a CronJob stays unchanged. */
	set_if_absent(d, spec, "completionMode", value_str("NonIndexed"));
	set_if_absent(d, spec, "suspend", value_bool(false));
	set_if_absent(d, spec, "manualSelector", value_bool(false));
	if (value_count(value_path(spec, "template.metadata.labels")) == 0)
		return;
	meta = value_need_object(d->arena, v, "metadata");
	labels = value_path(v, "spec.template.metadata.labels");
	if (value_count(value_get(meta, "labels")) == 0)
		value_set(d->arena, meta, "labels", value_copy(d->arena, labels));
}

void defaults_networking_v1_network_policy_spec(const struct defaults *d, struct value *v)
{
	struct value *types;

	if (value_count(value_get(v, "policyTypes")) > 0)
		return;
	types = value_set(d->arena, v, "policyTypes", value_list());
	value_append(d->arena, types, value_str("Ingress"));
	if (value_count(value_get(v, "egress")) > 0)
		value_append(d->arena, types, value_str("Egress"));
}

void defaults_rbac_v1_subject(const struct defaults *d, struct value *v)
{
	const struct value *kind = value_get(v, "kind");

	if (value_empty(value_get(v, "apiGroup")) &&
	    (value_is(kind, "User") || value_is(kind, "Group")))
		value_set_str(d->arena, v, "apiGroup", "rbac.authorization.k8s.io");
}

void defaults_resource_v1_device_taint(const struct defaults *d, struct value *v)
{
	const struct timestamp now = { .seconds = d->now };
	char text[TIMESTAMP_TEXT_MAX];

	if (is_absent(v, "timeAdded"))
		value_set_str(d->arena, v, "timeAdded",
			      arena_strndup(d->arena, text, timestamp_format(&now, false, text)));
}

static void device_count(const struct defaults *d, struct value *v)
{
	const struct value *mode = value_get(v, "allocationMode");

	if ((value_empty(mode) || value_is(mode, "ExactCount")) &&
	    value_empty(value_get(v, "count")))
		value_set(d->arena, v, "count", value_int(1));
}

void defaults_resource_v1_exact_device_request(const struct defaults *d, struct value *v)
{
	device_count(d, v);
}

void defaults_resource_v1_device_sub_request(const struct defaults *d, struct value *v)
{
	device_count(d, v);
}

void defaults_apiextensions_v1_custom_resource_definition_spec(const struct defaults *d,
							       struct value *v)
{
	struct value *names = value_get(v, "names");
	char *kind;

	if (value_empty(value_get(names, "kind")))
		return;
	kind = value_get_cstr(d->arena, names, "kind");
	if (value_empty(value_get(names, "listKind")))
		value_set_str(d->arena, names, "listKind", arena_printf(d->arena, "%sList", kind));
	if (!value_empty(value_get(names, "singular")))
		return;
	kind = arena_strdup(d->arena, kind);
	for (char *p = kind; *p != '\0'; p++)
		*p = (char)tolower((unsigned char)*p);
	value_set_str(d->arena, names, "singular", kind);
}

void defaults_apiextensions_v1_custom_resource_definition(const struct defaults *d, struct value *v)
{
	const struct value *versions = value_path(v, "spec.versions");
	struct value *stored;

	if (value_count(value_path(v, "status.storedVersions")) > 0)
		return;
	for (uint32_t i = 0; i < value_item_count(versions); i++) {
		const struct value *name = value_get(value_item(versions, i), "name");

		if (!value_true(value_get(value_item(versions, i), "storage")))
			continue;
		stored = value_set(d->arena, value_need_object(d->arena, v, "status"),
				   "storedVersions", value_list());
		value_append(d->arena, stored, name == NULL ? value_str("") : *name);
		return;
	}
}
