/* SPDX-License-Identifier: Apache-2.0 */
/* Middlewares, Gateways and routes: their status, their Services and the table for the nodes. */
#include "api/machinery/codec/json.h"
#include "api/machinery/metadata.h"
#include "api/machinery/tripod/proxy_health.h"
#include "tests/unit/ctrl/gateway_fixture.h"

/* ---- guards ---- */

#define USE_M "{type: ExtensionRef, extensionRef: {group: traefik.io, kind: Middleware, name: m}}"
#define ALLOW "{spec: {ipAllowList: {sourceRange: [10.0.0.1]}}}"

static void begin_ingresses(struct fixture *f)
{
	fixture_begin(f);
	f->controller = &middleware_controller;
	fixture_put(f, KIND_CUSTOM_RESOURCE_DEFINITION, "", "middlewares." TRAEFIK_GROUP, "{}");
	fixture_put(f, KIND_SECRET, "a", "users", "{data: {any: YTp7UExBSU59Yg==}}");
	fixture_put(f, KIND_SECRET, "a", "no-users", "{data: {any: b2s=}}");
	fixture_put(f, KIND_SERVICE, "b", "login", "{spec: {clusterIP: 10.96.0.7}}");
	fixture_put(f, KIND_MIDDLEWARE, "b", "rate", "{spec: {rateLimit: {average: 1}}}");
}

/* The steps for an Ingress with these Middlewares; "" = it is closed. */
static const char *steps_of(struct fixture *f, const char *middlewares)
{
	fixture_put(f, KIND_INGRESS, "a", "i",
		    arena_printf(&f->a,
				 "{spec: {ingressClassName: tripod}, metadata: {annotations: {"
				 "tripod.io/unsupported-guards: refuse, "
				 "traefik.ingress.kubernetes.io/router.middlewares: '%s'}}}",
				 middlewares));
	fixture_settle(f);
	return value_cstr(&f->a, value_path(fixture_get(f, KIND_SECRET, GATEWAY_TABLE_NAMESPACE,
							GATEWAY_GUARDS_OF_INGRESS "a-i"),
					    "data.steps"));
}

static void check_events(const struct fixture *f, const char *part)
{
	CHECK_STR(strstr(f->events, part) != NULL ? part : f->events, part);
}

TEST(middleware, becomes_steps)
{
	static const char *const cases[][2] = {
		{ "ipWhiteList: {sourceRange: [10.1.2.3/8, ' 192.0.2.1']}",
		  "allow,0a000000-0affffff/c0000201-c0000201/,403" },
		{ "basicAuth: {secret: users, removeHeader: true}",
		  "password,tripod-guards-users-a-users,traefik set,Authorization," },
		{ "rateLimit: {average: 6, period: 1m, burst: 3}",
		  "with,interval_us,10000000 with,burst,3 rate,a-i/a-m," },
		{ "rateLimit: {average: 4, period: 2}",
		  "with,interval_us,500000 with,burst,1 rate,a-i/a-m," },
		{ "forwardAuth: {address: 'HTTP://login.b:90', forwardBody: false}",
		  "with,namespace,a server,10.96.0.7,90 forward_auth,http://login.b:90,/" },
		{ "forwardAuth: {address: 'https://a.example/b?c'}",
		  "with,namespace,a server,a.example,443 forward_auth,https://a.example,/b%3Fc" },
		{ "headers: {contentSecurityPolicy: \"a;\\nb, %[c]\\n\"}",
		  "response_set,Content-Security-Policy,a%3B%20b%2C%20%25%5Bc%5D" },
		{ "chain: {middlewares: [{name: rate, namespace: b}]}",
		  "with,interval_us,1000000 with,burst,1 rate,a-i/b-rate," },
	};
	struct fixture f;

	begin_ingresses(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_MIDDLEWARE, "a", "m",
			    arena_printf(&f.a, "{spec: {%s}}", cases[i][0]));
		CHECK_STR(steps_of(&f, "a-m@kubernetescrd"),
			  arena_printf(&f.a, "%s admit,,", cases[i][1]));
		CHECK_STR(f.events, "");
		CHECK_INT(fixture_table_has(&f, "a:{PLAIN}b"),
			  strstr(cases[i][0], "basicAuth") != NULL);
	}
	fixture_end(&f);
}

