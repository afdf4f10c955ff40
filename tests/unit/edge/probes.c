/* SPDX-License-Identifier: Apache-2.0 */
/* edge/probes: messages, redirects and paths; and the bounds of a result. */
#include "edge/link/messages.h"
#include "edge/probes/probe_headers.h"
#include "edge/probes/probe_text.h"
#include "tests/lib/test.h"

TEST(probe_text, uses_the_messages_of_kubelet)
{
	static const struct {
		enum probe_protocol protocol;
		bool tls;
		const char *path, *timeout, *refused;
	} table[] = {
		{ PROBE_BY_HTTP, false, "/healthz",
		  "Get \"http://1.1.1.1:80/healthz\": context deadline exceeded (Client.Timeout "
		  "exceeded while awaiting headers)",
		  "Get \"http://1.1.1.1:80/healthz\": dial tcp 1.1.1.1:80: connect: connection "
		  "refused" },
		{ PROBE_BY_HTTP, true, "",
		  "Get \"https://1.1.1.1:80/\": context deadline exceeded (Client.Timeout exceeded "
		  "while awaiting headers)",
		  "Get \"https://1.1.1.1:80/\": dial tcp 1.1.1.1:80: connect: connection refused" },
		{ PROBE_BY_TCP, false, "", "dial tcp 1.1.1.1:80: i/o timeout",
		  "dial tcp 1.1.1.1:80: connect: connection refused" },
		{ PROBE_BY_GRPC, false, "", "timeout: health rpc did not complete within 2s",
		  "timeout: failed to connect service \"1.1.1.1:80\" within 2s: context deadline "
		  "exceeded" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_err struct err *refusal = err_new(ERR_CLOSED, "refused");
		const struct probe_peer peer = {
			.protocol = table[i].protocol,
			.url = { table[i].tls, true, "1.1.1.1", 80, table[i].path },
			.address = "1.1.1.1:80",
			.timeout_ms = 2000,
		};

		CHECK_STR(probe_text_timeout(&a, &peer), table[i].timeout);
		CHECK_STR(probe_text_broken(&a, &peer, false, refusal), table[i].refused);
	}
}

TEST(probe_url, resolves_a_redirect_against_its_url)
{
	static const struct {
		const char *location, *want; /* NULL = not a valid redirect. */
	} table[] = {
		{ "/login", "http 10.0.0.1 8080 /login" },
		{ "c?d", "http 10.0.0.1 8080 /a/c?d" },
		{ "../up", "http 10.0.0.1 8080 /up" },
		{ "../../../up/", "http 10.0.0.1 8080 /up/" },
		{ ".", "http 10.0.0.1 8080 /a/" },
		{ "./c//d/..?e/../f#g", "http 10.0.0.1 8080 /a/c//?e/../f" },
		{ "..c", "http 10.0.0.1 8080 /a/..c" },
		{ "//10.0.0.1/x/../y", "http 10.0.0.1 80 /y" },
		{ "?d", "http 10.0.0.1 8080 /a/b?d" },
		{ "http://10.0.0.1/x", "http 10.0.0.1 80 /x" },
		{ "HTTPS://10.0.0.1", "https 10.0.0.1 443 /" },
		{ "https://10.0.0.1:8443/x", "https 10.0.0.1 8443 /x" },
		{ "//example.com/x", "http example.com 80 /x" },
		{ "http://[fd::1]:81/x", "http fd::1 81 /x" },
		{ "", NULL },
		{ "ftp://10.0.0.1/", NULL },
		{ "http:///x", NULL },
		{ "http://[fd::1", NULL },
		{ "http://10.0.0.1:99999/", NULL },
	};
	const struct probe_url from = { .host = "10.0.0.1", .port = 8080, .path = "/a/b?c/d" };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct probe_url u;
		bool found = probe_url_follow(&a, &from, BYTES_STR(table[i].location), &u);

		CHECK_INT(found, table[i].want != NULL);
		if (found)
			CHECK_STR(arena_printf(&a, "http%s %s %d %s", u.tls ? "s" : "", u.host,
					       u.port, u.path),
				  table[i].want);
	}
}

