/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: the network of a node.
 *
 *   services, endpointslices -> services (rows) -> rules -> nftables
 *                                               -> DNS and health ports, in edge/
 *   nodes -> node_rows -> routes -> netlink
 *                      -> rules (pod networks)
 *                      -> attach (podCIDR)
 *                      -> reach -> avoided endpoints of the services
 *                                               -> balancers -> ARP
 *   networkpolicies, namespaces, pods -> policies, which pod requests pass before attach
 *   namespaces -> pod_sources
 *
 * The kernel's state is not changed before every watch has delivered its first list, since
 * incomplete data would remove valid rules of the previous run. While no master can be reached, the
 * rules stay.
 *
 * Lost nftables tables are restored when the kernel reports it; all else is checked every CHECK_MS.
 */
#include <stdio.h>

#include "agent/edge/standby.h"
#include "agent/network/balancer/balancers.h"
#include "agent/network/dns/dns_feed.h"
#include "agent/network/firewall.h"
#include "agent/network/ingress/user.h"
#include "agent/network/master_addresses.h"
#include "agent/network/network.h"
#include "agent/network/node_lists.h"
#include "agent/network/pod/attach.h"
#include "agent/network/pod/cni_dir.h"
#include "agent/network/pod/pod_bridge.h"
#include "agent/network/pod/pod_sources.h"
#include "agent/network/pod/routing.h"
#include "agent/network/policy/policy.h"
#include "agent/network/proxy/health_ports.h"
#include "agent/network/proxy/rules.h"
#include "agent/network/reach/reach.h"
#include "agent/network/sysctl.h"
#include "agent/network/uplink.h"
#include "agent/network/wireguard/wireguard.h"
#include "api/client/events.h"
#include "base/array.h"
#include "base/closing.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/release.h"
#include "daemon/config/config_agent.h"

#define LOG_COMPONENT "network"
#define REPORTERS     3
#define CHECK_MS      2000

enum kind { KIND_SERVICES, KIND_SLICES, KIND_NODES, KIND_COUNT };

struct watch {
	struct client_watch watch; /* First member. */
	struct network *network;
	enum kind kind;
	bool synced;
	bool lists; /* Between RESET and SYNCED. */
};

struct pod_addresses {
	struct ip ips[POD_IPS_MAX];
	size_t count;
	char uid[];
};

struct network {
	struct network_config config;
	struct arena arena;           /* For paths and ranges. */
	const char *service_cidrs[2]; /* Of IPv4 and IPv6; "" = none. */
	struct cidr own_ranges[2];    /* The last podCIDRs, likewise. */
	struct uplink uplink;
	struct watch watches[KIND_COUNT];
	struct services services;
	struct node_rows nodes;
	struct worker *worker;
	struct rules *rules;
	struct reach *reach;
	struct attach *attach;
	struct policies *policies; /* NULL: network policies are disabled. */
	struct policies *observed; /* In that case, those that a provider enforces. */
	struct policy_site site;
	/* NULL: the kernel has br_netfilter, or network policies are disabled. */
	struct pod_bridge *bridge;
	struct pod_sources *sources;
	struct routing *routing;
	struct wireguard *wireguard;
	struct firewall *firewall;
	struct sysctl_needs sysctls;
	struct loop_timer check;
	struct edge_process *edge;
	struct standby *standby;
	struct dns_feed *dns;        /* NULL: the node serves no DNS. */
	struct health_ports *health; /* NULL with another service proxy. */
	struct balancers *balancers;
	struct events *events; /* NULL = none. */
	struct loop_later nodes_later;
	/* Pods and nodes of the cluster, followed by its masters and the ranges of copies. */
	struct cidr *neighbours;
	size_t neighbour_count, reserved_count;
	struct master_addresses masters;
	/* uid -> struct pod_addresses of this node's pods, since plugins may use other networks than
	 * the podCIDR. */
	struct map pods;
	bool begun, v6_prepared, was_ready, nodes_known;
	struct closing closing;
};

/* ---- nodes ---- */

static bool encrypts_pods(const struct network *n)
{
	return network_keys_backend(n->config.keys) == NETWORK_WIREGUARD;
}

static const char *get_node_address(const struct network *n, bool v6)
{
	return network_keys_address(n->config.keys, v6);
}

/* A provider may ignore the podCIDR, so only their addresses tell which pods are on this node. */
static const char **list_own_pods(const struct network *n, struct arena *a, size_t *ret_count)
{
	const char **list = arena_alloc(a, (n->pods.count + 1) * POD_IPS_MAX * sizeof(*list));
	char text[IP_TEXT_MAX];

	*ret_count = 0;
	MAP_FOR(const struct pod_addresses, pod, &n->pods) {
		for (size_t i = 0; i < pod->count; i++)
			list[(*ret_count)++] = arena_strdup(a, ip_text(&pod->ips[i], text));
	}
	return list;
}

