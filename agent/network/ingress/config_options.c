/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the rules of haproxy.cfg for annotations of Ingresses.
 *
 * They are the same for all Ingresses: each looks up the option of the Ingress that a request
 * belongs to, in options.map (routes.c). They are written only if some Ingress has annotations, in
 * the order of ingress-nginx: access, redirects, limits, CORS, authentication, rewriting.
 */
#include "agent/network/ingress/config_options.h"

#include "agent/network/ingress/config_paths.h"
#include "agent/network/ingress/guards/config.h"
#include "base/limits.h"

/* In these rules, <name> is the value of an option of the Ingress (write_rules). Options may be gone
 * when a late response arrives, so rules for responses read variables. */

/* The first expression that matches competes with the literal path by their places (routes.c). */
static const char patterns[] =
	"http-request set-var(txn.patterns) <<patterns>>\n"
	"acl has_patterns var(txn.patterns) -m found\n"
	"http-request set-var(txn.text) var(txn.path),url_dec if has_patterns\n"
	"http-request set-var(txn.match) var(txn.host),concat(|,txn.text),map_reg(patterns.map) if "
	"has_patterns\n"
	"http-request set-var(txn.place) var(txn.pool),field(2,@),add(0) if has_patterns\n"
	"http-request set-var(txn.pool) var(txn.match) if has_patterns !{ var(txn.pool) -m found "
	"}\n"
	"http-request set-var(txn.pool) var(txn.match) if { "
	"var(txn.match),field(2,@),sub(txn.place) -m int lt 0 }\n"
	"http-request set-var(txn.place) var(txn.pool),field(2,@),add(0) if has_patterns\n"
	"http-request deny deny_status 500 if has_patterns { <<owner>>,sub(txn.place) -m int le 0 "
	"} "
	"!{ var(txn.host),concat(|owner|,txn.text),map_reg(guards.map) -m found }\n"
	"http-request deny deny_status 500 if has_patterns { <<guests>>,sub(txn.place) -m int le 0 "
	"} "
	"!{ var(txn.host),concat(|guests|,txn.text),map_reg(guards.map) -m found }\n"
	"http-request set-var(txn.pool) var(txn.pool),field(1,@) if has_patterns\n"
	"http-request unset-var(txn.pool) if { var(txn.pool) -m str none }\n";

/* As in ingress-nginx, a rule for challenges of ACME needs neither TLS nor authentication. */
static const char challenge[] =
	"http-request set-var(txn.challenge) "
	"var(txn.pool),field(2,|,2),concat(:challenge),map_str(options.map) "
	"if { var(txn.path) -m beg /.well-known/acme-challenge }\n"
	"acl challenge var(txn.challenge) -m found\n";

static const char route[] =
	"acl has_options var(txn.options) -m found\n"
	"acl has_canary var(txn.canary) -m len gt 0\n"
	"http-request set-var(txn.route) var(txn.pool)\n"
	"http-request set-var(txn.pool) var(txn.route),field(1,|) if { var(txn.route) -m sub | }\n"
	"http-request set-var(txn.options) var(txn.route),field(2,|) "
	"if { var(txn.route) -m sub | }\n"
	"http-request set-var(txn.canary) var(txn.route),field(4,|) if has_options\n";

/* The redirect that needs no annotation. The header is tested first, which spares HTTPS the lookup. */
static const char to_https[] =
	"http-request redirect location https://%[var(txn.name)]%[pathq] code 308 "
	"if !{ req.hdr(X-Forwarded-Proto) https } !challenge "
	"{ var(txn.host),concat(:ssl:,txn.object),map_str(options.map) -m found }\n";

/* Each rule costs time. An Ingress without options has no guards either, and needs only this of the rest. */
static const char without_options[] =
	"http-request add-header X-Forwarded-For %[var(sess.peer)] "
	"unless has_options || { var(txn.found) -m found }\n"
	"http-request allow unless has_options || { var(txn.found) -m found }\n";

/* A header or cookie decides; without one, the weight. A canary without endpoints gets nothing. */
static const char canary[] =
	"http-request set-var(txn.headers) req.hdrs if has_canary\n"
	"http-request set-var(txn.choice) "
	"var(txn.canary),concat(|,txn.headers),map_reg(choices.map) if has_canary\n"
	"http-request set-var(txn.weight) "
	"var(txn.canary),concat(:weight),map_str(options.map),add(0) if has_canary\n"
	"http-request set-var(txn.choice) str(always) if has_canary "
	"!{ var(txn.choice) -m found } { rand(1000000),sub(txn.weight) -m int lt 0 }\n"
	"http-request set-var(txn.other) var(txn.route),field(4,|,2),map_str(canary.map) "
	"if has_canary { var(txn.choice) -m str always }\n"
	"http-request set-var(txn.pool) var(txn.other) if { "
	"var(txn.other),map_str(pools.map),nbsrv gt 0 }\n";

