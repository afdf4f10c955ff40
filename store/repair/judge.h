/* SPDX-License-Identifier: Apache-2.0 */
/* What a member concludes from the reports of the others (docs/internals/store/damage.md). Pure. */
#ifndef STORE_REPAIR_JUDGE_H
#define STORE_REPAIR_JUDGE_H

#include "base/mem.h"

/* The last entry of a log. */
struct log_end {
	uint64_t term, index;
};
/* "At least as up-to-date" of the Raft paper, section 5.4.1. */
bool log_end_reaches(struct log_end a, struct log_end b);

/* LEADER: its process has led the term in which this member has started, or a later one. */
enum log_report { LOG_UNREPORTED, LOG_OF_FOLLOWER, LOG_OF_LEADER };
enum state_comparison { STATE_UNCOMPARED, STATE_EQUAL, STATE_DIFFERENT };

/* What this process knows of another member. */
struct peer_knowledge {
	bool is_voter;
	bool is_awaited; /* It is connected, and had no time yet to report on the last difference. */
	enum log_report log;
	struct log_end log_end;
	enum state_comparison state;
	uint64_t
		state_index; /* EQUAL: of the last comparison. DIFFERENT: of the first difference. */
	uint64_t agreed_index; /* Its own result of judge_agreed_index. */
};

/*
 * For a member that may have lost the end of its log: whether a log with this end has every committed
 * entry that the member can have acknowledged. `peers` has at least the other voters.
 */
bool judge_log_is_complete(struct log_end end, const struct peer_knowledge *peers, size_t count,
			   bool knows_voters);

/* Whether this member and the voters that have reported their logs are a majority. */
bool judge_majority_has_reported(const struct peer_knowledge *peers, size_t count, bool is_voter);
/*
 * As judge_log_is_complete, if the member's last write was torn. A torn write was never acknowledged.
 * The accepted risk: the disk has lost an acknowledged write instead, and only absent voters have it.
 */
bool judge_torn_log_is_complete(struct log_end end, const struct peer_knowledge *peers,
				size_t count);

enum state_verdict {
	STATE_UNCONFIRMED,
	STATE_CONFIRMED, /* Another voter has it; if one differs, a majority has it. */
	STATE_DISPUTED,  /* A voter differs, and no majority is known. */
	STATE_OUTVOTED,  /* A majority has one other state. */
};
enum state_verdict judge_state(const struct peer_knowledge *peers, size_t count, bool is_voter);
/* UNVERIFIED: its database had no hash, as after an edit, and no master has agreed with it since. */
enum state_origin { ORIGIN_UNKNOWN, ORIGIN_VERIFIED, ORIGIN_UNVERIFIED };
/* For two masters that differ, and whose third voter is a witness. */
enum state_verdict judge_tie(enum state_origin own, enum state_origin other);
/* The last index at or after which a majority was seen with this member's state; 0: none. */
uint64_t judge_agreed_index(const struct peer_knowledge *peers, size_t count, bool is_voter,
			    uint64_t own_index);

#endif
