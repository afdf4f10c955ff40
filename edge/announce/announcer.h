/* SPDX-License-Identifier: Apache-2.0 */
/* Announces the addresses of load balancers for the agent (agent/network/balancer/announce.h). */
#ifndef EDGE_ANNOUNCE_ANNOUNCER_H
#define EDGE_ANNOUNCE_ANNOUNCER_H

#include "edge/link/link.h"

struct announcer;
/* It lives as long as the process, like the link. It stops the loop when no address is left. */
struct announcer *announcer_new(struct loop *loop, struct edge_link *agent);
/* Takes the messages EDGE_ANNOUNCE_... */
struct err *announcer_apply(struct announcer *a, const struct edge_message *m) MUST_CHECK;

#endif
