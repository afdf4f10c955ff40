/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: MutatingAdmissionPolicy and its binding (pkg/apis/admissionregistration/validation). The
 * policy compiler reports errors in expressions.
 */
#include "api/server/policy/policy.h"
#include "api/server/strategy/admissionregistration/admission_rules.h"
#include "api/server/strategy/object_meta.h"

#define GROUP "admissionregistration.k8s.io"

/* A DELETE request has no object to mutate. */
static void check_operations(struct field_errors *e, const struct field_path *p,
			     const struct value *matching)
{
	static const char *const known[] = { "*", "CONNECT", "CREATE", "UPDATE", NULL };
	const struct value *rules = value_get(matching, "resourceRules");

	for (EACH(i, rules)) {
		const struct value *operations = value_get(value_at(rules, i), "operations");

		for (EACH(j, operations)) {
			if (!text_in(value_bytes(value_at(operations, j)), known))
				bad_unsupported(e, IN(IN(p, "resourceRules"), "operations"),
						value_at(operations, j), known);
		}
	}
}

/* ---- policy ---- */

static void check_mutation(struct field_errors *e, const struct field_path *p,
			   const struct value *v)
{
	static const char *const types[] = { "ApplyConfiguration", "JSONPatch", NULL };
	static const char *const members[] = { "applyConfiguration", "jsonPatch" };
	const struct value *type = value_get(v, "patchType"), *mine;
	const char *own, *other;
	bool json = value_is(type, "JSONPatch");

	if (value_empty(type)) {
		bad_required(e, IN(p, "patchType"), "");
		return;
	}
	if (!text_in(value_bytes(type), types)) {
		bad_unsupported(e, IN(p, "patchType"), type, types);
		return;
	}
	own = members[json];
	other = members[!json];
	mine = value_get(v, own);
	if (mine == NULL)
		bad_required(e, IN(p, own),
			     arena_printf(e->arena, "must be specified when patchType is %s",
					  types[json]));
	else if (expression_is_blank(value_get(mine, "expression")))
		bad_required(e, IN(IN(p, own), "expression"), "");
	if (value_get(v, other) != NULL)
		bad_text(e, IN(p, other), BYTES_STR(arena_printf(e->arena, "{%s}", other)),
			 "must not be specified when patchType is %s", types[json]);
}

static void check_spec(struct field_errors *e, const struct value *object)
{
	static const char *const again[] = { "IfNeeded", "Never", NULL };
	const struct value *spec = value_get(object, "spec"),
			   *failure = value_get(spec, "failurePolicy"),
			   *constraints = value_get(spec, "matchConstraints"),
			   *mutations = value_get(spec, "mutations");
	const struct field_path *p = ROOT("spec");
	struct field_errors compiled = { .arena = e->arena };
	struct policy policy;

	policy_compile(e->arena, object, NULL, &compiled, &policy);
	if (failure == NULL)
		bad_required(e, IN(p, "failurePolicy"), "");
	else if (!text_in(value_bytes(failure), failure_policies))
		bad_unsupported(e, IN(p, "failurePolicy"), failure, failure_policies);
	if (value_get(spec, "paramKind") != NULL)
		check_param_kind(e, IN(p, "paramKind"), value_get(spec, "paramKind"));
	if (constraints == NULL) {
		bad_required(e, IN(p, "matchConstraints"), "");
	} else {
		check_match_resources(e, IN(p, "matchConstraints"), constraints);
		if (value_count(value_get(constraints, "resourceRules")) == 0)
			bad_required(e, IN(IN(p, "matchConstraints"), "resourceRules"), "");
		check_operations(e, IN(p, "matchConstraints"), constraints);
	}
	check_match_conditions(e, IN(p, "matchConditions"), value_get(spec, "matchConditions"),
			       &compiled);
	check_compiled(e, IN(p, "variables"), &compiled);
	if (value_count(mutations) == 0)
		bad_required(e, IN(p, "mutations"), "mutations must contain at least one item");
	for (EACH(i, mutations)) {
		check_mutation(e, AT(IN(p, "mutations"), i), value_at(mutations, i));
		check_compiled(e, AT(IN(p, "mutations"), i), &compiled);
	}
	policy_deinit(&policy);
	check_required_enum(e, p, spec, "reinvocationPolicy", again);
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
	(void)old;
	validate_policy(object, e);
}

const struct strategy mutating_admission_policy_strategy = {
	.group = GROUP,
	.kind = "MutatingAdmissionPolicy",
	.validate = validate_policy,
	.validate_update = validate_policy_update,
};

/* ---- binding ---- */

static void validate_binding(const struct value *object, struct field_errors *e)
{
	const struct value *spec = value_get(object, "spec"),
			   *matching = value_get(spec, "matchResources");
	const struct field_path *p = ROOT("spec");

	validate_generic_meta(value_get(object, "metadata"), false, name_dns_subdomain, "metadata",
			      e);
	check_required_format(e, p, spec, "policyName", FORMAT_DNS1123_SUBDOMAIN);
	check_param_ref(e, IN(p, "paramRef"), value_get(spec, "paramRef"));
	if (matching == NULL)
		return;
	check_match_resources(e, IN(p, "matchResources"), matching);
	check_operations(e, IN(p, "matchResources"), matching);
}

static void validate_binding_update(const struct value *object, const struct value *old,
				    struct field_errors *e)
{
	(void)old;
	validate_binding(object, e);
}

const struct strategy mutating_admission_policy_binding_strategy = {
	.group = GROUP,
	.kind = "MutatingAdmissionPolicyBinding",
	.validate = validate_binding,
	.validate_update = validate_binding_update,
};
