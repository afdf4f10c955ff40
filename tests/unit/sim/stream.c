/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of the simulated connections: two hosts, each with a loop.
 */
#include "tests/sim/stream.h"

#include <stdio.h>

#include "tests/lib/test.h"

struct end {
	struct loop *loop;
	struct stream_host *host;
	struct conn *conn; /* NULL: not open, or closed. */
	struct buf got;
	int opened, ended, closed;
	enum err_code code;
};

static struct world *w;
static struct end server, client;
static struct listener *listener;

static void on_open(struct conn *conn)
{
	struct end *e = conn_data(conn);

	e->conn = conn;
	e->opened++;
}

static void on_data(struct conn *conn, struct bytes data)
{
	struct end *e = conn_data(conn);

	CHECK(loop_is_current(e->loop));
	buf_add(&e->got, data.data, data.len);
}

static void on_eof(struct conn *conn)
{
	struct end *e = conn_data(conn);

	e->ended++;
	conn_close(conn);
}

static void on_close(struct conn *conn, const struct err *error)
{
	struct end *e = conn_data(conn);

	e->conn = NULL;
	e->closed++;
	e->code = error == NULL ? ERR_OK : error->code;
}

static const struct conn_ops ops = {
	.on_open = on_open, .on_data = on_data, .on_eof = on_eof, .on_close = on_close
};

static bool on_accept(void *data, struct conn *conn)
{
	conn_set(conn, &ops, data);
	return true;
}

static void begin(struct end *e, const char *name, const char *ip)
{
	e->host = e->host != NULL ? e->host : stream_host_new(ip);
	e->loop = world_loop_new(w, name);
	stream_host_adopt(e->host, e->loop);
}

static void listen(void)
{
	struct listener_config config = { .on_accept = on_accept, .data = &server };

	CHECK_OK(address_parse("10.0.0.1:1", &config.address));
	CHECK_OK(listener_open(server.loop, &config, &listener));
}

static void dial(void)
{
	struct address to;
	struct conn *conn;

	CHECK_OK(address_parse("10.0.0.1:1", &to));
	CHECK_OK(conn_connect(client.loop, &to, stream_identity("c", "o", "h2"), NULL, 1000, &ops,
			      &client, &conn));
}

/* What a killed process held is lost with it. Only here, where it is less than a process, is that a
 * leak. */
__attribute__((visibility("default"))) const char *__lsan_default_suppressions(void);
__attribute__((visibility("default"))) const char *__lsan_default_options(void);

const char *__lsan_default_options(void)
{
	return "print_suppressions=0";
}

const char *__lsan_default_suppressions(void)
{
	return "leak:stream_identity\nleak:packet_new\nleak:listener_open\n";
}

static void setup(void)
{
	w = world_new(test_seed());
	stream_init(w);
	begin(&server, "server", "10.0.0.1");
	begin(&client, "client", "10.0.0.2");
	listen();
}

static void run(uint64_t ms)
{
	world_run_until(w, world_now_ms(w) + ms);
}

static void teardown(void)
{
	world_loop_kill(server.loop);
	world_loop_kill(client.loop);
	stream_host_crash(server.host, false);
	stream_host_crash(client.host, false);
	buf_deinit(&server.got);
	buf_deinit(&client.got);
	world_free(w);
}

TEST(stream, bytes_arrive_in_order_and_complete)
{
	size_t sent = 0;

	setup();
	dial();
	run(10);
	CHECK(server.opened == 1 && client.opened == 1);
	CHECK_STR(conn_peer(server.conn)->common_name, "c");
	CHECK_STR(conn_alpn(server.conn), "h2");
	for (uint32_t i = 0; i < 100000; i++) {
		conn_write(client.conn, BYTES(&i, sizeof(i)));
		sent += sizeof(i);
		if (i % 5000 == 0)
			run(1);
	}
	run(100);
	CHECK_INT(server.got.len, sent);
	for (uint32_t i = 0; i < 100000; i++)
		CHECK(memcmp(server.got.data + i * sizeof(i), &i, sizeof(i)) == 0);
	conn_close(client.conn);
	run(100);
	CHECK(server.ended == 1 && server.closed == 1 && client.closed == 1);
	CHECK(server.code == ERR_OK && client.code == ERR_OK);
	teardown();
}

TEST(stream, a_paused_reader_stops_the_writer)
{
	static uint8_t part[50000];

	setup();
	dial();
	run(10);
	conn_pause(server.conn);
	for (int i = 0; i < 15; i++) {
		conn_write(client.conn, BYTES(part, sizeof(part)));
		run(5);
	}
	CHECK_INT(server.got.len, 0);
	CHECK(conn_write_pending(client.conn) > 0);
	conn_resume(server.conn);
	run(1000);
	CHECK_INT(server.got.len, 15 * sizeof(part));
	CHECK_INT(conn_write_pending(client.conn), 0);
	teardown();
}

TEST(stream, the_end_of_a_process_is_reported_and_that_of_a_machine_detected)
{
	setup();
	dial();
	run(10);
	world_loop_kill(server.loop);
	stream_host_crash(server.host, false);
	run(10);
	CHECK(client.closed == 1 && client.code == ERR_CLOSED);
	dial(); /* The machine runs, but nothing listens. */
	run(10);
	CHECK(client.closed == 2 && client.code == ERR_CLOSED);
	begin(&server, "again", "");
	listen();
	dial();
	run(10);
	CHECK_INT(client.opened, 2);
	conn_set_liveness(client.conn, (struct conn_liveness){ .dead_after_ms = 3000 });
	world_loop_kill(server.loop);
	stream_host_crash(server.host, true);
	run(1000);
	CHECK_INT(client.closed, 2);
	run(5000);
	CHECK(client.closed == 3 && client.code == ERR_TIMEOUT);
	dial();
	run(2000);
	CHECK(client.closed == 4 && client.code == ERR_TIMEOUT);
	teardown();
}

TEST(stream, data_sent_during_a_partition_arrives_after_it)
{
	setup();
	dial();
	run(10);
	stream_cut(server.host, client.host, true);
	conn_write(client.conn, BYTES_STR("late"));
	run(1000);
	CHECK_INT(server.got.len, 0);
	stream_cut(server.host, client.host, false);
	run(1000);
	CHECK(bytes_eq_str(buf_bytes(&server.got), "late"));
	CHECK_INT(client.closed, 0);
	teardown();
}
