/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decodes protobuf to a canonical tree. Fields may come in any order; if a singular field is
 * repeated, the last one wins, as in Go's decoders (messages are not merged: Kubernetes' encoders
 * never split them). Unknown field numbers are skipped.
 *
 * Zero values of non-pointer fields are omitted, so that the tree equals the one decoded from the
 * JSON of the same object.
 */
#include "api/machinery/custom/custom.h"
#include "api/machinery/codec/codec.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/projection.h"
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/codec/wire_scan.h"
#include "base/limits.h"
#include "proto/out/k8s_numbers.h"

/* For the less frequent types, whose buffers and registers would cost time for every field. */
#define OWN_FRAME           __attribute__((noinline))
#define MEMBER_BYTES        8
#define MEMBERS_GUESSED_MAX ((size_t)16)

struct reader {
	struct arena *arena;
	bool trusted;
	int depth;
	bool limits_values; /* See value_check_count. */
	bool is_applied;    /* See codec_protobuf_read_applied. */
	size_t values;
	const struct projection *projection; /* Of the next message; NULL: all fields. */
};

static struct err *corrupt_error(struct type t, const char *what)
{
	return err_new(ERR_BAD_REQUEST, "proto: %s: %s", type_name(t), what);
}

static struct err *count_values(struct reader *r, size_t more)
{
	r->values += more;
	return r->limits_values ? value_check_count(r->values) : NULL;
}

static struct err *read_message(struct reader *r, struct type t, struct bytes b,
				struct value *object);

static OWN_FRAME struct err *read_time(struct reader *r, struct type t, struct bytes b, bool micro,
				       struct value *ret)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	struct timestamp time = { 0 };
	char text[TIMESTAMP_TEXT_MAX];
	size_t len;

	if (b.len == 0) {
		*ret = value_null();
		return NULL;
	}
	while (wire_scan(&w, &f)) {
		if (f.number == NUMBER_OF(Time, seconds) && f.type == WIRE_VARINT)
			time.seconds = (int64_t)f.varint;
		else if (f.number == NUMBER_OF(Time, nanos) && f.type == WIRE_VARINT)
			time.nanos = (int32_t)f.varint;
	}
	if (wire_bad(&w) || time.nanos < 0 || time.nanos > 999999999)
		return corrupt_error(t, "bad time");
	if (time.seconds < TIMESTAMP_ZERO_SECONDS - 366 * 86400 ||
	    time.seconds > INT64_C(253402300799))
		return corrupt_error(t, "time out of range");
	len = timestamp_format(&time, micro, text);
	*ret = value_text(BYTES(arena_dup(r->arena, text, len), len));
	return NULL;
}

static OWN_FRAME struct err *read_quantity(struct reader *r, struct type t, struct bytes b,
					   struct value *ret)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	char text[QUANTITY_TEXT_MAX];
	struct quantity q;
	struct bytes in = BYTES("0", 1);
	size_t len;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(Quantity, string) && f.type == WIRE_BYTES)
			in = f.payload;
	if (wire_bad(&w))
		return corrupt_error(t, "bad quantity");
	if (r->trusted) {
		*ret = value_text(in);
		return NULL;
	}
	TRY(quantity_parse(in, &q));
	len = quantity_format(&q, text);
	*ret = value_text(BYTES(arena_dup(r->arena, text, len), len));
	return NULL;
}

static OWN_FRAME struct err *read_int_or_string(struct type t, struct bytes b, struct value *ret)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	uint64_t kind = 0;
	int64_t number = 0;
	struct bytes text = BYTES("", 0);

	while (wire_next(&w, &f)) {
		if (f.number == NUMBER_OF(IntOrString, type) && f.type == WIRE_VARINT)
			kind = f.varint;
		else if (f.number == NUMBER_OF(IntOrString, intVal) && f.type == WIRE_VARINT)
			number = (int32_t)f.varint;
		else if (f.number == NUMBER_OF(IntOrString, strVal) && f.type == WIRE_BYTES)
			text = f.payload;
	}
	if (wire_bad(&w) || kind > 1)
		return corrupt_error(t, "bad int-or-string");
	*ret = kind == 0 ? value_int(number) : value_text(text);
	return NULL;
}

