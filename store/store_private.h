/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The shared state of the store's wiring files: store.c, store_*.c, raft_loop.c, raft_send.c,
 * raft_snapshot.c, form_loop.c, forward_loop.c, read_loop.c, lease_remote.c, space.c, idle/ and witness/. Everything
 * belongs to the store's loop unless stated otherwise.
 *
 * During a loop iteration, messages, completed writes and requests arrive one by one and update
 * Raft, the log in memory, and queues. At the end of the iteration store_turn handles all of them
 * at once: propose, write, apply, publish, answer, notify.
 */
#ifndef STORE_STORE_PRIVATE_H
#define STORE_STORE_PRIVATE_H

#include <pthread.h>

#include "base/closing.h"
#include "base/heap.h"
#include "base/map.h"
#include "store/encryption/member.h"
#include "store/raft/election_pace.h"
#include "store/raft/form.h"
#include "store/raft/forward.h"
#include "store/raft/peer_codec.h"
#include "store/raft/read_round.h"
#include "store/raft/send_window.h"
#include "store/idle/idle_loop.h"
#include "store/repair/checks.h"
#include "store/store_internal.h"
#include "store/wal/wal.h"
#include "store/wal/wal_meta.h"

#define STORE_ELECTION_MS 250

struct snapshot_out;
struct snapshot_in;

struct store_peer {
	struct store *s;
	char name[CONF_NAME_MAX]; /* "": this place is free. */
	size_t number;            /* Index in s->form.peers. */
	bool up;
	uint64_t raft_id;         /* While connected. */
	bool witness;             /* Of the process with that id. */
	bool announced;           /* That process is reached at the address of its Hello. */
	char learned_address[64]; /* Precedes the configured and published one; "" = none. */
	struct store_report reported;
	unsigned silent_ticks; /* Calls of witness_count_silence since its last message. */
	uint64_t joining_ms;   /* When it last requested to join; 0 = never. */
	bool maybe_foreign;    /* Its Hello had a configuration without this member. */
	uint64_t seen_ms;      /* When it was last connected or a member. */
	struct send_window window;
	struct idle_peer idle;
	struct peer_checks checks;
	uint64_t heard_ms,
		heard_term;   /* Its last AppendEntries or answer to one, on this connection. */
	uint64_t sent_ms;     /* Last AppendEntries sent to it. */
	uint64_t sent_commit; /* Newest commit index sent to it. */
	uint16_t capacity;
	bool capacity_known;
	uint64_t stored_index; /* In its last answer that accepted an AppendEntries. */
	uint64_t kept_up_ms;   /* When it last stored more entries, or had all. */
	uint64_t offered_ms;   /* When entries were last sent to it. */
	/* Consecutive rejections that show that it lost acknowledged entries. */
	unsigned lost_tail;
	struct snapshot_out *snapshot;
	unsigned snapshot_failures; /* Since it connected, or last received one. */
	uint64_t snapshot_quiet_ms; /* Not before this time. */
};

/* ---- requests ---- */

enum pending_kind {
	PENDING_WRITE,
	PENDING_BARRIER,
	PENDING_READ,
	PENDING_REVISION,
	PENDING_LEASE,
	PENDING_HASH,
	PENDING_TIMELINE,
	PENDING_SNAPSHOT,
	PENDING_DEFRAGMENT,
	PENDING_TRANSFER,
	PENDING_FOREIGN_READ, /* A peer's ReadIndex. */
};

/* Progress of a write. */
enum write_place {
	WRITE_QUEUED,    /* Waiting to be proposed or forwarded. */
	WRITE_PROPOSED,  /* In our log or in a step, proposed by us as leader. */
	WRITE_FORWARDED, /* Sent to the leader. */
};

/* A pending request. Lives from the call until its callback has run. */
struct pending {
	struct store *s;
	enum pending_kind kind;
	void *request; /* struct store_write and so on; NULL for the store's own requests. */
	struct loop *loop;
	struct list link; /* In the queue of its kind, in the inbox or in delivering. */
	struct list all;  /* In s->all. */
	struct heap_node deadline;
	struct heap_node wait; /* Applied index or revision to wait for. */
	struct loop_post post;
	const struct err *err;
	struct err *error; /* Owned, unless err is static. */
	int64_t revision;

