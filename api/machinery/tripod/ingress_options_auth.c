/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: reads the annotations for authentication.
 *
 *   basic     auth-type, auth-secret, auth-secret-type, auth-realm -> "auth", o->users
 *   external  auth-url, auth-method, auth-signin ...               -> "auth", "auth:url" ...
 *
 * If an annotation is invalid or has no counterpart, all requests to the Ingress are refused.
 */
#include "api/machinery/metadata.h"
#include "api/machinery/text_format.h"
#include "api/machinery/tripod/ingress_options_impl.h"
#include "base/ip.h"

const char *ingress_option_close(struct ingress_reader *r, const char *why)
{
	r->o->guarded = true;
	r->closes = true;
	ingress_option_add(r, "closed", "1");
	return arena_printf(r->a, "%s; all requests are refused", why);
}

static void add_auth(struct ingress_reader *r)
{
	r->o->auth = true;
	r->o->guarded = true;
	ingress_option_add(r, "auth", "1");
}

/* ---- basic authentication ---- */

const char *ingress_option_secret(struct ingress_reader *r, const char *annotation)
{
	const char *name = ingress_option_other(r, annotation), *slash = strchr(name, '/');

	if (slash != NULL) {
		struct bytes ns = metadata_namespace_bytes(r->ingress);

		if (!bytes_eq(BYTES(name, (size_t)(slash - name)), ns))
			return NULL;
		name = slash + 1;
	}
	return format_ok(FORMAT_DNS1123_SUBDOMAIN, BYTES_STR(name)) ? name : NULL;
}

const char *ingress_auth_secret(struct arena *a, const struct value *ingress)
{
	struct ingress_options o = { 0 };
	struct ingress_reader r = { .a = a, .ingress = ingress, .o = &o };

	return ingress_option_other(&r, "auth-type")[0] == '\0'
		       ? NULL
		       : ingress_option_secret(&r, "auth-secret");
}

const char *ingress_option_auth_type(struct ingress_reader *r, const char *text,
				     const char *argument)
{
	const char *secret = ingress_auth_secret(r->a, r->ingress);
	const char *type = ingress_option_other(r, "auth-secret-type");
	const char *realm = ingress_option_other(r, "auth-realm");
	bool by_key = strcmp(type, "auth-map") == 0;

	if (strcmp(text, "basic") != 0)
		return ingress_option_close(r, "must be \"basic\"");
	if (secret == NULL)
		return ingress_option_close(r, "needs auth-secret, a Secret in the same namespace");
	if (type[0] != '\0' && !by_key && strcmp(type, "auth-file") != 0)
		return ingress_option_close(r, "auth-secret-type must be auth-file or auth-map");
	if (!ingress_option_printable(realm, true) || strpbrk(realm, "\"\\") != NULL)
		realm = "Authentication Required";
	r->o->users = secret;
	r->o->users_by_key = by_key;
	r->o->realm = realm;
	add_auth(r);
	ingress_option_add(r, "auth:basic", "1");
	return NULL;
}

/* ---- external authentication ---- */

/* Whether all variables are among those that the proxy replaces (agent/network/ingress/auth.lua). Sets
 * *ret_host if one of them is a host, which the client sends. */
static bool has_known_variables(const char *url, bool *ret_host)
{
	static const char *const known[] = { "host",           "http_host",
					     "best_http_host", "scheme",
					     "request_method", "pass_access_scheme",
					     "request_uri",    "escaped_request_uri" };

	for (const char *c = strchr(url, '$'); c != NULL; c = strchr(c + 1, '$')) {
		size_t len = strspn(c + 1, "abcdefghijklmnopqrstuvwxyz_");
		bool found = false;

		for (size_t i = 0; i < ARRAY_SIZE(known); i++)
			found |= bytes_eq_str(BYTES(c + 1, len), known[i]);
		*ret_host |= len >= 4 && memcmp(c + len - 3, "host", 4) == 0;
		if (!found)
			return false;
	}
	return true;
}

static bool is_url(const char *text, bool *ret_host)
{
	const char *host = strncmp(text, "http://", 7) == 0    ? text + 7
			   : strncmp(text, "https://", 8) == 0 ? text + 8
							       : "";

	return host[0] != '\0' && host[0] != '/' && ingress_option_printable(text, false) &&
	       strpbrk(text, "\"\\<>{}|^`") == NULL && has_known_variables(text, ret_host);
}

/* Only the node's own programs are served there. Names are checked when they are resolved
 * (agent/network/ingress/config_options.c). */
bool ingress_url_is_of_node(struct arena *a, const char *url)
{
	const char *host = strstr(url, "://") + 3;
	bool v6 = host[0] == '[';
	size_t len = strcspn(host += v6, v6 ? "]" : ":/?#");
	struct ip ip;

	if (memchr(host, '@', strcspn(host, "/?#")) != NULL)
		return true; /* The host is behind the "@". */
	if (ip_parse_sloppy(BYTES(host, len), &ip))
		return ip_is_loopback(&ip) || ip_is_link_local(&ip) ||
		       (ip_is_v6(&ip) ? ip_is_unspecified(&ip) : ip.bytes[0] == 0);
	return strcasecmp(arena_strndup(a, host, len), "localhost") == 0;
}

