/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validates a value against a schema, with the messages and order of kube-openapi
 * (pkg/validation), whose findings apiextensions-apiserver converts to field errors.
 *
 * Junctors (anyOf, oneOf) report the findings of the alternative that matches best: the one that
 * passed most checks, as counted by kube-openapi. Alternatives are first tried without building
 * messages; only the reported one is validated again. On an update, unchanged values are not
 * validated.
 *
 * Clients choose the number of values in an object, so paths become text only for findings, and
 * findings and checks are limited.
 */
#include <math.h>
#include <stdio.h>

#include "api/machinery/custom/custom.h"
#include "api/machinery/double_text.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/field_path.h"
#include "api/machinery/value_size.h"
#include "base/array.h"
#include "base/limits.h"
#include "base/map.h"

#define TEXT_PART    64 /* String length that counts as one more check. */
#define LOOKUP_PART  2  /* Names that are looked up in an object for one check. */
#define PATTERN_PART 5  /* Steps of a search that count as one more check. */

#define ENUM_SEARCHED_MAX 32 /* A longer enum gets an index. */

struct finding {
	enum field_error_type type;
	const char *path;  /* "spec.x"; NULL is printed as "<nil>". */
	const char *value; /* Printed form. */
	const char *detail;
	const char *text; /* Findings with equal text are merged. */
};

struct check {
	struct arena *arena;
	struct finding *items;
	size_t count, cap;
	size_t bytes;   /* Total length of all messages, also of repeated ones. */
	unsigned quiet; /* Above 0 while an alternative is tried: do not build messages. */
	unsigned
		junctors; /* Above 0 inside allOf, anyOf, oneOf and not, which visit a value again. */
	struct map enums; /* By schema: the set of the strings of a long enum. */
	int64_t left;     /* Remaining number of checks. */
};

/* Result for one value with its content. */
struct outcome {
	bool wrong;
	unsigned matches;
};

static void check_value(struct check *c, const struct structural *s, const struct field_path *p,
			const struct value *v, const struct value *old, struct outcome *o);
static void check_changed(struct check *c, const struct structural *s, const struct field_path *p,
			  const struct value *v, const struct value *old, struct outcome *o);

/* ---- findings ---- */

/* Adds a finding at the current path. NULL: findings are suppressed. */
static const char *fail_at(struct check *c, struct outcome *o, const struct field_path *p)
{
	o->wrong = true;
	if (c->quiet > 0 || c->count >= (size_t)LIMIT_FIELD_ERRORS ||
	    c->bytes >= (size_t)LIMIT_FIELD_ERROR_BYTES)
		return NULL;
	return field_path_text(c->arena, p);
}

static void add_finding(struct check *c, struct finding f)
{
	c->bytes += strlen(f.text) + (f.value == NULL ? 0 : strlen(f.value));
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->items[i].text, f.text) == 0)
			return;
	}
	ARENA_GROW(c->arena, c->items, c->count, c->cap);
	c->items[c->count++] = f;
}

static const char *print_value(struct check *c, const struct value *v)
{
	scoped_buf out = { 0 };

	if (v == NULL || v->type == VALUE_NULL)
		return "\"null\"";
	if (v->type == VALUE_STRING)
		return go_quoted(c->arena, value_bytes(v));
	if (v->type == VALUE_DOUBLE)
		double_write(&out, v->number, DOUBLE_GO);
	else
		json_write(&out, v);
	return arena_dup(c->arena, out.data, out.len);
}

static const char *print_number(struct check *c, double d)
{
	scoped_buf out = { 0 };

	double_write(&out, d, DOUBLE_GO);
	return arena_dup(c->arena, out.data, out.len);
}

static const char *format_text(struct check *c, const char *fmt, va_list args) PRINTF_LIKE(2, 0);

static const char *format_text(struct check *c, const char *fmt, va_list args)
{
	struct err *e = err_newv(ERR_INVALID, fmt, args);
	const char *text = arena_strdup(c->arena, e->message);

	err_free(e);
	return text;
}

/* "<path> in body <what>", with the value. */
static void add_invalid(struct check *c, struct outcome *o, const struct field_path *p,
			const struct value *value, const char *fmt, ...) PRINTF_LIKE(5, 6);

