/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of HTTP/1.1 over real sockets: the grammar and the smuggling rules by a table, order,
 * bodies, limits, ends of all kinds.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/rand.h"
#include "tests/unit/net/http/http_fixture.h"

#define H "host: x\r\n"

/* Requests, sent at once and byte by byte, after which the client shuts down its side; the statuses
 * that come back. */
static const struct {
	const char *request, *want;
} grammar[] = {
	{ "GET /hello HTTP/1.1\r\n" H "\r\n", "200" },
	{ "\r\nGET /hello HTTP/1.1\r\n" H "\r\n", "200" },
	{ "GET /hello HTTP/1.1\r\n" H "\r\nGET /hello?q HTTP/1.1\r\n" H "\r\nGET /x HTTP/1.1\r\n" H
	  "\r\n",
	  "200 200 404" },
	{ "GET /hello HTTP/1.0\r\n\r\n", "200" },
	{ "GET /hello HTTP/1.0\r\n\r\nGET /hello HTTP/1.0\r\n\r\n", "200" },
	{ "GET /hello HTTP/1.0\r\nconnection: keep-alive\r\n\r\nGET /hello HTTP/1.0\r\n\r\n",
	  "200 200" },
	{ "GET /hello HTTP/1.1\r\n" H "connection: close\r\n\r\nGET /hello HTTP/1.1\r\n" H "\r\n",
	  "200" },
	{ "GET http://y/hello HTTP/1.1\r\n" H "\r\n", "200" },
	{ "OPTIONS * HTTP/1.1\r\n" H "\r\n", "404" },
	{ "HEAD /hello HTTP/1.1\r\n" H "\r\nGET /x HTTP/1.1\r\n" H "\r\n", "200 404" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3\r\n\r\nabcGET /x HTTP/1.1\r\n" H "\r\n",
	  "200 404" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 0\r\n\r\nGET /x HTTP/1.1\r\n" H "\r\n",
	  "200 404" },
	{ "POST /sum HTTP/1.1\r\n" H
	  "transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\nGET /x HTTP/1.1\r\n" H "\r\n",
	  "200 404" },
	{ "POST /sum HTTP/1.1\r\n" H
	  "Transfer-Encoding: Chunked\r\n\r\n3;a=b;c=\"d\"\r\nabc\r\n0\r\nx-t: 1\r\n\r\n",
	  "200" },
	{ "POST /refuse HTTP/1.1\r\n" H "content-length: 3\r\n\r\nabcGET /x HTTP/1.1\r\n" H "\r\n",
	  "401 404" },
	{ "POST /hello HTTP/1.1\r\n" H
	  "transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\nGET /x HTTP/1.1\r\n" H "\r\n",
	  "200 404" },
	/* Malformed. */
	{ "\r\n\r\nxyz\r\n\r\n", "400" },
	{ "GET\r\n\r\n", "400" },
	{ "get /hello HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET /hello\r\n" H "\r\n", "505" }, /* HTTP/0.9 */
	{ "GET  /hello HTTP/1.1\r\n" H "\r\n",
	  "200" }, /* RFC 9112 section 3 lets a parser be lenient here. */
	{ "GET /hel lo HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET /hello#x HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET hello HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET * HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET /hello HTTP/1.2\r\n" H "\r\n", "505" },
	{ "GET /hello HTTP/2.0\r\n" H "\r\n", "505" },
	{ "GET /hello HTTP/3.0\r\n" H "\r\n", "505" },
	{ "GET /hello HTTP/1.1\n"
	  "host: x\n\n",
	  "400" },
	{ "GET /hello HTTP/1.1\r\nhost: x\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\nhost: x\r\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\nhost : x\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n host: x\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H "a: b\r\n c\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H ": b\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H "a\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H "a(b: c\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H "a: b\001c\r\n\r\n", "400" },
	{ "CONNECT x:1 HTTP/1.1\r\n" H "\r\n", "405" },
	{ "GET http://u@y/hello HTTP/1.1\r\n" H "\r\n", "400" },
	{ "GET http:///hello HTTP/1.1\r\n" H "\r\n", "400" },
	/* Host. */
	{ "GET /hello HTTP/1.1\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\n" H H "\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\nhost: a b\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\nhost: a/b\r\n\r\n", "400" },
	{ "GET /hello HTTP/1.1\r\nhost: a@b\r\n\r\n", "400" },
	/* Where does the request end? */
	{ "POST /sum HTTP/1.1\r\n" H
	  "content-length: 3\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H
	  "transfer-encoding: chunked\r\ncontent-length: 3\r\n\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3\r\ncontent-length: 3\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3\r\ncontent-length: 4\r\n\r\nabcd", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3, 3\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: +3\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: -3\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 0x3\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3 4\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length:\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 99999999999999999999999\r\n\r\nabc", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 18446744073709551615\r\n\r\nabc", "413" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: identity\r\n\r\n", "400|501" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: gzip, chunked\r\n\r\n0\r\n\r\n", "501" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked, identity\r\n\r\n0\r\n\r\n",
	  "400|501" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: xchunked\r\n\r\n0\r\n\r\n", "400|501" },
	{ "POST /sum HTTP/1.1\r\n" H
	  "transfer-encoding: chunked\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding : chunked\r\n\r\n0\r\n\r\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding:\vchunked\r\n\r\n0\r\n\r\n", "400|501" },
	{ "POST /sum HTTP/1.0\r\ntransfer-encoding: chunked\r\n\r\n0\r\n\r\n", "400" },
	/* Chunks. */
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\nzz\r\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n\r\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n-1\r\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n0x1\r\na\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n1 \r\na\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n3\nabc\n0\n\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n3\r\nabcd\r\n0\r\n\r\n",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n3\r\nabc0\r\n\r\n", "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n10000000000000000\r\nabc",
	  "400" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n1;\r\na\r\n0\r\n\r\n",
	  "400|200" },
	/* Expectations. */
	{ "POST /sum HTTP/1.1\r\n" H "expect: 200-maybe\r\ncontent-length: 1\r\n\r\na", "417" },
	{ "POST /sum HTTP/1.1\r\n" H "expect: 100-continue\r\ncontent-length: 1\r\n\r\na",
	  "100 200" },
	/* Cut off: no answer. */
	{ "GET /hello HTTP/1.1\r\n", "" },
	{ "POST /sum HTTP/1.1\r\n" H "content-length: 3\r\n\r\nab", "" },
	{ "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n", "" },
};

static bool is_one_of(const char *got, const char *want)
{
	const char *bar = strchr(want, '|');

	if (bar == NULL)
		return strcmp(got, want) == 0;
	return (strlen(got) == (size_t)(bar - want) && strncmp(got, want, strlen(got)) == 0) ||
	       strcmp(got, bar + 1) == 0;
}

static void check_grammar(bool byte_by_byte)
{
	struct http_fixture f = { 0 };

	http_fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(grammar); i++) {
		const char *r = grammar[i].request;
		int fd = client_connect(&f);
		struct buf got;

		for (size_t at = 0; byte_by_byte && at < strlen(r); at++)
			client_send(fd, BYTES(r + at, 1));
		if (!byte_by_byte)
			client_send(fd, BYTES_STR(r));
		shutdown(fd, SHUT_WR);
		got = client_read_all(fd);
		if (!is_one_of(statuses(&got), grammar[i].want))
			test_fail(__FILE__, __LINE__, "\"%s\" answers \"%s\", want \"%s\"", r,
				  statuses(&got), grammar[i].want);
		buf_deinit(&got);
	}
	http_fixture_close(&f);
}

