/* SPDX-License-Identifier: Apache-2.0 */
/* What the keys of an agent mean for its network. Pure. Results point into the keys, or are constant. */
#ifndef AGENT_NETWORK_KEYS_H
#define AGENT_NETWORK_KEYS_H

#include <stdbool.h>

struct config_agent;

/* How packets reach pods on other nodes. */
enum network_backend {
	/* A route through the other node's address. All nodes must share a link. */
	NETWORK_HOST_GW,
	/* UDP port 8472 of the other node's address; reduces the MTU by 50 bytes. */
	NETWORK_VXLAN,
	/* Routes to nodes in the same subnet where they work, VXLAN to others. The MTU is that of VXLAN. */
	NETWORK_AUTO,
	NETWORK_WIREGUARD, /* Encrypted, UDP port 8474; reduces the MTU by 80 bytes. */
	NETWORK_NONE,      /* Routes are provided by others, such as the user's CNI plugins. */
};

static inline bool network_has_vxlan(enum network_backend b)
{
	return b == NETWORK_VXLAN || b == NETWORK_AUTO;
}

enum network_backend network_keys_backend(const struct config_agent *keys);
/* Whether it is NETWORK_AUTO without anybody's choice. */
bool network_keys_have_default_backend(const struct config_agent *keys);
/* The node's address of an IP family. NULL: it has none, and neither have its pods. */
const char *network_keys_address(const struct config_agent *keys, bool v6);
/* Whether another program serves Services. */
bool network_keys_have_external_proxy(const struct config_agent *keys);
/* The file with the upstream resolvers. */
const char *network_keys_resolv_conf(const struct config_agent *keys);

#endif
