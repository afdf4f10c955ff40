/* SPDX-License-Identifier: Apache-2.0 */
/* Annotations of Ingresses: options, and problems with values. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/machinery/tripod/ingress_guards.h"
#include "api/machinery/tripod/ingress_class.h"
#include "api/machinery/tripod/ingress_options.h"
#include "tests/lib/test.h"

#define URL         "https://a.example/"
#define AND         "\",\"" INGRESS_ANNOTATIONS
#define NO_NETWORKS "must be a list of networks such as 10.0.0.0/8; all requests are refused\n"
#define CLOSES(why) "closed=1\n!" why "; all requests are refused\n"
#define OWN_ADDRESS                                                                                \
	"closed=1\n!auth-url: must not be an address of the node itself; all requests are "        \
	"refused\n"

/* "name=value" for options, "!text" for problems, "protocol", "sticky" and so on; one in a line. */
static const struct {
	const char *name, *value, *want;
} cases[] = {
	{ "force-ssl-redirect", "true", "ssl=1\n" },
	{ "force-ssl-redirect", "false", "" },
	{ "ssl-redirect", "true", "" }, /* Without TLS. */
	{ "ssl-redirect", "yes", "!ssl-redirect: must be \"true\" or \"false\"\n" },
	{ "permanent-redirect", URL, "redirect=301\nto " URL "\n" },
	{ "permanent-redirect",
	  "$scheme://www.$host$request_uri" AND "permanent-redirect-code\":\"303",
	  "redirect=303\nto \\1://www.\\2\\3\\4\\5\n" },
	{ "permanent-redirect", "/a" AND "temporal-redirect\":\"/b",
	  "redirect=302\nto /b\n!permanent-redirect: has no effect beside temporal-redirect\n" },
	{ "temporal-redirect", URL "$1",
	  "!temporal-redirect: may have no variables but $scheme, $host, $request_uri, $is_args "
	  "and $args\n" },
	{ "upstream-vhost", "$service_name.svc", "!upstream-vhost: may have no variables\n" },
	{ "auth-secret", "users", CLOSES("auth-secret: needs auth-type") },
	{ "auth-tls-verify-client", "on", CLOSES("auth-tls-verify-client: needs auth-tls-secret") },
	{ "auth-tls-verify-client", "off", "" },
	{ "auth-url", "http://a.n.svc:80/",
	  "closed=1\n!auth-url: needs the full name of a Service, such as "
	  "NAME.NAMESPACE.svc.cluster.local; all requests are refused\n" },
	{ "proxy-read-timeout", "7200", "timeout=7200000\ntunnel=7200000\n" },
	{ "permanent-redirect", "a b", "!permanent-redirect: must be a URL\n" },
	{ "permanent-redirect", "a\\nx/y:closed 1", "!permanent-redirect: must be a URL\n" },
	{ "upstream-vhost", "a\\r\\nX: y", "vhost=a  X: y\n" },
	{ "upstream-vhost", "a\\u0001", "!upstream-vhost: must be printable ASCII\n" },
	{ "proxy-body-size", "8m", "body=8388608\n" },
	{ "proxy-body-size", "0", "" },
	{ "proxy-body-size", "8x", CLOSES("proxy-body-size: must be a size such as 8m") },
	{ "proxy-body-size", "", "" },
	{ "proxy-body-size", "2k\",\"nginx.org/client-max-body-size\":\"1k", "body=1024\n" },
	{ "proxy-body-size", "99999999999999999999g",
	  CLOSES("proxy-body-size: must be a size such as 8m") },
	{ "proxy-buffer-size", "16k", "" },
	{ "proxy-buffer-size", "1m",
	  "!proxy-buffer-size: headers of a response may have at most 56k\n" },
	{ "proxy-read-timeout", "5", "timeout=5000\n" },
	{ "proxy-read-timeout", "5s", "timeout=5000\n" },
	{ "proxy-read-timeout", "5m",
	  "!proxy-read-timeout: must be a number of seconds, at most 86400\n" },
	{ "whitelist-source-range", "10.1.2.3/8 , 192.0.2.1",
	  "allow=1\nallow:8:10.0.0.0=1\nallow:32:192.0.2.1=1\nprefix 8\nprefix 32\n" },
	{ "denylist-source-range", "2001:db8:1::/33, ::1",
	  "deny=1\ndeny:33:2001:db8::=1\ndeny:128:::1=1\nprefix 33 v6\nprefix 128 v6\n" },
	{ "whitelist-source-range", "office",
	  "allow=1\nclosed=1\n!whitelist-source-range: " NO_NETWORKS },
	{ "denylist-source-range", "office, 192.0.2.1",
	  "deny=1\nclosed=1\n!denylist-source-range: " NO_NETWORKS },
	{ "denylist-source-range", "192.0.2.1,\\r\\n\\t192.0.2.2\\n192.0.2.3\\n",
	  "deny=1\ndeny:32:192.0.2.1=1\ndeny:32:192.0.2.2=1\ndeny:32:192.0.2.3=1\nprefix 32\n" },
	{ "allowlist-source-range", "10.0.0.0/8\\n", "allow=1\nallow:8:10.0.0.0=1\nprefix 8\n" },
	{ "allowlist-source-range", "\\n",
	  "allow=1\nclosed=1\n!allowlist-source-range: is empty; all requests are refused\n" },
	{ "allowlist-source-range", "10.0.0.0/8" AND "whitelist-source-range\":\"0.0.0.0/0",
	  "allow=1\nallow:8:10.0.0.0=1\nprefix 8\n!whitelist-source-range: has no effect beside "
	  "allowlist-source-range\n" },
	{ "force-ssl-redirect", "True\\n", "ssl=1\n" },
	{ "auth-url", URL "\\n", "auth=1\nauth:url=" URL "\n" },
	{ "limit-rps", "10", "second=100000\nsecond:burst=5000000\n" },
	{ "limit-connections", "10", "connections=10\n" },
	{ "limit-rps", "0", "" },
	{ "limit-rps", "0.5", CLOSES("limit-rps: must be a whole number up to 1000000") },
	{ "limit-connections", "x",
	  CLOSES("limit-connections: must be a whole number up to 1000000") },
	{ "backend-protocol", "grpcs", "protocol 3\n" },
	{ "backend-protocol", "FCGI", "!backend-protocol: must be HTTP, HTTPS, GRPC or GRPCS\n" },
	{ "affinity", "cookie", "sticky\n" },
	{ "rewrite-target", "/$2/x?a=$1", "rewrite=path\n" },
	{ "rewrite-target", "$1", "rewrite=path\n" },
	{ "rewrite-target", URL "$1", "rewrite=redirect\n" },
	{ "server-alias", "a.example, ~^b",
	  "!server-alias: ~^b is ignored: it is no name of a host\n" },
	{ "rewrite-target", "/$uri",
	  "!rewrite-target: may refer to groups of the path, $1 to $9, but to no variables\n" },
	{ "canary-weight", "20", "weight=200000\n" },
	{ "x-forwarded-prefix", "/a", "prefix=/a\n" },
	{ "auth-url", URL, "auth=1\nauth:url=" URL "\n" },
	{ "auth-url",
	  URL "\",\"" INGRESS_ANNOTATIONS "auth-signin\":\"https://$host/in?to=$request_uri",
	  "auth=1\nauth:url=" URL "\nauth:signin=https://$host/in?to=$request_uri\n" },
	{ "auth-url", URL "\",\"" INGRESS_ANNOTATIONS "auth-response-headers\":\"X-User, X-Mail",
	  "auth=1\nauth:url=" URL "\nauth:headers=X-User, X-Mail\n" },
	{ "auth-url", URL "\",\"" INGRESS_ANNOTATIONS "auth-response-headers\":\"X:User",
	  "closed=1\n!auth-url: auth-response-headers must be a list of header names; all requests "
	  "are refused\n" },
	{ "auth-url", URL "\",\"" INGRESS_ANNOTATIONS "auth-method\":\"PATCH",
	  "closed=1\n!auth-url: auth-method must be GET, HEAD, POST, PUT or DELETE; all requests "
	  "are "
	  "refused\n" },
	{ "auth-url", URL "$remote_user",
	  "closed=1\n!auth-url: must be a URL, with no variables but $host, $scheme, $request_uri "
	  "and "
	  "$escaped_request_uri; all requests are refused\n" },
	{ "auth-url", "https://$http_host/check", /* This Ingress has no host. */
	  "closed=1\n!auth-url: may contain $host only if every rule has a host; all requests are "
	  "refused\n" },
	{ "auth-url", "http://127.0.0.1:10250/", OWN_ADDRESS },
	{ "auth-url", "http://[::1]/", OWN_ADDRESS },
	{ "auth-url", "http://[::ffff:127.0.0.1]/", OWN_ADDRESS },
	{ "auth-url", "http://[::]/", OWN_ADDRESS },
	{ "auth-url", "http://a@localhost/", OWN_ADDRESS },
	{ "auth-url", "http://LocalHost:80/", OWN_ADDRESS },
	{ "auth-url", "http://169.254.1.1/", OWN_ADDRESS },
	{ "auth-type", "basic",
	  "closed=1\n!auth-type: needs auth-secret, a Secret in the same namespace; all requests "
	  "are "
	  "refused\n" },
	{ "auth-type", "basic\",\"" INGRESS_ANNOTATIONS "auth-secret\":\"users",
	  "auth=1\nauth:basic=1\nusers users, Authentication Required\n" },
	{ "auth-type",
	  "basic\",\"" INGRESS_ANNOTATIONS "auth-realm\":\"Office\",\"" INGRESS_ANNOTATIONS
	  "auth-secret\":\"n/users",
	  "auth=1\nauth:basic=1\nusers users, Office\n" },
	{ "auth-type", "basic\",\"" INGRESS_ANNOTATIONS "auth-secret\":\"other/users",
	  "closed=1\n!auth-type: needs auth-secret, a Secret in the same namespace; all requests "
	  "are "
	  "refused\n" },
	{ "auth-type", "digest",
	  "closed=1\n!auth-type: must be \"basic\"; all requests are refused\n" },
	{ "auth-snippet", "x",
	  "closed=1\n!auth-snippet: needs auth-url; all requests are refused\n" },
	{ "auth-tls-secret", "n/ca", /* This Ingress has no host. */
	  "closed=1\n!auth-tls-secret: needs a host in every rule; all requests are refused\n" },
	{ "auth-tls-secret", "other/ca",
	  "closed=1\n!auth-tls-secret: must be a Secret in the same namespace; all requests are "
	  "refused\n" },
	{ "auth-tls-secret", "ca\",\"" INGRESS_ANNOTATIONS "auth-tls-verify-client\":\"off", "" },
	{ "auth-tls-secret",
	  "ca\",\"" INGRESS_ANNOTATIONS "auth-tls-verify-client\":\"optional_no_ca",
	  "closed=1\n!auth-tls-secret: auth-tls-verify-client must be \"on\", \"off\" or "
	  "\"optional\"; all requests are refused\n" },
	{ "auth-tls-verify-depth", "1",
	  "!auth-tls-verify-depth: has no effect without auth-tls-secret\n" },
	{ "custom-headers", "other/headers",
	  "closed=1\n!custom-headers: must be a ConfigMap in the same namespace; all requests are "
	  "refused\n" },
	{ "mirror-target", "x", "!mirror-target: is not supported\n" },
};

