/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the frontends of Gateways. All Gateways share them; the name of a listening socket selects the
 * entries in the maps of gateway_routes.c.
 *
 *   HTTP, HTTPS  ---------------------------------------------> gateway-http
 *   TCP, TLS     ---------------------------------------------> gateway-stream
 *   a port with several kinds of TLS, or with passthrough ----> gateway-names
 *
 * The last one hands connections that it does not pass through to one of the others, by an abstract socket.
 */
#include "agent/network/ingress/config_gateways.h"

#include "base/limits.h"

/* A client that reuses a connection for the host of another listener gets 421 (RFC 9110, 15.5.20). */
static const char http_route[] =
	"\thttp-request return status 404 content-type text/plain string \"404 page not found\\n\" "
	"unless { var(txn.found) -m found }\n"
	"\thttp-request set-var(txn.listener) var(txn.found),field(2,/)\n"
	"\thttp-request return status 421 content-type text/plain string \"421 misdirected "
	"request\\n\" if !{ var(txn.found) -m end /http /https } || "
	"{ var(txn.sni) -m found } !{ var(txn.greeted),field(2,/),strcmp(txn.listener) eq 0 }\n"
	"\thttp-request set-var(txn.host) var(txn.found),field(1,/)\n"
	"\thttp-request set-var(txn.pool) "
	"var(txn.host),concat(,txn.path),map_str(gateway-exact.map),field(1,/)\n"
	"\thttp-request set-var(txn.pool) "
	"var(txn.host),concat(,txn.path,/),map_beg(gateway-prefix.map,-),field(1,/) unless { "
	"var(txn.pool) -m found }\n"
	"\thttp-request lua.gateway_request if { var(txn.pool) -m str -- - }\n"
	"\thttp-request deny deny_status 500 if { var(txn.pool) -m str -- - }\n"
	"\thttp-request set-header Host %[var(txn.new_host)] if { var(txn.new_host) -m found }\n"
	"\thttp-request set-path %[var(txn.new_path)] if { var(txn.new_path) -m found }\n"
	"\thttp-response lua.gateway_response if { var(txn.pending) -m int 1 }\n"
	"\thttp-response deny deny_status 500 if { var(txn.pending) -m int 1 }\n";

static const char stream_route[] =
	"\ttcp-request content lua.gateway_connection if { var(txn.found) -m end /tcp /tls }\n";

static const char names_route[] =
	"\ttcp-request content lua.gateway_connection if { var(txn.found) -m end /passthrough }\n"
	"\ttcp-request content set-var(txn.pool) var(txn.found),field(3,/),concat(_,txn.port) if { "
	"var(txn.found) -m end /https /tls }\n";

void ingress_config_gateway_global(struct buf *out)
{
	buf_printf(out, "\tsetenv GATEWAY_MATCH_STEPS %lld\n\tlua-load-per-thread gateway.lua\n",
		   (long long)LIMIT_INGRESS_MATCH_STEPS);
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

static void write_tls(const struct ingress_port *p, bool https, struct buf *out)
{
	buf_printf(out, " ssl crt-list gateway-%s.list", p->name);
	if (!https)
		return;
	buf_add_str(out, " alpn h2,http/1.1");
	if (p->clients != NULL)
		buf_printf(out, " ca-file %s verify %s", p->clients,
			   p->any_client ? "optional ca-ignore-err all crt-ignore-err all"
					 : "required");
}

static void write_binds(const struct ingress_settings *s, const struct ingress_port *p,
			enum ingress_frontend frontend, struct buf *out)
{
	bool http = frontend == INGRESS_FRONTEND_HTTP, names = frontend == INGRESS_FRONTEND_NAMES;
	bool tls = !names && p->has[http ? INGRESS_LISTEN_HTTPS : INGRESS_LISTEN_TLS];
	bool plain =
		names ? needs_names(p) : p->has[http ? INGRESS_LISTEN_HTTP : INGRESS_LISTEN_TCP];
	bool inner = tls && needs_names(p);

	for (int v6 = 0; (tls || plain) && v6 <= (s->v6 && !inner); v6++) {
		buf_add_str(out, "\tbind ");
		if (inner)
			write_inner_address(s, p, http, out);
		else
			buf_printf(out, v6 ? "[::]:%u v6only" : "*:%u", p->number);
		buf_printf(out, " name %s%s", p->name, inner ? " accept-proxy" : "");
		if (tls)
			write_tls(p, http, out);
		buf_add_byte(out, '\n');
	}
}

bool ingress_config_gateway_binds(const struct ingress_settings *s,
				  const struct ingress_routes *routes,
				  enum ingress_frontend frontend, struct buf *out)
{
	static const char *const names[] = { "http", "stream", "names" };
	scoped_buf binds = { 0 };

	for (size_t i = 0; i < routes->port_count; i++)
		write_binds(s, &routes->ports[i], frontend, &binds);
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
	}
}

