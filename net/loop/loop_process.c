/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: child processes on a libuv loop.
 *
 * uv_spawn is not used because it depends on SIGCHLD, which loop threads block, and supports only
 * children. A child is started by posix_spawn (a vfork, so our memory size does not matter); its
 * exit makes a pidfd readable, and its output is a pipe. `done` is called when both have ended; a
 * grandchild that keeps the pipe open delays it by at most DRAIN_MS.
 *
 * Failure modes: a failed start returns an error at once and leaves nothing behind; a child that
 * does not exit is killed after its timeout. No other code may wait for our children.
 */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crash/owner.h"
#include "base/os/program.h"
#include "net/loop/loop_process.h"
#include "net/loop/loop_uv.h"

#define DRAIN_MS           100
#define OUTPUT_MAX_DEFAULT (16 * 1024)

extern char **environ;

/* A descriptor that the loop polls; freed when libuv has closed its handle. */
struct loop_process_poll {
	uv_poll_t uv;
	int fd;
	bool borrowed; /* The caller closes fd. */
	uint64_t work_owner;
	struct loop_pid_watch *watch;
	struct loop_fd_watch *fd_watch;
	struct loop_process_run *run;
};

struct loop_process_run {
	struct loop_process *p;
	struct loop_process_poll *end, *out;
	struct loop_timer timeout, drain;
	struct buf output;
	size_t output_max;
	bool output_cut;
	bool timed_out;
	int status; /* si_code and si_status of waitid. */
	int code;
};

static void on_poll_closed(uv_handle_t *handle)
{
	struct loop_process_poll *poll = handle->data;

	if (!poll->borrowed)
		close(poll->fd);
	free(poll);
}

/* Takes ownership of fd, also on error. */
static struct err *poll_open(struct loop *loop, int fd, uv_poll_cb cb,
			     struct loop_process_poll **ret)
{
	struct loop_process_poll *poll = NEW(struct loop_process_poll);
	int rc = uv_poll_init(loop_uv(loop), &poll->uv, fd);

	if (rc != 0) {
		close(fd);
		free(poll);
		return err_errno(-rc, "cannot watch a descriptor");
	}
	poll->fd = fd;
	poll->work_owner = work_owner_current();
	poll->uv.data = poll;
	rc = uv_poll_start(&poll->uv, UV_READABLE, cb);
	if (rc != 0) {
		uv_close((uv_handle_t *)&poll->uv, on_poll_closed);
		return err_errno(-rc, "cannot watch a descriptor");
	}
	*ret = poll;
	return NULL;
}

static void poll_close(struct loop_process_poll **poll)
{
	if (*poll == NULL)
		return;
	(*poll)->watch = NULL;
	(*poll)->run = NULL;
	uv_close((uv_handle_t *)&(*poll)->uv, on_poll_closed);
	*poll = NULL;
}

/* ---- exit of any process ---- */

static void on_watched_end(uv_poll_t *handle, int status, int events)
{
	struct loop_process_poll *poll = handle->data;
	struct loop_pid_watch *w = poll->watch;
	INHERITED_WORK(poll->work_owner);

	poll_close(&w->poll);
	w->on_end(w);
}

struct err *loop_watch_pid(struct loop *loop, struct loop_pid_watch *w, int pid)
{
	int fd = pidfd_open(pid, 0);

	if (fd < 0 && (errno == ESRCH || errno == EINVAL))
		return err_new(ERR_NOT_FOUND, "no process %d", pid);
	if (fd < 0)
		return err_errno(errno, "cannot watch process %d", pid);
	TRY(poll_open(loop, fd, on_watched_end, &w->poll));
	w->poll->watch = w;
	return NULL;
}

void loop_unwatch_pid(struct loop_pid_watch *w)
{
	poll_close(&w->poll);
}

/* ---- any descriptor ---- */

static void on_fd_readable(uv_poll_t *handle, int status, int events)
{
	struct loop_process_poll *poll = handle->data;
	INHERITED_WORK(poll->work_owner);

	poll->fd_watch->on_readable(poll->fd_watch);
}

struct err *loop_watch_fd(struct loop *loop, struct loop_fd_watch *w, int fd)
{
	struct loop_process_poll *poll = NEW(struct loop_process_poll);
	int rc = uv_poll_init(loop_uv(loop), &poll->uv, fd);

	if (rc != 0) {
		free(poll);
		return err_errno(-rc, "cannot watch a descriptor");
	}
	poll->fd = fd;
	poll->borrowed = true;
	poll->work_owner = work_owner_current();
	poll->fd_watch = w;
	poll->uv.data = poll;
	w->poll = poll;
	rc = uv_poll_start(&poll->uv, UV_READABLE | UV_DISCONNECT, on_fd_readable);
	if (rc == 0)
		return NULL;
	poll_close(&w->poll);
	return err_errno(-rc, "cannot watch a descriptor");
}

void loop_unwatch_fd(struct loop_fd_watch *w)
{
	poll_close(&w->poll);
}

