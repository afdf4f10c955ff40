/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: type checker. Assigns a type to every node, a declaration to every identifier and a
 * function to every call. Findings have the wording of cel-go's checker; checking continues after a
 * finding, so that one run reports all of them.
 */
#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/timestamp.h"
#include "base/array.h"

#define SHOWN_TYPE_BYTES 16384 /* For all findings together. */
#define NAME_PARTS_MAX   3     /* Of the names of types and functions. */
/* For compiling the literal patterns of an expression. Each call compiles a further one itself. */
#define PATTERN_STEPS          4000
#define PATTERN_STEPS_PER_BYTE 100

struct scope {
	const struct scope *outer;
	const char *name;
	const struct cel_type *type;
	uint32_t slot;
};

struct checker {
	struct arena *arena;
	struct cel_program *program;
	struct cel_findings *findings;
	struct cel_bindings types;
	const struct scope *scope;
	bool *used;
	size_t regexp_cap, shown_bytes;
	int64_t pattern_steps;
	bool mixed; /* Allow lists with elements of different types: the arguments of format(). */
};

static const struct cel_type error_type = { .kind = CEL_ERROR, .name = "!error!" };

static const struct cel_type *check_node(struct checker *c, struct cel_node *n);

static const char *text_of(struct checker *c, const struct cel_type *t)
{
	const char *text = c->shown_bytes < SHOWN_TYPE_BYTES ? cel_type_text(c->arena, t) : "...";

	c->shown_bytes += strlen(text);
	return text;
}

static const struct cel_type *resolve_type(struct checker *c, const struct cel_type *t)
{
	return cel_resolve(&c->types, t, false);
}

static bool is_assignable(struct checker *c, const struct cel_type *from, const struct cel_type *to)
{
	return cel_assignable(&c->types, &from, &to, 1);
}

static const struct cel_type *optional_of(struct checker *c, const struct cel_type *t)
{
	return cel_type_new(c->arena, CEL_OPTIONAL, "optional_type", t, NULL);
}

static void expect_type(struct checker *c, const struct cel_node *n,
			const struct cel_type *expected)
{
	if (!is_assignable(c, expected, n->type))
		cel_find(c->findings, n->at, "expected type '%s' but found '%s'",
			 text_of(c, expected), text_of(c, resolve_type(c, n->type)));
}

/* ---- names ---- */

/* Types are values too: type(x) == int. */
static const struct cel_type *type_named(const char *name)
{
	static const struct cel_type list = { .kind = CEL_LIST, .name = "list" },
				     map = { .kind = CEL_MAP, .name = "map" },
				     type = { .kind = CEL_TYPE, .name = "type" },
				     optional = { .kind = CEL_OPTIONAL, .name = "optional_type" };
	static const struct {
		const char *name;
		const struct cel_type *type;
	} names[] = { { "bool", &cel_bool },
		      { "int", &cel_int },
		      { "uint", &cel_uint },
		      { "double", &cel_double },
		      { "string", &cel_string },
		      { "bytes", &cel_bytes },
		      { "null_type", &cel_null },
		      { "dyn", &cel_dyn },
		      { "list", &list },
		      { "map", &map },
		      { "type", &type },
		      { "optional_type", &optional },
		      { "google.protobuf.Timestamp", &cel_timestamp },
		      { "google.protobuf.Duration", &cel_duration },
		      { "kubernetes.Quantity", &cel_quantity_type },
		      { "kubernetes.URL", &cel_url_type },
		      { "kubernetes.Semver", &cel_semver_type },
		      { "kubernetes.NamedFormat", &cel_format_type },
		      { "net.IP", &cel_ip_type },
		      { "net.CIDR", &cel_cidr_type } };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		if (strcmp(names[i].name, name) == 0)
			return names[i].type;
	}
	return NULL;
}

