/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a node that has booted answers the probes of its pod network. Pure.
 *
 * Its former pods stay endpoints if no majority of masters could remove them. Until the node has
 * reported their end, an answer would only draw requests to addresses that nobody has.
 *
 *   BOOTED -> STALE -> SETTLING -> OVER
 *         '-> OVER, if no such endpoint is left
 */
#ifndef AGENT_NETWORK_REACH_ARRIVAL_H
#define AGENT_NETWORK_REACH_ARRIVAL_H

#include "edge/services/services.h"

#define ARRIVAL_POLL_MS 50

/* Zeroed, it is that of a node whose pods have kept running. */
struct arrival {
	enum { ARRIVAL_OVER, ARRIVAL_BOOTED, ARRIVAL_STALE, ARRIVAL_SETTLING } state;
	uint64_t until_ms;
};

/* When the slices are known, and then every ARRIVAL_POLL_MS until it is over. */
void arrival_step(struct arrival *a, const struct services *s, uint64_t now_ms);

#endif
