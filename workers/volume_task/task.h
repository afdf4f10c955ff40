/* SPDX-License-Identifier: Apache-2.0 */
/* The process in which an agent backs up, restores or copies a volume. One thread; all calls block. */
#ifndef WORKERS_VOLUME_TASK_TASK_H
#define WORKERS_VOLUME_TASK_TASK_H

#include "api/machinery/value.h"

/* Reads the task from standard input, and prints the answer. Returns the exit status. */
int volume_task_main(void);

/* In the working directory, and so in backups: the volume that restic reads or writes. */
#define TASK_VOLUME "volume"

struct task {
	struct arena *a;
	const struct value *request;
	const struct value *users; /* The pods that can write to the source: `dir`, `cgroup`. */
	int volume;                /* The target, or else the source. */
	bool is_device;
	struct value answer;
};
struct err *task_check_empty(const struct task *t, bool *ret) MUST_CHECK;
struct err *task_sync_volume(const struct task *t) MUST_CHECK;

/* ---- restic.c ---- */

struct err *task_back_up(struct task *t) MUST_CHECK;
struct err *task_restore(struct task *t) MUST_CHECK;
struct err *task_erase(struct task *t) MUST_CHECK;

/* ---- children.c ---- */

/* Unlike those of program_run, such a program can read or write a device, and dies with the task. */
struct task_program {
	const char *const *argv, *const *environment;
	int input, output; /* 0: none, and into `printed`. */
	int status;
	struct bytes printed, errors; /* In the arena. */
};
/* A status other than 0 is an error with the end of `errors`. */
struct err *task_program_run(struct arena *a, struct task_program *p) MUST_CHECK;

/* A process that freezes the users, and thaws them after `limit_ms` or when the task dies. */
struct task_freeze {
	int pid, socket;
};
struct err *task_freeze_begin(const struct task *t, int limit_ms,
			      struct task_freeze *ret) MUST_CHECK;
bool task_freeze_end(const struct task_freeze *f); /* True: the users were frozen until now. */

#endif
