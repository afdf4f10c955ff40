/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validation of schemas in definitions: the subset of OpenAPI v3 that Kubernetes supports,
 * and its extensions (apiextensions-apiserver, pkg/apis/apiextensions/validation). First the schema
 * must be structural, then its defaults must match it, and CEL rules are compiled if there is no
 * other error.
 */
#include "api/server/strategy/apiextensions/custom_schema.h"

#include "api/machinery/custom/custom.h"
#include "api/machinery/custom/custom_rules.h"
#include "api/machinery/regexp/regexp.h"
#include "api/machinery/value_size.h"
#include "api/server/strategy/apiextensions/custom_expressions.h"
#include "api/server/strategy/apiextensions/custom_resource.h"
#include "api/server/strategy/apiextensions/custom_structure.h"
#include "api/server/strategy/rules.h"
#include "base/limits.h"

/* For compiling all patterns of a schema; see regexp_new_within. */
#define PATTERN_STEPS          3000000
#define PATTERN_STEPS_PER_BYTE 50

/* Context of a schema, which depends on its location. */
struct view {
	const char *no_default; /* Why defaults are not allowed; NULL: they are. */
	bool in_metadata;
};

static bool is_set(const struct value *s, const char *name)
{
	const struct value *v = value_get(s, name);

	return v != NULL && v->type != VALUE_NULL;
}

/* ---- unsupported fields ---- */

static void check_openapi(struct field_errors *e, const struct field_path *path,
			  const struct value *s, const struct view *view)
{
	static const char *const types[] = { "array",  "boolean", "integer", "number",
					     "object", "string",  NULL };
	static const char *const even_if_empty[] = { "additionalItems", "dependencies", "$ref",
						     NULL };
	static const char *const unsupported[] = {
		"id",   "additionalItems", "patternProperties", "definitions", "dependencies",
		"$ref", "$schema"
	};
	const struct value *type = value_get(s, "type"), *items = value_get(s, "items");

	if (!value_empty(type) && !text_in(value_bytes(type), types))
		bad_unsupported(e, IN(path, "type"), type, types);
	if (is_set(s, "default") && view->no_default != NULL)
		bad_forbidden(e, IN(path, "default"), "must not be set%s%s",
			      view->no_default[0] == '\0' ? "" : " ", view->no_default);
	for (size_t i = 0; i < ARRAY_SIZE(unsupported); i++) {
		if (is_set(s, unsupported[i]) &&
		    (text_in(BYTES_STR(unsupported[i]), even_if_empty) ||
		     !value_empty(value_get(s, unsupported[i]))))
			bad_forbidden(e, IN(path, unsupported[i]), "%s is not supported",
				      unsupported[i]);
	}
	if (value_is(type, "null"))
		bad_forbidden(e, IN(path, "type"),
			      "type cannot be set to null, use nullable as an alternative");
	if (items != NULL && items->type == VALUE_LIST && items->len > 0)
		bad_forbidden(e, IN(path, "items"),
			      "items must be a schema object and not an array");
	if (view->in_metadata && value_true(value_get(s, "x-kubernetes-embedded-resource")))
		bad_forbidden(e, IN(path, "x-kubernetes-embedded-resource"),
			      "must not be used inside of resource meta");
	if (value_true(value_get(s, "uniqueItems")))
		bad_forbidden(e, IN(path, "uniqueItems"),
			      "uniqueItems cannot be set to true since the runtime complexity "
			      "becomes quadratic");
}

/* ---- list and map types ---- */

static void require_type(struct field_errors *e, const struct field_path *path,
			 const struct value *s, const char *wanted, const char *extension)
{
	const struct value *type = value_get(s, "type");
	const char *detail =
		arena_printf(e->arena, "must be %s if %s is specified", wanted, extension);

	if (value_empty(type))
		bad_required(e, IN(path, "type"), detail);
	else
		bad_value(e, IN(path, "type"), type, "%s", detail);
}

/* Items of a set must be scalars or atomic. */
static void check_set_items(struct field_errors *e, const struct field_path *path,
			    const struct value *items)
{
	const struct value *list_type = value_get(items, "x-kubernetes-list-type"),
			   *map_type = value_get(items, "x-kubernetes-map-type");
	const struct field_path *at = IN(path, "items");
	const char *detail = "must be atomic as item of a list with x-kubernetes-list-type=set";

	if (value_is(value_get(items, "type"), "array") && !value_empty(list_type) &&
	    !value_is(list_type, "atomic"))
		bad_value(e, IN(at, "x-kubernetes-list-type"), list_type, "%s", detail);
	if (value_is(value_get(items, "type"), "object") && !value_is(map_type, "atomic"))
		bad_value(e, IN(at, "x-kubernetes-map-type"), list_type, "%s", detail);
}

