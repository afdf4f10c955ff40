/* SPDX-License-Identifier: Apache-2.0 */
/* io: see database_rows.h. Each struct has a connection of its own, inside one transaction. */
#include "store/database/database_rows.h"

#include "store/database/database_sql.h"

#define ENDED_LEASE_TTL_S 60 /* For a lease that has ended since its row was written. */
#define SELECT_ROWS                                                                                \
	"SELECT id, revision, key, create_revision, version, lease, value,"                        \
	" (SELECT ttl FROM lease WHERE lease.id = h.lease)"                                        \
	" FROM history h WHERE id >= ?1 AND id < ?2"
static const char select_changed[] = SELECT_ROWS " ORDER BY id";
static const char select_live[] = SELECT_ROWS
	" AND version > 0 AND NOT EXISTS (SELECT 1 FROM history n INDEXED BY history_key"
	" WHERE n.key = h.key AND n.id > h.id AND n.id < ?2) ORDER BY id";

struct database_rows {
	struct sql sql;
	struct database_meta meta;         /* Without conf. */
	sqlite3_stmt *cursor;              /* During an iteration over the file. */
	struct database_backlog *backlog;  /* NULL = none. Rows up to meta.revision are ignored. */
	struct map oldest;                 /* The first row of each key in it. */
	const struct backlog_row *current; /* During an iteration over the backlog. */
};

void database_rows_free(struct database_rows *r)
{
	if (r == NULL)
		return;
	sql_close(&r->sql, true);
	map_deinit(&r->oldest);
	database_backlog_free(r->backlog);
	free(r);
}

static struct err *hand_over(struct database_rows *r, struct err *e, struct database_rows **ret)
{
	if (e != NULL)
		database_rows_free(r);
	else
		*ret = r;
	return e;
}

/* ---- reading ---- */

static struct err *begin_reading(struct database_rows *r, const char *path, struct vault *vault,
				 struct database_position *ret)
{
	struct key_state keys;
	uint64_t swept_id;
	int64_t swept_revision;

	TRY(sql_open(path, NULL, SQLITE_OPEN_READWRITE, &r->sql));
	TRY(sql_exec(&r->sql, "PRAGMA query_only = ON; PRAGMA cache_size = -256; BEGIN"));
	TRY(database_meta_read(&r->sql, &r->meta, &swept_id, &swept_revision));
	blob_unref(r->meta.conf);
	r->meta.conf = NULL;
	*ret = (struct database_position){ r->meta.applied_index, r->meta.applied_term,
					   r->meta.revision, r->meta.compact_revision };
	r->sql.vault = vault;
	return database_keys_read(&r->sql, false, &keys);
}

struct err *database_rows_open(const char *dir, struct vault *vault,
			       struct database_position *ret_position, struct database_rows **ret)
{
	scoped_free char *path = mem_printf("%s/state.db", dir);
	struct database_rows *r = NEW(struct database_rows);

	return hand_over(r, begin_reading(r, path, vault, ret_position), ret);
}

void database_rows_extend(struct database_rows *r, struct database_backlog *backlog,
			  struct database_position *position)
{
	r->backlog = backlog;
	if (backlog == NULL || backlog->position.revision <= r->meta.revision)
		return;
	*position = backlog->position;
	r->meta.compact_revision = position->compact_revision;
	for (size_t i = backlog->count;
	     i-- > 0 && backlog->rows[i].kv->mod_revision > r->meta.revision;) {
		struct backlog_row *row = &backlog->rows[i];

		row->newer = map_set(&r->oldest, store_kv_key(row->kv), row);
		if (row->newer != NULL)
			row->newer->older = row;
	}
}

/* The rows after one revision and up to another. */
struct selection {
	int64_t after, up_to;
	bool live; /* Only those that are neither replaced nor deletions at `up_to`. */
	database_row_fn *fn;
	void *data;
};

static bool is_replaced(const struct selection *s, const struct backlog_row *by)
{
	return s->live && by != NULL && by->kv->mod_revision <= s->up_to;
}

