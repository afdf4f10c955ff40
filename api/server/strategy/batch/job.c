/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: Job. Unless the client sets manualSelector, the server generates a selector from the Job's
 * uid and adds the labels to the template.
 */
#include "api/machinery/metadata.h"
#include "api/server/strategy/batch/job_rules.h"
#include "api/server/strategy/apps/workload.h"
#include "api/server/strategy/warnings.h"

#define UID_LABEL  "batch.kubernetes.io/controller-uid"
#define NAME_LABEL "batch.kubernetes.io/job-name"

static void set_if_absent(struct arena *a, struct value *labels, const char *key,
			  const struct value *v)
{
	if (value_get(labels, key) == NULL && v != NULL)
		value_set(a, labels, key, *v);
}

/* Returns true if the labels of the Job were copied from its template by default. */
static bool are_labels_defaulted(const struct value *labels, const struct value *template_labels)
{
	return value_count(labels) > 0 && value_count(labels) == value_count(template_labels) &&
	       value_member_at(labels, 0)->key == value_member_at(template_labels, 0)->key;
}

static void write_selector(struct api_request *r, struct value *spec)
{
	const struct value *uid = value_path(&r->object, "metadata.uid"),
			   *name = value_path(&r->object, "metadata.name");
	struct value *meta =
		value_need_object(r->a, value_need_object(r->a, spec, "template"), "metadata");
	struct value *labels = value_need_object(r->a, meta, "labels");
	struct value *selector =
		value_need_object(r->a, value_need_object(r->a, spec, "selector"), "matchLabels");
	bool defaulted = are_labels_defaulted(metadata_labels(&r->object), labels);

	set_if_absent(r->a, labels, "job-name", name);
	set_if_absent(r->a, labels, NAME_LABEL, name);
	set_if_absent(r->a, labels, "controller-uid", uid);
	set_if_absent(r->a, labels, UID_LABEL, uid);
	set_if_absent(r->a, selector, UID_LABEL, uid);
	/* In Kubernetes both share one map in this case, so the generated labels appear on the Job,
	 * too. Users select Jobs by them. */
	if (defaulted)
		value_set(r->a, value_get(&r->object, "metadata"), "labels",
			  value_copy(r->a, labels));
}

static void prepare_job_create(struct api_request *r)
{
	struct value *spec = value_need_object(r->a, &r->object, "spec");

	if (!value_true(value_get(spec, "manualSelector")))
		write_selector(r, spec);
}

/* ---- rules ---- */

static void check_label(struct field_errors *e, const struct value *labels, const char *key,
			const char *expected)
{
	const struct field_path *p = KEY(ROOT("spec.template.metadata.labels"), BYTES_STR(key));
	const struct value *label = value_get(labels, key);

	if (label == NULL)
		bad_required(e, p, arena_printf(e->arena, "must be '%s'", expected));
	else if (!value_is(label, expected))
		bad_value(e, p, labels, "must be '%s'", expected);
}

static void check_written_selector(struct field_errors *e, const struct value *object)
{
	const struct value *spec = value_get(object, "spec"),
			   *selector = value_get(spec, "selector");
	const struct value *uid = value_path(object, "metadata.uid"),
			   *labels = value_path(spec, "template.metadata.labels");
	const char *uid_text = value_cstr(e->arena, uid), *name = metadata_name(e->arena, object);
	struct value expected = value_object();

	if (value_true(value_get(spec, "manualSelector")) || selector == NULL)
		return;
	if (value_empty(uid))
		bad_required(e, ROOT("metadata.uid"), "");
	check_label(e, labels, "controller-uid", uid_text);
	check_label(e, labels, "job-name", name);
	check_label(e, labels, UID_LABEL, uid_text);
	check_label(e, labels, NAME_LABEL, name);
	value_set_str(e->arena, &expected, "controller-uid", uid_text);
	value_set_str(e->arena, &expected, "job-name", name);
	value_set_str(e->arena, &expected, UID_LABEL, uid_text);
	value_set_str(e->arena, &expected, NAME_LABEL, name);
	if (!label_selector_matches(e->arena, selector, &expected))
		bad_object(e, ROOT("spec.selector"), K8S_META_V1_LABEL_SELECTOR, false, selector,
			   "`selector` not auto-generated");
}

static void check_selector(struct field_errors *e, const struct value *spec,
			   const struct value *old_spec)
{
	const struct value *selector = value_get(spec, "selector");

	if (selector == NULL)
		bad_required(e, ROOT("spec.selector"), "");
	else
		check_label_selector(e, ROOT("spec.selector"), selector, old_spec != NULL);
	check_template_labels(e, spec);
}

static void check_job_name(struct field_errors *e, const struct value *object)
{
	const struct value *spec = value_get(object, "spec"),
			   *name = value_path(object, "metadata.name");
	int64_t completions = value_integer(value_get(spec, "completions"));
	const char *pod;

	if (!job_is_indexed(spec) || completions <= 0)
		return;
	pod = arena_printf(e->arena, "%s-%lld", value_cstr(e->arena, name),
			   (long long)completions - 1);
	if (!format_ok(FORMAT_DNS1123_LABEL, BYTES_STR(pod)))
		bad_value(e, ROOT("metadata.name"), name,
			  "will not able to create pod with invalid DNS label: %s", pod);
}