TEST(middleware, what_cannot_be_enforced_closes_the_ingress_with_one_event)
{
	static const char *const cases[][2] = {
		{ "plugin: {a: {}}", "plugin is not supported" },
		{ "buffering: {maxResponseBodyBytes: 1}", "maxResponseBodyBytes is not supported" },
		{ "buffering: {maxRequestBodyBytes: 1m}", "must be a whole number" },
		{ "compress: {}, ipAllowList: {sourceRange: [10.0.0.1]}", "exactly one field" },
		{ "ipAllowList: {}", "sourceRange is empty" },
		{ "ipAllowList: {sourceRange: 10.0.0.1}", "must be a list" },
		{ "ipAllowList: {sourceRange: [10.0.0.1, lan]}", "is no address" },
		{ "basicAuth: {secret: missing}", "does not exist" },
		{ "basicAuth: {secret: good}", "exactly one key" },
		{ "basicAuth: {secret: no-users}", "no line user:hash" },
		{ "rateLimit: {avarage: 1}", "avarage is not supported" },
		{ "rateLimit: {average: '1'}", "whole number" },
		{ "rateLimit: {average: 1, period: 25h}", "at most 24h" },
		{ "rateLimit: 1", "an object" },
		{ "forwardAuth: {address: 'http://[::1]/'}", "node itself" },
		{ "forwardAuth: {address: 'login.b'}", "must be a URL" },
		{ "forwardAuth: {address: 'http://login'}", "names no Service" },
		{ "forwardAuth: {address: 'http://login.b', tls: {caSecret: a}}",
		  "tls is not supported" },
		{ "forwardAuth: {address: 'http://login.b', authResponseHeadersRegex: (}",
		  "invalid regular" },
		{ "headers: {customRequestHeaders: {Content-Length: '1'}}", "may be modified" },
		{ "headers: {referrerPolicy: \"a\\0\"}", "control characters" },
		{ "redirectRegex: {regex: (, replacement: a}", "invalid regular" },
		{ "redirectRegex: {regex: a, replacement: $1a}", "only to the groups" },
		{ "redirectRegex: {regex: a, replacement: '${'}", "only to the groups" },
		{ "redirectScheme: {scheme: https, port: 1/a}", "number of a port" },
		{ "chain: {middlewares: [{name: m}, {name: m}]}", "contains itself" },
		{ "chain: {middlewares: [{name: rate}]}", "a/rate does not exist" },
		{ "chain: {middlewares: [{name: login@file}]}", "must have the form" },
		{ "chain: {middlewares: [&r {name: b-rate@kubernetescrd}, *r, *r, *r]}",
		  "more than 3" },
	};
	struct fixture f;

	begin_ingresses(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_MIDDLEWARE, "a", "m", "{spec: {compress: {}}}");
		CHECK_STR(steps_of(&f, "a-m@kubernetescrd"), "admit,,");
		CHECK_STR(f.events, "the Middleware a/m: compress has no effect\n");
		fixture_put(&f, KIND_MIDDLEWARE, "a", "m",
			    arena_printf(&f.a, "{spec: {%s}}", cases[i][0]));
		CHECK_STR(steps_of(&f, "a-m@kubernetescrd"), "");
		check_events(&f, cases[i][1]);
		fixture_settle(&f);
		CHECK_STR(f.events, "");
	}
	fixture_put(&f, KIND_MIDDLEWARE, "a", "m",
		    arena_printf(&f.a, "{spec: {headers: {referrerPolicy: a%020000d}}}", 0));
	CHECK_STR(steps_of(&f, "a-m@kubernetescrd"), "");
	check_events(&f, "more than 16384 bytes");
	fixture_end(&f);
}

