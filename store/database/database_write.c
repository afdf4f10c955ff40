/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: the database writer: each batch is one transaction, on a separate thread.
 *
 *   add -> pending --(a delay, a size, or somebody waits)--> job -> done -> next
 *   job: the transaction, deletion of some compacted rows, a checkpoint if due; or the installation
 *        of a snapshot (database_snapshot.c)
 *
 * At most one job runs. Rows added meanwhile form the next batch, so a slow disk makes batches
 * larger, not more numerous.
 *
 * Durability: a commit with synchronous=FULL syncs the WAL with all earlier frames; so does a
 * complete checkpoint.
 *
 * Failure modes: when the disk is full the batch stays in memory and is tried again every half
 * second (the backlog then limits proposals); every other error is fatal. Draining does not wait
 * for a full disk, because the Raft log has the missing rows.
 */
#include "store/database/database_sql.h"

#include "base/metrics.h"
#include "base/os/system_clock.h"

#define CHECKPOINT_PAGES 1000
#define RETRY_MS         500

const struct database_pace database_pace_quiet = { 250, 2 * 1024 * 1024,
						   "PRAGMA cache_size = -2048" };
const struct database_pace database_pace_busy = { 2000, 8 * 1024 * 1024,
						  "PRAGMA cache_size = -16384" };

METRIC_WITH(commit_seconds, .name = "etcd_disk_backend_commit_duration_seconds",
	    .help = "The latency distributions of commit called by backend.",
	    .type = METRIC_HISTOGRAM_TYPE, .bounds_us = metric_bounds_disk, .on_use = true);

/* ---- the transaction ---- */

static struct err *write_rows(struct sql *s, const struct database_batch *b)
{
	sqlite3_stmt *stmt;

	for (size_t i = 0; i < b->row_count; i++) {
		const struct store_kv *kv = b->rows[i].kv;

		TRY(sql_get(s, SQL_ROW_ADD, &stmt));
		sqlite3_bind_int64(stmt, 1, (int64_t)b->rows[i].id);
		sqlite3_bind_int64(stmt, 2, kv->mod_revision);
		sql_bind_bytes(stmt, 3, store_kv_key(kv));
		sqlite3_bind_int64(stmt, 4, kv->create_revision);
		sqlite3_bind_int64(stmt, 5, kv->version);
		sqlite3_bind_int64(stmt, 6, kv->lease);
		sql_bind_value(stmt, 7, b->keys.ring, store_kv_key(kv), store_kv_value(kv));
		TRY(sql_run(s, stmt));
	}
	for (size_t i = 0; i < b->lease_count; i++) {
		TRY(sql_get(s, b->leases[i].ttl > 0 ? SQL_LEASE_SET : SQL_LEASE_REMOVE, &stmt));
		sqlite3_bind_int64(stmt, 1, b->leases[i].id);
		if (b->leases[i].ttl > 0)
			sqlite3_bind_int64(stmt, 2, b->leases[i].ttl);
		TRY(sql_run(s, stmt));
	}
	return NULL;
}

static struct err *write_member(struct sql *s, enum sql_id id, uint64_t member,
				const struct blob *row)
{
	sqlite3_stmt *stmt;

	TRY(sql_get(s, id, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)member);
	if (row != NULL)
		sql_bind_bytes(stmt, 2, blob_bytes(row));
	return sql_run(s, stmt);
}

static struct err *write_members(struct sql *s, const struct database_batch *b)
{
	sqlite3_stmt *stmt;

	for (size_t i = 0; i < b->member_count; i++) {
		const struct member_row *row = &b->members[i];

		if (row->gone) {
			TRY(write_member(s, SQL_REQUESTS_REMOVE, row->member, NULL));
			TRY(write_member(s, SQL_MEMBER_REMOVE, row->member, NULL));
		}
		if (row->requests != NULL)
			TRY(write_member(s, SQL_REQUESTS_SET, row->member, row->requests));
		if (row->info != NULL)
			TRY(write_member(s, SQL_MEMBER_SET, row->member, row->info));
	}
	if (!b->alarms_changed)
		return NULL;
	TRY(sql_run_id(s, SQL_ALARM_CLEAR));
	for (size_t i = 0; i < b->alarm_count; i++) {
		TRY(sql_get(s, SQL_ALARM_ADD, &stmt));
		sqlite3_bind_int64(stmt, 1, (int64_t)b->alarms[i].member);
		sqlite3_bind_int(stmt, 2, b->alarms[i].type);
		TRY(sql_run(s, stmt));
	}
	return NULL;
}

