/* SPDX-License-Identifier: Apache-2.0 */
/* Starts and ends the process of a judgement. */
#ifndef HEALTH_PROCESS_LAUNCH_H
#define HEALTH_PROCESS_LAUNCH_H

#include "base/mem.h"

#define HEALTH_COMMAND "__health"

/* Zeroed: there is none. */
struct health_process {
	int pid, socket;
};
/* For a master, which has threads, and for its broker: executes the running program file again. */
struct err *health_process_spawn(struct health_process *ret) MUST_CHECK;
/* For a command, whose /proc/self/exe may be a loader. */
struct err *health_process_fork(struct health_process *ret) MUST_CHECK;
void health_process_end(struct health_process *p);

/* child.c: serves the socket that is standard input, and never returns. */
enum health_parent { HEALTH_PARENT_MASTER, HEALTH_PARENT_COMMAND };
int health_process_serve(enum health_parent parent);
int health_process_main(char **args); /* The same for HEALTH_COMMAND. */

#endif
