/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: haproxy.cfg.
 *
 * The normalized path of a request (config_paths.c) is looked up in the maps of routes.c. The host is
 * matched first, as the API requires: a host with rules of its own does not fall back to the rules
 * for all hosts.
 *
 * Each backend has the endpoints themselves as servers. If a connection fails because the endpoint
 * has just been removed, HAProxy tries another one. It also repeats a request with a safe method (RFC 9110, 9.2.1)
 * whose connection ends before the response begins, but not one that times out.
 *
 * Other requests go to a copy of the backend, which has the filter of once.lua and repeats only attempts to connect.
 * So do those with a body or an upgrade, which HAProxy may be unable to repeat.
 *
 * A replaced process keeps its connections. It closes an idle one only after the next request, which a client
 * might be sending at that moment. It learns of no further endpoints, so it passes that request to the frontend
 * "successor" of the current process.
 */
#include "agent/network/ingress/config.h"

#include "agent/network/ingress/acme.h"
#include "agent/network/ingress/config_gateways.h"
#include "agent/network/ingress/config_log.h"
#include "agent/network/ingress/config_options.h"
#include "agent/network/ingress/config_paths.h"
#include "agent/network/ingress/guards/config.h"
#include "base/limits.h"

#define ADDED_BYTES 8192 /* For headers that the proxy adds: certificates, tokens of auth-url. */
/* What a client of HTTP/2 may upload in one round trip: as much as Linux lets TCP send. */
#define WINDOW_BYTES (4 * 1024 * 1024)
/* Free memory that a thread keeps for itself: HAProxy's default of 32 buffers, at our larger size. */
#define THREAD_CACHE_BYTES (2 * 1024 * 1024)
#define SCHEME             "%[ssl_fc,iif(https,http)]"
#define TRUSTED_HEADERS                                                                            \
	"forwarded|x.forwarded.(?:for|host|port|proto|scheme)|x.real.ip|x.scheme|"                 \
	"ssl.client.(?:cert|verify|subject.dn|issuer.dn)"
#define POOL_HEADER  "Tripod-Pool"
#define POOL_BACKEND "%[var(txn.pool),map_str(" INGRESS_POOLS_FILE ")]"
#define USE_BACKEND                                                                                \
	"\tuse_backend " POOL_BACKEND " if { method GET HEAD OPTIONS } "                           \
	"!{ req.body_size gt 0 } !{ req.hdr(Upgrade) -m found }\n"                                 \
	"\tuse_backend " POOL_BACKEND INGRESS_ONCE_SUFFIX "\n"                                     \
	"\tdefault_backend " INGRESS_EMPTY_POOL "\n"

static const char defaults[] = "defaults\n"
			       "\tmode http\n"
			       "\tbalance roundrobin\n"
			       "\ttimeout connect 3s\n"
			       "\ttimeout client 60s\n"
			       "\ttimeout server 60s\n"
			       "\ttimeout http-request 10s\n"
			       "\ttimeout http-keep-alive 60s\n"
			       "\ttimeout tunnel 1h\n"
			       "\ttimeout client-fin 30s\n"
			       "\tno option abortonclose\n"
			       "\toption idle-close-on-response\n"
			       "\tretries 3\n"
			       "\toption redispatch 1\n";

static const char stream_defaults[] = "defaults\n"
				      "\tmode tcp\n"
				      "\tbalance roundrobin\n"
				      "\ttimeout connect 3s\n"
				      "\ttimeout client 1h\n"
				      "\ttimeout server 1h\n"
				      "\tretries 3\n"
				      "\toption redispatch 1\n";

/* txn.found is set for the hosts of a Gateway. Without txn.host, the rules of Ingress have no effect. */
static const char rules[] =
	"\tacl has_host var(txn.host) -m found\n"
	"\tacl has_host var(txn.found) -m found\n"
	"\thttp-request set-var(txn.host) var(txn.name),map_str(hosts.map) unless has_host\n"
	"\thttp-request set-var(txn.host) var(txn.name),field(2,.,0),map_str(wildcards.map) unless "
	"has_host\n"
	"\thttp-request set-var(txn.host) str(*),map_str(wildcards.map) unless has_host\n"
	"\thttp-request set-var(txn.pool) var(txn.host),concat(,txn.path),map_str(exact.map)\n"
	"\thttp-request set-var(txn.pool) var(txn.host),concat(,txn.path,/),map_beg(prefix.map) "
	"unless { var(txn.pool) -m found }\n";

