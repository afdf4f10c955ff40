/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of HTTP/2 over real sockets, with a client session of nghttp2 and with raw frames: streams,
 * flow control, limits, drain.
 */
#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/rand.h"
#include "tests/unit/net/http/h2_client.h"

static const struct bytes none = { NULL, 0 };

TEST(h2, requests_are_answered)
{
	static const struct {
		const char *method, *path, *body, *want_body, *want_length;
		int status;
	} cases[] = {
		{ "GET", "/hello", NULL, "hello", "5", 200 },
		{ "HEAD", "/hello", NULL, "", "5", 200 },
		{ "HEAD", "/size/100", NULL, "", "", 200 },
		{ "GET", "/later", NULL, "hello", "5", 200 },
		{ "GET", "/nothing", NULL, "no such path", "12", 404 },
		{ "POST", "/echo", "some bytes", "some bytes", "", 200 },
		{ "POST", "/echo", "", "", "", 200 },
		{ "POST", "/sum", "abc", "3 e71fa2190541574b", "18", 200 },
		{ "POST", "/pause", "abc", "3 e71fa2190541574b", "18", 200 },
		{ "GET", "/size/3", NULL, "012", "", 200 },
		{ "GET", "/size/0", NULL, "", "", 200 },
		{ "GET", "/trailers", NULL, "body", "", 200 },
	};
	struct http_fixture f = { 0 };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		h2_client_request(&c, cases[i].method, cases[i].path, NULL, 0,
				  cases[i].body == NULL ? none : BYTES_STR(cases[i].body), false);
	h2_client_wait_closed(&c, ARRAY_SIZE(cases));
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct h2_stream *s = &c.streams[i];

		CHECK_INT(s->status, cases[i].status);
		CHECK_INT(s->error_code, 0);
		if (!bytes_eq_str(buf_bytes(&s->body), cases[i].want_body))
			test_fail(__FILE__, __LINE__, "%s: \"%.*s\"", cases[i].path,
				  (int)s->body.len, (char *)s->body.data);
		CHECK_STR(s->length, cases[i].want_length);
	}
	CHECK_STR(c.streams[ARRAY_SIZE(cases) - 1].header, "x-trailer: end");
	h2_client_close(&c);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 0);
}

/* Far more than may run at once: the client queues them, none is lost. */
TEST(h2, many_streams_are_answered)
{
	struct http_fixture f = { 0 };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	for (int i = 0; i < 3000; i++)
		h2_client_get(&c, i % 10 == 0 ? "/later" : "/hello");
	h2_client_wait_closed(&c, 3000);
	for (int i = 0; i < 3000; i++) {
		CHECK_INT(c.streams[i].status, 200);
		CHECK(bytes_eq_str(buf_bytes(&c.streams[i].body), "hello"));
	}
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, streams_beyond_the_limit_are_refused)
{
	struct http_fixture f = { .grace_ms = 1 };
	struct buf out = { 0 };
	struct buf got = { 0 };
	uint8_t block[] = {
		0x82, 0x86, 0x41, 1, 'x', 0x44, 5, '/', 'h', 'o', 'l', 'd'
	}; /* GET http x /hold */
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	put_preface(&out);
	put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
	put_frame(&out, NGHTTP2_SETTINGS, NGHTTP2_FLAG_ACK, 0, none);
	for (uint32_t i = 0; i <= (uint32_t)LIMIT_HTTP_STREAMS; i++)
		put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM,
			  1 + 2 * i, BYTES(block, sizeof(block)));
	client_send(fd, buf_bytes(&out));
	client_read_until(fd, &got, "\x03\x00\x00\x00"); /* RST_STREAM. */
	wait_for(&f.requests, (int)LIMIT_HTTP_STREAMS);
	CHECK_INT(f.requests, LIMIT_HTTP_STREAMS);
	close(fd);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
}

static void check_download(uint32_t window, const char *path, size_t size)
{
	const nghttp2_settings_entry settings[] = { { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
						      window } };
	struct http_fixture f = { 0 };
	struct h2_client c;
	uint8_t *want = mem_alloc(size);
	char text[60];

	snprintf(text, sizeof(text), "%s/%zu", path, size);
	pattern_fill(want, size, 0);
	http_fixture_open(&f);
	h2_client_open(&c, &f, settings, 1);
	for (int i = 0; i < 3; i++)
		h2_client_get(&c, text);
	h2_client_wait_closed(&c, 3);
	for (int i = 0; i < 3; i++) {
		CHECK_INT(c.streams[i].body.len, size);
		CHECK_INT(memcmp(c.streams[i].body.data, want, size), 0);
	}
	h2_client_close(&c);
	free(want);
	http_fixture_close(&f);
}