static OWN_FRAME struct err *read_duration(struct reader *r, struct type t, struct bytes b,
					   struct value *ret)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	char text[TIMESTAMP_TEXT_MAX];
	int64_t nanos = 0;
	size_t len;

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(Duration, duration) && f.type == WIRE_VARINT)
			nanos = (int64_t)f.varint;
	if (wire_bad(&w))
		return corrupt_error(t, "bad duration");
	len = duration_format(nanos, text);
	*ret = value_text(BYTES(arena_dup(r->arena, text, len), len));
	return NULL;
}

static OWN_FRAME struct err *read_raw(struct reader *r, struct type t, struct bytes b,
				      struct value *ret)
{
	struct wire w = wire_open(b);
	struct wire_field f;
	struct bytes raw = BYTES(NULL, 0);

	while (wire_next(&w, &f))
		if (f.number == NUMBER_OF(RawExtension, raw) && f.type == WIRE_BYTES)
			raw = f.payload;
	if (wire_bad(&w))
		return corrupt_error(t, "bad raw value");
	*ret = raw.len == 0 ? value_null() : value_raw(raw);
	if (raw.len == 0 || r->trusted)
		return NULL;
	TRY(count_values(r, json_count_values(raw) - 1));
	return value_expand(r->arena, ret);
}

static OWN_FRAME struct err *read_schema_or(struct reader *r, struct type t,
					    const struct schema_field *f, struct bytes b,
					    struct value *ret)
{
	struct type wrapper = type_of_field(t, f);
	struct value fields = value_object();
	bool or_bool = f->type == FIELD_SCHEMA_OR_BOOL;
	struct value *schema;
	struct value *list;

	TRY(read_message(r, wrapper, b, &fields));
	schema = value_get(&fields, type_field_name(wrapper, type_field(wrapper, or_bool)));
	list = or_bool ? NULL
		       : value_get(&fields, type_field_name(wrapper, type_field(wrapper, 1)));
	if (list != NULL && list->len > 0)
		*ret = *list;
	else if (schema != NULL)
		*ret = *schema;
	else
		*ret = or_bool ? value_bool(value_true(value_get(&fields, "allows")))
			       : value_null();
	return NULL;
}

static OWN_FRAME struct err *read_leaf(struct reader *r, struct type t,
				       const struct schema_field *f, const struct wire_field *w,
				       struct value *ret)
{
	uint32_t expected = f->type <= FIELD_INT64    ? WIRE_VARINT
			    : f->type == FIELD_DOUBLE ? WIRE_FIXED64
						      : WIRE_BYTES;
	struct type inner;
	double d;