static void report_ready(struct network *n)
{
	bool ready = network_ready(n, NULL);

	if (ready == n->was_ready)
		return;
	n->was_ready = ready;
	if (n->config.on_change != NULL)
		n->config.on_change(n->config.data);
}

/* ---- addresses ---- */

static void set_neighbours(struct network *n, const struct node_lists *l)
{
	size_t count = 0, max = l->cidr_count + l->address_count + 2;

	MAP_FOR(const struct node_row, p, &n->nodes.rows)
		max += p->ip_count;
	max += master_addresses_list(&n->masters, &n->services, NULL);
	ARRAY_RESIZE(n->neighbours, max);
	for (size_t i = 0; i < l->cidr_count; i++)
		count += cidr_parse_network(BYTES_STR(l->cidrs[i]), &n->neighbours[count]);
	for (size_t i = 0; i < l->address_count; i++)
		count += cidr_parse_network(BYTES_STR(l->addresses[i]), &n->neighbours[count]);
	MAP_FOR(const struct node_row, row, &n->nodes.rows) {
		for (size_t i = 0; i < row->ip_count; i++)
			n->neighbours[count++] = cidr_of_ip(&row->ips[i]);
	}
	n->neighbour_count = cidr_merge(n->neighbours, count);
	n->reserved_count =
		n->neighbour_count + master_addresses_list(&n->masters, &n->services,
							   n->neighbours + n->neighbour_count);
	for (int v6 = 0; v6 < 2; v6++)
		n->neighbours[n->reserved_count++] = wg_copy_range(v6);
	rules_set_reserved(n->rules, n->neighbours, n->reserved_count);
	if (n->dns != NULL)
		dns_feed_set_nodes(n->dns, n->neighbours, n->neighbour_count);
}

/* count 0: the pod was removed. */
static void set_pod_addresses(struct network *n, const char *uid, const struct ip *ips,
			      size_t count)
{
	size_t len = strlen(uid) + 1;
	struct pod_addresses *pod;

	free(map_remove(&n->pods, BYTES_STR(uid)));
	if (count == 0)
		return;
	pod = mem_alloc(sizeof(*pod) + len);
	pod->count = min(count, ARRAY_SIZE(pod->ips));
	memcpy(pod->ips, ips, pod->count * sizeof(*ips));
	memcpy(pod->uid, uid, len);
	map_set(&n->pods, BYTES_STR(pod->uid), pod);
}

/* ---- node changes ---- */

static void set_pod_bridge(struct network *n, const char *const *cidrs, size_t count)
{
	if (n->bridge == NULL)
		return;
	if (!attach_has_conf(n->attach))
		pod_bridge_set_cidrs(n->bridge, cidrs, count);
	else if (!n->begun)
		log_warn("network policies may not be enforced between pods of this node: the "
			 "kernel has no br_netfilter, and the CNI configuration was not "
			 "generated by the agent");
}

/* A standby knows more than an agent that has not reached a master. */
static void start_edge(struct network *n)
{
	if (n->health == NULL && n->dns == NULL)
		standby_clear(n->standby);
	else if (n->begun || !standby_is_serving(n->standby))
		edge_process_start(n->edge);
}

/* Waits until the addresses are known that a Service must not take over. */
static void begin_rules(struct network *n)
{
	if (n->begun || !n->services.known || !n->nodes_known)
		return;
	n->begun = true;
	rules_begin(n->rules);
	if (n->health != NULL)
		health_ports_update(n->health);
	start_edge(n);
}

static void set_rule_nodes(struct network *n, struct arena *a, const struct node_lists *l)
{
	const char *const *own = l->own;
	size_t count = l->own_count;

	rules_set_own_node(n->rules, node_rows_get(&n->nodes, n->config.keys->name));
	if (n->config.cni == CNI_MODE_EXTERNAL)
		own = list_own_pods(n, a, &count);
	rules_set_nodes(n->rules, l->cidrs, l->cidr_count, own, count, l->addresses,
			l->address_count);
}