TEST(h2, large_responses_arrive_completely)
{
	check_download(65535, "/size", 3 * 1000 * 1000 + 1);
	check_download(16 * 1024 * 1024, "/blob", 3 * 1000 * 1000 + 1);
}

TEST(h2, small_windows_are_respected)
{
	check_download(1, "/size", 50);
	check_download(7, "/blob", 500);
	check_download(1000, "/size", 200 * 1000);
}

/* A stream that is not read (its window stays closed) does not hold up another. */
TEST(h2, a_full_stream_does_not_block_others)
{
	const nghttp2_settings_entry settings[] = { { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0 } };
	struct http_fixture f = { .grace_ms = 1 };
	struct h2_client c;
	size_t one, two;

	http_fixture_open(&f);
	h2_client_open(&c, &f, settings, 1);
	one = h2_client_get(&c, "/size/1000000");
	two = h2_client_get(&c, "/hello");
	while (c.streams[one].status == 0 || c.streams[two].status == 0)
		CHECK(h2_client_turn(&c));
	CHECK_INT(nghttp2_submit_window_update(c.session, 0, c.streams[two].id, 100), 0);
	h2_client_wait_closed(&c, 1);
	CHECK(c.streams[two].closed);
	CHECK(bytes_eq_str(buf_bytes(&c.streams[two].body), "hello"));
	CHECK_INT(c.streams[one].body.len, 0);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, uploads_arrive_whole)
{
	static uint8_t body[2500000];
	static const char *const paths[] = { "/sum", "/pause", "/echo" };
	struct http_fixture f = { 0 };
	struct h2_client c;
	char want[80];

	pattern_fill(body, sizeof(body), 0);
	snprintf(want, sizeof(want), "%zu %016llx", sizeof(body),
		 (unsigned long long)pattern_hash(BYTES(body, sizeof(body)), 0));
	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	for (size_t i = 0; i < 6; i++)
		h2_client_request(&c, "POST", paths[i % 3], NULL, 0, BYTES(body, sizeof(body)),
				  false);
	h2_client_wait_closed(&c, 6);
	for (size_t i = 0; i < 6; i++) {
		CHECK_INT(c.streams[i].status, 200);
		if (i % 3 < 2)
			CHECK(bytes_eq_str(buf_bytes(&c.streams[i].body), want));
		else
			CHECK(bytes_eq(buf_bytes(&c.streams[i].body), BYTES(body, sizeof(body))));
	}
	h2_client_close(&c);
	http_fixture_close(&f);
}

/* The window of a paused exchange runs out, the others' does not. */
TEST(h2, flow_control_stops_the_client_of_a_paused_exchange)
{
	static uint8_t body[3000000];
	struct http_fixture f = { .grace_ms = 1 };
	struct h2_client c;
	size_t stuck, sum;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	stuck = h2_client_request(&c, "POST", "/stuck", NULL, 0, BYTES(body, sizeof(body)), false);
	sum = h2_client_request(&c, "POST", "/sum", NULL, 0, BYTES(body, sizeof(body)), false);
	h2_client_wait_closed(&c, 1);
	CHECK(c.streams[sum].closed);
	CHECK_INT(f.body_bytes, sizeof(body)); /* Of /sum. */
	CHECK(c.streams[stuck].uploaded <= 256 * 1024);
	h2_client_close(&c);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 1);
}