static const struct cel_type *as_type_value(struct checker *c, struct cel_node *n,
					    const struct cel_type *t)
{
	n->op = CEL_OP_LITERAL;
	n->literal = (struct cel_value){ .kind = CEL_TYPE, .type = t };
	return cel_type_new(c->arena, CEL_TYPE, "type", t, NULL);
}

static const struct cel_type *check_ident(struct checker *c, struct cel_node *n)
{
	const struct cel_type *t;

	for (const struct scope *s = c->scope; s != NULL; s = s->outer) {
		if (strcmp(s->name, n->name) != 0)
			continue;
		n->slot = s->slot;
		if (s->slot < c->program->variable_count)
			c->used[s->slot] = true;
		return s->type;
	}
	t = type_named(n->name);
	if (t != NULL)
		return as_type_value(c, n, t);
	cel_find(c->findings, n->at, "undeclared reference to '%s' (in container '')", n->name);
	return &error_type;
}

static bool is_variable(const struct checker *c, const char *name)
{
	for (const struct scope *s = c->scope; s != NULL; s = s->outer) {
		if (strcmp(s->name, name) == 0)
			return true;
	}
	return false;
}

/* "a.b.c" for a chain of selections that begins with an undeclared identifier; else NULL. */
static const char *qualified_name(struct checker *c, const struct cel_node *n, unsigned parts_max)
{
	const char *front;

	if (n->op == CEL_OP_IDENT)
		return is_variable(c, n->name) ? NULL : n->name;
	if (n->op != CEL_OP_SELECT || parts_max == 1)
		return NULL;
	front = qualified_name(c, n->args[0], parts_max - 1);
	return front == NULL ? NULL : arena_printf(c->arena, "%s.%s", front, n->name);
}

/* ---- fields ---- */

static const struct cel_type *field_type(struct checker *c, const struct cel_node *n,
					 const struct cel_type *object, const char *name)
{
	const struct cel_field *f = cel_field_find(object, name);

	if (f != NULL)
		return f->type;
	cel_find(c->findings, n->at, "undefined field '%s'", name);
	return &error_type;
}

static const struct cel_type *check_field(struct checker *c, struct cel_node *n, const char *name,
					  bool optional)
{
	const struct cel_type *t = resolve_type(c, check_node(c, n->args[0])), *found = &cel_dyn;

	if (t->kind == CEL_OPTIONAL) {
		optional = true;
		t = t->params[0];
	}
	if (t->kind == CEL_MAP)
		found = t->params[1];
	else if (t->kind == CEL_OBJECT)
		found = field_type(c, n, t, name);
	else if (t->kind == CEL_PARAM)
		is_assignable(c, &cel_dyn, t);
	else if (t->kind != CEL_DYN && t->kind != CEL_ERROR)
		cel_find(c->findings, n->at, "type '%s' does not support field selection",
			 text_of(c, t));
	return optional ? optional_of(c, found) : found;
}

/* Finds a variable whose name contains a dot: "authorizer.requestResource". */
static bool is_joined(const char *name, const char *front, const char *back)
{
	size_t n = strlen(front);

	return strncmp(name, front, n) == 0 && name[n] == '.' && strcmp(name + n + 1, back) == 0;
}

static const struct cel_type *check_select(struct checker *c, struct cel_node *n)
{
	const char *name = qualified_name(c, n, NAME_PARTS_MAX);
	const struct cel_type *t = name == NULL ? NULL : type_named(name);

	if (t != NULL)
		return as_type_value(c, n, t);
	for (const struct scope *s = c->scope; s != NULL && n->args[0]->op == CEL_OP_IDENT;
	     s = s->outer) {
		if (!is_joined(s->name, n->args[0]->name, n->name))
			continue;
		n->op = CEL_OP_IDENT;
		n->name = s->name;
		return check_ident(c, n);
	}
	return resolve_type(c, check_field(c, n, n->name, false));
}

/* ---- functions ---- */

struct signature {
	const char *at;
	const struct cel_type *params[2]; /* Type parameters A and B of this call. */
};

