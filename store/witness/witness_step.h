/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The decisions of a witness, and of masters about it (docs/internals/store/witness.md). Pure.
 *
 * A witness applies no keys, so it cannot make a snapshot. To bring a master up to date it keeps
 * the log from where the last master has stored it. When that becomes long, it keeps a snapshot of
 * the leader as a file instead, and the log after that.
 */
#ifndef STORE_WITNESS_WITNESS_STEP_H
#define STORE_WITNESS_WITNESS_STEP_H

#include "base/mem.h"
#include "store/repair/judge.h"

struct witness_log {
	uint64_t first, last;
	uint64_t masters_stored; /* Every master has the committed log up to here; 0 = unknown. */
	uint64_t snapshot;       /* Last entry of the snapshot that is kept; 0 = none. */
	uint64_t bytes;          /* Of the whole log, */
	uint64_t needed_bytes;   /* and of its part after masters_stored and snapshot. */
	bool disk_short;
};
struct witness_limits {
	/* Entries before masters_stored that stay, since a master votes before it has them all. */
	uint64_t trailing;
	uint64_t entries, bytes;         /* Above these a snapshot replaces the needed log. */
	uint64_t entries_max, bytes_max; /* Above these also needed entries are removed. */
};
struct witness_plan {
	uint64_t keep_from; /* The first entry that stays. */
	bool drop_snapshot;
	bool wants_snapshot;
};
struct witness_plan witness_plan_log(const struct witness_log *log,
				     const struct witness_limits *limits);

/*
 * Whether the leader sends the snapshot that the witness wants. It does not while the last master
 * has everything or is catching up, since a copy of the database costs the leader time.
 * `stored` is masters_stored now; the other two are from the witness's report.
 */
bool witness_gets_snapshot(uint64_t stored, uint64_t reported_stored, uint64_t reported_applied);

/*
 * Whether a witness that was asked for its vote starts an election itself: it cannot vote for a
 * master whose log is older than its own (Raft paper, section 5.4.1), and there may be no other.
 */
bool witness_must_campaign(bool knows_leader, struct log_end own, struct log_end candidate);

/*
 * The master to which a witness transfers its leadership, of the `count` ones that have its whole
 * log; 0 = none. They take turns after `tried`, since one may hang with its connection open, while
 * the answers of another keep the witness leader.
 */
uint64_t witness_pick_successor(const uint64_t *ids, size_t count, uint64_t tried);

#endif
