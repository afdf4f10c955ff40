/* SPDX-License-Identifier: Apache-2.0 */
/* Which node stores the backups of a volume or a master, and which one deletes old ones of a volume. Pure. */
#ifndef CTRL_VOLUME_BACKUP_CHOICE_H
#define CTRL_VOLUME_BACKUP_CHOICE_H

#include "base/mem.h"

struct backup_node {
	const char *name, *zone;
	int64_t free_bytes;
	int64_t created; /* If set, the earlier Node is preferred to the one with more room. */
	bool is_usable;  /* It is ready, and its agent knows backups on nodes. */
	bool is_master;
	bool has_copy;   /* Of the volume; also its only one. */
	bool is_reader;  /* It takes the backups, and so has their key. */
	bool is_store;   /* Of the present repository. */
	bool has_failed; /* In the role that is being filled. */
};

/* Is it the only node that is known to have the volume? */
bool backup_node_has_all_data(const struct backup_node *nodes, size_t count,
			      const struct backup_node *n);
/* `bytes` is the size of the last backup. All return NULL if no node will do. */
const struct backup_node *backup_choose_store(const struct backup_node *nodes, size_t count,
					      int64_t bytes);
/*
 * For backups that are all copied when they move. The present store stays until it has failed and another
 * node can take over, if need be one that has failed earlier.
 */
const struct backup_node *backup_choose_lasting_store(const struct backup_node *nodes, size_t count,
						      int64_t bytes);
/* The node that serves a directory may be the only one, and so `store_may` prune. */
const struct backup_node *backup_choose_pruner(const struct backup_node *nodes, size_t count,
					       bool store_may);

#endif
