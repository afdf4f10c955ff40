/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the database file: opening, schema, closing, and wrappers for SQLite's functions.
 *
 *   history(id, revision, key, create_revision, version, lease, value)
 *       every row, with ids in order of changes; version 0 = deleted
 *   history_key on history(key)
 *       includes the id, as every index does, and so gives the newest id of a key
 *   lease, requests, member, alarm: the rest of the replicated state
 *   meta: row 1 has the applied index of this state
 *   rest: optional, see database_idle.c
 *   timeline, rows of meta from 3 on: optional, see database_timeline.c
 *   encryption: optional, see database_keys.c
 *
 * Live and superseded rows are in one table: a value is written once, at the end of the table, and
 * never moved. The live row is the newest of its key, without a mark. Loading therefore reads the
 * whole table and keeps the last row of each key.
 *
 * WAL mode with synchronous=NORMAL: a crash of the process loses no committed transaction, a power
 * loss leaves a consistent prefix, which includes at least the durable index (database_write.c).
 * Errors of SQLite end the process (state.h: on_fatal), except that a full disk is retried.
 */
#include "base/log.h"
#include "store/database/database_sql.h"

#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/progress.h"

#define LOG_COMPONENT "store"

#define IN_MEMORY_BYTES (INT64_C(8) << 20) /* A larger database is rebuilt in a temporary file. */
#define PROGRESS_EVERY  10000              /* Instructions of SQLite's virtual machine. */
#define SHM_CUT_BYTES   3                  /* See unixLockSharedMemory in SQLite. */
#define SHM_HELD_BYTES  ((off_t)128 << 10) /* Indexes a log of 64 MiB. */

