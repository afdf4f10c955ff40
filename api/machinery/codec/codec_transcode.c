/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts protobuf to JSON without a tree. Every GET, LIST and WATCH uses this, so it
 * allocates nothing but its output.
 *
 * JSON has fields in declared order, protobuf in ascending numbers, and absent values may have to
 * be written. For most types both orders are the same, so that a message is read once and each
 * field is written when it is met. If they differ, fields met too early are skipped; their
 * positions are remembered and read when it is their turn.
 *
 * Kubernetes and our own encoder write fields in ascending order, with the elements of a list
 * adjacent. Messages from other encoders, and corrupt ones, end with the error `odd`: the decoder
 * for trees then accepts them or reports the error.
 */
#include "api/machinery/codec/codec_json_rules.h"
#include "api/machinery/codec/codec_memo.h"
#include "api/machinery/double_text.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/codec/wire_scan.h"
#include "base/limits.h"
#include "proto/out/k8s_numbers.h"

/* Declared fields of a message are bits of one word. proto/gen rejects larger types. */
#define FIELDS_MAX 64

/* Sequential reader of a message. */
struct cursor {
	struct wire wire;        /* Position after `field`. */
	const uint8_t *start;    /* Start of `field`. */
	struct wire_field field; /* The current field; number END after the last one. */
};
#define END UINT32_MAX

/* For the less frequent types: inlined, their buffers would give write_element and write_field a
 * stack protector, which takes a tenth of the time of a field. */
#define OWN_FRAME __attribute__((noinline))

static struct err odd = ERR_STATIC(ERR_CORRUPT, "stored object is not a valid message of its kind");

static struct err *write_message(struct json_out *w, struct type t, struct bytes b);
static struct err *write_fields(struct json_out *w, struct type t, struct bytes b,
				bool put_revision);
static struct err *write_list(struct json_out *w, struct type t, const struct schema_field *f,
			      struct cursor *c);

WIRE_INLINE struct err *next_field(struct cursor *c)
{
	uint32_t before = c->field.number;

	c->start = c->wire.p;
	if (wire_scan(&c->wire, &c->field))
		return c->field.number < before ? &odd : NULL;
	c->field.number = END;
	return wire_bad(&c->wire) ? &odd : NULL;
}

WIRE_INLINE struct err *open_message(struct bytes b, struct cursor *ret)
{
	ret->wire = wire_open(b);
	ret->field.number = 1; /* Lower than any other number. */
	return next_field(ret);
}

static inline struct err *write_nested(struct json_out *w, struct type t,
				       const struct schema_field *f, struct bytes b)
{
	json_set_nested_kind(w, t, f);
	return write_message(w, type_of_field(t, f), b);
}

static OWN_FRAME struct err *write_time(struct json_out *w, struct bytes b, bool micro)
{
	struct wire wire = wire_open(b);
	struct wire_field f;
	struct timestamp time = { 0 };
	char text[TIMESTAMP_TEXT_MAX + 2];
	size_t len;

	if (b.len == 0) {
		buf_add(w->out, "null", 4);
		return NULL;
	}
	while (wire_scan(&wire, &f)) {
		if (f.type == WIRE_VARINT && f.number == NUMBER_OF(Time, seconds))
			time.seconds = (int64_t)f.varint;
		else if (f.type == WIRE_VARINT && f.number == NUMBER_OF(Time, nanos))
			time.nanos = (int32_t)f.varint;
	}
	if (wire_bad(&wire) || time.nanos < 0)
		return &odd;
	len = timestamp_format(&time, micro, text + 1);
	text[0] = '"';
	text[len + 1] = '"';
	buf_add(w->out, text, len + 2);
	return NULL;
}

