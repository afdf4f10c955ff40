/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts any tree to the canonical tree of a type, in place, as Go's JSON decoder does.
 *
 * Members are matched to fields by case-sensitive name. Unknown ones are dropped and reported; of
 * duplicate keys the last wins. null means absent, or the zero value for a list item. Scalars are
 * validated and converted to canonical text. Finally members are sorted in schema order and maps by
 * key.
 *
 * Decoding ends at the first value of a wrong type, with the message of Go's decoder. Go continues
 * and reports that first error at the end, which differs only if a later quantity or time is
 * invalid too. Paths for messages are a chain of frames on the stack and become text only for an
 * error.
 */

#include "api/machinery/codec/codec.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/go_print.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "base/array.h"
#include "base/encoding.h"
#include "base/limits.h"

#define INSERTION_SORT_MAX 32 /* Members, which are mostly in order. */

/* Current position: a field (owner set), a map key, or a list item (index >= 0). */
struct frame {
	const struct frame *up;
	struct type owner;
	struct bytes name;
	int64_t index;
};

struct pass {
	struct arena *arena;
	struct codec_problems *problems;
	bool keep_nulls;
};

static struct err *normalize_message(struct pass *p, const struct frame *at, struct type t,
				     struct value *v);

static void write_path(const struct frame *at, struct buf *out)
{
	if (at == NULL)
		return;
	write_path(at->up, out);
	if (at->index >= 0) {
		buf_printf(out, "[%lld]", (long long)at->index);
		return;
	}
	if (out->len > 0)
		buf_add_byte(out, '.');
	buf_add(out, at->name.data, at->name.len);
}

static void write_go_path(const struct frame *at, struct buf *out)
{
	if (at == NULL)
		return;
	write_go_path(at->up, out);
	if (at->owner.message == NULL)
		return;
	if (out->len > 0)
		buf_add_byte(out, '.');
	buf_add(out, at->name.data, at->name.len);
}

static void add_problem(struct pass *p, const char *what, const struct frame *at, struct bytes name)
{
	const struct frame last = { .up = at, .name = name, .index = -1 };
	scoped_buf path = { 0 };

	if (p->problems == NULL || p->problems->count >= (size_t)LIMIT_STRICT_ERRORS)
		return;
	write_path(&last, &path);
	codec_problems_add(p->arena, p->problems,
			   arena_printf(p->arena, "%s field \"%.*s\"", what, BYTES_ARGS(path)));
}

void codec_problems_add(struct arena *a, struct codec_problems *list, char *text)
{
	if (list->count >= (size_t)LIMIT_STRICT_ERRORS)
		return;
	for (size_t i = 0; i < list->count; i++)
		if (strcmp(list->items[i], text) == 0)
			return;
	ARENA_GROW_BY_COUNT(a, list->items, list->count);
	list->items[list->count++] = text;
}

struct err *codec_problems_error(const struct codec_problems *p)
{
	scoped_buf text = { 0 };

	if (p->count == 0)
		return NULL;
	for (size_t i = 0; i < p->count; i++) {
		if (i > 0)
			buf_add_str(&text, ", ");
		buf_add_str(&text, p->items[i]);
	}
	return err_new(ERR_BAD_REQUEST, "strict decoding error: %.*s", BYTES_ARGS(text));
}

static void write_number_text(const struct value *v, struct buf *out)
{
	buf_add_byte(out, ' ');
	json_write(out, v);
}

/* "json: cannot unmarshal <word> into Go struct field Container.spec.containers.image of type
 * string" */
static struct err *type_error(const struct frame *at, const struct value *v, bool with_number,
			      const char *go_type)
{
	const struct frame *field = at;
	scoped_buf path = { 0 };
	scoped_buf number = { 0 };

	if (with_number)
		write_number_text(v, &number);
	buf_add_byte(&number, 0);
	while (field != NULL && field->owner.message == NULL)
		field = field->up;
	if (field == NULL)
		return err_new(ERR_BAD_REQUEST,
			       "json: cannot unmarshal %s%s into Go value of type %s",
			       go_json_word(v), (const char *)number.data, go_type);
	write_go_path(field, &path);
	return err_new(ERR_BAD_REQUEST,
		       "json: cannot unmarshal %s%s into Go struct field %s.%.*s of type %s",
		       go_json_word(v), (const char *)number.data, type_name(field->owner),
		       BYTES_ARGS(path), go_type);
}

static struct err *field_type_error(const struct frame *at, struct type t,
				    const struct schema_field *f, const struct value *v,
				    bool element, bool with_number)
{
	scoped_buf name = { 0 };

	type_go_name(t, f, element, &name);
	buf_add_byte(&name, 0);
	return type_error(at, v, with_number, (const char *)name.data);
}