static const char *const sql_text[SQL_COUNT] = {
	[SQL_BEGIN] = "BEGIN",
	[SQL_BEGIN_WRITE] = "BEGIN IMMEDIATE",
	[SQL_HEADER_TOUCH] = "PRAGMA application_id = 0",
	[SQL_COMMIT] = "COMMIT",
	[SQL_ROLLBACK] = "ROLLBACK",
	[SQL_META] = "SELECT format, applied_index, applied_term, conf_index, conf, revision, "
		     "compact_revision, next_id,"
		     " swept_id, swept_revision FROM meta WHERE id = 1",
	[SQL_META_SET] = "UPDATE meta SET applied_index = ?1, applied_term = ?2, conf_index = ?3, "
			 "conf = ?4, revision = ?5,"
			 " compact_revision = ?6, next_id = ?7 WHERE id = 1",
	[SQL_SWEPT_SET] = "UPDATE meta SET swept_id = ?1, swept_revision = ?2 WHERE id = 1",
	[SQL_ROW_ADD] =
		"INSERT INTO history(id, revision, key, create_revision, version, lease, value)"
		" VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7)",
	[SQL_LEASE_SET] = "INSERT OR REPLACE INTO lease(id, ttl) VALUES(?1, ?2)",
	[SQL_LEASE_REMOVE] = "DELETE FROM lease WHERE id = ?1",
	[SQL_REQUESTS_SET] = "INSERT OR REPLACE INTO requests(member, data) VALUES(?1, ?2)",
	[SQL_REQUESTS_REMOVE] = "DELETE FROM requests WHERE member = ?1",
	[SQL_MEMBER_SET] = "INSERT OR REPLACE INTO member(member, info) VALUES(?1, ?2)",
	[SQL_MEMBER_REMOVE] = "DELETE FROM member WHERE member = ?1",
	[SQL_ALARM_CLEAR] = "DELETE FROM alarm",
	[SQL_ALARM_ADD] = "INSERT INTO alarm(member, type) VALUES(?1, ?2)",
	[SQL_IDLE_ADD] = "INSERT INTO rest VALUES(?1)",
	[SQL_IDS] = "SELECT (SELECT min(id) FROM history), (SELECT max(id) FROM history)",
	[SQL_ROW_FROM] = "SELECT id, revision FROM history WHERE id >= ?1 ORDER BY id LIMIT 1",
	[SQL_ROW] = "SELECT revision, key, create_revision, version, lease, value FROM history "
		    "WHERE id = ?1",
	[SQL_ROW_VERSION] = "SELECT version FROM history WHERE id = ?1",
	[SQL_ROW_PREV] = "SELECT max(id) FROM history WHERE key = ?1 AND id < ?2",
	[SQL_SCAN] = "SELECT id, revision, key, version FROM history WHERE id >= ?1 ORDER BY id",
	[SQL_KEYS_POINT] = "SELECT max(id) FROM history WHERE key = ?1 AND id < ?3 GROUP BY key",
	[SQL_KEYS_BOUNDED] = "SELECT max(id) FROM history WHERE key >= ?1 AND key < ?2 AND id < ?3 "
			     "GROUP BY key ORDER BY key",
	[SQL_KEYS_OPEN] =
		"SELECT max(id) FROM history WHERE key >= ?1 AND id < ?3 GROUP BY key ORDER BY key",
	[SQL_SWEEP] = "SELECT id, revision, key, version FROM history WHERE id >= ?1 AND id < ?2 "
		      "ORDER BY id LIMIT ?3",
	[SQL_ROW_REMOVE_OLDER] = "DELETE FROM history WHERE key = ?1 AND id < ?2 RETURNING "
				 "length(key) + length(value)",
	[SQL_KEY_REMOVE] = "DELETE FROM history WHERE key = ?1",
	[SQL_ROW_REMOVE] = "DELETE FROM history WHERE id = ?1",
	/* A release with the earlier layout replaces the table, but leaves row 3. */
	[SQL_TIMELINE_MARK] = "SELECT revision, conf FROM meta WHERE id = 3 AND (revision, "
			      "next_id) = (SELECT revision, next_id FROM meta WHERE id = 1) AND "
			      "'changes' IN (SELECT name FROM pragma_table_info('timeline'))",
	[SQL_TIMELINE_MARK_SET] =
		"UPDATE meta SET revision = ?1, next_id = ?2, conf = ?3 WHERE id = 3",
	[SQL_TIMELINE_UNMARK] = "DELETE FROM meta WHERE id > 1",
	[SQL_TIMELINE_ADD] = "INSERT INTO timeline VALUES(?1, ?2)",
	[SQL_TIMELINE_CHUNK] =
		"SELECT id, changes FROM timeline WHERE id >= ?1 ORDER BY id LIMIT 1",
	[SQL_TIMELINE_TRIM] = "DELETE FROM timeline WHERE id <= ?1",
	[SQL_TIMELINE_SET] = "UPDATE timeline SET changes = ?2 WHERE id = ?1",
	[SQL_TIMELINE_REMOVE] = "DELETE FROM timeline WHERE id = ?1",
	[SQL_TIMELINE_CUTS] = "SELECT conf, revision, next_id FROM meta WHERE id > 3",
	[SQL_TIMELINE_CUT_REMOVE] =
		"DELETE FROM meta WHERE id > 3 AND (conf IS ?1 OR revision <= ?2)",
	[SQL_TIMELINE_CUT_ADD] =
		"INSERT INTO meta SELECT NULL, format, 0, 0, 0, ?1, ?2, 0, ?3, 0, 0 "
		"FROM meta WHERE id = 3",
	[SQL_TIMELINE_LIVE_KEYS] =
		"SELECT DISTINCT key FROM history WHERE key >= ?1 AND key < ?2 ORDER BY key",
	[SQL_TIMELINE_LIVE_VALUE] = "SELECT revision, value FROM history WHERE version > 0 AND id "
				    "= (SELECT max(id) FROM history WHERE key = ?1)",
	[SQL_TIMELINE_OLD_MARK] = "SELECT revision, next_id FROM meta WHERE id = 2 INTERSECT "
				  "SELECT revision, next_id FROM meta WHERE id = 1",
	[SQL_TIMELINE_OLD_SPAN] = "SELECT revision, time_ms FROM timeline_span",
	[SQL_TIMELINE_OLD_ROWS] =
		"SELECT id, key, revision, type, origin, time_ms, undoes, ifnull(user, ''), "
		"applied_ms, old_revision, old_value FROM timeline_old ORDER BY id",
	[SQL_TIMELINE_OLD_TRIM] = "DELETE FROM timeline_old WHERE id <= ?1",
	[SQL_RECORD_TABLE] = "SELECT 1 FROM sqlite_schema WHERE name = 'encryption'",
	[SQL_RECORD] = "SELECT generation, from_start, rewritten, record FROM encryption",
	[SQL_RECORD_ADD] = "INSERT INTO encryption VALUES(?1, ?2, ?3, ?4)",
	[SQL_VALUE_AFTER] = "SELECT id, key, value FROM history WHERE id > ?1 ORDER BY id LIMIT 1",
	[SQL_VALUE_SET] = "UPDATE history SET value = ?2 WHERE id = ?1",
};