/* A Node that is registered again may get another podCIDR, and another node its former one. */
static void set_own_range(struct network *n, bool v6, const char *text)
{
	struct cidr own, former = { 0 };
	scoped_err struct err *e = NULL;

	if (!cidr_parse_network(BYTES_STR(text), &own) || cidr_contains(&n->own_ranges[v6], &own) ||
	    attach_has_conf(n->attach))
		return;
	n->own_ranges[v6] = own;
	e = pod_bridge_leave_former(n->config.dir, &own, &former);
	if (e != NULL)
		log_warn("cannot remove the addresses of a former podCIDR", LOG_ERR(e));
	if (former.ip.len != 0)
		log_warn("the node has a new podCIDR; its pods restart with new addresses",
			 LOG_STR("podCIDR", text));
	if (n->config.on_pod_range != NULL)
		n->config.on_pod_range(n->config.data, v6, &former);
}

static void update_nodes(struct network *n)
{
	const struct node_row *own = node_rows_get(&n->nodes, n->config.keys->name);
	const char *own_v6;
	struct node_lists l;
	scoped_arena a = { 0 };

	if (!n->watches[KIND_NODES].synced || n->closing.has_begun)
		return;
	node_lists_gather(&n->nodes, n->config.keys, !encrypts_pods(n), &a, &l);
	set_neighbours(n, &l);
	for (int v6 = 0; v6 < 2; v6++)
		set_own_range(n, v6, node_lists_find_cidr(l.own, l.own_count, v6));
	own_v6 = node_lists_find_cidr(l.own, l.own_count, true);
	routing_set_nodes(n->routing, node_lists_find_cidr(l.own, l.own_count, false), own_v6,
			  l.routes, l.route_count);
	set_rule_nodes(n, &a, &l);
	policies_set_site(network_policies(n), &n->site);
	if (own_v6[0] != '\0' && !n->v6_prepared && !attach_has_conf(n->attach)) {
		pod_bridge_prepare_v6();
		n->v6_prepared = true;
	}
	if (l.own_count > 0) {
		set_pod_bridge(n, l.own, l.own_count);
		attach_set_cidrs(n->attach, l.own, l.own_count);
	}
	services_set_zone(&n->services, BYTES_STR(own == NULL ? "" : own->zone));
	if (n->health != NULL)
		health_ports_set_leaving(n->health, own != NULL && own->leaving);
	n->nodes_known = true;
	rules_update(n->rules);
	begin_rules(n);
	if (n->begun)
		reach_update_peers(n->reach);
	balancers_set_node(n->balancers, own != NULL && (own->leaving || own->excluded),
			   n->neighbours, n->reserved_count);
	report_ready(n);
}

static void on_nodes_later(struct loop_later *later)
{
	update_nodes(container_of(later, struct network, nodes_later));
}

void network_set_virtual_ips(struct network *n, const char *ip, const char *other)
{
	if (!n->closing.has_begun && master_addresses_set_virtual(&n->masters, ip, other))
		loop_later(n->config.loop, &n->nodes_later, on_nodes_later);
}

void network_set_connected(struct network *n, bool has_master)
{
	if (!n->closing.has_begun)
		balancers_set_connected(n->balancers, has_master);
}

/* ---- watches ---- */

static void on_synced(struct watch *w)
{
	struct network *n = w->network;

	switch (w->kind) {
	case KIND_SERVICES:
		services_sweep(&n->services);
		break;
	case KIND_SLICES:
		services_sweep_slices(&n->services);
		break;
	default:
		if (n->dns != NULL)
			dns_feed_sweep_nodes(n->dns);
		node_rows_sweep(&n->nodes);
		break;
	}
	w->synced = true;
	n->services.known = n->watches[KIND_SERVICES].synced && n->watches[KIND_SLICES].synced;
	update_nodes(n); /* EndpointSlices contain the masters. */
}

static void on_reset(struct watch *w)
{
	if (w->kind == KIND_SERVICES)
		services_mark(&w->network->services);
	else if (w->kind == KIND_SLICES)
		services_mark_slices(&w->network->services);
	else
		node_rows_mark(&w->network->nodes);
}

static void note_node_change(struct network *n, const char *name)
{
	if (n->dns != NULL)
		dns_feed_note_node(n->dns, name);
	loop_later(n->config.loop, &n->nodes_later, on_nodes_later);
}

static void on_put(struct watch *w, const struct client_event *event)
{
	struct network *n = w->network;
	struct value object;
	scoped_arena a = { 0 };

	if (!client_event_read(&a, event, &object))
		return;
	if (w->kind == KIND_SERVICES)
		services_put(&n->services, &object);
	else if (w->kind == KIND_SLICES)
		rules_measure(n->rules, services_put_slice(&n->services, &object) * 1000);
	else if (node_rows_put(&n->nodes, &object))
		note_node_change(n, event->name);
}

