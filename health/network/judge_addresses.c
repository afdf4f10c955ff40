/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about addresses on the nodes' link: those of nodes and load balancers that a stranger
 * answers for, networks within the cluster's ranges, and load balancers that have no address or an
 * unreachable one. [fields: unchecked]
 */
#include "api/machinery/tripod/load_balancer.h"
#include "api/machinery/tripod/node_tunnel.h"
#include "base/ip.h"
#include "health/judge.h"

/* ---- answers to ARP ---- */

static bool is_of_a_node(const struct judge *j, const struct value *hardware)
{
	VALUE_FOR(m, value_get(j->facts, "machines"))
		if (value_list_has(value_get(m, "hardware"), value_bytes(hardware)))
			return true;
	return false;
}

/* A router with proxy ARP answers for the addresses of all nodes. */
static bool answers_for_many(const struct judge *j, const struct value *hardware)
{
	size_t count = 0;

	VALUE_FOR(m, value_get(j->facts, "machines")) {
		const struct value *own = judge_find_probe(m, "arp", judge_text(j, m, "name"));

		count += value_list_has(value_get(own, "owners"), value_bytes(hardware));
	}
	return count > 1;
}

/* The hardware addresses that answer for a target, but belong to no machine that was examined. */
static struct value list_strangers(const struct judge *j, const char *target)
{
	struct value strangers = value_list();

	VALUE_FOR(m, value_get(j->facts, "machines"))
		VALUE_FOR(owner, value_get(judge_find_probe(m, "arp", target), "owners"))
			if (!value_list_has(&strangers, value_bytes(owner)) &&
			    !is_of_a_node(j, owner) && !answers_for_many(j, owner))
				value_append(j->a, &strangers, *owner);
	return strangers;
}

/* ---- routes ---- */

/* `ranges` are separated by commas. A route for the whole range may be intended. */
static const char *find_outer_range(const struct judge *j, const char *ranges,
				    const struct cidr *route)
{
	char *rest = arena_strdup(j->a, ranges);
	struct cidr range;

	for (const char *text; (text = strsep(&rest, ",")) != NULL;)
		if (cidr_parse(BYTES_STR(text), &range) && range.bits < route->bits &&
		    cidr_contains(&range, route))
			return text;
	return NULL;
}

static void judge_route(struct judge *j, const struct value *m, const struct value *route)
{
	const char *to = judge_text(j, route, "to"), *range;
	struct cidr network;

	if (!cidr_parse(BYTES_STR(to), &network))
		return;
	range = find_outer_range(j, judge_text(j, m, "network.serviceCIDR"), &network);
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (range == NULL && value_is(value_path(m, "network.cni"), "builtin"))
			range = find_outer_range(j, judge_text(j, node, "spec.podCIDR"), &network);
	if (range != NULL)
		JUDGE(j, RouteShadowed, WARNING, judge_text(j, m, "name"),
		      arena_printf(j->a,
				   "the network %s at %s lies in the cluster's range %s, so their "
				   "addresses collide",
				   to, judge_text(j, route, "device"), range),
		      "move that network, or create the cluster with other ranges", .part = to);
}

static bool has_address(const struct value *m, const struct ip *wanted)
{
	struct cidr own;

	VALUE_FOR(text, value_get(m, "subnets"))
		if (cidr_parse(value_bytes(text), &own) && ip_eq(&own.ip, wanted))
			return true;
	return false;
}

/* No probe shows this: a machine hears no answer of its own, and the hardware is no stranger's. */
static void judge_stolen_address(struct judge *j, const char *name)
{
	const char *address = health_node_address(j->a, judge_find(j, "nodes", "", name));
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip))
		return;
	VALUE_FOR(other, value_get(j->facts, "machines")) {
		const char *thief = judge_text(j, other, "name");
		const struct value *node = judge_find(j, "nodes", "", thief);

		/* Two Nodes with one address have their own finding. Sites behind NAT are apart. */
		if (!has_address(other, &ip) || node_uses_tunnel(node) ||
		    strcmp(health_node_address(j->a, node), address) == 0)
			continue;
		JUDGE(j, AddressTaken, ERROR, name,
		      arena_printf(j->a, "the node %s also has its address %s", thief, address),
		      arena_printf(j->a,
				   "remove it from the interface %s there, and correct what has "
				   "added it, such as kube-vip or keepalived",
				   judge_text(j, other, "device")));
		judge_blame(j, "node", name);
	}
}

void judge_addresses(struct judge *j)
{
	VALUE_FOR(m, value_get(j->facts, "machines")) {
		const char *name = judge_text(j, m, "name");
		const struct value strangers = list_strangers(j, name);

		VALUE_FOR(route, value_get(m, "routes"))
			judge_route(j, m, route);
		if (!node_uses_tunnel(judge_find(j, "nodes", "", name)))
			judge_stolen_address(j, name);
		/* If the machine has not told its own, one of them may be that. */
		if (strangers.len <= (value_get(m, "hardware") == NULL ? 1u : 0u))
			continue;
		JUDGE(j, AddressTaken, ERROR, name,
		      arena_printf(j->a, "another host also has its address %s",
				   health_node_address(j->a, judge_find(j, "nodes", "", name))),
		      "find that host by its hardware address, and give it another address",
		      health_join_names(j->a, &strangers));
		judge_blame(j, "node", name);
	}
}

