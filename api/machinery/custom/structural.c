/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: converts JSONSchemaProps to a structural schema (apiextensions-apiserver,
 * pkg/apiserver/schema). All strings are copied to the arena of the set, so that the definition can
 * be freed.
 *
 * Generated schemas repeat themselves: most leaves are plain strings, and selectors or templates of
 * pods appear many times. So each part is built in scratch memory, children first, and kept only
 * if no part with the same bytes exists (hash consing). A node with rules points to an array of its
 * own, so it and the nodes above it are never shared: their programs depend on their position.
 */
#include "api/machinery/custom/structural.h"

#include "api/machinery/cel/cel.h"

#include "api/machinery/codec/json.h"
#include "api/machinery/custom/custom_rules.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/short_text.h"

static const char *const type_names[] = { "",        "object", "array",  "string",
					  "integer", "number", "boolean" };

const char *json_type_name(enum json_type t)
{
	return type_names[t];
}

static enum json_type type_of(const struct value *v)
{
	for (size_t i = 1; i < ARRAY_SIZE(type_names); i++) {
		if (value_is(v, type_names[i]))
			return (enum json_type)i;
	}
	return JSON_ANY;
}

struct builder {
	struct structural_set *set;
	struct arena scratch;
	struct map parts;    /* Copies in the set's arena, by their bytes. */
	struct map patterns; /* Of struct regexp, by the pattern. */
};

static struct err *read_schema(struct builder *b, const struct value *schema,
			       const struct structural **ret);

/* The one copy of these bytes, aligned for any type and followed by a NUL. */
static const void *share_part(struct builder *b, const void *part, size_t len)
{
	void *copy = map_get(&b->parts, BYTES(part, len));

	if (copy == NULL) {
		copy = arena_dup(b->set->arena, part, len);
		map_set(&b->parts, BYTES(copy, len), copy);
	}
	return copy;
}

static const char *share_text(struct builder *b, struct bytes text)
{
	return share_part(b, text.data, text.len);
}

static const char *text_of(struct builder *b, const struct value *schema, const char *name)
{
	const struct value *v = value_get(schema, name);

	return value_empty(v) ? NULL : share_text(b, value_bytes(v));
}

static int64_t count_of(const struct value *schema, const char *name)
{
	const struct value *v = value_get(schema, name);

	return v == NULL || v->type == VALUE_NULL ? -1 : max(value_integer(v), (int64_t)0);
}

static double number_of(const struct value *schema, const char *name, bool *ret_there)
{
	const struct value *v = value_get(schema, name);
	struct value n;

	*ret_there = v != NULL && v->type != VALUE_NULL;
	if (!*ret_there)
		return 0;
	n = v->type == VALUE_NUMBER ? json_number(value_bytes(v)) : *v;
	return n.type == VALUE_INT ? (double)n.integer : n.type == VALUE_DOUBLE ? n.number : 0;
}

/* Copies any JSON of the definition to a separate tree. */
static struct value own_json(struct builder *b, const struct value *v)
{
	struct value copy = value_copy_deep(&b->scratch, v);
	struct err *e = value_expand(&b->scratch, &copy);

	err_free(e); /* Was valid JSON when it was stored. */
	json_numbers(&copy);
	if (copy.type == VALUE_STRING)
		return value_text(BYTES(share_text(b, value_bytes(&copy)), copy.len));
	return value_copy_deep(b->set->arena, &copy);
}

static const char *const *texts_of(struct builder *b, const struct value *list, uint32_t *ret_count)
{
	const char **texts = arena_alloc(&b->scratch, value_count(list) * sizeof(*texts));

	*ret_count = (uint32_t)value_count(list);
	for (size_t i = 0; i < *ret_count; i++)
		texts[i] = share_text(b, value_bytes(value_at(list, i)));
	return share_part(b, texts, *ret_count * sizeof(*texts));
}

static struct regexp *compile_pattern(struct builder *b, const char *pattern)
{
	struct structural_set *set = b->set;
	struct regexp *r = map_get(&b->patterns, BYTES_STR(pattern));
	struct err *e;

