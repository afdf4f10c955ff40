/* SPDX-License-Identifier: Apache-2.0 */
/* Regular expressions: the syntax of Go, budgets, and the same matches as PCRE2. */
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "api/machinery/regexp/regexp.h"
#include "tests/lib/test.h"

TEST(regexp, patterns_have_the_syntax_of_go)
{
	static const struct {
		const char *pattern, *text;
		int want; /* -1: invalid. */
	} rows[] = {
		{ "^a.c$", "abc", 1 },
		{ "^a.c$", "a\nc", 0 },
		{ "a|b", "xxb", 1 },
		{ "(?i)ABC", "xabcx", 1 },
		{ "(?i)^ak\\x73$", "A\xe2\x84\xaa\xc5\xbf", 1 },
		{ "\\d{2,3}$", "a1", 0 },
		{ "[[:alpha:]]+", "1a", 1 },
		{ "\\pL", "\xc3\xa4", 1 },
		{ "(?=a)", "a", -1 },
		{ "(a)\\1", "aa", -1 },
		{ "a{1001}", "a", -1 },
		{ "a**", "a", -1 },
		{ "(?P<x>a)", "a", 1 },
		{ "(a*)*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaac", 0 },
		{ "\\Qa.b", "xa.b", 1 },
		{ "^a{,2}$", "a{,2}", 1 },
		{ "(((){1000}){1000}){1000}", "", -1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct regexp *r = NULL;
		struct err *e = regexp_new(BYTES_STR(rows[i].pattern), &r);

		if ((e != NULL) != (rows[i].want < 0) ||
		    (e == NULL && regexp_match(r, BYTES_STR(rows[i].text)) != rows[i].want))
			test_fail(__FILE__, __LINE__, "%s", rows[i].pattern);
		err_free(e);
		regexp_free(r);
	}
}

/* A client that knows the pattern chooses the text: a match could start at every position. */
TEST(regexp, time_is_linear_in_the_text)
{
	static const struct {
		const char *pattern;
		int want;
	} rows[] = { { "[0-9]+x", 0 }, { "([0-9]+)*$", 1 }, { "1{3}$", 1 }, { "(?i)1A|b", 0 } };
	const size_t len = 1000 * 1000;
	char *text = mem_alloc(len);

	memset(text, '1', len);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct regexp *r = NULL;

		CHECK_OK(regexp_new(BYTES_STR(rows[i].pattern), &r));
		CHECK_INT(regexp_match(r, BYTES(text, len)), rows[i].want);
		regexp_free(r);
	}
	free(text);
}

TEST(regexp, a_pattern_for_pcre2_has_a_budget_too)
{
	static const struct {
		size_t len;
		bool is_affordable;
	} rows[] = { { 100, true }, { 100000, false } };
	struct regexp *r = NULL;

	CHECK_OK(regexp_new(BYTES_STR("a*[ab]*[cd]\\Q."), &r));
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_free char *text = mem_alloc(rows[i].len);
		int64_t steps = 10000000;

		memset(text, 'a', rows[i].len);
		text[rows[i].len - 1] = '.';
		CHECK(!regexp_find(r, BYTES(text, rows[i].len), 0, &steps, NULL));
		CHECK_INT(steps >= 0, rows[i].is_affordable);
	}
	regexp_free(r);
}

