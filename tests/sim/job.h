/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs a simulation in a process of its own: a crash fails one run, memory is freed, and static
 * variables start with their initial values.
 */
#ifndef TESTS_SIM_JOB_H
#define TESTS_SIM_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct sim_job {
	pid_t pid; /* 0 = none */
	int fd;
};

/* Returns true in the new process, which passes its result to sim_job_send_result and exits. It is
 * killed when its parent dies. */
bool sim_job_start(struct sim_job *j);
void sim_job_send_result(const struct sim_job *j, const void *result, size_t size);
/*
 * Waits for the end. False if the result is missing or incomplete (*ret is zero), or the exit
 * status is not 0; how_it_ended says which.
 */
bool sim_job_end(struct sim_job *j, void *ret, size_t size, char *how_it_ended, size_t capacity);

/*
 * Derives the random numbers of production code and the hash key of base/map.h from this seed.
 * (Linked with --wrap=rand_secure and --wrap=rand_secure_u64.)
 */
void sim_job_seed(uint64_t seed);

#endif
