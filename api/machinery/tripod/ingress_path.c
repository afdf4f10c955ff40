/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: paths of Ingresses that are regular expressions.
 *
 * HAProxy refuses its whole configuration for one expression that PCRE2 does not compile, so PCRE2
 * itself has the last word here. The check before it refuses what could reach beyond the group in which
 * the expression is written, or lift the proxy's limit of steps: verbs, options, quoting, references.
 */
#include "api/machinery/tripod/ingress_path.h"

#include "api/machinery/regexp/regexp_native.h"
#include "base/encoding.h"

#define PATH_BYTES_MAX 1024
#define CHOICES_MAX    6 /* "?" and "|" in an expression that takes few steps. */

static const char special[] = "\\^$.|?*+()[]{}";

static bool is_one_of(uint8_t c, const char *list)
{
	return c != 0 && strchr(list, c) != NULL;
}

static bool is_visible(uint8_t c)
{
	return c > 0x20 && c < 0x7f;
}

void ingress_regex_quote(struct buf *out, struct bytes text)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (is_visible(c))
			buf_printf(out, "%s%c", is_one_of(c, special) ? "\\" : "", c);
		else
			buf_printf(out, "\\x%02X", c);
	}
}

void ingress_path_write(struct buf *out, struct bytes path, bool any_case)
{
	buf_add_str(out, any_case ? "(?i:" : "(?:");
	for (size_t i = 0; i < path.len; i++) {
		bool escaped = path.data[i] == '\\' && i + 1 < path.len;
		uint8_t c = path.data[i += escaped];

		if (!is_visible(c))
			buf_printf(out, "\\x%02X", c);
		else if (c == '%' && i + 2 < path.len && hex_digit_value(path.data[i + 1]) >= 0 &&
			 hex_digit_value(path.data[i + 2]) >= 0)
			buf_add_str(out, "\\x");
		else
			buf_printf(out, "%s%c", escaped ? "\\" : "", c);
	}
	buf_add_byte(out, ')');
}

/* ---- syntax ---- */

struct scan {
	const char *why;
	bool alternatives; /* There is a "|" outside of all groups. */
};

static bool is_known_group(struct bytes rest)
{
	static const char *const known[] = { "?:", "?=",  "?!",  "?<=",  "?<!",
					     "?>", "?i)", "?i:", "?-i)", "?-i:" };

	for (size_t i = 0; i < ARRAY_SIZE(known); i++)
		if (bytes_has_prefix(rest, BYTES_STR(known[i])))
			return true;
	return rest.len == 0 || !is_one_of(rest.data[0], "?*");
}

static bool is_known_escape(uint8_t c)
{
	return is_one_of(c, "bBdDsSwWxzZ") ||
	       !((c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z'));
}

static struct scan scan_path(struct bytes path)
{
	struct scan s = { 0 };
	size_t depth = 0;
	bool in_class = false;

	for (size_t i = 0; i < path.len && s.why == NULL; i++) {
		struct bytes rest = BYTES(path.data + i + 1, path.len - i - 1);
		uint8_t c = path.data[i];

		if (c == '\\') {
			if (++i == path.len || !is_known_escape(path.data[i]))
				s.why = "an escape is not supported";
		} else if (in_class) {
			in_class = c != ']';
			s.why = c == '[' ? "a [ in a class needs a backslash" : NULL;
		} else if (c == '[') {
			in_class = true;
			if (bytes_has_prefix(rest, BYTES_STR("]")) ||
			    bytes_has_prefix(rest, BYTES_STR("^]")))
				s.why = "a ] in a class needs a backslash";
		} else if (c == '(') {
			depth++;
			s.why = is_known_group(rest) ? NULL : "this kind of group is not supported";
		} else if (c == ')') {
			s.why = depth-- == 0 ? "a ) has no (" : NULL;
		} else if (c == '|') {
			s.alternatives |= depth == 0;
		}
	}
	return s;
}

const char *ingress_path_check(struct arena *a, struct bytes path)
{
	scoped_buf text = { 0 };
	const char *why =
		path.len > PATH_BYTES_MAX ? "it has more than 1024 bytes" : scan_path(path).why;

	if (why != NULL)
		return why;
	if (path.len > 0 && memchr(path.data, '\0', path.len) != NULL)
		return "it has a NUL byte";
	ingress_path_write(&text, path, true);
	return regexp_native_check(a, buf_bytes(&text));
}

/* ---- what an expression matches ---- */

struct bytes ingress_path_literal(struct bytes path)
{
	size_t len = 0;

	if (scan_path(path).alternatives)
		return BYTES(path.data, 0);
	while (len < path.len && !is_one_of(path.data[len], special) && path.data[len] != '%' &&
	       path.data[len] != '\0')
		len++;
	if (len > 0 && len < path.len && is_one_of(path.data[len], "?*{"))
		len--;
	return BYTES(path.data, len);
}

bool ingress_path_has_alternatives(struct bytes path)
{
	return scan_path(path).alternatives;
}

bool ingress_path_is_catch_all(struct bytes path)
{
	size_t i = 0;

	while (i < path.len && is_one_of(path.data[i], "/()?:|$"))
		i++;
	if (i + 1 >= path.len || path.data[i] != '.' || !is_one_of(path.data[i + 1], "*+"))
		return bytes_eq_str(path, "/") || bytes_eq_str(path, "/*");
	return bytes_trim(BYTES(path.data + i + 2, path.len - i - 2), ")?$").len == 0;
}

bool ingress_path_backtracks(struct bytes path)
{
	size_t choices = 0;

	/* Nothing follows the last repetition that could fail. */
	while (path.len > 0 && path.data[path.len - 1] == ')')
		path.len--;
	if (path.len > 1 && path.data[path.len - 2] == '.' &&
	    is_one_of(path.data[path.len - 1], "*+"))
		path.len -= 2;
	for (size_t i = 0; i < path.len; i++) {
		if (is_one_of(path.data[i], "*+{"))
			return true;
		choices += is_one_of(path.data[i], "?|");
	}
	return choices > CHOICES_MAX;
}
