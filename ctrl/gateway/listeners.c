/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: decides which listeners of a Gateway or ListenerSet are accepted and served.
 *
 * Listeners of one object that conflict are all refused. Between objects, the Gateway wins, and then the older
 * ListenerSet. A listener without a valid certificate is accepted and keeps its port, but is not served.
 * [fields: unchecked]
 */
#include "api/machinery/tripod/acme.h"
#include "base/array.h"
#include "base/limits.h"
#include "ctrl/gateway/former_certificates.h"
#include "ctrl/gateway/gateway.h"

static const struct protocol {
	const char *name, *mode, *in_table;
	const char *kinds[2];
} protocols[] = {
	{ "HTTP", "Terminate", "http", { "HTTPRoute", "GRPCRoute" } },
	{ "HTTPS", "Terminate", "https", { "HTTPRoute", "GRPCRoute" } },
	{ "TLS", "Terminate", "tls", { "TLSRoute" } },
	{ "TLS", "Passthrough", "passthrough", { "TLSRoute" } },
	{ "TCP", "Terminate", "tcp", { "TCPRoute" } },
	{ "UDP", "Terminate", "udp", { "UDPRoute" } },
};

static bool has_protocol(const struct listener *l, const char *protocol)
{
	return strcmp(l->protocol, protocol) == 0;
}

static bool ends_tls(const struct listener *l)
{
	return has_protocol(l, "https") || has_protocol(l, "tls");
}

static bool begins_with_tls(const struct listener *l)
{
	return ends_tls(l) || has_protocol(l, "passthrough");
}

static void read_kinds(struct arena *a, struct listener *l, const struct protocol *p)
{
	const struct value *wanted = value_path(l->spec, "allowedRoutes.kinds");
	struct value possible = value_list();

	for (size_t i = 0; i < ARRAY_SIZE(p->kinds) && p->kinds[i] != NULL; i++)
		value_append(a, &possible, value_str(p->kinds[i]));
	if (value_count(wanted) == 0)
		l->kinds = possible;
	VALUE_FOR(item, wanted) {
		const char *kind = value_get_cstr(a, item, "kind");

		if (strcmp(gateway_text(a, item, "group", GATEWAY_GROUP), GATEWAY_GROUP) != 0 ||
		    !value_list_has(&possible, BYTES_STR(kind)))
			fault_note(&l->resolved, "InvalidRouteKinds",
				   arena_printf(a, "a listener for %s takes no %s", p->name, kind));
		else if (!value_list_has(&l->kinds, BYTES_STR(kind)))
			value_append(a, &l->kinds, value_str(kind));
	}
}

static bool has_option(const struct listener *l, const char *option, const char *value)
{
	return value_is(value_get(value_path(l->spec, "tls.options"), option), value);
}

static void check_options(struct arena *a, struct listener *l)
{
	const struct value *options = value_path(l->spec, "tls.options");
	const bool asks = has_option(l, ACME_OPTION, "true");

	gateway_check_members(a, options, "," ACME_OPTION "," ACME_REDIRECT_OPTION ",",
			      "UnsupportedValue", &l->accepted);
	for (size_t i = 0; i < value_member_count(options); i++) {
		const struct value *v = &value_member_at(options, i)->value;

		if (!value_is(v, "true") && !value_is(v, "false"))
			fault_note(&l->accepted, "UnsupportedValue",
				   "an option must be \"true\" or \"false\"");
	}
	if (asks && (!ends_tls(l) || !value_empty(value_path(l->spec, "tls.certificateRefs"))))
		fault_note(&l->accepted, "UnsupportedValue",
			   ACME_OPTION " needs the mode Terminate, and no certificateRefs");
	l->redirects = asks && has_protocol(l, "https") && l->number == 443 &&
		       !has_option(l, ACME_REDIRECT_OPTION, "false");
	if (!l->redirects && has_option(l, ACME_REDIRECT_OPTION, "true"))
		fault_note(&l->accepted, "UnsupportedValue",
			   ACME_REDIRECT_OPTION " needs " ACME_OPTION " and HTTPS on port 443");
}

static void read_listener(struct gateway_run *r, struct parent *p, const struct value *spec,
			  struct listener *l)
{
	const struct value *tls = value_get(spec, "tls");
	size_t size = 1 + value_count(value_get(tls, "certificateRefs"));
	struct gateway *g = p->gateway;
	struct arena *a = r->a;

