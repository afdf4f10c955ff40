/* SPDX-License-Identifier: Apache-2.0 */
/* What a runtime offers, for the Node's status.runtimeHandlers and status.features. */
#ifndef AGENT_RUNTIME_RUNTIME_FEATURES_H
#define AGENT_RUNTIME_RUNTIME_FEATURES_H

#include <stdbool.h>
#include <stddef.h>

#define RUNTIME_HANDLER_NAME_MAX 64
#define RUNTIME_HANDLERS_MAX     32 /* Further ones work, but are not reported. */

struct runtime_handler {
	char name[RUNTIME_HANDLER_NAME_MAX]; /* "" = the default. */
	bool recursive_read_only, user_namespaces;
};

struct runtime_features {
	struct runtime_handler handlers[RUNTIME_HANDLERS_MAX]; /* Sorted by name. */
	size_t handler_count;
	bool strict_groups; /* supplementalGroupsPolicy */
};

#endif