static const char last_rules[] =
	"\thttp-request set-var(txn.pool) var(txn.host),map_str(defaults.map) "
	"unless { var(txn.pool) -m found }\n"
	"\thttp-request set-var(txn.object) var(txn.pool),field(1,;) if { var(txn.host) -m found "
	"}\n"
	"\thttp-request set-var(txn.pool) var(txn.pool),field(2,;) if { var(txn.host) -m found }\n";

/*
 * body.lua counts a body of unknown length. A request with a safe method waits for its first byte, which chooses the
 * backend with that filter. Without Lua, such a body is refused.
 */
static const char unknown_lengths[] =
	"\tacl counts_body var(txn.body) -m found\n"
	"\thttp-request unset-var(txn.body) if counts_body { req.hdr(Content-Length) -m found }\n"
	"\t.if feature(LUA)\n"
	"\thttp-request wait-for-body time 60s at-least 1 "
	"if counts_body { method GET HEAD OPTIONS } !{ req.hdr(Upgrade) -m found }\n"
	"\t.else\n"
	"\thttp-request wait-for-body time 60s at-least 1 "
	"if counts_body !{ req.hdr(Upgrade) -m found }\n"
	"\thttp-request return status 411 if counts_body { req.body_size gt 0 } || "
	"counts_body { req.hdr(Transfer-Encoding) -m found }\n"
	"\t.endif\n";

/* Any program of the node can connect to the successor, which therefore offers no pool that could have a
 * client certificate. */
static const char to_successor[] =
	"\tacl verified var(txn.pool) -m end " INGRESS_VERIFIED_POOL "\n"
	"\tuse_backend successor-%[fc_http_major] if { stopping } !verified\n";

/* The replaced process watches the timeout of the request. */
static const char from_predecessor[] =
	"\ttimeout client 24d\n"
	"\thttp-request set-var(txn.pool) req.fhdr(" POOL_HEADER ")\n"
	"\thttp-request del-header " POOL_HEADER "\n"
	"\thttp-request deny if { var(txn.pool) -m end " INGRESS_VERIFIED_POOL " }\n"
	"\thttp-request set-var(txn.timeout) int(2073600000)\n" USE_BACKEND;

/* Ends a request when its client closes the connection. A client of HTTP/1 that has closed only its sending
 * side looks the same, so this is only for the backends that calls of gRPC take. */
static const char abort_on_close[] = "\toption abortonclose\n";

static const char once_filter[] = "\t.if feature(LUA)\n"
				  "\tfilter lua.once\n"
				  "\t.endif\n"
				  "\thttp-after-response set-var(txn.answered) bool(true)\n";

/*
 * A pod may close an idle connection just when a request arrives that is unsafe to repeat. The header spares
 * the pod a reset after its response. But a pod that refuses a large body would then close without reading it, and
 * its response would be lost. Upgrades have the header already, and NTLM authenticates a connection.
 */
static const char no_idle_connections[] =
	"\tdefault-server " INGRESS_NO_IDLE_CONNECTIONS "\n"
	"\tacl stays_open req.fhdr(Connection) -m found\n"
	"\tacl stays_open req.fhdr(Authorization) -m beg -i ntlm nego\n"
	"\thttp-request set-header Connection close if !stays_open "
	"{ req.hdr_val(Content-Length) le 16384 } || !stays_open { method DELETE }\n";

/* noreuseport: otherwise other programs on the node could bind the same ports and receive part
 * of the connections. The next HAProxy process inherits the sockets. */
