/* SPDX-License-Identifier: Apache-2.0 */
/* step: recognizes the guards of other Ingress controllers, and turns them into options. */
#include "api/machinery/tripod/ingress_guards.h"

#include "api/machinery/metadata.h"
#include "api/machinery/tripod/ingress_options_impl.h"

#define BLANKS " \t\r\n"

/* A snippet counts whatever it says: nearly any directive can be a part of a restriction. */
static const char *const guards[] = {
	"alb.ingress.kubernetes.io/auth-type",
	"alb.ingress.kubernetes.io/inbound-cidrs",
	"haproxy-ingress.github.io/allowlist-source-range",
	"haproxy-ingress.github.io/auth-secret",
	"haproxy-ingress.github.io/auth-tls-secret",
	"haproxy-ingress.github.io/auth-url",
	"haproxy-ingress.github.io/config-backend",
	"haproxy-ingress.github.io/denylist-source-range",
	"haproxy-ingress.github.io/oauth",
	"haproxy-ingress.github.io/secure-verify-ca-secret",
	"haproxy-ingress.github.io/waf",
	"haproxy-ingress.github.io/whitelist-source-range",
	"haproxy.org/allow-list",
	"haproxy.org/auth-type",
	"haproxy.org/backend-config-snippet",
	"haproxy.org/blacklist",
	"haproxy.org/deny-list",
	"haproxy.org/server-ca",
	"haproxy.org/whitelist",
	"ingress.kubernetes.io/allowlist-source-range",
	"ingress.kubernetes.io/auth-secret",
	"ingress.kubernetes.io/auth-tls-secret",
	"ingress.kubernetes.io/auth-type",
	"ingress.kubernetes.io/auth-url",
	"ingress.kubernetes.io/configuration-snippet",
	"ingress.kubernetes.io/denylist-source-range",
	"ingress.kubernetes.io/server-snippet",
	"ingress.kubernetes.io/whitelist-source-range",
	"konghq.com/plugins",
	"nginx.com/jwt-key",
	"nginx.ingress.kubernetes.io/auth-proxy-set-headers",
	"nginx.ingress.kubernetes.io/configuration-snippet",
	"nginx.ingress.kubernetes.io/modsecurity-snippet",
	"nginx.ingress.kubernetes.io/server-snippet",
	"nginx.org/basic-auth-secret",
	"nginx.org/limit-req-rate",
	"nginx.org/location-snippets",
	"nginx.org/server-snippets",
	"traefik.ingress.kubernetes.io/auth-type",
	"traefik.ingress.kubernetes.io/buffering",
	"traefik.ingress.kubernetes.io/rate-limit",
	"traefik.ingress.kubernetes.io/router.tls.options",
	"traefik.ingress.kubernetes.io/whitelist-source-range",
};

/* These are guards unless their value turns them off. */
static const char *const switched_guards[] = {
	"haproxy-ingress.github.io/limit-connections",
	"haproxy-ingress.github.io/limit-rps",
	"haproxy.org/rate-limit-requests",
	"ingress.kubernetes.io/limit-connections",
	"ingress.kubernetes.io/limit-rps",
	"nginx.ingress.kubernetes.io/enable-global-auth",
	"nginx.ingress.kubernetes.io/enable-modsecurity",
	"nginx.ingress.kubernetes.io/enable-owasp-core-rules",
	"nginx.ingress.kubernetes.io/limit-rate",
	"nginx.ingress.kubernetes.io/proxy-ssl-verify",
	"traefik.ingress.kubernetes.io/max-conn-amount",
};
static const char *const words_for_off[] = { "0", "f", "false", "off" };

/* Names of ingress-nginx that look like guards, but only tune or loosen one. */
static const char *const harmless[] = {
	"auth-always-set-cookie", "auth-cache-duration",     "auth-cache-key",
	"auth-keepalive",         "auth-keepalive-requests", "auth-keepalive-share-vars",
	"auth-keepalive-timeout", "limit-allowlist",         "limit-rate-after",
	"limit-whitelist",
};

/* Other names of proxy-body-size. */
static const char *const body_sizes[] = {
	"haproxy-ingress.github.io/proxy-body-size",
	"ingress.kubernetes.io/proxy-body-size",
	"nginx.org/client-max-body-size",
};

static bool is_listed(struct bytes text, const char *const *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (bytes_eq_nocase(text, list[i]))
			return true;
	return false;
}