TEST(middleware, another_namespace_can_neither_replace_it_nor_read_its_tokens)
{
	static const struct {
		const char *annotations, *header;
		bool shared;
	} cases[] = {
		{ "", "X-Forwarded-Proto", true },
		{ "", "Authorization", false },
		{ "tripod.io/middleware-namespaces: 'c, a'", "Authorization", true },
		{ "tripod.io/middleware-namespaces: c", "X-Forwarded-Proto", false },
	};
	struct fixture f;

	begin_ingresses(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_MIDDLEWARE, "b", "m",
			    arena_printf(&f.a,
					 "{metadata: {annotations: {%s}}, "
					 "spec: {headers: {customRequestHeaders: {%s: x}}}}",
					 cases[i].annotations, cases[i].header));
		CHECK_INT(steps_of(&f, "b-m@kubernetescrd")[0] != '\0', cases[i].shared);
	}
	fixture_put(&f, KIND_MIDDLEWARE, "b", "m",
		    "{metadata: {annotations: {tripod.io/middleware-namespaces: 'a, c-*'}}, "
		    "spec: {stripPrefix: {prefixes: [/a]}}}");
	CHECK(steps_of(&f, "b-m@kubernetescrd")[0] != '\0');
	check_events(&f, "c-* is ignored");
	fixture_put(&f, KIND_MIDDLEWARE, "a", "x.y", ALLOW);
	fixture_put(&f, KIND_MIDDLEWARE, "a-x", "y", "{spec: {compress: {}}}");
	CHECK_STR(steps_of(&f, "a-x-y@kubernetescrd"), "allow,0a000001-0a000001/,403 admit,,");
	fixture_put(&f, KIND_MIDDLEWARE, "b", "x.y", ALLOW);
	fixture_put(&f, KIND_MIDDLEWARE, "b-x", "y", "{spec: {compress: {}}}");
	CHECK_STR(steps_of(&f, "b-x-y@kubernetescrd"), "");
	check_events(&f, "several Middlewares");
	fixture_end(&f);
}

TEST(middleware, an_agent_that_ignores_guards_finds_no_backend)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB ", filters: [" USE_M "]}"));
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"),
		  "Accepted:UnsupportedValue ResolvedRefs:BackendNotFound");
	CHECK(fixture_table_has(&f, "matches") && !fixture_table_has(&f, "backends"));
	fixture_put(&f, KIND_MIDDLEWARE, "a", "m", ALLOW);
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), "");
	CHECK(fixture_table_has(&f,
				"\"/\"}}],\"guarded\":{\"steps\":\"allow,0a000001-0a000001/,403 "
				"admit,,\",\"backends\":["));
	fixture_end(&f);
}

#define ASK(rest) "{" WEB ", filters: [{type: ExternalAuth, externalAuth: {" rest "}}]}"
#define LOGIN     "backendRef: {name: login, port: 80}"

TEST(middleware, a_rule_with_an_unsupported_guard_has_no_backend)
{
	static const char *const cases[][2] = {
		{ ROUTE(ASK("protocol: HTTP, " LOGIN)), "" },
		{ ROUTE(ASK("protocol: GRPC, " LOGIN)), "Accepted:UnsupportedValue" },
		{ ROUTE(ASK("protocol: HTTP, forwardBody: {maxSize: 1}, " LOGIN)),
		  "Accepted:UnsupportedValue" },
		{ ROUTE(ASK("protocol: HTTP, backendRef: {name: web, namespace: b, port: 80}")),
		  "Accepted:UnsupportedValue ResolvedRefs:RefNotPermitted" },
		{ ROUTE("{backendRefs: [{name: web, port: 80, filters: [" USE_M "]}]}"),
		  "Accepted:UnsupportedValue" },
		{ ROUTE("{" WEB ", sessionPersistence: {}}"), "" },
		{ ROUTE("{" WEB ", sessionPersistence: {type: Header}}"),
		  "Accepted:UnsupportedValue" },
		{ ROUTE("{" WEB ", sessionPersistence: {sessionName: a;b}}"),
		  "Accepted:UnsupportedValue" },
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_MIDDLEWARE, "a", "m", ALLOW);
	fixture_put(&f, KIND_SERVICE, "a", "login",
		    "{spec: {clusterIP: 10.96.0.7, ports: [{port: 80, protocol: TCP}]}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", cases[i][0]);
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i][1]);
		CHECK(fixture_table_has(&f, "matches"));
		CHECK_INT(fixture_table_has(&f, "backends"), cases[i][1][0] == '\0');
	}
	fixture_end(&f);
}

/* ---- Gateways and routes ---- */