	if (r != NULL)
		return r;
	e = regexp_new(BYTES_STR(pattern), &r);
	if (e != NULL) {
		err_free(e);
		return NULL;
	}
	ARRAY_RESIZE(set->regexps, set->regexp_count + 1);
	set->regexps[set->regexp_count++] = r;
	map_set(&b->patterns, BYTES_STR(pattern), r);
	return r;
}

void structural_set_deinit(struct structural_set *set)
{
	for (size_t i = 0; i < set->regexp_count; i++)
		regexp_free(set->regexps[i]);
	for (size_t i = 0; i < set->program_count; i++)
		cel_program_free(set->programs[i]);
	free(set->regexps);
	free(set->programs);
	*set = (struct structural_set){ .arena = set->arena };
}

static struct err *read_all(struct builder *b, const struct value *list,
			    const struct structural *const **ret, uint32_t *ret_count)
{
	const size_t bytes = value_count(list) * sizeof(struct structural *);
	const struct structural **all = arena_alloc(&b->scratch, bytes);

	*ret_count = (uint32_t)value_count(list);
	for (size_t i = 0; i < *ret_count; i++)
		TRY(read_schema(b, value_at(list, i), &all[i]));
	*ret = share_part(b, all, bytes);
	return NULL;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct structural_property *)a)->name,
		      ((const struct structural_property *)b)->name);
}

static struct err *read_properties(struct builder *b, const struct value *v, struct structural *s)
{
	struct structural_property *list = arena_alloc(&b->scratch, value_count(v) * sizeof(*list));
	uint32_t *defaulted = arena_alloc(&b->scratch, value_count(v) * sizeof(*defaulted));

	for (size_t i = 0; i < value_member_count(v); i++) {
		list[i].name = share_text(b, member_key(value_member_at(v, i)));
		list[i].name_len = strlen(list[i].name);
		TRY(read_schema(b, &value_member_at(v, i)->value, &list[i].schema));
		s->has_rules = s->has_rules || list[i].schema->has_rules;
		s->has_list_map = s->has_list_map || list[i].schema->has_list_map;
		s->property_count++;
	}
	if (s->property_count > 1)
		qsort(list, s->property_count, sizeof(*list), by_name);
	for (uint32_t i = 0; i < s->property_count; i++) {
		if (list[i].schema->has_default)
			defaulted[s->defaulted_count++] = i;
	}
	s->properties = share_part(b, list, s->property_count * sizeof(*list));
	s->defaulted = share_part(b, defaulted, s->defaulted_count * sizeof(*defaulted));
	return NULL;
}

static void read_rules(struct builder *b, const struct value *v, struct structural *s)
{
	struct arena *a = b->set->arena;

	s->rule_count = (uint32_t)value_count(v);
	if (s->rule_count == 0)
		return;
	s->rules = arena_zalloc(a, s->rule_count * sizeof(*s->rules));
	s->has_rules = true;
	for (size_t i = 0; i < s->rule_count; i++) {
		const struct value *rule = value_at(v, i);

		s->rules[i] = (struct structural_rule){
			.rule = value_get_cstr(a, rule, "rule"),
			.message = value_get_cstr(a, rule, "message"),
			.message_expression = value_get_cstr(a, rule, "messageExpression"),
			.reason = text_of(b, rule, "reason"),
			.field_path = value_get_cstr(a, rule, "fieldPath"),
			.optional_old_self = value_true(value_get(rule, "optionalOldSelf")),
			.has_optional_old_self = value_get(rule, "optionalOldSelf") != NULL,
		};
	}
}

static void read_bounds(struct builder *b, const struct value *v, struct structural *s)
{
	const struct value *enums = value_get(v, "enum");
	struct value *own = arena_alloc(&b->scratch, value_count(enums) * sizeof(*own));

	s->maximum = number_of(v, "maximum", &s->has_maximum);
	s->minimum = number_of(v, "minimum", &s->has_minimum);
	s->multiple_of = number_of(v, "multipleOf", &s->has_multiple_of);
	s->exclusive_maximum = value_true(value_get(v, "exclusiveMaximum"));
	s->exclusive_minimum = value_true(value_get(v, "exclusiveMinimum"));
	s->max_length = count_of(v, "maxLength");
	s->min_length = count_of(v, "minLength");
	s->max_items = count_of(v, "maxItems");
	s->min_items = count_of(v, "minItems");
	s->max_properties = count_of(v, "maxProperties");
	s->min_properties = count_of(v, "minProperties");
	s->enum_count = (uint32_t)value_count(enums);
	for (size_t i = 0; i < s->enum_count; i++)
		own[i] = own_json(b, value_at(enums, i));
	s->enums = share_part(b, own, s->enum_count * sizeof(*own));
	s->required = texts_of(b, value_get(v, "required"), &s->required_count);
}