struct err *database_write_meta(struct sql *s, const struct database_meta *meta)
{
	sqlite3_stmt *stmt;

	TRY(sql_get(s, SQL_META_SET, &stmt));
	sqlite3_bind_int64(stmt, 1, (int64_t)meta->applied_index);
	sqlite3_bind_int64(stmt, 2, (int64_t)meta->applied_term);
	sqlite3_bind_int64(stmt, 3, (int64_t)meta->conf_index);
	sql_bind_bytes(stmt, 4, blob_bytes(meta->conf));
	sqlite3_bind_int64(stmt, 5, meta->revision);
	sqlite3_bind_int64(stmt, 6, meta->compact_revision);
	sqlite3_bind_int64(stmt, 7, (int64_t)meta->next_id);
	TRY(sql_run(s, stmt));
	return database_hash_write(s, meta->hash);
}

struct err *database_commit_batch(struct sql *s, const struct database_batch *b)
{
	TRY(write_rows(s, b));
	TRY(write_members(s, b));
	if (b->idle_changed)
		TRY(database_idle_write(s, b->idle));
	TRY(database_write_meta(s, &b->meta));
	return sql_run_id(s, SQL_COMMIT);
}

static struct err *write_all(struct database *db, const struct database_batch *b)
{
	struct sql *s = &db->sql;

	TRY(sql_begin_write(s));
	if (b->keys.generation != db->keys.generation)
		TRY(database_keys_write(s, &b->keys));
	db->keys = b->keys;
	TRY(database_timeline_write(db, b));
	return database_commit_batch(s, b);
}

/* Gives e back, after undoing what the transaction did if it is still open. */
struct err *database_rollback(struct sql *s, struct err *e)
{
	if (e != NULL && !sqlite3_get_autocommit(s->db))
		sqlite3_exec(s->db, "ROLLBACK", NULL, NULL, NULL);
	return e;
}

struct err *database_write(struct database *db, struct database_batch *b, bool durable)
{
	const struct key_state committed = db->keys;
	uint64_t from = system_monotonic_us();
	struct err *e;

	if (durable)
		TRY(sql_exec(&db->sql, "PRAGMA synchronous = FULL"));
	e = database_rollback(&db->sql, write_all(db, b));
	if (e != NULL) {
		database_timeline_forget(db);
		db->keys = committed;
	}
	if (durable && e == NULL)
		e = sql_exec(&db->sql, "PRAGMA synchronous = NORMAL");
	metric_observe_us(&commit_seconds, system_monotonic_us() - from);
	if (e == NULL)
		db->floor = b->meta.compact_revision;
	return e;
}

/* ---- the job ---- */

struct err *database_checkpoint(struct database *db, bool *ret_durable)
{
	int log = -1;
	int done = -1;
	int rc =
		sqlite3_wal_checkpoint_v2(db->sql.db, NULL, SQLITE_CHECKPOINT_PASSIVE, &log, &done);

	*ret_durable = rc == SQLITE_OK && log == done;
	db->is_checkpointed = *ret_durable;
	if (*ret_durable)
		db->checkpoint_at = CHECKPOINT_PAGES;
	else
		/* A reader prevents it from completing. */
		db->checkpoint_at = db->wal_pages + CHECKPOINT_PAGES;
	if (rc == SQLITE_OK || (rc & 0xff) == SQLITE_BUSY || (rc & 0xff) == SQLITE_FULL)
		return NULL;
	return sql_err(db->sql.db, rc, "checkpoint the database");
}

struct err *database_measure(struct sql *s, int64_t *ret_bytes, int64_t *ret_used)
{
	int64_t page_bytes = 0, pages = 0, free_pages = 0;

	TRY(sql_read_number(s, "PRAGMA page_size", &page_bytes));
	TRY(sql_read_number(s, "PRAGMA page_count", &pages));
	TRY(sql_read_number(s, "PRAGMA freelist_count", &free_pages));
	*ret_bytes = page_bytes * pages;
	*ret_used = page_bytes * (pages - free_pages);
	return NULL;
}

