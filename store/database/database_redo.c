/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: rewrites SQLite's write-ahead log before the database is opened.
 *
 * A process that ended, perhaps because a sync failed, may leave pages of the log that are only in
 * the page cache. After a failed fsync they may even count as clean, so that no later fsync writes
 * them. The checkpoint at start would copy those pages to the database; a power loss during it
 * would then leave half a checkpoint and no log to repeat it from. Rewriting and syncing the log
 * first makes it durable before the database is modified. The content of the database itself is
 * either synced or still in that log, because SQLite restarts the log only after a checkpoint whose
 * sync succeeded (SQLite, "Write-Ahead Logging", section 2.3).
 *
 * Checkpoints keep the log small (PRAGMA journal_size_limit), so this adds little to the start. The
 * bytes written are the same, so a crash in the middle changes nothing.
 */
#include "store/database/database_sql.h"

#define REDO_BYTES 65536

static struct err *copy_over(sqlite3_file *f, uint8_t *buf)
{
	sqlite3_int64 size = 0;
	int rc = f->pMethods->xFileSize(f, &size);

	for (sqlite3_int64 at = 0; rc == SQLITE_OK && at < size; at += REDO_BYTES) {
		int len = (int)min((sqlite3_int64)REDO_BYTES, size - at);

		rc = f->pMethods->xRead(f, buf, len, at);
		if (rc == SQLITE_OK && at == 0 && buf[0] == 0)
			break; /* A clean stop has emptied it, and kept only its blocks. */
		if (rc == SQLITE_OK)
			rc = f->pMethods->xWrite(f, buf, len, at);
	}
	if (rc == SQLITE_OK && size > 0)
		rc = f->pMethods->xSync(f, SQLITE_SYNC_NORMAL);
	return rc == SQLITE_OK ? NULL : sql_err(NULL, rc, "rewrite its log");
}

struct err *database_redo_log(const char *path, const char *vfs_name)
{
	sqlite3_vfs *vfs = sqlite3_vfs_find(vfs_name);
	scoped_free char *name = mem_printf("%s-wal", path);
	scoped_free uint8_t *buf = NULL;
	sqlite3_filename wal;
	sqlite3_file *f;
	struct err *e;
	int there = 0;
	int rc;

	if (vfs == NULL)
		return err_new(ERR_INTERNAL, "no such file system: %s", vfs_name);
	rc = vfs->xAccess(vfs, name, SQLITE_ACCESS_EXISTS, &there);
	if (rc != SQLITE_OK || !there)
		return rc == SQLITE_OK ? NULL : sql_err(NULL, rc, "check for its log");
	/* A VFS may read parameters from a name, so it must come from SQLite. */
	wal = sqlite3_create_filename(name, "", "", 0, NULL);
	f = mem_zalloc((size_t)vfs->szOsFile);
	rc = vfs->xOpen(vfs, wal, f, SQLITE_OPEN_READWRITE | SQLITE_OPEN_WAL, NULL);
	if (rc == SQLITE_OK) {
		buf = mem_alloc(REDO_BYTES);
		e = copy_over(f, buf);
	} else {
		e = sql_err(NULL, rc, "open its log");
	}
	if (f->pMethods != NULL)
		f->pMethods->xClose(f);
	free(f);
	sqlite3_free_filename(wal);
	return e;
}
