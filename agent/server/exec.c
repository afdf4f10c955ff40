/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: exec and attach: connects a client's streams with a container's.
 *
 *   find the container -> upgrade -> (streams are open) -> start -> copy in both directions
 *     -> command exited and output was read -> Status -> closed
 *
 * exec uses pipes, or a pseudoterminal; attach uses a socket of conmon. A slow receiver pauses the
 * other side. When a client disconnects, its streams are closed: the command receives all input
 * that was sent and then end of file, or SIGHUP from its terminal. A command that does not exit is
 * left running in the container after a delay; the agent then keeps no resources for it.
 */
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "agent/server/relay.h"
#include "base/limits.h"
#include "net/loop/loop_pipe.h"

/* Maximum delay of a command while waiting for the size of the client's terminal. */
#define SIZE_MS 250
/* How long background processes may keep the output open after the command exited. */
#define DRAIN_MS 500
/* After a disconnect: how long to wait for the command to exit, or to read its remaining input. */
#define LEFT_MS         5000
#define LEFT_READING_MS (5 * 60 * 1000)
/* conmon truncates longer packets. */
#define ATTACH_PACKET_MAX 8192

struct session {
	struct server_stream stream;
	struct agent_server *server;
	struct remote *remote; /* NULL: disconnected. */
	struct remote_options options;
	bool attach;
	bool detaches; /* The attached client ended its input; the container continues without it. */
	/* With a terminal, or attached: `out` is used for input and all output. */
	struct loop_pipe in, out, err;
	bool out_open, err_open;
	int command_fds[3]; /* The command's ends of the streams, until it is started. */
	bool awaits_size;   /* Waiting for the terminal size. */
	struct runtime_exec exec;
	bool running; /* exec.process.done will be called. */
	bool stdin_once;
	bool ended, finished;
	int exit_code;
	/* Limits in turn the wait for the terminal size, for the end of output, and after a
	 * disconnect for the command's exit. */
	struct loop_timer timer;
	/* Time limit for delivering remaining input after an attached client disconnected. 0 = not
	 * in this state. */
	uint64_t deliver_until_ms;
	/* Copies for the runtime. */
	struct arena arena;
	struct runtime_container container;
	const char **command;
};

static void free_if_done(struct session *s)
{
	struct agent_server *server = s->server;

	if (s->remote != NULL || s->running || s->deliver_until_ms != 0)
		return;
	loop_timer_stop(&s->timer);
	loop_pipe_close(&s->in);
	loop_pipe_close(&s->out);
	loop_pipe_close(&s->err);
	arena_deinit(&s->arena);
	server_stream_end(server, &s->stream);
	free(s);
}

/* ---- completion ---- */

static void finish_session(struct session *s, struct bytes status)
{
	if (s->finished)
		return;
	s->finished = true;
	loop_timer_stop(&s->timer);
	loop_pipe_close(&s->in);
	loop_pipe_close(&s->out);
	loop_pipe_close(&s->err);
	if (s->remote != NULL)
		remote_finish(s->remote, status);
}

static void fail_session(struct session *s, struct err *e)
{
	scoped_buf status = { 0 };

	remote_status_error(e->message, &status);
	err_free(e);
	finish_session(s, buf_bytes(&status));
}

static void check_finished(struct session *s)
{
	scoped_buf status = { 0 };

	if (!s->ended || s->out_open || s->err_open)
		return;
	remote_status_exit(s->exit_code, &status);
	finish_session(s, buf_bytes(&status));
}

static void detach_client(struct session *s)
{
	scoped_buf status = { 0 };

	if (loop_pipe_pending(&s->out) > 0) {
		loop_timer_start(&s->timer, DRAIN_MS);
		return;
	}
	remote_status_exit(0, &status);
	finish_session(s, buf_bytes(&status));
}

/* Delivers the remaining input of an attached client until the time limit. */
static void deliver_rest(struct session *s)
{
	if (loop_pipe_pending(&s->out) > 0 &&
	    loop_now_ms(s->server->config.loop) < s->deliver_until_ms) {
		loop_timer_start(&s->timer, DRAIN_MS);
		return;
	}
	s->deliver_until_ms = 0;
	free_if_done(s);
}

static struct err *run_command(struct session *s);

