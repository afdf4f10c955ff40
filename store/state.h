/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replicated state: live tree, database, leases, request ids and watch windows. Used by the Raft
 * side of the store (store.c, raft_loop.c ...); other modules include only store/store.h.
 *
 * The state belongs to the store's loop. Readers on other threads use the published root under RCU,
 * and windows under their own lock (store_range_now, store_watch_*).
 *
 * The thread that opens, publishes and closes the state must be registered with RCU (threads of
 * loops are; the main thread of a simulation registers itself).
 *
 * In each loop iteration, state_apply is called for every committed entry and then state_publish
 * once. It publishes the root, makes events visible, wakes watchers, and only then delivers
 * results, so that a client which has its answer can read its own write.
 */
#ifndef STORE_STATE_H
#define STORE_STATE_H

#include "store/store.h"

struct machine;
struct state;

/* A file of this name marks the data directory of a witness, whose state has no keys. */
#define STORE_WITNESS_FILE "witness"

/* The position from which a restart continues; written in the same SQLite transaction as the
 * rows that it describes. */
struct state_meta {
	uint64_t applied_index;
	uint64_t applied_term;
	uint64_t conf_index;
	/* Encoded Raft configuration as of conf_index; NULL before the first one. */
	struct blob *conf;
	int64_t revision;
	int64_t compact_revision;
};

struct state_config {
	const char *dir;
	struct loop *loop;
	const char *sqlite_vfs; /* NULL = the system's; the simulator passes its own. */
	/* Raft id and session of this process, whose results are delivered. */
	uint64_t self;
	uint64_t session;
	int64_t quota_bytes;
	const char *const *exempt_prefixes; /* See struct store_tuning; may be NULL. */
	struct store_timeline_config timeline;
	/* For a witness: commands and snapshots change only members, alarms and request ids. */
	bool without_keys;
	struct vault *vault; /* As in struct store_config. */
	/* 0 = LIMIT_WATCH_WINDOW_BYTES; smaller in tests and simulations. */
	int64_t watch_window_bytes;
	/*
	 * Result of a command of this process. Called by state_publish, in apply order, on the
	 * store's loop; borrowed. The result of a transaction that reads at an old revision follows
	 * later, in a callback of its own. A command that had already been applied (proposed twice)
	 * gets TIMEOUT, outcome unknown, because its real result was delivered then. Key-values of
	 * keys_only ranges still have their values; the encoder omits them.
	 */
	void (*on_result)(void *data, uint64_t sequence, const struct store_result *result);
	/* The database backlog fell below half of LIMIT_DATABASE_BACKLOG_BYTES, or more rows
	 * became durable. */
	void (*on_database)(void *data);
	/* The disk failed: the process must end. */
	void (*on_fatal)(void *data, struct err *e);
	void *data;
};

/* Opens or creates dir/state.db and loads the live rows into the tree. Blocks. */
struct err *state_open(const struct state_config *config, struct state **ret) MUST_CHECK;
/*
 * Starts the shutdown: rejects new reads and scans, ends watches with CLOSED and commits pending
 * rows, then calls stopped(data) on the loop once no job is running. state_apply must not be called
 * afterwards.
 */
void state_stop(struct state *st, void (*stopped)(void *data), void *data);
/* After stopped(): durably commits remaining rows and closes. Blocks. Open watches stay valid
 * until they are closed. */
void state_close(struct state *st);
/* A simulated crash: frees memory and writes nothing. The loops of the state, its watches and
 * its requests have been killed before. */
void state_kill(struct state *st);
/* The newest applied position; borrowed until the next state_apply. */
const struct state_meta *state_meta(const struct state *st);

/*
 * Applies one committed entry (packed tripod.log.Entry; empty for Raft's barrier). Deterministic. A
 * malformed entry returns CORRUPT, which must end the process. `index` must be the successor of the
 * applied index.
 */
struct err *state_apply(struct state *st, uint64_t index, uint64_t term,
			struct bytes entry) MUST_CHECK;
/* Applies a committed Raft configuration, encoded by the Raft side, as entry `index`. */
void state_apply_configuration(struct state *st, uint64_t index, uint64_t term, struct bytes conf);
void state_publish(struct state *st);

/* For store/idle/. The last two are those of idle_machine.h; applying also publishes. */
const struct machine *state_machine(const struct state *st);
bool state_idle_hold(struct state *st, struct bytes step);
struct err *state_idle_apply_held(struct state *st) MUST_CHECK;

/* Bytes applied but not yet committed to SQLite. At LIMIT_DATABASE_BACKLOG_BYTES the leader stops
 * proposing. */
int64_t state_database_backlog(const struct state *st);
/* Highest index whose rows survive a power loss (the SQLite WAL is synced). The Raft log may be
 * compacted up to it. */
uint64_t state_durable_index(const struct state *st);
/* Requests a durable commit soon (synchronous=FULL); on_database reports it. */
void state_make_durable(struct state *st);

/* Leases, on the leader. A new leader extends every lease to its full TTL, as in etcd; times are
 * loop_now_ms. */
