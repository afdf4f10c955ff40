/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the daemons that `up` starts: pid files, termination, and readiness by the sd_notify protocol
 * (systemd's sd_notify(3)) instead of polling. Termination is observed through pidfds, since a
 * daemon started by an earlier `up` is not our child.
 */
#include "daemon/installation/host_daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/pidfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/os/system_clock.h"
#include "daemon/client/terminal.h"
#include "daemon/crash/handler.h"
#include "daemon/daemon.h"

#define DAEMONS_MAX    128
#define PROC_BYTES_MAX ((size_t)64 * 1024)

static pid_t read_pid(const char *path)
{
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char text[32] = "";

	if (readlink(path, text, sizeof(text) - 1) <= 0 &&
	    (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0))
		return 0;
	return (pid_t)strtol(text, NULL, 10);
}

/* A full disk must not prevent a start. A short symbolic link needs no block. */
static struct err *write_pid(const char *path, pid_t pid)
{
	scoped_free char *line = mem_printf("%d\n", (int)pid);
	struct err *e = file_replace(path, BYTES_STR(line), 0644);

	if (e == NULL || e->code != ERR_NO_SPACE)
		return e;
	unlink(path);
	if (symlink(line, path) != 0)
		return e;
	err_free(e);
	return NULL;
}

static bool is_pending(pid_t pid, int number)
{
	static const char label[] = "\nShdPnd:";
	scoped_free char *path = mem_printf("/proc/%d/status", (int)pid);
	scoped_buf status = { 0 };
	const char *mask;

	err_free(file_read(path, PROC_BYTES_MAX, &status));
	buf_add_byte(&status, 0);
	mask = strstr((const char *)status.data, label);
	return mask != NULL && (strtoull(mask + strlen(label), NULL, 16) >> (number - 1) & 1) != 0;
}

/* The name of the process; empty if there is none. */
static struct bytes read_name(pid_t pid, struct buf *text)
{
	scoped_free char *path = mem_printf("/proc/%d/comm", (int)pid);

	err_free(file_read(path, PROC_BYTES_MAX, text));
	return bytes_trim(buf_bytes(text), "\n");
}

/*
 * For a process without a command line: is its watchdog executing /proc/self/exe? That ends the main
 * thread first, and then waits for all others, of which one may hang on a disk.
 */
static bool is_restarting(pid_t pid, const char *program)
{
	scoped_fd fd = pidfd_open(pid, 0);
	struct pollfd end = { .fd = fd, .events = POLLIN };
	scoped_free char *own = mem_printf("%.15s", basename(program));
	scoped_buf text = { 0 };
	struct bytes name = read_name(pid, &text);

	return fd >= 0 && poll(&end, 1, 0) == 0 && !is_pending(pid, SIGKILL) &&
	       (bytes_eq_str(name, own) || bytes_eq_str(name, "exe"));
}

static const char *last_argument(const struct host_daemon *d)
{
	size_t n = 0;

	while (d->argv[n] != NULL)
		n++;
	return d->argv[n - 1];
}

static bool is_daemon(pid_t pid, const struct host_daemon *d)
{
	scoped_free char *path = mem_printf("/proc/%d/cmdline", (int)pid);
	scoped_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	const char *argument = last_argument(d);
	char text[4096];
	ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text) - 1);
	size_t len = strlen(argument);

	if (n <= 0)
		return is_restarting(pid, d->argv[0]);
	return (size_t)n > len && text[n - 1] == '\0' &&
	       memcmp(text + n - 1 - len, argument, len) == 0;
}

pid_t host_daemon_pid(const struct host_daemon *d, bool *ret_older)
{
	pid_t pid = read_pid(d->pid_file);
	scoped_free char *exe = mem_printf("/proc/%d/exe", (int)pid);
	struct stat theirs, ours;

	if (pid <= 1 || !is_daemon(pid, d))
		return 0;
	if (ret_older != NULL)
		*ret_older = stat(exe, &theirs) != 0 || stat(d->argv[0], &ours) != 0 ||
			     theirs.st_ino != ours.st_ino || theirs.st_dev != ours.st_dev;
	return pid;
}

/* In the child: enters the node's network namespace and a new session, then runs the program. */
__attribute__((noreturn)) static void start_child(const struct host_daemon *d, int log, int null)
{
	if (d->netns != NULL) {
		scoped_free char *path = mem_printf("/run/netns/%s", d->netns);
		int ns = open(path, O_RDONLY | O_CLOEXEC);

		/* Only the network namespace: `ip netns exec` would also mount another /sys and
		 * hide the cgroups. */
		if (ns < 0 || setns(ns, CLONE_NEWNET) != 0) {
			dprintf(log, "cannot enter network namespace %s: %s\n", d->netns,
				strerror(errno));
			_exit(127);
		}
	}
	setsid();
	dup2(null, STDIN_FILENO);
	dup2(log, STDOUT_FILENO);
	dup2(log, STDERR_FILENO);
	setenv(AGENT_RESTART_VARIABLE, "yes", 1);
	if (d->notify != NULL)
		setenv("NOTIFY_SOCKET", d->notify, 1);
	execv(d->argv[0], (char *const *)d->argv);
	dprintf(log, "cannot run %s: %s\n", d->argv[0], strerror(errno));
	_exit(127);
}

