/* SPDX-License-Identifier: Apache-2.0 */
/* step: values: JSON seen through its type, items and members, equality and order. Data is never
 * copied: a list of a million items costs nothing until it is iterated. */
#include <math.h>
#include <stdio.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/encoding.h"
#include "base/limits.h"

struct cel_value cel_text(const char *text)
{
	return cel_from_bytes(BYTES_STR(text));
}

struct cel_value cel_failure(struct cel_run *run, const char *fmt, ...)
{
	scoped_free char *text = NULL;
	va_list args;

	va_start(args, fmt);
	if (vasprintf(&text, fmt, args) < 0)
		text = mem_strdup("");
	va_end(args);
	return (struct cel_value){ .kind = CEL_ERROR, .text = arena_strdup(run->arena, text) };
}

struct cel_value cel_no_overload(void)
{
	return (struct cel_value){ .kind = CEL_ERROR, .text = "no such overload" };
}

struct cel_value cel_out_of_budget(void)
{
	return (struct cel_value){ .kind = CEL_ERROR,
				   .text = "operation cancelled: actual cost limit exceeded" };
}

/* Number of small steps of a function that cost one unit. */
#define STEP_PART 64

/* Memory used by results is charged as well. */
bool cel_spend(struct cel_run *run, uint64_t cost)
{
	run->cost = run->cost + cost < run->cost ? UINT64_MAX : run->cost + cost;
	if (run->cost > run->limit ||
	    run->arena->used - run->arena_before > (size_t)LIMIT_CEL_VALUE_BYTES)
		run->exhausted = true;
	return !run->exhausted;
}

bool cel_spend_text(struct cel_run *run, const struct cel_value *v, enum cel_pass pass)
{
	/* Versions and URLs have the length of their text. */
	const bool has_text =
		v->kind == CEL_STRING || v->kind == CEL_BYTES || v->kind == CEL_OPAQUE;

	return cel_spend(run, has_text ? v->len / (uint32_t)pass : 0);
}

struct cel_value cel_some(struct cel_run *run, struct cel_value v)
{
	struct cel_value *kept;

	if (v.kind == CEL_ERROR)
		return v;
	kept = arena_dup(run->arena, &v, sizeof(v));
	return (struct cel_value){ .kind = CEL_OPTIONAL, .len = 1, .items = kept };
}

size_t cel_characters(struct bytes text)
{
	size_t n = 0;

	for (size_t i = 0; i < text.len; i++)
		n += (text.data[i] & 0xc0) != 0x80;
	return n;
}

const char *cel_kind_name(const struct cel_value *v)
{
	static const char *const names[] = {
		[CEL_ERROR] = "error",   [CEL_NULL] = "null_type",
		[CEL_BOOL] = "bool",     [CEL_INT] = "int",
		[CEL_UINT] = "uint",     [CEL_DOUBLE] = "double",
		[CEL_STRING] = "string", [CEL_BYTES] = "bytes",
		[CEL_LIST] = "list",     [CEL_TIMESTAMP] = "google.protobuf.Timestamp",
		[CEL_MAP] = "map",       [CEL_DURATION] = "google.protobuf.Duration",
		[CEL_OBJECT] = "object", [CEL_OPTIONAL] = "optional_type",
		[CEL_TYPE] = "type",     [CEL_OPAQUE] = "opaque",
	};

	return v->kind == CEL_OPAQUE ? v->type->name : names[v->kind];
}

const char *cel_type_name(const struct cel_type *t)
{
	if (t->kind >= CEL_OBJECT)
		return t->name;
	return cel_kind_name(&(struct cel_value){ .kind = t->kind });
}

/* ---- JSON ---- */

static struct cel_value take_error(struct arena *a, struct err *e)
{
	struct cel_value v = { .kind = CEL_ERROR, .text = arena_strdup(a, e->message) };

	err_free(e);
	return v;
}

