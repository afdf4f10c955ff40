/* SPDX-License-Identifier: Apache-2.0 */
/* io: starts job processes (kernel/jobs.c), and finds those of an earlier agent. */
#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#include "agent/storage/replicated/replicated_impl.h"
#include "base/os/file.h"

#define CONNECT_TIMEOUT_MS 60000

static struct flock lock_of(enum lane lane)
{
	return (struct flock){ .l_type = F_WRLCK, .l_start = lane, .l_len = 1 };
}

bool job_process_is_busy(struct job_process *p, const char *lock, enum lane lane)
{
	if (p->state == PROCESS_INHERITED) {
		scoped_fd fd = open(lock, O_RDONLY | O_CLOEXEC);
		struct flock range = lock_of(lane);

		if (fd < 0 ? errno == ENOENT
			   : fcntl(fd, F_OFD_GETLK, &range) == 0 && range.l_type == F_UNLCK)
			p->state = PROCESS_IDLE;
	}
	return p->state != PROCESS_IDLE;
}

static void on_end(struct loop_process *process, const struct loop_process_end *end)
{
	struct job_process *p = container_of(process, struct job_process, process);
	scoped_free char *output = mem_text(bytes_trim(end->output, " \n"));
	char *message;
	struct job_result result = { .bytes = strtoll(output, &message, 10) };

	/* The record takes one line, and may cut it at any byte. */
	for (char *c = message; *c != '\0'; c++)
		if ((uint8_t)*c < ' ' || (uint8_t)*c > '~')
			*c = ' ';
	if (end->exit_code != 0)
		result.error = message[0] != '\0' ? message + strspn(message, " ")
						  : "the operation was interrupted";
	else if (message[0] != '\0')
		result.warning = message + strspn(message, " ");
	/* Programs that a killed job has started keep its lock. */
	p->state = end->signal != 0 ? PROCESS_INHERITED : PROCESS_IDLE;
	p->done(p, &result);
}

struct err *job_process_start(struct job_process *p, struct loop *loop, const char *lock,
			      const struct job_request *request)
{
	struct flock range = lock_of(job_lane(request->job.type));
	scoped_free char *dir = mem_strndup(lock, (size_t)(strrchr(lock, '/') - lock));
	scoped_fd input = memfd_create("job", MFD_CLOEXEC);
	scoped_fd held = -1;

	TRY(dir_make(dir, 0700));
	held = open(lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (held < 0 || fcntl(held, F_OFD_SETLK, &range) != 0)
		return err_errno(errno, "cannot lock %s", lock);
	TRY(fd_write(input, BYTES(request, sizeof(*request))));
	p->job = request->job;
	p->process = (struct loop_process){
		.argv = (const char *const[]){ "/proc/self/exe", REPLICATED_JOB_COMMAND, NULL },
		.dir = "/",
		.fds = { input, -1, -1 },
		.extra_fds = { held, -1 },
		.timeout_ms = p->job.type == JOB_CONNECT ? CONNECT_TIMEOUT_MS : 0,
		.done = on_end
	};
	TRY(loop_process_start(loop, &p->process));
	p->state = PROCESS_RUNNING;
	return NULL;
}

void job_process_abandon(struct job_process *p)
{
	if (p->state == PROCESS_RUNNING)
		loop_process_abandon(&p->process);
	p->state = PROCESS_INHERITED;
}