static void check_job(struct field_errors *e, const struct value *object,
		      const struct value *old_spec)
{
	const struct value *spec = value_get(object, "spec"),
			   *labels = value_path(spec, "template.metadata.labels");
	struct value meta = value_copy(e->arena, value_get(object, "metadata"));

	/* Labels copied from the template are validated there. */
	if (labels != NULL && value_get(&meta, "labels") != NULL &&
	    value_equal(e->arena, value_get(&meta, "labels"), labels))
		value_remove(&meta, "labels");
	validate_object_meta(&meta, true, name_dns_subdomain, "metadata", e);
	check_written_selector(e, object);
	check_job_spec(e, ROOT("spec"), spec, old_spec);
	check_selector(e, spec, old_spec);
	check_job_name(e, object);
}

static void validate_job(const struct value *object, struct field_errors *e)
{
	check_job(e, object, NULL);
}

/* ---- changes ---- */

/* True only when the suspension has taken effect, so that no pod is active. */
static bool is_suspended(const struct value *job)
{
	const struct value *conditions = value_path(job, "status.conditions");

	if (!value_true(value_path(job, "spec.suspend")) ||
	    value_integer(value_path(job, "status.active")) != 0)
		return false;
	return value_path(job, "status.startTime") == NULL ||
	       value_is(value_get(list_find(conditions, "type", BYTES_STR("Suspended")), "status"),
			"True");
}

static void copy_resources(struct arena *a, struct value *spec, const struct value *from,
			   const char *list)
{
	const struct value *containers = value_get(spec, list);

	for (EACH(i, containers))
		value_take(a, value_at(containers, i), value_at(value_get(from, list), i),
			   "resources");
}

/* The old spec of the pods, with those fields of the new one that a suspended Job may change. */
static struct value with_mutable_fields(struct arena *a, const struct value *old,
					const struct value *spec)
{
	static const char *const names[] = { "nodeSelector", "tolerations", "schedulingGates" };
	struct value copy = old != NULL ? value_copy(a, old) : value_object();
	const struct value *affinity = value_get(spec, "affinity");
	struct value *old_affinity = value_need_object(a, &copy, "affinity");

	value_take(a, old_affinity, affinity, "nodeAffinity");
	if (affinity == NULL && value_count(old_affinity) == 0)
		value_remove(&copy, "affinity");
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		value_take(a, &copy, spec, names[i]);
	copy_resources(a, &copy, spec, "containers");
	copy_resources(a, &copy, spec, "initContainers");
	return copy;
}

static void check_template_change(struct field_errors *e, const struct value *object,
				  const struct value *old)
{
	const struct value *pod_template = value_path(object, "spec.template"),
			   *before = value_path(old, "spec.template"),
			   *spec = value_get(pod_template, "spec");
	struct value wanted;

	if (!is_suspended(old)) {
		check_immutable_object(e, ROOT("spec.template"), K8S_CORE_V1_POD_TEMPLATE_SPEC,
				       true, pod_template, before);
		return;
	}
	wanted = with_mutable_fields(e->arena, value_get(before, "spec"), spec);
	check_immutable_object(e, ROOT("spec.template.spec"), K8S_CORE_V1_POD_SPEC, true, spec,
			       &wanted);
}

static void check_completions(struct field_errors *e, const struct value *spec,
			      const struct value *old)
{
	const struct value *completions = value_get(spec, "completions"),
			   *parallelism = value_get(spec, "parallelism");

	if (!job_is_indexed(spec)) {
		check_immutable_text(e, ROOT("spec.completions"), completions,
				     value_get(old, "completions"));
		return;
	}
	if (value_integer(completions) == value_integer(value_get(old, "completions")))
		return;
	if (parallelism == NULL || completions == NULL ||
	    value_integer(completions) != value_integer(parallelism))
		bad_value(e, ROOT("spec.completions"), completions,
			  "can only be modified in tandem with spec.parallelism");
}

static void validate_job_update(const struct value *object, const struct value *old,
				struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"), *before = value_get(old, "spec");

	check_job(e, object, before);
	check_object_meta_update(e, object, old);
	check_job_spec(e, ROOT("spec"), spec, before);
	check_completions(e, spec, before);
	check_immutable_object(e, ROOT("spec.selector"), K8S_META_V1_LABEL_SELECTOR, false,
			       value_get(spec, "selector"), value_get(before, "selector"));
	check_template_change(e, object, old);
	check_immutable_text(e, ROOT("spec.completionMode"), value_get(spec, "completionMode"),
			     value_get(before, "completionMode"));
	check_immutable_object(e, ROOT("spec.podFailurePolicy"), K8S_BATCH_V1_POD_FAILURE_POLICY,
			       true, value_get(spec, "podFailurePolicy"),
			       value_get(before, "podFailurePolicy"));
	check_immutable_text(e, ROOT("spec.backoffLimitPerIndex"),
			     value_get(spec, "backoffLimitPerIndex"),
			     value_get(before, "backoffLimitPerIndex"));
	check_immutable_text(e, ROOT("spec.managedBy"), value_get(spec, "managedBy"),
			     value_get(before, "managedBy"));
	check_immutable_object(e, ROOT("spec.successPolicy"), K8S_BATCH_V1_SUCCESS_POLICY, true,
			       value_get(spec, "successPolicy"),
			       value_get(before, "successPolicy"));
}

const struct strategy job_strategy = {
	.group = "batch",
	.kind = "Job",
	.prepare_create = prepare_job_create,
	.validate = validate_job,
	.validate_update = validate_job_update,
	.validate_status = validate_job_status,
	.warn = warn_job,
};
