/* SPDX-License-Identifier: Apache-2.0 */
/* Tests of child processes: ends, output and its bound, descriptors, timeouts, other processes. */
#include <fcntl.h>
#include <pty.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "net/loop/loop_process.h"
#include "tests/lib/test.h"
#include "tests/unit/root.h"

struct child {
	struct loop_process process;
	struct loop *loop;
	char transcript[256];
};

static void on_done(struct loop_process *p, const struct loop_process_end *end)
{
	struct child *c = container_of(p, struct child, process);

	snprintf(c->transcript, sizeof(c->transcript), "exit %d signal %d%s%s '%.*s'",
		 end->exit_code, end->signal, end->timed_out ? " timed out" : "",
		 end->output_cut ? " cut" : "", (int)end->output.len,
		 (const char *)end->output.data);
	loop_stop(c->loop);
}

static struct child child_of(struct loop *loop)
{
	return (struct child){
		.loop = loop,
		.process = { .fds = { -1, -1, -1 }, .extra_fds = { -1, -1 }, .done = on_done },
	};
}

TEST(loop_process, exit_status_and_output_are_reported)
{
	static const struct {
		const char *script, *want;
		size_t output_max;
		uint64_t timeout_ms;
	} table[] = {
		{ "exit 0", "exit 0 signal 0 ''" },
		{ "echo out; echo err >&2; exit 3", "exit 3 signal 0 'out\nerr\n'" },
		{ "kill -TERM $$", "exit -1 signal 15 ''" },
		{ "cat", "exit 0 signal 0 ''" }, /* Input is empty. */
		{ "echo 123456789", "exit 0 signal 0 cut '1234'", .output_max = 4 },
		{ "exec cat /dev/zero >/dev/null", "exit -1 signal 9 timed out ''",
		  .timeout_ms = 20 },
		/* A process that keeps the output open does not delay the end. */
		{ "echo a; { trap '' HUP; exec sleep 1; } & exit 5", "exit 5 signal 0 'a\n'" },
		/* No signal is blocked or ignored, not even glibc's own 32 and 33. */
		{ "sed -n 's/^Sig\\(Blk\\|Ign\\):.*\\(.\\{9\\}\\)$/\\2/p' /proc/self/status | sort "
		  "-u",
		  "exit 0 signal 0 '000000000\n'" },
		{ "stat -L -c %a /proc/self/fd/1", "exit 0 signal 0 '622\n'" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		struct loop *loop = loop_new("test");
		struct child c = child_of(loop);

		c.process.argv = (const char *const[]){ "sh", "-c", table[i].script, NULL };
		c.process.output_max = table[i].output_max;
		c.process.timeout_ms = table[i].timeout_ms;
		CHECK_OK(loop_process_start(loop, &c.process));
		loop_run(loop);
		CHECK_STR(c.transcript, table[i].want);
		loop_free(loop);
	}
}

static void on_all_output(struct loop_process *p, const struct loop_process_end *end)
{
	CHECK_INT(end->output.len, 60000);
	loop_stop(container_of(p, struct child, process)->loop);
}

static void stall_turn(struct loop_timer *timer)
{
	loop_timer_start(timer, 1);
	usleep(60 * 1000);
}

TEST(loop_process, a_slow_loop_gets_all_output)
{
	struct loop *loop = loop_new("test");
	struct child c = child_of(loop);
	struct loop_timer stall;

	c.process.argv = (const char *const[]){ "head", "-c", "60000", "/dev/zero", NULL };
	c.process.output_max = 100000;
	c.process.done = on_all_output;
	CHECK_OK(loop_process_start(loop, &c.process));
	loop_timer_init(&stall, loop, stall_turn);
	stall_turn(&stall);
	loop_run(loop);
	loop_timer_stop(&stall);
	loop_free(loop);
}

TEST(loop_process, a_new_terminal_size_signals_the_process)
{
	const struct winsize size = { .ws_row = 10, .ws_col = 20 };
	static const char *const argv[] = { "/bin/sh", "-c",
					    "trap 'exit 7' WINCH; sleep 60 & echo begun; wait",
					    NULL };
	struct loop *loop = loop_new("test");
	struct child c = child_of(loop);
	char text[16];
	int ours, theirs;

	CHECK(openpty(&ours, &theirs, NULL, NULL, NULL) == 0);
	c.process.argv = argv;
	c.process.terminal = true;
	for (int i = 0; i < 3; i++)
		c.process.fds[i] = theirs;
	CHECK_OK(loop_process_start(loop, &c.process));
	CHECK(read(ours, text, sizeof(text)) > 0);
	CHECK(ioctl(ours, TIOCSWINSZ, &size) == 0);
	loop_run(loop);
	CHECK_STR(c.transcript, "exit 7 signal 0 ''");
	close(theirs);
	close(ours);
	loop_free(loop);
}

TEST(loop_process, a_missing_program_is_an_error)
{
	struct loop *loop = loop_new("test");
	struct child c = child_of(loop);

	c.process.argv = (const char *const[]){ "no-such-program", NULL };
	CHECK_ERR(loop_process_start(loop, &c.process), ERR_NOT_FOUND);
	loop_free(loop);
}

TEST(loop_process, only_listed_descriptors_are_inherited)
{
	int leak = dup2(STDIN_FILENO, 9); /* Without CLOEXEC. */
	struct loop *loop = loop_new("test");
	struct child c = child_of(loop);
	char text[64] = "";
	int ends[2];

	CHECK(pipe2(ends, O_CLOEXEC) == 0);
	CHECK(leak == 9);
	c.process.argv =
		(const char *const[]){ "sh", "-c",
				       "echo extra >&3; for f in 0 1 2 3 4 5 6 7 8 9; do test -e "
				       "/proc/$$/fd/$f && printf \"$f \"; done; true",
				       NULL };
	c.process.extra_fds[0] = ends[1];
	CHECK_OK(loop_process_start(loop, &c.process));
	loop_run(loop);
	CHECK_STR(c.transcript, "exit 0 signal 0 '0 1 2 3 '");
	CHECK(read(ends[0], text, sizeof(text) - 1) == 6);
	CHECK_STR(text, "extra\n");
	close(ends[0]);
	close(ends[1]);
	close(leak);
	loop_free(loop);
}

struct watch {
	struct loop_pid_watch watch;
	struct loop *loop;
	int ends;
};

static void on_end(struct loop_pid_watch *watch)
{
	struct watch *w = container_of(watch, struct watch, watch);

	w->ends++;
	loop_stop(w->loop);
}

TEST(loop_process, the_end_of_another_process_is_reported)
{
	struct loop *loop = loop_new("test");
	struct watch w = { .watch.on_end = on_end, .loop = loop };
	struct watch unwatched = { .watch.on_end = on_end, .loop = loop };
	int pid = fork();

	if (pid == 0) {
		pause();
		_exit(0);
	}
	CHECK(loop_process_start_time(pid) != 0);
	CHECK_OK(loop_watch_pid(loop, &w.watch, pid));
	CHECK_OK(loop_watch_pid(loop, &unwatched.watch, pid));
	loop_unwatch_pid(&unwatched.watch);
	loop_unwatch_pid(&unwatched.watch);
	kill(pid, SIGKILL);
	loop_run(loop);
	CHECK_INT(w.ends, 1);
	CHECK_INT(unwatched.ends, 0);
	CHECK_INT(loop_process_start_time(pid), 0); /* A zombie. */
	CHECK(waitpid(pid, NULL, 0) == pid);
	CHECK_ERR(loop_watch_pid(loop, &w.watch, pid), ERR_NOT_FOUND);
	loop_free(loop);
}

static int fork_sleeper(void)
{
	const int pid = fork();

	if (pid == 0) {
		pause();
		_exit(0);
	}
	CHECK(pid > 0);
	return pid;
}

/* As the pause process of a pod whose container has ended, but is not reaped yet. */
static void check_first_of_namespace(void)
{
	const int first = fork_sleeper(), second = fork_sleeper();
	siginfo_t info;

	CHECK(loop_process_start_time(first) != 0);
	kill(first, SIGKILL);
	CHECK(waitid(P_PID, (id_t)second, &info, WEXITED | WNOWAIT) == 0);
	CHECK_INT(waitpid(first, NULL, WNOHANG), 0);
	CHECK_INT(loop_process_start_time(first), 0);
	CHECK_INT(waitpid(second, NULL, 0), second);
	CHECK_INT(waitpid(first, NULL, 0), first);
}

TEST(loop_process, the_first_process_of_a_namespace_has_ended_before_the_others)
{
	int pid, status;

	test_need_root();
	pid = fork(); /* After the end of its namespace, a process cannot fork. */
	if (pid == 0) {
		CHECK(unshare(CLONE_NEWPID) == 0);
		check_first_of_namespace();
		_exit(0);
	}
	CHECK_INT(waitpid(pid, &status, 0), pid);
	CHECK_INT(status, 0);
}
