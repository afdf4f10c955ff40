/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announces addresses of load balancers on the link of the node's address. Packets to them then
 * arrive at this node, and the service proxy forwards them.
 *
 * The confined process tripod-announce (edge/announce) answers ARP and neighbour discovery for the
 * addresses that this node holds, and exchanges claims with the other nodes. So neither depends on the
 * load of the agent's loop. When the agent ends, a standby continues. Loop's thread.
 */
#ifndef AGENT_NETWORK_BALANCER_ANNOUNCE_H
#define AGENT_NETWORK_BALANCER_ANNOUNCE_H

#include "agent/edge/standby.h"
#include "agent/network/setup.h"
#include "edge/announce/claims.h"
#include "net/loop/loop.h"

struct announce;
struct announce_config {
	struct loop *loop;
	struct setup *setup;     /* Gets a report while addresses cannot be announced. */
	struct standby *standby; /* Borrowed. */
	const char *dir;         /* Copied. */
	const char *device;      /* Copied. */
	struct ip node;          /* Address of this node on the device. */
	/* This node has taken an address. May be NULL. */
	void (*on_taken)(void *data, const struct ip *ip);
	void *data;
};
/* The process runs only while there is an address. */
struct announce *announce_new(const struct announce_config *config);
/* Replaces the addresses; `list` is sorted and copied. */
void announce_set(struct announce *a, const struct election_address *list, size_t count,
		  const struct link_neighbours *neighbours);
/* In the standby: announces what the agent has saved. */
struct err *announce_serve_saved(const struct standby_input *input,
				 struct announce **ret) MUST_CHECK;
/* Releases nothing, since the next process resumes the addresses. */
void announce_close(struct announce *a, void (*closed)(void *data), void *data);

#endif