static const struct cel_type *read_type(struct checker *c, struct signature *s)
{
	static const struct {
		char letter;
		const struct cel_type *type;
	} simple[] = { { 'b', &cel_bool },
		       { 'i', &cel_int },
		       { 'u', &cel_uint },
		       { 'd', &cel_double },
		       { 's', &cel_string },
		       { 'y', &cel_bytes },
		       { 't', &cel_timestamp },
		       { 'D', &cel_duration },
		       { '*', &cel_dyn },
		       { 'q', &cel_quantity_type },
		       { 'U', &cel_url_type },
		       { 'P', &cel_ip_type },
		       { 'C', &cel_cidr_type },
		       { 'F', &cel_format_type },
		       { 'V', &cel_semver_type },
		       { 'Z', &cel_authorizer_type },
		       { 'G', &cel_group_check_type },
		       { 'R', &cel_resource_check_type },
		       { 'H', &cel_path_check_type },
		       { 'W', &cel_decision_type } };
	const struct cel_type *first;
	char letter = *s->at++;

	switch (letter) {
	case 'A':
	case 'B':
		if (s->params[letter - 'A'] == NULL)
			s->params[letter - 'A'] = cel_fresh_param(&c->types);
		return s->params[letter - 'A'];
	case 'L':
		return cel_list_of(c->arena, read_type(c, s));
	case 'M':
		first = read_type(c, s);
		return cel_map_of(c->arena, first, read_type(c, s));
	case 'O':
		return optional_of(c, read_type(c, s));
	case 'T':
		return cel_type_new(c->arena, CEL_TYPE, "type", read_type(c, s), NULL);
	default:
		break;
	}
	for (size_t i = 0; i < ARRAY_SIZE(simple); i++) {
		if (simple[i].letter == letter)
			return simple[i].type;
	}
	ASSERT(false); /* A malformed signature is a bug in our tables. */
}

#define ARGS_MAX 6

/* Advances to the next overload of the text and returns its result type; NULL at the end. */
static const struct cel_type *next_overload(struct checker *c, struct signature *s,
					    bool *ret_member,
					    const struct cel_type *expected[ARGS_MAX],
					    size_t *ret_count)
{
	const struct cel_type *result;

	while (*s->at == ' ')
		s->at++;
	if (*s->at == '\0')
		return NULL;
	s->params[0] = s->params[1] = NULL;
	*ret_member = *s->at == '.';
	s->at += *ret_member;
	result = read_type(c, s);
	*ret_count = 0;
	for (s->at++; *s->at != ')';)
		expected[(*ret_count)++] = read_type(c, s);
	s->at++;
	return result;
}

static const char *arguments_text(struct checker *c, const struct cel_node *n, size_t from)
{
	scoped_buf text = { 0 };

	for (size_t i = from; i < n->arg_count; i++)
		buf_printf(&text, "%s%s", i > from ? ", " : "",
			   text_of(c, cel_resolve(&c->types, n->args[i]->type, true)));
	return arena_text(c->arena, buf_bytes(&text));
}

static const struct cel_type *resolve_call(struct checker *c, struct cel_node *n)
{
	struct signature s = { .at = n->function->overloads };
	const struct cel_type *actual[ARGS_MAX], *expected[ARGS_MAX], *result, *found = NULL;
	size_t count;
	bool member;

	for (size_t i = 0; i < n->arg_count && i < ARGS_MAX; i++)
		actual[i] = n->args[i]->type;
	while ((result = next_overload(c, &s, &member, expected, &count)) != NULL) {
		if (member != n->member || count != n->arg_count ||
		    !cel_assignable(&c->types, actual, expected, count))
			continue;
		result = resolve_type(c, result);
		if (found == NULL)
			found = result;
		else if (!cel_is_same(found, result))
			found = &cel_dyn;
	}
	if (found != NULL)
		return found;
	cel_find(c->findings, n->at, "found no matching overload for '%s' applied to '%s%s(%s)'",
		 n->name,
		 n->member ? text_of(c, cel_resolve(&c->types, n->args[0]->type, true)) : "",
		 n->member ? "." : "", arguments_text(c, n, n->member));
	return &error_type;
}