static void check_one_key(struct field_errors *e, const struct field_path *path,
			  const struct value *s, size_t i, struct value *seen)
{
	const struct value *keys = value_get(s, "x-kubernetes-list-map-keys"),
			   *key = value_at(keys, i), *items = value_get(s, "items");
	const struct value *p = value_get_key(value_get(items, "properties"), value_bytes(key));
	bool again = !text_once(e->arena, seen, value_bytes(key));

	if (field_errors_full(e))
		return;
	if (p == NULL) {
		bad_value(e, IN(path, "x-kubernetes-list-map-keys"), keys,
			  "entries must all be names of item properties");
		return;
	}
	if (value_is(value_get(p, "type"), "array") || value_is(value_get(p, "type"), "object"))
		bad_value(e, IN(KEY(IN(IN(path, "items"), "properties"), value_bytes(key)), "type"),
			  value_get(items, "type"),
			  "must be a scalar type if parent array's x-kubernetes-list-type is "
			  "map");
	if (again)
		bad_value(e, IN(path, "x-kubernetes-list-map-keys"), keys,
			  "must not contain duplicate entries");
}

static void check_map_list(struct field_errors *e, const struct field_path *path,
			   const struct value *s)
{
	const struct value *keys = value_get(s, "x-kubernetes-list-map-keys"),
			   *items = value_get(s, "items");
	struct value seen = value_object();

	if (value_count(keys) == 0)
		bad_required(e, IN(path, "x-kubernetes-list-map-keys"),
			     "must not be empty if x-kubernetes-list-type is map");
	if (items == NULL) {
		bad_required(e, IN(path, "items"),
			     "must have a schema if x-kubernetes-list-type is map");
		return;
	}
	if (!value_is(value_get(items, "type"), "object")) {
		bad_text(e, IN(IN(path, "items"), "type"), value_get_bytes(items, "type"),
			 "must be object if parent array's x-kubernetes-list-type is map");
		return;
	}
	for (size_t i = 0; i < value_count(keys); i++)
		check_one_key(e, path, s, i, &seen);
}

/* Keys must not be absent or null, since such items could not be distinguished. */
static void check_keys_required(struct field_errors *e, const struct field_path *path,
				const struct value *s)
{
	const struct value *list_type = value_get(s, "x-kubernetes-list-type"),
			   *items = value_get(s, "items"),
			   *keys = value_get(s, "x-kubernetes-list-map-keys");
	const struct field_path *at = IN(path, "items");
	struct value required;

	if (items == NULL || !(value_is(list_type, "set") || value_is(list_type, "map")))
		return;
	required = text_set(e->arena, value_get(items, "required"));
	if (value_true(value_get(items, "nullable")))
		bad_forbidden(e, IN(at, "nullable"),
			      "cannot be nullable when x-kubernetes-list-type is %s",
			      value_cstr(e->arena, list_type));
	for (size_t i = 0; i < value_count(keys) && value_is(list_type, "map"); i++) {
		struct bytes key = value_bytes(value_at(keys, i));
		const struct value *p = value_get_key(value_get(items, "properties"), key);
		bool missing = value_get_key(&required, key) == NULL && !is_set(p, "default");
		const struct field_path *p_path;

		if (p == NULL || !(missing || value_true(value_get(p, "nullable"))) ||
		    field_errors_full(e))
			continue;
		p_path = KEY(IN(at, "properties"), key);
		if (missing)
			bad_required(e, IN(p_path, "default"),
				     "this property is in x-kubernetes-list-map-keys, so it must "
				     "have a default or be a required property");
		if (value_true(value_get(p, "nullable")))
			bad_forbidden(e, IN(p_path, "nullable"),
				      "this property is in x-kubernetes-list-map-keys, so it "
				      "cannot be nullable");
	}
}

