/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the frontends of Gateways. All Gateways share them; the name of a listening socket selects the
 * entries in the maps of gateway_routes.c.
 *
 *   HTTP, HTTPS  ---------------------------------------------> gateway-http
 *   the same at a port that Ingresses use too ----------------> gateway-shared
 *   TCP, TLS     ---------------------------------------------> gateway-stream
 *   a port with several kinds of TLS, or with passthrough ----> gateway-names
 *
 * The last one hands connections that it does not pass through to one of the others, by an abstract socket.
 */
#include "agent/network/ingress/config_gateways.h"

#include "agent/network/ingress/config_paths.h"
#include "agent/network/ingress/gateway_routes.h"
#include "agent/network/keys.h"

static const char no_listener[] =
	"\thttp-request return status 404 content-type text/plain string \"404 page not found\\n\" "
	"unless { var(txn.found) -m found }\n";

/* A client that reuses a connection for the host of another listener gets 421 (RFC 9110, 15.5.20). */
static const char same_listener[] =
	"\thttp-request set-var(txn.listener) var(txn.found),field(2,/) if other_name\n"
	"\thttp-request return status 421 content-type text/plain string \"421 misdirected "
	"request\\n\" if { var(txn.found) -m end /tls /passthrough } || "
	"{ var(txn.listener) -m found } !{ var(txn.greeted),field(2,/),strcmp(txn.listener) eq 0 "
	"}\n";

/* Without txn.found, these rules have no effect. A rule with neither filters nor guards skips all that follows. */
static const char plain_route[] =
	"\thttp-request set-var(txn.entry) "
	"var(txn.found),field(1,/),concat(,txn.path," GATEWAY_PATH_END "),"
	"map_beg(gateway-prefix.map,-) if { var(txn.path) -m found }\n"
	"\thttp-request set-var(txn.pool) var(txn.entry),field(1,;)\n"
	"\thttp-request set-var(txn.object) var(txn.entry),field(2,;)\n"
	"\thttp-request allow if { var(txn.pool) -m len gt 1 }\n";

static const char scripted_route[] =
	"\thttp-request lua.gateway_request if { var(txn.pool) -m str -- - }\n"
	"\thttp-request deny deny_status 500 if { var(txn.pool) -m str -- - }\n"
	"\thttp-request set-header Host %[var(txn.new_host)] if { var(txn.new_host) -m found }\n"
	"\thttp-request set-path %[var(txn.new_path)] if { var(txn.new_path) -m found }\n"
	"\thttp-response lua.modify_response if { var(txn.pending) -m int 1 }\n"
	"\thttp-response deny deny_status 500 if { var(txn.pending) -m int 1 }\n";

static const char stream_route[] =
	"\ttcp-request content lua.gateway_connection if { var(txn.found) -m end /tcp /tls }\n";

static const char names_route[] =
	"\ttcp-request content lua.gateway_connection if { var(txn.found) -m end /passthrough }\n"
	"\ttcp-request content set-var(txn.inner) var(txn.found),field(3,/),concat(_,sess.port) if "
	"{ "
	"var(txn.found) -m end /https /tls }\n"
	"\ttcp-request content accept if { var(txn.inner) -m found }\n";

void ingress_config_gateway_global(struct buf *out)
{
	buf_add_str(out, "\tlua-load-per-thread gateway.lua\n");
}

/* ---- sockets ---- */

static bool needs_names(const struct ingress_port *p)
{
	return p->has[INGRESS_LISTEN_PASSTHROUGH] ||
	       (p->has[INGRESS_LISTEN_TLS] && p->has[INGRESS_LISTEN_HTTPS]);
}

static void write_inner_address(const struct ingress_settings *s, const struct ingress_port *p,
				bool https, struct buf *out)
{
	buf_printf(out, "abns@%s-%s-%u", s->logins, https ? "https" : "tls", p->number);
}

static void write_tls(const struct ingress_settings *s, const struct ingress_port *p, bool https,
		      struct buf *out)
{
	buf_printf(out, " ssl crt-list gateway-%s.list", p->name);
	if (!https)
		return;
	buf_printf(out, " alpn %s", ingress_config_alpn(s));
	if (p->clients != NULL)
		buf_printf(out, " ca-file %s verify %s", p->clients,
			   p->any_client ? "optional ca-ignore-err all crt-ignore-err all"
					 : "required");
}

