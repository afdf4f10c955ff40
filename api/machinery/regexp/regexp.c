/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: regular expressions. First the syntax is checked by the rules of Go's regexp/syntax, whose
 * errors it reports. Then PCRE2 compiles the unchanged pattern, with options for the few
 * differences ($ matches only at the end of the text; \s and . as in RE2).
 *
 * PCRE2 backtracks, which takes exponential time for some patterns, and clients could exploit that.
 * Therefore regexp_states.c searches, in linear time, and uses PCRE2 only for Unicode classes.
 * PCRE2 handles the patterns that it does not support (\Q, \C, thousands of repetitions), with a
 * limit on steps; a search that exceeds it is repeated with PCRE2's algorithm without backtracking.
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include "api/machinery/regexp/regexp.h"

#include <pcre2.h>

#include "api/machinery/regexp/regexp_states.h"
#include "base/limits.h"

struct regexp {
	pcre2_code *code;
	struct regexp_states *states; /* NULL: PCRE2 searches. */
};

/* ---- Go's syntax ---- */

#define REPEAT_MAX  1000
#define DEPTH_MAX   250
#define CODE_POINTS ((size_t)0x110000)

struct scan {
	struct bytes whole;
	size_t at;
	unsigned depth, names;
	bool any_case; /* The flag i has occurred. */
	int64_t *steps;
};

static struct err *spend_steps(int64_t *left, size_t steps)
{
	*left -= (int64_t)steps;
	return *left < 0 ? err_new(ERR_TOO_LARGE, "error parsing regexp: expression too large")
			 : NULL;
}

static struct err *syntax_error(const char *what, struct bytes text)
{
	return err_new(ERR_BAD_REQUEST, "error parsing regexp: %s: `%.*s`", what, BYTES_ARGS(text));
}

static struct err *syntax_error_at(const struct scan *s, const char *what, size_t from, size_t to)
{
	return syntax_error(what, BYTES(s->whole.data + from, to - from));
}

static bool has_more(const struct scan *s)
{
	return s->at < s->whole.len;
}

static uint8_t peek_byte(const struct scan *s, size_t ahead)
{
	return s->at + ahead < s->whole.len ? s->whole.data[s->at + ahead] : 0;
}

/* The end of the UTF-8 character at `from`. */
static size_t next_character(const struct scan *s, size_t from)
{
	size_t at = from + 1;

	while (at < s->whole.len && (s->whole.data[at] & 0xc0) == 0x80)
		at++;
	return min(at, s->whole.len);
}

