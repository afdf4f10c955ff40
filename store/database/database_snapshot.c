/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: copies of the whole database, by SQLite's backup API.
 *
 * Export: a separate connection reads one consistent state while the writer continues; the copy is
 * switched out of WAL mode, so that it is a single file, and synced. Import: a job of the writer
 * checks the copy, loads it into memory, and writes it over the contents of state.db in one synced
 * transaction. After a crash the file has either the old state or the new one, so no other record
 * of the operation is needed. An import needs twice the size of the copy, once in the WAL.
 */
#include "base/progress.h"
#include "store/database/database_sql.h"

#define COPY_PAGES 4096 /* Pages for each step: 16 MiB. */

static bool is_canceled(const bool *canceled)
{
	return canceled != NULL && __atomic_load_n(canceled, __ATOMIC_RELAXED);
}

/* Copies all of `from` to `to`, unless *canceled (may be NULL) is set meanwhile. */
static struct err *copy_all(struct sql *from, sqlite3 *to, const bool *canceled)
{
	sqlite3_backup *backup;
	int rc;

	/* Without a transaction around all steps, each change of the source would restart the
	 * copy. */
	TRY(sql_exec(from, "BEGIN; SELECT id FROM meta"));
	backup = sqlite3_backup_init(to, "main", from->db, "main");
	if (backup == NULL)
		return sql_err(to, sqlite3_errcode(to), "copy the database");
	do {
		rc = sqlite3_backup_step(backup, COPY_PAGES);
		progress_beat();
	} while (rc == SQLITE_OK && !is_canceled(canceled));
	sqlite3_backup_finish(backup);
	if (rc == SQLITE_OK)
		return err_new(ERR_CANCELED, "copying the database was canceled");
	if (rc != SQLITE_DONE)
		return sql_err(to, rc, "copy the database");
	return sql_exec(from, "COMMIT");
}

static struct err *describe_copy(struct sql *to, struct database_meta *ret_meta, int64_t *ret_size)
{
	uint64_t swept_id;
	int64_t swept_revision;
	int64_t pages = 0;
	int64_t page_size = 0;

	TRY(sql_read_number(to, "PRAGMA page_count", &pages));
	TRY(sql_read_number(to, "PRAGMA page_size", &page_size));
	*ret_size = pages * page_size;
	return database_meta_read(to, ret_meta, &swept_id, &swept_revision);
}

static struct err *copy_to(struct sql *from, const char *path, const char *vfs,
			   struct database_meta *ret_meta, int64_t *ret_size)
{
	struct sql to = { 0 };
	struct err *e;

	TRY(sql_open(path, vfs, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, &to));
	to.vfs->has_checksums = from->vfs->has_checksums;
	/*
	 * With exclusive locking even WAL mode, which the copied header specifies, needs no shared
	 * memory.
	 */
	e = sql_exec(&to, "PRAGMA locking_mode = EXCLUSIVE");
	if (e == NULL)
		e = sql_exec(&to, "PRAGMA synchronous = FULL");
	if (e == NULL)
		e = copy_all(from, to.db, NULL);
	if (e == NULL)
		e = sql_exec(&to, "PRAGMA journal_mode = DELETE");
	if (e == NULL)
		e = describe_copy(&to, ret_meta, ret_size);
	sql_close(&to, false);
	return e;
}

struct err *database_copy(struct database *db, const char *path, struct database_meta *ret_meta,
			  int64_t *ret_size)
{
	struct sql from = { 0 };
	struct err *e;

	TRY(sql_open(db->path, db->vfs, SQLITE_OPEN_READWRITE, &from));
	progress_unwatched_begin();
	e = copy_to(&from, path, db->vfs, ret_meta, ret_size);
	progress_unwatched_end();
	sql_close(&from, true);
	return e != NULL ? err_wrap(e, "snapshot %s", path) : NULL;
}

struct err *database_describe_copy(const char *path, const char *vfs,
				   struct database_meta *ret_meta, int64_t *ret_size)
{
	struct sql copy = { 0 };
	struct err *e;

