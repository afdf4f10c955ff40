/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: follows a connection of a pod through names, Services, endpoints and NetworkPolicies, and says
 * where it ends. The host comes from a log or a variable, so the texts name only objects that exist.
 * [fields: unchecked]
 */
#include "base/ip.h"
#include "health/judge.h"

#define DNS_PORT 53

struct attempt {
	const struct judge *j;
	const struct value *pod, *machine;
	const struct destination *to;
	enum failure failure;
};

static bool is_headless(const struct value *service)
{
	return value_is(value_path(service, "spec.clusterIP"), "None");
}

/* ---- Services ---- */

/* Without a number, the only port of the Service. */
static const struct value *find_port(const struct value *service, long long number)
{
	const struct value *ports = value_path(service, "spec.ports");

	VALUE_FOR(port, ports)
		if (judge_number(port, "port") == number || (number == 0 && ports->len == 1))
			return port;
	return NULL;
}

static struct explanation explain_backend(const struct attempt *t, const struct value *service,
					  const struct value *port)
{
	const struct judge *j = t->j;
	const char *name = health_name_object(j->a, service);
	const struct value *server = judge_find_backend(j, name);
	const long long target = judge_resolve_port(port, server);
	const struct value *endpoint = value_at(judge_endpoints(j, name, "ready"), 0);
	const char *policy;

	if (server == NULL && t->failure == FAILURE_NONE)
		return UNEXPLAINED;
	if (endpoint == NULL && judge_list(j, "endpointslices") != NULL)
		return EXPLAINED(j, "start or repair its pods",
				 "the Service %s, which it needs, has no ready pod%s", name,
				 judge_mention_scale(j, service));
	if (t->failure == FAILURE_REFUSED && is_headless(service) && target != 0 &&
	    t->to->port != 0 && target != t->to->port)
		return EXPLAINED(
			j, "connect to the targetPort, or give the Service a cluster IP",
			"the Service %s is headless, and so does not map port %lld to %lld", name,
			t->to->port, target);
	if (t->failure == FAILURE_REFUSED || value_is(value_get(port, "protocol"), "UDP"))
		return UNEXPLAINED;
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
	const struct judge *j = t->j;
	const struct value *port = find_port(service, t->to->port),
			   *selector = value_path(service, "spec.selector");

	if (value_is(value_path(service, "spec.type"), "ExternalName"))
		return UNEXPLAINED;
	/* A server is often told its own public URL. */
	if (t->failure == FAILURE_NONE && selector != NULL &&
	    judge_has_labels(selector, metadata_labels(t->pod)))
		return UNEXPLAINED;
	if (port == NULL && t->to->port != 0 && !is_headless(service))
		return EXPLAINED(
			j, "use a port of the Service, not its targetPort or nodePort",
			"it uses port %lld of the Service %s, which lacks that port and has %lld",
			t->to->port, health_name_object(j->a, service),
			judge_number(value_at(value_path(service, "spec.ports"), 0), "port"));
	if (t->failure == FAILURE_NONE &&
	    (value_empty(judge_list(j, "networkpolicies")) || !judge_may_search(j)))
		return UNEXPLAINED;
	return explain_backend(t, service, port);
}

/* ---- names ---- */

static struct explanation explain_absent(const struct attempt *t, const struct service_name *n,
					 const char *ns)
{
	const struct judge *j = t->j;
	const struct value *like = judge_find_anywhere(j, "services", n->service);

	if (like != NULL)
		return EXPLAINED(
			j,
			arena_printf(j->a, "use the name %s.%s", n->service,
				     metadata_namespace(j->a, like)),
			"it looks for the Service %s in the wrong namespace: that is in %s",
			n->service, metadata_namespace(j->a, like));
	if (t->failure == FAILURE_NONE)
		return UNEXPLAINED;
	if (judge_find(j, "nodes", "", t->to->host) != NULL)
		return (struct explanation){
			"it uses the name of a node, which no DNS server knows",
			"use status.hostIP, or add the name to 'hosts' in the setting 'dns'"
		};
	like = judge_find_like(j, "services", ns, n->service);
	if (like != NULL)
		return EXPLAINED(j, "correct the name",
				 "no Service has the name that it uses; a similar one is %s",
				 health_name_object(j->a, like));
	if (judge_find(j, "pods", ns, n->service) != NULL ||
	    judge_find(j, "deployments", ns, n->service) != NULL)
		return EXPLAINED(j, "create a Service for it",
				 "%s is a pod or Deployment, and only Services have DNS names",
				 n->service);
	if (n->ns[0] == '\0' && !t->to->is_certain)
		return UNEXPLAINED;
	return (struct explanation){ "no Service has the name that it uses",
				     "create the Service, or correct the name" };
}

