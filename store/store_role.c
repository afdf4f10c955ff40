/* SPDX-License-Identifier: Apache-2.0 */
/* Step: the roles of members in words. */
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
	if (m->id == st->member_id)
		return own_role(st->role);
	if (m->id == st->leader_id)
		return "leader";
	if (!m->reachable)
		return "down";
	return m->voter ? "follower" : "learner";
}
