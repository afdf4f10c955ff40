/* SPDX-License-Identifier: Apache-2.0 */
/* step: string.format() of cel-go, with the verbs %s %d %f %e %b %x %X %o. In the version that
 * Kubernetes selects, %f and %e write American English: 1,234.50. The precision has a limit. */
#include "api/machinery/cel/cel_format.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/status.h"

#define PRECISION     6
#define PRECISION_MAX 100
#define DEPTH_MAX     20
#define TEXT_PART     10
#define FREE_DIGITS   19 /* Those of an integer. */

static const char *add_plain(struct cel_run *run, const struct cel_value *v, struct buf *out)
{
	const struct cel_value s = cel_to_string(run, v);

	if (s.kind != CEL_STRING)
		return s.text;
	/* The conversion charges only for strings and bytes, but a URL can be as long. */
	if (v->kind != CEL_STRING && v->kind != CEL_BYTES && !cel_spend(run, s.len / TEXT_PART))
		return cel_out_of_budget().text;
	buf_add(out, s.text, s.len);
	return NULL;
}

/* The C library computes with all digits between a number and its decimal point, even to print few. */
static bool spend_digits(struct cel_run *run, double d)
{
	const int digits = isfinite(d) && d != 0 ? abs(ilogb(d)) * 3 / 10 : 0;

	return cel_spend(run, (uint64_t)max(digits - FREE_DIGITS, 0));
}

static const char *add_inner(struct cel_run *run, const struct cel_value *v, struct buf *out,
			     int depth);

static const char *add_list(struct cel_run *run, const struct cel_value *v, struct buf *out,
			    int depth)
{
	const char *wrong = NULL;

	buf_add_byte(out, '[');
	for (size_t i = 0; i < v->len && wrong == NULL; i++) {
		const struct cel_value item = cel_item(run, v, i);

		if (!cel_spend(run, 1))
			return cel_out_of_budget().text;
		if (i > 0)
			buf_add_str(out, ", ");
		wrong = add_inner(run, &item, out, depth + 1);
	}
	buf_add_byte(out, ']');
	return wrong;
}

struct entry {
	const char *key; /* As it is written. */
	struct cel_value value;
};

static int compare_entries(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;

	return strcmp(x->key, y->key);
}

static const char *add_map(struct cel_run *run, const struct cel_value *v, struct buf *out,
			   int depth)
{
	const char *wrong = NULL;
	struct entry *entries;

	if (!cel_spend(run, v->len))
		return cel_out_of_budget().text;
	entries = arena_alloc(run->arena, (v->len + 1) * sizeof(*entries));
	for (size_t i = 0; i < v->len; i++) {
		scoped_buf text = { 0 };
		struct cel_value key;

		entries[i].value = cel_entry(run, v, i, &key);
		wrong = add_inner(run, &key, &text, depth + 1);
		if (wrong != NULL)
			return wrong;
		entries[i].key = arena_text(run->arena, buf_bytes(&text));
	}
	qsort(entries, v->len, sizeof(*entries), compare_entries);
	buf_add_byte(out, '{');
	for (size_t i = 0; i < v->len && wrong == NULL; i++) {
		buf_printf(out, "%s%s:", i > 0 ? ", " : "", entries[i].key);
		wrong = add_inner(run, &entries[i].value, out, depth + 1);
	}
	buf_add_byte(out, '}');
	return wrong;
}

