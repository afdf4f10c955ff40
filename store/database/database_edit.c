/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads and extends a store's database outside of Raft.
 *
 * An edit is one transaction, which also moves the applied index beyond the end of the log. To the
 * member it looks like a snapshot that it installed before a crash: it resets its log at the next
 * start, and so members that join get the whole state. That is safe only for the sole member of a
 * cluster, since no other can have an entry with that index.
 */
#include "store/database/database_edit.h"

#include "store/encryption/vault.h"
#include "store/database/database_sql.h"
#include "store/raft/raft_conf.h"
#include "store/wal/wal.h"
#include "store/wal/wal_meta.h"

struct database_edit {
	struct disk *disk; /* Holds the lock; NULL: only for reading. */
	struct sql sql;
	sqlite3_stmt *newest, *live;
	struct database_meta meta;
	struct conf conf;
	struct vault vault;
	struct key_state keys;
};

static struct err *prepare_statement(struct database_edit *db, const char *text, sqlite3_stmt **ret)
{
	int rc = sqlite3_prepare_v2(db->sql.db, text, -1, ret, NULL);

	return rc == SQLITE_OK ? NULL : sql_err(db->sql.db, rc, "read the database");
}

static struct err *open_database(struct database_edit *db, const char *path, int flags)
{
	uint64_t swept_id;
	int64_t swept_revision;

	TRY(sql_open(path, NULL, flags, &db->sql));
	TRY(database_meta_read(&db->sql, &db->meta, &swept_id, &swept_revision));
	TRY(sql_enlarge_cache(&db->sql));
	db->sql.vault = db->vault.pki != NULL ? &db->vault : NULL;
	TRY(database_keys_read(&db->sql, false, &db->keys));
	if (db->meta.conf != NULL)
		TRY(conf_decode(blob_bytes(db->meta.conf), &db->conf));
	TRY(prepare_statement(
		db, "SELECT version, value FROM history WHERE key = ?1 ORDER BY id DESC LIMIT 1",
		&db->newest));
	return prepare_statement(
		db,
		"SELECT key, value, revision, create_revision, version, lease FROM history h WHERE "
		"version > 0 AND id = (SELECT max(id) FROM history WHERE key = h.key) ORDER BY id",
		&db->live);
}

static void on_written(void *data, uint64_t index)
{
}

static void on_fatal(void *data, struct err *e)
{
	fatal(e);
}

static void on_idle(void *data)
{
	loop_stop(data);
}

static struct err *find_log_end(struct disk *disk, const struct wal_meta *meta, uint64_t applied,
				uint64_t *ret)
{
	struct loop *loop = loop_new("edit");
	const struct wal_config config = { .disk = disk,
					   .loop = loop,
					   .raft_id = meta->raft_id,
					   .applied = applied,
					   .clean = meta->clean,
					   .clean_segment = meta->clean_segment,
					   .clean_offset = meta->clean_offset,
					   .on_written = on_written,
					   .on_fatal = on_fatal,
					   .on_idle = on_idle,
					   .data = loop };
	struct wal *wal;
	struct err *e = wal_open(&config, &wal);
	uint64_t segment;
	uint32_t offset;

	if (e == NULL) {
		*ret = wal_last(wal);
		wal_stop(wal);
		while (!wal_idle(wal))
			loop_run(loop);
		wal_close(wal, &segment, &offset);
	}
	loop_free(loop);
	return e;
}

static struct err *begin_edit(struct database_edit *db, const char *dir, const char *cluster)
{
	scoped_free char *path = mem_printf("%s/state.db", dir);
	struct wal_meta meta;
	uint64_t log_end = 0;

	TRY(disk_posix_open(dir, &db->disk));
	TRY(database_redo_log(path, NULL));
	TRY(open_database(db, path, SQLITE_OPEN_READWRITE));
	TRY(wal_meta_open(db->disk, cluster, 1, &meta));
	wal_meta_close(&meta);
	TRY(find_log_end(db->disk, &meta, db->meta.applied_index, &log_end));
	if (log_end > db->meta.applied_index)
		return err_new(ERR_PRECONDITION, "the master has not applied all of its log: start "
						 "it, and stop it with SIGTERM");
	if (db->conf.count != 1 || db->conf.members[0].id != meta.raft_id)
		return err_new(ERR_CONFLICT, "this master is not the only member of its cluster");
	/* A restored database is not in WAL mode yet; its journal would block readers after a crash. */
	TRY(sql_exec(&db->sql, "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL"));
	return sql_begin_write(&db->sql);
}

