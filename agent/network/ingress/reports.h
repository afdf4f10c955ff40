/* SPDX-License-Identifier: Apache-2.0 */
/* Records the problems of Ingresses as events, each once while it lasts. One loop's thread. */
#ifndef AGENT_NETWORK_INGRESS_REPORTS_H
#define AGENT_NETWORK_INGRESS_REPORTS_H

#include "agent/network/ingress/problems.h"
#include "api/client/events.h"
#include "edge/services/services.h"

/* The reason of a problem that other nodes may not have. */
#define INGRESS_REFUSED_REASON "RefusedByProxy"

/* The owner sets the first members, which are borrowed, and zeroes the others. */
struct ingress_reports {
	struct client *client;
	struct clock *clock;
	const char *node;
	const char *addresses[2]; /* Of the node; NULL = none. */
	struct events *events;    /* NULL until the first problem. */
	struct map reported;      /* By hash. */
};
/* problems: all that exist now. */
void ingress_reports_update(struct ingress_reports *r, const struct services *services,
			    const struct ingress_problems *problems);
void ingress_reports_deinit(struct ingress_reports *r);

#endif
