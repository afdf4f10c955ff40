/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The database: every row of the store in SQLite (dir/state.db, WAL mode), behind the live tree. Live
 * rows, superseded rows, leases, request ids, members, alarms and the meta row are changed in one
 * transaction, so that the file always is the state at one applied index.
 *
 *   state_publish -> database_add (pending batch) -> writer thread: one transaction -> on_commit
 *
 * All functions belong to the store's loop, except those marked "job", which block and run on a
 * worker or pool thread (or at start). A row is a key-value at a revision. Its id increases with
 * each change and defines the order. A deletion is a row with version 0.
 *
 * SQLite uses the given VFS in ordinary WAL mode, so the VFS must support shared memory. No file is
 * renamed or unlinked except by SQLite.
 */
#ifndef STORE_DATABASE_DATABASE_H
#define STORE_DATABASE_DATABASE_H

#include "store/deferral.h"
#include "store/state_machine.h"
#include "store/range.h"
#include "store/state.h"

struct database;

struct database_meta {
	uint64_t applied_index;
	uint64_t applied_term;
	uint64_t conf_index;
	struct blob *conf; /* A reference owned by the owner of the struct. */
	int64_t revision;
	int64_t compact_revision;
	uint64_t next_id;
	uint32_t hash; /* machine_content_hash; 0 = unknown, as in what is read from a file. */
};

struct database_config {
	const char *dir;
	const char *vfs;
	struct loop *loop;
	struct store_timeline_config timeline;
	/* Rows were committed, became durable, or were deleted by compaction. */
	void (*on_commit)(void *data);
	void (*on_fatal)(void *data, struct err *e);
	void *data;
};
/* Blocks. Loads every live row into the machine, which must be empty. */
struct err *database_open(const struct database_config *config, struct machine *m,
			  struct database_meta *ret_meta, struct database **ret) MUST_CHECK;
/*
 * Durably commits the remaining rows and closes; on a full disk as many as fit. Blocks. No
 * database_job may be running (database_drain).
 */
void database_close(struct database *db);
void database_kill(struct database *db); /* The loop is dead: writes nothing. */
/*
 * Commits the remaining rows, unless the disk is full, and starts no further work itself. Calls
 * drained(data) on the loop once no job is running. To be called once.
 */
void database_drain(struct database *db, void (*drained)(void *data), void *data);

/* The most urgent comes first. */
enum database_urge {
	DATABASE_SOON,      /* After a delay (struct database_pace). */
	DATABASE_DEFERRED,  /* As database_defer allows, and otherwise soon. */
	DATABASE_ON_DEMAND, /* Steps of an idle period: with the next rows that are written. */
};
/*
 * Takes the effects' changes with their origins, and everything marked as dirty in
 * the machine, as of `meta`. Written at once if a reader waits for the rows or the backlog is
 * large, else as `urge` says.
 */
void database_add(struct database *db, struct machine *m, const struct database_meta *meta,
		  enum database_urge urge);
void database_defer(struct database *db, uint32_t delay_ms);
/* As store_backlog_copy. Leaves out steps of an idle period that nothing else waits with. */
struct database_backlog *database_backlog_copy(const struct database *db,
					       const struct leases *leases);
/* Drops compacted rows that still wait, unless the timeline needs them. Returns their bytes. */
int64_t database_sift(struct database *db);
bool database_was_verified(const struct database *db); /* It had a hash when it was opened. */
int64_t database_backlog(const struct database *db);
uint64_t database_committed_id(const struct database *db); /* Rows below this id are committed. */
uint64_t database_durable_index(const struct database *db);
void database_make_durable(struct database *db);
int64_t database_db_bytes(const struct database *db, int64_t *ret_used);
/*
 * Returns free pages of the database to the file system, in slices. `requested`: requested by a client,
 * which allows rewriting a database that does not support slices.
 */
void database_shrink(struct database *db, bool requested);
bool database_is_shrinking(const struct database *db); /* A client's request is not yet complete. */
/*
 * Whether the files hold nothing from before this generation of encryption. If they do, has them rewritten, which
 * takes twice the database of `free_bytes`. To be repeated until it is true.
 */
bool database_rewrite(struct database *db, uint32_t generation, int64_t free_bytes);
/* Bytes of rows that compaction removed since the last call. */
int64_t database_swept_bytes(struct database *db);

/*
 * Calls fn once everything that was added so far is committed, possibly inside this call. The
 * caller's struct must live until then.
 */
struct database_wait {
	struct list link;
	uint64_t additions;
	void (*fn)(struct database_wait *w);
};
void database_wait(struct database *db, struct database_wait *w,
		   void (*fn)(struct database_wait *w));
void database_wait_cancel(struct database_wait *w);

/*
 * A job on the pool whose done() runs on `home`; database_drain waits for it. Called on home's
 * thread.
 */
struct database_job {
	struct loop_job job;
	struct database *database;
	struct list link; /* The caller's. */
	void (*work)(struct database_job *job);
	void (*done)(struct database_job *job);
};
void database_submit(struct database *db, struct database_job *job, struct loop *home,
		     void (*work)(struct database_job *job),
		     void (*done)(struct database_job *job));

