/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validates an apply configuration. Every field must be in the schema and have its type;
 * items of merged lists must have unique keys. Messages are those of structured-merge-diff
 * (typed/validate.go), where null is valid for every type.
 */
#include "api/machinery/patch/apply.h"
#include "api/machinery/go_print.h"
#include "base/limits.h"

#define PROBLEMS_MAX 32

struct check {
	struct arena *arena;
	struct buf path;
	char *problems[PROBLEMS_MAX];
	size_t count, bytes;
	size_t longest;
};

static void check_value(struct check *c, const struct apply_schema *p, const struct value *v);

static void add_problem(struct check *c, const char *text)
{
	if (c->count == PROBLEMS_MAX || c->bytes >= (size_t)LIMIT_FIELD_ERROR_BYTES)
		return;
	c->problems[c->count] = arena_printf(c->arena, "%.*s%s%s", BYTES_ARGS(c->path),
					     c->path.len == 0 ? "" : ": ", text);
	c->bytes += strlen(c->problems[c->count++]);
}

/* "expected list, got &{x}" */
static void wrong_type(struct check *c, const char *expected, const struct value *v)
{
	scoped_buf text = { 0 };

	buf_printf(&text, "expected %s, got ", expected);
	if (strcmp(expected, "string") == 0) {
		buf_add_str(&text, "&value.valueUnstructured{Value:");
		go_print_syntax(&text, v);
		buf_add_byte(&text, '}');
	} else if (strncmp(expected, "numeric", 7) == 0) {
		buf_add_str(&text, go_type_name(v));
	} else {
		buf_add_str(&text, "&{");
		go_print(&text, v);
		buf_add_byte(&text, '}');
	}
	buf_add_byte(&text, 0);
	add_problem(c, (const char *)text.data);
}

static bool is_number(const struct value *v)
{
	return v->type == VALUE_NUMBER || v->type == VALUE_INT || v->type == VALUE_DOUBLE;
}

static bool is_text(const struct value *v)
{
	return v->type == VALUE_STRING || v->type == VALUE_BYTES;
}

/* Quantities and int-or-strings may be numbers or strings: "untyped" scalars. */
static void check_scalar(struct check *c, const struct schema_field *f, const struct value *v)
{
	switch (f->type) {
	case FIELD_BOOL:
		if (v->type != VALUE_BOOL)
			wrong_type(c, "boolean", v);
		break;
	case FIELD_INT32:
	case FIELD_INT64:
	case FIELD_DOUBLE:
		if (!is_number(v))
			wrong_type(c, "numeric (int or float)", v);
		break;
	case FIELD_STRING:
	case FIELD_BYTES:
	case FIELD_TIME:
	case FIELD_MICRO_TIME:
		if (!is_text(v))
			wrong_type(c, "string", v);
		break;
	case FIELD_QUANTITY:
	case FIELD_INT_OR_STRING:
	case FIELD_DURATION:
		if (!is_text(v) && !is_number(v) && v->type != VALUE_BOOL)
			wrong_type(c, "any scalar", v);
		break;
	default:
		break;
	}
}

static void check_item(struct check *c, const struct apply_schema *inner,
		       const struct path_element *e, const struct value *v)
{
	size_t len = c->path.len;

	path_element_write(e, &c->path);
	check_value(c, inner, v);
	c->path.len = len;
}

static void check_atomic_list(struct check *c, const struct apply_schema *p, const struct value *v)
{
	struct apply_schema inner = apply_schema_of_element(p);

	for (uint32_t i = 0; i < value_item_count(v); i++) {
		struct path_element e = { PATH_INDEX, value_int(i) };

		check_item(c, &inner, &e, value_item(v, i));
	}
}

static void check_list(struct check *c, const struct apply_schema *p, const struct value *v)
{
	struct apply_schema inner = apply_schema_of_element(p);
	struct apply_items items;

	c->longest = max(c->longest, (size_t)v->len);
	apply_index(c->arena, p, v, &items);
	for (uint32_t i = 0; i < value_item_count(v); i++) {
		const struct apply_item *first;
		scoped_buf shown = { 0 };
		struct path_element e;
		const char *why;

		if (!apply_item_element(c->arena, p, value_item(v, i), &e, &why)) {
			add_problem(c, arena_printf(c->arena, "element %u: %s", i, why));
			return;
		}
		first = apply_find(&items, &e);
		if (first->at != i) {
			path_element_write(&e, &shown);
			buf_add_byte(&shown, 0);
			add_problem(c, arena_printf(c->arena, "duplicate entries for key %s",
						    (const char *)shown.data));
		}
		check_item(c, &inner, &e, value_item(v, i));
	}
}

static bool is_type_meta(const struct apply_schema *p, const struct member *m)
{
	return p->form == APPLY_STRUCT && (p->type.message->flags & MESSAGE_TYPE_META) != 0 &&
	       (bytes_eq_str(member_key(m), "kind") || bytes_eq_str(member_key(m), "apiVersion"));
}

static void check_members(struct check *c, const struct apply_schema *p, const struct value *v)
{
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);
		struct path_element e = path_field(member_key(m));
		size_t len = c->path.len;
		struct apply_schema inner;
		bool named;

		if (is_type_meta(p, m))
			continue;
		path_element_write(&e, &c->path);
		/* OpenAPI cannot tell a built-in struct without fields from a free-form object. */
		if (apply_schema_of_member(p, m, &inner, &named))
			check_value(c, &inner, &m->value);
		else if (p->type.schema != &schema_builtin || p->type.message->flat_count > 0)
			add_problem(c, "field not declared in schema");
		c->path.len = len;
	}
}

static void check_value(struct check *c, const struct apply_schema *p, const struct value *v)
{
	if (v->type == VALUE_NULL)
		return;
	switch (p->form) {
	case APPLY_LIST:
		if (v->type != VALUE_LIST)
			wrong_type(c, "list", v);
		else if (p->atomic)
			check_atomic_list(c, p, v);
		else
			check_list(c, p, v);
		break;
	case APPLY_STRUCT:
	case APPLY_MAP:
		if (v->type != VALUE_OBJECT)
			wrong_type(c, "map", v);
		else
			check_members(c, p, v);
		break;
	case APPLY_LEAF:
		/* Validation reports an int-or-string of a custom kind, with its field. */
		if (p->field != NULL &&
		    (p->type.schema == &schema_builtin || p->field->type != FIELD_INT_OR_STRING))
			check_scalar(c, p->field, v);
		break;
	case APPLY_ANY:
		break;
	}
}

const char *apply_check(struct arena *a, struct type t, const struct value *applied,
			size_t *ret_longest)
{
	struct check c = { .arena = a };
	struct apply_schema p = apply_schema_of_object(t);
	scoped_buf text = { 0 };

	check_value(&c, &p, applied);
	buf_deinit(&c.path);
	*ret_longest = c.longest;
	if (c.count == 0)
		return NULL;
	if (c.count == 1)
		return c.problems[0];
	buf_add_str(&text, "errors:");
	for (size_t i = 0; i < c.count; i++)
		buf_printf(&text, "\n  %s", c.problems[i]);
	return arena_dup(a, text.data, text.len);
}
