/* SPDX-License-Identifier: Apache-2.0 */
/* step: questions about the pods of a drill. */
#include "lab/drill/pods.h"

size_t application_count_ready(const struct application_pods *pods, const char *node)
{
	size_t count = 0;

	for (const struct application_pod *p = pods->list; p < pods->list + pods->count; p++)
		count += p->is_ready && (node == NULL || strcmp(p->node, node) == 0);
	return count;
}

bool application_has_pod_on(const struct application_pods *pods, const char *node)
{
	for (size_t i = 0; i < pods->count; i++)
		if (strcmp(pods->list[i].node, node) == 0)
			return true;
	return false;
}

const char *application_find_crowded(const struct application_pods *pods)
{
	for (size_t i = 0; i < pods->count; i++)
		if (application_count_ready(pods, pods->list[i].node) > 1)
			return pods->list[i].name;
	return NULL;
}

size_t application_count_common(const struct application_pods *before,
				const struct application_pods *now)
{
	size_t count = 0;

	for (size_t i = 0; i < before->count; i++)
		for (size_t j = 0; j < now->count; j++)
			count += strcmp(before->list[i].name, now->list[j].name) == 0;
	return count;
}
