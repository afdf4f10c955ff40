/* SPDX-License-Identifier: Apache-2.0 */
/* step: the roles of members in words, and their numbers. */
#include "store/store.h"

static const char *own_role(enum store_role role)
{
	switch (role) {
	case STORE_LEADER:
		return "leader";
	case STORE_LEARNER:
		return "learner";
	case STORE_FOLLOWER:
	case STORE_CANDIDATE:
		return "follower";
	case STORE_UNFORMED:
		return "unformed";
	}
	return "";
}

const char *store_member_role(const struct store_status *st, const struct store_member *m)
{
	if (m->id == st->member_id && st->has_diverged)
		return "diverged";
	if (m->witness && m->voter && m->reachable && m->id != st->leader_id)
		return "witness";
	if (m->id == st->member_id)
		return own_role(st->role);
	if (m->id == st->leader_id)
		return "leader";
	if (!m->reachable)
		return "down";
	return m->voter ? "follower" : "learner";
}

size_t store_master_count(const struct store_status *st)
{
	size_t n = 0;

	for (size_t i = 0; i < st->member_count; i++)
		n += !st->members[i].witness;
	return n;
}

bool store_has_majority_without(const struct store_status *st, uint64_t id)
{
	size_t voters = 0, there = 0;

	for (size_t i = 0; i < st->member_count; i++) {
		const struct store_member *m = &st->members[i];

		if (m->id == id || !m->voter)
			continue;
		voters++;
		there += m->reachable || m->id == st->member_id;
	}
	return there * 2 > voters;
}
