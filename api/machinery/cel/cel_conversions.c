/* SPDX-License-Identifier: Apache-2.0 */
/* step: type conversions and optional values. Error messages are those of Go's conversions. */
#include <errno.h>
#include <stdio.h>

#include "api/machinery/cel/cel_ast.h"
#include "api/machinery/double_text.h"
#include "api/machinery/status.h"
#include "api/machinery/timestamp.h"

#define TEXT_PART  10
#define TIME_BYTES 40 /* More than a timestamp with nanoseconds and a zone. */

static struct cel_value no_conversion(struct cel_run *run, const struct cel_value *v,
				      const char *to)
{
	return cel_failure(run, "type conversion error from '%s' to '%s'", cel_kind_name(v), to);
}

static struct cel_value out_of_range(const char *text)
{
	return (struct cel_value){ .kind = CEL_ERROR, .text = text };
}

/* Empty if a NUL would hide the rest of the text from the parser of a number. */
static const char *text_of(struct cel_run *run, const struct cel_value *v)
{
	const char *text = arena_strndup(run->arena, v->text, v->len);

	return strlen(text) == v->len ? text : "";
}

static struct cel_value parse_error(struct cel_run *run, const char *function,
				    const struct cel_value *v, bool range)
{
	return cel_failure(run, "strconv.%s: parsing %s: %s", function,
			   go_quoted(run->arena, cel_bytes_of(v)),
			   range ? "value out of range" : "invalid syntax");
}

/* Only digits with an optional sign: strtoll() also accepts what Go rejects. */
static bool is_plain_number(const char *text, bool sign)
{
	if (sign && (*text == '-' || *text == '+'))
		text++;
	return *text != '\0' && text[strspn(text, "0123456789")] == '\0';
}

static struct cel_value to_int(struct cel_run *run, const struct cel_node *n,
			       const struct cel_value *args, size_t count)
{
	const struct cel_value *v = &args[0];
	const char *text;
	long long i;

	switch (v->kind) {
	case CEL_INT:
		return *v;
	case CEL_UINT:
		return v->natural > (uint64_t)INT64_MAX ? out_of_range("integer overflow")
							: cel_from_int((int64_t)v->natural);
	case CEL_DOUBLE:
		if (!(v->number > -9223372036854775808.0 && v->number < 9223372036854775808.0))
			return out_of_range("integer overflow");
		return cel_from_int((int64_t)v->number);
	case CEL_TIMESTAMP:
	case CEL_DURATION:
		return cel_from_int(v->integer);
	case CEL_STRING:
		text = text_of(run, v);
		errno = 0;
		i = strtoll(text, NULL, 10);
		if (!is_plain_number(text, true) || errno == ERANGE)
			return parse_error(run, "ParseInt", v, errno == ERANGE);
		return cel_from_int(i);
	default:
		return no_conversion(run, v, "int");
	}
}

static struct cel_value to_uint(struct cel_run *run, const struct cel_node *n,
				const struct cel_value *args, size_t count)
{
	const struct cel_value *v = &args[0];
	struct cel_value u = { .kind = CEL_UINT };
	const char *text;

	switch (v->kind) {
	case CEL_UINT:
		return *v;
	case CEL_INT:
		u.natural = (uint64_t)v->integer;
		return v->integer < 0 ? out_of_range("unsigned integer overflow") : u;
	case CEL_DOUBLE:
		if (!(v->number >= 0 && v->number < 18446744073709551616.0))
			return out_of_range("unsigned integer overflow");
		u.natural = (uint64_t)v->number;
		return u;
	case CEL_STRING:
		text = text_of(run, v);
		errno = 0;
		u.natural = strtoull(text, NULL, 10);
		if (!is_plain_number(text, false) || errno == ERANGE)
			return parse_error(run, "ParseUint", v, errno == ERANGE);
		return u;
	default:
		return no_conversion(run, v, "uint");
	}
}

static struct cel_value to_double(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	const struct cel_value *v = &args[0];
	const char *text;
	char *end;
	double d;

	switch (v->kind) {
	case CEL_DOUBLE:
		return *v;
	case CEL_INT:
		return cel_from_double((double)v->integer);
	case CEL_UINT:
		return cel_from_double((double)v->natural);
	case CEL_STRING:
		text = text_of(run, v);
		d = strtod(text, &end);
		if (text[0] == '\0' || text[0] == ' ' || *end != '\0')
			return parse_error(run, "ParseFloat", v, false);
		return cel_from_double(d);
	default:
		return no_conversion(run, v, "double");
	}
}

