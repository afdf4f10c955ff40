/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: checks that a schema is structural (apiextensions-apiserver,
 * pkg/apiserver/schema/validation.go): the type of every value is specified outside of anyOf,
 * allOf, oneOf and not, which can only restrict it.
 *
 * Errors are sorted by their text, as in Kubernetes.
 */
#include "api/machinery/regexp/regexp.h"
#include "api/server/strategy/apiextensions/custom_structure.h"
#include "api/server/strategy/rules.h"

enum level { LEVEL_ROOT, LEVEL_ITEM, LEVEL_FIELD };

static bool has_member(const struct value *s, const char *name)
{
	const struct value *v = value_get(s, name);

	return v != NULL && v->type != VALUE_NULL;
}

static bool is_member_true(const struct value *s, const char *name)
{
	return value_true(value_get(s, name));
}

/* ---- schemas within anyOf, allOf, oneOf and not ---- */

static void check_nested(struct field_errors *e, const struct value *v, bool skip_any_of,
			 const struct field_path *path);

static void check_narrowing(struct field_errors *e, const struct value *v, bool skip_any_of,
			    bool skip_first_all_of, const struct field_path *path)
{
	static const char *const junctors[] = { "anyOf", "allOf", "oneOf" };
	const struct value *pattern = value_get(v, "pattern");
	struct regexp *r = NULL;
	struct err *wrong;

	for (size_t i = 0; i < ARRAY_SIZE(junctors); i++) {
		const struct value *list = value_get(v, junctors[i]);

		if (i == 0 && skip_any_of)
			continue;
		for (size_t j = 0; j < value_count(list); j++)
			check_nested(e, value_at(list, j), i == 1 && j == 0 && skip_first_all_of,
				     AT(IN(path, junctors[i]), j));
	}
	if (has_member(v, "not"))
		check_nested(e, value_get(v, "not"), false, IN(path, "not"));
	if (value_empty(pattern))
		return;
	wrong = regexp_new(value_bytes(pattern), &r);
	if (wrong != NULL)
		bad_value(e, IN(path, "pattern"), pattern,
			  "must be a valid regular expression, but isn't: %s", wrong->message);
	err_free(wrong);
	regexp_free(r);
}

static void check_nested(struct field_errors *e, const struct value *v, bool skip_any_of,
			 const struct field_path *path)
{
	static const struct {
		const char *name, *detail;
	} forbidden[] = {
		{ "type", "must be empty to be structural" },
		{ "additionalProperties", "must be undefined to be structural" },
		{ "default", "must be undefined to be structural" },
		{ "title", "must be empty to be structural" },
		{ "description", "must be empty to be structural" },
		{ "nullable", "must be false to be structural" },
		{ "x-kubernetes-preserve-unknown-fields", "must be false to be structural" },
		{ "x-kubernetes-embedded-resource", "must be false to be structural" },
		{ "x-kubernetes-int-or-string", "must be false to be structural" },
		{ "x-kubernetes-list-map-keys", "must be empty to be structural" },
		{ "x-kubernetes-list-type", "must be undefined to be structural" },
		{ "x-kubernetes-map-type", "must be undefined to be structural" },
		{ "x-kubernetes-validations", "must be empty to be structural" },
	};
	const struct value *properties = value_get(v, "properties");

	check_narrowing(e, v, skip_any_of, false, path);
	if (has_member(v, "items"))
		check_nested(e, value_get(v, "items"), false, IN(path, "items"));
	for (size_t i = 0; i < value_member_count(properties); i++)
		check_nested(
			e, &value_member_at(properties, i)->value, false,
			KEY(IN(path, "properties"), member_key(value_member_at(properties, i))));
	for (size_t i = 0; i < ARRAY_SIZE(forbidden); i++) {
		const struct value *f = value_get(v, forbidden[i].name);

		if (f != NULL && (!value_empty(f) || f->type == VALUE_OBJECT ||
				  strcmp(forbidden[i].name, "default") == 0))
			bad_forbidden(e, IN(path, forbidden[i].name), "%s", forbidden[i].detail);
	}
	if (has_member(properties, "metadata"))
		bad_forbidden(e, KEY(IN(path, "properties"), BYTES_STR("metadata")),
			      "must not be specified in a nested context");
}

/* ---- types and extensions ---- */