TEST(ingress_options, annotations)
{
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct ingress_options o;
		scoped_buf got = { 0 };
		scoped_arena a = { 0 };
		struct value v;

		arena_init(&a, 0);
		CHECK_OK(json_parse(
			&a,
			BYTES_STR(arena_printf(
				&a,
				"{\"metadata\":{\"namespace\":\"n\",\"annotations\":{\"x/y\":\"z\","
				"\"" INGRESS_ANNOTATIONS "%s\":\"%s\"}}}",
				cases[i].name, cases[i].value)),
			&v));
		ingress_options_read(&a, &v, &o);
		for (size_t j = 0; j < o.count; j++)
			buf_printf(&got, "%s=%s\n", o.items[j].name, o.items[j].value);
		for (size_t j = 0; j < ARRAY_SIZE(o.prefixes.v6); j++) {
			if (j <= 32 && o.prefixes.v4[j])
				buf_printf(&got, "prefix %zu\n", j);
			if (o.prefixes.v6[j])
				buf_printf(&got, "prefix %zu v6\n", j);
		}
		if (o.protocol != INGRESS_HTTP)
			buf_printf(&got, "protocol %d\n", (int)o.protocol);
		if (o.location != NULL)
			buf_printf(&got, "to %s\n", o.location);
		if (o.sticky)
			buf_add_str(&got, "sticky\n");
		if (o.users != NULL)
			buf_printf(&got, "users %s, %s\n", o.users, o.realm);
		for (size_t j = 0; j < o.problem_count; j++)
			buf_printf(&got, "!%s\n", o.problems[j] + strlen(INGRESS_ANNOTATIONS));
		buf_add_byte(&got, '\0');
		if (strcmp((const char *)got.data, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s: %s: \"%s\", want \"%s\"", cases[i].name,
				  cases[i].value, (const char *)got.data, cases[i].want);
	}
}

