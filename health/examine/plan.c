/* SPDX-License-Identifier: Apache-2.0 */
/* step: which probes each node sends. [fields: unchecked] */
#include "health/examine/plan.h"

#include "api/machinery/metadata.h"
#include "api/machinery/timestamp.h"
#include "api/machinery/tripod/diagnosis.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/ip.h"
#include "base/limits.h"
#include "daemon/client/terminal.h"
#include "health/judge.h"
#include "health/network/pod_paths.h"

#define SERVICE_PORTS   32 /* So that one Service leaves probes for the others. */
#define SERVICE_SOURCES 3  /* So many nodes connect to a Service. */
#define WATCHED_PEERS   2  /* On each side of a node, in the order of the list. */
#define ARP_SOURCES     2  /* A node hears no answer of its own. */

/* ---- objects ---- */

const struct value *health_find_object(const struct value *list, const char *ns, const char *name)
{
	VALUE_FOR(item, list)
		if (bytes_eq_str(metadata_name_bytes(item), name) &&
		    bytes_eq_str(metadata_namespace_bytes(item), ns))
			return item;
	return NULL;
}

const char *health_name_object(struct arena *a, const struct value *object)
{
	const char *ns = metadata_namespace(a, object);

	return arena_printf(a, "%s%s%s", ns, ns[0] != '\0' ? "/" : "", metadata_name(a, object));
}

const char *health_node_address(struct arena *a, const struct value *node)
{
	VALUE_FOR(address, value_path(node, "status.addresses"))
		if (value_is(value_get(address, "type"), "InternalIP"))
			return value_get_cstr(a, address, "address");
	return "";
}

struct value health_index_endpoints(struct arena *a, const struct value *facts)
{
	struct value index = value_object();

	VALUE_FOR(slice, value_path(facts, "objects.endpointslices")) {
		const char *name = arena_printf(
			a, "%s/%s", metadata_namespace(a, slice),
			value_cstr(a, metadata_label(slice, "kubernetes.io/service-name")));

		VALUE_FOR(endpoint, value_get(slice, "endpoints")) {
			const struct value *ready = value_path(endpoint, "conditions.ready");
			const char *list = ready == NULL || value_true(ready) ? "ready" : "unready";

			value_append(a,
				     value_need_list(a, value_need_object(a, &index, name), list),
				     *endpoint);
		}
	}
	return index;
}

/* The domains of the key `forward`, whose lines are "DOMAIN SERVER...". */
static struct value list_forwarded(struct arena *a, const struct value *facts)
{
	const struct value *map = value_at(value_path(facts, "objects.configmaps"), 0);
	char *rest = value_cstr(a, value_path(map, "data.forward"));
	struct value domains = value_list();

	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		line += strspn(line, " \t");
		line[strcspn(line, " \t\r#")] = '\0';
		if (line[0] != '\0')
			value_append(a, &domains, value_str(line));
	}
	return domains;
}

bool health_forwards_all(struct arena *a, const struct value *facts)
{
	const struct value domains = list_forwarded(a, facts);

	return value_list_has(&domains, BYTES_STR("."));
}

bool health_serves_ingress(struct arena *a, const struct value *facts, const struct value *ingress)
{
	const struct bytes class = ingress_class_name(ingress);

	return ingress_class_is_ours(class,
				     health_find_object(value_path(facts, "objects.ingressclasses"),
							"", arena_text(a, class)));
}

bool health_has_ingresses(struct arena *a, const struct value *facts)
{
	const char *settled =
		arena_time_text(a, judge_number(facts, "nowMs") - judge_number(facts, "graceMs"));

	VALUE_FOR(ingress, value_path(facts, "objects.ingresses"))
		if (health_serves_ingress(a, facts, ingress) &&
		    strcmp(value_cstr(a, value_path(ingress, "metadata.creationTimestamp")),
			   settled) <= 0)
			return true;
	return false;
}

bool health_is_announced(const struct value *service, const struct value *entry)
{
	return metadata_has_finalizer(service, LOAD_BALANCER_FINALIZER) &&
	       !value_is(value_get(entry, "ipMode"), "Proxy");
}

