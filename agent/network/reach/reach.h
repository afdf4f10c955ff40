/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds out which other machines and their pods this node reaches, without a master
 * (docs/internals/agent/reach.md). Marks the endpoints of silent ones as avoided, and resets the
 * connections to lost ones. One loop's thread.
 */
#ifndef AGENT_NETWORK_REACH_REACH_H
#define AGENT_NETWORK_REACH_REACH_H

#include "agent/network/nft.h"
#include "agent/network/node_rows.h"

/* All is borrowed. */
struct reach_config {
	struct loop *loop;
	struct worker *worker;
	struct nft *nft;
	struct setup *setup;
	const struct node_rows *nodes;
	struct services *services;
	struct ip own[2]; /* The node's addresses of IPv4 and IPv6; len 0 = none. */
	/* A provider may ignore podCIDRs. Pods then share the fate of their node's address,
	 * while the masters suspect that node. */
	bool external_network;
	bool uses_wireguard; /* For the pods' traffic. */
	/* The avoided addresses of `services` have changed. Not called inside other functions. */
	void (*on_change)(void *data);
	void (*on_silent_node)(void *data, const char *node); /* As in struct network_config. */
	void *data;
};

struct reach;
struct reach *reach_open(const struct reach_config *config);
/* Calls closed(data) later, after freeing r. */
void reach_close(struct reach *r, void (*closed)(void *data), void *data);

/* After the nodes or the masters have changed, and once they are known. */
void reach_update_peers(struct reach *r);
/* After a slice has changed: a provider may give the address of a lost pod to another one. */
void reach_update_endpoints(struct reach *r);
/* Periodic: opens what could not be opened. */
void reach_check(struct reach *r);

#endif
