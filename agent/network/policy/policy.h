/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Enforces NetworkPolicies on this node. Watches policies, and while there are any, the namespaces
 * and pods of the whole cluster.
 *
 * Requests of pods pass through here to what connects them. Adding a pod completes only after the
 * rules of all policies that select it are applied, so that none of its processes ever runs without
 * them.
 */
#ifndef AGENT_NETWORK_POLICY_POLICY_H
#define AGENT_NETWORK_POLICY_POLICY_H

#include "agent/network/nft.h"
#include "agent/network/policy/policy_rows.h"
#include "agent/pod/pod.h"
#include "api/client/events.h"

struct policies;
/*
 * Borrows all arguments; `events` may be NULL. `pods` connects the pods. v6: they have IPv6 addresses too.
 * dir: an existing directory that survives a reboot.
 * With `nft` and `pods` NULL a provider enforces the policies, and they are watched only for policies_await.
 */
struct policies *policies_open(struct loop *loop, struct client *client, struct events *events,
			       struct nft *nft, struct pod_network *pods, const char *dir, bool v6);
/* The node's configured ports; 0 = none. Call it at once. */
void policies_set_ingress_ports(struct policies *p, uint16_t http, uint16_t https);
/* Must be called whenever the nodes have changed. No rules are written before the first call. */
void policies_set_site(struct policies *p, const struct policy_site *site);
/* Where HAProxy listens. These ports lead to other pods, so egress rules apply to them. */
struct proxy_listeners {
	bool http, https, gateways;
};
void policies_set_listeners(struct policies *p, struct proxy_listeners listeners);
/* Sets the one function that is called when the results of the next two may have changed. */
void policies_subscribe(struct policies *p, void (*on_change)(void *data), void *data);
/* Whether the policies have arrived. That stays true. */
bool policies_await(struct policies *p);
/* After they have: the rows, until the next change. NULL while no policy is in force. */
const struct policy_rows *policies_get_rows(const struct policies *p);
/* Registers a pod that was connected by an earlier run. */
void policies_add_running(struct policies *p, const char *ns, const char *name, const char *uid,
			  const struct ip *ips, size_t count);
/* The interface that pods use in place of `pods`. */
struct pod_network *policies_pods(struct policies *p);
/* Leaves the rules in place. Completes pending requests, then calls closed(data) and frees p. */
void policies_close(struct policies *p, void (*closed)(void *data), void *data);

#endif
