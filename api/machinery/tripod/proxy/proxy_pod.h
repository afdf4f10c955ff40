/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The proxy of Ingresses and Gateways as the pod that NetworkPolicies take it for. Agents enforce this, and
 * `doctor` judges by it. Pure.
 */
#ifndef API_MACHINERY_TRIPOD_PROXY_PROXY_POD_H
#define API_MACHINERY_TRIPOD_PROXY_PROXY_POD_H

#include "api/machinery/value.h"
#include "base/ip.h"

/* In declaredFeatures of a Node: its NetworkPolicies know the proxies by proxy_pod_address. */
#define PROXY_POD_FEATURE "TripodProxyPod"

/* The address of the proxy on the node with this podCIDR: that of the pods' gateway. */
struct ip proxy_pod_address(const struct cidr *pods);

struct proxy_pod_namespaces {
	/* NULL: the namespace has none, or does not exist. */
	const struct value *(*get_labels)(const void *data, const char *name);
	const void *data;
};
/* peer: an item of `from` or `to` in a policy of the namespace `ns`. False for an ipBlock. */
bool proxy_pod_is_selected(const struct value *peer, struct bytes ns,
			   struct proxy_pod_namespaces namespaces);
/* Whether the `ports` of an egress rule name the port at which other Ingress controllers serve HTTP, or HTTPS. */
bool proxy_pod_has_port(const struct value *ports, bool https);

#endif