const char *health_name_backend(struct arena *a, const struct value *ingress,
				const struct value *backend)
{
	const char *port = value_cstr(a, value_path(backend, "port.name"));

	if (port[0] == '\0')
		port = arena_printf(a, "%lld", judge_number(backend, "port.number"));
	return arena_printf(a, "%s/%s:%s", metadata_namespace(a, ingress),
			    value_get_cstr(a, backend, "name"), port);
}

/* ---- probes ---- */

struct planner {
	struct arena *a;
	const struct value *facts, *machines;
	enum health_depth depth;
	struct value nodes; /* For each machine. */
	struct value plans; /* Likewise. */
};

static void add_probe(struct planner *p, size_t from, const char *type, const char *target,
		      const char *address, int64_t port)
{
	struct value *plan = value_item(&p->plans, from);

	if (plan->len < LIMIT_DIAGNOSIS_PROBES)
		value_append(p->a, plan,
			     OBJECT_OF(p->a, { "type", value_str(type) },
				       { "target", value_str(target) },
				       { "address", value_str(address) },
				       { "port", value_int(port) }));
}

static bool is_source(const struct planner *p, size_t i)
{
	const struct value *machine = value_at(p->machines, i);

	return value_true(value_get(machine, "ready")) && value_get(machine, "error") == NULL;
}

static const char *name_machine(const struct planner *p, size_t i)
{
	return value_get_cstr(p->a, value_at(p->machines, i), "name");
}

static const char *find_address(const struct planner *p, size_t i)
{
	return health_node_address(p->a, value_at(&p->nodes, i));
}

static bool pod_has_family(const struct planner *p, size_t i, const char *address)
{
	VALUE_FOR(own, value_path(value_at(p->machines, i), "pod.addresses"))
		if ((strchr(value_cstr(p->a, own), ':') == NULL) == (strchr(address, ':') == NULL))
			return true;
	return false;
}

static void plan_pair(struct planner *p, size_t from, size_t to)
{
	const size_t count = p->plans.len, distance = (to + count - from) % count;
	const char *name = name_machine(p, to);
	const int64_t port = judge_number(value_at(&p->nodes, to),
					  "status.daemonEndpoints.kubeletEndpoint.Port");

	if (p->depth == HEALTH_WATCH && min(distance, count - distance) > WATCHED_PEERS)
		return;
	add_probe(p, from, "host", name, find_address(p, to), port);
	if (!is_source(p, to) && distance <= WATCHED_PEERS)
		add_probe(p, from, "agent", name, find_address(p, to), port);
	VALUE_FOR(item, value_path(value_at(p->machines, to), "pod.addresses")) {
		const char *address = value_cstr(p->a, item);

		if (!is_source(p, to) || !pod_has_family(p, from, address))
			continue;
		add_probe(p, from, "tcp", name, address, DIAGNOSIS_PORT);
		add_probe(p, from, "echo", name, address, DIAGNOSIS_PORT);
		add_probe(p, from, "large", name, address, DIAGNOSIS_PORT);
	}
}

static void plan_dns(struct planner *p, size_t from)
{
	const struct value domains = list_forwarded(p->a, p->facts);
	const struct value *m = value_at(p->machines, from);

	add_probe(p, from, "dns", "", "", 0);
	add_probe(p, from, "zone", ".", "", 0);
	VALUE_FOR(domain, &domains)
		if (!bytes_has_prefix(value_bytes(domain), BYTES_STR(".")))
			add_probe(p, from, "zone", value_cstr(p->a, domain), "", 0);
	VALUE_FOR(domain, value_get(m, "searches"))
		add_probe(p, from, "search", value_cstr(p->a, domain), "", 0);
	if (!value_empty(value_get(m, "resolvers")))
		add_probe(p, from, "search", HEALTH_NO_DOMAIN, "", 0);
	VALUE_FOR(server, value_get(m, "resolvers")) {
		add_probe(p, from, "resolver", value_cstr(p->a, server), "", 0);
		if (pod_has_family(p, from, value_cstr(p->a, server)))
			add_probe(p, from, "outside", value_cstr(p->a, server), "", 0);
	}
}