static void on_delete(struct watch *w, const struct client_event *event)
{
	struct network *n = w->network;
	char key[512];

	snprintf(key, sizeof(key), "%s/%s", event->ns, event->name);
	if (w->kind == KIND_SERVICES)
		services_remove(&n->services, BYTES_STR(key));
	else if (w->kind == KIND_SLICES)
		services_remove_slice(&n->services, BYTES_STR(key));
	else if (node_rows_remove(&n->nodes, BYTES_STR(event->name)))
		note_node_change(n, event->name);
}

/* A list is not in the order of revisions. */
static void note_slice_revision(struct watch *w, const struct client_event *event)
{
	struct services *s = &w->network->services;

	if (event->type == CLIENT_RESET || event->type == CLIENT_SYNCED)
		w->lists = event->type == CLIENT_RESET;
	if (event->type == CLIENT_PUT || event->type == CLIENT_DELETE)
		s->changed_revision = max(s->changed_revision, event->revision);
	if (!w->lists && event->type != CLIENT_PROGRESS)
		s->known_revision = event->revision;
}

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct watch *w = (struct watch *)watch;
	bool masters = w->kind == KIND_SLICES && event->type != CLIENT_SYNCED &&
		       strcmp(event->ns, "default") == 0 && strcmp(event->name, MASTERS_SLICE) == 0;

	if (w->kind == KIND_SLICES)
		note_slice_revision(w, event);
	switch (event->type) {
	case CLIENT_RESET:
		on_reset(w);
		return;
	case CLIENT_PUT:
		on_put(w, event);
		break;
	case CLIENT_DELETE:
		on_delete(w, event);
		break;
	case CLIENT_SYNCED:
		on_synced(w);
		break;
	case CLIENT_PROGRESS:
		return;
	}
	if (w->kind == KIND_NODES)
		return;
	if (masters)
		loop_later(w->network->config.loop, &w->network->nodes_later, on_nodes_later);
	if (w->network->dns != NULL)
		dns_feed_note(w->network->dns, event, w->kind == KIND_SLICES);
	if (w->network->begun && w->network->health != NULL)
		health_ports_update(w->network->health);
	reach_update_endpoints(w->network->reach);
	rules_update(w->network->rules);
	balancers_update(w->network->balancers);
	if (w->network->config.on_services != NULL)
		w->network->config.on_services(w->network->config.data);
}

static void start_watches(struct network *n)
{
	static const struct client_target targets[KIND_COUNT] = {
		[KIND_SERVICES] = { "", "v1", "services", "", "", "" },
		[KIND_SLICES] = { "discovery.k8s.io", "v1", "endpointslices", "", "", "" },
		[KIND_NODES] = { "", "v1", "nodes", "", "", "" },
	};
	static const char *const fields[KIND_COUNT] = { [KIND_NODES] = NODE_ROW_FIELDS };

	for (size_t i = 0; i < KIND_COUNT; i++) {
		n->watches[i] = (struct watch){ .watch = { .target = targets[i],
							   .only_changes_of = fields[i],
							   .on_event = on_event },
						.network = n,
						.kind = (enum kind)i };
		client_watch(n->config.client, &n->watches[i].watch);
	}
}

/* ---- open and close ---- */

/* "10.96.0.0/12,fd00:10:96::/112", or only one of them, in any order. */
static void split_service_cidrs(struct network *n, const char *text)
{
	n->service_cidrs[0] = n->service_cidrs[1] = "";
	while (text[0] != '\0') {
		const char *cidr = arena_strndup(&n->arena, text, strcspn(text, ","));

		n->service_cidrs[strchr(cidr, ':') != NULL] = cidr;
		text += strlen(cidr);
		text += text[0] == ',';
	}
}

/* The directory of CNI configurations; NULL = none. */
static const char *find_cni_conf(const struct network_config *c)
{
	if (c->keys->cni_conf != NULL && c->keys->cni_conf[0] != '\0')
		return c->keys->cni_conf;
	return c->cni == CNI_MODE_BUILTIN ? NULL : CNI_DIR_DEFAULT;
}

static void set_host_ports(void *data, const char *uid, const struct ip *pods, size_t pod_count,
			   const struct proxy_host_port *ports, size_t count)
{
	struct network *n = data;

	set_pod_addresses(n, uid, pods, pod_count);
	rules_set_host_ports(n->rules, uid, pods, pod_count, ports, count);
	if (n->config.cni == CNI_MODE_EXTERNAL && !n->closing.has_begun)
		loop_later(n->config.loop, &n->nodes_later, on_nodes_later);
}

