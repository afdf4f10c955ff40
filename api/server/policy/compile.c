/* SPDX-License-Identifier: Apache-2.0 */
/* step: compiles the expressions of a policy. Each variable can use those defined before it. */
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/server/policy/policy.h"
#include "api/server/strategy/rules.h"
#include "base/array.h"

/* The variables defined so far, sorted by name. */
#define VARIABLES_MAX 1000

struct compiler {
	struct policy *policy;
	struct field_errors *errors;
	const struct policy_types *types; /* NULL = any. */
	bool has_params;
	struct cel_type *variables; /* The variables defined so far, as fields; NULL: none. */
	struct cel_field *fields;
};

/* Inputs that are not available get the name "", which no expression can refer to. */
static const struct cel_variable *select_inputs(const struct compiler *c, bool authorizer)
{
	const struct cel_type *object = c->types == NULL ? &cel_dyn : c->types->object,
			      *params = c->types == NULL ? &cel_dyn : c->types->params;
	const struct cel_variable all[POLICY_INPUTS] = {
		[POLICY_OBJECT] = { "object", object },
		[POLICY_OLD_OBJECT] = { "oldObject", object },
		[POLICY_REQUEST] = { "request", &policy_request_type },
		[POLICY_NAMESPACE] = { "namespaceObject", &policy_namespace_type },
		[POLICY_VARIABLES] = { c->variables == NULL ? "" : "variables",
				       c->variables == NULL ? &cel_dyn : c->variables },
		[POLICY_PARAMS] = { c->has_params ? "params" : "", params },
		[POLICY_AUTHORIZER] = { authorizer ? "authorizer" : "", cel_authorizer() },
		[POLICY_AUTHORIZER_RESOURCE] = { authorizer ? "authorizer.requestResource" : "",
						 cel_resource_check() },
	};

	return arena_dup(c->policy->arena, all, sizeof(all));
}

static void report_error(struct compiler *c, const char *path, const char *text, const char *what)
{
	if (c->policy->error == NULL)
		c->policy->error = arena_strdup(c->policy->arena, what);
	if (c->errors != NULL)
		field_invalid_text(c->errors, path, BYTES_STR(text), "%s", what);
}

static void keep_program(struct policy *policy, struct cel_program *p)
{
	ARRAY_RESIZE(policy->programs, policy->program_count + 1);
	policy->programs[policy->program_count++] = p;
}

/* wanted: type of the result; CEL_DYN: any. */
static struct cel_program *compile_text(struct compiler *c, const char *path, const char *text,
					enum cel_kind wanted, bool authorizer)
{
	struct policy *policy = c->policy;
	struct arena *a = policy->arena;
	struct cel_program *p;
	struct err *e =
		cel_compile(a, BYTES_STR(text), select_inputs(c, authorizer), POLICY_INPUTS, &p);
	const struct cel_type *type;

	if (e != NULL) {
		report_error(c, path, text, arena_printf(a, "compilation failed: %s", e->message));
		err_free(e);
		return NULL;
	}
	keep_program(policy, p);
	type = cel_program_type(p);
	if (wanted == CEL_DYN || type->kind == wanted)
		return p;
	report_error(c, path, text,
		     arena_printf(a, "must evaluate to %s but got %s",
				  wanted == CEL_BOOL ? "bool" : "string", cel_type_text(a, type)));
	return NULL;
}

static struct policy_expression compile_expression(struct compiler *c, const char *path,
						   const struct value *v, enum cel_kind wanted,
						   bool authorizer)
{
	struct policy_expression e = { NULL, value_cstr(c->policy->arena, v) };

	if (!text_is_blank(value_bytes(v)))
		e.program = compile_text(c, path, e.text, wanted, authorizer);
	return e;
}

/* An expression of type string or null. */
static struct policy_expression compile_annotation(struct compiler *c, const char *path,
						   const struct value *v)
{
	struct policy_expression e = compile_expression(c, path, v, CEL_DYN, true);
	const struct cel_type *type = e.program == NULL ? &cel_string : cel_program_type(e.program);

	if (type->kind != CEL_STRING && type->kind != CEL_NULL && type->kind != CEL_DYN)
		report_error(c, path, e.text,
			     arena_printf(c->policy->arena,
					  "must evaluate to one of [string null_type] but got %s",
					  cel_type_text(c->policy->arena, type)));
	return e;
}

