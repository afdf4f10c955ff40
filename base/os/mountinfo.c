/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lines of /proc/self/mountinfo, see mountinfo.h. Fields are id, parent, device, root, mount
 * point, options, any number of optional fields, and "-" before those of the file system.
 */
#include "base/os/mountinfo.h"

#define DEVICE_FIELD 2
#define ROOT_FIELD   3
#define POINT_FIELD  4
#define FIELDS       6 /* Before the optional ones. */

static bool is_escape(const char *text)
{
	return text[0] == '\\' && strspn(text + 1, "01234567") >= 3 && text[1] <= '3' &&
	       strncmp(text + 1, "000", 3) != 0;
}

/* The kernel writes space, tab, line feed and backslash as octal numbers: \040. */
static void decode_escapes(char *text)
{
	char *out = text;

	while (*text != '\0') {
		if (is_escape(text)) {
			*out++ = (char)((text[1] - '0') << 6 | (text[2] - '0') << 3 |
					(text[3] - '0'));
			text += 4;
		} else {
			*out++ = *text++;
		}
	}
	*out = '\0';
}

bool mountinfo_parse(char *line, struct mountinfo *ret)
{
	char *fields[FIELDS], *end;
	const char *optional;

	for (size_t i = 0; i < FIELDS; i++)
		fields[i] = strsep(&line, " ");
	if (line == NULL || fields[POINT_FIELD][0] != '/')
		return false;
	*ret = (struct mountinfo){ .id = strtoull(fields[0], &end, 10),
				   .point = fields[POINT_FIELD],
				   .device = fields[DEVICE_FIELD],
				   .root = fields[ROOT_FIELD] };
	if (end == fields[0] || *end != '\0')
		return false;
	decode_escapes(fields[ROOT_FIELD]);
	decode_escapes(fields[POINT_FIELD]);
	while ((optional = strsep(&line, " ")) != NULL && strcmp(optional, "-") != 0) {
		ret->is_shared |= strncmp(optional, "shared:", strlen("shared:")) == 0;
		ret->is_slave |= strncmp(optional, "master:", strlen("master:")) == 0;
	}
	return optional != NULL;
}
