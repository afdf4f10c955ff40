/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of gRPC: our client against our server, over real sockets, on two loops; and raw HTTP/2
 * where a client must misbehave.
 */
#include <unistd.h>

#include "base/cause/cause.h"
#include "base/limits.h"
#include "proto/out/grpc/reflection_v1.pb-c.h"
#include "tests/unit/net/fixture.h"
#include "tests/unit/net/grpc_service.h"
#include "tests/unit/net/http/h2_client.h"

static const struct grpc_service *const services[] = { &test_service };

static void server_open(struct http_fixture *f)
{
	f->grpc = grpc_server_new(services, 1, NULL);
	http_fixture_open(f);
}

static void server_close(struct http_fixture *f)
{
	http_fixture_close(f);
	grpc_server_free(f->grpc);
	CHECK_INT(service_dones, service_calls);
}

/* One call on a connection of its own. */
static void call_once(const struct http_fixture *f, struct test_call *t, const char *method,
		      uint64_t timeout_ms, const char *text)
{
	struct caller c;

	caller_open(&c, f->address, NULL, NULL);
	caller_call(&c, t, method, timeout_ms, text, true);
	while (t->status == -2) /* on_writable stops the loop too. */
		caller_run(&c);
	caller_close(&c);
}

TEST(grpc, unary_calls_are_answered)
{
	struct http_fixture f = { 0 };
	struct test_call t[4] = { 0 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t[0], "Echo", 0, "hello", true);
	caller_call(&c, &t[1], "Later", 5000, "later", true);
	caller_call(&c, &t[2], "Fail", 0, "x", true);
	caller_call(&c, &t[3], "Echo", 0, "", true); /* A message without bytes. */
	caller_run(&c);
	CHECK_INT(t[0].status, 0);
	CHECK_INT(t[0].messages, 1);
	CHECK_STR(t[0].first, "hello");
	CHECK_INT(t[1].status, 0);
	CHECK_STR(t[1].first, "later");
	CHECK_INT(t[2].status, 9);
	CHECK_INT(t[2].code, ERR_PRECONDITION);
	CHECK(t[2].cause == CAUSE(DiskFull));
	CHECK_INT(t[2].messages, 0);
	CHECK_STR(t[2].error, "not 100% good: \xc3\xa9\n");
	CHECK_INT(t[3].status, 0);
	CHECK_INT(t[3].messages, 1);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, unknown_methods_have_the_error_of_grpc_go)
{
	static const struct {
		const char *path, *want;
	} cases[] = {
		{ "/test.Echo/Nothing", "unknown method Nothing for service test.Echo" },
		{ "/test.Other/Echo", "unknown service test.Other" },
		{ "/a/b/c", "unknown service a/b" },
		{ "/test.Echo/", "unknown method  for service test.Echo" },
		{ "/nothing", "malformed method name: \"/nothing\"" },
	};
	struct http_fixture f = { 0 };

	server_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct test_call t = { 0 };

		call_once(&f, &t, cases[i].path, 0, "x");
		CHECK_INT(t.status, 12);
		CHECK_STR(t.error, cases[i].want);
	}
	server_close(&f);
}

TEST(grpc, streams_from_the_server_arrive_in_order)
{
	struct http_fixture f = { 0 };
	struct test_call t[3] = { 0 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t[0], "Download", 0, "20000 100", true);
	caller_call(&c, &t[1], "Download", 0, "40 300000", true);
	caller_call(&c, &t[2], "Download", 0, "0 0", true);
	caller_run(&c);
	CHECK_INT(t[0].status, 0);
	CHECK_INT(t[0].messages, 20000);
	CHECK_INT(strncmp(t[0].first, "00000000", 8), 0);
	CHECK_INT(strncmp(t[0].last, "00019999", 8), 0);
	CHECK_INT(t[1].messages, 40);
	CHECK_INT(strncmp(t[1].last, "00000039", 8), 0);
	CHECK_INT(t[2].status, 0);
	CHECK_INT(t[2].messages, 0);
	caller_close(&c);
	server_close(&f);
}