static bool is_number(const struct value *v)
{
	return v->type == VALUE_NUMBER || v->type == VALUE_INT || v->type == VALUE_DOUBLE;
}

/* Parses an integer between low and high; returns false if the text is not one. */
static bool to_integer(struct value *v, int64_t low, int64_t high)
{
	int64_t n;

	if (v->type == VALUE_NUMBER) {
		struct value parsed = json_number(value_bytes(v));

		if (parsed.type != VALUE_INT)
			return false;
		n = parsed.integer;
	} else if (v->type == VALUE_INT) {
		n = v->integer;
	} else {
		return false;
	}
	if (n < low || n > high)
		return false;
	*v = value_int(n);
	return true;
}

static struct err *decode_base64(struct arena *a, struct value *v)
{
	struct bytes in = value_bytes(v);
	uint8_t *out = arena_alloc(a, BASE64_DECODED_MAX(in.len));
	size_t len;

	if (!base64_decode(in, out, &len))
		return err_new(ERR_BAD_REQUEST, "illegal base64 data at input byte %zu", len);
	*v = value_typed_text(VALUE_BYTES, BYTES(out, len));
	return NULL;
}

static struct err *normalize_time(struct pass *p, const struct frame *at, bool micro,
				  struct value *v)
{
	char text[TIMESTAMP_TEXT_MAX];
	struct timestamp time;
	size_t len;

	if (v->type != VALUE_STRING)
		return type_error(at, v, false, "string");
	TRY(timestamp_parse(value_bytes(v), micro, &time));
	len = timestamp_format(&time, micro, text);
	if (len != v->len || memcmp(text, value_chars(v), len) != 0)
		*v = value_text(BYTES(arena_strndup(p->arena, text, len), len));
	return NULL;
}

static struct err *normalize_quantity(struct pass *p, struct value *v)
{
	char text[QUANTITY_TEXT_MAX];
	scoped_buf other = { 0 };
	struct quantity q;
	struct bytes in = value_bytes(v);
	size_t len;

	if (v->type != VALUE_STRING && v->type != VALUE_NUMBER) {
		json_write(&other, v);
		in = buf_bytes(&other);
	}
	while (in.len > 0 && (in.data[0] == ' ' || in.data[0] == '\t' || in.data[0] == '\n')) {
		in.data++;
		in.len--;
	}
	while (in.len > 0 && (in.data[in.len - 1] == ' ' || in.data[in.len - 1] == '\t' ||
			      in.data[in.len - 1] == '\n'))
		in.len--;
	TRY(quantity_parse(in, &q));
	len = quantity_format(&q, text);
	if (v->type != VALUE_STRING || len != v->len || memcmp(text, value_chars(v), len) != 0)
		*v = value_text(BYTES(arena_strndup(p->arena, text, len), len));
	return NULL;
}

static struct err *normalize_duration(struct pass *p, const struct frame *at, struct value *v)
{
	char text[TIMESTAMP_TEXT_MAX];
	int64_t nanos;
	size_t len;

	if (v->type != VALUE_STRING)
		return type_error(at, v, false, "string");
	TRY(duration_parse(value_bytes(v), &nanos));
	len = duration_format(nanos, text);
	*v = value_text(BYTES(arena_strndup(p->arena, text, len), len));
	return NULL;
}

static struct err *normalize_int_or_string(const struct frame *at, struct value *v)
{
	if (v->type == VALUE_STRING)
		return NULL;
	if (!is_number(v))
		return type_error(at, v, false, "int32");
	if (!to_integer(v, INT32_MIN, INT32_MAX))
		return type_error(at, v, true, "int32");
	return NULL;
}

static struct err *normalize_field(struct pass *p, const struct frame *at, struct type t,
				   const struct schema_field *f, struct value *v);

/* JSONSchemaPropsOrBool, OrArray, OrStringArray: the JSON type selects the variant. */
static struct err *normalize_schema_or(struct pass *p, const struct frame *at, struct type t,
				       const struct schema_field *f, struct value *v)
{
	struct type wrapper = type_of_field(t, f);
	struct type schema = type_of_field(
		wrapper, type_field(wrapper, f->type == FIELD_SCHEMA_OR_BOOL ? 1 : 0));
	/* In Kubernetes these types decode themselves, and never strictly. */
	struct pass lenient = { .arena = p->arena, .keep_nulls = p->keep_nulls };

	if (v->type == VALUE_OBJECT)
		return normalize_message(&lenient, at, schema, v);
	if (f->type == FIELD_SCHEMA_OR_BOOL) {
		if (v->type != VALUE_BOOL)
			return err_new(ERR_BAD_REQUEST, "boolean or JSON schema expected");
		return NULL;
	}
	if (v->type != VALUE_LIST)
		return err_new(ERR_BAD_REQUEST,
			       "json: cannot unmarshal %s into Go value of type v1.JSONSchemaProps",
			       go_json_word(v));
	return normalize_field(&lenient, at, wrapper, type_field(wrapper, 1), v);
}