static void write_global(const struct ingress_settings *s, struct buf *out)
{
	buf_printf(out,
		   "global\n"
		   "\tmaxconn %lld\n"
		   "\tno strict-limits\n"
		   "\tnoreuseport\n"
		   "\ttune.bufsize %lld\n"
		   "\ttune.maxrewrite %d\n"
		   "\ttune.http.maxhdr %lld\n"
		   "\t.if version_atleast(2.8)\n"
		   "\ttune.h2.fe.initial-window-size %d\n"
		   "\t.else\n"
		   "\ttune.h2.initial-window-size %d\n"
		   "\t.endif\n"
		   "\t.if version_atleast(3.0)\n"
		   "\ttune.memory.hot-size %d\n"
		   "\t.endif\n"
		   "\texpose-experimental-directives\n"
		   "\tssl-default-bind-options ssl-min-ver TLSv1.2\n"
		   "\tstats socket %s mode 600 level admin expose-fd listeners\n"
		   "\tuid %u\n"
		   "\tgid %u\n",
		   (long long)LIMIT_INGRESS_CONNECTIONS,
		   (long long)LIMIT_INGRESS_HEADER_BYTES + ADDED_BYTES, ADDED_BYTES,
		   (long long)LIMIT_INGRESS_HEADERS, WINDOW_BYTES, WINDOW_BYTES, THREAD_CACHE_BYTES,
		   s->socket, s->user_id, s->group_id);
}

/*
 * Headers that pods trust are accepted only from known proxies. Missing ones are added, X-Forwarded-For
 * by the caller. CGI, WSGI and PHP read "X_Real_IP" as "X-Real-IP", and "Proxy" as the variable
 * HTTP_PROXY. As in ingress-nginx, a request keeps an X-Request-ID that it has.
 */
static void write_own_headers(const char *port, struct buf *out)
{
	buf_printf(out,
		   "\thttp-request del-header '(?i)^(?:proxy|" TRUSTED_HEADERS ")$' -m reg\n"
		   "\thttp-request add-header X-Forwarded-Host %%[req.fhdr(host)]\n"
		   "\thttp-request add-header X-Forwarded-Port %s\n",
		   port);
	buf_add_str(out, "\thttp-request add-header X-Forwarded-Proto " SCHEME "\n"
			 "\thttp-request add-header X-Forwarded-Scheme " SCHEME "\n"
			 "\thttp-request add-header X-Scheme " SCHEME "\n"
			 "\thttp-request add-header X-Real-IP %[var(sess.peer)]\n");
}

static void write_headers_behind_proxies(const char *port, struct buf *out)
{
	const char *const added[][2] = {
		{ "X-Forwarded-Host", "%[req.fhdr(host)]" },
		{ "X-Forwarded-Port", port },
		{ "X-Forwarded-Proto", SCHEME },
	};

	buf_add_str(out, "\thttp-request del-header '(?i)^(?:" TRUSTED_HEADERS
			 ")$' -m reg unless from_proxy\n"
			 "\thttp-request del-header '(?i)^(?=.*[^-a-z])(?:" TRUSTED_HEADERS
			 ")$' -m reg if from_proxy\n"
			 "\thttp-request del-header Proxy\n"
			 "\thttp-request set-var(txn.client) src\n"
			 "\thttp-request set-var(txn.client) req.hdr_ip(X-Forwarded-For,-1) "
			 "if from_proxy { req.hdr(X-Forwarded-For) -m found }\n");
	for (size_t i = 0; i < ARRAY_SIZE(added); i++)
		buf_printf(out, "\thttp-request set-header %s %s unless { req.hdr(%s) -m found }\n",
			   added[i][0], added[i][1], added[i][0]);
	buf_add_str(out,
		    "\thttp-request set-header X-Forwarded-Scheme %[req.hdr(X-Forwarded-Proto)]\n"
		    "\thttp-request set-header X-Scheme %[req.hdr(X-Forwarded-Proto)]\n"
		    "\thttp-request set-header X-Real-IP %[var(txn.client)]\n");
}