static void keep_regexp(struct checker *c, struct regexp *r)
{
	struct cel_program *p = c->program;

	ARENA_GROW(c->arena, p->regexps, p->regexp_count, c->regexp_cap);
	p->regexps[p->regexp_count++] = r;
}

/* Reports literal arguments that the function would always reject. */
static void check_literal(struct checker *c, struct cel_node *n)
{
	bool matches = strcmp(n->name, "matches") == 0;
	const struct cel_node *arg = n->arg_count == 0 ? NULL : n->args[n->arg_count - 1];
	struct err *e = NULL;

	if (matches || strncmp(n->name, "find", 4) == 0)
		arg = n->arg_count < 2 ? NULL : n->args[1];
	if (arg == NULL || arg->op != CEL_OP_LITERAL || arg->literal.kind != CEL_STRING)
		return;
	if (matches || strcmp(n->name, "find") == 0 || strcmp(n->name, "findAll") == 0) {
		e = regexp_new_within(cel_bytes_of(&arg->literal), &c->pattern_steps, &n->regexp);
		if (e == NULL)
			keep_regexp(c, n->regexp);
	} else if (strcmp(n->name, "duration") == 0) {
		int64_t nanos;

		e = duration_parse(cel_bytes_of(&arg->literal), &nanos);
	} else if (strcmp(n->name, "timestamp") == 0) {
		struct timestamp t;

		e = timestamp_parse(cel_bytes_of(&arg->literal), false, &t);
	}
	if (e != NULL && e->code != ERR_TOO_LARGE)
		cel_find(c->findings, arg->at, "invalid %s argument", n->name);
	err_free(e);
}

static const struct cel_type *check_logic(struct checker *c, struct cel_node *n)
{
	const struct cel_type *result = &cel_bool;

	for (uint32_t i = 0; i < n->arg_count; i++) {
		if (!is_assignable(c, n->args[i]->type, &cel_bool)) {
			cel_find(c->findings, n->args[i]->at, "expected type 'bool' but found '%s'",
				 text_of(c, resolve_type(c, n->args[i]->type)));
			result = &error_type;
		}
	}
	return result;
}

/* math.f(x): a function whose name contains a dot, not a method call. */
static bool find_qualified(struct checker *c, struct cel_node *n)
{
	const char *front = qualified_name(c, n->args[0], NAME_PARTS_MAX - 1);
	const struct cel_function *f;

	if (front == NULL)
		return false;
	front = arena_printf(c->arena, "%s.%s", front, n->name);
	f = cel_function_find(front);
	if (f == NULL ||
	    (strncmp(front, "jsonpatch.", 10) == 0 && c->program->dialect != CEL_WITH_PATCHES))
		return false;
	n->function = f;
	n->name = f->name;
	n->member = false;
	n->args++;
	n->arg_count--;
	return true;
}

static const struct cel_type *check_call(struct checker *c, struct cel_node *n)
{
	const struct cel_type *t;
	bool mixed = c->mixed;

	if (strcmp(n->name, "_?._") == 0) {
		n->function = cel_function_find(n->name);
		check_node(c, n->args[1]);
		return resolve_type(c, check_field(c, n, n->args[1]->literal.text, true));
	}
	if (!n->member || !find_qualified(c, n))
		n->function = cel_function_find(n->name);
	c->mixed = mixed || (n->member && strcmp(n->name, "format") == 0);
	for (uint32_t i = 0; i < n->arg_count; i++)
		check_node(c, n->args[i]);
	c->mixed = mixed;
	if (n->function == NULL) {
		cel_find(c->findings, n->at, "undeclared reference to '%s' (in container '')",
			 n->name);
		return &error_type;
	}
	if (strcmp(n->name, "_&&_") == 0 || strcmp(n->name, "_||_") == 0)
		return check_logic(c, n);
	t = resolve_call(c, n);
	if (t->kind != CEL_ERROR)
		check_literal(c, n);
	return t;
}