/* ---- mutations ---- */

static struct policy_mutation compile_mutation(struct compiler *c, const char *path,
					       const struct value *v)
{
	struct arena *a = c->policy->arena;
	bool json = value_is(value_get(v, "patchType"), "JSONPatch");
	const char *member = json ? "jsonPatch" : "applyConfiguration",
		   *wanted = json ? "list(JSONPatch)" : "Object", *got;
	struct bytes text =
		bytes_trim(value_get_bytes(value_get(v, member), "expression"), WHITE_SPACE);
	struct policy_mutation m = { { NULL, arena_text(a, text) }, json };
	struct cel_program *p;
	struct err *e;

	path = path_child(a, path_child(a, path, member), "expression");
	if (text.len == 0)
		return m;
	e = cel_compile_patch(a, text, select_inputs(c, true), POLICY_INPUTS, &p);
	if (e != NULL) {
		report_error(c, path, m.patch.text,
			     arena_printf(a, "compilation failed: %s", e->message));
		err_free(e);
		return m;
	}
	keep_program(c->policy, p);
	got = cel_type_text(a, cel_program_type(p));
	if (strcmp(got, wanted) == 0)
		m.patch.program = p;
	else
		report_error(c, path, m.patch.text,
			     arena_printf(a, "must evaluate to %s but got %s", wanted, got));
	return m;
}

static void add_mutations(struct compiler *c, const struct value *list)
{
	struct policy *p = c->policy;

	p->mutation_count = value_count(list);
	p->mutations = arena_zalloc(p->arena, (p->mutation_count + 1) * sizeof(*p->mutations));
	for (size_t i = 0; i < p->mutation_count; i++)
		p->mutations[i] = compile_mutation(c, path_index(p->arena, "spec.mutations", i),
						   value_at(list, i));
}

/* ---- variables ---- */

/* Kubernetes also refuses reserved words such as "namespace", with which policies work here. */
static bool is_variable_name(const char *name)
{
	static const char *const keywords[] = { "true", "false", "null", "in", NULL };

	return format_ok(FORMAT_C_IDENTIFIER, BYTES_STR(name)) &&
	       !text_in(BYTES_STR(name), keywords);
}

/* The place of a name among the sorted variables. As in Kubernetes, the last of one name counts. */
static size_t place_variable(struct compiler *c, const char *name)
{
	struct policy *p = c->policy;
	size_t at = 0;

	while (at < p->variable_count && strcmp(c->fields[at].name, name) < 0)
		at++;
	if (at < p->variable_count && strcmp(c->fields[at].name, name) == 0)
		return at;
	for (size_t i = p->variable_count; i > at; i--) {
		c->fields[i] = c->fields[i - 1];
		p->variable_programs[i] = p->variable_programs[i - 1];
	}
	c->variables->field_count = ++p->variable_count;
	return at;
}

static void add_variable(struct compiler *c, const struct value *v, const char *path)
{
	struct policy *p = c->policy;
	const char *name = value_get_cstr(p->arena, v, "name"),
		   *text = value_get_cstr(p->arena, v, "expression");
	struct cel_program *program;
	size_t at;

	if (c->errors != NULL && name[0] == '\0')
		field_required(c->errors, path_child(c->errors->arena, path, "name"),
			       "name is not specified");
	else if (c->errors != NULL && !is_variable_name(name))
		field_invalid(c->errors, path_child(c->errors->arena, path, "name"),
			      value_get(v, "name"), "must be a valid CEL identifier");
	if (text_is_blank(BYTES_STR(text))) {
		if (c->errors != NULL)
			field_required(c->errors, path_child(c->errors->arena, path, "expression"),
				       "expression is not specified");
		return;
	}
	program = compile_text(c, path_child(p->arena, path, "expression"), text, CEL_DYN, true);
	/* During validation, a variable that does not compile remains defined, so that its uses are
	 * not reported as errors. */
	if (program == NULL && c->types == NULL && c->errors == NULL)
		return;
	at = place_variable(c, name);
	c->fields[at] =
		(struct cel_field){ name, name,
				    program == NULL ? &cel_dyn : cel_program_type(program) };
	p->variable_programs[at] = program;
}

