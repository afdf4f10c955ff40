/* SPDX-License-Identifier: Apache-2.0 */
/* Deletes tracked UDP flows to endpoints that no longer exist. */
#ifndef AGENT_NETWORK_PROXY_CONNTRACK_H
#define AGENT_NETWORK_PROXY_CONNTRACK_H

#include "agent/network/proxy/proxy.h"

/*
 * Deletes every tracked UDP flow to one of the frontends whose replies come from none of its
 * endpoints, including flows that were never translated because there was no endpoint. IPv4 only.
 * Blocks; any thread. Returns the number of deleted flows. After an error of the kernel the
 * remaining flows expire by themselves.
 */
size_t conntrack_delete_stale(const struct proxy_flow_list *flows);

#endif
