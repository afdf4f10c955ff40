/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a guarded path the requests that it would get from Traefik or nginx. Pure. */
#ifndef AGENT_NETWORK_INGRESS_GUARDS_REACH_H
#define AGENT_NETWORK_INGRESS_GUARDS_REACH_H

#include "agent/network/ingress/hosts.h"

/* Applies router.priority and router.pathmatcher to a path that is otherwise complete. */
void ingress_reach_read_path(struct arena *a, const struct ingress_options *o,
			     struct ingress_path *p);
/* Whether a rule applies in place of an older one with the same host and path. */
bool ingress_reach_replaces(const struct ingress_rule *rule, const struct ingress_rule *older);
/* Changes what the rules match, and what decides their order. Call it before they are sorted. */
void ingress_reach_extend(struct ingress_hosts *hosts, struct ingress_problems *problems);

#endif
