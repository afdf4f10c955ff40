/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: processes for simulated runs, with a deterministic replacement for the kernel's random
 * numbers.
 */
#include "tests/sim/job.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/map.h"
#include "base/rand.h"

static struct rng secure;

void __wrap_rand_secure(void *p, size_t len);
uint64_t __wrap_rand_secure_u64(void);

void __wrap_rand_secure(void *p, size_t len)
{
	uint8_t *bytes = p;

	for (size_t i = 0; i < len; i++)
		bytes[i] = (uint8_t)rng_u64(&secure);
}

uint64_t __wrap_rand_secure_u64(void)
{
	return rng_u64(&secure) | 1;
}

void sim_job_seed(uint64_t seed)
{
	rng_seed(&secure, seed * 31 + 7);
	map_hash_seed(seed, 17);
}

bool sim_job_start(struct sim_job *j)
{
	int fds[2];

	fflush(stdout);
	if (pipe(fds) != 0 || (j->pid = fork()) < 0) {
		perror("cannot start a run");
		exit(2);
	}
	if (j->pid > 0) {
		close(fds[1]);
		j->fd = fds[0];
		return false;
	}
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	close(fds[0]);
	j->fd = fds[1];
	return true;
}

void sim_job_send_result(const struct sim_job *j, const void *result, size_t size)
{
	if (write(j->fd, result, size) != (ssize_t)size)
		_exit(2);
}

bool sim_job_end(struct sim_job *j, void *ret, size_t size, char *how_it_ended, size_t capacity)
{
	ssize_t n = read(j->fd, ret, size);
	int status = 0;

	waitpid(j->pid, &status, 0);
	close(j->fd);
	j->pid = 0;
	if (n != (ssize_t)size)
		memset(ret, 0, size);
	else if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		return true;
	snprintf(how_it_ended, capacity, "the process ended with %s %d",
		 WIFSIGNALED(status) ? "signal" : "status",
		 WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
	return false;
}