/* Only guards need txn.client, unless it may differ from the peer. */
static void write_client(const struct ingress_settings *s, const struct ingress_routes *routes,
			 struct buf *out)
{
	if (s->keys->ingress_proxy_count == 0 && (routes->has_options || routes->has_guards))
		buf_add_str(out, "\thttp-request set-var(txn.client) src\n");
}

static void write_forwarded(const struct ingress_settings *s, const char *port, struct buf *out)
{
	if (s->keys->ingress_proxy_count > 0)
		write_headers_behind_proxies(port, out);
	else
		write_own_headers(port, out);
	/* The time and a random number cost a fifth of a UUID. */
	buf_add_str(out, "\thttp-request set-header X-Request-ID "
			 "%[date(0,us),xxh3,hex,lower]%[rand,xxh3,hex,lower] "
			 "unless { req.fhdr(X-Request-ID) -m len gt 0 }\n");
}

/* Addresses are converted to text once for each connection. */
static void write_connection(const struct ingress_settings *s, struct buf *out)
{
	for (size_t i = 0; i < s->keys->ingress_proxy_count; i++)
		buf_printf(out, "\tacl from_proxy src %s\n", s->keys->ingress_proxies[i]);
	if (s->keys->ingress_proxy_protocol && s->keys->ingress_proxy_count > 0)
		buf_add_str(out, "\ttcp-request connection expect-proxy layer4 if from_proxy\n");
	buf_add_str(out, "\ttcp-request session set-var(sess.peer) src,concat()\n"
			 "\ttcp-request session set-var(sess.port) so_name\n");
}

static void begin_requests(const struct ingress_settings *s, const char *port, struct buf *out)
{
	write_connection(s, out);
	ingress_config_log_requests(s, out);
	ingress_config_usual_path(out);
	write_forwarded(s, port, out);
}

static bool may_limit_bodies(const struct ingress_routes *routes)
{
	return routes->has_options || routes->has_guards;
}

static void end_requests(const struct ingress_routes *routes, struct buf *out)
{
	if (may_limit_bodies(routes))
		buf_add_str(out, unknown_lengths);
	buf_add_str(out, to_successor);
	buf_add_str(out, USE_BACKEND);
}

/* The cluster DNS has an address of the nodes' first family. */
static bool has_ipv4(const struct ingress_settings *s)
{
	return s->keys->cluster_dns == NULL || strchr(s->keys->cluster_dns, ':') == NULL;
}

static void write_ingress_rules(const struct ingress_settings *s,
				const struct ingress_routes *routes, struct buf *out)
{
	buf_add_str(out, rules);
	ingress_config_patterns(routes, out);
	buf_add_str(out, last_rules);
	ingress_config_clients(routes, out);
	buf_add_str(out, "\thttp-request return status 404 content-type text/plain string "
			 "\"404 page not found\\n\" unless { var(txn.pool) -m found }\n");
	ingress_config_options(routes, s->keys->ingress_headers, s->keys->ingress_header_count,
			       has_ipv4(s), out);
	buf_add_str(out, "\thttp-request add-header X-Forwarded-For %[var(sess.peer)] "
			 "unless { var(txn.found) -m found }\n");
	ingress_guards_write_rules(routes, has_ipv4(s), out);
	ingress_config_rewriting(routes, out);
}

static void write_gateway_requests(const struct ingress_settings *s,
				   const struct ingress_routes *routes,
				   enum ingress_frontend frontend, struct buf *out)
{
	if (!ingress_config_gateway_binds(s, routes, frontend, out))
		return;
	begin_requests(s, "%[so_name,field(2,-)]", out);
	ingress_config_gateway_host(out);
	if (routes->has_acme)
		ingress_acme_write_rules("!{ ssl_fc } { so_name -m end -- -80 }", out);
	ingress_config_gateway_request(s, routes, frontend, out);
	write_client(s, routes, out);
	if (frontend == INGRESS_FRONTEND_SHARED)
		write_ingress_rules(s, routes, out);
	else
		ingress_guards_write_rules(routes, has_ipv4(s), out);
	end_requests(routes, out);
}

