/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: Secrets of the table -> rows -> routes.
 *
 * HAProxy does not start if it cannot bind one of its ports. So a port that another program has is left
 * out, and reported in the node's condition SetupIncomplete.
 * [fields: unchecked]
 */
#include "agent/network/ingress/gateways.h"

#include <unistd.h>

#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/haproxy.h"
#include "api/machinery/tripod/gateway_table.h"
#include "api/machinery/tripod/load_balancer.h"
#include "base/os/file.h"

#define PORTS_FILE_BYTES ((size_t)1 << 20)
#define CONFIG_BYTES     ((size_t)256 << 20)

static const uint16_t shared_ports[] = { LOAD_BALANCER_HTTP_PORT, LOAD_BALANCER_HTTPS_PORT };

static void on_event(struct client_watch *watch, const struct client_event *event)
{
	struct ingress_gateways *g = container_of(watch, struct ingress_gateways, watch);
	scoped_arena a = { 0 };
	struct value secret;

	switch (event->type) {
	case CLIENT_RESET:
		gateway_rows_mark(&g->rows);
		return;
	case CLIENT_PUT:
		if (client_event_read(&a, event, &secret))
			gateway_rows_put(&g->rows, event->name, value_get(&secret, "data"));
		break;
	case CLIENT_DELETE:
		gateway_rows_remove(&g->rows, event->name);
		break;
	case CLIENT_SYNCED:
		gateway_rows_sweep(&g->rows);
		g->synced = true;
		break;
	case CLIENT_PROGRESS:
		return;
	}
	g->on_change(g->data);
}

void ingress_gateways_init(struct ingress_gateways *g, const struct ingress_config *config,
			   struct map *trials, void (*on_change)(void *data), void *data)
{
	*g = (struct ingress_gateways){
		.watch = { .target = { "", "v1", "secrets", GATEWAY_TABLE_NAMESPACE, "", "" },
			   .field_selector = "type=" GATEWAY_TABLE_TYPE,
			   .on_event = on_event },
		.config = config,
		.rows.trials = trials,
		.on_change = on_change,
		.data = data,
	};
	client_watch(config->client, &g->watch);
}

void ingress_gateways_deinit(struct ingress_gateways *g)
{
	client_unwatch(g->config->client, &g->watch);
	gateway_rows_deinit(&g->rows);
	map_deinit(&g->held);
	map_deinit(&g->next);
	map_deinit(&g->busy);
	free(g->closed_ports);
}

/* ---- ports ---- */

/* The list of ports lacks them if only Ingresses use them. */
static void adopt_shared_ports(struct ingress_gateways *g)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/files/haproxy.cfg", g->config->dir);
	const char *config = file_read_text(&a, path, CONFIG_BYTES);

	for (size_t i = 0; i < ARRAY_SIZE(shared_ports); i++)
		if (strstr(config, arena_printf(&a, "\tbind *:%u ", shared_ports[i])) != NULL ||
		    strstr(config, arena_printf(&a, "\tbind *:%u\n", shared_ports[i])) != NULL)
			map_set_u64(&g->held, shared_ports[i], g);
}

void ingress_gateways_adopt(struct ingress_gateways *g)
{
	scoped_arena a = { 0 };
	const char *path = arena_printf(&a, "%s/files/" GATEWAY_PORTS_FILE, g->config->dir);

	for (char *rest = arena_strdup(&a, file_read_text(&a, path, PORTS_FILE_BYTES));
	     rest != NULL;) {
		uint64_t port = strtoull(strsep(&rest, "\n"), NULL, 10);

		if (port != 0)
			map_set_u64(&g->held, port, g);
	}
	path = arena_printf(&a, "%s/files/" INGRESS_ACME_FILE, g->config->dir);
	g->was_used = g->held.count > 0 || access(path, F_OK) == 0;
	adopt_shared_ports(g);
}

bool ingress_gateways_are_known(const struct ingress_gateways *g)
{
	return g->synced || !g->was_used;
}

/* The IP families of the node in which nothing listens at the port. */
static int count_free(const struct ingress_gateways *g, uint16_t port)
{
	return ingress_haproxy_port_is_free(port, false) +
	       (g->config->v6 && ingress_haproxy_port_is_free(port, true));
}