/* The value of null as a list item or map value. */
static struct value zero_value(const struct schema_field *f)
{
	switch (f->type) {
	case FIELD_BOOL:
		return value_bool(false);
	case FIELD_INT32:
	case FIELD_INT64:
	case FIELD_INT_OR_STRING:
		return value_int(0);
	case FIELD_DOUBLE:
		return value_double(0);
	case FIELD_STRING:
		return value_str("");
	case FIELD_BYTES:
		return (struct value){ .type = VALUE_BYTES };
	case FIELD_QUANTITY:
		return value_str("0");
	case FIELD_DURATION:
		return value_str("0s");
	case FIELD_MESSAGE:
		return value_object();
	case FIELD_SELF:
		return value_list();
	default:
		return value_null();
	}
}

/* Normalizes one value that is not null: the field itself, a list item, or a map value. */
static struct err *normalize_element(struct pass *p, const struct frame *at, struct type t,
				     const struct schema_field *f, struct value *v)
{
	bool low32 = f->type == FIELD_INT32;

	switch (f->type) {
	case FIELD_BOOL:
		return v->type == VALUE_BOOL ? NULL : field_type_error(at, t, f, v, true, false);
	case FIELD_INT32:
	case FIELD_INT64:
		if (!is_number(v))
			return field_type_error(at, t, f, v, true, false);
		if (!to_integer(v, low32 ? INT32_MIN : INT64_MIN, low32 ? INT32_MAX : INT64_MAX))
			return field_type_error(at, t, f, v, true, true);
		return NULL;
	case FIELD_DOUBLE:
		if (!is_number(v))
			return field_type_error(at, t, f, v, true, false);
		if (v->type == VALUE_NUMBER)
			*v = json_number(value_bytes(v));
		if (v->type == VALUE_INT)
			*v = value_double((double)v->integer);
		return NULL;
	case FIELD_STRING:
		return v->type == VALUE_STRING ? NULL : field_type_error(at, t, f, v, true, false);
	case FIELD_BYTES:
		if (v->type == VALUE_BYTES)
			return NULL;
		return v->type == VALUE_STRING ? decode_base64(p->arena, v)
					       : field_type_error(at, t, f, v, true, false);
	case FIELD_MESSAGE:
		if (v->type != VALUE_OBJECT)
			return field_type_error(at, t, f, v, true, false);
		return normalize_message(p, at, type_of_field(t, f), v);
	case FIELD_SELF: {
		struct type inner = type_of_field(t, f);

		if (v->type != VALUE_LIST)
			return field_type_error(at, t, f, v, true, false);
		return normalize_field(p, at, inner, type_field(inner, 0), v);
	}
	case FIELD_TIME:
	case FIELD_MICRO_TIME:
		return normalize_time(p, at, f->type == FIELD_MICRO_TIME, v);
	case FIELD_DURATION:
		return normalize_duration(p, at, v);
	case FIELD_QUANTITY:
		return normalize_quantity(p, v);
	case FIELD_INT_OR_STRING:
		return normalize_int_or_string(at, v);
	case FIELD_SCHEMA_OR_ARRAY:
	case FIELD_SCHEMA_OR_BOOL:
	case FIELD_SCHEMA_OR_STRINGS:
		return normalize_schema_or(p, at, t, f, v);
	case FIELD_ANY:
		json_numbers(v);
		return NULL;
	default:
		return NULL; /* FIELD_RAW: unchanged. */
	}
}

static struct err *normalize_list(struct pass *p, const struct frame *at, struct type t,
				  const struct schema_field *f, struct value *v)
{
	struct frame item = { .up = at };

	if (v->type != VALUE_LIST)
		return field_type_error(at, t, f, v, false, false);
	for (uint32_t i = 0; i < value_item_count(v); i++) {
		item.index = i;
		if (value_item(v, i)->type == VALUE_NULL)
			*value_item(v, i) = zero_value(f);
		else
			TRY(normalize_element(p, &item, t, f, value_item(v, i)));
	}
	return NULL;
}

