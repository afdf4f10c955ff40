/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads basicAuth, forwardAuth and ExternalAuth.
 *
 * Agents may not read the Secrets of Middlewares, so the table gets a copy of their hashes.
 * [fields: unchecked]
 */
#include <openssl/evp.h>

#include "api/machinery/tripod/ingress_options.h"
#include "base/encoding.h"
#include "base/htpasswd.h"
#include "base/ip.h"
#include "base/url.h"
#include "ctrl/gateway/guards.h"

/* ---- passwords ---- */

struct users {
	const char *copy;    /* Secret of the table; NULL: nobody can log in. */
	const char *problem; /* NULL = none. */
};

/* The salt must be the same in every run, or the table would never come to rest. */
static struct bytes hash_login(struct arena *a, const struct value *data, const char *salt)
{
	const struct bytes password = value_get_bytes(data, "password");
	scoped_buf text = { 0 }, line = { 0 };
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned len;

	buf_add(&text, password.data, password.len);
	buf_add_str(&text, salt);
	ASSERT(EVP_Digest(text.data, text.len, digest, &len, EVP_sha1(), NULL) == 1);
	buf_reset(&text);
	buf_add(&text, digest, len);
	buf_add_str(&text, salt);
	buf_printf(&line, "%s:{SSHA}", value_get_cstr(a, data, "username"));
	buf_add_base64(&line, buf_bytes(&text));
	return BYTES(arena_dup(a, line.data, line.len), line.len);
}

static struct users copy_users(struct gateway_run *r, const struct cache_row *row)
{
	const struct value *secret = gateway_read(r, row), *data = value_get(secret, "data");
	struct value *copy = ARENA_NEW(r->a, struct value);
	struct users users = { 0 };
	struct bytes file;
	bool usable;

	if (value_is(value_get(secret, "type"), "kubernetes.io/basic-auth")) {
		if (value_get(data, "username") == NULL || value_get(data, "password") == NULL)
			return (struct users){ .problem = "it needs username and password" };
		file = hash_login(r->a, data, row->uid);
	} else if (value_member_count(data) == 1) {
		file = value_bytes(&value_member_at(data, 0)->value);
	} else {
		return (struct users){ .problem = "it must have exactly one key" };
	}
	/* A copy that the API refuses would leave the earlier users in force. */
	if (file.len > GATEWAY_USERS_BYTES_MAX)
		return (struct users){ .problem = "it is too large" };
	gateway_spend(r, GATEWAY_COPY_COST * file.len);
	users.problem = htpasswd_check_file(r->a, file, &usable);
	if (!usable)
		return users;
	*copy = value_object();
	gateway_set_entry(r->a, copy, "source",
			  BYTES_STR(arena_printf(r->a, "%s/%s", row->ns, row->name)));
	gateway_set_entry(r->a, copy, "users", file);
	users.copy = arena_printf(r->a, "%susers-%s", r->table->prefix, row->uid);
	map_set(&r->copies, BYTES_STR(users.copy), copy);
	return users;
}

/* Many routes may share a large file, so a run reads it once. */
static const struct users *find_users(struct gateway_run *r, const char *ns, const char *name)
{
	static const struct users missing = { .problem = "it does not exist" };
	const struct cache_row *row = gateway_find(r, KIND_SECRET, ns, name);
	struct users *users = map_get_u64(&r->users, (uintptr_t)row);

	if (row == NULL)
		return &missing;
	if (users == NULL) {
		users = ARENA_NEW(r->a, struct users);
		*users = copy_users(r, row);
		map_set_u64(&r->users, (uintptr_t)row, users);
	}
	return users;
}

void guards_read_basic_auth(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "secret", GUARD_TEXT },
						     { "realm", GUARD_TEXT },
						     { "removeHeader", GUARD_FLAG },
						     { "headerField", GUARD_HEADER },
						     { 0 } };

	guards_check_fields(g, v, fields);
}

