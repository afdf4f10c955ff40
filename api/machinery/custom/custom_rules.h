/* SPDX-License-Identifier: Apache-2.0 */
/* x-kubernetes-validations: validation rules of a schema, evaluated after all other checks
 * succeeded. */
#ifndef API_MACHINERY_CUSTOM_CUSTOM_RULES_H
#define API_MACHINERY_CUSTOM_CUSTOM_RULES_H

#include "api/machinery/cel/cel.h"
#include "api/machinery/custom/structural.h"
#include "api/machinery/status.h"

/* The CEL type of a value with this schema. resource: it has kind, apiVersion and metadata. Returns
 * NULL if the type is unknown. */
const struct cel_type *custom_type(struct arena *a, const struct structural *s, bool resource,
				   const char *name);
/* Computes s->min_size from that of the schemas directly below, so each is visited once. */
uint64_t custom_min_size(const struct structural *s);

/* Converts ".spec['a b']", relative to the schema, to the form of error messages: "spec.a b".
 * Returns NULL if there is no such field, with the reason in *ret_why. */
const char *custom_field_path(struct arena *a, const struct structural *s, const char *path,
			      const char **ret_why);

/* An error in a rule. */
struct rule_finding {
	const char *path; /* Path of the schema that contains the rule. */
	size_t index;
	const struct structural_rule *rule; /* NULL: applies to all rules of the schema. */
	/* The invalid member: "rule", "messageExpression", "fieldPath", "optionalOldSelf";
	 * "oldSelf": the rule refers to it where it must not. */
	const char *member;
	const char *text;
};
/*
 * Compiles all rules of the tree; the set owns the programs. Reports each invalid rule to
 * found(data, ...). found NULL: ignores them, because the definition was validated when it was
 * stored.
 */
void custom_rules_compile(struct structural_set *set, const struct structural *root,
			  const char *path, void (*found)(void *data, const struct rule_finding *f),
			  void *data);

/* Evaluates all rules for an object. old: the previous object, or NULL. Errors in unchanged parts
 * go to `warnings`. */
void custom_rules_check(const struct structural *root, const struct value *object,
			const struct value *old, struct field_errors *errors,
			struct field_errors *warnings);

#endif
