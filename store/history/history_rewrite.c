/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Io: brings the whole database to the present generation of encryption, in slices between the writer's
 * batches. Revisions do not change, so no client notices.
 *
 *   rows -> chunks of the timeline -> VACUUM -> note it -> truncate SQLite's WAL
 *
 * Only VACUUM leaves nothing behind: SQLite keeps old bytes in free pages and in the unused parts of others.
 *
 * Failure modes: each slice is a transaction, and a start without the note begins again, skipping what is
 * done. An error is logged and the slice repeated a minute later, since the store works without it.
 */
#include "base/log.h"
#include "base/progress.h"
#include "store/encryption/keyring.h"
#include "store/history/history_sql.h"

#define LOG_COMPONENT "store"

#define SLICE_ITEMS     4096
#define SLICE_BYTES     ((size_t)4 << 20)
#define IN_MEMORY_BYTES (INT64_C(8) << 20) /* A larger database is rebuilt in a temporary file. */
#define PAUSE_MS        60000

static struct err *read_note(struct history *h)
{
	sqlite3_stmt *stmt;
	bool row;

	TRY(sql_get(&h->sql, SQL_RECORD, &stmt));
	TRY(sql_step(&h->sql, stmt, &row));
	h->rewrite =
		(struct history_rewrite){ h->keys.generation,
					  row && sqlite3_column_int(stmt, 2) != 0 ? REWRITE_WAL
										  : REWRITE_ROWS };
	sqlite3_reset(stmt);
	return NULL;
}

/* Like history_timeline_rewrite. */
static struct err *rewrite_row(struct history *h, int64_t *id, size_t *bytes)
{
	const struct keyring *ring = h->keys.ring;
	sqlite3_stmt *row, *update;
	struct bytes key, stored;
	struct store_kv *kv;
	struct err *e;
	bool found;

	TRY(sql_get(&h->sql, SQL_VALUE_AFTER, &row));
	sqlite3_bind_int64(row, 1, *id);
	TRY(sql_step(&h->sql, row, &found));
	*id = found ? sqlite3_column_int64(row, 0) : 0;
	if (!found)
		return NULL;
	key = sql_column_bytes(row, 1);
	stored = sql_column_bytes(row, 2);
	*bytes += stored.len;
	if (keyring_generation_of(ring, stored) ==
	    (keyring_covers(ring, key) ? ring->generation : 0)) {
		sqlite3_reset(row);
		return NULL;
	}
	TRY(sql_get(&h->sql, SQL_VALUE_SET, &update));
	TRY(sql_column_kv(&h->sql, key, row, 2, &kv));
	sqlite3_reset(row);
	sqlite3_bind_int64(update, 1, *id);
	sql_bind_value(update, 2, ring, store_kv_key(kv), store_kv_value(kv));
	e = sql_run(&h->sql, update);
	store_kv_unref(kv);
	return e;
}

static struct err *rewrite_items(struct history *h,
				 struct err *(*rewrite)(struct history *h, int64_t *id,
							size_t *bytes))
{
	int64_t id = h->rewrite.id;
	size_t count = 0, bytes = 0;

	TRY(sql_run_id(&h->sql, SQL_BEGIN_WRITE));
	do
		TRY(rewrite(h, &id, &bytes));
	while (id != 0 && ++count < SLICE_ITEMS && bytes < SLICE_BYTES);
	TRY(sql_run_id(&h->sql, SQL_COMMIT));
	h->rewrite.id = id;
	if (id == 0)
		h->rewrite.step++;
	return NULL;
}

static struct err *rebuild_file(struct history *h)
{
	int64_t bytes, used;
	struct err *e;

	TRY(history_measure(&h->sql, &bytes, &used));
	if (used > IN_MEMORY_BYTES)
		TRY(sql_exec(&h->sql, "PRAGMA temp_store = FILE"));
	progress_unwatched_begin();
	e = sql_exec(&h->sql, "VACUUM; UPDATE encryption SET rewritten = 1");
	progress_unwatched_end();
	err_free(sql_exec(&h->sql, "PRAGMA temp_store = MEMORY"));
	if (e == NULL)
		h->rewrite.step = REWRITE_WAL;
	return e;
}

static struct err *run_step(struct history *h)
{
	if (h->rewrite.generation != h->keys.generation)
		return read_note(h);
	switch (h->rewrite.step) {
	case REWRITE_ROWS:
		return rewrite_items(h, rewrite_row);
	case REWRITE_TIMELINE:
		return rewrite_items(h, history_timeline_rewrite);
	case REWRITE_PAGES:
		return rebuild_file(h);
	default:
		return NULL;
	}
}

enum rewrite_outcome history_rewrite_slice(struct history *h)
{
	scoped_err struct err *e = NULL;

	if (h->keys.generation == 0) /* The batch with the first keys is still to come. */
		return REWRITE_WAITS;
	e = history_rollback(&h->sql, run_step(h));
	if (e != NULL) {
		for (size_t i = 0; i < SQL_COUNT; i++)
			sqlite3_reset(h->sql.stmts[i]);
		history_timeline_forget(h);
		history_restart_log(h);
		log_warn("cannot rewrite the database for the new encryption key", LOG_ERR(e));
		return REWRITE_FAILED;
	}
	if (h->rewrite.step != REWRITE_WAL)
		return REWRITE_GOES_ON;
	if (history_restart_log(h))
		__atomic_store_n(&h->rewritten, h->keys.generation, __ATOMIC_RELAXED);
	return REWRITE_WAITS;
}

void history_rewrite_next(struct history *h, enum rewrite_outcome outcome)
{
	h->rewrite_wanted = outcome == REWRITE_GOES_ON;
	if (outcome == REWRITE_FAILED)
		h->rewrite_after_ms = loop_now_ms(h->config.loop) + PAUSE_MS;
}

bool history_rewrite(struct history *h, uint32_t generation, int64_t free_bytes)
{
	if (__atomic_load_n(&h->rewritten, __ATOMIC_RELAXED) == generation)
		return true;
	if (h->rewrite_wanted || loop_now_ms(h->config.loop) < h->rewrite_after_ms)
		return false;
	if (free_bytes < 2 * h->db_used) {
		log_warn("the disk has no space to rewrite the database for the encryption key",
			 LOG_INT("needed_bytes", 2 * h->db_used));
		history_rewrite_next(h, REWRITE_FAILED);
		return false;
	}
	h->rewrite_wanted = true;
	history_kick(h);
	return false;
}
