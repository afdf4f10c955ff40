/* SPDX-License-Identifier: Apache-2.0 */
/* Guards that cannot be updated or enforced, and what they cost other namespaces. */
#include "api/machinery/codec/json.h"
#include "api/machinery/timestamp.h"
#include "base/limits.h"
#include "tests/unit/ctrl/gateway_fixture.h"

#define GUARD                                                                                      \
	"filters: [{type: ExtensionRef, extensionRef: {group: traefik.io, kind: Middleware, "      \
	"name: m}}]"
#define ALLOW "{spec: {ipAllowList: {sourceRange: [10.0.0.1]}}}"
#define FOR(from)                                                                                  \
	GATEWAY("listeners: [{name: l, port: 80, protocol: HTTP, allowedRoutes: {namespaces: "     \
		"{from: " from "}}}]")
#define CREATED "creationTimestamp: '%d-01-01T00:00:00Z'"

static void begin_guards(struct fixture *f)
{
	fixture_begin(f);
	fixture_put(f, KIND_CUSTOM_RESOURCE_DEFINITION, "", "middlewares." TRAEFIK_GROUP, "{}");
	fixture_put(f, KIND_GATEWAY, "a", "g", FOR("All"));
	fixture_put(f, KIND_MIDDLEWARE, "a", "m", ALLOW);
	fixture_put(f, KIND_MIDDLEWARE, "b", "m", ALLOW);
}

/* Its path is "/NS-PATH". */
static void put_route(struct fixture *f, const char *ns, const char *name, const char *path,
		      int year)
{
	fixture_put(
		f, KIND_HTTP_ROUTE, ns, name,
		arena_printf(&f->a,
			     "metadata: {" CREATED "}\n"
			     "spec: {parentRefs: [{name: g, namespace: a}], hostnames: [h.test], "
			     "rules: [{matches: [{path: {type: Exact, value: /%s-%s}}], " GUARD
			     ", " WEB "}]}",
			     year, ns, path));
}

static void put_ingress(struct fixture *f, const char *ns, const char *name, const char *host,
			int year)
{
	fixture_put(
		f, KIND_INGRESS, ns, name,
		arena_printf(
			&f->a,
			"spec: {ingressClassName: tripod, rules: [{host: '%s'}]}\n"
			"metadata: {" CREATED ", annotations: {tripod.io/host-namespaces: '', "
			"tripod.io/unsupported-guards: refuse, "
			"traefik.ingress.kubernetes.io/router.middlewares: %s-m@kubernetescrd}}",
			host, year, ns));
}

static const char *state_of(struct fixture *f, const char *path)
{
	if (fixture_table_has(f, arena_printf(&f->a, "%s\"}}],\"guarded\"", path)))
		return "guarded";
	if (fixture_table_has(f, arena_printf(&f->a, "%s\"}}],\"backends\"", path)))
		return "open";
	return fixture_table_has(f, arena_printf(&f->a, "%s\"}}]}", path)) ? "closed" : "absent";
}

static bool has_steps(struct fixture *f, const char *uid)
{
	return fixture_get(f, KIND_SECRET, GATEWAY_TABLE_NAMESPACE,
			   arena_printf(&f->a, GATEWAY_GUARDS_OF_INGRESS "%s", uid)) != NULL;
}

/* The budget of a namespace suffices for ten uses. */
static void put_costly_middleware(struct fixture *f, const char *ns)
{
	scoped_buf list = { 0 };

	for (int i = 0; i < 200; i++)
		buf_add_str(&list, "'(a){2}',");
	fixture_put(f, KIND_MIDDLEWARE, ns, "m",
		    arena_printf(&f->a,
				 "spec: {headers: {accessControlAllowOriginListRegex: [%.*s]}}",
				 BYTES_ARGS(list)));
}

TEST(gateway, costly_guards_close_only_the_newest_routes_of_their_namespace)
{
	struct fixture f;

	begin_guards(&f);
	for (int i = 0; i < 15; i++) {
		const char *name = arena_printf(&f.a, "r%d", i);

		put_route(&f, "a", name, name, 2000 + i);
	}
	fixture_settle(&f);
	CHECK_STR(state_of(&f, "/a-r14"), "guarded");
	put_costly_middleware(&f, "a");
	put_route(&f, "b", "r", "r", 2020);
	put_route(&f, "a", "new", "new", 2020);
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r14", "parents"),
		  "Accepted:UnsupportedValue ResolvedRefs:BackendNotFound");
	CHECK_STR(state_of(&f, "/a-r0"), "guarded");
	CHECK_STR(state_of(&f, "/a-r14"), "closed");
	CHECK_STR(state_of(&f, "/a-new"), "closed");
	CHECK_STR(state_of(&f, "/b-r"), "guarded");
	fixture_end(&f);
}

