/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: evaluates a policy for a request. Match conditions decide whether it applies, a validation
 * that is false results in a decision, a mutation in a patch. All evaluations share one CEL cost
 * budget.
 */
#include "api/machinery/value_size.h"
#include "api/server/policy/policy.h"
#include "base/limits.h"

#define MESSAGE_MAX    5120
#define ANNOTATION_MAX ((size_t)10 * 1024)
/* Less than a second. Kubernetes bounds only each pair of binding and parameter. */
#define PLUGIN_COST_MAX ((uint64_t)5 * LIMIT_CEL_OBJECT_COST)

struct evaluation {
	const struct policy *policy;
	struct api_request *r;
	struct cel_value *inputs;
	struct cel_run run;
	uint64_t left; /* Remaining budget. */
	uint64_t spent;
	/* Holds values of expressions. Messages are in the arena of the request. */
	struct arena scratch;
	struct policy_decisions *decisions;
	size_t index; /* Of the current validation. */
	/* `variables`: evaluated on first use. */
	struct cel_record variables;
	struct cel_value *values;
	bool *known;
};

static struct cel_value evaluate_program(struct evaluation *j, const struct cel_program *p)
{
	return cel_eval(p, &j->run, j->inputs);
}

static struct cel_value read_variable(const struct cel_record *record, struct cel_run *run,
				      struct bytes name)
{
	struct evaluation *j =
		container_of((struct cel_record *)record, struct evaluation, variables);
	const struct cel_field *fields = j->policy->variables;
	size_t low = 0, high = j->policy->variable_count;

	while (low < high) {
		size_t at = (low + high) / 2;
		int order = bytes_cmp(name, BYTES_STR(fields[at].name));

		if (order != 0) {
			low = order > 0 ? at + 1 : low;
			high = order < 0 ? at : high;
			continue;
		}
		if (!j->known[at]) {
			j->values[at] = evaluate_program(j, j->policy->variable_programs[at]);
			j->known[at] = true;
		}
		if (j->values[at].kind != CEL_ERROR)
			return j->values[at];
		return cel_failure(run, "composited variable \"%s\" fails to evaluate: %s",
				   fields[at].name, j->values[at].text);
	}
	return cel_failure(run, "no such key: %.*s", BYTES_ARGS(name));
}

static void add_decision(struct evaluation *j, const char *message, const char *reason)
{
	struct policy_decisions *d = j->decisions;

	d->items[d->count++] = (struct policy_decision){ message, reason, j->index };
}

/* An evaluation failed, or the policy does not compile. */
static void add_failure(struct evaluation *j, const char *message)
{
	if (!j->policy->ignores_failures)
		add_decision(j, message, "");
}

/* Evaluates one expression with its own budget, which the remaining total budget limits. */
static struct cel_value run_program(struct evaluation *j, const struct cel_program *p)
{
	struct cel_value v;

	j->run.cost = 0;
	j->run.exhausted = false;
	j->run.limit = min((uint64_t)LIMIT_CEL_CALL_COST, j->left);
	v = evaluate_program(j, p);
	j->left -= min(j->run.cost, j->left);
	j->spent += 1 + min(j->run.cost, j->run.limit); /* Constants cost nothing in CEL. */
	return v;
}

static const char *failed_text(struct evaluation *j, const char *expression, const char *why)
{
	return arena_printf(j->r->a, "expression '%s' resulted in error: %s", expression, why);
}

static bool conditions_hold(struct evaluation *j, const char **ret_wrong)
{
	const char *wrong = NULL;

	*ret_wrong = NULL;
	for (size_t i = 0; i < j->policy->condition_count; i++) {
		const struct policy_expression *e = &j->policy->conditions[i];
		struct cel_value v;

		if (e->program == NULL)
			continue;
		v = run_program(j, e->program);
		if (v.kind == CEL_BOOL && !v.boolean)
			return false; /* Takes precedence over errors in other conditions. */
		if (v.kind != CEL_BOOL && wrong == NULL)
			wrong = failed_text(j, e->text, v.kind == CEL_ERROR ? v.text : "no bool");
	}
	*ret_wrong = wrong;
	return wrong == NULL;
}

static const char *trim_blanks(struct arena *a, const char *text)
{
	size_t n;

	text += strspn(text, " \t\r\n\f\v");
	n = strlen(text);
	while (n > 0 && strchr(" \t\r\n\f\v", text[n - 1]) != NULL)
		n--;
	return arena_strndup(a, text, n);
}

static const char *message_of(struct evaluation *j, const struct policy_validation *v)
{
	const char *text;

	if (v->message_expression.program != NULL) {
		struct cel_value made = run_program(j, v->message_expression.program);

		text = made.kind == CEL_STRING
			       ? trim_blanks(j->r->a, arena_strndup(j->r->a, made.text, made.len))
			       : "";
		if (text[0] != '\0' && strlen(text) <= MESSAGE_MAX && strchr(text, '\n') == NULL)
			return text;
	}
	text = trim_blanks(j->r->a, v->message);
	return text[0] != '\0' ? text
			       : arena_printf(j->r->a, "failed expression: %s",
					      trim_blanks(j->r->a, v->rule.text));
}