	*l = (struct listener){ .parent = p,
				.spec = spec,
				.name = value_get_cstr(a, spec, "name"),
				.host = gateway_text(a, spec, "hostname", "*"),
				.protocol = "",
				.number = value_integer(value_get(spec, "port")),
				.kinds = value_list(),
				.certificates = value_list() };
	l->id = arena_printf(a, "%s/%s", p->row->uid, l->name);
	for (const struct protocol *k = protocols; k < protocols + ARRAY_SIZE(protocols); k++) {
		if (value_is(value_get(spec, "protocol"), k->name) &&
		    strcmp(gateway_text(a, tls, "mode", "Terminate"), k->mode) == 0) {
			l->protocol = k->in_table;
			read_kinds(a, l, k);
		}
	}
	if (has_protocol(l, ""))
		fault_note(&l->accepted, "UnsupportedProtocol",
			   "the protocols are HTTP, HTTPS, TLS, TCP and UDP");
	if (!gateway_host_is_valid(BYTES_STR(l->host)) || l->number < 1 || l->number > UINT16_MAX)
		fault_note(&l->accepted, "UnsupportedValue", "the hostname or port is invalid");
	gateway_check_members(a, spec, ",allowedRoutes,hostname,name,port,protocol,tls,",
			      "UnsupportedValue", &l->accepted);
	gateway_check_members(a, tls, ",certificateRefs,mode,options,", "UnsupportedValue",
			      &l->accepted);
	check_options(a, l);
	if (g->size + size > (size_t)LIMIT_GATEWAY_LISTENERS)
		fault_note(&l->accepted, "TooManyListeners",
			   "the Gateway has too many listeners and certificates");
	if (l->accepted.reason != NULL)
		return;
	g->size += size;
	ARENA_GROW_BY_COUNT(a, g->listeners, g->listener_count);
	g->listeners[g->listener_count++] = l;
}

/* among_own: with listeners of the same object, instead of those of earlier ones. */
static void find_conflict(struct listener *l, bool among_own)
{
	const struct gateway *g = l->parent->gateway;

	for (size_t i = 0; i < g->listener_count; i++) {
		const struct listener *o = g->listeners[i];

		if (o == l || o->number != l->number ||
		    has_protocol(o, "udp") != has_protocol(l, "udp") ||
		    (o->parent == l->parent) != among_own ||
		    (o->conflict.reason != NULL && o->accepted.reason != NULL))
			continue;
		if (!has_protocol(o, l->protocol) && !(begins_with_tls(o) && begins_with_tls(l)))
			fault_note(&l->conflict, "ProtocolConflict",
				   "another listener uses the port for another protocol");
		else if (strcmp(o->host, l->host) == 0)
			fault_note(&l->conflict, "HostnameConflict",
				   "another listener has the same port and hostname");
	}
}

static void refuse_conflicts(struct parent *p, bool among_own)
{
	struct listener *end = p->listeners + p->listener_count;

	for (struct listener *l = p->listeners; l < end; l++)
		if (l->accepted.reason == NULL)
			find_conflict(l, among_own);
	for (struct listener *l = p->listeners; l < end; l++)
		fault_note(&l->accepted, l->conflict.reason, l->conflict.message);
}

/* ---- TLS ---- */

static void read_certificates(struct gateway_run *r, struct listener *l)
{
	VALUE_FOR(to, value_path(l->spec, "tls.certificateRefs")) {
		const struct reference ref = { l->parent->kind, l->parent->row->ns, to,
					       "InvalidCertificateRef", "InvalidCertificateRef" };
		const char *name = gateway_resolve_pem(r, &ref, true, &l->resolved);

		if (name != NULL)
			value_append(r->a, &l->certificates, value_str(name));
	}
	gateway_check_replacements(r, l, l->host);
	if (value_count(&l->certificates) == 0)
		fault_note(&l->resolved, "InvalidCertificateRef",
			   "the listener has no certificate");
}

/* Nodes decide for each host. While the setting is invalid, they go by the last valid one. */
static void read_acme(struct gateway_run *r, struct listener *l)
{
	const struct value *secret =
		gateway_read(r, gateway_find(r, KIND_SECRET, ACME_NAMESPACE, ACME_SETTINGS));
	struct acme_settings settings;
	scoped_arena a = { 0 };
	scoped_err struct err *e = acme_settings_read(&a, secret, &settings);

	l->has_acme = secret != NULL;
	if (e != NULL)
		fault_note(&l->resolved, "InvalidCertificateRef",
			   "the cluster has no valid setting acme");
}