static void write_gateway_connections(const struct ingress_settings *s,
				      const struct ingress_routes *routes,
				      enum ingress_frontend frontend, struct buf *out)
{
	if (!ingress_config_gateway_binds(s, routes, frontend, out))
		return;
	write_connection(s, out);
	ingress_config_log_connections(s, out);
	ingress_config_gateway_connection(s, routes, frontend, out);
}

/* For the ports that no Gateway shares. */
static void write_ingress_frontend(const struct ingress_settings *s,
				   const struct ingress_routes *routes, struct buf *out)
{
	const bool http = s->keys->ingress_http != 0 && !ingress_routes_share_port(routes, false);
	const bool https = s->keys->ingress_https != 0 && !ingress_routes_share_port(routes, true);

	if (!routes->has_ingresses || (!http && !https))
		return;
	buf_add_str(out, "frontend ingress\n");
	for (int v6 = 0; v6 <= s->v6; v6++) {
		const char *address = v6 ? "[::]" : "*", *only = v6 ? " v6only" : "";

		if (http)
			buf_printf(out, "\tbind %s:%d%s\n", address, (int)s->keys->ingress_http,
				   only);
		if (https)
			buf_printf(out,
				   "\tbind %s:%d%s ssl crt-list " INGRESS_CERTIFICATE_LIST
				   " alpn %s\n",
				   address, (int)s->keys->ingress_https, only,
				   ingress_config_alpn(s));
	}
	begin_requests(s, "%[dst_port]", out);
	ingress_config_other_paths(out);
	write_client(s, routes, out);
	buf_add_str(out,
		    "\thttp-request set-var(txn.name) req.fhdr(host),host_only,rtrim(.),lower\n");
	if (routes->has_acme)
		ingress_acme_write_rules("!{ ssl_fc }", out);
	write_ingress_rules(s, routes, out);
	end_requests(routes, out);
}

/* ---- backends ---- */

static void write_timeouts(const struct ingress_routes *routes, struct buf *out)
{
	buf_add_str(out, "\thttp-request set-timeout server var(txn.timeout) if { var(txn.timeout) "
			 "-m found }\n");
	ingress_config_timeout(routes, out);
}

/* The request keeps its version of HTTP, which gRPC needs. */
static void write_successor(const struct ingress_settings *s, const struct ingress_routes *routes,
			    struct buf *out)
{
	buf_printf(out, "frontend successor\n\tbind abns@%s-successor accept-proxy\n%s", s->logins,
		   from_predecessor);
	for (int version = 1; version <= 2; version++) {
		buf_printf(out, "backend successor-%d\n%s", version, once_filter);
		if (version == 2)
			buf_add_str(out, abort_on_close);
		write_timeouts(routes, out);
		buf_printf(out,
			   "\thttp-request set-header " POOL_HEADER " %%[var(txn.pool)]\n"
			   "\toption http-server-close\n"
			   "\tserver next abns@%s-successor send-proxy-v2 max-reuse 0 ws h1 proto "
			   "h%d\n",
			   s->logins, version);
	}
}

static void write_backend(const struct ingress_routes *routes,
			  const struct ingress_backend_slots *b, struct buf *out)
{
	if (!b->pool.stream)
		write_timeouts(routes, out);
	if (ingress_pool_uses_offsets(&b->pool))
		buf_add_str(out, "\thttp-request set-dst-port int(0)\n");
	else if (!b->pool.stream) /* No reuse with HTTP/1, nor with HTTP/2. */
		buf_add_str(out, "\toption http-server-close\n\tdefault-server max-reuse 0\n");
	if (b->pool.cookie != NULL)
		buf_printf(out,
			   "\tdynamic-cookie-key ingress\n\tcookie %s insert indirect nocache "
			   "httponly dynamic\n",
			   b->pool.cookie);
	for (size_t i = 0; i < b->count; i++) {
		buf_printf(out, "\tserver s%zu ", i);
		ingress_slots_write_server(b, i, out);
		buf_add_byte(out, '\n');
	}
}