static const char access[] =
	"http-request deny deny_status 503 if { <closed> -m found }\n"
	"http-request deny deny_status 403 if { <allow> -m found } !{ var(txn.allow) -m found }\n"
	"http-request deny deny_status 403 if { var(txn.deny) -m found }\n";

/* The port in the header Host is that of HTTP. */
static const char redirects[] =
	"http-request redirect location https://%[var(txn.name)]%[pathq] code 308 if { <ssl> -m "
	"found } !challenge "
	"!{ req.hdr(X-Forwarded-Proto) https }\n"
	"http-request set-var(txn.code) <redirect> if has_options\n"
	"http-request set-var-fmt(txn.location) "
	"\"%[var(txn.options)]|%[req.hdr(X-Forwarded-Proto),url_enc] %[var(txn.name),url_enc] "
	"%[pathq]\" if { var(txn.code) -m found }\n"
	"http-request set-var(txn.location) var(txn.location),map_regm(redirects.map) if { "
	"var(txn.code) -m found }\n"
	"http-request redirect location %[var(txn.location)] code 301 if { var(txn.code) -m str "
	"301 }\n"
	"http-request redirect location %[var(txn.location)] code 302 if { var(txn.code) -m str "
	"302 }\n"
	"http-request redirect location %[var(txn.location)] code 303 if { var(txn.code) -m str "
	"303 }\n"
	"http-request redirect location %[var(txn.location)] code 307 if { var(txn.code) -m str "
	"307 }\n"
	"http-request redirect location %[var(txn.location)] code 308 if { var(txn.code) -m str "
	"308 }\n"
	"http-request redirect location %[<root>] code 302 if { var(txn.path) -m str / } { <root> "
	"-m found }\n";

/* A client is limited for each Ingress, as in ingress-nginx. */
static const char limits[] =
	"http-request set-var(txn.body) <body>,add(0) if has_options\n"
	"http-request deny deny_status 413 if { var(txn.body) -m found } "
	"{ req.body_size,sub(txn.body) -m int gt 0 }\n"
	"http-request set-var(txn.connections) <connections>,add(0) if has_options\n"
	"http-request set-var(txn.visitor) var(txn.options),field(1,=),concat(|,txn.client) "
	"if has_options\n"
	"http-request track-sc2 var(txn.visitor),sha1 table clients-connected "
	"if { var(txn.connections) -m found }\n"
	"http-request deny deny_status 503 if { var(txn.connections) -m found } "
	"{ sc2_conn_cur(clients-connected),sub(txn.connections) -m int gt 0 }\n";

/* An entry matters only during its requests. All streams of all connections together cannot fill the table. */
static const char connections_table[] =
	"backend clients-connected\n"
	"\tstick-table type binary len 20 size 4m expire 1s store conn_cur\n";

/* The index is the number of HAProxy's counter. The largest burst drains within the period. */
static const struct {
	const char *name;
	int unit_us, period_s;
} rates[] = { { "second", 1, 20 * 60 }, { "minute", 100, 24 * 60 * 60 } };