static const char schema[] =
	"CREATE TABLE IF NOT EXISTS meta(id INTEGER PRIMARY KEY, format INTEGER NOT NULL, "
	"applied_index INTEGER NOT NULL,"
	" applied_term INTEGER NOT NULL, conf_index INTEGER NOT NULL, conf BLOB, revision INTEGER "
	"NOT NULL,"
	" compact_revision INTEGER NOT NULL, next_id INTEGER NOT NULL, swept_id INTEGER NOT NULL,"
	" swept_revision INTEGER NOT NULL);"
	"CREATE TABLE IF NOT EXISTS history(id INTEGER PRIMARY KEY, revision INTEGER NOT NULL, key "
	"BLOB NOT NULL,"
	" create_revision INTEGER NOT NULL, version INTEGER NOT NULL, lease INTEGER NOT NULL, "
	"value BLOB NOT NULL);"
	"CREATE INDEX IF NOT EXISTS history_key ON history(key);"
	"CREATE TABLE IF NOT EXISTS lease(id INTEGER PRIMARY KEY, ttl INTEGER NOT NULL);"
	"CREATE TABLE IF NOT EXISTS requests(member INTEGER PRIMARY KEY, data BLOB NOT NULL);"
	"CREATE TABLE IF NOT EXISTS member(member INTEGER PRIMARY KEY, info BLOB NOT NULL);"
	"CREATE TABLE IF NOT EXISTS alarm(member INTEGER NOT NULL, type INTEGER NOT NULL);"
	"INSERT OR IGNORE INTO meta VALUES(1, 1, 0, 0, 0, NULL, 1, 0, 1, 0, 0);";

/* ---- SQLite's calls ---- */

struct err *sql_err(sqlite3 *db, int rc, const char *what)
{
	enum err_code code = ERR_IO;

	if (rc == SQLITE_IOERR_DATA)
		return err_new(ERR_CORRUPT, "cannot %s: a page is damaged", what);
	if (rc == SQLITE_IOERR_CORRUPTFS) /* EIO of a read. */
		code = ERR_CORRUPT;
	switch (rc & 0xff) {
	case SQLITE_FULL:
		code = ERR_NO_SPACE;
		break;
	case SQLITE_CORRUPT:
	case SQLITE_NOTADB:
	case SQLITE_FORMAT:
		code = ERR_CORRUPT;
		break;
	case SQLITE_INTERRUPT:
		code = ERR_CANCELED;
		break;
	case SQLITE_CANTOPEN:
		code = ERR_NOT_FOUND;
		break;
	}
	return err_new(code, "cannot %s: %s (%d)", what,
		       db != NULL ? sqlite3_errmsg(db) : sqlite3_errstr(rc), rc);
}

/* A statement may take seconds; this reports progress to the watchdog. */
static int on_progress(void *data)
{
	progress_beat();
	return 0;
}

/*
 * As root, each connection sets the owner of SQLite's log, which writes its inode. Backups open one
 * every 20 s, also while nothing else is written.
 */