static void add_invalid(struct check *c, struct outcome *o, const struct field_path *p,
			const struct value *value, const char *fmt, ...)
{
	const char *path = fail_at(c, o, p), *text;
	va_list args;

	if (path == NULL)
		return;
	va_start(args, fmt);
	text = arena_printf(c->arena, "%s in body %s", path, format_text(c, fmt, args));
	va_end(args);
	add_finding(c, (struct finding){ FIELD_ERROR_INVALID, path, print_value(c, value), text,
					 text });
}

/* A finding without a path. */
static void add_general(struct check *c, struct outcome *o, const struct field_path *p,
			const char *what)
{
	const char *path = fail_at(c, o, p), *text;

	if (path == NULL)
		return;
	text = arena_printf(c->arena, "%s %s", go_quoted(c->arena, BYTES_STR(path)), what);
	add_finding(c, (struct finding){ FIELD_ERROR_INVALID, NULL, "\"\"", text, text });
}

static void add_wrong_type(struct check *c, struct outcome *o, const struct field_path *p,
			   const char *type, struct bytes found)
{
	const char *path = fail_at(c, o, p), *shown, *text;

	if (path == NULL)
		return;
	shown = go_quoted(c->arena, found);
	text = arena_printf(c->arena, "%s in body must be of type %s: %s", path, type, shown);
	add_finding(c, (struct finding){ FIELD_ERROR_TYPE_INVALID, path, shown, text, text });
}

/* ---- types ---- */

static const char *wanted_type(const struct structural *s)
{
	return s->int_or_string ? "integer,string" : json_type_name(s->type);
}

static enum json_type found_type(const struct value *v)
{
	switch (v->type) {
	case VALUE_BOOL:
		return JSON_BOOLEAN;
	case VALUE_INT:
		return JSON_INTEGER;
	case VALUE_DOUBLE:
		return JSON_NUMBER;
	case VALUE_STRING:
		return JSON_STRING;
	case VALUE_LIST:
		return JSON_ARRAY;
	default:
		return JSON_OBJECT;
	}
}

static bool allows_type(const struct structural *s, enum json_type t)
{
	if (s->int_or_string)
		return t == JSON_INTEGER || t == JSON_STRING;
	return (enum json_type)s->type == t;
}

/*
 * Only formats of strings count. Kubernetes checks int32 and float since 1.36, but that would fail
 * working clients: many definitions call an unsigned number int32, such as the AS numbers of MetalLB.
 */
static const char *format_of(const struct structural *s)
{
	bool is_text = !s->int_or_string && (s->type == JSON_ANY || s->type == JSON_STRING);

	return is_text && s->format != NULL && custom_format_known(s->format) ? s->format : NULL;
}

/* Doubles above 2^53 are not exact and do not count as integers. The tolerance is that of
 * go-openapi. */
static bool is_whole(double d)
{
	double whole = trunc(d);

	if (fabs(d) > 9007199254740991.0)
		return false;
	return d == whole || fabs(d - whole) / (fabs(d) + fabs(whole)) < 1e-9;
}

static void check_type(struct check *c, const struct structural *s, const struct field_path *p,
		       const struct value *v, struct outcome *o)
{
	const char *format = format_of(s);
	enum json_type found = found_type(v);
	const char *found_format = found == JSON_INTEGER  ? "int64"
				   : found == JSON_NUMBER ? "float64"
							  : "";
	bool whole = found == JSON_NUMBER && allows_type(s, JSON_INTEGER) && is_whole(v->number);
	bool fits = allows_type(s, found) || whole ||
		    (found == JSON_INTEGER && allows_type(s, JSON_NUMBER));
	bool is_text = found == JSON_STRING || found == JSON_ARRAY;

	if (s->type == JSON_ANY && !s->int_or_string && format == NULL)
		return;
	o->matches++;
	if (!is_text && format != NULL && !fits && strcmp(format, found_format) != 0) {
		add_wrong_type(c, o, p, format, BYTES_STR(found_format));
		return;
	}
	if (is_text && format != NULL && !allows_type(s, JSON_NUMBER) &&
	    !allows_type(s, JSON_INTEGER)) {
		o->matches++;
		return;
	}
	if (fits)
		o->matches++;
	else
		add_wrong_type(c, o, p, wanted_type(s), BYTES_STR(json_type_name(found)));
}

/* ---- junctors ---- */

/* Validates an alternative without reporting. */
static struct outcome try_alternative(struct check *c, const struct structural *s,
				      const struct field_path *p, const struct value *v,
				      const struct value *old)
{
	struct outcome one = { 0 };

	c->quiet++;
	check_changed(c, s, p, v, old, &one);
	c->quiet--;
	return one;
}

