/* SPDX-License-Identifier: Apache-2.0 */
/* Admission policies and their bindings: errors, in the order of the fields. */
#include "tests/lib/test.h"
#include "tests/unit/api_server/strategy/strategy_case.h"

#define POLICY  "admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy"
#define BINDING "admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding"
#define MATCH                                                                                      \
	"matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: "   \
	"[CREATE], resources: [deployments]}]}"
#define OF(text) "{metadata: {name: p}, spec: {" MATCH ", " text "}}"
#define YES      "validations: [{expression: 'true'}]"
#define NAME_PART                                                                                  \
	"name part must consist of alphanumeric characters, '-', '_' or '.', and must start and "  \
	"end with an alphanumeric character (e.g. 'MyName',  or 'my.name',  or '123-abc', regex "  \
	"used for validation is '([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]')"

static const struct strategy_case policies[] = {
	{ POLICY, NULL, OF(YES), "", NULL },
	{ POLICY, NULL,
	  "{metadata: {name: p}, spec: {matchConstraints: {objectSelector: {matchExpressions: "
	  "[{key: a, operator: Odd}]}, resourceRules: [{apiGroups: [a], apiVersions: [v1], "
	  "operations: [CREATE], resources: [b]}]}, " YES "}}",
	  "spec.matchConstraints.objectSelector.matchExpressions[0].operator: Invalid value: "
	  "\"Odd\": not a valid selector operator",
	  NULL },
	{ POLICY, NULL, OF(YES ", paramKind: {apiVersion: a/b/c, kind: X_}"),
	  "[spec.paramKind.apiVersion: Invalid value: \"a/b/c\": unexpected GroupVersion string: "
	  "a/b/c, spec.paramKind.kind: Invalid value: \"X_\": may have mixed case, but should "
	  "otherwise match: a DNS-1035 label must consist of lower case alphanumeric characters "
	  "or '-', start with an alphabetic character, and end with an alphanumeric character "
	  "(e.g. 'my-name',  or 'abc-123', regex used for validation is "
	  "'[a-z]([-a-z0-9]*[a-z0-9])?')]",
	  NULL },
	{ POLICY, NULL,
	  OF("matchConditions: [{name: a b, expression: '1'}, {name: c, expression: variables.x}], "
	     "variables: [{name: x-y, expression: '1'}], validations: [{expression: 'true', "
	     "messageExpression: '1', message: ' ', reason: Odd}, {expression: '2', message: "
	     "\"a\\nb\"}]"),
	  "[spec.matchConditions[0].expression: Invalid value: \"1\": must evaluate to bool but "
	  "got int, spec.matchConditions[0].name: Invalid value: \"a b\": " NAME_PART
	  ", spec.matchConditions[1].expression: Invalid value: \"variables.x\": compilation "
	  "failed: ERROR: <input>:1:1: undeclared reference to 'variables' (in container '')\n"
	  " | variables.x\n | ^, spec.variables[0].name: Invalid value: \"x-y\": must be a valid "
	  "CEL identifier, spec.validations[0].messageExpression: Invalid value: \"1\": must "
	  "evaluate to string but got int, spec.validations[0].message: Invalid value: \" \": must "
	  "be non-empty if specified, spec.validations[0].reason: Unsupported value: \"Odd\": "
	  "supported values: \"Forbidden\", \"Invalid\", \"RequestEntityTooLarge\", "
	  "spec.validations[1].expression: Invalid value: \"2\": must evaluate to bool but got "
	  "int, spec.validations[1].message: Invalid value: \"a\\nb\": must not contain line "
	  "breaks]",
	  NULL },
	{ POLICY, NULL,
	  OF("auditAnnotations: [{key: k, valueExpression: '1'}, {key: k, valueExpression: "
	     "'null'}, "
	     "{key: a b, valueExpression: 'null'}]"),
	  "[spec.auditAnnotations[0].valueExpression: Invalid value: \"1\": must evaluate to one "
	  "of "
	  "[string null_type] but got int, spec.auditAnnotations[1].key: Duplicate value: \"k\", "
	  "spec.auditAnnotations[2].key: Invalid value: \"p/a b\": " NAME_PART "]",
	  NULL },
};

TEST(strategy_policy, errors_of_policies_are_in_field_order)
{
	STRATEGY_CHECK_ALL(policies);
}

#define BOUND(text) "{spec: {policyName: p, validationActions: [Deny], " text "}}"

static const struct strategy_case bindings[] = {
	{ BINDING, NULL, BOUND("paramRef: {name: a, parameterNotFoundAction: Allow}"), "", NULL },
	{ BINDING, NULL, BOUND("paramRef: {name: a, selector: {}, parameterNotFoundAction: Odd}"),
	  "[spec.paramRef.name: Forbidden: name and selector are mutually exclusive, "
	  "spec.paramRef.selector: Forbidden: name and selector are mutually exclusive, "
	  "spec.paramRef.parameterNotFoundAction: Unsupported value: \"Odd\": supported values: "
	  "\"Deny\", \"Allow\"]",
	  NULL },
	{ BINDING, NULL,
	  BOUND("matchResources: {resourceRules: [{apiGroups: [a], apiVersions: "
		"[v1], operations: [CREATE]}]}"),
	  "spec.matchResources.resourceRules[0].resources: Required value", NULL },
};

TEST(strategy_policy, bindings_select_parameters_by_name_or_selector)
{
	STRATEGY_CHECK_ALL(bindings);
}
