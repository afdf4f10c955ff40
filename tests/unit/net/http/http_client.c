/* SPDX-License-Identifier: Apache-2.0 */
/* The HTTP client, over one end of a socket pair: callbacks for given responses.
 */
#include "net/http/http_client.h"

#include <sys/socket.h>
#include <unistd.h>

#include "tests/lib/test.h"

struct test_request {
	struct http_request request;
	struct loop *loop;
	struct buf said; /* The transcript. */
};

static struct test_request *of(struct http_request *r)
{
	return container_of(r, struct test_request, request);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	buf_printf(&of(r)->said, "%d", status);
	for (size_t i = 0; i < n; i++)
		buf_printf(&of(r)->said, " %.*s=%.*s", (int)headers[i].name.len,
			   (const char *)headers[i].name.data, (int)headers[i].value.len,
			   (const char *)headers[i].value.data);
	buf_add_byte(&of(r)->said, '|');
	if (status == 302)
		http_request_cancel(r);
}

static void on_body(struct http_request *r, struct bytes part)
{
	buf_add(&of(r)->said, part.data, part.len);
	buf_add_byte(&of(r)->said, '|');
	if (bytes_eq_str(part, "stop"))
		http_request_cancel(r);
}

static void on_done(struct http_request *r, const struct err *e)
{
	buf_add_str(&of(r)->said, e == NULL ? "done" : err_code_name(e->code));
	loop_stop(of(r)->loop);
}

static void on_conn_close(struct conn *conn, const struct err *e)
{
	loop_stop(((struct test_request *)conn_data(conn))->loop);
}

static void on_upgraded(struct http_request *r, const struct http_header *headers, size_t n,
			struct conn *conn, struct bytes rest)
{
	static const struct conn_ops ops = { .on_close = on_conn_close };

	buf_printf(&of(r)->said, "upgraded, %.*s", (int)rest.len, (const char *)rest.data);
	conn_set(conn, &ops, of(r));
	conn_abort(conn);
}

static bool lenient;

/* The transcript of a request whose answer is this text and then the end. */
static const char *read_response(struct test_request *a, const char *method, struct bytes answer,
				 bool may_upgrade)
{
	const struct http_request_ops ops = { .on_header = on_header,
					      .on_body = on_body,
					      .on_done = on_done,
					      .on_upgraded = may_upgrade ? on_upgraded : NULL };
	int ends[2];

	*a = (struct test_request){ .loop = loop_new("client") };
	CHECK_INT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	CHECK_INT(write(ends[1], answer.data, answer.len), answer.len);
	CHECK_INT(shutdown(ends[1], SHUT_WR), 0);
	a->request = (struct http_request){ .connected = ends[0],
					    .host = "a.b",
					    .method = method,
					    .path = "/x",
					    .body = BYTES_STR("{}"),
					    .lenient = lenient,
					    .ops = &ops };
	CHECK_OK(http_request_start(a->loop, &a->request));
	loop_run(a->loop);
	close(ends[1]);
	loop_free(a->loop);
	buf_add_byte(&a->said, 0);
	return (const char *)a->said.data;
}

TEST(http_client, only_a_lenient_request_accepts_sloppy_responses)
{
	static const char *const answers[] = {
		"HTTP/1.0 200\n\nok",
		"HTTP/1.0   200 OK\r\n\r\nok",
		"HTTP/1.2 200 OK\r\n\r\nok",
		("HTTP/1.1 200 OK\r\ncontent-length: 2\r\ntransfer-encoding: chunked\r\n\r\n"
		 "2\r\nok\r\n0\r\n\r\n"),
	};
	struct test_request a;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(answers); i++) {
		const char *got;

		lenient = i % 2 == 0;
		got = read_response(&a, "GET", BYTES_STR(answers[i / 2]), false);
		CHECK_INT(strstr(got, "|ok|done") != NULL, lenient);
		buf_deinit(&a.said);
	}
}

