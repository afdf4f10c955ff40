/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes tracked flows to endpoints that no longer exist. */
#ifndef AGENT_NETWORK_PROXY_CONNTRACK_H
#define AGENT_NETWORK_PROXY_CONNTRACK_H

#include "agent/network/proxy/proxy.h"

/*
 * Deletes every tracked flow to one of the frontends whose replies come from none of its
 * endpoints, including flows that were never translated because they began before its rule.
 * The next segment of such a TCP connection goes to a present endpoint, which resets it. So a client
 * of a dead master connects again, instead of waiting until it has lost its Lease.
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

#endif
