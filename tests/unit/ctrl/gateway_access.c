/* SPDX-License-Identifier: Apache-2.0 */
/* Who may use a Gateway, a backend or a certificate, and who must show one. */
#include "tests/unit/ctrl/gateway_fixture.h"

#define DELETED "metadata: {deletionTimestamp: '2026-01-01T00:00:00Z'}"

/* With members of its spec. */
static void put_gateway(struct fixture *f, const char *spec)
{
	fixture_put(f, KIND_GATEWAY, "a", "g", arena_printf(&f->a, GATEWAY("%s"), spec));
}

static bool serves(struct fixture *f, const char *text)
{
	fixture_settle(f);
	return fixture_table_has(f, text);
}

TEST(gateway, a_route_attaches_only_where_both_sides_agree)
{
	static const struct {
		const char *listener, *ns, *parent, *host;
		bool attaches;
	} cases[] = {
		{ "", "a", "sectionName: l", "h", true },
		{ "", "a", "sectionName: other", "h", false },
		{ "", "a", "group: other.test", "h", false },
		{ "", "b", "", "h", false },
		{ "allowedRoutes: {namespaces: {from: None}}", "a", "", "h", false },
		{ "allowedRoutes: {kinds: [{kind: HTTPRoute}]}", "a", "", "h", true },
		{ "allowedRoutes: {kinds: [{kind: GRPCRoute}]}", "a", "", "h", false },
		{ "allowedRoutes: {kinds: [{kind: HTTPRoute, group: x}]}", "a", "", "h", false },
		{ "hostname: '*.a.test'", "a", "", "h.a.test", true },
		{ "hostname: '*.a.test'", "a", "", "h.b.test", false },
		{ "unknownField: 1", "a", "", "h", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture f;

		fixture_begin(&f);
		put_gateway(&f, arena_printf(&f.a,
					     "listeners: [{name: l, port: 80, protocol: HTTP, %s}]",
					     cases[i].listener));
		fixture_put(&f, KIND_HTTP_ROUTE, cases[i].ns, "r",
			    arena_printf(&f.a,
					 "{spec: {parentRefs: [{name: g, namespace: a, %s}], "
					 "hostnames: [%s], rules: [{" WEB "}]}}",
					 cases[i].parent, cases[i].host));
		if (serves(&f, "web") != cases[i].attaches)
			test_fail(__FILE__, __LINE__, "case %zu", i);
		fixture_end(&f);
	}
}

TEST(gateway, a_refused_or_deleted_gateway_serves_nothing)
{
	static const char *const cases[] = {
		GATEWAY("listeners: [" HTTP "]"),
		GATEWAY("listeners: [" HTTP "], unknownField: 1"),
		"{" DELETED ", spec: {gatewayClassName: own, listeners: [" HTTP "]}}",
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB "}"));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_GATEWAY, "a", "g", cases[i]);
		CHECK_INT(serves(&f, "a-g/l"), i == 0);
	}
	fixture_end(&f);
}

TEST(gateway, a_grant_ends_with_its_deletion_and_covers_no_other_group)
{
	static const char *const cases[][3] = {
		{ "", "", "" },
		{ DELETED, "", "ResolvedRefs:RefNotPermitted" },
		{ "", "group: other.test", "ResolvedRefs:InvalidKind" },
	};
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		fixture_put(&f, KIND_REFERENCE_GRANT, "b", "grant",
			    arena_printf(&f.a,
					 "{spec: {from: [{group: " GATEWAY_GROUP
					 ", kind: HTTPRoute, namespace: a}], "
					 "to: [{kind: Service}]}, %s}",
					 cases[i][0]));
		fixture_put(
			&f, KIND_HTTP_ROUTE, "a", "r",
			arena_printf(
				&f.a,
				ROUTE("{backendRefs: [{name: web, namespace: b, port: 80, %s}]}"),
				cases[i][1]));
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i][2]);
	}
	fixture_end(&f);
}

/* ---- ListenerSets ---- */

#define ALL_SETS     "allowedListeners: {namespaces: {from: All}}"
#define OWN_HOST     "{name: s, port: 80, protocol: HTTP, hostname: h}"
#define VERIFIED(ca) "validation: {caCertificateRefs: [{" ca "}]}"

static void put_set(struct fixture *f, const char *name, int year, const char *parent,
		    const char *listener)
{
	fixture_put(f, KIND_LISTENER_SET, "b", name,
		    arena_printf(&f->a,
				 "metadata: {creationTimestamp: '%d-01-01T00:00:00Z'}\n"
				 "spec: {parentRef: {%s}, listeners: [%s], " ALL_SETS "}",
				 year, parent, listener));
}