static void plan_proxy(struct planner *p, size_t from, size_t to)
{
	const int64_t port = value_integer(value_get(value_at(p->machines, to), "ingressPort"));

	if (port > 0 && is_source(p, to) &&
	    value_is(metadata_label(value_at(&p->nodes, to), INGRESS_NODE_LABEL), "true"))
		add_probe(p, from, "ingress", name_machine(p, to), find_address(p, to), port);
}

static void plan_machine(struct planner *p, size_t from, bool has_ingresses)
{
	const size_t next = (from + 1) % p->plans.len;

	plan_dns(p, from);
	for (size_t to = 0; to < p->plans.len; to++)
		if (to != from)
			plan_pair(p, from, to);
	if (has_ingresses)
		plan_proxy(p, from, from);
	if (p->depth == HEALTH_WATCH)
		return;
	add_probe(p, from, "arp", name_machine(p, from), find_address(p, from), 0);
	if (next == from)
		return;
	add_probe(p, from, "arp", name_machine(p, next), find_address(p, next), 0);
	if (has_ingresses)
		plan_proxy(p, from, next);
}

/* Only this endpoint is behind the node's input chain, and the Service may choose another. */
static void plan_own_api(struct planner *p, const struct value *slice, size_t from)
{
	const char *address = find_address(p, from);

	if (!is_source(p, from) || !pod_has_family(p, from, address))
		return;
	VALUE_FOR(endpoint, value_get(slice, "endpoints"))
		if (value_list_has(value_get(endpoint, "addresses"), BYTES_STR(address)))
			add_probe(p, from, "tcp", HEALTH_OWN_API, address,
				  judge_number(value_at(value_get(slice, "ports"), 0), "port"));
}

/* From one machine to the next, which is the way of a client. */
static void plan_node_ports(struct planner *p, const struct value *service, size_t from)
{
	const size_t to = (from + 1) % p->plans.len;

	if (to == from || !is_source(p, to) ||
	    value_is(value_path(service, "spec.externalTrafficPolicy"), "Local"))
		return;
	VALUE_FOR(port, value_path(service, "spec.ports"))
		if (value_is(value_get(port, "protocol"), "TCP") &&
		    !value_empty(value_get(port, "nodePort")))
			add_probe(p, from, "host", health_name_object(p->a, service),
				  find_address(p, to), value_integer(value_get(port, "nodePort")));
}

static bool may_connect(const struct planner *p, const struct value *service)
{
	const struct value *only = value_get(p->facts, "probedNamespaces");

	return p->depth == HEALTH_DOCTOR &&
	       (only == NULL || value_get_key(only, metadata_namespace_bytes(service)) != NULL);
}

/* Every node connects to the API. For the other Services, the nodes take turns. */
static void plan_service(struct planner *p, const struct value *service, size_t turn)
{
	const char *name = health_name_object(p->a, service),
		   *address = value_cstr(p->a, value_path(service, "spec.clusterIP"));
	const bool is_api = strcmp(name, HEALTH_API_SERVICE) == 0;
	size_t left = is_api ? p->plans.len : SERVICE_SOURCES;
	struct ip ip;

	if (!ip_parse(BYTES_STR(address), &ip) || (!is_api && !may_connect(p, service)) ||
	    value_is(value_path(service, "spec.internalTrafficPolicy"), "Local"))
		return;
	for (size_t i = 0; i < p->plans.len && left > 0; i++) {
		const size_t at = (turn + i) % p->plans.len;
		const bool has_pod = value_path(value_at(p->machines, at), "pod.addresses") != NULL;
		size_t ports = 0;

		if (!is_source(p, at) || (has_pod && !pod_has_family(p, at, address)))
			continue;
		left--;
		VALUE_FOR(port, value_path(service, "spec.ports"))
			if (value_is(value_get(port, "protocol"), "TCP") && ports++ < SERVICE_PORTS)
				add_probe(p, at, "tcp", name, address,
					  value_integer(value_get(port, "port")));
		if (is_api && p->depth != HEALTH_WATCH)
			add_probe(p, at, "host", name, address,
				  value_integer(value_get(
					  value_at(value_path(service, "spec.ports"), 0), "port")));
		plan_node_ports(p, service, at);
	}
}