	TRY(sql_open(path, vfs, SQLITE_OPEN_READWRITE, &copy));
	e = sql_exec(&copy, "PRAGMA locking_mode = EXCLUSIVE");
	if (e == NULL)
		e = describe_copy(&copy, ret_meta, ret_size);
	if (e != NULL && sqlite3_errcode(copy.db) == SQLITE_ERROR) { /* As for an empty file. */
		err_free(e);
		e = err_new(ERR_CORRUPT, "'%s' lacks the tables of a store", path);
	}
	sql_close(&copy, false);
	return e;
}

static struct err *copy_check(struct sql *s, struct database_meta *ret_meta)
{
	uint64_t swept_id;
	int64_t swept_revision;

	TRY(database_check_structure(s));
	return database_meta_read(s, ret_meta, &swept_id, &swept_revision);
}

static struct err *begin_cluster(struct sql *s, const struct database_meta *meta)
{
	/* With exclusive locking even WAL mode needs no shared memory. */
	TRY(sql_exec(s, "PRAGMA synchronous = FULL"));
	TRY(sql_begin_write(s));
	TRY(database_write_meta(s, meta));
	TRY(database_idle_write(s, NULL));
	TRY(sql_exec(s, "DELETE FROM requests; DELETE FROM member; DELETE FROM alarm"));
	return sql_run_id(s, SQL_COMMIT);
}

struct err *database_begin_cluster(const char *path, struct blob *conf, struct database_meta *ret)
{
	struct sql db = { 0 };
	struct err *e;

	TRY(sql_open(path, NULL, SQLITE_OPEN_READWRITE, &db));
	e = sql_exec(&db, "PRAGMA locking_mode = EXCLUSIVE");
	if (e == NULL)
		e = sql_enlarge_cache(&db) ?: copy_check(&db, ret);
	if (e == NULL) {
		blob_unref(ret->conf);
		ret->conf = conf;
		ret->conf_index = ret->applied_index;
		ret->revision += REVISION_JUMP;
		ret->compact_revision = ret->revision;
		e = begin_cluster(&db, ret);
		ret->conf = NULL;
	}
	if (e == NULL)
		e = sql_exec(&db, "PRAGMA journal_mode = DELETE"); /* One file. */
	sql_close(&db, false);
	return e;
}

/* ---- import ---- */

/* Interrupts long statements on the copy. */
static int on_progress(void *data)
{
	progress_beat();
	return is_canceled(data);
}

static struct err *copy_rows(struct database *db, sqlite3_stmt *rows, enum sql_id insert)
{
	int rc;

	while ((rc = sqlite3_step(rows)) == SQLITE_ROW) {
		sqlite3_stmt *stmt;

		TRY(sql_get(&db->sql, insert, &stmt));
		for (int i = 0; i < sqlite3_column_count(rows); i++)
			sqlite3_bind_value(stmt, i + 1, sqlite3_column_value(rows, i));
		TRY(sql_run(&db->sql, stmt));
	}
	return rc == SQLITE_DONE ? NULL : sql_err(sqlite3_db_handle(rows), rc, "read the copy");
}

static struct err *copy_table(struct database *db, struct sql *from, const char *select,
			      enum sql_id insert)
{
	sqlite3_stmt *rows;
	int rc = sqlite3_prepare_v2(from->db, select, -1, &rows, NULL);
	struct err *e;

	if (rc != SQLITE_OK)
		return sql_err(from->db, rc, "read the copy");
	e = copy_rows(db, rows, insert);
	sqlite3_finalize(rows);
	return e;
}

/* The part of a copy that a state without keys has, in one transaction. */
static struct err *copy_members(struct database *db, struct sql *from, struct database_install *in)
{
	TRY(sql_begin_write(&db->sql));
	TRY(sql_exec(&db->sql, "DELETE FROM requests; DELETE FROM member; DELETE FROM alarm"));
	TRY(copy_table(db, from, "SELECT member, data FROM requests", SQL_REQUESTS_SET));
	TRY(copy_table(db, from, "SELECT member, info FROM member", SQL_MEMBER_SET));
	TRY(copy_table(db, from, "SELECT member, type FROM alarm ORDER BY rowid", SQL_ALARM_ADD));
	TRY(database_keys_write(&db->sql, &in->machine->keys));
	in->meta.hash = machine_content_hash(in->machine);
	TRY(database_write_meta(&db->sql, &in->meta));
	return sql_run_id(&db->sql, SQL_COMMIT);
}

/* The last step can fail after state.db has changed. */
static struct err *replace_content(struct database *db, struct sql *from,
				   struct database_install *in)
{
	bool durable;

