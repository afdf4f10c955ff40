/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether a member belongs to the cluster that its peers have, by its Raft id and by its log
 * (docs/internals/store/damage.md). Pure.
 */
#ifndef STORE_REPAIR_STANDING_H
#define STORE_REPAIR_STANDING_H

#include "store/raft/raft_conf.h"
#include "store/repair/judge.h"

/* Index and term do not identify an entry, since a majority that was rolled back repeats both. */
struct log_point {
	uint64_t term, index;   /* Term 0: unknown. */
	uint32_t checksum;      /* Of the last commands up to it; 0 = unknown. */
	uint32_t term_checksum; /* Of the first entries of its term; 0 = unknown. */
};

/* What a log has in place of another member's committed entry. A higher value overrules a lower one. */
enum history_match {
	HISTORY_UNASKED,
	HISTORY_MISSING,  /* Nothing, or another entry that is not committed. */
	HISTORY_UNPROVEN, /* Nothing contradicts it, but a log is compacted there. */
	HISTORY_PRESENT,
	HISTORY_CONTRADICTED,
};
/* `own` is at the index of `committed`. */
enum history_match history_compare(struct log_point committed, struct log_point own,
				   struct log_end applied);

/* A Raft id in a configuration. REPLACED: another id has the name and address of its member. */
enum member_listing { MEMBER_LISTED, MEMBER_UNLISTED, MEMBER_REPLACED };

/* What a peer has reported on the present connection. */
struct peer_history {
	enum history_match match;    /* Its log, for what this member has applied. */
	enum member_listing listing; /* Of this member. */
	uint64_t leading_term;       /* 0: it does not lead. */
	uint64_t conf_index;
	struct log_point applied;
	bool is_member; /* By the configuration of this member. */
};
/* Adds a report to what is known. `term` is the current one of this member. */
void history_learn(struct peer_history *known, struct peer_history report, uint64_t term);

/* Only a MEMBER serves clients. */
enum standing {
	STANDING_MEMBER,
	STANDING_RETIRED,   /* Its id is in the cluster no longer. */
	STANDING_CONTESTED, /* It and a peer have each committed what the other lacks. */
	STANDING_DIVERGED,  /* The same, and that peer leads. */
	STANDING_REPLACED,  /* Retired, and the leader has all its writes: it joins again. */
};

enum leader_contact {
	CONTACT_LEADER,   /* It follows or leads other voters. */
	CONTACT_ALONE,    /* It is the only voter, so it leads whatever the others say. */
	CONTACT_ELECTION, /* No leader, but not for long yet. */
	CONTACT_LOST,
};
struct standing_view {
	enum standing standing;
	enum leader_contact contact;
	bool has_joined; /* It does not ask to be added. */
	bool is_listed; /* Else its state is from before it was added, or from after its removal. */
	uint64_t term, applied, conf_index;
	const struct peer_history *peers; /* The connected ones. */
	size_t count;
};
enum standing standing_step(const struct standing_view *v);

/* Whether Raft may get a message of a peer. `can_change_log`: it is of a current leader. */
bool standing_admits(enum standing own, enum history_match match, bool can_change_log);

/* The member whose Raft id one with this name has taken; NULL: none. */
const struct conf_member *standing_find_owner(const struct conf *conf, uint64_t id,
					      const char *name);

#endif
