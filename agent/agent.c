/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: connects the parts of a node.
 *
 *   session -> node (registration, status)
 *           -> watch of the node's pods -> machine (real node) or hollow (simulated node)
 *
 * Closing order: pod watch, node (it reads the machine's state), machine, session. Containers keep
 * running.
 */
#define LOG_COMPONENT "agent"
#include "agent/agent.h"

#include <stdio.h>

#include "agent/node/hollow/hollow.h"
#include "agent/machine.h"
#include "api/machinery/tripod/dns_endpoint.h"
#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/replicated.h"
#include "base/closing.h"

struct agent {
	struct agent_config
		config; /* With the first keys; the agent itself reads none that change. */
	struct node_identity identity;
	struct session *session;
	struct client *client;
	struct node *node;     /* NULL if the machine could not be opened, or closes. */
	struct hollow *hollow; /* Either hollow or machine is set. */
	struct machine *machine;
	struct client_watch pods;
	struct node_label *labels; /* Labels of the configuration and those that the agent adds. */
	struct address tunnel_socket; /* Between tunnels and the server; "" = none. */
	char selector[300];
	char user_agent[96];
	char ingress_ports[16]; /* The value of their label. */
	bool ready;
	struct closing closing;
};

/* ---- Callbacks of the parts ---- */

/* The pod range of a hollow node in a cluster that assigns no podCIDRs: taken from the shared
 * address space (RFC 6598) by a hash of the node's name. */
static void fallback_pod_cidr(const struct agent *a, char text[32])
{
	uint32_t hash = 0;

	for (const char *c = a->config.name; *c != '\0'; c++)
		hash = hash * 31 + (uint8_t)*c;
	snprintf(text, 32, "100.%u.%u.0/24", 64 + hash / 256 % 64, hash % 256);
}

static void on_node(void *data, const struct value *node)
{
	struct agent *a = data;
	scoped_arena arena = { 0 };
	const char *cidr;
	char fallback[32];

	if (a->machine != NULL) {
		machine_set_node(a->machine, node);
		return;
	}
	cidr = value_cstr(&arena, value_path(node, "spec.podCIDR"));
	if (cidr[0] == '\0') {
		fallback_pod_cidr(a, fallback);
		cidr = fallback;
	}
	hollow_set_cidr(a->hollow, cidr);
}

static void get_node_state(void *data, struct node_state *ret)
{
	struct agent *a = data;

	if (a->machine != NULL)
		machine_state(a->machine, ret);
}

static void on_machine_change(void *data)
{
	struct agent *a = data;

	if (a->node != NULL)
		node_changed(a->node);
}

static void on_usage(void *data, Tripod__V1__Usage *usage)
{
	struct agent *a = data;

	session_send_usage(a->session, usage);
}

static void send_barrier(void *data, int64_t wanted, int64_t applied)
{
	struct agent *a = data;

	session_send_barrier(a->session, wanted, applied);
}

static void send_silent_node(void *data, const char *node)
{
	struct agent *a = data;

	session_send_silent_node(a->session, node);
}

/* A hollow node has no rules to apply. */
static void on_barrier(void *data, int64_t wanted, int64_t applied)
{
	struct agent *a = data;

	if (a->closing.has_begun)
		return;
	if (a->machine != NULL)
		machine_receive_barrier(a->machine, wanted, applied);
	else
		send_barrier(a, 0, wanted);
}

static void try_other_master(void *data)
{
	struct agent *a = data;

	session_try_other(a->session);
}

static const char *find_master(void *data)
{
	struct agent *a = data;
	const char *address = session_master_address(a->session);

	return address != NULL ? address : a->config.keys->fallback_server;
}

/* A hollow node runs nothing, so every figure is 0. */
static void on_hollow_usage(void *data, char **containers, size_t count)
{
	struct agent *a = data;
	Tripod__V1__Usage usage = TRIPOD__V1__USAGE__INIT;
	scoped_free uint64_t *zeros = mem_zalloc((count + 1) * sizeof(*zeros));

	usage.time_ms = clock_wall_ms(a->config.clock);
	usage.window_ms = HOLLOW_USAGE_MS;
	usage.container = containers;
	usage.container_cpu_nano = usage.container_memory_kib = zeros;
	usage.n_container = usage.n_container_cpu_nano = usage.n_container_memory_kib = count;
	session_send_usage(a->session, &usage);
}

static uint32_t count_pods(const struct agent *a)
{
	return (uint32_t)(a->machine != NULL ? machine_pods(a->machine) : hollow_count(a->hollow));
}

static void on_reported(void *data, bool ready)
{
	struct agent *a = data;

	a->ready = ready;
	session_report(a->session, ready, count_pods(a));
	if (a->config.on_ready != NULL && !a->closing.has_begun)
		a->config.on_ready(a->config.data, ready || (a->machine != NULL &&
							     machine_is_obstructed(a->machine)));
}

static void on_pod(struct client_watch *watch, const struct client_event *event)
{
	struct agent *a = container_of(watch, struct agent, pods);

	if (a->machine != NULL)
		machine_event(a->machine, event);
	else
		hollow_event(a->hollow, event);
	session_report(a->session, a->ready, count_pods(a));
}

/* ---- Open and close ---- */

/* Controllers find the nodes that serve Ingress, Gateways or DNS by labels
 * (ctrl/load_balancer/ingress_nodes.c, ctrl/gateway/endpoints.c, ctrl/endpoints/dns_endpoint.c). */
static size_t set_node_labels(struct agent *a)
{
	size_t n = a->config.keys->label_count;

	a->labels = mem_alloc((n + 5) * sizeof(*a->labels));
	if (n > 0)
		memcpy(a->labels, a->config.keys->labels, n * sizeof(*a->labels));
	if (a->machine == NULL)
		return n;
	a->labels[n++] = (struct node_label){ DNS_ENDPOINT_LABEL,
					      machine_is_dns_endpoint(a->machine) ? "true" : NULL };
	a->labels[n++] = (struct node_label){ REPLICATED_NODE_LABEL,
					      machine_replicates(a->machine) ? "true" : NULL };
	a->labels[n++] = (struct node_label){ INGRESS_NODE_LABEL,
					      machine_serves_ingress(a->machine) ? "true" : NULL };
	snprintf(a->ingress_ports, sizeof(a->ingress_ports), "%u-%u",
		 (uint16_t)a->config.keys->ingress_http, (uint16_t)a->config.keys->ingress_https);
	a->labels[n++] =
		(struct node_label){ INGRESS_PORTS_LABEL,
				     machine_serves_ingress(a->machine) ? a->ingress_ports : NULL };
	a->labels[n++] = (struct node_label){ GATEWAY_NODE_LABEL,
					      machine_serves_ingress(a->machine) ? "true" : NULL };
	return n;
}

static void open_node(struct agent *a)
{
	size_t label_count = set_node_labels(a);

	a->identity = (struct node_identity){
		.name = a->config.name,
		.addresses = { a->config.keys->address, a->config.keys->other_address },
		.address_count = a->config.keys->other_address != NULL ? 2 : 1,
		.external_ips = { a->config.keys->external_ip, a->config.keys->other_external_ip },
		.version = a->config.kubernetes_version,
		.runtime_version =
			a->machine != NULL ? machine_runtime_version(a->machine) : "hollow://1",
		.port = a->machine != NULL ? (uint16_t)a->config.keys->port : 0,
		.tunnel = a->config.tunnel_tls != NULL,
		.encrypts_copies = a->machine != NULL && machine_encrypts_copies(a->machine),
		.labels = a->labels,
		.label_count = label_count,
		.external_cloud = a->config.keys->cloud_provider != NULL,
		.taints = a->config.keys->taints,
		.taint_count = a->config.keys->taint_count,
	};
	a->node = node_open(&(struct node_config){ .client = a->client,
						   .clock = a->config.clock,
						   .identity = &a->identity,
						   .facts = a->config.facts,
						   .state = get_node_state,
						   .on_node = on_node,
						   .on_reported = on_reported,
						   .events = a->machine != NULL,
						   .data = a });
}

static void watch_pods(struct agent *a)
{
	snprintf(a->selector, sizeof(a->selector), "spec.nodeName=%s", a->config.name);
	a->pods = (struct client_watch){
		.target = { .group = "", .version = "v1", .resource = "pods" },
		.field_selector = a->selector,
		.on_event = on_pod,
	};
	client_watch(a->client, &a->pods);
}

static void on_session_change(void *data)
{
	struct agent *a = data;
	struct session_status st;

	if (a->closing.has_begun)
		return;
	session_status_get(a->session, &st);
	if (st.connected && a->node != NULL)
		node_registration_retry(a->node);
	if (a->machine == NULL)
		return;
	machine_set_virtual_ips(a->machine, st.virtual_ip, st.other_virtual_ip);
	machine_set_connected(a->machine, st.connected);
}

static void on_ca(void *data)
{
	struct agent *a = data;

	a->config.on_ca(a->config.data);
}

static void on_token_keys(void *data)
{
	struct agent *a = data;

	if (a->machine != NULL && !a->closing.has_begun)
		machine_renew_tokens(a->machine);
}

static void on_order(void *data, uint64_t id)
{
	struct agent *a = data;

	a->config.on_order(a->config.data, id);
}

static char *on_settings(void *data, const char *json)
{
	struct agent *a = data;

	return a->machine == NULL || a->node == NULL || a->closing.has_begun
		       ? NULL
		       : a->config.on_settings(a->config.data, json);
}

void agent_reconfigure(struct agent *a, const struct config_agent *keys)
{
	machine_reconfigure(a->machine, keys);
	node_changed(a->node);
}

static struct err *open_session(struct agent *a)
{
	const struct agent_config *c = &a->config;
	const struct session_config session = { .loop = c->loop,
						.node = c->name,
						.version = c->version,
						.user_agent = a->user_agent,
						.tls = c->tls,
						.ca = c->ca,
						.on_change = on_session_change,
						.on_ca = on_ca,
						.on_token_keys = on_token_keys,
						.on_order = c->on_order != NULL ? on_order : NULL,
						.on_settings = on_settings,
						.on_barrier = on_barrier,
						.data = a,
						.masters_file = c->masters_file,
						.fallback_server = c->keys->fallback_server,
						.tunnel_tls = c->tunnel_tls,
						.tunnel_server = &a->tunnel_socket,
						.connects = c->connects,
						.masters = c->masters,
						.master_count = c->master_count };

	snprintf(a->user_agent, sizeof(a->user_agent), "kubelet/%s (linux/%s) tripod/%s",
		 c->kubernetes_version, c->facts->architecture, c->version);
	if (c->tunnel_tls != NULL) {
		scoped_free char *path = mem_printf("unix:%s/tunnel.sock", c->keys->dir);

		TRY(address_parse(path, &a->tunnel_socket));
	}
	TRY(session_open(&session, &a->session));
	a->client = session_client(a->session);
	return NULL;
}

static struct err *open_machine(struct agent *a)
{
	const struct agent_config *c = &a->config;
	struct machine_config machine = c->machine;

	machine.loop = c->loop;
	machine.clock = c->clock;
	machine.client = a->client;
	machine.keys = c->keys;
	machine.masters = c->masters;
	machine.master_count = c->master_count;
	machine.facts = c->facts;
	machine.tunnel_socket = a->tunnel_socket;
	machine.on_change = on_machine_change;
	machine.send_usage = on_usage;
	machine.send_barrier = send_barrier;
	machine.on_silent_node = send_silent_node;
	machine.try_other_master = try_other_master;
	machine.find_master = find_master;
	machine.data = a;
	return machine_open(&machine, &a->machine);
}

struct err *agent_open(const struct agent_config *config, struct agent **ret)
{
	struct agent *a = NEW(struct agent);
	struct err *e;

	*ret = NULL;
	a->config = *config;
	e = open_session(a);
	if (e != NULL) {
		free(a);
		return e;
	}
	*ret = a;
	if (config->keys->hollow > 0)
		a->hollow = hollow_open(&(struct hollow_config){
			.client = a->client,
			.clock = config->clock,
			.node = config->name,
			.address = config->keys->address,
			.send_usage = config->keys->hollow_metrics ? on_hollow_usage : NULL,
			.data = a,
		});
	else
		TRY(open_machine(a));
	open_node(a);
	watch_pods(a);
	return NULL;
}

static void on_session_closed(void *data)
{
	struct agent *a = data;
	const struct closing closing = a->closing;

	free(a->labels);
	free(a);
	closing_end(closing);
}

static void on_pods_closed(void *data)
{
	struct agent *a = data;

	session_close(a->session, on_session_closed, a);
}

static void on_node_closed(void *data)
{
	struct agent *a = data;

	if (a->machine != NULL)
		machine_close(a->machine, on_pods_closed, a);
	else
		hollow_close(a->hollow, on_pods_closed, a);
}

static void close_node(void *data)
{
	struct agent *a = data;
	struct node *node = a->node;

	a->node = NULL;
	session_shorten_calls(a->session);
	if (node == NULL) { /* The machine could not be opened. */
		on_node_closed(a);
		return;
	}
	client_unwatch(a->client, &a->pods);
	node_close(node, on_node_closed, a);
}

/* Pods that end for a shutdown still need calls: for their status, their volumes and the lease of fencing. */
void agent_close(struct agent *a, void (*closed)(void *data), void *data)
{
	closing_begin(&a->closing, closed, data);
	if (a->machine != NULL && a->node != NULL)
		machine_quiesce(a->machine, close_node, a);
	else
		close_node(a);
}