/* Reports the alternative that matched best. */
static void report_best(struct check *c, const struct structural *best, unsigned matches,
			const struct field_path *p, const struct value *v, const struct value *old,
			struct outcome *o)
{
	if (c->quiet > 0)
		o->matches += matches;
	else
		check_changed(c, best, p, v, old, o);
}

static void check_any_of(struct check *c, const struct structural *s, const struct field_path *p,
			 const struct value *v, const struct value *old, struct outcome *o)
{
	const struct structural *best = NULL;
	unsigned matches = 0;

	for (uint32_t i = 0; i < s->any_of_count; i++) {
		struct outcome one = try_alternative(c, s->any_of[i], p, v, old);

		if (!one.wrong) {
			o->matches += one.matches;
			return;
		}
		if (best == NULL || one.matches > matches) {
			best = s->any_of[i];
			matches = one.matches;
		}
	}
	if (best == NULL)
		return;
	add_general(c, o, p, "must validate at least one schema (anyOf)");
	report_best(c, best, matches, p, v, old, o);
}

static void check_one_of(struct check *c, const struct structural *s, const struct field_path *p,
			 const struct value *v, const struct value *old, struct outcome *o)
{
	const struct structural *best = NULL;
	unsigned valid = 0, matches = 0, of_valid = 0;

	for (uint32_t i = 0; i < s->one_of_count; i++) {
		struct outcome one = try_alternative(c, s->one_of[i], p, v, old);

		if (!one.wrong) {
			if (valid++ == 0)
				of_valid = one.matches;
		} else if (best == NULL || one.matches > matches) {
			best = s->one_of[i];
			matches = one.matches;
		}
	}
	if (valid == 1)
		o->matches += of_valid;
	if (s->one_of_count == 0 || valid == 1)
		return;
	if (valid == 0) {
		add_general(c, o, p,
			    "must validate one and only one schema (oneOf). Found none valid");
		report_best(c, best, matches, p, v, old, o);
	} else {
		char text[96];

		snprintf(text, sizeof(text),
			 "must validate one and only one schema (oneOf). Found %u valid "
			 "alternatives",
			 valid);
		add_general(c, o, p, text);
	}
}

static void check_junctors(struct check *c, const struct structural *s, const struct field_path *p,
			   const struct value *v, const struct value *old, struct outcome *o)
{
	uint32_t valid = 0;

	o->matches += 2;
	check_any_of(c, s, p, v, old, o);
	check_one_of(c, s, p, v, old, o);
	for (uint32_t i = 0; i < s->all_of_count; i++) {
		struct outcome one = { 0 };

		check_changed(c, s->all_of[i], p, v, old, &one);
		valid += !one.wrong;
		o->wrong = o->wrong || one.wrong;
		o->matches += one.matches;
	}
	if (valid != s->all_of_count)
		add_general(c, o, p,
			    valid == 0 ? "must validate all the schemas (allOf). None validated"
				       : "must validate all the schemas (allOf)");
	if (s->not_ != NULL && !try_alternative(c, s->not_, p, v, old).wrong)
		add_general(c, o, p, "must not validate the schema (not)");
}

/* ---- scalars ---- */

static int64_t count_characters(struct bytes text)
{
	int64_t n = 0;

	for (size_t i = 0; i < text.len; i++)
		n += (text.data[i] & 0xc0) != 0x80;
	return n;
}

static void add_too_long(struct check *c, struct outcome *o, const struct field_path *p,
			 int64_t max)
{
	const char *path = fail_at(c, o, p);

	if (path == NULL)
		return;
	add_finding(c,
		    (struct finding){ FIELD_ERROR_TOO_LONG, path, NULL,
				      arena_printf(c->arena, "may not be more than %lld %s",
						   (long long)max, max == 1 ? "byte" : "bytes"),
				      arena_printf(c->arena,
						   "%s in body should be at most %lld chars long",
						   path, (long long)max) });
}

static bool matches_pattern(struct check *c, const struct structural *s, struct bytes text)
{
	int64_t steps = c->left * PATTERN_PART;
	const bool matches = s->regexp != NULL && regexp_find(s->regexp, text, 0, &steps, NULL);

	c->left = steps / PATTERN_PART;
	/* An unfinished search is no mismatch: the object is refused for its cost. */
	return matches || steps < 0;
}