/* A listener that changes from ACME to certificateRefs keeps ACME until one of them is valid. */
static void keep_acme(struct gateway_run *r, struct listener *l)
{
	const struct value *stored = gateway_find_stored_listener(r, l);

	if (value_get(stored, "acme") != NULL) {
		read_acme(r, l);
		l->redirects = value_true(value_get(stored, "redirect"));
	}
}

static void read_clients(struct gateway_run *r, struct listener *l)
{
	const struct parent *own = &l->parent->gateway->own;
	const struct value *frontend = value_path(own->object, "spec.tls.frontend"),
			   *validation = value_path(frontend, "default.validation");

	VALUE_FOR(item, value_get(frontend, "perPort"))
		if (value_integer(value_get(item, "port")) == l->number)
			validation = value_path(item, "tls.validation");
	if (validation == NULL)
		return;
	l->port->clients = value_list();
	l->port->any_client = value_is(value_get(validation, "mode"), "AllowInsecureFallback");
	VALUE_FOR(to, value_get(validation, "caCertificateRefs")) {
		const struct reference ref = { KIND_GATEWAY, own->row->ns, to,
					       "InvalidCACertificateKind",
					       "InvalidCACertificateRef" };
		const char *name = gateway_resolve_pem(r, &ref, false, &l->resolved);

		if (name != NULL)
			value_append(r->a, &l->port->clients, value_str(name));
	}
	if (value_count(&l->port->clients) == 0)
		fault_note(&l->accepted, "NoValidCACertificate",
			   "there is no valid CA to verify clients");
}

/* ---- ports ---- */

static struct listener_port *need_port(struct gateway_run *r, const struct listener *l)
{
	struct listener_port port = { .number = l->number, .udp = has_protocol(l, "udp") };
	struct gateway *g = l->parent->gateway;

	for (size_t i = 0; i < g->port_count; i++)
		if (g->ports[i]->number == port.number && g->ports[i]->udp == port.udp)
			return g->ports[i];
	if (g->port_count == (size_t)LIMIT_GATEWAY_PORTS)
		return NULL;
	port.proxy_port = port.udp ? 0 : gateway_choose_port(r, g, port.number);
	if (!port.udp && port.proxy_port == 0)
		return NULL;
	ARENA_GROW_BY_COUNT(r->a, g->ports, g->port_count);
	return g->ports[g->port_count++] =
		       memcpy(ARENA_NEW(r->a, struct listener_port), &port, sizeof(port));
}

static void admit_listener(struct gateway_run *r, struct listener *l)
{
	if (l->accepted.reason != NULL || l->parent->accepted.reason != NULL)
		return;
	l->port = need_port(r, l);
	if (l->port == NULL) {
		fault_note(&l->accepted, "PortUnavailable",
			   "the Gateway, its namespace or the cluster has too many ports");
		return;
	}
	if (has_option(l, ACME_OPTION, "true")) {
		read_acme(r, l);
		gateway_keep_own_certificates(r, l);
	} else if (ends_tls(l)) {
		read_certificates(r, l);
	}
	if (ends_tls(l) && !l->has_acme && value_count(&l->certificates) == 0)
		keep_acme(r, l);
	if (has_protocol(l, "https"))
		read_clients(r, l);
	l->served = l->accepted.reason == NULL &&
		    (!ends_tls(l) || l->has_acme || value_count(&l->certificates) > 0);
}

void gateway_read_listeners(struct gateway_run *r, struct parent *p)
{
	const struct value *list = value_path(p->object, "spec.listeners");
	bool any = false;

	p->listeners = arena_zalloc(r->a, value_count(list) * sizeof(*p->listeners));
	VALUE_FOR(spec, list)
		read_listener(r, p, spec, &p->listeners[p->listener_count++]);
	refuse_conflicts(p, false);
	refuse_conflicts(p, true);
	for (struct listener *l = p->listeners; l < p->listeners + p->listener_count; l++) {
		admit_listener(r, l);
		any |= p->kind == KIND_GATEWAY ? l->accepted.reason == NULL : l->served;
	}
	if (!any)
		fault_note(&p->accepted, "ListenersNotValid", "no listener is valid");
}
