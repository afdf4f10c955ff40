/* SPDX-License-Identifier: Apache-2.0 */
/* Which versions of Tripod this program works with. Pure. */
#ifndef BASE_VERSIONS_H
#define BASE_VERSIONS_H

#include <stdio.h>
#include <string.h>

#include "base/err.h"

/* Of the major version 0. Older daemons drop the safety fields of volumes, and skip checks of the log. */
#define VERSION_OLDEST_MINOR 3

/* Of a text such as "0.3.0-g01f32c38a1b2": major, minor and patch. */
static inline bool version_parse(const char *text, unsigned ret[3])
{
	return text[0] >= '0' && text[0] <= '9' &&
	       sscanf(text, "%9u.%9u.%9u", &ret[0], &ret[1], &ret[2]) == 3;
}

/* Of the gitVersion of /version, such as "v1.37.0+tripod.0.3.0"; "" if it has none. */
static inline const char *version_of_git_version(const char *text)
{
	const char *mark = strstr(text, "+tripod.");

	return mark != NULL ? mark + strlen("+tripod.") : "";
}

/* False also for a text that is no version. */
static inline bool version_is_too_old(const char *text)
{
	unsigned numbers[3];

	return version_parse(text, numbers) && numbers[0] == 0 && numbers[1] < VERSION_OLDEST_MINOR;
}

/* PRECONDITION if the daemon of this name has a version that is too old. The message has the remedy. */
static inline struct err *version_check_peer(const char *name, const char *version)
{
	if (!version_is_too_old(version))
		return NULL;
	return err_new(ERR_PRECONDITION,
		       "%.64s runs Tripod %.48s, which is too old to work with this release: stop "
		       "the daemons of the old release, and upgrade their machines (see "
		       "docs/reference/versions.md#older-clusters)",
		       name, version);
}

#endif