/*
 * Frames that a transaction wrote before the disk was full stay in SQLite's log until a checkpoint
 * restarts it. That is not possible while a snapshot is read, and the next job tries again: waiting
 * would stop the writer, with the database's lock held.
 */
bool database_restart_log(struct database *db)
{
	int rc;

	sqlite3_busy_timeout(db->sql.db, 0);
	rc = sqlite3_wal_checkpoint_v2(db->sql.db, NULL, SQLITE_CHECKPOINT_TRUNCATE, NULL, NULL);
	db->is_checkpointed = rc == SQLITE_OK;
	if (rc == SQLITE_OK)
		db->wal_pages = 0;
	sqlite3_busy_timeout(db->sql.db, DATABASE_LOCKED_MS);
	return rc == SQLITE_OK;
}

static struct err *run_job(struct database *db, struct write_job *job)
{
	bool synced = false;

	if (job->install != NULL) {
		database_timeline_forget(db);
		return database_install_run(db, job->install);
	}
	if (job->pace != db->cache_pace) {
		TRY(sql_exec(&db->sql, job->pace->set_cache));
		db->cache_pace = job->pace;
	}
	if (job->batch != NULL) {
		TRY(database_write(db, job->batch, job->durable));
		job->committed = true;
		job->durable_done = job->durable;
	}
	TRY(database_sweep(db, job->batch == NULL ? 0 : job->batch->row_count, &job->swept_bytes));
	job->swept = db->swept_revision >= db->floor;
	if (job->shrink != SHRINK_NOT && job->swept)
		TRY(database_shrink_slice(db, job->shrink, &job->shrunk));
	if (job->rewrite)
		job->rewritten = database_rewrite_slice(db);
	if (db->wal_pages >= db->checkpoint_at || (job->batch == NULL && job->durable))
		TRY(database_checkpoint(db, &synced));
	job->durable_done |= synced;
	return database_measure(&db->sql, &job->db_bytes, &job->db_used);
}

static void write_work(struct loop_job *lj)
{
	struct write_job *job = container_of(lj, struct write_job, job);
	struct database *db = job->database;

	/* Canceled: the database may be freed already. If not, it waits for this thread first. */
	if (__atomic_load_n(&job->canceled, __ATOMIC_ACQUIRE))
		return;
	pthread_mutex_lock(&db->lock);
	if (!__atomic_load_n(&job->canceled, __ATOMIC_ACQUIRE))
		job->err = run_job(db, job);
	if (job->err != NULL && job->err->code == ERR_NO_SPACE)
		database_restart_log(db);
	pthread_mutex_unlock(&db->lock);
}

void database_run_waits(struct database *db)
{
	struct list ready;

	list_init(&ready);
	LIST_FOR_SAFE(link, &db->waits) {
		struct database_wait *w = container_of(link, struct database_wait, link);

		if (w->additions > db->committed_additions)
			continue;
		list_remove(link);
		list_push_back(&ready, link);
	}
	for (struct list *link = list_pop_front(&ready); link != NULL;
	     link = list_pop_front(&ready)) {
		struct database_wait *w = container_of(link, struct database_wait, link);

		w->fn(w);
	}
}

static void batch_committed(struct database *db, struct database_batch *b)
{
	db->committed_id = b->meta.next_id;
	db->committed_index = b->meta.applied_index;
	db->committed_additions = b->additions;
	db->backlog -= b->bytes;
	database_batch_free(b);
}

/* Handles an error after recording what succeeded. True: the writer pauses until the timer. */
static bool write_failed(struct database *db, const struct write_job *out)
{
	if (!out->committed && out->batch != NULL)
		db->retry = out->batch;
	if (out->err != NULL && out->err->code != ERR_NO_SPACE) {
		db->failed = true;
		db->config.on_fatal(db->config.data, out->err);
		return true;
	}
	if (out->err != NULL) {
		err_free(out->err);
		loop_timer_start(&db->timer, RETRY_MS); /* The disk is full. */
		return true;
	}
	if (!out->durable || out->durable_done)
		return false;
	/* A reader prevented the checkpoint from completing. */
	loop_timer_start(&db->timer, database_pace_quiet.delay_ms);
	return true;
}

