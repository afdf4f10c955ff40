/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: `tripod dev` provides a control plane for as long as it, or a command, runs.
 *
 *   tripod dev --+-- supervisor --+-- master
 *                +-- COMMAND      +-- hollow nodes
 *
 * The supervisor sends the path of the kubeconfig over a socket, and removes the cluster when the other
 * end is closed. It has a session of its own, so that also happens after a SIGKILL for the process
 * group, with which test runners end what takes too long.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/file.h"
#include "lab/dev/dev_cluster.h"
#include "cli/grammar/call.h"
#include "daemon/client/terminal.h"

#define KUBECONFIG_BYTES_MAX ((size_t)64 * 1024)
#define STATUS_OF_SIGNAL     128 /* Plus its number, as in shells. */

/* Those that end this command. Ignored ones stay so, as for nohup. */
static sigset_t get_stop_signals(void)
{
	static const int numbers[] = { SIGHUP, SIGINT, SIGTERM };
	struct sigaction action;
	sigset_t set;

	sigemptyset(&set);
	for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
		if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			sigaddset(&set, numbers[i]);
	}
	return set;
}

/* The reader of a pipe then sees its end. */
static void close_output(void)
{
	scoped_fd null = open("/dev/null", O_WRONLY | O_CLOEXEC);

	if (null >= 0)
		dup2(null, STDOUT_FILENO);
}

static struct err *supervise_cluster(struct dev_cluster *c, int parent)
{
	sigset_t signals = get_stop_signals();
	struct err *e, *removal;

	sigprocmask(SIG_BLOCK, &signals, NULL);
	setsid();
	close_output();
	e = dev_cluster_start(c);
	if (e == NULL && send(parent, c->kubeconfig, strlen(c->kubeconfig), MSG_NOSIGNAL) > 0)
		e = dev_cluster_wait(c, parent);
	removal = dev_cluster_remove(c);
	if (e == NULL)
		return removal;
	err_free(removal);
	return e;
}

static struct err *print_kubeconfig(const char *path)
{
	scoped_buf text = { 0 };

	if (!isatty(STDOUT_FILENO)) {
		TRY(file_read(path, KUBECONFIG_BYTES_MAX, &text));
		TRY(err_wrap(fd_write(STDOUT_FILENO, buf_bytes(&text)), "standard output"));
		close_output();
	}
	progress("ready until Ctrl-C: export KUBECONFIG=%s", path);
	return NULL;
}

static struct err *start_command(char **command, const char *kubeconfig, const sigset_t *mask,
				 pid_t *ret)
{
	posix_spawnattr_t attributes;
	sigset_t ignored_by_main;
	int rc;

	setenv("KUBECONFIG", kubeconfig, 1);
	setenv("USE_EXISTING_CLUSTER", "true", 1); /* For envtest of controller-runtime. */
	sigemptyset(&ignored_by_main);
	sigaddset(&ignored_by_main, SIGPIPE);
	posix_spawnattr_init(&attributes);
	posix_spawnattr_setsigmask(&attributes, mask);
	posix_spawnattr_setsigdefault(&attributes, &ignored_by_main);
	posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
	rc = posix_spawnp(ret, command[0], NULL, &attributes, command, environ);
	posix_spawnattr_destroy(&attributes);
	return rc == 0 ? NULL : err_errno(rc, "cannot run '%s'", command[0]);
}

/* Leaves the child to wait_for_status. */
static bool has_ended(pid_t child)
{
	siginfo_t info = { 0 };

	return waitid(P_PID, (id_t)child, &info, WEXITED | WNOHANG | WNOWAIT) != 0 ||
	       info.si_pid != 0;
}

static int wait_for_status(pid_t child)
{
	int status;

	if (waitpid(child, &status, 0) != child)
		return 1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : STATUS_OF_SIGNAL + WTERMSIG(status);
}

/* The cluster outlasts a command that cleans up after a signal. */
static int follow_command(pid_t child, pid_t supervisor, const sigset_t *signals)
{
	while (!has_ended(child)) {
		siginfo_t info;
		int number;

		if (has_ended(supervisor))
			kill(child, SIGTERM);
		number = sigwaitinfo(signals, &info);
		/* A terminal has sent Ctrl-C to the command as well. */
		if (number > 0 && number != SIGCHLD &&
		    (number != SIGINT || info.si_code != SI_KERNEL))
			kill(child, number);
	}
	return wait_for_status(child);
}

static struct err *use_cluster(char **command, const char *kubeconfig, pid_t supervisor,
			       int *ret_status)
{
	sigset_t signals = get_stop_signals(), before;
	pid_t child;

	sigaddset(&signals, SIGCHLD);
	sigprocmask(SIG_BLOCK, &signals, &before);
	if (command[0] != NULL) {
		TRY(start_command(command, kubeconfig, &before, &child));
		*ret_status = follow_command(child, supervisor, &signals);
		return NULL;
	}
	TRY(print_kubeconfig(kubeconfig));
	while (!has_ended(supervisor)) {
		int number = sigwaitinfo(&signals, NULL);

		if (number > 0 && number != SIGCHLD)
			break;
	}
	return NULL;
}

struct err *run_dev(struct call *call)
{
	struct dev_cluster cluster = { .nodes = call_number(call, "nodes"),
				       .as_envtest = call_has(call, "envtest"),
				       .debug = call_has(call, "debug") };
	char kubeconfig[PATH_MAX] = "";
	struct err *e = NULL;
	pid_t supervisor;
	int ends[2], status;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return err_errno(errno, "cannot create a socket");
	supervisor = fork();
	if (supervisor < 0)
		return err_errno(errno, "cannot start a process");
	if (supervisor == 0) {
		close(ends[0]);
		return supervise_cluster(&cluster, ends[1]); /* Its main() prints the error. */
	}
	close(ends[1]);
	if (recv(ends[0], kubeconfig, sizeof(kubeconfig) - 1, 0) > 0)
		e = use_cluster(call->arguments, kubeconfig, supervisor, &call->status);
	close(ends[0]);
	status = wait_for_status(supervisor);
	if (status > STATUS_OF_SIGNAL)
		progress("warning: signal %d ended the supervisor; daemons and files of the "
			 "cluster may be left",
			 status - STATUS_OF_SIGNAL);
	if (status != 0)
		call->status = 1;
	return e;
}
