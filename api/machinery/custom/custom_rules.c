/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: compiles the validation rules of a schema, and evaluates them for an object
 * (apiextensions-apiserver, pkg/apiserver/schema/cel). All rules of an object share a cost budget;
 * an object that exceeds it is rejected.
 */
#include "api/machinery/custom/custom_rules.h"

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/field_path.h"
#include "base/array.h"
#include "base/limits.h"

#define MESSAGE_MAX   5120
#define REQUEST_BYTES (3 * 1024 * 1024)
/* StaticEstimatedCostLimit of Kubernetes' API server. */
#define COST_MAX       10000000
#define TOTAL_COST_MAX 100000000
#define NO_BUDGET                                                                                  \
	"validation failed due to running out of cost budget, no further validation rules will "   \
	"be run"

/* ---- paths ---- */

/* Reads a quoted string and advances *at after it; returns NULL if there is none. */
static const char *read_quoted(struct arena *a, const char **at)
{
	scoped_buf out = { 0 };
	const char *c = *at;

	if (*c++ != '\'')
		return NULL;
	for (; *c != '\'' && *c != '\0'; c++) {
		if (*c == '\\' && c[1] != '\0')
			c++;
		buf_add_byte(&out, (uint8_t)*c);
	}
	if (*c != '\'')
		return NULL;
	*at = c + 1;
	return arena_text(a, buf_bytes(&out));
}

const char *custom_field_path(struct arena *a, const struct structural *s, const char *path,
			      const char **ret_why)
{
	const char *shown = "";

	while (*path != '\0') {
		const char *name;
		bool brackets = *path == '[';
		size_t n;

		if (*path != '.' && !brackets) {
			*ret_why = arena_printf(a, "expected [ or . but got: %.*s",
						(int)strcspn(path, ".[]"), path);
			return NULL;
		}
		path++;
		n = strcspn(path, ".[]");
		name = brackets ? read_quoted(a, &path) : arena_strndup(a, path, n);
		path += brackets ? 0 : n;
		if (name == NULL || (brackets && *path++ != ']')) {
			*ret_why = "expected single quoted string in brackets";
			return NULL;
		}
		if (s->property_count > 0) {
			s = structural_property(s, BYTES_STR(name));
			shown = path_child(a, shown, name);
		} else {
			s = s->additional;
			shown = path_key(a, shown, BYTES_STR(name));
		}
		if (s == NULL) {
			*ret_why = "does not refer to a valid field";
			return NULL;
		}
	}
	return shown;
}

/* ---- compilation ---- */

/* An expression and its estimated cost for one object. */
struct expensive {
	const char *path;
	const struct structural *schema;
	size_t index;
	const char *member;
	uint64_t cost;
};

struct costs {
	uint64_t total;
	struct expensive most[4]; /* Sorted by cost, highest first. */
	size_t count;
};

struct compiler {
	struct structural_set *set;
	struct costs costs;
	void (*found)(void *data, const struct rule_finding *f);
	void *data;
};

static void report_finding(const struct compiler *c, const char *path, const struct structural *s,
			   size_t i, const char *member, const char *text)
{
	const struct rule_finding f = { path, i, i < s->rule_count ? &s->rules[i] : NULL, member,
					text };

	if (c->found != NULL)
		c->found(c->data, &f);
}

static void keep_program(struct structural_set *set, struct cel_program *p)
{
	ARRAY_RESIZE(set->programs, set->program_count + 1);
	set->programs[set->program_count++] = p;
}

/* The variables of a rule, which live as long as its program. */
static const struct cel_variable *variables_of(struct arena *a, const struct cel_type *self,
					       bool optional)
{
	struct cel_variable *v = arena_alloc(a, 2 * sizeof(*v));
	struct cel_type *maybe;

	v[0] = (struct cel_variable){ "self", self };
	v[1] = (struct cel_variable){ "oldSelf", self };
	if (optional) {
		maybe = ARENA_NEW(a, struct cel_type);
		maybe->kind = CEL_OPTIONAL;
		maybe->name = "optional_type";
		maybe->params[0] = self;
		v[1].type = maybe;
	}
	return v;
}

/* Returns NULL on error, with the message in *ret_wrong, in the arena. */
static struct cel_program *compile_expression(struct structural_set *set, const char *text,
					      const struct cel_variable *variables,
					      enum cel_kind wanted, const char **ret_wrong)
{
	struct cel_program *p;
	struct err *e = cel_compile(set->arena, BYTES_STR(text), variables, 2, &p);
	const char *prefix = wanted == CEL_BOOL ? "" : "messageExpression ";