/* ---- lists and maps ---- */

static const struct cel_type *join_element_types(struct checker *c, const struct cel_node *n,
						 const struct cel_type *all,
						 const struct cel_type *one)
{
	if (all == NULL)
		return one;
	if (is_assignable(c, all, one))
		return cel_more_general(all, one);
	if (c->mixed)
		return &cel_dyn;
	cel_find(c->findings, n->at, "expected type '%s' but found '%s'",
		 text_of(c, resolve_type(c, all)), text_of(c, resolve_type(c, one)));
	return &error_type;
}

static const struct cel_type *element_type(struct checker *c, const struct cel_node *n, size_t i)
{
	const struct cel_node *e = n->args[i];

	if (n->optional == NULL || !n->optional[i])
		return e->type;
	if (e->type->kind == CEL_OPTIONAL)
		return e->type->params[0];
	if (e->type->kind != CEL_DYN)
		cel_find(c->findings, e->at, "expected type '%s' but found '%s'",
			 text_of(c, optional_of(c, e->type)), text_of(c, e->type));
	return e->type;
}

static const struct cel_type *check_elements(struct checker *c, struct cel_node *n)
{
	const struct cel_type *types[2] = { NULL, NULL };
	size_t step = n->op == CEL_OP_MAP ? 2 : 1;

	for (uint32_t i = 0; i < n->arg_count; i++) {
		check_node(c, n->args[i]);
		types[i % step] =
			join_element_types(c, n->args[i], types[i % step], element_type(c, n, i));
	}
	for (size_t i = 0; i < step; i++) {
		if (types[i] == NULL)
			types[i] = cel_fresh_param(&c->types);
	}
	return step == 1 ? cel_list_of(c->arena, types[0])
			 : cel_map_of(c->arena, types[0], types[1]);
}

/* The type of a constructed object is named after its field: Object.spec in Object{spec: ...}. */
static void check_place(struct checker *c, const struct cel_node *n, const char *field,
			const struct cel_type *t)
{
	const char *wanted = arena_printf(c->arena, "%s.%s", n->name, field);

	while (t->kind == CEL_LIST || t->kind == CEL_MAP || t->kind == CEL_OPTIONAL)
		t = t->params[t->params[1] != NULL];
	if (t->kind == CEL_OBJECT && t->fields == NULL && strcmp(t->name, wanted) != 0 &&
	    c->program->misplaced == NULL)
		c->program->misplaced =
			arena_printf(c->arena,
				     "unexpected type name \"%s\", expected \"%s\", which matches "
				     "field name path from root Object type",
				     t->name, wanted);
}

static void check_operation_field(struct checker *c, const struct cel_node *key,
				  const struct cel_type *t)
{
	static const char *const texts[] = { "op", "path", "from" };
	const char *field = key->literal.text;

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		if (strcmp(texts[i], field) != 0)
			continue;
		if (!is_assignable(c, &cel_string, t))
			cel_find(c->findings, key->at,
				 "expected type of field '%s' is 'string' but provided type is "
				 "'%s'",
				 field, text_of(c, resolve_type(c, t)));
		return;
	}
	if (strcmp(field, "value") != 0) /* cel-go prints no type here. */
		cel_find(c->findings, key->at,
			 "expected type of field '%s' is '' but provided type is '%s'", field,
			 text_of(c, resolve_type(c, t)));
}

