/* SPDX-License-Identifier: Apache-2.0 */
/* What `status` and `check` say about the backups of a master. Pure; texts are in the arena. */
#ifndef CLI_BACKUPS_AGE_H
#define CLI_BACKUPS_AGE_H

#include "api/machinery/value.h"
#include "proto/out/tripod/state.pb-c.h"

/* NULL: the master is down (`c` is NULL), or a witness. */
const Tripod__V1__BackupStatus *backup_status_of(const Tripod__V1__ClusterStatus *c);
/* For a master that has a status: "full 3h ago, changes 12s ago, in S3 12s ago". */
const char *backup_age_text(struct arena *a, const Tripod__V1__ClusterStatus *c);
/* The same for `-o json`, if backups are on. */
struct value backup_status_describe(struct arena *a, const Tripod__V1__BackupStatus *b);
/* The problem that an administrator should hear of, or "". */
const char *backup_status_finding(const Tripod__V1__BackupStatus *b);
/* "S3", or the directory. */
const char *backup_status_target(const Tripod__V1__BackupStatus *b);

#endif
