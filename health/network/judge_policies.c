/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about NetworkPolicies. They may keep anybody out by intention, also the probe pod. So
 * they are a fault only if they admit no client that exists, not the Ingress or load balancer
 * before their pods, or not a connection that a pod has tried. [fields: unchecked]
 */
#include "api/machinery/tripod/proxy/proxy_pod.h"
#include "base/ip.h"
#include "health/judge.h"

#define DNS_PORT   53
#define NAME_LABEL "kubernetes.io/metadata.name"

/* What the policies for a pod admit at one port, from the least to the most. */
enum admission { ADMITS_NOTHING, ADMITS_OTHER_PORTS, ADMITS_NO_PEER, ADMITS_PODS, ADMITS_NODES };

/* All of the pod's namespace or none, since any of them may allow what the others do not. */
static const struct value *list_policies(const struct judge *j, const struct value *pod)
{
	scoped_free char *ns = mem_text(metadata_namespace_bytes(pod));
	const struct value *policies = judge_list_in(j, "networkpolicies", ns);

	return judge_may_compare(j, policies) ? policies : NULL;
}

static bool isolates(const struct judge *j, const struct value *policy, const struct value *pod,
		     const char *direction)
{
	return value_list_has(value_path(policy, "spec.policyTypes"), BYTES_STR(direction)) &&
	       judge_selects(j, value_path(policy, "spec.podSelector"), pod);
}

const char *judge_find_egress_policy(const struct judge *j, const struct value *pod)
{
	const struct value *found = NULL;

	VALUE_FOR(policy, list_policies(j, pod)) {
		if (!isolates(j, policy, pod, "Egress"))
			continue;
		VALUE_FOR(rule, value_path(policy, "spec.egress"))
			if (value_empty(value_get(rule, "to")) &&
			    value_empty(value_get(rule, "ports")))
				return NULL;
		found = policy;
	}
	return found != NULL ? health_name_object(j->a, found) : NULL;
}

static const struct value *get_namespace_labels(const void *data, const char *name)
{
	return metadata_labels(judge_find(data, "namespaces", "", name));
}

static bool selects_proxy(const struct judge *j, const struct value *policy,
			  const struct value *peer)
{
	return proxy_pod_is_selected(peer, metadata_namespace_bytes(policy),
				     (struct proxy_pod_namespaces){ get_namespace_labels, j });
}

/* ---- rules for incoming connections ---- */

/* `number` 0: any port. */
static bool admits_port(const struct value *rule, const struct value *pod, int64_t number)
{
	VALUE_FOR(item, value_get(rule, "ports")) {
		const struct value *port = value_get(item, "port"),
				   *protocol = value_get(item, "protocol");
		int64_t first = value_integer(port);

		if (protocol != NULL && !value_is(protocol, "TCP"))
			continue;
		if (port != NULL && port->type == VALUE_STRING)
			first = judge_number(judge_find_port(pod, port, NULL), "containerPort");
		if (port == NULL || number == first ||
		    (number > first && number <= judge_number(item, "endPort")))
			return true;
	}
	return number == 0 || value_empty(value_get(rule, "ports"));
}

/* Templates count, since their pods may come later. True also if it is not known. */
static bool has_client_in(const struct judge *j, struct bytes namespace,
			  const struct value *selector)
{
	static const char *const kinds[][2] = { { "pods", NULL },
						{ "deployments", "spec.template" },
						{ "statefulsets", "spec.template" },
						{ "cronjobs", "spec.jobTemplate.spec.template" } };
	scoped_free char *ns = mem_text(namespace);

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		VALUE_FOR(item, judge_list_in(j, kinds[i][0], ns))
			if (!judge_may_compare(j, selector) ||
			    judge_selects(j, selector,
					  kinds[i][1] != NULL ? value_path(item, kinds[i][1])
							      : item))
				return true;
	return value_empty(selector) || judge_lacks_namespace(j, ns);
}

