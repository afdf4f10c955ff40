/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies names and passwords for Ingresses with basic authentication. HAProxy sends them over a local
 * socket, since it would verify them on the thread that serves all connections.
 */
#ifndef EDGE_LOGINS_LOGIN_SERVER_H
#define EDGE_LOGINS_LOGIN_SERVER_H

#include "edge/link/messages.h"
#include "net/loop/loop.h"

struct login_server;
/* It lives as long as the process. */
struct login_server *login_server_new(struct loop *loop);
/* Takes the messages EDGE_LOGIN_... */
struct err *login_server_apply(struct login_server *l, const struct edge_message *m) MUST_CHECK;

#endif