static struct cel_value to_bool(struct cel_run *run, const struct cel_node *n,
				const struct cel_value *args, size_t count)
{
	static const char *const words[] = { "1", "t", "T", "true",  "TRUE",  "True",
					     "0", "f", "F", "false", "FALSE", "False" };

	if (args[0].kind == CEL_BOOL)
		return args[0];
	if (args[0].kind != CEL_STRING)
		return no_conversion(run, &args[0], "bool");
	for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
		if (bytes_eq_str(cel_bytes_of(&args[0]), words[i]))
			return cel_from_bool(i < ARRAY_SIZE(words) / 2);
	}
	return parse_error(run, "ParseBool", &args[0], false);
}

static struct cel_value to_bytes(struct cel_run *run, const struct cel_node *n,
				 const struct cel_value *args, size_t count)
{
	struct cel_value v = args[0];

	if (v.kind != CEL_STRING && v.kind != CEL_BYTES)
		return no_conversion(run, &v, "bytes");
	v.kind = CEL_BYTES;
	return v;
}

static const char *double_text(struct cel_run *run, double d, enum double_form form)
{
	scoped_buf out = { 0 };

	double_write(&out, d, form);
	return arena_text(run->arena, buf_bytes(&out));
}

static const char *duration_text(struct cel_run *run, int64_t nanos)
{
	return arena_printf(run->arena, "%ss", double_text(run, (double)nanos / 1e9, DOUBLE_PLAIN));
}

static const char *timestamp_text(struct cel_run *run, const struct cel_value *v)
{
	const struct timestamp t = { .seconds = v->integer };
	char text[TIMESTAMP_TEXT_MAX], nanos[16];
	size_t len = timestamp_format(&t, false, text);

	if (v->len == 0)
		return arena_strdup(run->arena, text);
	snprintf(nanos, sizeof(nanos), "%09u", v->len);
	for (size_t i = 8; nanos[i] == '0'; i--)
		nanos[i] = '\0';
	return arena_printf(run->arena, "%.*s.%sZ", (int)len - 1, text, nanos);
}

struct cel_value cel_to_string(struct cel_run *run, const struct cel_value *v)
{
	struct cel_value s = *v;

	if (!cel_spend(run, v->kind == CEL_STRING || v->kind == CEL_BYTES ? v->len / TEXT_PART : 0))
		return cel_out_of_budget();
	switch (v->kind) {
	case CEL_STRING:
	case CEL_BYTES:
		s.kind = CEL_STRING;
		return s;
	case CEL_BOOL:
		return cel_text(v->boolean ? "true" : "false");
	case CEL_INT:
		return cel_text(arena_printf(run->arena, "%lld", (long long)v->integer));
	case CEL_UINT:
		return cel_text(arena_printf(run->arena, "%llu", (unsigned long long)v->natural));
	case CEL_DOUBLE:
		return cel_text(double_text(run, v->number, DOUBLE_GO));
	case CEL_DURATION:
		return cel_text(duration_text(run, v->integer));
	case CEL_TIMESTAMP:
		return cel_text(timestamp_text(run, v));
	case CEL_NULL:
		return cel_text("null");
	case CEL_TYPE:
		return cel_text(cel_type_name(v->type));
	case CEL_OPAQUE:
		return cel_text(cel_opaque_text(run, v));
	default:
		return no_conversion(run, v, "string");
	}
}

static struct cel_value to_string(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	return cel_to_string(run, &args[0]);
}

/* Kubernetes charges nothing for the text, which can have any number of parts or digits. */
static bool spend_time_text(struct cel_run *run, const struct cel_value *text)
{
	return cel_spend(run, (text->len - min(text->len, (uint32_t)TIME_BYTES)) / 2);
}

static struct cel_value to_duration(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	struct cel_value d = { .kind = CEL_DURATION };
	struct err *e;

	if (args[0].kind == CEL_DURATION)
		return args[0];
	if (args[0].kind != CEL_STRING)
		return no_conversion(run, &args[0], "google.protobuf.Duration");
	if (!spend_time_text(run, &args[0]))
		return cel_out_of_budget();
	e = duration_parse(cel_bytes_of(&args[0]), &d.integer);
	if (e != NULL)
		d = cel_failure(run, "%s", e->message);
	err_free(e);
	return d;
}

