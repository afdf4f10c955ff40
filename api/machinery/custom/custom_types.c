/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: derives the CEL types of a custom resource from its schema (k8s.io/apiserver,
 * pkg/cel/common/schemas.go). Fields that are not in the schema do not exist for rules. Size limits
 * of values limit how often a rule can run.
 */
#include <stdlib.h>

#include "api/machinery/custom/custom_rules.h"

#define REQUEST_BYTES   (3 * 1024 * 1024)
#define DURATION_MAX    32
#define TIME_MAX        32
#define NAME_MAX_LENGTH 253

struct builder {
	struct arena *arena;
	struct cel_field *fields;
	size_t count;
};

/* ---- smallest values ---- */

static bool has_format(const struct structural *s, const char *format)
{
	return s->format != NULL && strcmp(s->format, format) == 0;
}

/* An object is at least as large as its members without a default that it must have. */
static uint64_t sum_required(const struct structural *s, bool resource)
{
	struct map seen = { 0 };
	uint64_t sum = 2;

	for (uint32_t i = 0; i < s->required_count; i++) {
		const struct bytes key = BYTES_STR(s->required[i]);
		const struct structural *p = structural_property(s, key);

		if (p != NULL && p->min_size > 0 && !p->has_default &&
		    !(resource && structural_is_meta(key)) && map_set(&seen, key, &seen) == NULL)
			sum += key.len + p->min_size + 4;
	}
	map_deinit(&seen);
	return sum;
}

uint64_t custom_min_size(const struct structural *s)
{
	if (s->int_or_string)
		return 1;
	switch (s->type) {
	case JSON_ARRAY:
		return s->items != NULL && s->items->min_size > 0 ? 2 : 0;
	case JSON_OBJECT:
		if (s->additional != NULL)
			return s->additional->min_size > 0 ? 2 : 0;
		return sum_required(s, s->embedded);
	case JSON_STRING:
		if (has_format(s, "duration"))
			return 3;
		return has_format(s, "date") ? 12 : has_format(s, "date-time") ? 21 : 2;
	case JSON_BOOLEAN:
		return 4;
	case JSON_NUMBER:
	case JSON_INTEGER:
		return 1;
	default:
		return 0;
	}
}

/* ---- types ---- */

static const struct cel_type *with_size(struct arena *a, const struct cel_type *t,
					uint64_t max_elements, uint64_t min_size)
{
	struct cel_type *copy = arena_dup(a, t, sizeof(*t));

	copy->max_elements = max_elements;
	copy->min_size = min_size;
	return copy;
}

static uint64_t not_negative(int64_t n)
{
	return n < 0 ? 0 : (uint64_t)n;
}

static uint64_t longest_enum(const struct structural *s)
{
	uint64_t max = 0;

	for (uint32_t i = 0; i < s->enum_count; i++)
		max = max(max, value_bytes(&s->enums[i]).len);
	return max;
}

static const struct cel_type *of_string(struct arena *a, const struct structural *s)
{
	if (has_format(s, "byte"))
		return with_size(a, &cel_bytes,
				 s->max_length >= 0 ? (uint64_t)s->max_length : REQUEST_BYTES - 2,
				 s->min_size);
	if (has_format(s, "duration"))
		return with_size(a, &cel_duration, DURATION_MAX, s->min_size);
	if (has_format(s, "date"))
		return with_size(a, &cel_timestamp, 12, s->min_size);
	if (has_format(s, "date-time"))
		return with_size(a, &cel_timestamp, TIME_MAX, s->min_size);
	return with_size(a, &cel_string,
			 s->max_length >= 0  ? 4 * not_negative(s->max_length)
			 : s->enum_count > 0 ? longest_enum(s)
					     : REQUEST_BYTES - 2,
			 s->min_size);
}

static const struct cel_type *of_array(struct arena *a, const struct structural *s,
				       const char *name)
{
	const struct cel_type *items =
		custom_type(a, s->items, s->items->embedded, arena_printf(a, "%s.@idx", name));
	struct cel_type *t = (struct cel_type *)cel_list_of(a, items);

	t->schema = s;
	t->max_elements = s->max_items >= 0 ? (uint64_t)s->max_items
					    : (REQUEST_BYTES - 2) / (items->min_size + 1);
	t->min_size = s->min_size;
	return t;
}

