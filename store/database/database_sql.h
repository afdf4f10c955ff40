/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internals of the database; included only by store/database/database*.c.
 */
#ifndef STORE_DATABASE_DATABASE_SQL_H
#define STORE_DATABASE_DATABASE_SQL_H

#include <pthread.h>
#include <sqlite3.h>

#include "store/database/checked_vfs.h"
#include "store/database/database.h"
#include "store/database/database_rows.h"
#include "store/database/timeline_shares.h"

/*
 * An index page is written once for each transaction, however many of its rows are in it: 5,000
 * rows in one transaction take half the time of 650 at a time. So a busy writer collects rows for
 * longer, and has a page cache that holds their pages until the commit. A quiet one returns that
 * memory.
 */
struct database_pace {
	uint64_t delay_ms;     /* Rows wait at most so long, */
	int64_t flush_bytes;   /* or until there are so many. */
	const char *set_cache; /* SQL. */
};
extern const struct database_pace database_pace_quiet, database_pace_busy;
#define DATABASE_BUSY_ROWS_PER_S  400
#define DATABASE_LOCKED_MS        5000 /* How long a connection waits for a lock of another one. */
#define DATABASE_FORMAT           1
#define DATABASE_FORMAT_IDLE      2
#define DATABASE_FORMAT_ENCRYPTED 3
#define READERS_MAX               2

/* A value of the per-member tables: data NULL = delete the row. */
struct member_row {
	uint64_t member;
	struct blob *requests; /* NULL = unchanged. */
	struct blob *info;     /* NULL = unchanged. */
	bool gone;
};
struct database_batch {
	struct store_timeline_config timeline; /* The limits when the batch began. */
	struct change *rows;                   /* With prev only if the timeline keeps the key. */
	size_t row_count;
	size_t row_cap;
	struct change_origin *origins;
	size_t origin_count;
	size_t origin_cap;
	int64_t applied_ms; /* Unix time of the last addition. */
	struct lease_change *leases;
	size_t lease_count;
	size_t lease_cap;
	struct member_row *members;
	size_t member_count;
	size_t member_cap;
	struct alarm alarms[ALARMS_MAX];
	size_t alarm_count;
	bool alarms_changed;
	struct key_state keys;
	bool idle_changed;
	struct blob *idle; /* Of machine_idle_save. */
	enum database_urge urge;
	uint64_t additions; /* Calls of database_add up to its last one. */
	struct database_meta meta;
	int64_t bytes;
};

/* Uncommitted rows in their order, for a reader on another thread. */
struct database_backlog {
	struct database_position position; /* After them. */
	struct backlog_row {
		struct store_kv *kv;               /* A reference. */
		int64_t lease_ttl_s;               /* 0: the lease has ended. */
		struct backlog_row *older, *newer; /* Of the same key; set by the reader. */
	} * rows;
	size_t count, cap;
};

/* Whether free pages are to be returned to the file system, and on whose request. */
enum shrink_mode { SHRINK_NOT, SHRINK_DUE, SHRINK_REQUESTED };

/* See database_rewrite.c. */
struct database_rewrite {
	uint32_t generation;
	enum { REWRITE_ROWS, REWRITE_TIMELINE, REWRITE_PAGES, REWRITE_WAL } step;
	int64_t id; /* The last one of this step that is done. */
};
enum rewrite_outcome { REWRITE_WAITS, REWRITE_GOES_ON, REWRITE_FAILED };

/* The writer's job. Outlives the database if its done() has not run when that closes. */
struct write_job {
	struct loop_job job;
	struct database *database;        /* NULL: closed. */
	bool canceled;                    /* Atomic. */
	struct database_batch *batch;     /* NULL: only deletes compacted rows. */
	struct database_install *install; /* Non-NULL: nothing else is done. */
	bool durable;                     /* In: commit durably. */
	bool durable_done;                /* Out: everything committed so far is durable. */
	enum shrink_mode shrink;
	bool rewrite;
	enum rewrite_outcome rewritten; /* Out. */
	const struct database_pace *pace;
	struct err *err;
	bool committed; /* Out: the batch was committed. */
	bool shrunk;    /* Out: no more free pages can be returned. */
	bool swept;     /* Out: no compacted rows are left. */
	int64_t swept_bytes;
	int64_t db_bytes;
	int64_t db_used;
};

