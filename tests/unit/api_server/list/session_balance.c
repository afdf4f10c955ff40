/* SPDX-License-Identifier: Apache-2.0 */
/* How many agents a master sends to others. */
#include "api/server/session/session_balance.h"

#include <stdio.h>

#include "base/rand.h"
#include "tests/lib/test.h"

#define VALID_MS 5000

static uint32_t take_all(struct session_balance *b, uint64_t now_ms)
{
	uint32_t count = 0;

	while (session_balance_take(b, now_ms) != NULL)
		count++;
	return count;
}

TEST(session_balance, sends_a_share_of_a_large_difference)
{
	static const struct {
		uint32_t own, other, masters, moves;
	} table[] = {
		{ 0, 0, 3, 0 },       { 64, 0, 3, 0 },           { 65, 0, 3, 21 },
		{ 120, 0, 3, 40 },    { 120, 0, 5, 24 },         { 0, 5000, 3, 0 },
		{ 1700, 1530, 3, 0 }, { 1700, 1529, 3, 57 },     { 2500, 0, 3, 250 },
		{ 100, 0, 0, 50 },    { 100, UINT32_MAX, 3, 0 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct session_load load = { "m", table[i].other, table[i].masters };
		struct session_balance b = { 0 };

		session_balance_note(&b, table[i].own, &load, 0, VALID_MS);
		CHECK_INT(take_all(&b, 0), table[i].moves);
	}
}

TEST(session_balance, a_report_counts_until_the_next_one_or_until_it_expires)
{
	struct session_balance b = { 0 };

	session_balance_note(&b, 300, &(struct session_load){ "m", 0, 3 }, 1000, VALID_MS);
	CHECK_STR(session_balance_take(&b, 999 + VALID_MS), "m");
	CHECK(session_balance_take(&b, 1000 + VALID_MS) == NULL);
	session_balance_note(&b, 300, &(struct session_load){ "m", 0, 3 }, 9000, VALID_MS);
	session_balance_note(&b, 300, &(struct session_load){ "m", 300, 3 }, 9001, VALID_MS);
	CHECK(session_balance_take(&b, 9001) == NULL);
}

TEST(session_balance, ignores_invalid_names_and_more_masters_than_a_cluster_has)
{
	struct session_balance b = { 0 };
	char name[SESSION_BALANCE_NAME_MAX + 1] = "";
	const struct session_load load = { name, 0, 3 };

	session_balance_note(&b, 300, &load, 0, VALID_MS);
	memset(name, 'x', SESSION_BALANCE_NAME_MAX);
	session_balance_note(&b, 300, &load, 0, VALID_MS);
	CHECK_INT(take_all(&b, 0), 0);
	for (int i = 0; i < 100; i++) {
		snprintf(name, sizeof(name), "m%d", i);
		session_balance_note(&b, 300, &load, 0, VALID_MS);
	}
	CHECK_INT(take_all(&b, 0), SESSION_BALANCE_MASTERS * 100);
}

/* All masters report, then all agents move that are asked to. Returns how many. */
static uint32_t run_round(uint32_t *sessions, uint32_t masters)
{
	struct session_balance balances[5] = { 0 };
	uint32_t moves = 0;

	for (uint32_t from = 0; from < masters; from++) {
		const char name[] = { (char)('0' + from), '\0' };

		for (uint32_t to = 0; to < masters; to++) {
			if (to != from)
				session_balance_note(
					&balances[to], sessions[to],
					&(struct session_load){ name, sessions[from], masters }, 0,
					VALID_MS);
		}
	}
	for (uint32_t i = 0; i < masters; i++) {
		for (const char *to; (to = session_balance_take(&balances[i], 0)) != NULL;
		     moves++) {
			sessions[i]--;
			sessions[to[0] - '0']++;
		}
	}
	return moves;
}

TEST(session_balance, independent_masters_reach_the_average_and_stop)
{
	uint64_t seed = test_seed();

	for (int i = 0; i < 500; i++) {
		uint32_t masters = i % 2 == 0 ? 3 : 5, sessions[5], total = 0;
		int rounds = 0;

		for (uint32_t m = 0; m < masters; m++) {
			sessions[m] = rng_next_of_seed(&seed) % 3 == 0
					      ? 0
					      : (uint32_t)(rng_next_of_seed(&seed) % 5000);
			total += sessions[m];
		}
		while (run_round(sessions, masters) > 0)
			CHECK(++rounds < 20);
		for (uint32_t m = 0; m < masters; m++)
			CHECK(sessions[m] <= total / masters * 11 / 10 + 64);
	}
}
