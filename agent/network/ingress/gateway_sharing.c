/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: a Gateway that has port 80 or 443 of the nodes shares it with Ingress.
 * [fields: unchecked]
 */
#include "agent/network/ingress/gateway_routes_impl.h"
#include "agent/network/ingress/hosts.h"
#include "api/machinery/tripod/hosts/shared_hosts.h"

/* Returns the port of Ingress that fits the listeners; 0 = none. The CAs of clients would apply to all hosts. */
static uint16_t find_shared_port(const struct gateway_maker *m, const struct gateway_port *port)
{
	const struct ingress_port *p = port->served;
	const bool https = !p->has[INGRESS_LISTEN_HTTP];
	const uint16_t number = https ? m->node->https_port : m->node->http_port;

	if (!value_true(value_get(port->record, "shared")) ||
	    value_integer(value_get(port->record, "port")) != number)
		return 0;
	if (p->has[INGRESS_LISTEN_TCP] || p->clients != NULL ||
	    ingress_routes_share_port(m->routes, https))
		return 0;
	return number;
}

/* Elsewhere the rules of the Service check them. The list is empty while the Gateway has no Service. */
static bool checks_sources(const struct gateway_port *port)
{
	const struct value *sources = value_get(port->record, "sources");

	return sources != NULL && (port->served->shared != 0 || value_count(sources) == 0);
}

/* An invalid network admits no client. */
static void write_sources(struct gateway_maker *m, const struct gateway_port *port)
{
	scoped_buf entries = { 0 };

	VALUE_FOR(text, value_get(port->record, "sources")) {
		struct cidr network;

		if (cidr_parse_network(value_bytes(text), &network))
			buf_printf(&entries, "%s 1\n", arena_cidr_text(m->a, &network));
	}
	port->served->sources = arena_printf(m->a, "gateway-%s-sources.map", port->served->name);
	gateway_add_file(m, port->served->sources, buf_bytes(&entries), INGRESS_FILE_MAP);
}

/* ---- hosts ---- */

/* The table names a route "NAMESPACE/NAME KIND". */
static const char *name_user(struct arena *a, const struct gateway_host *host)
{
	const char *name;
	char *kind;

	if (host->earliest == NULL)
		return arena_printf(a, "Gateway %s",
				    value_get_cstr(a, host->listener->gateway, "name"));
	kind = arena_text(a, host->earliest->name);
	name = strsep(&kind, " ");
	return arena_printf(a, "%s %s", kind ?: "route", name);
}

static struct gateway_claim describe_gateway_host(struct arena *a, const struct gateway_host *host)
{
	const struct gateway_listener *l = host->listener;
	const struct value *owner = value_get(value_get(l->port->record, "owners"), l->host);
	const struct value *agreed = value_get(l->port->record, "agreedUntil");
	struct gateway_claim claim = {
		.name = host->name,
		.listener_host = l->host,
		.is_exclusive = value_true(value_get(owner, "exclusive")),
		.listener = { value_get_cstr(a, owner, "namespace"),
			      value_integer(value_get(owner, "created")) },
		.agreed_until_s = agreed != NULL ? value_integer(agreed) : INT64_MAX,
	};

	if (host->earliest != NULL) {
		char *name = arena_text(a, host->earliest->name);

		claim.route = (struct host_user){ strsep(&name, "/"), host->since_s };
	}
	return claim;
}

static struct ingress_claim describe_ingress_host(const struct ingress_host *host)
{
	return (struct ingress_claim){ .name = host->name,
				       .owner = { host->owner->ns, host->since_s },
				       .namespaces = ingress_row_namespaces(host->owner) };
}

static void report_kept(struct gateway_maker *m, const struct ingress_row *row,
			const struct gateway_host *host)
{
	ingress_problems_add(m->node->problems, row, "RuleConflict",
			     "this Ingress keeps the host %s at port %u from the newer %s",
			     host->name, host->listener->port->served->shared,
			     name_user(m->a, host));
}