static OWN_FRAME struct err *write_int_or_string(struct json_out *w, struct bytes b)
{
	struct wire wire = wire_open(b);
	struct wire_field f;
	bool is_text = false;
	int32_t number = 0;
	struct bytes text = BYTES("", 0);

	while (wire_next(&wire, &f)) {
		if (f.type == WIRE_VARINT && f.number == NUMBER_OF(IntOrString, type))
			is_text = f.varint == 1;
		else if (f.type == WIRE_VARINT && f.number == NUMBER_OF(IntOrString, intVal))
			number = (int32_t)f.varint;
		else if (f.type == WIRE_BYTES && f.number == NUMBER_OF(IntOrString, strVal))
			text = f.payload;
	}
	if (wire_bad(&wire))
		return &odd;
	if (is_text)
		json_write_string(w->out, text);
	else
		json_write_int(w->out, number);
	return NULL;
}

/* Wrapper messages with one relevant field: quantity, raw JSON, duration. */
static OWN_FRAME struct err *write_wrapped(struct json_out *w, enum field_type type, struct bytes b)
{
	struct wire wire = wire_open(b);
	uint32_t expected = type == FIELD_DURATION ? WIRE_VARINT : WIRE_BYTES;
	struct wire_field f = { .type = expected, .varint = 0, .payload = BYTES(NULL, 0) };
	char text[TIMESTAMP_TEXT_MAX];

	/* The only field of each of these messages has the same number. */
	if (b.len > 0 && (!wire_next(&wire, &f) || f.number != NUMBER_OF(Duration, duration) ||
			  f.type != expected || wire.p != wire.end))
		return &odd;
	if (type == FIELD_DURATION) {
		buf_add_byte(w->out, '"');
		buf_add(w->out, text, duration_format((int64_t)f.varint, text));
		buf_add_byte(w->out, '"');
	} else if (type == FIELD_QUANTITY) {
		json_write_string(w->out, f.payload.len == 0 ? BYTES("0", 1) : f.payload);
	} else if (f.payload.len == 0) {
		buf_add(w->out, "null", 4);
	} else {
		json_write_raw(w->out, f.payload);
	}
	return NULL;
}

/* A message whose JSON is that of its only field. */
static OWN_FRAME struct err *write_self(struct json_out *w, struct type t, struct bytes b)
{
	struct cursor c;

	if (b.len == 0) {
		buf_add(w->out, "null", 4);
		return NULL;
	}
	TRY(open_message(b, &c));
	return write_list(w, t, type_field(t, 0), &c);
}

static OWN_FRAME struct err *write_schema_or(struct json_out *w, struct type t,
					     const struct schema_field *f, struct bytes b)
{
	struct type wrapper = type_of_field(t, f);
	bool or_bool = f->type == FIELD_SCHEMA_OR_BOOL;
	struct wire wire = wire_open(b);
	struct wire_field part = { 0 };
	struct bytes schema = { 0 };
	bool allows = false;
	bool has_schema = false;
	bool has_list = false;

	while (wire_next(&wire, &part)) {
		if (part.type == WIRE_VARINT &&
		    part.number == NUMBER_OF(JSONSchemaPropsOrBool, allows)) {
			allows = part.varint != 0;
		} else if (part.type == WIRE_BYTES &&
			   part.number == (or_bool ? NUMBER_OF(JSONSchemaPropsOrBool, schema)
						   : NUMBER_OF(JSONSchemaPropsOrArray, schema))) {
			schema = part.payload;
			has_schema = true;
		} else if (part.type == WIRE_BYTES &&
			   part.number == NUMBER_OF(JSONSchemaPropsOrArray, jSONSchemas)) {
			has_list = true;
		}
	}
	if (wire_bad(&wire))
		return &odd;
	if (has_list) {
		struct cursor c;

		TRY(open_message(b, &c));
		while (c.field.number < NUMBER_OF(JSONSchemaPropsOrArray, jSONSchemas))
			TRY(next_field(&c));
		return write_list(w, wrapper, type_field(wrapper, 1), &c);
	}
	if (has_schema)
		return write_nested(w, wrapper, type_field(wrapper, or_bool), schema);
	buf_add_str(w->out, !or_bool ? "null" : allows ? "true" : "false");
	return NULL;
}