TEST(regexp, compiling_has_a_budget)
{
	static const struct {
		const char *head, *part, *tail;
		size_t count;
	} rows[] = {
		{ "(?i)", "[\\x{100}-\\x{10ffff}]", "", 1 },
		{ "(?i)", "[a-\xf4\x8f\xbf\xbf]", "", 1 },
		{ "", "\\pL", "", 200 },
		{ "", "a{1000}", "", 19 },
		{ "[", "[:a", "]", 1000 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_buf pattern = { 0 };
		struct regexp *r = NULL;
		int64_t steps = 100000;

		buf_add_str(&pattern, rows[i].head);
		for (size_t k = 0; k < rows[i].count; k++)
			buf_add_str(&pattern, rows[i].part);
		buf_add_str(&pattern, rows[i].tail);
		CHECK_ERR(regexp_new_within(buf_bytes(&pattern), &steps, &r), ERR_TOO_LARGE);
		CHECK(steps < 0 && r == NULL);
		steps = 10000000;
		CHECK_OK(regexp_new_within(buf_bytes(&pattern), &steps, &r));
		regexp_free(r);
	}
}

static bool pcre2_finds(const char *pattern, const char *text, struct regexp_range *ret)
{
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	PCRE2_SIZE offset;
	int error;
	pcre2_code *code = pcre2_compile((PCRE2_SPTR)pattern, strlen(pattern),
					 PCRE2_UTF | PCRE2_DOLLAR_ENDONLY, &error, &offset, NULL);
	int n = pcre2_match(code, (PCRE2_SPTR)text, strlen(text), 0, 0, data, NULL);
	const PCRE2_SIZE *at = pcre2_get_ovector_pointer(data);

	if (n >= 0)
		*ret = (struct regexp_range){ at[0], at[1] };
	pcre2_match_data_free(data);
	pcre2_code_free(code);
	return n >= 0;
}

/* Both search algorithms must find the same matches. */
TEST(regexp, matches_equal_those_of_pcre2)
{
	static const char *const patterns[] = {
		"",
		"a",
		"^a",
		"a$",
		"^$",
		"a|b|",
		"(ab|a)(bc)?c",
		"a*b+c?",
		"(a|ab)(c|bcd)$",
		"[^a]b",
		"[a-c]{2}",
		"a{2,3}b",
		"a{0}b",
		"(a{1,2}){2}$",
		"\\bab\\b",
		"a\\Bb",
		"\\d+\\.\\d",
		"\\D\\S",
		"(?i)aB",
		"(?i:a)b",
		"(?i)[x-z]",
		"a(?i)b|c",
		"x.y",
		"(?s)x.y",
		"(?m)^b$",
		"^b$",
		"\\Ab",
		"b\\z",
		"[[:alpha:]]1",
		"\\pL{3}",
		"[\\p{Lu}1]a",
		"\\PLa",
		"(?i)\xc3\xa4",
		"[\xc3\xa4-\xc3\xbc]",
		"\\x61\\x{62}",
		"[\\x30-9]b",
		"[]a]b",
		"[^\\w]",
		"[\\W_]a",
		"()*b",
		"(a*)*b",
		"(|a)+$",
		"x{a",
		"\\.",
		"(?P<n>a)b",
		"[a\\-z]-",
		"[-a]b",
		"(?U)a+b",
		"(?i)k",
	};
	static const char *const texts[] = {
		"",       "a",        "b",        "ab",
		"abc",    "abcd",     "aab",      "aaab",
		"ba",     "AB",       "aBc",      "x\ny",
		"xay",    "a\nb\nc",  "1.5",      "a 1",
		"a1",     "\xc3\xa4", "\xc3\x84", "x\xc3\xbc\xc3\xb6",
		"Ba",     "a,2",      "a{,2}",    "x{a",
		"-b",     "z-",       "_a",       " ",
		"Abcdef", "9b",       "]b",       "\xe2\x84\xaa",
	};

	for (size_t i = 0; i < ARRAY_SIZE(patterns); i++) {
		struct regexp *r = NULL;

		CHECK_OK(regexp_new(BYTES_STR(patterns[i]), &r));
		for (size_t j = 0; j < ARRAY_SIZE(texts); j++) {
			struct regexp_range got = { 0, 0 }, want = { 0, 0 };
			bool finds = regexp_find(r, BYTES_STR(texts[j]), 0, &(int64_t){ INT64_MAX },
						 &got);

			if (finds != pcre2_finds(patterns[i], texts[j], &want) ||
			    finds != regexp_match(r, BYTES_STR(texts[j])) ||
			    got.start != want.start || got.end != want.end)
				test_fail(__FILE__, __LINE__, "%s of %s: %zu-%zu, not %zu-%zu",
					  patterns[i], texts[j], got.start, got.end, want.start,
					  want.end);
		}
		regexp_free(r);
	}
}

/* PCRE2 reads it as a repetition since 10.43. */
TEST(regexp, a_brace_without_a_minimum_is_text_as_in_go)
{
	struct regexp *r = NULL;

	CHECK_OK(regexp_new(BYTES_STR("a{,2}"), &r));
	CHECK(regexp_match(r, BYTES_STR("a{,2}")));
	CHECK(!regexp_match(r, BYTES_STR("aa")));
	regexp_free(r);
}