/* Formats a value as a CEL literal. */
static const char *add_inner(struct cel_run *run, const struct cel_value *v, struct buf *out,
			     int depth)
{
	const char *wrong;

	if (depth > DEPTH_MAX)
		return "values are nested too deeply";
	switch (v->kind) {
	case CEL_STRING:
	case CEL_BYTES:
		if (!cel_spend(run, v->len / TEXT_PART))
			return cel_out_of_budget().text;
		if (v->kind == CEL_BYTES)
			buf_add_byte(out, 'b');
		buf_add_str(out, go_quoted(run->arena, cel_bytes_of(v)));
		return NULL;
	case CEL_DOUBLE:
		if (!spend_digits(run, v->number))
			return cel_out_of_budget().text;
		if (isfinite(v->number))
			buf_printf(out, "%.*f", PRECISION, v->number);
		else
			buf_printf(out, "\"%s\"", cel_to_string(run, v).text);
		return NULL;
	case CEL_LIST:
		return add_list(run, v, out, depth);
	case CEL_MAP:
		return add_map(run, v, out, depth);
	case CEL_TIMESTAMP:
	case CEL_DURATION:
		buf_add_str(out, v->kind == CEL_DURATION ? "duration(\"" : "timestamp(\"");
		wrong = add_plain(run, v, out);
		buf_add_str(out, "\")");
		return wrong;
	default:
		return add_plain(run, v, out);
	}
}

static uint8_t get_digit(char verb, unsigned n)
{
	return (uint8_t)(verb == 'X' ? "0123456789ABCDEF" : "0123456789abcdef")[n];
}

static const char *add_integer(struct cel_run *run, const struct cel_value *v, char verb,
			       struct buf *out)
{
	uint64_t n = v->kind == CEL_UINT ? v->natural
		     : v->integer < 0    ? 0 - (uint64_t)v->integer
					 : (uint64_t)v->integer;
	char digits[65];
	size_t at = sizeof(digits) - 1;
	unsigned base = verb == 'b' ? 2 : verb == 'o' ? 8 : verb == 'd' ? 10 : 16;

	if (v->kind != CEL_INT && v->kind != CEL_UINT)
		return arena_printf(run->arena,
				    "%s clause can only be used on integers, was given %s",
				    verb == 'd'   ? "decimal"
				    : verb == 'b' ? "binary"
				    : verb == 'o' ? "octal"
						  : "hex",
				    cel_kind_name(v));
	digits[at] = '\0';
	do {
		digits[--at] = (char)get_digit(verb, (unsigned)(n % base));
		n /= base;
	} while (n > 0);
	if (v->kind == CEL_INT && v->integer < 0)
		buf_add_byte(out, '-');
	buf_add_str(out, digits + at);
	return NULL;
}

static void add_fixed(double magnitude, int precision, struct buf *out)
{
	char text[DBL_MAX_10_EXP + PRECISION_MAX + sizeof("1.")];
	size_t whole;

	snprintf(text, sizeof(text), "%.*f", precision, magnitude);
	whole = strcspn(text, ".");
	for (size_t i = 0; i < whole; i++) {
		if (i > 0 && (whole - i) % 3 == 0)
			buf_add_byte(out, ',');
		buf_add_byte(out, (uint8_t)text[i]);
	}
	buf_add_str(out, text + whole);
}

/* With a multiplication sign, and the exponent in superscript. */
static void add_scientific(double magnitude, struct buf *out)
{
	static const char *const raised[] = { "\u2070", "\u00b9", "\u00b2", "\u00b3", "\u2074",
					      "\u2075", "\u2076", "\u2077", "\u2078", "\u2079" };
	char text[32];
	size_t mantissa;

	snprintf(text, sizeof(text), "%e", magnitude);
	mantissa = strcspn(text, "e");
	buf_add(out, text, mantissa);
	buf_add_str(out, "\u00d710");
	if (text[mantissa + 1] == '-')
		buf_add_str(out, "\u207b");
	for (const char *digit = text + mantissa + 2; *digit != '\0'; digit++)
		buf_add_str(out, raised[*digit - '0']);
}

static void add_double(double d, char verb, int precision, struct buf *out)
{
	scoped_buf text = { 0 };

	if (d < 0)
		buf_add_byte(&text, '-');
	if (isnan(d))
		buf_add_str(&text, "NaN");
	else if (isinf(d))
		buf_add_str(&text, "\u221e");
	else if (verb == 'f')
		add_fixed(fabs(d), precision, &text);
	else
		add_scientific(fabs(d), &text);
	if (verb == 'e') /* cel-go takes this precision for a width. */
		buf_printf(out, "%*s", max(precision - (int)cel_characters(buf_bytes(&text)), 0),
			   "");
	buf_add(out, text.data, text.len);
}