static void add_variables(struct compiler *c, const struct value *list)
{
	struct policy *p = c->policy;
	size_t count = value_count(list);

	if (count == 0)
		return;
	if (count > VARIABLES_MAX) {
		p->error = "there are too many variables";
		if (c->errors != NULL)
			field_too_many(c->errors, "spec.variables", count, VARIABLES_MAX);
		return;
	}
	c->variables = ARENA_NEW(p->arena, struct cel_type);
	c->variables->kind = CEL_OBJECT;
	c->variables->name = "kubernetes.variables";
	c->variables->fields = c->fields = arena_alloc(p->arena, (count + 1) * sizeof(*c->fields));
	p->variables = c->fields;
	p->variables_type = c->variables;
	p->variable_programs = arena_alloc(p->arena, (count + 1) * sizeof(struct cel_program *));
	for (size_t i = 0; i < count; i++)
		add_variable(c, value_at(list, i), path_index(p->arena, "spec.variables", i));
}

/* ---- compilation of a policy ---- */

static void add_conditions(struct compiler *c, const struct value *list, const char *path)
{
	struct policy *p = c->policy;

	p->condition_count = value_count(list);
	p->conditions = arena_zalloc(p->arena, (p->condition_count + 1) * sizeof(*p->conditions));
	for (size_t i = 0; i < p->condition_count; i++)
		p->conditions[i] = compile_expression(
			c, path_child(p->arena, path_index(p->arena, path, i), "expression"),
			value_get(value_at(list, i), "expression"), CEL_BOOL, true);
}

void policy_compile_conditions(struct arena *a, const struct value *conditions, const char *path,
			       struct field_errors *errors, struct policy *ret)
{
	struct compiler c = { .policy = ret, .errors = errors };

	*ret = (struct policy){ .arena = a, .name = "" };
	add_conditions(&c, conditions, path);
}

void policy_compile(struct arena *a, const struct value *definition,
		    const struct policy_types *types, struct field_errors *errors,
		    struct policy *ret)
{
	const struct value *spec = value_get(definition, "spec"),
			   *annotations = value_get(spec, "auditAnnotations"),
			   *validations = value_get(spec, "validations");
	struct compiler c = { .policy = ret,
			      .errors = errors,
			      .types = types,
			      .has_params = value_get(spec, "paramKind") != NULL };

	*ret = (struct policy){ .arena = a,
				.name = metadata_name(a, definition),
				.spec = spec,
				.ignores_failures =
					value_is(value_get(spec, "failurePolicy"), "Ignore"),
				.annotation_count = value_count(annotations),
				.validation_count = value_count(validations) };
	/* Match conditions are evaluated first and cannot use variables. */
	add_conditions(&c, value_get(spec, "matchConditions"), "spec.matchConditions");
	add_variables(&c, value_get(spec, "variables"));
	ret->annotations = arena_zalloc(a, (ret->annotation_count + 1) * sizeof(*ret->annotations));
	ret->validations = arena_zalloc(a, (ret->validation_count + 1) * sizeof(*ret->validations));
	add_mutations(&c, value_get(spec, "mutations"));
	for (size_t i = 0; i < ret->validation_count; i++) {
		const struct value *v = value_at(validations, i);
		const char *path = path_index(a, "spec.validations", i);
		struct policy_validation *made = &ret->validations[i];

		made->rule = compile_expression(&c, path_child(a, path, "expression"),
						value_get(v, "expression"), CEL_BOOL, true);
		made->message_expression =
			compile_expression(&c, path_child(a, path, "messageExpression"),
					   value_get(v, "messageExpression"), CEL_STRING, false);
		made->message = value_get_cstr(a, v, "message");
		made->reason = value_get_cstr(a, v, "reason");
	}
	for (size_t i = 0; i < ret->annotation_count; i++)
		ret->annotations[i] = compile_annotation(
			&c,
			path_child(a, path_index(a, "spec.auditAnnotations", i), "valueExpression"),
			value_get(value_at(annotations, i), "valueExpression"));
}

void policy_deinit(struct policy *p)
{
	for (size_t i = 0; i < p->program_count; i++)
		cel_program_free(p->programs[i]);
	free(p->programs);
	p->programs = NULL;
	p->program_count = 0;
}
