/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: checks and reads the fields of Middlewares. Their definition may be Traefik's of any version, or
 * Tripod's, which has no schema.
 */
#include "api/machinery/tripod/ingress_path.h"
#include "ctrl/gateway/guards.h"

/* Blocks of YAML have line ends. As in Traefik, they become blanks. */
const char *guards_read_text(struct guards *g, const struct value *v)
{
	char *text = arena_text(g->a, bytes_trim(value_bytes(v), " \t\r\n"));

	for (char *c = strpbrk(text, "\r\n"); c != NULL; c = strpbrk(c, "\r\n"))
		*c = ' ';
	return text;
}

const char *guards_join(struct guards *g, const struct value *list)
{
	scoped_buf text = { 0 };

	VALUE_FOR(item, list)
		buf_printf(&text, "%s%s", text.len > 0 ? "," : "", guards_read_text(g, item));
	return arena_text(g->a, buf_bytes(&text));
}

void guards_check_pattern(struct guards *g, struct bytes pattern)
{
	const char *why;

	if (!guards_spend(g, gateway_pattern_cost(pattern)))
		return;
	why = ingress_path_check(g->a, pattern);
	if (why != NULL)
		guards_refuse(g, "invalid regular expression: %s", why);
}

const char *guards_widen_pattern(struct guards *g, const struct value *v)
{
	return arena_printf(g->a, ".*?(?:%s).*", value_cstr(g->a, v));
}

static bool is_text(const struct value *v)
{
	const struct bytes text = value_bytes(v);

	for (size_t i = 0; i < text.len; i++) {
		const uint8_t c = text.data[i];

		if (c == 0x7f || (c < ' ' && c != '\t' && c != '\r' && c != '\n'))
			return false;
	}
	return v->type == VALUE_STRING;
}

static bool is_header(const struct value *v)
{
	return gateway_header_name_check(v) == NULL;
}

static bool is_list_of(const struct value *v, bool (*is_valid)(const struct value *item))
{
	for (size_t i = 0; i < value_item_count(v); i++)
		if (!is_valid(value_item(v, i)))
			return false;
	return v->type == VALUE_LIST;
}

static bool is_header_map(const struct value *v)
{
	for (size_t i = 0; i < value_member_count(v); i++) {
		const struct member *m = value_member_at(v, i);
		const struct value name = value_text(member_key(m));

		if (!is_header(&name) || !is_text(&m->value))
			return false;
	}
	return v->type == VALUE_OBJECT;
}

/* Returns what the value should be; NULL: it is that. */
static const char *check_type(const struct value *v, enum guard_type type)
{
	switch (type) {
	case GUARD_FLAG:
		return v->type == VALUE_BOOL ? NULL : "true or false";
	case GUARD_NUMBER:
		return v->type == VALUE_INT && v->integer >= 0 ? NULL : "a whole number from 0";
	case GUARD_TEXT:
		return is_text(v) ? NULL : "a string without control characters";
	case GUARD_TEXTS:
		return is_list_of(v, is_text) ? NULL : "a list of strings";
	case GUARD_HEADER:
		return value_is(v, "") || is_header(v) ? NULL : "the name of a header";
	case GUARD_HEADERS:
		return is_list_of(v, is_header) ? NULL : "a list of headers that may be modified";
	case GUARD_HEADER_MAP:
		return is_header_map(v) ? NULL
					: "a map from headers that may be modified to strings";
	case GUARD_OBJECT:
		return v->type == VALUE_OBJECT ? NULL : "an object";
	case GUARD_OTHER:
	case GUARD_IGNORED:
		break;
	}
	return NULL;
}

static void check_field(struct guards *g, const struct member *m, const struct guard_field *field)
{
	const char *name = arena_text(g->a, member_key(m)), *expected;

	while (field->name != NULL && !bytes_eq_str(member_key(m), field->name))
		field++;
	if (field->name == NULL) {
		if (!value_empty(&m->value))
			guards_refuse(g, "the field %.64s is not supported", name);
		return;
	}
	if (field->type == GUARD_IGNORED && !value_empty(&m->value))
		guards_warn(g, "the field %s has no effect", name);
	expected = check_type(&m->value, field->type);
	if (expected != NULL && m->value.type != VALUE_NULL)
		guards_refuse(g, "%s must be %s", name, expected);
}

bool guards_check_fields(struct guards *g, const struct value *object,
			 const struct guard_field *fields)
{
	if (object != NULL && object->type != VALUE_OBJECT && object->type != VALUE_NULL)
		guards_refuse(g, "an object with fields such as %s is expected", fields[0].name);
	for (size_t i = 0; i < value_member_count(object) && g->fault.reason == NULL; i++)
		check_field(g, value_member_at(object, i), fields);
	return g->fault.reason == NULL;
}
