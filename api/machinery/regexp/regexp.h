/* SPDX-License-Identifier: Apache-2.0 */
/* Regular expressions with the syntax of Go (RE2, https://github.com/google/re2/wiki/Syntax) and
 * its error messages. Extensions of PCRE2 (back references, lookaround) are rejected. */
#ifndef API_MACHINERY_REGEXP_REGEXP_H
#define API_MACHINERY_REGEXP_REGEXP_H

#include "base/mem.h"

struct regexp;
/* ERR_BAD_REQUEST: "error parsing regexp: missing closing ]: `[a`". */
struct err *regexp_new(struct bytes pattern, struct regexp **ret) MUST_CHECK;
/* The same for patterns of clients: a few bytes can take milliseconds to compile. Subtracts its work
 * from *steps, of which each takes about 10 ns and 2 bytes. ERR_TOO_LARGE: that became negative. */
struct err *regexp_new_within(struct bytes pattern, int64_t *steps, struct regexp **ret) MUST_CHECK;
void regexp_free(struct regexp *r); /* Accepts NULL. */
/* Whether the text contains a match. Thread-safe. The time is limited by the length of pattern and
 * text. */
bool regexp_match(const struct regexp *r, struct bytes text);

struct regexp_range {
	size_t start, end; /* Byte offsets. */
};
/* Finds the first match that starts at or after `from`, which must be the start of a character.
 * `ret` may be NULL. Subtracts from *steps the states that are active at each character, and gives up
 * if that becomes negative. */
bool regexp_find(const struct regexp *r, struct bytes text, size_t from, int64_t *steps,
		 struct regexp_range *ret);
/* Go's ReplaceAllString, with $1, ${1}, $name and $$, for short texts. In the arena. NULL: a search
 * has exceeded LIMIT_REGEXP_STEPS, or the text is not UTF-8. */
char *regexp_replace(struct arena *a, const struct regexp *r, const char *text,
		     const char *replacement);

#endif