static void read_extensions(struct builder *b, const struct value *v, struct structural *s)
{
	const struct value *list_type = value_get(v, "x-kubernetes-list-type");

	s->nullable = value_true(value_get(v, "nullable"));
	s->preserve = value_true(value_get(v, "x-kubernetes-preserve-unknown-fields"));
	s->embedded = value_true(value_get(v, "x-kubernetes-embedded-resource"));
	s->int_or_string = value_true(value_get(v, "x-kubernetes-int-or-string"));
	s->atomic = value_is(value_get(v, "x-kubernetes-map-type"), "atomic");
	s->list_type = value_is(list_type, "set")   ? STRUCTURAL_LIST_SET
		       : value_is(list_type, "map") ? STRUCTURAL_LIST_MAP
						    : STRUCTURAL_LIST_ATOMIC;
	s->list_keys = texts_of(b, value_get(v, "x-kubernetes-list-map-keys"), &s->list_key_count);
}

static struct err *read_additional(struct builder *b, const struct value *v, struct structural *s)
{
	if (v == NULL || v->type == VALUE_NULL)
		return NULL;
	if (v->type == VALUE_OBJECT) {
		s->maps = true;
		TRY(read_schema(b, v, &s->additional));
		s->has_rules = s->has_rules || s->additional->has_rules;
		s->has_list_map = s->has_list_map || s->additional->has_list_map;
		return NULL;
	}
	s->maps = value_true(v);
	s->forbids_others = !s->maps;
	return NULL;
}

static struct err *read_schema(struct builder *b, const struct value *schema,
			       const struct structural **ret)
{
	struct structural_set *set = b->set;
	struct structural node, *s = &node;
	const struct value *def = value_get(schema, "default"), *items = value_get(schema, "items"),
			   *not_ = value_get(schema, "not");

	*ret = NULL;
	if (schema == NULL || schema->type != VALUE_OBJECT)
		return NULL;
	if (++set->nodes > LIMIT_CRD_SCHEMA_NODES)
		return err_new(ERR_TOO_LARGE, "a schema may have at most %d nodes",
			       (int)LIMIT_CRD_SCHEMA_NODES);
	memset(s, 0, sizeof(*s)); /* Its padding is compared too. */
	s->type = type_of(value_get(schema, "type"));
	read_extensions(b, schema, s);
	read_bounds(b, schema, s);
	s->pattern = text_of(b, schema, "pattern");
	s->format = text_of(b, schema, "format");
	if (s->pattern != NULL && !set->shape_only)
		s->regexp = compile_pattern(b, s->pattern);
	if (def != NULL && def->type != VALUE_NULL) {
		s->def = own_json(b, def);
		s->has_default = s->def.type != VALUE_NULL;
	}
	if (items != NULL && items->type == VALUE_OBJECT) {
		TRY(read_schema(b, items, &s->items));
		s->has_rules = s->items->has_rules;
		s->has_list_map = s->items->has_list_map || s->list_type == STRUCTURAL_LIST_MAP;
	}
	if (not_ != NULL && not_->type == VALUE_OBJECT)
		TRY(read_schema(b, not_, &s->not_));
	TRY(read_properties(b, value_get(schema, "properties"), s));
	TRY(read_additional(b, value_get(schema, "additionalProperties"), s));
	TRY(read_all(b, value_get(schema, "allOf"), &s->all_of, &s->all_of_count));
	TRY(read_all(b, value_get(schema, "anyOf"), &s->any_of, &s->any_of_count));
	TRY(read_all(b, value_get(schema, "oneOf"), &s->one_of, &s->one_of_count));
	if (!set->shape_only)
		read_rules(b, value_get(schema, "x-kubernetes-validations"), s);
	s->min_size = custom_min_size(s);
	*ret = share_part(b, s, sizeof(*s));
	return NULL;
}

