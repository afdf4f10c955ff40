/* SPDX-License-Identifier: Apache-2.0 */
/* Selects the endpoints of a service port that receive traffic on this node. Used by the service
 * proxy and by Ingress, which connects to endpoints directly. (proxy_backends.c) */
#ifndef AGENT_NETWORK_PROXY_BACKENDS_H
#define AGENT_NETWORK_PROXY_BACKENDS_H

#include "edge/services/services.h"

/* Endpoints of a service port under each traffic policy, sorted. Only a weight (UDPRoute) repeats one. */
struct backend {
	struct ip address;
	uint16_t port;
	bool local;
	uint16_t weight;
	const char *node; /* Borrowed from the slice; "" = none. */
};
struct backends {
	struct backend *cluster, *local;
	size_t cluster_count, local_count;
};
void proxy_backends(const struct services *s, const struct service *row,
		    const struct service_port *port, uint8_t ip_len, struct arena *a,
		    struct backends *ret);

#endif
