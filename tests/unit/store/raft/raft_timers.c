/* SPDX-License-Identifier: Apache-2.0 */
/* When the timers of Raft are due. An election timeout T is drawn from T to 2 T (Raft paper, section 5.2). */
#include "store/raft/election_pace.h"
#include "store/raft/raft_core.h"
#include "tests/lib/test.h"

#define START_MS 10000

/* One of two voters, with timeouts of 250 ms and 50 ms. */
static struct raft_core *start_follower(bool witness)
{
	const struct conf two = { { { 1, CONF_VOTER, "a" }, { 2, CONF_VOTER, "b" } }, 2 };
	struct log_entry entry = { .term = 1, .kind = WAL_CHANGE, .data = conf_encode(&two) };
	struct raft_core *c =
		raft_core_new(&(struct raft_core_config){ 1, "a", 250, 50, 7, witness });
	struct raft_fx fx;

	raft_core_now(c, START_MS);
	CHECK_OK(raft_core_start(c, 1, 0, &(struct raft_marker){ 0 }, 1, &entry, 1, &fx));
	blob_unref(entry.data);
	return c;
}

static bool is_due(const struct raft_core *c, uint64_t from_ms, uint64_t timeout_ms)
{
	return raft_core_deadline(c) >= from_ms + timeout_ms &&
	       raft_core_deadline(c) <= from_ms + 2 * timeout_ms;
}

TEST(raft_timers, a_short_timeout_lasts_until_it_is_ended)
{
	struct raft_core *c = start_follower(false);

	CHECK(is_due(c, START_MS, 250));
	raft_core_election_ms(c, 1000);
	CHECK(is_due(c, START_MS, 1000));
	raft_core_now(c, START_MS + 100);
	raft_core_leader_gone(c, 10);
	raft_core_election_ms(c, 4000);
	CHECK(is_due(c, START_MS + 100, 10));
	raft_core_election_normal(c);
	CHECK(is_due(c, START_MS, 4000));
	raft_core_defer_election(c, 30000);
	raft_core_defer_election(c, 20000);
	CHECK_INT(raft_core_deadline(c), 30000);
	raft_core_free(c);
}

TEST(raft_timers, followers_of_a_leader_wait_at_most_for_their_rank)
{
	const struct conf three = {
		{ { 1, CONF_VOTER, "a" }, { 2, CONF_VOTER, "b" }, { 3, CONF_VOTER, "c" } }, 3
	};
	struct log_entry entry = { .term = 1, .kind = WAL_CHANGE, .data = conf_encode(&three) };
	uint64_t longest_ms[2] = { 0 };

	for (uint32_t seed = 0; seed < 100; seed++) {
		struct raft_rpc heartbeat = { RAFT_RPC_APPEND, 1, 2, .append = { 1, 1 } };
		struct raft_core *c = raft_core_new(&(struct raft_core_config){
			2 + seed % 2, three.members[1 + seed % 2].name, 250, 50, seed });
		struct raft_fx fx;

		raft_core_now(c, START_MS);
		CHECK_OK(raft_core_start(c, 1, 0, &(struct raft_marker){ 0 }, 1, &entry, 1, &fx));
		CHECK_OK(raft_core_receive(c, &heartbeat, &fx));
		CHECK(is_due(c, START_MS, 250));
		longest_ms[seed % 2] = max(longest_ms[seed % 2], raft_core_deadline(c) - START_MS);
		raft_core_free(c);
	}
	CHECK_INT(longest_ms[0], 350);
	CHECK_INT(longest_ms[1], 400);
	blob_unref(entry.data);
}

TEST(raft_timers, a_witness_waits_four_more_timeouts_unless_it_campaigns)
{
	struct raft_core *c = start_follower(true);

	CHECK(is_due(c, START_MS + 4 * 250, 250));
	raft_core_campaign(c, 10);
	raft_core_campaign(c, 100);
	CHECK(is_due(c, START_MS, 10));
	raft_core_free(c);
}

TEST(raft_timers, a_leader_has_only_its_heartbeat_and_later_the_normal_timeout)
{
	struct raft_rpc vote = { RAFT_RPC_VOTE_RESULT, 2, 2, .vote_result = { true, true } };
	struct raft_rpc rival = { RAFT_RPC_APPEND, 2, 3, .append = { 1, 1 } };
	struct raft_core *c = start_follower(false);
	const uint64_t now_ms = START_MS + 20;
	struct raft_fx fx;

	raft_core_leader_gone(c, 10);
	raft_core_now(c, now_ms);
	CHECK_OK(raft_core_timeout(c, &fx));
	CHECK_OK(raft_core_receive(c, &vote, &fx));
	vote.vote_result.pre_vote = false;
	CHECK_OK(raft_core_receive(c, &vote, &fx));
	CHECK_INT(raft_core_role(c), RAFT_ROLE_LEADER);
	raft_core_leader_gone(c, 10);
	raft_core_defer_election(c, now_ms + 200);
	CHECK_INT(raft_core_deadline(c), now_ms + 50);
	raft_core_heartbeat_ms(c, 100);
	CHECK_INT(raft_core_deadline(c), now_ms + 100);
	CHECK_OK(raft_core_receive(c, &rival, &fx));
	CHECK(is_due(c, now_ms, 250));
	raft_core_free(c);
}

TEST(election_pace, each_doubling_needs_three_losses_of_its_own)
{
	static const struct {
		uint64_t losses_ms[7], now_ms;
		uint32_t timeout_ms;
	} rows[] = {
		{ { 1, 2 }, 2, 250 },
		{ { 1, 2, 10001 }, 10001, 500 },
		{ { 1, 2, 10002 }, 10002, 250 },
		{ { 1, 2, 3, 4, 5 }, 5, 500 },
		{ { 1, 2, 3, 4, 5, 20004 }, 20004, 1000 },
		{ { 1, 2, 3, 4, 5, 6 }, 30005, 1000 },
		{ { 1, 2, 3, 4, 5, 6 }, 30006, 500 },
		{ { 1 }, 90000, 250 },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct election_pace p;

		election_pace_init(&p, 250, 0);
		for (const uint64_t *ms = rows[i].losses_ms; *ms != 0; ms++)
			election_pace_lost(&p, *ms);
		for (int again = 0; again < 2; again++)
			CHECK_INT(election_pace_tick(&p, rows[i].now_ms), rows[i].timeout_ms);
	}
}