	/* WRITE */
	enum write_place place;
	uint64_t sequence; /* 0 = not yet in the window */
	uint64_t fence;
	uint64_t index; /* PROPOSED: index of its entry */
	uint64_t term;  /* and that entry's term */
	uint64_t sent_ms;
	uint32_t tries;
	struct store_result *result; /* A copy (result_copy.c). */
	size_t body_len;
	uint8_t *body; /* Packed Command without request id. */

	/* FOREIGN_READ */
	struct store_peer *peer;

	/* LEASE */
	struct store_lease_info lease;
	struct arena *arena;
};

/* A command in the leader's queue: from one of our own requests, a peer, or the leader itself. */
struct proposal {
	struct list link;
	struct store_peer *from; /* NULL: from the leader itself */
	uint64_t member;         /* Raft id of `from` when it sent the command. */
	uint64_t session;
	uint64_t sequence;
	size_t len;
	uint8_t data[]; /* Packed Command. */
};

#define STORE_WATCHERS_MAX 32
struct status_watcher {
	struct store *s;
	struct loop *loop;
	void (*changed)(void *data);
	void *data;
	struct loop_post post;
	bool posted;
};

/* Certificates for the server and client side of peer connections. */
struct store_identity {
	struct tls *server, *client;
};

/* Requests of callers; store_pending.c. Any thread may append to the inbox. */
struct store_requests {
	pthread_mutex_t inbox_lock;
	struct list inbox;
	bool inbox_posted;
	bool inbox_closed;
	struct loop_post inbox_post;
	int64_t count; /* Atomic. */
	int64_t bytes; /* Atomic. */
	struct list all;
	struct list delivering;
	struct heap deadlines;
	struct loop_timer deadline_timer;
	struct heap waiting_index;
	struct heap waiting_revision;
};

/* Cluster formation; form_loop.c. */
struct store_formation {
	struct form form;
	bool writing; /* The first entries are being written. */
	uint64_t tick_ms;
	uint64_t
		searched_index; /* The log was searched for addresses of members when it ended here. */
};

/* Writes; forward_loop.c. */
struct store_forward {
	struct forward_window window;
	struct list queue; /* Own writes in state QUEUED. */
	size_t queue_bytes;
	struct list forwarded; /* Oldest first. */
	struct list proposed;  /* By index. */
	struct list proposals; /* Commands of peers and of the leader itself. */
	size_t proposal_bytes;
	size_t internal_count; /* How many of them are the leader's own. */
	/* The leader refused our commands: do not send before this time. */
	uint64_t hold_ms;
};

/* Linearizable reads; read_loop.c. */
struct store_reads {
	struct read_round round;
	struct list waiting;  /* Waiting for the next round or ReadIndex request. */
	struct list in_round; /* Leader: reads of the current round. */
	struct list sent;     /* Follower: reads of the current ReadIndex request. */
	uint64_t sequence;
	uint64_t sent_ms;
};

/* Lease requests; lease_remote.c. */
struct store_leases {
	struct loop_timer timer;
	struct list waiting; /* Waiting for the leader's answer. */
	struct list sent;
	uint64_t sequence;
};

/* Disk space; space.c. */
struct store_space {
	int64_t disk_free;
	int64_t disk_total;
	int64_t reserve_bytes;
	int64_t held_bytes; /* Blocks beyond the end of the database, which no other file can take. */
	uint16_t capacity;
	uint64_t changed_ms;     /* When the capacity last became 0, or more than 0. */
	uint64_t checked_commit; /* The leader's commit index at the last space_check_lag. */
	bool fell_behind;        /* Because of its disk, and has not caught up since. */
};

/* The status for other threads; store_status.c. */
struct store_publication {
	pthread_mutex_t lock;
	struct store_status status;
	struct status_watcher watchers[STORE_WATCHERS_MAX];
	size_t watcher_count;
	bool dirty;
	bool urgent;
	bool is_unreliable; /* Atomic. */
	uint64_t published_ms;
};

