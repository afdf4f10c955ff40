/* SPDX-License-Identifier: Apache-2.0 */
/* The threads that serve the backups on this node's disk, and in the directory that is the target. */
#ifndef AGENT_STORAGE_BACKUPS_SERVE_H
#define AGENT_STORAGE_BACKUPS_SERVE_H

#include "api/machinery/space/disks.h"
#include "daemon/backups/transfer.h"

/* The `data` of each transfer. */
struct stored_disk {
	const char *agent_dir;
	uint64_t thresholds[SPACE_UNITS], device; /* Of that directory. */
};

/* A directory that hangs uses up only the threads of its own lanes. */
extern struct transfer_lane stored_on_node, stored_in_directory;
/* Takes a path as the `target`, and answers with the `id` or the `problem` of backup_directory_prepare. */
extern struct transfer_lane stored_directory_preparation;

#endif