static bool has_ingresses(const struct ingress_routes *routes, const struct ingress_port *p)
{
	return p->shared != 0 && routes->has_ingresses;
}

static void write_node_binds(const struct ingress_settings *s, uint16_t number,
			     const struct buf *options, struct buf *out)
{
	buf_printf(out, "\tbind *:%u%.*s\n", number, BYTES_ARGS(*options));
	if (s->v6)
		buf_printf(out, "\tbind [::]:%u v6only%.*s\n", number, BYTES_ARGS(*options));
}

static void write_binds(const struct ingress_settings *s, const struct ingress_port *p,
			enum ingress_frontend frontend, struct buf *out)
{
	const bool http = frontend == INGRESS_FRONTEND_HTTP || frontend == INGRESS_FRONTEND_SHARED;
	bool tls = p->has[http ? INGRESS_LISTEN_HTTPS : INGRESS_LISTEN_TLS];
	bool plain = p->has[http ? INGRESS_LISTEN_HTTP : INGRESS_LISTEN_TCP];
	scoped_buf options = { 0 };

	if (frontend == INGRESS_FRONTEND_NAMES) {
		tls = false;
		plain = needs_names(p);
	}
	if (!tls && !plain)
		return;
	buf_printf(&options, " name %s", p->name);
	if (tls)
		write_tls(s, p, http, &options);
	if (tls && needs_names(p)) {
		buf_add_str(out, "\tbind ");
		write_inner_address(s, p, http, out);
		buf_printf(out, " accept-proxy%.*s\n", BYTES_ARGS(options));
		return;
	}
	write_node_binds(s, p->number, &options, out);
	if (p->shared != 0)
		write_node_binds(s, p->shared, &options, out);
}

bool ingress_config_gateway_binds(const struct ingress_settings *s,
				  const struct ingress_routes *routes,
				  enum ingress_frontend frontend, struct buf *out)
{
	static const char *const names[] = { "http", "shared", "stream", "names" };
	scoped_buf binds = { 0 };

	for (size_t i = 0; i < routes->port_count; i++) {
		const struct ingress_port *p = &routes->ports[i];
		const enum ingress_frontend other =
			has_ingresses(routes, p) ? INGRESS_FRONTEND_HTTP : INGRESS_FRONTEND_SHARED;

		if (frontend != other)
			write_binds(s, p, frontend, &binds);
	}
	if (binds.len > 0)
		buf_printf(out, "frontend gateway-%s\n%.*s", names[frontend], BYTES_ARGS(binds));
	return binds.len > 0;
}

static void write_inner_backends(const struct ingress_settings *s, const struct ingress_port *p,
				 struct buf *out)
{
	for (int https = 0; https < 2 && needs_names(p); https++) {
		if (!p->has[https ? INGRESS_LISTEN_HTTPS : INGRESS_LISTEN_TLS])
			continue;
		buf_printf(out, "backend %s_%s\n\tserver inner ", https ? "https" : "tls", p->name);
		write_inner_address(s, p, https, out);
		buf_add_str(out, " send-proxy-v2\n");
		/* The next frontend logs the connection. */
		buf_add_str(out, "\ttcp-request content set-log-level silent\n");
	}
}

/* ---- rules ---- */

/* Sets the variable `result` to the entry of the host in the variable `name`. */
static void write_lookup(const char *verb, const char *result, const char *name, struct buf *out)
{
	buf_printf(out, "\t%s set-var(%s) var(%s),concat(|,sess.port),map_str(gateway-hosts.map)\n",
		   verb, result, name);
	buf_printf(out,
		   "\t%s set-var(%s) var(%s),concat(|,sess.port),map_end(gateway-wildcards.map) "
		   "unless { var(%s) -m found }\n",
		   verb, result, name, result);
}

/* A client that sends no name gets one that only a listener without hostname matches. */
static void write_host(const char *verb, const char *name, struct buf *out)
{
	buf_printf(out, "\t%s set-var(txn.name) %s,rtrim(.),lower\n", verb, name);
	buf_printf(out, "\t%s set-var(txn.name) str(_) unless { var(txn.name) -m found }\n", verb);
	write_lookup(verb, "txn.found", "txn.name", out);
}

/* No rule of the Service filters the clients of a shared port, since it would also apply to Ingresses. As for
 * every Service, the cluster IP is not restricted; "dst" is the address before its translation. If another node has
 * translated it, the connection is for the proxy's own port, which the service proxy closes to outside clients. */
