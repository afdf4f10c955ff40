/* SPDX-License-Identifier: Apache-2.0 */
/* Which node stores the copies of a master's backups. Pure. */
#ifndef MASTER_BACKUP_NODE_CHOICE_H
#define MASTER_BACKUP_NODE_CHOICE_H

#include "base/mem.h"

/* A node that is no master, and whose agent can store backups. */
struct backup_candidate {
	const char *name;
	int64_t created; /* The revision that created its Node. */
	int64_t free_bytes;
	bool is_ready;
	bool shares_zone; /* With a master. */
	bool is_current;
	bool has_failed; /* The current one: for too long. Another: it was left, and still has files. */
};

/* `bytes` is the size of the master's backups. NULL: no node will do. */
const struct backup_candidate *backup_choose_node(const struct backup_candidate *nodes,
						  size_t count, int64_t bytes);

#endif