TEST(gateway, only_valid_listeners_are_served)
{
	static const char *const cases[][2] = {
		{ GATEWAY("listeners: [" HTTP ", {name: u, port: 80, protocol: UDP}]"), "" },
		{ GATEWAY("listeners: [" HTTPS("{name: good}") "]"), "" },
		{ GATEWAY("listeners: [" HTTPS("{name: bad}") "]"),
		  "ResolvedRefs:InvalidCertificateRef" },
		{ GATEWAY("listeners: [" HTTPS("{name: good, namespace: b}") "]"),
		  "ResolvedRefs:RefNotPermitted" },
		{ GATEWAY("listeners: [" HTTP ", {name: t, port: 80, protocol: TCP}]"),
		  "Accepted:ProtocolConflict Conflicted:ProtocolConflict" },
		{ GATEWAY("listeners: [{name: l, port: 80, protocol: SCTP}]"),
		  "Accepted:UnsupportedProtocol" },
		{ GATEWAY("listeners: [{name: l, port: 80, protocol: HTTP, hostname: a b}]"),
		  "Accepted:UnsupportedValue" },
		{ GATEWAY("listeners: [{name: l, port: 1, protocol: HTTPS, tls: "
			  "{frontendValidation: {}}}]"),
		  "Accepted:UnsupportedValue" },
		{ GATEWAY("tls: {frontend: {default: {validation: {}}}}, listeners: [" HTTPS(
			  "{name: good}") "]"),
		  "Accepted:NoValidCACertificate" },
		{ "{spec: {gatewayClassName: other, listeners: [" HTTP "]}}", "no status" },
	};
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_GATEWAY, "a", "g", cases[i][0]);
		CHECK_STR(fixture_faults(&f, KIND_GATEWAY, "g", "listeners"), cases[i][1]);
		CHECK_INT(fixture_table_has(&f, "listeners"), cases[i][1][0] == '\0');
		CHECK(!fixture_table_has(&f, "other"));
	}
	CHECK(!fixture_table_has(&f, "tls.key") &&
	      fixture_get(&f, KIND_SERVICE, "a", "g-tripod") == NULL);
	fixture_end(&f);
}

TEST(gateway, a_listener_with_acme_is_served_whatever_names_are_reserved)
{
#define ACME(host, options, rest)                                                                  \
	GATEWAY("listeners: [{name: s, port: 443, protocol: HTTPS, hostname: '" host               \
		"', tls: {options: {tripod.io/acme: " options "}, " rest "}}]")
	static const char settings[] =
		"domains: [{name: x.test, namespaces: [a]}, {name: b.x.test, namespaces: [b]}]";
	static const char *const cases[][3] = {
		{ ACME("*.a.x.test", "'true'", ""), "", "\"acme\":{},\"redirect\":true" },
		{ ACME("x.test", "'true', tripod.io/redirect: 'false'", ""), "",
		  "\"redirect\":false" },
		{ ACME("*.x.test", "'true'", ""), "", "\"acmeNamespace\":\"a\"" },
		{ ACME("*", "'true'", ""), "", "\"acmeNamespace\":\"a\"" },
		{ ACME("*", "'false'", "certificateRefs: [{name: absent}]"),
		  "ResolvedRefs:InvalidCertificateRef", "\"redirect\":true" },
		{ ACME("x.test", "always", ""), "Accepted:UnsupportedValue" },
		{ ACME("x.test", "'true'", "certificateRefs: [{name: good}]"),
		  "Accepted:UnsupportedValue" },
	};
	scoped_buf coded = { 0 };
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_GATEWAY, "a", "g", cases[0][0]);
	CHECK_STR(fixture_faults(&f, KIND_GATEWAY, "g", "listeners"),
		  "ResolvedRefs:InvalidCertificateRef");
	json_write_base64(&coded, BYTES_STR(settings));
	fixture_put(&f, KIND_SECRET, "kube-system", "tripod-acme",
		    arena_printf(&f.a, "{data: {acme.yaml: %.*s}}", BYTES_ARGS(coded)));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_GATEWAY, "a", "g", cases[i][0]);
		CHECK_STR(fixture_faults(&f, KIND_GATEWAY, "g", "listeners"), cases[i][1]);
		CHECK(cases[i][2] != NULL ? fixture_table_has(&f, cases[i][2])
					  : !fixture_table_has(&f, "listeners"));
	}
	fixture_end(&f);
}

