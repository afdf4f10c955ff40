/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: binds the healthCheckNodePorts and the ports of the proxy's health, and answers for them.
 *
 *   request -> edge/health -> question: a port, and one of a few paths -> answer -> edge/health
 *
 * So the ports also fall silent if the agent hangs. For the time without an agent, the process has the last
 * answer of each port.
 *
 * Answers have kube-proxy's format: {"service":{"namespace","name"},"localEndpoints":N,
 * "serviceProxyHealthy":bool}. While the rules are not applied, every Service reports no endpoints.
 * A port that cannot be opened is reported and retried. The proxy's own port is always open;
 * /healthz and /livez report whether the last nftables transaction succeeded. /healthz also fails
 * while the node is being deleted, so that load balancers send it no new connections (KEP-3836).
 */
#include <unistd.h>

#include "agent/edge/standby.h"
#include "agent/network/proxy/health_ports.h"
#include "api/machinery/timestamp.h"
#include "base/metrics.h"
#include "base/metrics_protobuf.h"
#include "net/conn/handover.h"

#define STATUS_PORT 10249 /* On 127.0.0.1. */
#define PART        "health check ports"

struct port {
	struct list link;
	int fd;
	uint16_t number;
	bool wanted;
	uint64_t fallback; /* Hash of the last one that was sent. */
	char *key;         /* The service; "" for the proxy's own ports. */
};

struct health_ports {
	struct loop *loop;
	struct edge_process *edge;
	struct edge_part part;
	struct services *services;
	const struct rules *rules;
	struct setup *setup;
	struct err *failure; /* Of the first port that the last update could not open. */
	const struct standby *standby;
	bool has_earlier_rules; /* A standby was serving, so the node has not rebooted. */
	bool was_healthy;       /* At the last update. */
	bool v6;
	struct list ports;
	struct loop_later later;
	bool leaving; /* The node is being deleted. */
};

static bool is_healthy(const struct health_ports *h)
{
	return rules_were_tried(h->rules) ? rules_healthy(h->rules) : h->has_earlier_rules;
}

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

static void send_answer(const struct health_ports *h, const struct edge_question *q,
			struct edge_answer answer)
{
	answer.id = q->id;
	edge_process_send(h->edge,
			  &(struct edge_message){ .type = EDGE_HEALTH_ANSWER, .answer = answer });
}

static void answer_text(const struct health_ports *h, const struct edge_question *q,
			uint16_t status, const char *text)
{
	send_answer(h, q,
		    (struct edge_answer){ .status = status,
					  .content_type = "text/plain",
					  .body = BYTES_STR(text) });
}

static void answer_not_found(const struct health_ports *h, const struct edge_question *q)
{
	answer_text(h, q, 404, "404 page not found\n");
}

/* This port has no authentication, so it has only the metrics that kube-proxy has there. */
static void answer_metrics(const struct health_ports *h, const struct edge_question *q)
{
	static const char help[] = "# HELP ", wanted[] = "# HELP kubeproxy_";
	const bool protobuf = q->prefers_protobuf;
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
	send_answer(h, q,
		    (struct edge_answer){ .status = 200,
					  .content_type = protobuf ? METRICS_PROTOBUF_TYPE
								   : "text/plain; version=0.0.4",
					  .body = buf_bytes(&body) });
}

static void answer_status(const struct health_ports *h, const struct edge_question *q)
{
	if (q->path == EDGE_PATH_PROXY_MODE)
		answer_text(h, q, 200, "nftables");
	else if (q->path == EDGE_PATH_HEALTHZ)
		answer_text(h, q, 200, "ok");
	else if (q->path == EDGE_PATH_METRICS)
		answer_metrics(h, q);
	else
		answer_not_found(h, q);
}

/* `body` has the beginning of an object. */
static struct edge_answer describe_proxy(const struct health_ports *h, bool live, struct buf *body)
{
	const bool healthy = is_healthy(h);