static bool has_client(const struct judge *j, const struct value *policy, const struct value *peer)
{
	const struct value *namespaces = value_get(peer, "namespaceSelector"),
			   *pods = value_get(peer, "podSelector");

	if (selects_proxy(j, policy, peer))
		return true;
	if (namespaces == NULL)
		return has_client_in(j, metadata_namespace_bytes(policy), pods);
	VALUE_FOR(ns, judge_list(j, "namespaces")) {
		if (!judge_may_compare(j, peer))
			return true;
		if (judge_selects(j, namespaces, ns) &&
		    has_client_in(j, metadata_name_bytes(ns), pods))
			return true;
	}
	return false;
}

static enum admission rate_rule(const struct judge *j, const struct value *policy,
				const struct value *rule, const struct value *pod, int64_t port)
{
	enum admission most = ADMITS_NO_PEER;

	if (!admits_port(rule, pod, port))
		return ADMITS_OTHER_PORTS;
	if (value_empty(value_get(rule, "from")))
		return ADMITS_NODES;
	VALUE_FOR(peer, value_get(rule, "from")) {
		if (value_get(peer, "ipBlock") != NULL)
			return ADMITS_NODES;
		if (has_client(j, policy, peer))
			most = ADMITS_PODS;
	}
	return most;
}

/* *ret_policy: one that isolates the pod, or NULL. */
static enum admission rate_pod(const struct judge *j, const struct value *pod, int64_t port,
			       const struct value **ret_policy)
{
	enum admission most = ADMITS_NOTHING;

	*ret_policy = NULL;
	VALUE_FOR(policy, list_policies(j, pod)) {
		if (!isolates(j, policy, pod, "Ingress"))
			continue;
		if (*ret_policy == NULL || !value_empty(value_path(policy, "spec.ingress")))
			*ret_policy = policy;
		VALUE_FOR(rule, value_path(policy, "spec.ingress"))
			most = max(most, rate_rule(j, policy, rule, pod, port));
	}
	return most;
}

/* ---- rules for outgoing connections ---- */

/* Policies name the DNS pods of other clusters. Here a pod always reaches the DNS of its node. */
static bool is_for_dns(const struct value *rule)
{
	VALUE_FOR(port, value_get(rule, "ports"))
		if (judge_number(port, "port") == DNS_PORT)
			return true;
	return false;
}

static bool leads_somewhere(const struct judge *j, const struct value *policy,
			    const struct value *rule)
{
	VALUE_FOR(peer, value_get(rule, "to"))
		if (value_get(peer, "ipBlock") != NULL || has_client(j, policy, peer))
			return true;
	return value_empty(value_get(rule, "to"));
}

static bool covers_master(const struct judge *j, const struct value *peer)
{
	struct cidr block;
	struct ip ip;

	if (!cidr_parse(value_bytes(value_path(peer, "ipBlock.cidr")), &block))
		return false;
	VALUE_FOR(endpoint, judge_endpoints(j, HEALTH_API_SERVICE, "ready"))
		VALUE_FOR(address, value_get(endpoint, "addresses"))
			if (ip_parse(value_bytes(address), &ip) && cidr_has(&block, &ip))
				return true;
	return false;
}

/* Policies see the address and port of a master, not those of the Service. */
static bool leads_to_api(const struct judge *j, const struct value *rule)
{
	const struct value *ports =
		value_path(judge_find(j, "services", "default", "kubernetes"), "spec.ports");

	if (!admits_port(rule, NULL, judge_number(value_at(ports, 0), "targetPort")))
		return false;
	VALUE_FOR(peer, value_get(rule, "to"))
		if (covers_master(j, peer))
			return true;
	return value_empty(value_get(rule, "to"));
}

const char *judge_find_policy_against_api(const struct judge *j, const struct value *pod)
{
	if (value_true(value_path(pod, "spec.hostNetwork")) ||
	    judge_endpoints(j, HEALTH_API_SERVICE, "ready") == NULL)
		return NULL;
	VALUE_FOR(policy, list_policies(j, pod)) {
		if (!isolates(j, policy, pod, "Egress"))
			continue;
		VALUE_FOR(rule, value_path(policy, "spec.egress"))
			if (leads_to_api(j, rule))
				return NULL;
	}
	return judge_find_egress_policy(j, pod);
}