static const char cors[] =
	"acl has_origin var(txn.origin) -m found\n"
	"http-request set-var(txn.origin) req.fhdr(Origin),lower if has_options\n"
	"http-request set-var(txn.origins) 'var(txn.origin),regsub(://[a-z0-9-]+\\.,://*.)'\n"
	"http-request set-var(txn.cors) str(*) if { <origin:*> -m found }\n"
	"http-request set-var(txn.cors) req.fhdr(Origin) if "
	"has_origin { var(txn.options),concat(:origin:,txn.origin),map_str(options.map) -m found } "
	"|| "
	"has_origin { var(txn.options),concat(:origin:,txn.origins),map_str(options.map) -m found "
	"}\n"
	"http-request set-var(txn.cors_credentials) <credentials> if { var(txn.cors) -m found }\n"
	"http-request set-var(txn.cors_methods) <methods> if { var(txn.cors) -m found }\n"
	"http-request set-var(txn.cors_headers) <headers> if { var(txn.cors) -m found }\n"
	"http-request set-var(txn.cors_expose) <expose> if { var(txn.cors) -m found }\n"
	"http-request set-var(txn.cors_age) <age> if { var(txn.cors) -m found }\n"
	"http-request return status 204 if { method OPTIONS } { var(txn.cors) -m found }\n"
	"http-after-response set-header Access-Control-Allow-Origin %[var(txn.cors)] "
	"if { var(txn.cors) -m found }\n"
	"http-after-response set-header Access-Control-Allow-Credentials "
	"%[var(txn.cors_credentials)] "
	"if { var(txn.cors) -m found } { var(txn.cors_credentials) -m found }\n"
	"http-after-response set-header Access-Control-Allow-Methods %[var(txn.cors_methods)] "
	"if { var(txn.cors) -m found }\n"
	"http-after-response set-header Access-Control-Allow-Headers %[var(txn.cors_headers)] "
	"if { var(txn.cors) -m found }\n"
	"http-after-response set-header Access-Control-Expose-Headers %[var(txn.cors_expose)] "
	"if { var(txn.cors) -m found } { var(txn.cors_expose) -m found }\n"
	"http-after-response set-header Access-Control-Max-Age %[var(txn.cors_age)] "
	"if { var(txn.cors) -m found }\n";

/* auth.lua sends a request to the server. Only its "200" lets a request pass, so that no failure does. A name in
 * auth-url is resolved here, and the connection uses the address that was checked: programs of the node trust
 * clients at its own addresses. */
static const char authentication_server[] =
	"http-request set-var(txn.auth_needed) <auth> if has_options !challenge\n"
	"acl needs_auth var(txn.auth_needed) -m found\n"
	"http-request return status 508 content-type text/plain string \"508 loop detected\\n\" "
	"if needs_auth { req.hdr(CDN-Loop) -m sub tripod-ingress }\n"
	"http-request set-var(txn.auth_basic) <auth:basic> if needs_auth\n"
	"http-request set-var(txn.auth_url) <auth:url> if needs_auth\n"
	"http-request set-var(txn.auth_method) <auth:method> if needs_auth\n"
	"http-request set-var(txn.auth_signin) <auth:signin> if needs_auth\n"
	"http-request set-var(txn.auth_parameter) <auth:parameter> if needs_auth\n"
	"http-request set-var(txn.auth_headers) <auth:headers> if needs_auth\n"
	"http-request set-var(txn.auth_redirect) <auth:redirect> if needs_auth\n"
	".if feature(LUA)\n"
	"http-request lua.find_auth_host if { var(txn.auth_url) -m found }\n"
	"http-request set-var(txn.auth_ip) var(txn.auth_host),ipmask(32,128) "
	"if { var(txn.auth_host) -m found }\n"
	".endif\n";

static const char authentication[] =
	".if feature(LUA)\n"
	"http-request return status 503 content-type text/plain "
	"string \"503 the authentication server has an address of the node itself\\n\" "
	"if { var(txn.auth_ip) -m ip 0.0.0.0/8 127.0.0.0/8 169.254.0.0/16 :: ::1 fe80::/10 }\n"
	"http-request lua.authenticate if needs_auth\n"
	"http-response lua.auth_cookies if { var(txn.auth_cookies) -m found }\n"
	".endif\n"
	"http-after-response add-header Set-Cookie %[var(txn.auth_cookies)] "
	"if { var(txn.auth_location) -m found } { var(txn.auth_cookies) -m found }\n"
	"http-request redirect location %[var(txn.auth_location)] code 302 "
	"if { var(txn.auth_location) -m found }\n"
	"http-request return status 401 content-type text/plain "
	"string \"401 authorization required\\n\" hdr WWW-Authenticate %[var(txn.auth_challenge)] "
	"if { var(txn.auth) -m int 401 } { var(txn.auth_challenge) -m len gt 0 }\n"
	"http-request return status 401 content-type text/plain "
	"string \"401 authorization required\\n\" if { var(txn.auth) -m int 401 }\n"
	"http-request deny deny_status 403 if { var(txn.auth) -m int 403 }\n"
	"http-request deny deny_status 503 if needs_auth !{ var(txn.auth) -m int 200 }\n";

/*
 * The target is made of decoded text and then escaped; see add_target of routes.c for "%00". Its query
 * precedes that of the request, as in nginx. A group may put ".." behind a slash of the target, which
 * would lead out of it.
 */