void guards_resolve_basic_auth(struct guards *g, const struct value *v)
{
	const char *secret = guards_read_text(g, value_get(v, "secret")),
		   *realm = guards_read_text(g, value_get(v, "realm"));
	const struct users *users = find_users(g->r, g->middleware->ns, secret);

	if (users->copy == NULL) {
		guards_refuse(g, "the Secret \"%.253s\": %s", secret, users->problem);
		return;
	}
	if (users->problem != NULL)
		guards_warn(g, "the Secret \"%s\": %s; this user gets 503", secret, users->problem);
	guards_add_parameter(g, "user_header", value_get_cstr(g->a, v, "headerField"));
	/* Browsers keep passwords by realm, so the default is that of Traefik. */
	guards_add_step(g, "password", users->copy, realm[0] != '\0' ? realm : "traefik");
	if (value_true(value_get(v, "removeHeader")))
		guards_add_step(g, "set", "Authorization", "");
}

/* ---- servers ---- */

/* NULL: the Service does not exist, or has none. */
static const char *find_cluster_ip(struct guards *g, const char *ns, const char *name)
{
	const struct value *service =
		gateway_read(g->r, gateway_find(g->r, KIND_SERVICE, ns, name));
	struct ip ip;

	if (!ip_parse(value_bytes(value_path(service, "spec.clusterIP")), &ip))
		return NULL;
	return arena_ip_text(g->a, &ip);
}

/* Traefik runs in a pod, which knows Services by short names. Nodes have no such search domains. */
static const char *resolve_short_name(struct guards *g, struct bytes host)
{
	char *rest = arena_text(g->a, host);
	const char *name = strsep(&rest, "."), *ns = strsep(&rest, "."), *address;
	struct ip ip;

	if (ip_parse(host, &ip) || (rest != NULL && strcmp(rest, "svc") != 0))
		return arena_text(g->a, host);
	address = find_cluster_ip(g, ns ?: g->middleware->ns, name);
	if (address == NULL && (ns == NULL || rest != NULL))
		guards_refuse(g, "address names no Service with a cluster IP; use a full name "
				 "such as NAME.NAMESPACE.svc.cluster.local");
	return address ?: arena_text(g->a, host);
}

/* ns: the namespace that has chosen the server, and whose NetworkPolicies therefore apply. */
static void add_server(struct guards *g, const char *ns, const char *host, int64_t port)
{
	g->server_count++;
	guards_add_parameter(g, "namespace", ns);
	guards_add_step(g, "server", host, arena_printf(g->a, "%lld", (long long)port));
}

static const struct guard_field forward_fields[] = {
	{ "address", GUARD_TEXT },
	{ "addAuthCookiesToResponse", GUARD_TEXTS },
	{ "authRequestHeaders", GUARD_TEXTS },
	{ "authResponseHeaders", GUARD_HEADERS },
	{ "authResponseHeadersRegex", GUARD_TEXT },
	{ "authSigninURL", GUARD_TEXT },
	{ "headerField", GUARD_HEADER },
	{ "maxBodySize", GUARD_IGNORED },
	{ "maxResponseBodySize", GUARD_IGNORED },
	{ "preserveLocationHeader", GUARD_FLAG },
	{ "preserveRequestMethod", GUARD_FLAG },
	{ "trustForwardHeader", GUARD_FLAG },
	{ 0 },
};

void guards_read_forward_auth(struct guards *g, const struct value *v)
{
	const char *address = guards_read_text(g, value_get(v, "address"));
	const struct value *pattern = value_get(v, "authResponseHeadersRegex");
	const struct url url = url_split(BYTES_STR(address));
	const bool https = url_has_scheme(&url, "https");

	if (!url_is_http(&url) || url.port == 0 || url.user.data != NULL ||
	    !ingress_option_printable(address, false))
		guards_refuse(g, "address must be a URL of HTTP or HTTPS, without a user");
	else if (ingress_url_is_of_node(g->a, address))
		guards_refuse(g, "address must not be that of the node itself");
	else if (https && value_true(value_get(v, "preserveRequestMethod")))
		guards_refuse(g, "preserveRequestMethod is not supported with HTTPS");
	if (guards_check_fields(g, v, forward_fields) && !value_empty(pattern))
		guards_check_pattern(g, value_bytes(pattern));
}

