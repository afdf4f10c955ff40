/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reviews the streams of a connection to the agent's port again and again, and resets the connection when a
 * master refuses one of them. The streams of masters need none: masters check their own clients.
 */
#ifndef AGENT_SERVER_RECHECK_H
#define AGENT_SERVER_RECHECK_H

#include "agent/server/server_impl.h"

/* For a stream that a review has just allowed. It is reviewed until its connection ends. (port.c) */
struct err *port_recheck_stream(struct http_exchange *x, const char *verb,
				const char *subresource) MUST_CHECK;

/* `all` is the list of the exchange's connection. The texts are static. */
struct err *recheck_begin(struct list *all, struct agent_server *s, struct http_exchange *x,
			  const char *verb, const char *subresource) MUST_CHECK;
void recheck_end_all(struct list *all);

/* As server_review_begin, for a client with a certificate. A master has `timeout_ms`; 0: the usual time. (auth.c) */
struct server_review *server_review_certificate(struct agent_server *s, const struct conn *conn,
						const char *verb, const char *subresource,
						uint64_t timeout_ms, server_review_fn *then,
						void *data);

#endif
