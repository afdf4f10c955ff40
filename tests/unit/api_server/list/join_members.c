/* SPDX-License-Identifier: Apache-2.0 */
/* api/server/join/join_members.h: which masters and witnesses are admitted. */
#include "api/server/join/join_members.h"

#include <ctype.h>

#include "tests/lib/test.h"

/*
 * A member for each letter, which is its name: w is the witness, l is a learner.
 * Upper case: it is down.
 */
static struct store_status status_of(const char *letters)
{
	struct store_status st = { 0 };

	for (const char *c = letters; *c != '\0'; c++) {
		char name = (char)tolower(*c);

		st.members[st.member_count++] = (struct store_member){ .name = { name },
								       .voter = name != 'l',
								       .reachable = name == *c,
								       .witness = name == 'w' };
	}
	return st;
}

static void check_answer(struct err *e, const char *want)
{
	const char *got = e != NULL ? e->message : "admitted";

	CHECK_STR(strstr(got, want) != NULL ? want : got, want);
	err_free(e);
}

TEST(join_members, one_witness_joins_two_or_more_masters)
{
	static const struct {
		const char *members, *name, *want;
	} cases[] = {
		{ "ab", "x", "admitted" },
		{ "abC", "x", "admitted" },
		{ "a", "x", "add a second master first" },
		{ "al", "x", "add a second master first" },
		{ "abw", "x", "has the witness 'w', and cannot have two" },
		{ "abW", "x", "has the witness 'w', and cannot have two" },
		{ "abw", "w", "has a witness 'w': choose another --name" },
		{ "abW", "w", "admitted" },
		{ "abC", "c", "has a master 'c': choose another --name" },
		{ "abcdefg", "x", "more are not supported" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct store_status st = status_of(cases[i].members);

		check_answer(join_check_witness(&st, cases[i].name), cases[i].want);
	}
}

TEST(join_members, a_master_takes_only_the_name_of_a_member_that_is_down)
{
	static const struct {
		const char *members, *name;
		const char *want;
	} cases[] = {
		{ "ab", "c", "admitted" },
		{ "aw", "c", "admitted" },
		{ "abw", "b", "has a master 'b': choose another --name" },
		{ "aBw", "b", "admitted" },
		{ "abW", "w", "admitted" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		const struct store_status st = status_of(cases[i].members);

		check_answer(join_check_master(&st, cases[i].name), cases[i].want);
	}
}
