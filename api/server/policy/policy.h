/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ValidatingAdmissionPolicy and MutatingAdmissionPolicy: validation and mutation of requests with
 * CEL expressions (k8s.io/apiserver, pkg/admission/plugin/policy).
 *
 *   policy (a tree) --policy_compile--> struct policy --policy_evaluate (a request)--> decisions
 *                                                     --policy_make_patch---------> a patch
 *
 * The plugins (validating.c, mutating.c) find the policies and bindings that match a request, and
 * apply the results.
 */
#ifndef API_SERVER_POLICY_POLICY_H
#define API_SERVER_POLICY_POLICY_H

#include "api/machinery/cel/cel.h"
#include "api/server/request.h"

/* Inputs of expressions. */
enum {
	POLICY_OBJECT,
	POLICY_OLD_OBJECT,
	POLICY_REQUEST,
	POLICY_NAMESPACE,
	POLICY_VARIABLES,
	POLICY_PARAMS,
	POLICY_AUTHORIZER,
	POLICY_AUTHORIZER_RESOURCE,
	POLICY_INPUTS,
};

struct policy_expression {
	struct cel_program *program; /* NULL: there is no expression, or it does not compile. */
	const char *text;
};

struct policy_validation {
	struct policy_expression rule, message_expression;
	const char *message, *reason; /* "" = none. */
};

struct policy_mutation {
	struct policy_expression patch;
	bool json_patch; /* false: an apply configuration. */
};

struct policy {
	struct arena *arena;
	const char *name;
	const struct value *spec;
	bool ignores_failures; /* failurePolicy: Ignore */
	const char *error;     /* Compile error; NULL: none. */
	struct policy_expression *conditions, *annotations;
	struct policy_validation *validations;
	struct policy_mutation *mutations;
	const struct cel_type *variables_type;
	const struct cel_field *variables; /* Types of the variables, by name. */
	struct cel_program **variable_programs;
	size_t condition_count, annotation_count, validation_count, mutation_count, variable_count;
	/* All programs, for policy_deinit. */
	struct cel_program **programs;
	size_t program_count;
};

/* Types of the objects, as far as known. */
struct policy_types {
	const struct cel_type *object, *params;
};
/*
 * definition: canonical tree of the policy, which must outlive the arena. types: of the matched
 * objects; NULL: any. errors: receives compile errors by field; NULL: only the first one is
 * returned, in ret->error.
 */
void policy_compile(struct arena *a, const struct value *definition,
		    const struct policy_types *types, struct field_errors *errors,
		    struct policy *ret);
/* Compiles the matchConditions of a webhook at `path`. */
void policy_compile_conditions(struct arena *a, const struct value *conditions, const char *path,
			       struct field_errors *errors, struct policy *ret);
void policy_deinit(struct policy *p);

/* Returns status.typeChecking.expressionWarnings: errors of expressions that do not match the types
 * of the policy's kinds. (type_check.c) */
struct value policy_type_check(struct api_request *r, const struct value *definition);

/* A validation that failed. */
struct policy_decision {
	const char *message, *reason; /* reason "": Invalid. */
	size_t index;                 /* Of the expression. */
};
struct policy_decisions {
	struct policy_decision *items;
	size_t count;
	const char *
		*annotations; /* The value of each of the policy's auditAnnotations; NULL: none. */
	const char
		*annotation_error; /* Rejects the request whatever the actions are; NULL: none. */
};
/* inputs: POLICY_INPUTS values; the one for variables is set here. Results are in the arena of
 * r. */
void policy_evaluate(const struct policy *p, struct api_request *r, struct cel_value *inputs,
		     uint64_t *cost, struct policy_decisions *ret);
/* Returns NULL and in *ret the JSON of the mutated object, in the arena of r, or the error. */
const char *policy_make_patch(const struct policy *p, const struct policy_mutation *m,
			      struct api_request *r, struct cel_value *inputs, uint64_t *cost,
			      struct value *ret);
/* Evaluates the match conditions. *ret_wrong: an evaluation failed, and no condition is false. */
bool policy_conditions_hold(const struct policy *p, struct api_request *r, struct cel_value *inputs,
			    uint64_t *cost, const char **ret_wrong);
/* These three add to *cost, the sum of one admission plugin for a request. Check it before each of
 * them: the error rejects the request whatever the failurePolicy is. */
struct err *policy_check_cost(const struct api_request *r, uint64_t cost) MUST_CHECK;

/* Implements `authorizer`. data: the request. (inputs.c) */
bool policy_authorize(void *data, const struct value *check, const char **ret_reason);
/* Returns the operation that policies and webhooks see: an Eviction is a CREATE. (inputs.c) */
enum operation policy_seen_operation(const struct admission *ad);