static int chown_if_different(int fd, uid_t uid, gid_t gid)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && st.st_uid == uid && st.st_gid == gid)
		return 0;
	return fchown(fd, uid, gid);
}

/*
 * The first connection clears state.db-shm by cutting it to a few bytes, and a full disk would not
 * give those blocks back. Zeros have the same effect, and also allocate what a longer log needs.
 */
static int truncate_or_clear(int fd, off_t length)
{
	static const uint8_t zeros[4096];
	struct stat st;
	off_t at = 0;

	if (length != SHM_CUT_BYTES || fstat(fd, &st) != 0)
		return ftruncate(fd, length);
	while (at < max(st.st_size, SHM_HELD_BYTES) &&
	       pwrite(fd, zeros, sizeof(zeros), at) == sizeof(zeros))
		at += (off_t)sizeof(zeros);
	return at >= st.st_size ? 0 : ftruncate(fd, length);
}

static void replace_system_calls(void)
{
	sqlite3_vfs *vfs = sqlite3_vfs_find("unix");

	if (vfs == NULL || vfs->iVersion < 3 || vfs->xSetSystemCall == NULL)
		return;
	vfs->xSetSystemCall(vfs, "fchown", (sqlite3_syscall_ptr)chown_if_different);
	vfs->xSetSystemCall(vfs, "ftruncate", (sqlite3_syscall_ptr)truncate_or_clear);
}

struct err *sql_open(const char *path, const char *vfs, int flags, struct sql *ret)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	sqlite3_vfs *base = sqlite3_vfs_find(vfs);
	struct sql s = { 0 };
	struct err *e;
	int rc;

	if (base == NULL)
		return err_new(ERR_INTERNAL, "no such file system: %s", vfs);
	pthread_once(&once, replace_system_calls);
	s.vfs = checked_vfs_new(base);
	rc = sqlite3_open_v2(path, &s.db, flags | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE,
			     s.vfs->name);
	/* Otherwise SQLite may leave a hole, without a checksum, in place of a free page. */
	if (rc == SQLITE_OK)
		rc = sqlite3_exec(s.db, "PRAGMA secure_delete = ON", NULL, NULL, NULL);
	if (rc == SQLITE_OK) {
		sqlite3_busy_timeout(s.db, DATABASE_LOCKED_MS);
		sqlite3_progress_handler(s.db, PROGRESS_EVERY, on_progress, NULL);
		*ret = s;
		return NULL;
	}
	e = sql_err(s.db, rc, "open the database");
	sql_close(&s, false);
	return err_wrap(e, "%s", path);
}

