/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: applies defaults to a tree: for each message its hook, then the defaults of its fields,
 * then those of nested messages. A non-pointer struct always exists in Go, so defaults below it
 * apply even if it is absent: it is created, and added if it is not empty afterwards. Skips types
 * without defaults at any depth (MESSAGE_DEFAULTS).
 */
#include "api/machinery/codec/codec.h"
#include "api/machinery/custom/custom.h"
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/quantity.h"

typedef void hook_function(const struct defaults *d, struct value *v);

static hook_function *const hooks[] = {
#define DEFAULTS_HOOK(function) function,
#include "k8s_hooks.tbl"
#undef DEFAULTS_HOOK
};

/* Converts the default of a field to a value. */
static struct value parse_default(const struct defaults *d, struct type t,
				  const struct schema_field *f)
{
	const char *text = schema_string(t.schema, type_extra(t, f)->def);
	struct value v;
	struct err *e;

	if (f->shape == SHAPE_SINGLE) {
		switch (f->type) {
		case FIELD_BOOL:
			return value_bool(strcmp(text, "true") == 0);
		case FIELD_INT32:
		case FIELD_INT64:
			return value_int(strtoll(text, NULL, 10));
		case FIELD_STRING:
			return value_str(text);
		default:
			break;
		}
	}
	/* JSON of the .proto files. A unit test parses all of it. */
	e = json_parse(d->arena, BYTES_STR(text), &v);
	ASSERT(e == NULL);
	json_numbers(&v);
	return v;
}

static void apply_field_defaults(const struct defaults *d, struct type t, struct value *v)
{
	const struct schema_field *fields = t.schema->fields;
	const uint16_t *flat = t.schema->flat + t.message->first_flat;

	for (size_t i = 0, count = t.message->flat_count; i < count; i++) {
		const struct schema_field *f = &fields[flat[i]];
		const char *name = type_field_name(t, f);
		struct value *now;
		struct value def;

		if ((f->flags & FIELD_HAS_DEFAULT) == 0)
			continue;
		now = value_get_key(v, BYTES(name, type_field_name_len(t, f)));
		if (now != NULL && now->type != VALUE_NULL &&
		    ((f->flags & FIELD_PTR) != 0 || !value_empty(now)))
			continue;
		def = parse_default(d, t, f);
		/* A default in the API documentation may be the zero value. */
		if ((f->flags & FIELD_PTR) == 0 && value_empty(&def))
			continue;
		if (now != NULL)
			*now = def;
		else
			value_add_member(d->arena, v, BYTES_STR(name), (uint16_t)i, def);
	}
}

/* Rounds the quantities of a ResourceList up to thousandths. */
static void round_resources(const struct defaults *d, struct value *map)
{
	for (uint32_t i = 0; i < value_member_count(map); i++) {
		struct value *v = &value_member_at(map, i)->value;
		char text[QUANTITY_TEXT_MAX];
		struct quantity q;
		__int128 before;
		struct err *e = quantity_parse(value_bytes(v), &q);

		if (e != NULL) {
			err_free(e);
			continue;
		}
		before = q.nano;
		quantity_round_up(&q, 3);
		if (q.nano != before)
			*v = value_str(arena_strndup(d->arena, text, quantity_format(&q, text)));
	}
}

static void apply_below(const struct defaults *d, struct type t, const struct schema_field *f,
			struct value *v)
{
	struct type inner = type_of_field(t, f);

	if (f->shape == SHAPE_LIST) {
		for (uint32_t i = 0; i < value_count(v); i++)
			if (value_item(v, i)->type == VALUE_OBJECT)
				defaults_apply(d, inner, value_item(v, i));
	} else if (f->shape == SHAPE_MAP) {
		for (uint32_t i = 0; i < value_count(v); i++)
			if (value_member_at(v, i)->value.type == VALUE_OBJECT)
				defaults_apply(d, inner, &value_member_at(v, i)->value);
	} else if (v->type == VALUE_OBJECT) {
		defaults_apply(d, inner, v);
	}
}

static void run_hooks(const struct defaults *d, struct type t, struct value *v)
{
	if (t.message->hook != 0)
		hooks[t.message->hook - 1](d, v);
	if ((t.message->flags & MESSAGE_INLINES) == 0)
		return;
	for (size_t i = 0; i < t.message->field_count; i++)
		if ((type_field(t, i)->flags & FIELD_INLINE) != 0)
			run_hooks(d, type_of_field(t, type_field(t, i)), v);
}

void defaults_apply(const struct defaults *d, struct type t, struct value *v)
{
	const struct schema_field *fields = t.schema->fields;
	const uint16_t *flat = t.schema->flat + t.message->first_flat;

	if ((t.message->flags & MESSAGE_DEFAULTS) == 0)
		return;
	if (type_is_custom(t)) {
		custom_default(d->arena, t.schema->custom, v);
		return;
	}
	/* Kubernetes has no defaults for a RuntimeClass, so it does not round these resources. */
	if (type_eq(t, type_builtin(K8S_NODE_V1_OVERHEAD)))
		return;
	run_hooks(d, t, v);
	apply_field_defaults(d, t, v);
	for (size_t i = 0, count = t.message->flat_count; i < count; i++) {
		const struct schema_field *f = &fields[flat[i]];
		const char *name = type_field_name(t, f);
		struct value *child;

		if (f->type == FIELD_QUANTITY && f->shape == SHAPE_MAP) {
			child = value_get_key(v, BYTES(name, type_field_name_len(t, f)));
			if (child != NULL &&
			    strcmp(schema_string(t.schema, type_extra(t, f)->named),
				   "v1.ResourceList") == 0)
				round_resources(d, child);
			continue;
		}
		if (f->type != FIELD_MESSAGE ||
		    (type_of_field(t, f).message->flags & MESSAGE_DEFAULTS) == 0)
			continue;
		child = value_get_key(v, BYTES(name, type_field_name_len(t, f)));
		if (child != NULL) {
			apply_below(d, t, f, child);
		} else if (f->shape == SHAPE_SINGLE && (f->flags & FIELD_PTR) == 0) {
			struct value made = value_object();

			defaults_apply(d, type_of_field(t, f), &made);
			if (made.len > 0)
				value_set(d->arena, v, name, made);
		}
	}
}