static void check_string(struct check *c, const struct structural *s, const struct field_path *p,
			 const struct value *v, struct outcome *o)
{
	int64_t length = count_characters(value_bytes(v));
	const char *format = format_of(s);

	o->matches++;
	c->left -= v->len / TEXT_PART;
	if (s->max_length >= 0 && length > s->max_length)
		add_too_long(c, o, p, s->max_length);
	else if (s->min_length >= 0 && length < s->min_length)
		add_invalid(c, o, p, v, "should be at least %lld chars long",
			    (long long)s->min_length);
	else if (s->pattern != NULL && !matches_pattern(c, s, value_bytes(v)))
		add_invalid(c, o, p, v, "should match '%s'", s->pattern);
	if (format == NULL)
		return;
	o->matches++;
	if (!custom_format_matches(format, value_bytes(v)))
		add_wrong_type(c, o, p, format, value_bytes(v));
}

/* In Go the result of converting an out-of-range number depends on the platform. */
static int64_t to_integer(double d)
{
	if (d >= 9223372036854775808.0)
		return INT64_MAX;
	return d < -9223372036854775808.0 ? INT64_MIN : (int64_t)d;
}

/* Limits of integers are truncated to integers before the comparison. */
static const char *print_bound(struct check *c, const struct value *v, double bound)
{
	if (c->quiet > 0)
		return "";
	return v->type == VALUE_INT ? arena_printf(c->arena, "%lld", (long long)to_integer(bound))
				    : print_number(c, bound);
}

static void check_multiple(struct check *c, const struct structural *s, const struct field_path *p,
			   const struct value *v, struct outcome *o)
{
	double factor = v->type == VALUE_INT ? trunc(s->multiple_of) : s->multiple_of;
	struct value shown = { .type = VALUE_DOUBLE, .number = factor };
	const char *path;

	if (factor > 0) {
		if (v->type == VALUE_INT
			    ? v->integer % to_integer(factor) != 0
			    : !is_whole(factor < 1 ? 1 / factor * v->number : v->number / factor))
			add_invalid(c, o, p, v, "should be a multiple of %s",
				    print_bound(c, v, s->multiple_of));
		return;
	}
	path = fail_at(c, o, p);
	if (path != NULL) {
		const char *text = arena_printf(
			c->arena, "factor MultipleOf declared for %s must be positive: %s", path,
			print_bound(c, v, factor));

		add_finding(c, (struct finding){ FIELD_ERROR_INVALID, path, print_value(c, &shown),
						 text, text });
	}
}

static void check_number(struct check *c, const struct structural *s, const struct field_path *p,
			 const struct value *v, struct outcome *o)
{
	bool whole = v->type == VALUE_INT;
	double n = whole ? (double)v->integer : v->number;
	double max = whole ? trunc(s->maximum) : s->maximum;
	double min = whole ? trunc(s->minimum) : s->minimum;

	o->matches += 2;
	if (s->has_multiple_of)
		check_multiple(c, s, p, v, o);
	if (s->has_minimum && (s->exclusive_minimum ? n <= min : n < min))
		add_invalid(c, o, p, v, "should be greater than %s%s",
			    s->exclusive_minimum ? "" : "or equal to ", print_bound(c, v, min));
	if (s->has_maximum && (s->exclusive_maximum ? n >= max : n > max))
		add_invalid(c, o, p, v, "should be less than %s%s",
			    s->exclusive_maximum ? "" : "or equal to ", print_bound(c, v, max));
}

static const char *print_enums(struct check *c, const struct structural *s)
{
	scoped_buf out = { 0 };

	for (uint32_t i = 0; i < s->enum_count; i++) {
		scoped_buf one = { 0 };

		if (s->enums[i].type == VALUE_STRING)
			buf_add(&one, value_chars(&s->enums[i]), s->enums[i].len);
		else
			json_write(&one, &s->enums[i]);
		buf_add_str(&out, i == 0 ? "" : ", ");
		buf_add_str(&out, go_quoted(c->arena, buf_bytes(&one)));
	}
	return arena_dup(c->arena, out.data, out.len);
}

/* For comparing the value with so many others. False: the budget is spent. */
static bool charge_comparisons(struct check *c, const struct value *v, size_t count)
{
	if (c->left > 0) {
		const struct value_size size = value_measure(v);

		c->left -= (int64_t)(count * (1 + size.values + size.bytes / TEXT_PART));
	}
	return c->left > 0;
}