/* A connection of HTTP/2 may carry responses that have begun beside requests that wait. */
static void write_repeating(const struct ingress_pool *pool, struct buf *out)
{
	buf_add_str(out, "\tretry-on conn-failure empty-response\n");
	if (!ingress_pool_speaks_h2(pool))
		buf_add_str(out, "\t" INGRESS_REPEATABLE_MARK "\n");
}

static void write_backends(const struct ingress_routes *routes, const struct ingress_slots *slots,
			   bool streams, struct buf *out)
{
	for (size_t i = 0; i < slots->backend_count; i++) {
		if (slots->backends[i].pool.stream != streams)
			continue;
		buf_printf(out, "backend b%zu\n", i);
		if (!streams)
			write_repeating(&slots->backends[i].pool, out);
		write_backend(routes, &slots->backends[i], out);
		if (streams)
			continue;
		buf_printf(out, "backend b%zu" INGRESS_ONCE_SUFFIX "\n%s", i, once_filter);
		if (ingress_pool_speaks_h2(&slots->backends[i].pool)) /* Calls of gRPC. */
			buf_add_str(out, abort_on_close);
		else
			buf_add_str(out, no_idle_connections);
		write_backend(routes, &slots->backends[i], out);
	}
}

/* ---- the file ---- */

static bool verifies_clients(const struct ingress_routes *routes)
{
	for (size_t i = 0; i < routes->port_count; i++)
		if (routes->ports[i].clients != NULL)
			return true;
	return routes->has_clients;
}

/* Ends the section "global". */
static void write_scripts(const struct ingress_settings *s, const struct ingress_routes *routes,
			  struct buf *out)
{
	const bool has_auth = routes->has_auth || routes->has_clients || routes->has_guards;

	buf_add_str(out, "\t.if feature(LUA)\n\tlua-load-per-thread once.lua\n\t.endif\n");
	if (may_limit_bodies(routes))
		buf_add_str(out, "\t.if feature(LUA)\n\tlua-load-per-thread body.lua\n\t.endif\n");
	if (has_auth || routes->port_count > 0)
		buf_printf(out,
			   "\t.if feature(LUA)\n"
			   "\tsetenv INGRESS_MATCH_STEPS %lld\n"
			   "\tlua-load-per-thread request.lua\n"
			   "\t.endif\n",
			   (long long)LIMIT_INGRESS_MATCH_STEPS);
	if (routes->port_count > 0)
		ingress_config_gateway_global(out);
	if (has_auth)
		buf_add_str(out,
			    "\t.if feature(LUA)\n\tlua-load-per-thread targets.lua\n\t.endif\n");
	ingress_guards_write_scripts(routes, out);
	if (has_auth)
		ingress_config_auth(s->logins, s->keys->cluster_dns, out);
}

void ingress_config_write(const struct ingress_settings *settings,
			  const struct ingress_routes *routes, const struct ingress_slots *slots,
			  struct buf *out)
{
	write_global(settings, out);
	/* A resumed session could be one of another host, with other CAs. */
	if (verifies_clients(routes))
		buf_add_str(out, "\ttune.ssl.cachesize 0\n"
				 "\tssl-default-bind-options ssl-min-ver TLSv1.2 no-tls-tickets\n");
	write_scripts(settings, routes, out);
	buf_add_str(out, defaults);
	write_ingress_frontend(settings, routes, out);
	write_gateway_requests(settings, routes, INGRESS_FRONTEND_HTTP, out);
	write_gateway_requests(settings, routes, INGRESS_FRONTEND_SHARED, out);
	write_successor(settings, routes, out);
	buf_add_str(out, "backend " INGRESS_EMPTY_POOL "\n");
	ingress_config_tables(routes, out);
	ingress_guards_write_table(routes, out);
	write_backends(routes, slots, false, out);
	if (routes->port_count == 0)
		return;
	buf_add_str(out, stream_defaults);
	write_gateway_connections(settings, routes, INGRESS_FRONTEND_STREAM, out);
	write_gateway_connections(settings, routes, INGRESS_FRONTEND_NAMES, out);
	write_backends(routes, slots, true, out);
}