/* More than the windows take: the client waits for on_writable. */
static void check_upload(const char *method, int count, size_t size)
{
	struct http_fixture f = { 0 };
	struct test_call t = { 0 };
	struct caller c;
	char *text = mem_zalloc(size + 1);
	char want[60];

	memset(text, 'u', size);
	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t, method, 0, NULL, false);
	for (int i = 0; i < count; i++) {
		if (!caller_send(&t, text)) {
			int before = t.writable;

			while (t.writable == before)
				caller_run(&c);
		}
	}
	grpc_client_half_close(t.call);
	caller_run(&c);
	snprintf(want, sizeof(want), "%d %zu", count, (size_t)count * size);
	CHECK_STR(t.error, "");
	CHECK_STR(t.first, want);
	caller_close(&c);
	server_close(&f);
	free(text);
}

TEST(grpc, streams_to_the_server_arrive)
{
	check_upload("Upload", 10000, 100);
	check_upload("Upload", 20, 1000 * 1000);
	check_upload("Upload", 0, 0);
}

TEST(grpc, a_paused_call_takes_one_message_at_a_time)
{
	check_upload("Slow", 50, 10);
	check_upload("Slow", 20, 200 * 1000);
}

TEST(grpc, both_sides_stream)
{
	struct http_fixture f = { 0 };
	struct test_call t = { 0 };
	struct caller c;
	char text[60];

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t, "Chat", 0, NULL, false);
	for (int i = 1; i <= 100; i++) {
		snprintf(text, sizeof(text), "m%d", i);
		t.stop_at = i;
		caller_send(&t, text);
		caller_run(&c); /* Until it is back. */
		CHECK_STR(t.last, text);
	}
	t.stop_at = 0;
	for (int i = 0; i < 5000; i++)
		caller_send(&t, text);
	grpc_client_half_close(t.call);
	caller_run(&c);
	CHECK_INT(t.status, 0);
	CHECK_INT(t.messages, 5100);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, deadlines_end_calls_on_both_sides)
{
	struct http_fixture f = { 0 };
	struct test_call t = { 0 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	/* Long enough for the call to reach a server that is slow to start. */
	caller_call(&c, &t, "Hold", 1000, "x", true);
	caller_run(&c);
	CHECK_INT(t.status, 4);
	CHECK_INT(t.code, ERR_TIMEOUT);
	CHECK_STR(t.error, "context deadline exceeded");
	wait_for(&service_dones, 1);
	caller_close(&c);
	server_close(&f);
}

/* The server keeps the deadline also when the client does not; also while its output is stuck. */
TEST(grpc, the_server_keeps_the_deadline_itself)
{
	static const uint8_t x[] = { 0, 0, 0, 0, 3, 0x0a, 1, 'x' };
	static const uint8_t much[] = { 0,   0,   0,   0,   14,  0x0a, 12,  '9', '9', '9',
					'9', '9', ' ', '1', '0', '0',  '0', '0', '0' };
	const nghttp2_settings_entry settings[] = { { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
						      1000 } };
	const nghttp2_nv headers[] = {
		{ (uint8_t *)"content-type", (uint8_t *)"application/grpc", 12, 16, 0 },
		{ (uint8_t *)"grpc-timeout", (uint8_t *)"30m", 12, 3, 0 },
	};
	struct http_fixture f = { 0 };
	struct h2_client c;

	server_open(&f);
	h2_client_open(&c, &f, settings, 1);
	h2_client_request(&c, "POST", "/test.Echo/Hold", headers, 2, BYTES(x, sizeof(x)), false);
	h2_client_wait_closed(&c, 1);
	CHECK_INT(c.streams[0].status, 200);
	CHECK_INT(c.streams[0].error_code, 0);
	nghttp2_session_set_local_window_size(c.session, 0, 0, 1000);
	h2_client_request(&c, "POST", "/test.Echo/Download", headers, 2, BYTES(much, sizeof(much)),
			  true);
	nghttp2_session_set_local_window_size(c.session, 0, c.streams[1].id, 0);
	h2_client_wait_closed(&c, 2);
	wait_for(&service_dones, 2);
	h2_client_close(&c);
	server_close(&f);
}

TEST(grpc, a_cancel_reaches_the_server)
{
	struct http_fixture f = { 0 };
	struct test_call t[2] = { { .cancel_at = 10 }, { 0 } };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t[0], "Download", 0, "1000000 1000", true);
	caller_run(&c);
	CHECK_INT(t[0].status, 1);
	CHECK_INT(t[0].messages, 10);
	CHECK_STR(t[0].error, "context canceled");
	wait_for(&service_dones, 1);
	/* Cancelled before anything was sent, then the connection is used on. */
	caller_call(&c, &t[1], "Hold", 0, "x", false);
	grpc_client_cancel(t[1].call);
	CHECK_INT(t[1].status, -2); /* Not from inside the call. */
	caller_run(&c);
	CHECK_INT(t[1].status, 1);
	caller_call(&c, &t[1], "Echo", 0, "y", true);
	caller_run(&c);
	CHECK_INT(t[1].status, 0);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, the_server_may_end_a_stream_first)
{
	struct http_fixture f = { 0 };
	struct test_call t = { .stop_at = 1 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t, "Quit", 0, "a", false);
	caller_run(&c);
	CHECK_STR(t.first, "a");
	caller_send(&t, "quit");
	caller_send(&t, "b");
	caller_run(&c);
	CHECK_INT(t.status, 10);
	CHECK_STR(t.error, "had enough");
	CHECK_INT(t.messages, 1);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, messages_have_a_limit)
{
	size_t max = (size_t)LIMIT_GRPC_MESSAGE_BYTES;
	char *text = mem_zalloc(max + 1);
	struct http_fixture f = { 0 };
	struct test_call t = { 0 };
	char want[100];

	memset(text, 'x', max);
	server_open(&f);
	call_once(&f, &t, "Echo", 0, text); /* Tag and length come on top. */
	CHECK_INT(t.status, 8);
	snprintf(want, sizeof(want), "grpc: received message larger than max (%zu vs. %zu)",
		 max + 5, max);
	CHECK_STR(t.error, want);
	call_once(&f, &t, "Upload", 0, text);
	CHECK_INT(t.status, 8);
	text[max - 5] = '\0';
	call_once(&f, &t, "Echo", 0, text);
	CHECK_STR(t.error, "");
	CHECK_INT(t.status, 0);
	CHECK_INT(t.bytes, max);
	free(text);
	server_close(&f);
}

