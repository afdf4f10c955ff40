/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of haproxy.cfg for guards and sessions. They are empty while no route has any. Pure. */
#ifndef AGENT_NETWORK_INGRESS_GUARDS_CONFIG_H
#define AGENT_NETWORK_INGRESS_GUARDS_CONFIG_H

#include "agent/network/ingress/routes.h"

/* By which HAProxy chooses the pod of a session. Clients get it inside the cookie of their rule (gateway.lua). */
#define INGRESS_POD_COOKIE "tripod-pod"

/* Appends to the section "global". */
void ingress_guards_write_scripts(const struct ingress_routes *routes, struct buf *out);
/* Appends to a frontend, after txn.guards and X-Forwarded-For are set. has_v4: the node has an IPv4 address. */
void ingress_guards_write_rules(const struct ingress_routes *routes, bool has_v4, struct buf *out);
/* Appends the section in which clients are counted. */
void ingress_guards_write_table(const struct ingress_routes *routes, struct buf *out);
/* The tables "clients-NAME" and its surplus, for buckets.lua. */
void ingress_guards_write_buckets(const char *name, int period_s, struct buf *out);

#endif
