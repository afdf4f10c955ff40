/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves the repositories in the bucket to nodes, so that only masters have its credentials
 * (docs/internals/agent/backup-store.md). One for the process; any loop.
 */
#ifndef MASTER_BACKUP_BUCKET_STORE_H
#define MASTER_BACKUP_BUCKET_STORE_H

#include "api/server/server.h"

extern const struct api_backup_store bucket_store;
/* After the API servers are closed. */
void bucket_store_end(void);

#endif