/* Other plugins than ours may give a pod further addresses. */
static void set_result(void *data, const char *ns, const char *uid, const struct value *result)
{
	struct network *n = data;
	const struct pod_addresses *pod = map_get(&n->pods, BYTES_STR(uid));

	if (n->dns != NULL)
		dns_feed_set_pod(n->dns, uid, ns, pod == NULL ? NULL : pod->ips,
				 pod == NULL ? 0 : pod->count);
	pod_sources_set(n->sources, ns, uid, attach_has_conf(n->attach) ? NULL : result);
}

static bool await_source_rules(void *data, struct pod_sources_wait *w)
{
	const struct network *n = data;

	return pod_sources_await(n->sources, w);
}

static void open_balancers(struct network *n)
{
	struct balancers_config config = { .loop = n->config.loop,
					   .client = n->config.client,
					   .clock = n->config.clock,
					   .keys = n->config.keys,
					   .dir = n->config.dir,
					   .device = n->uplink.device,
					   .nodes = &n->nodes,
					   .services = &n->services,
					   .rules = n->rules,
					   .setup = n->config.setup,
					   .on_addresses = n->config.on_balancers,
					   .data = n->config.data };

	ip_parse(BYTES_STR(get_node_address(n, get_node_address(n, false) == NULL)), &config.node);
	config.link = n->uplink.links[ip_is_v6(&config.node)];
	n->balancers = balancers_new(&config);
}

const char *network_dns_endpoint(const struct network *n)
{
	const struct network_config *c = &n->config;

	if (c->keys->cluster_dns[0] == '\0' ||
	    (c->cni != CNI_MODE_EXTERNAL && !network_keys_have_external_proxy(c->keys)))
		return NULL;
	return get_node_address(n, strchr(c->keys->cluster_dns, ':') != NULL);
}

/* One process serves DNS and health ports. The DNS is first, since a standby gets only so many sockets. */
static void open_edge(struct network *n)
{
	const struct network_config *c = &n->config;

	n->standby = standby_new(c->loop, c->keys, c->dir, EDGE_SERVICES);
	n->edge = edge_process_new(
		&(struct edge_process_config){ .loop = c->loop,
					       .setup = c->setup,
					       .role = EDGE_SERVICES,
					       .standby = n->standby,
					       .title = "process of DNS and health ports" });
	if (c->keys->cluster_dns[0] != '\0')
		n->dns = dns_feed_open(&(struct dns_feed_config){
			.loop = c->loop,
			.edge = n->edge,
			.standby = n->standby,
			.setup = c->setup,
			.client = c->client,
			.events = n->events,
			.services = &n->services,
			.nodes = &n->nodes,
			.dir = c->dir,
			.domain = c->keys->cluster_domain,
			.address = c->keys->cluster_dns,
			.endpoint = network_dns_endpoint(n),
			.node_addresses = { get_node_address(n, false), get_node_address(n, true) },
			.port = PROXY_DNS_PORT,
			.resolv_conf = network_keys_resolv_conf(c->keys) });
	if (!network_keys_have_external_proxy(c->keys))
		n->health = health_ports_new(c->loop, n->edge, n->standby, &n->services, n->rules,
					     c->setup, get_node_address(n, true) != NULL);
	network_reconfigure(n, c->keys);
	start_edge(n);
}

void network_reconfigure(struct network *n, const struct config_agent *keys)
{
	if (n->dns == NULL)
		return;
	dns_feed_set_cache(n->dns, (uint32_t)keys->dns_cache_s);
	dns_feed_set_node_names(n->dns, keys->dns_node_names);
}

static void add_running_pod(void *data, const char *ns, const char *name, const char *uid,
			    const struct ip *ips, size_t count)
{
	struct network *n = data;

	set_pod_addresses(n, uid, ips, count);
	if (n->policies != NULL)
		policies_add_running(n->policies, ns, name, uid, ips, count);
}

/* Running pods that policies select are isolated by the first rules written. */
static void open_policies(struct network *n)
{
	n->site = (struct policy_site){ .nodes = &n->nodes,
					.node = n->config.keys->name,
					.proxy_user = ingress_find_user().user_id };
	n->site.has_tunnel = network_has_vxlan(network_keys_backend(n->config.keys));
	for (int v6 = 0; v6 < 2; v6++)
		(void)cidr_parse_network(BYTES_STR(n->service_cidrs[v6]), &n->site.services[v6]);
	if (network_keys_backend(n->config.keys) != NETWORK_NONE ||
	    find_cni_conf(&n->config) == NULL)
		n->policies = policies_open(n->config.loop, n->config.client, n->events,
					    rules_nft(n->rules), attach_pods(n->attach),
					    n->config.dir, get_node_address(n, true) != NULL);
	else
		n->observed = policies_open(n->config.loop, n->config.client, NULL, NULL, NULL,
					    n->config.dir, false);
	policies_set_ingress_ports(network_policies(n), (uint16_t)n->config.keys->ingress_http,
				   (uint16_t)n->config.keys->ingress_https);
	policies_subscribe(network_policies(n), n->config.on_services, n->config.data);
	attach_each(n->attach, add_running_pod, n);
}