static const struct value *index_enum(struct check *c, const struct structural *s)
{
	struct value *texts = map_get_u64(&c->enums, (uintptr_t)s);

	if (texts != NULL)
		return texts;
	texts = ARENA_NEW(c->arena, struct value);
	*texts = value_object();
	for (uint32_t i = 0; i < s->enum_count; i++) {
		if (s->enums[i].type == VALUE_STRING)
			value_set_key(c->arena, texts, value_bytes(&s->enums[i]), value_null());
	}
	map_set_u64(&c->enums, (uintptr_t)s, texts);
	return texts;
}

/* Also true if the budget is spent: the object is then refused for its cost. */
static bool is_in_enum(struct check *c, const struct structural *s, const struct value *v)
{
	if (v->type == VALUE_STRING && s->enum_count > ENUM_SEARCHED_MAX)
		return value_get_key(index_enum(c, s), value_bytes(v)) != NULL;
	if (!charge_comparisons(c, v, s->enum_count))
		return true;
	for (uint32_t i = 0; i < s->enum_count; i++) {
		if (value_equal(c->arena, &s->enums[i], v))
			return true;
	}
	return false;
}

static void check_enum(struct check *c, const struct structural *s, const struct field_path *p,
		       const struct value *v, struct outcome *o)
{
	const char *path, *supported;

	if (s->enum_count == 0 || is_in_enum(c, s, v))
		return;
	path = fail_at(c, o, p);
	if (path == NULL)
		return;
	supported = print_enums(c, s);
	add_finding(c, (struct finding){ FIELD_ERROR_NOT_SUPPORTED, path, print_value(c, v),
					 arena_printf(c->arena, "supported values: %s", supported),
					 arena_printf(c->arena, "%s in body should be one of %s",
						      path, supported) });
}

/* ---- lists and objects ---- */

static void add_too_many(struct check *c, struct outcome *o, const struct field_path *p,
			 const char *what, int64_t count, int64_t max)
{
	const char *path = fail_at(c, o, p);

	if (path == NULL)
		return;
	add_finding(c, (struct finding){ FIELD_ERROR_TOO_MANY, path,
					 arena_printf(c->arena, "%lld", (long long)count),
					 arena_printf(c->arena, "must have at most %lld %s",
						      (long long)max, max == 1 ? "item" : "items"),
					 arena_printf(c->arena,
						      "%s in body should have at most %lld %s",
						      path, (long long)max, what) });
}

static void check_list(struct check *c, const struct structural *s, const struct field_path *p,
		       const struct value *v, const struct value *old, struct outcome *o)
{
	struct old_items items;

	o->matches += 2;
	old_items_open(&items, c->arena, s, old);
	for (uint32_t i = 0; i < value_item_count(v) && s->items != NULL; i++)
		check_value(c, s->items, AT(p, i), value_item(v, i),
			    old_items_find(&items, value_item(v, i)), o);
	old_items_close(&items);
	if (s->min_items >= 0 && v->len < s->min_items)
		add_invalid(c, o, p, &(struct value){ .type = VALUE_INT, .integer = v->len },
			    "should have at least %lld items", (long long)s->min_items);
	if (s->max_items >= 0 && v->len > s->max_items)
		add_too_many(c, o, p, "items", v->len, s->max_items);
}

static void check_member(struct check *c, const struct structural *inner,
			 const struct field_path *p, const struct member *m,
			 const struct value *old, struct outcome *o)
{
	struct bytes name = member_key(m);
	/* Changes of kind and apiVersion are invisible, because both trees are of this version. */
	bool hidden =
		p->up == NULL && (bytes_eq_str(name, "kind") || bytes_eq_str(name, "apiVersion"));

	check_value(c, inner, MEMBER(p, name), &m->value, hidden ? NULL : value_get_key(old, name),
		    o);
}

static void add_forbidden_member(struct check *c, struct outcome *o, const struct field_path *p,
				 struct bytes name)
{
	const char *path = fail_at(c, o, p), *text;
	struct value key = value_text(name);

	if (path == NULL)
		return;
	text = arena_printf(c->arena, "%s.%.*s in body is a forbidden property", path,
			    BYTES_ARGS(name));
	add_finding(
		c, (struct finding){ FIELD_ERROR_INVALID, path, print_value(c, &key), text, text });
}

