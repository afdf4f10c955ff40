/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: findings about Services: first what their selectors and ports show, then the connections that
 * nodes have tried, unless something else explains those. [fields: unchecked]
 */
#include <fnmatch.h>

#include "api/machinery/codec/json.h"
#include "base/ip.h"
#include "health/judge.h"

#define COMPARED_MAX 256

static void report_service(struct judge *j, const struct value *service, struct finding f)
{
	f.level = FINDING_WARNING;
	f = judge_about(j, "services", service, f);
	f.advice = judge_describe(j, f.advice, "service", service);
	judge_add(j, f);
	judge_blame(j, "service", f.where);
}

/* ---- selectors ---- */

/* Workloads count, since they may be scaled to zero. */
static const struct value *find_selected(const struct judge *j, const struct value *service,
					 const char *ns)
{
	static const char *const kinds[][2] = {
		{ "deployments", "spec.template" },
		{ "statefulsets", "spec.template" },
		{ "daemonsets", "spec.template" },
		{ "jobs", "spec.template" },
		{ "cronjobs", "spec.jobTemplate.spec.template" },
		{ "pods", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(kinds); i++)
		VALUE_FOR(item, judge_list_in(j, kinds[i][0], ns)) {
			const struct value *pod =
				kinds[i][1] != NULL ? value_path(item, kinds[i][1]) : item;

			if (judge_has_labels(value_path(service, "spec.selector"),
					     metadata_labels(pod)))
				return item;
		}
	return NULL;
}

const char *judge_mention_scale(const struct judge *j, const struct value *service)
{
	const struct value *workload, *replicas;

	if (value_empty(value_path(service, "spec.selector")) || !judge_may_search(j))
		return "";
	workload = find_selected(j, service, metadata_namespace(j->a, service));
	replicas = value_path(workload, "spec.replicas");
	if (replicas == NULL || value_integer(replicas) != 0)
		return "";
	return arena_printf(j->a, ", since the workload %s is scaled to zero",
			    metadata_name(j->a, workload));
}

/*
 * Operators of databases make a Service for each role, also for replicas where there are none. The
 * rest of such a selector is right if another Service has it too, and has ready pods.
 */
static bool selects_vacant_role(const struct judge *j, const struct value *service)
{
	const struct value *selector = value_path(service, "spec.selector");
	const struct value *others =
		judge_list_in(j, "services", metadata_namespace(j->a, service));
	struct value rest = value_object();
	scoped_arena a = { 0 };

	for (size_t i = 0; i < value_member_count(selector); i++) {
		const struct member *m = value_member_at(selector, i);

		if (fnmatch("*role", arena_text(&a, member_key(m)), FNM_CASEFOLD) != 0)
			value_set_key(&a, &rest, member_key(m), m->value);
	}
	if (rest.len == 0 || rest.len == value_member_count(selector) || !judge_may_search(j))
		return false;
	for (size_t i = 0; i < value_item_count(others) && i < COMPARED_MAX; i++) {
		const struct value *other = value_item(others, i);

		if (judge_has_labels(&rest, value_path(other, "spec.selector")) &&
		    judge_endpoints(j, health_name_object(&a, other), "ready") != NULL)
			return true;
	}
	return false;
}

static void judge_selector(struct judge *j, const struct value *service)
{
	struct finding f = { CHECK_ServiceWithoutPods,
			     .text = "the selector matches no pod and no workload",
			     .advice = "correct it, or delete the Service" };
	const char *near;

	if (value_get(j->facts, "unread") != NULL || selects_vacant_role(j, service) ||
	    find_selected(j, service, metadata_namespace(j->a, service)) != NULL)
		return;
	f.detail = arena_json_text(j->a, value_path(service, "spec.selector"));
	f.cause = health_name_object(j->a, service);
	VALUE_FOR(ns, judge_knows_all_pods(j) ? judge_list(j, "namespaces") : NULL) {
		scoped_free char *name = mem_text(metadata_name_bytes(ns));

		if (find_selected(j, service, name) == NULL)
			continue;
		f = finding_quote(f, QUOTES_CLUSTER);
		f.text = arena_printf(j->a,
				      "the selector matches no pod and no workload in its "
				      "namespace, but some in %s",
				      name);
		f.advice = "correct it, or create the Service in that namespace";
		break;
	}
	near = judge_name_near_labels(j, value_path(service, "spec.selector"),
				      judge_list_in(j, "pods", metadata_namespace(j->a, service)));
	if (near != NULL)
		f.text = arena_printf(j->a, "%s; the pod %s", f.text, near);
	report_service(j, service, f);
}

static void judge_no_endpoints(struct judge *j, const struct value *service)
{
	/* Each node answers for kube-dns itself. */
	const bool is_of_system = bytes_eq_str(metadata_namespace_bytes(service), "kube-system");

	if (!value_empty(value_path(service, "spec.selector")))
		judge_selector(j, service);
	else if (judge_list(j, "endpointslices") != NULL &&
		 !value_is(value_path(service, "spec.clusterIP"), "None") &&
		 metadata_controller(service) == NULL && !is_of_system)
		report_service(j, service,
			       (struct finding){ CHECK_ServiceWithoutPods,
						 .text = "has neither a selector nor endpoints",
						 .advice =
							 "add a selector, or an EndpointSlice with "
							 "the label kubernetes.io/service-name" });
}

/* ---- ports ---- */

const struct value *judge_find_port(const struct value *pod, const struct value *wanted,
				    const struct value *protocol)
{
	static const char *const lists[] = { "spec.containers", "spec.initContainers" };

	for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
		VALUE_FOR(c, value_path(pod, lists[i]))
			VALUE_FOR(port, value_get(c, "ports")) {
				const bool fits = wanted->type == VALUE_STRING
							  ? bytes_eq(value_get_bytes(port, "name"),
								     value_bytes(wanted))
							  : judge_number(port, "containerPort") ==
								    value_integer(wanted);

				if (fits &&
				    (protocol == NULL || bytes_eq(value_get_bytes(port, "protocol"),
								  value_bytes(protocol))))
					return port;
			}
	return NULL;
}

static const struct value *find_target(const struct value *service_port)
{
	const struct value *target = value_get(service_port, "targetPort");

	return target != NULL ? target : value_get(service_port, "port");
}

int64_t judge_resolve_port(const struct value *service_port, const struct value *pod)
{
	const struct value *target = find_target(service_port);

	if (target != NULL && target->type == VALUE_STRING)
		return judge_number(judge_find_port(pod, target, NULL), "containerPort");
	return value_integer(target);
}

static struct value list_ready_pods(const struct judge *j, const char *service)
{
	struct value pods = value_list();

	VALUE_FOR(endpoint, judge_endpoints(j, service, "ready")) {
		const struct value *pod = judge_find_target(j, service, endpoint);

		if (pod != NULL)
			value_append(j->a, &pods, *pod);
	}
	return pods;
}

/* Containers need not declare their ports, so only a name or another protocol proves a fault. */
static void judge_port(struct judge *j, const struct value *service, const struct value *port,
		       const struct value *pods)
{
	const struct value *target = find_target(port), *protocol = value_get(port, "protocol"),
			   *other = NULL;
	struct finding f = { CHECK_ServiceMisdirected };

	if (target == NULL || pods->len == 0 ||
	    pods->len < value_count(judge_endpoints(j, health_name_object(j->a, service), "ready")))
		return;
	VALUE_FOR(pod, pods) {
		if (judge_find_port(pod, target, protocol) != NULL)
			return;
		other = judge_find_port(pod, target, NULL);
	}
	/* TCP is the default, so a declaration of it says little. */
	if (other != NULL && (target->type == VALUE_STRING || value_is(protocol, "TCP")) &&
	    value_count(value_path(service, "spec.ports")) == 1) {
		f.text = arena_printf(j->a, "port %lld is %s, but the pods declare it as %s",
				      judge_number(port, "port"), value_cstr(j->a, protocol),
				      judge_text(j, other, "protocol"));
		f.advice = "correct the protocol";
	} else if (other == NULL && target->type == VALUE_STRING) {
		f.text = arena_printf(
			j->a, "port %lld leads to the name %s, which no port of the pods has",
			judge_number(port, "port"), value_cstr(j->a, target));
		f.advice = "correct targetPort, or name the container's port";
	} else {
		return;
	}
	report_service(j, service, f);
}

static void judge_external_name(struct judge *j, const struct value *service)
{
	struct finding f = { CHECK_ServiceMisdirected,
			     .advice = "write it as NAME.NAMESPACE.svc with the cluster's domain" };
	char *domain = value_cstr(j->a, value_path(service, "spec.externalName"));
	const char *name = strsep(&domain, "."), *ns = strsep(&domain, ".") ?: "";
	struct ip ip;

	if (domain == NULL ? judge_find(j, "services", ns, name) != NULL
			   : strcmp(domain, "svc") == 0)
		f.text = "its externalName lacks the cluster's domain, and search domains do not "
			 "apply to it";
	else if (strcmp(domain ?: "", "svc.cluster.local") == 0 &&
		 judge_is_missing(j, "services", ns, name))
		f.text = "the Service of its externalName does not exist";
	/* The text would tell whether a Service exists in another namespace. */
	if (strcmp(domain ?: "", "svc") != 0 &&
	    !bytes_eq_str(metadata_namespace_bytes(service), ns))
		f.quotes = QUOTES_CLUSTER;
	if (f.text != NULL)
		report_service(j, service, f);
	if (ip_parse(value_bytes(value_path(service, "spec.externalName")), &ip))
		report_service(
			j, service,
			(struct finding){ CHECK_ServiceMisdirected,
					  .text = "its externalName is an address, which the "
						  "DNS takes for a name",
					  .advice = "use a Service without a selector, and an "
						    "EndpointSlice" });
}

/* Nodes with taints have few clients, and DaemonSets often leave them out. */
static void judge_locality(struct judge *j, const char *name, const struct value *service,
			   const char *policy, const char *clients)
{
	struct value served = value_object(), unserved = value_list();
	struct finding f = { CHECK_ServiceOnlyLocal,
			     .advice = "set it to Cluster, or run the pods on every node" };

	VALUE_FOR(endpoint, judge_endpoints(j, name, "ready"))
		value_set(j->a, &served, judge_text(j, endpoint, "nodeName"), value_bool(true));
	VALUE_FOR(node, judge_list(j, "nodes"))
		if (value_empty(value_path(node, "spec.taints")) &&
		    value_get_key(&served, metadata_name_bytes(node)) == NULL)
			value_append(j->a, &unserved, value_text(metadata_name_bytes(node)));
	if (served.len == 0 || unserved.len == 0)
		return;
	f.text = arena_printf(j->a, "its %s is Local, so %s on %s reach no pod of it", policy,
			      clients, health_join_names(j->a, &unserved));
	report_service(j, service, f);
}

static void judge_service(struct judge *j, const char *name, const struct value *service)
{
	const struct value pods = list_ready_pods(j, name);

	if (value_is(value_path(service, "spec.type"), "ExternalName"))
		judge_external_name(j, service);
	else if (value_get(&j->endpoints, name) == NULL)
		judge_no_endpoints(j, service);
	else if (value_is(value_path(service, "spec.internalTrafficPolicy"), "Local"))
		judge_locality(j, name, service, "internalTrafficPolicy", "clients");
	else if (value_is(value_path(service, "spec.type"), "NodePort") &&
		 value_is(value_path(service, "spec.externalTrafficPolicy"), "Local"))
		judge_locality(j, name, service, "externalTrafficPolicy",
			       "clients of the node port");
	VALUE_FOR(port, value_path(service, "spec.ports"))
		judge_port(j, service, port, &pods);
}

/* ---- connections ---- */

static struct value list_declared_ports(const struct judge *j, const struct value *pod)
{
	struct value numbers = value_list();

	VALUE_FOR(c, value_path(pod, "spec.containers"))
		VALUE_FOR(port, value_get(c, "ports"))
			value_append(j->a, &numbers,
				     value_str(arena_printf(j->a, "%lld",
							    judge_number(port, "containerPort"))));
	return numbers;
}

/* For a Service whose endpoints somebody else writes. */
static struct explanation explain_slices(const struct judge *j, const struct value *service,
					 const struct value *wanted)
{
	VALUE_FOR(slice, judge_list_in(j, "endpointslices", metadata_namespace(j->a, service))) {
		if (!bytes_eq(value_bytes(metadata_label(slice, "kubernetes.io/service-name")),
			      metadata_name_bytes(service)))
			continue;
		VALUE_FOR(port, value_get(slice, "ports"))
			if (value_same_text(port, wanted, "name"))
				return (struct explanation){ NULL, NULL };
	}
	return (struct explanation){ "its endpoints have no port of the same name",
				     "give the ports of Service and endpoints equal names" };
}

static struct explanation explain_refusal(const struct judge *j, const struct value *service,
					  int64_t number)
{
	const struct value pods = list_ready_pods(j, health_name_object(j->a, service));
	const struct value *pod = value_at(&pods, 0);
	const struct value declared = list_declared_ports(j, pod);
	const struct value *refusing = NULL;
	struct explanation deaf;
	struct value target;

	VALUE_FOR(port, value_path(service, "spec.ports"))
		if (judge_number(port, "port") == number)
			refusing = port;
	target = value_int(judge_resolve_port(refusing, pod));
	if (pod == NULL)
		return explain_slices(j, service, refusing);
	deaf = judge_explain_deaf(j, pod, "TCP", target.integer);
	if (deaf.text != NULL)
		return deaf;
	if (declared.len > 0 && judge_find_port(pod, &target, NULL) == NULL)
		return (struct explanation){
			arena_printf(j->a, "its targetPort is %lld, and the pods declare %s",
				     (long long)target.integer, health_join_names(j->a, &declared)),
			"set targetPort to the port of the pods"
		};
	/* No fact shows another port, so targetPort may well be right. */
	return EXPLAINED(j,
			 "if the program is still starting, give it a readinessProbe; otherwise "
			 "see in its log whether it listens at another port, or only on localhost",
			 "nothing listens at its targetPort %lld on the address of a pod",
			 (long long)target.integer);
}

/* A probe may happen to reach a pod that listens, and none is sent for UDP. */
static void judge_listeners(struct judge *j, const struct value *service)
{
	const struct value pods = list_ready_pods(j, health_name_object(j->a, service));
	const struct value *ports = value_path(service, "spec.ports"), *port = value_at(ports, 0),
			   *deaf = NULL;
	const char *protocol = judge_text(j, port, "protocol");
	const bool is_headless = value_is(value_path(service, "spec.clusterIP"), "None");
	struct finding f = { CHECK_ServiceMisdirected };
	struct explanation why = UNEXPLAINED;
	size_t listening = 0;

	VALUE_FOR(pod, &pods) {
		const int64_t target = judge_resolve_port(port, pod);

		if (judge_listens(judge_sockets(j, pod), protocol, target))
			listening++;
		else if (judge_sockets(j, pod) != NULL && target != 0 && judge_is_settled(j, pod))
			deaf = pod;
	}
	if (deaf == NULL || is_headless)
		return;
	if (listening > 0)
		why = EXPLAINED(j, "narrow the selector, or give that pod a readinessProbe",
				"its selector also matches the pod %s, which does not listen there",
				metadata_name(j->a, deaf));
	else if (value_count(ports) == 1 && strcmp(protocol, "UDP") == 0)
		why = judge_explain_deaf(j, deaf, protocol, judge_resolve_port(port, deaf));
	if (why.text == NULL)
		return;
	f.text = arena_printf(j->a, "port %lld refuses clients", judge_number(port, "port"));
	report_service(j, service, judge_because(j, f, why));
}

/* NULL: the probe says nothing about a Service. */
static const struct value *find_probed(const struct judge *j, const char *from,
				       const struct value *probe)
{
	const char *name = judge_text(j, probe, "target");

	if (!judge_probe_failed(probe) || judge_is_unfit(j, from) ||
	    strcmp(name, HEALTH_API_SERVICE) == 0 || judge_is_blamed(j, "service", name))
		return NULL;
	VALUE_FOR(endpoint, judge_endpoints(j, name, "ready"))
		if (judge_is_unfit(j, judge_text(j, endpoint, "nodeName")))
			return NULL;
	return value_get(&j->names, arena_printf(j->a, "services %s", name));
}

static struct finding mention_firewall(const struct judge *j, const struct value *machine,
				       struct finding f)
{
	f = finding_quote(f, QUOTES_CLUSTER);
	f.advice = judge_suspect_firewall(j, machine, f.advice);
	return f;
}

static void judge_connection(struct judge *j, const struct value *m, const struct value *probe)
{
	const char *from = judge_text(j, m, "name");
	const struct value *service = find_probed(j, from, probe);
	const long long port = judge_number(probe, "port");
	struct finding f = { CHECK_ServiceSilent };

	if (service == NULL)
		return;
	if (value_is(value_get(probe, "result"), "refused")) {
		f.check = CHECK_ServiceMisdirected;
		f.text = arena_printf(j->a, "port %lld refuses connections", port);
		f.advice = "check the addresses and ports of its endpoints";
		f = judge_because(j, f, explain_refusal(j, service, port));
	} else if (judge_policies_of_service(j, service)) {
		judge_blame(j, "service", health_name_object(j->a, service));
		return;
	} else {
		f.text = arena_printf(
			j->a, "port %lld does not answer, although endpoints are ready", port);
		f.advice = arena_printf(
			j->a, "check the endpoints, and firewalls between them and %s", from);
		f = mention_firewall(j, m, f);
	}
	report_service(j, service, f);
}

static void judge_node_port(struct judge *j, const struct value *m, const struct value *probe)
{
	const struct value *service = find_probed(j, judge_text(j, m, "name"), probe), *to;
	struct finding f = { CHECK_NodePortClosed };

	if (service == NULL || judge_policies_of_service(j, service))
		return;
	to = judge_find_machine_at(j, judge_text(j, probe, "address"));
	if (judge_is_unfit(j, judge_text(j, to, "name")))
		return;
	f.text = arena_printf(j->a, "its node port %lld on %s does not answer other machines",
			      judge_number(probe, "port"), judge_text(j, to, "name"));
	f.advice = "open the port in firewalls before that node";
	report_service(j, service, mention_firewall(j, to, f));
}

static void judge_probes(struct judge *j, const char *type,
			 void (*judge)(struct judge *j, const struct value *m,
				       const struct value *probe))
{
	VALUE_FOR(m, value_get(j->facts, "machines"))
		VALUE_FOR(probe, value_get(m, "probes"))
			if (value_is(value_get(probe, "type"), type))
				judge(j, m, probe);
}

void judge_services(struct judge *j)
{
	if (judge_list(j, "pods") == NULL)
		return;
	JUDGE_FOR(service, j, "services") {
		const char *name = health_name_object(j->a, service);

		if (judge_is_settled(j, service) && !judge_is_blamed(j, "service", name))
			judge_service(j, name, service);
		if (judge_is_settled(j, service) && !judge_is_blamed(j, "service", name))
			judge_listeners(j, service);
	}
	judge_probes(j, "tcp", judge_connection);
	judge_probes(j, "host", judge_node_port);
}