	if (e != NULL) {
		*ret_wrong =
			arena_printf(set->arena, "%scompilation failed: %s", prefix, e->message);
		err_free(e);
		return NULL;
	}
	keep_program(set, p);
	if (cel_program_type(p)->kind == wanted)
		return p;
	*ret_wrong = wanted == CEL_BOOL ? "cel expression must evaluate to a bool"
					: "messageExpression must evaluate to a string";
	return NULL;
}

static bool is_blank(const char *text)
{
	return text[strspn(text, " \t\r\n\f\v")] == '\0';
}

/* Position of a rule in the schema. */
struct level {
	const char *path;
	/* The innermost part of the schema in which old values cannot be correlated; or NULL. */
	const char *uncorrelated;
	uint64_t times; /* How many values of one object it applies to; 0: unbounded. */
	bool is_below_rule;
};

static uint64_t multiply_costs(uint64_t x, uint64_t y)
{
	return y != 0 && x > UINT64_MAX / y ? UINT64_MAX : x * y;
}

static const char *too_expensive(struct arena *a, const char *what, double cost, double max)
{
	double factor = cost / max;
	const char *text = factor > 100   ? "more than 100x"
			   : factor < 1.5 ? arena_printf(a, "%fx", factor)
					  : arena_printf(a, "%.1fx", factor);

	return arena_printf(
		a,
		"%s exceeds budget by factor of %s (try simplifying the rule, or adding "
		"maxItems, maxProperties, and maxLength where arrays, maps, and strings are "
		"declared)",
		what, text);
}

/* The rules of a schema also have a limit on their total cost; the error names the most expensive
 * ones. */
static void add_cost(struct costs *t, const struct expensive *one)
{
	size_t at = t->count;

	t->total = t->total > UINT64_MAX - one->cost ? UINT64_MAX : t->total + one->cost;
	if (one->cost < TOTAL_COST_MAX / 100)
		return;
	while (at > 0 && t->most[at - 1].cost < one->cost)
		at--;
	for (size_t i = min(t->count, ARRAY_SIZE(t->most) - 1); i > at; i--)
		t->most[i] = t->most[i - 1];
	if (at < ARRAY_SIZE(t->most)) {
		t->most[at] = *one;
		t->count = min(t->count + 1, ARRAY_SIZE(t->most));
	}
}

/* The limit applies to the cost of a rule multiplied by the number of values it applies to. */
static void check_cost(struct compiler *c, const struct structural *s, size_t i,
		       const struct level *at, const struct cel_program *p, bool message)
{
	uint64_t often = message          ? 1
			 : at->times != 0 ? at->times
					  : REQUEST_BYTES / (s->rules[i].self->min_size + 1);
	struct expensive one = { at->path, s, i, message ? "messageCost" : "cost", 0 };

	if (c->found == NULL || p == NULL)
		return;
	one.cost = multiply_costs(cel_program_cost(p), often);
	if (one.cost > COST_MAX)
		report_finding(c, at->path, s, i, one.member,
			       too_expensive(c->set->arena,
					     message ? "estimated messageExpression cost"
						     : "estimated rule cost",
					     (double)one.cost, COST_MAX));
	add_cost(&c->costs, &one);
}

static void check_total(const struct compiler *c, const char *path)
{
	const struct costs *t = &c->costs;

	if (t->total <= TOTAL_COST_MAX)
		return;
	for (size_t i = 0; i < t->count; i++)
		report_finding(
			c, t->most[i].path, t->most[i].schema, t->most[i].index, t->most[i].member,
			"contributed to estimated rule cost total exceeding cost limit for entire "
			"OpenAPIv3 schema");
	c->found(c->data,
		 &(struct rule_finding){
			 path, 0, NULL, "total",
			 too_expensive(
				 c->set->arena,
				 "x-kubernetes-validations estimated rule cost total for entire "
				 "OpenAPIv3 schema",
				 (double)t->total, TOTAL_COST_MAX) });
}