static void on_timeout(struct loop_timer *t)
{
	struct session *s = container_of(t, struct session, timer);

	if (s->awaits_size) {
		struct err *e = run_command(s);

		if (e != NULL)
			fail_session(s, e);
		return;
	}
	if (s->detaches) {
		detach_client(s);
		return;
	}
	if (s->deliver_until_ms != 0) {
		deliver_rest(s);
		return;
	}
	if (s->remote == NULL) {
		s->exec.leave_command = true;
		loop_process_kill(&s->exec.process, SIGKILL);
		return;
	}
	/* A slow client may have kept the command's last output in the pipes. */
	loop_pipe_read_rest(&s->out);
	loop_pipe_read_rest(&s->err);
	s->out_open = s->err_open = false;
	check_finished(s);
}

static void on_process_end(struct loop_process *p, const struct loop_process_end *end)
{
	struct session *s = container_of(p, struct session, exec.process);

	s->running = false;
	s->ended = true;
	s->exit_code = end->signal != 0 ? 128 + end->signal : end->exit_code;
	if (s->remote == NULL) {
		free_if_done(s);
		return;
	}
	if (s->out_open || s->err_open)
		loop_timer_start(&s->timer, DRAIN_MS);
	check_finished(s);
}

/* ---- container side ---- */

static void write_output(struct session *s, struct loop_pipe *from, enum remote_channel c,
			 struct bytes data)
{
	if (s->remote == NULL || remote_write(s->remote, c, data))
		return;
	loop_pipe_pause(&s->out);
	loop_pipe_pause(&s->err);
}

static void on_out(struct loop_pipe *p, struct bytes data)
{
	struct session *s = container_of(p, struct session, out);

	/* The first byte of a packet from conmon is the number of its stream. */
	if (!s->attach) {
		write_output(s, p, REMOTE_STDOUT, data);
	} else if (data.len > 1) {
		bool err = data.data[0] == 3;

		data = BYTES(data.data + 1, data.len - 1);
		if (err ? s->options.err : s->options.out)
			write_output(s, p, err ? REMOTE_STDERR : REMOTE_STDOUT, data);
	}
}

static void on_err(struct loop_pipe *p, struct bytes data)
{
	write_output(container_of(p, struct session, err), p, REMOTE_STDERR, data);
}

static void on_out_end(struct loop_pipe *p)
{
	struct session *s = container_of(p, struct session, out);

	s->out_open = false;
	s->ended = s->ended || s->attach;
	check_finished(s);
}

static void on_err_end(struct loop_pipe *p)
{
	struct session *s = container_of(p, struct session, err);

	s->err_open = false;
	check_finished(s);
}

static void on_input_writable(struct loop_pipe *p)
{
	struct session *s = p->ops->on_data == on_out ? container_of(p, struct session, out)
						      : container_of(p, struct session, in);

	if (s->remote != NULL)
		remote_hold(s->remote, false);
}

static const struct loop_pipe_ops out_ops = { .on_data = on_out,
					      .on_eof = on_out_end,
					      .on_writable = on_input_writable };
static const struct loop_pipe_ops err_ops = { .on_data = on_err, .on_eof = on_err_end };
static const struct loop_pipe_ops in_ops = { .on_writable = on_input_writable };

/* ---- starting ---- */

static struct err *open_pipe(struct session *s, struct loop_pipe *p,
			     const struct loop_pipe_ops *ops, bool ours_reads, int *ret_theirs)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot create a pipe");
	fchmod(fds[0], 0666); /* For /dev/stdin and /dev/stdout in a user namespace. */
	*ret_theirs = fds[ours_reads ? 1 : 0];
	return loop_pipe_open(s->server->config.loop, p, fds[ours_reads ? 0 : 1], ops);
}

static struct err *open_pipes(struct session *s, int command_fds[3])
{
	if (s->options.in)
		TRY(open_pipe(s, &s->in, &in_ops, false, &command_fds[0]));
	if (s->options.out)
		TRY(open_pipe(s, &s->out, &out_ops, true, &command_fds[1]));
	if (s->options.err)
		TRY(open_pipe(s, &s->err, &err_ops, true, &command_fds[2]));
	for (int i = 0; i < 3; i++) {
		if (command_fds[i] < 0)
			command_fds[i] = open("/dev/null", O_RDWR | O_CLOEXEC);
		if (command_fds[i] < 0)
			return err_errno(errno, "cannot open /dev/null");
	}
	s->out_open = s->options.out;
	s->err_open = s->options.err;
	return NULL;
}

static struct err *open_terminal(struct session *s, int command_fds[3])
{
	struct termios raw = { 0 };
	int ours, slave;

