/* SPDX-License-Identifier: Apache-2.0 */
/* For `tripod stolen`: the list of what only a person can do, and the pods of a stolen node. */
#ifndef CLI_ACCESS_STOLEN_TASKS_H
#define CLI_ACCESS_STOLEN_TASKS_H

#include "daemon/client/request.h"

void stolen_begin_tasks(void);
void stolen_print_task(const char *text);
/* With a line for each key of the object. Prints nothing if it has none. */
void stolen_print_list(struct arena *a, const char *text, const struct value *keys);
/* Adds a key "NAMESPACE/NAME" to the object for each Secret that a pod of the node uses. Blocks. */
struct err *stolen_find_secrets(struct arena *a, const struct request_target *api, const char *node,
				struct value *secrets) MUST_CHECK;
/* Without a grace period. Blocks. */
struct err *stolen_delete_pods(struct arena *a, const struct request_target *api,
			       const char *node) MUST_CHECK;

#endif