	if (w->type != expected)
		return corrupt_error(t, "wrong wire type");
	TRY(count_values(r, 1));
	switch (f->type) {
	case FIELD_BOOL:
		*ret = value_bool(w->varint != 0);
		return NULL;
	case FIELD_INT32:
		*ret = value_int((int32_t)w->varint);
		return NULL;
	case FIELD_INT64:
		*ret = value_int((int64_t)w->varint);
		return NULL;
	case FIELD_DOUBLE:
		memcpy(&d, &w->varint, sizeof(d));
		if (__builtin_isnan(d) || __builtin_isinf(d))
			return corrupt_error(t, "number without JSON representation");
		*ret = value_double(d);
		return NULL;
	case FIELD_STRING:
		*ret = value_text(w->payload);
		return NULL;
	case FIELD_BYTES:
		*ret = value_typed_text(VALUE_BYTES, w->payload);
		return NULL;
	case FIELD_SELF: {
		struct value object = value_object();
		struct value *list;

		inner = type_of_field(t, f);
		TRY(read_message(r, inner, w->payload, &object));
		list = value_get(&object, type_field_name(inner, type_field(inner, 0)));
		*ret = list != NULL ? *list : value_list();
		return NULL;
	}
	case FIELD_TIME:
	case FIELD_MICRO_TIME:
		return read_time(r, t, w->payload, f->type == FIELD_MICRO_TIME, ret);
	case FIELD_DURATION:
		return read_duration(r, t, w->payload, ret);
	case FIELD_QUANTITY:
		return read_quantity(r, t, w->payload, ret);
	case FIELD_INT_OR_STRING:
		return read_int_or_string(t, w->payload, ret);
	case FIELD_SCHEMA_OR_ARRAY:
	case FIELD_SCHEMA_OR_BOOL:
	case FIELD_SCHEMA_OR_STRINGS:
		return read_schema_or(r, t, f, w->payload, ret);
	default:
		return read_raw(r, t, w->payload, ret);
	}
}

/* Decodes one value. *ret is null if the encoded value means "not set". */
static inline struct err *read_element(struct reader *r, struct type t,
				       const struct schema_field *f, const struct wire_field *w,
				       struct value *ret)
{
	*ret = value_object();
	if (f->type != FIELD_MESSAGE || w->type != WIRE_BYTES)
		return read_leaf(r, t, f, w, ret);
	TRY(count_values(r, 1));
	return read_message(r, type_of_field(t, f), w->payload, ret);
}

/* Finds the member of a slot, starting from the end, because elements of a list are adjacent. */
static struct member *find_member(const struct value *object, uint16_t slot)
{
	for (uint32_t i = object->len; i > 0; i--)
		if (value_member_at(object, i - 1)->slot == slot)
			return value_member_at(object, i - 1);
	return NULL;
}

/* Repeated numbers may be packed. */
static OWN_FRAME struct err *read_packed(struct reader *r, struct type t,
					 const struct schema_field *f, struct bytes b,
					 struct value *list)
{
	struct wire w = wire_open(b);
	struct wire_field one = { .type = f->type == FIELD_DOUBLE ? WIRE_FIXED64 : WIRE_VARINT };
	struct value element;

	while (w.p < w.end) {
		if (f->type == FIELD_DOUBLE) {
			if (w.end - w.p < 8)
				return corrupt_error(t, "bad packed list");
			memcpy(&one.varint, w.p, 8);
			w.p += 8;
		} else {
			struct varint v = wire_varint(w.p, w.end);

			if (v.after == NULL)
				return corrupt_error(t, "bad packed list");
			one.varint = v.value;
			w.p = v.after;
		}
		TRY(read_element(r, t, f, &one, &element));
		value_append(r->arena, list, element);
	}
	return NULL;
}

static OWN_FRAME struct err *read_entry(struct reader *r, struct type t,
					const struct schema_field *f, struct bytes b,
					struct value *map)
{
	struct wire w = wire_open(b);
	struct wire_field part;
	struct wire_field value = { .type = UINT32_MAX };
	struct bytes key = BYTES("", 0);
	struct value v;

	while (wire_next(&w, &part)) {
		if (part.number == NUMBER_OF_KEY && part.type == WIRE_BYTES)
			key = part.payload;
		else if (part.number == NUMBER_OF_VALUE)
			value = part;
	}
	if (wire_bad(&w))
		return corrupt_error(t, "bad map entry");
	if (value.type == UINT32_MAX)
		value = (struct wire_field){ .type = f->type <= FIELD_INT64    ? WIRE_VARINT
						     : f->type == FIELD_DOUBLE ? WIRE_FIXED64
									       : WIRE_BYTES,
					     .payload = BYTES("", 0) };
	TRY(read_element(r, t, f, &value, &v));
	value_set_key(r->arena, map, key, v);
	return NULL;
}