/* Operators' requests and periodic work; store_maintenance.c. */
struct store_upkeep {
	uint64_t tick_ms;
	uint64_t member_info_ms; /* Do not publish this member's description again before. */
	int64_t compact_sent;
	struct list transfers;
	struct list defragments;
	uint64_t snapshot_number;
	uint32_t repairs;   /* See struct store_status. */
	unsigned snapshots; /* Snapshots being made for operators. */
};

/* Timers and the last seen role of Raft; raft_loop.c. */
struct store_raft {
	struct loop_timer timer;
	uint64_t timer_due_ms;
	uint64_t last_timeout_ms;
	struct loop_later turn;
	bool leading;
	bool waited_for_input; /* The timer was started again, since it fired after a stall. */
	uint32_t election_ms;  /* The timeout in use, from `pace`. */
	struct election_pace pace;
	uint64_t hurried_until_ms; /* Use short election timers until then; 0 = no. */
	uint64_t conf_index;       /* From the newest applied configuration. */
	uint64_t durable_requested_ms;
};

/* The certificates of a witness, as last read; witness_identity.c. */
struct witness_files {
	uint64_t inspect_ms; /* When they are read again. */
	uint64_t ca_id;
	int64_t expires_s;
	bool of_earlier_ca;
	bool due;
};

/* The files in witness/. */
struct store_witness {
	/* On a witness: */
	uint64_t masters_stored;        /* See struct witness_log. */
	struct state_snapshot snapshot; /* The one that is kept for masters; index 0 = none. */
	struct witness_files files;
	uint64_t successor; /* Of its last transfer of leadership. */
	bool removed;
	/* On a master: it issues no further certificate before this time. */
	uint64_t sign_ms;
};

struct store {
	/* Copied from the configuration. */
	struct arena arena;
	struct store_config config;
	uint64_t cluster_id;
	struct loop *loop;
	struct store_environment environment;
	struct disk *disk;
	struct transport *transport;
	struct store_identity identity; /* NULL in a simulation. */

	struct wal_meta meta;
	struct wal *wal;
	struct state *state;
	struct raft_core *core;                    /* NULL until the cluster is formed. */
	struct store_peer peers[CONF_MEMBERS_MAX]; /* Without this member. */
	size_t peer_count;
	/* See store_addresses.h; NULL: configured addresses hold. */
	void (*on_address)(void *data, const char *name, const char *address);
	void *on_address_data;
	struct arena scratch; /* For one message or one entry. */
	struct buf packed;    /* For one message. */
	struct {
		void (*received)(void *data, struct bytes payload); /* NULL: none. */
		void *data;
	} broadcast;

	struct member_encryption encryption;

	bool failed;
	bool stopping;
	struct closing closing;
	uint64_t closing_ms;
	enum {
		CLOSE_NOT,
		CLOSE_IDLE,
		CLOSE_TRANSFER,
		CLOSE_STATE,
		CLOSE_LOG,
		CLOSE_TRANSPORT,
		CLOSE_DONE
	} close_step;
	bool state_stopped;
	/* Answers being delivered to other loops, where they will read the state; atomic. The
	 * state is closed when there are none left. */
	uint32_t reads_delivering;
	struct loop_post close_post;

	uint64_t applied;
	uint64_t floor;  /* Leader: reads wait until this index is committed. */
	uint64_t leader; /* As seen at the end of the last iteration. */
	uint64_t leader_term;
	uint64_t contact_ms; /* When a leader was last known. */
	bool contact_lost;
	uint64_t watches_end_ms; /* Without contact until then, watches end; 0 = they have. */
	bool caught_up;          /* Has once applied up to the leader's commit index. */
	bool has_replayed;       /* The start has brought the state to the last write of the log. */
	/* Leadership was given up because of a stuck disk: do not repeat before this time. */
	uint64_t stall_ms;
	struct conf applied_conf;

