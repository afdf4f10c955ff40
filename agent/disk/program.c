/* SPDX-License-Identifier: Apache-2.0 */
/* I/O: see program.h. */
#include "agent/disk/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/program.h"

#define OUTPUT_MAX 4096

extern char **environ;

/* Returns false if there was no output for too long. */
static bool wait_for_output(int fd, int timeout_ms)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	int n;

	do
		n = poll(&p, 1, timeout_ms);
	while (n < 0 && errno == EINTR);
	return n != 0;
}

/*
 * Reads all output, so that the program never blocks, but keeps only its beginning. Ends a program
 * that writes nothing for timeout_ms; -1 = never.
 */
static void read_output(int fd, pid_t pid, int timeout_ms, struct buf *out)
{
	char block[512];
	ssize_t n;

	do {
		if (!wait_for_output(fd, timeout_ms)) {
			kill(pid, SIGKILL);
			buf_add_str(out, "no answer");
			return;
		}
		n = read(fd, block, sizeof(block));
		if (n > 0 && out->len < OUTPUT_MAX)
			buf_add(out, block, (size_t)n);
	} while (n > 0 || (n < 0 && errno == EINTR));
	while (out->len > 0 && out->data[out->len - 1] == '\n')
		out->len--;
}

struct err *disk_program_run(const char *const *argv, int silent_ms, struct buf *out,
			     int *ret_status)
{
	posix_spawn_file_actions_t actions;
	int fds[2], status, code;
	scoped_free char *program = program_find(argv[0]);
	pid_t pid;

	if (program == NULL)
		return err_errno(errno, "cannot run %s", argv[0]);
	if (pipe2(fds, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot make a pipe");
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
	posix_spawn_file_actions_adddup2(&actions, fds[1], 1);
	posix_spawn_file_actions_adddup2(&actions, fds[1], 2);
	code = posix_spawn(&pid, program, &actions, NULL, (char *const *)argv, environ);
	posix_spawn_file_actions_destroy(&actions);
	close(fds[1]);
	if (code == 0)
		read_output(fds[0], pid, silent_ms, out);
	close(fds[0]);
	if (code != 0)
		return err_errno(code, "cannot run %s", argv[0]);
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return err_errno(errno, "cannot wait for %s", argv[0]);
	*ret_status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	return NULL;
}

struct err *disk_program_check(const char *const *argv, int silent_ms)
{
	scoped_buf out = { 0 };
	int status = 0;

	TRY(disk_program_run(argv, silent_ms, &out, &status));
	if (status == 0)
		return NULL;
	return err_new(ERR_IO, "%s failed with status %d: %.*s", argv[0], status, (int)out.len,
		       (const char *)out.data);
}
