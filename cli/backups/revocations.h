/* SPDX-License-Identifier: Apache-2.0 */
/* A restored state lacks the revocations that came after it. A restore keeps those that it finds, and names the rest. */
#ifndef CLI_BACKUPS_REVOCATIONS_H
#define CLI_BACKUPS_REVOCATIONS_H

#include "api/machinery/value.h"
#include "cli/backups/source.h"
#include "master/backup/replay.h"
#include "store/database/database_edit.h"

/* The keys below CREDENTIALS_PREFIX in the newest backup. Zeroed: none is newer than the restored state. */
struct later_revocations {
	struct later_record *records;
	size_t count;
	int64_t until_ms;
};
/* In the arena of the source. An unreadable backup is only reported, since it may be the reason for the restore. */
struct later_revocations revocations_read_later(struct source *s, const struct replay *restored);
/* Adds them to the restored store, and prints the credentials that are valid there. */
struct err *revocations_restore(const struct later_revocations *later, struct database_edit *store,
				size_t *writes) MUST_CHECK;

#endif