/*
 * Job: a range as of request->revision, whose rows must be committed. The caller owns references to
 * the key-values; the array is in the arena. ret->err is COMPACTED; the returned error is that of
 * the disk.
 */
struct err *database_range(struct database *db, const Tripod__Log__Range *request, struct arena *a,
			   struct store_range_result *ret) MUST_CHECK;

/* Job: verifies the next bytes of the database file and of its log, unless the writer is busy. */
struct database_scrub {
	int64_t offset, log_offset; /* Begin with 0. */
	bool is_complete;
};
struct err *database_scrub(struct database *db, struct database_scrub *scrub,
			   int64_t bytes) MUST_CHECK;

/* Job: calls r->work with a view of the committed timeline. */
struct err *database_timeline_read(struct database *db, struct store_timeline_read *r) MUST_CHECK;
/* While it is suspended, transactions remove the timeline instead of adding to it. */
void database_timeline_suspend(struct database *db, bool suspended);
/* Applies from the next batch on. */
void database_timeline_limit(struct database *db, struct store_timeline_config limits);

/* Job: the next changes in a range of keys, for a watch that is behind the windows. */
struct database_scan {
	struct key_range range; /* Borrowed. */
	bool prev, no_put, no_delete;
	/* In: the first revision wanted. Out: the first one not scanned completely (see
	 * `partial`). */
	int64_t revision;
	uint64_t id; /* In: 0 or the result of the last scan. Out: the first row not yet scanned. */
	uint64_t end_id; /* In: stop at the first revision from this row on; 0 = scan everything. */
	bool partial;    /* Out: the scan stopped within the revision of row `id`. */
	size_t events_max;
	size_t bytes_max;
	struct change *events; /* Out: malloc'ed, with references owned by the caller. */
	size_t event_count;
	/* Out: if not 0, rows of `revision` are compacted up to this revision. */
	int64_t compacted;
};
struct err *database_scan(struct database *db, struct database_scan *s) MUST_CHECK;

/*
 * Job: hash over the key-values as of a revision whose rows are committed; 0 = the newest.
 * *ret_compacted as above.
 */
struct err *database_hash(struct database *db, int64_t *revision, uint64_t *ret_hash,
			  int64_t *ret_compact_revision, bool *ret_compacted) MUST_CHECK;

/*
 * Turns the database at `path`, created by database_copy or left by database_close, into the initial
 * state of a new cluster with the encoded configuration `conf`, after checking it. Revisions jump
 * ahead and all old ones count as compacted. ret->conf is NULL. Blocks; the file must not be in
 * use.
 */
struct err *database_begin_cluster(const char *path, struct blob *conf,
				   struct database_meta *ret) MUST_CHECK;

/* For such a file, or a backup: CORRUPT if it is damaged. */
struct err *database_check_file(const char *path) MUST_CHECK;
/*
 * Rebuilds a copy of a damaged database from its state alone, without the timeline. Whether the state
 * is intact shows when database_open compares it with its hash.
 */
struct err *database_salvage(const char *path) MUST_CHECK;

/* Creates such a file from memory, and syncs it. It has only the live rows. Blocks. */
struct err *database_rebuild(const char *path, const char *vfs, const struct machine *m,
			     struct database_meta meta) MUST_CHECK;

/* For such a file: fails unless the vault opens its encryption keys, if it has any. */
struct err *database_keys_check(const char *path, struct vault *vault) MUST_CHECK;
/* Makes it independent of the key files in `pki`. */
struct err *database_keys_embed(const char *path, const char *pki) MUST_CHECK;

/* Job: copies the database to `path`, replacing and syncing it. *ret_meta describes the copy. */
struct err *database_copy(struct database *db, const char *path, struct database_meta *ret_meta,
			  int64_t *ret_size) MUST_CHECK;
/* Makes such a copy a backup that every version restores; no member may install it. Blocks. */
struct err *database_idle_forget(const char *path, const char *vfs) MUST_CHECK;
/* Reads the same from such a copy. Blocks. */
struct err *database_describe_copy(const char *path, const char *vfs,
				   struct database_meta *ret_meta, int64_t *ret_size) MUST_CHECK;
/*
 * Replaces the content of state.db by a copy. The writer's thread checks the copy, loads it into the
 * machine, and writes it in one durable transaction. No rows may be added until done() is called.
 */
struct database_install {
	const char *path;
	struct machine *machine;   /* Empty; owned by the caller, also after an error. */
	struct database_meta meta; /* Out. */
	/*
	 * Errors: the copy is damaged (CORRUPT), the disk is full (NO_SPACE), a KMS fails (UNAVAILABLE), database_drain was
	 * called (CANCELED); state.db has not changed then. Not called after on_fatal.
	 */
	void (*done)(struct database_install *in, struct err *e);
	bool canceled; /* Atomic. This and the rest is the database's. */
	bool replaced; /* state.db has the new content. */
	int64_t db_bytes;
	int64_t db_used;
};
void database_install(struct database *db, struct database_install *in);

#endif
