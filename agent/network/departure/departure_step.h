/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when the traffic of Services, Ingresses and Gateways has left a pod that ends. Pure. */
#ifndef AGENT_NETWORK_DEPARTURE_DEPARTURE_STEP_H
#define AGENT_NETWORK_DEPARTURE_DEPARTURE_STEP_H

#include "agent/pod/pod_traffic.h"
#include "edge/services/services.h"

/* A server that closes its listener resets the connections that it has not accepted. A handshake and its request
 * need one and a half round trips. */
#define DEPARTURE_SETTLE_MS 200

/* `everywhere`: all nodes have applied the EndpointSlices up to this revision. */
void departure_step(struct pod_departure *d, const struct services *s, int64_t everywhere,
		    uint64_t now_ms);

#endif
