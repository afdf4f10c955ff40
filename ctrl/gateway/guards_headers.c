/* SPDX-License-Identifier: Apache-2.0 */
/* step: reads the Middlewares that change messages: headers, redirects, stripPrefix. [fields: unchecked] */
#include <ctype.h>

#include "api/machinery/tripod/ingress_options.h"
#include "ctrl/gateway/guards.h"

/* The ignored ones have no effect in Traefik 3 either. */
static const struct guard_field header_fields[] = {
	{ "customRequestHeaders", GUARD_HEADER_MAP },
	{ "customResponseHeaders", GUARD_HEADER_MAP },
	{ "accessControlAllowCredentials", GUARD_FLAG },
	{ "accessControlAllowHeaders", GUARD_TEXTS },
	{ "accessControlAllowMethods", GUARD_TEXTS },
	{ "accessControlAllowOriginList", GUARD_TEXTS },
	{ "accessControlAllowOriginListRegex", GUARD_TEXTS },
	{ "accessControlExposeHeaders", GUARD_TEXTS },
	{ "accessControlMaxAge", GUARD_NUMBER },
	{ "addVaryHeader", GUARD_FLAG },
	{ "allowedHosts", GUARD_TEXTS },
	{ "browserXssFilter", GUARD_FLAG },
	{ "contentSecurityPolicy", GUARD_TEXT },
	{ "contentSecurityPolicyReportOnly", GUARD_TEXT },
	{ "contentTypeNosniff", GUARD_FLAG },
	{ "customBrowserXSSValue", GUARD_TEXT },
	{ "customFrameOptionsValue", GUARD_TEXT },
	{ "forceSTSHeader", GUARD_FLAG },
	{ "frameDeny", GUARD_FLAG },
	{ "hostsProxyHeaders", GUARD_HEADERS },
	{ "isDevelopment", GUARD_FLAG },
	{ "permissionsPolicy", GUARD_TEXT },
	{ "referrerPolicy", GUARD_TEXT },
	{ "sslProxyHeaders", GUARD_HEADER_MAP },
	{ "stsIncludeSubdomains", GUARD_FLAG },
	{ "stsPreload", GUARD_FLAG },
	{ "stsSeconds", GUARD_NUMBER },
	{ "featurePolicy", GUARD_IGNORED },
	{ "sslForceHost", GUARD_IGNORED },
	{ "sslHost", GUARD_IGNORED },
	{ "sslRedirect", GUARD_IGNORED },
	{ "sslTemporaryRedirect", GUARD_IGNORED },
	{ 0 },
};

static void add_each_header(struct guards *g, const char *step, const struct value *headers)
{
	for (size_t i = 0; i < value_member_count(headers); i++) {
		const struct member *m = value_member_at(headers, i);

		guards_add_step(g, step, arena_text(g->a, member_key(m)),
				guards_read_text(g, &m->value));
	}
}

static void read_cors(struct guards *g, const struct value *v)
{
	const struct value *age = value_get(v, "accessControlMaxAge");
	const size_t before = g->steps.len;
	scoped_buf patterns = { 0 };

	VALUE_FOR(item, value_get(v, "accessControlAllowOriginListRegex")) {
		if (patterns.len > GATEWAY_GUARD_BYTES_MAX) /* The step is refused beyond that. */
			break;
		guards_check_pattern(g, value_bytes(item));
		buf_printf(&patterns, "%s%s", patterns.len > 0 ? "|" : "",
			   guards_widen_pattern(g, item));
	}
	guards_add_parameter(g, "origins_like", arena_text(g->a, buf_bytes(&patterns)));
	guards_add_parameter(g, "origins",
			     guards_join(g, value_get(v, "accessControlAllowOriginList")));
	guards_add_parameter(g, "methods",
			     guards_join(g, value_get(v, "accessControlAllowMethods")));
	guards_add_parameter(g, "headers",
			     guards_join(g, value_get(v, "accessControlAllowHeaders")));
	guards_add_parameter(g, "exposed",
			     guards_join(g, value_get(v, "accessControlExposeHeaders")));
	guards_add_flag(g, "credentials", value_get(v, "accessControlAllowCredentials"));
	guards_add_flag(g, "vary", value_get(v, "addVaryHeader"));
	if (age != NULL)
		guards_add_number(g, "age", value_integer(age));
	if (g->steps.len > before)
		guards_add_step(g, "cors", "", "");
}

static void read_transport_security(struct guards *g, const struct value *v)
{
	const int64_t seconds = value_integer(value_get(v, "stsSeconds"));
	const char *step = "response_set";

	if (seconds == 0)
		return;
	if (!value_true(value_get(v, "forceSTSHeader"))) {
		add_each_header(g, "secure_if", value_get(v, "sslProxyHeaders"));
		step = "secure_response_set";
	}
	guards_add_step(g, step, "Strict-Transport-Security",
			arena_printf(g->a, "max-age=%lld%s%s", (long long)seconds,
				     value_true(value_get(v, "stsIncludeSubdomains"))
					     ? "; includeSubDomains"
					     : "",
				     value_true(value_get(v, "stsPreload")) ? "; preload" : ""));
}