/* Whether the policy has rules that were meant to allow something, and all of them miss. */
static bool misses_all(const struct judge *j, const struct value *policy)
{
	size_t rules = 0;

	VALUE_FOR(rule, value_path(policy, "spec.egress")) {
		if (is_for_dns(rule))
			continue;
		if (leads_somewhere(j, policy, rule))
			return false;
		rules++;
	}
	return rules > 0;
}

/* ---- one connection ---- */

/* The other end, as a rule sees it. */
struct peer {
	const struct value *pod; /* NULL: it is outside the pod network. */
	const char *address;     /* "": it is not known, and may be in any block. */
	bool is_proxy;
};

static bool is_in_block(const struct value *block, const char *address)
{
	struct cidr range;
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip))
		return true;
	VALUE_FOR(except, value_get(block, "except"))
		if (cidr_parse(value_bytes(except), &range) && cidr_has(&range, &ip))
			return false;
	return cidr_parse(value_get_bytes(block, "cidr"), &range) && cidr_has(&range, &ip);
}

static bool matches_peer(const struct judge *j, const struct value *policy,
			 const struct value *item, struct peer other)
{
	const struct value *namespaces = value_get(item, "namespaceSelector");
	scoped_free char *ns = NULL;

	if (value_get(item, "ipBlock") != NULL)
		return is_in_block(value_get(item, "ipBlock"), other.address);
	if (other.is_proxy)
		return selects_proxy(j, policy, item);
	if (other.pod == NULL || value_true(value_path(other.pod, "spec.hostNetwork")) ||
	    !judge_selects(j, value_get(item, "podSelector"), other.pod))
		return false;
	if (namespaces == NULL)
		return bytes_eq(metadata_namespace_bytes(policy),
				metadata_namespace_bytes(other.pod));
	ns = mem_text(metadata_namespace_bytes(other.pod));
	return judge_selects(j, namespaces, judge_find(j, "namespaces", "", ns));
}

static bool matches_any_peer(const struct judge *j, const struct value *policy,
			     const struct value *items, struct peer other)
{
	VALUE_FOR(item, items)
		if (matches_peer(j, policy, item, other))
			return true;
	return value_empty(items);
}

/* A policy of the pod, if none of them allows the connection; otherwise NULL. */
static const struct value *find_denial(const struct judge *j, const struct value *pod,
				       bool is_egress, struct peer other, int64_t port)
{
	const struct value *denying = NULL, *server = is_egress ? other.pod : pod;

	if (pod == NULL || value_true(value_path(pod, "spec.hostNetwork")))
		return NULL;
	VALUE_FOR(policy, list_policies(j, pod)) {
		const struct value *rules =
			value_path(policy, is_egress ? "spec.egress" : "spec.ingress");

		if (!isolates(j, policy, pod, is_egress ? "Egress" : "Ingress"))
			continue;
		if (denying == NULL || !value_empty(rules))
			denying = policy;
		VALUE_FOR(rule, rules)
			if (admits_port(rule, server, port) &&
			    !(is_egress && port == 0 && is_for_dns(rule)) &&
			    matches_any_peer(j, policy, value_get(rule, is_egress ? "to" : "from"),
					     other))
				return NULL;
	}
	return denying;
}

struct explanation judge_explain_dropped(const struct judge *j, const struct value *client,
					 const struct value *server, const char *address,
					 int64_t port)
{
	const struct peer from = { client, judge_text(j, client, "status.podIP") },
			  to = { server, address };
	const char *target = server != NULL ? health_name_object(j->a, server)
					    : "a server outside the pod network";
	const struct value *policy;

	if (strcmp(from.address, address) == 0 && server != NULL)
		return UNEXPLAINED;
	if (port != 0)
		target = arena_printf(j->a, "port %lld of %s", (long long)port, target);
	policy = find_denial(j, client, true, to, port);
	if (policy != NULL)
		return EXPLAINED_FROM(
			j, judge_rate_quote(client, server),
			"unless that is intended, add an egress rule; for a Service it "
			"must name the pods and their targetPort",
			"the NetworkPolicy %s does not let it connect to %s",
			health_name_object(j->a, policy), target);
	policy = find_denial(j, server, false, from, port);
	if (policy == NULL)
		return UNEXPLAINED;
	return EXPLAINED_FROM(
		j, judge_rate_quote(client, server),
		"unless that is intended, add an ingress rule; another namespace needs a "
		"namespaceSelector, and hostNetwork an ipBlock",
		"the NetworkPolicy %s does not admit it to %s", health_name_object(j->a, policy),
		target);
}