/* Sorts by key, then by position. */
static int member_order(const void *a, const void *b)
{
	const struct member *const *x = a, *const *y = b;
	int c = bytes_cmp(member_key(*x), member_key(*y));

	return c != 0 ? c : *x < *y ? -1 : *x > *y;
}

/* Marks members that repeat an earlier key, and moves the last value to the first of them. Clients
 * may send tens of thousands of keys, so duplicates are found by sorting. */
static bool *find_repeated(struct arena *a, struct value *v)
{
	struct member **order = arena_alloc(a, (v->len + 1) * sizeof(struct member *));
	bool *drop = arena_zalloc(a, v->len + 1);
	struct member *first;

	for (uint32_t i = 0; i < value_member_count(v); i++)
		order[i] = value_member_at(v, i);
	qsort(order, v->len, sizeof(struct member *), member_order);
	first = v->len > 0 ? order[0] : NULL;
	for (uint32_t i = 1; i < value_member_count(v); i++) {
		if (!bytes_eq(member_key(first), member_key(order[i]))) {
			first = order[i];
			continue;
		}
		first->value = order[i]->value;
		drop[order[i] - value_members(v)] = true;
	}
	return drop;
}

static struct err *normalize_map(struct pass *p, const struct frame *at, struct type t,
				 const struct schema_field *f, struct value *v)
{
	uint32_t kept = 0;
	bool *drop;

	if (v->type != VALUE_OBJECT)
		return field_type_error(at, t, f, v, false, false);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct member *m = value_member_at(v, i);
		struct frame key = { .up = at, .name = member_key(m), .index = -1 };

		m->slot = SLOT_NONE;
		if (m->value.type == VALUE_NULL)
			m->value = zero_value(f);
		else
			TRY(normalize_element(p, &key, t, f, &m->value));
	}
	if (v->len < 2)
		return NULL;
	drop = find_repeated(p->arena, v);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		if (drop[i])
			add_problem(p, "duplicate", at, member_key(value_member_at(v, i)));
		else
			*value_member_at(v, kept++) = *value_member_at(v, i);
	}
	if (kept < v->len) {
		v->len = kept;
		value_moved(v);
	}
	value_sort(v);
	return NULL;
}

static struct err *normalize_field(struct pass *p, const struct frame *at, struct type t,
				   const struct schema_field *f, struct value *v)
{
	switch (f->shape) {
	case SHAPE_LIST:
		return normalize_list(p, at, t, f, v);
	case SHAPE_MAP:
		return normalize_map(p, at, t, f, v);
	default:
		return normalize_element(p, at, t, f, v);
	}
}

/* Merges objects with the same key: members of the later one win. */
static void merge_duplicate(struct pass *p, struct value *into, const struct value *from)
{
	if (into->type != VALUE_OBJECT || from->type != VALUE_OBJECT) {
		*into = *from;
		return;
	}
	for (uint32_t i = 0; i < value_member_count(from); i++) {
		struct member *old = value_member(into, member_key(value_member_at(from, i)));

		if (old != NULL)
			old->value = value_member_at(from, i)->value;
		else
			value_add_member(p->arena, into, member_key(value_member_at(from, i)),
					 value_member_at(from, i)->slot,
					 value_member_at(from, i)->value);
	}
}

static bool is_type_meta(struct bytes key)
{
	return bytes_eq_str(key, "kind") || bytes_eq_str(key, "apiVersion");
}

static inline int compare_slots(const void *a, const void *b)
{
	const struct member *x = a;
	const struct member *y = b;

	/* SLOT_NONE (kind, apiVersion, preserved fields) sorts first, in a fixed order. */
	if (x->slot == y->slot)
		return bytes_cmp(member_key(y), member_key(x));
	return x->slot == SLOT_NONE ? -1 : y->slot == SLOT_NONE ? 1 : (int)x->slot - (int)y->slot;
}

static void sort_members(struct value *v)
{
	if (v->len > INSERTION_SORT_MAX) {
		qsort(value_members(v), v->len, sizeof(struct member), compare_slots);
		return;
	}
	for (uint32_t i = 1; i < value_member_count(v); i++) {
		for (struct member *m = value_member_at(v, i);
		     m > value_members(v) && compare_slots(m - 1, m) > 0; m--) {
			struct member later = m[-1];

			m[-1] = *m;
			*m = later;
		}
	}
}

/* Bit set of the slots seen so far; small enough to be on the stack for most messages. */
struct seen {
	uint64_t words[4];
	uint64_t *more;
};

