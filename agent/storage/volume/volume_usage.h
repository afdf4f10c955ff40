/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How full the claims of this node's pods are (kubelet's volume statistics). Local file systems are
 * measured by a thread, since that can block on a disk or file server; csi_mounted measures CSI volumes.
 * The loop's thread.
 */
#ifndef AGENT_STORAGE_VOLUME_VOLUME_USAGE_H
#define AGENT_STORAGE_VOLUME_VOLUME_USAGE_H

#include "base/os/disk_space.h"
#include "net/loop/loop.h"

struct volume_usage {
	const char *pod;    /* uid */
	const char *volume; /* Name in the pod. */
	const char *ns, *claim;
	struct disk_space space;
	bool is_known;                /* space is set. */
	bool has_health, is_abnormal; /* volume_condition of a CSI driver. */
};

/* A claim that is a directory of the node, and so can exceed its size. */
struct volume_directory {
	const char *path;
	int64_t bytes;      /* Its size when the pod started. */
	bool is_local_path; /* local_path_read_size knows of later expansions. */
};

struct volume_survey;
/* `list` calls volume_survey_add for every claim. `ended` follows volume_survey_stop. */
struct volume_survey *volume_survey_new(struct loop *loop,
					void (*list)(void *data, struct volume_survey *s),
					void (*ended)(void *data), void *data);
/* Copies u. path: where to measure; NULL if space is set. */
void volume_survey_add(struct volume_survey *s, const struct volume_usage *u, const char *path);
/* The latest results, borrowed for the call. */
void volume_survey_each(const struct volume_survey *s,
			void (*fn)(void *data, const struct volume_usage *u), void *data);
/* Returns false if a job is in progress: ended(data) follows. */
bool volume_survey_stop(struct volume_survey *s);
void volume_survey_free(struct volume_survey *s);

#endif
