/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Load balancers on this node: attracts the packets to addresses that Services got from
 * LoadBalancerPools, on its link (announce.h) and by BGP (agent/network/bgp). The service proxy forwards them
 * like those of any external address.
 */
#ifndef AGENT_NETWORK_BALANCER_BALANCERS_H
#define AGENT_NETWORK_BALANCER_BALANCERS_H

#include "agent/network/proxy/rules.h"
#include "api/client/clock.h"

struct balancers;
/* All pointers are borrowed until closed. */
struct balancers_config {
	struct loop *loop;
	struct client *client; /* For events. */
	struct clock *clock;   /* NULL: no events. */
	const struct config_agent *keys;
	const char *dir;
	const char *device; /* The interface on which addresses are announced, */
	struct ip node;     /* this node's address on it, */
	struct cidr link;   /* and the network of that. */
	const struct node_rows *nodes;
	const struct services *services;
	const struct rules *rules;
	struct setup *setup;
	/* The addresses that this node can serve, sorted; borrowed. May be NULL. */
	void (*on_addresses)(void *data, const struct ip *addresses, size_t count);
	void *data;
};
struct balancers *balancers_new(const struct balancers_config *config);
/* Services may have changed. */
void balancers_update(struct balancers *b);
/* excluded: this node must not receive traffic from outside. reserved: addresses that are never
 * announced; borrowed until the next call. Nothing is announced before the first call. */
void balancers_set_node(struct balancers *b, bool excluded, const struct cidr *reserved,
			size_t count);
/* A node without a master does not learn of new endpoints, so others take its addresses. */
void balancers_set_connected(struct balancers *b, bool has_master);
/* Other nodes take the addresses over at once. */
void balancers_close(struct balancers *b, void (*closed)(void *data), void *data);

#endif