/* ---- load balancers ---- */

static bool are_all_examined(const struct judge *j)
{
	size_t count = 0;

	VALUE_FOR(m, value_get(j->facts, "machines"))
		count += value_get(m, "hardware") != NULL;
	return count > 0 && count == value_count(judge_list(j, "nodes"));
}

static bool is_on_a_link(const struct judge *j, const struct value *address)
{
	struct cidr subnet;
	struct ip ip;

	if (!ip_parse(value_bytes(address), &ip))
		return true;
	VALUE_FOR(m, value_get(j->facts, "machines"))
		VALUE_FOR(text, value_get(m, "subnets"))
			if (cidr_parse(value_bytes(text), &subnet) && cidr_has(&subnet, &ip))
				return true;
	return false;
}

static bool may_any_announce(const struct judge *j)
{
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (metadata_label(node,
				   "node.kubernetes.io/exclude-from-external-load-balancers") ==
		    NULL)
			return true;
	return value_empty(judge_list(j, "nodes"));
}

const struct value *judge_find_machine_at(const struct judge *j, const char *address)
{
	VALUE_FOR(m, value_get(j->facts, "machines")) {
		const struct value *node = judge_find(j, "nodes", "", judge_text(j, m, "name"));

		if (address[0] != '\0' && strcmp(health_node_address(j->a, node), address) == 0)
			return m;
	}
	return NULL;
}

static void judge_pool_address(struct judge *j, const struct value *service,
			       const struct value *address)
{
	const char *text = value_cstr(j->a, address);
	const struct value strangers = list_strangers(j, text),
			   *owner = judge_find_machine_at(j, text);
	const bool uses_arp =
		judge_list(j, "bgppeers") != NULL && value_empty(judge_list(j, "bgppeers"));

	if (!may_any_announce(j))
		JUDGE_ABOUT(
			j, "services", service, BalancerUnreachable, WARNING,
			"no node announces its address, since all are excluded from load balancers",
			"remove the label node.kubernetes.io/exclude-from-external-load-balancers");
	else if (owner != NULL)
		JUDGE_ABOUT(j, "services", service, BalancerUnreachable, WARNING,
			    arena_printf(j->a,
					 "the LoadBalancer's address %s is that of the node %s",
					 text, judge_text(j, owner, "name")),
			    "give the LoadBalancerPool only addresses that no machine has");
	else if (strangers.len > (are_all_examined(j) ? 0u : 1u))
		JUDGE_ABOUT(j, "services", service, BalancerUnreachable, WARNING,
			    arena_printf(j->a,
					 "another host also has the LoadBalancer's address %s",
					 text),
			    "take the address out of the LoadBalancerPool, or out of that host and "
			    "DHCP",
			    health_join_names(j->a, &strangers), .quotes = QUOTES_CLUSTER);
	else if (uses_arp && are_all_examined(j) && !is_on_a_link(j, address))
		JUDGE_ABOUT(
			j, "services", service, BalancerUnreachable, WARNING,
			arena_printf(j->a,
				     "the LoadBalancer's address %s is outside the nodes' subnet, "
				     "where no client asks for it by ARP",
				     text),
			"give the LoadBalancerPool free addresses of the nodes' subnet, add a "
			"BGPPeer, "
			"or let the router send the pool to that link",
			.quotes = QUOTES_CLUSTER);
}

static struct explanation explain_no_address(const struct judge *j, const struct value *service)
{
	const struct value *class = value_path(service, "spec.loadBalancerClass"),
			   *pools = judge_list(j, "loadbalancerpools");

	if (class != NULL && !value_is(class, LOAD_BALANCER_CLASS))
		return (struct explanation){ ", since no controller serves its loadBalancerClass",
					     "start that controller, or create the Service without "
					     "the class" };
	if (pools != NULL && value_empty(pools))
		return (struct explanation){ ", since there is no LoadBalancerPool",
					     "create one with free addresses of the nodes' subnet, "
					     "or with 'nodeAddresses: true'" };
	return (struct explanation){ "", "correct its loadBalancerIP or ports, or extend a "
					 "LoadBalancerPool; see 'kubectl get lbpool'" };
}

void judge_balancers(struct judge *j)
{
	JUDGE_FOR(service, j, "services") {
		const struct value *entries = value_path(service, "status.loadBalancer.ingress");

		if (!value_is(value_path(service, "spec.type"), "LoadBalancer") ||
		    !judge_is_settled(j, service))
			continue;
		if (value_empty(entries)) {
			const struct explanation why = explain_no_address(j, service);

			JUDGE_ABOUT(
				j, "services", service, BalancerWithoutAddress, WARNING,
				arena_printf(j->a, "the LoadBalancer has no address%s", why.text),
				why.advice, judge_text(j, judge_event(j, service), "message"));
		}
		VALUE_FOR(entry, entries)
			if (health_is_announced(service, entry))
				judge_pool_address(j, service, value_get(entry, "ip"));
	}
}
