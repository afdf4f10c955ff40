/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: finds damage in a database, adds checksums to one that has none, and salvages a damaged one
 * (docs/internals/store/damage.md).
 */
#include <stdio.h>

#include "base/crc32c.h"
#include "base/progress.h"
#include "store/database/database_sql.h"

#define LOCK_PAGE_AT (INT64_C(1) << 30) /* SQLite never writes the page of its lock bytes. */

static sqlite3_file *get_file(struct sql *s, int pointer)
{
	sqlite3_file *file = NULL;

	sqlite3_file_control(s->db, "main", pointer, &file);
	return file;
}

/* ---- the hash of the state ---- */

static struct err *write_hash(struct sql *s, uint32_t hash)
{
	char text[48];

	snprintf(text, sizeof(text), "PRAGMA user_version = %d", (int32_t)hash);
	return sql_exec(s, text);
}

static struct err *read_hash(struct sql *s, uint32_t *ret)
{
	int64_t number = 0;

	TRY(sql_read_number(s, "PRAGMA user_version", &number));
	*ret = (uint32_t)number;
	return NULL;
}

static int hash_row(void *data, int count, char **columns, char **names)
{
	uint32_t *hash = data;

	for (int i = 0; i < count; i++)
		*hash = crc32c(*hash, columns[i] ?: "", strlen(columns[i] ?: "") + 1);
	return 0;
}

/* Extends a machine_content_hash by the rest of the state, which has a few rows. */
static struct err *hash_small_tables(struct sql *s, uint32_t *hash)
{
	static const char *const queries[] = {
		("SELECT applied_index, applied_term, conf_index, hex(conf), compact_revision, "
		 "next_id FROM meta WHERE id = 1"),
		"SELECT member, hex(data) FROM requests ORDER BY member",
		"SELECT member, hex(info) FROM member ORDER BY member",
		"SELECT member, type FROM alarm ORDER BY rowid",
		"SELECT hex(begin_entry) FROM rest",
		"SELECT generation FROM encryption",
	};

	for (size_t i = 0; i < ARRAY_SIZE(queries); i++) {
		int rc = sqlite3_exec(s->db, queries[i], hash_row, hash, NULL);

		if (rc != SQLITE_OK && rc != SQLITE_ERROR) /* The last two tables may be absent. */
			return sql_err(s->db, rc, "read the database");
	}
	return NULL;
}

struct err *database_hash_write(struct sql *s, uint32_t hash)
{
	if (hash != 0)
		TRY(hash_small_tables(s, &hash));
	return write_hash(s, hash);
}

struct err *database_hash_check(struct sql *s, const struct machine *loaded)
{
	uint32_t stored = 0, hash = machine_content_hash(loaded);

	/* A witness does not load the keys of a master's snapshot. */
	if (!s->vfs->has_checksums || (loaded->without_keys && !s->vfs->is_only_writer))
		return NULL;
	TRY(read_hash(s, &stored));
	TRY(hash_small_tables(s, &hash));
	s->has_verified_hash = stored == hash;
	/* Otherwise a new or migrated database would accept any rows until its first commit. */
	if (stored == 0 && s->vfs->is_only_writer)
		return write_hash(s, hash);
	if (stored != 0 && stored != hash)
		return err_new(ERR_CORRUPT, "the rows of the database do not match their hash");
	return NULL;
}

/* ---- pages ---- */

/* Reads a page at every `stride` bytes from *offset on, at most `count`. *ret_end: none is left. */
static struct err *read_pages(sqlite3_file *file, int64_t *offset, int stride, int64_t count,
			      bool *ret_end)
{
	uint8_t page[PAGE_BYTES];
	sqlite3_int64 size = 0;
	int rc = file->pMethods->xFileSize(file, &size);

	for (; rc == SQLITE_OK && count > 0 && *offset + PAGE_BYTES <= size; count--) {
		if (*offset != LOCK_PAGE_AT)
			rc = file->pMethods->xRead(file, page, PAGE_BYTES, *offset);
		*offset += stride;
		progress_beat();
	}
	*ret_end = *offset + PAGE_BYTES > size;
	return rc == SQLITE_OK ? NULL : sql_err(NULL, rc, "read the database");
}

struct err *database_check_pages(struct sql *s)
{
	int64_t offset = 0, bytes, used;
	bool end;

	if (!s->vfs->has_checksums)
		return NULL;
	TRY(read_pages(get_file(s, SQLITE_FCNTL_FILE_POINTER), &offset, PAGE_BYTES, INT64_MAX,
		       &end));
	TRY(database_measure(s, &bytes, &used));
	return offset >= bytes ? NULL : err_new(ERR_CORRUPT, "the database is cut short");
}

struct err *database_check_structure(struct sql *s)
{
	int64_t is_intact = 0;
	struct err *e = sql_read_number(
		s, "SELECT integrity_check = 'ok' FROM pragma_integrity_check", &is_intact);