TEST(h1, requests_have_the_status_of_the_table)
{
	check_grammar(false);
}

TEST(h1, requests_can_arrive_byte_by_byte)
{
	check_grammar(true);
}

TEST(h1, a_nul_in_a_header_is_refused)
{
	static const char request[] = "GET /hello HTTP/1.1\r\nhost: x\r\na: b\0c\r\n\r\n";
	struct http_fixture f = { 0 };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES(request, sizeof(request) - 1));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "400");
	buf_deinit(&got);
	http_fixture_close(&f);
}

/* Many requests in one piece, of which some are answered later: the answers keep their order. */
TEST(h1, pipelined_requests_are_answered_in_order)
{
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got;
	const char *at;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	for (int i = 0; i < 500; i++) {
		if (i % 100 == 50)
			buf_printf(&out, "GET /later HTTP/1.1\r\n" H "\r\n");
		buf_printf(&out, "POST /echo HTTP/1.1\r\n" H "content-length: 8\r\n\r\nn=%05d.", i);
	}
	client_send(fd, buf_bytes(&out));
	shutdown(fd, SHUT_WR);
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	at = (const char *)got.data;
	for (int i = 0; i < 500; i++) {
		char want[16];

		snprintf(want, sizeof(want), "n=%05d.", i);
		at = strstr(at, "n=");
		CHECK(at != NULL);
		CHECK_INT(memcmp(at, want, 8), 0);
		at += 8;
		if (i % 100 == 49)
			CHECK(strstr(at, "hello") != NULL &&
			      strstr(at, "hello") < strstr(at, "n="));
	}
	CHECK_INT(f.requests, 505);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
}