static bool is_well_typed(const struct schema_field *f, const struct wire_field *v)
{
	return v->type == (f->type <= FIELD_INT64    ? WIRE_VARINT
			   : f->type == FIELD_DOUBLE ? WIRE_FIXED64
						     : WIRE_BYTES);
}

static struct err *write_element(struct json_out *w, struct type t, const struct schema_field *f,
				 const struct wire_field *v)
{
	double d;

	if (!is_well_typed(f, v))
		return &odd;
	switch (f->type) {
	case FIELD_BOOL:
		buf_add_str(w->out, v->varint != 0 ? "true" : "false");
		return NULL;
	case FIELD_INT32:
		json_write_int(w->out, (int32_t)v->varint);
		return NULL;
	case FIELD_INT64:
		json_write_int(w->out, (int64_t)v->varint);
		return NULL;
	case FIELD_DOUBLE:
		memcpy(&d, &v->varint, sizeof(d));
		double_write(w->out, d, DOUBLE_JSON);
		return NULL;
	case FIELD_STRING:
		json_write_string(w->out, v->payload);
		return NULL;
	case FIELD_BYTES:
		json_write_base64(w->out, v->payload);
		return NULL;
	case FIELD_MESSAGE:
		return write_nested(w, t, f, v->payload);
	case FIELD_SELF:
		return write_self(w, type_of_field(t, f), v->payload);
	case FIELD_TIME:
	case FIELD_MICRO_TIME:
		return write_time(w, v->payload, f->type == FIELD_MICRO_TIME);
	case FIELD_INT_OR_STRING:
		return write_int_or_string(w, v->payload);
	case FIELD_SCHEMA_OR_ARRAY:
	case FIELD_SCHEMA_OR_BOOL:
	case FIELD_SCHEMA_OR_STRINGS:
		return write_schema_or(w, t, f, v->payload);
	default:
		return write_wrapped(w, f->type, v->payload);
	}
}

/* Writes all elements of the current field and advances the cursor after them. */
static OWN_FRAME struct err *write_list(struct json_out *w, struct type t,
					const struct schema_field *f, struct cursor *c)
{
	char before = '[';

	if (c->field.number != f->number)
		return &odd;
	for (; c->field.number == f->number; before = ',') {
		buf_add_byte(w->out, (uint8_t)before);
		TRY(write_element(w, t, f, &c->field));
		TRY(next_field(c));
	}
	buf_add_byte(w->out, ']');
	return NULL;
}

static OWN_FRAME struct err *write_map(struct json_out *w, struct type t,
				       const struct schema_field *f, struct cursor *c)
{
	char before = '{';

	for (; c->field.number == f->number; before = ',') {
		struct wire entry = wire_open(c->field.payload);
		struct wire_field key, value = { 0 };

		if (c->field.type != WIRE_BYTES || !wire_next(&entry, &key) ||
		    key.number != NUMBER_OF_KEY || key.type != WIRE_BYTES ||
		    !wire_next(&entry, &value) || value.number != NUMBER_OF_VALUE ||
		    entry.p != entry.end)
			return &odd;
		buf_add_byte(w->out, (uint8_t)before);
		json_write_string(w->out, key.payload);
		buf_add_byte(w->out, ':');
		TRY(write_element(w, t, f, &value));
		TRY(next_field(c));
	}
	buf_add_byte(w->out, '}');
	return NULL;
}

/* Whether omitempty omits the value. */
static inline bool is_omitted(const struct schema_field *f, const struct wire_field *v)
{
	if ((f->flags & FIELD_ALWAYS) != 0)
		return false;
	if (f->type == FIELD_BYTES || f->type == FIELD_SELF)
		return v->payload.len == 0;
	if ((f->flags & FIELD_OMIT_ZERO) != 0)
		return v->payload.len == 0;
	if ((f->flags & FIELD_PTR) != 0 || !field_is_scalar(f))
		return false;
	return f->type == FIELD_STRING ? v->payload.len == 0 : v->varint == 0;
}