/* Zero values of non-pointer fields are the same as absent ones. */
static bool is_trimmed(const struct schema_field *f, const struct value *v)
{
	if (v->type == VALUE_NULL)
		return (f->flags & FIELD_PTR) == 0 || f->type != FIELD_TIME;
	/* Bytes fields that are always written distinguish empty ("") from absent (null). */
	if ((f->flags & FIELD_PTR) != 0 ||
	    (f->type == FIELD_BYTES && (f->flags & FIELD_ALWAYS) != 0))
		return false;
	if (f->type <= FIELD_BYTES || f->type == FIELD_MESSAGE || f->type == FIELD_SELF)
		return value_empty(v);
	return (f->type == FIELD_QUANTITY && value_is(v, "0")) ||
	       (f->type == FIELD_INT_OR_STRING && v->type == VALUE_INT && v->integer == 0) ||
	       (f->type == FIELD_DURATION && value_is(v, "0s"));
}

/* Most encoded fields are zero values of scalars that are not pointers. */
static bool is_plain_zero(const struct schema_field *f, const struct wire_field *w)
{
	if (f->shape != SHAPE_SINGLE || (f->flags & FIELD_PTR) != 0)
		return false;
	if (f->type == FIELD_STRING)
		return w->type == WIRE_BYTES && w->payload.len == 0;
	return f->type <= FIELD_INT64 && w->type == WIRE_VARINT && w->varint == 0;
}

static inline struct member *add_member(struct reader *r, struct type t,
					const struct schema_field *f, uint16_t slot,
					struct value *object, struct value v)
{
	return value_add_member(r->arena, object,
				BYTES(type_field_name(t, f), type_field_name_len(t, f)), slot, v);
}

/* `m`: the member of the field, if the object has one already. */
static OWN_FRAME struct err *read_field(struct reader *r, struct type t,
					const struct schema_field *f, const struct wire_field *w,
					uint16_t slot, struct value *object, struct member *m)
{
	struct value v;

	if (f->shape == SHAPE_LIST) {
		m = m != NULL ? m : add_member(r, t, f, slot, object, value_list());
		if (w->type == WIRE_BYTES && f->type <= FIELD_DOUBLE)
			return read_packed(r, t, f, w->payload, &m->value);
		TRY(read_element(r, t, f, w, &v));
		/* `m` stays valid: decoding an element adds members to other objects only. */
		value_append(r->arena, &m->value, v);
		return NULL;
	}
	if (f->shape == SHAPE_MAP) {
		if (w->type != WIRE_BYTES)
			return corrupt_error(t, "wrong wire type");
		m = m != NULL ? m : add_member(r, t, f, slot, object, value_object());
		return read_entry(r, t, f, w->payload, &m->value);
	}
	TRY(read_element(r, t, f, w, &v));
	if (is_trimmed(f, &v) && !r->is_applied) {
		if (m != NULL)
			value_remove_member(object, m);
	} else if (m != NULL) {
		m->value = v;
	} else {
		add_member(r, t, f, slot, object, v);
	}
	return NULL;
}

/* Passes the fields of a type by ascending number, as encoders write them. */
struct field_cursor {
	const struct schema_field *fields;
	const uint16_t *at, *end;
};

static OWN_FRAME const struct schema_field *search_field(struct type t, uint32_t number)
{
	uint16_t hint;

	return type_search_number(t, number, &hint);
}

static inline const struct schema_field *find_field(struct type t, uint32_t number,
						    struct field_cursor *c)
{
	for (; c->at < c->end; c->at++) {
		const struct schema_field *f = &c->fields[*c->at];

		if (f->number > number)
			break;
		if (f->number == number) {
			c->at += f->shape == SHAPE_SINGLE;
			return f;
		}
	}
	return search_field(t, number);
}

