/* SPDX-License-Identifier: Apache-2.0 */
/* Charges the input and output of a connection to a client of a backlog. Loop's thread. */
#ifndef NET_HTTP_HTTP_PACE_H
#define NET_HTTP_HTTP_PACE_H

#include "net/http/http.h"
#include "net/loop/backlog.h"

/*
 * From now on the connection of this exchange belongs to `client`, to which it keeps a reference. While
 * the client is paced, so is the parsing of the connection's input.
 */
void http_pace(struct http_exchange *x, struct backlog_client *client);

#endif