TEST(gateway, a_listener_that_has_lost_a_conflict_causes_no_other)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_GATEWAY, "a", "g",
		    GATEWAY("allowedListeners: {namespaces: {from: All}}, listeners: [" HTTP "]"));
	fixture_put(
		&f, KIND_LISTENER_SET, "a", "s",
		"{spec: {parentRef: {name: g}, listeners: ["
		"{name: h, port: 80, protocol: HTTP, hostname: h}, {name: t, port: 80, protocol: "
		"TCP}]}}");
	CHECK_STR(fixture_faults(&f, KIND_LISTENER_SET, "s", "listeners"), "");
	CHECK(fixture_table_has(&f, "a-g/l") && fixture_table_has(&f, "a-s/h") &&
	      !fixture_table_has(&f, "a-s/t"));
	fixture_end(&f);
}

TEST(gateway, only_valid_rules_get_backends)
{
	static const char *const cases[][2] = {
		{ ROUTE("{" WEB "}"), "" },
		{ ROUTE("{" WEB ", retry: {}}"), "Accepted:UnsupportedValue" },
		{ ROUTE("{}, {" WEB ", filters: [{type: RequestMirror}]}"),
		  "PartiallyInvalid:UnsupportedValue" },
		{ ROUTE("{" WEB ", timeouts: {request: soon}}"), "Accepted:UnsupportedValue" },
		{ ROUTE("{" WEB ", matches: [7]}"), "Accepted:UnsupportedValue" },
		{ ROUTE("{" WEB ", matches: {a: b}}"), "Accepted:UnsupportedValue" },
		{ ROUTE("{backendRefs: [{name: web, port: 80, weight: -1}]}"),
		  "Accepted:UnsupportedValue" },
		{ ROUTE("{backendRefs: [{name: g-tripod, port: 80}]}"),
		  "ResolvedRefs:InvalidKind" },
		{ "{status: {parents: {a: b}}}", "no status" },
		{ ROUTE("{backendRefs: [{name: web, port: 81}]}"), "ResolvedRefs:BackendNotFound" },
		{ ROUTE("{backendRefs: [{name: web, port: 80, kind: Pod}]}"),
		  "ResolvedRefs:InvalidKind" },
		{ "{spec: {parentRefs: [{name: g, port: 81}], rules: [{" WEB "}]}}",
		  "Accepted:NoMatchingParent" },
		{ "{spec: {parentRefs: [{name: g, kind: Service}], rules: [{" WEB "}]}}",
		  "no status" },
	};
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", cases[i][0]);
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i][1]);
		CHECK_INT(fixture_table_has(&f, "web"), i == 0);
	}
	fixture_end(&f);
}

TEST(gateway, expressions_of_grpc_lose_their_anchors)
{
	static const char *const cases[][2] = {
		{ "service: '^a$', method: 'b$'", "/(?:a)/(?:b)" },
		{ "service: ab", "/(?:ab)/(?:[^/]+)" },
		{ "method: 'b\\$'", "/(?:[^/]+)/(?:b\\\\$)" },
	};
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(
			&f, KIND_GRPC_ROUTE, "a", "r",
			arena_printf(&f.a,
				     ROUTE("{" WEB
					   ", matches: [{method: {type: RegularExpression, %s}}]}"),
				     cases[i][0]));
		CHECK_STR(fixture_faults(&f, KIND_GRPC_ROUTE, "r", "parents"), "");
		CHECK(fixture_table_has(&f, cases[i][1]));
	}
	fixture_end(&f);
}

TEST(gateway, a_grant_must_match_in_every_field)
{
	static const char *const cases[][3] = {
		{ "b", "kind: HTTPRoute, namespace: a", "kind: Service, name: web" },
		{ "b", "kind: GRPCRoute, namespace: a", "kind: Service" },
		{ "b", "kind: HTTPRoute, namespace: c", "kind: Service" },
		{ "b", "kind: HTTPRoute, namespace: a", "kind: Secret" },
		{ "b", "kind: HTTPRoute, namespace: a", "kind: Service, group: x" },
		{ "b", "kind: HTTPRoute, namespace: a", "kind: Service, name: x" },
		{ "a", "kind: HTTPRoute, namespace: a", "kind: Service" },
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r",
		    ROUTE("{backendRefs: [{name: web, namespace: b, port: 80}]}"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_REFERENCE_GRANT, cases[i][0], "grant",
			    arena_printf(&f.a,
					 "{spec: {from: [{group: " GATEWAY_GROUP
					 ", %s}], to: [{%s}]}}",
					 cases[i][1], cases[i][2]));
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"),
			  i == 0 ? "" : "ResolvedRefs:RefNotPermitted");
		CHECK_INT(fixture_table_has(&f, "web"), i == 0);
	}
	fixture_end(&f);
}

