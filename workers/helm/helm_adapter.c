/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads the errors that helm prints, since it ends with the same status for all. */
#include "workers/helm/job.h"

bool helm_error_is_immutable(const char *message)
{
	static const char *const texts[] = { "field is immutable", "may not change once set",
					     "cannot change roleRef",
					     "updates to statefulset spec" };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		if (strstr(message, texts[i]) != NULL)
			return true;
	}
	return false;
}

bool helm_error_is_no_release(const char *message)
{
	return strstr(message, "release: not found") != NULL;
}

const char *helm_error_find(const char *output)
{
	return strstr(output, "Error: ") ?: output;
}
