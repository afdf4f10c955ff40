/* SPDX-License-Identifier: Apache-2.0 */
/* One claim of a backup task, and the ways to read it as of one moment. All calls block. */
#ifndef WORKERS_VOLUME_TASK_SOURCE_H
#define WORKERS_VOLUME_TASK_SOURCE_H

#include "agent/storage/replicated/snapshot.h"
#include "workers/volume_task/restic.h"

enum source_method {
	SOURCE_UNUSED,   /* No pod can write to it. */
	SOURCE_SNAPSHOT, /* A block snapshot is read. */
	SOURCE_CLONE,    /* Reflinks are made while the pods are frozen, and read afterwards. */
	SOURCE_FROZEN,   /* It is read while the pods run, and its changes while they are frozen. */
	SOURCE_LIVE,     /* It is only read while the pods run, which is not consistent. */
};

struct task_source {
	struct arena *a;
	const struct value *request; /* The task or a sibling. */
	struct value *answer;
	struct task_volume volume;
	struct restic restic;
	enum source_method method;
	const char *tag;             /* See source_make_tag. */
	struct restic_summary saved; /* The best pass so far; no ID before the first one. */
	int64_t first_pass_s;        /* Unix time of its start. */
	struct {
		struct task_volume parent;
		int fd; /* Holds the lock; 0 = none. */
		const char *name;
	} clone;
};

/* ---- moment.c ---- */

/* Sets `method` and `saved` of each, and the times in the task's answer. */
struct err *sources_save(struct task *t, struct task_source *all, size_t count) MUST_CHECK;
/* Adds the error, which may be NULL, to the message of the answer, and frees it. */
void source_warn(struct task_source *s, struct err *e);

/* ---- changes.c ---- */

/* For a pass in which equal file times mean equal content, for as long as the tag stays the same. */
const char *source_make_tag(const struct task_source *s);
/* The earlier backup on which a pass can build; NULL = none. */
const char *source_find_parent(const struct task_source *s, bool for_consistent);
/* While the pods are frozen: saves what has changed since the first pass. */
struct err *source_save_changes(struct task_source *s, uint64_t deadline_ms,
				struct restic_summary *ret) MUST_CHECK;
/* Patterns for restic of the files in the volume that may have changed since that time. */
struct err *source_list_changes(const struct task_volume *v, int64_t since_s, uint64_t deadline_ms,
				struct buf *ret) MUST_CHECK;

/* ---- clone.c ---- */

/* Sets clone.fd if `path` is a volume of local-path on a file system with reflinks. */
void source_prepare_clone(struct task_source *s, const char *path);
struct err *source_take_clone(const struct task_source *s, uint64_t deadline_ms) MUST_CHECK;
struct task_volume source_clone_volume(const struct task_source *s);
void source_remove_clone(struct task_source *s); /* If there is one. */

#endif