	/* The runtime allocates another terminal in the container for echo and line editing. This
	 * one only converts line endings. */
	cfmakeraw(&raw);
	raw.c_oflag = OPOST | ONLCR;
	if (openpty(&ours, &slave, NULL, &raw, NULL) != 0)
		return err_errno(errno, "cannot open a pseudoterminal");
	(void)fcntl(ours, F_SETFD, FD_CLOEXEC);
	(void)fcntl(slave, F_SETFD, FD_CLOEXEC);
	command_fds[0] = slave;
	command_fds[1] = fcntl(slave, F_DUPFD_CLOEXEC, 3);
	command_fds[2] = fcntl(slave, F_DUPFD_CLOEXEC, 3);
	s->out_open = true;
	return loop_pipe_open(s->server->config.loop, &s->out, ours, &out_ops);
}

static void close_command_ends(struct session *s)
{
	for (size_t i = 0; i < ARRAY_SIZE(s->command_fds); i++) {
		if (s->command_fds[i] >= 0)
			close(s->command_fds[i]);
		s->command_fds[i] = -1;
	}
}

static struct err *run_command(struct session *s)
{
	struct runtime *r = s->server->config.runtime;
	struct err *e;

	s->awaits_size = false;
	loop_timer_stop(&s->timer);
	s->exec = (struct runtime_exec){
		.process = { .fds = { s->command_fds[0], s->command_fds[1], s->command_fds[2] },
			     .extra_fds = { -1, -1 },
			     .done = on_process_end },
		.id = s->container.id,
		.bundle = s->container.bundle,
		.command = s->command,
		.tty = s->options.tty,
	};
	e = r->ops->exec(r, &s->exec);
	close_command_ends(s);
	s->running = e == NULL;
	return e;
}

/* Clients send the size of their terminal immediately. The command is started afterwards, so
 * that it sees the right size. */
static struct err *start_exec(struct session *s)
{
	struct err *e =
		s->options.tty ? open_terminal(s, s->command_fds) : open_pipes(s, s->command_fds);

	if (e == NULL && s->options.tty) {
		s->awaits_size = true;
		loop_timer_start(&s->timer, SIZE_MS);
		return NULL;
	}
	if (e == NULL)
		return run_command(s);
	close_command_ends(s);
	return e;
}

static struct err *start_attach(struct session *s)
{
	struct runtime *r = s->server->config.runtime;
	int fd;

	TRY(r->ops->attach(r, &s->container, &fd));
	s->out_open = true;
	TRY(loop_pipe_open(s->server->config.loop, &s->out, fd, &out_ops));
	s->out.packet_max = ATTACH_PACKET_MAX;
	return NULL;
}

/* ---- client side ---- */

static void on_ready(void *data)
{
	struct session *s = data;
	struct err *e = s->attach ? start_attach(s) : start_exec(s);

	if (e != NULL)
		fail_session(s, e);
}

static struct loop_pipe *input_pipe(struct session *s)
{
	return s->attach || s->options.tty ? &s->out : &s->in;
}

static void on_input(void *data, struct bytes part)
{
	struct session *s = data;

	if (!loop_pipe_write(input_pipe(s), part) && s->remote != NULL)
		remote_hold(s->remote, true);
}

static void on_input_end(void *data)
{
	struct session *s = data;

	if (!s->attach) {
		if (!s->options.tty)
			loop_pipe_end(&s->in);
	} else if (s->stdin_once && !s->options.tty) {
		/* conmon then closes the container's standard input. */
		loop_pipe_shutdown(&s->out);
	} else if (s->out_open) {
		s->detaches = true;
		loop_timer_start(&s->timer, DRAIN_MS);
	}
}

static void on_resize(void *data, int rows, int columns)
{
	struct session *s = data;
	struct runtime *r = s->server->config.runtime;
	const struct winsize size = { .ws_row = (unsigned short)rows,
				      .ws_col = (unsigned short)columns };

	if (s->attach)
		err_free(r->ops->resize(r, &s->container, rows, columns));
	else if (loop_pipe_fd(&s->out) >= 0)
		(void)ioctl(loop_pipe_fd(&s->out), TIOCSWINSZ, &size);
	if (s->awaits_size)
		loop_timer_start(&s->timer, 0);
}

static void on_writable(void *data)
{
	struct session *s = data;

	loop_pipe_resume(&s->out);
	loop_pipe_resume(&s->err);
}