static void run_validation(struct evaluation *j, const struct policy_validation *validation)
{
	struct cel_value v;

	if (validation->rule.program == NULL)
		return;
	v = run_program(j, validation->rule.program);
	if (v.kind == CEL_ERROR)
		add_failure(j, failed_text(j, validation->rule.text, v.text));
	else if (v.kind != CEL_BOOL || !v.boolean)
		add_decision(j, message_of(j, validation),
			     validation->reason[0] == '\0' ? "Invalid" : validation->reason);
}

static const char *run_annotation(struct evaluation *j, const struct policy_expression *e)
{
	struct cel_value v = { .kind = CEL_NULL };
	struct bytes text;

	if (e->program != NULL)
		v = run_program(j, e->program);
	if (v.kind == CEL_ERROR && !j->policy->ignores_failures &&
	    j->decisions->annotation_error == NULL)
		j->decisions->annotation_error = failed_text(j, e->text, v.text);
	if (v.kind != CEL_STRING)
		return NULL;
	text = bytes_trim(BYTES(v.text, v.len), " \t\r\n\f\v");
	return text.len == 0 ? NULL
			     : arena_text(j->r->a, BYTES(text.data, min(text.len, ANNOTATION_MAX)));
}

static void evaluate_validations(struct evaluation *j)
{
	const struct policy *p = j->policy;
	const char *wrong;

	if (p->error != NULL) {
		add_failure(j, p->error);
		return;
	}
	if (!conditions_hold(j, &wrong)) {
		if (wrong != NULL)
			add_failure(j, wrong);
		return;
	}
	for (j->index = 0; j->index < p->validation_count; j->index++)
		run_validation(j, &p->validations[j->index]);
	j->left = LIMIT_CEL_OBJECT_COST; /* Annotations have a budget of their own. */
	for (size_t i = 0; i < p->annotation_count; i++)
		j->decisions->annotations[i] = run_annotation(j, &p->annotations[i]);
}

/* The struct must not be moved: it contains pointers to itself. */
static void begin_evaluation(struct evaluation *j, const struct policy *p, struct api_request *r,
			     struct cel_value *inputs)
{
	*j = (struct evaluation){
		.policy = p,
		.r = r,
		.inputs = inputs,
		.run = { .arena = &j->scratch, .data = r, .authorize = policy_authorize },
		.left = LIMIT_CEL_OBJECT_COST,
		.variables = { read_variable }
	};
	arena_init(&j->scratch, 0);
	j->values = arena_alloc(&j->scratch, (p->variable_count + 1) * sizeof(*j->values));
	j->known = arena_zalloc(&j->scratch, p->variable_count + 1);
	inputs[POLICY_VARIABLES] = (struct cel_value){ .kind = CEL_OBJECT,
						       .record = &j->variables,
						       .type = p->variables_type };
}

static void end_evaluation(struct evaluation *j, uint64_t *cost)
{
	*cost += j->spent;
	j->inputs[POLICY_VARIABLES] = (struct cel_value){ .kind = CEL_NULL };
	arena_deinit(&j->scratch);
}

struct err *policy_check_cost(const struct api_request *r, uint64_t cost)
{
	if (cost > PLUGIN_COST_MAX)
		return err_new(ERR_TOO_LARGE, "the admission policies and webhooks that match the "
					      "object exceed their common CEL cost budget");
	return policy_check_memory(r);
}

bool policy_conditions_hold(const struct policy *p, struct api_request *r, struct cel_value *inputs,
			    uint64_t *cost, const char **ret_wrong)
{
	struct evaluation j;
	bool hold;

	*ret_wrong = p->error;
	if (p->error != NULL)
		return false;
	begin_evaluation(&j, p, r, inputs);
	hold = conditions_hold(&j, ret_wrong);
	end_evaluation(&j, cost);
	return hold;
}

const char *policy_make_patch(const struct policy *p, const struct policy_mutation *m,
			      struct api_request *r, struct cel_value *inputs, uint64_t *cost,
			      struct value *ret)
{
	const char *misplaced = cel_program_misplaced(m->patch.program), *wrong = NULL;
	struct cel_value v;
	struct evaluation j;

	begin_evaluation(&j, p, r, inputs);
	v = run_program(&j, m->patch.program);
	if (v.kind == CEL_ERROR) {
		wrong = failed_text(&j, m->patch.text, v.text);
	} else if (misplaced != NULL) {
		wrong = arena_printf(r->a, "type mismatch: %s", misplaced);
	} else {
		struct value made = cel_to_json(&j.run, &v);

		if (j.run.exhausted || value_measure(&made).bytes > (size_t)LIMIT_CEL_VALUE_BYTES)
			wrong = failed_text(&j, m->patch.text, "the result is too large");
		else
			*ret = value_copy_deep(r->a, &made);
	}
	end_evaluation(&j, cost);
	return wrong;
}

void policy_evaluate(const struct policy *p, struct api_request *r, struct cel_value *inputs,
		     uint64_t *cost, struct policy_decisions *ret)
{
	struct evaluation j;

	begin_evaluation(&j, p, r, inputs);
	j.decisions = ret;
	ret->items = arena_alloc(r->a, (p->validation_count + p->annotation_count + 2) *
					       sizeof(*ret->items));
	ret->count = 0;
	ret->annotations =
		arena_zalloc(r->a, (p->annotation_count + 1) * sizeof(*ret->annotations));
	ret->annotation_error = NULL;
	evaluate_validations(&j);
	end_evaluation(&j, cost);
}