void guards_resolve_forward_auth(struct guards *g, const struct value *v)
{
	const char *address = guards_read_text(g, value_get(v, "address"));
	const struct value *pattern = value_get(v, "authResponseHeadersRegex");
	const struct url url = url_split(BYTES_STR(address));
	const bool https = url_has_scheme(&url, "https");

	add_server(g, g->middleware->ns, resolve_short_name(g, url.host), url.port);
	guards_add_parameter(g, "sent", guards_join(g, value_get(v, "authRequestHeaders")));
	guards_add_parameter(g, "copied", guards_join(g, value_get(v, "authResponseHeaders")));
	if (!value_empty(pattern))
		guards_add_parameter(g, "copied_like", guards_widen_pattern(g, pattern));
	guards_add_parameter(g, "cookies",
			     guards_join(g, value_get(v, "addAuthCookiesToResponse")));
	guards_add_parameter(g, "sign_in", guards_read_text(g, value_get(v, "authSigninURL")));
	guards_add_parameter(g, "user_header", value_get_cstr(g->a, v, "headerField"));
	guards_add_flag(g, "keep_location", value_get(v, "preserveLocationHeader"));
	guards_add_flag(g, "keep_method", value_get(v, "preserveRequestMethod"));
	guards_add_flag(g, "trust", value_get(v, "trustForwardHeader"));
	guards_add_step(g, "forward_auth",
			arena_printf(g->a, "%s://%.*s", https ? "https" : "http",
				     BYTES_ARGS(url.authority)),
			url_target(g->a, &url));
}

void guards_read_external_auth(struct guards *g, const struct value *v, const struct value *backend)
{
	static const struct guard_field fields[] = { { "protocol", GUARD_TEXT },
						     { "backendRef", GUARD_OBJECT },
						     { "forwardBody", GUARD_OBJECT },
						     { "http", GUARD_OBJECT },
						     { 0 } };
	static const struct guard_field http_fields[] = { { "path", GUARD_TEXT },
							  { "allowedHeaders", GUARD_TEXTS },
							  { "allowedResponseHeaders",
							    GUARD_HEADERS },
							  { 0 } };
	const struct value *http = value_get(v, "http");
	const char *path = value_get_cstr(g->a, http, "path"),
		   *address = find_cluster_ip(g, value_get_cstr(g->a, backend, "namespace"),
					      value_get_cstr(g->a, backend, "name"));

	if (!value_is(value_get(v, "protocol"), "HTTP"))
		guards_refuse(g, "ExternalAuth supports only the protocol HTTP");
	if (!value_empty(value_path(v, "forwardBody.maxSize")))
		guards_refuse(g, "ExternalAuth does not support forwardBody");
	if (value_get(backend, "tls") != NULL || value_get(backend, "h2") != NULL)
		guards_refuse(g, "ExternalAuth supports neither a BackendTLSPolicy nor HTTP/2");
	if (address == NULL)
		guards_refuse(g, "ExternalAuth needs a valid Service with a cluster IP");
	if (path[0] != '\0' && (path[0] != '/' || !ingress_option_printable(path, false)))
		guards_refuse(g,
			      "the path of ExternalAuth must begin with a slash and be printable");
	if (!guards_check_fields(g, v, fields) || !guards_check_fields(g, http, http_fields))
		return;
	add_server(g, value_get_cstr(g->a, backend, "namespace"), address,
		   value_integer(value_get(backend, "port")));
	guards_add_parameter(g, "sent", guards_join(g, value_get(http, "allowedHeaders")));
	guards_add_parameter(g, "copied",
			     guards_join(g, value_get(http, "allowedResponseHeaders")));
	guards_add_step(g, "external_auth", path, "");
}
