/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: ValidatingAdmissionPolicy and its binding (pkg/apis/admissionregistration/validation). The
 * policy compiler reports errors in expressions.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/server/policy/policy.h"
#include "api/server/strategy/admissionregistration/admission_rules.h"
#include "api/server/strategy/object_meta.h"
#include "api/server/verbs/verbs.h"

#define ANNOTATIONS_MAX 20

/* ---- policy ---- */

/* A block scalar of YAML ends with a newline. */
static bool has_inner_newline(struct bytes text)
{
	text = bytes_trim(text, WHITE_SPACE);
	return text.len > 0 && memchr(text.data, '\n', text.len) != NULL;
}

static void check_validation(struct field_errors *e, const struct field_path *p,
			     const struct value *v, struct field_errors *compiled)
{
	static const char *const reasons[] = { "Forbidden", "Invalid", "RequestEntityTooLarge",
					       NULL };
	const struct value *message = value_get(v, "message"), *reason = value_get(v, "reason"),
			   *expression = value_get(v, "messageExpression");

	if (expression_is_blank(value_get(v, "expression")))
		bad_required(e, IN(p, "expression"), "expression is not specified");
	else
		check_compiled(e, IN(p, "expression"), compiled);
	if (!value_empty(expression) && expression_is_blank(expression))
		bad_value(e, IN(p, "messageExpression"), expression,
			  "must be non-empty if specified");
	else if (!value_empty(expression))
		check_compiled(e, IN(p, "messageExpression"), compiled);
	if (!value_empty(message) && expression_is_blank(message))
		bad_value(e, IN(p, "message"), message, "must be non-empty if specified");
	else if (has_inner_newline(value_bytes(message)))
		bad_value(e, IN(p, "message"), message, "must not contain line breaks");
	if (reason != NULL && !text_in(value_bytes(reason), reasons))
		bad_unsupported(e, IN(p, "reason"), reason, reasons);
}

/* The key in the audit log is <policy name>/<key>. */
static void check_key(struct field_errors *e, const struct field_path *p, const char *policy,
		      struct bytes key)
{
	if (policy[0] == '\0')
		bad_text(e, p, key, "requires metadata.name be non-empty");
	else
		check_text(e, p,
			   BYTES_STR(arena_printf(e->arena, "%s/%.*s", policy, BYTES_ARGS(key))),
			   FORMAT_LABEL_KEY);
}

static void check_audit(struct field_errors *e, const struct field_path *p,
			const struct value *list, const char *policy, struct field_errors *compiled)
{
	struct value keys = value_object();

	if (value_count(list) > ANNOTATIONS_MAX)
		bad_object(e, p, K8S_ADMISSIONREGISTRATION_V1_AUDIT_ANNOTATION, true, list,
			   "must not have more than 20 auditAnnotations");
	/* Stops at the error limit: each key is checked together with the policy name, which has no
	 * limited length yet. */
	for (size_t i = 0; i < value_count(list) && !field_errors_full(e); i++) {
		const struct value *v = value_at(list, i), *key = value_get(v, "key");

		check_key(e, IN(AT(p, i), "key"), policy, value_bytes(key));
		if (expression_is_blank(value_get(v, "valueExpression")))
			bad_required(e, IN(AT(p, i), "valueExpression"),
				     "valueExpression is not specified");
		else
			check_compiled(e, IN(AT(p, i), "valueExpression"), compiled);
		if (!text_once(e->arena, &keys, value_bytes(key)))
			bad_duplicate(e, IN(AT(p, i), "key"), key);
	}
}

static void check_spec(struct field_errors *e, const struct value *object)
{
	static const char nothing[] =
		"validations or auditAnnotations must contain at least one item";
	const struct value *spec = value_get(object, "spec"),
			   *failure = value_get(spec, "failurePolicy"),
			   *constraints = value_get(spec, "matchConstraints"),
			   *validations = value_get(spec, "validations"),
			   *annotations = value_get(spec, "auditAnnotations");
	const struct field_path *p = ROOT("spec");
	struct field_errors compiled = { .arena = e->arena };
	struct policy policy;

	policy_compile(e->arena, object, NULL, &compiled, &policy);
	if (failure != NULL && !text_in(value_bytes(failure), failure_policies))
		bad_unsupported(e, IN(p, "failurePolicy"), failure, failure_policies);
	if (value_get(spec, "paramKind") != NULL)
		check_param_kind(e, IN(p, "paramKind"), value_get(spec, "paramKind"));
	if (constraints == NULL) {
		bad_required(e, IN(p, "matchConstraints"), "");
	} else {
		check_match_resources(e, IN(p, "matchConstraints"), constraints);
		if (value_count(value_get(constraints, "resourceRules")) == 0)
			bad_required(e, IN(IN(p, "matchConstraints"), "resourceRules"), "");
	}
	check_match_conditions(e, IN(p, "matchConditions"), value_get(spec, "matchConditions"),
			       &compiled);
	check_compiled(e, IN(p, "variables"), &compiled);
	if (value_count(validations) == 0 && value_count(annotations) == 0) {
		bad_required(e, IN(p, "validations"), nothing);
		bad_required(e, IN(p, "auditAnnotations"), nothing);
	}
	for (EACH(i, validations))
		check_validation(e, AT(IN(p, "validations"), i), value_at(validations, i),
				 &compiled);
	check_audit(e, IN(p, "auditAnnotations"), annotations, policy.name, &compiled);
	policy_deinit(&policy);
}