static const struct cel_type *of_map(struct arena *a, const struct structural *s, const char *name)
{
	const struct cel_type *values = custom_type(a, s->additional, s->additional->embedded,
						    arena_printf(a, "%s.@elem", name));
	struct cel_type *t = (struct cel_type *)cel_map_of(a, &cel_string, values);

	t->max_elements = s->max_properties >= 0 ? (uint64_t)s->max_properties
						 : (REQUEST_BYTES - 2) / (values->min_size + 6);
	t->min_size = s->min_size;
	return t;
}

static void add_field(struct builder *b, const char *key, const struct cel_type *type)
{
	b->fields[b->count++] = (struct cel_field){ key, key, type };
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct cel_field *)a)->name, ((const struct cel_field *)b)->name);
}

static const struct cel_type *build_object(struct builder *b, const char *name, uint64_t min_size)
{
	struct cel_type *t = (struct cel_type *)ARENA_NEW(b->arena, struct cel_type);

	if (b->count > 0)
		qsort(b->fields, b->count, sizeof(*b->fields), by_name);
	t->kind = CEL_OBJECT;
	t->name = name;
	t->fields = b->fields;
	t->field_count = b->count;
	t->min_size = min_size;
	return t;
}

/* Every resource has these, whatever its schema says: kind, apiVersion, and the names. */
static void add_meta(struct builder *b, const char *name)
{
	const struct cel_type *text = with_size(b->arena, &cel_string, REQUEST_BYTES - 2, 2);
	struct builder meta = { .arena = b->arena };

	meta.fields = arena_alloc(b->arena, 2 * sizeof(*meta.fields));
	add_field(&meta, "name", with_size(b->arena, &cel_string, 4 * NAME_MAX_LENGTH, 2));
	add_field(&meta, "generateName",
		  with_size(b->arena, &cel_string, 4 * (NAME_MAX_LENGTH - 1), 2));
	add_field(b, "apiVersion", text);
	add_field(b, "kind", text);
	add_field(b, "metadata",
		  build_object(&meta, arena_printf(b->arena, "%s.metadata", name), 2));
}

/* Rules cannot reach a property without a name in CEL, and those below it get a type of their own. */
static void add_property(struct builder *b, const struct structural_property *property,
			 const char *parent)
{
	const char *key = property->name, *name = cel_escape(b->arena, key);
	const struct structural *s = property->schema;

	if (name != NULL && s->min_size > 0)
		b->fields[b->count++] = (struct cel_field){
			name, key,
			custom_type(b->arena, s, s->embedded,
				    arena_printf(b->arena, "%s.%s", parent, key))
		};
}

static const struct cel_type *of_object(struct arena *a, const struct structural *s, bool resource,
					const char *name)
{
	struct builder b = { .arena = a };

	if (s->additional != NULL)
		return of_map(a, s, name);
	b.fields = arena_alloc(a, (s->property_count + 4) * sizeof(*b.fields));
	if (resource)
		add_meta(&b, name);
	for (uint32_t i = 0; i < s->property_count; i++)
		if (!resource || !structural_is_meta(BYTES_STR(s->properties[i].name)))
			add_property(&b, &s->properties[i], name);
	return build_object(&b, name, sum_required(s, resource));
}

const struct cel_type *custom_type(struct arena *a, const struct structural *s, bool resource,
				   const char *name)
{
	if (s->min_size == 0)
		return NULL;
	if (s->int_or_string)
		return with_size(a, &cel_dyn,
				 s->max_length >= 0 ? 4 * (uint64_t)s->max_length
						    : REQUEST_BYTES - 2,
				 s->min_size);
	switch (s->type) {
	case JSON_ARRAY:
		return of_array(a, s, name);
	case JSON_OBJECT:
		return of_object(a, s, resource, name);
	case JSON_STRING:
		return of_string(a, s);
	case JSON_BOOLEAN:
		return with_size(a, &cel_bool, 0, s->min_size);
	case JSON_NUMBER:
		return with_size(a, &cel_double, 0, s->min_size);
	case JSON_INTEGER:
		return with_size(a, &cel_int, 0, s->min_size);
	default:
		return NULL;
	}
}
