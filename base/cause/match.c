/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the first occurrence of each inner part of a pattern, so it never goes back in the text. */
#include "base/cause/match.h"

#include <strings.h>

/* Overwrites the asterisks of `pattern`. */
static bool matches(char *pattern, const char *text)
{
	char *rest = pattern;
	const char *part = strsep(&rest, "*");

	if (rest == NULL)
		return strcasecmp(text, part) == 0;
	if (strncasecmp(text, part, strlen(part)) != 0)
		return false;
	text += strlen(part);
	for (part = strsep(&rest, "*"); rest != NULL; part = strsep(&rest, "*")) {
		text = strcasestr(text, part);
		if (text == NULL)
			return false;
		text += strlen(part);
	}
	return strlen(text) >= strlen(part) &&
	       strcasecmp(text + strlen(text) - strlen(part), part) == 0;
}

const struct cause *cause_match(const struct cause_pattern *rows, const char *text)
{
	for (; rows->pattern != NULL; rows++) {
		char *pattern = mem_strdup(rows->pattern);
		const bool is_match = matches(pattern, text);

		free(pattern);
		if (is_match)
			return rows->cause;
	}
	return NULL;
}