static struct err *hand_over(struct database_edit *db, struct err *e, struct database_edit **ret)
{
	if (e != NULL)
		database_edit_free(db);
	else
		*ret = db;
	return e;
}

struct err *database_edit_inspect(const char *path, const char *pki, struct database_edit **ret)
{
	struct database_edit *db = NEW(struct database_edit);

	db->vault.pki = pki;
	return hand_over(db, open_database(db, path, SQLITE_OPEN_READONLY), ret);
}

struct err *database_edit_begin(const char *dir, const char *cluster, const char *pki,
				struct database_edit **ret)
{
	struct database_edit *db = NEW(struct database_edit);

	db->vault.pki = pki;
	return hand_over(db, begin_edit(db, dir, cluster), ret);
}

struct err *database_edit_begin_file(const char *path, const char *pki, struct database_edit **ret)
{
	struct database_edit *db = NEW(struct database_edit);
	struct err *e;

	db->vault.pki = pki;
	e = open_database(db, path, SQLITE_OPEN_READWRITE);
	return hand_over(db, e ?: sql_begin_write(&db->sql), ret);
}

void database_edit_free(struct database_edit *db)
{
	if (db == NULL)
		return;
	sqlite3_finalize(db->newest);
	sqlite3_finalize(db->live);
	sql_close(&db->sql, db->disk == NULL);
	if (db->disk != NULL)
		db->disk->ops->free(db->disk);
	blob_unref(db->meta.conf);
	vault_deinit(&db->vault);
	free(db);
}

int64_t database_edit_revision(const struct database_edit *db)
{
	return db->meta.revision;
}

size_t database_edit_members(const struct database_edit *db)
{
	return db->conf.count;
}

struct err *database_edit_get(struct database_edit *db, const char *key, struct arena *a,
			      struct bytes *ret)
{
	bool found;

	*ret = BYTES(NULL, 0);
	sql_bind_bytes(db->newest, 1, BYTES_STR(key));
	TRY(sql_step(&db->sql, db->newest, &found));
	if (found && sqlite3_column_int64(db->newest, 0) > 0) {
		scoped_buf room = { 0 };
		struct bytes value;

		TRY(sql_open_value(&db->sql, BYTES_STR(key), sql_column_bytes(db->newest, 1), &room,
				   &value));
		*ret = BYTES(arena_dup(a, value.data, value.len), value.len);
	}
	sqlite3_reset(db->newest);
	return NULL;
}

struct err *database_edit_each(struct database_edit *db, database_row_fn *fn, void *data)
{
	sqlite3_reset(db->live);
	for (;;) {
		struct database_row row;
		scoped_buf room = { 0 };
		bool found;

		TRY(sql_step(&db->sql, db->live, &found));
		if (!found)
			return NULL;
		row = (struct database_row){ .key = sql_column_bytes(db->live, 0),
					     .value = sql_column_bytes(db->live, 1),
					     .revision = sqlite3_column_int64(db->live, 2),
					     .create_revision = sqlite3_column_int64(db->live, 3),
					     .version = sqlite3_column_int64(db->live, 4),
					     .lease = sqlite3_column_int64(db->live, 5) };
		TRY(sql_open_value(&db->sql, row.key, row.value, &room, &row.value));
		TRY(fn(data, &row));
	}
}

void database_edit_jump(struct database_edit *db, int64_t revision)
{
	db->meta.revision = max(db->meta.revision, revision) + REVISION_JUMP;
}

struct err *database_edit_put(struct database_edit *db, const char *key, struct bytes value)
{
	sqlite3_stmt *stmt;

	TRY(sql_get(&db->sql, SQL_ROW_ADD, &stmt));
	db->meta.revision++;
	sqlite3_bind_int64(stmt, 1, (int64_t)db->meta.next_id++);
	sqlite3_bind_int64(stmt, 2, db->meta.revision);
	sql_bind_bytes(stmt, 3, BYTES_STR(key));
	sqlite3_bind_int64(stmt, 4, db->meta.revision);
	sqlite3_bind_int64(stmt, 5, 1);
	sqlite3_bind_int64(stmt, 6, 0);
	sql_bind_value(stmt, 7, db->keys.ring, BYTES_STR(key), value);
	return sql_run(&db->sql, stmt);
}

struct err *database_edit_commit(struct database_edit *db)
{
	db->meta.applied_index++;
	db->meta.compact_revision = ++db->meta.revision;
	TRY(database_write_meta(&db->sql, &db->meta));
	return sql_run_id(&db->sql, SQL_COMMIT);
}