/* JSON has no such numbers, so they come as strings. */
static bool read_special_double(struct bytes name, double *ret)
{
	if (bytes_eq_str(name, "NaN"))
		*ret = NAN;
	else if (bytes_eq_str(name, "Infinity"))
		*ret = INFINITY;
	else if (bytes_eq_str(name, "-Infinity"))
		*ret = -INFINITY;
	else
		return false;
	return true;
}

static bool read_double(const struct cel_value *v, double *ret)
{
	if (v->kind == CEL_DOUBLE)
		*ret = v->number;
	else if (v->kind == CEL_INT)
		*ret = (double)v->integer;
	else if (v->kind == CEL_UINT)
		*ret = (double)v->natural;
	else
		return v->kind == CEL_STRING && read_special_double(cel_bytes_of(v), ret);
	return true;
}

static const char *add_value(struct cel_run *run, const struct cel_value *v, char verb,
			     int precision, struct buf *out)
{
	double d;

	switch (verb) {
	case 's':
		return v->kind == CEL_LIST || v->kind == CEL_MAP ? add_inner(run, v, out, 0)
								 : add_plain(run, v, out);
	case 'x':
	case 'X':
		if (v->kind == CEL_STRING || v->kind == CEL_BYTES) {
			if (!cel_spend(run, v->len / TEXT_PART))
				return cel_out_of_budget().text;
			for (uint32_t i = 0; i < v->len; i++) {
				buf_add_byte(out, get_digit(verb, (uint8_t)v->text[i] >> 4));
				buf_add_byte(out, get_digit(verb, v->text[i] & 0xf));
			}
			return NULL;
		}
		return add_integer(run, v, verb, out);
	case 'b':
		if (v->kind == CEL_BOOL) {
			buf_add_byte(out, v->boolean ? '1' : '0');
			return NULL;
		}
		return add_integer(run, v, verb, out);
	case 'd':
	case 'o':
		return add_integer(run, v, verb, out);
	case 'f':
	case 'e':
		if (!read_double(v, &d))
			return arena_printf(
				run->arena, "%s clause can only be used on doubles, was given %s",
				verb == 'f' ? "fixed-point" : "scientific", cel_kind_name(v));
		if (!spend_digits(run, d))
			return cel_out_of_budget().text;
		add_double(d, verb, precision, out);
		return NULL;
	default:
		return arena_printf(run->arena,
				    "could not parse formatting clause: unrecognized formatting "
				    "clause \"%c\"",
				    verb);
	}
}

const char *cel_format(struct cel_run *run, struct bytes text, const struct cel_value *list,
		       struct buf *out)
{
	size_t used = 0;

	for (size_t i = 0; i < text.len; i++) {
		int precision = PRECISION;
		struct cel_value v;
		const char *wrong;

		if (text.data[i] != '%') {
			buf_add_byte(out, text.data[i]);
			continue;
		}
		if (++i == text.len)
			return "unexpected end of string";
		if (text.data[i] == '%') {
			buf_add_byte(out, '%');
			continue;
		}
		if (text.data[i] == '.') {
			for (precision = 0, i++;
			     i < text.len && text.data[i] >= '0' && text.data[i] <= '9'; i++)
				precision = min(precision * 10 + text.data[i] - '0', PRECISION_MAX);
			if (i == text.len)
				return "unexpected end of string";
		}
		if (used == list->len)
			return arena_printf(run->arena, "index %zu out of range", used);
		v = cel_item(run, list, used++);
		wrong = add_value(run, &v, (char)text.data[i], precision, out);
		if (wrong != NULL)
			return wrong;
	}
	return NULL;
}