TEST(h2, resets_reach_the_other_side)
{
	struct http_fixture f = { 0 };
	struct h2_client c;
	size_t i;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	i = h2_client_get(&c, "/stream");
	while (c.streams[i].body.len == 0)
		CHECK(h2_client_turn(&c));
	CHECK_INT(nghttp2_submit_rst_stream(c.session, 0, c.streams[i].id, NGHTTP2_CANCEL), 0);
	h2_client_flush(&c);
	wait_for(&f.failures, 1);
	CHECK_INT(f.last_code, ERR_CANCELED);
	i = h2_client_get(&c, "/cut");
	h2_client_wait_closed(&c, 2);
	CHECK_INT(c.streams[i].error_code, NGHTTP2_INTERNAL_ERROR);
	i = h2_client_get(&c, "/short");
	h2_client_wait_closed(&c, 3);
	CHECK_INT(c.streams[i].error_code, NGHTTP2_INTERNAL_ERROR);
	wait_for(&f.failures, 3);
	/* Another is not affected. */
	i = h2_client_get(&c, "/hello");
	h2_client_wait_closed(&c, 4);
	CHECK_INT(c.streams[i].status, 200);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, an_early_answer_ends_the_upload)
{
	static uint8_t body[3000000];
	struct http_fixture f = { 0 };
	struct h2_client c;
	size_t i;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	i = h2_client_request(&c, "POST", "/refuse", NULL, 0, BYTES(body, sizeof(body)), true);
	h2_client_wait_closed(&c, 1);
	CHECK_INT(c.streams[i].status, 401);
	CHECK_INT(c.streams[i].error_code, NGHTTP2_NO_ERROR);
	CHECK(c.streams[i].ended_before_reset);
	CHECK(c.streams[i].uploaded < sizeof(body));
	wait_for(&f.dones, 1);
	CHECK_INT(f.failures, 0);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, bodies_beyond_the_limit_get_413)
{
	static uint8_t body[100000];
	const nghttp2_nv length = { (uint8_t *)"content-length", (uint8_t *)"100000", 14, 6, 0 };
	struct http_fixture f = { .config = { .body_bytes_max = 1000 } };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_request(&c, "POST", "/sum", &length, 1, BYTES(body, sizeof(body)), false);
	h2_client_wait_closed(&c, 1);
	CHECK_INT(f.requests, 0);
	h2_client_request(&c, "POST", "/sum", NULL, 0, BYTES(body, sizeof(body)), false);
	h2_client_wait_closed(&c, 2);
	CHECK_INT(c.streams[0].status, 413);
	CHECK_INT(c.streams[1].status, 413);
	wait_for(&f.failures, 1);
	CHECK_INT(f.last_code, ERR_TOO_LARGE);
	CHECK_INT(f.body_bytes, 0);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, too_many_or_too_large_headers_reset_the_stream)
{
	struct http_fixture f = { 0 };
	struct h2_client c;
	nghttp2_nv many[200];
	char *large = mem_zalloc(40000);

	memset(large, 'a', 39999);
	for (size_t i = 0; i < ARRAY_SIZE(many); i++)
		many[i] = (nghttp2_nv){ (uint8_t *)"x-a", (uint8_t *)"b", 3, 1, 0 };
	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_request(&c, "GET", "/hello", many, ARRAY_SIZE(many), none, false);
	/* A header bomb: one large value, then references to it, one byte each. */
	for (size_t i = 0; i < 2; i++) {
		many[i].value = (uint8_t *)large;
		many[i].valuelen = 3900;
	}
	for (size_t i = 2; i < 20; i++)
		many[i] = many[0];
	h2_client_request(&c, "GET", "/hello", many, 20, none, false);
	h2_client_request(&c, "GET", "/hello", many, 3, none, false);
	h2_client_wait_closed(&c, 3);
	CHECK_INT(c.streams[0].error_code, NGHTTP2_ENHANCE_YOUR_CALM);
	CHECK_INT(c.streams[1].error_code, NGHTTP2_ENHANCE_YOUR_CALM);
	CHECK_INT(c.streams[2].status, 200);
	CHECK_INT(f.requests, 1);
	free(large);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, references_do_not_multiply_a_header)
{
	struct http_fixture f = { 0 };
	struct h2_client c;
	nghttp2_nv many[15];
	uint8_t *large = mem_alloc(50000);

	memset(large, 'a', 50000);
	for (size_t i = 0; i < ARRAY_SIZE(many); i++)
		many[i] = (nghttp2_nv){ (uint8_t *)"x-a", large, 3, 2900, 0 };
	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_request(&c, "GET", "/hello", many, ARRAY_SIZE(many), none, false);
	/* As large, but sent in full, with CONTINUATION. */
	many[0].valuelen = 50000;
	h2_client_request(&c, "GET", "/hello", many, 1, none, false);
	h2_client_wait_closed(&c, 2);
	CHECK_INT(c.streams[0].error_code, NGHTTP2_ENHANCE_YOUR_CALM);
	CHECK_INT(c.streams[1].status, 200);
	free(large);
	h2_client_close(&c);
	http_fixture_close(&f);
}

/* A flood of one kind of frame; the answer is GOAWAY, and the end. */
static void check_flood(uint8_t type, uint8_t flags, uint32_t id, struct bytes payload, int count,
			bool with_stream)
{
	static uint8_t block[] = {
		0x83, 0x86, 0x41, 1, 'x', 0x44, 4, '/', 's', 'u', 'm'
	}; /* POST */
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got;
	uint32_t code = 99;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	put_preface(&out);
	put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
	if (with_stream)
		put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1,
			  BYTES(block, sizeof(block)));
	for (int i = 0; i < count; i++)
		put_frame(&out, type, flags, id, payload);
	client_send(fd, buf_bytes(&out));
	got = client_read_all(fd);
	CHECK(has_goaway(&got, &code));
	CHECK_INT(code, NGHTTP2_ENHANCE_YOUR_CALM);
	buf_deinit(&got);
	buf_deinit(&out);
	CHECK_INT(client_get(&f, "/hello"), 200);
	http_fixture_close(&f);
}