/* Requests that our client never sends. The answer's grpc-status is read from the raw header block, so
 * only HTTP's side is checked here and the rest by the interop checks; an x-grpc-status header
 * would be no gRPC. */
struct raw_answer {
	int http_status;
	char grpc_status[8];
	char grpc_message[200];
};

static int on_raw_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
			 size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
			 void *user_data)
{
	struct raw_answer *a = user_data;
	struct bytes n = BYTES(name, name_len);

	if (bytes_eq_str(n, ":status"))
		a->http_status = atoi((const char *)value);
	else if (bytes_eq_str(n, "grpc-status"))
		snprintf(a->grpc_status, sizeof(a->grpc_status), "%.*s", (int)value_len,
			 (const char *)value);
	else if (bytes_eq_str(n, "grpc-message"))
		snprintf(a->grpc_message, sizeof(a->grpc_message), "%.*s", (int)value_len,
			 (const char *)value);
	return 0;
}

static int on_raw_close(nghttp2_session *session, int32_t id, uint32_t error_code, void *user_data)
{
	return nghttp2_session_terminate_session(session, NGHTTP2_NO_ERROR);
}

struct raw_call {
	const char *method, *path, *type, *encoding, *timeout;
	struct bytes body;
	int want_http;
	const char *want_status, *want_message;
};

static ssize_t read_raw(nghttp2_session *session, int32_t id, uint8_t *buf, size_t len,
			uint32_t *flags, nghttp2_data_source *source, void *user_data)
{
	const struct raw_call *r = source->ptr;

	CHECK(r->body.len <= len);
	if (r->body.len > 0)
		memcpy(buf, r->body.data, r->body.len);
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	return (ssize_t)r->body.len;
}