static void check_lists(struct field_errors *e, const struct field_path *path,
			const struct value *s)
{
	static const char *const map_types[] = { "atomic", "granular", NULL };
	static const char *const list_types[] = { "atomic", "set", "map", NULL };
	const struct value *map_type = value_get(s, "x-kubernetes-map-type"),
			   *list_type = value_get(s, "x-kubernetes-list-type"),
			   *type = value_get(s, "type");

	if (map_type != NULL && !value_is(type, "object"))
		require_type(e, path, s, "object", "x-kubernetes-map-type");
	if (map_type != NULL && !text_in(value_bytes(map_type), map_types))
		bad_unsupported(e, IN(path, "x-kubernetes-map-type"), map_type, map_types);
	if (list_type != NULL && !value_is(type, "array"))
		require_type(e, path, s, "array", "x-kubernetes-list-type");
	else if (value_is(list_type, "set") && value_get(s, "items") != NULL)
		check_set_items(e, path, value_get(s, "items"));
	if (list_type != NULL && !text_in(value_bytes(list_type), list_types))
		bad_unsupported(e, IN(path, "x-kubernetes-list-type"), list_type, list_types);
	if (value_count(value_get(s, "x-kubernetes-list-map-keys")) > 0) {
		const char *detail = "must be map if x-kubernetes-list-map-keys is non-empty";

		if (list_type == NULL)
			bad_required(e, IN(path, "x-kubernetes-list-type"), detail);
		else if (!value_is(list_type, "map"))
			bad_value(e, IN(path, "x-kubernetes-list-type"), list_type, "%s", detail);
	}
	if (value_is(list_type, "map"))
		check_map_list(e, path, s);
	check_keys_required(e, path, s);
}

/* ---- recursion ---- */

static void check_schema(struct field_errors *e, const struct field_path *path,
			 const struct value *s, bool root, const struct view *view);

static void check_properties(struct field_errors *e, const struct field_path *path,
			     const struct value *s, bool root, const struct view *view)
{
	const struct value *properties = value_get(s, "properties");
	bool resource = root || value_true(value_get(s, "x-kubernetes-embedded-resource"));

	for (size_t i = 0; i < value_member_count(properties); i++) {
		struct bytes name = member_key(value_member_at(properties, i));
		struct view inner = *view;

		if (resource && structural_is_meta(name)) {
			inner.in_metadata = true;
			if (root)
				inner.no_default = arena_printf(e->arena, "in top-level %.*s",
								BYTES_ARGS(name));
		}
		check_schema(e, KEY(IN(path, "properties"), name),
			     &value_member_at(properties, i)->value, false, &inner);
	}
}

static void check_nested_schemas(struct field_errors *e, const struct field_path *path,
				 const struct value *s, bool root, const struct view *view)
{
	static const char *const junctors[] = { "allOf", "oneOf", "anyOf" };
	const struct value *additional = value_get(s, "additionalProperties"),
			   *items = value_get(s, "items");

	if (additional != NULL && additional->type != VALUE_NULL) {
		struct view inner = *view;

		if (value_count(value_get(s, "properties")) > 0 && !value_true(additional))
			bad_forbidden(e, IN(path, "additionalProperties"),
				      "additionalProperties and properties are mutual exclusive");
		if (view->in_metadata)
			inner.no_default =
				"inside additionalProperties applying to object metadata";
		if (additional->type == VALUE_OBJECT)
			check_schema(e, IN(path, "additionalProperties"), additional, false,
				     &inner);
	}
	check_properties(e, path, s, root, view);
	if (is_set(s, "not"))
		check_schema(e, IN(path, "not"), value_get(s, "not"), false, view);
	for (size_t i = 0; i < ARRAY_SIZE(junctors); i++) {
		const struct value *list = value_get(s, junctors[i]);

		for (size_t j = 0; j < value_count(list); j++)
			check_schema(e, AT(IN(path, junctors[i]), j), value_at(list, j), false,
				     view);
	}
	if (items != NULL && items->type == VALUE_OBJECT)
		check_schema(e, IN(path, "items"), items, false, view);
}

static void check_schema(struct field_errors *e, const struct field_path *path,
			 const struct value *s, bool root, const struct view *view)
{
	const struct value *preserve = value_get(s, "x-kubernetes-preserve-unknown-fields");

	check_openapi(e, path, s, view);
	check_nested_schemas(e, path, s, root, view);
	if (preserve != NULL && !value_true(preserve))
		bad_value(e, IN(path, "x-kubernetes-preserve-unknown-fields"), preserve,
			  "must be true or undefined");
	check_lists(e, path, s);
	check_rule_texts(e, path, s);
}

/* ---- defaults ---- */

