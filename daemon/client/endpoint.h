/* SPDX-License-Identifier: Apache-2.0 */
/* Reaches the API by a name. Blocks. */
#ifndef DAEMON_CLIENT_ENDPOINT_H
#define DAEMON_CLIENT_ENDPOINT_H

#include "api/machinery/tripod/api_names.h"
#include "net/conn/conn.h"

/*
 * Calls `attempt` with one address of the endpoint after the other, until it succeeds. Returns the
 * errors of all, or that of the resolver.
 */
struct err *endpoint_try(const struct api_endpoint *endpoint,
			 struct err *(*attempt)(void *data, const struct address *to),
			 void *data) MUST_CHECK;
/* The address of "host:port"; for a name, the first one that accepts a connection. */
struct err *endpoint_resolve(const char *text, struct address *ret) MUST_CHECK;

#endif