/* Gives the namespace "a" three budgets more. */
static void store_allowance(struct fixture *f, const char *name)
{
	const char *json = arena_printf(&f->a, "{\"a\":%lld}", 3 * (long long)LIMIT_GATEWAY_WORK);
	scoped_buf text = { 0 };

	json_write_base64(&text, BYTES_STR(json));
	fixture_put(f, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, name,
		    arena_printf(&f->a, "{type: " GATEWAY_TABLE_TYPE ", data: {allowances: %.*s}}",
				 BYTES_ARGS(buf_bytes(&text))));
	fixture_settle(f);
}

static void put_routes(struct fixture *f, const char *ns, int first, int last)
{
	for (int i = first; i <= last; i++) {
		const char *name = arena_printf(&f->a, "r%d", i);

		put_route(f, ns, name, name, 2000 + i);
	}
	fixture_settle(f);
}

TEST(gateway, a_stored_allowance_serves_more_routes_and_costs_others_nothing)
{
	struct fixture f;

	begin_guards(&f);
	put_costly_middleware(&f, "a");
	put_costly_middleware(&f, "b");
	put_routes(&f, "a", 0, 39);
	CHECK_STR(state_of(&f, "/a-r39"), "closed");
	fixture_store(&f, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, "tripod-gateway-allowances",
		      BYTES(NULL, 0));
	fixture_settle(&f);
	CHECK_STR(state_of(&f, "/a-r39"), "closed");
	store_allowance(&f, "tripod-gateway-allowances");
	put_routes(&f, "a", 40, 59);
	put_routes(&f, "b", 60, 72);
	CHECK_STR(state_of(&f, "/a-r39"), "guarded");
	CHECK_STR(state_of(&f, "/a-r59"), "closed");
	CHECK_STR(state_of(&f, "/b-r67"), "guarded");
	CHECK_STR(state_of(&f, "/b-r72"), "closed");
	fixture_end(&f);
}

/* Its path is "/NAME". */
static void put_open_route(struct fixture *f, const char *ns, const char *name, const char *host,
			   const char *backend_ns)
{
	fixture_put(f, KIND_HTTP_ROUTE, ns, name,
		    arena_printf(&f->a,
				 "spec: {parentRefs: [{name: g, namespace: a}], hostnames: [%s], "
				 "rules: [{matches: [{path: {type: PathPrefix, value: /%s}}], "
				 "backendRefs: [{name: web, port: 80, namespace: %s}]}]}",
				 host, name, backend_ns));
}

/* Its expressions exceed the budget by far. */
static void put_costly_route(struct fixture *f, const char *rest)
{
	scoped_buf list = { 0 };

	for (int i = 0; i < 2600; i++)
		buf_add_str(&list, "{path: {type: RegularExpression, value: '(a){2}'}},");
	fixture_put(f, KIND_HTTP_ROUTE, "a", "costly",
		    arena_printf(&f->a,
				 "metadata: {" CREATED "}\n"
				 "spec: {parentRefs: [{name: g}], hostnames: [h.test], "
				 "rules: [{matches: [%.*s], %s}]}",
				 2000, BYTES_ARGS(list), rest));
}

