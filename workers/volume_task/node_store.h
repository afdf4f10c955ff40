/* SPDX-License-Identifier: Apache-2.0 */
/* The way to a repository that another node stores. All calls block. */
#ifndef WORKERS_VOLUME_TASK_NODE_STORE_H
#define WORKERS_VOLUME_TASK_NODE_STORE_H

#include "workers/volume_task/task.h"

struct node_store {
	const char *node; /* NULL: it is not open. */
	const char *url;  /* Of the repository, with a slash at its end. */
	const char *ca_file;
	const char *identity_file; /* This node's certificate and key, also for child processes. */
	int identity;
};
/* `request` is the task or a sibling, with `store` and `repository`. */
struct err *node_store_open(const struct task *t, const struct value *request,
			    struct node_store *ret) MUST_CHECK;
void node_store_close(struct node_store *s); /* Accepts one that is zeroed or closed. */
/* Does the file exist, or has the folder, which ends with a slash, any? */
struct err *node_store_has(const struct node_store *s, const char *name, bool *ret) MUST_CHECK;

#endif
