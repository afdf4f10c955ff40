/* SPDX-License-Identifier: Apache-2.0 */
/* The interface by which a pod that ends waits for its traffic to leave; agent/network/departure implements it. */
#ifndef AGENT_POD_POD_TRAFFIC_H
#define AGENT_POD_POD_TRAFFIC_H

#include "base/ip.h"

#define POD_DEPARTURE_MS      2000 /* The longest wait. */
#define POD_DEPARTURE_POLL_MS 20

enum departure_state {
	DEPARTURE_BEGUN,
	DEPARTURE_IN_USE,    /* By the EndpointSlices, nodes send new connections to the pod. */
	DEPARTURE_SPREADING, /* No longer, but some node may not have applied that. */
	DEPARTURE_SETTLING,  /* The last connections may still be on their way. */
	DEPARTURE_OVER,
};

struct pod_departure {
	const char *name; /* Of the pod; borrowed. */
	struct ip ips[2];
	size_t ip_count;
	/* Zeroed at first. */
	enum departure_state state;
	int64_t revision;    /* While spreading: what the nodes must apply. */
	uint64_t settled_ms; /* While settling. */
};

struct pod_traffic {
	/* Advances the departure, and keeps no reference to it. */
	bool (*has_left)(struct pod_traffic *t, struct pod_departure *d);
};

#endif