struct err *host_daemon_start(const struct host_daemon *d, pid_t *ret_pid)
{
	scoped_fd log = open(d->log_file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
	scoped_fd null = open("/dev/null", O_RDONLY | O_CLOEXEC);
	scoped_fd release = -1, released = -1;
	char byte;
	int gate[2];
	pid_t pid;

	if (log < 0)
		return err_errno(errno, "cannot open '%s'", d->log_file);
	if (pipe2(gate, O_CLOEXEC) != 0)
		return err_errno(errno, "cannot create a pipe");
	released = gate[0];
	release = gate[1];
	pid = fork();
	if (pid < 0)
		return err_errno(errno, "cannot start %s", d->name);
	/* No daemon runs without its pid file, even if this command is killed. */
	if (pid == 0) {
		close(release);
		if (read(released, &byte, 1) != 1)
			_exit(127);
		start_child(d, log, null);
	}
	TRY(write_pid(d->pid_file, pid));
	*ret_pid = pid;
	return fd_write(release, BYTES_STR("\n"));
}

/* Waits until every process has ended, or until the deadline. True: all have ended. */
static bool wait_ends(struct pollfd *fds, size_t n, int64_t deadline_ms)
{
	for (;;) {
		size_t alive = 0;
		int64_t left = deadline_ms - (int64_t)system_monotonic_ms();

		for (size_t i = 0; i < n; i++)
			alive += fds[i].fd >= 0;
		if (alive == 0)
			return true;
		if (left <= 0)
			return false;
		if (poll(fds, n, (int)left) < 0 && errno != EINTR)
			return false;
		for (size_t i = 0; i < n; i++) {
			if (fds[i].fd >= 0 && fds[i].revents != 0) {
				close(fds[i].fd);
				fds[i].fd = -1;
			}
		}
	}
}

struct err *host_daemons_stop(const struct host_daemon *daemons, size_t n, unsigned grace_ms)
{
	struct pollfd fds[DAEMONS_MAX];
	pid_t pids[DAEMONS_MAX];
	struct err *e = NULL;

	ASSERT(n <= DAEMONS_MAX);
	for (size_t i = 0; i < n; i++) {
		pids[i] = host_daemon_pid(&daemons[i], NULL);
		fds[i] = (struct pollfd){ .fd = pids[i] == 0 ? -1 : pidfd_open(pids[i], 0),
					  .events = POLLIN };
		if (pids[i] != 0)
			kill(pids[i], SIGTERM);
	}
	if (!wait_ends(fds, n, (int64_t)system_monotonic_ms() + grace_ms)) {
		for (size_t i = 0; i < n; i++) {
			if (fds[i].fd >= 0)
				kill(pids[i], SIGKILL);
		}
		if (!wait_ends(fds, n, (int64_t)system_monotonic_ms() + 10000))
			e = err_new(ERR_TIMEOUT, "a process still runs after SIGKILL");
	}
	for (size_t i = 0; i < n; i++) {
		if (fds[i].fd >= 0)
			close(fds[i].fd);
		unlink(daemons[i].pid_file);
	}
	return e;
}

/* After SIGTERM: the signal is pending until the daemon has read it. */
static bool is_stopping(pid_t pid)
{
	scoped_buf text = { 0 };

	return is_pending(pid, SIGTERM) || is_pending(pid, SIGINT) ||
	       bytes_eq_str(read_name(pid, &text), DAEMON_STOPPING);
}

/* A killed process keeps its locks and ports until its last thread has left the kernel. */
static void wait_if_killed(pid_t pid, unsigned timeout_ms)
{
	struct pollfd end = { .events = POLLIN };

	if (pid <= 1 || !is_pending(pid, SIGKILL))
		return;
	end.fd = pidfd_open(pid, 0);
	if (!wait_ends(&end, 1, (int64_t)system_monotonic_ms() + timeout_ms))
		close(end.fd);
}

struct err *host_daemon_find(const struct host_daemon *d, unsigned grace_ms, pid_t *ret_pid,
			     bool *ret_older)
{
	wait_if_killed(read_pid(d->pid_file), grace_ms);
	*ret_pid = host_daemon_pid(d, ret_older);
	if (*ret_pid == 0 || !is_stopping(*ret_pid))
		return NULL;
	*ret_pid = 0;
	return host_daemons_stop(d, 1, grace_ms);
}

struct err *host_notify_open(const char *path, int *ret_fd)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	scoped_fd fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	int yes = 1;

