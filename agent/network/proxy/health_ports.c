/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: HTTP servers for healthCheckNodePorts and the proxy's health.
 *
 * Answers have kube-proxy's format: {"service":{"namespace","name"},"localEndpoints":N,
 * "serviceProxyHealthy":bool}. While the rules are not applied, every Service reports no endpoints.
 * A port that cannot be opened is reported and retried. The proxy's own port is always open;
 * /healthz and /livez report whether the last nftables transaction succeeded. /healthz also fails
 * while the node is being deleted, so that load balancers send it no new connections (KEP-3836).
 */
#include <stdio.h>

#include "agent/network/proxy/health_ports.h"
#include "api/machinery/timestamp.h"
#include "base/metrics.h"
#include "base/metrics_protobuf.h"
#include "net/http/http.h"

#define STATUS_PORT 10249 /* On 127.0.0.1. */
#define PART        "health check ports"

struct port {
	struct list link;
	struct health_ports *owner;
	struct http_server *server;
	uint16_t number;
	bool wanted;
	char *key; /* The service; "" for the proxy's own ports. */
};

struct health_ports {
	struct loop *loop;
	struct services *services;
	const struct rules *rules;
	struct setup *setup;
	struct err *failure; /* Of the first port that the last update could not open. */
	bool v6;
	struct list ports;
	struct loop_later later;
	size_t closing;
	bool ending;
	bool leaving; /* The node is being deleted. */
	void (*closed)(void *data);
	void *closed_data;
};

/* A pod may be in two slices, and has an address of each IP family. */
static size_t local_endpoints(const struct service *row)
{
	struct map seen[2] = { 0 };
	size_t n;

	LIST_FOR(link, &row->slices) {
		const struct slice *slice = container_of(link, struct slice, link);

		for (size_t i = 0; i < slice->endpoint_count && !slice->other_proxy; i++) {
			struct endpoint *e = &slice->endpoints[i];

			if (e->local && e->ready)
				map_set(&seen[e->address.len == 16], ip_bytes(&e->address), e);
		}
	}
	n = max(seen[0].count, seen[1].count);
	map_deinit(&seen[0]);
	map_deinit(&seen[1]);
	return n;
}

static void add_time(struct buf *out, const char *key, int64_t ms)
{
	char text[TIMESTAMP_TEXT_MAX];

	timestamp_format(&(struct timestamp){ .seconds = ms / 1000 }, false, text);
	buf_printf(out, "\"%s\":\"%s\",", key, text);
}

static void answer_not_found(struct http_exchange *x)
{
	http_reply(x, 404, "text/plain", BYTES_STR("404 page not found\n"));
}

/* This port has no authentication, so it has only the metrics that kube-proxy has there. */
static void answer_metrics(struct http_exchange *x)
{
	static const char help[] = "# HELP ", wanted[] = "# HELP kubeproxy_";
	const bool protobuf = metrics_prefers_protobuf(http_header_get(x, "accept"));
	scoped_buf all = { 0 }, body = { 0 };
	bool is_wanted = false;

	metrics_render_as(&all, protobuf);
	buf_add_byte(&all, 0);
	for (const char *line = (const char *)all.data; *line != '\0';) {
		size_t len = strcspn(line, "\n");

		len += line[len] == '\n';
		if (strncmp(line, help, strlen(help)) == 0)
			is_wanted = strncmp(line, wanted, strlen(wanted)) == 0;
		if (is_wanted)
			buf_add(&body, line, len);
		line += len;
	}
	if (protobuf)
		metrics_to_protobuf(&body);
	http_reply(x, 200, protobuf ? METRICS_PROTOBUF_TYPE : "text/plain; version=0.0.4",
		   buf_bytes(&body));
}

static void answer_status(struct http_exchange *x)
{
	if (bytes_eq_str(x->path, "/proxyMode"))
		http_reply(x, 200, "text/plain", BYTES_STR("nftables"));
	else if (bytes_eq_str(x->path, "/healthz"))
		http_reply(x, 200, "text/plain", BYTES_STR("ok"));
	else if (bytes_eq_str(x->path, "/metrics"))
		answer_metrics(x);
	else
		answer_not_found(x);
}

static void answer_proxy(const struct port *port, struct http_exchange *x)
{
	const struct health_ports *h = port->owner;
	bool healthy = rules_healthy(h->rules), live = bytes_eq_str(x->path, "/livez");
	scoped_buf body = { 0 };

	if (!live && !bytes_eq_str(x->path, "/healthz")) {
		answer_not_found(x);
		return;
	}
	buf_add_byte(&body, '{');
	add_time(&body, "lastUpdated", rules_synced_ms(h->rules));
	add_time(&body, "currentTime", loop_wall_ms(h->loop));
	buf_printf(&body, "\"healthy\":%s", healthy ? "true" : "false");
	if (!live)
		buf_printf(&body, ",\"nodeEligible\":%s", h->leaving ? "false" : "true");
	buf_add_byte(&body, '}');
	http_reply(x, healthy && (live || !h->leaving) ? 200 : 503, "application/json",
		   buf_bytes(&body));
}