/* All nodes find the same faults of a Service; events come from the first few by name. */
static bool is_reporter(const struct network *n)
{
	size_t before = 0;

	MAP_FOR(const struct node_row, row, &n->nodes.rows)
		before += strcmp(row->name, n->config.keys->name) < 0;
	return before < REPORTERS;
}

static void on_service_refused(void *data, const struct service *row, const char *reason,
			       const char *message)
{
	const struct network *n = data;
	scoped_free char *ns = mem_strndup(row->key, row->ns_len);
	const struct event_about about = { .api_version = "v1",
					   .kind = "Service",
					   .ns = ns,
					   .name = row->name,
					   .uid = row->spec->uid };

	log_warn("a part of a Service is not served", LOG_STR("service", row->key),
		 LOG_STR("why", message));
	if (n->events != NULL && (is_reporter(n) || strcmp(reason, PROXY_PORT_IN_USE) == 0))
		events_emit(n->events, &about, EVENT_WARNING, reason, message);
}

static void on_iptables(void *data)
{
	firewall_changed(((struct network *)data)->firewall);
}

static void open_rules(struct network *n)
{
	const char *dns_endpoint = network_dns_endpoint(n);
	struct proxy_config config = {
		.v6 = get_node_address(n, true) != NULL,
		.external_proxy = network_keys_have_external_proxy(n->config.keys),
		.external_network = n->config.cni == CNI_MODE_EXTERNAL,
		.masquerade_to_nodes = network_has_vxlan(network_keys_backend(n->config.keys)),
		.nodes = &n->nodes,
		.on_refused = on_service_refused,
		.data = n
	};

	for (size_t i = 0; i < 2; i++)
		config.service_cidrs[i] =
			n->service_cidrs[i][0] == '\0' ? NULL : n->service_cidrs[i];
	ip_parse(BYTES_STR(n->config.keys->cluster_dns), &config.cluster_dns);
	if (dns_endpoint != NULL)
		ip_parse(BYTES_STR(dns_endpoint), &config.dns_endpoint);
	if (n->config.has_haproxy) {
		config.ingress_http = (uint16_t)n->config.keys->ingress_http;
		config.ingress_https = (uint16_t)n->config.keys->ingress_https;
	}
	n->worker = worker_new(n->config.loop, "nftables");
	n->rules = rules_new(n->config.loop, n->worker, &config, &n->services, n->config.dir);
	nft_watch(rules_nft(n->rules), n->config.loop, n->config.setup, on_iptables, n);
	n->firewall = firewall_open(n->config.loop, n->config.setup,
				    get_node_address(n, false) != NULL, config.v6);
}

static void on_avoided(void *data)
{
	struct network *n = data;

	rules_update_avoided(n->rules);
	if (n->config.on_services != NULL)
		n->config.on_services(n->config.data);
}

static void on_silent_node(void *data, const char *node)
{
	const struct network *n = data;

	if (n->config.on_silent_node != NULL)
		n->config.on_silent_node(n->config.data, node);
}

static void open_reach(struct network *n)
{
	struct reach_config config = { .loop = n->config.loop,
				       .worker = n->worker,
				       .nft = rules_nft(n->rules),
				       .setup = n->config.setup,
				       .nodes = &n->nodes,
				       .services = &n->services,
				       .external_network = n->config.cni == CNI_MODE_EXTERNAL,
				       .uses_wireguard = encrypts_pods(n),
				       .on_change = on_avoided,
				       .on_silent_node = on_silent_node,
				       .data = n };

	for (int v6 = 0; v6 < 2; v6++)
		if (get_node_address(n, v6) != NULL)
			ip_parse(BYTES_STR(get_node_address(n, v6)), &config.own[v6]);
	n->reach = reach_open(&config);
}

