/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: follows a connection that a pod's node has seen unanswered through Services, endpoints,
 * NetworkPolicies and routes, and says where it ends. [fields: unchecked]
 */
#include "base/ip.h"
#include "health/judge.h"

#define DNS_PORT 53

struct attempt {
	const struct judge *j;
	const struct value *pod, *machine;
	long long port;
};

static struct explanation explain_backend(const struct attempt *t, const struct value *service,
					  const struct value *port)
{
	const struct judge *j = t->j;
	const char *name = health_name_object(j->a, service);
	const struct value *server = judge_find_backend(j, name);
	const long long target = judge_resolve_port(port, server);
	const struct value *endpoint = value_at(judge_endpoints(j, name, "ready"), 0);
	const char *policy;

	if (endpoint == NULL && judge_list(j, "endpointslices") != NULL)
		return EXPLAINED(j, "start or repair its pods",
				 "the Service %s, which it needs, has no ready pod%s", name,
				 judge_mention_scale(j, service));
	if (strcmp(name, HEALTH_API_SERVICE) != 0)
		return judge_explain_dropped(
			j, t->pod, server,
			value_cstr(j->a, value_at(value_get(endpoint, "addresses"), 0)), target);
	policy = judge_find_policy_against_api(j, t->pod);
	if (policy == NULL)
		return UNEXPLAINED;
	return EXPLAINED(j,
			 "allow the addresses and the port of the masters with an ipBlock; see "
			 "'kubectl get endpointslice kubernetes -n default'",
			 "the NetworkPolicy %s does not let it reach the API", policy);
}

static struct explanation explain_service(const struct attempt *t, const struct value *service)
{
	const struct value *ports = value_path(service, "spec.ports");

	VALUE_FOR(port, ports)
		if (judge_number(port, "port") == t->port)
			return explain_backend(t, service, port);
	return EXPLAINED(t->j, "use a port of the Service, not its targetPort or nodePort",
			 "it uses port %lld of the Service %s, which lacks that port and has %lld",
			 t->port, health_name_object(t->j->a, service),
			 judge_number(value_at(ports, 0), "port"));
}

static struct explanation explain_route(const struct attempt *t, const struct ip *ip)
{
	struct cidr network;

	VALUE_FOR(route, value_get(t->machine, "routes"))
		if (judge_is_virtual_device(value_get_bytes(route, "device")) &&
		    !value_same_text(route, t->machine, "device") &&
		    cidr_parse(value_get_bytes(route, "to"), &network) && cidr_has(&network, ip))
			return EXPLAINED_FROM(
				t->j, QUOTES_CLUSTER, "give that bridge another network",
				"its node routes the server's address to the bridge %s",
				judge_text(t->j, route, "device"));
	return UNEXPLAINED;
}

/* `machine`: the one with the address, or NULL. */
static struct explanation explain_node_port(const struct attempt *t, const struct value *machine)
{
	const struct judge *j = t->j;
	const struct value *sockets = value_get(machine, "sockets");
	const char *name = judge_text(j, machine, "name");

	if (judge_listens(sockets, "TCP", t->port)) {
		if (value_empty(value_get(machine, "filters")) ||
		    judge_find_egress_policy(j, t->pod) != NULL)
			return UNEXPLAINED;
		return EXPLAINED_FROM(j, QUOTES_CLUSTER,
				      judge_suspect_firewall(j, machine, "open the port for pods"),
				      "port %lld of %s is open, but behind that node's firewall",
				      t->port, name);
	}
	VALUE_FOR(s, sockets)
		if (value_is(value_get(s, "kind"), "TCP") && judge_number(s, "port") == t->port)
			return EXPLAINED_FROM(
				j, QUOTES_CLUSTER, "let it listen on the node's address",
				"the server at port %lld of %s listens only on localhost", t->port,
				name);
	return UNEXPLAINED;
}

static struct explanation explain_address(const struct attempt *t, const struct ip *ip)
{
	const struct judge *j = t->j;
	const char *text = arena_ip_text(j->a, ip);
	const struct value address = value_str(text);
	const struct value *service =
		value_get(&j->addresses, arena_printf(j->a, "services %s", text));
	const struct value *server = value_get(&j->addresses, arena_printf(j->a, "pods %s", text));
	struct explanation why;

	if (ip_is_loopback(ip) || t->port == DNS_PORT)
		return UNEXPLAINED;
	if (service != NULL) {
		why = explain_service(t, service);
		why.quotes = max(why.quotes, judge_rate_quote(t->pod, service));
		return why;
	}
	/* The peers of a pod that has just ended still try its address. */
	if (server == NULL && judge_name_cluster_range(j, t->machine, &address) != NULL)
		return UNEXPLAINED;
	why = explain_node_port(t, judge_find_machine_at(j, text));
	if (why.text != NULL)
		return why;
	why = judge_explain_dropped(j, t->pod, server, text, t->port);
	return why.text != NULL ? why : explain_route(t, ip);
}

void judge_connections(struct judge *j, const struct value *pod)
{
	const struct finding f = { CHECK_PodIsolated, .text = "cannot reach a server" };
	const struct value *machines = value_get(j->facts, "machines");

	/* With hostNetwork, the sockets are those of the whole machine. */
	if (value_true(value_path(pod, "spec.hostNetwork")) || !judge_knows_all_pods(j) ||
	    !judge_is_settled(j, pod))
		return;
	VALUE_FOR(s, judge_sockets(j, pod)) {
		struct attempt t = { j, pod, .port = judge_number(s, "port") };
		struct explanation why;
		struct ip ip;

		if (!value_is(value_get(s, "kind"), "unanswered") ||
		    !ip_parse(value_get_bytes(s, "address"), &ip) || !judge_may_search(j))
			continue;
		t.machine = judge_find_named(machines, judge_text(j, pod, "spec.nodeName"));
		why = explain_address(&t, &ip);
		if (why.text != NULL) {
			judge_report_pod(j, pod, judge_because(j, f, why));
			return;
		}
	}
}
