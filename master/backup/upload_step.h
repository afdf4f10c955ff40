/* SPDX-License-Identifier: Apache-2.0 */
/* What a master copies to its target, a bucket or a node, next. Pure. */
#ifndef MASTER_BACKUP_UPLOAD_STEP_H
#define MASTER_BACKUP_UPLOAD_STEP_H

#include <stdbool.h>

/* How much of the current series the target has. */
enum upload_stage {
	UPLOAD_STAGE_NOTHING,
	UPLOAD_STAGE_SERIES,   /* Its full backup, so that changes can follow. */
	UPLOAD_STAGE_COMPLETE, /* Older series are copied or expired too. */
};
struct upload_view {
	enum upload_stage stage;
	bool has_previous; /* The previous series goes on until the target has the current one. */
	bool is_outdated;  /* The settings have changed, so a new series is about to begin. */
	bool has_former;   /* A former node with copies can be reached. */
};
struct upload_plan {
	bool changes;                /* Those of the oldest series that goes on. */
	bool series, backlog, leave; /* At most one of them, since they share a thread. */
};
struct upload_plan upload_step(struct upload_view v);

#endif
