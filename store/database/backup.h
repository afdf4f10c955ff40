/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Backups, and clusters created from them.
 *
 * A backup is what Maintenance.Snapshot sends: the store's database followed by its SHA-256. A
 * restored cluster starts with one member, whose directory is created from a backup. The others
 * start with empty directories and join like members that lost theirs (store/raft/membership.c).
 *
 * These functions are for a process that runs no store. They block, and must not be called on a
 * loop's thread. The caller owns the memory of all arguments.
 */
#ifndef STORE_DATABASE_BACKUP_H
#define STORE_DATABASE_BACKUP_H

#include "store/database/database_merge.h"

struct backup_member {
	const char *dir; /* The member's data directory. */
	const char *cluster;
	const char *name;    /* The member's name. */
	struct vault *vault; /* NULL: encrypted data is refused. */
	/* If set, backup_restore calls it to change the new database before that is installed. */
	struct err *(*review)(void *data, const char *database);
	void *review_data;
	/* If set, backup_recover calls it with the last entry of the log, before it changes anything. */
	struct err *(*confirm)(const void *data, uint64_t term, uint64_t index);
	const void *confirm_data;
	/* Where backup_recover looks for the rows that are damaged, in this order. */
	const struct saved_rows *backups;
	size_t backup_count;
};

/* Verifies the checksum and the database; CORRUPT if one is wrong. */
struct err *backup_check(const char *file) MUST_CHECK;
/* Lets a checked backup of an encrypted store be restored without the key files in `pki`. */
struct err *backup_embed_key(const char *file, const char *pki) MUST_CHECK;

/*
 * Creates the first member of a new cluster from a backup, in a directory without a member's data
 * (else CONFLICT). New revisions start far above those of the backup, and all old ones count as
 * compacted: a client that saw later revisions than the backup has must list again instead of
 * missing changes (etcdutl snapshot restore --bump-revision --mark-compacted).
 */
struct err *backup_restore(const struct backup_member *m, const char *file,
			   int64_t *ret_revision) MUST_CHECK;

/*
 * The same from the directory's own data, for the last remaining member. Uses its whole log, since
 * acknowledged entries may not be marked as committed there. Keeps the old directory in
 * <dir>/before-recovery. CONFLICT if the member runs or that directory already exists.
 */
struct err *backup_recover(const struct backup_member *m, int64_t *ret_revision) MUST_CHECK;
/* Whether a recovery was interrupted while it moved files. The directory is unusable until
 * backup_recover was called again. */
bool backup_is_unfinished(const char *dir);
/* The same for backup_restore. */
bool backup_restore_is_unfinished(const char *dir);

#endif
