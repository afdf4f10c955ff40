/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: types, their names, and assignability with type inference. Unification works as in cel-go's
 * checker: a parameter keeps the type inferred for it, which is generalized when another compatible
 * type is found.
 */
#include <stdio.h>

#include "api/machinery/cel/cel_ast.h"
#include "base/array.h"

#define WEIGHT_MAX 500
#define STEPS_MAX  10000000
#define TEXT_MAX   4096

#define SIMPLE(id, kind_, text) const struct cel_type id = { .kind = (kind_), .name = (text) }
SIMPLE(cel_dyn, CEL_DYN, "dyn");
SIMPLE(cel_null, CEL_NULL, "null");
SIMPLE(cel_bool, CEL_BOOL, "bool");
SIMPLE(cel_int, CEL_INT, "int");
SIMPLE(cel_uint, CEL_UINT, "uint");
SIMPLE(cel_double, CEL_DOUBLE, "double");
SIMPLE(cel_string, CEL_STRING, "string");
SIMPLE(cel_bytes, CEL_BYTES, "bytes");
SIMPLE(cel_timestamp, CEL_TIMESTAMP, "timestamp");
SIMPLE(cel_duration, CEL_DURATION, "duration");
SIMPLE(cel_quantity_type, CEL_OPAQUE, "kubernetes.Quantity");
SIMPLE(cel_url_type, CEL_OPAQUE, "kubernetes.URL");
SIMPLE(cel_ip_type, CEL_OPAQUE, "net.IP");
SIMPLE(cel_cidr_type, CEL_OPAQUE, "net.CIDR");
SIMPLE(cel_format_type, CEL_OPAQUE, "kubernetes.NamedFormat");
SIMPLE(cel_semver_type, CEL_OPAQUE, "kubernetes.Semver");
SIMPLE(cel_authorizer_type, CEL_OPAQUE, "kubernetes.authorization.Authorizer");
SIMPLE(cel_path_check_type, CEL_OPAQUE, "kubernetes.authorization.PathCheck");
SIMPLE(cel_group_check_type, CEL_OPAQUE, "kubernetes.authorization.GroupCheck");
SIMPLE(cel_resource_check_type, CEL_OPAQUE, "kubernetes.authorization.ResourceCheck");
SIMPLE(cel_decision_type, CEL_OPAQUE, "kubernetes.authorization.Decision");

const struct cel_type *cel_authorizer(void)
{
	return &cel_authorizer_type;
}

const struct cel_type *cel_resource_check(void)
{
	return &cel_resource_check_type;
}

static uint32_t weight_of(const struct cel_type *t)
{
	return t == NULL ? 0 : max(t->weight, 1U);
}

/* {a: a} has twice the size of the type of a, so nesting would grow exponentially. */
const struct cel_type *cel_type_new(struct arena *a, enum cel_kind kind, const char *name,
				    const struct cel_type *first, const struct cel_type *second)
{
	uint32_t weight = 1 + weight_of(first) + weight_of(second);
	struct cel_type *t;

	if (weight > WEIGHT_MAX)
		return &cel_dyn;
	t = ARENA_NEW(a, struct cel_type);
	t->kind = (uint8_t)kind;
	t->name = name;
	t->params[0] = first;
	t->params[1] = second;
	t->weight = weight;
	return t;
}

const struct cel_type *cel_list_of(struct arena *a, const struct cel_type *items)
{
	return cel_type_new(a, CEL_LIST, "list", items, NULL);
}

const struct cel_type *cel_map_of(struct arena *a, const struct cel_type *keys,
				  const struct cel_type *values)
{
	return cel_type_new(a, CEL_MAP, "map", keys, values);
}

static void write_type(struct buf *out, const struct cel_type *t)
{
	if (out->len > TEXT_MAX) {
		buf_add_str(out, "...");
		return;
	}
	buf_printf(out, "%.*s", TEXT_MAX, t->kind == CEL_ERROR ? "!error!" : t->name);
	for (size_t i = 0; i < 2 && t->params[i] != NULL; i++) {
		buf_add_str(out, i == 0 ? "(" : ", ");
		write_type(out, t->params[i]);
	}
	if (t->params[0] != NULL)
		buf_add_byte(out, ')');
}

const char *cel_type_text(struct arena *a, const struct cel_type *t)
{
	scoped_buf text = { 0 };

	write_type(&text, t);
	return arena_text(a, buf_bytes(&text));
}