static void write_sources(const struct ingress_settings *s, const struct ingress_routes *routes,
			  const char *rule, struct buf *out)
{
	for (size_t i = 0; i < routes->port_count; i++) {
		const struct ingress_port *p = &routes->ports[i];

		if (p->sources == NULL)
			continue;
		buf_printf(out, "\t%s { so_name -m str %s } !{ src,map_ip(%s) -m found } !{ dst ",
			   rule, p->name, p->sources);
		for (const char *c = s->keys->service_cidr; *c != '\0'; c++)
			buf_add_byte(out, *c == ',' ? ' ' : (uint8_t)*c);
		buf_add_str(out, " }");
		if (p->shared != 0 && !network_keys_have_external_proxy(s->keys))
			buf_printf(out, " !{ dst_port %u }", p->number);
		buf_add_byte(out, '\n');
	}
}

static bool has_https(const struct ingress_routes *routes)
{
	for (size_t i = 0; i < routes->port_count; i++)
		if (routes->ports[i].has[INGRESS_LISTEN_HTTPS])
			return true;
	return false;
}

void ingress_config_gateway_host(struct buf *out)
{
	write_host("http-request", "req.fhdr(host),host_only", out);
}

/* The option forwardfor would add its header after the filters of routes. */
void ingress_config_gateway_request(const struct ingress_settings *s,
				    const struct ingress_routes *routes,
				    enum ingress_frontend frontend, struct buf *out)
{
	if (frontend == INGRESS_FRONTEND_SHARED)
		buf_add_str(out, "\thttp-request unset-var(txn.found) if { var(txn.found) -m "
				 "str " GATEWAY_CEDED " }\n");
	write_sources(s, routes, "http-request deny deny_status 403 if { var(txn.found) -m found }",
		      out);
	if (has_https(routes)) {
		buf_add_str(out, "\thttp-request set-var(txn.other_name) ssl_fc_sni,rtrim(.),lower "
				 "unless { ssl_fc_sni,strcmp(txn.name) eq 0 }\n"
				 "\tacl other_name var(txn.other_name) -m found\n");
		write_lookup("http-request", "txn.greeted", "txn.other_name", out);
		buf_add_str(out, same_listener);
	}
	buf_add_str(out, "\thttp-request add-header X-Forwarded-For %[var(sess.peer)] if { "
			 "var(txn.found) -m "
			 "found }\n");
	/* Each rule costs time, so most requests are routed before the rules for unusual paths. */
	buf_add_str(out, plain_route);
	ingress_config_other_paths(out);
	if (frontend != INGRESS_FRONTEND_SHARED)
		buf_add_str(out, no_listener);
	buf_add_str(out, plain_route);
	buf_add_str(out, scripted_route);
}

/* Ingresses get the names for which their port has no listener. */
static void write_other_names(const struct ingress_routes *routes, struct buf *out)
{
	for (size_t i = 0; i < routes->port_count; i++)
		if (has_ingresses(routes, &routes->ports[i]))
			buf_printf(out,
				   "\ttcp-request content set-var(txn.found) str(" GATEWAY_CEDED
				   ") "
				   "if { so_name -m str %s } !{ var(txn.found) -m found }\n",
				   routes->ports[i].name);
}

void ingress_config_gateway_connection(const struct ingress_settings *s,
				       const struct ingress_routes *routes,
				       enum ingress_frontend frontend, struct buf *out)
{
	const bool names = frontend == INGRESS_FRONTEND_NAMES;

	buf_add_str(out, "\ttcp-request inspect-delay 10s\n");
	if (names)
		buf_add_str(out, "\ttcp-request content reject unless { req.ssl_hello_type 1 }\n");
	write_host("tcp-request content", names ? "req.ssl_sni" : "ssl_fc_sni", out);
	if (names)
		write_other_names(routes, out);
	write_sources(s, routes, "tcp-request content reject if !{ var(txn.found) -m end /https }",
		      out);
	buf_add_str(out, names ? names_route : stream_route);
	buf_add_str(out, "\ttcp-request content reject unless { var(txn.pool) -m found }\n"
			 "\tuse_backend %[var(txn.pool),map_str(" INGRESS_POOLS_FILE
			 ")] if { var(txn.pool) -m found }\n");
	if (!names)
		return;
	buf_add_str(out, "\tuse_backend %[var(txn.inner)]\n");
	for (size_t i = 0; i < routes->port_count; i++)
		write_inner_backends(s, &routes->ports[i], out);
}
