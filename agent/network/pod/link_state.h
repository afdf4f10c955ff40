/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what the kernel has of the routes, addresses and devices that routes.h sets up. */
#ifndef AGENT_NETWORK_POD_LINK_STATE_H
#define AGENT_NETWORK_POD_LINK_STATE_H

#include "agent/network/pod/routes.h"

/* ports: names of the pods' interfaces on the bridge, as keys. Allocates in the arena. */
struct err *link_state_read(const struct map *ports, struct arena *a,
			    struct route_state *ret) MUST_CHECK;

/* Opens a socket that gets a notification for each change of this state, and for other changes. */
struct err *link_state_subscribe(bool vxlan, int *ret_fd) MUST_CHECK;
/* Empties that socket. Returns false if nothing changed since the last call. */
bool link_state_changed(int fd);

#endif