TEST(h2, a_flood_of_pings_closes_the_connection)
{
	check_flood(NGHTTP2_PING, 0, 0, BYTES("12345678", 8), 30000, false);
}

TEST(h2, a_flood_of_settings_closes_the_connection)
{
	check_flood(NGHTTP2_SETTINGS, 0, 0, none, 30000, false);
}

TEST(h2, a_flood_of_empty_data_closes_the_connection)
{
	check_flood(NGHTTP2_DATA, 0, 1, none, 30000, true);
}

/* Streams that are opened and reset at once (CVE-2023-44487). */
TEST(h2, rapid_resets_close_the_connection)
{
	uint8_t block[] = { 0x82, 0x86, 0x41, 1, 'x', 0x44, 5, '/', 'h', 'o', 'l', 'd' };
	uint8_t cancel[] = { 0, 0, 0, 8 };
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got;
	uint32_t code = 99;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	put_preface(&out);
	put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
	for (uint32_t i = 0; i < 5000; i++) {
		put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM,
			  1 + 2 * i, BYTES(block, sizeof(block)));
		put_frame(&out, NGHTTP2_RST_STREAM, 0, 1 + 2 * i, BYTES(cancel, 4));
	}
	client_send(fd, buf_bytes(&out));
	got = client_read_all(fd);
	CHECK(has_goaway(&got, &code));
	CHECK(f.requests < 2500);
	CHECK_INT(code, NGHTTP2_ENHANCE_YOUR_CALM);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
}

/* CONTINUATION without end, sent fast (the library's limit) and slowly (ours). */
TEST(h2, endless_header_blocks_close_the_connection)
{
	uint8_t part[] = { 0x82, 0x86 };
	struct http_fixture f = { .config = { .header_ms = 1000 } };

	http_fixture_open(&f);
	for (int round = 0; round < 3; round++) {
		struct buf out = { 0 }, got;
		uint32_t code;
		int fd = client_connect(&f);

		put_preface(&out);
		if (round > 0)
			put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
		if (round > 0)
			put_frame(&out, NGHTTP2_HEADERS, 0, 1, BYTES(part, sizeof(part)));
		for (int i = 0; round == 2 && i < 2000; i++)
			put_frame(&out, NGHTTP2_CONTINUATION, 0, 1, BYTES(part, 0));
		client_send(fd, buf_bytes(&out));
		got = client_read_all(fd);
		CHECK(has_goaway(&got, &code) || round == 2);
		buf_deinit(&got);
		buf_deinit(&out);
	}
	CHECK_INT(client_get(&f, "/hello"), 200);
	http_fixture_close(&f);
}

TEST(h2, an_idle_connection_gets_goaway)
{
	struct http_fixture f = { .config = { .idle_ms = 1000 } };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_get(&c, "/hello");
	h2_client_wait_closed(&c, 1);
	h2_client_wait_eof(&c);
	CHECK(c.goaway);
	CHECK_INT(c.goaway_code, NGHTTP2_NO_ERROR);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, a_drain_sends_goaway_and_completes_streams)
{
	struct http_fixture f = { 0 };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_get(&c, "/drain"); /* Answers after the drain began. */
	h2_client_get(&c, "/later");
	h2_client_wait_eof(&c);
	CHECK(c.goaways >= 1); /* The client's session stops listening after its last stream. */
	CHECK_INT(c.goaway_code, NGHTTP2_NO_ERROR);
	CHECK_INT(c.streams[0].status, 200);
	CHECK_INT(c.streams[1].status, 200);
	CHECK_INT(c.closed, 2);
	h2_client_close(&c);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 0);
}

/* The second GOAWAY, with the true last stream, comes when the PING behind the first is answered.
 */
