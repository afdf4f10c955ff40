/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: haproxy.cfg.
 *
 * The normalized path of a request (config_paths.c) is looked up in the maps of routes.c. The host is
 * matched first, as the API requires: a host with rules of its own does not fall back to the rules
 * for all hosts.
 *
 * Each backend has the endpoints themselves as servers. If a connection fails because the endpoint
 * has just been removed, HAProxy tries another one.
 */
#include "agent/network/ingress/config.h"

#include "agent/network/ingress/config_gateways.h"
#include "agent/network/ingress/config_options.h"
#include "agent/network/ingress/config_paths.h"
#include "base/limits.h"

#define ADDED_BYTES 8192 /* For headers that the proxy adds: certificates, tokens of auth-url. */

static const char defaults[] = "defaults\n"
			       "\tmode http\n"
			       "\tbalance roundrobin\n"
			       "\ttimeout connect 3s\n"
			       "\ttimeout client 60s\n"
			       "\ttimeout server 60s\n"
			       "\ttimeout http-request 10s\n"
			       "\ttimeout http-keep-alive 60s\n"
			       "\ttimeout tunnel 1h\n"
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

static const char rules[] =
	"\thttp-request set-var(txn.name) req.fhdr(host),host_only,rtrim(.),lower\n"
	"\thttp-request set-var(txn.host) var(txn.name),map_str(hosts.map)\n"
	"\thttp-request set-var(txn.host) var(txn.name),field(2,.,0),map_str(wildcards.map) "
	"unless { var(txn.host) -m found }\n"
	"\thttp-request set-var(txn.host) str(*) unless { var(txn.host) -m found }\n"
	"\thttp-request set-var(txn.pool) var(txn.host),concat(,txn.path),map_str(exact.map)\n"
	"\thttp-request set-var(txn.pool) var(txn.host),concat(,txn.path,/),map_beg(prefix.map) "
	"unless { var(txn.pool) -m found }\n";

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
		   "\thard-stop-after %lldms\n"
		   "\texpose-experimental-directives\n"
		   "\tssl-default-bind-options ssl-min-ver TLSv1.2\n"
		   "\tstats socket %s mode 600 level admin expose-fd listeners\n"
		   "\tuid %u\n"
		   "\tgid %u\n",
		   (long long)LIMIT_INGRESS_CONNECTIONS,
		   (long long)LIMIT_INGRESS_HEADER_BYTES + ADDED_BYTES, ADDED_BYTES,
		   (long long)LIMIT_INGRESS_HEADERS, (long long)LIMIT_INGRESS_DRAIN_MS, s->socket,
		   s->user_id, s->group_id);
	if (s->access_log != NULL)
		buf_printf(out, "\tlog %s len 8192 format rfc3164 local0 info\n\tlog-tag ingress\n",
			   s->access_log);
}

/*
 * Headers that pods trust are accepted only from known proxies. Missing ones are added, X-Forwarded-For
 * by the caller. CGI, WSGI and PHP read "X_Real_IP" as "X-Real-IP", and "Proxy" as the variable
 * HTTP_PROXY. As in ingress-nginx, a request keeps an X-Request-ID that it has.
 */
