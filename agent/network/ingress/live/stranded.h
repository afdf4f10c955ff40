/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves requests that wait for an endpoint which this node avoids (services_is_avoided). Their sockets are aborted,
 * and HAProxy tries another endpoint. An avoidance may be wrong, so only requests that survive this are touched. The
 * others end when the machine counts as lost.
 */
#ifndef AGENT_NETWORK_INGRESS_LIVE_STRANDED_H
#define AGENT_NETWORK_INGRESS_LIVE_STRANDED_H

#include "agent/network/ingress/live/slots.h"

#define STRANDED_SWEEP_MS 50

/* ---- stranded.c (pure) ---- */

/* A socket of HAProxy to an avoided endpoint. */
struct stranded_socket {
	bool is_connecting;
	bool is_repeatable; /* Of a backend with INGRESS_REPEATABLE_MARK. */
	bool has_unacknowledged;
	uint32_t sent_ms, received_ms; /* How long ago the last data were. */
	bool was_avoided;              /* At the previous sweep too. */
};
bool stranded_may_abort(const struct stranded_socket *s);

/* ---- stranded_io.c ---- */

/* Zeroed: no sweep has run. */
struct stranded_sweep {
	struct cidr *avoided; /* At the last one; on the heap. */
	size_t avoided_count;
};
/* HAProxy must have these servers. The sockets of replaced processes are included. */
struct err *stranded_sweep_run(struct stranded_sweep *s, const struct services *services,
			       const struct ingress_slots *slots, unsigned user_id) MUST_CHECK;
/* Whether other addresses are avoided than at the last sweep. */
bool stranded_sweep_is_outdated(const struct stranded_sweep *s, const struct services *services);
void stranded_sweep_deinit(struct stranded_sweep *s);

#endif