static struct cel_value from_base64(struct arena *a, struct bytes text)
{
	uint8_t *out = arena_alloc(a, BASE64_DECODED_MAX(text.len));
	size_t len;

	if (!base64_decode(text, out, &len))
		return (struct cel_value){ .kind = CEL_ERROR, .text = "invalid base64 text" };
	return (struct cel_value){ .kind = CEL_BYTES, .len = (uint32_t)len, .text = (char *)out };
}

/* Strings whose format has its own CEL type. */
static struct cel_value from_text(struct arena *a, struct bytes text, const struct cel_type *type)
{
	struct timestamp t;
	int64_t nanos;
	struct err *e;

	if (type == NULL || type->kind == CEL_STRING || type->kind == CEL_DYN)
		return cel_from_bytes(text);
	if (type->kind == CEL_BYTES)
		return from_base64(a, text);
	if (type->kind == CEL_DURATION) {
		e = duration_parse(text, &nanos);
		return e != NULL ? take_error(a, e)
				 : (struct cel_value){ .kind = CEL_DURATION, .integer = nanos };
	}
	if (type->kind == CEL_TIMESTAMP) {
		if (text.len == 10) /* Format "date". */
			text = BYTES_STR(arena_printf(a, "%.10sT00:00:00Z", text.data));
		e = timestamp_parse(text, false, &t);
		return e != NULL ? take_error(a, e)
				 : (struct cel_value){ .kind = CEL_TIMESTAMP,
						       .len = (uint32_t)t.nanos,
						       .integer = t.seconds };
	}
	return cel_from_bytes(text);
}

struct cel_value cel_from_json(struct arena *a, const struct value *v, const struct cel_type *type)
{
	struct value *tree, number;

	if (v == NULL)
		return (struct cel_value){ .kind = CEL_NULL };
	switch (v->type) {
	case VALUE_BOOL:
		return cel_from_bool(v->boolean);
	case VALUE_INT:
		return type != NULL && type->kind == CEL_DOUBLE
			       ? cel_from_double((double)v->integer)
			       : cel_from_int(v->integer);
	case VALUE_DOUBLE:
		return type != NULL && type->kind == CEL_INT && fabs(v->number) < 9e18
			       ? cel_from_int((int64_t)v->number)
			       : cel_from_double(v->number);
	case VALUE_NUMBER:
		number = json_number(value_bytes(v));
		return cel_from_json(a, &number, type);
	case VALUE_STRING:
		return from_text(a, value_bytes(v), type);
	case VALUE_BYTES:
		return (struct cel_value){ .kind = CEL_BYTES,
					   .len = v->len,
					   .text = value_chars(v) };
	case VALUE_RAW:
		tree = arena_dup(a, v, sizeof(*v));
		err_free(value_expand(a, tree));
		return tree->type == VALUE_RAW ? cel_from_bytes(value_bytes(v))
					       : cel_from_json(a, tree, type);
	case VALUE_LIST:
		return (struct cel_value){
			.kind = CEL_LIST, .is_data = true, .len = v->len, .data = v, .type = type
		};
	case VALUE_OBJECT:
		return (struct cel_value){ .kind = type != NULL && type->kind == CEL_OBJECT
							   ? CEL_OBJECT
							   : CEL_MAP,
					   .is_data = true,
					   .len = v->len,
					   .data = v,
					   .type = type };
	default:
		return (struct cel_value){ .kind = CEL_NULL };
	}
}

/* ---- items and members ---- */

size_t cel_size(const struct cel_value *v)
{
	return v->kind == CEL_STRING ? cel_characters(cel_bytes_of(v)) : v->len;
}

struct cel_value cel_item(struct cel_run *run, const struct cel_value *list, size_t i)
{
	if (!list->is_data)
		return list->items[i];
	return cel_from_json(run->arena, value_item(list->data, i),
			     list->type == NULL ? NULL : list->type->params[0]);
}

