/* SPDX-License-Identifier: Apache-2.0 */
/* step: see judge.h. */
#include "store/repair/judge.h"

bool log_end_reaches(struct log_end a, struct log_end b)
{
	return a.term != b.term ? a.term > b.term : a.index >= b.index;
}

bool judge_log_is_complete(struct log_end end, const struct peer_knowledge *peers, size_t count,
			   bool knows_voters)
{
	bool reaches_all_voters = knows_voters;

	for (size_t i = 0; i < count; i++) {
		const struct peer_knowledge *p = &peers[i];
		bool reaches = p->log != LOG_UNREPORTED && log_end_reaches(end, p->log_end);

		if (reaches && p->log == LOG_OF_LEADER)
			return true;
		if (!reaches && p->is_voter)
			reaches_all_voters = false;
	}
	return reaches_all_voters;
}

bool judge_majority_has_reported(const struct peer_knowledge *peers, size_t count, bool is_voter)
{
	size_t voters = is_voter ? 1 : 0, reported = voters;

	for (size_t i = 0; i < count; i++) {
		voters += peers[i].is_voter;
		reported += peers[i].is_voter && peers[i].log != LOG_UNREPORTED;
	}
	return reported > voters / 2;
}

bool judge_torn_log_is_complete(struct log_end end, const struct peer_knowledge *peers,
				size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (peers[i].is_voter && peers[i].log != LOG_UNREPORTED &&
		    !log_end_reaches(end, peers[i].log_end))
			return false;
	}
	return true;
}

/* Both have applied the same log, so either state has every acknowledged write. */
enum state_verdict judge_tie(enum state_origin own, enum state_origin other)
{
	ASSERT(own != ORIGIN_UNKNOWN);
	if (other == ORIGIN_UNKNOWN || other == own)
		return STATE_DISPUTED;
	return own == ORIGIN_VERIFIED ? STATE_CONFIRMED : STATE_OUTVOTED;
}

enum state_verdict judge_state(const struct peer_knowledge *peers, size_t count, bool is_voter)
{
	size_t voters = is_voter ? 1 : 0, equal = 0, different = 0;
	uint64_t different_from = 0;
	bool others_agree = false;

	for (size_t i = 0; i < count; i++) {
		voters += peers[i].is_voter;
		if (!peers[i].is_voter || peers[i].state != STATE_DIFFERENT)
			continue;
		different++;
		others_agree |= peers[i].agreed_index >= peers[i].state_index;
		different_from = max(different_from, peers[i].state_index);
	}
	/* Equality before the difference proves nothing, but the next report is worth waiting for. */
	for (size_t i = 0; i < count; i++)
		equal += peers[i].is_voter && peers[i].state == STATE_EQUAL &&
			 (peers[i].is_awaited || peers[i].state_index >= different_from);
	ASSERT(equal + different + is_voter <= voters);
	if (different > voters / 2 && others_agree)
		return STATE_OUTVOTED;
	if (different > 0 && equal + is_voter <= voters / 2)
		return STATE_DISPUTED;
	return equal > 0 ? STATE_CONFIRMED : STATE_UNCONFIRMED;
}

static bool has_majority_from(const struct peer_knowledge *peers, size_t count, bool is_voter,
			      uint64_t index)
{
	size_t voters = is_voter ? 1 : 0, equal = voters;

	for (size_t i = 0; i < count; i++) {
		voters += peers[i].is_voter;
		equal += peers[i].is_voter && peers[i].state == STATE_EQUAL &&
			 peers[i].state_index >= index;
	}
	return equal > voters / 2;
}

uint64_t judge_agreed_index(const struct peer_knowledge *peers, size_t count, bool is_voter,
			    uint64_t own_index)
{
	uint64_t agreed = has_majority_from(peers, count, is_voter, own_index) ? own_index : 0;

	for (size_t i = 0; i < count; i++) {
		if (has_majority_from(peers, count, is_voter, peers[i].state_index))
			agreed = max(agreed, peers[i].state_index);
	}
	return agreed;
}