	buf_printf(body, "\"healthy\":%s", healthy ? "true" : "false");
	if (!live)
		buf_printf(body, ",\"nodeEligible\":%s", h->leaving ? "false" : "true");
	buf_add_byte(body, '}');
	return (struct edge_answer){ .status = healthy && (live || !h->leaving) ? 200 : 503,
				     .content_type = "application/json",
				     .body = buf_bytes(body) };
}

static void answer_proxy(const struct health_ports *h, const struct edge_question *q)
{
	const bool live = q->path == EDGE_PATH_LIVEZ;
	scoped_buf body = { 0 };

	if (!live && q->path != EDGE_PATH_HEALTHZ) {
		answer_not_found(h, q);
		return;
	}
	buf_add_byte(&body, '{');
	add_time(&body, "lastUpdated", rules_synced_ms(h->rules));
	add_time(&body, "currentTime", loop_wall_ms(h->loop));
	send_answer(h, q, describe_proxy(h, live, &body));
}

/* The header also has the number of endpoints, which load balancers may use as a weight. */
static struct edge_answer describe_service(const struct health_ports *h, struct arena *a,
					   const char *key)
{
	const struct service *row = services_get(h->services, BYTES_STR(key));
	const size_t n = row == NULL ? 0 : local_endpoints(row);
	const bool healthy = is_healthy(h);
	const char *body = arena_printf(
		a,
		"{\"service\":{\"namespace\":\"%.*s\",\"name\":\"%s\"},\"localEndpoints\":%zu,"
		"\"serviceProxyHealthy\":%s}",
		row == NULL ? 0 : (int)row->ns_len, row == NULL ? "" : row->key,
		row == NULL ? "" : row->name, n, healthy ? "true" : "false");

	return (struct edge_answer){ .status = n > 0 && healthy ? 200 : 503,
				     .content_type = "application/json",
				     .weight = arena_printf(a, "%zu", n),
				     .body = BYTES_STR(body) };
}

static bool is_status_port(uint16_t number, const char *key)
{
	return number == STATUS_PORT && key[0] == '\0';
}

static struct port *find_port(const struct health_ports *h, uint16_t number)
{
	LIST_FOR(link, &h->ports) {
		struct port *port = container_of(link, struct port, link);

		if (port->number == number)
			return port;
	}
	return NULL;
}

static void on_question(struct edge_part *part, const struct edge_message *m)
{
	const struct health_ports *h = container_of(part, struct health_ports, part);
	const struct port *port = find_port(h, m->question.port);
	scoped_arena a = { 0 };

	if (port == NULL)
		answer_text(h, &m->question, 503, "the port is being closed\n");
	else if (is_status_port(port->number, port->key))
		answer_status(h, &m->question);
	else if (port->key[0] == '\0')
		answer_proxy(h, &m->question);
	else
		send_answer(h, &m->question, describe_service(h, &a, port->key));
}

/* Sends it unless it has this hash. Returns its hash. */
static uint64_t send_fallback(const struct health_ports *h, const struct port *port, uint64_t known)
{
	struct edge_message m = { .type = EDGE_HEALTH_FALLBACK };
	scoped_buf body = { 0 };
	scoped_arena a = { 0 };
	uint64_t hash;

	if (is_status_port(port->number, port->key))
		return 0;
	buf_add_byte(&body, '{');
	m.answer = port->key[0] == '\0' ? describe_proxy(h, false, &body)
					: describe_service(h, &a, port->key);
	m.answer.id = port->number;
	hash = hash_bytes(m.answer.body);
	if (hash != known)
		edge_process_send(h->edge, &m);
	return hash;
}

/* ---- sockets ---- */

static void send_port(const struct health_ports *h, const struct port *port, enum edge_type type)
{
	edge_process_send(h->edge, &(struct edge_message){
					   .type = type, .fd = port->fd, .port = port->number });
}

static void on_start(struct edge_part *part)
{
	const struct health_ports *h = container_of(part, struct health_ports, part);

	LIST_FOR(link, &h->ports) {
		const struct port *port = container_of(link, struct port, link);

		send_fallback(h, port, 0);
		send_port(h, port, EDGE_HEALTH_OPEN);
	}
}