static void add_required(struct check *c, struct outcome *o, const struct field_path *p)
{
	const char *path = fail_at(c, o, p);

	if (path != NULL)
		add_finding(c, (struct finding){
				       FIELD_ERROR_REQUIRED, path, NULL, "",
				       arena_printf(c->arena, "%s in body is required", path) });
}

static void check_object(struct check *c, const struct structural *s, const struct field_path *p,
			 const struct value *v, const struct value *old, struct outcome *o)
{
	o->matches++;
	if (s->min_properties >= 0 && v->len < s->min_properties)
		add_invalid(c, o, p, &(struct value){ .type = VALUE_INT, .integer = v->len },
			    "should have at least %lld properties", (long long)s->min_properties);
	if (s->max_properties >= 0 && v->len > s->max_properties)
		add_too_many(c, o, p, "properties", v->len, s->max_properties);
	for (uint32_t i = 0; i < value_member_count(v); i++) {
		struct bytes name = member_key(value_member_at(v, i));

		if (structural_property(s, name) != NULL)
			continue;
		if (s->forbids_others)
			add_forbidden_member(c, o, p, name);
		else if (s->additional != NULL)
			check_member(c, s->additional, p, value_member_at(v, i), old, o);
	}
	c->left -= v->len + (s->property_count + s->required_count) / LOOKUP_PART;
	for (uint32_t i = 0; i < s->property_count; i++) {
		struct member *m = value_member(v, BYTES_STR(s->properties[i].name));

		if (m != NULL)
			check_member(c, s->properties[i].schema, p, m, old, o);
	}
	for (uint32_t i = 0; i < s->required_count; i++) {
		if (value_get(v, s->required[i]) == NULL)
			add_required(c, o, IN(p, s->required[i]));
	}
}

/* ---- all checks of one value ---- */

static void check_null(struct check *c, const struct structural *s, const struct field_path *p,
		       const struct value *v, struct outcome *o)
{
	if ((s->type != JSON_ANY || s->int_or_string) && !s->nullable)
		add_wrong_type(c, o, p, wanted_type(s), BYTES_STR("null"));
	else
		o->matches++;
	check_enum(c, s, p, v, o);
}

/* Validates a value that changed. Junctors call this several times for the same value. */
static void check_changed(struct check *c, const struct structural *s, const struct field_path *p,
			  const struct value *v, const struct value *old, struct outcome *o)
{
	if (s == NULL)
		return;
	if (c->left-- <= 0) {
		o->wrong = true;
		return;
	}
	if (v->type == VALUE_NULL) {
		check_null(c, s, p, v, o);
		return;
	}
	check_type(c, s, p, v, o);
	c->junctors++;
	check_junctors(c, s, p, v, old, o);
	c->junctors--;
	if (v->type == VALUE_STRING)
		check_string(c, s, p, v, o);
	else if (v->type == VALUE_INT || v->type == VALUE_DOUBLE)
		check_number(c, s, p, v, o);
	else if (v->type == VALUE_LIST)
		check_list(c, s, p, v, old, o);
	o->matches += 2;
	check_enum(c, s, p, v, o);
	if (v->type == VALUE_OBJECT)
		check_object(c, s, p, v, old, o);
}

static void check_value(struct check *c, const struct structural *s, const struct field_path *p,
			const struct value *v, const struct value *old, struct outcome *o)
{
	if (old != NULL && c->junctors > 0 && !charge_comparisons(c, v, 1))
		return;
	if (old == NULL || !structural_is_unchanged(c->arena, s, old, v))
		check_changed(c, s, p, v, old, o);
}

void custom_check_value(const struct structural *s, const char *path, const struct value *v,
			const struct value *old, struct field_errors *errors)
{
	struct check c = { .arena = errors->arena, .left = LIMIT_CUSTOM_CHECKS };
	struct outcome o = { 0 };

	check_value(&c, s, ROOT(""), v, old, &o);
	map_deinit(&c.enums);
	for (size_t i = 0; i < c.count; i++) {
		const struct finding *f = &c.items[i];
		const char *at = f->path == NULL || f->path[0] == '\0'
					 ? path
					 : path_child(errors->arena, path, f->path);

		field_error_add(errors, f->type, at[0] == '\0' ? "<nil>" : at, f->value, f->detail);
	}
	if (c.left <= 0)
		field_error_add(errors, FIELD_ERROR_FORBIDDEN, path[0] == '\0' ? "<nil>" : path,
				NULL, "the value is too large to be validated");
}
