/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a series up to a moment, and makes a store and files of it. Blocks. */
#ifndef MASTER_BACKUP_REPLAY_H
#define MASTER_BACKUP_REPLAY_H

#include "master/backup/place.h"
#include "store/database/database_rows.h"

#define REPLAY_SNAPSHOT "state.db" /* In the format that backup_restore takes. */

struct replay {
	const struct backup_place *place;
	const struct backup_series *series;
	const struct recovery_key *key;
	int64_t time_ms; /* Or BACKUP_LATEST. */
	/* An empty directory, which gets REPLAY_SNAPSHOT. NULL: only verifies. */
	const char *store;
	/* An empty directory, which gets one for each of backup_group_names. NULL: none. */
	const char *files;
	bool omits_secrets; /* Of those files, all but certificates and master.json stay empty. */
	database_row_fn *on_row; /* May be NULL. */
	void *on_row_data;
	/* Out: */
	int64_t reached_ms;
	size_t row_count;
};
/* After an error the caller removes `store` and `files`. */
struct err *replay_run(struct replay *r) MUST_CHECK;

#endif
