/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The application of a drill: a namespace with workloads, and the ways by which clients reach its web servers.
 * Calls block, and repeat requests that fail while the masters elect a leader.
 */
#ifndef LAB_DRILL_APPLICATION_H
#define LAB_DRILL_APPLICATION_H

#include "lab/drill/samples.h"
#include "daemon/client/request.h"

#define APPLICATION_PORT 8080 /* Of the Service. */

/* Pods that the drill waits for. They have the label app=NAME. */
struct workload {
	const char *name;
	const char *kind, *resource; /* Of apps/v1. */
	const char *manifest;        /* JSON, without spec.replicas. */
	size_t replicas_max;         /* Otherwise there is one pod for each node. */
};
extern const struct workload workload_web, workload_fenced;

struct application {
	struct arena *arena;       /* Borrowed, for the strings. */
	struct request_target api; /* Borrowed. */
	const char *ns;            /* NULL until it is created. */
	const char *writes_path;   /* Of the ConfigMaps of the namespace. */
	size_t node_count;
	int64_t node_port;
	const char *holder; /* The name of the present holder's pod and Lease; NULL = none. */
	unsigned holder_count;
};

struct application_pods {
	bool is_whole;    /* All replicas are ready. */
	size_t ready;     /* Those that are not being deleted, and are not on the node `except`. */
	char node[64];    /* Of one of them; "" = none. */
	char crowded[64]; /* The name of one that shares its node with another; "" = none. */
};

/* The namespace, workload_web, and its Service with a node port. */
struct err *application_create(struct application *app) MUST_CHECK;
struct err *application_add_workload(struct application *app, const struct workload *w) MUST_CHECK;
/* Nodes then serve the web servers at port 80, for the host that is named like the namespace. */
struct err *application_add_ingress(struct application *app) MUST_CHECK;
/* Gives the Service an address of this range, from a pool of its own, and waits for it. */
struct err *application_add_balancer(struct application *app, const char *range,
				     const char **ret_address) MUST_CHECK;
/* Also what a drill has left that was killed. */
struct err *application_delete(struct application *app) MUST_CHECK;

struct err *application_delete_pod(struct application *app, const char *name) MUST_CHECK;

/* A pod on this node that holds a Lease, at first through the master with this address. Replaces an earlier one. */
struct err *application_add_holder(struct application *app, const char *node,
				   const char *master) MUST_CHECK;
struct err *application_delete_holder(struct application *app) MUST_CHECK; /* If there is one. */
/* One attempt each. `after_ms` is a Unix time. */
bool application_holder_has_renewed(struct application *app, int64_t after_ms);
bool application_holder_has_exited(struct application *app);

/* One attempt. `except` may be NULL. */
struct err *application_find_pods(struct application *app, const struct workload *w,
				  const char *except, struct application_pods *ret) MUST_CHECK;
/* One attempt: whether the Node is ready and has no taints. */
bool application_may_use(struct application *app, const char *node);
/* Counts the acknowledged writes (traffic.h) that the cluster does not have, and deletes the others. */
struct err *application_count_lost(struct application *app, const struct sample *writes,
				   size_t count, size_t *ret) MUST_CHECK;

#endif