TEST(ingress_path, what_an_expression_matches)
{
	static const struct {
		const char *path, *literal;
		bool catch_all, backtracks;
	} paths[] = {
		{ "/a", "/a", false, false },
		{ "/a(/|$)(.*)", "/a", false, false },
		{ "/a/?(.*)", "/a", false, false },
		{ "/ab*", "/a", false, true },
		{ "/a/(.*)/b", "/a/", false, true },
		{ "/a[(]|/b", "", false, false },
		{ "/a?a?a?a?a?a?a?", "/", false, true },
		{ "/", "/", true, false },
		{ "/()(.*)", "/", true, false },
		{ "/?(.+)$", "", true, true },
		{ "/(.*)/", "/", false, true },
	};

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		struct bytes path = BYTES_STR(paths[i].path);

		if (!bytes_eq_str(ingress_path_literal(path), paths[i].literal) ||
		    ingress_path_is_catch_all(path) != paths[i].catch_all ||
		    ingress_path_backtracks(path) != paths[i].backtracks)
			test_fail(__FILE__, __LINE__, "%s", paths[i].path);
	}
}

/* An option is a line of a map, and HAProxy splits long ones. */
TEST(ingress_options, long_values_make_no_long_options)
{
	static const char *const names[] = { "limit-connections",     "limit-rps",
					     "proxy-body-size",       "auth-signin-redirect-param",
					     "auth-response-headers", "cors-max-age" };
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		const char *json = arena_printf(
			&a,
			"{\"metadata\":{\"annotations\":{\"" INGRESS_ANNOTATIONS
			"auth-url\":\"" URL AND "enable-cors\":\"true" AND "%s\":\"%060000d\"}}}",
			names[i], 1);
		struct ingress_options o;
		struct value v;

		CHECK(json_parse(&a, BYTES_STR(json), &v) == NULL);
		ingress_options_read(&a, &v, &o);
		for (size_t j = 0; j < o.count; j++)
			if (strlen(o.items[j].value) > 4096)
				test_fail(__FILE__, __LINE__, "%s", names[i]);
	}
}

