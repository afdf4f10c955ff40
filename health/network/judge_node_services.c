/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about what each node offers: Services and DNS to its pods, a way out of the cluster,
 * and the Ingress. A node that is blamed already has none. [fields: unchecked]
 */
#include "api/machinery/tripod/proxy_health.h"
#include "base/ip.h"
#include "api/machinery/tripod/test_pod.h"
#include "health/network/judge_firewall.h"

static bool has_result(const struct value *probe, const char *result)
{
	return value_is(value_get(probe, "result"), result);
}

static bool has_type(const struct value *probe, const char *type)
{
	return value_is(value_get(probe, "type"), type);
}

/* False also if the machine has not told its routes. */
static bool lacks_default_route(const struct value *m)
{
	VALUE_FOR(route, value_get(m, "routes"))
		if (value_is(value_get(route, "to"), "0.0.0.0/0"))
			return false;
	return !value_empty(value_get(m, "routes"));
}

/* ---- Services and the cluster DNS ---- */

static void judge_machine_services(struct judge *j, const char *name, const struct value *m)
{
	if (judge_probe_failed(judge_find_probe(m, "host", HEALTH_API_SERVICE)) &&
	    !judge_has_error(j, "master"))
		JUDGE(j, ServicesDownForMachine, WARNING, name,
		      "pods with hostNetwork do not reach the API at the Service kubernetes",
		      lacks_default_route(m)
			      ? "add a default route, or a route for the range of Services"
			      : judge_suspect_firewall(j, m, "check 'ip route' and 'ip rule'"));
}

/* NULL: the pods reach the master on their machine, or nothing points to its firewall. */
static const char *advise_own_api(const struct judge *j, const struct value *m)
{
	const struct value *probe = judge_find_probe(m, "tcp", HEALTH_OWN_API);
	const long long port = judge_number(probe, "port");
	const char *advice = judge_advise_own_port(j, m, port);

	if (!judge_probe_failed(probe) || judge_has_error(j, "master"))
		return NULL;
	if (advice != NULL || value_empty(value_get(m, "filters")))
		return advice;
	return judge_suspect_firewall(j, m, arena_printf(j->a, "open port %lld for pods", port));
}

/* Returns whether the cluster DNS answers. */
static bool judge_cluster_services(struct judge *j, const char *name, const struct value *m)
{
	const struct value *api = judge_find_probe(m, "tcp", HEALTH_API_SERVICE);
	const bool lacks_dns = judge_probe_failed(judge_find_probe(m, "dns", ""));
	const char *own_api = advise_own_api(j, m);

	if (has_result(api, "foreign")) {
		JUDGE(j, SettingsDiffer, ERROR, name,
		      "the agent's serviceCIDR is not that of the masters",
		      "correct its file, and restart it");
	} else if (own_api != NULL && !lacks_dns) {
		JUDGE(j, ServicesDown, ERROR, name,
		      "pods do not reach the API on their own machine, which is behind its "
		      "firewall",
		      own_api);
		judge_blame(j, "network of", name);
	} else if (judge_probe_failed(api) && !judge_has_error(j, "master")) {
		JUDGE(j, ServicesDown, ERROR, name,
		      lacks_dns ? "pods reach neither the API's Service nor the cluster DNS"
				: "pods do not reach the API at the Service kubernetes",
		      judge_suspect_firewall(j, m,
					     "look for rules of another service proxy, and check "
					     "the way from pods to the masters (6443/TCP)"));
		judge_blame(j, "network of", name);
	} else if (lacks_dns) {
		JUDGE(j, ClusterDNSDown, ERROR, name, "the cluster DNS does not answer pods",
		      judge_suspect_firewall(j, m,
					     "open port 10253 (UDP and TCP) for pods, or stop "
					     "another program that uses it"));
	}
	return !lacks_dns;
}

/* ---- names outside the cluster ---- */

static bool is_in_range(const struct value *range, const struct value *address)
{
	struct cidr net;
	struct ip ip;
	const struct bytes text = value_bytes(range);
	const uint8_t *comma = text.len > 0 ? memchr(text.data, ',', text.len) : NULL;

	return cidr_parse(BYTES(text.data, comma != NULL ? (size_t)(comma - text.data) : text.len),
			  &net) &&
	       ip_parse(value_bytes(address), &ip) && cidr_has(&net, &ip);
}

const char *judge_name_cluster_range(const struct judge *j, const struct value *m,
				     const struct value *address)
{
	if (is_in_range(value_path(m, "network.serviceCIDR"), address))
		return "Services";
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (is_in_range(value_path(node, "spec.podCIDR"), address))
			return "pods";
	return NULL;
}