static void on_end(void *data)
{
	struct session *s = data;

	s->remote = NULL;
	s->finished = true;
	s->detaches = s->awaits_size = false;
	loop_timer_stop(&s->timer);
	close_command_ends(s);
	if (s->running && s->options.in && !s->options.tty) {
		/* Keeps reading output: the command would otherwise fail on writing before it has
		 * read all input. */
		loop_pipe_end(&s->in);
		loop_pipe_resume(&s->out);
		loop_pipe_resume(&s->err);
		loop_timer_start(&s->timer, LEFT_READING_MS);
		return;
	}
	if (s->attach && loop_pipe_pending(&s->out) > 0) {
		s->deliver_until_ms = loop_now_ms(s->server->config.loop) + LEFT_READING_MS;
		loop_pipe_resume(&s->out);
		loop_timer_start(&s->timer, DRAIN_MS);
		return;
	}
	loop_pipe_close(&s->in);
	loop_pipe_close(&s->out);
	loop_pipe_close(&s->err);
	if (s->running)
		loop_timer_start(&s->timer, LEFT_MS);
	free_if_done(s);
}

static void on_abort(struct server_stream *stream)
{
	struct session *s = container_of(stream, struct session, stream);

	if (s->running)
		loop_process_kill(&s->exec.process, SIGKILL);
	if (s->remote != NULL)
		remote_abort(s->remote);
	if (s->deliver_until_ms != 0) {
		s->deliver_until_ms = 1;
		loop_timer_start(&s->timer, 0);
	}
}

/* ---- request ---- */

static struct err *read_request(struct session *s, const struct server_target *t)
{
	struct pod_container_view view;
	size_t n = 0;

	s->options = (struct remote_options){ .in = server_target_flag(t, "input"),
					      .out = server_target_flag(t, "output"),
					      .err = server_target_flag(t, "error"),
					      .tty = server_target_flag(t, "tty") };
	if (s->options.tty)
		s->options.err = false; /* A terminal has only one output stream. */
	if (!s->options.in && !s->options.out && !s->options.err)
		return err_new(ERR_BAD_REQUEST,
			       "you must specify at least 1 of stdin, stdout, stderr");
	TRY(agent_pods_find(s->server->config.pods, t->parts[1], t->parts[2], NULL, t->parts[3],
			    &view));
	if (!view.running)
		return err_new(ERR_INTERNAL, "container not found (\"%s\")", t->parts[3]);
	s->container.id = arena_strdup(&s->arena, view.id);
	s->container.bundle = arena_strdup(&s->arena, view.bundle);
	s->container.tty = view.tty;
	s->stdin_once = view.stdin_once;
	if (s->attach) {
		s->options.tty = view.tty;
		s->options.in = s->options.in && view.stdin_open;
	}
	s->command = arena_zalloc(&s->arena, (t->query_count + 1) * sizeof(*s->command));
	for (size_t i = 0; i < t->query_count; i++) {
		if (strcmp(t->query[i].name, "command") == 0)
			s->command[n++] = arena_strdup(&s->arena, t->query[i].value);
	}
	if (!s->attach && n == 0)
		return err_new(ERR_BAD_REQUEST, "you must specify at least 1 argument of command");
	return NULL;
}

static void begin_session(struct agent_server *server, struct http_exchange *x,
			  const struct server_target *t, bool attach)
{
	static const struct remote_events events = { .on_ready = on_ready,
						     .on_input = on_input,
						     .on_input_end = on_input_end,
						     .on_resize = on_resize,
						     .on_writable = on_writable,
						     .on_end = on_end };
	struct session *s = NEW(struct session);
	struct err *e;

	s->server = server;
	s->attach = attach;
	s->command_fds[0] = s->command_fds[1] = s->command_fds[2] = -1;
	s->stream.abort = on_abort;
	loop_timer_init(&s->timer, server->config.loop, on_timeout);
	server_stream_begin(server, &s->stream);
	e = read_request(s, t);
	if (e != NULL)
		server_fail(x, e);
	else if (runtime_is_cri(server->config.runtime))
		relay_begin(server, x, &s->options, s->container.id, attach ? NULL : s->command);
	else
		s->remote = remote_accept(x, &s->options, &events, s);
	free_if_done(s);
}

void server_exec(struct agent_server *s, struct http_exchange *x, const struct server_target *t)
{
	begin_session(s, x, t, false);
}

void server_attach(struct agent_server *s, struct http_exchange *x, const struct server_target *t)
{
	begin_session(s, x, t, true);
}
