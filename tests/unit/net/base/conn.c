/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of connections without TLS, on real sockets of the loopback: order and completeness of
 * bytes, backpressure, ends of all kinds.
 */
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "net/conn/conn_impl.h"
#include "net/conn/name_lookup.h"
#include "tests/unit/net/fixture.h"

TEST(conn, addresses_have_one_text_form)
{
	static const struct {
		const char *text, *want; /* NULL: refused. */
	} cases[] = {
		{ "127.0.0.1:80", "127.0.0.1:80" },
		{ "[::1]:65535", "[::1]:65535" },
		{ "[0:0::1]:0", "[::1]:0" },
		{ "unix:/run/a b", "unix:/run/a b" },
		{ "unix:@name", "unix:@name" },
		{ "", NULL },
		{ "127.0.0.1", NULL },
		{ "localhost:80", NULL },
		{ "127.0.0.1:", NULL },
		{ "127.0.0.1:65536", NULL },
		{ "127.0.0.1:+1", NULL },
		{ "127.0.0.1:000080", NULL },
		{ "::1:80", NULL },
		{ "[::1]", NULL },
		{ "[::1]80", NULL },
		{ "[::1", NULL },
		{ "[]:80", NULL },
		{ "[aaaa:aaaa:aaaa:aaaa:aaaa:aaaa:aaaa:aaaa:aaaa:aaaa]:80", NULL },
		{ "unix:", NULL },
	};
	char long_path[200] = "unix:/";
	struct address a;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		if (cases[i].want == NULL) {
			CHECK_ERR(address_parse(cases[i].text, &a), ERR_INVALID);
			continue;
		}
		CHECK_OK(address_parse(cases[i].text, &a));
		CHECK_STR(a.text, cases[i].want);
	}
	memset(long_path + 6, 'x', 102 + 5);
	CHECK_ERR(address_parse(long_path, &a), ERR_INVALID);
}

/* Echo. The client writes in two pieces before it is connected, and closes when all came back. */

static void echo_client(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_DATA && end->got.len == 11)
		conn_close(end->conn);
}

static void check_echo(const char *address)
{
	struct fixture f = { .server_script = echo, .client_script = echo_client };
	struct end *client;

	CHECK_OK(address_parse(address, &f.listen.address));
	fixture_open(&f);
	client = fixture_connect(&f, NULL, NULL);
	conn_write(client->conn, BYTES_STR("hello "));
	conn_write(client->conn, BYTES_STR("world"));
	CHECK_INT(conn_write_pending(client->conn), 11);
	fixture_run(&f, 2);
	CHECK(bytes_eq_str(buf_bytes(&client->got), "hello world"));
	CHECK(bytes_eq_str(buf_bytes(&f.server[0].got), "hello world"));
	CHECK_INT(f.server[0].seen[ON_DATA], 1); /* Two writes of a turn left as one. */
	CHECK(!client->failed);
	CHECK(!f.server[0].failed);
	fixture_close(&f);
}

TEST(conn, echo_over_ipv4)
{
	check_echo("127.0.0.1:0");
}

TEST(conn, echo_over_ipv6)
{
	check_echo("[::1]:0");
}

/* ---- both ends of a socket pair on one loop ---- */

struct talk {
	struct loop *loop;
	struct buf got;
	int open;
};

static void talk_open(struct conn *conn)
{
}

static void talk_data(struct conn *conn, struct bytes data)
{
	struct talk *t = conn_data(conn);

	buf_add(&t->got, data.data, data.len);
	if (t->got.len == 5)
		conn_close(conn);
}

static void talk_close(struct conn *conn, const struct err *e)
{
	struct talk *t = conn_data(conn);

	if (--t->open == 0)
		loop_stop(t->loop);
}