/* Defaults must also satisfy CEL rules and the rules of embedded objects. */
static void check_default_rules(struct field_errors *e, const struct field_path *path,
				const struct structural *s, bool root)
{
	if (s == NULL || !s->has_rules)
		return;
	if (s->has_default) {
		struct field_errors found = { .arena = e->arena }, none = found;

		custom_rules_check(s, &s->def, NULL, &found, &none);
		for (size_t i = 0; i < found.count; i++) {
			const struct field_error *f = &found.items[i];
			const struct field_path *at = IN(path, "default");

			if (strcmp(f->path, "<nil>") != 0)
				at = IN(at, f->path);
			field_error_add(e, f->type, field_path_text(e->arena, at), f->value,
					f->detail);
		}
	}
	check_default_rules(e, IN(path, "items"), s->items, false);
	for (uint32_t i = 0; i < s->property_count; i++) {
		struct bytes name = BYTES_STR(s->properties[i].name);

		if (!(root && structural_is_meta(name)))
			check_default_rules(e, KEY(IN(path, "properties"), name),
					    s->properties[i].schema, false);
	}
}

static void check_defaults(struct field_errors *e, const struct field_path *path,
			   const struct structural *s, bool root)
{
	if (s == NULL)
		return;
	if (s->has_default) {
		const struct field_path *at = IN(path, "default");
		struct structural object = *s;

		/* The default of the root is a whole object, with kind and metadata. */
		object.embedded = s->embedded || root;
		object.int_or_string = false; /* Kubernetes checks that only in objects. */
		if (!custom_is_pruned(e->arena, &object, &s->def))
			bad_value(e, at, &s->def, "must not have unknown fields");
		custom_check_value(&object, field_path_text(e->arena, at), &s->def, NULL, e);
		custom_resource_check_embedded(e, &object, at, &s->def);
	}
	check_defaults(e, IN(path, "items"), s->items, false);
	for (uint32_t i = 0; i < s->property_count; i++) {
		struct bytes name = BYTES_STR(s->properties[i].name);

		if (!(root && structural_is_meta(name)))
			check_defaults(e, KEY(IN(path, "properties"), name),
				       s->properties[i].schema, false);
	}
}

/* ---- validation of a schema ---- */

static size_t schema_depth(const struct value *v)
{
	size_t deepest = 0;

	for (size_t i = 0; i < value_count(v); i++)
		deepest = max(deepest,
			      schema_depth(v->type == VALUE_LIST ? value_item(v, i)
								 : &value_member_at(v, i)->value));
	return v == NULL ? 0 : deepest + 1;
}

/*
 * Total length of the paths of all schemas, below a path of `above` bytes. Each error and each
 * schema with nested rules builds a path, and a single key can be a megabyte long.
 */
static size_t paths_length(const struct value *v, size_t above)
{
	size_t sum = above;

	for (size_t i = 0; i < value_count(v) && sum <= (size_t)LIMIT_CRD_PATH_BYTES; i++) {
		const struct value *inner =
			v->type == VALUE_LIST ? value_item(v, i) : &value_member_at(v, i)->value;

		if (value_count(inner) > 0)
			sum += paths_length(inner,
					    above + (v->type == VALUE_LIST
							     ? 8
							     : value_member_at(v, i)->key_len + 1));
	}
	return sum;
}

/* Subtracts the work for the patterns at and below `v`, until *steps is negative. */
static void charge_patterns(const struct value *v, int64_t *steps)
{
	const struct bytes pattern = value_get_bytes(v, "pattern");
	struct regexp *r = NULL;

	if (pattern.len > 0)
		err_free(regexp_new_within(pattern, steps, &r));
	regexp_free(r);
	for (size_t i = 0; i < value_count(v) && *steps >= 0; i++)
		charge_patterns(v->type == VALUE_LIST ? value_item(v, i)
						      : &value_member_at(v, i)->value,
				steps);
}

/* The status subresource uses only the schema of the status. Rules at the root would not apply to
 * it, so they are not allowed. */