static OWN_FRAME struct err *write_absent(struct json_out *w, struct type t,
					  const struct schema_field *f)
{
	if ((f->flags & FIELD_INLINE) != 0)
		return write_fields(w, type_of_field(t, f), BYTES(NULL, 0), false);
	json_field_key(w, t, f);
	if (field_is_struct(f))
		return write_nested(w, t, f, BYTES(NULL, 0));
	json_absent(w, f);
	return NULL;
}

/* Writes the current field with all its elements. */
static struct err *write_field(struct json_out *w, struct type t, const struct schema_field *f,
			       struct cursor *c)
{
	if (f->shape != SHAPE_SINGLE) {
		json_field_key(w, t, f);
		return f->shape == SHAPE_LIST ? write_list(w, t, f, c) : write_map(w, t, f, c);
	}
	if ((f->flags & FIELD_INLINE) != 0) {
		if (c->field.type != WIRE_BYTES)
			return &odd;
		TRY(write_fields(w, type_of_field(t, f), c->field.payload, false));
	} else if (!is_well_typed(f, &c->field) || !is_omitted(f, &c->field)) {
		json_field_key(w, t, f);
		TRY(write_element(w, t, f, &c->field));
	}
	TRY(next_field(c));
	/* The field is repeated, and the last value would win. */
	return c->field.number == f->number ? &odd : NULL;
}

/* False: the field is not that of the entry, and nothing has changed. */
WIRE_INLINE bool repeat_field(struct json_out *w, const struct codec_memo_entry *e,
			      const struct schema_field *f, struct cursor *c)
{
	const uint8_t *kept = w->memo->text + e->at;
	struct cursor after;

	if (e->field != f || e->wire_len > c->wire.end - c->start ||
	    memcmp(kept, c->start, e->wire_len) != 0)
		return false;
	after = *c;
	after.wire.p = c->start + e->wire_len;
	if (next_field(&after) != NULL || after.field.number == f->number)
		return false;
	*c = after;
	json_comma(w);
	buf_add(w->out, kept + e->wire_len, e->json_len);
	return true;
}

static OWN_FRAME struct err *write_field_by_memo(struct json_out *w, struct type t,
						 const struct schema_field *f, struct cursor *c)
{
	struct codec_memo_entry *e =
		codec_memo_entry(w->memo, (uint32_t)(f - t.schema->fields), c->field.payload.len);
	const uint8_t *start = c->start;
	size_t at = w->out->len;

	if (repeat_field(w, e, f, c)) {
		e->misses = 0;
		return NULL;
	}
	TRY(write_field(w, t, f, c));
	if (w->out->len == at)
		return NULL;
	at += w->out->data[at] == ',';
	codec_memo_offer(w->memo, e, f, BYTES(start, c->start - start),
			 BYTES(w->out->data + at, w->out->len - at));
	return NULL;
}

/* Below the top, where the revision is inserted, the JSON of a field depends only on its bytes. */
WIRE_INLINE struct err *write_any_field(struct json_out *w, struct type t,
					const struct schema_field *f, struct cursor *c)
{
	return w->memo != NULL && w->depth > 1 && !field_is_scalar(f)
		       ? write_field_by_memo(w, t, f, c)
		       : write_field(w, t, f, c);
}

/* write_field for the most frequent type. */
WIRE_INLINE struct err *write_string_field(struct json_out *w, struct type t,
					   const struct schema_field *f, struct cursor *c)
{
	if (c->field.type != WIRE_BYTES)
		return &odd;
	if (c->field.payload.len > 0 || !is_omitted(f, &c->field)) {
		json_field_key(w, t, f);
		json_write_string(w->out, c->field.payload);
	}
	TRY(next_field(c));
	return c->field.number == f->number ? &odd : NULL;
}

/* Fields that were skipped because they are declared later. */
struct passed {
	uint64_t fields;               /* Bit i: declared field i was skipped ... */
	const uint8_t *at[FIELDS_MAX]; /* ... and starts here. */
	uint16_t hint;
};