static void shrink_next(struct database *db, const struct write_job *out)
{
	if (out->shrunk) {
		db->shrink_in_vain = out->db_bytes != out->db_used;
		/* A request that arrived meanwhile still has to be handled. */
		db->shrink = db->shrink == out->shrink ? SHRINK_NOT : db->shrink;
	}
	if (db->shrink == SHRINK_NOT && !db->shrink_in_vain &&
	    database_shrink_due(out->db_bytes, out->db_used))
		db->shrink = SHRINK_DUE;
}

static void write_done(struct loop_job *lj)
{
	struct write_job *job = container_of(lj, struct write_job, job);
	struct database *db = job->database;
	struct write_job out = *job;
	bool idle_periods;

	free(job);
	if (db != NULL)
		db->job = NULL;
	if (db == NULL || out.canceled) {
		database_batch_free(out.batch);
		err_free(out.err);
		if (db != NULL)
			database_kick(db);
		return;
	}
	if (out.install != NULL) {
		database_install_end(db, out.install, out.err);
		return;
	}
	db->swept_bytes += out.swept_bytes;
	db->sweep_wanted = !out.swept;
	if (out.rewrite)
		database_rewrite_next(db, out.rewritten);
	if (out.committed)
		batch_committed(db, out.batch);
	if (out.durable_done) {
		db->durable_index = db->committed_index;
	}
	if (out.err == NULL) {
		db->db_bytes = out.db_bytes;
		db->db_used = out.db_used;
		shrink_next(db, &out);
	}
	idle_periods = write_failed(db, &out);
	if (!db->failed && (out.committed || out.durable_done || out.swept_bytes > 0)) {
		database_run_waits(db);
		db->config.on_commit(db->config.data);
	}
	if (!idle_periods)
		database_kick(db);
	else
		database_drain_check(db);
}

static bool durable_wanted(const struct database *db)
{
	return db->durable_target > db->durable_index;
}

static void start_job(struct database *db, struct write_job *job)
{
	loop_timer_stop(&db->timer);
	job->database = db;
	db->job = job;
	worker_submit(db->worker, &job->job, write_work, write_done);
}

static void submit_job(struct database *db, struct database_batch *batch)
{
	struct write_job *job = NEW(struct write_job);

	job->batch = batch;
	job->durable = durable_wanted(db);
	job->shrink = db->shrink;
	job->rewrite = db->rewrite_wanted && db->drained == NULL;
	job->pace = db->pace;
	start_job(db, job);
}

static void submit_install(struct database *db)
{
	struct write_job *job = NEW(struct write_job);

	job->install = db->install;
	start_job(db, job);
}

static void submit_pending(struct database *db)
{
	struct database_batch *batch = db->pending;
	uint64_t now_ms = loop_now_ms(db->config.loop);
	/* A few rows that a reader waited for are no load, however soon they came. */
	uint64_t span_ms = max(now_ms - db->submitted_ms, database_pace_quiet.delay_ms);

	db->pace = batch->row_count * 1000 / span_ms >= DATABASE_BUSY_ROWS_PER_S
			   ? &database_pace_busy
			   : &database_pace_quiet;
	db->submitted_ms = now_ms;
	db->pending = NULL;
	loop_timer_stop(&db->deferral_timer);
	submit_job(db, batch);
}

/* No rows came for a whole delay. The job reduces the page cache. */
static void submit_quiet(struct database *db)
{
	db->pace = &database_pace_quiet;
	submit_job(db, NULL);
}

static bool is_demanded(const struct database *db)
{
	return durable_wanted(db) || !list_empty(&db->waits) || db->shrink == SHRINK_REQUESTED ||
	       db->backlog >= db->pace->flush_bytes;
}

static bool has_rows_to_write(const struct database *db)
{
	return db->pending != NULL && (db->pending->urge == DATABASE_SOON || is_demanded(db));
}

