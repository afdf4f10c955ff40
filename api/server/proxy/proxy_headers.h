/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Headers that are forwarded between a client and a pod. Pure; lists and new values are in the
 * arena, everything else is borrowed.
 */
#ifndef API_SERVER_PROXY_PROXY_HEADERS_H
#define API_SERVER_PROXY_PROXY_HEADERS_H

#include "net/http/http.h"

struct proxy_context {
	const char *prefix; /* "/api/v1/namespaces/d/services/web/proxy" */
	const char *path;   /* The path after the prefix, with the query. */
	const char *client; /* "10.0.0.1:4711"; "" = a request from this process. */
	struct bytes host;  /* Host header of the client's request. */
};
struct proxy_headers {
	struct http_header *items;
	size_t count;
};

/* The value of the first header of that name, or {NULL, 0}. */
struct bytes proxy_header_find(const struct http_header *headers, size_t n, const char *name);
/* Does the header describe the connection, so that it must not be forwarded? */
bool proxy_header_is_hop(const struct http_header *headers, size_t n, struct bytes name);
/* Is it meant for this server only, such as credentials? */
bool proxy_header_is_for_server(struct bytes name);
/* Does the client request another protocol? */
bool proxy_headers_upgrade(const struct http_header *headers, size_t n);

/* Headers of the request, without those for this server (credentials, impersonation) and this
 * connection. */
struct proxy_headers proxy_headers_request(struct arena *a, const struct proxy_context *context,
					   const struct http_header *headers, size_t n);
/* Headers of the response, without those for the connection to the pod. Redirects lead through the
 * proxy. */
struct proxy_headers proxy_headers_response(struct arena *a, const struct proxy_context *context,
					    const struct http_header *headers, size_t n);
/* Adds the proxy's prefix to a link of the pod, such as "/login". */
struct bytes proxy_rewrite_link(struct arena *a, const struct proxy_context *context,
				struct bytes location);
/* Is the response a complete and readable HTML page? Rewriting its links changes its length. */
bool proxy_is_page(const struct http_header *headers, size_t n);
void proxy_drop_length(struct proxy_headers *headers);
/*
 * Does the response of another server need `Content-Security-Policy: sandbox`? Its scripts would run in
 * the origin of the dashboard. Not behind `kubectl proxy`, which is an origin of its own and names its
 * client; a page cannot add that header to a navigation.
 */
bool proxy_needs_sandbox(const struct http_header *request, size_t n);

#endif