static void check_raw(const struct http_fixture *f, const struct raw_call *r)
{
	struct h2_client c = { .fd = client_connect(f) };
	nghttp2_session_callbacks *callbacks;
	nghttp2_data_provider body = { .source.ptr = (void *)r, .read_callback = read_raw };
	struct raw_answer a = { 0 };
	nghttp2_nv nva[8];
	size_t n = 0;
	const struct {
		const char *name, *value;
	} headers[] = {
		{ ":method", r->method == NULL ? "POST" : r->method },
		{ ":scheme", "http" },
		{ ":authority", "x" },
		{ ":path", r->path == NULL ? "/test.Echo/Echo" : r->path },
		{ "content-type", r->type },
		{ "grpc-encoding", r->encoding },
		{ "grpc-timeout", r->timeout },
	};

	for (size_t i = 0; i < ARRAY_SIZE(headers); i++) {
		if (headers[i].value != NULL)
			nva[n++] =
				(nghttp2_nv){ (uint8_t *)headers[i].name,
					      (uint8_t *)headers[i].value, strlen(headers[i].name),
					      strlen(headers[i].value), 0 };
	}
	nghttp2_session_callbacks_new(&callbacks);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_raw_header);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_raw_close);
	CHECK_INT(nghttp2_session_client_new(&c.session, callbacks, &a), 0);
	nghttp2_session_callbacks_del(callbacks);
	nghttp2_submit_settings(c.session, 0, NULL, 0);
	CHECK(nghttp2_submit_request(c.session, NULL, nva, n, &body, NULL) > 0);
	h2_client_wait_eof(&c);
	h2_client_close(&c);
	if (a.http_status != r->want_http || strcmp(a.grpc_status, r->want_status) != 0 ||
	    strcmp(a.grpc_message, r->want_message) != 0)
		test_fail(__FILE__, __LINE__,
			  "answer %d, status \"%s\", message \"%s\"; want %d \"%s\" \"%s\"",
			  a.http_status, a.grpc_status, a.grpc_message, r->want_http,
			  r->want_status, r->want_message);
}

#define GRPC    "application/grpc"
#define MESSAGE BYTES("\0\0\0\0\3\x0a\1x", 8)

