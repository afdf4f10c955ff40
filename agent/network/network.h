/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The network of a node: addresses and routes of its pods, service proxy, cluster DNS, and network
 * policies.
 *
 * Everything applies to the network namespace of the process. Interfaces, routes and rules remain
 * when the agent ends, so that traffic continues; the next agent adopts and repairs them. What
 * others remove while it runs is restored.
 *
 * network_open starts watches for services, endpointslices, nodes and networkpolicies, and if
 * necessary for namespaces and pods. Pods are added and removed through network_pods(). One loop's
 * thread; blocking operations run on a worker.
 */
#ifndef AGENT_NETWORK_NETWORK_H
#define AGENT_NETWORK_NETWORK_H

#include "agent/network/keys.h"
#include "agent/network/setup.h"
#include "agent/pod/pod.h"
#include "api/client/client.h"
#include "base/ip.h"
#include "net/loop/loop.h"

/* Who connects pods. */
enum cni_mode {
	CNI_MODE_BUILTIN,
	/* The built-in network as a file in cni_conf_dir, which other plugins extend or call. */
	CNI_MODE_CHAINED,
	/* A provider, which also routes, masquerades and enforces NetworkPolicies. */
	CNI_MODE_EXTERNAL,
};

struct network_config {
	struct loop *loop;
	struct client *client;
	struct setup *setup;             /* Gets the parts that are missing. Borrowed. */
	const struct config_agent *keys; /* The first ones: a change needs a restart. Borrowed. */
	const char *dir;                 /* Absolute; created if necessary. Copied. */
	enum cni_mode cni;               /* Depends on the runtime too. */
	bool has_haproxy;                /* Then no Service gets the ports of Ingress. */
	const struct address *masters;   /* The masters' addresses in the agent's configuration. */
	size_t master_count;
	struct clock *clock; /* For events, of the same loop. NULL: no events. Borrowed. */
	/* The result of network_ready may have changed. Not called inside other functions. May be
	 * NULL. */
	void (*on_change)(void *data);
	/* The content of network_services or network_policies may have changed. May be NULL. */
	void (*on_services)(void *data);
	/* A node that the masters do not suspect has stopped answering this one. May be NULL. */
	void (*on_silent_node)(void *data, const char *node);
	/* The addresses of load balancers that this node can serve; sorted and borrowed. Called while
	 * there are any, and once when there are none left. */
	void (*on_balancers)(void *data, const struct ip *addresses, size_t count);
	/* The node has got a podCIDR of this IP family. Addresses of `former` no longer work; zeros = there is
	 * no such range. May be NULL. */
	void (*on_pod_range)(void *data, bool v6, const struct cidr *former);
	void *data;
};

struct network;
struct err *network_open(const struct network_config *config, struct network **ret) MUST_CHECK;
/* Stops DNS and watches, and leaves interfaces, routes and rules in place. Completes running pod
 * requests first. Calls closed(data) last, after freeing n. */
void network_close(struct network *n, void (*closed)(void *data), void *data);
/* Applies the keys that need no restart, and keeps no reference to them. */
void network_reconfigure(struct network *n, const struct config_agent *keys);

/*
 * The interface for agent_pods_open: add (idempotent: for a connected pod it runs CNI's CHECK,
 * reports the addresses and sets host ports) and remove (idempotent, also after the namespace was
 * deleted). add waits until the node has a podCIDR. Valid until network_close.
 *
 * If the runtime has called the plugins, add gets netns NULL and the addresses in `ips`.
 */
struct pod_network *network_pods(struct network *n);
/* The same without NetworkPolicies. NULL unless the network is ready and has Tripod's bridge. */
struct pod_network *network_bridge_pods(struct network *n);
/* Also if the agent does not enforce NetworkPolicies. */
struct policies *network_policies(struct network *n);
/* Whether it is the InternalIP of a node, or in the range of a node's pods or of the Services. */
bool network_is_in_cluster(const struct network *n, const struct ip *ip);

/* The masters' virtual IPs, which no Service may take over; "" = none. */
void network_set_virtual_ips(struct network *n, const char *ip, const char *other);
void network_set_connected(struct network *n, bool has_master);

/* For further tables. Their owners end before network_close. */
struct nft *network_nft(struct network *n);
/* For replicated volumes, which end before network_close too. */
struct wireguard *network_wireguard(struct network *n);

/* Services and their endpoints, as used by the proxy and DNS. */
const struct services *network_services(const struct network *n);

/* Whether the kernel's rules follow the EndpointSlices up to this revision. Never with another service proxy. */
bool network_has_applied(const struct network *n, int64_t revision);

/* The node's address if the DNS server listens there, for other proxies; otherwise NULL. */
const char *network_dns_endpoint(const struct network *n);

/* The network of the node's IPv4 or IPv6 address; all zeros: it has no such address. */
const struct cidr *network_link(const struct network *n, bool v6);

/* Returns whether pods can be connected. If not, *ret_message is the reason for the Node's Ready
 * condition ("cni plugin not initialized"), valid until the end of the loop iteration. */
bool network_ready(const struct network *n, const char **ret_message);
/* Whether pods are connected to Tripod's bridge, and not by another CNI configuration. */
bool network_has_own_bridge(const struct network *n);

#endif