TEST(ingress_path, accepts_only_what_the_proxy_compiles)
{
	/* why: a part of the message. */
	static const struct {
		const char *path, *why;
	} paths[] = {
		{ "/v[0-9]+/(users|groups)/(.*)", NULL },
		{ "/a\\.php$", NULL },
		{ "/(?:a|b)?/\\d{1,3}/.*?x", NULL },
		{ "/([^/]+)/([^/]+)/([^/]+)/(.*)", NULL },
		{ "/((?!api).*)", NULL },
		{ "/a(/[a-z]+)*", NULL },
		{ "/a b\n", NULL },
		{ "/[\\w-.]", "invalid range" },
		{ "/[a-Z]", "range out of order" },
		{ "/news/$*", "quantifier" },
		{ "/a{2,1}", "out of order" },
		{ "/(a", "missing closing parenthesis" },
		{ "/a)|(.*", "a ) has no (" },
		{ "/[a", "missing terminating ]" },
		{ "/[]a]", "a ] in a class" },
		{ "/(?x)a#", "this kind of group" },
		{ "/(*ACCEPT)", "this kind of group" },
		{ "/(a)\\1", "an escape" },
		{ "/\\Qa", "an escape" },
		{ "/a\\", "an escape" },
	};
	scoped_arena a = { 0 };

	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		const char *why = ingress_path_check(&a, BYTES_STR(paths[i].path));

		if ((why == NULL) != (paths[i].why == NULL) ||
		    (why != NULL && strstr(why, paths[i].why) == NULL))
			test_fail(__FILE__, __LINE__, "%s: %s", paths[i].path,
				  why == NULL ? "accepted" : why);
	}
}