	/* Prepared statements refer to the old schema and are created again. */
	for (size_t i = 0; i < SQL_COUNT; i++) {
		sqlite3_finalize(db->sql.stmts[i]);
		db->sql.stmts[i] = NULL;
	}
	TRY(sql_exec(&db->sql, "PRAGMA synchronous = FULL"));
	if (in->machine->without_keys) {
		struct err *e = copy_members(db, from, in);

		if (e != NULL)
			return database_rollback(&db->sql, e);
	} else {
		TRY(copy_all(from, db->sql.db, &in->canceled));
	}
	in->replaced = true;
	db->keys = in->machine->keys;
	db->rewrite = (struct database_rewrite){ 0 };
	__atomic_store_n(&db->rewritten, 0, __ATOMIC_RELAXED);
	TRY(database_timeline_upgrade(db));
	TRY(sql_exec(&db->sql, "PRAGMA synchronous = NORMAL"));
	TRY(database_checkpoint(db, &durable));
	return database_measure(&db->sql, &in->db_bytes, &in->db_used);
}

static struct err *install_copy(struct database *db, struct sql *from, struct database_install *in)
{
	struct database_meta meta = { 0 };
	uint64_t swept_id;
	int64_t swept_revision;

	sqlite3_progress_handler(from->db, 10000, on_progress, &in->canceled);
	TRY(sql_exec(from, "PRAGMA locking_mode = EXCLUSIVE"));
	if (in->machine->without_keys) /* The check reads every page. */
		TRY(sql_exec(from, "PRAGMA cache_size = -256"));
	else
		TRY(sql_enlarge_cache(from));
	TRY(copy_check(from, &meta));
	blob_unref(meta.conf);
	TRY(database_load(from, in->machine, &in->meta, &swept_id, &swept_revision));
	TRY(replace_content(db, from, in));
	db->swept_id = swept_id;
	db->swept_revision = swept_revision;
	db->floor = in->meta.compact_revision;
	return NULL;
}

struct err *database_install_run(struct database *db, struct database_install *in)
{
	struct sql from = { 0 };
	struct err *e;

	if (is_canceled(&in->canceled))
		return err_new(ERR_CANCELED, "the store is being closed");
	progress_unwatched_begin(); /* SQLite's check makes no calls. */
	e = sql_open(in->path, db->vfs, SQLITE_OPEN_READWRITE, &from)
		    ?: install_copy(db, &from, in);
	progress_unwatched_end();
	sql_close(&from, false);
	return e != NULL ? err_wrap(e, "snapshot %s", in->path) : NULL;
}

/* Drops rows of the previous state. */
static void drop_pending(struct database *db)
{
	database_batch_free(db->pending);
	database_batch_free(db->retry);
	db->pending = NULL;
	db->retry = NULL;
	db->backlog = 0;
	db->committed_additions = db->additions;
	loop_timer_stop(&db->timer);
	loop_timer_stop(&db->deferral_timer);
}

static bool is_harmless(const struct database_install *in, const struct err *e)
{
	return !in->replaced &&
	       (e->code == ERR_CORRUPT || e->code == ERR_INVALID || e->code == ERR_NO_SPACE ||
		e->code == ERR_CANCELED || e->code == ERR_UNAVAILABLE);
}

void database_install_end(struct database *db, struct database_install *in, struct err *e)
{
	db->install = NULL;
	if (e != NULL && !is_harmless(in, e)) {
		db->failed = true;
		db->config.on_fatal(db->config.data, e);
		return;
	}
	if (e == NULL) {
		drop_pending(db);
		db->committed_id = in->meta.next_id;
		db->committed_index = in->meta.applied_index;
		db->durable_index = in->meta.applied_index;
		db->added_index = in->meta.applied_index;
		db->durable_target = 0;
		db->sweep_wanted = db->swept_revision < db->floor;
		db->db_bytes = in->db_bytes;
		db->db_used = in->db_used;
	}
	in->done(in, e);
	database_run_waits(db);
	if (db->retry != NULL)
		loop_timer_start(&db->timer, 0);
	else
		database_kick(db);
	database_drain_check(db);
}

void database_install(struct database *db, struct database_install *in)
{
	ASSERT(db->install == NULL);
	db->install = in;
	database_kick(db);
}
