/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announces addresses of load balancers on the link of the node's address. Packets to them then
 * arrive at this node, and the service proxy forwards them.
 *
 * A thread answers ARP and neighbour discovery for the addresses that this node holds, and exchanges claims with the other
 * nodes (election.h), so neither depends on the load of the agent's loop. When the process ends, so
 * does the announcement.
 */
#ifndef AGENT_NETWORK_BALANCER_ANNOUNCE_H
#define AGENT_NETWORK_BALANCER_ANNOUNCE_H

#include "agent/network/balancer/election.h"
#include "net/loop/loop.h"

/* UDP port of the claims. */
#define ANNOUNCE_PORT 8473

struct announce;
struct announce_config {
	struct loop *loop;
	const char *device; /* Copied. */
	struct ip node;     /* Address of this node on the device. */
	/* This node has taken an address. On the loop's thread. */
	void (*on_taken)(void *data, const struct ip *ip);
	void *data;
};
/* Opens nothing until there is an address. */
struct announce *announce_new(const struct announce_config *config);
/* Replaces the addresses; `list` is sorted and copied. Loop's thread. */
void announce_set(struct announce *a, const struct election_address *list, size_t count);
/* Why nothing can be announced, or NULL. In the arena. Loop's thread. */
const char *announce_failure(struct announce *a, struct arena *arena);
/* Releases all addresses, so that other nodes take them over at once. */
void announce_close(struct announce *a, void (*closed)(void *data), void *data);

/* Passes the valid claims of a datagram to the election. */
void announce_receive_claims(struct election *e, const struct ip *from, struct bytes datagram,
			     uint64_t now_ms);

#endif
