/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: paths of Ingresses as regular expressions. Input: a path, a NUL, the path of a request.
 * An accepted expression is one word of a map file, matches no request to another host, and only paths
 * that begin with its literal part. How to build and run: docs/internals/tests/fuzzing.md.
 */
#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "api/machinery/tripod/ingress_path.h"
#include "tests/fuzz/fuzz.h"

static bool matches_request(const pcre2_code *code, const char *host, struct bytes path)
{
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	scoped_buf subject = { 0 };
	int n;

	buf_printf(&subject, "%s|", host);
	buf_add(&subject, path.data, path.len);
	n = pcre2_match(code, subject.data, subject.len, 0, 0, data, NULL);
	pcre2_match_data_free(data);
	return n >= 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
	struct bytes path, request, literal;
	scoped_buf text = { 0 };
	scoped_arena a = { 0 };
	PCRE2_SIZE offset;
	pcre2_code *code;
	int error;

	if (end == NULL)
		return 0;
	path = BYTES(data, (size_t)(end - data));
	request = BYTES(end + 1, size - path.len - 1);
	literal = ingress_path_literal(path);
	ingress_path_is_catch_all(path);
	ingress_path_backtracks(path);
	if (ingress_path_check(&a, path) != NULL)
		return 0;
	buf_add_str(&text, "(*LIMIT_MATCH=5000)^a\\|");
	ingress_path_write(&text, path, true);
	for (size_t i = 0; i < text.len; i++)
		ASSERT(text.data[i] > 0x20 && text.data[i] < 0x7f);
	code = pcre2_compile(text.data, text.len, 0, &error, &offset, NULL);
	if (code == NULL) {
		ASSERT(error == PCRE2_ERROR_PATTERN_TOO_LARGE);
		return 0;
	}
	ASSERT(!matches_request(code, "a.b", request));
	if (matches_request(code, "a", request))
		ASSERT(request.len >= literal.len &&
		       strncasecmp((const char *)request.data, (const char *)literal.data,
				   literal.len) == 0);
	pcre2_code_free(code);
	return 0;
}