/* A further interface may well lead to a server, but one of pods or containers does not. */
bool judge_is_virtual_device(struct bytes device)
{
	static const char *const prefixes[] = { "veth", "cni", "docker", "br-", "virbr" };

	for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++)
		if (bytes_has_prefix(device, BYTES_STR(prefixes[i])))
			return true;
	return false;
}

/* What the node itself does wrong with the packets for a silent server. */
static struct explanation explain_way_to_server(const struct judge *j, const struct value *m,
						const struct value *server)
{
	const char *address = value_cstr(j->a, server),
		   *range = judge_name_cluster_range(j, m, server);
	const struct value *probe = judge_find_probe(m, "resolver", address);
	const char *device = judge_text(j, probe, "device");
	const struct value *service =
		value_get(&j->addresses, arena_printf(j->a, "balancers %s", address));

	if (service != NULL)
		return EXPLAINED(j, "give the nodes a server that does not depend on the cluster",
				 "the upstream server %s is the cluster's own Service %s", address,
				 health_name_object(j->a, service));
	if (range != NULL)
		return (struct explanation){
			arena_printf(j->a, "the upstream server %s is in the range of %s", address,
				     range),
			"if the machines' network overlaps that range, move the network, or create "
			"the cluster with other ranges; otherwise correct the node's resolv.conf"
		};
	if (judge_probe_failed(probe) && judge_is_virtual_device(BYTES_STR(device)))
		return (struct explanation){
			arena_printf(j->a,
				     "a route of the node leads the upstream server %s to %s, an "
				     "interface of pods or containers",
				     address, device),
			arena_printf(j->a,
				     "delete that route ('ip route get %s'), and keep connman, "
				     "dhcpcd and NetworkManager off such interfaces",
				     address)
		};
	if (judge_probe_failed(probe) && device[0] != '\0' && strcmp(device, "lo") != 0 &&
	    value_get(m, "device") != NULL && !value_same_text(probe, m, "device"))
		return (struct explanation){
			arena_printf(
				j->a,
				"the upstream server %s gives no answer through the interface %s",
				address, device),
			"if a VPN has taken that route, exempt the server from it; otherwise check "
			"the servers in the node's resolv.conf"
		};
	return (struct explanation){ NULL, NULL };
}

static bool all_servers_give(const struct judge *j, const struct value *m, const char *result)
{
	VALUE_FOR(server, value_get(m, "resolvers"))
		if (!has_result(judge_find_probe(m, "resolver", value_cstr(j->a, server)), result))
			return false;
	return true;
}

static struct explanation explain_upstream(const struct judge *j, const struct value *m)
{
	static const char advice[] =
		"check the servers in the node's resolv.conf, and 'forward' in the setting 'dns'";
	const struct value *servers = value_get(m, "resolvers");

	if (servers == NULL || health_forwards_all(j->a, j->facts))
		return (struct explanation){ "no upstream server answers", advice };
	if (value_true(value_get(m, "lacksResolvConf")))
		return (struct explanation){
			"the node's resolv.conf does not exist, or is a dangling link",
			"start the service that writes it, such as systemd-resolved, or correct "
			"'resolvConf'"
		};
	if (servers->len == 0)
		return (struct explanation){ "the node's resolv.conf names no upstream server",
					     advice };
	VALUE_FOR(server, servers) {
		const struct explanation why = explain_way_to_server(j, m, server);

		if (why.text != NULL)
			return why;
	}
	if (all_servers_give(j, m, "failure"))
		return EXPLAINED(
			j,
			"allow recursion for the node's address there, and check that server's own "
			"upstream and clock (DNSSEC); or name another in the node's resolv.conf",
			"no upstream server (%s) gives anything but errors",
			health_join_names(j->a, servers));
	if (all_servers_give(j, m, "refused"))
		return EXPLAINED(j, "start that server, or correct the node's resolv.conf",
				 "no upstream server (%s) has its port 53 open",
				 health_join_names(j->a, servers));
	return (struct explanation){
		arena_printf(j->a, "no upstream server (%s) gives an answer%s",
			     health_join_names(j->a, servers),
			     lacks_default_route(m) ? ", and the node has no default route" : ""),
		advice
	};
}

static void report_upstream(struct judge *j, const char *name, const struct value *m)
{
	const struct explanation why = explain_upstream(j, m);

	JUDGE(j, UpstreamDNSDown, WARNING, name,
	      arena_printf(j->a, "pods cannot resolve names outside the cluster, since %s",
			   why.text),
	      why.advice,
	      value_empty(value_get(m, "resolvers")) ? judge_text(j, m, "resolvConf") : "");
}

