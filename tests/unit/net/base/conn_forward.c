/* SPDX-License-Identifier: Apache-2.0 */
/* Output that is passed on: when it is sent, when its source must pause, and its order. */
#include "net/conn/conn_forward.h"

#include "base/limits.h"
#include "tests/unit/net/fixture.h"

#define TOTAL_BYTES ((size_t)24 * 1024 * 1024) /* More than the kernel keeps. */
#define PIECE_MAX   70000

static uint8_t pattern_at(size_t position)
{
	return (uint8_t)(position * 31 + position / 251);
}

/* Valid until the next call. */
static struct bytes take_piece(struct end *end, size_t len)
{
	static uint8_t piece[PIECE_MAX];

	for (size_t i = 0; i < len; i++)
		piece[i] = pattern_at(end->position++);
	return BYTES(piece, len);
}

/* The server writes, and the client must get all of that. */
static void run_writer(script *writer, script *reader, bool with_tls)
{
	struct fixture f = { .server_script = writer, .client_script = reader };
	const struct end *client = &f.client[0];

	if (with_tls) {
		make_ca("ca");
		make_cert("ca", "server",
			  &(struct pki_request){ .common_name = "server", .server = true });
		f.listen.tls = make_tls(NULL, "server", true, NULL);
		f.client_tls = make_tls("ca", NULL, false, NULL);
	}
	fixture_open(&f);
	fixture_connect(&f, f.client_tls, NULL);
	fixture_run(&f, 2);
	CHECK(!client->failed && !f.server[0].failed);
	CHECK_INT(client->got.len, f.server[0].position);
	for (size_t i = 0; i < client->got.len; i++)
		CHECK_INT(client->got.data[i], pattern_at(i));
	fixture_close(&f);
	tls_unref(f.listen.tls);
	tls_unref(f.client_tls);
}

static void write_each_kind(struct end *end, enum event event, struct bytes data)
{
	struct conn *conn = end->conn;
	struct blob *blob;

	if (event == ON_ACCEPT) /* Before a handshake. */
		CHECK(conn_forward(conn, take_piece(end, 100)));
	if (event != ON_OPEN)
		return;
	CHECK(conn_forward(conn, take_piece(end, CONN_BULK_BYTES - 1)));
	CHECK(conn_write_pending(conn) >= 100 + CONN_BULK_BYTES - 1);
	CHECK(conn_forward(conn, take_piece(end, CONN_BULK_BYTES)));
	CHECK_INT(conn_write_pending(conn), 0);
	/* Bulk data waits behind a queue that one write would not take. */
	blob = blob_new(take_piece(end, PIECE_MAX).data, PIECE_MAX);
	conn_write_blob(conn, blob, 0, blob->len);
	blob_unref(blob);
	CHECK(conn_forward(conn, take_piece(end, CONN_BULK_BYTES)));
	CHECK_INT(conn_write_pending(conn), PIECE_MAX + CONN_BULK_BYTES);
	conn_close(conn);
	CHECK(!conn_forward(conn, BYTES_STR("dropped")));
}

TEST(conn_forward, only_bulk_data_is_sent_at_once)
{
	run_writer(write_each_kind, NULL, false);
	run_writer(write_each_kind, NULL, true);
}

static void write_until_refused(struct end *end, enum event event, struct bytes data)
{
	if (event != ON_OPEN && event != ON_WRITABLE)
		return;
	while (end->position < TOTAL_BYTES) {
		const size_t len = CONN_BULK_BYTES + end->position % (PIECE_MAX - CONN_BULK_BYTES);

		conn_write(end->conn, take_piece(end, 5));
		if (conn_forward(end->conn, take_piece(end, len)))
			continue;
		CHECK(conn_write_pending(end->conn) > 0);
		CHECK(conn_write_pending(end->conn) < 3 * PIECE_MAX);
		/* A source may have read more before it pauses. */
		CHECK(!conn_forward(end->conn, take_piece(end, len)));
		return;
	}
	CHECK(end->seen[ON_WRITABLE] > 0);
	conn_close(end->conn);
}

TEST(conn_forward, a_full_socket_pauses_bulk_data)
{
	run_writer(write_until_refused, NULL, false);
	run_writer(write_until_refused, NULL, true);
}

static void write_small_pieces(struct end *end, enum event event, struct bytes data)
{
	if (event == ON_WRITABLE)
		conn_close(end->conn);
	if (event != ON_OPEN)
		return;
	while (conn_forward(end->conn, take_piece(end, 1024)))
		;
	CHECK_INT(end->position, LIMIT_CONNECTION_WRITE_BYTES / 2);
}

TEST(conn_forward, a_long_queue_pauses_small_pieces)
{
	run_writer(write_small_pieces, NULL, false);
}
