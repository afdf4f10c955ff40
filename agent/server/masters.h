/* SPDX-License-Identifier: Apache-2.0 */
/* POST /masters?address=HOST:PORT&...: `tripod address` tells a node where the masters are. */
#ifndef AGENT_SERVER_MASTERS_H
#define AGENT_SERVER_MASTERS_H

#include "api/machinery/value.h"
#include "net/http/http.h"

struct agent_server;

/* `masters` is a list of strings, not yet checked. On the server's loop. */
typedef struct err *server_masters_fn(void *data, const struct value *masters, bool *ret_restarts);
/* One for the process, like its configuration file. Call before a server opens. */
void server_masters_set_handler(server_masters_fn *fn, void *data);

/*
 * Answers 200 if the agent runs with these masters, and 202 if it restarts with them. False: the request
 * is another one. Authorizes by itself.
 */
bool server_masters_answer(struct agent_server *s, struct http_exchange *x);

#endif