TEST(h2, a_drain_accepts_requests_that_were_already_sent)
{
	uint8_t drain[] = { 0x82, 0x86, 0x41, 1, 'x', 0x44, 6, '/', 'd', 'r', 'a', 'i', 'n' };
	uint8_t hello[] = { 0x82, 0x86, 0x41, 1, 'x', 0x44, 6, '/', 'h', 'e', 'l', 'l', 'o' };
	static const char first[] = "\0\0\x08\x07\0\0\0\0\0\x7f\xff\xff\xff\0\0\0\0";
	static const char second[] = "\0\0\x08\x07\0\0\0\0\0\0\0\0\3\0\0\0\0";
	struct http_fixture f = { 0 };
	struct buf out = { 0 }, got = { 0 }, rest;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	put_preface(&out);
	put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
	put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM, 1,
		  BYTES(drain, sizeof(drain)));
	client_send(fd, buf_bytes(&out));
	client_read_until(fd, &got, "drain"); /* The PING. */
	buf_reset(&out);
	put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM, 3,
		  BYTES(hello, sizeof(hello)));
	put_frame(&out, NGHTTP2_PING, NGHTTP2_FLAG_ACK, 0, BYTES("drain\0\0\1", 8));
	client_send(fd, buf_bytes(&out));
	rest = client_read_all(fd);
	buf_add(&got, rest.data, rest.len);
	CHECK(memmem(got.data, got.len, first, sizeof(first) - 1) != NULL);
	CHECK(memmem(got.data, got.len, second, sizeof(second) - 1) != NULL);
	CHECK_INT(f.requests, 2);
	buf_deinit(&rest);
	buf_deinit(&got);
	buf_deinit(&out);
	http_fixture_close(&f);
	CHECK_INT(f.failures, 0);
}

TEST(h2, the_loss_of_the_connection_ends_all_exchanges)
{
	struct http_fixture f = { 0 };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	for (int i = 0; i < 100; i++)
		h2_client_get(&c, i % 2 == 0 ? "/stream" : "/hold");
	h2_client_flush(&c);
	wait_for(&f.requests, 100);
	h2_client_close(&c);
	wait_for(&f.failures, 100);
	CHECK_INT(f.last_code, ERR_CLOSED);
	http_fixture_close(&f);
}

TEST(h2, line_ends_in_header_values_are_removed)
{
	struct http_fixture f = { 0 };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_get(&c, "/inject");
	h2_client_wait_closed(&c, 1);
	CHECK_INT(c.streams[0].status, 200);
	CHECK_STR(c.streams[0].header, "x-repeat: a  x-evil: 1    HTTP/1.1 200 OK");
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(h2, an_incomplete_preface_is_http_1)
{
	struct http_fixture f = { 0 };
	struct buf got;
	int fd;

	http_fixture_open(&f);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("P"));
	client_send(fd, BYTES_STR("RI * HTTP/2.0\r\n\r\nXX\r\n\r\n"));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "505");
	buf_deinit(&got);
	fd = client_connect(&f);
	client_send(fd, BYTES_STR("P"));
	client_send(fd, BYTES_STR("OST /sum HTTP/1.0\r\ncontent-length: 0\r\n\r\n"));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "200");
	buf_deinit(&got);
	http_fixture_close(&f);
}

/* Frames of random types, flags, lengths and contents behind a good beginning. */
TEST(h2, random_frames_are_handled)
{
	struct http_fixture f = { .config = { .header_ms = 1000 } };
	struct rng rng;

	rng_seed(&rng, 5550123);
	http_fixture_open(&f);
	for (int i = 0; i < 1000; i++) {
		uint8_t block[] = { 0x83, 0x86, 0x41, 1, 'x', 0x44, 4, '/', 's', 'u', 'm' };
		struct buf out = { 0 }, got;
		int fd = client_connect(&f);

		put_preface(&out);
		if (rng_chance(&rng, 950))
			put_frame(&out, NGHTTP2_SETTINGS, 0, 0, none);
		put_frame(&out, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 1,
			  BYTES(block, sizeof(block)));
		for (uint64_t n = rng_below(&rng, 8); n > 0; n--) {
			uint8_t payload[64];
			size_t len = rng_below(&rng, sizeof(payload));

			for (size_t k = 0; k < len; k++)
				payload[k] = rng_chance(&rng, 500) ? 0 : (uint8_t)rng_u64(&rng);
			put_frame(&out, (uint8_t)rng_below(&rng, 12), (uint8_t)rng_u64(&rng),
				  rng_chance(&rng, 100) ? (uint32_t)rng_u64(&rng)
							: (uint32_t)rng_below(&rng, 8),
				  BYTES(payload, len));
		}
		if (rng_chance(&rng, 300))
			out.data[rng_range(&rng, 24, out.len - 1)] = (uint8_t)rng_u64(&rng);
		client_send(fd, buf_bytes(&out));
		shutdown(fd, SHUT_WR);
		got = client_read_all(fd);
		buf_deinit(&got);
		buf_deinit(&out);
	}
	CHECK_INT(client_get(&f, "/hello"), 200);
	http_fixture_close(&f);
}