TEST(gateway, a_listener_set_needs_consent_and_its_own_certificate)
{
	static const struct {
		const char *gateway, *listener;
		bool is_served;
	} cases[] = {
		{ ALL_SETS, OWN_HOST, true },
		{ "", OWN_HOST, false },
		{ "allowedListeners: {namespaces: {from: Same}}", OWN_HOST, false },
		{ ALL_SETS, "{name: s, port: 80, protocol: HTTP}", false },
		{ ALL_SETS, HTTPS("{name: own}"), true },
		{ ALL_SETS, HTTPS("{name: good}"), false },
		{ ALL_SETS, HTTPS("{name: good, namespace: a}"), false },
		/* The CA is that in the Gateway's namespace. */
		{ ALL_SETS ", tls: {frontend: {default: {" VERIFIED("name: ca") "}}}",
		  HTTPS("{name: own}"), true },
	};
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_SECRET, "b", "own", "{data: {tls.crt: b2s=, tls.key: b2s=}}");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_gateway(&f, arena_printf(&f.a, "listeners: [" HTTP "], %s", cases[i].gateway));
		put_set(&f, "set", 2026, "name: g, namespace: a", cases[i].listener);
		if (serves(&f, "b-set/s") != cases[i].is_served || !serves(&f, "a-g/l"))
			test_fail(__FILE__, __LINE__, "case %zu", i);
	}
	fixture_end(&f);
}

TEST(gateway, a_listener_set_neither_takes_a_host_from_an_older_one_nor_admits_others)
{
	struct fixture f;

	fixture_begin(&f);
	put_gateway(&f, "listeners: [" HTTP "], " ALL_SETS);
	put_set(&f, "old", 2025, "name: g, namespace: a", OWN_HOST);
	put_set(&f, "new", 2026, "name: g, namespace: a", OWN_HOST);
	put_set(&f, "sub", 2026, "name: old, kind: ListenerSet",
		"{name: s, port: 81, protocol: HTTP}");
	CHECK(serves(&f, "b-old/s") && !serves(&f, "b-new/s") && !serves(&f, "b-sub/s"));
	fixture_end(&f);
}

/* ---- TLS ---- */

TEST(gateway, clients_are_verified_unless_their_port_is_exempt)
{
	static const struct {
		const char *frontend;
		bool verifies;
	} cases[] = {
		{ "default: {" VERIFIED("name: ca") "}", true },
		{ "default: {" VERIFIED("name: ca") "}, perPort: [{port: 444}]", true },
		{ "default: {" VERIFIED("name: ca") "}, perPort: [{port: 443}]", false },
		{ "perPort: [{port: 443, tls: {" VERIFIED("name: ca") "}}]", true },
		{ "default: {validation: {mode: AllowInsecureFallback, "
		  "caCertificateRefs: [{name: ca}]}}",
		  false },
	};
	struct fixture f;

	fixture_begin(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		put_gateway(&f, arena_printf(&f.a, "listeners: [%s], tls: {frontend: {%s}}",
					     HTTPS("{name: good}"), cases[i].frontend));
		CHECK(serves(&f, "a-g/s"));
		CHECK_INT(serves(&f, "\"anyClient\":false"), cases[i].verifies);
	}
	fixture_end(&f);
}

TEST(gateway, nodes_get_a_key_only_of_the_last_valid_identity)
{
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_SECRET, "a", "ca", "{data: {ca.crt: b2s=, tls.key: b2s=}}");
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB "}"));
	fixture_put(&f, KIND_BACKEND_TLS_POLICY, "a", "p",
		    POLICY("hostname: h, caCertificateRefs: [{kind: Secret, name: ca}]"));
	CHECK(serves(&f, "ca.crt") && !serves(&f, "tls.key"));
	put_gateway(&f,
		    "listeners: [" HTTP "], tls: {backend: {clientCertificateRef: {name: good}}}");
	CHECK(serves(&f, "tls.key"));
	fixture_put(&f, KIND_SECRET, "a", "good", "{data: {tls.crt: YnJva2Vu, tls.key: b2s=}}");
	CHECK(serves(&f, "tls.key") && !serves(&f, "broken"));
	fixture_store(&f, KIND_SECRET, "a", "good", BYTES_STR(""));
	CHECK(!serves(&f, "tls.key"));
	fixture_end(&f);
}

TEST(gateway, a_policy_applies_to_its_port_and_an_unreadable_one_to_its_namespace)
{
	static const char *const ports[] = { "p", "other" };
	struct fixture f;

	fixture_begin(&f);
	fixture_put(&f, KIND_HTTP_ROUTE, "a", "r", ROUTE("{" WEB "}"));
	for (size_t i = 0; i < ARRAY_SIZE(ports); i++) {
		fixture_put(
			&f, KIND_BACKEND_TLS_POLICY, "a", "p",
			arena_printf(
				&f.a,
				"spec:\n"
				" targetRefs: [{kind: Service, name: web, sectionName: %s}]\n"
				" validation: {hostname: secured, caCertificateRefs: [{name: ca}]}",
				ports[i]));
		CHECK(serves(&f, "web"));
		CHECK_INT(serves(&f, "secured"), i == 0);
	}
	fixture_store(&f, KIND_BACKEND_TLS_POLICY, "a", "p", BYTES_STR("{"));
	CHECK(!serves(&f, "web"));
	fixture_end(&f);
}
