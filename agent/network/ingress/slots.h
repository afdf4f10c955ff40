/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The servers of a running HAProxy. Pure.
 *
 * Each pool has some spare servers, which are disabled. When endpoints change, the addresses of
 * servers are changed at run time. Open connections continue, and HAProxy is reloaded only when a
 * pool needs more servers than it has.
 */
#ifndef AGENT_NETWORK_INGRESS_SLOTS_H
#define AGENT_NETWORK_INGRESS_SLOTS_H

#include "agent/network/ingress/routes.h"
#include "agent/network/services.h"

struct ingress_slot {
	struct ip address; /* len 0: disabled. */
	uint16_t port;
};
struct ingress_pool_slots {
	struct ingress_pool pool;
	struct ingress_slot *slots;
	size_t count;
};
/* Zeroed: none. */
struct ingress_slots {
	struct arena arena; /* Owns all other members. */
	struct ingress_pool_slots *pools;
	size_t pool_count;
};

/*
 * Before version 3.2, HAProxy reuses a connection of a server even after the server's address has changed.
 * It compares addresses only if the server's port is an offset ("+8080") from the destination port of the
 * request. So pools use offsets from the port 0, unless they reuse no connections anyway or must tell pods the
 * real port.
 */
bool ingress_pool_uses_offsets(const struct ingress_pool *pool);

/* Assigns the servers for a new HAProxy process. */
void ingress_slots_make(struct ingress_slots *s, const struct ingress_pool *pools, size_t count,
			const struct services *services);
void ingress_slots_deinit(struct ingress_slots *s);
/* True if there are enough servers for all endpoints. */
bool ingress_slots_are_enough(const struct ingress_slots *s, const struct services *services);
/*
 * Appends the commands that update the running HAProxy to the current endpoints, and assumes that
 * they succeed. Commands are joined by ';' into lines that fit into HAProxy's buffer. Endpoints
 * without a free server are omitted.
 */
void ingress_slots_update(struct ingress_slots *s, const struct services *services,
			  struct buf *commands);

#endif