TEST(conn, a_socket_pair_can_be_adopted)
{
	static const struct conn_ops ops = { .on_open = talk_open,
					     .on_data = talk_data,
					     .on_close = talk_close };
	struct talk t = { .loop = loop_new("talk"), .open = 2 };
	struct conn *ends[2];
	int pair[2];

	CHECK_INT(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair), 0);
	for (size_t i = 0; i < 2; i++)
		CHECK_OK(conn_adopt(t.loop, pair[i], NULL, NULL, 0, &ops, &t, &ends[i]));
	conn_write(ends[0], BYTES_STR("hello"));
	loop_run(t.loop);
	CHECK(bytes_eq_str(buf_bytes(&t.got), "hello"));
	buf_deinit(&t.got);
	loop_free(t.loop);
}

/* ---- names ---- */

struct found {
	struct loop *loop;
	char address[128], error[256];
};

static void on_found(void *data, const struct address *to, const struct err *e)
{
	struct found *f = data;

	snprintf(f->address, sizeof(f->address), "%s", to == NULL ? "" : to->text);
	snprintf(f->error, sizeof(f->error), "%s", e == NULL ? "" : e->message);
	loop_stop(f->loop);
}

TEST(conn, host_names_are_resolved)
{
	struct found f = { .loop = loop_new("names") };

	CHECK_OK(name_lookup(f.loop, "127.0.0.1", 443, on_found, &f));
	loop_run(f.loop);
	CHECK_STR(f.address, "127.0.0.1:443");
	CHECK_STR(f.error, "");
	CHECK_OK(name_lookup(f.loop, "no host at all", 443, on_found, &f));
	loop_run(f.loop);
	CHECK_STR(f.address, "");
	CHECK(strncmp(f.error, "lookup no host at all: ", 23) == 0);
	loop_free(f.loop);
}

TEST(conn, echo_over_a_unix_socket)
{
	char address[256];
	struct stat st;
	struct fixture f = { 0 };

	snprintf(address, sizeof(address), "unix:%s/s", test_dir());
	check_echo(address);
	CHECK(stat(address + 5, &st) != 0); /* Removed. */
	CHECK_OK(address_parse(address, &f.listen.address));
	fixture_open(&f);
	CHECK_INT(stat(address + 5, &st), 0);
	CHECK_INT(st.st_mode & 0777, 0600);
	fixture_close(&f);
}

TEST(conn, stale_unix_socket_is_replaced)
{
	struct fixture f = { 0 }, second = { 0 };
	struct listener *l;
	char moved[110], path[100];

	CHECK(snprintf(path, sizeof(path), "%s/s", test_dir()) < (int)sizeof(path));
	snprintf(moved, sizeof(moved), "%s/moved", test_dir());
	snprintf(f.listen.address.text, sizeof(f.listen.address.text), "unix:%s", path);
	second.listen.address = f.listen.address;
	fixture_open(&f);
	CHECK_ERR(listener_open(f.loop, &f.listen, &l), ERR_IO); /* The address is in use. */
	CHECK_INT(rename(path, moved),
		  0); /* The close does not find its file: it stays, as after a crash. */
	fixture_close(&f);
	CHECK_INT(rename(moved, path), 0);
	fixture_open(&second);
	fixture_connect(&second, NULL, NULL);
	conn_close(second.client[0].conn);
	fixture_close(&second);
}

/* Bulk: many megabytes in both directions at once, pulled by on_writable, with blobs between
 * copies. */

#define BULK_BYTES (6 * 1024 * 1024)
#define BULK_PIECE (100 * 1000)

static uint8_t pattern(size_t position)
{
	return (uint8_t)(position * 31 + position / 251);
}

static void send_bulk(struct end *end)
{
	while (end->position < BULK_BYTES &&
	       conn_write_pending(end->conn) < (size_t)LIMIT_CONNECTION_WRITE_BYTES / 2) {
		size_t len = min(BULK_PIECE, BULK_BYTES - end->position);
		struct blob *blob = blob_new_uninit(len);
		size_t third = len / 3;

		for (size_t i = 0; i < len; i++)
			blob->data[i] = pattern(end->position + i);
		conn_write(end->conn, BYTES(blob->data, third));
		conn_write_blob(end->conn, blob, third, len - third - 10);
		conn_write_blob(end->conn, blob, len - 10, 10); /* Small: copied. */
		blob_unref(blob);
		end->position += len;
	}
}