TEST(grpc, odd_requests_get_the_status_that_grpc_go_gives)
{
	static const struct raw_call cases[] = {
		{ .type = GRPC,
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = GRPC "+proto",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = GRPC ";x=y",
		  .encoding = "identity",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = GRPC,
		  .timeout = "5S",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		/* Two messages for a unary method: the second is ignored. */
		{ .type = GRPC,
		  .body = BYTES("\0\0\0\0\3\x0a\1x\0\0\0\0\0", 13),
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = "text/plain", .want_http = 415, .want_status = "", .want_message = "" },
		{ .type = GRPC "x", .want_http = 415, .want_status = "", .want_message = "" },
		{ .want_http = 415, .want_status = "", .want_message = "" },
		{ .type = GRPC,
		  .method = "PUT",
		  .want_http = 405,
		  .want_status = "",
		  .want_message = "" },
		{ .type = GRPC,
		  .encoding = "gzip",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "12",
		  .want_message =
			  "grpc: Decompressor is not installed for grpc-encoding \"gzip\"" },
		{ .type = GRPC,
		  .body = BYTES("\1\0\0\0\1x", 6),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "grpc: compressed flag set with identity or empty encoding" },
		{ .type = GRPC,
		  .timeout = "soon",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "malformed grpc-timeout: \"soon\"" },
		{ .type = GRPC,
		  .body = BYTES("\0\0\0\0\3\x0a\5x", 8),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "grpc: error unmarshalling request: proto: cannot parse invalid "
				  "wire-format data" },
		{ .type = GRPC,
		  .body = BYTES("\0\0\0\0\3\x0a", 6),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "unexpected EOF" },
		{ .type = GRPC,
		  .body = BYTES("\0\0", 2),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "unexpected EOF" },
		{ .type = GRPC,
		  .body = BYTES("", 0),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "cardinality violation: received no request message from "
				  "non-client-streaming RPC" },
		{ .type = GRPC,
		  .path = "/test.Echo/Upload",
		  .body = BYTES("", 0),
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = GRPC,
		  .path = "/test.Echo/Upload",
		  .body = BYTES("\0\0\0\0\1\xff", 6),
		  .want_http = 200,
		  .want_status = "13",
		  .want_message = "grpc: error unmarshalling request: proto: cannot parse invalid "
				  "wire-format data" },
		{ .type = GRPC,
		  .path = "/test.Echo/Nested",
		  .body = BYTES("\0\0\0\0\0", 5),
		  .want_http = 200,
		  .want_status = "0",
		  .want_message = "" },
		{ .type = GRPC,
		  .path = "/test.Echo/N%",
		  .body = MESSAGE,
		  .want_http = 200,
		  .want_status = "12",
		  .want_message = "unknown method N%25 for service test.Echo" },
	};
	struct http_fixture f = { 0 };

	server_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		check_raw(&f, &cases[i]);
	server_close(&f);
}

/* 512 calls at a time, each started from the end of another. */
static int to_start;

static void on_loop_done(struct grpc_client_call *call, int status, const struct err *e);
static const struct grpc_client_call_ops loop_ops = { .on_done = on_loop_done };

static void start_one(struct caller *c)
{
	Text t = GRPC__HEALTH__V1__HEALTH_CHECK_REQUEST__INIT;
	struct grpc_client_call *call =
		grpc_client_call(c->client, "/test.Echo/Echo", 10000, &loop_ops, c);

	t.service = (char *)"some text";
	CHECK(call != NULL);
	grpc_client_send(call, &t.base);
	grpc_client_half_close(call);
	to_start -= 1;
	c->under_way += 1;
	loop_timer_start(&c->limit, 30000); /* A slow machine passes as long as calls end. */
}

static void on_loop_done(struct grpc_client_call *call, int status, const struct err *e)
{
	struct caller *c = grpc_client_call_data(call);

	CHECK_INT(status, 0);
	c->under_way -= 1;
	if (to_start > 0)
		start_one(c);
	else if (c->under_way == 0)
		loop_stop(c->loop);
}

TEST(grpc, many_calls_at_a_time)
{
	struct http_fixture f = { 0 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	to_start = 20000;
	for (int i = 0; i < 512; i++)
		start_one(&c);
	caller_run(&c);
	CHECK_INT(service_calls, 20000);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, more_calls_than_streams_wait_for_their_turn)
{
	struct http_fixture f = { 0 };
	struct test_call *t = mem_zalloc(3000 * sizeof(*t));
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	for (int i = 0; i < 3000; i++)
		caller_call(&c, &t[i], "Later", 0, "x", true);
	caller_run(&c);
	for (int i = 0; i < 3000; i++)
		CHECK_INT(t[i].status, 0);
	for (int i = 0; i < 3000; i++)
		caller_call(&c, &t[i], "Hold", 20, "x", true); /* Most never begin. */
	caller_run(&c);
	for (int i = 0; i < 3000; i++)
		CHECK_INT(t[i].status, 4);
	caller_close(&c);
	server_close(&f);
	free(t);
}

TEST(grpc, the_loss_of_the_connection_ends_all_calls)
{
	struct http_fixture f = { .grace_ms = 1 };
	struct test_call t[20] = { 0 }, echo = { .stop_at = 1 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	for (size_t i = 0; i < ARRAY_SIZE(t); i++)
		caller_call(&c, &t[i], i % 2 == 0 ? "Hold" : "Upload", 0, "x", i % 2 == 0);
	caller_call(&c, &echo, "Echo", 0, "x", true);
	loop_run(c.loop); /* Until the answer to the last call. */
	wait_for(&service_calls, ARRAY_SIZE(t) + 1);
	server_close(&f); /* Grace of a millisecond: cut. */
	caller_run_until_down(&c);
	CHECK(c.down_failed);
	for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
		CHECK_INT(t[i].status, 14);
		CHECK_INT(t[i].code, ERR_UNAVAILABLE);
	}
	caller_close(&c);
}

TEST(grpc, a_connection_that_cannot_be_made_ends_its_calls)
{
	struct test_call t = { 0 };
	struct caller c;
	char path[200];

	snprintf(path, sizeof(path), "unix:%s/none", test_dir());
	caller_open(&c, path, NULL, NULL);
	caller_call(&c, &t, "Echo", 0, "x", true);
	caller_run_until_down(&c);
	CHECK_INT(t.status, 14);
	CHECK(c.down_failed);
	CHECK(strstr(c.down_message, path) != NULL);
	caller_close(&c);
}

TEST(grpc, closing_the_client_cancels_its_calls)
{
	struct http_fixture f = { 0 };
	struct test_call t[2] = { 0 };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t[0], "Hold", 0, "x", true);
	grpc_client_close(c.client);
	caller_call(&c, &t[1], "Hold", 0, "x", true); /* Too late. */
	CHECK_INT(t[0].status, -2);
	caller_run_until_down(&c);
	CHECK(!c.down_failed);
	CHECK_INT(t[0].status, 1);
	CHECK(t[1].status == 14 || t[1].status == 1);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, a_drain_lets_calls_end_and_then_the_connection)
{
	struct http_fixture f = { 0 };
	struct test_call t[3] = { { .stop_at = 1 } };
	struct caller c;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &t[0], "Chat", 0, "up", false);
	caller_run(&c);
	CHECK_STR(t[0].first, "up");
	caller_call(&c, &t[1], "Later", 0, "x", true);
	grpc_client_half_close(t[0].call);
	http_fixture_drain(&f);
	caller_run_until_down(&c);
	CHECK_STR(c.down_message + strlen("connection to ") + strlen(f.address),
		  " lost: the server closes the connection");
	CHECK_INT(t[0].status, 0);
	CHECK_INT(t[1].status, 0);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, calls_over_tls_know_the_peer)
{
	static const char *const alpn[] = { "h2", "http/1.1", NULL };
	static const char *const sans[] = { "IP:127.0.0.1", NULL };
	struct http_fixture f = { 0 };
	struct test_call t[2] = { 0 };
	struct tls *client;
	struct caller c;

	make_ca("ca");
	make_cert("ca", "server",
		  &(struct pki_request){ .common_name = "server", .sans = sans, .server = true });
	make_cert("ca", "client", &(struct pki_request){ .common_name = "client", .client = true });
	f.config.listener.tls = make_tls("ca", "server", true, alpn);
	client = make_tls("ca", "client", false, alpn);
	server_open(&f);
	caller_open(&c, f.address, client, "127.0.0.1");
	caller_call(&c, &t[0], "Echo", 0, "hello", true);
	caller_call(&c, &t[1], "Download", 0, "100 100000", true);
	caller_run(&c);
	CHECK_STR(t[0].error, "");
	CHECK_STR(t[0].first, "hello");
	CHECK_INT(t[1].status, 0);
	CHECK_INT(t[1].messages, 100);
	caller_close(&c);
	tls_unref(client);
	server_close(&f);
	tls_unref(f.config.listener.tls);
}