uint64_t loop_process_start_time(int pid)
{
	const unsigned exiting = 0x4; /* The kernel's PF_EXITING. */
	char path[40], text[512];
	scoped_fd fd = -1;
	unsigned long long start = 0;
	const char *at;
	unsigned flags;
	ssize_t n;

	snprintf(path, sizeof(path), "/proc/%d/stat", pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	n = read(fd, text, sizeof(text) - 1);
	if (n <= 0)
		return 0;
	text[n] = '\0';
	/* proc(5): the name in parentheses may hold anything, also ") ". */
	at = strrchr(text, ')');
	if (at == NULL ||
	    sscanf(at + 1,
		   " %*c %*d %*d %*d %*d %*d %u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d "
		   "%llu",
		   &flags, &start) != 2)
		return 0;
	return (flags & exiting) != 0 ? 0 : start;
}

/* ---- children ---- */

static void stop_watching(struct loop_process_run *run)
{
	loop_timer_stop(&run->timeout);
	loop_timer_stop(&run->drain);
	poll_close(&run->end);
	poll_close(&run->out);
	run->p->run = NULL;
}

void loop_process_abandon(struct loop_process *p)
{
	struct loop_process_run *run = p->run;

	stop_watching(run);
	buf_deinit(&run->output);
	free(run);
}

static void finish_process(struct loop_process_run *run)
{
	struct loop_process *p = run->p;
	bool exited = run->code == CLD_EXITED;
	struct loop_process_end end = {
		.exit_code = exited ? run->status : -1,
		.signal = exited ? 0 : run->status,
		.timed_out = run->timed_out,
		.output = buf_bytes(&run->output),
		.output_cut = run->output_cut,
	};

	stop_watching(run);
	p->done(p, &end);
	buf_deinit(&run->output);
	free(run);
}

static void on_child_end(uv_poll_t *handle, int status, int events)
{
	struct loop_process_poll *poll = handle->data;
	struct loop_process_run *run = poll->run;
	siginfo_t info = { 0 };
	INHERITED_WORK(poll->work_owner);

	if (waitid(P_PIDFD, (id_t)poll->fd, &info, WEXITED | WNOHANG) == 0 && info.si_pid == 0)
		return; /* Spurious wake-up: the process still runs. */
	/* If other code has waited for the child, info is all zeros, which is reported as signal
	 * 0. */
	run->status = info.si_status;
	run->code = info.si_code;
	poll_close(&run->end);
	loop_timer_stop(&run->timeout);
	if (run->out == NULL)
		finish_process(run);
	else
		loop_timer_start(&run->drain, DRAIN_MS);
}

/* Returns the result of read(2). */
static ssize_t read_output(struct loop_process_run *run)
{
	uint8_t part[4096];
	ssize_t n = read(run->out->fd, part, sizeof(part));

	if (n > 0) {
		size_t take = min((size_t)n, run->output_max - run->output.len);

		buf_add(&run->output, part, take);
		run->output_cut |= take < (size_t)n;
	}
	return n;
}

static void on_child_output(uv_poll_t *handle, int status, int events)
{
	struct loop_process_poll *poll = handle->data;
	struct loop_process_run *run = poll->run;
	ssize_t n = read_output(run);
	INHERITED_WORK(poll->work_owner);

	if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR)))
		return;
	poll_close(&run->out);
	if (run->end == NULL)
		finish_process(run);
}

/* On a busy machine the time may have passed while the child's own output is still in the pipe. */
static void on_drain(struct loop_timer *timer)
{
	struct loop_process_run *run = container_of(timer, struct loop_process_run, drain);

	while (!run->output_cut && read_output(run) > 0)
		continue;
	finish_process(run);
}

static void on_timeout(struct loop_timer *timer)
{
	struct loop_process_run *run = container_of(timer, struct loop_process_run, timeout);

	run->timed_out = true;
	loop_process_kill(run->p, SIGKILL);
}

void loop_process_kill(struct loop_process *p, int signal)
{
	if (p->run != NULL && p->run->end != NULL)
		pidfd_send_signal(p->run->end->fd, signal, NULL, 0);
}

/*
 * The child's descriptors: 0 to 2, then the extra ones as 3 and 4. All are first moved above those
 * numbers, so that no dup2 overwrites the source of a later one.
 */
#define CHILD_FDS 5
struct child_fds {
	int from[CHILD_FDS];
	int count;
};

static void child_fds_close(struct child_fds *c)
{
	for (int i = 0; i < CHILD_FDS; i++)
		if (c->from[i] >= 0)
			close(c->from[i]);
}