static void open_routing(struct network *n)
{
	const char *v4 = get_node_address(n, false), *v6 = get_node_address(n, true);
	const char *dns =
		network_keys_have_external_proxy(n->config.keys) ? "" : n->config.keys->cluster_dns;
	const struct route_config routes = { .backend = network_keys_backend(n->config.keys),
					     .device = n->uplink.device,
					     .links = { n->uplink.links[0], n->uplink.links[1] },
					     .address = v4 != NULL ? v4 : "",
					     .address_v6 = v6 != NULL ? v6 : "",
					     .service_cidr = v4 != NULL ? n->service_cidrs[0] : "",
					     .service_cidr_v6 =
						     v6 != NULL ? n->service_cidrs[1] : "",
					     .cluster_dns = dns,
					     .mtu = n->uplink.mtu };

	n->routing = routing_new(&(struct routing_config){ .loop = n->config.loop,
							   .setup = n->config.setup,
							   .routes = routes,
							   .pods = n->sources });
}

/* The module br_netfilter may be unloaded at any time. */
static void check_kernel(struct network *n)
{
	struct sysctl_needs needs = { .device = n->uplink.device,
				      .v6 = get_node_address(n, true) != NULL,
				      .wireguard = encrypts_pods(n),
				      .route_loopback = rules_healthy(n->rules) };

	if (n->bridge == NULL && n->policies != NULL && !network_has_br_netfilter()) {
		n->bridge = pod_bridge_new(n->config.loop, rules_nft(n->rules), n->config.setup);
		loop_later(n->config.loop, &n->nodes_later, on_nodes_later);
	}
	needs.routed_bridge = n->bridge != NULL;
	network_sysctl_keep(&needs,
			    n->sysctls.device != NULL &&
				    n->sysctls.routed_bridge == needs.routed_bridge,
			    n->config.setup);
	n->sysctls = needs;
}

static void on_check(struct loop_timer *timer)
{
	struct network *n = container_of(timer, struct network, check);

	loop_timer_start(timer, CHECK_MS);
	check_kernel(n);
	rules_check_listeners(n->rules);
	reach_check(n->reach);
	routing_check(n->routing);
	firewall_check(n->firewall);
	if (n->bridge != NULL)
		pod_bridge_check(n->bridge);
	if (n->dns != NULL)
		dns_feed_check(n->dns);
	if (n->health != NULL)
		health_ports_check(n->health);
	start_edge(n);
	attach_check(n->attach);
	report_ready(n);
}

static void network_free(struct network *n)
{
	wireguard_free(n->wireguard);
	rules_free(n->rules);
	if (n->worker != NULL)
		worker_free(n->worker);
	services_deinit(&n->services);
	node_rows_deinit(&n->nodes);
	free(n->neighbours);
	master_addresses_deinit(&n->masters);
	MAP_FOR(void, p, &n->pods)
		free(p);
	map_deinit(&n->pods);
	arena_deinit(&n->arena);
	free(n);
}

struct err *network_open(const struct network_config *config, struct network **ret)
{
	struct network *n = NEW(struct network);
	struct attach_config attach = { .loop = config->loop,
					.set_host_ports = set_host_ports,
					.set_result = set_result,
					.await_rules = await_source_rules,
					.data = n };
	struct err *e;

	arena_init(&n->arena, 1024);
	n->config = *config;
	n->config.dir = arena_strdup(&n->arena, config->dir);
	split_service_cidrs(n, config->keys->service_cidr);
	services_init(&n->services, n->config.keys->name);
	e = uplink_find(config->keys, &n->uplink);
	attach.dir = n->config.dir;
	attach.conf_dir = find_cni_conf(&n->config);
	attach.keeps_generated = network_keys_backend(n->config.keys) != NETWORK_NONE;
	attach.path = arena_strdup(&n->arena, release_cni_path());
	attach.mode = config->cni;
	attach.mtu = n->uplink.mtu;
	for (int v6 = 0; v6 < 2; v6++)
		if (n->service_cidrs[v6][0] != '\0' && get_node_address(n, v6) == NULL)
			log_warn("pods of this node get no addresses of an IP family, since its "
				 "configuration has none",
				 LOG_STR("family", v6 ? "IPv6" : "IPv4"));
	if (e == NULL)
		e = wireguard_open(&n->config, &n->uplink, &n->wireguard);
	if (e == NULL)
		e = attach_open(&attach, &n->attach);
	if (e != NULL) {
		network_free(n);
		return err_wrap(e, "cannot open the node's network");
	}
	if (config->clock != NULL)
		n->events = events_open(config->client, config->clock, "kube-proxy",
					n->config.keys->name);
	master_addresses_init(&n->masters, config->masters, config->master_count);
	open_rules(n);
	open_reach(n);
	wireguard_start(n->wireguard, rules_nft(n->rules));
	n->sources = pod_sources_new(config->loop, config->client, rules_nft(n->rules));
	open_edge(n);
	open_policies(n);
	network_sysctl_tune();
	check_kernel(n);
	open_balancers(n);
	open_routing(n);
	loop_timer_init(&n->check, n->config.loop, on_check);
	loop_timer_start(&n->check, CHECK_MS);
	start_watches(n);
	*ret = n;
	return NULL;
}

