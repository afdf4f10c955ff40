/* SPDX-License-Identifier: Apache-2.0 */
/* The pods of a drill's workload at one moment. Pure. */
#ifndef LAB_DRILL_PODS_H
#define LAB_DRILL_PODS_H

#include "base/mem.h"

#define APPLICATION_PODS_MAX 16

struct application_pods {
	size_t replicas; /* As wanted. */
	struct application_pod {
		char name[64], node[64];
		bool is_ready; /* And not being deleted. */
	} list[APPLICATION_PODS_MAX];
	size_t count;
};

/* `node` NULL: on all nodes. */
size_t application_count_ready(const struct application_pods *pods, const char *node);
/* In any state. */
bool application_has_pod_on(const struct application_pods *pods, const char *node);
/* The name of a pod that shares its node with another; NULL = none. */
const char *application_find_crowded(const struct application_pods *pods);
/* How many of `before` still exist. */
size_t application_count_common(const struct application_pods *before,
				const struct application_pods *now);

#endif
