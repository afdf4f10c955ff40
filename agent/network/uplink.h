/* SPDX-License-Identifier: Apache-2.0 */
/* The interface with the node's addresses, used for routes to other nodes. */
#ifndef AGENT_NETWORK_UPLINK_H
#define AGENT_NETWORK_UPLINK_H

#include <net/if.h>

#include "agent/network/keys.h"
#include "base/err.h"
#include "base/ip.h"

struct uplink {
	char device[IF_NAMESIZE];
	struct cidr links[2]; /* The networks of our IPv4 and IPv6 address on it. */
	unsigned link_mtu;    /* Of the device. */
	unsigned mtu;         /* For pod interfaces. */
};
struct err *uplink_find(const struct config_agent *keys, struct uplink *ret) MUST_CHECK;
/* The router through which the device reaches other networks; len 0: there is none. */
struct ip uplink_find_router(const char *device, bool v6);

#endif