/* The header also has the number of endpoints, which load balancers may use as a weight. */
static void answer_service(const struct port *port, struct http_exchange *x)
{
	const struct service *row = services_get(port->owner->services, BYTES_STR(port->key));
	size_t n = row == NULL ? 0 : local_endpoints(row);
	bool healthy = rules_healthy(port->owner->rules);
	struct http_header headers[] = {
		{ BYTES_STR("content-type"), BYTES_STR("application/json") },
		{ BYTES_STR("x-load-balancing-endpoint-weight"),
		  BYTES_STR(arena_printf(&x->arena, "%zu", n)) },
		{ BYTES_STR("content-length"), { 0 } },
	};
	scoped_buf body = { 0 };

	buf_printf(&body,
		   "{\"service\":{\"namespace\":\"%.*s\",\"name\":\"%s\"},\"localEndpoints\":%zu,"
		   "\"serviceProxyHealthy\":%s}",
		   row == NULL ? 0 : (int)row->ns_len, row == NULL ? "" : row->key,
		   row == NULL ? "" : row->name, n, healthy ? "true" : "false");
	headers[2].value = BYTES_STR(arena_printf(&x->arena, "%zu", body.len));
	http_respond(x, n > 0 && healthy ? 200 : 503, headers, ARRAY_SIZE(headers), false);
	http_write(x, buf_bytes(&body));
	http_end(x, NULL, 0);
}

static bool is_status_port(uint16_t number, const char *key)
{
	return number == STATUS_PORT && key[0] == '\0';
}

static void on_request(void *data, struct http_exchange *x)
{
	static const struct http_ops ops = { 0 };
	struct port *port = data;

	x->ops = &ops;
	if (is_status_port(port->number, port->key))
		answer_status(x);
	else if (port->key[0] == '\0')
		answer_proxy(port, x);
	else
		answer_service(port, x);
}

static void on_server_closed(void *data)
{
	struct port *port = data;
	struct health_ports *h = port->owner;

	free(port->key);
	free(port);
	h->closing--;
	if (h->ending && h->closing == 0) {
		void (*closed)(void *data) = h->closed;
		void *closed_data = h->closed_data;

		free(h);
		closed(closed_data);
	}
}

static void close_port(struct port *port)
{
	list_remove(&port->link);
	port->owner->closing++;
	http_server_close(port->server, 0, on_server_closed, port);
}

static void open_port(struct health_ports *h, uint16_t number, const char *key)
{
	struct http_server_config config = { .on_request = on_request, .name = "health" };
	struct port *port = NEW(struct port);
	struct err *e;

	err_free(address_from_host(is_status_port(number, key) ? "127.0.0.1"
				   : h->v6                     ? "::"
							       : "0.0.0.0",
				   number, &config.listener.address));
	config.listener.max_connections = 64;
	config.data = port;
	*port = (struct port){
		.owner = h, .number = number, .wanted = true, .key = mem_strdup(key)
	};
	e = http_server_open(h->loop, &config, &port->server);
	if (e == NULL) {
		list_push_back(&h->ports, &port->link);
		return;
	}
	if (h->failure == NULL)
		h->failure = key[0] == '\0' ? e : err_wrap(e, "Service %s", key);
	else
		err_free(e);
	free(port->key);
	free(port);
}

static void keep_port(struct health_ports *h, uint16_t number, const char *key)
{
	LIST_FOR(link, &h->ports) {
		struct port *port = container_of(link, struct port, link);

		if (port->number == number && strcmp(port->key, key) == 0) {
			port->wanted = true;
			return;
		}
	}
	open_port(h, number, key);
}

static void update_ports(struct loop_later *later)
{
	struct health_ports *h = container_of(later, struct health_ports, later);

	err_free(h->failure);
	h->failure = NULL;
	LIST_FOR(link, &h->ports)
		container_of(link, struct port, link)->wanted = false;
	MAP_FOR(const struct service, row, &h->services->services) {
		if (row->present && !row->spec->other_proxy && row->spec->external_local &&
		    row->spec->health_port != 0)
			keep_port(h, row->spec->health_port, row->key);
	}
	keep_port(h, HEALTH_PROXY_PORT, "");
	keep_port(h, STATUS_PORT, "");
	setup_report(h->setup, PART, h->failure == NULL ? NULL : h->failure->message);
	LIST_FOR_SAFE(link, &h->ports) {
		struct port *port = container_of(link, struct port, link);

		if (!port->wanted)
			close_port(port);
	}
}

struct health_ports *health_ports_new(struct loop *loop, struct services *services,
				      const struct rules *rules, struct setup *setup, bool v6)
{
	struct health_ports *h = NEW(struct health_ports);

	h->loop = loop;
	h->services = services;
	h->rules = rules;
	h->setup = setup;
	h->v6 = v6;
	list_init(&h->ports);
	loop_later(loop, &h->later, update_ports);
	return h;
}

void health_ports_set_leaving(struct health_ports *h, bool leaving)
{
	h->leaving = leaving;
}

void health_ports_update(struct health_ports *h)
{
	if (!h->ending)
		loop_later(h->loop, &h->later, update_ports);
}

void health_ports_check(struct health_ports *h)
{
	if (h->failure != NULL)
		health_ports_update(h);
}

static void on_nothing_open(struct loop_later *later)
{
	struct health_ports *h = container_of(later, struct health_ports, later);
	void (*closed)(void *data) = h->closed;
	void *closed_data = h->closed_data;

	free(h);
	closed(closed_data);
}

void health_ports_close(struct health_ports *h, void (*closed)(void *data), void *data)
{
	err_free(h->failure);
	h->failure = NULL;
	h->ending = true;
	h->closed = closed;
	h->closed_data = data;
	loop_later_cancel(h->loop, &h->later);
	while (!list_empty(&h->ports))
		close_port(container_of(list_first(&h->ports), struct port, link));
	if (h->closing == 0)
		loop_later(h->loop, &h->later, on_nothing_open);
}