/* The version in which a policy or webhook sees a request: with matchPolicy Equivalent, that of its rule. */
struct policy_view {
	struct type type;            /* Of the objects. */
	const char *group, *version; /* Of the resource. */
};
/*
 * Converts r->object or r->old, with its revision unless that is 0; a Scale is derived from it. Here and
 * below, the error may be one that conversion_is_first() recognizes. (view.c)
 */
struct err *policy_view_read(const struct admission *ad, const struct policy_view *view,
			     const struct value *object, int64_t revision,
			     struct value *ret) MUST_CHECK;
/* Replaces r->object by a mutation of its view, which gets its defaults first. (view.c) */
struct err *policy_view_write(const struct admission *ad, const struct policy_view *view,
			      struct value *mutated) MUST_CHECK;

/* Returns the AdmissionRequest without the objects. (inputs.c) */
struct value *policy_describe(const struct admission *ad, const struct policy_view *view);
/* Before a further copy of the object. The error rejects the request, or a large object could skip a
 * webhook whose failures are ignored. (inputs.c) */
struct err *policy_check_memory(const struct api_request *r) MUST_CHECK;
/* Sets the inputs for a request. ns: namespace of the request as an object; NULL: none.
 * (inputs.c) */
struct err *policy_inputs(struct admission *ad, const struct policy_view *view,
			  const struct value *ns,
			  struct cel_value inputs[POLICY_INPUTS]) MUST_CHECK;
extern const struct cel_type policy_request_type, policy_namespace_type;

const char *policy_operation(enum operation o); /* "CREATE" */
/* constraints: matchConstraints of a policy or matchResources of a binding; NULL: matches all
 * requests. (policy_match.c) */
bool policy_matches(struct admission *ad, const struct value *constraints, const struct value *ns,
		    struct policy_view *ret);
/* The parts of policy_matches: resource rules by a matchPolicy, and namespaceSelector with objectSelector. */
bool policy_rules_match(const struct admission *ad, const struct value *rules, bool equivalent,
			struct policy_view *ret);
bool policy_selectors_match(const struct admission *ad, const struct value *selectors,
			    const struct value *ns);

/* Parameters that a binding's paramRef selects, of the policy's paramKind. A policy without
 * paramKind gets a single null value. policy_params returns NULL or an error that names both.
 * (params.c) */
struct policy_params {
	struct cel_value *items;
	size_t count;
	bool unbound; /* The error concerns the policy, whichever binding is used. */
};
/* api_version: "apps/v1". Returns NULL if there is no such kind. */
const struct schema_kind *policy_builtin_kind(const char *api_version, const char *name);
const char *policy_params(struct admission *ad, const struct value *policy,
			  const struct value *binding, struct policy_params *ret);

/* ---- the set of policies ---- (policy_set.c) */

struct policy_binding {
	const char *name;
	const struct value *spec;
	struct policy *policy; /* NULL: the policy does not exist. */
	bool is_static;        /* Of the setting "admission". */
};
struct policies {
	struct arena arena;
	uint64_t state[2];   /* State of both key prefixes when the set was built. */
	uint64_t setup;      /* Likewise, admission_setup_generation(). */
	size_t static_count; /* The first items are static. */
	struct policy *items;
	size_t count, cap;
	struct policy_binding *bindings;
	size_t binding_count, binding_cap;
};
/* *ret is NULL if there are no bindings. The set is valid until the next call. (policy_set.c) */
struct err *policies_of(struct admission *ad, bool mutating, struct policies **ret) MUST_CHECK;
void policies_free(struct policies *p); /* Accepts NULL. */
/* Returns true if the binding's policy exists and both match the request. ns: namespace of the
 * request; null: none. */
bool policy_binding_matches(struct admission *ad, const struct policy_binding *b,
			    const struct value *ns, struct policy_view *ret);
/* Policies and webhooks are exempt from all but static ones, so that they can be repaired. So is the
 * deletion of a deleted definition's objects. (policy_match.c) */
bool policy_is_exempt(const struct admission *ad);

/* ---- admission plugins ---- (param_access.c, validating.c, mutating.c) */

struct err *policy_param_access_validate(struct admission *ad) MUST_CHECK;
struct err *validating_policies_validate(struct admission *ad) MUST_CHECK;
/* again: reinvocation after other plugins changed the object; runs only policies with
 * reinvocationPolicy IfNeeded. */
struct err *mutating_policies_mutate(struct admission *ad, bool again,
				     bool *ret_changed) MUST_CHECK;

#endif