static const struct cel_field *field_of_key(struct arena *a, const struct cel_type *t,
					    struct bytes key)
{
	const char *text = arena_text(a, key);
	const char *name = cel_escape(a, text);

	return name == NULL ? NULL : cel_field_find(t, name);
}

static const struct cel_type *member_type(struct arena *a, const struct cel_value *v,
					  struct bytes key)
{
	const struct cel_field *f;

	if (v->type == NULL || v->kind == CEL_MAP)
		return v->type == NULL ? NULL : v->type->params[1];
	f = field_of_key(a, v->type, key);
	return f == NULL ? NULL : f->type;
}

struct cel_value cel_entry(struct cel_run *run, const struct cel_value *map, size_t i,
			   struct cel_value *ret_key)
{
	const struct member *m;

	if (!map->is_data) {
		*ret_key = map->items[2 * i];
		return map->items[2 * i + 1];
	}
	m = value_member_at(map->data, i);
	*ret_key = cel_from_bytes(member_key(m));
	return cel_from_json(run->arena, &m->value, member_type(run->arena, map, member_key(m)));
}

bool cel_lookup(struct cel_run *run, const struct cel_value *map, const struct cel_value *key,
		struct cel_value *ret)
{
	const struct value *found;

	if (!map->is_data) {
		if (!cel_spend(run, map->len / STEP_PART))
			return false;
		for (size_t i = 0; i < map->len; i++) {
			if (!cel_equal(run, &map->items[2 * i], key))
				continue;
			*ret = map->items[2 * i + 1];
			return true;
		}
		if (!cel_is_by_domain(map))
			return false;
		*ret = (struct cel_value){ .kind = CEL_MAP };
		return true;
	}
	if (key->kind != CEL_STRING || !cel_spend_text(run, key, CEL_PASS_COMPARE))
		return false;
	found = value_get_key(map->data, cel_bytes_of(key));
	if (found == NULL)
		return false;
	*ret = cel_from_json(run->arena, found, member_type(run->arena, map, cel_bytes_of(key)));
	return true;
}

bool cel_member(struct cel_run *run, const struct cel_value *v, const char *name,
		struct cel_value *ret)
{
	const struct cel_value key = cel_text(name);
	const struct cel_field *f;
	const struct value *found;

	if (v->kind == CEL_MAP)
		return cel_lookup(run, v, &key, ret);
	if (!v->is_data) {
		*ret = v->record->get(v->record, run, BYTES_STR(name));
		return true; /* The type checker has verified that the field exists. */
	}
	f = cel_field_find(v->type, name);
	found = f == NULL ? NULL : value_get(v->data, f->key);
	if (found == NULL || found->type == VALUE_NULL)
		return false;
	*ret = cel_from_json(run->arena, found, f->type);
	return true;
}

/* ---- order ---- */

static bool is_number(const struct cel_value *v)
{
	return v->kind == CEL_INT || v->kind == CEL_UINT || v->kind == CEL_DOUBLE;
}

static double as_double(const struct cel_value *v)
{
	return v->kind == CEL_INT    ? (double)v->integer
	       : v->kind == CEL_UINT ? (double)v->natural
				     : v->number;
}

#define ORDER(a, b) ((a) < (b) ? -1 : (a) > (b))

static int compare_numbers(const struct cel_value *a, const struct cel_value *b)
{
	if (a->kind == CEL_DOUBLE || b->kind == CEL_DOUBLE) {
		double x = as_double(a), y = as_double(b);

		return isnan(x) || isnan(y) ? 2 : ORDER(x, y);
	}
	if (a->kind == b->kind)
		return a->kind == CEL_INT ? ORDER(a->integer, b->integer)
					  : ORDER(a->natural, b->natural);
	if (a->kind == CEL_INT)
		return a->integer < 0 ? -1 : ORDER((uint64_t)a->integer, b->natural);
	return b->integer < 0 ? 1 : ORDER(a->natural, (uint64_t)b->integer);
}

