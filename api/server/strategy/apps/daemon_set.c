/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: DaemonSet. Kubernetes counts changes of the template in an internal field, which apps/v1
 * exposes as an annotation.
 */
#include <stdlib.h>

#include "api/machinery/metadata.h"
#include "api/machinery/gates.h"
#include "api/server/strategy/core/pod_rules.h"
#include "api/server/strategy/semantic.h"
#include "api/server/strategy/apps/workload.h"
#include "api/server/strategy/warnings.h"

#define GENERATION "deprecated.daemonset.template.generation"

static void check_rolling_update(struct field_errors *e, const struct value *update)
{
	const struct value *unavailable = value_get(update, "maxUnavailable"),
			   *surge = value_get(update, "maxSurge");
	const struct field_path *p = ROOT("spec.updateStrategy.rollingUpdate");
	bool percent;
	int64_t down = int_or_percent(unavailable, &percent), up = int_or_percent(surge, &percent);

	check_int_or_percent(e, IN(p, "maxUnavailable"), unavailable);
	check_int_or_percent(e, IN(p, "maxSurge"), surge);
	check_at_most_100_percent(e, IN(p, "maxUnavailable"), unavailable);
	check_at_most_100_percent(e, IN(p, "maxSurge"), surge);
	if (down != 0 && up != 0)
		bad_value(e, IN(p, "maxSurge"), surge,
			  "may not be set when maxUnavailable is non-zero");
	if (down == 0 && up == 0)
		bad_required(e, IN(p, "maxUnavailable"), "cannot be 0 when maxSurge is 0");
}

static void check_update_strategy(struct field_errors *e, const struct value *strategy)
{
	static const char *const types[] = { "RollingUpdate", "OnDelete", NULL };
	const struct value *type = value_get(strategy, "type"),
			   *update = value_get(strategy, "rollingUpdate");
	struct value shown;

	if (value_is(type, "OnDelete"))
		return;
	if (value_is(type, "RollingUpdate")) {
		if (update == NULL)
			bad_required(e, ROOT("spec.updateStrategy.rollingUpdate"), "");
		else
			check_rolling_update(e, update);
		return;
	}
	shown = semantic_internal(e->arena, type_builtin(K8S_APPS_V1_DAEMON_SET_UPDATE_STRATEGY),
				  strategy);
	bad_unsupported(e, ROOT("spec.updateStrategy"), &shown, types);
}

static void check_spec(struct field_errors *e, const struct value *spec,
		       const struct value *old_spec)
{
	const struct value *selector = value_get(spec, "selector");

	check_label_selector(e, ROOT("spec.selector"), selector, old_spec != NULL);
	check_template_labels(e, spec);
	if (selector != NULL && label_selector_is_empty(selector))
		bad_object(e, ROOT("spec.selector"), K8S_META_V1_LABEL_SELECTOR, false, selector,
			   "empty selector is invalid for daemonset");
	check_pod_template(e, ROOT("spec.template"), value_get(spec, "template"),
			   value_get(old_spec, "template"));
	check_lasting_pods(e, spec, "DaemonSet");
	check_not_negative(e, ROOT("spec"), spec, "minReadySeconds");
	check_update_strategy(e, value_get(spec, "updateStrategy"));
	check_not_negative(e, ROOT("spec"), spec, "revisionHistoryLimit");
}

static void validate_daemon_set(const struct value *object, struct field_errors *e)
{
	validate_object_meta(value_get(object, "metadata"), true, name_dns_subdomain, "metadata",
			     e);
	check_spec(e, value_get(object, "spec"), NULL);
}

static void validate_daemon_set_update(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	check_object_meta_update(e, object, old);
	check_immutable_object(e, ROOT("spec.selector"), K8S_META_V1_LABEL_SELECTOR, false,
			       value_path(object, "spec.selector"),
			       value_path(old, "spec.selector"));
	check_spec(e, value_get(object, "spec"), value_get(old, "spec"));
}

static void validate_daemon_set_status(const struct value *object, const struct value *old,
				       struct field_errors *e)
{
	static const char *const counts[] = { "currentNumberScheduled", "numberMisscheduled",
					      "desiredNumberScheduled", "numberReady",
					      "observedGeneration",     "updatedNumberScheduled",
					      "numberAvailable",        "numberUnavailable",
					      "collisionCount",         NULL };

	check_object_meta_update(e, object, old);
	check_status_counts(e, value_get(object, "status"), counts, NULL);
	check_collision_count(e, object, old);
}

static void set_generation(struct api_request *r, int64_t n)
{
	struct value *annotations = value_need_object(
		r->a, value_need_object(r->a, &r->object, "metadata"), "annotations");

	value_set_str(r->a, annotations, GENERATION, arena_printf(r->a, "%lld", (long long)n));
}

/* 0 if it is no number, or too large to be incremented. */
static int64_t read_generation(struct arena *a, const struct value *object)
{
	char *end;
	int64_t n = strtoll(value_cstr(a, metadata_annotation(object, GENERATION)), &end, 10);

	return *end == '\0' && n < INT64_MAX ? n : 0;
}

/* In Kubernetes the conversion writes the annotation, so the client becomes its field manager. */
static void write_generation_annotation(struct api_request *r)
{
	struct value *meta = value_need_object(r->a, &r->object, "metadata");

	if (value_get(value_get(meta, "annotations"), GENERATION) == NULL)
		value_set(r->a, value_need_object(r->a, meta, "annotations"), GENERATION,
			  value_str("0"));
}

static void prepare_daemon_set_create(struct api_request *r)
{
	set_generation(r, max(read_generation(r->a, &r->object), 1));
}

static void prepare_daemon_set_status(struct api_request *r)
{
	set_generation(r, read_generation(r->a, &r->old));
}

static void prepare_daemon_set_update(struct api_request *r)
{
	const struct value *pod_template = value_path(&r->object, "spec.template"),
			   *before = value_path(&r->old, "spec.template");
	int64_t n = read_generation(r->a, &r->old);

	gates_drop(r->resource_type, &r->object, &r->old); /* Such fields are no change. */
	if (!semantic_equal(type_builtin(K8S_CORE_V1_POD_TEMPLATE_SPEC), pod_template, before))
		n++;
	set_generation(r, max(n, 1));
}

const struct strategy daemon_set_strategy = {
	.group = "apps",
	.kind = "DaemonSet",
	.complete = write_generation_annotation,
	.prepare_create = prepare_daemon_set_create,
	.prepare_update = prepare_daemon_set_update,
	.prepare_status = prepare_daemon_set_status,
	.validate = validate_daemon_set,
	.validate_update = validate_daemon_set_update,
	.validate_status = validate_daemon_set_status,
	.warn = warn_daemon_set,
};
