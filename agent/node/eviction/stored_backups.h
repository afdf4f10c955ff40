/* SPDX-License-Identifier: Apache-2.0 */
/* Measures the backups of volumes that this node stores for others. */
#ifndef AGENT_NODE_EVICTION_STORED_BACKUPS_H
#define AGENT_NODE_EVICTION_STORED_BACKUPS_H

#include "api/machinery/space/disks.h"

struct stored_backups {
	struct arena arena;
	struct space_volume *repositories;
	size_t count;
};
/* In both, `dir` is the agent's directory. */
bool stored_backups_exist(const char *dir);
/* Adds to `out`. Blocks; any thread. */
void stored_backups_measure(const char *dir, struct stored_backups *out);
void stored_backups_deinit(struct stored_backups *b); /* Leaves it empty. */

#endif