/* ---- health ---- */

static int health_of(const struct test_call *t)
{
	return t->packed.len == 0 ? 0 : t->packed.data[1]; /* status = 1, or the default. */
}

TEST(grpc, health_can_be_read_and_watched)
{
	struct http_fixture f = { 0 };
	struct test_call t = { 0 }, w = { .stop_at = 1 };
	struct caller c;

	server_open(&f);
	call_once(&f, &t, "/grpc.health.v1.Health/Check", 0, "");
	CHECK_INT(t.status, 0);
	call_once(&f, &t, "/grpc.health.v1.Health/Check", 0, "no.Such");
	CHECK_INT(t.status, 5);
	CHECK_STR(t.error, "unknown service");

	caller_open(&c, f.address, NULL, NULL);
	caller_call(&c, &w, "/grpc.health.v1.Health/Watch", 0, "test.Echo", true);
	caller_run(&c);
	CHECK_INT(health_of(&w),
		  GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN);
	w.stop_at = 2;
	grpc_server_set_health(f.grpc, "test.Echo", true);
	caller_run(&c);
	CHECK_INT(health_of(&w), GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING);
	w.stop_at = 3;
	grpc_server_set_health(f.grpc, "", false); /* Another's. */
	grpc_server_set_health(f.grpc, "test.Echo", false);
	caller_run(&c);
	CHECK_INT(health_of(&w),
		  GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__NOT_SERVING);
	for (int i = 0; i < 1000; i++) /* Changes while the watcher goes away. */
		grpc_server_set_health(f.grpc, "test.Echo", i % 2 == 0);
	grpc_client_cancel(w.call);
	caller_run(&c);
	for (int i = 0; i < 1000; i++)
		grpc_server_set_health(f.grpc, "test.Echo", i % 2 == 0);
	caller_close(&c);
	server_close(&f);
}

