/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The application of a drill: a namespace with workloads, and the ways by which clients reach its web servers.
 * Calls block, and repeat requests that fail while the masters elect a leader.
 */
#ifndef LAB_DRILL_APPLICATION_H
#define LAB_DRILL_APPLICATION_H

#include "lab/drill/pods.h"
#include "lab/drill/samples.h"
#include "daemon/client/request.h"

#define APPLICATION_PORT 8080    /* Of the Service. */
#define APPLICATION_PAGE "/page" /* It needs several packets. */
#define APPLICATION_WAIT                                                                           \
	"/cgi-bin/wait" /* Answers a POST with a header, and then waits for its body. */

/* Pods that the drill waits for. They have the label app=NAME. */
struct workload {
	const char *name;
	const char *kind, *resource; /* Of apps/v1. */
	const char *manifest;        /* YAML, without spec.replicas. */
	size_t replicas_max;         /* Otherwise there is one pod for each node. */
};
extern const struct workload workload_web, workload_fenced;

struct application {
	struct arena *arena;       /* Borrowed, for the strings. */
	struct request_target api; /* Borrowed. */
	const char *ns;            /* NULL until it is created. */
	const char *writes_path;   /* Of the ConfigMaps of the namespace. */
	const char *watch_path;    /* Of a watch that gets no events. */
	const char *cluster_ip,
		*api_cluster_ip; /* Of its Service, and of the Service kubernetes. */
	size_t node_count;
	int64_t node_port;
	const char *holder; /* The name of the present holder's pod and Lease; NULL = none. */
	unsigned holder_count, rollout_count;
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

/* Replaces all pods of workload_web, as `kubectl rollout restart` does. */
struct err *application_roll_out(struct application *app) MUST_CHECK;
/* Cordons the node, and evicts those of these pods that it has. */
struct err *application_drain(struct application *app, const char *node,
			      const struct application_pods *pods) MUST_CHECK;
struct err *application_uncordon(struct application *app, const char *node) MUST_CHECK;

/* One attempt. */
struct err *application_find_pods(struct application *app, const struct workload *w,
				  struct application_pods *ret) MUST_CHECK;
/* One attempt: whether the Node is ready and has no taints. */
bool application_may_use(struct application *app, const char *node);
/* One attempt: whether the master with this address is an endpoint of the Service kubernetes. */
bool application_may_reach(struct application *app, const char *master);
/* Counts the acknowledged writes (traffic.h) that the cluster does not have. */
struct err *application_count_lost(struct application *app, const struct sample *writes,
				   size_t count, size_t *ret) MUST_CHECK;
struct err *application_delete_writes(struct application *app) MUST_CHECK;

#endif