static void write_forwarded(const struct ingress_settings *s, const char *port, struct buf *out)
{
	static const char trusted[] =
		"(?i)^(forwarded|x.forwarded.(for|host|port|proto|scheme)|x.real.ip|x.scheme|"
		"ssl.client.(cert|verify|subject.dn|issuer.dn))$";
	const char *const added[][2] = {
		{ "X-Forwarded-Host", "%[req.fhdr(host)]" },
		{ "X-Forwarded-Port", port },
		{ "X-Forwarded-Proto", "%[ssl_fc,iif(https,http)]" },
	};
	const bool has_proxies = s->proxy_count > 0;
	/* Without proxies these headers have just been removed, and each search for one costs time. */
	const char *verb = has_proxies ? "set" : "add";
	const char *scheme = has_proxies ? "%[req.hdr(X-Forwarded-Proto)]" : added[2][1];

	buf_printf(out, "\thttp-request del-header '%s' -m reg%s\n", trusted,
		   has_proxies ? " unless from_proxy" : "");
	buf_add_str(out, "\thttp-request del-header Proxy\n"
			 "\thttp-request set-var(txn.client) src\n");
	if (has_proxies)
		buf_printf(out,
			   "\thttp-request del-header '(?=.*[^-A-Za-z])%s' -m reg if from_proxy\n"
			   "\thttp-request set-var(txn.client) req.hdr_ip(X-Forwarded-For,-1) if "
			   "from_proxy { req.hdr(X-Forwarded-For) -m found }\n",
			   trusted);
	for (size_t i = 0; i < ARRAY_SIZE(added); i++) {
		buf_printf(out, "\thttp-request %s-header %s %s", verb, added[i][0], added[i][1]);
		if (has_proxies)
			buf_printf(out, " unless { req.hdr(%s) -m found }", added[i][0]);
		buf_add_byte(out, '\n');
	}
	buf_printf(out, "\thttp-request %s-header X-Forwarded-Scheme %s\n", verb, scheme);
	buf_printf(out, "\thttp-request %s-header X-Scheme %s\n", verb, scheme);
	buf_printf(out, "\thttp-request %s-header X-Real-IP %%[var(txn.client)]\n", verb);
	buf_add_str(out, "\thttp-request set-header X-Request-ID %[uuid,regsub(-,,g)] "
			 "unless { req.fhdr(X-Request-ID) -m len gt 0 }\n");
}

/* The log has nginx's combined format. "+E" escapes quotes and backslashes of the client; HAProxy itself
 * replaces control characters. Headers are no longer in memory when the line is written. */
static void write_access_log(const struct ingress_settings *s, struct buf *out)
{
	if (s->access_log == NULL)
		return;
	buf_add_str(out, "\tlog global\n"
			 "\thttp-request set-var(txn.referer) req.fhdr(Referer)\n"
			 "\thttp-request set-var(txn.agent) req.fhdr(User-Agent)\n"
			 "\tlog-format \"%[src] - %{+E}[var(txn.user)] [%T] %{+Q,+E}r %ST %B "
			 "%{+Q,+E}[var(txn.referer)] %{+Q,+E}[var(txn.agent)]\"\n");
}

static void write_proxies(const struct ingress_settings *s, struct buf *out)
{
	for (size_t i = 0; i < s->proxy_count; i++)
		buf_printf(out, "\tacl from_proxy src %s\n", s->proxies[i]);
	if (s->proxy_protocol && s->proxy_count > 0)
		buf_add_str(out, "\ttcp-request connection expect-proxy layer4 if from_proxy\n");
}

static void write_gateways(const struct ingress_settings *s, const struct ingress_routes *routes,
			   enum ingress_frontend frontend, struct buf *out)
{
	if (!ingress_config_gateway_binds(s, routes, frontend, out))
		return;
	write_proxies(s, out);
	if (frontend == INGRESS_FRONTEND_HTTP) {
		write_access_log(s, out);
		ingress_config_paths(out);
		write_forwarded(s, "%[so_name,field(2,-)]", out);
		/* The option forwardfor would add it after the filters of routes. */
		buf_add_str(out, "\thttp-request add-header X-Forwarded-For %[src]\n");
	}
	ingress_config_gateway_rules(s, routes, frontend, out);
}

static void write_frontend(const struct ingress_settings *s, const struct ingress_routes *routes,
			   struct buf *out)
{
	buf_add_str(out, "frontend ingress\n\toption forwardfor\n");
	write_access_log(s, out);
	for (int v6 = 0; v6 <= s->v6; v6++) {
		const char *address = v6 ? "[::]" : "*", *only = v6 ? " v6only" : "";

		if (s->http_port != 0)
			buf_printf(out, "\tbind %s:%u%s\n", address, (unsigned)s->http_port, only);
		if (s->https_port != 0)
			buf_printf(
				out,
				"\tbind %s:%u%s ssl crt-list certificates.list alpn h2,http/1.1\n",
				address, (unsigned)s->https_port, only);
	}
	write_proxies(s, out);
	ingress_config_paths(out);
	write_forwarded(s, "%[dst_port]", out);
	buf_add_str(out, rules);
	ingress_config_patterns(routes, out);
	buf_add_str(out, "\thttp-request set-var(txn.pool) var(txn.host),map_str(defaults.map) "
			 "unless { var(txn.pool) -m found }\n");
	ingress_config_clients(routes, out);
	buf_add_str(out, "\thttp-request return status 404 content-type text/plain string "
			 "\"404 page not found\\n\" unless { var(txn.pool) -m found }\n");
	/* The cluster DNS has an address of the nodes' first family. */
	ingress_config_options(routes, s->dns == NULL || strchr(s->dns, ':') == NULL, out);
	for (size_t i = 0; i < s->header_count && routes->has_options; i++)
		ingress_config_header(s->headers[i], out);
	buf_add_str(out, "\tuse_backend %[var(txn.pool)]\n"
			 "\tdefault_backend " INGRESS_EMPTY_POOL "\n"
			 "backend " INGRESS_EMPTY_POOL "\n");
	ingress_config_tables(routes, out);
}

