/* SPDX-License-Identifier: Apache-2.0 */
/*
 * History: every row of the store in SQLite (dir/state.db, WAL mode), behind the live tree. Live
 * rows, superseded rows, leases, request ids, members, alarms and the meta row are changed in one
 * transaction, so that the file always is the state at one applied index.
 *
 *   state_publish -> history_add (pending batch) -> writer thread: one transaction -> on_commit
 *
 * All functions belong to the store's loop, except those marked "job", which block and run on a
 * worker or pool thread (or at start). A row is a key-value at a revision. Its id increases with
 * each change and defines the order. A deletion is a row with version 0.
 *
 * SQLite uses the given VFS in ordinary WAL mode, so the VFS must support shared memory. No file is
 * renamed or unlinked except by SQLite.
 */
#ifndef STORE_HISTORY_HISTORY_H
#define STORE_HISTORY_HISTORY_H

#include "store/state_machine.h"
#include "store/range.h"
#include "store/state.h"

struct history;

struct history_meta {
	uint64_t applied_index;
	uint64_t applied_term;
	uint64_t conf_index;
	struct blob *conf; /* A reference owned by the owner of the struct. */
	int64_t revision;
	int64_t compact_revision;
	uint64_t next_id;
};

struct history_config {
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
struct err *history_open(const struct history_config *config, struct machine *m,
			 struct history_meta *ret_meta, struct history **ret) MUST_CHECK;
/*
 * Durably commits the remaining rows and closes; on a full disk as many as fit. Blocks. No
 * history_job may be running (history_drain).
 */
void history_close(struct history *h);
void history_kill(struct history *h); /* The loop is dead: writes nothing. */
/*
 * Commits the remaining rows, unless the disk is full, and starts no further work itself. Calls
 * drained(data) on the loop once no job is running. To be called once.
 */
void history_drain(struct history *h, void (*drained)(void *data), void *data);

enum history_urge {
	HISTORY_SOON,      /* After a delay (struct history_pace). */
	HISTORY_ON_DEMAND, /* Steps of a rest: with the next rows that are written. */
};
/*
 * Takes the effects' changes with their origins, and everything marked as dirty in
 * the machine, as of `meta`. Written at once if a reader waits for the rows or the backlog is
 * large, else as `urge` says.
 */
void history_add(struct history *h, struct machine *m, const struct history_meta *meta,
		 enum history_urge urge);
/* Drops compacted rows that were to be written on demand. Returns their bytes. */
int64_t history_sift(struct history *h);
int64_t history_backlog(const struct history *h);
uint64_t history_committed_id(const struct history *h); /* Rows below this id are committed. */
uint64_t history_durable_index(const struct history *h);
void history_make_durable(struct history *h);
int64_t history_db_bytes(const struct history *h, int64_t *ret_used);
/*
 * Returns free pages of the database to the file system, in slices. `requested`: requested by a client,
 * which allows rewriting a database that does not support slices.
 */
void history_shrink(struct history *h, bool requested);
bool history_is_shrinking(const struct history *h); /* A client's request is not yet complete. */
/*
 * Whether the files hold nothing from before this generation of encryption. If they do, has them rewritten, which
 * takes twice the database of `free_bytes`. To be repeated until it is true.
 */
bool history_rewrite(struct history *h, uint32_t generation, int64_t free_bytes);
/* Bytes of rows that compaction removed since the last call. */
int64_t history_swept_bytes(struct history *h);

/*
 * Calls fn once everything that was added so far is committed, possibly inside this call. The
 * caller's struct must live until then.
 */
struct history_wait {
	struct list link;
	uint64_t additions;
	void (*fn)(struct history_wait *w);
};
void history_wait(struct history *h, struct history_wait *w, void (*fn)(struct history_wait *w));
void history_wait_cancel(struct history_wait *w);

/*
 * A job on the pool whose done() runs on `home`; history_drain waits for it. Called on home's
 * thread.
 */
struct history_job {
	struct loop_job job;
	struct history *history;
	struct list link; /* The caller's. */
	void (*work)(struct history_job *job);
	void (*done)(struct history_job *job);
};
void history_submit(struct history *h, struct history_job *job, struct loop *home,
		    void (*work)(struct history_job *job), void (*done)(struct history_job *job));

/*
 * Job: a range as of request->revision, whose rows must be committed. The caller owns references to
 * the key-values; the array is in the arena. ret->err is COMPACTED; the returned error is that of
 * the disk.
 */
struct err *history_range(struct history *h, const Tripod__Log__Range *request, struct arena *a,
			  struct store_range_result *ret) MUST_CHECK;

/* Job: calls r->work with a view of the committed timeline. */
struct err *history_timeline_read(struct history *h, struct store_timeline_read *r) MUST_CHECK;
/* While it is suspended, transactions remove the timeline instead of adding to it. */
void history_timeline_suspend(struct history *h, bool suspended);

/* Job: the next changes in a range of keys, for a watch that is behind the windows. */
struct history_scan {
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
struct err *history_scan(struct history *h, struct history_scan *s) MUST_CHECK;

/*
 * Job: hash over the key-values as of a revision whose rows are committed; 0 = the newest.
 * *ret_compacted as above.
 */
struct err *history_hash(struct history *h, int64_t *revision, uint64_t *ret_hash,
			 int64_t *ret_compact_revision, bool *ret_compacted) MUST_CHECK;

/*
 * Turns the database at `path`, created by history_copy or left by history_close, into the initial
 * state of a new cluster with the encoded configuration `conf`, after checking it. Revisions jump
 * ahead and all old ones count as compacted. ret->conf is NULL. Blocks; the file must not be in
 * use.
 */
struct err *history_begin_cluster(const char *path, struct blob *conf,
				  struct history_meta *ret) MUST_CHECK;

/* For such a file: fails unless the vault opens its encryption keys, if it has any. */
struct err *history_keys_check(const char *path, struct vault *vault) MUST_CHECK;
/* Makes it independent of the key files in `pki`. */
struct err *history_keys_embed(const char *path, const char *pki) MUST_CHECK;

/* Job: copies the database to `path`, replacing and syncing it. *ret_meta describes the copy. */
struct err *history_copy(struct history *h, const char *path, struct history_meta *ret_meta,
			 int64_t *ret_size) MUST_CHECK;
/* Makes such a copy a backup that every version restores; no member may install it. Blocks. */
struct err *history_rest_forget(const char *path, const char *vfs) MUST_CHECK;
/* Reads the same from such a copy. Blocks. */
struct err *history_describe_copy(const char *path, const char *vfs, struct history_meta *ret_meta,
				  int64_t *ret_size) MUST_CHECK;
/*
 * Replaces the content of state.db by a copy. The writer's thread checks the copy, loads it into the
 * machine, and writes it in one durable transaction. No rows may be added until done() is called.
 */
struct history_install {
	const char *path;
	struct machine *machine;  /* Empty; owned by the caller, also after an error. */
	struct history_meta meta; /* Out. */
	/*
	 * Errors: the copy is damaged (CORRUPT), the disk is full (NO_SPACE), a KMS fails (UNAVAILABLE), history_drain was
	 * called (CANCELED); state.db has not changed then. Not called after on_fatal.
	 */
	void (*done)(struct history_install *in, struct err *e);
	bool canceled; /* Atomic. This and the rest is history's. */
	bool replaced; /* state.db has the new content. */
	int64_t db_bytes;
	int64_t db_used;
};
void history_install(struct history *h, struct history_install *in);

#endif