/* ---- field names ---- */

static bool is_word(const char *name)
{
	for (const char *c = name; *c != '\0'; c++) {
		bool letter = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || *c == '_';

		if (!letter && (c == name || *c < '0' || *c > '9'))
			return false;
	}
	return name[0] != '\0';
}

static bool is_reserved(const char *name)
{
	static const char *const words[] = { "true",     "false",  "null",     "in",   "as",
					     "break",    "const",  "continue", "else", "for",
					     "function", "if",     "import",   "let",  "loop",
					     "package",  "return", "var",      "void", "while",
					     "namespace" };

	for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
		if (strcmp(words[i], name) == 0)
			return true;
	}
	return false;
}

const char *cel_escape(struct arena *a, const char *name)
{
	static const struct {
		const char *from, *to;
	} signs[] = { { "__", "__underscores__" },
		      { ".", "__dot__" },
		      { "-", "__dash__" },
		      { "/", "__slash__" } };
	scoped_buf out = { 0 };

	if (is_reserved(name))
		return arena_printf(a, "__%s__", name);
	if (name[0] >= '0' && name[0] <= '9')
		return NULL;
	for (const char *c = name; *c != '\0';) {
		size_t i = 0;

		while (i < ARRAY_SIZE(signs) &&
		       strncmp(c, signs[i].from, strlen(signs[i].from)) != 0)
			i++;
		if (i < ARRAY_SIZE(signs)) {
			buf_add_str(&out, signs[i].to);
			c += strlen(signs[i].from);
		} else {
			buf_add_byte(&out, (uint8_t)*c++);
		}
	}
	buf_add_byte(&out, 0);
	return is_word((const char *)out.data) ? arena_strdup(a, (const char *)out.data) : NULL;
}

