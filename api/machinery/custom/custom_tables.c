/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts a structural schema to schema tables with the layout that proto/gen writes. An
 * object with properties becomes a message, one with additionalProperties a map; lists of lists,
 * maps of lists and the like become a message whose JSON form is that of its only field
 * (FIELD_SELF). Server-side apply uses the types; values of another type are rejected by
 * validation, not here.
 */
#include "api/machinery/custom/custom_tables.h"

#include "api/machinery/codec/json.h"
#include "base/limits.h"

#define INDEX_MAX UINT16_MAX

void tables_open(struct tables *t)
{
	const struct schema_extra none = { 0 };

	*t = (struct tables){ 0 };
	buf_add_byte(&t->strings, 0);
	buf_add(&t->extras, &none, sizeof(none));
}

uint32_t tables_string(struct tables *t, const char *text)
{
	uint32_t at = (uint32_t)t->strings.len;

	if (text == NULL || text[0] == '\0')
		return 0;
	buf_add(&t->strings, text, strlen(text) + 1);
	return at;
}

uint32_t tables_texts(struct tables *t, const char *const *texts, size_t count)
{
	uint32_t at = (uint32_t)t->strings.len;

	if (count == 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		tables_string(t, texts[i]);
	buf_add_byte(&t->strings, 0);
	return at;
}

uint32_t tables_list(struct tables *t, const struct value *texts)
{
	uint32_t at = (uint32_t)t->strings.len;

	if (value_count(texts) == 0)
		return 0;
	for (size_t i = 0; i < value_count(texts); i++) {
		struct bytes text = value_bytes(value_at(texts, i));

		if (text.len == 0 || memchr(text.data, 0, text.len) != NULL)
			continue;
		buf_add(&t->strings, text.data, text.len);
		buf_add_byte(&t->strings, 0);
	}
	buf_add_byte(&t->strings, 0);
	return at;
}

static size_t count_of(const struct buf *b, size_t size)
{
	return b->len / size;
}

static void too_large(struct tables *t)
{
	if (t->err == NULL)
		t->err = err_new(ERR_TOO_LARGE, "the schema has too many fields");
}

static uint16_t add_extra(struct tables *t, const struct schema_extra *x)
{
	size_t at = count_of(&t->extras, sizeof(*x));

	if (at > INDEX_MAX) {
		too_large(t);
		return 0;
	}
	buf_add(&t->extras, x, sizeof(*x));
	return (uint16_t)at;
}

/* Adds a message without fields. */
static uint16_t add_message(struct tables *t, const char *name, uint16_t flags)
{
	const struct schema_message m = { .name = tables_string(t, name), .flags = flags };
	size_t at = count_of(&t->messages, sizeof(m));

	if (at >= INDEX_MAX) {
		too_large(t);
		return 0;
	}
	buf_add(&t->messages, &m, sizeof(m));
	return (uint16_t)at;
}

static int by_field_name(const void *a, const void *b, void *strings)
{
	const struct schema_field *x = a, *y = b;

	return strcmp((const char *)strings + x->name, (const char *)strings + y->name);
}

/* Adds all fields of a message at once, because they must be adjacent. */
static void set_fields(struct tables *t, uint16_t message, struct schema_field *fields, size_t n)
{
	struct schema_message *m;
	size_t first = count_of(&t->fields, sizeof(*fields));
	size_t first_flat = count_of(&t->flat, sizeof(uint16_t));

	if (first + n > INDEX_MAX) {
		too_large(t);
		return;
	}
	if (n > 1)
		qsort_r(fields, n, sizeof(*fields), by_field_name, t->strings.data);
	for (size_t i = 0; i < n; i++) {
		uint16_t slot = (uint16_t)i, index = (uint16_t)(first + i);

		fields[i].slot = slot;
		buf_add(&t->fields, &fields[i], sizeof(*fields));
		buf_add(&t->by_number, &slot, sizeof(slot));
		buf_add(&t->flat, &index, sizeof(index));
		buf_add(&t->by_name, &slot, sizeof(slot));
	}
	m = (struct schema_message *)(void *)t->messages.data + message;
	m->first_field = (uint32_t)first;
	m->first_flat = (uint32_t)first_flat;
	m->field_count = m->flat_count = (uint16_t)n;
}

static struct schema_field field_of(struct tables *t, const char *name, const struct structural *s);

static bool is_map(const struct structural *s)
{
	return s->type == JSON_OBJECT && s->maps && s->property_count == 0;
}

/* inner: an embedded object, whose kind and apiVersion are ordinary fields. */
static void fill_message(struct tables *t, uint16_t message, const struct structural *s,
			 bool resource, bool inner)
{
	static const char *const texts[] = { "apiVersion", "kind" };
	size_t n = 0, cap = (s == NULL ? 0 : s->property_count) + 3u;
	struct schema_field *fields = mem_zalloc(cap * sizeof(*fields));

	if (resource)
		fields[n++] = (struct schema_field){ .name = tables_string(t, "metadata"),
						     .flags = FIELD_BUILTIN | FIELD_PTR,
						     .type = FIELD_MESSAGE,
						     .message = K8S_META_V1_OBJECT_META };
	for (size_t i = 0; i < ARRAY_SIZE(texts) && resource && inner; i++)
		fields[n++] = (struct schema_field){ .name = tables_string(t, texts[i]),
						     .flags = FIELD_PTR,
						     .type = FIELD_STRING };
	for (uint32_t i = 0; s != NULL && i < s->property_count; i++) {
		const struct structural_property *p = &s->properties[i];

		if (p->name[0] != '\0' && !(resource && structural_is_meta(BYTES_STR(p->name))))
			fields[n++] = field_of(t, p->name, p->schema);
	}
	set_fields(t, message, fields, n);
	free(fields);
}

/* Apply accepts any member of an object that declares none (kube-openapi, pkg/schemaconv). Pruning
 * removes them all the same. */
static bool is_free_form(const struct structural *s)
{
	return s->property_count == 0 && !s->forbids_others && !s->embedded;
}

static uint16_t message_of(struct tables *t, const struct structural *s)
{
	const bool outer = t->preserve, preserve = outer || s->preserve;
	uint16_t flags = (uint16_t)((preserve || is_free_form(s) ? MESSAGE_PRESERVE : 0) |
				    (s->embedded ? MESSAGE_TYPE_META : 0));
	/* The kind is message 0, so that number means none. */
	uint16_t message = (uint16_t)(uintptr_t)map_get_u64(&t->known[preserve], (uintptr_t)s);

	if (message != 0)
		return message;
	message = add_message(t, "", flags);
	if (message != 0)
		map_set_u64(&t->known[preserve], (uintptr_t)s, (void *)(uintptr_t)message);
	t->preserve = preserve;
	fill_message(t, message, s, s->embedded, true);
	t->preserve = outer;
	return message;
}

/* Describes one value of the schema: the element of a list or map, or the field itself. */
static void set_element(struct tables *t, const struct structural *s, struct schema_field *f)
{
	static const uint8_t types[] = {
		[JSON_ANY] = FIELD_ANY,       [JSON_OBJECT] = FIELD_MESSAGE,
		[JSON_ARRAY] = FIELD_SELF,    [JSON_STRING] = FIELD_STRING,
		[JSON_INTEGER] = FIELD_INT64, [JSON_NUMBER] = FIELD_DOUBLE,
		[JSON_BOOLEAN] = FIELD_BOOL,
	};
	struct schema_field only;

	f->type = s == NULL          ? FIELD_ANY
		  : s->int_or_string ? FIELD_INT_OR_STRING
		  : is_map(s)        ? FIELD_SELF
				     : types[s->type];
	if (f->type == FIELD_MESSAGE) {
		f->message = message_of(t, s);
		if (s->atomic)
			f->flags |= FIELD_IS_ATOMIC;
	} else if (f->type == FIELD_SELF) {
		f->message = add_message(t, "", 0);
		only = field_of(t, "items", s);
		set_fields(t, f->message, &only, 1);
	}
}

static void set_default(struct tables *t, const struct structural *s, struct schema_field *f,
			struct schema_extra *x)
{
	scoped_buf text = { 0 };

	if (!s->has_default || f->shape != SHAPE_SINGLE || f->type > FIELD_STRING)
		return;
	if (s->def.type == VALUE_STRING)
		buf_add(&text, value_chars(&s->def), s->def.len);
	else
		json_write(&text, &s->def);
	buf_add_byte(&text, 0);
	x->def = tables_string(t, (const char *)text.data);
	f->flags |= FIELD_PUBLISHED;
}

static struct schema_field field_of(struct tables *t, const char *name, const struct structural *s)
{
	static const uint8_t lists[] = { [STRUCTURAL_LIST_ATOMIC] = LIST_ATOMIC,
					 [STRUCTURAL_LIST_SET] = LIST_SET,
					 [STRUCTURAL_LIST_MAP] = LIST_MAP };
	struct schema_field f = { .name = tables_string(t, name), .flags = FIELD_PTR };
	struct schema_extra x = { 0 };
	bool outer = t->preserve;

	t->preserve = outer || s->preserve;
	if (!s->nullable && !s->has_default)
		f.flags |= FIELD_NEVER_NULL;
	if (s->type == JSON_ARRAY && !s->int_or_string) {
		f.shape = SHAPE_LIST;
		f.list = lists[s->list_type];
		x.keys = tables_texts(t, s->list_keys, s->list_key_count);
		set_element(t, s->items, &f);
	} else if (is_map(s)) {
		f.shape = SHAPE_MAP;
		f.flags |= s->atomic ? FIELD_IS_ATOMIC : 0;
		set_element(t, s->additional, &f);
	} else {
		set_element(t, s, &f);
		set_default(t, s, &f, &x);
	}
	if (x.keys != 0 || (f.flags & FIELD_PUBLISHED) != 0)
		f.extra = add_extra(t, &x);
	t->preserve = outer;
	return f;
}

void tables_add_kind(struct tables *t, const char *name, const struct structural *root,
		     bool defaults)
{
	uint16_t flags = (uint16_t)(MESSAGE_TYPE_META | (defaults ? MESSAGE_DEFAULTS : 0) |
				    (root == NULL || root->preserve ? MESSAGE_PRESERVE : 0));
	uint16_t message = add_message(t, name, flags);

	((struct schema_message *)(void *)t->messages.data)[message].kind = 1;
	t->preserve = root != NULL && root->preserve;
	fill_message(t, message, root, true, false);
}

void tables_add_column(struct tables *t, const struct schema_column *column)
{
	buf_add(&t->columns, column, sizeof(*column));
}

struct err *tables_close(struct tables *t, struct arena *a, struct schema *s)
{
	struct err *e = t->err;

#define MOVE(member) (s->member = arena_dup(a, t->member.data, t->member.len))
	MOVE(strings);
	MOVE(fields);
	MOVE(by_number);
	MOVE(flat);
	MOVE(by_name);
	MOVE(extras);
	MOVE(messages);
	MOVE(columns);
#undef MOVE
	s->field_count = (uint32_t)count_of(&t->fields, sizeof(struct schema_field));
	s->message_count = (uint16_t)count_of(&t->messages, sizeof(struct schema_message));
	buf_deinit(&t->strings);
	buf_deinit(&t->fields);
	buf_deinit(&t->by_number);
	buf_deinit(&t->flat);
	buf_deinit(&t->by_name);
	buf_deinit(&t->extras);
	buf_deinit(&t->messages);
	buf_deinit(&t->columns);
	map_deinit(&t->known[false]);
	map_deinit(&t->known[true]);
	return e;
}