/* A client that sends requests and never reads: what we hold of its input and of our output stays
 * bounded. */
TEST(h1, a_pipelining_client_that_does_not_read_stops_processing)
{
	struct http_fixture f = { 0 };
	struct buf out = { 0 };
	int fd, small = 4096;

	http_fixture_open(&f);
	fd = client_connect(&f);
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
	for (int i = 0; i < 1000; i++)
		buf_printf(&out, "GET /size/100000 HTTP/1.1\r\n" H "\r\n");
	client_send(fd, buf_bytes(&out));
	wait_for(&f.requests, 5);
	CHECK_INT(client_get(&f, "/hello"), 200); /* Others are served. */
	CHECK(f.requests < 200);
	close(fd);
	buf_deinit(&out);
	http_fixture_close(&f);
}

static void check_download(const char *path, size_t size)
{
	struct http_fixture f = { 0 };
	char request[100];
	struct buf got, body = { 0 };
	uint8_t *want = mem_alloc(size);
	const char *at;
	int fd;

	pattern_fill(want, size, 0);
	http_fixture_open(&f);
	fd = client_connect(&f);
	snprintf(request, sizeof(request), "GET %s/%zu HTTP/1.1\r\n" H "connection: close\r\n\r\n",
		 path, size);
	client_send(fd, BYTES_STR(request));
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	at = strstr((const char *)got.data, "\r\n\r\n") + 4;
	CHECK(strstr((const char *)got.data, "transfer-encoding: chunked") != NULL);
	for (;;) {
		char *end;
		size_t n = strtoul(at, &end, 16);

		CHECK(end > at && end[0] == '\r' && end[1] == '\n');
		if (n == 0)
			break;
		buf_add(&body, end + 2, n);
		at = end + 2 + n + 2;
	}
	CHECK_INT(body.len, size);
	CHECK_INT(memcmp(body.data, want, size), 0);
	buf_deinit(&body);
	buf_deinit(&got);
	free(want);
	http_fixture_close(&f);
}

TEST(h1, a_large_response_is_sent_as_the_client_reads)
{
	check_download("/size", 7 * 1000 * 1000 + 1);
}

TEST(h1, blobs_arrive_completely)
{
	check_download("/blob", 5 * 1000 * 1000 + 3);
}

/* Sends a body in two ways; /sum and /pause say what they got. */
static void check_upload(const char *path, bool chunked, size_t size)
{
	struct http_fixture f = { 0 };
	uint8_t *body = mem_alloc(size);
	char text[200];
	struct buf got, out = { 0 };
	int fd;

	pattern_fill(body, size, 0);
	http_fixture_open(&f);
	fd = client_connect(&f);
	buf_printf(&out, "POST %s HTTP/1.1\r\n" H "connection: close\r\n", path);
	if (chunked)
		buf_printf(&out, "transfer-encoding: chunked\r\n\r\n");
	else
		buf_printf(&out, "content-length: %zu\r\n\r\n", size);
	for (size_t at = 0, n; at < size; at += n) {
		n = chunked ? min(size - at, 1 + at % 7919) : size;
		if (chunked)
			buf_printf(&out, "%zx\r\n", n);
		buf_add(&out, body + at, n);
		if (chunked)
			buf_add(&out, "\r\n", 2);
	}
	if (chunked)
		buf_add_str(&out, "0\r\n\r\n");
	client_send(fd, buf_bytes(&out));
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	CHECK_STR(statuses(&got), "200");
	snprintf(text, sizeof(text), "\r\n\r\n%zu %016llx", size,
		 (unsigned long long)pattern_hash(BYTES(body, size), 0));
	CHECK(strstr((const char *)got.data, text) != NULL);
	buf_deinit(&got);
	buf_deinit(&out);
	free(body);
	http_fixture_close(&f);
}

TEST(h1, a_body_with_length_arrives)
{
	check_upload("/sum", false, 2 * 1000 * 1000);
}

TEST(h1, a_chunked_body_arrives)
{
	check_upload("/sum", true, 2 * 1000 * 1000);
}