static void check_root_of_status(struct field_errors *e, const struct field_path *path,
				 const struct value *s)
{
	static const char *const allowed[] = { "description",
					       "type",
					       "format",
					       "title",
					       "maximum",
					       "exclusiveMaximum",
					       "minimum",
					       "exclusiveMinimum",
					       "maxLength",
					       "minLength",
					       "pattern",
					       "maxItems",
					       "minItems",
					       "uniqueItems",
					       "multipleOf",
					       "required",
					       "items",
					       "properties",
					       "externalDocs",
					       "example",
					       "x-kubernetes-preserve-unknown-fields",
					       "x-kubernetes-validations",
					       NULL };
	const struct value *type = value_get(s, "type");

	if (!value_empty(type) && !value_is(type, "object")) {
		bad_value(e, IN(path, "type"), type,
			  "only \"object\" is allowed as the type at the root of the schema if "
			  "the status subresource is enabled");
		return;
	}
	for (size_t i = 0; i < value_member_count(s); i++) {
		const struct value *v = &value_member_at(s, i)->value;
		bool is_given = v->type == VALUE_LIST || v->type == VALUE_OBJECT ||
				v->type == VALUE_INT || !value_empty(v);

		if (!is_given || text_in(member_key(value_member_at(s, i)), allowed))
			continue;
		bad_object(e, path, K8S_APIEXTENSIONS_V1_JSON_SCHEMA_PROPS, true, s,
			   "only [Description Type Format Title Maximum ExclusiveMaximum Minimum "
			   "ExclusiveMinimum MaxLength MinLength Pattern MaxItems MinItems "
			   "UniqueItems "
			   "MultipleOf Required Items Properties ExternalDocs Example "
			   "XPreserveUnknownFields XValidations] fields are allowed at the root of "
			   "the "
			   "schema if the status subresource is enabled");
		return;
	}
}

/* Kubernetes does not run the structural checks on schemas that it cannot parse as structural. */
static bool can_be_structural(const struct value *s)
{
	static const char *const unknown[] = {
		"id",           "$schema",          "$ref", "additionalItems", "definitions",
		"dependencies", "patternProperties"
	};
	static const char *const below[] = { "allOf", "oneOf", "anyOf", "properties" };
	static const char *const one[] = { "items", "not", "additionalProperties" };
	const struct value *items = value_get(s, "items");
	bool has = !(items != NULL && items->type == VALUE_LIST && items->len > 0);

	for (size_t i = 0; i < ARRAY_SIZE(unknown) && has; i++)
		has = !is_set(s, unknown[i]) || value_empty(value_get(s, unknown[i]));
	for (size_t i = 0; i < ARRAY_SIZE(one) && has; i++) {
		const struct value *v = value_get(s, one[i]);

		has = v == NULL || v->type != VALUE_OBJECT || can_be_structural(v);
	}
	for (size_t i = 0; i < ARRAY_SIZE(below) && has; i++) {
		const struct value *list = value_get(s, below[i]);

		for (size_t j = 0; j < value_count(list) && has; j++)
			has = can_be_structural(list->type == VALUE_LIST
							? value_item(list, j)
							: &value_member_at(list, j)->value);
	}
	return has;
}

void check_custom_schema(struct field_errors *e, const char *path_text, const struct value *schema,
			 bool status)
{
	const struct field_path *path = ROOT(path_text);
	struct structural_set set = { .arena = e->arena };
	const struct structural *s = NULL;
	const struct view view = { 0 };
	size_t before = e->count;
	int64_t steps =
		PATTERN_STEPS + PATTERN_STEPS_PER_BYTE * (int64_t)value_measure(schema).bytes;
	struct err *large;

	/* A schema takes two levels of JSON: properties and the schema itself. */
	if (schema_depth(schema) > 2 * LIMIT_CRD_SCHEMA_DEPTH) {
		bad_value(e, path, NULL, "schemas must not be nested more than %d levels deep",
			  (int)LIMIT_CRD_SCHEMA_DEPTH);
		return;
	}
	if (paths_length(schema, strlen(path_text)) > (size_t)LIMIT_CRD_PATH_BYTES) {
		bad_value(e, path, NULL, "the names of its fields are too long");
		return;
	}
	charge_patterns(schema, &steps);
	if (steps < 0) {
		bad_value(e, path, NULL, "its patterns take too long to compile");
		return;
	}
	if (status)
		check_root_of_status(e, path, schema);
	if (value_true(value_get(schema, "nullable")))
		bad_forbidden(e, IN(path, "nullable"), "nullable cannot be true at the root");
	if (can_be_structural(schema))
		check_structural(e, path, schema);
	large = structural_new(&set, schema, &s);
	if (large != NULL)
		bad_value(e, path, NULL, "%s", large->message);
	else if (e->count == before)
		check_defaults(e, path, s, true);
	err_free(large);
	check_schema(e, path, schema, true, &view);
	if (e->count == before) /* Rules would repeat the errors of an invalid schema. */
		check_rules(e, path_text, &set, s);
	if (e->count == before)
		check_default_rules(e, path, s, true);
	structural_set_deinit(&set);
}
