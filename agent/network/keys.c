/* SPDX-License-Identifier: Apache-2.0 */
/* step: interprets those keys of the network that are not used as they stand. They are valid. */
#include "agent/network/keys.h"

#include "base/address.h"
#include "daemon/config/config_agent.h"

enum network_backend network_keys_backend(const struct config_agent *keys)
{
	if (strcmp(keys->cni, "external") == 0 || strcmp(keys->pod_network, "none") == 0)
		return NETWORK_NONE;
	if (strcmp(keys->pod_network, "vxlan") == 0)
		return NETWORK_VXLAN;
	if (strcmp(keys->pod_network, "auto") == 0)
		return NETWORK_AUTO;
	if (strcmp(keys->pod_network, "wireguard") == 0)
		return NETWORK_WIREGUARD;
	return NETWORK_HOST_GW;
}

/* [fields: unchecked] */
bool network_keys_have_default_backend(const struct config_agent *keys)
{
	return network_keys_backend(keys) == NETWORK_AUTO &&
	       value_get(&keys->values, "podNetwork") == NULL;
}

const char *network_keys_address(const struct config_agent *keys, bool v6)
{
	return host_is_v6(keys->address) == v6 ? keys->address : keys->other_address;
}

bool network_keys_have_external_proxy(const struct config_agent *keys)
{
	return strcmp(keys->service_proxy, "external") == 0;
}

const char *network_keys_resolv_conf(const struct config_agent *keys)
{
	return keys->resolv_conf != NULL ? keys->resolv_conf : "/etc/resolv.conf";
}
