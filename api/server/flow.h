/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flow control: limits the requests in flight (Kubernetes' max-in-flight; long-running ones do not
 * count) and the watches of each user. Counts are kept for each server, and a server belongs to one
 * loop.
 */
#ifndef API_SERVER_FLOW_H
#define API_SERVER_FLOW_H

#include "api/server/request.h"

/*
 * Each level has the limits for itself, like the priority levels of Kubernetes. When thousands of nodes
 * report their pods at once, users are still served, and so are reports that a node is ready.
 */
enum flow_level {
	FLOW_USERS,
	FLOW_NODE_HEALTH, /* Requests of nodes for Nodes and Leases. */
	FLOW_NODES,       /* Their other requests. */
	FLOW_LEVELS,
};

/* Returns TOO_MANY_REQUESTS with Retry-After at a limit; reads and writes have separate ones.
 * Requests of system:masters on the local socket are never refused. */
struct err *flow_enter(struct api_request *r) MUST_CHECK;
void flow_leave(struct api_request *r);

#endif