TEST(gateway, listeners_admit_namespaces)
{
	static const char *const cases[] = {
		"All",
		"Selector, selector: {matchLabels: {team: b}}",
		"Same",
		"Selector",
		"Selector, selector: {matchLabels: {team: c}}",
		"Selector, selector: {matchExpressions: [{key: team, operator: Any}]}"
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_NAMESPACE, "", "b", "{metadata: {labels: {team: b}}}");
	fixture_put(&f, KIND_HTTP_ROUTE, "b", "r",
		    "{spec: {parentRefs: [{name: g, namespace: a}], rules: [{" WEB "}]}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_GATEWAY, "a", "g",
			    arena_printf(&f.a,
					 GATEWAY("listeners: [{name: l, port: 80, protocol: HTTP, "
						 "allowedRoutes: {namespaces: {from: %s}}}]"),
					 cases[i]));
		fixture_settle(&f);
		CHECK_INT(fixture_table_has(&f, "web"), i < 2);
	}
	fixture_end(&f);
}

TEST(gateway, an_invalid_policy_closes_its_backend)
{
	static const char *const cases[][2] = {
		{ POLICY("hostname: first, caCertificateRefs: [{name: ca}]"), "" },
		{ POLICY("hostname: h, caCertificateRefs: [{name: x}]"),
		  "Accepted:NoValidCACertificate ResolvedRefs:InvalidCACertificateRef" },
		{ POLICY("hostname: h, wellKnownCACertificates: System, subjectAltNames: [{uri: "
			 "u}]"),
		  "Accepted:Invalid" },
		{ "{spec: {targetRef: {kind: Service, name: web}}}", "Accepted:Invalid" },
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB "}"));
	fixture_put(&f, KIND_BACKEND_TLS_POLICY, "a", "q",
		    POLICY("hostname: second, wellKnownCACertificates: System"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_BACKEND_TLS_POLICY, "a", "p", cases[i][0]);
		CHECK_STR(fixture_faults(&f, KIND_BACKEND_TLS_POLICY, "p", "ancestors"),
			  cases[i][1]);
		CHECK_STR(fixture_faults(&f, KIND_BACKEND_TLS_POLICY, "q", "ancestors"),
			  "Accepted:Conflicted");
		CHECK_INT(fixture_table_has(&f, "web"), i == 0);
		CHECK_INT(fixture_table_has(&f, "first"), i == 0);
	}
	fixture_end(&f);
}

TEST(gateway, objects_and_entries_of_others_are_kept)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_SERVICE, "a", "g-tripod", WEB_SERVICE);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r",
		    "{status: {parents: [{controllerName: " GATEWAY_CONTROLLER
		    "}, {controllerName: x}]}}");
	fixture_settle(&f);
	CHECK(value_path(fixture_get(&f, KIND_SERVICE, "a", "g-tripod"), "spec.ports") != NULL);
	CHECK(metadata_labels(fixture_get(&f, KIND_SERVICE, "a", "g-tripod")) == NULL);
	CHECK_STR(arena_json_text(&f.a, value_path(fixture_get(&f, KIND_HTTP_ROUTE, "a", "r"),
						   "status.parents")),
		  "[{\"controllerName\":\"x\"}]");
	fixture_end(&f);
}

TEST(gateway, the_service_follows_the_infrastructure)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_GATEWAY, "a", "g",
		    GATEWAY("infrastructure: {annotations: {k: v}}, listeners: [" HTTP "]"));
	fixture_settle(&f);
	CHECK(value_is(metadata_annotation(fixture_get(&f, KIND_SERVICE, "a", "g-tripod"), "k"),
		       "v"));
	fixture_put(&f, KIND_GATEWAY, "a", "g",
		    GATEWAY("infrastructure: {labels: {k: v}}, listeners: [" HTTP "]"));
	fixture_settle(&f);
	CHECK(metadata_annotation(fixture_get(&f, KIND_SERVICE, "a", "g-tripod"), "k") == NULL);
	CHECK(value_is(metadata_label(fixture_get(&f, KIND_SERVICE, "a", "g-tripod"), "k"), "v"));
	fixture_end(&f);
}