	/* Timer for slow work and retries. */
	struct loop_timer tick;
	bool tick_skipped;    /* The last one came late and did not check the contact. */
	uint64_t tick_due_ms; /* 0 before the first one. */

	/* raft_snapshot.c */
	unsigned snapshots_out;
	struct snapshot_in *snapshot_in; /* NULL: none is being installed. */

	struct store_requests requests;
	struct store_formation formation;
	struct store_forward forward;
	struct store_reads read;
	struct store_leases lease;
	struct store_space space;
	struct store_publication publication;
	struct store_upkeep maintenance;
	struct store_raft raft;
	struct store_witness witness;
	struct store_idle idle;
	struct store_checks checks;
	struct store_scrub scrub;
};

/* The member cannot continue: ends the process, or informs the simulation. Owns e. */
void store_fail(struct store *s, struct err *e);
struct err *store_config_check(const struct store_config *c) MUST_CHECK;
bool store_disk_stalls(const struct store *s);
/* In each turn: heartbeats and ticks are rarer while the store is idle. */
void store_pace(struct store *s);

/* ---- store_identity.c ---- */
struct err *identity_open(const struct store_config *c, uint64_t raft_id,
			  struct store_identity *ret) MUST_CHECK;
struct err *identity_reload(struct store_identity *id) MUST_CHECK; /* Reads its files again. */
void identity_close(struct store_identity *id);

/* ---- raft_loop.c ---- */
void raft_loop_init(struct store *s);
/* Applies the entries that the log knows to be committed. Before raft_loop_start. */
struct err *raft_loop_replay(struct store *s) MUST_CHECK;
/* Starts Raft from the contents of log and state. */
struct err *raft_loop_start(struct store *s) MUST_CHECK;
void raft_loop_receive(struct store *s, struct raft_rpc *rpc, bool quiet);
void raft_loop_written(struct store *s, uint64_t index);
/* Handles the effects of a Raft step; owns e. False: the step failed or was refused. */
bool raft_loop_handle(struct store *s, struct err *e, const struct raft_fx *fx);
void raft_loop_turn(struct store *s); /* Schedules store_turn for the end of this loop iteration. */
void raft_loop_arm(struct store *s);
void raft_loop_compact(struct store *s);
/* Removes the entries before `first` if the state has them durably; else asks for that. */
void raft_loop_compact_before(struct store *s, uint64_t first);
void raft_loop_leader_gone(struct store *s);
void raft_loop_campaign(struct store *s);     /* A witness starts an election at once. */
void raft_loop_pace(struct store *s);         /* Periodic: takes the timeout of s->raft.pace. */
void raft_loop_applied_jump(struct store *s); /* A snapshot was installed. */
static inline bool store_leads(const struct store *s)
{
	return s->core != NULL && raft_core_role(s->core) == RAFT_ROLE_LEADER;
}

/* Whether this member leads and has the state to answer requests. */
static inline bool store_serves_as_leader(const struct store *s)
{
	return store_leads(s) && !s->config.witness;
}

/* Then it neither shows its state nor proposes anything that follows from it. */
static inline bool store_is_disputed(const struct store *s)
{
	return s->checks.verdict == STATE_DISPUTED;
}

static inline bool store_doubts_log(const struct store *s)
{
	return s->checks.doubt != DOUBT_NONE;
}

/* Not even to a client that accepts an old state. */
static inline bool store_hides_state(const struct store *s)
{
	return store_is_disputed(s) || s->checks.standing != STANDING_MEMBER;
}

/* It would never learn the result of a request, or might answer wrongly. */
static inline bool store_refuses_requests(const struct store *s)
{
	return s->space.fell_behind || store_hides_state(s);
}

/* ---- raft_send.c ---- */
/* The term of an entry in the log, or of the one before it; 0 = unknown. */
uint64_t raft_log_term(const struct store *s, uint64_t index);
void raft_send(struct store *s, const struct raft_rpc *rpc);
void raft_send_more(struct store *s, struct store_peer *p);
void raft_send_hints(struct store *s);
bool raft_send_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);
struct store_peer *store_peer_by_id(struct store *s, uint64_t raft_id);
struct store_peer *store_peer_by_name(struct store *s, const char *name);