/* ---- selectors ---- */

/* Rules may be for namespaces that come later. But this one exists, and only lacks the label. */
static bool judge_namespace_label(struct judge *j, const struct value *policy,
				  const struct value *peer)
{
	const struct value *labels = value_path(peer, "namespaceSelector.matchLabels");
	const struct member *label;
	const char *name;

	if (value_member_count(labels) != 1 || selects_proxy(j, policy, peer))
		return false;
	label = value_member_at(labels, 0);
	name = value_cstr(j->a, &label->value);
	if (bytes_eq_str(member_key(label), NAME_LABEL) ||
	    judge_find(j, "namespaces", "", name) == NULL || !judge_may_search(j))
		return false;
	VALUE_FOR(ns, judge_list(j, "namespaces"))
		if (judge_has_labels(labels, metadata_labels(ns)))
			return false;
	JUDGE_ABOUT(
		j, "networkpolicies", policy, PolicyAdmitsNothing, WARNING,
		arena_printf(j->a,
			     "a rule of the NetworkPolicy matches nothing, since the namespace %s "
			     "lacks the label %.*s",
			     name, BYTES_ARGS(member_key(label))),
		"select it by the label " NAME_LABEL, .quotes = QUOTES_CLUSTER);
	return true;
}

static void judge_selectors(struct judge *j, const struct value *policy)
{
	const struct value *selector = value_path(policy, "spec.podSelector"),
			   *labels = value_get(selector, "matchLabels");
	const char *ns = metadata_namespace(j->a, policy), *near;

	VALUE_FOR(rule, value_path(policy, "spec.ingress"))
		VALUE_FOR(peer, value_get(rule, "from"))
			if (judge_namespace_label(j, policy, peer))
				return;
	VALUE_FOR(rule, value_path(policy, "spec.egress"))
		VALUE_FOR(peer, value_get(rule, "to"))
			if (!is_for_dns(rule) && judge_namespace_label(j, policy, peer))
				return;
	/* Charts bring policies for parts that are switched off, which differ in one of several labels. */
	if (value_member_count(labels) != 1 || !judge_may_search(j) ||
	    has_client_in(j, BYTES_STR(ns), selector))
		return;
	near = judge_name_near_labels(j, labels, judge_list_in(j, "pods", ns));
	if (near != NULL)
		JUDGE_ABOUT(j, "networkpolicies", policy, PolicyAdmitsNothing, WARNING,
			    arena_printf(j->a, "the NetworkPolicy applies to no pod: %s", near),
			    "correct its podSelector");
}

void judge_policies(struct judge *j)
{
	if (!judge_knows_all_pods(j) || judge_list(j, "namespaces") == NULL)
		return;
	JUDGE_FOR(policy, j, "networkpolicies")
		if (value_list_has(value_path(policy, "spec.policyTypes"), BYTES_STR("Egress")) &&
		    judge_is_settled(j, policy) && misses_all(j, policy))
			JUDGE_ABOUT(
				j, "networkpolicies", policy, PolicyAdmitsNothing, WARNING,
				"the egress rules of the NetworkPolicy match no pod or namespace, "
				"so they allow nothing",
				"correct the labels; a podSelector alone means the policy's own "
				"namespace, and the API and other machines need an ipBlock");
	JUDGE_FOR(policy, j, "networkpolicies")
		if (judge_is_settled(j, policy))
			judge_selectors(j, policy);
}

/* ---- Services and Ingresses ---- */

const struct value *judge_find_backend(const struct judge *j, const char *service)
{
	VALUE_FOR(endpoint, judge_endpoints(j, service, "ready")) {
		const struct value *pod = judge_find_target(j, service, endpoint);

		if (pod != NULL)
			return pod;
	}
	return NULL;
}

