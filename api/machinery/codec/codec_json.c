/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: writes a canonical tree as JSON, with fields in schema order and Go's rules for omitted
 * fields. A value without omitempty is written even when it is empty. So is a struct that is not a
 * pointer, with its own fields that are not omitted. An unset time is null.
 */
#include "api/machinery/codec/codec_json_rules.h"
#include "api/machinery/codec/codec_slots.h"
#include "api/machinery/custom/custom.h"
#include "proto/out/k8s_numbers.h"

static void write_message(struct json_out *w, struct type t, struct value *object);
static void write_field(struct json_out *w, struct type t, const struct schema_field *f,
			struct value *v);

static void write_nested(struct json_out *w, struct type t, const struct schema_field *f,
			 struct value *v)
{
	json_set_nested_kind(w, t, f);
	write_message(w, type_of_field(t, f), v);
}

/* JSONSchemaPropsOrBool, OrArray, OrStringArray. */
static void write_schema_or(struct json_out *w, struct type t, const struct schema_field *f,
			    struct value *v)
{
	struct type wrapper = type_of_field(t, f);

	if (v->type == VALUE_OBJECT)
		write_message(w,
			      type_of_field(wrapper,
					    type_field(wrapper, f->type == FIELD_SCHEMA_OR_BOOL)),
			      v);
	else if (v->type == VALUE_LIST)
		write_field(w, wrapper, type_field(wrapper, 1), v);
	else
		json_write(w->out, v);
}

static void write_element(struct json_out *w, struct type t, const struct schema_field *f,
			  struct value *v)
{
	struct type inner;

	switch (f->type) {
	case FIELD_MESSAGE:
		write_nested(w, t, f, v);
		break;
	case FIELD_SELF:
		inner = type_of_field(t, f);
		if (v->len == 0 && inner.schema == &schema_builtin)
			buf_add(w->out, "null", 4);
		else
			write_field(w, inner, type_field(inner, 0), v);
		break;
	case FIELD_SCHEMA_OR_ARRAY:
	case FIELD_SCHEMA_OR_BOOL:
	case FIELD_SCHEMA_OR_STRINGS:
		write_schema_or(w, t, f, v);
		break;
	default:
		json_write(w->out, v);
	}
}

static void write_field(struct json_out *w, struct type t, const struct schema_field *f,
			struct value *v)
{
	if (f->shape == SHAPE_LIST) {
		buf_add_byte(w->out, '[');
		for (uint32_t i = 0; i < v->len; i++) {
			if (i > 0)
				buf_add_byte(w->out, ',');
			write_element(w, t, f, value_item(v, i));
		}
		buf_add_byte(w->out, ']');
	} else if (f->shape == SHAPE_MAP) {
		value_sort(v);
		buf_add_byte(w->out, '{');
		for (uint32_t i = 0; i < v->len; i++) {
			if (i > 0)
				buf_add_byte(w->out, ',');
			json_write_string(w->out, member_key(value_member_at(v, i)));
			buf_add_byte(w->out, ':');
			write_element(w, t, f, &value_member_at(v, i)->value);
		}
		buf_add_byte(w->out, '}');
	} else {
		write_element(w, t, f, v);
	}
}

/* Go's omitempty for a value that is set. Custom resources have no Go types: all their values are
 * written. */
static bool is_omitted(struct type t, const struct schema_field *f, const struct value *v)
{
	if ((f->flags & FIELD_ALWAYS) != 0 || t.schema != &schema_builtin)
		return false;
	if (field_is_sequence(f))
		return v->len == 0;
	return (f->flags & FIELD_PTR) == 0 && field_is_scalar(f) && value_empty(v);
}

/* Types defined at run time may preserve members that are not in the schema. */
static void write_preserved(struct json_out *w, struct type t, struct value *object)
{
	for (uint32_t i = 0; object != NULL && i < value_member_count(object); i++) {
		struct member *m = value_member_at(object, i);
		uint16_t slot;

		if (type_find(t, member_key(m), &slot) != NULL)
			continue;
		if ((t.message->flags & MESSAGE_TYPE_META) != 0 &&
		    (bytes_eq_str(member_key(m), "kind") ||
		     bytes_eq_str(member_key(m), "apiVersion")))
			continue;
		json_comma(w);
		json_write_string(w->out, member_key(m));
		buf_add_byte(w->out, ':');
		json_write(w->out, &m->value);
	}
}

static void write_message(struct json_out *w, struct type t, struct value *object)
{
	bool put_revision = w->depth == 1 && w->revision != 0 && is_object_meta(t);
	const struct schema_field *fields = t.schema->fields;
	const uint16_t *flat = t.schema->flat + t.message->first_flat;
	struct slots slots;

	w->depth++;
	slots_open(&slots, t, object);
	json_begin_message(w);
	for (size_t i = 0, count = t.message->flat_count; i < count; i++) {
		const struct schema_field *f = &fields[flat[i]];
		struct value *v = slots.at[i];

		if (v == NULL && (f->flags & FIELD_SHOWN_ABSENT) == 0 && !put_revision)
			continue;
		if (w->read_back && v != NULL && f->shape != SHAPE_SINGLE && v->len == 0)
			v = NULL;

		if (put_revision && f->number == NUMBER_OF(ObjectMeta, resourceVersion)) {
			json_write_revision(w);
			continue;
		}
		if (v == NULL ? (f->flags & FIELD_SHOWN_ABSENT) == 0 : is_omitted(t, f, v))
			continue;
		json_field_key(w, t, f);
		if (v != NULL && v->type == VALUE_STRING && field_is_scalar(f))
			json_write_string(w->out, value_bytes(v));
		else if (v != NULL)
			write_field(w, t, f, v);
		else if (field_is_struct(f))
			write_nested(w, t, f, NULL);
		else
			json_absent(w, f);
	}
	if ((t.message->flags & MESSAGE_PRESERVE) != 0)
		write_preserved(w, t, object);
	buf_add_byte(w->out, '}');
	slots_close(&slots);
	w->depth--;
}

void codec_json_write(struct type t, struct value *v, const struct codec_json_options *o,
		      struct buf *out)
{
	static const struct codec_json_options none;
	char api_version[API_VERSION_MAX];
	struct json_out w;

	if (o == NULL)
		o = &none;
	if (type_is_custom(t)) {
		custom_write(t.schema->custom, v, o, out);
		return;
	}
	json_open(&w, out, o);
	json_set_kind(&w, t, o, api_version);
	write_message(&w, t, v);
}

struct err *codec_json_form(struct arena *a, struct type t, struct value *v)
{
	scoped_buf text = { 0 };

	codec_json_write(t, v, NULL, &text);
	return json_parse(a, buf_bytes(&text), v);
}
