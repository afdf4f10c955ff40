/* SPDX-License-Identifier: Apache-2.0 */
/* Pacing changes nothing but the time at which input is parsed. It begins after the first request. */
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/net/http/h2_client.h"

#define GET(path) "GET " path " HTTP/1.1\r\nHost: a\r\n"

static int connect_paced(struct http_fixture *f)
{
	scoped_buf got = { 0 };
	int fd;

	http_fixture_open(f);
	fd = client_connect(f);
	client_send(fd, BYTES_STR(GET("/hello") "\r\n"));
	client_read_until(fd, &got, "hello");
	return fd;
}

TEST(http_pace, pipelined_requests_before_the_end_of_input_are_answered)
{
	struct http_fixture f = { .paced = true };
	int fd = connect_paced(&f);
	scoped_buf sent = { 0 };
	scoped_buf got = { 0 };

	for (int i = 0; i < 300; i++)
		buf_printf(&sent, GET("%s") "X: %0300d\r\n\r\n", i % 50 == 0 ? "/later" : "/hello",
			   i);
	client_send(fd, buf_bytes(&sent));
	shutdown(fd, SHUT_WR);
	got = client_read_all(fd);
	close(fd);
	http_fixture_close(&f);
	CHECK_INT(f.requests, 301);
	CHECK_INT(f.failures, 0);
}

TEST(http_pace, an_upgrade_gets_what_was_not_parsed_yet)
{
	struct http_fixture f = { .paced = true };
	int fd = connect_paced(&f);
	scoped_free char *rest = mem_printf("<%030000d", 7);
	scoped_free char *sent = mem_printf(
		GET("/upgrade") "connection: Upgrade\r\nupgrade: echo\r\n\r\n%s", rest + 1);
	scoped_buf got = { 0 };

	client_send(fd, BYTES_STR(sent));
	client_read_until(fd, &got, rest);
	client_send(fd, BYTES_STR("more"));
	client_read_until(fd, &got, "7more");
	close(fd);
	http_fixture_close(&f);
}

TEST(http_pace, a_large_body_arrives_over_http2)
{
	static uint8_t body[1 << 20];
	struct http_fixture f = { .paced = true };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_request(&c, "POST", "/sum", NULL, 0, BYTES(body, sizeof(body)), false);
	h2_client_wait_closed(&c, 1);
	CHECK_INT(c.streams[0].status, 200);
	CHECK_INT(f.body_bytes, sizeof(body));
	h2_client_close(&c);
	http_fixture_close(&f);
}
