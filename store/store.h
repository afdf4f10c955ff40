/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The replicated MVCC key-value store: the only header for other modules.
 *
 * Semantics are those of etcd v3: one revision for the whole store, one revision for each
 * transaction, complete and ordered watches. The members share one Raft log; every function below
 * works on any member.
 *
 * Threads. The store runs on its own loop. Functions may be called from any loop's thread unless
 * stated otherwise. A callback runs exactly once, on the loop that the request names, and never
 * inside the call. Results are borrowed for the callback; a caller that keeps a key-value takes a
 * reference.
 *
 * Errors passed to callbacks (static, with etcd's texts in brackets):
 *   NOT_LEADER, UNAVAILABLE  no leader in time [etcdserver: no leader]
 *   TIMEOUT                  outcome unknown [etcdserver: request timed out]
 *   TOO_MANY_REQUESTS        a limit is reached [etcdserver: too many requests]
 *   NO_SPACE                 [etcdserver: mvcc: database space exceeded]
 *   COMPACTED                [etcdserver: mvcc: required revision has been compacted]
 *   FUTURE_REVISION          [etcdserver: mvcc: required revision is a future revision]
 *   CONFLICT                 fenced: the leader term has changed since the write was decided
 *   CLOSED                   the store is closing
 */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include "net/loop/loop.h"
#include "net/tls/tls.h"
#include "proto/out/tripod/log.pb-c.h"

struct store;

/* An immutable, reference-counted key-value, shared between threads. Key and value follow the
 * struct in the same allocation. */
struct store_kv {
	uint32_t refs;
	uint32_t key_len;
	uint32_t value_len;
	bool replaced; /* Atomic; changes once. See store_kv_is_replaced. */
	int64_t create_revision;
	int64_t mod_revision;
	int64_t version;
	int64_t lease;
	uint8_t data[]; /* key, then value */
};
static inline struct bytes store_kv_key(const struct store_kv *kv)
{
	return BYTES(kv->data, kv->key_len);
}
static inline struct bytes store_kv_value(const struct store_kv *kv)
{
	return BYTES(kv->data + kv->key_len, kv->value_len);
}
/* True: a later put of its key was applied, whose event follows. False says nothing, since
 * key-values that were read from the database are copies. */
static inline bool store_kv_is_replaced(const struct store_kv *kv)
{
	return __atomic_load_n(&kv->replaced, __ATOMIC_RELAXED);
}
/* For callers that present stored data in another form. Copies key and value, sets all numbers
 * to 0 and returns one reference. */
struct store_kv *store_kv_new(struct bytes key, struct bytes value);
struct store_kv *store_kv_ref(struct store_kv *kv);
void store_kv_unref(struct store_kv *kv); /* Accepts NULL. */

/* ---- opening ---- */

struct store_peer_config {
	const char *name;    /* "master-1": unique and never changes */
	const char *address; /* "10.0.0.1:2380" */
};

/* See "the timeline" below. */
struct store_timeline_config {
	int64_t age_ms; /* 0 = there is none. */
	int64_t bytes_max;
	bool (*keeps)(struct bytes key); /* Pure; any thread. */
};

struct store_config {
	const char *name; /* This member, one of peers[]. */
	/* Cluster id: the same text on every member, part of the SAN of peer certificates. */
	const char *cluster;
	const char *dir; /* Data directory; created with mode 0700 if absent. */
	/*
	 * The members of a new cluster including this one, the same on every member: 1, 3, 5 or 7.
	 * Of an existing cluster this member and at least one that is available; the others are
	 * learned.
	 */
	const struct store_peer_config *peers;
	size_t peer_count;
	/* The cluster exists: with an empty directory this member joins it and never forms a new
	 * one. */
	bool join_only;
	const char *peer_listen; /* "0.0.0.0:2380" */
	/* PEM files of the CA from which the member issues its own peer certificate, with the
	 * Raft id in the SAN. */
	const char *peer_ca_cert;
	const char *peer_ca_key;
	/* While that CA is replaced, its certificate by the one before. The file may be missing; NULL = none. */
	const char *peer_ca_cross;
	/*
	 * This member votes and stores the log, but applies no keys (docs/internals/store/witness.md). Of
	 * the requests below it supports only writes of MemberInfo. In place of the CA's key it has
	 * these files, and the leader renews the certificate and peer_ca_cert.
	 */
	bool witness;
	const char *witness_cert, *witness_key;
	const char *const *client_urls; /* Published in the member list; NULL-terminated. */
	const char *const *peer_urls;
	const char *api_url;
	const char *version; /* Of the program; published like the URLs. */
	/* Settings that must be equal on all members, as text; published. NULL = "". */
	const char *settings;
	uint32_t heartbeat_ms; /* 0 = 50 */
	uint32_t election_ms;  /* 0 = 250 */
	/* Bytes of live and old revisions above which the alarm NOSPACE is raised; 0 = 2 GiB. */
	int64_t quota_bytes;
	/* Free space of the file system below which puts are refused; 0 = 64 MiB, or a quarter
	 * of a smaller disk. */
	int64_t disk_reserve_bytes;
	/* Age for automatic compaction: 0 = 5 minutes, -1 = never (etcd's default). */
	int64_t compact_age_ms;
	struct store_timeline_config timeline;
	/* Keys of encryption at rest; must outlive the store. NULL: it cannot read encrypted data. */
	struct vault *vault;
	/* Called on the loop, until it succeeds, once the directory has encrypted data. May be NULL. */
	struct err *(*mark_encrypted)(const char *dir);
	/* Called on the loop before damage ends the process; the next start repairs it. May be NULL. */
	void (*on_damage)(void);
	/* Runs on a thread of its own. Owned by the caller; must outlive the store. */
	struct loop *loop;
};
/*
 * Opens the directory, loads live rows, replays the end of the log and starts Raft. Blocks on disk
 * I/O. Called before the loop runs, by a thread that is not registered with RCU (it is registered
 * during the call), or on the loop's thread.
 */
struct err *store_open(const struct store_config *config, struct store **ret) MUST_CHECK;
/*
 * The same, but a damaged member sets its files aside and joins again if the others have a majority. It
 * waits up to 10 s for one. Not on the thread of a loop.
 */
struct err *store_open_or_repair(const struct store_config *config, struct store **ret) MUST_CHECK;
/*
 * Renews the peer certificate if it is due (net/tls/pki.h) or of an earlier CA; new connections use it. To be
 * called periodically while the store is open. Any thread; blocks for some milliseconds.
 */
struct err *store_identity_renew(struct store *s, bool *ret_renewed) MUST_CHECK;
/* The same after a change of the file peer_ca_cert, which is read again. */
struct err *store_identity_replace(struct store *s) MUST_CHECK;
/*
 * Rejects new requests, fails pending ones with CLOSED, transfers leadership if necessary (for at
 * most 1 s) and ends its threads, then calls closed(data) on the store's loop. Callers must have
 * stopped reading memory directly and opening watches.
 */
void store_close(struct store *s, void (*closed)(void *data), void *data);

/* ---- writing ---- */

struct store_op_result {
	enum { STORE_OP_RANGE, STORE_OP_PUT, STORE_OP_DELETE, STORE_OP_TXN } type;
	/* Range: the key-values. Put: kvs[0] is the previous one, if requested. Delete: the
	 * deleted ones, if requested. */
	struct store_kv **kvs;
	size_t kv_count;
	int64_t count; /* Range: number of keys in the range. Delete: number of deleted keys. */
	bool more;
	bool succeeded;                  /* Nested transaction. */
	struct store_op_result *results; /* Nested transaction. */
	size_t result_count;
	/* The transactions of a TxnBatch are returned as STORE_OP_TXN, each with its own error
	 * and revision. */
	const struct err *err;
	int64_t revision;
};

struct store_result {
	const struct err *err; /* NULL = applied. */
	/* The store's revision after the command, which is that of its change if it made one. */
	int64_t revision;
	bool succeeded; /* Transaction: whether the compares succeeded. */
	struct store_op_result *ops;
	size_t op_count;
	int64_t lease_ttl; /* Lease grant: granted TTL in seconds. */
};

struct store_write {
	/* Set by the caller. `command` has no request id; it is packed inside the call and may
	 * be freed when store_write_submit returns. */
	const Tripod__Log__Command *command;
	/* Optional, and borrowed until done(): a put of the command that must fit into the share of
	 * its namespace (quota_shares.h). */
	const Tripod__Log__Put *charged;
	struct loop *loop;
	uint64_t timeout_ms; /* 0 = 7000 */
	void (*done)(struct store_write *w, const struct store_result *result);
	/* Private to the store. */
	struct list link;
	struct loop_post post;
	void *internal;
};
/*
 * Replicates and applies one command. With `command->leader_term` != 0 it is applied in that term
 * only. The struct belongs to the store until done() is called. The caller validates the command
 * before (store_txn_check).
 */
void store_write_submit(struct store *s, struct store_write *w);
/* etcd's validation of a transaction: empty keys, number of operations, duplicate puts. Returns
 * static errors with etcd's texts. Pure. */
struct err *store_txn_check(const Tripod__Log__Txn *txn, size_t ops_max) MUST_CHECK;

/* ---- reading ---- */

struct store_range_result {
	const struct err *err;
	int64_t revision; /* The store's revision at the time of the read. */
	struct store_kv **kvs;
	size_t kv_count;
	int64_t count;
	bool more;
};
struct store_read {
	Tripod__Log__Range range; /* Borrowed bytes must stay valid until done(). */
	struct loop *loop;
	uint64_t timeout_ms; /* 0 = 7000 */
	void (*done)(struct store_read *r, const struct store_range_result *result);
	struct list link;
	struct loop_post post;
	void *internal;
};
/* Linearizable unless range.serializable is set: batched ReadIndex without disk I/O, then a read
 * from memory. Old revisions come from the database. */
void store_read_submit(struct store *s, struct store_read *r);

/*
 * For callers with caches of their own: the callback gets the revision that a linearizable read
 * must include, once this member has applied it.
 */
struct store_barrier {
	struct loop *loop;
	uint64_t timeout_ms;
	void (*done)(struct store_barrier *b, const struct err *e, int64_t revision);
	struct list link;
	struct loop_post post;
	void *internal;
};
void store_barrier_submit(struct store *s, struct store_barrier *b);
/* Waits until this member has applied `revision`, for at most timeout_ms; then FUTURE_REVISION. */
void store_wait_revision(struct store *s, int64_t revision, struct store_barrier *b);
/* Reads the newest revision from memory without waiting, on a thread registered with RCU. The
 * array is in the arena; the caller unrefs each key-value. */
void store_range_now(struct store *s, const Tripod__Log__Range *range, struct arena *arena,
		     struct store_range_result *ret);
struct store_kv *store_get_now(struct store *s, struct bytes key,
			       /* Returns a reference, or NULL. ret_revision may be NULL. */
			       int64_t *ret_revision);
int64_t store_revision(const struct store *s); /* The newest applied and published revision. */

/* ---- watching ---- */

struct store_event {
	/* Put: the new key-value. Delete: key and mod_revision with version 0. Borrowed until
	 * the next store_watch_next. */
	struct store_kv *kv;
	/* The previous key-value; NULL if there was none or it is compacted. */
	struct store_kv *prev;
	bool deleted;
};
struct store_watch;
struct store_watch_ops {
	/* Events may be available: call store_watch_next until it returns 0. Not called again
	 * before that. */
	void (*on_ready)(struct store_watch *w);
	/*
	 * The watch has ended: COMPACTED (with compact_revision), UNAVAILABLE (this member lost
	 * contact with the leader) or CLOSED. The last callback; the owner still closes the watch,
	 * now or later.
	 */
	void (*on_cancel)(struct store_watch *w, const struct err *e, int64_t compact_revision);
};
/*
 * Which keys of its range a watch selects. Watches are indexed by it, so that a change costs nothing for
 * watches that do not select it. Either one value of a field, such as the node of a pod: changes of objects that
 * have or had this value. Or a comparison: changes after which the object is no longer equal.
 */
struct store_watch_value {
	/* Returns the object's value: "" if it has none, data NULL if it cannot be read without
	 * decoding the object. Pure, like `equal`; called by any thread, under a lock. */
	struct bytes (*read)(struct bytes stored, struct bytes name);
	bool (*equal)(struct bytes old, struct bytes new, struct bytes name);
	struct bytes name;  /* Of the field or fields, as the function understands it. Copied. */
	struct bytes value; /* With `read`. Copied. */
};
struct store_watch_config {
	struct bytes key, range_end; /* Copied; etcd's range rules. */
	/* Without a function: everything. A watch that continues from the database also gets other changes
	 * of its range. */
	struct store_watch_value only;
	int64_t start_revision; /* First revision to deliver; 0 = the next one. */
	/* A start that is more revisions than this before the windows ends the watch as COMPACTED;
	 * 0 = no limit. */
	int64_t database_max;
	bool prev; /* Deliver previous key-values. */
	bool no_put, no_delete;
	struct loop *loop;
	const struct store_watch_ops *ops;
	void *data;
};
/* Opens a cursor over the windows in memory, or over the database while it is behind. This and the
 * following calls belong to the thread of config->loop. */
struct store_watch *store_watch_open(struct store *s, const struct store_watch_config *config);
void *store_watch_data(const struct store_watch *w);
/* The configuration it was opened with; borrowed until it is closed. */
const struct store_watch_config *store_watch_config(const struct store_watch *w);
/*
 * Returns up to max events in order, 0 if there are none at the moment; then on_ready follows.
 * Events of a revision are returned together unless there are more than max of them, which sets
 * *ret_fragment. Everything up to *ret_revision has been delivered (progress).
 */
size_t store_watch_next(struct store_watch *w, struct store_event *events, size_t max,
			bool *ret_fragment, int64_t *ret_revision);
/* Everything up to this revision has been delivered or did not match. Valid also after the watch
 * ended: a new watch can start at the next revision. */
int64_t store_watch_progress(const struct store_watch *w);
void store_watch_close(struct store_watch *w); /* No callback afterwards. */

/* ---- the timeline ---- */

/*
 * Changes with their origins and previous values, on disk and independent of compaction
 * (docs/internals/store/timeline.md). A struct timeline is one consistent view of them. Its functions
 * block, and are called by the work() of a store_timeline_read.
 */
struct timeline;
struct timeline_span {
	int64_t first_revision; /* The oldest state that is known; no later change is missing. */
	int64_t first_ms;
	int64_t last_revision;
};
/* The last directory of a key: the namespace of an API object, or else its resource. */
struct bytes timeline_owner_of(struct bytes key);
/*
 * A full timeline drops changes of its largest owner first, and a view starts where those of all owners are
 * complete. This moves the start to where those of some owners are. Answers about others may then be wrong.
 */
struct err *timeline_focus(struct timeline *t, const struct bytes *owners, size_t count) MUST_CHECK;

struct timeline_change {
	int64_t id; /* Positive. */
	int64_t revision;
	struct bytes key;
	enum { TIMELINE_CREATED, TIMELINE_MODIFIED, TIMELINE_DELETED } type;
	Tripod__Log__Origin origin; /* time_ms 0: the command had none. */
};
struct timeline_keys {
	struct bytes low, high; /* low <= key < high */
};
struct timeline_walk {
	struct timeline_keys keys;
	int64_t revision; /* At which it starts; 0 = at the first change in its direction. */
	bool backwards;
	/* The change is borrowed. Must not start another walk. */
	struct err *(*visit)(void *data, const struct timeline_change *c, bool *ret_stop);
	void *data;
};
const struct timeline_span *timeline_span(const struct timeline *t);
struct err *timeline_walk(struct timeline *t, const struct timeline_walk *w) MUST_CHECK;
/* What the key had before its change `id`, or has now if that is 0: a reference with value and
 * mod_revision, or NULL. */
struct err *timeline_value(struct timeline *t, struct bytes key, int64_t id,
			   struct store_kv **ret) MUST_CHECK;
/* The revision that these keys had at a time. COMPACTED: that is before the span. PRECONDITION: times
 * of their changes are missing or contradict each other. */
struct err *timeline_revision_at(struct timeline *t, struct timeline_keys keys, int64_t time_ms,
				 int64_t *ret) MUST_CHECK;
/* Passes references to the key-values of a revision in key order, until `take` returns false.
 * COMPACTED, FUTURE_REVISION: it is outside the span. */
struct err *timeline_range(struct timeline *t, struct timeline_keys keys, int64_t revision,
			   bool (*take)(void *data, struct store_kv *kv), void *data) MUST_CHECK;

struct store_timeline_read {
	struct loop *loop;
	/* On a pool thread; the view has all that this member had applied at the submission. */
	struct err *(*work)(struct store_timeline_read *r, struct timeline *t);
	/* Owns the error: that of work(), or COMPACTED if this member has no timeline. */
	void (*done)(struct store_timeline_read *r, struct err *e);
	struct loop_post post;
	void *internal;
};
/* Reads run one after the other; callers bound their number. */
void store_timeline_submit(struct store *s, struct store_timeline_read *r);
bool store_has_timeline(const struct store *s); /* By its configuration. */

/* ---- leases ---- */

struct store_lease_info {
	const struct err *err;
	int64_t id;
	int64_t ttl; /* Remaining seconds; -1 = no such lease */
	int64_t granted_ttl;
	struct bytes *keys; /* If requested. */
	size_t key_count;
	int64_t *leases; /* Used by store_lease_list. */
	size_t lease_count;
};
struct store_lease_request {
	enum { STORE_LEASE_KEEPALIVE, STORE_LEASE_TTL, STORE_LEASE_LIST } type;
	int64_t id;
	bool keys;
	struct loop *loop;
	uint64_t timeout_ms;
	void (*done)(struct store_lease_request *r, const struct store_lease_info *info);
	struct list link;
	struct loop_post post;
	void *internal;
};
/* Answered by the leader, which has the expiry times; other members send requests to it over the peer link.
 * Granting and revoking are writes. */
void store_lease_submit(struct store *s, struct store_lease_request *r);

/* ---- status and maintenance ---- */

/* A key with this prefix and a name keeps members of that name from joining under a new id. */
#define STORE_REMOVED_PREFIX "/tripod/removed/members/"

enum store_role { STORE_FOLLOWER, STORE_CANDIDATE, STORE_LEADER, STORE_LEARNER, STORE_UNFORMED };
/* What a witness and a master tell each other once a second; 0 = unknown. */
struct store_report {
	uint64_t term;
	uint64_t applied;
	/* Of a witness. The id is that of its CA file, if its certificate is of the first CA there. */
	int64_t certificate_expires_s;
	uint64_t ca_id;
	uint32_t repairs; /* Of a witness, as in struct store_status. */
};
struct store_member {
	uint64_t id;
	char name[64];
	char peer_url[160];
	char client_url[160];
	char api_url[160];
	char version[48];
	char settings[200];
	bool voter;
	bool reachable;    /* Connected to this member; a witness must also answer. */
	bool has_diverged; /* Not reachable, since its log contradicts that of this leader. */
	bool disk_full;    /* Of other members, only the leader knows it. */
	bool witness;      /* It has no URLs for clients. */
	uint32_t rewritten_generation; /* Its files hold nothing of an earlier key_generation. */
	struct store_report reported;
};
#define STORE_KEY_LIST_FILE "disputed-keys"
#define STORE_DISPUTE       "the masters have different states, and no majority says which is right"
#define STORE_DISPUTE_REMEDY                                                                       \
	"start the missing masters; if that does not help, stop all members, run 'tripod cluster " \
	"recover' on the master that you trust, move the others' data directories away, and "      \
	"start all"
#define STORE_DISPUTE_ADVICE STORE_DISPUTE ": " STORE_DISPUTE_REMEDY

struct store_status {
	uint64_t cluster_id; /* First 8 bytes of SHA-256 of the cluster text. */
	uint64_t member_id;
	uint64_t leader_id; /* 0 = none */
	enum store_role role;
	/* Had contact with a leader within the last election timeout, and has once applied up to
	 * its commit index. */
	bool ready;
	/* The second condition of `ready`: this member has the store's data, though perhaps not
	 * the newest. */
	bool caught_up;
	bool is_disputed; /* See STORE_DISPUTE_ADVICE. */
	bool doubts_log;  /* It does not vote, since the end of its log may be missing. */
	uint32_t repairs; /* Those whose damaged files are still in its directory. */
	uint64_t term;
	uint64_t commit_index;
	uint64_t applied_index;
	uint64_t last_log_term, last_log_index; /* Only while there is no leader. */
	int64_t revision;
	int64_t compact_revision;
	int64_t live_bytes;
	int64_t used_bytes; /* Bytes of live and old revisions, which count against the quota. */
	int64_t quota_bytes;
	int64_t db_bytes; /* Size of the SQLite file. */
	int64_t db_bytes_used;
	int64_t keys;
	uint32_t key_generation; /* Of encryption at rest; 0: it has never been on. */
	bool removed;            /* Its Raft id is no longer a member. */
	bool has_diverged;       /* Other members have committed entries that contradict its own. */
	bool fell_behind;        /* It is not ready because its disk was full or stalled. */
	bool alarm_nospace;
	uint64_t alarm_member;
	struct store_member members[7];
	size_t member_count;
	uint64_t api_urls_digest; /* Changes with the members' api_url. */
};
/* "leader", "follower", "witness", "learner", "unformed" or "down", as this member sees it. */
const char *store_member_role(const struct store_status *st, const struct store_member *m);
size_t store_master_count(const struct store_status *st); /* Members that are no witness. */
/* Whether a majority of the voters besides the member `id` is connected. */
bool store_has_majority_without(const struct store_status *st, uint64_t id);
/* Copies the most recently published status; any thread, does not wait. */
void store_status_get(const struct store *s, struct store_status *ret);
/* Its state may be wrong, or far older than what it has served before. Any thread. */
bool store_is_unreliable(const struct store *s);
/* Called on `loop` after each change of role, leader, readiness, alarm or api_urls_digest. At most
 * one for each store and loop. */
void store_status_watch(struct store *s, struct loop *loop, void (*changed)(void *data),
			void *data);

/*
 * Sends bytes to all members that are connected now, without storing or repeating them: for data
 * that is replaced soon, such as measurements. Messages may be lost. Any thread; must not be called
 * after store_close.
 */
void store_broadcast(struct store *s, struct bytes payload);
/* The same for one member. Only this reaches a witness. */
void store_send(struct store *s, uint64_t member, struct bytes payload);
/* Calls received(data, payload) on the store's loop for each broadcast of another member. One for
 * each store; set on its loop or before the loop runs. */
void store_broadcast_watch(struct store *s, void (*received)(void *data, struct bytes payload),
			   void *data);

struct store_hash {
	struct loop *loop;
	int64_t revision; /* 0 = the newest */
	void (*done)(struct store_hash *h, const struct err *e, uint32_t hash, int64_t revision,
		     int64_t compact_revision);
	struct loop_job job;
	struct loop_post post;
	void *internal;
};
/* Hash over keys and values as of a revision. Equal on every member for equal revision and
 * compaction revision. */
void store_hash_submit(struct store *s, struct store_hash *h);

struct store_snapshot {
	struct loop *loop;
	/* The resulting file in the store's directory; the caller reads it and then calls
	 * store_snapshot_free. */
	void (*done)(struct store_snapshot *sn, const struct err *e);
	char path[512];
	int64_t size;
	uint8_t sha256[32];
	int64_t revision;
	struct loop_job job;
	struct loop_post post;
	void *internal;
};
void store_snapshot_submit(struct store *s, struct store_snapshot *sn);
void store_snapshot_free(struct store_snapshot *sn); /* Unlinks the file. */

/* Returns free pages of this member's database to the file system. */
struct store_defragment {
	struct loop *loop;
	void (*done)(struct store_defragment *d, const struct err *e);
	struct loop_post post;
	void *internal;
};
void store_defragment_submit(struct store *s, struct store_defragment *d);

struct store_transfer {
	struct loop *loop;
	uint64_t to; /* Raft id; 0 = any master */
	void (*done)(struct store_transfer *t, const struct err *e);
	struct loop_post post;
	void *internal;
};
/* NOT_LEADER on other members. */
void store_transfer_submit(struct store *s, struct store_transfer *t);

#endif