/* Returns whether pods resolve names outside the cluster. */
static bool judge_zones(struct judge *j, const char *name, const struct value *m)
{
	VALUE_FOR(probe, value_get(m, "probes")) {
		const char *zone = judge_text(j, probe, "target");

		if (!has_type(probe, "zone") || !judge_probe_failed(probe))
			continue;
		if (strcmp(zone, ".") == 0)
			report_upstream(j, name, m);
		else
			JUDGE(j, UpstreamDNSDown, WARNING, name,
			      "the servers of a forwarded domain do not answer",
			      "start them, or correct 'forward' in the setting 'dns'", zone, zone);
	}
	return !judge_probe_failed(judge_find_probe(m, "zone", "."));
}

static void judge_first_resolver(struct judge *j, const char *name, const struct value *m)
{
	const char *first = value_cstr(j->a, value_at(value_get(m, "resolvers"), 0));

	if (value_count(value_get(m, "resolvers")) > 1 && !health_forwards_all(j->a, j->facts) &&
	    judge_probe_failed(judge_find_probe(m, "resolver", first)))
		JUDGE(j, UpstreamDNSDown, WARNING, name,
		      arena_printf(j->a,
				   "the first upstream server, %s, does not answer, which delays "
				   "lookups",
				   first),
		      "repair it, or remove it from the node's resolv.conf");
}

static void judge_search(struct judge *j, const char *name, const struct value *probe)
{
	static const char advice[] =
		"remove the search domain from the nodes' resolv.conf, or name a file without it "
		"as 'resolvConf'; then create the pods again";
	const char *domain = judge_text(j, probe, "target");

	if (has_result(probe, "answered"))
		JUDGE(j, SearchDomainHarmful, WARNING, name,
		      "a search domain has a wildcard record, so pods get its address for names "
		      "outside the cluster",
		      advice, domain, domain);
	else if (has_result(probe, "empty"))
		JUDGE(j, SearchDomainHarmful, WARNING, name,
		      "the servers of a search domain never deny a name, so pods with musl "
		      "(Alpine) "
		      "cannot resolve names outside the cluster",
		      advice, domain, domain);
	else if (judge_probe_failed(probe))
		JUDGE(j, SearchDomainHarmful, WARNING, name,
		      "the servers of a search domain fail, so lookups of pods are slow or fail",
		      advice, domain, domain);
}

/* The machine and a pod have sent the same query to the same server. */
static void judge_egress(struct judge *j, const char *name, const struct value *m)
{
	const char *silent = NULL;

	VALUE_FOR(probe, value_get(m, "probes")) {
		const char *server = judge_text(j, probe, "target");

		if (!has_type(probe, "outside") ||
		    !has_result(judge_find_probe(m, "resolver", server), "ok"))
			continue;
		if (has_result(probe, "ok") || has_result(probe, "failure"))
			return;
		if (judge_probe_failed(probe))
			silent = server;
	}
	if (silent != NULL)
		JUDGE(j, PodsWithoutEgress, WARNING, name,
		      arena_printf(
			      j->a,
			      "pods do not reach outside the cluster: the DNS server %s answers "
			      "the machine, but not its pods",
			      silent),
		      judge_suspect_firewall(j, m,
					     "check that the machine forwards and masquerades the "
					     "packets of pods, and 'ip rule'"));
}

static void report_invented_names(struct judge *j, const char *name, const struct value *m)
{
	const char *servers = health_join_names(j->a, value_get(m, "resolvers"));

	if (health_forwards_all(j->a, j->facts))
		servers = "'forward' in the setting 'dns'";
	JUDGE(j, UpstreamDNSDown, WARNING, name,
	      arena_printf(j->a,
			   "the upstream DNS (%s) has addresses even for names that do not exist, "
			   "so pods may get false ones for names outside the cluster",
			   servers),
	      "switch off its wildcard, fake-IP mode or redirection of unknown names, or use "
	      "another server in the node's resolv.conf or in the setting 'dns'");
}

static void judge_names(struct judge *j, const char *name, const struct value *m)
{
	/* Such a server also makes each search domain look like a wildcard. */
	const bool invents =
		has_result(judge_find_probe(m, "search", HEALTH_NO_DOMAIN), "answered");

	if (invents)
		report_invented_names(j, name, m);
	if (!judge_zones(j, name, m) || invents)
		return;
	judge_first_resolver(j, name, m);
	VALUE_FOR(probe, value_get(m, "probes"))
		if (has_type(probe, "search") &&
		    !value_is(value_get(probe, "target"), HEALTH_NO_DOMAIN))
			judge_search(j, name, probe);
}