static bool is_hex(uint8_t c)
{
	return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

static bool is_digit(uint8_t c)
{
	return c >= '0' && c <= '9';
}

/* \x7F, \x{10FFFF} */
static bool skip_hex(struct scan *s)
{
	size_t digits = 0;

	if (peek_byte(s, 0) != '{') {
		if (!is_hex(peek_byte(s, 0)) || !is_hex(peek_byte(s, 1)))
			return false;
		s->at += 2;
		return true;
	}
	s->at++;
	for (; is_hex(peek_byte(s, 0)); digits++)
		s->at++;
	if (digits == 0 || digits > 8 || peek_byte(s, 0) != '}')
		return false;
	s->at++;
	return true;
}

/* \pL, \p{Greek}, \P{^Lu} */
static bool skip_property(struct scan *s)
{
	const uint8_t *end;

	if (!has_more(s))
		return false;
	if (peek_byte(s, 0) != '{') {
		s->at++;
		return true;
	}
	end = memchr(s->whole.data + s->at, '}', s->whole.len - s->at);
	if (end == NULL)
		return false;
	s->at = (size_t)(end - s->whole.data) + 1;
	return true;
}

/* After a backslash. `classes`: outside of [], where \b, \A and others are valid. */
static struct err *scan_escape(struct scan *s, bool outside)
{
	size_t start = s->at - 1;
	uint8_t c;
	bool ok = true;

	if (!has_more(s))
		return syntax_error("trailing backslash at end of expression", BYTES("", 0));
	c = peek_byte(s, 0);
	s->at = next_character(s, s->at);
	if (c == 'x')
		ok = skip_hex(s);
	else if (c == 'p' || c == 'P')
		ok = skip_property(s);
	else if (c == '0' ||
		 (c >= '1' && c <= '7' && peek_byte(s, 0) >= '0' && peek_byte(s, 0) <= '7'))
		for (int i = 0; i < 2 && peek_byte(s, 0) >= '0' && peek_byte(s, 0) <= '7'; i++)
			s->at++;
	else if (is_digit(c))
		ok = false;
	else if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'))
		ok = strchr(outside ? "afnrtvdDsSwWbBAzCQ" : "afnrtvdDsSwW", c) != NULL;
	else
		ok = c < 0x80;
	if (!ok)
		return syntax_error_at(s,
				       c == 'p' || c == 'P' ? "invalid character class range"
							    : "invalid escape sequence",
				       start, max(s->at, start + 2));
	return NULL;
}

/* An upper bound for the code point that is written here. */
static size_t estimate_code_point(const struct scan *s)
{
	const uint8_t c = peek_byte(s, 0);
	size_t bound = 1;

	if (c == '\\' && peek_byte(s, 1) == 'x' && peek_byte(s, 2) == '{') {
		for (size_t i = 3; is_hex(peek_byte(s, i)) && bound < CODE_POINTS; i++)
			bound *= 16;
		return min(bound, CODE_POINTS);
	}
	if (c >= 0xe0)
		return c >= 0xf0 ? CODE_POINTS : 0x10000;
	return c >= 0x80 ? 0x800 : 0x80;
}

/* After "[". */
static struct err *scan_class(struct scan *s)
{
	size_t start = s->at - 1;
	bool first = true;

	if (peek_byte(s, 0) == '^')
		s->at++;
	for (; has_more(s) && (first || peek_byte(s, 0) != ']'); first = false) {
		size_t low = s->at;
		bool single = true;

		if (peek_byte(s, 0) == '[' && peek_byte(s, 1) == ':') {
			const uint8_t *end =
				memmem(s->whole.data + s->at, s->whole.len - s->at, ":]", 2);

			if (end != NULL) {
				s->at = (size_t)(end - s->whole.data) + 2;
				continue;
			}
			TRY(spend_steps(s->steps, s->whole.len - s->at));
		}
		if (peek_byte(s, 0) == '\\') {
			s->at++;
			single = strchr("dDsSwWpP", peek_byte(s, 0)) == NULL;
			TRY(scan_escape(s, false));
		} else {
			s->at = next_character(s, s->at);
		}
		if (!single || peek_byte(s, 0) != '-' || peek_byte(s, 1) == ']' ||
		    s->at + 1 >= s->whole.len)
			continue;
		s->at++;
		/* PCRE2 looks up the other case of each character of the range. */
		if (s->any_case)
			TRY(spend_steps(s->steps, 2 * estimate_code_point(s)));
		if (peek_byte(s, 0) == '\\') {
			s->at++;
			TRY(scan_escape(s, false));
			continue;
		}
		if (s->whole.data[low] != '\\' && s->whole.data[low] < 0x80 &&
		    peek_byte(s, 0) < 0x80 && peek_byte(s, 0) < s->whole.data[low])
			return syntax_error_at(s, "invalid character class range", low, s->at + 1);
		s->at = next_character(s, s->at);
	}
	if (!has_more(s))
		return syntax_error_at(s, "missing closing ]", start, s->whole.len);
	s->at++;
	return NULL;
}

/* "{2,5}": returns its end, or the start if it is not a repetition. */
static size_t repeat_end(const struct scan *s, bool *ret_too_many)
{
	size_t at = s->at + 1;
	long low = 0, high = 0;
	size_t digits = 0;

	*ret_too_many = false;
	for (; at < s->whole.len && is_digit(s->whole.data[at]); at++, digits++)
		low = min(low * 10 + (s->whole.data[at] - '0'), 100000L);
	if (digits == 0)
		return s->at;
	high = low;
	if (at < s->whole.len && s->whole.data[at] == ',') {
		at++;
		for (digits = 0, high = 0; at < s->whole.len && is_digit(s->whole.data[at]);
		     at++, digits++)
			high = min(high * 10 + (s->whole.data[at] - '0'), 100000L);
		if (digits == 0)
			high = low;
	}
	if (at >= s->whole.len || s->whole.data[at] != '}')
		return s->at;
	*ret_too_many = low > REPEAT_MAX || high > REPEAT_MAX || high < low;
	return at + 1;
}

static struct err *scan_flags(struct scan *s, size_t start)
{
	bool any = false;

	for (; has_more(s); s->at++) {
		uint8_t c = peek_byte(s, 0);

		if (c == ':' || c == ')') {
			if (c == ')' && !any)
				break;
			s->at++;
			if (c == ')')
				s->depth--;
			return NULL;
		}
		if (strchr("imsU-", c) == NULL || c == 0)
			break;
		any = any || c != '-';
		s->any_case = s->any_case || c == 'i';
	}
	if (!has_more(s))
		return syntax_error("missing closing )", s->whole);
	return syntax_error_at(s, "invalid or unsupported Perl syntax", start, s->at + 1);
}

/* After "(". */
static struct err *scan_open(struct scan *s)
{
	size_t start = s->at - 1;
	const uint8_t *end;

	if (++s->depth > DEPTH_MAX)
		return syntax_error("expression nests too deeply", s->whole);
	if (peek_byte(s, 0) != '?')
		return NULL;
	s->at++;
	if ((peek_byte(s, 0) == 'P' && peek_byte(s, 1) == '<') || peek_byte(s, 0) == '<') {
		size_t name = s->at + (peek_byte(s, 0) == 'P' ? 2 : 1);

		end = memchr(s->whole.data + s->at, '>', s->whole.len - s->at);
		if (end == NULL)
			return syntax_error_at(s, "invalid named capture", start, s->whole.len);
		s->at = (size_t)(end - s->whole.data) + 1;
		for (size_t i = name; i < s->at - 1 || name == s->at - 1; i++) {
			uint8_t c = s->whole.data[i];

			if (name == s->at - 1 ||
			    !(c == '_' || is_digit(c) || (c >= 'a' && c <= 'z') ||
			      (c >= 'A' && c <= 'Z')))
				return syntax_error_at(s, "invalid named capture", start, s->at);
		}
		return spend_steps(s->steps,
				   s->names++); /* PCRE2 compares it with all earlier ones. */
	}
	return scan_flags(s, start);
}

/* Checks *, +, ?, {n,m} and what follows them. `subject`: there is something to repeat. */
static struct err *scan_repeat(struct scan *s, bool subject, size_t *last_repeat)
{
	size_t start = s->at, end = s->at + 1;
	bool too_many = false;

	if (peek_byte(s, 0) == '{') {
		end = repeat_end(s, &too_many);
		if (end == s->at) { /* A literal brace. */
			s->at++;
			*last_repeat = SIZE_MAX;
			return NULL;
		}
	}
	s->at = end;
	if (too_many)
		return syntax_error_at(s, "invalid repeat count", start, end);
	if (!subject)
		return syntax_error_at(s, "missing argument to repetition operator", start, end);
	if (peek_byte(s, 0) == '?')
		s->at++;
	if (*last_repeat != SIZE_MAX)
		return syntax_error_at(s, "invalid nested repetition operator", *last_repeat,
				       s->at);
	*last_repeat = start;
	return NULL;
}

static struct err *check_syntax(struct bytes pattern, int64_t *steps)
{
	struct scan s = { .whole = pattern, .steps = steps };
	size_t last_repeat = SIZE_MAX;
	bool subject = false;

	while (has_more(&s)) {
		uint8_t c = peek_byte(&s, 0);

		if (c == '*' || c == '+' || c == '?' || c == '{') {
			TRY(scan_repeat(&s, subject, &last_repeat));
			subject = true;
			continue;
		}
		last_repeat = SIZE_MAX;
		s.at++;
		subject = c != '(' && c != '|';
		if (c == '(') {
			TRY(scan_open(&s));
		} else if (c == ')') {
			if (s.depth == 0)
				return syntax_error("unexpected )", pattern);
			s.depth--;
		} else if (c == '[') {
			TRY(scan_class(&s));
		} else if (c == '\\') {
			TRY(scan_escape(&s, true));
		}
	}
	return s.depth == 0 ? NULL : syntax_error("missing closing )", pattern);
}

/* ---- PCRE2 ---- */

#define SCANNED_BYTES_PER_STEP 16

struct err *regexp_new_within(struct bytes pattern, int64_t *steps, struct regexp **ret)
{
	pcre2_compile_context *context;
	struct err *e;
	struct regexp *r;
	pcre2_code *code;
	PCRE2_SIZE offset = 0;
	size_t bytes = 0;
	int error = 0;

	TRY(check_syntax(pattern, steps));
	TRY(spend_steps(steps, pattern.len));
	context = pcre2_compile_context_create(NULL);
	pcre2_set_newline(context, PCRE2_NEWLINE_LF);
	code = pcre2_compile(pattern.data == NULL ? (PCRE2_SPTR) "" : pattern.data, pattern.len,
			     PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, &error, &offset, context);
	pcre2_compile_context_free(context);
	if (code == NULL) {
		PCRE2_UCHAR text[160] = "";

		pcre2_get_error_message(error, text, sizeof(text));
		return syntax_error((const char *)text, pattern);
	}
	r = NEW(struct regexp);
	r->code = code;
	r->states = regexp_states_new(pattern, steps);
	pcre2_pattern_info(code, PCRE2_INFO_SIZE, &bytes);
	e = spend_steps(steps, bytes);
	if (e == NULL)
		*ret = r;
	else
		regexp_free(r);
	return e;
}

struct err *regexp_new(struct bytes pattern, struct regexp **ret)
{
	int64_t steps = INT64_MAX;

	return regexp_new_within(pattern, &steps, ret);
}

void regexp_free(struct regexp *r)
{
	if (r == NULL)
		return;
	regexp_states_free(r->states);
	pcre2_code_free(r->code);
	free(r);
}

static bool has_given_up(int result)
{
	return result == PCRE2_ERROR_MATCHLIMIT || result == PCRE2_ERROR_DEPTHLIMIT ||
	       result == PCRE2_ERROR_HEAPLIMIT;
}

/*
 * PCRE2 does not report its work, so each attempt is charged its worst case in advance: the limit
 * applies separately to each start position, and a step may scan the rest of the text.
 */
static int search_pcre2(const struct regexp *r, struct bytes text, size_t from, int64_t *steps,
			pcre2_match_data *data)
{
	pcre2_match_context *context = pcre2_match_context_create(NULL);
	PCRE2_SPTR subject = text.data == NULL ? (PCRE2_SPTR) "" : text.data;
	const int64_t rest = (int64_t)(text.len - from);
	int64_t step_cost = 1 + rest / SCANNED_BYTES_PER_STEP;
	int n = PCRE2_ERROR_MATCHLIMIT;
	uint32_t options = 0;

	pcre2_pattern_info(r->code, PCRE2_INFO_ALLOPTIONS, &options);
	if ((options & PCRE2_ANCHORED) == 0)
		step_cost *= 1 + rest;
	for (uint32_t limit = 10; limit <= LIMIT_REGEXP_STEPS && has_given_up(n); limit *= 10) {
		*steps -= limit * step_cost;
		if (*steps < 0)
			break;
		pcre2_set_match_limit(context, limit);
		pcre2_set_depth_limit(context, limit);
		n = pcre2_match(r->code, subject, text.len, from, 0, data, context);
	}
	if (has_given_up(n) && *steps >= 0) {
		int workspace[4096];

		n = pcre2_dfa_match(r->code, subject, text.len, from, PCRE2_DFA_SHORTEST, data,
				    context, workspace, ARRAY_SIZE(workspace));
		n = n >= 0 ? 1 : n;
	}
	pcre2_match_context_free(context);
	return n;
}

bool regexp_find(const struct regexp *r, struct bytes text, size_t from, int64_t *steps,
		 struct regexp_range *ret)
{
	pcre2_match_data *data;
	const PCRE2_SIZE *at;
	struct regexp_range any;
	int n;

	if (ret == NULL)
		ret = &any;
	if (r->states != NULL)
		return regexp_states_find(r->states, text, from, ret == &any, steps, ret);
	data = pcre2_match_data_create(1, NULL);
	n = search_pcre2(r, text, from, steps, data);
	at = pcre2_get_ovector_pointer(data);
	if (n >= 0)
		*ret = (struct regexp_range){ at[0], at[1] };
	pcre2_match_data_free(data);
	return n >= 0;
}

bool regexp_match(const struct regexp *r, struct bytes text)
{
	int64_t steps = INT64_MAX;

	return regexp_find(r, text, 0, &steps, NULL);
}

/* ---- replacing ---- */

/* An unknown group is empty, as is one that took no part in the match. */
static void add_group(const struct regexp *r, pcre2_match_data *match, const char *name,
		      struct buf *out)
{
	bool is_number =
		name[strspn(name, "0123456789")] == '\0' && (name[0] != '0' || name[1] == '\0');
	long group = is_number ? strtol(name, NULL, 10)
			       : pcre2_substring_number_from_name(r->code, (PCRE2_SPTR)name);
	PCRE2_UCHAR *text;
	PCRE2_SIZE len;

	if (group < 0 || group > UINT16_MAX ||
	    pcre2_substring_get_bynumber(match, (uint32_t)group, &text, &len) != 0)
		return;
	buf_add(out, text, len);
	pcre2_substring_free(text);
}

static void add_replacement(const struct regexp *r, pcre2_match_data *match, const char *at,
			    struct buf *out)
{
	static const char word[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";

	while (*at != '\0') {
		const size_t brace = at[1] == '{';
		const size_t len = *at == '$' ? strspn(at + 1 + brace, word) : 0;

		if (len > 0 && (brace == 0 || at[2 + len] == '}')) {
			scoped_free char *name = mem_strndup(at + 1 + brace, len);

			add_group(r, match, name, out);
			at += 1 + len + 2 * brace;
		} else {
			buf_add_byte(out, (uint8_t)*at);
			at += at[0] == '$' && at[1] == '$' ? 2 : 1;
		}
	}
}

char *regexp_replace(struct arena *a, const struct regexp *r, const char *text,
		     const char *replacement)
{
	pcre2_match_data *match = pcre2_match_data_create_from_pattern(r->code, NULL);
	pcre2_match_context *context = pcre2_match_context_create(NULL);
	const PCRE2_SIZE *found = pcre2_get_ovector_pointer(match);
	const struct scan s = { .whole = BYTES_STR(text) };
	scoped_buf out = { 0 };
	size_t from = 0, copied = 0;
	int n;

	pcre2_set_match_limit(context, LIMIT_REGEXP_STEPS);
	while ((n = pcre2_match(r->code, s.whole.data, s.whole.len, from, 0, match, context)) > 0) {
		buf_add(&out, text + copied, found[0] - copied);
		/* An empty match directly behind another match does not count. */
		if (from == 0 || found[1] > copied)
			add_replacement(r, match, replacement, &out);
		copied = found[1];
		if (copied == s.whole.len)
			break;
		from = max(copied, next_character(&s, from));
	}
	buf_add_str(&out, text + copied);
	pcre2_match_context_free(context);
	pcre2_match_data_free(match);
	return n > 0 || n == PCRE2_ERROR_NOMATCH ? arena_text(a, buf_bytes(&out)) : NULL;
}

/* ---- classes ---- */

struct regexp_class {
	pcre2_code *code;
};

struct regexp_class *regexp_class_new(struct bytes text, bool any_case)
{
	const uint32_t options = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_ENDANCHORED;
	struct regexp_class *c;
	PCRE2_SIZE offset = 0;
	pcre2_code *code;
	int error = 0;

	code = pcre2_compile(text.data, text.len, options | (any_case ? PCRE2_CASELESS : 0), &error,
			     &offset, NULL);
	if (code == NULL)
		return NULL;
	c = NEW(struct regexp_class);
	c->code = code;
	return c;
}

void regexp_class_free(struct regexp_class *c)
{
	if (c == NULL)
		return;
	pcre2_code_free(c->code);
	free(c);
}

bool regexp_class_has(const struct regexp_class *c, struct bytes character)
{
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	int n = pcre2_match(c->code, character.data, character.len, 0, 0, data, NULL);

	pcre2_match_data_free(data);
	return n >= 0;
}

void regexp_class_list_ascii(const struct regexp_class *c, uint64_t bits[2])
{
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);

	for (uint8_t i = 0; i < 128; i++) {
		if (pcre2_match(c->code, &i, 1, 0, 0, data, NULL) >= 0)
			bits[i / 64] |= UINT64_C(1) << (i % 64);
	}
	pcre2_match_data_free(data);
}