TEST(h1, a_body_that_resumes_before_more_input_arrives_is_complete)
{
	static const char *const cases[][2] = {
		{ "content-length: 6\r\n\r\nabc", "def" },
		{ "transfer-encoding: chunked\r\n\r\n6\r\nabc", "def\r\n0\r\n\r\n" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct http_fixture f = { 0 };
		struct buf got;
		char text[200];
		int fd, other;

		http_fixture_open(&f);
		fd = client_connect(&f);
		snprintf(text, sizeof(text),
			 "POST /stutter HTTP/1.1\r\n" H "connection: close\r\n%s", cases[i][0]);
		client_send(fd, BYTES_STR(text));
		wait_for(&f.resumes, 1);
		/* When another request is answered, the turn that resumed the parser is over. */
		other = client_connect(&f);
		client_send(other,
			    BYTES_STR("GET /hello HTTP/1.1\r\n" H "connection: close\r\n\r\n"));
		got = client_read_all(other);
		buf_deinit(&got);
		client_send(fd, BYTES_STR(cases[i][1]));
		got = client_read_all(fd);
		buf_add_byte(&got, 0);
		snprintf(text, sizeof(text), "\r\n\r\n6 %016llx",
			 (unsigned long long)pattern_hash(BYTES_STR("abcdef"), 0));
		CHECK(strstr((const char *)got.data, text) != NULL);
		buf_deinit(&got);
		http_fixture_close(&f);
	}
}

TEST(h1, a_paused_body_arrives_after_resume)
{
	check_upload("/pause", false, 2 * 1000 * 1000);
	check_upload("/pause", true, 100 * 1000);
	check_upload("/pause", true, 10);
}

TEST(h1, echo_streams_both_ways)
{
	struct http_fixture f = { 0 };
	struct buf got = { 0 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("POST /echo HTTP/1.1\r\n" H
				  "transfer-encoding: chunked\r\n\r\n5\r\nfirst\r\n"));
	client_read_until(fd, &got, "5\r\nfirst\r\n");
	client_send(fd, BYTES_STR("6\r\nsecond\r\n"));
	client_read_until(fd, &got, "6\r\nsecond\r\n");
	client_send(fd,
		    BYTES_STR("0\r\n\r\nGET /hello HTTP/1.1\r\n" H "connection: close\r\n\r\n"));
	client_read_until(fd, &got, "0\r\n\r\nHTTP/1.1 200 OK");
	close(fd);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, paused_body_does_not_reach_the_handler)
{
	struct http_fixture f = { .grace_ms = 1 };
	struct buf out = { 0 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	buf_printf(&out, "POST /stuck HTTP/1.1\r\n" H "content-length: 100000\r\n\r\n");
	buf_reserve(&out, 100000);
	memset(out.data + out.len, 'x', 100000);
	out.len += 100000;
	client_send(fd, buf_bytes(&out));
	wait_for(&f.requests, 1);
	CHECK_INT(client_get(&f, "/hello"), 200);
	CHECK_INT(f.body_bytes, 0);
	close(fd);
	buf_deinit(&out);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 1);
}

TEST(h1, continue_is_sent_when_the_handler_takes_the_body)
{
	struct http_fixture f = { 0 };
	struct buf got = { 0 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("POST /pause HTTP/1.1\r\n" H
				  "expect: 100-continue\r\ncontent-length: 2\r\n\r\n"));
	client_read_until(fd, &got, "HTTP/1.1 100 Continue\r\n\r\n");
	CHECK_INT(got.len, 25);
	client_send(fd, BYTES_STR("ok"));
	client_read_until(fd, &got, "HTTP/1.1 200 OK");
	/* A refused request gets no 100 Continue. */
	buf_reset(&got);
	client_send(fd, BYTES_STR("POST /refuse HTTP/1.1\r\n" H
				  "expect: 100-continue\r\ncontent-length: 2\r\n\r\n"));
	client_read_until(fd, &got, "connection: close");
	CHECK_STR(statuses(&got), "401");
	close(fd);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, head_has_the_length_and_no_body)
{
	struct http_fixture f = { 0 };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("HEAD /hello HTTP/1.1\r\n" H "\r\nHEAD /size/100 HTTP/1.1\r\n" H
				  "connection: close\r\n\r\n"));
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	CHECK_STR(statuses(&got), "200 200");
	CHECK(strstr((const char *)got.data, "content-length: 5\r\n") != NULL);
	CHECK(strstr((const char *)got.data, "hello") == NULL);
	CHECK(strstr((const char *)got.data, "0123") == NULL);
	CHECK(strstr((const char *)got.data, "chunked") == NULL);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, an_answer_to_http_1_0_ends_with_the_connection)
{
	struct http_fixture f = { 0 };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /size/40 HTTP/1.0\r\nconnection: keep-alive\r\n\r\n"));
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	CHECK(strstr((const char *)got.data, "chunked") == NULL);
	CHECK(strstr((const char *)got.data, "connection: close\r\n") != NULL);
	CHECK(strstr((const char *)got.data, "\r\n\r\n0123456789abcdefghijklmnopqrstuvwxyz.012") !=
	      NULL);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, headers_beyond_the_limits_get_431)
{
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got;
	int fd;

	http_fixture_open(&f);
	for (int round = 0; round < 4; round++) {
		buf_reset(&out);
		buf_printf(&out, "GET /hello");
		for (int i = 0; round == 0 && i < LIMIT_HTTP_HEADER_BYTES; i++)
			buf_add_byte(&out, 'a');
		buf_printf(&out, " HTTP/1.1\r\n" H);
		if (round == 1) {
			buf_printf(&out, "a: ");
			for (int i = 0; i < LIMIT_HTTP_HEADER_BYTES; i++)
				buf_add_byte(&out, 'a');
		}
		for (int i = 0; round == 2 && i < LIMIT_HTTP_HEADERS; i++)
			buf_printf(&out, "a%d: b\r\n", i);
		for (int i = 0; round == 3 && i < LIMIT_HTTP_HEADERS - 1; i++)
			buf_printf(&out, "a%d: b\r\n", i);
		buf_printf(&out, "\r\n");
		fd = client_connect(&f);
		client_send(fd, buf_bytes(&out));
		shutdown(fd, SHUT_WR);
		got = client_read_all(fd);
		CHECK_STR(statuses(&got), round == 3 ? "200" : "431");
		buf_deinit(&got);
	}
	buf_deinit(&out);
	http_fixture_close(&f);
}