/* ---- the Ingress ---- */

static void report_proxy(struct judge *j, const struct value *node, const char *text)
{
	const char *name = metadata_name(j->a, node);

	JUDGE(j, IngressDown, ERROR, name, text,
	      "read the log of its agent, check that haproxy runs there, and that no other program "
	      "has its port",
	      .is_effect = judge_is_unfit(j, name) ||
			   condition_is(value_get(node, "status"), "SetupIncomplete", "True"));
	judge_blame(j, "ingress of", name);
}

static void judge_proxy(struct judge *j, const struct value *node)
{
	const char *name = metadata_name(j->a, node);
	const struct value *m = judge_find_named(value_get(j->facts, "machines"), name),
			   *own = judge_find_probe(m, "ingress", name);

	if (proxy_health_is_down(proxy_health_read(j->a, node)))
		report_proxy(j, node, "its proxy does not run, so it serves no Ingress");
	else if (judge_probe_failed(own))
		report_proxy(j, node,
			     arena_printf(j->a,
					  "its proxy for Ingresses does not answer at port %lld",
					  judge_number(own, "port")));
	else if (value_get(m, "probes") != NULL && value_get(m, "ingressPort") == NULL)
		JUDGE(j, IngressNotProbed, SKIPPED, name, "the agent is too old to probe its proxy",
		      "upgrade it");
}

static void judge_way_to_proxy(struct judge *j, const char *from, const struct value *probe)
{
	const char *name = judge_text(j, probe, "target");
	const struct value *m = judge_find_named(value_get(j->facts, "machines"), name);
	const char *advice = judge_quote_closed_port(j, m, judge_number(probe, "port"));

	if (judge_is_unfit(j, name) || judge_is_blamed(j, "ingress of", name))
		return;
	if (advice == NULL)
		advice = judge_suspect_firewall(
			j, m,
			arena_printf(j->a, "open it in firewalls, as between %s and %s", from,
				     name));
	JUDGE(j, IngressPortClosed, WARNING, name,
	      arena_printf(j->a, "port %lld of the Ingress answers the node itself, but not others",
			   judge_number(probe, "port")),
	      advice);
}

/* A fault that the probes show has its finding already. [fields: unchecked] */
static bool is_shown_by_probes(const struct value *m, const char *outcome)
{
	if (value_path(m, "pod.problem") != NULL)
		return true;
	return strcmp(outcome, TEST_POD_NO_SERVICE) == 0 &&
	       (judge_probe_failed(judge_find_probe(m, "dns", "")) ||
		judge_probe_failed(judge_find_probe(m, "tcp", HEALTH_API_SERVICE)));
}

static void judge_test_pod(struct judge *j, const char *name, const struct value *m)
{
	const char *outcome = judge_text(j, m, "testPod.outcome"),
		   *advice = judge_text(j, m, "testPod.advice"),
		   *text = judge_text(j, m, "testPod.text");

	if (outcome[0] == '\0' || strcmp(outcome, TEST_POD_PASSED) == 0)
		return;
	if (strcmp(outcome, TEST_POD_RUNNING) == 0)
		JUDGE(j, TestPodFails, SKIPPED, name, "its test pod has not ended", advice, text);
	else if (!is_shown_by_probes(m, outcome))
		JUDGE(j, TestPodFails, ERROR, name, "its test pod fails", advice, text,
		      .part = outcome);
}

void judge_node_services(struct judge *j)
{
	if (health_has_ingresses(j->a, j->facts))
		VALUE_FOR(node, judge_list(j, "nodes"))
			judge_proxy(j, node);
	VALUE_FOR(m, value_get(j->facts, "machines")) {
		const char *name = judge_text(j, m, "name");

		judge_test_pod(j, name, m);
		if (judge_is_unfit(j, name))
			continue;
		if (judge_cluster_services(j, name, m))
			judge_names(j, name, m);
		if (!judge_is_unfit(j, name)) {
			judge_machine_services(j, name, m);
			judge_egress(j, name, m);
		}
		VALUE_FOR(probe, value_get(m, "probes"))
			if (has_type(probe, "ingress") && judge_probe_failed(probe))
				judge_way_to_proxy(j, name, probe);
		if (value_get(m, "probes") != NULL && value_path(m, "pod.addresses") == NULL)
			JUDGE(j, PodNetworkNotProbed, SKIPPED, name,
			      "other CNI plugins connect the pods, so Services, DNS and pods were "
			      "probed only from the machine",
			      "use the test of the network's provider");
	}
}