int cel_compare(const struct cel_value *a, const struct cel_value *b)
{
	if (is_number(a) && is_number(b))
		return compare_numbers(a, b);
	if (a->kind != b->kind)
		return 2;
	switch (a->kind) {
	case CEL_BOOL:
		return (int)a->boolean - (int)b->boolean;
	case CEL_STRING:
	case CEL_BYTES: {
		int order = bytes_cmp(cel_bytes_of(a), cel_bytes_of(b));

		return ORDER(order, 0);
	}
	case CEL_DURATION:
		return ORDER(a->integer, b->integer);
	case CEL_TIMESTAMP:
		return a->integer != b->integer ? ORDER(a->integer, b->integer)
						: ORDER(a->len, b->len);
	default:
		return 2;
	}
}

/* ---- equality ---- */

/* Sets and list-maps are equal in any order. Compares the rest, from index `at`. */
static bool equal_in_any_order(struct cel_run *run, const struct cel_value *a,
			       const struct cel_value *b, size_t at)
{
	struct cel_items items = { .run = run,
				   .schema = cel_is_keyed(a) ? a->type->schema : b->type->schema };
	bool same = true;

	for (size_t i = 0; i < b->len && same; i++) {
		struct cel_value y = cel_item(run, b, i);

		same = cel_items_add(&items, &y, i);
	}
	for (size_t i = at; i < a->len && same; i++) {
		struct cel_value x = cel_item(run, a, i), y;
		size_t place = cel_items_find(&items, &x);

		same = place != SIZE_MAX && cel_spend(run, 1);
		if (!same)
			break;
		y = cel_item(run, b, place);
		same = cel_equal(run, &x, &y);
	}
	cel_items_close(&items);
	return same;
}

static bool equal_lists(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
	if (a->len != b->len)
		return false;
	for (size_t i = 0; i < a->len; i++) {
		struct cel_value x = cel_item(run, a, i), y = cel_item(run, b, i);

		if (!cel_spend(run, 1))
			return false;
		if (!cel_equal(run, &x, &y))
			return (cel_is_keyed(a) || cel_is_keyed(b)) &&
			       equal_in_any_order(run, a, b, i);
	}
	return true;
}

static bool equal_maps(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
	if (a->len != b->len || (a->kind == CEL_OBJECT && (!a->is_data || !b->is_data)))
		return false;
	for (size_t i = 0; i < a->len; i++) {
		struct cel_value key, other, v = cel_entry(run, a, i, &key);

		if (!cel_spend(run, 1) || !cel_lookup(run, b, &key, &other) ||
		    !cel_equal(run, &v, &other))
			return false;
	}
	return true;
}

bool cel_equal(struct cel_run *run, const struct cel_value *a, const struct cel_value *b)
{
	if (is_number(a) && is_number(b))
		return compare_numbers(a, b) == 0;
	if (a->kind != b->kind)
		return false;
	switch (a->kind) {
	case CEL_NULL:
		return true;
	case CEL_LIST:
		return equal_lists(run, a, b);
	case CEL_MAP:
	case CEL_OBJECT:
		return equal_maps(run, a, b);
	case CEL_OPTIONAL:
		return a->len == b->len && (a->len == 0 || cel_equal(run, a->items, b->items));
	case CEL_TYPE:
		return a->type->kind == b->type->kind && strcmp(a->type->name, b->type->name) == 0;
	case CEL_OPAQUE:
		return a->type == b->type && cel_spend_text(run, a, CEL_PASS_PARSE) &&
		       cel_opaque_equal(a, b);
	case CEL_STRING:
	case CEL_BYTES:
		return a->len == b->len && cel_spend_text(run, a, CEL_PASS_COMPARE) &&
		       cel_compare(a, b) == 0;
	default:
		return cel_compare(a, b) == 0;
	}
}
