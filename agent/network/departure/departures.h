/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A node's side of the barrier (api/server/session/barrier.h): it asks for its pods that end, and answers for those
 * of all nodes. One loop's thread.
 */
#ifndef AGENT_NETWORK_DEPARTURE_DEPARTURES_H
#define AGENT_NETWORK_DEPARTURE_DEPARTURES_H

#include "agent/pod/pod_traffic.h"
#include "edge/services/services.h"
#include "net/loop/loop.h"

struct departures_config {
	struct loop *loop;
	const struct services *services;
	/* Whether all proxies of this node follow the EndpointSlices up to this revision. */
	bool (*has_applied)(void *data, int64_t revision);
	/* Sends tripod.v1.Barrier, which may be lost. */
	void (*send)(void *data, int64_t wanted, int64_t applied);
	void *data;
};

struct departures;
struct departures *departures_new(const struct departures_config *config);
void departures_free(struct departures *d); /* NULL is allowed. */
struct pod_traffic *departures_for_pods(struct departures *d);
/* The master's tripod.v1.Barrier. */
void departures_receive(struct departures *d, int64_t wanted, int64_t applied);

#endif