static struct err *step_backlog(struct database_rows *r, const struct selection *s)
{
	for (size_t i = 0; r->backlog != NULL && i < r->backlog->count; i++) {
		const struct backlog_row *from = r->current = &r->backlog->rows[i];
		const struct store_kv *kv = from->kv;
		struct database_row row = { store_kv_key(kv), store_kv_value(kv),
					    kv->mod_revision, kv->create_revision,
					    kv->version,      kv->lease };

		if (row.revision > s->up_to)
			break;
		if (row.revision <= max(s->after, r->meta.revision) ||
		    is_replaced(s, from->newer) || (s->live && row.version == 0))
			continue;
		if (row.lease != 0)
			row.lease_ttl_s = from->lease_ttl_s ?: ENDED_LEASE_TTL_S;
		TRY(s->fn(s->data, &row));
	}
	return NULL;
}

static struct err *step_rows(struct database_rows *r, const struct selection *s)
{
	for (;;) {
		struct database_row row = { 0 };
		scoped_buf room = { 0 };
		bool found;

		TRY(sql_step(&r->sql, r->cursor, &found));
		if (!found)
			return NULL;
		row.revision = sqlite3_column_int64(r->cursor, 1);
		row.key = sql_column_bytes(r->cursor, 2);
		if (is_replaced(s, map_get(&r->oldest, row.key)))
			continue;
		row.create_revision = sqlite3_column_int64(r->cursor, 3);
		row.version = sqlite3_column_int64(r->cursor, 4);
		row.lease = sqlite3_column_int64(r->cursor, 5);
		TRY(sql_open_value(&r->sql, row.key, sql_column_bytes(r->cursor, 6), &room,
				   &row.value));
		if (row.lease != 0)
			row.lease_ttl_s = sqlite3_column_int64(r->cursor, 7) ?: ENDED_LEASE_TTL_S;
		TRY(s->fn(s->data, &row));
	}
}

static struct err *select_rows(struct database_rows *r, struct selection s)
{
	uint64_t first, end;
	struct err *e;
	int rc;

	TRY(database_id_behind(&r->sql, s.after, &first));
	TRY(database_id_behind(&r->sql, s.up_to, &end));
	rc = sqlite3_prepare_v2(r->sql.db, s.live ? select_live : select_changed, -1, &r->cursor,
				NULL);
	if (rc != SQLITE_OK)
		return sql_err(r->sql.db, rc, "read the database");
	sqlite3_bind_int64(r->cursor, 1, (int64_t)first);
	sqlite3_bind_int64(r->cursor, 2, (int64_t)end);
	e = step_rows(r, &s);
	sqlite3_finalize(r->cursor);
	r->cursor = NULL;
	return e ?: step_backlog(r, &s);
}

static struct err *check_kept(const struct database_rows *r, int64_t revision)
{
	return revision >= r->meta.compact_revision
		       ? NULL
		       : err_new(ERR_COMPACTED, "revision %lld is compacted", (long long)revision);
}

struct err *database_rows_live(struct database_rows *r, int64_t revision, database_row_fn *fn,
			       void *data)
{
	TRY(check_kept(r, revision));
	return select_rows(r, (struct selection){ 0, revision, true, fn, data });
}

struct err *database_rows_changed(struct database_rows *r, int64_t after, int64_t up_to,
				  database_row_fn *fn, void *data)
{
	TRY(check_kept(r, after));
	return select_rows(r, (struct selection){ after, up_to, false, fn, data });
}

static struct err *read_value_before(struct database_rows *r, struct bytes key, int64_t end_id,
				     struct buf *out)
{
	sqlite3_stmt *stmt;
	int64_t id;
	bool found;

	TRY(sql_get(&r->sql, SQL_ROW_PREV, &stmt));
	sql_bind_bytes(stmt, 1, key);
	sqlite3_bind_int64(stmt, 2, end_id);
	TRY(sql_step(&r->sql, stmt, &found));
	id = sqlite3_column_int64(stmt, 0); /* NULL is read as 0, which no row has. */
	sqlite3_reset(stmt);
	TRY(sql_get(&r->sql, SQL_ROW, &stmt));
	sqlite3_bind_int64(stmt, 1, id);
	TRY(sql_step(&r->sql, stmt, &found));
	if (found) {
		scoped_buf room = { 0 };
		struct bytes value;

		TRY(sql_open_value(&r->sql, sql_column_bytes(stmt, 1), sql_column_bytes(stmt, 5),
				   &room, &value));
		buf_add(out, value.data, value.len);
	}
	sqlite3_reset(stmt);
	return NULL;
}

