/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of a pipe on one loop: order, back-pressure, and a reader that has gone. */
#include "net/loop/loop_pipe.h"

#include <fcntl.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define TOTAL_BYTES ((size_t)4 * 1024 * 1024)
#define PIECE_MAX   50000

static struct {
	struct loop *loop;
	struct loop_pipe reader, writer;
	size_t sent, received, pauses;
} ends;

static uint8_t pattern_at(size_t position)
{
	return (uint8_t)(position * 31 + position / 251);
}

static bool write_piece(size_t len)
{
	static uint8_t piece[PIECE_MAX];

	for (size_t i = 0; i < len; i++)
		piece[i] = pattern_at(ends.sent++);
	return loop_pipe_write(&ends.writer, BYTES(piece, len));
}

static void on_writable(struct loop_pipe *p)
{
	while (ends.sent < TOTAL_BYTES) {
		if (!write_piece(1 + ends.sent % PIECE_MAX)) {
			ends.pauses++;
			return;
		}
	}
	loop_pipe_end(p);
}

static void on_data(struct loop_pipe *p, struct bytes data)
{
	for (size_t i = 0; i < data.len; i++)
		CHECK_INT(data.data[i], pattern_at(ends.received++));
	/* The pipe has room now, but the queue comes first. */
	if (ends.sent < TOTAL_BYTES / 2)
		(void)write_piece(PIECE_MAX / 4);
	loop_pipe_pause(p);
	loop_pipe_resume(p);
}

static void on_eof(struct loop_pipe *p)
{
	loop_stop(ends.loop);
}

static void open_pipe(void)
{
	static const struct loop_pipe_ops reads = { .on_data = on_data, .on_eof = on_eof };
	static const struct loop_pipe_ops writes = { .on_writable = on_writable, .on_eof = on_eof };
	int fds[2];

	ends.loop = loop_new("pipe");
	CHECK_INT(pipe2(fds, O_CLOEXEC), 0);
	CHECK_OK(loop_pipe_open(ends.loop, &ends.reader, fds[0], &reads));
	CHECK_OK(loop_pipe_open(ends.loop, &ends.writer, fds[1], &writes));
}

static void run_to_the_end(void)
{
	loop_run(ends.loop);
	loop_pipe_close(&ends.reader);
	loop_pipe_close(&ends.writer);
	loop_free(ends.loop);
}

TEST(loop_pipe, direct_and_queued_output_keep_their_order)
{
	open_pipe();
	CHECK(write_piece(PIECE_MAX));
	CHECK_INT(loop_pipe_pending(&ends.writer), 0);
	CHECK(write_piece(10));
	CHECK_INT(loop_pipe_pending(&ends.writer), 10);
	on_writable(&ends.writer);
	run_to_the_end();
	CHECK(ends.sent >= TOTAL_BYTES && ends.pauses > 1);
	CHECK_INT(ends.received, ends.sent);
}

TEST(loop_pipe, a_writer_learns_that_the_reader_has_gone)
{
	open_pipe();
	loop_pipe_pause(&ends.reader);
	/* Closes that end now, and not at the end of a turn. */
	CHECK_INT(dup2(STDERR_FILENO, loop_pipe_fd(&ends.reader)), loop_pipe_fd(&ends.reader));
	CHECK(write_piece(PIECE_MAX));
	run_to_the_end();
}