/* Returns whether the Ingresses get their host, and reports conflicts. */
static bool admit_ingress_host(struct gateway_maker *m, const struct gateway_port *port,
			       const struct ingress_host *host)
{
	const struct gateway_host *nearest = gateway_find_host(m, port, host->name);
	const struct ingress_claim own = describe_ingress_host(host);
	struct gateway_claim other;

	if (nearest == NULL)
		return true;
	other = describe_gateway_host(m->a, nearest);
	switch (shared_host_decide(&own, &other)) {
	case HOST_RESERVED:
		ingress_problems_add(m->node->problems, host->owner, "RuleConflict",
				     "the host %s is ignored at port %u: the Gateway %s reserves "
				     "%s for its allowedRoutes",
				     host->name, port->served->shared,
				     value_get_cstr(m->a, nearest->listener->gateway, "name"),
				     nearest->name);
		return false;
	case HOST_OF_OLDER_ROUTE:
		ingress_problems_add(m->node->problems, host->owner, "RuleConflict",
				     "the host %s is ignored at port %u: the older %s has it too",
				     host->name, port->served->shared, name_user(m->a, nearest));
		return false;
	case HOST_OF_OLDER_INGRESS:
		report_kept(m, host->owner, nearest);
		break;
	case HOST_UNCONTESTED:
		break;
	}
	return true;
}

static void cede_host(struct gateway_maker *m, const struct gateway_port *port, const char *name)
{
	const char *key = gateway_host_key(m->a, port, name);

	map_set(&m->ceded, BYTES_STR(key), (void *)key);
}

/* An earlier wildcard of an Ingress keeps the names below it from the namespaces without its consent. */
static void assign_gateway_host(struct gateway_maker *m, const struct gateway_host *host,
				const struct map *won)
{
	scoped_arena a = { 0 };
	const char *wildcard = arena_printf(&a, "*%s", strchrnul(host->name, '.'));
	const struct ingress_host *above = map_get(won, BYTES_STR(wildcard));
	struct ingress_claim ingress;
	struct gateway_claim own;

	if (above == NULL || map_get(&m->ceded, BYTES_STR(host->key)) != NULL)
		return;
	ingress = describe_ingress_host(above);
	own = describe_gateway_host(&a, host);
	if (!shared_host_is_kept(&ingress, &own))
		return;
	report_kept(m, above->owner, host);
	cede_host(m, host->listener->port, host->name);
}

static void assign_hosts(struct gateway_maker *m, const struct gateway_port *port)
{
	struct map won = { 0 }; /* The hosts of Ingresses that are served, by name. */

	for (size_t i = 0; i < m->routes->host_count; i++) {
		const struct ingress_host *host = m->routes->hosts[i];

		if (!admit_ingress_host(m, port, host))
			continue;
		cede_host(m, port, host->name);
		map_set(&won, BYTES_STR(host->name), (void *)host);
	}
	MAP_FOR(const struct gateway_host, host, &m->hosts)
		if (host->listener->port == port)
			assign_gateway_host(m, host, &won);
	map_deinit(&won);
}

void gateway_share_port(struct gateway_maker *m, struct gateway_port *port)
{
	struct ingress_port *p = port->served;
	const uint16_t number = find_shared_port(m, port);
	const bool is_busy = number != 0 && map_get_u64(m->node->busy_ports, number) != NULL;

	if (is_busy)
		m->problem = arena_printf(m->a, "%s needs port %u, which is in use",
					  value_get_cstr(m->a, port->listeners[0]->gateway, "name"),
					  number);
	else
		p->shared = number;
	if (checks_sources(port))
		write_sources(m, port);
	if (p->shared == 0)
		return;
	if (m->routes->has_ingresses && !p->has[INGRESS_LISTEN_HTTP])
		p->has[INGRESS_LISTEN_HTTPS] = true;
	assign_hosts(m, port);
}