struct err *database_rows_previous(struct database_rows *r, struct buf *out)
{
	struct bytes value;

	if (r->cursor != NULL)
		return read_value_before(r, sql_column_bytes(r->cursor, 2),
					 sqlite3_column_int64(r->cursor, 0), out);
	if (r->current->older == NULL)
		return read_value_before(r, store_kv_key(r->current->kv), INT64_MAX, out);
	value = store_kv_value(r->current->older->kv);
	buf_add(out, value.data, value.len);
	return NULL;
}

/* ---- writing ---- */

/* As a new member would create it. */
static struct err *create_empty(const char *dir)
{
	const struct database_config config = { .dir = dir, .loop = loop_new("restore") };
	struct database_meta meta;
	struct machine machine;
	struct database *db;
	struct err *e;

	machine_init(&machine, 0, 0);
	e = database_open(&config, &machine, &meta, &db);
	if (e == NULL)
		database_close(db);
	machine_deinit(&machine);
	loop_free(config.loop);
	return e;
}

static struct err *begin_writing(struct database_rows *r, const char *dir)
{
	scoped_free char *path = mem_printf("%s/state.db", dir);

	TRY(create_empty(dir));
	r->meta = (struct database_meta){ .revision = MACHINE_FIRST_REVISION, .next_id = 1 };
	TRY(sql_open(path, NULL, SQLITE_OPEN_READWRITE, &r->sql));
	TRY(sql_enlarge_cache(&r->sql));
	return sql_exec(&r->sql, "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF;"
				 " PRAGMA temp_store = MEMORY; BEGIN");
}

struct err *database_rows_create(const char *dir, struct database_rows **ret)
{
	struct database_rows *r = NEW(struct database_rows);

	return hand_over(r, begin_writing(r, dir), ret);
}

struct err *database_rows_put(struct database_rows *r, const struct database_row *row)
{
	sqlite3_stmt *stmt;

	if (row->key.len == 0 || row->revision < r->meta.revision)
		return err_new(ERR_CORRUPT, "a row has no key or is out of order");
	r->meta.revision = row->revision;
	TRY(sql_get(&r->sql, SQL_KEY_REMOVE, &stmt));
	sql_bind_bytes(stmt, 1, row->key);
	TRY(sql_run(&r->sql, stmt));
	if (row->version == 0)
		return NULL;
	if (row->lease != 0) {
		TRY(sql_get(&r->sql, SQL_LEASE_SET, &stmt));
		sqlite3_bind_int64(stmt, 1, row->lease);
		sqlite3_bind_int64(stmt, 2, row->lease_ttl_s);
		TRY(sql_run(&r->sql, stmt));
	}
	TRY(sql_get(&r->sql, SQL_ROW_ADD, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)r->meta.next_id++);
	sqlite3_bind_int64(stmt, 2, row->revision);
	sql_bind_bytes(stmt, 3, row->key);
	sqlite3_bind_int64(stmt, 4, row->create_revision);
	sqlite3_bind_int64(stmt, 5, row->version);
	sqlite3_bind_int64(stmt, 6, row->lease);
	sql_bind_bytes(stmt, 7, row->value);
	return sql_run(&r->sql, stmt);
}

struct err *database_rows_commit(struct database_rows *r, uint64_t applied_index,
				 uint64_t applied_term)
{
	r->meta.applied_index = applied_index;
	r->meta.applied_term = applied_term;
	TRY(database_write_meta(&r->sql, &r->meta));
	TRY(sql_exec(&r->sql, "DELETE FROM lease WHERE id NOT IN (SELECT lease FROM history)"));
	return sql_run_id(&r->sql, SQL_COMMIT);
}