/* anyOf: [{type: integer}, {type: string}] */
static bool is_int_or_string(const struct value *any_of)
{
	return value_count(any_of) == 2 && value_count(value_at(any_of, 0)) == 1 &&
	       value_count(value_at(any_of, 1)) == 1 &&
	       value_is(value_get(value_at(any_of, 0), "type"), "integer") &&
	       value_is(value_get(value_at(any_of, 1), "type"), "string");
}

static void check_type_specified(struct field_errors *e, const struct value *s, enum level level,
				 const struct field_path *path)
{
	static const char *const details[] = {
		[LEVEL_ROOT] = "must not be empty at the root",
		[LEVEL_ITEM] = "must not be empty for specified array items",
		[LEVEL_FIELD] = "must not be empty for specified object fields",
	};
	const struct value *type = value_get(s, "type");
	const struct field_path *at = IN(path, "type");

	if (is_member_true(s, "x-kubernetes-embedded-resource") && !value_is(type, "object")) {
		if (value_empty(type))
			bad_required(e, at,
				     "must be object if x-kubernetes-embedded-resource is true");
		else
			bad_value(e, at, type,
				  "must be object if x-kubernetes-embedded-resource is true");
	} else if (value_empty(type) && !is_member_true(s, "x-kubernetes-int-or-string") &&
		   !is_member_true(s, "x-kubernetes-preserve-unknown-fields")) {
		bad_required(e, at, details[level]);
	}
	if (level == LEVEL_ROOT && !value_empty(type) && !value_is(type, "object"))
		bad_value(e, at, type, "must be object at the root");
}

/* At the root, metadata may restrict only name and generateName. */
static void check_metadata(struct field_errors *e, const struct value *meta, bool checked,
			   bool root, const struct field_path *path)
{
	static const char *const allowed[] = { "name", "generateName" };
	const struct value *properties = value_get(meta, "properties");
	size_t known = 0;

	if (checked && !value_is(value_get(meta, "type"), "object"))
		bad_value(e, IN(path, "type"),
			  value_get(meta, "type") == NULL ? &(struct value)VALUE_LITERAL("")
							  : value_get(meta, "type"),
			  "must be object");
	if (!root)
		return;
	for (size_t i = 0; i < ARRAY_SIZE(allowed); i++)
		known += value_get(properties, allowed[i]) != NULL;
	for (size_t i = 0; i < value_member_count(meta); i++) {
		struct bytes name = member_key(value_member_at(meta, i));

		if (bytes_eq_str(name, "type") || bytes_eq_str(name, "default") ||
		    value_empty(&value_member_at(meta, i)->value) ||
		    (bytes_eq_str(name, "properties") && known == value_count(properties)))
			continue;
		bad_forbidden(e, path,
			      "must not specify anything other than name and generateName, but "
			      "metadata is implicitly specified");
		return;
	}
}

static void check_resource(struct field_errors *e, const struct value *s, enum level level,
			   const struct field_path *path)
{
	static const char *const texts[] = { "kind", "apiVersion" };
	const struct value *properties = value_get(s, "properties"),
			   *meta = value_get(properties, "metadata");
	bool embedded = is_member_true(s, "x-kubernetes-embedded-resource");
	bool checked = level == LEVEL_ROOT || embedded;

	for (size_t i = 0; i < ARRAY_SIZE(texts) && checked; i++) {
		const struct value *p = value_get(properties, texts[i]), *type;

		type = value_get(p, "type");
		if (p != NULL && !value_is(type, "string"))
			bad_text(e, IN(KEY(IN(path, "properties"), BYTES_STR(texts[i])), "type"),
				 value_bytes(type), "must be string");
	}
	if (meta != NULL)
		check_metadata(e, meta, checked, level == LEVEL_ROOT,
			       KEY(IN(path, "properties"), BYTES_STR("metadata")));
	if (embedded && !is_member_true(s, "x-kubernetes-preserve-unknown-fields") &&
	    value_count(properties) == 0)
		bad_required(e, IN(path, "properties"),
			     "must not be empty if x-kubernetes-embedded-resource is true without "
			     "x-kubernetes-preserve-unknown-fields");
}

static void check_extensions(struct field_errors *e, const struct value *s,
			     const struct field_path *path)
{
	static const char *const others[] = { "x-kubernetes-preserve-unknown-fields",
					      "x-kubernetes-embedded-resource" };

	for (size_t i = 0; i < ARRAY_SIZE(others); i++) {
		if (is_member_true(s, "x-kubernetes-int-or-string") && is_member_true(s, others[i]))
			bad_value(e, IN(path, others[i]),
				  &(struct value){ .type = VALUE_BOOL, .boolean = true },
				  "must be false if x-kubernetes-int-or-string is true");
	}
}