static bool is_omitted_scalar(const struct schema_field *f, const struct wire_field *v)
{
	return field_is_scalar(f) && is_well_typed(f, v) && is_omitted(f, v);
}

static OWN_FRAME struct err *skip_field(struct type t, struct cursor *c, struct passed *p)
{
	uint32_t number = c->field.number;
	const struct schema_field *f = type_find_number(t, number, &p->hint);

	if (f != NULL && !is_omitted_scalar(f, &c->field)) {
		size_t i = (size_t)(f - type_field(t, 0));

		p->fields |= UINT64_C(1) << i;
		p->at[i] = c->start;
	}
	TRY(next_field(c));
	if (c->field.number == number && f != NULL && f->shape == SHAPE_SINGLE)
		return &odd;
	while (c->field.number == number)
		TRY(next_field(c));
	return NULL;
}

/* Most declared fields are absent: what decides about them comes first and is not read again. */
static struct err *write_fields(struct json_out *w, struct type t, struct bytes b,
				bool put_revision)
{
	const struct schema_field *fields = type_field(t, 0);
	const size_t count = t.message->field_count;
	const uint32_t revision = put_revision ? NUMBER_OF(ObjectMeta, resourceVersion) : END;
	struct passed passed;
	struct cursor c, back;

	if (count > FIELDS_MAX)
		return &odd;
	passed.fields = 0;
	passed.hint = 0;
	TRY(open_message(b, &c));
	for (size_t i = 0; i < count; i++) {
		const struct schema_field *f = &fields[i];

		while (c.field.number < f->number)
			TRY(skip_field(t, &c, &passed));
		if (f->number == revision) {
			json_write_revision(w);
		} else if (c.field.number == f->number) {
			TRY(f->type == FIELD_STRING && f->shape == SHAPE_SINGLE
				    ? write_string_field(w, t, f, &c)
				    : write_any_field(w, t, f, &c));
		} else if ((passed.fields >> i & 1) != 0) {
			TRY(open_message(BYTES(passed.at[i], b.data + b.len - passed.at[i]),
					 &back));
			TRY(write_any_field(w, t, f, &back));
		} else if ((f->flags & (FIELD_INLINE | FIELD_SHOWN_ABSENT)) != 0) {
			TRY(write_absent(w, t, f));
		}
	}
	while (c.field.number != END) /* Skip unknown fields. */
		TRY(next_field(&c));
	return NULL;
}

static struct err *write_message(struct json_out *w, struct type t, struct bytes b)
{
	bool put_revision = w->depth == 1 && w->revision != 0 && is_object_meta(t);

	if (w->depth++ >= (int)LIMIT_JSON_DEPTH)
		return &odd;
	json_begin_message(w);
	TRY(write_fields(w, t, b, put_revision));
	buf_add_byte(w->out, '}');
	w->depth--;
	return NULL;
}

static struct err *transcode_by_tree(struct type t, struct bytes b,
				     const struct codec_json_options *o, struct buf *out)
{
	scoped_arena a = { 0 };
	struct value v;
	struct err *e;

	e = codec_protobuf_read(&a, t, b, false, &v);
	if (e != NULL) { /* The message would blame the client. */
		err_free(e);
		return &odd;
	}
	codec_json_write(t, &v, o, out);
	return NULL;
}

struct err *codec_transcode(struct type t, struct bytes b, const struct codec_json_options *o,
			    struct buf *out)
{
	return codec_transcode_next(NULL, t, b, o, out);
}

struct err *codec_transcode_next(struct codec_memo *memo, struct type t, struct bytes b,
				 const struct codec_json_options *o, struct buf *out)
{
	static const struct codec_json_options none;
	size_t before = out->len;
	char api_version[API_VERSION_MAX];
	struct json_out w;

	if (o == NULL)
		o = &none;
	json_open(&w, out, o);
	w.memo = memo;
	json_set_kind(&w, t, o, api_version);
	if (write_message(&w, t, b) == NULL)
		return NULL;
	out->len = before;
	return transcode_by_tree(t, b, o, out);
}