void database_kick(struct database *db)
{
	if (db->job != NULL || db->failed)
		return;
	/* Rows that do not fit on the disk need not be written before they are replaced. */
	if (db->install != NULL && (db->pending == NULL || db->retry != NULL)) {
		submit_install(db);
		return;
	}
	if (db->retry != NULL)
		return;
	if (db->drained != NULL || db->install != NULL) {
		if (db->pending != NULL)
			submit_pending(db);
		else
			database_drain_check(db);
		return;
	}
	if (!has_rows_to_write(db)) {
		if (db->sweep_wanted || db->rewrite_wanted || durable_wanted(db) ||
		    db->shrink != SHRINK_NOT)
			submit_job(db, NULL);
		else if (db->pace != &database_pace_quiet && !loop_timer_active(&db->timer))
			loop_timer_start(&db->timer, db->pace->delay_ms);
		return;
	}
	if (is_demanded(db))
		submit_pending(db);
	else if (!loop_timer_active(&db->timer))
		loop_timer_start(&db->timer, db->pace->delay_ms);
}

void database_hurry(struct database *db)
{
	if (db->pending == NULL)
		return;
	db->pending->urge = DATABASE_SOON;
	database_kick(db);
}

void database_timer(struct loop_timer *t)
{
	struct database *db = container_of(t, struct database, timer);
	struct database_batch *retry = db->retry;

	if (db->job != NULL || db->failed)
		return;
	db->retry = NULL;
	if (retry != NULL)
		submit_job(db, retry);
	else if (has_rows_to_write(db))
		submit_pending(db);
	else if (db->pace != &database_pace_quiet && db->drained == NULL)
		submit_quiet(db);
	else
		database_kick(db);
}

static void drained_later(struct loop_post *post)
{
	struct database *db = container_of(post, struct database, drained_post);
	void (*drained)(void *data) = db->drained;

	db->drained = NULL;
	drained(db->drained_data);
}

/* Reports the end by a post, since the database may be closed in the callback. */
void database_drain_check(struct database *db)
{
	bool busy;

	if (db->drained == NULL || db->drain_posted || db->job != NULL || db->install != NULL)
		return;
	if (!db->failed && db->retry == NULL && db->pending != NULL)
		return; /* Rows that wait for another attempt mean that the disk is full. */
	pthread_mutex_lock(&db->readers_lock);
	busy = db->jobs > 0 || db->jobs_posted;
	db->drain_wanted = db->jobs > 0 && !db->jobs_posted;
	pthread_mutex_unlock(&db->readers_lock);
	if (busy)
		return;
	db->drain_posted = true;
	loop_post(db->config.loop, &db->drained_post, drained_later);
}

void database_drain(struct database *db, void (*drained)(void *data), void *data)
{
	db->drained = drained;
	db->drained_data = data;
	if (db->install != NULL)
		__atomic_store_n(&db->install->canceled, true, __ATOMIC_RELAXED);
	database_kick(db);
	database_drain_check(db);
}

/* ---- queries ---- */

bool database_was_verified(const struct database *db)
{
	return db->sql.has_verified_hash;
}

int64_t database_backlog(const struct database *db)
{
	return db->backlog;
}

uint64_t database_committed_id(const struct database *db)
{
	return db->committed_id;
}

uint64_t database_durable_index(const struct database *db)
{
	return db->durable_index;
}

int64_t database_db_bytes(const struct database *db, int64_t *ret_used)
{
	*ret_used = db->db_used;
	return db->db_bytes;
}

int64_t database_swept_bytes(struct database *db)
{
	int64_t bytes = db->swept_bytes;

	db->swept_bytes = 0;
	return bytes;
}

void database_shrink(struct database *db, bool requested)
{
	if (!requested &&
	    (db->shrink != SHRINK_NOT || db->shrink_in_vain || db->db_bytes == db->db_used))
		return;
	db->shrink = requested ? SHRINK_REQUESTED : SHRINK_DUE;
	database_kick(db);
}

bool database_is_shrinking(const struct database *db)
{
	return db->shrink == SHRINK_REQUESTED;
}

void database_make_durable(struct database *db)
{
	db->durable_target = db->added_index;
	database_kick(db);
}

void database_wait(struct database *db, struct database_wait *w,
		   void (*fn)(struct database_wait *w))
{
	w->additions = db->additions;
	w->fn = fn;
	list_push_back(&db->waits, &w->link);
	if (w->additions <= db->committed_additions)
		database_run_waits(db);
	else
		database_kick(db);
}

void database_wait_cancel(struct database_wait *w)
{
	list_remove(&w->link);
}
