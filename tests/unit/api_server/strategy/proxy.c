/* SPDX-License-Identifier: Apache-2.0 */
/* Proxied requests: their target, their headers, and the links in responses. */
#include "api/machinery/codec/json.h"
#include "api/server/proxy/node_proxy.h"
#include "api/server/proxy/proxy_html.h"
#include "base/limits.h"
#include "tests/lib/test.h"

TEST(proxy, names_may_contain_scheme_and_port)
{
	static const struct {
		const char *id, *want; /* "scheme|name|port"; NULL: malformed. */
	} cases[] = {
		{ "web", "|web|" },
		{ "web:80", "|web|80" },
		{ "web:http", "|web|http" },
		{ "https:web:443", "https|web|443" },
		{ "https:web:", "https|web|" },
		{ ":web:80", "|web|80" },
		{ "ftp:web:80", NULL },
		{ "", NULL },
		{ ":80", NULL },
		{ "http:web:80:", NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct proxied id;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		if (!node_location_split(&a, cases[i].id, &id))
			CHECK(cases[i].want == NULL);
		else
			CHECK_STR(arena_printf(&a, "%s|%s|%s", id.scheme, id.name, id.port),
				  cases[i].want == NULL ? "none" : cases[i].want);
	}
}

TEST(proxy, the_prefix_ends_before_the_path_of_the_target)
{
	static const struct {
		bool namespaced;
		const char *path, *want;
	} cases[] = {
		{ false, "/api/v1/nodes/n/proxy/pods?x=/y", "/pods?x=/y" },
		{ false, "/api/v1/nodes/proxy/proxy/proxy", "/proxy" },
		{ false, "/api/v1/nodes/n/proxy", "" },
		{ true, "/api/v1/namespaces/proxy/services/proxy/proxy/a//b/", "/a//b/" },
		{ true, "//api/v1/namespaces/d/services/w/proxy?a=b", "?a=b" },
		{ true, "/api/v1/namespaces/d/pods/w/proxy/", "/" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bytes path = BYTES_STR(cases[i].path);

		CHECK_STR(cases[i].path + node_location_prefix(path, cases[i].namespaced),
			  cases[i].want);
	}
}

TEST(proxy, the_path_is_normalized)
{
	static const struct {
		const char *behind, *want;
	} cases[] = {
		{ "", "/" },
		{ "?x=%2F", "/?x=%2F" },
		{ "/", "/" },
		{ "/logs%2Fkubelet.log", "/logs/kubelet.log" },
		{ "/a%20b/c?limit=all", "/a%20b/c?limit=all" },
		{ "/a//b/./c/../d/", "/a/b/d/" },
		{ "/../../etc", "/etc" },
		{ "/%2e%2e/x%0d%0ay", "/x%0D%0Ay" },
		{ "/a:b@c+d;e=f", "/a:b@c+d;e=f" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		CHECK_STR(node_location_path(&a, BYTES_STR(cases[i].behind)), cases[i].want);
	}
}

TEST(proxy, command_arguments_reach_the_agent_in_order)
{
	static const char pod[] = "{\"metadata\":{\"namespace\":\"d\",\"name\":\"p\"},\"spec\":{"
				  "\"nodeName\":\"n\",\"containers\":[{\"name\":\"c\"}]}}";
	scoped_buf given = { 0 }, want = { 0 };
	const char *path, *node;
	struct value v;
	struct query q;
	scoped_arena a = { 0 };

	buf_add_str(&given, "/x?stdout=true");
	buf_add_str(&want, "/exec/d/p/c?output=1");
	for (int i = 0; i < 1000; i++) {
		buf_printf(&given, "&command=%d", i);
		buf_printf(&want, "&command=%d", i);
	}
	CHECK_OK(json_parse(&a, BYTES_STR(pod), &v));
	query_split(&a, buf_bytes(&given), &path, &q);
	CHECK_OK(node_location_pod(&a, &v, "exec", &q, &node, &path));
	CHECK_STR(path, arena_dup(&a, want.data, want.len));
}

TEST(proxy, names_are_escaped_in_paths_to_an_agent)
{
	scoped_arena a = { 0 };

	CHECK_STR(node_location_tunnel(&a, "d", "web-0", 80), "/tunnel/d/web-0/80");
	CHECK_STR(node_location_tunnel(&a, "d", "x/../y HTTP/1.1\r\n", 80),
		  "/tunnel/d/x%2F..%2Fy%20HTTP%2F1.1%0D%0A/80");
}

TEST(proxy, loopback_and_link_local_addresses_are_refused)
{
	static const struct {
		const char *address;
		bool allowed;
	} cases[] = {
		{ "10.0.0.7", true },
		{ "192.168.1.1", true },
		{ "fd00::7", true },
		{ "127.0.0.1", false },
		{ "127.9.9.9", false },
		{ "169.254.1.2", false },
		{ "0.0.0.0", false },
		{ "224.0.0.1", false },
		{ "255.255.255.255", false },
		{ "::1", false },
		{ "::", false },
		{ "fe80::1", false },
		{ "ff02::1", false },
		{ "::ffff:127.0.0.1", false },
		{ "::ffff:169.254.1.2", false },
		{ "localhost", false },
		{ "10.0.0.7/x", false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct value node = value_object(), address = value_object(), *status;
		const char *host = "";
		uint16_t port = 0;
		struct err *e;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		value_set(&a, &address, "type", value_str("InternalIP"));
		value_set(&a, &address, "address", value_str(cases[i].address));
		status = value_need_object(&a, &node, "status");
		value_append(&a, value_need_list(&a, status, "addresses"), address);
		e = node_location_of(&a, &node, &host, &port);
		if ((e == NULL) != cases[i].allowed)
			test_fail(__FILE__, __LINE__, "%s: %s", cases[i].address,
				  e == NULL ? "allowed" : e->message);
		err_free(e);
	}
}

#define PREFIX "/api/v1/namespaces/d/services/web/proxy"

static const struct proxy_context context = { .prefix = PREFIX,
					      .path = "/x?y=z",
					      .client = "10.0.0.1:4711",
					      .host = { (const uint8_t *)"api:6443", 8 } };

/* "name: value" lines. */
static struct proxy_headers parse_headers(struct arena *a, const char *text)
{
	struct proxy_headers out = { .items = arena_alloc(a, 16 * sizeof(*out.items)) };

	for (; *text != '\0'; text += strcspn(text, "\n") + 1) {
		size_t colon = strcspn(text, ":"), end = strcspn(text, "\n");

		out.items[out.count++] =
			(struct http_header){ BYTES(text, colon),
					      BYTES(text + colon + 2, end - colon - 2) };
	}
	return out;
}

static const char *format_headers(struct arena *a, struct proxy_headers headers)
{
	scoped_buf out = { 0 };

	for (size_t i = 0; i < headers.count; i++)
		buf_printf(&out, "%.*s: %.*s\n", (int)headers.items[i].name.len,
			   (const char *)headers.items[i].name.data,
			   (int)headers.items[i].value.len,
			   (const char *)headers.items[i].value.data);
	return arena_dup(a, out.data, out.len);
}

TEST(proxy, credentials_are_not_forwarded_to_a_pod)
{
	static const struct {
		const char *given, *want;
	} cases[] = {
		{ "accept: text/html\nauthorization: Bearer secret\ncookie: a=b\n"
		  "accept-encoding: gzip\n",
		  "accept: text/html\ncookie: a=b\naccept-encoding: identity\nconnection: close\n"
		  "x-forwarded-for: 10.0.0.1\nx-forwarded-uri: " PREFIX "/x\n" },
		{ "impersonate-user: root\nimpersonate-extra-x: y\nx-remote-group: system:masters\n"
		  "content-length: 3\nx-forwarded-for: 1.2.3.4\nx-forwarded-uri: /made/up\n",
		  "connection: close\nx-forwarded-for: 1.2.3.4, 10.0.0.1\n"
		  "x-forwarded-uri: " PREFIX "/x\n" },
		{ "connection: keep-alive, X-Mine\nkeep-alive: 5\nx-mine: 1\nx-mine-too: 2\n"
		  "upgrade: h2c\n",
		  "x-mine-too: 2\nconnection: close\nx-forwarded-for: 10.0.0.1\n"
		  "x-forwarded-uri: " PREFIX "/x\n" },
		{ "connection: Upgrade\nupgrade: websocket\nsec-websocket-key: k\n",
		  "sec-websocket-key: k\nconnection: Upgrade\nupgrade: websocket\n"
		  "x-forwarded-for: 10.0.0.1\nx-forwarded-uri: " PREFIX "/x\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct proxy_headers given;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		given = parse_headers(&a, cases[i].given);
		CHECK_STR(format_headers(&a, proxy_headers_request(&a, &context, given.items,
								   given.count)),
			  cases[i].want);
	}
}

TEST(proxy, redirects_lead_through_the_proxy)
{
	static const struct {
		const char *given, *want;
	} cases[] = {
		{ "location: /login?a=b#c\ncontent-length: 0\n",
		  "location: " PREFIX "/login?a=b#c\ncontent-length: 0\n" },
		{ "location: login\n", "location: login\n" },
		{ "location: //other/x\n", "location: //other/x\n" },
		{ "location: https://other/x\n", "location: https://other/x\n" },
		{ "location: https://api:6443/x\n", "location: https://api:6443" PREFIX "/x\n" },
		{ "location: " PREFIX "/x\n", "location: " PREFIX "/x\n" },
		{ "access-control-allow-origin: *\ntransfer-encoding: chunked\nset-cookie: a=b\n",
		  "set-cookie: a=b\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct proxy_headers given;
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		given = parse_headers(&a, cases[i].given);
		CHECK_STR(format_headers(&a, proxy_headers_response(&a, &context, given.items,
								    given.count)),
			  cases[i].want);
	}
}

static const char *rewrite_page(struct arena *a, struct bytes page, size_t piece)
{
	struct proxy_html h = { .context = &context };
	scoped_buf out = { 0 };

	for (size_t at = 0; at < page.len; at += piece)
		proxy_html_feed(&h, BYTES(page.data + at, min(piece, page.len - at)), &out);
	proxy_html_end(&h, &out);
	return arena_dup(a, out.data, out.len);
}

TEST(proxy, links_of_a_page_lead_through_the_proxy)
{
	static const struct {
		const char *given, *want;
	} cases[] = {
		{ "<a href=\"/x?y=1&amp;z=2\">/x</a>",
		  "<a href=\"" PREFIX "/x?y=1&amp;z=2\">/x</a>" },
		{ "<A class=c HREF = '/x' >", "<A class=c HREF = '" PREFIX "/x' >" },
		{ "<img src=/i.png alt=/i.png>", "<img src=" PREFIX "/i.png alt=/i.png>" },
		{ "<img alt='a > b' src='/i'/>", "<img alt='a > b' src='" PREFIX "/i'/>" },
		{ "<a href=x><a href='//o/x'><a href='https://o/x'><a href='#x'>",
		  "<a href=x><a href='//o/x'><a href='https://o/x'><a href='#x'>" },
		{ "<a href='" PREFIX "/x'>", "<a href='" PREFIX "/x'>" },
		{ "<p href='/x'>a < b, c<d", "<p href='/x'>a < b, c<d" },
		{ "<!doctype html><!-- <a href='/x'> > --><link href='/c'>",
		  "<!doctype html><!-- <a href='/x'> > --><link href='" PREFIX "/c'>" },
		{ "<script src='/s'>if (a<b) x=\"<a href='/x'>\"</scr+</script><a href='/x'>",
		  "<script src='" PREFIX "/s'>if (a<b) x=\"<a href='/x'>\"</scr+</script>"
		  "<a href='" PREFIX "/x'>" },
		{ "<form action='/f'><input formaction='/g'><video poster=/p src=/v>",
		  "<form action='" PREFIX "/f'><input formaction='" PREFIX "/g'>"
		  "<video poster=" PREFIX "/p src=" PREFIX "/v>" },
		{ "<a href='/x", "<a href='/x" },
		{ "<a href=><a href><a =x><>", "<a href=><a href><a =x><>" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct bytes page = BYTES_STR(cases[i].given);
		scoped_arena a = { 0 };

		arena_init(&a, 0);
		for (size_t piece = 1; piece <= page.len; piece++)
			CHECK_STR(rewrite_page(&a, page, piece), cases[i].want);
	}
}

TEST(proxy, an_endless_tag_is_not_buffered)
{
	size_t len = 4 * LIMIT_PROXY_TAG_BYTES;
	uint8_t *page = mem_alloc(len);
	struct proxy_html h = { .context = &context };
	scoped_buf out = { 0 };

	memset(page, 'x', len);
	memcpy(page, "<a ", 3);
	proxy_html_feed(&h, BYTES(page, len), &out);
	CHECK(out.len + LIMIT_PROXY_TAG_BYTES >= len);
	memcpy(page, "<!--", 4);
	proxy_html_end(&h, &out);
	buf_reset(&out);
	proxy_html_feed(&h, BYTES(page, len), &out);
	CHECK(out.len + LIMIT_PROXY_TAG_BYTES >= len);
	proxy_html_end(&h, &out);
	free(page);
}