static struct cel_value to_timestamp(struct cel_run *run, const struct cel_node *n,
				     const struct cel_value *args, size_t count)
{
	struct cel_value v = { .kind = CEL_TIMESTAMP };
	struct timestamp t;
	struct err *e;

	if (args[0].kind == CEL_TIMESTAMP)
		return args[0];
	if (args[0].kind == CEL_INT) {
		v.integer = args[0].integer;
		return v.integer < TIMESTAMP_ZERO_SECONDS || v.integer > 253402300799
			       ? out_of_range("timestamp overflow")
			       : v;
	}
	if (args[0].kind != CEL_STRING)
		return no_conversion(run, &args[0], "google.protobuf.Timestamp");
	if (!spend_time_text(run, &args[0]))
		return cel_out_of_budget();
	e = timestamp_parse(cel_bytes_of(&args[0]), false, &t);
	if (e != NULL) {
		v = cel_failure(run, "%s", e->message);
		err_free(e);
		return v;
	}
	v.integer = t.seconds;
	v.len = (uint32_t)t.nanos;
	return v;
}

/* ---- optional values ---- */

static bool is_zero(const struct cel_value *v)
{
	switch (v->kind) {
	case CEL_NULL:
		return true;
	case CEL_BOOL:
		return !v->boolean;
	case CEL_INT:
	case CEL_DURATION:
		return v->integer == 0;
	case CEL_UINT:
		return v->natural == 0;
	case CEL_DOUBLE:
		return v->number == 0;
	case CEL_STRING:
	case CEL_BYTES:
	case CEL_LIST:
	case CEL_MAP:
	case CEL_OBJECT:
		return v->len == 0;
	case CEL_TIMESTAMP:
		return v->integer == TIMESTAMP_ZERO_SECONDS && v->len == 0;
	default:
		return false;
	}
}

static struct cel_value optional_of(struct cel_run *run, const struct cel_node *n,
				    const struct cel_value *args, size_t count)
{
	if (strcmp(n->name, "optional.ofNonZeroValue") == 0 && is_zero(&args[0]))
		return cel_none();
	return cel_some(run, args[0]);
}

static struct cel_value optional_none(struct cel_run *run, const struct cel_node *n,
				      const struct cel_value *args, size_t count)
{
	return cel_none();
}

static struct cel_value optional_value(struct cel_run *run, const struct cel_node *n,
				       const struct cel_value *args, size_t count)
{
	return args[0].len == 0 ? out_of_range("optional.none() dereference") : args[0].items[0];
}

static struct cel_value has_value(struct cel_run *run, const struct cel_node *n,
				  const struct cel_value *args, size_t count)
{
	return cel_from_bool(args[0].len != 0);
}

static struct cel_value unwrap_optionals(struct cel_run *run, const struct cel_node *n,
					 const struct cel_value *args, size_t count)
{
	struct cel_value *items;
	size_t kept = 0;

	if (!cel_spend(run, args[0].len))
		return cel_out_of_budget();
	items = arena_alloc(run->arena, (args[0].len + 1) * sizeof(*items));
	for (size_t i = 0; i < args[0].len; i++) {
		struct cel_value v = cel_item(run, &args[0], i);

		if (v.kind != CEL_OPTIONAL)
			return cel_no_overload();
		if (v.len > 0)
			items[kept++] = v.items[0];
	}
	return cel_from_items(items, kept);
}

const struct cel_function cel_conversions[] = {
	{ "int", "i(i) i(d) i(D) i(s) i(t) i(u)", to_int },
	{ "uint", "u(u) u(d) u(i) u(s)", to_uint },
	{ "double", "d(d) d(i) d(s) d(u)", to_double },
	{ "bool", "b(b) b(s)", to_bool },
	{ "bytes", "y(y) y(s)", to_bytes },
	{ "string", "s(s) s(b) s(y) s(d) s(D) s(i) s(t) s(u) s(U) s(P) s(C)", to_string },
	{ "duration", "D(D) D(s)", to_duration },
	{ "timestamp", "t(t) t(i) t(s)", to_timestamp },
	{ "optional.of", "OA(A)", optional_of },
	{ "optional.ofNonZeroValue", "OA(A)", optional_of },
	{ "optional.none", "OA()", optional_none },
	{ "value", ".A(OA)", optional_value },
	{ "hasValue", ".b(OA)", has_value },
	{ "or", ".OA(OAOA)", NULL },
	{ "orValue", ".A(OAA)", NULL },
	{ "optional.unwrap", "LA(LOA)", unwrap_optionals },
	{ "unwrapOpt", ".LA(LOA)", unwrap_optionals },
	{ NULL, NULL, NULL },
};
