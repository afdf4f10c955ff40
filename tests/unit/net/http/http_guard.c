/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that do not finish a request or do not read a response. */
#include <unistd.h>

#include "base/limits.h"
#include "tests/unit/net/grpc_service.h"
#include "tests/unit/net/http/h2_client.h"

static const nghttp2_settings_entry no_window = { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 0 };

TEST(http_guard, an_unfinished_request_gets_408_and_a_stream_continues)
{
	struct http_fixture f = { .config = { .wait_ms = 200 } };
	struct h2_client c;
	struct buf got;
	int fd;

	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_get(&c, "/stream");
	h2_client_get(&c, "/hold");
	h2_client_request(&c, "POST", "/sum", NULL, 0, BYTES_STR("{"), true);
	while (c.streams[2].status == 0)
		CHECK(h2_client_turn(&c));
	CHECK_INT(c.streams[2].status, 408);

	fd = client_connect(&f);
	client_send(fd, BYTES_STR("POST /sum HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n{"));
	got = client_read_all(fd);
	CHECK_STR(statuses(&got), "408");
	buf_deinit(&got);
	close(fd);

	h2_client_get(&c, "/hello");
	h2_client_wait_closed(&c, 2);
	CHECK_INT(c.streams[3].status, 200);
	CHECK(!c.streams[0].closed && !c.streams[1].closed);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(http_guard, a_response_that_is_not_read_is_aborted)
{
	struct http_fixture f = { .config = { .wait_ms = 200 } };
	struct h2_client c;

	http_fixture_open(&f);
	h2_client_open(&c, &f, &no_window, 1);
	h2_client_get(&c, "/hello");
	h2_client_wait_closed(&c, 1);
	CHECK_INT(c.streams[0].error_code, NGHTTP2_INTERNAL_ERROR);
	wait_for(&f.failures, 1);
	CHECK_INT(f.last_code, ERR_TIMEOUT);
	h2_client_close(&c);
	http_fixture_close(&f);
}

TEST(http_guard, a_grpc_message_has_a_deadline)
{
	static const struct grpc_service *const services[] = { &test_service };
	static const nghttp2_nv type = { (uint8_t *)"content-type", (uint8_t *)"application/grpc",
					 12, 16, 0 };
	struct http_fixture f = { .config = { .wait_ms = 200 } };
	scoped_free char *unary = mem_printf("/%s/Echo", test_service.name);
	const char *stream = NULL;
	struct h2_client c;

	for (size_t i = 0; i < test_service.method_count; i++) {
		if (test_service.methods[i].client_streaming)
			stream = test_service.methods[i].path;
	}
	f.grpc = grpc_server_new(services, 1, NULL);
	http_fixture_open(&f);
	h2_client_open(&c, &f, NULL, 0);
	h2_client_request(&c, "POST", stream, &type, 1, BYTES_STR(""), true);
	h2_client_request(&c, "POST", stream, &type, 1, BYTES("\0\0\0\1\0x", 6), true);
	h2_client_request(&c, "POST", unary, &type, 1, BYTES_STR(""), true);
	h2_client_wait_closed(&c, 2);
	CHECK(!c.streams[0].closed);
	CHECK_INT(c.streams[1].status, 408);
	CHECK_INT(c.streams[2].status, 408);
	h2_client_close(&c);
	http_fixture_close(&f);
	grpc_server_free(f.grpc);
}

TEST(http_guard, the_oldest_unclaimed_request_of_the_largest_source_gives_way)
{
	struct http_fixture f = { 0 };
	scoped_free char *half =
		mem_printf("/blob/%lld", (long long)LIMIT_HTTP_UNCLAIMED_BYTES / 2);
	struct h2_client c[2], modest;

	http_fixture_open(&f);
	h2_client_open(&modest, &f, &no_window, 1);
	h2_client_get(&modest, "/blob/1000");
	while (modest.streams[0].status == 0)
		CHECK(h2_client_turn(&modest));
	f.client_host = 1;
	for (int i = 0; i < 2; i++) {
		h2_client_open(&c[i], &f, &no_window, 1);
		h2_client_get(&c[i], half);
		while (c[i].streams[0].status == 0)
			CHECK(h2_client_turn(&c[i]));
	}
	h2_client_wait_eof(&c[0]);
	CHECK_INT(client_get(&f, "/hello"), 200);
	wait_for(&f.dones, 2);
	CHECK_INT(f.failures, 1);
	h2_client_close(&c[0]);
	h2_client_close(&c[1]);
	h2_client_close(&modest);
	http_fixture_close(&f);
}

TEST(http_guard, one_displacement_makes_room_for_many_requests)
{
	const long long bytes[] = { 300000, 600000, 1000, LIMIT_HTTP_UNCLAIMED_BYTES - 850000 };
	struct h2_client c[ARRAY_SIZE(bytes)];
	struct http_fixture f = { 0 };

	http_fixture_open(&f);
	for (size_t i = 0; i < ARRAY_SIZE(c); i++) {
		scoped_free char *path = mem_printf("/blob/%lld", bytes[i]);

		h2_client_open(&c[i], &f, &no_window, 1);
		h2_client_get(&c[i], path);
		while (c[i].streams[0].status == 0)
			CHECK(h2_client_turn(&c[i]));
	}
	CHECK_INT(client_get(&f, "/hello"), 200);
	wait_for(&f.dones, 3);
	CHECK_INT(f.failures, 2);
	for (size_t i = 0; i < ARRAY_SIZE(c); i++)
		h2_client_close(&c[i]);
	http_fixture_close(&f);
}

TEST(http_guard, a_control_character_is_found_anywhere_in_a_header)
{
	for (size_t at = 0; at < 19; at++) {
		for (int c = 0; c < 256; c++) {
			uint8_t text[] = "a ~~  b~ ~ cdefg ~h";

			text[at] = (uint8_t)c;
			CHECK_INT(http_value_is_clean(BYTES(text, 19)),
				  c == '\t' || (c >= 0x20 && c != 0x7f));
		}
	}
}
