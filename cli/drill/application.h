/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The application of a drill: a namespace with a Deployment of web servers and a Service of the type NodePort.
 * Calls block, and repeat requests that fail while the masters elect a leader.
 */
#ifndef CLI_DRILL_APPLICATION_H
#define CLI_DRILL_APPLICATION_H

#include "cli/drill/samples.h"
#include "cli/request.h"

#define APPLICATION_REPLICAS 2

struct application {
	struct arena *arena;       /* Borrowed, for the strings. */
	struct request_target api; /* Borrowed. */
	const char *ns;            /* NULL until it is created. */
	const char *writes_path;   /* Of the ConfigMaps of the namespace. */
	int64_t node_port;
};

struct application_pods {
	size_t ready;     /* Those that are not being deleted, and are not on the node `except`. */
	char node[64];    /* Of one of them; "" = none. */
	char crowded[64]; /* The name of one that shares its node with another; "" = none. */
};

struct err *application_create(struct application *app) MUST_CHECK;
struct err *application_delete(struct application *app) MUST_CHECK;

struct err *application_delete_pod(struct application *app, const char *name) MUST_CHECK;

/* One attempt. `except` may be NULL. */
struct err *application_find_pods(struct application *app, const char *except,
				  struct application_pods *ret) MUST_CHECK;
/* One attempt: whether the Node is ready and has no taints. */
bool application_may_use(struct application *app, const char *node);
/* Counts the acknowledged writes (traffic.h) that the cluster does not have, and deletes the others. */
struct err *application_count_lost(struct application *app, const struct sample *writes,
				   size_t count, size_t *ret) MUST_CHECK;

#endif
