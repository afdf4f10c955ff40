/* SPDX-License-Identifier: Apache-2.0 */
/* io: see launch.h. A master without privileges cannot create processes, and asks its broker. */
#include "health/process/launch.h"

#include <errno.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/broker.h"
#include "base/os/program.h"

struct err *health_process_spawn(struct health_process *ret)
{
	static const char *const argv[] = { "/proc/self/exe", HEALTH_COMMAND, NULL };
	struct program program = { argv, .streams = PROGRAM_DIALOG };
	struct broker_result started;

	if (broker_is_attached()) {
		TRY(broker_call((struct broker_request){ .verb = BROKER_START_JUDGE }, &started));
		*ret = (struct health_process){ started.number, started.fd };
	} else {
		TRY(program_start(&program));
		*ret = (struct health_process){ program.pid, program.output };
	}
	return NULL;
}

struct err *health_process_fork(struct health_process *ret)
{
	scoped_fd far = -1;
	int pair[2];
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
		return err_errno(errno, "cannot create a socket pair");
	far = pair[1];
	pid = fork();
	if (pid > 0) {
		*ret = (struct health_process){ pid, pair[0] };
		return NULL;
	}
	close(pair[0]);
	if (pid < 0)
		return err_errno(errno, "cannot start a process");
	_exit(dup2(far, STDIN_FILENO) < 0 ? 1 : health_process_serve(HEALTH_PARENT_COMMAND));
}

void health_process_end(struct health_process *p)
{
	if (p->pid == 0)
		return;
	if (p->socket >= 0)
		close(p->socket);
	if (broker_is_attached()) {
		err_free(broker_call(
			(struct broker_request){ .verb = BROKER_END_JUDGE, .numbers = { p->pid } },
			NULL));
	} else {
		kill(p->pid, SIGKILL);
		TEMP_FAILURE_RETRY(waitpid(p->pid, NULL, 0));
	}
	*p = (struct health_process){ 0 };
}
