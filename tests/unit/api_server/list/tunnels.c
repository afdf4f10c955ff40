/* SPDX-License-Identifier: Apache-2.0 */
/* api/server/session/tunnels.c, with socket pairs as control connections. */
#include "api/server/session/tunnels.h"

#include <sys/socket.h>
#include <unistd.h>

#include "base/limits.h"
#include "tests/lib/test.h"

struct rig {
	struct loop *loop;
	struct tunnels *table;
	const char *opening; /* The node whose connection is not in the table yet. */
	size_t open;
};

static void run_turn(struct rig *r)
{
	loop_stop(r->loop);
	loop_run(r->loop);
}

static void on_ended(void *owner)
{
	((struct rig *)owner)->open--;
}

static void on_open(struct conn *conn)
{
	struct rig *r = conn_data(conn);

	tunnels_add(r->table, r->opening, conn, on_ended, r);
	r->opening = NULL;
	r->open++;
}

/* Returns the node's end. */
static int open_control(struct rig *r, const char *node)
{
	static const struct conn_ops ops = { .on_open = on_open };
	struct conn *conn;
	int pair[2];

	CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) == 0);
	r->opening = node;
	CHECK_OK(conn_adopt(r->loop, pair[0], NULL, NULL, 0, &ops, r, &conn));
	while (r->opening != NULL)
		run_turn(r);
	return pair[1];
}

/* -1: the other end is closed. */
static int read_byte(struct rig *r, int fd)
{
	uint8_t byte;
	ssize_t n;

	while ((n = read(fd, &byte, 1)) < 0)
		run_turn(r);
	return n == 0 ? -1 : byte;
}

static void close_rig(struct rig *r)
{
	tunnels_abort(r->table, r);
	while (r->open > 0)
		run_turn(r);
	tunnels_free(r->table);
	loop_free(r->loop);
}

TEST(tunnels, a_ticket_is_good_once_and_only_for_its_node)
{
	struct rig r = { loop_new("test"), tunnels_new() };
	scoped_fd a = open_control(&r, "a");
	scoped_fd b = open_control(&r, "b");

	for (int i = 0; i < 300; i++) { /* Tickets wrap around. */
		scoped_fd caller = -1;
		scoped_fd taken = -1;
		uint8_t ticket;

		CHECK_OK(tunnels_dial(r.table, "a", &caller));
		CHECK_INT(write(caller, "x", 1), 1);
		ticket = (uint8_t)read_byte(&r, a);
		CHECK_INT(tunnels_take(r.table, "b", ticket), -1);
		CHECK_INT(tunnels_take(r.table, "c", ticket), -1);
		CHECK_INT(tunnels_take(r.table, "a", (uint8_t)(ticket + 1)), -1);
		taken = tunnels_take(r.table, "a", ticket);
		CHECK(taken >= 0);
		CHECK_INT(read_byte(&r, taken), 'x');
		CHECK_INT(tunnels_take(r.table, "a", ticket), -1);
	}
	tunnels_abort(r.table, &r);
	CHECK_INT(read_byte(&r, b), -1);
	close_rig(&r);
}

TEST(tunnels, a_new_control_connection_replaces_the_old_one)
{
	struct rig r = { loop_new("test"), tunnels_new() };
	scoped_fd old = open_control(&r, "a");
	scoped_fd caller = -1;
	int next, none;

	CHECK_OK(tunnels_dial(r.table, "a", &caller));
	CHECK(read_byte(&r, old) >= 0);
	next = open_control(&r, "a");
	CHECK_INT(read_byte(&r, caller), -1);
	CHECK_INT(read_byte(&r, old), -1);
	while (r.open > 1)
		run_turn(&r);
	CHECK_INT(tunnels_state(r.table, "a"), TUNNEL_ANSWERING);
	close(next);
	while (r.open > 0)
		run_turn(&r);
	CHECK_INT(tunnels_state(r.table, "a"), TUNNEL_ABSENT);
	CHECK_ERR(tunnels_dial(r.table, "a", &none), ERR_UNAVAILABLE);
	close_rig(&r);
}

TEST(tunnels, waiting_requests_are_limited_for_each_node)
{
	struct rig r = { loop_new("test"), tunnels_new() };
	scoped_fd a = open_control(&r, "a");
	scoped_fd b = open_control(&r, "b");
	int fd;

	for (int64_t i = 0; i < LIMIT_TUNNEL_WAITING; i++) {
		CHECK_OK(tunnels_dial(r.table, "a", &fd));
		close(fd);
	}
	CHECK_ERR(tunnels_dial(r.table, "a", &fd), ERR_TOO_MANY_REQUESTS);
	CHECK_OK(tunnels_dial(r.table, "b", &fd));
	close(fd);
	CHECK(read_byte(&r, b) >= 0);
	close(tunnels_take(r.table, "a", (uint8_t)read_byte(&r, a)));
	CHECK_OK(tunnels_dial(r.table, "a", &fd));
	close(fd);
	close_rig(&r);
}
