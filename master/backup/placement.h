/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node that stores the copies of this master's backups, and the former ones that still have some.
 * They are remembered in the directory of the backups. Blocks; one thread at a time.
 */
#ifndef MASTER_BACKUP_PLACEMENT_H
#define MASTER_BACKUP_PLACEMENT_H

#include "master/backup/uploader.h"
#include "store/store.h"

#define PLACEMENT_FORMER_MAX 8

/* The caller sets the first two members, and zeroes the rest. */
struct placement {
	const char *data_dir;
	struct store *store;
	struct upload_node current;  /* Without a name: there is none. */
	struct upload_node host;     /* Of the directory that is the target; the same. */
	struct upload_node to_clear; /* A former one that is ready; the same. */
	bool lacks_room;             /* There is none, although a node is ready. */

	bool is_loaded, is_unsaved;
	char former[PLACEMENT_FORMER_MAX][UPLOAD_NODE_NAME_BYTES]; /* The latest first; or "". */
};

struct placement_round {
	struct store_status status;
	bool has_failed; /* The copies to the current node, for too long. */
	char cleared
		[UPLOAD_NODE_NAME_BYTES]; /* A former node that has no copies any more, or "". */
};
/* A bucket or directory takes the place of a node. After an error, the choice is valid but not yet remembered. */
struct err *placement_update(struct placement *p, const struct backup_settings *settings,
			     const struct placement_round *round) MUST_CHECK;

#endif
