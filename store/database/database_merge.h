/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the damaged rows of a database by those of a backup (docs/internals/store/damage.md). Blocks. */
#ifndef STORE_DATABASE_DATABASE_MERGE_H
#define STORE_DATABASE_DATABASE_MERGE_H

#include "store/database/database_rows.h"

/* All rows that were live at `full_revision`, and any later changes. */
struct saved_rows {
	int64_t full_revision;
	struct err *(*read)(void *data, database_row_fn *fn, void *fn_data);
	void *data;
};

/*
 * Creates a database at `path` with exactly the state of `damaged`; CORRUPT if the stored hash does
 * not confirm that. It lacks old revisions, but keeps the compaction revision, on which the results
 * of log entries depend. So it must not serve reads before database_begin_cluster.
 */
struct err *database_merge(const char *damaged, struct vault *vault, const struct saved_rows *saved,
			   const char *path) MUST_CHECK;

#endif
