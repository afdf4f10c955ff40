/* SPDX-License-Identifier: Apache-2.0 */
/* The process in which an agent backs up, restores or copies a volume. One thread; all calls block. */
#ifndef WORKERS_VOLUME_TASK_TASK_H
#define WORKERS_VOLUME_TASK_TASK_H

#include "api/machinery/space/disks.h"
#include "api/machinery/value.h"
#include "master/backup/cipher.h"

/* Reads the task from standard input, and prints the answer. Returns the exit status. */
int volume_task_main(void);

/* The name of a volume in the directory in which restic runs, and so in backups. */
#define TASK_VOLUME "volume"

struct task {
	struct arena *a;
	const struct value *request;
	const struct value *users;    /* The pods that can write to a source: `dir`, `cgroup`. */
	const char *dir;              /* The working directory. */
	struct space_place places[2]; /* For snapshots: that directory, and the one of copies. */
	struct value answer;
	const char *pki, *node; /* The directory of this node's certificate, and its name. */
};

struct task_volume {
	const char *dir; /* Contains TASK_VOLUME, unless it is a device. */
	int fd;
	bool is_device;
};
struct err *task_volume_open(struct arena *a, const char *path, const char *dir, bool writable,
			     struct task_volume *ret) MUST_CHECK;
void task_volume_close(struct task_volume *v); /* Accepts one that is zeroed or closed. */
const char *task_volume_path(struct arena *a, const struct task_volume *v);
struct err *task_volume_check_empty(const struct task_volume *v, bool *ret) MUST_CHECK;
struct err *task_volume_sync(const struct task_volume *v) MUST_CHECK;
/* Afterwards only the volumes that are open can be reached. */
struct err *task_release_other_volumes(struct task *t) MUST_CHECK;
struct byte_sink task_sink_of_file(int *fd);
/* Copies a directory with all attributes. `reflink` is the value of that option of cp. */
struct err *task_copy_directory(struct arena *a, const char *from, const char *to,
				const char *reflink, uint64_t deadline_ms) MUST_CHECK;

/* ---- backup.c, check.c, restic.c ---- */

/* `paths` has those of the request's source and of its siblings. */
struct err *task_back_up(struct task *t, const struct value *paths) MUST_CHECK;
struct err *task_check(struct task *t) MUST_CHECK;
struct err *task_prune(struct task *t) MUST_CHECK;
struct err *task_restore(struct task *t, const struct task_volume *target) MUST_CHECK;
struct err *task_erase(struct task *t) MUST_CHECK;

/* ---- children.c ---- */

#define WORDS(...) ((const char *[]){ __VA_ARGS__, NULL })

/* Unlike those of program_run, such a program can read or write a device, and dies with the task. */
struct task_program {
	const char *const *argv, *const *environment;
	int input, output;    /* 0: none, and into `printed`. */
	const char *dir;      /* NULL: that of the task. */
	uint64_t deadline_ms; /* Of system_monotonic_ms; 0 = none. */
	int status;
	struct bytes printed, errors; /* In the arena. */
};
/* A status other than 0 is an error with the end of `errors`. TIMEOUT: it was killed. */
struct err *task_program_run(struct arena *a, struct task_program *p) MUST_CHECK;

/* A process that freezes the users, and thaws them after `limit_ms` or when the task dies. */
struct task_freeze {
	int pid, socket;
	uint64_t deadline_ms;
};
struct err *task_freeze_begin(const struct task *t, int limit_ms,
			      struct task_freeze *ret) MUST_CHECK;
bool task_freeze_end(const struct task_freeze *f); /* True: the users were frozen until now. */

#endif
