/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves DNS over UDP and TCP, and forwards queries for names outside the cluster.
 *
 * The cluster's DNS address is on lo of every node (routes_base), so each pod queries its own node.
 * This needs no other node, and continues with the last known data while the
 * masters are unreachable.
 */
#ifndef EDGE_DNS_DNS_SERVER_H
#define EDGE_DNS_DNS_SERVER_H

#include "edge/link/messages.h"
#include "net/loop/loop.h"

struct dns_server;
/* It lives as long as the process. */
struct dns_server *dns_server_new(struct loop *loop);
/* Takes the messages EDGE_DNS_... It serves a socket as soon as it gets it. */
struct err *dns_server_apply(struct dns_server *s, const struct edge_message *m) MUST_CHECK;
/* Leaves further datagrams and connections to the next process. */
void dns_server_drain(struct dns_server *s);
/* Whether there is no query and no connection. */
bool dns_server_is_idle(const struct dns_server *s);

#endif