static void resume(struct loop_timer *timer)
{
	conn_resume(container_of(timer, struct end, timer)->conn);
}

static void bulk(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_OPEN || event == ON_WRITABLE) {
		send_bulk(end);
	} else if (event == ON_DATA && end->is_server && end->seen[ON_DATA] % 50 == 3) {
		/* A slow reader. */
		conn_pause(end->conn);
		end->timer.fn = resume;
		loop_timer_start(&end->timer, 2);
	}
	if (event == ON_DATA && end->got.len == BULK_BYTES && end->position == BULK_BYTES &&
	    !end->is_server && end->f->server[0].got.len == BULK_BYTES)
		conn_close(end->conn);
	else if (event == ON_DATA && end->is_server && end->got.len == BULK_BYTES &&
		 end->f->client[0].got.len == BULK_BYTES)
		conn_close(end->conn);
}

static void check_bulk(struct end *end)
{
	CHECK_INT(end->got.len, BULK_BYTES);
	for (size_t i = 0; i < BULK_BYTES; i++) {
		if (end->got.data[i] != pattern(i))
			test_fail(__FILE__, __LINE__, "byte %zu differs", i);
	}
	CHECK(end->seen[ON_WRITABLE] > 1);
	CHECK(!end->failed);
}

TEST(conn, bulk_in_both_directions_with_a_slow_reader)
{
	struct fixture f = { .server_script = bulk, .client_script = bulk };

	fixture_open(&f);
	fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 2);
	check_bulk(&f.server[0]);
	check_bulk(&f.client[0]);
	fixture_close(&f);
}

/* A writer that ignores the limit is disconnected; a single write may have any size. */

static void write_without_end(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t piece[64 * 1024];
	size_t pending = conn_write_pending(end->conn);

	if (event != ON_OPEN)
		return;
	for (int i = 0; i < 100; i++)
		conn_write(end->conn, BYTES(piece, sizeof(piece)));
	CHECK(pending <= (size_t)LIMIT_CONNECTION_WRITE_BYTES + sizeof(piece));
	CHECK_INT(conn_write_pending(end->conn), 0);
}

TEST(conn, writer_that_ignores_the_limit_is_disconnected)
{
	struct fixture f = { .server_script = write_without_end };

	fixture_open(&f);
	fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 2);
	CHECK(f.server[0].failed);
	CHECK_INT(f.server[0].code, ERR_TOO_LARGE);
	fixture_close(&f);
}

/* on_writable fires once each time the queue was half full, and not otherwise. */

static void write_half_then_little(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t big[600 * 1000];

	if (event == ON_OPEN)
		conn_write(end->conn, BYTES(big, sizeof(big)));
	else if (event == ON_WRITABLE)
		conn_write(end->conn, BYTES_STR("x"));
}

static void leave_at_the_last_byte(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_DATA && end->got.len == 600 * 1000 + 1)
		conn_close(end->conn);
}

TEST(conn, writable_fires_once_each_time)
{
	struct fixture f = { .server_script = write_half_then_little,
			     .client_script = leave_at_the_last_byte };

	fixture_open(&f);
	fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 2);
	CHECK_INT(f.server[0].seen[ON_WRITABLE], 1);
	CHECK_INT(f.client[0].seen[ON_WRITABLE], 0);
	fixture_close(&f);
}

static void write_big(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN)
		return;
	buf_reserve(&end->got, BULK_BYTES);
	memset(end->got.data, 'x', BULK_BYTES);
	conn_write(end->conn, BYTES(end->got.data, BULK_BYTES));
	conn_close(end->conn);
}