TEST(h1, trailers_and_extensions_are_limited)
{
	static const char *const heads[] = { "0\r\n", "1" };
	struct http_fixture f = { 0 };

	http_fixture_open(&f);
	for (size_t round = 0; round < ARRAY_SIZE(heads); round++) {
		struct buf out = { 0 }, got;
		int fd = client_connect(&f);

		buf_printf(&out, "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n%s",
			   heads[round]);
		for (int i = 0; i < 2000; i++)
			buf_printf(&out, round == 0 ? "trailer-%d: x\r\n" : ";extension%d=x", i);
		client_send(fd, buf_bytes(&out));
		got = client_read_all(fd);
		CHECK_STR(statuses(&got), "400");
		buf_deinit(&got);
		buf_deinit(&out);
	}
	http_fixture_close(&f);
}

TEST(h1, bodies_beyond_the_limit_get_413)
{
	struct http_fixture f = { .config = { .body_bytes_max = 1000,
					      .too_large_json = "{\"code\":413}" } };
	struct buf out = { 0 }, got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("POST /sum HTTP/1.1\r\n" H
				  "content-length: 1001\r\nexpect: 100-continue\r\n\r\n"));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "413");
	CHECK_INT(f.requests, 0); /* No handler was called. */
	CHECK(memmem(got.data, got.len, "\r\n\r\n{\"code\":413}", 16) != NULL);
	buf_deinit(&got);

	fd = client_connect(&f);
	buf_printf(&out, "POST /sum HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n");
	for (int i = 0; i < 20000; i++)
		buf_printf(&out, "64\r\n%0100d\r\n", i);
	client_send(fd, buf_bytes(&out));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "413");
	CHECK_INT(f.requests, 1);
	wait_for(&f.failures, 1);
	CHECK_INT(f.last_code, ERR_TOO_LARGE);
	CHECK(f.body_bytes <= 1000);
	buf_deinit(&got);

	fd = client_connect(&f); /* An echo is under way already: no status can be sent any more. */
	client_send(fd,
		    BYTES_STR("POST /echo HTTP/1.1\r\n" H "transfer-encoding: chunked\r\n\r\n"));
	client_send(fd, BYTES(out.data + 60, out.len - 60));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "200");
	CHECK(memmem(got.data, got.len, "\r\n0\r\n\r\n", 7) == NULL);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 2);
}

TEST(h1, an_early_error_arrives_while_the_body_is_sent)
{
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	buf_printf(&out, "POST /refuse HTTP/1.1\r\n" H "content-length: 2000000\r\n\r\n");
	for (int i = 0; i < 100000; i++)
		buf_add_str(&out, "0123456789");
	client_send(fd, buf_bytes(&out));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "401");
	CHECK(memmem(got.data, got.len, "connection: close", 17) != NULL);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
}

