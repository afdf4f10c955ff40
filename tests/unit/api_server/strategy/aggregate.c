/* SPDX-License-Identifier: Apache-2.0 */
/* Aggregated API servers: the condition of their APIServices, and the headers that they get. */
#include "api/machinery/codec/json.h"
#include "api/server/aggregate/aggregate.h"
#include "api/server/aggregate/check.h"
#include "tests/lib/test.h"

#define API_SERVICE                                                                                \
	"{\"spec\":{\"group\":\"example.com\",\"version\":\"v1\","                                 \
	"\"service\":{\"name\":\"s\",\"namespace\":\"n\"}}"
#define CONDITION(status, reason, message)                                                         \
	",\"status\":{\"conditions\":[{\"type\":\"Other\",\"status\":\"True\"},"                   \
	"{\"type\":\"Available\",\"status\":\"" status "\",\"lastTransitionTime\":\"before\","     \
	"\"reason\":\"" reason "\",\"message\":\"" message "\"}]}"

static struct value parse(struct arena *a, const char *json)
{
	struct value v;

	CHECK_OK(json_parse(a, BYTES_STR(json), &v));
	json_numbers(&v);
	return v;
}

TEST(aggregate, service_and_endpoints_are_checked_first)
{
	static const struct {
		const char *service, *slices, *want;
	} cases[] = {
		{ NULL, "[]", "ServiceNotFound: service/s in \"n\" is not present" },
		{ "{\"spec\":{\"type\":\"ClusterIP\",\"ports\":[{\"port\":80}]}}", "[]",
		  "ServicePortError: service/s in \"n\" is not listening on port 443" },
		{ "{\"spec\":{\"ports\":[{\"port\":443}]}}", "[]",
		  "EndpointsNotFound: cannot find endpointslices for service/s in \"n\"" },
		{ "{\"spec\":{\"ports\":[{\"port\":443,\"name\":\"web\"}]}}",
		  "[{\"ports\":[{\"name\":\"web\",\"port\":1}],"
		  "\"endpoints\":[{\"conditions\":{\"ready\":false}}]}]",
		  "MissingEndpoints: endpointslices for service/s in \"n\" have no addresses with "
		  "port name \"web\"" },
		{ "{\"spec\":{\"ports\":[{\"port\":443,\"name\":\"web\"}]}}",
		  "[{\"ports\":[{\"name\":\"other\",\"port\":1}],\"endpoints\":[{}]}]",
		  "MissingEndpoints: endpointslices for service/s in \"n\" have no addresses with "
		  "port name \"web\"" },
		{ "{\"spec\":{\"ports\":[{\"port\":443}]}}",
		  "[{\"ports\":[{\"port\":1}],\"endpoints\":[{}]}]", "" },
		{ "{\"spec\":{\"type\":\"ExternalName\"}}", "[]", "" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct aggregate_check c;
		struct value object, service, slices;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		object = parse(&a, API_SERVICE "}");
		slices = parse(&a, cases[i].slices);
		if (cases[i].service != NULL)
			service = parse(&a, cases[i].service);
		c = aggregate_check_service(&a, &object, cases[i].service == NULL ? NULL : &service,
					    &slices);
		CHECK_STR(c.reason == NULL ? "" : arena_printf(&a, "%s: %s", c.reason, c.message),
			  cases[i].want);
	}
}

TEST(aggregate, the_condition_changes_with_the_answer)
{
	struct aggregate_check c;
	struct value object;
	scoped_arena a = { 0 };

	object = parse(&a, API_SERVICE CONDITION("True", "Passed", "all checks passed") "}");
	c = aggregate_check_answer(&a, &object, NULL, 200, "");
	CHECK(aggregate_check_patch(&a, &object, 7, &c, "now") == NULL);
	c = aggregate_check_answer(&a, &object, NULL, 404, "");
	CHECK_STR(aggregate_check_patch(&a, &object, 7, &c, "now"),
		  "{\"metadata\":{\"resourceVersion\":\"7\"},\"status\":{\"conditions\":["
		  "{\"type\":\"Other\",\"status\":\"True\"},{\"type\":\"Available\","
		  "\"status\":\"False\",\"lastTransitionTime\":\"now\","
		  "\"reason\":\"FailedDiscoveryCheck\",\"message\":\"failing or missing response "
		  "from https://s.n.svc:443/apis/example.com/v1: bad status from "
		  "https://s.n.svc:443/apis/example.com/v1: 404\"}]}}");
	/* Another reason for the same status: the time of the transition stays. */
	object = parse(&a, API_SERVICE CONDITION("False", "ServiceNotFound", "x") "}");
	CHECK(strstr(aggregate_check_patch(&a, &object, 7, &c, "now"), "\"before\"") != NULL);
}

static const char *print_headers(struct arena *a, const struct forward_headers *h)
{
	const char *text = "";

	for (size_t i = 0; i < h->count; i++)
		text = arena_printf(a, "%s%.*s: %.*s\n", text, (int)h->items[i].name.len,
				    (const char *)h->items[i].name.data, (int)h->items[i].value.len,
				    (const char *)h->items[i].value.data);
	return text;
}

#define HEADER(name, value)                                                                        \
	{                                                                                          \
		BYTES_STR(name), BYTES_STR(value)                                                  \
	}

TEST(aggregate, the_server_gets_the_user_but_no_credentials)
{
	const struct http_header sent[] = {
		HEADER("accept", "*/*"),
		HEADER("authorization", "Bearer secret"),
		HEADER("impersonate-user", "eve"),
		HEADER("x-remote-user", "admin"),
		HEADER("x-remote-extra-scopes", "all"),
		HEADER("connection", "upgrade, x-own"),
		HEADER("x-own", "1"),
		HEADER("upgrade", "websocket"),
		HEADER("sec-websocket-protocol",
		       "v5.channel.k8s.io, base64url.bearer.authorization.k8s.io.c2VjcmV0"),
		HEADER("x-forwarded-for", "192.0.2.1"),
	};
	static const char *const groups[] = { "dev", "system:authenticated" };
	struct user user = { .name = "eve", .uid = "7", .groups = groups, .group_count = 2 };
	struct forward_headers got;
	scoped_arena a = { 0 };

	user.extra = parse(&a, "{\"example.org/Team 1\":[\"a\",\"b\"]}");
	got = forward_headers_request(&a, &user, "10.0.0.1:4711", sent, ARRAY_SIZE(sent));
	CHECK_STR(print_headers(&a, &got), "accept: */*\n"
					   "sec-websocket-protocol: v5.channel.k8s.io\n"
					   "connection: Upgrade\n"
					   "upgrade: websocket\n"
					   "x-forwarded-for: 192.0.2.1, 10.0.0.1\n"
					   "x-remote-user: eve\n"
					   "x-remote-uid: 7\n"
					   "x-remote-group: dev\n"
					   "x-remote-group: system:authenticated\n"
					   "x-remote-extra-example.org%2Fteam%201: a\n"
					   "x-remote-extra-example.org%2Fteam%201: b\n");
}

TEST(aggregate, responses_lose_the_headers_of_their_connection)
{
	const struct http_header sent[] = { HEADER("connection", "Upgrade"),
					    HEADER("upgrade", "SPDY/3.1"),
					    HEADER("audit-id", "theirs"),
					    HEADER("access-control-allow-origin", "*"),
					    HEADER("x-own", "1") };
	struct forward_headers got;
	scoped_arena a = { 0 };

	got = forward_headers_response(&a, sent, ARRAY_SIZE(sent), false);
	CHECK_STR(print_headers(&a, &got), "x-own: 1\n");
	got = forward_headers_response(&a, sent, ARRAY_SIZE(sent), true);
	CHECK_STR(print_headers(&a, &got), "upgrade: SPDY/3.1\nx-own: 1\n");
}