struct err *structural_new(struct structural_set *set, const struct value *schema,
			   const struct structural **ret)
{
	struct builder b = { .set = set };
	struct err *e = read_schema(&b, schema, ret);

	map_deinit(&b.parts);
	map_deinit(&b.patterns);
	arena_deinit(&b.scratch);
	return e;
}

const struct structural *structural_property(const struct structural *s, struct bytes name)
{
	size_t low = 0, high = s == NULL ? 0 : s->property_count;

	while (low < high) {
		size_t middle = (low + high) / 2;
		const struct structural_property *p = &s->properties[middle];
		int c = short_text_cmp(name, BYTES(p->name, p->name_len));

		if (c == 0)
			return p->schema;
		if (c < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

const struct structural *structural_member(const struct structural *s, struct bytes name)
{
	const struct structural *p = structural_property(s, name);

	return p != NULL || s == NULL ? p : s->additional;
}

bool structural_is_meta(struct bytes name)
{
	return bytes_eq_str(name, "apiVersion") || bytes_eq_str(name, "kind") ||
	       bytes_eq_str(name, "metadata");
}

/*
 * The keys of an item as an unambiguous string. Returns false if a key is missing or not a scalar.
 */
static bool write_keys(const struct structural *list, const struct value *item, struct buf *out)
{
	for (size_t i = 0; i < list->list_key_count; i++) {
		const struct value *v = value_get(item, list->list_keys[i]);

		if (v == NULL || v->type == VALUE_NULL || v->type == VALUE_LIST ||
		    v->type == VALUE_OBJECT)
			return false;
		json_write(out, v);
		buf_add_byte(out, 0);
	}
	return list->list_key_count > 0;
}

void old_items_open(struct old_items *o, struct arena *a, const struct structural *list,
		    const struct value *old)
{
	*o = (struct old_items){ .list = list, .arena = a };
	if (list == NULL || list->list_type != STRUCTURAL_LIST_MAP || old == NULL ||
	    old->type != VALUE_LIST)
		return;
	for (uint32_t i = 0; i < value_item_count(old); i++) {
		scoped_buf key = { 0 };

		/* Of equal items the first counts. */
		if (write_keys(list, value_item(old, i), &key) &&
		    map_get(&o->by_key, buf_bytes(&key)) == NULL)
			map_set(&o->by_key, BYTES(arena_dup(a, key.data, key.len), key.len),
				value_item(old, i));
	}
}

const struct value *old_items_find(const struct old_items *o, const struct value *item)
{
	scoped_buf key = { 0 };

	if (o->by_key.count == 0 || !write_keys(o->list, item, &key))
		return NULL;
	return map_get(&o->by_key, buf_bytes(&key));
}

void old_items_close(struct old_items *o)
{
	map_deinit(&o->by_key);
}

static bool has_same_items(struct arena *a, const struct structural *s, const struct value *old,
			   const struct value *v)
{
	struct old_items items;
	bool same = true;

	old_items_open(&items, a, s, old);
	for (uint32_t i = 0; i < value_item_count(v) && same; i++) {
		const struct value *before = s->list_type == STRUCTURAL_LIST_MAP
						     ? old_items_find(&items, value_item(v, i))
						     : value_item(old, i);

		same = before != NULL &&
		       structural_is_unchanged(a, s->items, before, value_item(v, i));
	}
	old_items_close(&items);
	return same;
}

bool structural_is_unchanged(struct arena *a, const struct structural *s, const struct value *old,
			     const struct value *v)
{
	if (s == NULL || !s->has_list_map || old->type != v->type ||
	    value_count(old) != value_count(v))
		return value_equal(a, old, v);
	if (v->type == VALUE_LIST)
		return has_same_items(a, s, old, v);
	if (v->type != VALUE_OBJECT)
		return value_equal(a, old, v);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct bytes key = member_key(value_member_at(v, i));
		const struct value *before = value_get_key(old, key);

		if (before == NULL || !structural_is_unchanged(a, structural_member(s, key), before,
							       &value_member_at(v, i)->value))
			return false;
	}
	return true;
}