static const char rewriting[] =
	"http-request set-header Host %[<vhost>] if { <vhost> -m found }\n"
	"http-request set-header X-Forwarded-Prefix %[<prefix>] if { <prefix> -m found }\n"
	"http-request set-var(txn.target) "
	"'var(txn.route),field(2,|,2),concat(:,txn.text),map_regm(rewrites.map),url_enc,"
	"regsub(^%00%2F%2F,/),regsub(^%00%2F,/),regsub(%00%3F,?)' if { <rewrite> -m found }\n"
	"acl rewritten var(txn.target) -m found\n"
	"http-request set-var(txn.query) 'var(txn.target),field(2,?),regsub(%00%26,&,g),"
	"regsub(%00%3D,=,g),regsub(%00%2B,+,g),regsub(%2F,/,g)' if rewritten\n"
	"http-request set-query %[var(txn.query)]&%[query] if { var(txn.query) -m len gt 0 } { "
	"query -m len gt 0 }\n"
	"http-request set-query %[var(txn.query)] if { var(txn.query) -m len gt 0 } !{ query -m "
	"len gt 0 }\n"
	"http-request set-var(txn.target) 'var(txn.target),field(1,?)~' if rewritten\n"
	"http-request deny deny_status 400 if rewritten { var(txn.target) -m reg '/\\.\\.(/|$)' }\n"
	"http-request redirect location %[var(txn.target)]?%[query] code 302 "
	"if rewritten { <rewrite> -m str redirect } { query -m len gt 0 }\n"
	"http-request redirect location %[var(txn.target)] code 302 if rewritten { <rewrite> -m "
	"str redirect }\n"
	"http-request set-path %[var(txn.target)] if rewritten\n";

/*
 * TLS accepts no invalid certificate. What remains is a missing one, and a connection that was opened for another
 * host, whose CAs may be others; RFC 9110, 15.5.20 makes clients open a new one. The names of these headers are
 * those of ingress-nginx.
 */
static const char clients[] =
	"http-request set-var(txn.clients) <<clients>> unless challenge\n"
	"acl client_auth var(txn.clients) -m found\n"
	"acl has_certificate ssl_c_used\n"
	"http-request deny deny_status 503 if { var(txn.clients) -m str closed }\n"
	"http-request redirect location https://%[var(txn.name)]%[pathq] code 308 if client_auth "
	"!{ ssl_fc } "
	"!{ req.hdr(X-Forwarded-Proto) https }\n"
	"http-request set-var(txn.sni) ssl_fc_sni,lower if client_auth\n"
	"http-request return status 421 content-type text/plain string \"421 misdirected "
	"request\\n\" "
	"if client_auth !{ var(txn.sni),strcmp(txn.name) eq 0 }\n"
	"http-request redirect location %[<<page>>] code 302 "
	"if { var(txn.clients) -m str on } !has_certificate { <<page>> -m found }\n"
	"http-request return status 400 content-type text/plain "
	"string \"400 no required client certificate was sent\\n\" "
	"if { var(txn.clients) -m str on } !has_certificate\n"
	"http-request deny deny_status 400 if client_auth has_certificate !{ ssl_c_verify 0 }\n"
	"http-request set-var(txn.depth) <<depth>> if client_auth has_certificate\n"
	".if feature(LUA)\n"
	"http-request lua.check_depth if { var(txn.depth) -m found }\n"
	".endif\n"
	"http-request return status 400 content-type text/plain "
	"string \"400 the chain of the client certificate is too long\\n\" "
	"if { var(txn.depth) -m found }\n"
	"http-request set-var(txn.subject) ssl_c_s_dn(CN) if client_auth has_certificate\n"
	"http-request set-var(txn.subject) var(txn.host),concat(|CN=,txn.subject),"
	"map_reg(choices.map) if client_auth has_certificate { <<names>> -m found }\n"
	"http-request deny deny_status 403 if client_auth has_certificate { <<names>> -m found } "
	"!{ var(txn.subject) -m str client }\n"
	"http-request del-header ssl-client-cert if client_auth\n"
	"http-request del-header ssl-client-subject-dn if client_auth\n"
	"http-request del-header ssl-client-issuer-dn if client_auth\n"
	"http-request set-header ssl-client-verify NONE if client_auth !has_certificate\n"
	"http-request set-header ssl-client-verify SUCCESS if client_auth has_certificate\n"
	"http-request set-header ssl-client-subject-dn %[ssl_c_s_dn(,0,rfc2253)] "
	"if client_auth has_certificate\n"
	"http-request set-header ssl-client-issuer-dn %[ssl_c_i_dn(,0,rfc2253)] "
	"if client_auth has_certificate\n"
	".if feature(LUA)\n"
	"http-request lua.pass_certificate if client_auth has_certificate { <<pass>> -m found }\n"
	".endif\n";