/* Prepared statements of a connection, by number; made on first use. */
enum sql_id {
	SQL_BEGIN,
	SQL_BEGIN_WRITE,
	SQL_HEADER_TOUCH,
	SQL_COMMIT,
	SQL_ROLLBACK,
	SQL_META,
	SQL_META_SET,
	SQL_SWEPT_SET,
	SQL_ROW_ADD,
	SQL_LEASE_SET,
	SQL_LEASE_REMOVE,
	SQL_REQUESTS_SET,
	SQL_REQUESTS_REMOVE,
	SQL_MEMBER_SET,
	SQL_MEMBER_REMOVE,
	SQL_ALARM_CLEAR,
	SQL_ALARM_ADD,
	SQL_IDLE_ADD,
	SQL_IDS,
	SQL_ROW_FROM,
	SQL_ROW,
	SQL_ROW_VERSION,
	SQL_ROW_PREV,
	SQL_SCAN,
	SQL_KEYS_POINT,
	SQL_KEYS_BOUNDED,
	SQL_KEYS_OPEN,
	SQL_SWEEP,
	SQL_ROW_REMOVE_OLDER,
	SQL_KEY_REMOVE,
	SQL_ROW_REMOVE,
	SQL_TIMELINE_MARK,
	SQL_TIMELINE_MARK_SET,
	SQL_TIMELINE_UNMARK,
	SQL_TIMELINE_ADD,
	SQL_TIMELINE_CHUNK,
	SQL_TIMELINE_TRIM,
	SQL_TIMELINE_SET,
	SQL_TIMELINE_REMOVE,
	SQL_TIMELINE_CUTS,
	SQL_TIMELINE_CUT_REMOVE,
	SQL_TIMELINE_CUT_ADD,
	SQL_TIMELINE_LIVE_KEYS,
	SQL_TIMELINE_LIVE_VALUE,
	SQL_TIMELINE_OLD_MARK,
	SQL_TIMELINE_OLD_SPAN,
	SQL_TIMELINE_OLD_ROWS,
	SQL_TIMELINE_OLD_TRIM,
	SQL_RECORD_TABLE,
	SQL_RECORD,
	SQL_RECORD_ADD,
	SQL_VALUE_AFTER,
	SQL_VALUE_SET,
	SQL_COUNT,
};
struct sql {
	sqlite3 *db;
	struct checked_vfs *vfs;
	struct vault *vault;    /* Set by who reads values. */
	bool has_verified_hash; /* By database_hash_check. */
	sqlite3_stmt *stmts[SQL_COUNT];
};

struct database {
	struct database_config config;
	char *path;
	char *vfs;
	struct worker *worker;
	bool timeline_suspended; /* Atomic. */

	pthread_mutex_t lock; /* The writer's connection and its data: */
	struct sql sql;
	int wal_pages; /* As of the last commit: */
	/* The last checkpoint was complete. Otherwise the file may have holes and torn pages. */
	bool is_checkpointed;
	int checkpoint_at;                      /* Pages. */
	const struct database_pace *cache_pace; /* Whose size the page cache has. */
	/* All compacted rows up to swept_id have been deleted for this compaction revision. */
	int64_t swept_revision;
	uint64_t swept_id;
	int64_t floor;              /* compact_revision as committed. */
	struct timeline_mark *mark; /* As committed; NULL = not read yet. */
	struct key_state keys;      /* As committed, or of the open transaction. */
	struct timeline_shares shares;
	struct database_rewrite rewrite;
	uint32_t rewritten; /* The generation for which that is complete. Atomic. */

	/* Owned by the loop: */
	const struct database_pace *pace;
	uint64_t submitted_ms;            /* Of the last batch. */
	struct database_batch *pending;   /* NULL = nothing. */
	struct write_job *job;            /* NULL: none is running. */
	struct database_batch *retry;     /* The disk was full. */
	struct database_install *install; /* Running, or begins after the pending rows. */
	struct loop_timer timer;
	uint32_t deferral_ms;
	struct loop_timer deferral_timer; /* Runs while `pending` is deferred. */
	struct list waits;
	int64_t backlog;
	uint64_t additions, committed_additions; /* Steps of an idle period have no index. */
	uint64_t added_index;                    /* Of the newest batch: */
	uint64_t durable_target; /* > durable_index: a durable commit is requested. */
	bool sweep_wanted;
	bool rewrite_wanted;
	uint64_t rewrite_after_ms;
	enum shrink_mode shrink;
	/* The database does not support it: not tried again without a request. */
	bool shrink_in_vain;
	bool failed; /* on_fatal was called: nothing more is written. */
	uint64_t committed_id;
	uint64_t committed_index;
	uint64_t durable_index;
	int64_t db_bytes;
	int64_t db_used;
	int64_t swept_bytes;

	void (*drained)(void *data); /* Owned by the loop. */
	void *drained_data;
	struct loop_post drained_post;
	bool drain_posted;