TEST(gateway, no_route_replaces_a_guard_far_beyond_the_budget)
{
	static const struct {
		const char *ns, *name, *host, *backend_ns, *if_hosts_are_known, *if_unread;
	} others[] = {
		{ "a", "same", "h.test", "a", "closed", "closed" },
		{ "a", "wildcard", "'*.test'", "a", "closed", "closed" },
		{ "a", "any", "", "a", "closed", "closed" },
		{ "a", "apart", "g.test", "a", "open", "closed" },
		{ "b", "granted", "h.test", "a", "closed", "closed" },
		{ "b", "foreign", "h.test", "b", "open", "open" },
	};
	struct fixture f;

	begin_guards(&f);
	fixture_put(&f, KIND_REFERENCE_GRANT, "a", "grant",
		    "spec: {from: [{group: " GATEWAY_GROUP
		    ", kind: HTTPRoute, namespace: b}], to: [{kind: Service}]}");
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		put_open_route(&f, others[i].ns, others[i].name, others[i].host,
			       others[i].backend_ns);
	put_costly_route(&f, GUARD ", " WEB);
	fixture_settle(&f);
	CHECK(strstr(f.events, "bypass a guard of the route a/costly") != NULL);
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		CHECK_STR(state_of(&f, others[i].name), others[i].if_hosts_are_known);
	put_costly_route(&f, WEB);
	fixture_settle(&f);
	CHECK_STR(state_of(&f, "same"), "open");
	put_routes(&f, "a", 1, 1);
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		CHECK_STR(state_of(&f, others[i].name), others[i].if_unread);
	fixture_end(&f);
}

TEST(middleware, costly_guards_close_only_the_newest_ingresses_of_their_namespace)
{
	struct fixture f;

	begin_guards(&f);
	f.controller = &middleware_controller;
	put_costly_middleware(&f, "a");
	for (int i = 0; i < 15; i++)
		put_ingress(&f, "a", arena_printf(&f.a, "i%d", i), "h", 2000 + i);
	put_ingress(&f, "b", "i", "h", 2020);
	fixture_settle(&f);
	CHECK(has_steps(&f, "a-i0") && !has_steps(&f, "a-i14") && has_steps(&f, "b-i"));
	CHECK(strstr(f.events, "too costly") != NULL);
	store_allowance(&f, "tripod-guards-allowances");
	CHECK(has_steps(&f, "a-i14"));

	/* The allowance outlasts a mistake that leaves no valid Ingress. */
	fixture_store(&f, KIND_INGRESS, "b", "i", BYTES(NULL, 0));
	fixture_put(&f, KIND_MIDDLEWARE, "a", "m", "{spec: {unknown: {}}}");
	fixture_settle(&f);
	CHECK(!has_steps(&f, "a-i0"));
	put_costly_middleware(&f, "a");
	fixture_settle(&f);
	CHECK(has_steps(&f, "a-i14"));
	fixture_end(&f);
}

/* The Secrets of a plan. "," precedes one that waits for the success of the one before, "&" any other. */
static const char *order_of_writes(struct fixture *f, const char *key, const struct plan *results)
{
	const char *text = "";
	struct plan plan;

	plan_init(&plan, &f->a, 1);
	CHECK_OK(middleware_controller.reconcile(
		&(struct reconcile){ .name = key,
				     .arena = &f->a,
				     .kinds = f->kinds,
				     .plan = &plan,
				     .results = results,
				     .monotonic_ms = f->memory.next_run_ms,
				     .shared = &f->memory }));
	for (uint32_t i = 0; i < plan.op_count; i++) {
		const struct plan_op *op = &plan.ops[i];
		const bool waits = i == 0 || (op[-1].step != op->step && !op[-1].alone);

		text = arena_printf(&f->a, "%s%c%s", text, waits ? ',' : '&',
				    op->target.name + strlen(GATEWAY_GUARDS_PREFIX));
	}
	return text;
}

#define LISTED(name)                                                                               \
	"{\"type\":\"" GATEWAY_TABLE_TYPE                                                          \
	"\",\"metadata\":{\"name\":\"" GATEWAY_GUARDS_PREFIX name "\"}}"

TEST(middleware, an_interrupted_plan_leaves_no_table_without_allowances)
{
	struct set_aside item = { .name = { .actor = "middleware-controller",
					    .name = GATEWAY_KEY } };
	struct plan_op list = { .tag = "table",
				.answer = BYTES_STR(
					"{\"items\":[" LISTED("allowances") "," LISTED("x") "]}") };
	const struct plan listed = { .ops = &list, .op_count = 1 };
	const char *closing;
	struct fixture f;

	begin_guards(&f);
	f.controller = &middleware_controller;
	put_ingress(&f, "a", "i", "h", 2000);
	CHECK_STR(order_of_writes(&f, GATEWAY_KEY, NULL), ",allowances,ingress-a-i");
	fixture_settle(&f);
	fixture_store(&f, KIND_INGRESS, "a", "i", BYTES(NULL, 0));
	CHECK_STR(order_of_writes(&f, GATEWAY_KEY, NULL), ",ingress-a-i,allowances");
	set_aside_replace(&item, 1);
	closing = order_of_writes(&f, GATEWAY_CLOSING_KEY, &listed);
	set_aside_replace(NULL, 0);
	CHECK_STR(closing, ",x");
	fixture_store(&f, KIND_MIDDLEWARE, "a", "m", BYTES(NULL, 0));
	fixture_store(&f, KIND_MIDDLEWARE, "b", "m", BYTES(NULL, 0));
	CHECK_STR(order_of_writes(&f, GATEWAY_KEY, &listed), ",x,allowances");
	fixture_end(&f);
}