void sql_close(struct sql *s, bool kill)
{
	for (size_t i = 0; i < SQL_COUNT; i++)
		sqlite3_finalize(s->stmts[i]);
	if (s->db != NULL && kill)
		sqlite3_db_config(s->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
	sqlite3_close(s->db);
	checked_vfs_free(s->vfs);
	*s = (struct sql){ 0 };
}

struct err *sql_exec(struct sql *s, const char *text)
{
	int rc = sqlite3_exec(s->db, text, NULL, NULL, NULL);

	return rc == SQLITE_OK ? NULL : sql_err(s->db, rc, "use the database");
}

struct err *sql_read_number(struct sql *s, const char *text, int64_t *ret)
{
	sqlite3_stmt *stmt;
	int rc = sqlite3_prepare_v2(s->db, text, -1, &stmt, NULL);

	if (rc != SQLITE_OK)
		return sql_err(s->db, rc, "read the database");
	rc = sqlite3_step(stmt);
	if (rc == SQLITE_ROW)
		*ret = sqlite3_column_int64(stmt, 0);
	sqlite3_finalize(stmt);
	return rc == SQLITE_ROW ? NULL : sql_err(s->db, rc, "read the database");
}

struct err *sql_begin_write(struct sql *s)
{
	TRY(sql_run_id(s, SQL_BEGIN_WRITE));
	return sql_run_id(s, SQL_HEADER_TOUCH);
}

struct err *sql_enlarge_cache(struct sql *s)
{
	return sql_exec(s, database_pace_busy.set_cache);
}

void sql_reserve_checksums(struct sql *s)
{
	int bytes = PAGE_CHECKSUM_BYTES;

	sqlite3_file_control(s->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &bytes);
}

struct err *sql_vacuum(struct sql *s)
{
	int64_t bytes, used;
	struct err *e;

	TRY(database_measure(s, &bytes, &used));
	TRY(sql_exec(s, used > IN_MEMORY_BYTES ? "PRAGMA temp_store = FILE"
					       : "PRAGMA temp_store = MEMORY"));
	e = sql_exec(s, "VACUUM");
	err_free(sql_exec(s, "PRAGMA temp_store = MEMORY"));
	return e;
}

struct err *sql_get(struct sql *s, enum sql_id id, sqlite3_stmt **ret)
{
	int rc;

	if (s->stmts[id] == NULL) {
		rc = sqlite3_prepare_v3(s->db, sql_text[id], -1, SQLITE_PREPARE_PERSISTENT,
					&s->stmts[id], NULL);
		if (rc != SQLITE_OK)
			return sql_err(s->db, rc, "prepare a statement");
	}
	sqlite3_reset(s->stmts[id]);
	sqlite3_clear_bindings(s->stmts[id]);
	*ret = s->stmts[id];
	return NULL;
}

struct err *sql_step(struct sql *s, sqlite3_stmt *stmt, bool *ret_row)
{
	int rc = sqlite3_step(stmt);
	struct err *e = NULL;

	*ret_row = rc == SQLITE_ROW;
	if (rc == SQLITE_ROW)
		return NULL;
	if (rc != SQLITE_DONE)
		e = sql_err(s->db, rc, "use the database");
	sqlite3_reset(stmt);
	return e;
}

struct err *sql_run(struct sql *s, sqlite3_stmt *stmt)
{
	bool row;

	do
		TRY(sql_step(s, stmt, &row));
	while (row);
	return NULL;
}

struct err *sql_run_id(struct sql *s, enum sql_id id)
{
	sqlite3_stmt *stmt = NULL;

	TRY(sql_get(s, id, &stmt));
	return sql_run(s, stmt);
}

void sql_bind_bytes(sqlite3_stmt *stmt, int i, struct bytes b)
{
	/* SQLite would bind a NULL pointer as SQL NULL. */
	sqlite3_bind_blob64(stmt, i, b.len > 0 ? (const void *)b.data : "", b.len, SQLITE_STATIC);
}

struct bytes sql_column_bytes(sqlite3_stmt *stmt, int i)
{
	const void *p = sqlite3_column_blob(stmt, i);

	return BYTES(p, (size_t)sqlite3_column_bytes(stmt, i));
}

/* ---- opening and closing ---- */

static int on_wal(void *data, sqlite3 *connection, const char *name, int pages)
{
	struct database *db = data;

	db->wal_pages = pages;
	return SQLITE_OK;
}

static struct err *wal_mode(struct sql *s)
{
	sqlite3_stmt *stmt;
	bool is_wal;
	int rc = sqlite3_prepare_v2(s->db, "PRAGMA journal_mode = WAL", -1, &stmt, NULL);

	if (rc != SQLITE_OK)
		return sql_err(s->db, rc, "open the database");
	rc = sqlite3_step(stmt);
	is_wal = rc == SQLITE_ROW && bytes_eq_str(sql_column_bytes(stmt, 0), "wal");
	sqlite3_finalize(stmt);
	if (rc != SQLITE_ROW)
		return sql_err(s->db, rc, "open the database");
	return is_wal ? NULL : err_new(ERR_IO, "the database cannot use a write-ahead log");
}

struct err *database_create_tables(struct sql *s)
{
	return sql_exec(s, schema);
}

/* A full disk must not keep a database from opening that has its tables. */
static struct err *ensure_tables(struct sql *s)
{
	int64_t exists = 0;
	struct err *e;

	TRY(sql_read_number(s, "SELECT count(*) FROM sqlite_schema WHERE name = 'history_key'",
			    &exists));
	e = sql_begin_write(s) ?: database_create_tables(s);
	e = database_rollback(s, e ?: sql_exec(s, "COMMIT"));
	if (e == NULL || e->code != ERR_NO_SPACE || exists == 0)
		return e;
	err_free(e);
	return NULL;
}

static struct err *set_pragmas(struct sql *s)
{
	int64_t auto_vacuum = 0;

	/* Affects only a new database, and must be the first setting. To repeat it is a write. */
	TRY(sql_read_number(s, "PRAGMA auto_vacuum", &auto_vacuum));
	if (auto_vacuum == 0)
		TRY(sql_exec(s, "PRAGMA auto_vacuum = INCREMENTAL"));
	TRY(wal_mode(s));
	TRY(sql_exec(s, "PRAGMA synchronous = NORMAL"));
	TRY(sql_exec(s, "PRAGMA wal_autocheckpoint = 0"));
	TRY(sql_exec(s, "PRAGMA journal_size_limit = 16777216"));
	TRY(sql_exec(s, database_pace_quiet.set_cache));
	/* With ON, compaction would need as much space as it frees. WAL mode leaves no holes. */
	TRY(sql_exec(s, "PRAGMA secure_delete = FAST"));
	TRY(sql_exec(s, "PRAGMA temp_store = MEMORY"));
	return ensure_tables(s);
}

/* A full disk must not keep a master from starting after an upgrade. The next start tries again. */
static struct err *open_with_checksums(struct database *db)
{
	const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE;
	struct err *e;

	TRY(sql_open(db->path, db->vfs, flags, &db->sql));
	if (db->sql.vfs->has_checksums) {
		sql_reserve_checksums(&db->sql);
		return NULL;
	}
	sql_close(&db->sql, true);
	log_info("adding checksums to the database");
	e = database_add_checksums(db->path, db->vfs);
	if (e != NULL && e->code == ERR_CORRUPT)
		return e;
	if (e != NULL)
		log_warn("the database stays without checksums", LOG_ERR(e));
	err_free(e);
	return sql_open(db->path, db->vfs, flags, &db->sql);
}

/*
 * False is no verdict before a checkpoint: the log may have a page that is torn or missing in the
 * file.
 */
static bool are_pages_intact(struct sql *s)
{
	struct err *e = database_check_pages(s);
	const bool are_intact = e == NULL;

	err_free(e);
	return are_intact;
}

static struct err *open_connection(struct database *db, struct machine *m,
				   struct database_meta *ret_meta)
{
	bool durable, has_intact_pages;

	TRY(database_redo_log(db->path, db->vfs));
	TRY(open_with_checksums(db));
	db->sql.vfs->is_only_writer = true;
	TRY(sql_enlarge_cache(&db->sql));
	/* The kernel reads ahead for this check, but not for the next one, which jumps about. */
	has_intact_pages = are_pages_intact(&db->sql);
	TRY(database_check_structure(&db->sql));
	TRY(set_pragmas(&db->sql));
	sqlite3_wal_hook(db->sql.db, on_wal, db);
	TRY(database_timeline_upgrade(db));
	/* The file's contents may be in the page cache only; a checkpoint syncs it. */
	TRY(database_checkpoint(db, &durable));
	if (durable && !has_intact_pages)
		TRY(database_check_pages(&db->sql));
	TRY(database_measure(&db->sql, &db->db_bytes, &db->db_used));
	TRY(database_load(&db->sql, m, ret_meta, &db->swept_id, &db->swept_revision));
	/* The load may have stored the first hash. If the file lacked it, one lost write of its first
	 * page would turn the check of all rows off. */
	TRY(database_checkpoint(db, &durable));
	db->keys = m->keys;
	db->durable_index = durable ? ret_meta->applied_index : 0;
	return NULL;
}

static void database_free(struct database *db)
{
	database_batch_free(db->pending);
	database_batch_free(db->retry);
	pthread_mutex_destroy(&db->lock);
	pthread_mutex_destroy(&db->readers_lock);
	pthread_cond_destroy(&db->readers_free);
	database_timeline_forget(db);
	free(db->path);
	free(db->vfs);
	free(db);
}

static void on_deferral_over(struct loop_timer *t)
{
	database_hurry(container_of(t, struct database, deferral_timer));
}

struct err *database_open(const struct database_config *config, struct machine *m,
			  struct database_meta *ret_meta, struct database **ret)
{
	struct database *db = NEW(struct database);
	struct err *e;

	db->config = *config;
	db->pace = db->cache_pace = &database_pace_quiet;
	db->path = mem_printf("%s/state.db", config->dir);
	db->vfs = config->vfs != NULL ? mem_strdup(config->vfs) : NULL;
	pthread_mutex_init(&db->lock, NULL);
	pthread_mutex_init(&db->readers_lock, NULL);
	pthread_cond_init(&db->readers_free, NULL);
	list_init(&db->waits);
	e = open_connection(db, m, ret_meta);
	if (e != NULL) {
		sql_close(&db->sql, true);
		e = err_wrap(e, "%s", db->path);
		database_free(db);
		return e;
	}
	db->floor = ret_meta->compact_revision;
	db->sweep_wanted = db->swept_revision < db->floor;
	db->committed_id = ret_meta->next_id;
	db->committed_index = ret_meta->applied_index;
	db->added_index = ret_meta->applied_index;
	db->worker = worker_new(config->loop, "database");
	loop_timer_init(&db->timer, config->loop, database_timer);
	loop_timer_init(&db->deferral_timer, config->loop, on_deferral_over);
	*ret = db;
	return NULL;
}

/* Takes the batch back from the running job, once its work is canceled or done. */
static struct database_batch *job_cancel(struct database *db)
{
	struct write_job *job = db->job;
	struct database_batch *batch = NULL;

	if (job == NULL)
		return NULL;
	pthread_mutex_lock(&db->lock);
	__atomic_store_n(&job->canceled, true, __ATOMIC_RELEASE);
	if (!job->committed) {
		batch = job->batch;
		job->batch = NULL;
	}
	pthread_mutex_unlock(&db->lock);
	return batch;
}

/* Closing would delete the log and its index, whose blocks a start on a full disk needs (space.c). */
static void keep_log_files(struct sql *s)
{
	int persists = 1;

	sqlite3_file_control(s->db, "main", SQLITE_FCNTL_PERSIST_WAL, &persists);
	s->vfs->keeps_log_blocks = true;
}

void database_close(struct database *db)
{
	struct database_batch *batches[3] = { db->retry, NULL, db->pending };
	struct err *e = NULL;

	ASSERT(db->jobs == 0);
	loop_timer_stop(&db->timer);
	loop_timer_stop(&db->deferral_timer);
	db->retry = NULL;
	db->pending = NULL;
	batches[1] = job_cancel(db);
	worker_free(db->worker);
	if (db->job != NULL)
		db->job->database = NULL; /* Its done() frees it. */
	for (size_t i = 0; i < ARRAY_SIZE(batches); i++) {
		if (batches[i] != NULL && e == NULL)
			e = database_write(db, batches[i], true);
		database_batch_free(batches[i]);
	}
	database_readers_close(db, false);
	keep_log_files(&db->sql);
	sql_close(&db->sql, e != NULL);
	if (e != NULL && e->code != ERR_NO_SPACE)
		db->config.on_fatal(db->config.data, e);
	else
		err_free(e); /* The log has the rows that did not fit. */
	database_free(db);
}

void database_kill(struct database *db)
{
	loop_timer_stop(&db->timer);
	loop_timer_stop(&db->deferral_timer);
	database_batch_free(job_cancel(db));
	worker_free(db->worker);
	if (db->job != NULL) {
		database_batch_free(db->job->batch);
		err_free(db->job->err);
		free(db->job);
	}
	database_readers_close(db, true);
	sql_close(&db->sql, true);
	database_free(db);
}