static bool mark_seen(struct pass *p, struct seen *s, struct type t, uint16_t slot)
{
	uint64_t *word;
	uint64_t bit = UINT64_C(1) << (slot % 64);
	bool before;

	if (slot >= 256 && s->more == NULL)
		s->more = arena_zalloc(p->arena,
				       (t.message->flat_count / 64u + 1) * sizeof(uint64_t));
	word = slot < 256 ? &s->words[slot / 64] : &s->more[slot / 64];
	before = (*word & bit) != 0;
	*word |= bit;
	return before;
}

static bool is_plain_string(const struct schema_field *f, const struct value *v)
{
	return v->type == VALUE_STRING && f->type == FIELD_STRING && f->shape == SHAPE_SINGLE;
}

/* Normalizes one member of a message. *ret_keep is false if it must be dropped. */
static struct err *normalize_member(struct pass *p, const struct frame *at, struct type t,
				    struct member *m, struct seen *seen, struct value *parent,
				    uint32_t kept, bool *ret_keep)
{
	const struct schema_field *f = type_find_hinted(t, member_key(m), &m->slot);
	struct frame field = { .up = at, .owner = t, .name = member_key(m), .index = -1 };

	*ret_keep = false;
	if (f == NULL) {
		m->slot = SLOT_NONE;
		if ((t.message->flags & MESSAGE_TYPE_META) != 0 && is_type_meta(member_key(m))) {
			if (m->value.type == VALUE_NULL)
				return NULL;
			if (m->value.type != VALUE_STRING)
				return type_error(&field, &m->value, false, "string");
			for (uint32_t i = 0; i < kept; i++) {
				if (!bytes_eq(member_key(value_member_at(parent, i)),
					      member_key(m)))
					continue;
				add_problem(p, "duplicate", at, member_key(m));
				value_member_at(parent, i)->value = m->value;
				return NULL;
			}
			*ret_keep = at == NULL;
			return NULL;
		}
		if ((t.message->flags & MESSAGE_PRESERVE) != 0) {
			json_numbers(&m->value);
			*ret_keep = true;
			return NULL;
		}
		add_problem(p, "unknown", at, member_key(m));
		return NULL;
	}
	if (m->value.type != VALUE_NULL && !is_plain_string(f, &m->value))
		TRY(normalize_field(p, &field, t, f, &m->value));
	if (mark_seen(p, seen, t, m->slot)) {
		add_problem(p, "duplicate", at, member_key(m));
		for (uint32_t i = 0; i < kept && m->value.type != VALUE_NULL; i++) {
			if (value_member_at(parent, i)->slot == m->slot) {
				merge_duplicate(p, &value_member_at(parent, i)->value, &m->value);
				return NULL;
			}
		}
	}
	m->key = type_field_name(t, f);
	*ret_keep = m->value.type != VALUE_NULL || p->keep_nulls;
	return NULL;
}

static struct err *normalize_message(struct pass *p, const struct frame *at, struct type t,
				     struct value *v)
{
	struct seen seen = { 0 };
	uint32_t kept = 0;

	for (uint32_t i = 0; i < value_member_count(v); i++) {
		bool keep;

		TRY(normalize_member(p, at, t, value_member_at(v, i), &seen, v, kept, &keep));
		if (keep)
			*value_member_at(v, kept++) = *value_member_at(v, i);
	}
	v->len = kept;
	sort_members(v);
	value_moved(v);
	return NULL;
}

static struct err *normalize_value(struct pass *p, struct type t, struct value *v)
{
	if (v->type == VALUE_NULL)
		*v = value_object();
	if (v->type != VALUE_OBJECT) {
		scoped_buf name = { 0 };

		type_go_message_name(t, &name);
		buf_add_byte(&name, 0);
		return type_error(NULL, v, false, (const char *)name.data);
	}
	return normalize_message(p, NULL, t, v);
}

struct err *codec_normalize(struct arena *a, struct type t, struct value *v,
			    struct codec_problems *problems)
{
	if (type_is_custom(t))
		return custom_normalize(a, t.schema->custom, v, problems);
	return normalize_value(&(struct pass){ .arena = a, .problems = problems }, t, v);
}

struct err *codec_normalize_applied(struct arena *a, struct type t, struct value *v)
{
	if (type_is_custom(t))
		return custom_normalize_applied(a, t.schema->custom, v);
	return normalize_value(&(struct pass){ .arena = a, .keep_nulls = true }, t, v);
}

struct err *codec_json_read(struct arena *a, struct type t, struct bytes json,
			    struct codec_problems *problems, struct value *ret)
{
	struct value v;

	TRY(json_parse(a, json, &v));
	TRY(codec_normalize(a, t, &v, problems));
	*ret = v;
	return NULL;
}