TEST(middleware, several_costly_namespaces_leave_others_a_tenth_of_the_budget)
{
	struct fixture f;

	begin_guards(&f);
	f.controller = &middleware_controller;
	for (int n = 0; n < 8; n++) {
		const char *ns = arena_printf(&f.a, "n%d", n);

		put_costly_middleware(&f, ns);
		for (int i = 0; i < 11; i++)
			put_ingress(&f, ns, arena_printf(&f.a, "i%d", i), "h", 2000);
	}
	put_costly_middleware(&f, "b");
	put_ingress(&f, "b", "i", "h", 2020);
	fixture_settle(&f);
	CHECK(has_steps(&f, "b-i") && !has_steps(&f, "n7-i5"));
	fixture_end(&f);
}

TEST(middleware, the_steps_are_listed_for_removal_only_while_their_key_is_set_aside)
{
	struct set_aside item = { .name = { .actor = "middleware-controller",
					    .name = GATEWAY_KEY } };
	struct fixture f;
	struct plan plan;

	begin_guards(&f);
	for (size_t count = 0; count < 2; count++) {
		plan_init(&plan, &f.a, 1);
		set_aside_replace(&item, count);
		CHECK_OK(middleware_controller.reconcile(
			&(struct reconcile){ .name = GATEWAY_CLOSING_KEY,
					     .arena = &f.a,
					     .kinds = f.kinds,
					     .plan = &plan,
					     .shared = &f.memory }));
		set_aside_replace(NULL, 0);
		CHECK_INT(plan.op_count, count);
	}
	CHECK_STR(plan.ops[0].target.resource, "secrets");
	fixture_end(&f);
}

/* Its weight is 200 times `matches`, and a little more for its bytes. */
static void put_wide_route(struct fixture *f, const char *ns, int matches)
{
	scoped_buf hosts = { 0 }, list = { 0 };

	for (int i = 0; i < 200; i++)
		buf_printf(&hosts, "h%d,", i);
	for (int i = 0; i < matches; i++)
		buf_add_str(&list, "{},");
	fixture_put(f, KIND_HTTP_ROUTE, ns, "wide",
		    arena_printf(&f->a,
				 "spec: {parentRefs: [{name: g, namespace: a}], hostnames: [%.*s], "
				 "rules: [{matches: [%.*s], " WEB "}]}",
				 BYTES_ARGS(hosts), BYTES_ARGS(list)));
}

TEST(gateway, a_full_table_has_room_for_namespaces_that_use_little)
{
	struct fixture f;

	begin_guards(&f);
	for (int n = 0; n < 4; n++)
		put_wide_route(&f, arena_printf(&f.a, "n%d", n), 249);
	put_wide_route(&f, "over", 20);
	put_wide_route(&f, "small", 9);
	fixture_settle(&f);
	CHECK(fixture_table_has(&f, "n3/wide") && fixture_table_has(&f, "small/wide"));
	CHECK(!fixture_table_has(&f, "over/wide"));
	fixture_end(&f);
}