/* ---- store_addresses.c ---- */
void peer_addresses_up(struct store *s, struct store_peer *p, const char *address);
void peer_addresses_message(struct store *s, const Tripod__Peer__PeerAddress *m);

/* ---- store_peer_set.c ---- */
void peer_set_init(struct store *s); /* The configured ones. */
const char *peer_set_own_address(const struct store *s);
/* Returns the peer; NULL: there are too many. */
struct store_peer *peer_set_add(struct store *s, const char *name, const char *address);
/* Where a member is reached; borrowed from configuration or state. NULL: unknown. */
const char *peer_set_address(const struct store *s, const struct conf_member *m);
/* Connects to this member from now on; adds it if it is no peer yet. */
void peer_set_connect(struct store *s, const char *name, const char *address);
/* The peer has connected, and has this address in its Hello. */
void peer_set_announce(struct store *s, struct store_peer *p, const char *address);
/* Brings the peers in line with the members of the cluster. To be called about once a second. */
void peer_set_tick(struct store *s);

/* ---- store_peers.c ---- */
extern const struct transport_events store_transport_events;

/* ---- raft_snapshot.c ---- */
void raft_snapshot_send(struct store *s, struct store_peer *p);
void raft_snapshot_received(void *data, const char *peer, struct bytes header, const char *path);
/* Lowest index after which a running transfer continues; UINT64_MAX = none. */
uint64_t raft_snapshot_needed(const struct store *s);
void raft_snapshot_free(struct store *s);

/* ---- form_loop.c ---- */
void form_loop_init(struct store *s);
void form_loop_up(struct store *s, struct store_peer *p, const Tripod__Peer__Hello *hello);
void form_loop_down(struct store *s, struct store_peer *p);
void form_loop_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);
void form_loop_tick(struct store *s);
void form_loop_written(struct store *s, uint64_t index);
/* A configuration was applied. */
void form_loop_configuration(struct store *s, const struct conf *c);
void form_loop_hello(struct store *s);
bool form_loop_was_removed(struct store *s, const char *name); /* See STORE_REMOVED_PREFIX. */
void membership_tick(struct store *s);
/* Begins a transfer of leadership. False: no other master that votes is connected, or Raft refuses. */
bool membership_hand_over(struct store *s);

/* ---- store_pending.c ---- */
struct pending *pending_new(struct store *s, enum pending_kind kind, void *request,
			    struct loop *loop);
/* Passes a request from any thread to the store's loop. */
void pending_submit(struct pending *p, uint64_t timeout_ms);
/* On the store's loop: removes the request from its queue and delivers the answer. */
void pending_answer(struct pending *p, const struct err *e);
void pending_wait_applied(struct pending *p, uint64_t index); /* pending_ready is called then. */
void pending_wait_revision(struct pending *p, int64_t revision);
void pending_release_waiting(struct store *s); /* After state_publish. */
void pending_fail_all(struct store *s, const struct err *e);
void pending_free_all(struct store *s);
void pending_init(struct store *s);

/* ---- result_copy.c: pure ---- */
struct store_result *result_copy(const struct store_result *r);
void result_copy_free(struct store_result *r);

/* ---- forward_loop.c ---- */
void forward_submit(struct store *s, struct pending *p);
void forward_turn(struct store *s);
void forward_after_apply(struct store *s);
void forward_leader_changed(struct store *s);
void forward_again(struct store *s); /* Commands sent to the leader may be lost: send them again. */
void forward_tick(struct store *s);
void forward_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);
void forward_result(void *data, uint64_t sequence, const struct store_result *result);
void forward_remove(struct store *s, struct pending *p);
void forward_free(struct store *s);
/* Proposes a command of the leader itself. */
void forward_internal(struct store *s, const Tripod__Log__Command *command);
/* Submits a command of this member with a request id. */
void forward_own(struct store *s, const Tripod__Log__Command *command);

