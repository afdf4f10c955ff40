/* SPDX-License-Identifier: Apache-2.0 */
/* Requests of browsers: tokens in WebSocket subprotocols, and pages that may use a certificate. */
#include "api/server/auth/auth.h"
#include "api/server/server_impl.h"
#include "tests/lib/test.h"
#include "tests/unit/api_server/auth/auth_fixture.h"

#define TOKEN_PREFIX "base64url.bearer.authorization.k8s.io."

TEST(browser, a_subprotocol_has_the_token_of_a_websocket)
{
	static const struct {
		const char *protocols, *token, *rest;
	} cases[] = {
		{ "v5.channel.k8s.io, " TOKEN_PREFIX "YWJj", "abc", "v5.channel.k8s.io" },
		{ TOKEN_PREFIX "YWJj,v4.channel.k8s.io ,v5.channel.k8s.io", "abc",
		  "v4.channel.k8s.io, v5.channel.k8s.io" },
		{ "v5.channel.k8s.io", "", "v5.channel.k8s.io" },
		/* Only the token: the server would have to choose and so repeat it. */
		{ TOKEN_PREFIX "YWJj", "", TOKEN_PREFIX "YWJj" },
		{ "x, " TOKEN_PREFIX "YWJj=", "", "x, " TOKEN_PREFIX "YWJj=" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct http_header headers[] = {
			{ BYTES_STR("sec-websocket-key"), BYTES_STR("dGhlIHNhbXBsZSBub25jZQ==") },
			{ BYTES_STR("sec-websocket-protocol"), BYTES_STR(cases[i].protocols) },
		};
		struct http_exchange x = { .headers = headers, .header_count = 2 };
		struct arena a;

		arena_init(&a, 0);
		CHECK(bytes_eq_str(auth_websocket_token(&a, &x), cases[i].token));
		CHECK(bytes_eq_str(http_header_get(&x, "sec-websocket-protocol"), cases[i].rest));
		/* Of other requests the header means nothing. */
		x = (struct http_exchange){ .headers = headers + 1, .header_count = 1 };
		CHECK_INT(auth_websocket_token(&a, &x).len, 0);
		arena_deinit(&a);
	}
}

TEST(browser, only_pages_of_masters_are_not_foreign)
{
	static const struct {
		const char *agent, *origin;
		bool foreign;
	} cases[] = {
		{ "Mozilla/5.0", "https://10.0.0.1:6443", false },
		{ "Mozilla/5.0", MASTER_PAGE, false },
		{ "Mozilla/5.0", "https://example.com", true },
		{ "Mozilla/5.0", "http://10.0.0.1:6443", true },
		{ "Mozilla/5.0", "https://10.0.0.1:64430", true },
		{ "Mozilla/5.0", "null", true },
		{ "Mozilla/5.0", "", false },
		{ "kubectl/v1.36.0", "https://example.com", false },
	};
	struct fixture f;

	fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct http_header headers[] = {
			{ BYTES_STR("user-agent"), BYTES_STR(cases[i].agent) },
			{ BYTES_STR("origin"), BYTES_STR(cases[i].origin) },
		};
		const struct http_exchange x = { .authority = BYTES_STR("10.0.0.1:6443"),
						 .headers = headers,
						 .header_count = 2 };

		CHECK(auth_is_foreign_page(&f.server, &x) == cases[i].foreign);
	}
	fixture_close(&f);
}