TEST(conn, queued_data_arrives_before_the_end)
{
	struct fixture f = { .server_script = write_big };

	fixture_open(&f);
	fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 2);
	CHECK(!f.server[0].failed);
	CHECK_INT(f.client[0].got.len, BULK_BYTES);
	CHECK(!f.client[0].failed);
	fixture_close(&f);
}

/* The server closes without reading what came: its last bytes still arrive. */
static void answer_and_close(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_OPEN) {
		conn_pause(end->conn);
		conn_write(end->conn, BYTES_STR("too large"));
		conn_close(end->conn);
		conn_close(end->conn);
		conn_write(end->conn, BYTES_STR("dropped"));
	}
}

static void write_much(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t piece[300 * 1000];

	if (event == ON_OPEN)
		conn_write(end->conn, BYTES(piece, sizeof(piece)));
}

TEST(conn, unread_input_does_not_reset_the_connection_at_close)
{
	for (int i = 0; i < 20; i++) {
		struct fixture f = { .server_script = answer_and_close,
				     .client_script = write_much };

		fixture_open(&f);
		fixture_connect(&f, NULL, NULL);
		fixture_run(&f, 2);
		CHECK(bytes_eq_str(buf_bytes(&f.client[0].got), "too large"));
		CHECK(!f.client[0].failed);
		CHECK(!f.server[0].failed);
		CHECK_INT(f.server[0].seen[ON_DATA], 0);
		fixture_close(&f);
	}
}

/* ---- half-open ---- */

static void answer_at_eof(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_EOF) {
		conn_write(end->conn, BYTES_STR("answer"));
		conn_close(end->conn);
	}
}

TEST(conn, half_closed_peer_still_gets_its_answer)
{
	struct fixture f = { .server_script = answer_at_eof, .keep_half_open = true };
	char reply[16] = "";
	int fd;

	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	CHECK_INT(send(fd, "question", 8, 0), 8);
	shutdown(fd, SHUT_WR);
	loop_thread_start(f.loop);
	CHECK_INT(TEMP_FAILURE_RETRY(recv(fd, reply, sizeof(reply), MSG_WAITALL)), 6);
	CHECK_STR(reply, "answer");
	close(fd);
	loop_thread_join(f.loop);
	CHECK_INT(f.server[0].seen[ON_EOF], 1);
	CHECK(bytes_eq_str(buf_bytes(&f.server[0].got), "question"));
	CHECK(!f.server[0].failed);
	fixture_close(&f);
}

TEST(conn, without_on_eof_the_end_of_the_peer_closes)
{
	struct fixture f = { .server_script = echo };
	char reply[16] = "";
	int fd;

	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	CHECK_INT(send(fd, "echo", 4, 0), 4);
	shutdown(fd, SHUT_WR);
	loop_thread_start(f.loop);
	CHECK_INT(TEMP_FAILURE_RETRY(recv(fd, reply, sizeof(reply), MSG_WAITALL)), 4);
	close(fd);
	loop_thread_join(f.loop);
	CHECK(!f.server[0].failed);
	fixture_close(&f);
}

TEST(conn, reset_by_the_peer_is_an_error)
{
	struct fixture f = { 0 };
	struct linger reset = { .l_onoff = 1 };
	int fd;

	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
	CHECK_INT(send(fd, "x", 1, 0), 1);
	loop_thread_start(f.loop);
	close(fd);
	loop_thread_join(f.loop);
	CHECK(f.server[0].failed);
	CHECK_INT(f.server[0].code, ERR_CLOSED);
	fixture_close(&f);
}

/* Abort from inside each callback: on_close once, nothing after it (the fixture checks both). */

static enum event abort_in;