/* ---- read_loop.c ---- */
void read_submit(struct store *s, struct pending *p);
void read_turn(struct store *s);
void read_tick(struct store *s);
void read_leader_changed(struct store *s);
void read_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);
void read_ready(struct pending *p); /* Its index is applied. */
void read_answer(struct pending *p);
void read_deliver_range(struct pending *p);

/* ---- lease_remote.c ---- */
void lease_submit(struct store *s, struct pending *p);
void lease_turn(struct store *s);
/* The read round after the leader's answer has succeeded. */
void lease_confirmed(struct store *s, struct pending *p);
void lease_tick(struct store *s);
void lease_leader_changed(struct store *s);
void lease_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);

/* broadcast.c */
void broadcast_message(struct store *s, const Tripod__Peer__Broadcast *m);
void lease_init(struct store *s);

/* ---- store_maintenance.c ---- */
void store_maintenance(struct store *s, struct pending *p);
void store_maintenance_deliver(struct pending *p);
void store_maintenance_tick(struct store *s);
void store_maintenance_leader_changed(struct store *s);

/* ---- space.c ---- */
void space_check(struct store *s);          /* To be called about once a second. */
bool space_is_short(const struct store *s); /* Puts may have to be refused: check the state. */
/* The disk is full, except for the blocks that the database holds. */
bool space_is_only_held(const struct store *s);
void space_alarm(struct store *s);
/* Once a second: a member that cannot follow for lack of space stops serving clients. */
void space_check_lag(struct store *s);
void space_hand_over(struct store *s); /* On the leader, after space_check. */
bool space_peer_is_full(const struct store_peer *p);
bool space_for_copy(const struct store *s);
/* Whether a received snapshot of this size can be installed. Checks the disk. */
bool space_to_install(struct store *s, int64_t bytes);

/* ---- witness/witness_loop.c ---- */
bool witness_is(const struct store *s, uint64_t id);
bool witness_takes_part(const struct store *s); /* This member is one, or is connected to one. */
bool witness_is_needed(struct store *s); /* On a master: the connected masters are no majority. */
void witness_message(struct store *s, struct store_peer *p, const Tripod__Peer__Message *m);
/* On a witness: */
void witness_count_silence(struct store *s); /* Once a second, on masters too. */
void witness_tick(struct store *s);          /* To be called about once a second. */
void witness_vote_requested(struct store *s, const struct raft_rpc *rpc); /* After Raft's step. */
void witness_hand_over(struct store *s);     /* In each iteration in which it leads. */
uint64_t witness_keep_from(struct store *s); /* The first entry that stays in the log. */
void witness_log_removed(struct store *s);   /* After a compaction. */

/* ---- witness/witness_dir.c ---- */
/* On every member, after the metadata are read. CONFLICT: the directory is of the other role. */
struct err *witness_dir_check(struct store *s) MUST_CHECK;
struct err *witness_snapshot_open(struct store *s) MUST_CHECK;
/* Makes the received file `name` the snapshot that is kept. An error refuses it. */
struct err *witness_snapshot_keep(struct store *s, const char *name, uint64_t index) MUST_CHECK;
struct err *witness_snapshot_drop(struct store *s) MUST_CHECK;

/* ---- witness/witness_identity.c: bytes of the messages are in s->scratch ---- */
void witness_identity_report(struct store *s, bool to_leader, Tripod__Peer__WitnessReport *report);
void witness_identity_answer(struct store *s, const struct store_peer *p,
			     const Tripod__Peer__WitnessReport *report,
			     Tripod__Peer__WitnessAnswer *answer);
void witness_identity_receive(struct store *s, const Tripod__Peer__WitnessAnswer *answer);

/* ---- store_status.c ---- */
void status_end_watches(struct store *s); /* When it begins to refuse requests. */
void status_publish(struct store *s);
bool status_is_delivered(struct store *s); /* No notification of a status change is pending. */
void status_init(struct store *s);

/* Errors of requests, with the texts of store/store.h. */
extern struct err store_err_no_leader, store_err_timeout, store_err_too_many, store_err_no_space,
	store_err_future, store_err_fenced, store_err_closed, store_err_too_large;

#endif