static const struct cel_field *find_field(const struct cel_type *object, const char *name)
{
	size_t low = 0, high = object->field_count;

	while (low < high) {
		size_t middle = (low + high) / 2;
		int order = strcmp(name, object->fields[middle].name);

		if (order == 0)
			return &object->fields[middle];
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

const struct cel_field *cel_field_find(const struct cel_type *object, const char *name)
{
	const struct cel_field *f = find_field(object, name);
	char escaped[16]; /* The longest reserved word has nine letters. */

	if (f != NULL || !is_reserved(name))
		return f;
	snprintf(escaped, sizeof(escaped), "__%s__", name);
	return find_field(object, escaped);
}

/* ---- type parameters ---- */

const struct cel_type *cel_fresh_param(struct cel_bindings *b)
{
	struct cel_type *t = ARENA_NEW(b->arena, struct cel_type);

	ARENA_GROW(b->arena, b->to, b->count, b->cap);
	t->kind = CEL_PARAM;
	t->name = arena_printf(b->arena, "_var%zu", b->count);
	t->number = (uint32_t)b->count;
	b->to[b->count++] = NULL;
	return t;
}

static void bind_param(struct cel_bindings *b, const struct cel_type *param,
		       const struct cel_type *to)
{
	ARENA_GROW(b->arena, b->log, b->log_count, b->log_cap);
	b->log[b->log_count++] = (struct cel_binding){ param, b->to[param->number] };
	b->to[param->number] = to;
}

static void undo_bindings(struct cel_bindings *b)
{
	while (b->log_count > 0) {
		const struct cel_binding *l = &b->log[--b->log_count];

		b->to[l->param->number] = l->to;
	}
}

/* Returns false when the search takes too long and must be abandoned. */
static bool count_step(struct cel_bindings *b)
{
	return ++b->steps < STEPS_MAX;
}

bool cel_is_same(const struct cel_type *a, const struct cel_type *b)
{
	if (a == b)
		return true;
	if (a->kind != b->kind || a->kind == CEL_PARAM)
		return false;
	if ((a->kind == CEL_OBJECT || a->kind == CEL_OPAQUE) && strcmp(a->name, b->name) != 0)
		return false;
	for (size_t i = 0; i < 2; i++) {
		if ((a->params[i] == NULL) != (b->params[i] == NULL) ||
		    (a->params[i] != NULL && !cel_is_same(a->params[i], b->params[i])))
			return false;
	}
	return true;
}

static bool is_less_specific(const struct cel_type *a, const struct cel_type *b)
{
	if (a->kind == CEL_DYN || a->kind == CEL_PARAM)
		return true;
	if (b->kind == CEL_DYN || b->kind == CEL_PARAM || a->kind != b->kind)
		return false;
	if (a->kind == CEL_TYPE)
		return true;
	if (a->kind != CEL_LIST && a->kind != CEL_MAP && a->kind != CEL_OPTIONAL)
		return cel_is_same(a, b);
	return is_less_specific(a->params[0], b->params[0]) &&
	       (a->params[1] == NULL || is_less_specific(a->params[1], b->params[1]));
}

const struct cel_type *cel_more_general(const struct cel_type *a, const struct cel_type *b)
{
	return is_less_specific(a, b) ? a : b;
}

/* Whether the type contains the parameter; such a parameter could never be resolved. */
static bool contains_param(struct cel_bindings *b, const struct cel_type *param,
			   const struct cel_type *in)
{
	if (in == NULL)
		return false;
	if (in == param || !count_step(b))
		return true;
	if (in->kind == CEL_PARAM)
		return contains_param(b, param, b->to[in->number]);
	return contains_param(b, param, in->params[0]) || contains_param(b, param, in->params[1]);
}

static bool is_assignable(struct cel_bindings *b, const struct cel_type *from,
			  const struct cel_type *to);

/* Whether the parameter can have this type. */
static bool fits_param(struct cel_bindings *b, const struct cel_type *t,
		       const struct cel_type *param, bool *ret_known)
{
	const struct cel_type *known = b->to[param->number], *general;

	*ret_known = true;
	if (t == param)
		return true;
	if (known != NULL) {
		if (cel_is_same(t, known))
			return true;
		if (!is_assignable(b, t, known))
			return false;
		general = cel_more_general(t, known);
		if (!contains_param(b, param, general))
			bind_param(b, param, general);
		return true;
	}
	*ret_known = false;
	if (contains_param(b, param, t))
		return false;
	bind_param(b, param, t);
	return true;
}

static bool may_be_null(const struct cel_type *t)
{
	return t->kind == CEL_NULL || t->kind == CEL_OBJECT || t->kind == CEL_OPAQUE ||
	       t->kind == CEL_OPTIONAL || t->kind == CEL_TIMESTAMP || t->kind == CEL_DURATION;
}

static bool is_assignable(struct cel_bindings *b, const struct cel_type *from,
			  const struct cel_type *to)
{
	bool known = false;

	if (!count_step(b))
		return false;
	if (to->kind == CEL_PARAM) {
		if (fits_param(b, from, to, &known))
			return true;
		if (known)
			return false;
	}
	if (from->kind == CEL_PARAM)
		return fits_param(b, to, from, &known);
	if (from->kind == CEL_DYN || from->kind == CEL_ERROR || to->kind == CEL_DYN ||
	    to->kind == CEL_ERROR)
		return true;
	if (from->kind == CEL_NULL)
		return may_be_null(to);
	if (to->kind == CEL_NULL)
		return may_be_null(from);
	if (from->kind != to->kind)
		return false;
	if (from->kind == CEL_TYPE)
		return true;
	if (from->kind == CEL_OBJECT || from->kind == CEL_OPAQUE)
		return strcmp(from->name, to->name) == 0;
	for (size_t i = 0; i < 2; i++) {
		if (from->params[i] != NULL && !is_assignable(b, from->params[i], to->params[i]))
			return false;
	}
	return true;
}

bool cel_assignable(struct cel_bindings *b, const struct cel_type *const *from,
		    const struct cel_type *const *to, size_t count)
{
	b->log_count = 0;
	for (size_t i = 0; i < count; i++) {
		if (!is_assignable(b, from[i], to[i])) {
			undo_bindings(b);
			return false;
		}
	}
	return true;
}

const struct cel_type *cel_resolve(struct cel_bindings *b, const struct cel_type *t, bool unknown)
{
	const struct cel_type *first, *second;

	if (!count_step(b))
		return &cel_dyn;
	if (t->kind == CEL_PARAM) {
		if (b->to[t->number] != NULL)
			return cel_resolve(b, b->to[t->number], unknown);
		return unknown ? &cel_dyn : t;
	}
	if (t->params[0] == NULL)
		return t;
	first = cel_resolve(b, t->params[0], unknown);
	second = t->params[1] == NULL ? NULL : cel_resolve(b, t->params[1], unknown);
	if (first == t->params[0] && second == t->params[1])
		return t;
	return cel_type_new(b->arena, t->kind, t->name, first, second);
}