bool ingress_annotation_is_of_a_proxy(struct bytes key)
{
	static const char *const domains[] = {
		".apisix.apache.org/",
		".haproxy-ingress.github.io/",
		".haproxy.com/",
		".haproxy.org/",
		".haproxy.router.openshift.io/",
		".ingress.cilium.io/",
		".ingress.kubernetes.io/",
		".ingress.pomerium.io/",
		".konghq.com/",
		".nginx.com/",
		".nginx.org/",
		".projectcontour.io/",
		".traefik.io/",
	};
	scoped_free char *text = mem_printf(".%.*s", BYTES_ARGS(key));

	for (size_t i = 0; i < ARRAY_SIZE(domains); i++)
		if (strcasestr(text, domains[i]) != NULL)
			return true;
	return false;
}

/* An entry point with another name than the usual ones may be a private port. */
static enum ingress_guard judge_entry_points(struct bytes list)
{
	enum ingress_guard guard = INGRESS_GUARD_UNKNOWN;
	scoped_arena a = { 0 };

	for (char *rest = arena_text(&a, list), *name;
	     (name = strsep(&rest, "," BLANKS)) != NULL;) {
		if (strcasecmp(name, "web") == 0 || strcasecmp(name, "http") == 0)
			return INGRESS_GUARD_NONE;
		if (strcasecmp(name, "websecure") == 0 || strcasecmp(name, "https") == 0)
			guard = INGRESS_GUARD_TLS;
	}
	return guard;
}

static bool looks_like_guard(const char *name)
{
	static const char *const beginnings[] = { "auth-", "limit-" };
	static const char *const parts[] = { "allowlist",  "blacklist", "body-s",   "denylist",
					     "middleware", "source-r",  "whitelist" };

	if (is_listed(BYTES_STR(name), harmless, ARRAY_SIZE(harmless)))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(beginnings); i++)
		if (strncasecmp(name, beginnings[i], strlen(beginnings[i])) == 0)
			return true;
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		if (strcasestr(name, parts[i]) != NULL)
			return true;
	return false;
}

/* For a key that no list has. Its author believes that the Ingress is protected. */
static bool is_misspelled_guard(struct bytes key)
{
	scoped_free char *domain = mem_text(key);
	char *name = strchr(domain, '/');

	if (name == NULL || is_listed(key, body_sizes, ARRAY_SIZE(body_sizes)))
		return false;
	*name++ = '\0';
	if (bytes_has_prefix(key, BYTES_STR(INGRESS_ANNOTATIONS)))
		return !ingress_option_is_known(name) && looks_like_guard(name);
	if (bytes_has_prefix(key, BYTES_STR(INGRESS_TRAEFIK)))
		return strncasecmp(name, "router", strlen("router")) == 0 && looks_like_guard(name);
	return (strstr(domain, "nginx.ingress") != NULL ||
		strstr(domain, "traefik.ingress") != NULL) &&
	       looks_like_guard(name);
}

enum ingress_guard ingress_guard_of(const struct member *annotation)
{
	const struct bytes key = member_key(annotation),
			   text = bytes_trim(value_bytes(&annotation->value), BLANKS);

	if (text.len == 0)
		return INGRESS_GUARD_NONE;
	if (bytes_eq_nocase(key, INGRESS_TRAEFIK "router.middlewares"))
		return INGRESS_GUARD_MIDDLEWARES;
	if (bytes_eq_nocase(key, INGRESS_TRAEFIK "router.entrypoints"))
		return judge_entry_points(text);
	if (bytes_eq_nocase(key, INGRESS_TRAEFIK "router.tls") && !bytes_eq_nocase(text, "false"))
		return INGRESS_GUARD_TLS;
	if (bytes_eq_nocase(key, "kubernetes.io/ingress.allow-http") &&
	    bytes_eq_nocase(text, "false"))
		return INGRESS_GUARD_TLS;
	if ((is_listed(key, switched_guards, ARRAY_SIZE(switched_guards)) ||
	     is_misspelled_guard(key)) &&
	    !is_listed(text, words_for_off, ARRAY_SIZE(words_for_off)))
		return INGRESS_GUARD_UNKNOWN;
	return is_listed(key, guards, ARRAY_SIZE(guards)) ? INGRESS_GUARD_UNKNOWN
							  : INGRESS_GUARD_NONE;
}

