/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Io: deletes compacted rows in the background.
 *
 * It iterates over the rows from the last position to the compaction revision, in order of id. Each
 * row makes the older rows of its key unreachable. A deletion below the compaction revision is
 * deleted itself; one exactly at that revision stays, because a watch may start there, and is
 * visited again next time. So the work depends on the changes between two compactions, not on the
 * size of the store.
 *
 * A slice is one transaction of at most SWEEP_ROWS rows, on the writer's thread between two
 * batches. Under steady load it runs only after a batch, and then passes twice as many rows as that
 * has added, so that it catches up.
 */
#include "store/history/history_sql.h"

#define SWEEP_ROWS 200

struct swept_row {
	uint64_t id;
	int64_t revision;
	struct bytes key;
	int64_t version;
};

static struct err *sweep_select(struct history *h, uint64_t end, struct arena *a,
				struct swept_row *rows, size_t *ret_count)
{
	sqlite3_stmt *stmt;
	size_t count = 0;
	bool row;

	TRY(sql_get(&h->sql, SQL_SWEEP, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)h->swept_id);
	sqlite3_bind_int64(stmt, 2, (int64_t)end);
	sqlite3_bind_int(stmt, 3, SWEEP_ROWS);
	for (;;) {
		struct bytes key;

		TRY(sql_step(&h->sql, stmt, &row));
		if (!row)
			break;
		key = sql_column_bytes(stmt, 2);
		rows[count++] = (struct swept_row){
			.id = (uint64_t)sqlite3_column_int64(stmt, 0),
			.revision = sqlite3_column_int64(stmt, 1),
			.key = BYTES(arena_dup(a, key.data, key.len), key.len),
			.version = sqlite3_column_int64(stmt, 3),
		};
	}
	*ret_count = count;
	return NULL;
}

static struct err *sweep_row(struct history *h, const struct swept_row *r, int64_t *bytes)
{
	sqlite3_stmt *stmt;
	bool row;

	TRY(sql_get(&h->sql, SQL_ROW_REMOVE_OLDER, &stmt));
	sql_bind_bytes(stmt, 1, r->key);
	sqlite3_bind_int64(stmt, 2, (int64_t)r->id);
	for (;;) {
		TRY(sql_step(&h->sql, stmt, &row));
		if (!row)
			break;
		*bytes += sqlite3_column_int64(stmt, 0) + (int64_t)sizeof(struct store_kv);
	}
	if (r->version != 0 || r->revision >= h->floor)
		return NULL;
	TRY(sql_get(&h->sql, SQL_ROW_REMOVE, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)r->id);
	*bytes += (int64_t)(r->key.len + sizeof(struct store_kv));
	return sql_run(&h->sql, stmt);
}

static struct err *sweep_slice(struct history *h, struct arena *a, uint64_t *ret_id,
			       int64_t *ret_revision, int64_t *bytes)
{
	struct swept_row rows[SWEEP_ROWS];
	sqlite3_stmt *stmt;
	uint64_t end;
	size_t count;

	TRY(sql_run_id(&h->sql, SQL_BEGIN_WRITE));
	TRY(history_id_behind(&h->sql, h->floor, &end));
	TRY(sweep_select(h, end, a, rows, &count));
	for (size_t i = 0; i < count; i++)
		TRY(sweep_row(h, &rows[i], bytes));
	if (count < SWEEP_ROWS) {
		TRY(history_id_behind(&h->sql, h->floor - 1, ret_id));
		*ret_revision = h->floor;
	} else {
		*ret_id = rows[count - 1].id + 1;
		*ret_revision = h->swept_revision;
	}
	TRY(sql_get(&h->sql, SQL_SWEPT_SET, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)*ret_id);
	sqlite3_bind_int64(stmt, 2, *ret_revision);
	TRY(sql_run(&h->sql, stmt));
	return sql_run_id(&h->sql, SQL_COMMIT);
}

static struct err *run_slice(struct history *h, int64_t *bytes)
{
	scoped_arena arena = { 0 };
	uint64_t id;
	int64_t revision;
	int64_t removed = 0;

	arena_init(&arena, 16 * 1024);
	TRY(history_rollback(&h->sql, sweep_slice(h, &arena, &id, &revision, &removed)));
	h->swept_id = id;
	h->swept_revision = revision;
	*bytes += removed;
	return NULL;
}

struct err *history_sweep(struct history *h, size_t added_rows, int64_t *bytes)
{
	for (size_t rows = 0; rows <= 2 * added_rows && h->swept_revision < h->floor;
	     rows += SWEEP_ROWS)
		TRY(run_slice(h, bytes));
	return NULL;
}