static void plan_balancer(struct planner *p, const struct value *service)
{
	size_t left = ARP_SOURCES;

	for (size_t from = 0; from < p->plans.len && left > 0; from++) {
		if (!is_source(p, from))
			continue;
		left--;
		VALUE_FOR(entry, value_path(service, "status.loadBalancer.ingress")) {
			const char *address = value_get_cstr(p->a, entry, "ip");

			if (health_is_announced(service, entry))
				add_probe(p, from, "arp", address, address, 0);
		}
	}
}

/* The keys are the names of the backends of Tripod's Ingresses. */
static struct value index_backends(const struct planner *p)
{
	struct value names = value_object();

	VALUE_FOR(ingress, value_path(p->facts, "objects.ingresses")) {
		const struct value *backend = value_path(ingress, "spec.defaultBackend.service");

		if (!health_serves_ingress(p->a, p->facts, ingress))
			continue;
		if (backend != NULL)
			value_set(p->a, &names, health_name_backend(p->a, ingress, backend),
				  value_bool(true));
		VALUE_FOR(rule, value_path(ingress, "spec.rules"))
			VALUE_FOR(path, value_path(rule, "http.paths")) {
				backend = value_path(path, "backend.service");
				value_set(p->a, &names, health_name_backend(p->a, ingress, backend),
					  value_bool(true));
			}
	}
	return names;
}

static void plan_protocol(struct planner *p, const char *backend, const struct value *service,
			  int64_t port)
{
	const char *address = value_cstr(p->a, value_path(service, "spec.clusterIP"));

	for (size_t from = 0; from < p->plans.len; from++) {
		if (is_source(p, from)) {
			add_probe(p, from, "protocol", backend, address, port);
			return;
		}
	}
}

/* Only ports that expect HTTP get any bytes. These probes come last, so that they displace no others. */
static void plan_backends(struct planner *p)
{
	const struct value backends = index_backends(p);

	VALUE_FOR(service, value_path(p->facts, "objects.services")) {
		const char *name = health_name_object(p->a, service);

		if (!may_connect(p, service))
			continue;
		VALUE_FOR(port, value_path(service, "spec.ports")) {
			const long long number = judge_number(port, "port");
			const char *by_number = arena_printf(p->a, "%s:%lld", name, number);
			const char *by_name = arena_printf(p->a, "%s:%s", name,
							   value_get_cstr(p->a, port, "name"));

			if (value_get(&backends, by_number) != NULL)
				plan_protocol(p, by_number, service, number);
			if (value_get(&backends, by_name) != NULL)
				plan_protocol(p, by_name, service, number);
		}
	}
}

struct value health_plan_probes(struct arena *a, const struct value *facts, enum health_depth depth)
{
	struct planner p = { a,     facts,        value_get(facts, "machines"),
			     depth, value_list(), value_list() };
	const struct value endpoints = health_index_endpoints(a, facts);
	const bool has_ingresses = health_has_ingresses(a, facts);
	const struct value *api = health_find_object(value_path(facts, "objects.endpointslices"),
						     "default", "kubernetes");
	size_t turn = 0;

	VALUE_FOR(m, p.machines) {
		const struct value *node = health_find_object(value_path(facts, "objects.nodes"),
							      "", value_get_cstr(a, m, "name"));

		value_append(a, &p.nodes, node != NULL ? *node : value_null());
		value_append(a, &p.plans, value_list());
	}
	for (size_t from = 0; from < p.plans.len; from++)
		if (is_source(&p, from))
			plan_machine(&p, from, has_ingresses);
	for (size_t from = 0; from < p.plans.len && depth == HEALTH_DOCTOR; from++)
		plan_own_api(&p, api, from);
	if (depth != HEALTH_WATCH)
		pod_paths_plan(a, facts, &p.plans);
	VALUE_FOR(service, value_path(facts, "objects.services")) {
		if (value_get(value_get(&endpoints, health_name_object(a, service)), "ready") !=
		    NULL)
			plan_service(&p, service, turn++);
		if (depth == HEALTH_DOCTOR)
			plan_balancer(&p, service);
	}
	if (depth == HEALTH_DOCTOR)
		plan_backends(&p);
	return p.plans;
}
