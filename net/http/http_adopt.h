/* SPDX-License-Identifier: Apache-2.0 */
/* Connections for an HTTP server that do not come from its listeners. */
#ifndef NET_HTTP_HTTP_ADOPT_H
#define NET_HTTP_HTTP_ADOPT_H

#include "net/http/http.h"

/* Serves a connection of conn_adopt, in the same turn. A server that is closing aborts it. */
void http_server_adopt(struct http_server *s, struct conn *conn);

#endif