static void on_part_closed(void *data)
{
	struct network *n = data;
	struct closing closing;

	if (!closing_release(&n->closing))
		return;
	closing = n->closing;
	network_free(n);
	closing_end(closing);
}

/* The data for on_part_closed. The first part, the edge, never calls that inside its close function. */
static struct network *hold_open(struct network *n)
{
	closing_hold(&n->closing);
	return n;
}

/* Attachments close first, because they remove host ports from the rules. */
static void on_attach_closed(void *data)
{
	struct network *n = data;

	n->attach = NULL;
	pod_sources_close(n->sources, on_part_closed, hold_open(n));
	rules_close(n->rules, on_part_closed, n); /* Takes over the hold of the attachments. */
}

void network_close(struct network *n, void (*closed)(void *data), void *data)
{
	closing_begin(&n->closing, closed, data);
	for (size_t i = 0; i < KIND_COUNT; i++)
		client_unwatch(n->config.client, &n->watches[i].watch);
	loop_later_cancel(n->config.loop, &n->nodes_later);
	loop_timer_stop(&n->check);
	events_close(n->events);
	n->events = NULL;
	edge_process_close(n->edge, on_part_closed, hold_open(n));
	standby_free(n->standby);
	wireguard_close(n->wireguard, on_part_closed, hold_open(n));
	reach_close(n->reach, on_part_closed, hold_open(n));
	nft_unwatch(rules_nft(n->rules), on_part_closed, hold_open(n));
	if (n->bridge != NULL)
		pod_bridge_close(n->bridge, on_part_closed, hold_open(n));
	policies_close(network_policies(n), on_part_closed, hold_open(n));
	attach_close(n->attach, on_attach_closed, hold_open(n));
	balancers_close(n->balancers, on_part_closed, hold_open(n));
	firewall_close(n->firewall, on_part_closed, hold_open(n));
	routing_free(n->routing);
	health_ports_free(n->health);
	n->health = NULL;
	if (n->dns != NULL)
		dns_feed_close(n->dns, on_part_closed, hold_open(n));
	n->dns = NULL;
}

struct pod_network *network_pods(struct network *n)
{
	return n->policies != NULL ? policies_pods(n->policies) : attach_pods(n->attach);
}

struct pod_network *network_bridge_pods(struct network *n)
{
	return network_ready(n, NULL) && network_has_own_bridge(n) ? attach_pods(n->attach) : NULL;
}

struct policies *network_policies(struct network *n)
{
	return n->policies ?: n->observed;
}

static bool range_has(const char *text, const struct ip *ip)
{
	struct cidr range;

	return cidr_parse_network(BYTES_STR(text), &range) && cidr_has(&range, ip);
}

bool network_is_in_cluster(const struct network *n, const struct ip *ip)
{
	struct ip plain = *ip;

	if (ip_unmap(&plain) || !ip_is_global_unicast(ip)) /* Whatever a Node claims. */
		return false;
	MAP_FOR(const struct node_row, row, &n->nodes.rows) {
		if (range_has(row->addresses[ip_is_v6(ip)], ip))
			return true;
		for (size_t i = 0; i < row->cidr_count; i++)
			if (range_has(row->cidrs[i], ip))
				return true;
	}
	return range_has(n->service_cidrs[ip_is_v6(ip)], ip);
}

struct nft *network_nft(struct network *n)
{
	return rules_nft(n->rules);
}

struct wireguard *network_wireguard(struct network *n)
{
	return n->wireguard;
}

const struct services *network_services(const struct network *n)
{
	return &n->services;
}

bool network_has_applied(const struct network *n, int64_t revision)
{
	return !network_keys_have_external_proxy(n->config.keys) &&
	       rules_applied_revision(n->rules) >= revision;
}

const struct cidr *network_link(const struct network *n, bool v6)
{
	return &n->uplink.links[v6];
}

bool network_has_own_bridge(const struct network *n)
{
	return n->attach != NULL && !attach_has_conf(n->attach);
}

bool network_ready(const struct network *n, const char **ret_message)
{
	const char *why = n->attach == NULL ? "the network is closed" : attach_not_ready(n->attach);

	if (why == NULL)
		why = wireguard_not_ready(n->wireguard);
	if (ret_message != NULL)
		*ret_message = why == NULL ? "" : why;
	return why == NULL;
}