/* ---- rules ---- */

/* Sets the variable `result` to the entry of the host in the variable `name`. */
static void write_lookup(const char *verb, const char *result, const char *name, struct buf *out)
{
	buf_printf(out, "\t%s set-var(%s) var(%s),concat(|,txn.port),map_str(gateway-hosts.map)\n",
		   verb, result, name);
	buf_printf(out,
		   "\t%s set-var(%s) var(%s),concat(|,txn.port),map_end(gateway-wildcards.map) "
		   "unless { var(%s) -m found }\n",
		   verb, result, name, result);
}

/* A client that sends no name gets one that only a listener without hostname matches. */
static void write_host(const char *verb, const char *name, struct buf *out)
{
	buf_printf(out, "\t%s set-var(txn.port) so_name\n", verb);
	buf_printf(out, "\t%s set-var(txn.name) str(_)\n", verb);
	buf_printf(out, "\t%s set-var(txn.name) %s,rtrim(.),lower\n", verb, name);
	write_lookup(verb, "txn.found", "txn.name", out);
}

void ingress_config_gateway_rules(const struct ingress_settings *s,
				  const struct ingress_routes *routes,
				  enum ingress_frontend frontend, struct buf *out)
{
	bool names = frontend == INGRESS_FRONTEND_NAMES;

	if (frontend == INGRESS_FRONTEND_HTTP) {
		write_host("http-request", "req.fhdr(host),host_only", out);
		buf_add_str(out, "\thttp-request set-var(txn.sni) ssl_fc_sni,rtrim(.),lower\n");
		write_lookup("http-request", "txn.greeted", "txn.sni", out);
		buf_add_str(out, http_route);
	} else {
		buf_add_str(out, "\ttcp-request inspect-delay 10s\n");
		if (names)
			buf_add_str(
				out,
				"\ttcp-request content reject unless { req.ssl_hello_type 1 }\n");
		write_host("tcp-request content", names ? "req.ssl_sni" : "ssl_fc_sni", out);
		buf_add_str(out, names ? names_route : stream_route);
		buf_add_str(out,
			    "\ttcp-request content reject unless { var(txn.pool) -m found }\n");
	}
	buf_add_str(out, "\tuse_backend %[var(txn.pool)]\n");
	for (size_t i = 0; names && i < routes->port_count; i++)
		write_inner_backends(s, &routes->ports[i], out);
}

void ingress_config_gateway_pool(const struct ingress_pool *pool, struct buf *out)
{
	if (!pool->stream)
		buf_add_str(out, "\thttp-request set-timeout server var(txn.timeout) if { "
				 "var(txn.timeout) -m found }\n");
	if (pool->hostname == NULL)
		return;
	buf_printf(out, "\tdefault-server ssl verify required ca-file %s sni str(%s) verifyhost %s",
		   pool->authorities, pool->hostname, pool->hostname);
	if (pool->identity != NULL)
		buf_printf(out, " crt %s", pool->identity);
	buf_add_str(out, pool->protocol == INGRESS_GRPC ? " alpn h2\n" : "\n");
}