/* The Service exists. */
static struct explanation explain_unresolved(const struct attempt *t, const struct service_name *n,
					     const struct value *service)
{
	const struct judge *j = t->j;
	const char *name = health_name_object(j->a, service);
	const struct value *member =
		judge_find(j, "pods", metadata_namespace(j->a, service), n->pod);

	if (member != NULL && !value_is(value_path(member, "spec.subdomain"), n->service))
		return EXPLAINED(j,
				 "make the StatefulSet's serviceName, or the pod's subdomain, the "
				 "name of that Service",
				 "the pod %s has no name below the Service %s", n->pod, name);
	if (n->pod[0] != '\0' && !is_headless(service))
		return EXPLAINED(j, "create it with 'clusterIP: None'",
				 "the Service %s is not headless, so its pods have no names", name);
	if (is_headless(service) && judge_endpoints(j, name, "unready") != NULL)
		return EXPLAINED(
			j, "if they need each other to become ready, set publishNotReadyAddresses",
			"the headless Service %s has no names for pods that are not ready", name);
	if (value_is(value_path(service, "spec.type"), "ExternalName"))
		return EXPLAINED(j, "give it a full name that exists",
				 "the externalName of the Service %s does not resolve", name);
	return UNEXPLAINED;
}

/* False: it is a name outside the cluster. */
static bool read_name(const struct attempt *t, struct service_name *n)
{
	const struct judge *j = t->j;

	if (!destination_split(j->a, t->to->host, n))
		return false;
	if (n->has_svc || n->ns[0] == '\0')
		return true;
	if (n->pod[0] == '\0' &&
	    judge_find(j, "services", metadata_namespace(j->a, t->pod), n->ns) != NULL &&
	    judge_find(j, "pods", metadata_namespace(j->a, t->pod), n->service) != NULL) {
		*n = (struct service_name){ n->service, n->ns, "", "" };
		return true;
	}
	/* A namespace may be named like a top-level domain, such as dev. */
	return judge_find(j, "services", n->ns, n->service) != NULL ||
	       (t->failure == FAILURE_UNRESOLVED && judge_find(j, "namespaces", "", n->ns) != NULL);
}

bool judge_is_outer_name(const struct judge *j, const struct value *pod,
			 const struct destination *to)
{
	const struct attempt t = { j, pod, NULL, to, FAILURE_UNRESOLVED };
	struct service_name n;
	struct ip ip;

	if (ip_parse(BYTES_STR(to->host), &ip) || read_name(&t, &n))
		return false;
	if (strchr(to->host, '.') != strrchr(to->host, '.'))
		return true;
	/* Two labels may be a Service and a misspelt namespace. */
	return judge_find_anywhere(j, "services", n.service) == NULL;
}

static struct explanation explain_outer_name(const struct attempt *t)
{
	const char *last = strrchr(t->to->host, '.');

	if (t->failure == FAILURE_SILENT && t->to->is_certain)
		return judge_explain_dropped(t->j, t->pod, NULL, "", t->to->port);
	if (t->failure != FAILURE_UNRESOLVED || last == NULL)
		return UNEXPLAINED;
	if (strstr(t->to->host, ".cluster.local") != NULL)
		return (struct explanation){
			"the name that it uses is not of the form NAME.NAMESPACE.svc.DOMAIN",
			"correct the name"
		};
	if (strcmp(last, ".local") == 0 || strcmp(last, ".lan") == 0 ||
	    strcmp(last, ".internal") == 0 || strcmp(last, ".home") == 0)
		return (struct explanation){
			"it cannot resolve a name of the local network: pods use neither mDNS nor "
			"the node's /etc/hosts, only its DNS servers",
			"add the name to 'hosts', or its server to 'forward', in the setting 'dns'"
		};
	return UNEXPLAINED;
}

static struct explanation explain_name(const struct attempt *t)
{
	const struct judge *j = t->j;
	const char *domain = judge_text(j, t->machine, "network.clusterDomain"),
		   *other_dns = judge_name_other_dns(t->pod), *ns;
	const bool has_resolved = t->failure == FAILURE_REFUSED || t->failure == FAILURE_SILENT;
	/* With servers, domains or names of its own, a pod may know anything. */
	const bool may_know_more = t->failure == FAILURE_NONE &&
				   (value_path(t->pod, "spec.dnsConfig.nameservers") != NULL ||
				    value_path(t->pod, "spec.dnsConfig.searches") != NULL ||
				    value_path(t->pod, "spec.hostAliases") != NULL);
	const struct value *service;
	struct service_name n;