static bool is_plain_string(const struct schema_field *f, const struct wire_field *w)
{
	return f->type == FIELD_STRING && f->shape == SHAPE_SINGLE && w->type == WIRE_BYTES;
}

/* An inlined message adds to the object of its parent; `again`: it may have done so before. */
static struct err *read_fields(struct reader *r, struct type t, struct bytes b, uint16_t slot_base,
			       bool again, struct value *object)
{
	const struct projection *projection = r->projection;
	/* An inlined message has its parent's projection, but numbers of its own. */
	const uint64_t unread =
		projection != NULL && type_eq(projection->type, t) ? projection->unread : 0;
	struct wire w = wire_open(b);
	struct wire_field f = { 0 };
	const uint16_t *order = t.schema->by_number + t.message->first_field;
	struct field_cursor next = { type_field(t, 0), order, order + t.message->field_count };
	/* Encoders write ascending numbers, so that a field is known to be new without a search. */
	uint32_t highest = again ? UINT32_MAX : 0;

	if (r->depth-- == 0)
		return err_new(ERR_BAD_REQUEST, "exceeded max depth");
	while (wire_scan(&w, &f)) {
		const bool is_unread = f.number < 64 && (unread >> f.number & 1) != 0;
		const struct schema_field *field =
			is_unread ? NULL : find_field(t, f.number, &next);
		bool is_new = f.number > highest;
		uint16_t slot;

		if (field == NULL && r->is_applied)
			return err_new(ERR_BAD_REQUEST, "proto: %s: unknown field number %u",
				       type_name(t), f.number);
		if (field == NULL || (is_new && is_plain_zero(field, &f) && !r->is_applied))
			continue;
		highest = is_new ? f.number : highest;
		slot = (uint16_t)(slot_base + field->slot);
		if ((field->flags & FIELD_INLINE) != 0) {
			if (f.type != WIRE_BYTES)
				return corrupt_error(t, "wrong wire type");
			r->projection = projection;
			TRY(read_fields(r, type_of_field(t, field), f.payload, slot, !is_new,
					object));
			continue;
		}
		r->projection = projection == NULL ? NULL : projection->fields[slot];
		if (r->projection == &projection_nothing)
			continue;
		if (is_new && is_plain_string(field, &f)) {
			TRY(count_values(r, 1));
			add_member(r, t, field, slot, object, value_text(f.payload));
		} else {
			/* A copy, so that `f` can stay in registers. */
			const struct wire_field found = { f.number, f.payload, f.varint, f.type };

			TRY(read_field(r, t, field, &found, slot, object,
				       is_new ? NULL : find_member(object, slot)));
		}
	}
	r->depth++;
	return wire_bad(&w) ? corrupt_error(t, "unexpected EOF") : NULL;
}

static struct err *read_message(struct reader *r, struct type t, struct bytes b,
				struct value *object)
{
	/* A guess, which saves most objects from growing. Clients could waste memory with it. */
	if (r->trusted)
		value_reserve(r->arena, object,
			      min(b.len / MEMBER_BYTES,
				  min((size_t)t.message->flat_count, MEMBERS_GUESSED_MAX)));
	return read_fields(r, t, b, 0, false, object);
}

static struct err *read_root(struct reader r, struct type t, struct bytes b, struct value *ret)
{
	struct value v = value_object();

	/* One level of an object can be two messages, as for `items` in a schema. */
	r.depth = (int)LIMIT_JSON_PARSER_DEPTH;
	TRY(read_message(&r, t, b, &v));
	*ret = v;
	return NULL;
}

struct err *codec_protobuf_read(struct arena *a, struct type t, struct bytes b, bool trusted,
				struct value *ret)
{
	return read_root((struct reader){ .arena = a, .trusted = trusted }, t, b, ret);
}

struct err *codec_protobuf_read_request(struct arena *a, struct type t, struct bytes b,
					struct value *ret)
{
	return read_root((struct reader){ .arena = a, .limits_values = true }, t, b, ret);
}

