/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about ports that are opened to clients outside the cluster. The node's rules redirect
 * their packets before any program sees them, so a conflict gives no error. [fields: unchecked]
 */
#include "base/ip.h"
#include "health/judge.h"

#define COMPARED_MAX 16 /* Addresses, and ports, of a Service. */

static void report_shadow(struct judge *j, const char *list, const struct value *object,
			  const char *field, const struct value *machine, long long port)
{
	JUDGE_ABOUT(j, list, object, PortShadowed, WARNING,
		    arena_printf(j->a, "its %s takes port %lld of %s away from %s", field, port,
				 judge_text(j, machine, "name"),
				 port == judge_number(machine, "ingressPort")
					 ? "the Ingress"
					 : "a program of the machine"),
		    "choose another port or address", .quotes = QUOTES_CLUSTER);
}

/* Elsewhere, a router may well send it to a node. */
static bool is_unowned_on_link(const struct judge *j, const char *address)
{
	const struct value *machines = value_get(j->facts, "machines");
	bool is_on_link = false;
	struct cidr own;
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip) ||
	    value_count(machines) != value_count(judge_list(j, "nodes")) ||
	    value_get(&j->addresses, arena_printf(j->a, "balancers %s", address)) != NULL)
		return false;
	VALUE_FOR(m, machines) {
		if (value_get(m, "subnets") == NULL)
			return false;
		VALUE_FOR(subnet, value_get(m, "subnets")) {
			if (!cidr_parse(value_bytes(subnet), &own) || ip_eq(&own.ip, &ip))
				return false;
			is_on_link |= cidr_has(&own, &ip);
		}
	}
	return is_on_link;
}

/* `owners` has the first Service for each address, protocol and port. */
static void judge_external_address(struct judge *j, const struct value *service,
				   const char *address, struct value *owners)
{
	const struct value *machine = judge_find_machine_at(j, address),
			   *ports = value_path(service, "spec.ports");
	const char *name = health_name_object(j->a, service);

	if (value_empty(value_path(service, "status.loadBalancer.ingress")) &&
	    is_unowned_on_link(j, address))
		JUDGE_ABOUT(
			j, "services", service, BalancerUnreachable, WARNING,
			arena_printf(
				j->a,
				"no node has its external IP %s, and nodes do not announce those",
				address),
			"use the address of a node, or a LoadBalancer with a pool",
			.quotes = QUOTES_CLUSTER);
	for (size_t i = 0; i < value_item_count(ports) && i < COMPARED_MAX; i++) {
		const char *protocol = judge_text(j, value_item(ports, i), "protocol");
		const long long port = judge_number(value_item(ports, i), "port");
		const char *key = arena_printf(j->a, "%s %s %lld", address, protocol, port),
			   *owner = value_get_cstr(j->a, owners, key);

		if (owner[0] != '\0' && strcmp(owner, name) != 0)
			JUDGE_ABOUT(
				j, "services", service, PortShadowed, WARNING,
				arena_printf(
					j->a,
					"the Service %s also has port %lld of the external IP %s",
					owner, port, address),
				"choose another port or address", .quotes = QUOTES_CLUSTER);
		else if (judge_listens(value_get(machine, "sockets"), protocol, port) &&
			 !value_true(value_path(judge_find_backend(j, name), "spec.hostNetwork")))
			report_shadow(j, "services", service, "external IP", machine, port);
		value_set_str(j->a, owners, key, name);
	}
}

static void judge_host_ports(struct judge *j, const struct value *pod)
{
	const struct value *machine;

	if (value_true(value_path(pod, "spec.hostNetwork")) || judge_sockets(j, pod) == NULL)
		return;
	machine = judge_find_named(value_get(j->facts, "machines"),
				   judge_text(j, pod, "spec.nodeName"));
	VALUE_FOR(c, value_path(pod, "spec.containers"))
		VALUE_FOR(port, value_get(c, "ports")) {
			const long long number = judge_number(port, "hostPort");

			if (number != 0 && value_empty(value_get(port, "hostIP")) &&
			    judge_listens(value_get(machine, "sockets"),
					  judge_text(j, port, "protocol"), number))
				report_shadow(j, "pods", pod, "hostPort", machine, number);
		}
}

void judge_exposure(struct judge *j)
{
	struct value owners = value_object();

	if (!judge_knows_all_pods(j))
		return;
	JUDGE_FOR(service, j, "services") {
		const struct value *type = value_path(service, "spec.type"),
				   *addresses = value_path(service, "spec.externalIPs");

		if (!judge_is_settled(j, service))
			continue;
		if ((value_is(type, "LoadBalancer") || value_is(type, "NodePort")) &&
		    judge_may_search(j))
			judge_policies_of_exposed(j, service);
		for (size_t i = 0;
		     i < value_item_count(addresses) && i < COMPARED_MAX && judge_may_search(j);
		     i++)
			judge_external_address(j, service,
					       value_cstr(j->a, value_item(addresses, i)), &owners);
	}
	JUDGE_FOR(pod, j, "pods")
		judge_host_ports(j, pod);
}