TEST(h1, slow_headers_get_408_and_idle_connections_are_closed)
{
	struct http_fixture f = { .config = { .header_ms = 1000, .idle_ms = 1200 } };
	struct buf got;
	int silent, slow, idle, body, trickle;

	http_fixture_open(&f);
	silent = client_connect(&f);
	slow = client_connect(&f);
	idle = client_connect(&f);
	body = client_connect(&f);
	trickle = client_connect(&f);
	client_send(slow, BYTES_STR("GET /hello HTTP/1.1\r\nhos"));
	client_send(idle, BYTES_STR("GET /hello HTTP/1.1\r\n" H "\r\n"));
	client_send(body, BYTES_STR("POST /sum HTTP/1.1\r\n" H "content-length: 10\r\n\r\nabc"));
	/* Slowly arriving bytes do not extend the deadline of the header. */
	for (int i = 0; i < 1000; i++) {
		struct pollfd p = { .fd = trickle, .events = POLLIN };

		client_send(trickle, i == 0 ? BYTES_STR("GET /") : BYTES_STR("x"));
		if (poll(&p, 1, 10) > 0)
			break;
		CHECK(i < 999);
	}
	got = client_read_all(trickle);
	CHECK_STR(statuses(&got), "408");
	buf_deinit(&got);
	got = client_read_all(silent);
	CHECK_STR(statuses(&got), "");
	buf_deinit(&got);
	got = client_read_all(slow);
	CHECK_STR(statuses(&got), "408");
	buf_deinit(&got);
	got = client_read_all(idle);
	CHECK_STR(statuses(&got), "200");
	buf_deinit(&got);
	got = client_read_all(body);
	CHECK_STR(statuses(&got), "408");
	buf_deinit(&got);
	http_fixture_close(&f);
	CHECK_INT(f.last_code, ERR_TIMEOUT);
}

TEST(h1, a_client_that_does_not_read_is_disconnected)
{
	struct http_fixture f = { .config = { .idle_ms = 60 } };
	int fd, small = 4096;

	http_fixture_open(&f);
	fd = client_connect(&f);
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
	client_send(fd, BYTES_STR("GET /size/100000000 HTTP/1.1\r\n" H "\r\n"));
	wait_for(&f.failures, 1);
	CHECK_INT(f.last_code, ERR_CLOSED);
	close(fd);
	http_fixture_close(&f);
}

TEST(h1, an_exchange_outlives_the_idle_time)
{
	struct http_fixture f = { .config = { .idle_ms = 10 } };

	http_fixture_open(&f);
	CHECK_INT(client_get(&f, "/later"), 200);
	http_fixture_close(&f);
}

/* The client disconnects, in every phase. */
TEST(h1, the_handler_is_notified_when_the_client_disconnects)
{
	static const char *const requests[] = {
		"GET /stream HTTP/1.1\r\n" H "\r\n",
		"POST /sum HTTP/1.1\r\n" H "content-length: 10\r\n\r\nabc",
		"GET /size/100000000 HTTP/1.1\r\n" H "\r\n",
	};
	struct http_fixture f = { 0 };

	http_fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(requests); i++) {
		int fd = client_connect(&f);

		client_send(fd, BYTES_STR(requests[i]));
		wait_for(&f.requests, (int)i + 1);
		close(fd);
		wait_for(&f.failures, (int)i + 1);
		CHECK_INT(f.last_code, ERR_CLOSED);
	}
	http_fixture_close(&f);
}

TEST(h1, an_aborted_response_is_incomplete_for_the_client)
{
	static const char *const paths[] = { "/drop", "/cut", "/short" };
	struct http_fixture f = { 0 };

	http_fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
		char request[100];
		struct buf got;
		int fd = client_connect(&f);

		snprintf(request, sizeof(request), "GET %s HTTP/1.1\r\n" H "\r\n", paths[i]);
		client_send(fd, BYTES_STR(request));
		got = client_read_all(fd);
		CHECK_STR(statuses(&got), ""); /* What was queued and not yet sent is dropped. */
		buf_deinit(&got);
		wait_for(&f.failures, (int)i + 1);
		CHECK_INT(f.last_code, ERR_CANCELED);
	}
	http_fixture_close(&f);
}