static void check_invariants(struct field_errors *e, const struct value *s, enum level level,
			     const struct field_path *path)
{
	const struct value *properties = value_get(s, "properties"),
			   *additional = value_get(s, "additionalProperties"),
			   *all_of = value_get(s, "allOf");

	if (value_is(value_get(s, "type"), "array") && !has_member(s, "items"))
		bad_required(e, IN(path, "items"), "must be specified");
	if (has_member(s, "items"))
		check_invariants(e, value_get(s, "items"), LEVEL_ITEM, IN(path, "items"));
	for (size_t i = 0; i < value_member_count(properties); i++)
		check_invariants(
			e, &value_member_at(properties, i)->value, LEVEL_FIELD,
			KEY(IN(path, "properties"), member_key(value_member_at(properties, i))));
	if (additional != NULL && level == LEVEL_ROOT)
		bad_forbidden(e, IN(path, "additionalProperties"), "must not be used at the root");
	if (additional != NULL && additional->type == VALUE_OBJECT)
		check_invariants(e, additional, LEVEL_FIELD, IN(path, "additionalProperties"));
	check_extensions(e, s, path);
	check_narrowing(e, s, is_int_or_string(value_get(s, "anyOf")),
			is_int_or_string(value_get(value_at(all_of, 0), "anyOf")), path);
	check_type_specified(e, s, level, path);
	if (is_member_true(s, "x-kubernetes-embedded-resource") && additional != NULL)
		bad_forbidden(e, IN(path, "additionalProperties"),
			      "must not be used if x-kubernetes-embedded-resource is set");
	check_resource(e, s, level, path);
}

/* ---- fields in anyOf, allOf, oneOf and not must also be specified outside ---- */

static void check_complete(struct field_errors *e, const struct value *v, const struct value *s,
			   const struct field_path *s_path, const struct field_path *v_path);

static void check_parts(struct field_errors *e, const struct value *v, const struct value *s,
			const struct field_path *s_path, const struct field_path *v_path)
{
	static const char *const junctors[] = { "allOf", "anyOf", "oneOf" };

	if (has_member(v, "not"))
		check_complete(e, value_get(v, "not"), s, s_path, IN(v_path, "not"));
	for (size_t i = 0; i < ARRAY_SIZE(junctors); i++) {
		const struct value *list = value_get(v, junctors[i]);

		for (size_t j = 0; j < value_count(list); j++)
			check_complete(e, value_at(list, j), s, s_path,
				       AT(IN(v_path, junctors[i]), j));
	}
}

static void check_complete(struct field_errors *e, const struct value *v, const struct value *s,
			   const struct field_path *s_path, const struct field_path *v_path)
{
	const struct value *properties = value_get(v, "properties");

	if (s == NULL) {
		bad_required(e, s_path,
			     arena_printf(e->arena, "because it is defined in %s",
					  field_path_text(e->arena, v_path)));
		return;
	}
	check_parts(e, v, s, s_path, v_path);
	if (has_member(v, "items"))
		check_complete(e, value_get(v, "items"), value_get(s, "items"), IN(s_path, "items"),
			       IN(v_path, "items"));
	for (size_t i = 0; i < value_member_count(properties); i++) {
		struct bytes name = member_key(value_member_at(properties, i));

		check_complete(e, &value_member_at(properties, i)->value,
			       value_get_key(value_get(s, "properties"), name),
			       KEY(IN(s_path, "properties"), name),
			       KEY(IN(v_path, "properties"), name));
	}
}

static int compare_errors(const void *a, const void *b, void *arena)
{
	const struct field_error *x = a, *y = b;
	int c = strcmp(x->path, y->path);

	return c != 0 ? c : strcmp(field_error_text(arena, x), field_error_text(arena, y));
}

void check_structural(struct field_errors *e, const struct field_path *path,
		      const struct value *schema)
{
	size_t before = e->count;

	check_invariants(e, schema, LEVEL_ROOT, path);
	check_parts(e, schema, schema, path, path);
	if (e->count > before + 1)
		qsort_r(e->items + before, e->count - before, sizeof(*e->items), compare_errors,
			e->arena);
}