static void validate_policy(const struct value *object, struct field_errors *e)
{
	validate_generic_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			      e);
	check_spec(e, object);
}

static void validate_policy_update(const struct value *object, const struct value *old,
				   struct field_errors *e)
{
	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	check_spec(e, object);
}

/* In Kubernetes a controller sets this status, with its own entry in managedFields. Here it is set
 * together with the spec. */
static void set_type_checking_status(struct api_request *r, int64_t generation)
{
	const struct managed_update update = { .manager = "validatingadmissionpolicy-status",
					       .operation = "Apply",
					       .subresource = "status",
					       .time = api_now_text(r) };
	const struct value before = value_copy(r->a, &r->object);
	struct value *status = value_need_object(r->a, &r->object, "status"),
		     checked = value_object();
	struct value warnings = policy_type_check(r, &r->object);

	if (value_count(&warnings) > 0)
		value_set(r->a, &checked, "expressionWarnings", warnings);
	value_set(r->a, status, "observedGeneration", value_int(generation));
	value_set(r->a, status, "typeChecking", checked);
	managed_fields_track(r->a, r->resource_type, &before, &r->object, &update);
}

static void prepare_policy(struct api_request *r)
{
	set_type_checking_status(r, 1);
}

static void prepare_policy_update(struct api_request *r)
{
	int64_t generation = metadata_generation(&r->old);
	const struct value *old = value_get(&r->old, "spec"), *spec = value_get(&r->object, "spec");

	if (old != NULL && spec != NULL && !value_equal(r->a, old, spec))
		set_type_checking_status(r, generation + 1);
}

const struct strategy validating_admission_policy_strategy = {
	.group = "admissionregistration.k8s.io",
	.kind = "ValidatingAdmissionPolicy",
	.prepare_create = prepare_policy,
	.prepare_update = prepare_policy_update,
	.validate = validate_policy,
	.validate_update = validate_policy_update,
};

/* ---- binding ---- */

static void check_actions(struct field_errors *e, const struct field_path *p,
			  const struct value *list)
{
	static const char *const actions[] = { "Audit", "Deny", "Warn", NULL };
	struct value seen = value_object();

	for (EACH(i, list)) {
		if (!text_in(value_bytes(value_at(list, i)), actions))
			bad_unsupported(e, AT(p, i), value_at(list, i), actions);
		if (!text_once(e->arena, &seen, value_bytes(value_at(list, i))))
			bad_duplicate(e, AT(p, i), value_at(list, i));
	}
	if (value_list_has(list, BYTES_STR("Deny")) && value_list_has(list, BYTES_STR("Warn")))
		bad_value(e, p, list,
			  "must not contain both Deny and Warn (repeating the same validation "
			  "failure "
			  "information in the API response and headers serves no purpose)");
	if (value_count(list) == 0)
		bad_required(e, p, "at least one validation action is required");
}

static void check_binding(struct field_errors *e, const struct value *spec)
{
	const struct field_path *p = ROOT("spec");
	const struct value *policy = value_get(spec, "policyName"),
			   *matching = value_get(spec, "matchResources");

	if (value_empty(policy))
		bad_required(e, IN(p, "policyName"), "");
	else
		name_dns_subdomain(e, "spec.policyName", value_bytes(policy), false);
	check_param_ref(e, IN(p, "paramRef"), value_get(spec, "paramRef"));
	if (matching != NULL)
		check_match_resources(e, IN(p, "matchResources"), matching);
	check_actions(e, IN(p, "validationActions"), value_get(spec, "validationActions"));
}

static void validate_binding(const struct value *object, struct field_errors *e)
{
	validate_generic_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			      e);
	check_binding(e, value_get(object, "spec"));
}

static void validate_binding_update(const struct value *object, const struct value *old,
				    struct field_errors *e)
{
	validate_generic_meta_update(value_get(object, "metadata"), value_get(old, "metadata"),
				     "metadata", e);
	check_binding(e, value_get(object, "spec"));
}

const struct strategy validating_admission_policy_binding_strategy = {
	.group = "admissionregistration.k8s.io",
	.kind = "ValidatingAdmissionPolicyBinding",
	.validate = validate_binding,
	.validate_update = validate_binding_update,
};