	if (strlen(path) >= sizeof(address.sun_path))
		return err_new(ERR_BAD_REQUEST, "path of a socket is too long: '%s'", path);
	memcpy(address.sun_path, path, strlen(path) + 1);
	unlink(path);
	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_PASSCRED, &yes, sizeof(yes)) != 0)
		return err_errno(errno, "cannot bind '%s'", path);
	*ret_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	return NULL;
}

/* Shows the text behind STATUS=, and moves the deadline if the daemon needs more time. */
static void read_status(const char *name, const char *text, int64_t *deadline)
{
	const char *status = strstr(text, "STATUS="),
		   *extend = strstr(text, "EXTEND_TIMEOUT_USEC=");

	if (status != NULL) {
		status += strlen("STATUS=");
		progress("%s: %.*s", name, (int)strcspn(status, "\n"), status);
	}
	if (extend != NULL) {
		long long us = strtoll(extend + strlen("EXTEND_TIMEOUT_USEC="), NULL, 10);

		*deadline = max(*deadline, (int64_t)system_monotonic_ms() + us / 1000);
	}
}

/* Reads one datagram: the daemon that it names is ready, or reports its progress. */
static void read_notification(int fd, const char *const *names, bool *ready, size_t n,
			      int64_t *deadline, void (*seen)(const char *name))
{
	char text[1024];
	ssize_t len = recv(fd, text, sizeof(text) - 1, MSG_DONTWAIT);

	if (len <= 0)
		return;
	text[len] = '\0';
	for (size_t i = 0; i < n; i++) {
		scoped_free char *expected = mem_printf("X_NAME=%s\n", names[i]);

		if (ready[i] || strstr(text, expected) == NULL)
			continue;
		ready[i] = strstr(text, "READY=1") != NULL;
		if (ready[i])
			seen(names[i]);
		else
			read_status(names[i], text, deadline);
		return; /* The master and the agent of one machine have the same name. */
	}
}

/* The status is known only of a child of this command. */
static struct err *explain_end(const char *name, pid_t pid)
{
	siginfo_t end = { 0 };

	if (waitid(P_PID, (id_t)pid, &end, WEXITED | WNOHANG | WNOWAIT) != 0 || end.si_pid == 0)
		return err_new(ERR_UNAVAILABLE, "%s terminated during startup", name);
	if (end.si_code != CLD_EXITED)
		return err_new(ERR_UNAVAILABLE, "%s terminated during startup by signal %d (%s)",
			       name, end.si_status, strsignal(end.si_status));
	if (end.si_status == 0)
		return err_new(
			ERR_UNAVAILABLE,
			"%s terminated during startup: another process sent it SIGTERM or SIGINT",
			name);
	return err_new(ERR_UNAVAILABLE,
		       "%s terminated during startup with status %d; its log has the cause", name,
		       end.si_status);
}

struct err *host_notify_wait(int fd, const char *const *names, const pid_t *pids, size_t n,
			     unsigned timeout_ms, void (*seen)(const char *name))
{
	struct pollfd fds[DAEMONS_MAX + 1];
	bool ready[DAEMONS_MAX] = { false };
	int64_t begun = (int64_t)system_monotonic_ms(), deadline = begun + timeout_ms;
	struct err *e = NULL;
	size_t waiting;

	ASSERT(n <= DAEMONS_MAX);
	for (size_t i = 0; i < n; i++) {
		fds[i] = (struct pollfd){ .fd = pids[i] == 0 ? -1 : pidfd_open(pids[i], 0),
					  .events = POLLIN };
		ready[i] = pids[i] == 0;
	}
	fds[n] = (struct pollfd){ .fd = fd, .events = POLLIN };
	for (;;) {
		int64_t left = deadline - (int64_t)system_monotonic_ms();
		const char *late = NULL;

		waiting = 0;
		for (size_t i = 0; i < n; i++) {
			if (!ready[i]) {
				waiting++;
				late = names[i];
			}
		}
		if (waiting == 0)
			break;
		if (left <= 0) {
			e = err_new(ERR_TIMEOUT, "%s is not ready after %lld s", late,
				    (long long)((int64_t)system_monotonic_ms() - begun) / 1000);
			break;
		}
		if (poll(fds, n + 1, (int)left) < 0 && errno != EINTR) {
			e = err_errno(errno, "cannot wait");
			break;
		}
		if (fds[n].revents != 0)
			read_notification(fd, names, ready, n, &deadline, seen);
		for (size_t i = 0; i < n && e == NULL; i++) {
			if (fds[i].fd >= 0 && fds[i].revents != 0)
				e = explain_end(names[i], pids[i]);
		}
		if (e != NULL)
			break;
	}
	for (size_t i = 0; i < n; i++) {
		if (fds[i].fd >= 0)
			close(fds[i].fd);
	}
	return e;
}