bool gateway_bypasses_ingress(struct gateway_maker *m, const struct gateway_host *host,
			      const struct gateway_route *route, const struct value *rule)
{
	const struct ingress_missing *missing = m->node->missing;

	if (missing == NULL || missing->hosts.count == 0 ||
	    !value_true(value_get(host->listener->port->record, "shared")))
		return false;
	VALUE_FOR(backend, value_get(value_get(rule, "guarded") ?: rule, "backends")) {
		scoped_free char *ns = mem_text(value_get_bytes(backend, "namespace"));
		const struct ingress_row *row =
			ingress_missing_find_for_route(missing, ns, host->name);

		if (row == NULL)
			continue;
		ingress_problems_add(m->node->problems, row, "GuardNotServed",
				     "requests of the route %.*s fail, since they could bypass a "
				     "guard of this Ingress, which is not served",
				     BYTES_ARGS(route->name));
		return true;
	}
	return false;
}

/* ---- certificates ---- */

static bool belongs_to_ingress(struct gateway_maker *m, const struct gateway_port *port,
			       const char *name)
{
	scoped_arena a = { 0 };

	for (; name != NULL; name = gateway_host_parent(&a, name)) {
		const struct bytes key = BYTES_STR(gateway_host_key(&a, port, name));

		if (map_get(&m->ceded, key) != NULL)
			return true;
		if (map_get(&m->hosts, key) != NULL)
			return false;
	}
	return true;
}

/* The certificates of the Gateway, or those of Ingresses. */
struct side {
	bool is_ingress;
	const struct certificate_list *uses;
	const char *fallback;
	const char **hosts;
	size_t host_count;
};

/* The wildcard above a host, or the default, may belong to the other side. So each host gets a line with the
 * certificate that it would have at a port of its own. */
static void add_side(struct gateway_maker *m, const struct gateway_port *port,
		     const struct side *side, struct certificate_list *out)
{
	struct map by_host = { 0 };

	for (size_t i = 0; i < side->uses->count; i++) {
		struct certificate_use *use = &side->uses->items[i];

		if (map_get(&by_host, BYTES_STR(use->host)) == NULL)
			map_set(&by_host, BYTES_STR(use->host), use);
		if (belongs_to_ingress(m, port, use->host) == side->is_ingress)
			certificate_list_add(m->a, out, *use);
	}
	for (size_t i = 0; i < side->host_count; i++) {
		const char *host = side->hosts[i];
		const char *wildcard = arena_printf(m->a, "*%s", strchrnul(host, '.'));
		const struct certificate_use *above = map_get(&by_host, BYTES_STR(wildcard));
		const struct certificate_use use = { above == NULL ? side->fallback : above->file,
						     "", host };

		if (strcmp(host, "*") == 0 || map_get(&by_host, BYTES_STR(host)) != NULL ||
		    belongs_to_ingress(m, port, host) != side->is_ingress)
			continue;
		if (above == NULL || belongs_to_ingress(m, port, wildcard) != side->is_ingress)
			certificate_list_add(m->a, out, use);
	}
	map_deinit(&by_host);
}

void gateway_share_certificates(struct gateway_maker *m, const struct gateway_port *port,
				struct certificate_list *list, const char **fallback)
{
	const struct ingress_routes *r = m->routes;
	struct side gateway = { .uses = list, .fallback = *fallback };
	struct side ingress = { .is_ingress = true,
				.uses = &r->certificates,
				.fallback = r->default_certificate };
	struct certificate_list merged = { 0 };

	gateway.hosts = arena_alloc(m->a, m->hosts.count * sizeof(*gateway.hosts));
	MAP_FOR(const struct gateway_host, host, &m->hosts)
		if (host->listener->port == port)
			gateway.hosts[gateway.host_count++] = host->name;
	qsort(gateway.hosts, gateway.host_count, sizeof(*gateway.hosts), text_compare);
	ingress.hosts = arena_alloc(m->a, r->host_count * sizeof(*ingress.hosts));
	for (size_t i = 0; i < r->host_count; i++)
		ingress.hosts[ingress.host_count++] = r->hosts[i]->name;
	add_side(m, port, &gateway, &merged);
	add_side(m, port, &ingress, &merged);
	*list = merged;
	if (belongs_to_ingress(m, port, "*"))
		*fallback = ingress.fallback;
}