static void compile_rule(struct compiler *c, const struct structural *s, size_t i,
			 const struct cel_type *self, const struct level *at)
{
	const char *path = at->path;
	struct structural_rule *r = &s->rules[i];
	const struct cel_variable *variables =
		variables_of(c->set->arena, self, r->optional_old_self);
	const char *wrong = NULL;

	if (is_blank(r->rule))
		return;
	r->self = self;
	r->program = compile_expression(c->set, r->rule, variables, CEL_BOOL, &wrong);
	if (r->program == NULL) {
		report_finding(c, path, s, i, "rule", wrong);
		return;
	}
	check_cost(c, s, i, at, r->program, false);
	r->is_transition = cel_program_uses(r->program, "oldSelf");
	if (r->field_path[0] != '\0') {
		r->shown_path = custom_field_path(c->set->arena, s, r->field_path, &wrong);
		if (r->shown_path == NULL)
			report_finding(c, path, s, i, "fieldPath", "must be a valid path");
	}
	if (r->message_expression[0] != '\0') {
		r->message_program = compile_expression(c->set, r->message_expression, variables,
							CEL_STRING, &wrong);
		if (r->message_program == NULL)
			report_finding(c, path, s, i, "messageExpression", wrong);
		check_cost(c, s, i, at, r->message_program, true);
	}
	if (r->is_transition && at->uncorrelated != NULL)
		report_finding(c, path, s, i, "oldSelf",
			       arena_printf(c->set->arena,
					    "oldSelf cannot be used on the uncorrelatable portion "
					    "of the schema "
					    "within %s",
					    at->uncorrelated));
	if (!r->is_transition && r->has_optional_old_self)
		report_finding(c, path, s, i, "optionalOldSelf",
			       "may not be set if oldSelf is not used in rule");
}

static const struct cel_type *type_of_field(const struct cel_type *t, const char *key)
{
	scoped_arena a = { 0 };
	const char *name = cel_escape(&a, key);
	const struct cel_field *f = t == NULL || name == NULL ? NULL : cel_field_find(t, name);

	return f == NULL ? NULL : f->type;
}

static void compile_all(struct compiler *c, const struct structural *s, const struct cel_type *self,
			const struct level *at)
{
	struct arena *a = c->set->arena;
	const char *path = at->path;
	struct level inner = *at;

	if (s == NULL || !s->has_rules)
		return;
	/* As in Kubernetes, the topmost rules get the type of their own schema, also if the parent's
	 * type has none for them. */
	if (self == NULL && s->rule_count > 0 && !at->is_below_rule)
		self = custom_type(a, s, s->embedded, "selfType");
	inner.is_below_rule = at->is_below_rule || s->rule_count > 0;
	if (self == NULL && s->rule_count > 0)
		report_finding(c, path, s, SIZE_MAX, "",
			       "failed to convert to declType for CEL validation rules");
	for (uint32_t i = 0; i < s->rule_count && self != NULL; i++)
		compile_rule(c, s, i, self, at);
	if (s->items != NULL) {
		inner.path = path_child(a, path, "items");
		inner.times =
			s->max_items < 0 ? 0 : multiply_costs(at->times, (uint64_t)s->max_items);
		if (s->list_type != STRUCTURAL_LIST_MAP && at->uncorrelated == NULL)
			inner.uncorrelated = path;
		compile_all(c, s->items, self == NULL ? NULL : self->params[0], &inner);
		return;
	}
	if (s->additional != NULL) {
		inner.path = path_child(a, path, "additionalProperties");
		inner.times = s->max_properties < 0
				      ? 0
				      : multiply_costs(at->times, (uint64_t)s->max_properties);
		compile_all(c, s->additional, self == NULL ? NULL : self->params[1], &inner);
	}
	for (uint32_t i = 0; i < s->property_count; i++) {
		const char *key = s->properties[i].name;
		const struct structural *p = s->properties[i].schema;
		const struct cel_type *t;

		if (!p->has_rules)
			continue;
		t = type_of_field(self, key);
		inner.times = at->times;
		inner.path = path_key(a, path_child(a, path, "properties"), BYTES_STR(key));
		compile_all(c, p, t != NULL ? t : custom_type(a, p, p->embedded, "selfType"),
			    &inner);
	}
}

void custom_rules_compile(struct structural_set *set, const struct structural *root,
			  const char *path, void (*found)(void *data, const struct rule_finding *f),
			  void *data)
{
	struct compiler c = { .set = set, .found = found, .data = data };
	const struct level at = { .path = path, .times = 1 };

	if (root == NULL || !root->has_rules)
		return;
	compile_all(&c, root, custom_type(set->arena, root, true, "selfType"), &at);
	check_total(&c, path);
}

/* ---- evaluation ---- */

/* A value with its old value and those of its parents. */
struct pair {
	const struct pair *outer;
	const struct value *now, *old; /* old: NULL if there is nothing to compare with. */
	const struct structural *schema;
};