TEST(gateway, a_route_beyond_the_limit_stops_no_other)
{
	scoped_buf hosts = { 0 }, rules = { 0 };
	struct fixture f;

	fixture_begin(&f);
	for (int i = 0; i < 230; i++) {
		buf_printf(&hosts, "h%d,", i);
		buf_add_str(&rules, "{},");
	}
	fixture_put(
		&f, KIND_HTTP_ROUTE, "a", "large",
		arena_printf(&f.a,
			     "{spec: {parentRefs: [{name: g}], hostnames: [%.*s], rules: [%.*s]}}",
			     BYTES_ARGS(hosts), BYTES_ARGS(rules)));
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB "}"));
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "large", "parents"),
		  "Accepted:UnsupportedValue");
	CHECK(fixture_table_has(&f, "web") && !fixture_table_has(&f, "large"));
	fixture_end(&f);
}

TEST(gateway, a_missing_class_does_not_cost_the_address)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_settle(&f);
	fixture_store(&f, KIND_GATEWAY_CLASS, "", "own", BYTES(NULL, 0));
	fixture_settle(&f);
	CHECK(!fixture_table_has(&f, "listeners") &&
	      fixture_get(&f, KIND_SERVICE, "a", "g-tripod") != NULL);
	fixture_store(&f, KIND_GATEWAY, "a", "g", BYTES(NULL, 0));
	fixture_settle(&f);
	CHECK(fixture_get(&f, KIND_SERVICE, "a", "g-tripod") == NULL);
	fixture_end(&f);
}

TEST(gateway, nodes_with_older_agents_get_no_traffic)
{
	static const char *const labels[] = { "tripod.io/ingress", GATEWAY_NODE_LABEL };
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(labels); i++) {
		fixture_put(&f, KIND_NODE, "", "n",
			    arena_printf(&f.a,
					 "{metadata: {labels: {%s: 'true'}}, status: {"
					 "conditions: [{type: Ready, status: 'True'}], "
					 "addresses: [{type: InternalIP, address: 192.0.2.1}]}}",
					 labels[i]));
		fixture_settle(&f);
		CHECK_INT(f.kinds[KIND_ENDPOINT_SLICE]->count, i);
	}
	fixture_end(&f);
}

static void put_node(struct fixture *f, int number, const char *ports)
{
	fixture_put(f, KIND_NODE, "", arena_printf(&f->a, "n%d", number),
		    arena_printf(&f->a,
				 "{metadata: {labels: {" GATEWAY_NODE_LABEL
				 ": 'true'}, annotations: {" PROXY_HEALTH_NOTE
				 ": '%s'}}, status: {conditions: [{type: Ready, status: 'True'}], "
				 "addresses: [{type: "
				 "InternalIP, address: 192.0.2.%d}]}}",
				 ports, number));
	fixture_settle(f);
}

static void check_nodes(struct fixture *f, size_t endpoints, bool served)
{
	CHECK_INT(
		value_count(value_get(fixture_get(f, KIND_ENDPOINT_SLICE, "a", "gateway-a-g-ipv4"),
				      "endpoints")),
		endpoints);
	CHECK_INT(strstr(arena_json_text(&f->a, fixture_get(f, KIND_GATEWAY, "a", "g")),
			 "NoResources") == NULL,
		  served);
}

TEST(gateway, endpoints_and_status_follow_the_proxies)
{
	const struct value *port;
	struct fixture f;

	fixture_begin(&f);
	put_node(&f, 1, "");
	put_node(&f, 2, "1 2");
	check_nodes(&f, 2, true);
	put_node(&f, 1, PROXY_HEALTH_DOWN);
	check_nodes(&f, 1, true);
	port = value_at(value_path(fixture_get(&f, KIND_SERVICE, "a", "g-tripod"), "spec.ports"),
			0);
	put_node(&f, 2,
		 arena_printf(&f.a, "1 %d", (int)value_integer(value_get(port, "targetPort"))));
	check_nodes(&f, 2, false);
	fixture_end(&f);
}

