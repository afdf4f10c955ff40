/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Child processes on a loop, and notification when any process exits.
 *
 * Uses pidfds instead of SIGCHLD: loop threads block all signals, and a pidfd also works for
 * processes that are not our children (a container's monitor from an earlier run of the program).
 * Loop's thread only; not on virtual loops.
 */
#ifndef NET_LOOP_LOOP_PROCESS_H
#define NET_LOOP_LOOP_PROCESS_H

#include "net/loop/loop.h"

/* Exit status of a process. */
struct loop_process_end {
	int exit_code;  /* Of exit(); -1 when a signal ended it. */
	int signal;     /* 0 = none. */
	bool timed_out; /* It was killed after timeout_ms. */
	/* What it wrote to standard output and standard error together, cut at output_max;
	 * borrowed for the call. */
	struct bytes output;
	bool output_cut;
};

struct loop_process {
	/* The caller fills these; all is borrowed during loop_process_start only. */
	const char *const *argv; /* argv[0] is looked up by program_find. */
	const char *const *env;  /* NULL = ours. */
	const char *dir;         /* Working directory; NULL = ours. */
	/* Standard input, output, error; they stay the caller's. -1: input from /dev/null, output
	 * captured. */
	int fds[3];
	bool terminal; /* All three fds are one terminal: it becomes the process' controlling one, which
			* brings SIGWINCH and SIGHUP. */
	int extra_fds[2];    /* Also given, as descriptors 3 and 4; -1 = none. */
	size_t output_max;   /* Of captured output; 0 = 16 KiB. What is more is read and dropped. */
	uint64_t timeout_ms; /* Then SIGKILL to the process; 0 = none. */
	/* Called exactly once, after the process has exited and its output was read. If another
	 * process keeps the output open, waits at most 100 ms. */
	void (*done)(struct loop_process *p, const struct loop_process_end *end);
	/* Private. */
	int pid;
	struct loop_process_run *run;
};

/* Starts it in a session of its own, with default signal dispositions and no signal blocked. An
 * error: nothing was started, and done is not called. */
struct err *loop_process_start(struct loop *loop, struct loop_process *p) MUST_CHECK;
/* To a running process; done is called when it ends. */
void loop_process_kill(struct loop_process *p, int signal);
/* For a program that is about to exit: the process continues, and done is not called. */
void loop_process_abandon(struct loop_process *p);

/*
 * Calls on_end once when a process exits, never inside loop_watch_pid. NOT_FOUND: there is no such
 * process. The caller must check whether the pid was reused: see loop_process_start_time.
 */
struct loop_pid_watch {
	void (*on_end)(struct loop_pid_watch *w);
	struct loop_process_poll *poll; /* The loop's; NULL = not watching. */
};
struct err *loop_watch_pid(struct loop *loop, struct loop_pid_watch *w, int pid) MUST_CHECK;
void loop_unwatch_pid(struct loop_pid_watch *w); /* No on_end afterwards. Idempotent. */

/*
 * Calls on_readable while a descriptor is readable or at EOF (level-triggered): it must read until
 * EAGAIN, or unwatch. The caller owns the descriptor and closes it after the unwatch.
 */
struct loop_fd_watch {
	void (*on_readable)(struct loop_fd_watch *w);
	struct loop_process_poll *poll; /* The loop's; NULL = not watching. */
};
struct err *loop_watch_fd(struct loop *loop, struct loop_fd_watch *w, int fd) MUST_CHECK;
void loop_unwatch_fd(struct loop_fd_watch *w); /* No on_readable afterwards. Idempotent. */

/* Clock ticks after boot at which a process began (field 22 of /proc/PID/stat): pid and this number
 * together name a process. 0 = there is none, or it has begun to exit. That can be long before
 * it is a zombie: the first process of a PID namespace waits for the others. Any thread. */
uint64_t loop_process_start_time(int pid);

#endif