static void close_port(const struct health_ports *h, struct port *port)
{
	send_port(h, port, EDGE_HEALTH_CLOSE);
	list_remove(&port->link);
	close(port->fd);
	free(port->key);
	free(port);
}

static struct err *open_port(struct health_ports *h, uint16_t number, const char *key)
{
	const char *host = h->v6 ? "::" : "0.0.0.0";
	struct listener_config config = { 0 };
	struct port *port;
	struct ip ip;
	int fd;

	if (is_status_port(number, key))
		host = "127.0.0.1";
	TRY(address_from_host(host, number, &config.address));
	ip_parse(BYTES_STR(host), &ip);
	fd = standby_copy_socket(h->standby, SOCK_STREAM, &ip, number);
	if (fd < 0)
		TRY(listener_bind(&config, &fd));
	port = NEW(struct port);
	*port = (struct port){ .fd = fd, .number = number, .wanted = true, .key = mem_strdup(key) };
	list_push_back(&h->ports, &port->link);
	send_port(h, port, EDGE_HEALTH_OPEN);
	return NULL;
}

static void keep_port(struct health_ports *h, uint16_t number, const char *key)
{
	struct port *port = find_port(h, number);
	struct err *e;

	if (port != NULL && strcmp(port->key, key) == 0) {
		port->wanted = true;
		return;
	}
	e = open_port(h, number, key);
	if (key[0] != '\0')
		e = err_wrap(e, "Service %s", key);
	h->failure = err_keep_first(h->failure, e);
}

static void update_ports(struct loop_later *later)
{
	struct health_ports *h = container_of(later, struct health_ports, later);

	err_free(h->failure);
	h->failure = NULL;
	h->was_healthy = is_healthy(h);
	LIST_FOR(link, &h->ports)
		container_of(link, struct port, link)->wanted = false;
	MAP_FOR(const struct service, row, &h->services->services) {
		if (row->present && !row->spec->other_proxy && row->spec->external_local &&
		    row->spec->health_port != 0)
			keep_port(h, row->spec->health_port, row->key);
	}
	keep_port(h, HEALTH_PROXY_PORT, "");
	keep_port(h, STATUS_PORT, "");
	setup_report_error(h->setup, PART, h->failure);
	LIST_FOR_SAFE(link, &h->ports) {
		struct port *port = container_of(link, struct port, link);

		if (port->wanted)
			port->fallback = send_fallback(h, port, port->fallback);
		else
			close_port(h, port);
	}
}

struct health_ports *health_ports_new(struct loop *loop, struct edge_process *edge,
				      const struct standby *standby, struct services *services,
				      const struct rules *rules, struct setup *setup, bool v6)
{
	struct health_ports *h = NEW(struct health_ports);

	h->loop = loop;
	h->edge = edge;
	h->part = (struct edge_part){ .on_start = on_start,
				      .accepts = EDGE_TYPE(EDGE_HEALTH_QUESTION),
				      .on_message = on_question };
	edge_process_add(edge, &h->part);
	h->services = services;
	h->rules = rules;
	h->setup = setup;
	h->v6 = v6;
	h->standby = standby;
	h->has_earlier_rules = standby_is_serving(standby);
	list_init(&h->ports);
	loop_later(loop, &h->later, update_ports);
	return h;
}

void health_ports_set_leaving(struct health_ports *h, bool leaving)
{
	if (h->leaving != leaving)
		health_ports_update(h);
	h->leaving = leaving;
}

void health_ports_update(struct health_ports *h)
{
	loop_later(h->loop, &h->later, update_ports);
}

void health_ports_check(struct health_ports *h)
{
	if (h->failure != NULL || h->was_healthy != is_healthy(h))
		health_ports_update(h);
}

void health_ports_free(struct health_ports *h)
{
	if (h == NULL)
		return;
	loop_later_cancel(h->loop, &h->later);
	LIST_FOR_SAFE(link, &h->ports)
		close_port(h, container_of(link, struct port, link));
	err_free(h->failure);
	free(h);
}