TEST(gateway, ports_of_the_nodes_are_shared_with_ingress)
{
	static const struct {
		const char *gateway;
		int held;
		const char *fault;
	} cases[] = {
		{ GATEWAY("listeners: [" HTTP "]"), 80, NULL },
		{ GATEWAY("listeners: [" HTTPS("{name: good}") "]"), 443, NULL },
		{ GATEWAY("listeners: [" HTTP "]"), 81, "port 80 of the nodes is not assigned" },
		{ GATEWAY("listeners: [{name: l, port: 80, protocol: TCP}]"), 80, "is not HTTP" },
		{ GATEWAY("listeners: [{name: l, port: 443, protocol: HTTP}]"), 443,
		  "neither HTTPS" },
		{ GATEWAY("tls: {frontend: {default: {validation: {caCertificateRefs: [{kind: "
			  "ConfigMap, name: ca}]}}}}, listeners: [" HTTPS("{name: good}") "]"),
		  443, "client certificates" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture f;

		fixture_begin(&f);
		fixture_put(&f, KIND_GATEWAY, "a", "g", cases[i].gateway);
		fixture_put(
			&f, KIND_SERVICE, "a", "g-tripod",
			arena_printf(
				&f.a,
				"{metadata: {labels: {tripod.io/gateway: 'true'}, finalizers: "
				"[tripod.io/load-balancer]}, spec: {loadBalancerSourceRanges: [' "
				"10.1.2.3/8']}, status: {loadBalancer: {ingress: [{ip: 10.0.0.1, "
				"ipMode: Proxy, ports: [{port: %d, protocol: TCP}]}]}}}",
				cases[i].held));
		fixture_settle(&f);
		if (cases[i].fault == NULL) {
			CHECK(fixture_table_has(&f,
						"\"shared\":true,\"sources\":[\"10.0.0.0/8\"]"));
		} else {
			CHECK(!fixture_table_has(&f, "shared"));
			CHECK(strstr(arena_json_text(&f.a, fixture_get(&f, KIND_GATEWAY, "a", "g")),
				     cases[i].fault) != NULL);
		}
		fixture_end(&f);
	}
}

TEST(gateway, a_namespace_cannot_take_all_ports)
{
	scoped_buf listeners = { 0 };
	struct fixture f;

	fixture_begin(&f);
	for (int i = 1; i <= 64; i++)
		buf_printf(&listeners, "{name: l%d, port: %d, protocol: TCP},", i, i);
	for (int i = 0; i < 16; i++)
		fixture_put(
			&f, KIND_GATEWAY, "a", arena_printf(&f.a, "early-%d", i),
			arena_printf(&f.a, GATEWAY("listeners: [%.*s]"), BYTES_ARGS(listeners)));
	fixture_put(&f, KIND_GATEWAY, "b", "g", GATEWAY("listeners: [" HTTP "]"));
	CHECK_STR(fixture_faults(&f, KIND_GATEWAY, "g", "listeners"), "Accepted:PortUnavailable");
	CHECK(fixture_table_has(&f, "a-early-9/l64") && fixture_table_has(&f, "b-g/l"));
	fixture_end(&f);
}

TEST(gateway, only_a_gateway_of_tripod_needs_secrets)
{
	static const char *const names[] = { "gateways." GATEWAY_GROUP,
					     "gatewayclasses." GATEWAY_GROUP };
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(names); i++)
		fixture_put(&f, KIND_CUSTOM_RESOURCE_DEFINITION, "", names[i],
			    "{spec: {versions: [{name: v1, served: true, storage: true}]}, "
			    "status: {conditions: [{type: Established, status: 'True'}]}}");
	CHECK(gateway_controller.needs(f.kinds, KIND_SECRET));
	fixture_put(&f, KIND_GATEWAY, "a", "g", "{spec: {gatewayClassName: other}}");
	CHECK(!gateway_controller.needs(f.kinds, KIND_SECRET));
	CHECK(!gateway_controller.needs(f.kinds, KIND_CONFIG_MAP));
	fixture_store(&f, KIND_GATEWAY_CLASS, "", "own", BYTES(NULL, 0));
	CHECK(gateway_controller.needs(f.kinds, KIND_GATEWAY));
	f.kinds[KIND_GATEWAY] = NULL;
	for (const struct controller_watch *w = gateway_controller.watches;
	     w < gateway_controller.watches + CONTROLLER_WATCHES && w->kind != KIND_NONE; w++)
		CHECK_INT(gateway_controller.needs(f.kinds, w->kind),
			  w->kind == KIND_GATEWAY_CLASS);
	fixture_put(&f, KIND_GATEWAY_CLASS, "", "own",
		    "{spec: {controllerName: " GATEWAY_CONTROLLER "}}");
	CHECK(gateway_controller.needs(f.kinds, KIND_GATEWAY));
	fixture_end(&f);
}