	pthread_mutex_t readers_lock;
	pthread_cond_t readers_free;
	struct sql readers[READERS_MAX];
	bool readers_busy[READERS_MAX];
	size_t jobs;       /* Protected by readers_lock, like the next two. */
	bool drain_wanted; /* Posted by the last job that ends. */
	bool jobs_posted;
	struct loop_post jobs_post;
};

/* ---- database.c ---- */

struct err *sql_err(sqlite3 *db, int rc, const char *what) MUST_CHECK;
struct err *sql_open(const char *path, const char *vfs, int flags, struct sql *ret) MUST_CHECK;
void sql_close(struct sql *s, bool kill);
struct err *sql_exec(struct sql *s, const char *text) MUST_CHECK;
/* The first column of the first row. */
struct err *sql_read_number(struct sql *s, const char *text, int64_t *ret) MUST_CHECK;
/* Begins a transaction that changes page 1, as checked_vfs.c needs it. */
struct err *sql_begin_write(struct sql *s) MUST_CHECK;
/*
 * For work that looks up the key of every row. The index is in another order than the rows, so with
 * the usual cache each lookup would read and verify a page.
 */
struct err *sql_enlarge_cache(struct sql *s) MUST_CHECK;
/* Takes effect when the database is created, or by sql_vacuum. */
void sql_reserve_checksums(struct sql *s);
/* Rebuilds the file, which needs twice its used bytes of free space. */
struct err *sql_vacuum(struct sql *s) MUST_CHECK;
/* The statement, reset and without bindings. */
struct err *sql_get(struct sql *s, enum sql_id id, sqlite3_stmt **ret) MUST_CHECK;
/* Steps a statement. *ret_row is false at its end; it is reset then. */
struct err *sql_step(struct sql *s, sqlite3_stmt *stmt, bool *ret_row) MUST_CHECK;
/* Runs a statement without result rows. */
struct err *sql_run(struct sql *s, sqlite3_stmt *stmt) MUST_CHECK;
struct err *sql_run_id(struct sql *s, enum sql_id id) MUST_CHECK;
/* Borrowed until the statement is reset. */
void sql_bind_bytes(sqlite3_stmt *stmt, int i, struct bytes b);
struct bytes sql_column_bytes(sqlite3_stmt *stmt, int i);
struct err *database_create_tables(struct sql *s) MUST_CHECK;
struct err *database_meta_read(struct sql *s, struct database_meta *ret, uint64_t *ret_swept_id,
			       int64_t *ret_swept_revision) MUST_CHECK;
struct err *database_load(struct sql *s, struct machine *m, struct database_meta *ret,
			  uint64_t *ret_swept_id, int64_t *ret_swept_revision) MUST_CHECK;

/* ---- database_check.c: damage is CORRUPT ---- */

/* After all other changes of a transaction. `hash` is that of struct database_meta. */
struct err *database_hash_write(struct sql *s, uint32_t hash) MUST_CHECK;
/* The only writer stores the hash if the database has none yet. */
struct err *database_hash_check(struct sql *s, const struct machine *loaded) MUST_CHECK;
struct err *database_check_pages(struct sql *s) MUST_CHECK; /* After a complete checkpoint. */
struct err *database_check_structure(struct sql *s) MUST_CHECK;
/* For a file that is not in use. Does nothing if it has checksums. */
struct err *database_add_checksums(const char *path, const char *vfs) MUST_CHECK;

/* ---- database_keys.c: every value passes one of the first three ---- */

/* As keyring_open. */
struct err *sql_open_value(struct sql *s, struct bytes context, struct bytes stored,
			   struct buf *room, struct bytes *ret) MUST_CHECK;
/* With the value of column i, as kv_new. */
struct err *sql_column_kv(struct sql *s, struct bytes key, sqlite3_stmt *stmt, int i,
			  struct store_kv **ret) MUST_CHECK;
void sql_bind_value(sqlite3_stmt *stmt, int i, const struct keyring *ring, struct bytes key,
		    struct bytes value);
/* Has the connection's vault open them, as vault_open. */
struct err *database_keys_read(struct sql *s, bool without_keys, struct key_state *ret) MUST_CHECK;
struct err *database_keys_write(struct sql *s, const struct key_state *keys) MUST_CHECK;

/* ---- database_rewrite.c ---- */

enum rewrite_outcome database_rewrite_slice(struct database *db);              /* Under the lock. */
void database_rewrite_next(struct database *db, enum rewrite_outcome outcome); /* On the loop. */

/* ---- database_write.c ---- */