void state_lease_lead(struct state *st, bool leader);
/*
 * Ids of at most `max` expired leases. Each is returned once a second until it is revoked through
 * the log. *ret_next_ms is when to call again, as loop_now_ms; UINT64_MAX = not before a lease is
 * granted.
 */
size_t state_lease_expired(struct state *st, int64_t *ids, size_t max, uint64_t *ret_next_ms);
/* The leader's answer to a lease request, with bytes in the arena. A lease that does not exist
 * or has expired gets TTL -1, no error. */
void state_lease_answer(struct state *st, const struct store_lease_request *r, struct arena *arena,
			struct store_lease_info *ret);

/* The compaction revision that the leader should propose now, by age and size, or 0. */
int64_t state_compact_wanted(struct state *st, int64_t age_ms);
/* Whether the alarm is raised in the replicated state. */
bool state_alarm_nospace(const struct state *st, uint64_t *ret_member);
/* Whether a put must be refused with NO_SPACE before it is proposed (alarm or quota). Deletes,
 * compaction and leases remain allowed. */
bool state_refuses(const struct state *st, const Tripod__Log__Command *command);
/* See quota_shares_check. pending_bytes: of other writes that are not applied yet. */
struct err *state_check_share(const struct state *st, const Tripod__Log__Put *put,
			      int64_t pending_bytes) MUST_CHECK;
/* Bytes of live and old revisions exceed quota_bytes: the leader should raise the alarm. */
bool state_over_quota(const struct state *st);
void state_set_limits(struct state *st, int64_t quota_bytes, const char *const *exempt_prefixes,
		      struct store_timeline_config timeline);
int64_t state_live_bytes(const struct state *st);
int64_t state_db_bytes(const struct state *st, int64_t *ret_used);
void state_timeline_submit(struct state *st, struct store_timeline_read *r);
/* While the disk is short there is no timeline, so that deleting objects frees space. */
void state_timeline_suspend(struct state *st, bool suspended);
/* Bytes that count against quota_bytes. */
int64_t state_used_bytes(const struct state *st);
/* See database_shrink. */
void state_shrink(struct state *st, bool requested);
bool state_is_shrinking(const struct state *st);
const struct key_state *state_key_state(const struct state *st);
bool state_rewrite(struct state *st, int64_t free_bytes); /* See database_rewrite. */
int64_t state_keys(const struct state *st);
/* A member's description of itself (MemberInfo) by Raft id; NULL if unknown. Borrowed until the
 * next apply. */
const Tripod__Log__MemberInfo *state_member_info(const struct state *st, uint64_t member);
/* Called when a configuration without the member is applied; also drops its request ids. */
void state_member_forget(struct state *st, uint64_t member);
/* Commutative hash of live rows, leases, request ids and compaction revision, updated
 * incrementally. Equal applied index implies equal hash, except during an idle period. */
uint64_t state_hash(const struct state *st);

/*
 * Copies the database, at the applied index of the call or later, to the new file `path` by SQLite's
 * backup API on a pool thread, and syncs it. This and the installation go through the VFS.
 */
struct state_snapshot {
	char path[512];
	uint64_t index, term, conf_index;
	struct blob *conf;
	int64_t revision;
	int64_t size;
	/* Called on the store's loop. Owns e and a reference to conf. */
	void (*done)(struct state_snapshot *sn, struct err *e);
};
void state_snapshot_make(struct state *st, struct state_snapshot *sn);

/*
 * Replaces the state by such a copy of another member. Checking, loading and writing it takes as
 * long as the disk needs and happens on the database's thread. Meanwhile the old state can be read, but
 * no entry may be applied.
 */
struct state_install {
	char path[512];
	/*
	 * Called on the store's loop; owns e. NULL: state_meta() describes the new state, and all
	 * local watches have ended with UNAVAILABLE. CORRUPT, NO_SPACE, CANCELED (state_stop was
	 * called): nothing has changed. Other errors go to on_fatal instead.
	 */
	void (*done)(struct state_install *in, struct err *e);
};
void state_snapshot_install(struct state *st, struct state_install *in);
/* Ends all watches of this member with a static error (lost contact, shutdown). */
void state_watches_cancel(struct state *st, const struct err *e);

/* Implementations of the reading functions of store.h. */
/* Any registered thread. BAD_REQUEST for an old revision, which only the database has;
 * FUTURE_REVISION for one not yet applied. */
void state_range_now(struct state *st, const Tripod__Log__Range *range, struct arena *arena,
		     struct store_range_result *ret);
struct store_kv *state_get_now(struct state *st, struct bytes key, int64_t *ret_revision);
int64_t state_revision(const struct state *st);
/* Reads an old revision from the database; calls r->done on r->loop. Called on the store's loop. */
void state_read_old(struct state *st, struct store_read *r);
void state_hash_submit(struct state *st, struct store_hash *h);
struct store_watch *state_watch_open(struct state *st, const struct store_watch_config *config);

#endif