/* Of several steps for one header of the response, the first decides. */
static void read_browser_policies(struct guards *g, const struct value *v)
{
	static const struct {
		const char *field, *header;
		const char *value; /* If the field is a flag. */
	} policies[] = {
		{ "customFrameOptionsValue", "X-Frame-Options", NULL },
		{ "frameDeny", "X-Frame-Options", "DENY" },
		{ "customBrowserXSSValue", "X-XSS-Protection", NULL },
		{ "browserXssFilter", "X-XSS-Protection", "1; mode=block" },
		{ "contentTypeNosniff", "X-Content-Type-Options", "nosniff" },
		{ "contentSecurityPolicy", "Content-Security-Policy", NULL },
		{ "contentSecurityPolicyReportOnly", "Content-Security-Policy-Report-Only", NULL },
		{ "permissionsPolicy", "Permissions-Policy", NULL },
		{ "referrerPolicy", "Referrer-Policy", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(policies); i++) {
		const struct value *field = value_get(v, policies[i].field);

		if (!value_empty(field))
			guards_add_step(g, "response_set", policies[i].header,
					policies[i].value ?: guards_read_text(g, field));
	}
}

void guards_read_headers(struct guards *g, const struct value *v)
{
	if (!guards_check_fields(g, v, header_fields))
		return;
	read_cors(g, v);
	add_each_header(g, "set", value_get(v, "customRequestHeaders"));
	add_each_header(g, "response_set", value_get(v, "customResponseHeaders"));
	if (!value_true(value_get(v, "isDevelopment"))) {
		if (!value_empty(value_get(v, "allowedHosts")))
			guards_add_step(g, "hosts", guards_join(g, value_get(v, "allowedHosts")),
					guards_join(g, value_get(v, "hostsProxyHeaders")));
		read_transport_security(g, v);
	}
	read_browser_policies(g, v);
}

void guards_read_redirect_scheme(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = {
		{ "scheme", GUARD_TEXT }, { "port", GUARD_TEXT }, { "permanent", GUARD_FLAG }, { 0 }
	};
	const char *scheme = guards_read_text(g, value_get(v, "scheme")),
		   *port = guards_read_text(g, value_get(v, "port"));

	if (!guards_check_fields(g, v, fields))
		return;
	if (strcmp(scheme, "http") != 0 && strcmp(scheme, "https") != 0)
		guards_refuse(g, "scheme must be http or https");
	if (port[strspn(port, "0123456789")] != '\0' || strtoul(port, NULL, 10) > UINT16_MAX)
		guards_refuse(g, "port must be the number of a port");
	guards_add_flag(g, "permanent", value_get(v, "permanent"));
	guards_add_step(g, "redirect", scheme, port);
}

/* Converts "$1", "${1}" and "$$" to the syntax of HAProxy. In Go, "$1a" is the group with the name "1a". */
static const char *read_replacement(struct guards *g, const char *text)
{
	scoped_buf out = { 0 };

	for (const char *c = text; *c != '\0'; c++) {
		if (*c != '$') {
			buf_printf(&out, "%s%c", *c == '\\' ? "\\" : "", *c);
		} else if (c[1] == '$') {
			buf_add_byte(&out, (uint8_t)*c++);
		} else if (c[1] == '{' && isdigit((uint8_t)c[2]) && c[3] == '}') {
			buf_printf(&out, "\\%c", c[2]);
			c += strlen("{1}");
		} else if (isdigit((uint8_t)c[1]) && !isalnum((uint8_t)c[2]) && c[2] != '_') {
			buf_printf(&out, "\\%c", *++c);
		} else {
			guards_refuse(g, "replacement may refer only to the groups ${0} to ${9}");
			break;
		}
	}
	return arena_text(g->a, buf_bytes(&out));
}

/* A search for such an expression would take quadratic time, and find nothing more. */
static bool begins_with_anything(struct bytes pattern)
{
	return !ingress_path_has_alternatives(pattern) &&
	       (bytes_has_prefix(pattern, BYTES_STR(".*")) ||
		bytes_has_prefix(pattern, BYTES_STR("(.*)")) ||
		bytes_has_prefix(pattern, BYTES_STR("(.+)")));
}

void guards_read_redirect_regex(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "regex", GUARD_TEXT },
						     { "replacement", GUARD_TEXT },
						     { "permanent", GUARD_FLAG },
						     { 0 } };
	const char *pattern = guards_read_text(g, value_get(v, "regex")),
		   *replacement = guards_read_text(g, value_get(v, "replacement"));

	if (!guards_check_fields(g, v, fields))
		return;
	if (pattern[0] == '\0' || !ingress_option_printable(replacement, false))
		guards_refuse(g, "it needs a regex, and a replacement in visible ASCII");
	guards_check_pattern(g, BYTES_STR(pattern));
	guards_add_flag(g, "permanent", value_get(v, "permanent"));
	guards_add_step(g, "redirect_like",
			arena_printf(g->a, "%s(?:%s)",
				     begins_with_anything(BYTES_STR(pattern)) ? "" : ".*?\\K",
				     pattern),
			read_replacement(g, replacement));
}

/* forceSlash changes nothing: the path of a request always begins with a slash. */
void guards_read_strip_prefix(struct guards *g, const struct value *v)
{
	static const struct guard_field fields[] = { { "prefixes", GUARD_TEXTS },
						     { "forceSlash", GUARD_FLAG },
						     { 0 } };

	if (!guards_check_fields(g, v, fields))
		return;
	VALUE_FOR(prefix, value_get(v, "prefixes"))
		guards_add_step(g, "prefix", guards_read_text(g, prefix), "");
	guards_add_step(g, "strip", "", "");
}
