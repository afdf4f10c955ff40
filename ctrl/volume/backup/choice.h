/* SPDX-License-Identifier: Apache-2.0 */
/* Which node stores the backups of a volume, and which one deletes its old backups. Pure. */
#ifndef CTRL_VOLUME_BACKUP_CHOICE_H
#define CTRL_VOLUME_BACKUP_CHOICE_H

#include "base/mem.h"

struct backup_node {
	const char *name, *zone;
	int64_t free_bytes;
	bool is_usable; /* It is ready, and its agent knows backups on nodes. */
	bool is_master;
	bool has_copy;   /* Of the volume; also its only one. */
	bool is_reader;  /* It takes the backups, and so gets the password. */
	bool is_store;   /* Of the present repository. */
	bool has_failed; /* In the role that is being filled. */
};

/* Is it the only node that is known to have the volume? */
bool backup_node_has_all_data(const struct backup_node *nodes, size_t count,
			      const struct backup_node *n);
/* `bytes` is the size of the last backup. Both return NULL if no node will do. */
const struct backup_node *backup_choose_store(const struct backup_node *nodes, size_t count,
					      int64_t bytes);
const struct backup_node *backup_choose_pruner(const struct backup_node *nodes, size_t count);

#endif