	if (e == NULL && is_intact == 0)
		return err_new(ERR_CORRUPT, "the database is damaged");
	return e;
}

struct err *database_check_file(const char *path)
{
	struct sql s = { 0 };
	struct err *e;

	TRY(sql_open(path, "unix-none", SQLITE_OPEN_READONLY, &s));
	e = database_check_pages(&s) ?: database_check_structure(&s);
	sql_close(&s, true);
	return e;
}

static struct err *scrub_slice(struct database *db, struct database_scrub *scrub, int64_t pages)
{
	sqlite3_file *log = get_file(&db->sql, SQLITE_FCNTL_JOURNAL_POINTER);
	bool file_ends = true, log_ends = true, is_durable;
	int has_moved = 0;

	sqlite3_file_control(db->sql.db, "main", SQLITE_FCNTL_HAS_MOVED, &has_moved);
	if (has_moved != 0)
		return err_new(ERR_CORRUPT, "the database file was removed or replaced");
	/* A reader has hindered the last checkpoint, and an idle store has no other for hours. */
	if (!db->is_checkpointed && scrub->log_offset == 0)
		TRY(database_checkpoint(db, &is_durable));
	if (db->is_checkpointed)
		TRY(read_pages(get_file(&db->sql, SQLITE_FCNTL_FILE_POINTER), &scrub->offset,
			       PAGE_BYTES, pages, &file_ends));
	scrub->log_offset = max(scrub->log_offset, FIRST_FRAME_PAGE);
	pages = min(pages, db->wal_pages - scrub->log_offset / FRAME_BYTES);
	if (pages > 0)
		TRY(read_pages(log, &scrub->log_offset, FRAME_BYTES, pages, &log_ends));
	scrub->is_complete = file_ends && log_ends;
	return NULL;
}

struct err *database_scrub(struct database *db, struct database_scrub *scrub, int64_t bytes)
{
	struct err *e;

	if (pthread_mutex_trylock(&db->lock) != 0)
		return NULL;
	e = scrub_slice(db, scrub, bytes / PAGE_BYTES);
	pthread_mutex_unlock(&db->lock);
	return e;
}

/* ---- files without checksums ---- */

/* `hash` is what the rows must match from now on; 0 = anything. */
static struct err *add_checksums(struct sql *s, uint32_t hash)
{
	int reserved = -1, rc;

	TRY(database_check_structure(s));
	TRY(sql_exec(s, "PRAGMA synchronous = FULL"));
	TRY(write_hash(s, hash));
	sqlite3_file_control(s->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
	if (reserved != PAGE_CHECKSUM_BYTES) {
		sql_reserve_checksums(s);
		TRY(sql_vacuum(s));
	}
	rc = sqlite3_wal_checkpoint_v2(s->db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);
	if (rc == SQLITE_OK)
		rc = checked_file_add_checksums(get_file(s, SQLITE_FCNTL_FILE_POINTER));
	return rc == SQLITE_OK ? NULL : sql_err(NULL, rc, "add checksums to the database");
}

struct err *database_add_checksums(const char *path, const char *vfs)
{
	struct sql s = { 0 };
	struct err *e = NULL;

	TRY(sql_open(path, vfs, SQLITE_OPEN_READWRITE, &s));
	if (!s.vfs->has_checksums)
		e = add_checksums(&s, 0);
	sql_close(&s, false);
	return e;
}

/* ---- salvage ---- */

/* *ret_hash is read while the checksum of its page still counts. */
static struct err *ignore_checksums(struct sql *s, uint32_t *ret_hash)
{
	int rc;

	TRY(read_hash(s, ret_hash));
	if (!s->vfs->has_checksums || *ret_hash == 0)
		return err_new(ERR_CORRUPT, "the database has no hash to verify its rows");
	rc = checked_file_ignore_checksums(get_file(s, SQLITE_FCNTL_FILE_POINTER));
	return rc == SQLITE_OK ? NULL : sql_err(NULL, rc, "change the database");
}

/* Unlike DROP TABLE, this reads no page of what it removes. database_open creates the index again. */
static struct err *keep_only_state(struct sql *s)
{
	TRY(sql_exec(s,
		     "PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE tbl_name LIKE "
		     "'timeline%' OR name = 'history_key'; PRAGMA writable_schema = RESET"));
	TRY(sql_vacuum(s));
	return sql_run_id(s, SQL_TIMELINE_UNMARK);
}

struct err *database_salvage(const char *path)
{
	struct sql s = { 0 };
	uint32_t hash = 0;
	struct err *e;

	TRY(sql_open(path, NULL, SQLITE_OPEN_READWRITE, &s));
	e = ignore_checksums(&s, &hash);
	sql_close(&s, true);
	TRY(e);
	TRY(sql_open(path, NULL, SQLITE_OPEN_READWRITE, &s));
	e = keep_only_state(&s) ?: add_checksums(&s, hash);
	sql_close(&s, false);
	return e;
}