/* ---- reflection ---- */

typedef Grpc__Reflection__V1__ServerReflectionRequest Question;
typedef Grpc__Reflection__V1__ServerReflectionResponse Answer;

struct reflection_client {
	struct loop *loop;
	Answer *answer;
	int status;
};

static void on_answer(struct grpc_client_call *call, struct bytes packed)
{
	struct reflection_client *a = grpc_client_call_data(call);

	a->answer = grpc__reflection__v1__server_reflection_response__unpack(NULL, packed.len,
									     packed.data);
	CHECK(a->answer != NULL);
	loop_stop(a->loop);
}

static void on_asked(struct grpc_client_call *call, int status, const struct err *e)
{
	struct reflection_client *a = grpc_client_call_data(call);

	a->status = status;
	loop_stop(a->loop);
}

static Answer *send_question(struct reflection_client *a, struct grpc_client_call *call,
			     Question *q)
{
	if (a->answer != NULL)
		grpc__reflection__v1__server_reflection_response__free_unpacked(a->answer, NULL);
	a->answer = NULL;
	grpc_client_send(call, &q->base);
	loop_run(a->loop);
	CHECK(a->answer != NULL);
	return a->answer;
}

static void check_reflection(const char *path)
{
	static const struct grpc_client_call_ops ops = { .on_message = on_answer,
							 .on_done = on_asked };
	struct http_fixture f = { 0 };
	struct reflection_client a = { 0 };
	struct grpc_client_call *call;
	struct caller c;
	Question q = GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__INIT;

	server_open(&f);
	caller_open(&c, f.address, NULL, NULL);
	a.loop = c.loop;
	call = grpc_client_call(c.client, path, 0, &ops, &a);

	q.message_request_case =
		GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_LIST_SERVICES;
	q.list_services = (char *)"";
	CHECK_INT(send_question(&a, call, &q)->list_services_response->n_service, 4);
	CHECK_STR(a.answer->list_services_response->service[0]->name, "test.Echo");

	q.message_request_case =
		GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_FILE_CONTAINING_SYMBOL;
	q.file_containing_symbol = (char *)"grpc.health.v1.Health.Check";
	CHECK_INT(send_question(&a, call, &q)->file_descriptor_response->n_file_descriptor_proto,
		  1);
	q.file_containing_symbol = (char *)"no.Such";
	CHECK_INT(send_question(&a, call, &q)->error_response->error_code, 5);
	CHECK_STR(a.answer->error_response->error_message, "Symbol not found: no.Such");

	q.message_request_case =
		GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST_FILE_BY_FILENAME;
	q.file_by_filename = (char *)"grpc/reflection_v1.proto";
	CHECK_INT(send_question(&a, call, &q)->file_descriptor_response->n_file_descriptor_proto,
		  1);
	CHECK_STR(a.answer->original_request->file_by_filename, "grpc/reflection_v1.proto");
	q.file_by_filename = (char *)"none.proto";
	CHECK_STR(send_question(&a, call, &q)->error_response->error_message,
		  "File not found: none.proto");

	grpc__reflection__v1__server_reflection_response__free_unpacked(a.answer, NULL);
	a.answer = NULL;
	a.status = -1;
	q.message_request_case =
		GRPC__REFLECTION__V1__SERVER_REFLECTION_REQUEST__MESSAGE_REQUEST__NOT_SET;
	grpc_client_send(call, &q.base);
	loop_run(c.loop);
	CHECK_INT(a.status, 3);
	caller_close(&c);
	server_close(&f);
}

TEST(grpc, reflection_answers)
{
	check_reflection("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo");
	check_reflection("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo");
}