static bool has_free_port(const struct ingress_gateways *g, const struct map *ports, int families)
{
	for (unsigned i = 0; i < GATEWAY_PROXY_PORTS && ports->count > 0; i++) {
		uint16_t port = (uint16_t)(GATEWAY_PROXY_PORT_FIRST + i);

		if (map_get_u64(ports, port) != NULL && count_free(g, port) >= families)
			return true;
	}
	return false;
}

bool ingress_gateways_lost_port(const struct ingress_gateways *g)
{
	return has_free_port(g, &g->held, 1);
}

bool ingress_gateways_gained_port(const struct ingress_gateways *g)
{
	const int families = 1 + g->config->v6;

	for (size_t i = 0; i < ARRAY_SIZE(shared_ports); i++)
		if (map_get_u64(&g->busy, shared_ports[i]) != NULL &&
		    count_free(g, shared_ports[i]) == families)
			return true;
	return has_free_port(g, &g->busy, families);
}

static void probe_port(struct ingress_gateways *g, uint16_t port)
{
	if (map_get_u64(&g->held, port) == NULL && count_free(g, port) < 1 + g->config->v6)
		map_set_u64(&g->busy, port, g);
}

static void find_busy_ports(struct ingress_gateways *g)
{
	map_deinit(&g->busy);
	MAP_FOR(const struct gateway_row, row, &g->rows.rows) {
		VALUE_FOR(record, value_get(&row->gateway, "ports")) {
			probe_port(g, (uint16_t)value_integer(value_get(record, "proxyPort")));
			if (value_true(value_get(record, "shared")))
				probe_port(g, (uint16_t)value_integer(value_get(record, "port")));
		}
	}
}

static void report_closed_ports(struct ingress_gateways *g)
{
	scoped_buf list = { 0 };

	MAP_FOR(const struct gateway_row, row, &g->rows.rows) {
		const bool refused = row->trial != NULL && row->trial->refusal != NULL;

		VALUE_FOR(record, value_get(&row->gateway, "ports")) {
			uint16_t port = (uint16_t)value_integer(value_get(record, "proxyPort"));

			if (refused || map_get_u64(&g->busy, port) != NULL)
				buf_printf(&list, "%s%u", list.len > 0 ? " " : "", port);
		}
	}
	for (size_t i = 0; i < ARRAY_SIZE(shared_ports); i++)
		if (map_get_u64(&g->busy, shared_ports[i]) != NULL)
			buf_printf(&list, "%s%u", list.len > 0 ? " " : "", shared_ports[i]);
	free(g->closed_ports);
	g->closed_ports = list.len > 0 ? mem_text(buf_bytes(&list)) : NULL;
	setup_report(g->config->setup, "closed ports of Gateways", g->closed_ports);
}

/* ---- routes ---- */

static const char *find_system_authorities(void)
{
	static const char *const paths[] = { "/etc/ssl/certs/ca-certificates.crt",
					     "/etc/pki/tls/certs/ca-bundle.crt",
					     "/etc/ssl/ca-bundle.pem" };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++)
		if (access(paths[i], R_OK) == 0)
			return paths[i];
	return NULL;
}

void ingress_gateways_add(struct ingress_gateways *g, bool runs,
			  const struct certificate_list *issued,
			  const struct ingress_missing *missing, struct ingress_problems *problems,
			  struct ingress_routes *routes)
{
	const struct gateway_node node = { .services = g->config->services,
					   .busy_ports = &g->busy,
					   .system_authorities = find_system_authorities(),
					   .http_port = (uint16_t)g->config->keys->ingress_http,
					   .https_port = (uint16_t)g->config->keys->ingress_https,
					   .issued = *issued,
					   .missing = missing,
					   .problems = problems };

	if (!runs)
		map_deinit(&g->held);
	find_busy_ports(g);
	report_closed_ports(g);
	setup_report(g->config->setup, "Gateways",
		     gateway_routes_add(problems->a, &g->rows, &node, routes));
	map_deinit(&g->next);
	for (size_t i = 0; i < routes->port_count; i++)
		map_set_u64(&g->next, routes->ports[i].number, g);
	if (routes->has_ingresses || ingress_routes_share_port(routes, false))
		map_set_u64(&g->next, node.http_port, g);
	if (routes->has_ingresses || ingress_routes_share_port(routes, true))
		map_set_u64(&g->next, node.https_port, g);
}

void ingress_gateways_loaded(struct ingress_gateways *g)
{
	map_deinit(&g->held);
	g->held = g->next;
	g->next = (struct map){ 0 };
}
