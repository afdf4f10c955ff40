/* SPDX-License-Identifier: Apache-2.0 */
/* step: converts the result of an expression to JSON: timestamps and durations as strings, bytes as
 * base64. */
#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/timestamp.h"

static struct value from_time(struct arena *a, const struct cel_value *v)
{
	const struct timestamp t = { v->integer, (int32_t)v->len };
	char *text = arena_alloc(a, TIMESTAMP_TEXT_MAX);

	timestamp_format(&t, false, text);
	return value_str(text);
}

static struct value from_duration(struct arena *a, const struct cel_value *v)
{
	char *text = arena_alloc(a, TIMESTAMP_TEXT_MAX);

	duration_format(v->integer, text);
	return value_str(text);
}

static struct value from_list(struct cel_run *run, const struct cel_value *v)
{
	struct value list = value_list();

	for (size_t i = 0; i < v->len; i++) {
		struct cel_value item = cel_item(run, v, i);

		value_append(run->arena, &list, cel_to_json(run, &item));
	}
	return list;
}

static struct value from_map(struct cel_run *run, const struct cel_value *v)
{
	struct value object = value_object();

	for (size_t i = 0; i < v->len; i++) {
		struct cel_value key, item = cel_entry(run, v, i, &key);

		if (key.kind == CEL_STRING)
			value_set_key(run->arena, &object, cel_bytes_of(&key),
				      cel_to_json(run, &item));
	}
	return object;
}

struct value cel_to_json(struct cel_run *run, const struct cel_value *v)
{
	/* A result can contain one value many times, each of which takes memory here. */
	if (!cel_spend(run, 0))
		return value_null();
	if (v->is_data)
		return value_copy(run->arena, v->data);
	switch (v->kind) {
	case CEL_BOOL:
		return value_bool(v->boolean);
	case CEL_INT:
		return value_int(v->integer);
	case CEL_UINT:
		return value_int((int64_t)v->natural);
	case CEL_DOUBLE:
		return value_double(v->number);
	case CEL_STRING:
		return value_text(cel_bytes_of(v));
	case CEL_BYTES:
		return value_typed_text(VALUE_BYTES, BYTES(v->text, v->len));
	case CEL_TIMESTAMP:
		return from_time(run->arena, v);
	case CEL_DURATION:
		return from_duration(run->arena, v);
	case CEL_LIST:
		return from_list(run, v);
	case CEL_MAP:
		return from_map(run, v);
	case CEL_OPTIONAL:
		return v->len == 0 ? value_null() : cel_to_json(run, v->items);
	default:
		return value_null();
	}
}
