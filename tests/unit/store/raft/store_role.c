/* SPDX-License-Identifier: Apache-2.0 */
/* Roles and majorities as member 1 sees them. */
#include "store/store.h"
#include "tests/lib/test.h"

/* A letter for each member: v(oter), l(earner) or w(itness), in upper case if it is reachable. */
static const struct store_status *make_status(const char *members, enum store_role role)
{
	static struct store_status st;

	st = (struct store_status){ .member_id = 1,
				    .leader_id = role == STORE_LEADER ? 1 : 2,
				    .role = role,
				    .member_count = strlen(members) };
	for (size_t i = 0; i < st.member_count; i++)
		st.members[i] = (struct store_member){ .id = i + 1,
						       .voter = strchr("lL", members[i]) == NULL,
						       .witness = strchr("wW", members[i]) != NULL,
						       .reachable = members[i] < 'a' };
	return &st;
}

TEST(store_role, each_member_has_a_word)
{
	static const struct {
		const char *members;
		enum store_role role;
		const char *words[4];
	} rows[] = {
		{ "vVWL", STORE_LEADER, { "leader", "follower", "witness", "learner" } },
		{ "vWvl", STORE_FOLLOWER, { "follower", "leader", "down", "down" } },
		{ "lVVw", STORE_LEARNER, { "learner", "leader", "follower", "down" } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct store_status *st = make_status(rows[i].members, rows[i].role);

		for (size_t k = 0; k < st->member_count; k++)
			CHECK_STR(store_member_role(st, &st->members[k]), rows[i].words[k]);
		CHECK_INT(store_master_count(st), 3);
	}
}

TEST(store_role, a_removal_must_leave_more_than_half_of_the_voters_reachable)
{
	static const struct {
		const char *members; /* The second is removed. */
		bool has_majority;
	} rows[] = { { "vv", true }, { "vvW", true },   { "vVv" },
		     { "vVvL" },     { "vVVvl", true }, { "lV" } };

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(
			store_has_majority_without(make_status(rows[i].members, STORE_FOLLOWER), 2),
			rows[i].has_majority);
}
