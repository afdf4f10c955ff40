/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: recognizes stored custom objects that reading would not change: JSON as we write it, in the
 * served version, with nothing to prune and no default missing. Most are such, and one pass over
 * the text is several times as fast as a tree.
 *
 * Each pass_ function moves behind a value and returns true, or returns false if it is not sure.
 * So rare forms need no rules here: fractions, text beyond ASCII, embedded resources.
 */
#include "api/machinery/custom/custom_copy.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/codec/json_plain.h"
#include "api/machinery/timestamp.h"
#include "base/short_text.h"
#include "proto/out/k8s_numbers.h"

#define PROPERTIES_MAX 256 /* All of them are passed for each item of a list. */
#define DEPTH_MAX      64
#define DIGITS_MAX     18 /* Always fit into int64_t. */

struct text {
	const uint8_t *p, *end;
	int depth;
	bool escaped; /* The last string has an escape. */
};

static inline bool pass_literal(struct text *t, const char *literal)
{
	size_t len = strlen(literal);

	if ((size_t)(t->end - t->p) < len || memcmp(t->p, literal, len) != 0)
		return false;
	t->p += len;
	return true;
}

static __attribute__((noinline)) bool pass_escape(struct text *t, bool in_key)
{
	t->escaped = true;
	if (pass_literal(t, "\\\""))
		return true;
	return !in_key && (pass_literal(t, "\\n") || pass_literal(t, "\\\\") ||
			   pass_literal(t, "\\t") || pass_literal(t, "\\u003c") ||
			   pass_literal(t, "\\u003e") || pass_literal(t, "\\u0026"));
}

/* *ret is the text between the quotes. */
static inline __attribute__((always_inline)) bool pass_string(struct text *t, bool is_key,
							      struct bytes *ret)
{
	if (!pass_literal(t, "\""))
		return false;
	ret->data = t->p;
	t->escaped = false;
	do {
		t->p = json_skip_plain(t->p, t->end);
		ret->len = (size_t)(t->p - ret->data);
		if (pass_literal(t, "\""))
			return true;
	} while (pass_escape(t, is_key));
	return false;
}

static bool pass_string_of(struct text *t, const char *expected)
{
	struct bytes text;

	return pass_string(t, false, &text) && bytes_eq_str(text, expected);
}

static bool pass_integer(struct text *t)
{
	const uint8_t *digits;

	if (pass_literal(t, "0"))
		return true;
	(void)pass_literal(t, "-");
	for (digits = t->p; t->p < t->end && *t->p >= '0' && *t->p <= '9';)
		t->p++;
	return t->p > digits && *digits != '0' && t->p - digits <= DIGITS_MAX;
}

static bool pass_boolean(struct text *t)
{
	return pass_literal(t, "true") || pass_literal(t, "false");
}

/* In a key, a backslash begins a quote. */
static bool is_key_before(struct bytes a, struct bytes b)
{
	for (size_t i = 0; i < a.len && i < b.len; i++)
		if (a.data[i] != b.data[i])
			return (a.data[i] == '\\' ? '"' : a.data[i]) <
			       (b.data[i] == '\\' ? '"' : b.data[i]);
	return a.len < b.len;
}

/* With its colon. *key is the one before it, or empty, and becomes this one. */
static bool pass_next_key(struct text *t, struct bytes *key)
{
	struct bytes before = *key;

	return pass_string(t, true, key) && pass_literal(t, ":") && is_key_before(before, *key);
}

/* ---- by the structural schema ---- */

/* s NULL: any value is preserved. */
static bool pass_value(struct text *t, const struct structural *s);

/* Properties are sorted like members, so both are walked together. */
struct members {
	const struct structural *schema;
	uint32_t next; /* Property. */
	struct bytes key;
};

/* The value of m->key. */
static bool pass_member(struct text *t, struct members *m)
{
	const struct structural *s = m->schema;

	if (s == NULL)
		return pass_value(t, NULL);
	if (t->escaped)
		return false;
	for (; m->next < s->property_count; m->next++) {
		const struct structural_property *p = &s->properties[m->next];
		int order = short_text_cmp(BYTES(p->name, p->name_len), m->key);

		if (order == 0)
			return pass_value(t, s->properties[m->next++].schema);
		if (order > 0)
			break;
		if (p->schema->has_default)
			return false;
	}
	if (s->maps || s->forbids_others)
		return s->additional != NULL && pass_value(t, s->additional);
	return s->preserve && pass_value(t, NULL);
}

static bool pass_object_end(struct text *t, const struct members *m)
{
	for (uint32_t i = m->next; m->schema != NULL && i < m->schema->property_count; i++)
		if (m->schema->properties[i].schema->has_default)
			return false;
	return pass_literal(t, "}");
}

static bool pass_members(struct text *t, const struct structural *s)
{
	struct members m = { .schema = s };

	if (s != NULL && (s->embedded || s->property_count > PROPERTIES_MAX))
		return false;
	for (bool more = t->p < t->end && *t->p != '}'; more; more = pass_literal(t, ","))
		if (!pass_next_key(t, &m.key) || !pass_member(t, &m))
			return false;
	return pass_object_end(t, &m);
}