static struct err *child_fds_open(const struct loop_process *p, int null_fd, int pipe_fd,
				  struct child_fds *c)
{
	*c = (struct child_fds){ .from = { -1, -1, -1, -1, -1 } };
	for (int i = 0; i < CHILD_FDS; i++) {
		int fd = i < 3 ? p->fds[i] : p->extra_fds[i - 3];

		if (fd < 0 && i < 3)
			fd = i == 0 ? null_fd : pipe_fd;
		if (fd < 0)
			continue;
		c->from[i] = fcntl(fd, F_DUPFD_CLOEXEC, CHILD_FDS);
		if (c->from[i] < 0)
			return err_errno(errno, "cannot copy a descriptor");
		c->count = i + 1;
	}
	return NULL;
}

static struct err *spawn_process(struct loop_process *p, const struct child_fds *c)
{
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attr;
	sigset_t none, all;
	char **env = p->env != NULL ? (char **)p->env : environ;
	scoped_free char *program = program_find(p->argv[0]);
	int rc;

	/* POSIX allows posix_spawn to report this only by the exit status 127, and it does so under emulation. */
	if (program == NULL)
		return err_errno(errno, "cannot run %s", p->argv[0]);
	sigemptyset(&none);
	/* sigfillset leaves out the C library's own signals, which posix_spawn would then ignore. */
	memset(&all, 0xff, sizeof(all));
	posix_spawnattr_init(&attr);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK |
						POSIX_SPAWN_SETSIGDEF);
	posix_spawnattr_setsigmask(&attr, &none);
	posix_spawnattr_setsigdefault(&attr, &all);
	posix_spawn_file_actions_init(&actions);
	for (int i = 0; i < c->count; i++)
		if (c->from[i] >= 0)
			posix_spawn_file_actions_adddup2(&actions, c->from[i], i);
	/* The first terminal that the leader of a session opens becomes its controlling terminal. */
	if (p->terminal)
		posix_spawn_file_actions_addopen(&actions, 0, "/proc/self/fd/1", O_RDWR, 0);
	posix_spawn_file_actions_addclosefrom_np(&actions, max(c->count, 3));
	if (p->dir != NULL)
		posix_spawn_file_actions_addchdir_np(&actions, p->dir);
	rc = posix_spawn(&p->pid, program, &actions, &attr, (char **)p->argv, env);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attr);
	if (rc != 0)
		return err_errno(rc, "cannot run %s", p->argv[0]);
	return NULL;
}

/* Starts the child; *ret_out_fd is our end of its output, -1 when nothing is captured. */
static struct err *start_child(struct loop_process *p, int *ret_out_fd)
{
	scoped_fd null_fd = open("/dev/null", O_RDWR | O_CLOEXEC);
	bool capture = p->fds[1] < 0 || p->fds[2] < 0;
	int ends[2] = { -1, -1 };
	struct child_fds fds;
	struct err *e;

	if (null_fd < 0)
		return err_errno(errno, "cannot open /dev/null");
	if (capture && pipe2(ends, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make a pipe");
	/* A command in a user namespace could not open /dev/stdout otherwise. */
	if (capture)
		fchmod(ends[1], 0622);
	e = child_fds_open(p, null_fd, ends[1], &fds);
	if (e == NULL)
		e = spawn_process(p, &fds);
	child_fds_close(&fds);
	if (ends[1] >= 0)
		close(ends[1]);
	if (e != NULL) {
		if (ends[0] >= 0)
			close(ends[0]);
		return e;
	}
	if (ends[0] >= 0)
		fcntl(ends[0], F_SETFL, O_NONBLOCK);
	*ret_out_fd = ends[0];
	return NULL;
}

static struct err *watch_child(struct loop *loop, struct loop_process_run *run, int out_fd)
{
	int fd = pidfd_open(run->p->pid, 0);

	if (fd < 0) {
		struct err *e = err_errno(errno, "cannot watch process %d", run->p->pid);

		if (out_fd >= 0)
			close(out_fd);
		return e;
	}
	if (out_fd >= 0) {
		struct err *e = poll_open(loop, out_fd, on_child_output, &run->out);

		if (e != NULL) {
			close(fd);
			return e;
		}
		run->out->run = run;
	}
	TRY(poll_open(loop, fd, on_child_end, &run->end));
	run->end->run = run;
	return NULL;
}

struct err *loop_process_start(struct loop *loop, struct loop_process *p)
{
	struct loop_process_run *run;
	struct err *e;
	int out_fd = -1;

	ASSERT(loop_uv(loop) != NULL);
	p->run = NULL;
	TRY(start_child(p, &out_fd));
	run = NEW(struct loop_process_run);
	run->p = p;
	run->output_max = p->output_max != 0 ? p->output_max : OUTPUT_MAX_DEFAULT;
	loop_timer_init(&run->timeout, loop, on_timeout);
	loop_timer_init(&run->drain, loop, on_drain);
	e = watch_child(loop, run, out_fd);
	if (e != NULL) {
		kill(p->pid, SIGKILL);
		waitpid(p->pid, NULL, 0);
		poll_close(&run->out);
		free(run);
		return e;
	}
	p->run = run;
	if (p->timeout_ms != 0)
		loop_timer_start(&run->timeout, p->timeout_ms);
	return NULL;
}