/* Object{}, Object.spec{} and others accept any field; JSONPatch{} has a fixed set. */
static const struct cel_type *check_object(struct checker *c, struct cel_node *n)
{
	bool operation = strcmp(n->name, "JSONPatch") == 0,
	     part = strcmp(n->name, "Object") == 0 || strncmp(n->name, "Object.", 7) == 0;

	for (uint32_t i = 0; i < n->arg_count; i++)
		check_node(c, n->args[i]);
	if (c->program->dialect != CEL_WITH_PATCHES || (!operation && !part)) {
		cel_find(c->findings, n->at, "undeclared reference to '%s' (in container '')",
			 n->name);
		return &error_type;
	}
	for (uint32_t i = 0; i < n->arg_count; i += 2) {
		const struct cel_type *t = resolve_type(c, element_type(c, n, i + 1));

		if (operation)
			check_operation_field(c, n->args[i], t);
		else
			check_place(c, n, n->args[i]->literal.text, t);
	}
	return cel_type_new(c->arena, CEL_OBJECT, n->name, NULL, NULL);
}

/* ---- comprehensions ---- */

static struct scope declare_variable(struct checker *c, const char *name,
				     const struct cel_type *type)
{
	return (struct scope){ c->scope, name, type, c->program->slot_count++ };
}

/* Types of the variables of a comprehension over the range. */
static void element_types(struct checker *c, const struct cel_node *n, const struct cel_type *range,
			  const struct cel_type *ret[2])
{
	ret[0] = ret[1] = &cel_dyn;
	if (range->kind == CEL_LIST) {
		ret[0] = n->second == NULL ? range->params[0] : &cel_int;
		ret[1] = range->params[0];
	} else if (range->kind == CEL_MAP) {
		ret[0] = range->params[0];
		ret[1] = range->params[1];
	} else if (range->kind == CEL_PARAM) {
		is_assignable(c, &cel_dyn, range);
	} else if (range->kind != CEL_DYN && range->kind != CEL_ERROR) {
		cel_find(c->findings, n->args[0]->at,
			 "expression of type '%s' cannot be range of a comprehension (must be "
			 "list, map, or dynamic)",
			 text_of(c, range));
		ret[0] = ret[1] = &error_type;
	}
}

/* Reports a filter that is not a bool as cel-go does, which expands it to "condition ? with :
 * without". */
static void expect_condition(struct checker *c, const struct cel_node *n,
			     const struct cel_node *test, const struct cel_type *result)
{
	const char *text;

	if (is_assignable(c, test->type, &cel_bool))
		return;
	text = text_of(c, cel_resolve(&c->types, result, true));
	cel_find(c->findings, n->at,
		 "found no matching overload for '_?_:_' applied to '(%s, %s, %s)'",
		 text_of(c, resolve_type(c, test->type)), text, text);
}

static const struct cel_type *fold_result(struct checker *c, struct cel_node *n,
					  const struct cel_type *range,
					  const struct cel_type *item[2])
{
	struct cel_node *last = n->args[n->arg_count - 1];
	const struct cel_type *result;

	switch (n->fold) {
	case CEL_ALL:
	case CEL_EXISTS:
		expect_type(c, last, &cel_bool);
		return &cel_bool;
	case CEL_EXISTS_ONE:
		expect_condition(c, n, last, &cel_int);
		return &cel_bool;
	case CEL_FILTER:
		result = cel_list_of(c->arena, item[0]);
		expect_condition(c, n, last, result);
		return result;
	case CEL_SORT_BY:
		return range;
	case CEL_TRANSFORM_MAP:
		result = cel_map_of(c->arena, range->kind == CEL_LIST ? &cel_int : item[0],
				    last->type);
		break;
	case CEL_TRANSFORM_ENTRY:
		result = last->type;
		break;
	default:
		result = cel_list_of(c->arena, last->type);
		break;
	}
	if (n->arg_count == 3)
		expect_condition(c, n, n->args[1], result);
	return result;
}

/* x.optMap(v, f(v)): v is the value of the optional. */
static const struct cel_type *check_optional_fold(struct checker *c, struct cel_node *n)
{
	const struct cel_type *t = resolve_type(c, n->args[0]->type), *result;
	const struct scope *outer = c->scope;
	struct scope v =
		declare_variable(c, n->variable, t->kind == CEL_OPTIONAL ? t->params[0] : &cel_dyn);

	if (t->kind != CEL_OPTIONAL && t->kind != CEL_DYN && t->kind != CEL_ERROR)
		cel_find(c->findings, n->at,
			 "found no matching overload for 'hasValue' applied to '%s.()'",
			 text_of(c, t));
	n->slot = v.slot;
	c->scope = &v;
	result = check_node(c, n->args[1]);
	c->scope = outer;
	return n->fold == CEL_OPT_MAP ? optional_of(c, result) : result;
}