/* Disabled servers have different ports, because the cookie of a server is a hash of its address.
 * For Ingresses, certificates of pods are not verified, as in ingress-nginx. */
static void write_pool(const struct ingress_routes *routes, const struct ingress_pool_slots *p,
		       struct buf *out)
{
	static const char *const protocols[] = { [INGRESS_HTTP] = "",
						 [INGRESS_HTTPS] = " ssl verify none",
						 [INGRESS_GRPC] = " proto h2",
						 [INGRESS_GRPCS] = " ssl verify none alpn h2" };
	static const char *const headers[] = { "", " send-proxy", " send-proxy-v2" };
	const char *protocol = protocols[p->pool.protocol], *header = headers[p->pool.proxy_header];
	const bool offsets = ingress_pool_uses_offsets(&p->pool);
	const char *sign = offsets ? "+" : "";
	char text[IP_TEXT_MAX];

	buf_printf(out, "backend %s\n", p->pool.name);
	if (p->pool.of_gateway)
		ingress_config_gateway_pool(&p->pool, out);
	else
		ingress_config_timeout(routes, out);
	if (offsets)
		buf_add_str(out, "\thttp-request set-dst-port int(0)\n");
	else if (!p->pool.stream) /* No reuse with HTTP/1, nor with HTTP/2. */
		buf_add_str(out, "\toption http-server-close\n\tdefault-server max-reuse 0\n");
	if (p->pool.sticky) {
		buf_add_str(out, "\tdynamic-cookie-key ingress\n\tcookie INGRESSCOOKIE");
		if (p->pool.own_cookie)
			buf_printf(out, ".%.*s.%s.%s", (int)strcspn(p->pool.service, "/"),
				   p->pool.service, strchr(p->pool.service, '/') + 1, p->pool.port);
		buf_add_str(out, " insert indirect nocache httponly dynamic\n");
	}
	for (size_t i = 0; i < p->count; i++) {
		const struct ingress_slot *slot = &p->slots[i];

		if (slot->address.len == 0)
			buf_printf(out, "\tserver s%zu 127.0.0.1:%s%zu%s%s disabled\n", i + 1, sign,
				   i + 1, protocol, header);
		else
			buf_printf(out,
				   slot->address.len == 4 ? "\tserver s%zu %s:%s%u%s%s\n"
							  : "\tserver s%zu [%s]:%s%u%s%s\n",
				   i + 1, ip_text(&slot->address, text), sign, (unsigned)slot->port,
				   protocol, header);
	}
}

static bool verifies_clients(const struct ingress_routes *routes)
{
	for (size_t i = 0; i < routes->port_count; i++)
		if (routes->ports[i].clients != NULL)
			return true;
	return routes->has_clients;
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
	if (routes->port_count > 0)
		ingress_config_gateway_global(out);
	if (routes->has_auth || routes->has_clients)
		ingress_config_auth(settings->logins, settings->dns, out);
	buf_add_str(out, defaults);
	if (routes->has_ingresses)
		write_frontend(settings, routes, out);
	write_gateways(settings, routes, INGRESS_FRONTEND_HTTP, out);
	for (size_t i = 0; i < slots->pool_count; i++)
		if (!slots->pools[i].pool.stream)
			write_pool(routes, &slots->pools[i], out);
	if (routes->port_count == 0)
		return;
	buf_add_str(out, stream_defaults);
	write_gateways(settings, routes, INGRESS_FRONTEND_STREAM, out);
	write_gateways(settings, routes, INGRESS_FRONTEND_NAMES, out);
	for (size_t i = 0; i < slots->pool_count; i++)
		if (slots->pools[i].pool.stream)
			write_pool(routes, &slots->pools[i], out);
}