	if (!read_name(t, &n))
		return explain_outer_name(t);
	ns = n.ns[0] != '\0' ? n.ns : metadata_namespace(j->a, t->pod);
	service = judge_find(j, "services", ns, n.service);
	if (has_resolved || may_know_more || judge_lacks_namespace(j, ns))
		return service != NULL ? explain_service(t, service) : UNEXPLAINED;
	if (other_dns != NULL &&
	    (service != NULL || (n.has_svc && t->failure == FAILURE_UNRESOLVED)))
		return (struct explanation){
			"it does not ask the cluster DNS for the name of a Service", other_dns
		};
	if (n.domain[0] != '\0' && domain[0] != '\0' && strcmp(n.domain, domain) != 0) {
		/* Another cluster may have that domain. */
		if (t->failure == FAILURE_NONE && strcmp(n.domain, "cluster.local") != 0)
			return UNEXPLAINED;
		return EXPLAINED(
			j, "end the name with .svc",
			"it names a Service with another domain than the cluster's, which is %s",
			domain);
	}
	if (service == NULL)
		return judge_list(j, "services") != NULL ? explain_absent(t, &n, ns) : UNEXPLAINED;
	return t->failure == FAILURE_NONE ? explain_service(t, service)
					  : explain_unresolved(t, &n, service);
}

/* ---- addresses ---- */

static struct explanation explain_localhost(const struct attempt *t)
{
	const struct value *sockets = judge_sockets(t->j, t->pod);

	if (t->failure != FAILURE_REFUSED || value_true(value_path(t->pod, "spec.hostNetwork")))
		return UNEXPLAINED;
	VALUE_FOR(s, sockets)
		if (judge_number(s, "port") == t->to->port)
			return UNEXPLAINED;
	if (t->to->port == DNS_PORT)
		return (struct explanation){
			"its resolv.conf names a server on localhost, which is the pod itself",
			"use the dnsPolicy ClusterFirst, or correct 'resolvConf'"
		};
	return (struct explanation){
		"it connects to localhost, which is the pod itself, and nothing listens there",
		"give it the name of the server's Service"
	};
}

static struct explanation explain_route(const struct attempt *t, const struct ip *ip)
{
	struct cidr network;

	VALUE_FOR(route, value_get(t->machine, "routes"))
		if (judge_is_virtual_device(value_get_bytes(route, "device")) &&
		    !value_same_text(route, t->machine, "device") &&
		    cidr_parse(value_get_bytes(route, "to"), &network) && cidr_has(&network, ip))
			return EXPLAINED(t->j, "give that bridge another network",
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

	if (judge_listens(sockets, "TCP", t->to->port)) {
		if (value_empty(value_get(machine, "filters")) ||
		    judge_find_egress_policy(j, t->pod) != NULL)
			return UNEXPLAINED;
		return EXPLAINED(j, judge_suspect_firewall(j, machine, "open the port for pods"),
				 "port %lld of %s is open, but behind that node's firewall",
				 t->to->port, name);
	}
	VALUE_FOR(s, sockets)
		if (value_is(value_get(s, "kind"), "TCP") && judge_number(s, "port") == t->to->port)
			return EXPLAINED(j, "let it listen on the node's address",
					 "the server at port %lld of %s listens only on localhost",
					 t->to->port, name);
	return UNEXPLAINED;
}

static struct explanation explain_address(const struct attempt *t, const struct ip *ip)
{
	const struct judge *j = t->j;
	const char *text = arena_ip_text(j->a, ip), *range;
	const struct value address = value_str(text);
	const struct value *service =
		value_get(&j->addresses, arena_printf(j->a, "services %s", text));
	const struct value *server = value_get(&j->addresses, arena_printf(j->a, "pods %s", text));
	struct explanation why;

	if (ip_is_loopback(ip))
		return explain_localhost(t);
	if (t->failure == FAILURE_NONE || t->failure == FAILURE_UNRESOLVED ||
	    t->to->port == DNS_PORT || ip_is_unspecified(ip))
		return UNEXPLAINED;
	if (service != NULL)
		return explain_service(t, service);
	range = judge_name_cluster_range(j, t->machine, &address);
	if (server == NULL && range != NULL && judge_knows_all_pods(j))
		return (struct explanation){
			EXPLAIN_UNUSED_ADDRESS,
			"use the name of a Service, since addresses change; a server outside the "
			"cluster must not be in those ranges"
		};
	why = explain_node_port(t, judge_find_machine_at(j, text));
	if (why.text != NULL)
		return why;
	if (t->failure != FAILURE_SILENT)
		return UNEXPLAINED;
	why = judge_explain_dropped(j, t->pod, server, text, t->to->port);
	return why.text != NULL ? why : explain_route(t, ip);
}

struct explanation judge_explain_destination(const struct judge *j, const struct value *pod,
					     const struct destination *to, enum failure failure)
{
	const struct value *machine = judge_find_named(value_get(j->facts, "machines"),
						       judge_text(j, pod, "spec.nodeName"));
	const struct attempt t = { j, pod, machine, to, failure };
	struct ip ip;

	if (strcmp(to->host, "localhost") == 0)
		return explain_localhost(&t);
	return ip_parse(BYTES_STR(to->host), &ip) ? explain_address(&t, &ip) : explain_name(&t);
}