static void abort_script(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t big[700 * 1000];

	if (event == ON_OPEN && abort_in == ON_WRITABLE)
		conn_write(end->conn, BYTES(big, sizeof(big)));
	if (event != abort_in)
		return;
	conn_abort(end->conn);
	conn_abort(end->conn);
	conn_close(end->conn);
	conn_pause(end->conn);
	conn_resume(end->conn);
	conn_write(end->conn, BYTES_STR("dropped"));
	CHECK_INT(conn_write_pending(end->conn), 0);
}

static void provoke(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN)
		return;
	conn_write(end->conn, BYTES_STR("x"));
	if (abort_in == ON_EOF || abort_in == ON_CLOSE)
		conn_close(end->conn);
}

TEST(conn, abort_in_each_callback)
{
	for (int event = ON_ACCEPT; event < EVENT_COUNT; event++) {
		struct fixture f = { .server_script = abort_script,
				     .client_script = provoke,
				     .keep_half_open = event == ON_EOF };

		abort_in = (enum event)event;
		fixture_open(&f);
		fixture_connect(&f, NULL, NULL);
		fixture_run(&f, 2);
		CHECK_INT(f.server[0].seen[event], 1);
		if (event != ON_CLOSE) {
			CHECK(f.server[0].failed);
			CHECK_INT(f.server[0].code, ERR_CANCELED);
		}
		fixture_close(&f);
	}
}

/* ---- connecting ---- */

TEST(conn, refused_connection_is_an_error)
{
	struct fixture f = { 0 };
	struct end *client;

	fixture_open(&f);
	listener_close(f.listener, NULL,
		       NULL); /* The listener is closed; its address is still known. */
	client = fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 1);
	CHECK(client->failed);
	CHECK_INT(client->code, ERR_CLOSED); /* Nothing listens. */
	CHECK_INT(client->seen[ON_OPEN], 0);
	loop_free(f.loop);
}

TEST(conn, abort_while_connecting)
{
	struct fixture f = { .refuse = true };

	fixture_open(&f);
	conn_abort(fixture_connect(&f, NULL, NULL)->conn);
	conn_close(fixture_connect(&f, NULL, NULL)->conn);
	fixture_run(&f, 2);
	CHECK_INT(f.client[0].seen[ON_OPEN], 0);
	CHECK_INT(f.client[0].code, ERR_CANCELED);
	CHECK(!f.client[1].failed);
	fixture_close(&f);
}

/* ---- listening ---- */

static void close_when_third(struct end *end, enum event event, struct bytes data)
{
	/* The third is closed by the server; only then do the others leave. */
	if (event == ON_CLOSE && end->number == 2) {
		conn_close(end->f->client[0].conn);
		conn_close(end->f->client[1].conn);
	}
}

TEST(conn, newest_connection_above_the_limit_is_closed)
{
	struct fixture f = { .listen.max_connections = 2, .client_script = close_when_third };

	fixture_open(&f);
	for (int i = 0; i < 3; i++)
		fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 5);
	CHECK_INT(f.servers, 2);
	/* A connection can be accepted again. */
	fixture_connect(&f, NULL, NULL);
	f.client_script = NULL;
	conn_write(f.client[3].conn, BYTES_STR("x"));
	f.server_script = write_big;
	fixture_run(&f, 7);
	CHECK_INT(f.servers, 3);
	fixture_close(&f);
}

TEST(conn, accept_may_refuse)
{
	struct fixture f = { .refuse = true };

	fixture_open(&f);
	fixture_connect(&f, NULL, NULL);
	fixture_run(&f, 1);
	CHECK_INT(f.servers, 0);
	fixture_close(&f);
}

