/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Servers in the cluster: webhooks, and pods that clients reach through the API. Masters have no
 * route to the pod network, so connections go through the node's agent.
 */
#ifndef API_SERVER_PROXY_ENDPOINT_H
#define API_SERVER_PROXY_ENDPOINT_H

#include "api/server/request.h"

struct endpoint {
	struct address address; /* Address of an endpoint that is not a pod. */
	const char *pod;        /* NULL: not a pod. In the request's arena, like the rest. */
	const char *ns, *node;
	uint16_t port;
};

/* Finds the name of a service's port by its number; EndpointSlices use names. UNAVAILABLE: no such
 * port. */
struct err *endpoint_port_name(struct arena *a, const struct value *service, int64_t number,
			       const char **ret) MUST_CHECK;

struct endpoint_search {
	const char *ns, *service;
	const char *port; /* Name in EndpointSlices. */
	bool only_pods;   /* In the same namespace. */
};
/* Chooses a random ready endpoint. UNAVAILABLE: there is none. */
struct err *endpoint_find(struct api_request *r, const struct endpoint_search *search,
			  struct endpoint *ret) MUST_CHECK;

/* Reads a service from this member's memory. NOT_FOUND: with the message of client-go's resolver. */
struct err *endpoint_service(struct api_request *r, const char *ns, const char *name,
			     struct value *ret) MUST_CHECK;
/* Chooses a random ready endpoint for a port of the service. */
struct err *endpoint_of_service(struct api_request *r, const struct value *service, int64_t port,
				struct endpoint *ret) MUST_CHECK;

/* Names the endpoint and the server that is expected there, as a key of an http_pool. */
const char *endpoint_pool_key(struct arena *a, const struct endpoint *at, const char *server_name);

/* Connects to the pod's port through its node. Calls done(data, socket, NULL) or done with a
 * borrowed error, once and not inside the call. The caller owns the socket
 * (http_request.connected). */
struct endpoint_tunnel;
struct err *endpoint_tunnel_begin(struct api_request *r, const struct endpoint *to,
				  void (*done)(void *data, int connected, const struct err *e),
				  void *data, struct endpoint_tunnel **ret) MUST_CHECK;
void endpoint_tunnel_cancel(struct endpoint_tunnel *t); /* done is still called. */
/* Closes a socket that is not needed any more. */
void endpoint_tunnel_drop(int connected);

#endif