void ingress_guards_mark(struct arena *a, struct value *ingress)
{
	struct value *annotations = metadata_annotations(ingress);

	if (value_get(annotations, INGRESS_GUARDS) != NULL)
		return;
	for (size_t i = 0; i < value_member_count(annotations); i++) {
		if (ingress_guard_of(value_member_at(annotations, i)) == INGRESS_GUARD_NONE)
			continue;
		value_set_str(a, annotations, INGRESS_GUARDS, "refuse");
		value_sort(annotations);
		return;
	}
}

struct bytes ingress_guards_find_closing(const struct value *ingress)
{
	const struct value *annotations = metadata_annotations(ingress);

	if (value_is(value_get(annotations, INGRESS_GUARDS), "ignore"))
		return BYTES(NULL, 0);
	for (size_t i = 0; i < value_member_count(annotations); i++) {
		const struct member *m = value_member_at(annotations, i);

		if (ingress_guard_of(m) == INGRESS_GUARD_UNKNOWN)
			return member_key(m);
	}
	return BYTES(NULL, 0);
}

/* For an annotation that is no guard. */
static const char *judge_effect(struct bytes key)
{
	if (!ingress_annotation_is_of_a_proxy(key) || bytes_eq_str(key, INGRESS_PROXY_PROTOCOL) ||
	    bytes_has_prefix(key, BYTES_STR(INGRESS_ANNOTATIONS)))
		return NULL;
	if (memmem(key.data, key.len, "ssl-redirect", strlen("ssl-redirect")) != NULL)
		return "has no effect; use " INGRESS_ANNOTATIONS "ssl-redirect";
	return "has no effect";
}

static const char *read_middlewares(struct ingress_reader *r, const struct value *list,
				    const struct value *mark)
{
	const char *text = value_cstr(r->a, list);

	if (value_is(mark, "ignore"))
		return "has no effect while " INGRESS_GUARDS " is ignore";
	if (r->o->middlewares != NULL)
		return ingress_option_close(r, "is repeated in another spelling");
	if (strlen(text) != value_bytes(list).len)
		return ingress_option_close(r, "must be a list of names");
	r->o->middlewares = text;
	return NULL;
}

static const char *read_matcher(struct ingress_reader *r, const struct value *name)
{
	if (value_is(name, "Path"))
		r->o->matcher = INGRESS_MATCHER_EXACT;
	else if (value_is(name, "PathRegexp"))
		r->o->matcher = INGRESS_MATCHER_PATTERN;
	else if (!value_is(name, "PathPrefix"))
		return "must be Path, PathPrefix or PathRegexp";
	return NULL;
}

static const char *read_priority(struct ingress_reader *r, const char *text)
{
	char *end;
	const long long priority = strtoll(text, &end, 0);

	if (end == text || *end != '\0')
		return "must be a whole number";
	r->o->priority = priority;
	return NULL;
}

const char *ingress_option_foreign(struct ingress_reader *r, const struct member *annotation)
{
	const struct value *mark = metadata_annotation(r->ingress, INGRESS_GUARDS);
	const enum ingress_guard guard = ingress_guard_of(annotation);

	if (bytes_eq_nocase(member_key(annotation), INGRESS_TRAEFIK "router.pathmatcher"))
		return read_matcher(r, &annotation->value);
	if (bytes_eq_nocase(member_key(annotation), INGRESS_TRAEFIK "router.priority"))
		return read_priority(r, value_cstr(r->a, &annotation->value));
	if (is_listed(member_key(annotation), body_sizes, ARRAY_SIZE(body_sizes)))
		return ingress_option_body_size(
			r, arena_text(r->a, bytes_trim(value_bytes(&annotation->value), BLANKS)),
			"");
	if (guard == INGRESS_GUARD_NONE)
		return judge_effect(member_key(annotation));
	if (guard == INGRESS_GUARD_MIDDLEWARES)
		return read_middlewares(r, &annotation->value, mark);
	if (guard == INGRESS_GUARD_TLS) {
		ingress_option_add(r, "ssl", "1");
		return NULL;
	}
	if (value_is(mark, "ignore"))
		return NULL;
	return ingress_option_close(r, "is not supported and may restrict access (to serve all "
				       "clients, set " INGRESS_GUARDS " to ignore)");
}
