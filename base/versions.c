/* SPDX-License-Identifier: Apache-2.0 */
/* Reads versions, and refuses those whose daemons drop safety fields or skip checks of the log. */
#include "base/versions.h"

#include <stdio.h>

#define OLDEST_MINOR 3 /* Of the major version 0. */

bool version_parse(const char *text, unsigned ret[3])
{
	return text[0] >= '0' && text[0] <= '9' &&
	       sscanf(text, "%9u.%9u.%9u", &ret[0], &ret[1], &ret[2]) == 3;
}

bool version_is_too_old(const char *text)
{
	unsigned numbers[3];

	return version_parse(text, numbers) && numbers[0] == 0 && numbers[1] < OLDEST_MINOR;
}

struct err *version_check_peer(const char *name, const char *version)
{
	if (!version_is_too_old(version))
		return NULL;
	return err_new(ERR_PRECONDITION,
		       "%.64s runs Tripod %.48s, which is too old to work with this release: stop "
		       "the daemons of the old release, and upgrade their machines (see "
		       "docs/reference/versions.md#older-clusters)",
		       name, version);
}
