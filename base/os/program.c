/* SPDX-License-Identifier: Apache-2.0 */
/* Programs of other packages. */
#include "base/os/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/system_clock.h"

#define OUTPUT_BYTES 4096
#define POLL_MS      50 /* How often the deadline and the flag `abandon` are looked at. */

char *program_find_in(const char *directories, const char *name)
{
	while (*directories != '\0') {
		size_t len = strcspn(directories, ":");
		char *path = mem_printf("%.*s/%s", (int)len, directories, name);

		if (len > 0 && access(path, X_OK) == 0)
			return path;
		free(path);
		directories += len + (directories[len] == ':');
	}
	return NULL;
}

char *program_find(const char *name)
{
	const char *path = getenv("PATH");
	char *ret = NULL;

	if (strchr(name, '/') != NULL)
		return access(name, X_OK) == 0 ? mem_strdup(name) : NULL;
	if (path != NULL)
		ret = program_find_in(path, name);
	return ret != NULL ? ret : program_find_in(PROGRAM_SYSTEM_PATH, name);
}

/* Returns 0 or an errno value. */
static int spawn_program(struct program *p, const char *path, int input, int output)
{
	const short flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF;
	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	sigset_t signals;
	int code;

	/* The program must not inherit a daemon's blocked signals and ignored SIGPIPE. */
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setflags(&attributes,
				 (short)(p->abandon != NULL ? flags | POSIX_SPAWN_SETSID : flags));
	sigemptyset(&signals);
	posix_spawnattr_setsigmask(&attributes, &signals);
	sigaddset(&signals, SIGPIPE);
	posix_spawnattr_setsigdefault(&attributes, &signals);
	posix_spawn_file_actions_init(&actions);
	if (p->streams != PROGRAM_INTERACTIVE)
		posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
	posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
	if (p->streams == PROGRAM_BOTH)
		posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
	if (p->streams == PROGRAM_QUIET)
		posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
	code = posix_spawn(&p->pid, path, &actions, &attributes, (char *const *)p->argv,
			   p->environment != NULL ? p->environment : environ);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	return code;
}

static int open_output(const struct program *p, int ends[2])
{
	if (p->streams == PROGRAM_DIALOG)
		return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends);
	return pipe2(ends, O_CLOEXEC);
}

struct err *program_start(struct program *p)
{
	scoped_fd input = p->input.len > 0 ? memfd_create("input", MFD_CLOEXEC)
					   : open("/dev/null", O_RDONLY | O_CLOEXEC);
	scoped_free char *path = input < 0 ? NULL : program_find(p->argv[0]);
	int ends[2], code;

	if (path == NULL)
		return err_errno(errno, "cannot run %s", p->argv[0]);
	TRY(fd_write(input, p->input));
	if (lseek(input, 0, SEEK_SET) != 0 || open_output(p, ends) != 0)
		return err_errno(errno, "cannot run %s", p->argv[0]);
	code = spawn_program(p, path, p->streams == PROGRAM_DIALOG ? ends[1] : input, ends[1]);
	close(ends[1]);
	p->output = ends[0];
	if (code == 0)
		return NULL;
	close(ends[0]);
	return err_errno(code, "cannot run %s", p->argv[0]);
}

static struct err *await_readable(const struct program *p, int fd, uint64_t deadline_ms)
{
	do {
		if (p->abandon != NULL && atomic_load(p->abandon))
			return err_new(ERR_CANCELED, "%s has not ended yet", p->argv[0]);
		if (system_monotonic_ms() >= deadline_ms)
			return err_new(ERR_TIMEOUT, "%s has not ended within %g s", p->argv[0],
				       p->timeout_ms / 1000.0);
	} while (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, POLL_MS) <= 0);
	return NULL;
}

/* Before Linux 5.3 there is no such descriptor, and waitpid does the waiting. */
static struct err *await_exit(const struct program *p, uint64_t deadline_ms)
{
	scoped_fd fd = (int)syscall(SYS_pidfd_open, p->pid, 0);

	return fd < 0 ? NULL : await_readable(p, fd, deadline_ms);
}

static struct err *read_until_exit(const struct program *p, struct buf *out)
{
	const uint64_t deadline_ms =
		p->timeout_ms == 0 ? UINT64_MAX : system_monotonic_ms() + p->timeout_ms;
	const size_t end = out->len + (p->output_max != 0 ? p->output_max : OUTPUT_BYTES);
	scoped_fd fd = p->output;
	char block[OUTPUT_BYTES];
	ssize_t n;

	do {
		struct err *e = await_readable(p, fd, deadline_ms);
		siginfo_t ended = { 0 };

		/* If only a daemon that the program left behind keeps the pipe open, the status counts. */
		if (e != NULL && p->abandon == NULL &&
		    waitid(P_PID, (id_t)p->pid, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
		    ended.si_pid != 0) {
			err_free(e);
			return NULL;
		}
		TRY(e);
		n = TEMP_FAILURE_RETRY(read(fd, block, sizeof(block)));
		if (n > 0 && p->output_max != 0 && out->len + (size_t)n > end)
			return err_new(ERR_TOO_LARGE, "%s prints more than %zu bytes", p->argv[0],
				       p->output_max);
		if (n > 0)
			buf_add(out, block, min((size_t)n, end - out->len));
	} while (n > 0);
	return await_exit(p, deadline_ms);
}

struct err *program_wait(const struct program *p, struct buf *out, int *ret_status)
{
	struct err *e = read_until_exit(p, out);
	int status;

	if (e != NULL && e->code != ERR_CANCELED) {
		scoped_err struct err *abandoned = NULL;

		kill(p->abandon != NULL ? -p->pid : p->pid, SIGKILL);
		abandoned = await_exit(p, UINT64_MAX);
		if (abandoned == NULL)
			TEMP_FAILURE_RETRY(waitpid(p->pid, NULL, 0));
	}
	TRY(e);
	while (out->len > 0 && out->data[out->len - 1] == '\n')
		out->len--;
	if (TEMP_FAILURE_RETRY(waitpid(p->pid, &status, 0)) < 0)
		return err_errno(errno, "cannot wait for %s", p->argv[0]);
	status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
	if (ret_status != NULL)
		*ret_status = status;
	else if (status != 0)
		return err_new(ERR_IO, "%s failed with status %d: %.*s", p->argv[0], status,
			       (int)out->len, out->len > 0 ? (const char *)out->data : "");
	return NULL;
}

struct err *program_run(struct program p, struct buf *out, int *ret_status)
{
	TRY(program_start(&p));
	return program_wait(&p, out, ret_status);
}

struct err *program_check(const char *const *argv, unsigned timeout_ms)
{
	scoped_buf out = { 0 };

	return program_run((struct program){ argv, .timeout_ms = timeout_ms }, &out, NULL);
}
