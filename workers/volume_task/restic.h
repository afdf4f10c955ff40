/* SPDX-License-Identifier: Apache-2.0 */
/* The restic repository of a claim, as a task uses it. All calls block. */
#ifndef WORKERS_VOLUME_TASK_RESTIC_H
#define WORKERS_VOLUME_TASK_RESTIC_H

#include "master/backup/node_store.h"
#include "workers/volume_task/restic_adapter.h"
#include "workers/volume_task/task.h"

/* ---- restic.c ---- */

struct restic {
	struct task *task;
	struct arena *a;
	const struct value *request; /* The task or a sibling: `repository`, `password`, `keep`. */
	const char *place;           /* For messages: "the bucket", the node or the directory. */
	struct node_store *store;
	int identity;           /* This node's certificate and key, for restic; 0 = none. */
	struct value snapshots; /* From before this task: the list of tags for each ID. */
	struct value missing;   /* The IDs in `keep` that are certainly gone. */
};
/* Needs restic_deinit also after an error. */
struct err *restic_init(struct restic *r, struct task *t, const struct value *request) MUST_CHECK;
void restic_deinit(struct restic *r);
#define scoped_restic __attribute__((cleanup(restic_deinit))) struct restic

/* restic itself would try for many minutes to reach a store that is away. */
struct err *restic_reach(struct restic *r) MUST_CHECK;
/* p->argv begins with the command. CONFLICT: the repository is locked. */
struct err *restic_run(struct restic *r, struct task_program *p) MUST_CHECK;
struct err *restic_read_version(struct restic *r, int *ret) MUST_CHECK;
struct err *restic_find_repository(struct restic *r, bool *ret_exists) MUST_CHECK;
/* Either of these sets `snapshots` and `missing`. CORRUPT: there are remains of a repository. */
struct err *restic_create_repository(struct restic *r) MUST_CHECK;
struct err *restic_list_snapshots(struct restic *r) MUST_CHECK;

/* One run of `restic backup`. All fields may be zero. */
struct restic_pass {
	const char *parent; /* Files with the same inode, size and times as there are not read. */
	const char *tag;
	const char *exclude_file;
	uint64_t deadline_ms;
	bool is_live; /* Files may be deleted meanwhile. */
};
struct err *restic_save(struct restic *r, const struct task_volume *v, struct restic_pass pass,
			struct restic_summary *ret) MUST_CHECK;

/* ---- check.c ---- */

/*
 * Checks the structure, and reads the data of `share` ("N/T" or NULL). Damage is not an error: it sets
 * *ret_damage, which is NULL otherwise.
 */
struct err *restic_check(struct restic *r, const char *share, uint64_t deadline_ms,
			 const char **ret_damage) MUST_CHECK;
/* An error if `missing` has any. */
struct err *restic_check_missing(const struct restic *r) MUST_CHECK;

#endif
