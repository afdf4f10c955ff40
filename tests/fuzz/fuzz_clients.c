/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: what a server sends to our clients, on a simulated network. The first byte selects 'g' the
 * gRPC client, or else that of HTTP/1.1. A call ends exactly once, nothing follows, and it gets no
 * more content than was sent.
 */
#include "net/grpc/grpc.h"
#include "net/http/http_client.h"
#include "tests/fuzz/fuzz.h"
#include "tests/sim/stream.h"

#define SETTLE_MS 60000

static const struct address server = { "192.0.2.1:1" };
static struct world *world;
static struct loop *loop;
static struct bytes answer;
static size_t received, ends, downs;

static void on_open(struct conn *conn)
{
}

static void on_request(struct conn *conn, struct bytes data)
{
	conn_write(conn, answer);
	conn_close(conn);
}

static void on_close(struct conn *conn, const struct err *e)
{
}

static bool on_accept(void *data, struct conn *conn)
{
	static const struct conn_ops ops = { .on_open = on_open,
					     .on_data = on_request,
					     .on_close = on_close };

	conn_set(conn, &ops, NULL);
	return true;
}

/* The copy lets the sanitizer check the bytes. */
static void take_content(struct bytes part)
{
	scoped_buf copy = { 0 };

	buf_add(&copy, part.data, part.len);
	received += part.len;
	ASSERT(ends == 0 && received <= answer.len);
}

static void on_header(struct http_request *r, int status, const struct http_header *headers,
		      size_t n)
{
	for (size_t i = 0; i < n; i++) {
		take_content(headers[i].name);
		take_content(headers[i].value);
	}
}

static void on_body(struct http_request *r, struct bytes part)
{
	take_content(part);
}

static void on_done(struct http_request *r, const struct err *e)
{
	ends++;
}

static void call_http(void)
{
	static const struct http_request_ops ops = { on_header, on_body, on_done };
	struct http_request r = { .to = server, .method = "GET", .path = "/", .ops = &ops };

	ASSERT(http_request_start(loop, &r) == NULL);
	world_run_until(world, world_now_ms(world) + SETTLE_MS);
}

static void on_message(struct grpc_client_call *call, struct bytes packed)
{
	take_content(packed);
}

static void on_call_done(struct grpc_client_call *call, int grpc_status, const struct err *e)
{
	ends++;
}

static void on_down(void *data, const struct err *e)
{
	downs++;
}

static void call_grpc(void)
{
	static const struct grpc_client_call_ops ops = { on_message, on_call_done };
	const struct grpc_client_config config = { .address = server, .on_down = on_down };
	struct grpc_client *client;

	ASSERT(grpc_client_open(loop, &config, &client) == NULL);
	grpc_client_half_close(grpc_client_call(client, "/s/m", 0, &ops, NULL));
	world_run_until(world, world_now_ms(world) + SETTLE_MS);
	ASSERT(downs == 1);
}

static void open_server(void)
{
	const struct listener_config config = { .address = server, .on_accept = on_accept };
	struct listener *listener;

	world = world_new(1);
	loop = world_loop_new(world, "fuzz");
	stream_init(world);
	stream_host_adopt(stream_host_new("192.0.2.1"), loop);
	ASSERT(listener_open(loop, &config, &listener) == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size < 2)
		return 0;
	if (world == NULL)
		open_server();
	answer = BYTES(data + 1, size - 1);
	received = ends = downs = 0;
	if (data[0] == 'g')
		call_grpc();
	else
		call_http();
	ASSERT(ends == 1);
	return 0;
}
