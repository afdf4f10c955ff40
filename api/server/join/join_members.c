/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: which masters and witnesses are admitted. A machine with the name of a member that is down
 * replaces it.
 */
#include "api/server/join/join_members.h"

static const struct store_member *find_member(const struct store_status *st, const char *name)
{
	for (size_t i = 0; i < st->member_count; i++) {
		if (strcmp(st->members[i].name, name) == 0)
			return &st->members[i];
	}
	return NULL;
}

static struct err *check_name(const struct store_status *st, const char *name, bool witness)
{
	const struct store_member *known = find_member(st, name);

	/* A token for a witness must not remove a master. */
	if (known != NULL && (known->reachable || (witness && !known->witness)))
		return err_new(ERR_CONFLICT, "the cluster has a %s '%s': choose another --name",
			       known->witness ? "witness" : "master", name);
	if (known == NULL && st->member_count >= ARRAY_SIZE(st->members))
		return err_new(ERR_CONFLICT, "the cluster has %zu masters, more are not supported",
			       st->member_count);
	return NULL;
}

struct err *join_check_master(const struct store_status *st, const char *name)
{
	return check_name(st, name, false);
}

struct err *join_check_witness(const struct store_status *st, const char *name)
{
	size_t masters = 0;

	TRY(check_name(st, name, true));
	for (size_t i = 0; i < st->member_count; i++) {
		const struct store_member *m = &st->members[i];

		if (!m->voter)
			continue;
		if (m->witness && strcmp(m->name, name) != 0)
			return err_new(ERR_CONFLICT,
				       "the cluster has the witness '%s', and cannot have two: "
				       "remove it first, or replace it with '--name %s' while it "
				       "is down",
				       m->name, m->name);
		masters += !m->witness;
	}
	return masters >= 2 ? NULL
			    : err_new(ERR_CONFLICT,
				      "the cluster has one master, which a witness would only "
				      "slow down: add a second master first");
}