TEST(http_client, a_response_has_ordered_callbacks_or_an_error)
{
	static const struct {
		const char *method, *answer, *want;
	} cases[] = {
		{ "GET", "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nX-A: b c\r\n\r\nok",
		  "200 content-length=2 x-a=b c|ok|done" },
		{ "GET", "HTTP/1.1 200 OK\r\nx-empty:\r\n\r\nuntil the end",
		  "200 x-empty=|until the end|done" },
		{ "GET",
		  "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\nab\r\n0\r\nx: "
		  "y\r\n\r\n",
		  "200 transfer-encoding=chunked|ab|done" },
		{ "HEAD", "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n",
		  "200 content-length=2|done" },
		{ "POST", "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n",
		  "204|done" },
		{ "GET", "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nab",
		  "200 content-length=5|ab|UNAVAILABLE" },
		{ "GET", "HTTP/1.1 104 Later\r\n\r\nHTTP/1.1 200 OK\r\n\r\nab", "200|ab|done" },
		{ "GET", "HTTP/1.1 199 Odd\r\ncontent-length: 2\r\n\r\nab", "PROTOCOL" },
		/* The callbacks cancel these two, while more input has been read already. */
		{ "GET", "HTTP/1.1 302 Found\r\ncontent-length: 2\r\n\r\nab",
		  "302 content-length=2|CANCELED" },
		{ "GET",
		  "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n"
		  "4\r\nstop\r\n2\r\nab\r\n0\r\n\r\n",
		  "200 transfer-encoding=chunked|stop|CANCELED" },
		{ "GET", "HTTP/1.1 204 OK\r\nconnection: upgrade\r\nupgrade: h2\r\n\r\n",
		  "204 connection=upgrade upgrade=h2|done" },
		{ "GET", "", "UNAVAILABLE" },
		{ "GET", "SSH-2.0-x\r\n", "PROTOCOL" },
		{ "GET", "HTTP/1.1 600 Odd\r\ncontent-length: 0\r\n\r\n", "PROTOCOL" },
		{ "GET", "HTTP/1.1 099 Odd\r\ncontent-length: 0\r\n\r\n", "PROTOCOL" },
		{ "GET", "HTTP/1.1 101 Yes\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n",
		  "PROTOCOL" },
	};
	struct test_request a;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const char *got =
			read_response(&a, cases[i].method, BYTES_STR(cases[i].answer), false);

		if (strcmp(got, cases[i].want) != 0)
			test_fail(__FILE__, __LINE__, "%s: \"%s\", want \"%s\"", cases[i].answer,
				  got, cases[i].want);
		buf_deinit(&a.said);
	}
}

TEST(http_client, an_upgrade_passes_on_the_connection_and_buffered_bytes)
{
	struct test_request a;

	CHECK_STR(read_response(&a, "GET",
				BYTES_STR("HTTP/1.1 101 Yes\r\nconnection: upgrade\r\nupgrade: "
					  "x\r\n\r\nrest"),
				true),
		  "upgraded, rest");
	buf_deinit(&a.said);
}

TEST(http_client, headers_have_a_limit)
{
	scoped_buf answer = { 0 };
	struct test_request a;

	buf_add_str(&answer, "HTTP/1.1 200 OK\r\n");
	for (int i = 0; i < 200; i++)
		buf_printf(&answer, "x-%d: y\r\n", i);
	buf_add_str(&answer, "\r\n");
	CHECK_STR(read_response(&a, "GET", buf_bytes(&answer), false), "PROTOCOL");
	buf_deinit(&a.said);
}

TEST(http_client, line_ends_cannot_start_a_second_request)
{
	static const struct {
		const char *method, *path, *host, *name, *value;
		bool sent;
	} cases[] = {
		{ "GET", "/x", "a.b", "x-a", "b\tc \xc3\xa4", true },
		{ "GET", "/x?y=%0d%0a", "[::1]:80", "x-a", "", true },
		{ "GET", "/x HTTP/1.1\r\nhost: y\r\n\r\nGET /z", "a.b", "x-a", "b", false },
		{ "GET", "/x\n", "a.b", "x-a", "b", false },
		{ "GET", "", "a.b", "x-a", "b", false },
		{ "GET /", "/x", "a.b", "x-a", "b", false },
		{ "GET", "/x", "a.b\r\nx: y", "x-a", "b", false },
		{ "GET", "/x", "a.b", "x-a", "b\r\nx: y", false },
		{ "GET", "/x", "a.b", "x-a", "b\x7f", false },
		{ "GET", "/x", "a.b", "x-a: y\r\nx", "b", false },
		{ "GET", "/x", "a.b", "", "b", false },
	};
	static const struct http_request_ops ops = { .on_header = on_header,
						     .on_body = on_body,
						     .on_done = on_done };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct test_request a = { .loop = loop_new("client") };
		const struct http_header header = { BYTES_STR(cases[i].name),
						    BYTES_STR(cases[i].value) };
		char sent[200];
		int ends[2];

		CHECK_INT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
		a.request = (struct http_request){ .connected = ends[0],
						   .host = cases[i].host,
						   .method = cases[i].method,
						   .path = cases[i].path,
						   .headers = &header,
						   .header_count = 1,
						   .ops = &ops };
		if (cases[i].sent) {
			CHECK_INT(shutdown(ends[1], SHUT_WR), 0);
			CHECK_OK(http_request_start(a.loop, &a.request));
			loop_run(a.loop);
		} else {
			CHECK_ERR(http_request_start(a.loop, &a.request), ERR_BAD_REQUEST);
			/* The socket was taken, and nothing was written. */
			CHECK_INT(read(ends[1], sent, sizeof(sent)), 0);
		}
		close(ends[1]);
		loop_free(a.loop);
		buf_deinit(&a.said);
	}
}