TEST(probe_url, makes_a_valid_target_of_any_path)
{
	static const struct {
		const char *path, *want;
	} table[] = {
		{ "", "/" },
		{ "healthz?a=1&b=%20", "/healthz?a=1&b=%20" },
		{ "/x HTTP/1.1\r\nA: b", "/x%20HTTP/1.1%0D%0AA:%20b" },
		{ "/\xc3\xa9#part", "/%C3%A9" },
		{ "/{a}|%2F?{b}%", "/%7Ba%7D%7C%2F?{b}%" },
		{ "/100%", "/100%25" },
		{ "http://localhost:80/healthz?a", "/healthz?a" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };

		probe_url_escape_path(BYTES_STR(probe_url_first_path(&a, table[i].path)), &out);
		CHECK(bytes_eq_str(buf_bytes(&out), table[i].want));
	}
}

TEST(probe_headers, follow_the_pod_and_redirects)
{
	static const struct {
		const char *location, *want;
	} table[] = {
		{ NULL, "first, User-Agent: own, Connection: close" },
		{ "/b", "first, User-Agent: own, Connection: close, Referer: http://h:81/a" },
		{ "http://a:%62@h/b", "h, User-Agent: own, Connection: close, Referer: "
				      "http://h:81/a, Authorization: Basic YTpi" },
	};
	struct edge_header own[] = {
		{ "host", BYTES_STR("first") },     { "Host", BYTES_STR("second") },
		{ "User-Agent", BYTES_STR("own") }, { "User-Agent", BYTES_STR("second") },
		{ "Accept", BYTES_STR("") },        { "Content-Length", BYTES_STR("5") },
		{ "Broken", BYTES_STR("a\r\nb") },
	};
	const struct edge_probe probe = { .user_agent = "default",
					  .headers = own,
					  .header_count = ARRAY_SIZE(own) };
	const struct probe_url from = { .has_port = true, .host = "h", .port = 81, .path = "/a" };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		scoped_arena a = { 0 };
		struct probe_url url = from;
		struct probe_headers made;
		const char *text;

		if (table[i].location != NULL)
			CHECK(probe_url_follow(&a, &from, BYTES_STR(table[i].location), &url));
		made = probe_headers_make(&a, &probe, &url, false);
		text = made.host;
		for (size_t k = 0; k < made.count; k++)
			text = arena_printf(&a, "%s, %.*s: %.*s", text,
					    BYTES_ARGS(made.list[k].name),
					    BYTES_ARGS(made.list[k].value));
		CHECK_STR(text, table[i].want);
	}
}

TEST(probe_headers, a_hook_without_tls_sends_the_login_of_a_redirect_but_not_its_own)
{
	struct edge_header own = { "Authorization", BYTES_STR("secret") };
	const struct edge_probe probe = { .headers = &own, .header_count = 1 };
	const struct probe_url url = { .host = "h", .path = "/", .authorization = "Basic YTpi" };
	scoped_arena a = { 0 };
	const struct probe_headers made = probe_headers_make(&a, &probe, &url, true);

	CHECK_INT(made.count, 3); /* After Accept and Connection. */
	CHECK(bytes_eq_str(made.list[2].value, "Basic YTpi"));
}

TEST(edge_messages, a_result_has_a_known_verdict_and_a_short_reason)
{
	static const uint8_t text[EDGE_REASON_BYTES + 1];
	static const struct {
		struct edge_result result;
		bool is_valid;
	} table[] = {
		{ { 1, EDGE_UNKNOWN, { text, EDGE_REASON_BYTES } }, true },
		{ { 1, EDGE_UNREACHED + 1, { text, 0 } }, false },
		{ { 1, EDGE_FAILURE, { text, EDGE_REASON_BYTES + 1 } }, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct edge_message m = { .type = EDGE_PROBE_RESULT, .result = table[i].result };
		scoped_err struct err *e = NULL;
		scoped_arena a = { 0 };
		scoped_buf out = { 0 };

		edge_message_write(&m, &out);
		e = edge_message_read(&a, buf_bytes(&out), EDGE_ANY_TYPE, &m);
		CHECK_INT(e == NULL, table[i].is_valid);
	}
}

TEST(edge_messages, a_grpc_probe_carries_its_user_agent)
{
	const struct edge_message sent = { .type = EDGE_PROBE_START,
					   .probe = { .kind = EDGE_GRPC_PROBE,
						      .address = "127.0.0.1:1",
						      .service = "own",
						      .user_agent = "agent" } };
	struct edge_message received;
	scoped_arena a = { 0 };
	scoped_buf out = { 0 };

	edge_message_write(&sent, &out);
	CHECK_OK(edge_message_read(&a, buf_bytes(&out), EDGE_ANY_TYPE, &received));
	CHECK_STR(received.probe.service, "own");
	CHECK_STR(received.probe.user_agent, "agent");
}