static bool pass_items(struct text *t, const struct structural *s)
{
	if (s != NULL && s->items == NULL && !s->preserve)
		return false;
	for (bool more = t->p < t->end && *t->p != ']'; more; more = pass_literal(t, ","))
		if (!pass_value(t, s == NULL ? NULL : s->items))
			return false;
	return pass_literal(t, "]");
}

static bool pass_value(struct text *t, const struct structural *s)
{
	struct bytes text;
	bool passed;

	/* Half of the values of managedFields. */
	if (s == NULL && pass_literal(t, "{}"))
		return true;
	switch (t->p < t->end ? *t->p : '\0') {
	case '"':
		return pass_string(t, false, &text);
	case '{':
	case '[':
		if (t->depth++ == DEPTH_MAX)
			return false;
		passed = *t->p++ == '{' ? pass_members(t, s) : pass_items(t, s);
		t->depth--;
		return passed;
	case 'n':
		return (s == NULL || s->nullable) && pass_literal(t, "null");
	default:
		return pass_boolean(t) || pass_integer(t);
	}
}

/* ---- metadata, by the tables of ObjectMeta ---- */

static bool pass_field(struct text *t, struct type type, const struct schema_field *f);

static bool pass_time(struct text *t)
{
	scoped_err struct err *e = NULL;
	struct timestamp time;
	struct bytes text;

	if (!pass_string(t, false, &text) || text.len != strlen("2006-01-02T15:04:05Z"))
		return false;
	e = timestamp_parse(text, false, &time);
	return e == NULL;
}

/* Its fields are in the order of the schema. */
static bool pass_message(struct text *t, struct type type)
{
	size_t slot = 0;
	struct bytes key;

	if (!pass_literal(t, "{"))
		return false;
	do {
		if (!pass_string(t, true, &key) || !pass_literal(t, ":"))
			return false;
		while (slot < type.message->flat_count &&
		       !bytes_eq_str(key, type_field_name(type, type_slot(type, slot))))
			slot++;
		if (slot == type.message->flat_count ||
		    !pass_field(t, type, type_slot(type, slot++)))
			return false;
	} while (pass_literal(t, ","));
	return pass_literal(t, "}");
}

static bool pass_element(struct text *t, struct type type, const struct schema_field *f)
{
	struct bytes text;

	switch (f->type) {
	case FIELD_STRING:
		return pass_string(t, false, &text);
	case FIELD_BOOL:
		return pass_boolean(t);
	case FIELD_INT64:
		return pass_integer(t);
	case FIELD_TIME:
		return pass_time(t);
	case FIELD_MESSAGE:
		return pass_message(t, type_of_field(type, f));
	case FIELD_RAW:
		return pass_literal(t, "{") && pass_members(t, NULL);
	default:
		return false;
	}
}

static bool pass_field(struct text *t, struct type type, const struct schema_field *f)
{
	bool is_map = f->shape == SHAPE_MAP;
	struct bytes key = { 0 };

	if (f->shape == SHAPE_SINGLE)
		return pass_element(t, type, f);
	if (!pass_literal(t, is_map ? "{" : "["))
		return false;
	do {
		if ((is_map && !pass_next_key(t, &key)) || !pass_element(t, type, f))
			return false;
	} while (pass_literal(t, ","));
	return pass_literal(t, is_map ? "}" : "]");
}

/* Its fields are sorted by name. *ret_place: the end of the last one before resourceVersion. */
static bool pass_metadata(struct text *t, const uint8_t **ret_place)
{
	const struct type meta = type_builtin(K8S_META_V1_OBJECT_META);
	struct bytes key = { 0 };

	*ret_place = NULL;
	do {
		uint16_t slot;
		const struct schema_field *f =
			pass_next_key(t, &key) ? type_find(meta, key, &slot) : NULL;

		if (f == NULL || f->number == NUMBER_OF(ObjectMeta, resourceVersion) ||
		    !pass_field(t, meta, f))
			return false;
		if (is_key_before(key, BYTES_STR("resourceVersion")))
			*ret_place = t->p;
	} while (pass_literal(t, ","));
	return *ret_place != NULL && pass_literal(t, "}");
}

/* ---- the object ---- */

static bool pass_object(struct text *t, const struct custom *c, const uint8_t **ret_place)
{
	const char *kind = type_name((struct type){ &c->schema, c->schema.messages });
	struct members m = { .schema = c->root };

	if (!pass_literal(t, "{\"apiVersion\":") || !pass_string_of(t, c->api_version) ||
	    !pass_literal(t, ",\"kind\":") || !pass_string_of(t, kind) ||
	    !pass_literal(t, ",\"metadata\":{") || !pass_metadata(t, ret_place))
		return false;
	while (pass_literal(t, ","))
		if (!pass_next_key(t, &m.key) || structural_is_meta(m.key) || !pass_member(t, &m))
			return false;
	return pass_object_end(t, &m) && t->p == t->end;
}

bool custom_copy_stored(const struct custom *c, struct bytes json, uint64_t revision,
			struct buf *out)
{
	struct text t = { .p = json.data, .end = json.data + json.len };
	const uint8_t *place;

	if (revision == 0 || !pass_object(&t, c, &place))
		return false;
	buf_add(out, json.data, (size_t)(place - json.data));
	buf_add_str(out, ",\"resourceVersion\":\"");
	json_write_int(out, (int64_t)revision);
	buf_add_byte(out, '"');
	buf_add(out, place, (size_t)(t.end - place));
	return true;
}