TEST(gateway, guards_that_are_set_aside_close_their_paths)
{
	static const struct {
		const char *ns, *key, *gateway, *of_a, *of_b;
	} cases[] = {
		{ "b", GATEWAY_KEY, FOR("All"), "guarded", "closed" },
		{ "b", GATEWAY_KEY, FOR("Same"), "guarded", "absent" },
		{ "b", GATEWAY_CLOSING_KEY, FOR("All"), "guarded", "guarded" },
		{ "", GATEWAY_CLOSING_KEY, FOR("All"), "closed", "closed" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct set_aside item = { .name = { .actor = "gateway-controller",
						    .name = GATEWAY_KEY } };
		struct fixture f;

		begin_guards(&f);
		put_route(&f, "a", "r", "r", 2000);
		put_route(&f, "b", "r", "r", 2000);
		fixture_settle(&f);
		WORK_TEXT_SET(item.name.ns, cases[i].ns);
		set_aside_replace(&item, 1);
		fixture_put(&f, KIND_GATEWAY, "a", "g", cases[i].gateway);
		f.key = cases[i].key;
		fixture_settle(&f);
		set_aside_replace(NULL, 0);
		CHECK_STR(state_of(&f, "/a-r"), cases[i].of_a);
		CHECK_STR(state_of(&f, "/b-r"), cases[i].of_b);
		fixture_end(&f);
	}
}

TEST(gateway, an_allow_list_needs_the_addresses_of_clients)
{
	static const struct {
		bool has_external_proxy;
		const char *protocol, *state, *faults;
	} cases[] = {
		{ false, "UDP", "guarded", "" },
		{ true, "TCP", "guarded", "" },
		{ true, "UDP", "closed", "Accepted:UnsupportedValue" },
	};
	struct fixture f;

	begin_guards(&f);
	put_route(&f, "a", "r", "r", 2000);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		f.settings.has_external_proxy = cases[i].has_external_proxy;
		fixture_put(&f, KIND_GATEWAY, "a", "g",
			    arena_printf(&f.a,
					 GATEWAY("listeners: [" HTTP
						 ", {name: o, port: 53, protocol: %s}]"),
					 cases[i].protocol));
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i].faults);
		CHECK_STR(state_of(&f, "/a-r"), cases[i].state);
	}
	fixture_end(&f);
}

static const char lost[] = "Accepted:HostnameConflict Conflicted:HostnameConflict";

static void share_port(struct fixture *f, int port)
{
	fixture_put(f, KIND_SERVICE, "a", "g-tripod",
		    arena_printf(&f->a,
				 "metadata: {labels: {tripod.io/gateway: 'true'}, "
				 "finalizers: [tripod.io/load-balancer]}\n"
				 "status: {loadBalancer: {ingress: [{ip: 10.0.0.1, "
				 "ipMode: Proxy, ports: [{port: %d, protocol: TCP}]}]}}",
				 port));
}

TEST(gateway, a_route_reports_the_object_that_takes_its_requests)
{
	static const struct {
		int shared_port;
		const char *ns, *host;
		int year;
		const char *faults;
	} cases[] = {
		{ 80, "a", "h.test", 2000, lost }, { 81, "a", "h.test", 2000, "" },
		{ 80, "a", "h.test", 2001, "" },   { 80, "a", "*.test", 2000, "" },
		{ 80, "b", "*.test", 2000, lost },
	};
	struct fixture f;

	begin_guards(&f);
	put_route(&f, "a", "r", "r", 2000);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		share_port(&f, cases[i].shared_port);
		put_ingress(&f, cases[i].ns, "i", cases[i].host, cases[i].year);
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i].faults);
		fixture_store(&f, KIND_INGRESS, cases[i].ns, "i", BYTES(NULL, 0));
	}
	put_route(&f, "a", "older", "r", 1999);
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), "Conflicted:MatchConflict");
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "older", "parents"), "");
	fixture_end(&f);
}

TEST(gateway, a_route_reports_losses_by_wildcards_and_default_backends)
{
	static const char partly[] = "Conflicted:HostnameConflict";
	static const struct {
		const char *hosts, *rule;
		const char *older, *newer; /* Hosts of Ingresses. older NULL: a default backend. */
		const char *oldest_route, *faults;
	} cases[] = {
		{ "", GUARD, NULL, "x", "y", lost },
		{ "h.test", GUARD, NULL, "x", "y", "" },
		{ "", GUARD, "h.test", "x", "y", partly },
		{ "'*.test'", GUARD, "a.h.test", "x", "y", partly },
		{ "'*.test'", GUARD, "x", "h.test", "y", partly },
		{ "'*.test'", WEB, "h.test", "x", "y", "" },
		{ "h.test, g.test", GUARD, "h.test", "x", "y", partly },
		{ "h.test", GUARD, "*.test", "h.test", "y", lost },
		{ "h.test", GUARD, "*.test", "x", "'*.test'", "" },
		{ "h.test", GUARD, "h.test", "x", "h.test", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture f;

		begin_guards(&f);
		share_port(&f, 80);
		put_open_route(&f, "a", "oldest", cases[i].oldest_route, "a");
		if (cases[i].older != NULL)
			put_ingress(&f, "b", "older", cases[i].older, 1999);
		else
			fixture_put(&f, KIND_INGRESS, "b", "older",
				    "spec: {ingressClassName: tripod, defaultBackend: {service: "
				    "{name: web}}}");
		put_ingress(&f, "b", "newer", cases[i].newer, 2001);
		fixture_put(
			&f, KIND_HTTP_ROUTE, "a", "r",
			arena_printf(
				&f.a,
				"metadata: {" CREATED "}\n"
				"spec: {parentRefs: [{name: g}], hostnames: [%s], rules: [{%s}]}",
				2000, cases[i].hosts, cases[i].rule));
		CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "r", "parents"), cases[i].faults);
		fixture_end(&f);
	}
}

