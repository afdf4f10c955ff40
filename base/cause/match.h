/* SPDX-License-Identifier: Apache-2.0 */
/* For adapters: finds the cause in a text of another program, or of an earlier release. Pure. */
#ifndef BASE_CAUSE_MATCH_H
#define BASE_CAUSE_MATCH_H

#include "base/cause/cause.h"

/*
 * A pattern must match the whole text, in any case, and '*' stands for any text. So that a name in
 * the text cannot match, anchor the pattern at an end, or give it words with a space between them.
 */
struct cause_pattern {
	const char *pattern;
	const struct cause *cause;
};
/* The cause of the first row that matches, or NULL. The last row is zeroed. */
const struct cause *cause_match(const struct cause_pattern *rows, const char *text);

#endif