/* Policies often leave out the ports for metrics, so one open port of the Service is enough. */
static enum admission rate_service(const struct judge *j, const struct value *service,
				   const struct value *pod, const struct value **ret_policy)
{
	enum admission most = rate_pod(j, pod, -1, ret_policy);

	VALUE_FOR(port, value_path(service, "spec.ports"))
		most = max(most, rate_pod(j, pod, judge_resolve_port(port, pod), ret_policy));
	return most;
}

bool judge_policies_of_service(struct judge *j, const struct value *service)
{
	static const struct explanation faults[] = {
		[ADMITS_NOTHING] = { "none admits a client",
				     "add a policy that admits the clients" },
		[ADMITS_OTHER_PORTS] = { "none admits the port of the pods",
					 "name the Service's targetPort in the policy, not its "
					 "port" },
		[ADMITS_NO_PEER] = { "the selectors of its clients match no pod or namespace",
				     "correct the labels; a podSelector alone means the policy's "
				     "own namespace" },
	};
	const char *name = health_name_object(j->a, service);
	const struct value *pod = judge_find_backend(j, name), *policy;
	enum admission most;

	if (pod == NULL)
		return false;
	most = rate_service(j, service, pod, &policy);
	if (policy != NULL && most < ADMITS_PODS)
		JUDGE_ABOUT(j, "services", service, ServiceIsolated, WARNING,
			    arena_printf(j->a, "the NetworkPolicy %s isolates the pods, and %s",
					 health_name_object(j->a, policy), faults[most].text),
			    faults[most].advice);
	return policy != NULL || !judge_may_compare(j, NULL);
}

/* A block may name a proxy by its own address, by that of its node, or by that of the node's tunnel. */
static const struct value *find_denial_of_proxy(const struct judge *j, const struct value *pod,
						const struct value *node)
{
	const char *addresses[3] = { health_node_address(j->a, node) };
	const struct value *policy = NULL;
	struct cidr pods;

	if (cidr_parse_network(value_bytes(value_path(node, "spec.podCIDR")), &pods)) {
		const struct ip own = proxy_pod_address(&pods);

		addresses[1] = arena_ip_text(j->a, &own);
		addresses[2] = arena_ip_text(j->a, &pods.ip);
	}
	for (size_t i = 0; i < ARRAY_SIZE(addresses) && addresses[i] != NULL; i++) {
		policy = find_denial(j, pod, false, (struct peer){ NULL, addresses[i], true }, 0);
		if (policy == NULL)
			break;
	}
	return policy;
}

void judge_policies_of_backend(struct judge *j, const struct value *ingress, const char *service)
{
	const struct value *pod, *policy = NULL;

	if (judge_list_in(j, "networkpolicies", metadata_namespace(j->a, ingress)) == NULL)
		return;
	pod = judge_find_backend(j, service);
	VALUE_FOR(node, judge_list(j, "nodes")) {
		policy = find_denial_of_proxy(j, pod, node);
		if (policy == NULL || !judge_may_search(j))
			return;
	}
	if (policy != NULL)
		JUDGE_ABOUT(
			j, "ingresses", ingress, IngressWithoutBackend, WARNING,
			arena_printf(
				j->a,
				"the NetworkPolicy %s does not admit the proxy to the pods of %s",
				health_name_object(j->a, policy), service),
			"admit the namespace kube-system with a namespaceSelector");
}

void judge_policies_of_exposed(struct judge *j, const struct value *service)
{
	const char *name = health_name_object(j->a, service);
	const struct value *pod = judge_find_backend(j, name), *policy;

	if (pod == NULL || value_true(value_path(pod, "spec.hostNetwork")) ||
	    rate_service(j, service, pod, &policy) != ADMITS_PODS || policy == NULL)
		return;
	JUDGE_ABOUT(j, "services", service, ServiceIsolated, WARNING,
		    arena_printf(
			    j->a,
			    "the NetworkPolicy %s admits only pods, so clients outside the cluster "
			    "do not reach the %s",
			    health_name_object(j->a, policy), judge_text(j, service, "spec.type")),
		    "admit the clients and the nodes with an ipBlock");
}