struct checker {
	struct field_errors *errors, *warnings;
	struct arena scratch; /* Reset after each rule. */
	uint64_t left;        /* Remaining budget. */
	bool ended;
};

/* Whether the value is unchanged or, if it has no old value, its parent. */
static bool is_unchanged(struct arena *a, const struct pair *p)
{
	while (p != NULL && p->old == NULL)
		p = p->outer;
	return p != NULL && structural_is_unchanged(a, p->schema, p->old, p->now);
}

static const char *trim_text(struct arena *a, const char *text)
{
	struct bytes b = bytes_trim(BYTES_STR(text), " \t\r\n\f\v");

	return arena_text(a, b);
}

static const char *name_of(struct arena *a, const struct structural_rule *r)
{
	return trim_text(a, r->message[0] != '\0' ? r->message : r->rule);
}

/* below: path relative to the current position; "" for none. */
static void add_error(struct field_errors *to, enum field_error_type type,
		      const struct field_path *at, const char *below, const char *value,
		      const char *detail)
{
	const char *path;

	if (field_errors_full(to))
		return;
	path = field_path_text(to->arena, at);
	if (below[0] == '[')
		path = arena_printf(to->arena, "%s%s", path, below);
	else if (below[0] != '\0')
		path = path_child(to->arena, path, below);
	field_error_add(to, type, path[0] == '\0' ? "<nil>" : path, value, detail);
}

/* Reports the type of the value instead of the value. */
static void add_type_error(struct checker *c, const struct structural *s,
			   const struct field_path *at, const char *text)
{
	add_error(c->errors, FIELD_ERROR_INVALID, at, "",
		  arena_printf(&c->scratch, "\"%s\"", json_type_name((enum json_type)s->type)),
		  text);
}

static struct cel_value run_program(struct checker *c, const struct cel_program *p,
				    const struct cel_value *variables, bool *ret_too_much)
{
	struct cel_run r = { .arena = &c->scratch, .limit = LIMIT_CEL_CALL_COST };
	struct cel_value result = cel_eval(p, &r, variables);

	*ret_too_much = r.cost > c->left;
	c->left -= min(max(r.cost, UINT64_C(1)), c->left); /* A constant takes time too. */
	return result;
}

static void fail_by_error(struct checker *c, const struct structural *s,
			  const struct field_path *at, const struct structural_rule *r,
			  const char *error)
{
	struct arena *a = &c->scratch;
	const char *name = name_of(a, r);

	if (strcmp(error, cel_no_overload().text) == 0) {
		add_type_error(
			c, s, at,
			arena_printf(
				a,
				"'%s': call arguments did not match a supported operator, function "
				"or macro signature for rule: %s",
				error, name));
	} else if (strcmp(error, cel_out_of_budget().text) == 0) {
		add_type_error(
			c, s, at,
			arena_printf(
				a,
				"'%s': no further validation rules will be run due to call cost "
				"exceeds limit for rule: %s",
				error, name));
		c->ended = true;
	} else {
		add_type_error(c, s, at, arena_printf(a, "%s evaluating rule: %s", error, name));
	}
}

/* Returns NULL if the expression gives no valid message. */
static const char *evaluate_message(struct checker *c, const struct structural_rule *r,
				    const struct cel_value *variables)
{
	struct cel_value v;
	const char *text;
	bool too_much;

	if (r->message_program == NULL)
		return NULL;
	v = run_program(c, r->message_program, variables, &too_much);
	if (v.kind != CEL_STRING || too_much)
		return NULL;
	text = trim_text(&c->scratch, arena_strndup(&c->scratch, v.text, v.len));
	return text[0] == '\0' || strlen(text) > MESSAGE_MAX || strchr(text, '\n') != NULL ? NULL
											   : text;
}

static void report_failure(struct checker *c, const struct structural *s,
			   const struct field_path *at, const struct structural_rule *r,
			   const struct pair *p, const char *message)
{
	static const struct {
		const char *reason;
		enum field_error_type type;
	} reasons[] = { { "FieldValueForbidden", FIELD_ERROR_FORBIDDEN },
			{ "FieldValueRequired", FIELD_ERROR_REQUIRED },
			{ "FieldValueDuplicate", FIELD_ERROR_DUPLICATE } };
	struct field_errors *to = c->errors;
	enum field_error_type type = FIELD_ERROR_INVALID;
	const char *value = NULL;

	if (!r->is_transition && is_unchanged(&c->scratch, p))
		to = c->warnings;
	for (size_t i = 0; i < ARRAY_SIZE(reasons) && r->reason != NULL; i++) {
		if (strcmp(reasons[i].reason, r->reason) == 0)
			type = reasons[i].type;
	}
	if (s->type != JSON_OBJECT && s->type != JSON_ARRAY)
		value = arena_json_text(&c->scratch, p->now);
	add_error(to, type, at, r->shown_path == NULL ? "" : r->shown_path, value,
		  type == FIELD_ERROR_DUPLICATE ? "" : message);
}