/* Writes lines of rules, indented. <name> becomes a lookup in options.map, and <<name>> one of the
 * host instead of the Ingress. ~ becomes the converters of ingress_config_reserved. */
static void write_rules(struct buf *out, const char *rules)
{
	for (const char *c = rules; *c != '\0'; c++) {
		if (c == rules || c[-1] == '\n')
			buf_add_byte(out, '\t');
		if (c[0] == '<' && c[1] == '<') {
			buf_add_str(out, "var(txn.host),concat(:");
			c++;
		} else if (c[0] == '>' && c[1] == '>') {
			buf_add_str(out, "),map_str(options.map)");
			c++;
		} else if (*c == '~')
			ingress_config_reserved(out);
		else if (*c == '<')
			buf_add_str(out, "var(txn.options),concat(:");
		else if (*c == '>')
			buf_add_str(out, "),map_str(options.map)");
		else
			buf_add_byte(out, (uint8_t)*c);
	}
}

/* One lookup for each length of prefix that occurs. */
static void write_ranges(const bool *used, size_t count, bool v6, struct buf *out)
{
	static const char *const lists[] = { "allow", "deny" };

	for (unsigned bits = 0; bits < count; bits++) {
		if (!used[bits])
			continue;
		/* Addresses of the other family stay whole, and match no network. */
		buf_printf(out,
			   "\thttp-request set-var(txn.net) var(txn.client),ipmask(%u,%u) "
			   "if has_options\n",
			   v6 ? 32 : bits, v6 ? bits : 128);
		for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
			buf_printf(out,
				   "\thttp-request set-var(txn.%s) int(1) if has_options { "
				   "var(txn.options),concat(:%s:%u:,txn.net),map_str(options.map) "
				   "-m found }\n",
				   lists[i], lists[i], bits);
	}
}

void ingress_config_patterns(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_patterns)
		write_rules(out, patterns);
}

void ingress_config_clients(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_options)
		write_rules(out, challenge);
	if (routes->has_clients)
		write_rules(out, clients);
}

static void write_header(const char *name, size_t number, struct buf *out)
{
	scoped_free char *rules =
		mem_printf("http-request set-var(txn.header%zu) <header:%s>\n"
			   "http-after-response set-header %s %%[var(txn.header%zu)] "
			   "if { var(txn.header%zu) -m found }\n",
			   number, name, name, number, number);

	write_rules(out, rules);
}

/* Only new keys need buckets.lua. If Lua is missing or fails, they go to the surplus. Of the rules that track,
 * only the first has an effect. */
static void write_tracking(struct buf *rules, int counter)
{
	buf_printf(rules,
		   "http-request set-var(txn.entry_key) date,div(%3$d),concat(|,txn.visitor),sha1 "
		   "if per_%1$s\n"
		   "http-request set-var(txn.has_share) var(txn.entry_key),in_table(clients-%1$s) "
		   "if per_%1$s\n"
		   ".if feature(LUA)\n"
		   "http-request lua.place_bucket %1$s %3$d if per_%1$s "
		   "!{ var(txn.has_share) -m bool } "
		   "!{ var(txn.entry_key),in_table(clients-%1$s-surplus) -m bool }\n"
		   ".endif\n"
		   "http-request track-sc%2$d var(txn.entry_key) table clients-%1$s "
		   "if per_%1$s { var(txn.has_share) -m bool }\n"
		   "http-request track-sc%2$d var(txn.entry_key) table clients-%1$s-surplus "
		   "if per_%1$s\n"
		   "http-request sc-set-gpt0(%2$d) var(txn.stored_%1$s) "
		   "if { var(txn.stored_%1$s) -m int gt 0 }\n",
		   rates[counter].name, counter, rates[counter].period_s);
}

/*
 * A leaky bucket, like limit_req of nginx: a table has the time at which the bucket of a client is
 * empty, in 32 bits of the units of read_rate (ingress_options.c). HAProxy's own rates have no bursts.
 */
