/* SPDX-License-Identifier: Apache-2.0 */
/* How a running member checks itself (docs/internals/store/damage.md). On the store's loop. */
#ifndef STORE_REPAIR_CHECKS_H
#define STORE_REPAIR_CHECKS_H

#include "store/database/database.h"
#include "store/raft/peer_codec.h"
#include "store/repair/standing.h"
#include "store/repair/terms.h"

struct store;
struct store_peer;

#define RECENT_HASHES 2048

struct peer_checks {
	struct peer_knowledge known;
	uint64_t hash_index; /* Of a hash that is still to be compared; 0 = none. */
	uint32_t hash;
	enum state_origin origin;
	/* Of the present connection: */
	bool has_history; /* A report with one has arrived. */
	struct peer_history history;
	char address[64]; /* In its Hello. */
};

/* Whether the log may lack acknowledged entries at its end. */
enum log_doubt {
	DOUBT_NONE,
	DOUBT_LOST,            /* No torn write explains it, so no wait ends. */
	DOUBT_AWAITS_MAJORITY, /* Too few voters are connected for an election. */
	DOUBT_AWAITS_ABSENT,   /* Until `torn_from_ms`. */
	DOUBT_TAKEN_AS_TORN,
};

struct store_checks {
	enum log_doubt doubt;
	uint64_t torn_from_ms;
	enum standing standing;
	struct log_point applied; /* As last reported. */
	struct terms terms;
	enum state_origin origin;
	uint64_t first_term; /* At the start of this process. */
	uint64_t led_term;   /* The last one that this process has led; 0 = none. */
	enum state_verdict verdict;
	bool inherits_dispute;        /* From an earlier process, whose comparisons are lost. */
	uint64_t opponent_id;         /* Of that dispute; 0: unknown. */
	uint64_t unconfirmed_from_ms; /* Since when readiness waits for a comparison; 0 = not. */
	uint64_t awaits_until_ms;     /* After a difference: the reports of the other masters. */
	uint64_t reported_ms;
	/* Of the state after these entries, by index modulo their number; 0 = unknown. */
	uint64_t first_hashed, last_hashed;
	uint32_t hashes[RECENT_HASHES];
};

/* ---- reports.c ---- */
struct err *reports_open(struct store *s) MUST_CHECK; /* Before the log is written. */
void reports_peer_up(struct store_peer *p, uint64_t raft_id, const Tripod__Peer__Hello *hello);
void reports_applied(struct store *s); /* After each entry and snapshot. */
void reports_tick(struct store *s);
void reports_message(struct store *s, struct store_peer *p, const Tripod__Peer__Report *report);
void reports_ask(struct store *s, struct store_peer *p); /* Exchanges reports with it now. */
void reports_announce_leader(struct store *s); /* Before its first entries, which wait for it. */
/* Ends the process. The next start sets the files aside, although they may be intact. */
void reports_give_up_files(struct store *s, const char *reason);
/* False: Raft must not get this message, since a vote or entry could lose an acknowledged write. */
bool reports_admit(struct store *s, const struct raft_rpc *rpc);
/* False while the state may be wrong: its copy would count as a second opinion. */
bool reports_allow_snapshot(const struct store *s);
/* For a member that has caught up: whether it may become ready. Asks the others if not. */
bool reports_confirm_state(struct store *s);

/* ---- key_list.c ---- */
struct err *key_list_write(struct store *s) MUST_CHECK; /* Blocks. */

/* ---- points.c ---- */
void points_load(struct store *s);
void points_save(struct store *s); /* Before entries leave the log. */
struct log_point points_find(struct store *s, uint64_t index);

/* ---- standing_loop.c ---- */
struct err *standing_open(struct store *s) MUST_CHECK;
/* After the replay of the log. CORRUPT: the Raft id is that of another member. */
struct err *standing_check_own_id(const struct store *s) MUST_CHECK;
/* The same for a peer. */
bool standing_refuses_id(struct store *s, const struct store_peer *p, uint64_t raft_id);
void standing_describe(struct store *s, const struct store_peer *p, Tripod__Peer__History *ret);
void standing_receive(struct store *s, struct store_peer *p, const Tripod__Peer__History *h);
bool standing_contradicts(const struct store_peer *p); /* Then only its reports are read. */
bool standing_admit(struct store *s, struct store_peer *p, const struct raft_rpc *rpc);
void standing_check(struct store *s); /* Periodic, and after each report. */

/* ---- rebuild.c ---- */
/* As store_fail, for an error of the database. After damage, it first saves the state from memory. */
void rebuild_and_fail(struct store *s, struct err *e);
/* After the log was opened. CORRUPT: an earlier process has saved more than the files have. */
struct err *rebuild_check_unneeded(struct store *s) MUST_CHECK;

/* ---- scrub.c ---- */
struct store_scrub {
	enum { SCRUB_PAUSED, SCRUB_BETWEEN_SLICES, SCRUB_IN_SLICE, SCRUB_SAVING_STATE } step;
	uint64_t until_ms;          /* PAUSED, SAVING_STATE */
	uint64_t device_ms;         /* When the last pass began that has bypassed the page cache. */
	bool from_device;           /* This pass does. */
	uint64_t entry, last_entry; /* What this pass still reads of the log. */
	struct database_scrub database;
	struct database_job job;
	struct err *error;
	/* Closing a descriptor of state.db would release SQLite's locks, so this one stays open. */
	struct disk_file *database_file;
};
struct err *scrub_open(struct store *s) MUST_CHECK;
void scrub_tick(struct store *s); /* To be called about once a second. */
void scrub_free(struct store *s); /* After the state is closed. */

#endif