/* The fixture's clock is its revision. */
static void pass_seconds(struct fixture *f, int64_t seconds)
{
	fixture_settle(f);
	f->revision += seconds;
}

/* An Ingress of another namespace than the route's, which lists no namespaces. */
static void put_rival(struct fixture *f, const char *host)
{
	fixture_put(f, KIND_INGRESS, "b", "i",
		    arena_printf(&f->a,
				 "metadata: {creationTimestamp: '%s'}\n"
				 "spec: {ingressClassName: tripod, rules: [{host: '%s'}]}",
				 arena_time_text(&f->a, f->revision * 1000), host));
	pass_seconds(f, 10);
}

static const char *put_old_route(struct fixture *f, const char *host)
{
	const char *faults;

	put_open_route(f, "a", "r", host, "a");
	faults = fixture_faults(f, KIND_HTTP_ROUTE, "r", "parents");
	pass_seconds(f, 10);
	return faults;
}

static void delete_old_route(struct fixture *f, int64_t seconds)
{
	fixture_store(f, KIND_HTTP_ROUTE, "a", "r", BYTES(NULL, 0));
	pass_seconds(f, seconds);
}

TEST(gateway, a_host_counts_from_its_first_use_at_a_shared_port)
{
	struct fixture f;

	begin_guards(&f);
	share_port(&f, 80);
	CHECK_STR(put_old_route(&f, "own.test"), "");
	put_rival(&f, "h.test");
	CHECK_STR(put_old_route(&f, "h.test"), lost);
	put_rival(&f, "*.test");
	CHECK_STR(put_old_route(&f, "below.test"), lost);
	CHECK_STR(put_old_route(&f, "own.test"), "");
	delete_old_route(&f, HOST_HOLD_S - 10);
	CHECK_STR(put_old_route(&f, "own.test"), "");
	delete_old_route(&f, HOST_HOLD_S);
	CHECK_STR(put_old_route(&f, "own.test"), lost);
	fixture_end(&f);
}

TEST(gateway, hosts_of_a_table_without_dates_stay_as_they_are)
{
	static const char ports[] =
		"{\"ports\":[{\"port\":80,\"proxyPort\":61000,\"shared\":true}]}";
	scoped_buf text = { 0 };
	struct fixture f;

	begin_guards(&f);
	put_rival(&f, "*.test");
	json_write_base64(&text, BYTES_STR(ports));
	fixture_put(&f, KIND_SECRET, GATEWAY_TABLE_NAMESPACE, "tripod-gateway-ports-a-g",
		    arena_printf(&f.a, "{type: " GATEWAY_TABLE_TYPE ", data: {gateway: %.*s}}",
				 BYTES_ARGS(buf_bytes(&text))));
	share_port(&f, 80);
	fixture_put(
		&f, KIND_HTTP_ROUTE, "a", "newer",
		arena_printf(
			&f.a,
			"metadata: {creationTimestamp: '%s'}\n"
			"spec: {parentRefs: [{name: g}], hostnames: [agreed.test], rules: [{" WEB
			"}]}",
			arena_time_text(&f.a, f.revision * 1000)));
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "newer", "parents"), "");
	pass_seconds(&f, 10);
	CHECK_STR(put_old_route(&f, "later.test"), lost);
	CHECK_STR(fixture_faults(&f, KIND_HTTP_ROUTE, "newer", "parents"), "");
	fixture_end(&f);
}