TEST(h1, trailers_follow_a_chunked_answer)
{
	struct http_fixture f = { 0 };
	struct buf got = { 0 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /trailers HTTP/1.1\r\n" H "\r\n"));
	client_read_until(fd, &got, "4\r\nbody\r\n0\r\nx-trailer: end\r\n\r\n");
	close(fd);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, header_values_cannot_carry_line_ends)
{
	struct http_fixture f = { 0 };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /inject HTTP/1.1\r\n" H "connection: close\r\n\r\n"));
	got = client_read_all(fd);
	CHECK(memmem(got.data, got.len, "x-repeat: a  x-evil: 1    HTTP/1.1 200 OK\r\n", 43) !=
	      NULL);
	CHECK(memmem(got.data, got.len, "\nx-evil", 7) == NULL);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, an_upgrade_passes_on_the_connection_and_buffered_bytes)
{
	struct http_fixture f = { 0 };
	struct buf got = { 0 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /upgrade HTTP/1.1\r\n" H
				  "connection: Upgrade\r\nupgrade: echo\r\n\r\nrest"));
	client_read_until(fd, &got, "upgrade: echo\r\n\r\n<rest");
	CHECK_STR(statuses(&got), "101");
	client_send(fd, BYTES_STR("GET / HTTP/1.1\r\n\r\n")); /* Just bytes. */
	client_read_until(fd, &got, "<restGET / HTTP/1.1\r\n\r\n");
	wait_for(&f.dones, 1);
	CHECK_INT(f.failures, 0);
	close(fd);
	/* Without the header it is an ordinary request, and a handler that knows no upgrade answers
	 * as always. */
	buf_reset(&got);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /upgrade HTTP/1.1\r\n" H "\r\n"));
	client_read_until(fd, &got, "not upgraded");
	client_send(fd, BYTES_STR("GET /hello HTTP/1.1\r\n" H
				  "connection: Upgrade\r\nupgrade: h2c\r\n\r\nGET /x HTTP/1.1\r\n" H
				  "\r\n"));
	client_read_until(fd, &got, "no such path");
	CHECK_STR(statuses(&got), "200 200 404");
	close(fd);
	buf_deinit(&got);
	http_fixture_close(&f);
}

TEST(h1, a_drain_completes_exchanges_and_accepts_no_more)
{
	struct http_fixture f = { 0 };
	struct buf got;
	int fd, idle;

	http_fixture_open(&f);
	idle = client_connect(&f);
	client_send(idle, BYTES_STR("GET /hello HTTP/1.1\r\n" H "\r\n"));
	wait_for(&f.dones, 1);
	fd = client_connect(&f);
	client_send(fd,
		    BYTES_STR("GET /drain HTTP/1.1\r\n" H "\r\nGET /hello HTTP/1.1\r\n" H "\r\n"));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "200");
	CHECK(memmem(got.data, got.len, "connection: close", 17) != NULL);
	buf_deinit(&got);
	got = client_read_all(idle);
	CHECK_STR(statuses(&got), "200");
	buf_deinit(&got);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 0);
}

TEST(h1, a_drain_has_a_deadline)
{
	struct http_fixture f = { .grace_ms = 30 };
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /hold HTTP/1.1\r\n" H "\r\n"));
	wait_for(&f.requests, 1);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 1);
	close(fd);
}

static int connect_from(const struct http_fixture *f, uint32_t address)
{
	struct sockaddr_in from = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(address) };
	struct sockaddr_in to = { .sin_family = AF_INET,
				  .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
				  .sin_port = htons((uint16_t)atoi(strrchr(f->address, ':') + 1)) };
	struct timeval limit = { .tv_sec = 20 };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
	CHECK_INT(bind(fd, (struct sockaddr *)&from, sizeof(from)), 0);
	CHECK_INT(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	return fd;
}

/* Over a connection that stays open. */
static void exchange_text(int fd, const char *path, const char *answer)
{
	scoped_free char *request = mem_printf("GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path);
	scoped_buf got = { 0 };

	client_send(fd, BYTES_STR(request));
	if (answer != NULL)
		client_read_until(fd, &got, answer);
}

static void check_closed(int fd)
{
	char byte;

	CHECK(TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) <= 0 && errno != EAGAIN);
	close(fd);
}