static const struct cel_type *check_bind(struct checker *c, struct cel_node *n,
					 const struct cel_type *bound)
{
	const struct scope *outer = c->scope;
	struct scope v = declare_variable(c, n->variable, bound);
	const struct cel_type *result;

	n->slot = v.slot;
	c->scope = &v;
	result = check_node(c, n->args[1]);
	c->scope = outer;
	return result;
}

static const struct cel_type *check_fold(struct checker *c, struct cel_node *n)
{
	const struct cel_type *range = resolve_type(c, check_node(c, n->args[0])), *item[2],
			      *result;
	const struct scope *outer = c->scope;
	struct scope first, second;

	if (n->fold == CEL_OPT_MAP || n->fold == CEL_OPT_FLAT_MAP)
		return check_optional_fold(c, n);
	if (n->fold == CEL_BIND)
		return check_bind(c, n, range);
	element_types(c, n, range, item);
	first = declare_variable(c, n->variable, item[0]);
	n->slot = first.slot;
	c->scope = &first;
	if (n->second != NULL) {
		/* Takes the slot after the first variable. */
		second = declare_variable(c, n->second, item[1]);
		c->scope = &second;
	}
	for (uint32_t i = 1; i < n->arg_count; i++)
		check_node(c, n->args[i]);
	result = fold_result(c, n, range, item);
	c->scope = outer;
	return resolve_type(c, result);
}

/* ---- nodes ---- */

static const struct cel_type *check_node(struct checker *c, struct cel_node *n)
{
	static const struct cel_type *const of_literals[] = {
		[CEL_NULL] = &cel_null,   [CEL_BOOL] = &cel_bool,     [CEL_INT] = &cel_int,
		[CEL_UINT] = &cel_uint,   [CEL_DOUBLE] = &cel_double, [CEL_STRING] = &cel_string,
		[CEL_BYTES] = &cel_bytes,
	};

	if (c->program->dialect == CEL_WITH_BIND)
		cel_expand_bind(n);
	switch (n->op) {
	case CEL_OP_LITERAL:
		n->type = of_literals[n->literal.kind];
		break;
	case CEL_OP_IDENT:
		n->type = check_ident(c, n);
		break;
	case CEL_OP_SELECT:
		n->type = check_select(c, n);
		break;
	case CEL_OP_HAS:
		check_field(c, n, n->name, false);
		n->type = &cel_bool;
		break;
	case CEL_OP_CALL:
		n->type = check_call(c, n);
		break;
	case CEL_OP_LIST:
	case CEL_OP_MAP:
		n->type = n->name != NULL ? check_object(c, n) : check_elements(c, n);
		break;
	case CEL_OP_FOLD:
		n->type = check_fold(c, n);
		break;
	}
	return n->type;
}

void cel_check(struct arena *a, struct cel_program *p, struct cel_findings *f)
{
	struct checker c = { .arena = a, .program = p, .findings = f, .types = { .arena = a } };
	struct scope *scopes = arena_alloc(a, (p->variable_count + 1) * sizeof(*scopes));

	c.pattern_steps = PATTERN_STEPS + PATTERN_STEPS_PER_BYTE * (int64_t)f->source.len;
	c.used = arena_zalloc(a, p->variable_count + 1);
	p->used = c.used;
	for (size_t i = 0; i < p->variable_count; i++) {
		scopes[i] = declare_variable(&c, p->variables[i].name, p->variables[i].type);
		c.scope = &scopes[i];
	}
	p->type = cel_resolve(&c.types, check_node(&c, p->root), true);
}
