/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ADD of the generated CNI configuration without its two processes. The plugins check and delete what
 * it makes. Blocks; any thread.
 */
#ifndef AGENT_NETWORK_POD_VETH_H
#define AGENT_NETWORK_POD_VETH_H

#include "api/machinery/value.h"
#include "base/ip.h"

#define VETH_NETWORKS_MAX 2

struct veth_request {
	const char *container_id, *netns;
	const char *leases; /* As in leases.h. */
	struct cidr networks[VETH_NETWORKS_MAX];
	size_t network_count;
	unsigned mtu; /* 0: the kernel's default. */
};
/* *ret: the CNI result, in the arena; NULL if nothing was done because the plugin has not set up the
 * bridge yet. An error needs a DEL. */
struct err *veth_add(struct arena *a, const struct veth_request *q,
		     const struct value **ret) MUST_CHECK;

#endif