TEST(ingress_path, does_not_reach_beyond_a_nul)
{
	scoped_arena a = { 0 };

	CHECK(ingress_path_check(&a, BYTES("/\0x", 3)) != NULL);
	CHECK_INT(ingress_path_literal(BYTES("/\0x", 3)).len, 1);
}

TEST(ingress_path, is_written_as_one_word)
{
	scoped_buf text = { 0 };

	ingress_path_write(&text, BYTES_STR("/a b\\ \n%2f%\xc3\xa9\\."), true);
	buf_add_byte(&text, '\0');
	CHECK_STR((const char *)text.data, "(?i:/a\\x20b\\x20\\x0A\\x2f%\\xC3\\xA9\\.)");
}

#define ROUTER  "traefik.ingress.kubernetes.io/router."
#define LOGIN   "konghq.com/plugins: login, "
#define SNIPPET INGRESS_ANNOTATIONS "configuration-snippet: deny all;, "

static struct value make_annotated(struct arena *a, const char *annotations)
{
	const char *text = arena_printf(a, "{metadata: {annotations: {%s}}}", annotations);
	struct value v;

	CHECK_OK(yaml_parse(a, BYTES_STR(text), &v));
	return v;
}

TEST(ingress_guards, close_an_ingress_unless_it_ignores_them)
{
	static const struct {
		const char *annotations, *option;
		size_t problems;
	} rows[] = {
		{ LOGIN, "closed", 1 },
		{ "konghq.com/plugins: other", "closed", 1 },
		{ LOGIN INGRESS_GUARDS ": refuse", "closed", 1 },
		{ LOGIN INGRESS_GUARDS ": ignore", "", 0 },
		{ LOGIN INGRESS_GUARDS ": ignor", "closed", 1 },
		{ INGRESS_GUARDS ": refuse", "", 0 },
		{ ROUTER "middlewares: ''", "", 1 },
		{ ROUTER "entryPoints: websecure", "ssl", 0 },
		{ ROUTER "entrypoints: 'websecure, web'", "", 1 },
		{ ROUTER "entrypoints: vpn", "closed", 1 },
		{ ROUTER "tls: 'true'", "ssl", 0 },
		{ "haproxy.org/allow-list: 192.0.2.1", "closed", 1 },
		{ "ingress.kubernetes.io/force-ssl-redirect: 'true'", "", 1 },
		{ "projectcontour.io/websocket-routes: /, nginx.org/hsts: 'true'", "", 2 },
		{ "cert-manager.io/issuer: a, not-nginx.org/a: b", "", 0 },
		{ SNIPPET, "closed", 1 },
		{ SNIPPET INGRESS_GUARDS ": ignore", "", 1 },
		{ INGRESS_ANNOTATIONS "server-snippet: ' '", "", 1 },
		{ INGRESS_ANNOTATIONS "enable-modsecurity: 'true'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "enable-modsecurity: 'False'", "", 1 },
		{ INGRESS_ANNOTATIONS "enable-owasp-core-rules: 'yes'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "enable-global-auth: 'false'", "", 1 },
		{ INGRESS_ANNOTATIONS "proxy-ssl-verify: 'on'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "proxy-ssl-verify: 'off'", "", 1 },
		{ INGRESS_ANNOTATIONS "limit-rate: '100'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "auth-proxy-set-headers: a", "closed", 1 },
		{ "ingress.kubernetes.io/proxy-body-size: '0'", "", 0 },
		{ "ingress.kubernetes.io/proxy-body-size: 1m", "body", 0 },
		{ "nginx.org/location-snippets: internal;", "closed", 1 },
		{ "kubernetes.io/ingress.allow-http: 'false'", "ssl", 0 },
		{ "kubernetes.io/ingress.allow-http: 'true'", "", 0 },
		{ INGRESS_ANNOTATIONS "whitelist-source-ranges: 10.0.0.0/8", "closed", 1 },
		{ INGRESS_ANNOTATIONS "Whitelist-Source-Range: 10.0.0.0/8", "closed", 1 },
		{ INGRESS_ANNOTATIONS "auth-uri: 'http://a.test'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "proxy-body-sise: 1m", "closed", 1 },
		{ INGRESS_ANNOTATIONS "limit-rsp: '1'", "closed", 1 },
		{ INGRESS_ANNOTATIONS "limit-rsp: '0'", "", 1 },
		{ INGRESS_ANNOTATIONS "auth-cache-key: $remote_user", "", 1 },
		{ INGRESS_ANNOTATIONS "client-body-buffer-size: 1m", "", 1 },
		{ "nginx.ingress.k8s.io/whitelist-source-range: 10.0.0.0/8", "closed", 1 },
		{ "example.com/auth-team: a", "", 0 },
		{ ROUTER "middleware: a", "closed", 1 },
		{ INGRESS_HOST_NAMESPACES ": ''", "", 0 },
		{ INGRESS_HOST_NAMESPACES ": 'team-a, b c,*,'", "", 0 },
		{ INGRESS_HOST_NAMESPACES ": 'a, team-*'", "", 1 },
		{ INGRESS_HOST_NAMESPACES ": 'a;b'", "", 1 },
		{ INGRESS_HOST_NAMESPACES ": 'Team'", "", 1 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		const struct value v = make_annotated(&a, rows[i].annotations);
		struct ingress_options o;

		ingress_options_read(&a, &v, &o);
		CHECK_STR(o.count > 0 ? o.items[0].name : "", rows[i].option);
		CHECK_INT(o.problem_count, rows[i].problems);
		CHECK_INT(o.closing != NULL, strcmp(rows[i].option, "closed") == 0);
		CHECK_INT(ingress_guards_find_closing(&v).len > 0,
			  strcmp(rows[i].option, "closed") == 0);
	}
}

TEST(ingress_guards, middlewares_apply_unless_the_ingress_ignores_them)
{
	static const struct {
		const char *annotations;
		bool apply;
	} rows[] = {
		{ ROUTER "middlewares: a", true },
		{ ROUTER "middlewares: a, " INGRESS_GUARDS ": ignore", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		scoped_arena a = { 0 };
		struct value v = make_annotated(&a, rows[i].annotations);
		struct ingress_options o;

		ingress_options_read(&a, &v, &o);
		CHECK_STR(o.middlewares ?: "", rows[i].apply ? "a" : "");
		CHECK_INT(o.guarded, rows[i].apply);
		CHECK_INT(o.problem_count, !rows[i].apply);
		ingress_guards_mark(&a, &v);
		CHECK_INT(
			value_is(value_get(value_path(&v, "metadata.annotations"), INGRESS_GUARDS),
				 "refuse"),
			rows[i].apply);
	}
}
