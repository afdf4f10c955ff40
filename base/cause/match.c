/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the first occurrence of each inner part of a pattern, so it never goes back in the text. */
#include "base/cause/match.h"

#include <strings.h>

static bool matches(const char *pattern, const char *text)
{
	scoped_free char *copy = mem_strdup(pattern);
	char *rest = copy;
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
	for (; rows->pattern != NULL; rows++)
		if (matches(rows->pattern, text))
			return rows->cause;
	return NULL;
}
