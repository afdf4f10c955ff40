/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: prints decoded JSON as Go's fmt does: maps with sorted keys, numbers as int64 or float64.
 */
#include "api/machinery/go_print.h"
#include "api/machinery/double_text.h"
#include "api/machinery/codec/json.h"

static int compare_members(const void *a, const void *b)
{
	const struct member *const *x = a, *const *y = b;

	return bytes_cmp(member_key(*x), member_key(*y));
}

static const struct member **sorted_members(const struct value *v, uint32_t count)
{
	const struct member **order = mem_alloc((count + 1) * sizeof(void *));

	for (uint32_t i = 0; i < count; i++)
		order[i] = value_member_at(v, i);
	qsort(order, count, sizeof(void *), compare_members);
	return order;
}

static struct value number_of(const struct value *v)
{
	return v->type == VALUE_NUMBER ? json_number(value_bytes(v)) : *v;
}

const char *go_type_name(const struct value *v)
{
	struct value n = number_of(v);

	switch (n.type) {
	case VALUE_BOOL:
		return "bool";
	case VALUE_INT:
		return "int64";
	case VALUE_DOUBLE:
		return "float64";
	case VALUE_LIST:
		return "[]interface {}";
	case VALUE_OBJECT:
		return "map[string]interface {}";
	case VALUE_NULL:
		return "<nil>";
	default:
		return "string";
	}
}

static void print_scalar(struct buf *out, const struct value *v, const char *null)
{
	struct value n = number_of(v);

	switch (n.type) {
	case VALUE_BOOL:
		buf_add_str(out, n.boolean ? "true" : "false");
		break;
	case VALUE_INT:
		json_write_int(out, n.integer);
		break;
	case VALUE_DOUBLE:
		double_write(out, n.number, DOUBLE_GO);
		break;
	case VALUE_NULL:
		buf_add_str(out, null);
		break;
	default:
		buf_add(out, value_chars(v), v->len);
	}
}

void go_print(struct buf *out, const struct value *v)
{
	const struct member **order;
	uint32_t count;

	if (v->type == VALUE_LIST) {
		buf_add_byte(out, '[');
		for (uint32_t i = 0; i < value_item_count(v); i++) {
			if (i > 0)
				buf_add_byte(out, ' ');
			go_print(out, value_item(v, i));
		}
		buf_add_byte(out, ']');
		return;
	}
	if (v->type != VALUE_OBJECT) {
		print_scalar(out, v, "<nil>");
		return;
	}
	count = value_member_count(v);
	order = sorted_members(v, count);
	buf_add_str(out, "map[");
	for (uint32_t i = 0; i < count; i++) {
		if (i > 0)
			buf_add_byte(out, ' ');
		buf_add(out, order[i]->key, order[i]->key_len);
		buf_add_byte(out, ':');
		go_print(out, &order[i]->value);
	}
	buf_add_byte(out, ']');
	free(order);
}

static void print_syntax_object(struct buf *out, const struct value *v)
{
	const uint32_t count = value_member_count(v);
	const struct member **order = sorted_members(v, count);

	buf_add_str(out, "map[string]interface {}{");
	for (uint32_t i = 0; i < count; i++) {
		if (i > 0)
			buf_add_str(out, ", ");
		json_write_string(out, member_key(order[i]));
		buf_add_byte(out, ':');
		go_print_syntax(out, &order[i]->value);
	}
	buf_add_byte(out, '}');
	free(order);
}

void go_print_syntax(struct buf *out, const struct value *v)
{
	switch (v->type) {
	case VALUE_LIST:
		buf_add_str(out, "[]interface {}{");
		for (uint32_t i = 0; i < value_item_count(v); i++) {
			if (i > 0)
				buf_add_str(out, ", ");
			go_print_syntax(out, value_item(v, i));
		}
		buf_add_byte(out, '}');
		break;
	case VALUE_OBJECT:
		print_syntax_object(out, v);
		break;
	case VALUE_STRING:
		json_write_string(out, value_bytes(v));
		break;
	default:
		print_scalar(out, v, "interface {}(nil)");
	}
}

const char *go_json_word(const struct value *v)
{
	switch (v->type) {
	case VALUE_BOOL:
		return "bool";
	case VALUE_STRING:
	case VALUE_BYTES:
		return "string";
	case VALUE_LIST:
		return "array";
	case VALUE_OBJECT:
		return "object";
	case VALUE_NULL:
		return "null";
	default:
		return "number";
	}
}

const char *go_label_selector(struct arena *a, const struct value *selector)
{
	const struct value *labels = value_get(selector, "matchLabels");
	const struct value *rules = value_get(selector, "matchExpressions");
	scoped_buf out = { 0 };

	if (selector == NULL)
		return "nil";
	buf_add_str(&out, "&LabelSelector{MatchLabels:map[string]string{");
	for (size_t i = 0; i < value_member_count(labels); i++) {
		struct bytes key = member_key(value_member_at(labels, i));

		buf_printf(&out, "%.*s: %s,", BYTES_ARGS(key),
			   value_cstr(a, &value_member_at(labels, i)->value));
	}
	buf_add_str(&out, "},MatchExpressions:[]LabelSelectorRequirement{");
	VALUE_FOR(r, rules) {
		const struct value *values = value_get(r, "values");

		buf_printf(&out, "LabelSelectorRequirement{Key:%s,Operator:%s,Values:[",
			   value_get_cstr(a, r, "key"), value_get_cstr(a, r, "operator"));
		for (size_t k = 0; k < value_count(values); k++)
			buf_printf(&out, "%s%s", k > 0 ? " " : "",
				   value_cstr(a, value_at(values, k)));
		buf_add_str(&out, "],},");
	}
	buf_add_str(&out, "},}");
	return arena_text(a, buf_bytes(&out));
}

const char *go_type_meta_error(struct arena *a, const struct value *v)
{
	static const char *const names[] = { "apiVersion", "kind" };

	if (v->type != VALUE_OBJECT && v->type != VALUE_NULL)
		return arena_printf(a,
				    "json: cannot unmarshal %s into Go value of type struct { "
				    "APIVersion string \"json:\\\"apiVersion,omitempty\\\"\"; Kind "
				    "string \"json:\\\"kind,omitempty\\\"\" }",
				    go_json_word(v));
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const struct value *member = value_get(v, names[i]);

		if (member != NULL && member->type != VALUE_STRING && member->type != VALUE_NULL)
			return arena_printf(a,
					    "json: cannot unmarshal %s into Go struct field .%s of "
					    "type string",
					    go_json_word(member), names[i]);
	}
	return NULL;
}