TEST(conn, listeners_share_an_address_and_one_may_be_bound_early)
{
	struct fixture f = { .listen = { .shared = true, .freebind = true } };
	struct listener_config config;
	struct listener *second, *early;

	fixture_open(&f);
	config = f.listen;
	CHECK_OK(address_parse(listener_address(f.listener), &config.address));
	CHECK_OK(listener_open(f.loop, &config, &second));
	CHECK_STR(listener_address(second), listener_address(f.listener));
	/* A documentation address, which is not routed (RFC 5737). */
	CHECK_OK(address_parse("192.0.2.77:0", &config.address));
	CHECK_OK(listener_open(f.loop, &config, &early));
	config.freebind = false;
	CHECK_ERR(listener_open(f.loop, &config, &early), ERR_IO);
	CHECK_OK(address_parse(listener_address(f.listener), &config.address));
	config.shared = false;
	CHECK_ERR(listener_open(f.loop, &config, &early), ERR_IO);
	listener_close(second, NULL, NULL);
	listener_close(early, NULL, NULL);
	fixture_close(&f);
}

TEST(conn, the_options_of_a_socket_follow_from_its_policy)
{
	static const struct {
		struct conn_liveness policy;
		struct tcp_timeouts want;
	} rows[] = {
		{ { 0 }, { 0, 0, 3, 0 } },
		{ { .dead_after_ms = 500 }, { 1, 1, 3, 500 } },
		{ { .dead_after_ms = 20000 }, { 6, 1, 18, 20000 } },
		{ { .dead_after_ms = 30000, .allows_pauses = true }, { 10, 2, 15, 0 } },
		{ { .dead_after_ms = 20000, .is_watched = true }, { 1, 1, 20, 20000 } },
		{ { .dead_after_ms = 600000, .allows_pauses = true, .is_watched = true },
		  { 1, 1, 127, 0 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct tcp_timeouts got = conn_liveness_timeouts(rows[i].policy);

		CHECK_INT(got.keepalive_s, rows[i].want.keepalive_s);
		CHECK_INT(got.repeat_s, rows[i].want.repeat_s);
		CHECK_INT(got.keepalives, rows[i].want.keepalives);
		CHECK_INT(got.user_timeout_ms, rows[i].want.user_timeout_ms);
	}
}

static int read_tcp_option(int fd, int option)
{
	socklen_t len = sizeof(int);
	int value = -1;

	CHECK(getsockopt(fd, IPPROTO_TCP, option, &value, &len) == 0);
	return value;
}

TEST(conn, a_policy_leaves_nothing_of_the_one_before)
{
	scoped_fd fd = socket(AF_INET, SOCK_STREAM, 0);

	conn_liveness_apply(fd,
			    (struct conn_liveness){ .dead_after_ms = 9000, .is_watched = true });
	CHECK_INT(read_tcp_option(fd, TCP_USER_TIMEOUT), 9000);
	conn_liveness_apply(fd, CONN_LIVENESS_OF_STREAMS);
	CHECK_INT(read_tcp_option(fd, TCP_USER_TIMEOUT), 0);
	CHECK_INT(read_tcp_option(fd, TCP_KEEPINTVL), 2);
	CHECK_INT(read_tcp_option(fd, TCP_KEEPCNT), 15);
}

/* A peer that takes nothing: what we sent stays unacknowledged in its window, the kernel gives up
 * after the time we set. */
static void talk_to_the_dead(struct end *end, enum event event, struct bytes data)
{
	static const uint8_t piece[64 * 1024];

	if (event == ON_OPEN)
		conn_set_liveness(end->conn, (struct conn_liveness){ .dead_after_ms = 300 });
	if (event != ON_OPEN && event != ON_WRITABLE)
		return;
	while (conn_write_pending(end->conn) < (size_t)LIMIT_CONNECTION_WRITE_BYTES / 2)
		conn_write(end->conn, BYTES(piece, sizeof(piece)));
}

TEST(conn, dead_peer_is_detected)
{
	struct fixture f = { .server_script = talk_to_the_dead };
	int fd;

	fixture_open(&f);
	f.closes_expected = 1;
	fd = raw_connect(&f);
	loop_run(f.loop);
	CHECK(f.server[0].failed);
	CHECK_INT(f.server[0].code, ERR_TIMEOUT);
	close(fd);
	fixture_close(&f);
}