void database_batch_free(struct database_batch *b);
/* Inside a transaction. */
struct err *database_write_meta(struct sql *s, const struct database_meta *meta) MUST_CHECK;
/* Ends a transaction with all of the batch but its encryption keys and timeline. */
struct err *database_commit_batch(struct sql *s, const struct database_batch *b) MUST_CHECK;
/* Under the lock. */
struct err *database_write(struct database *db, struct database_batch *b, bool durable) MUST_CHECK;
/* Under the lock. *ret_durable: everything committed is synced. A full disk is not an error
 * here. */
struct err *database_checkpoint(struct database *db, bool *ret_durable) MUST_CHECK;
struct err *database_measure(struct sql *s, int64_t *ret_bytes, int64_t *ret_used) MUST_CHECK;
/* Rewrites and syncs the WAL of the database at path, if there is one, before the database is
 * opened (database_redo.c). */
struct err *database_redo_log(const char *path, const char *vfs_name) MUST_CHECK;
/* Rolls back the transaction if it is still open, and returns e. */
struct err *database_rollback(struct sql *s, struct err *e) MUST_CHECK;
bool database_restart_log(struct database *db); /* Under the lock. True: SQLite's WAL is empty. */
void database_kick(struct database *db);
void database_timer(struct loop_timer *t);
void database_hurry(struct database *db);       /* The pending rows are written soon. */
void database_drain_check(struct database *db); /* On the loop. */
void database_run_waits(struct database *db);   /* On the loop, after a commit. */

/* ---- database_snapshot.c ---- */

/* Under the lock. */
struct err *database_install_run(struct database *db, struct database_install *in) MUST_CHECK;
void database_install_end(struct database *db, struct database_install *in, struct err *e);

/* ---- database_idle.c ---- */

struct err *database_idle_write(struct sql *s, const struct blob *saved) MUST_CHECK;

/* More revisions than a cluster writes between a backup and its loss. */
#define REVISION_JUMP 1000000000

/* ---- database_sweep.c ---- */

/* Under the lock: deletes some compacted rows, more after a larger batch, and adds their bytes. */
struct err *database_sweep(struct database *db, size_t added_rows, int64_t *bytes) MUST_CHECK;

/* ---- database_timeline.c ---- */

#define TIMELINE_TAIL_BYTES 3400 /* Both rows of meta fit into one page. */
struct timeline_mark {
	struct timeline_bounds {
		int64_t first_revision, first_ms; /* The state before the oldest change. */
		int64_t oldest_ms;                /* When that change was applied. */
		int64_t removed_id, chunked_id,
			last_id; /* Between them are the chunks, and the tail. */
	} bounds;
	uint8_t tail[TIMELINE_TAIL_BYTES];
	/* Of the newest change that was cut out, little-endian. Stored only while it has not expired. */
	uint64_t cut_revision;
};
/* *ret_revision is that of the store; 0: there is no complete timeline. */
struct err *database_timeline_mark(struct sql *s, struct timeline_mark *ret,
				   int64_t *ret_revision) MUST_CHECK;
/* Makes `c` the chunk or tail with the byte before this offset, which is within the bounds. */
struct err *database_timeline_seek(struct sql *s, const struct timeline_mark *m, int64_t id,
				   struct timeline_chunk *c) MUST_CHECK;
/* For a database that was just opened or replaced: converts a timeline of the earlier layout, in one
 * transaction. */
struct err *database_timeline_upgrade(struct database *db) MUST_CHECK;
/* After a rollback, and when the database is replaced. */
void database_timeline_forget(struct database *db);

static inline bool database_timeline_keeps(const struct database_batch *b,
					   const struct store_kv *kv)
{
	return b->timeline.age_ms > 0 && b->timeline.keeps(store_kv_key(kv));
}
/* Inside the batch's transaction, before its meta row is written. */
struct err *database_timeline_write(struct database *db, const struct database_batch *b) MUST_CHECK;
/*
 * Inside a transaction: brings the chunk after *id (0: the first) to the present generation of encryption, and adds
 * its size to *bytes. Sets *id to that chunk, or to 0 at the end.
 */
struct err *database_timeline_rewrite(struct database *db, int64_t *id, size_t *bytes) MUST_CHECK;

/* ---- database_shrink.c ---- */

/* Under the lock: a slice. */
struct err *database_shrink_slice(struct database *db, enum shrink_mode request,
				  bool *ret_done) MUST_CHECK;
/* Whether there are so many free pages that they are returned without a request. */
bool database_shrink_due(int64_t bytes, int64_t used);

/* ---- database_read.c ---- */

struct err *database_reader(struct database *db, struct sql **ret) MUST_CHECK;
void database_reader_done(struct database *db, struct sql *s);
void database_readers_close(struct database *db, bool kill);
/* The smallest id with a larger revision. Inside a transaction. */
struct err *database_id_behind(struct sql *s, int64_t revision, uint64_t *ret) MUST_CHECK;

#endif
