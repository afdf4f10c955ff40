/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the current series again and again, so that no damaged series counts as the backup. Blocks. */
#ifndef MASTER_BACKUP_SCRUB_H
#define MASTER_BACKUP_SCRUB_H

#include "master/backup/series.h"

/* Starts zeroed. */
struct backup_scrub {
	struct backup_file next; /* Only its series and its number count. */
	int64_t due_ms;
};
/* Reads some files of an open series, if that is due. An error means that one is damaged or missing. */
struct err *backup_scrub_run(struct backup_scrub *scrub, const struct series *s,
			     int64_t now_ms) MUST_CHECK;

#endif
