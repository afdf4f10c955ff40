/* SPDX-License-Identifier: Apache-2.0 */
/* Finds and deletes tracked flows to endpoints that no longer exist or do not answer. */
#ifndef AGENT_NETWORK_PROXY_CONNTRACK_H
#define AGENT_NETWORK_PROXY_CONNTRACK_H

#include "agent/network/proxy/proxy.h"
#include "agent/network/reach/segments.h"

/*
 * Deletes every tracked flow to one of the frontends whose replies come from none of its
 * endpoints, including flows that were never translated because they began before its rule.
 * The client of such a TCP connection is made to send a segment, which goes to a present endpoint, and
 * that resets it. So a client of a dead master connects again, also if it only watches.
 * Blocks; any thread. Returns the number of deleted UDP flows. After an error of the kernel the
 * remaining flows expire by themselves.
 */
size_t conntrack_delete_stale(const struct proxy_flow_list *flows);

/*
 * Deletes translated TCP flows whose SYN has had no answer for over a second, so that the next SYN
 * from their port is given to a present endpoint. A younger flow stays: its handshake with a
 * terminating pod could complete between listing and deletion. Blocks; any thread.
 */
void conntrack_delete_unanswered(void);
#define CONNTRACK_UNANSWERED_MS 1100 /* A flow of this age is certain to be deleted. */

/* These block; any thread. `servers` are sorted and disjoint. */

/* The same at any age, for flows that were translated to one of `servers`. */
void conntrack_delete_unanswered_by(const struct cidr *servers, size_t count);

struct tracked_connection {
	struct tcp_ends ends; /* As the client sends. */
	struct ip server;     /* After translation. */
	bool is_translated;
};
/* Lists at most `max` open TCP connections to `servers`, and returns their number. */
size_t conntrack_list_connections(const struct cidr *servers, size_t count,
				  struct tracked_connection *out, size_t max);
void conntrack_delete_connections(const struct tracked_connection *list, size_t count);

#endif