TEST(h1, one_client_address_cannot_use_all_connections)
{
	/* Three of the four for one address. */
	struct http_fixture f = { .config.listener.max_connections = 4 };
	int busy, idle[3], other, third;

	http_fixture_open(&f);
	busy = connect_from(&f, INADDR_LOOPBACK);
	exchange_text(busy, "/claim", NULL);
	wait_for(&f.requests, 1);
	for (int i = 0; i < 3; i++) {
		idle[i] = connect_from(&f, INADDR_LOOPBACK);
		exchange_text(idle[i], "/hello", "hello");
	}
	check_closed(idle[0]); /* It was idle the longest when the fourth came. */
	exchange_text(idle[1], "/claim", NULL);
	exchange_text(idle[2], "/claim", NULL);
	wait_for(&f.requests, 6);
	check_closed(connect_from(&f, INADDR_LOOPBACK)); /* None is idle. */
	other = connect_from(&f, INADDR_LOOPBACK + 1);
	exchange_text(other, "/hello", "hello");
	/* All are taken: a third address gets the place of the idle one. */
	third = connect_from(&f, INADDR_LOOPBACK + 2);
	exchange_text(third, "/hello", "hello");
	check_closed(other);
	close(third);
	close(busy);
	close(idle[1]);
	close(idle[2]);
	http_fixture_close(&f);
}

TEST(h1, the_connection_of_an_unclaimed_request_makes_room)
{
	struct http_fixture f = { .config.listener.max_connections = 4 };
	int fds[4];

	http_fixture_open(&f);
	for (int i = 0; i < 3; i++) {
		fds[i] = connect_from(&f, INADDR_LOOPBACK);
		exchange_text(fds[i], i == 0 ? "/claim" : "/hold", NULL);
		wait_for(&f.requests, i + 1);
	}
	fds[3] = connect_from(&f, INADDR_LOOPBACK);
	exchange_text(fds[3], "/hello", "hello");
	check_closed(fds[1]);
	close(fds[0]);
	close(fds[2]);
	close(fds[3]);
	f.grace_ms = 1;
	http_fixture_close(&f);
}

TEST(h1, metrics_count_requests)
{
	struct http_fixture f = { .config = { .name = "counted" } };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	for (int i = 0; i < 3; i++)
		CHECK_INT(client_get(&f, "/hello"), 200);
	CHECK_INT(client_get(&f, "/nothing"), 404);
	wait_for(&f.dones, 4);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("GET /metrics HTTP/1.1\r\n" H "connection: close\r\n\r\n"));
	got = client_read_all(fd);
	buf_add_byte(&got, 0);
	CHECK(strstr((const char *)got.data,
		     "tripod_http_requests_total{server=\"counted\",code=\"2xx\"} 3\n") != NULL);
	CHECK(strstr((const char *)got.data,
		     "tripod_http_requests_total{server=\"counted\",code=\"4xx\"} 1\n") != NULL);
	CHECK(strstr((const char *)got.data,
		     "tripod_http_requests_in_flight{server=\"counted\"} 1\n") != NULL);
	CHECK(strstr((const char *)got.data,
		     "tripod_http_received_bytes_total{server=\"counted\"} ") != NULL);
	buf_deinit(&got);
	http_fixture_close(&f);
}

/* Random bytes, and valid requests with some bytes changed: whatever is answered, the server goes
 * on. */
TEST(h1, random_bytes_are_handled)
{
	static const char sample[] =
		"POST /sum HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\naccept: */*\r\n\r\n"
		"5\r\nhello\r\n3;a=b\r\nabc\r\n0\r\nx: y\r\n\r\nGET /hello HTTP/1.1\r\nhost: "
		"y\r\n\r\n";
	struct http_fixture f = { .config = { .header_ms = 1000 } };
	struct rng rng;

	rng_seed(&rng, 20240117);
	http_fixture_open(&f);
	for (int i = 0; i < 1500; i++) {
		uint8_t bytes[512];
		size_t len = sizeof(sample) - 1;
		int fd = client_connect(&f);
		struct buf got;

		memcpy(bytes, sample, len);
		if (i % 5 == 0) {
			len = rng_range(&rng, 1, sizeof(bytes));
			for (size_t n = 0; n < len; n++)
				bytes[n] = (uint8_t)rng_u64(&rng);
		}
		for (uint64_t n = rng_below(&rng, 4); n > 0; n--)
			bytes[rng_below(&rng, len)] = (uint8_t)rng_u64(&rng);
		if (rng_chance(&rng, 300)) {
			size_t from = rng_below(&rng, len), to = rng_below(&rng, len);

			memmove(bytes + to, bytes + from, len - max(from, to));
		}
		client_send(fd, BYTES(bytes, len / 2));
		client_send(fd, BYTES(bytes + len / 2, len - len / 2));
		shutdown(fd, SHUT_WR);
		got = client_read_all(fd);
		buf_deinit(&got);
	}
	CHECK_INT(client_get(&f, "/hello"), 200);
	http_fixture_close(&f);
}