/* Nodes have no search domains for Services. */
static bool is_short_name(const char *url)
{
	const char *host = strstr(url, "://") + 3;
	size_t len = strcspn(host, ":/?#");

	return len > 4 && strncasecmp(host + len - 4, ".svc", 4) == 0;
}

bool ingress_option_has_hosts(const struct value *ingress)
{
	const struct value *rules = value_path(ingress, "spec.rules");

	VALUE_FOR(rule, rules)
		if (value_empty(value_get(rule, "host")))
			return false;
	return value_count(rules) > 0 && value_path(ingress, "spec.defaultBackend") == NULL;
}

static const char *check_header(struct ingress_reader *r, const char *text, const char *argument)
{
	return format_ok(FORMAT_HTTP_HEADER_NAME, BYTES_STR(text)) ? NULL : "invalid";
}

static bool is_method(const char *text)
{
	static const char *const methods[] = { "", "GET", "HEAD", "POST", "PUT", "DELETE" };

	for (size_t i = 0; i < ARRAY_SIZE(methods); i++)
		if (strcmp(text, methods[i]) == 0)
			return true;
	return false;
}

static void add_given(struct ingress_reader *r, const char *name, const char *value)
{
	if (value[0] != '\0')
		ingress_option_add(r, name, value);
}

const char *ingress_option_auth_url(struct ingress_reader *r, const char *text,
				    const char *argument)
{
	const char *method = ingress_option_other(r, "auth-method"),
		   *signin = ingress_option_other(r, "auth-signin"),
		   *parameter = ingress_option_other(r, "auth-signin-redirect-param"),
		   *headers = ingress_option_other(r, "auth-response-headers"),
		   *redirect = ingress_option_other(r, "auth-request-redirect");
	bool has_host = false, any = false;

	if (!is_url(text, &has_host))
		return ingress_option_close(r,
					    "must be a URL, with no variables but $host, $scheme, "
					    "$request_uri and $escaped_request_uri");
	if (ingress_url_is_of_node(r->a, text))
		return ingress_option_close(r, "must not be an address of the node itself");
	if (is_short_name(text))
		return ingress_option_close(r, "needs the full name of a Service, such as "
					       "NAME.NAMESPACE.svc.cluster.local");
	/* A client could otherwise choose the server that authenticates it. */
	if (has_host && !ingress_option_has_hosts(r->ingress))
		return ingress_option_close(r, "may contain $host only if every rule has a host");
	if (!is_method(method))
		return ingress_option_close(r,
					    "auth-method must be GET, HEAD, POST, PUT or DELETE");
	if (signin[0] != '\0' &&
	    !is_url(signin[0] == '/' ? arena_printf(r->a, "http://host%s", signin) : signin, &any))
		return ingress_option_close(
			r, "auth-signin must be a URL or a path, with the variables of auth-url");
	if (parameter[0] != '\0' && (!ingress_option_printable(parameter, false) ||
				     !format_ok(FORMAT_HTTP_HEADER_NAME, BYTES_STR(parameter))))
		return ingress_option_close(r, "auth-signin-redirect-param must be a name");
	if (headers[0] != '\0' && (!ingress_option_printable(headers, true) ||
				   ingress_option_list(r, headers, check_header, "") != NULL))
		return ingress_option_close(r,
					    "auth-response-headers must be a list of header names");
	if (redirect[0] != '\0' &&
	    (!ingress_option_printable(redirect, false) || !has_known_variables(redirect, &any)))
		return ingress_option_close(r, "auth-request-redirect must be a URL");
	add_auth(r);
	ingress_option_add(r, "auth:url", text);
	add_given(r, "auth:method", method);
	add_given(r, "auth:signin", signin);
	add_given(r, "auth:parameter", parameter);
	add_given(r, "auth:headers", headers);
	add_given(r, "auth:redirect", redirect);
	return NULL;
}

/* Whether the directive is empty, or sets a header as the proxy does anyway. Changes the text. */
static bool is_redundant(char *directive)
{
	static const struct ingress_option headers[] = {
		{ "X-Forwarded-Host", "$host" },
		{ "X-Forwarded-Host", "$http_host" },
		{ "X-Forwarded-Method", "$request_method" },
		{ "X-Forwarded-Proto", "$scheme" },
	};
	char *rest = NULL;
	const char *verb = strtok_r(directive, " ", &rest), *name, *value;

	if (verb == NULL)
		return true;
	name = strtok_r(NULL, " ", &rest);
	value = strtok_r(NULL, " ", &rest);
	if (strcmp(verb, "proxy_set_header") != 0 || name == NULL || value == NULL ||
	    strtok_r(NULL, " ", &rest) != NULL)
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(headers); i++)
		if (strcasecmp(name, headers[i].name) == 0 && strcmp(value, headers[i].value) == 0)
			return true;
	return false;
}

const char *ingress_option_auth_snippet(struct ingress_reader *r, const char *text,
					const char *argument)
{
	if (ingress_option_other(r, "auth-url")[0] == '\0')
		return ingress_option_close(r, "needs auth-url");
	for (char *rest = arena_strdup(r->a, text); rest != NULL;)
		if (!is_redundant(strsep(&rest, ";")))
			return ingress_option_close(r, "may only set X-Forwarded-Host, -Method and "
						       "-Proto to those of the request");
	return NULL;
}