struct err *codec_protobuf_read_applied(struct arena *a, struct type t, struct bytes b,
					struct value *ret)
{
	return read_root((struct reader){ .arena = a, .limits_values = true, .is_applied = true },
			 t, b, ret);
}

bool codec_is_envelope(struct bytes b)
{
	return b.len >= 4 && memcmp(b.data, "k8s", 4) == 0;
}

struct bytes codec_envelope_message(struct bytes b)
{
	struct wire w;
	struct wire_field f;

	if (!codec_is_envelope(b))
		return BYTES(NULL, 0);
	w = wire_open(BYTES(b.data + 4, b.len - 4));
	while (wire_scan(&w, &f))
		if (f.number == NUMBER_OF(Unknown, raw) && f.type == WIRE_BYTES)
			return f.payload;
	return BYTES(NULL, 0);
}

struct err *codec_envelope_open(struct bytes b, struct codec_envelope *ret)
{
	struct codec_envelope out = { 0 };
	struct wire_field f;
	struct wire w;

	if (!codec_is_envelope(b))
		return err_new(ERR_BAD_REQUEST, "provided data does not appear to be a protobuf "
						"message, expected prefix [107 56 115 0]");
	w = wire_open(BYTES(b.data + 4, b.len - 4));
	while (wire_scan(&w, &f)) {
		if (f.type != WIRE_BYTES)
			continue;
		if (f.number == NUMBER_OF(Unknown, typeMeta)) {
			struct wire meta = wire_open(f.payload);
			struct wire_field part;

			while (wire_scan(&meta, &part)) {
				if (part.type == WIRE_BYTES &&
				    part.number == NUMBER_OF(runtime_TypeMeta, apiVersion))
					out.api_version = part.payload;
				else if (part.type == WIRE_BYTES &&
					 part.number == NUMBER_OF(runtime_TypeMeta, kind))
					out.kind = part.payload;
			}
			if (wire_bad(&meta))
				return err_new(ERR_BAD_REQUEST, "proto: TypeMeta: unexpected EOF");
		} else if (f.number == NUMBER_OF(Unknown, raw)) {
			out.raw = f.payload;
		} else if (f.number == NUMBER_OF(Unknown, contentType)) {
			out.content_type = f.payload;
		}
	}
	if (wire_bad(&w))
		return err_new(ERR_BAD_REQUEST, "proto: Unknown: unexpected EOF");
	*ret = out;
	return NULL;
}

struct err *projection_read(struct arena *a, const struct projection *p, struct bytes stored,
			    struct type *ret_type, struct value *ret)
{
	struct codec_envelope envelope;
	struct type t;
	struct value v;

	if (codec_is_envelope(stored)) {
		TRY(codec_envelope_open(stored, &envelope));
		t = schema_type_gvk(envelope.api_version, envelope.kind);
		if (t.message == NULL)
			return err_new(ERR_CORRUPT,
				       "no kind \"%.*s\" is registered for version \"%.*s\"",
				       BYTES_ARGS(envelope.kind), BYTES_ARGS(envelope.api_version));
		if (p != NULL && !type_eq(p->type, t))
			p = NULL;
		TRY(read_root((struct reader){ .arena = a, .trusted = true, .projection = p }, t,
			      envelope.raw, &v));
	} else {
		TRY(json_parse(a, stored, &v));
		t = schema_type_gvk(value_get_bytes(&v, "apiVersion"), value_get_bytes(&v, "kind"));
		if (t.message == NULL)
			t = (struct type){ &custom_any.schema, custom_any.schema.messages };
		TRY(codec_normalize(a, t, &v, NULL));
	}
	*ret_type = t;
	*ret = v;
	return NULL;
}

struct err *codec_storage_read(struct arena *a, struct bytes b, struct type *ret_type,
			       struct value *ret)
{
	return projection_read(a, NULL, b, ret_type, ret);
}