static void write_rate(struct buf *out, int counter)
{
	const char *name = rates[counter].name;
	const int unit_us = rates[counter].unit_us;
	scoped_buf rules = { 0 };

	buf_printf(&rules, "http-request set-var(txn.%s) <%s> if has_options\n", name, name);
	buf_printf(&rules, "acl per_%s var(txn.%s) -m found\n", name, name);
	write_tracking(&rules, counter);
	buf_printf(&rules, "http-request set-var(txn.now) date(0,us),div(%d) if per_%s\n", unit_us,
		   name);
	buf_printf(&rules,
		   "http-request set-var(txn.ahead) sc_get_gpt0(%d),sub(txn.now),and(4294967295) "
		   "if per_%s\n",
		   counter, name);
	buf_printf(&rules,
		   "http-request set-var(txn.ahead) int(0) if per_%s { sc_get_gpt0(%d) eq 0 } || "
		   "per_%s { var(txn.ahead) -m int gt 2147483647 }\n",
		   name, counter, name);
	buf_printf(&rules,
		   "http-request deny deny_status 503 if per_%s "
		   "{ <%s:burst>,sub(txn.ahead) -m int lt 0 }\n",
		   name, name);
	buf_printf(&rules,
		   "http-request sc-set-gpt0(%d) var(txn.%s),"
		   "add(txn.now),add(txn.ahead),and(4294967295) "
		   "if per_%s\n",
		   counter, name, name);
	buf_add_byte(&rules, '\0');
	write_rules(out, (const char *)rules.data);
}

/* A name may have addresses of both families. */
static void write_authentication(bool has_v4, struct buf *out)
{
	write_rules(out, authentication_server);
	buf_printf(out,
		   "\thttp-request do-resolve(txn.auth_ip,default,%s) var(txn.auth_host) "
		   "if { var(txn.auth_host) -m found } !{ var(txn.auth_ip) -m found }\n",
		   has_v4 ? "ipv4" : "ipv6");
	write_rules(out, authentication);
}

void ingress_config_options(const struct ingress_routes *routes, const char *const *headers,
			    size_t header_count, bool has_v4, struct buf *out)
{
	if (!routes->has_options)
		return;
	write_rules(out, route);
	write_rules(out, to_https);
	write_rules(out, without_options);
	for (size_t i = 0; i < header_count; i++)
		write_header(headers[i], i, out);
	write_rules(out, canary);
	write_ranges(routes->prefixes.v4, ARRAY_SIZE(routes->prefixes.v4), false, out);
	write_ranges(routes->prefixes.v6, ARRAY_SIZE(routes->prefixes.v6), true, out);
	write_rules(out, access);
	write_rules(out, redirects);
	write_rules(out, limits);
	for (int i = 0; i < (int)ARRAY_SIZE(rates); i++)
		write_rate(out, i);
	write_rules(out, cors);
	if (routes->has_auth)
		write_authentication(has_v4, out);
	if (routes->has_guards)
		write_rules(out, "http-request set-var(txn.guards) <guards> if has_options\n");
}

void ingress_config_rewriting(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_options)
		write_rules(out, rewriting);
}

void ingress_config_tables(const struct ingress_routes *routes, struct buf *out)
{
	if (!routes->has_options)
		return;
	buf_add_str(out, connections_table);
	for (size_t i = 0; i < ARRAY_SIZE(rates); i++)
		ingress_guards_write_buckets(rates[i].name, rates[i].period_s, out);
}

void ingress_config_timeout(const struct ingress_routes *routes, struct buf *out)
{
	if (routes->has_options)
		write_rules(out, "http-request set-timeout server <timeout>,add(0) "
				 "if { <timeout> -m found }\n"
				 "http-request set-timeout tunnel <tunnel>,add(0) if { <tunnel> -m "
				 "found }\n");
}

void ingress_config_auth(const char *logins, const char *dns, struct buf *out)
{
	bool v6 = dns != NULL && strchr(dns, ':') != NULL;

	buf_printf(out,
		   "\t.if feature(LUA)\n"
		   "\ttune.lua.maxmem %lld\n"
		   "\tsetenv INGRESS_LOGINS %s\n"
		   "\tsetenv INGRESS_AUTH_MS %lld\n"
		   "\tlua-load-per-thread auth.lua\n"
		   "\t.endif\n",
		   (long long)LIMIT_INGRESS_LUA_MIB, logins, (long long)LIMIT_INGRESS_AUTH_MS);
	if (dns == NULL || dns[0] == '\0')
		return;
	buf_printf(out,
		   "resolvers default\n"
		   "\tnameserver cluster %s%s%s:53\n"
		   "\taccepted_payload_size 4096\n",
		   v6 ? "[" : "", dns, v6 ? "]" : "");
}