static void check_rule(struct checker *c, const struct structural *s, const struct field_path *at,
		       const struct structural_rule *r, const struct pair *p)
{
	struct cel_value variables[2], result, old;
	const char *message;
	bool too_much;

	if (r->program == NULL || (r->is_transition && p->old == NULL && !r->optional_old_self))
		return;
	arena_reset(&c->scratch);
	variables[0] = cel_from_json(&c->scratch, p->now, r->self);
	old = p->old == NULL ? (struct cel_value){ .kind = CEL_NULL }
			     : cel_from_json(&c->scratch, p->old, r->self);
	variables[1] = !r->optional_old_self ? old
					     : (struct cel_value){ .kind = CEL_OPTIONAL,
								   .len = p->old != NULL,
								   .items = &old };
	result = run_program(c, r->program, variables, &too_much);
	if (too_much) {
		add_type_error(c, s, at, NO_BUDGET);
		c->ended = true;
		return;
	}
	if (result.kind == CEL_ERROR) {
		fail_by_error(c, s, at, r, result.text);
		return;
	}
	if (result.kind == CEL_BOOL && result.boolean)
		return;
	message = evaluate_message(c, r, variables);
	if (message == NULL)
		message = r->message[0] != '\0' ? trim_text(&c->scratch, r->message)
						: arena_printf(&c->scratch, "failed rule: %s",
							       name_of(&c->scratch, r));
	report_failure(c, s, at, r, p, message);
}

static void check_rules(struct checker *c, const struct structural *s, const struct field_path *at,
			const struct pair *p);

static void check_items(struct checker *c, const struct structural *s, const struct field_path *at,
			const struct pair *p)
{
	struct old_items old;

	if (s->items == NULL || !s->items->has_rules)
		return;
	old_items_open(&old, c->errors->arena, s, p->old);
	for (uint32_t i = 0; i < value_item_count(p->now) && !c->ended; i++) {
		const struct value *item = value_item(p->now, i);

		check_rules(c, s->items, AT(at, i),
			    &(struct pair){ p, item, old_items_find(&old, item), s->items });
	}
	old_items_close(&old);
}

static void check_members(struct checker *c, const struct structural *s,
			  const struct field_path *at, const struct pair *p)
{
	for (uint32_t i = 0; i < value_member_count(p->now) && !c->ended; i++) {
		const struct member *m = value_member_at(p->now, i);
		struct bytes key = member_key(m);
		const struct structural *named = structural_property(s, key);
		const struct pair inner = { p, &m->value, value_get_key(p->old, key),
					    named != NULL ? named : s->additional };

		if (named != NULL)
			check_rules(c, named, MEMBER(at, key), &inner);
		else
			check_rules(c, s->additional, KEY(at, key), &inner);
	}
}

static void check_rules(struct checker *c, const struct structural *s, const struct field_path *at,
			const struct pair *p)
{
	if (s == NULL || !s->has_rules || p->now->type == VALUE_NULL)
		return;
	for (uint32_t i = 0; i < s->rule_count && !c->ended; i++) {
		if (c->left == 0) {
			add_type_error(c, s, at, NO_BUDGET);
			c->ended = true;
			return;
		}
		check_rule(c, s, at, &s->rules[i], p);
		c->ended = c->ended || field_errors_full(c->errors);
	}
	if (p->now->type == VALUE_LIST)
		check_items(c, s, at, p);
	else if (p->now->type == VALUE_OBJECT)
		check_members(c, s, at, p);
}

void custom_rules_check(const struct structural *root, const struct value *object,
			const struct value *old, struct field_errors *errors,
			struct field_errors *warnings)
{
	struct checker c = { .errors = errors,
			     .warnings = warnings,
			     .left = LIMIT_CEL_OBJECT_COST };

	if (root == NULL || !root->has_rules)
		return;
	arena_init(&c.scratch, 0);
	check_rules(&c, root, ROOT(""), &(struct pair){ NULL, object, old, root });
	arena_deinit(&c.scratch);
}
