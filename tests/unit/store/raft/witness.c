/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions about a witness: its log, elections, membership, and its certificate. */
#include "proto/out/tripod/peer.pb-c.h"
#include "store/raft/form.h"
#include "store/raft/peer_wire.h"
#include "store/witness/witness_step.h"
#include "tests/lib/test.h"

TEST(witness, it_keeps_what_the_last_master_needs)
{
	static const struct witness_limits limits = {
		.trailing = 10, .entries = 100, .bytes = 1000, .entries_max = 400, .bytes_max = 9000
	};
	static const struct {
		const char *name;
		struct witness_log
			log; /* first, last, masters_stored, snapshot, bytes, needed_bytes */
		struct witness_plan want; /* keep_from, drop_snapshot, wants_snapshot */
	} cases[] = {
		{ "empty", { 1, 0, 0, 0 }, { 1, false, false } },
		{ "a new cluster", { 1, 50, 0, 0 }, { 1, false, false } },
		{ "both masters follow", { 500, 800, 795, 0 }, { 785, false, false } },
		{ "one is away", { 690, 800, 700, 0 }, { 690, false, false } },
		{ "for too many entries", { 690, 801, 700, 0 }, { 690, false, true } },
		{ "for too many bytes", { 690, 710, 700, 0, 1500, 1001 }, { 690, false, true } },
		{ "large entries that all have",
		  { 690, 710, 700, 0, 5000, 10 },
		  { 690, false, false } },
		{ "the snapshot has arrived", { 690, 820, 700, 810 }, { 810, false, false } },
		{ "it was installed", { 811, 810, 700, 810 }, { 811, false, false } },
		{ "the log after it is long", { 810, 911, 700, 810 }, { 810, false, true } },
		{ "a master ends with it", { 811, 820, 810, 810 }, { 811, false, false } },
		{ "all are beyond it", { 811, 820, 811, 810 }, { 811, true, false } },
		{ "after a restart", { 500, 520, 0, 0 }, { 500, false, true } },
		{ "with a snapshot", { 500, 520, 0, 505 }, { 505, false, false } },
		{ "the term of a master's end is gone",
		  { 701, 720, 700, 0 },
		  { 701, false, true } },
		{ "the log does not reach the snapshot",
		  { 600, 620, 400, 598 },
		  { 600, true, true } },
		{ "at the limit", { 1, 400, 5, 0 }, { 1, false, true } },
		{ "above it", { 1, 404, 5, 0 }, { 102, false, true } },
		{ "at that of bytes", { 1, 40, 5, 0, 9000, 8000 }, { 1, false, true } },
		{ "above that of bytes", { 1, 40, 5, 0, 9001, 8000 }, { 11, false, true } },
		{ "what nobody needs goes first", { 1, 404, 60, 0 }, { 50, false, true } },
		{ "a full disk", { 1, 300, 60, 0, .disk_short = true }, { 290, false, false } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct witness_plan got = witness_plan_log(&cases[i].log, &limits);
		const struct witness_plan *want = &cases[i].want;
		bool same = got.keep_from == want->keep_from &&
			    got.drop_snapshot == want->drop_snapshot &&
			    got.wants_snapshot == want->wants_snapshot;

		CHECK_STR(same ? "" : cases[i].name, "");
	}
}

TEST(witness, it_gets_a_snapshot_only_while_a_master_stays_behind)
{
	CHECK(witness_gets_snapshot(700, 700, 900));
	CHECK(witness_gets_snapshot(0, 700, 900)); /* A new leader has not heard from it. */
	CHECK(!witness_gets_snapshot(701, 700, 900));
	CHECK(!witness_gets_snapshot(880, 0, 900)); /* The witness was restarted. */
	CHECK(!witness_gets_snapshot(900, 900, 900));
}

TEST(witness, it_is_a_candidate_only_for_a_master_with_an_older_log)
{
	static const struct {
		bool knows_leader;
		struct log_end candidate;
		bool want;
	} cases[] = {
		{ false, { 5, 100 }, false }, { false, { 5, 101 }, false },
		{ false, { 6, 1 }, false },   { false, { 5, 99 }, true },
		{ false, { 4, 900 }, true },  { true, { 5, 99 }, false },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_INT(witness_must_campaign(cases[i].knows_leader, (struct log_end){ 5, 100 },
						cases[i].candidate),
			  cases[i].want);
}

TEST(witness, a_master_that_does_not_take_over_is_passed_by)
{
	static const uint64_t ids[] = { 4, 2, 9 };
	static const struct {
		size_t count;
		uint64_t tried, want;
	} cases[] = { { 0, 0, 0 }, { 0, 4, 0 }, { 1, 0, 4 }, { 1, 4, 4 },
		      { 2, 4, 2 }, { 2, 2, 4 }, { 2, 9, 4 }, { 3, 2, 9 } };

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		CHECK_INT(witness_pick_successor(ids, cases[i].count, cases[i].tried),
			  cases[i].want);
}

/* ---- membership: "a" (1) leads; ids from 7 on are witnesses ---- */

#define VOTER(id, name)                                                                            \
	{                                                                                          \
		id, CONF_VOTER, name, false                                                        \
	}
#define STANDBY(id, name)                                                                          \
	{                                                                                          \
		id, CONF_STANDBY, name, true                                                       \
	}
#define PEER(name, id)                                                                             \
	{                                                                                          \
		name, true, id, .joining = (id) > 7, .match = 100, .witness = (id) >= 7            \
	}

static const uint64_t witnesses[] = { 7, 8 };

static struct membership_view view_of(const struct conf *conf, const struct membership_peer *peers,
				      size_t count)
{
	return (struct membership_view){ .conf = conf,
					 .self = 1,
					 .last_index = 100,
					 .peers = peers,
					 .count = count,
					 .witnesses = witnesses,
					 .witness_count = ARRAY_SIZE(witnesses) };
}

TEST(witness, every_majority_keeps_a_master)
{
	static const struct {
		const char *name;
		struct conf conf;
		struct membership_peer peers[2];
		uint64_t leaving;
		enum membership_change want;
	} cases[] = {
		{ "the first witness",
		  { { VOTER(1, "a"), VOTER(2, "b") }, 2 },
		  { PEER("b", 2), PEER("w", 8) },
		  0,
		  MEMBERSHIP_ADD },
		{ "a second one",
		  { { VOTER(1, "a"), VOTER(2, "b"), VOTER(7, "w") }, 3 },
		  { PEER("b", 2), PEER("x", 8) },
		  0,
		  MEMBERSHIP_NOTHING },
		{ "two that were added at once",
		  { { VOTER(1, "a"), VOTER(2, "b"), VOTER(7, "w"), STANDBY(8, "x") }, 4 },
		  { PEER("b", 2), PEER("x", 8) },
		  0,
		  MEMBERSHIP_NOTHING },
		{ "the witness with a new directory",
		  { { VOTER(1, "a"), VOTER(2, "b"), VOTER(7, "w") }, 3 },
		  { PEER("b", 2), PEER("w", 8) },
		  0,
		  MEMBERSHIP_ADD },
		{ "one of two masters leaves",
		  { { VOTER(1, "a"), VOTER(2, "b"), VOTER(7, "w") }, 3 },
		  { PEER("b", 2), PEER("w", 7) },
		  2,
		  MEMBERSHIP_REMOVE },
		{ "the last master leaves",
		  { { VOTER(1, "a"), VOTER(7, "w") }, 2 },
		  { PEER("b", 2), PEER("w", 7) },
		  1,
		  MEMBERSHIP_NOTHING },
		{ "the witness leaves it",
		  { { VOTER(1, "a"), VOTER(7, "w") }, 2 },
		  { PEER("b", 2), PEER("w", 7) },
		  7,
		  MEMBERSHIP_REMOVE },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct membership_view v = view_of(&cases[i].conf, cases[i].peers, 2);
		struct conf next;
		uint64_t id;

		v.leaving = &cases[i].leaving;
		v.leaving_count = cases[i].leaving != 0;
		CHECK_STR(membership_step(&v, &next, &id) == cases[i].want ? "" : cases[i].name,
			  "");
	}
}

TEST(witness, it_is_never_the_successor)
{
	const struct conf conf = { { VOTER(1, "a"), VOTER(2, "b"), VOTER(7, "w") }, 3 };
	struct membership_peer peers[] = { PEER("w", 7), PEER("b", 2) };
	struct membership_view v = view_of(&conf, peers, 2);

	peers[1].match = 3;
	CHECK_INT(membership_successor(&v), 2);
	peers[1].up = false;
	CHECK_INT(membership_successor(&v), 0);
}

/* ---- certificates ---- */

static enum err_code check_peer_of(const char *version, const char *san, bool witness,
				   uint64_t raft_id)
{
	const struct tls_peer peer = { .verified = true, .sans = &san, .san_count = 1 };
	Tripod__Peer__Hello hello = TRIPOD__PEER__HELLO__INIT;
	struct peer_identity identity = { 0 };
	scoped_err struct err *e = peer_wire_identity(&peer, "c", &identity);
	uint8_t packed[64];
	uint64_t session;

	hello.protocol = 1;
	hello.cluster = (char *)"c";
	hello.name = (char *)"w";
	hello.version = (char *)version;
	hello.witness = witness;
	hello.raft_id = raft_id;
	if (e == NULL)
		e = peer_wire_hello_check(BYTES(packed, tripod__peer__hello__pack(&hello, packed)),
					  "c", &identity, &session);
	CHECK(e != NULL || identity.raft_id == raft_id);
	return e == NULL ? ERR_OK : e->code;
}

static enum err_code check_peer(const char *san, bool witness, uint64_t raft_id)
{
	return check_peer_of("0.3.0", san, witness, raft_id);
}

TEST(witness, a_peer_of_a_version_that_is_too_old_is_refused)
{
	static const struct {
		const char *version;
		enum err_code want;
	} table[] = {
		{ "0.1.0", ERR_PRECONDITION }, { "0.2.9-g1-dirty", ERR_PRECONDITION },
		{ "0.3.0-g1", ERR_OK },        { "0.10.0", ERR_OK },
		{ "1.0.0", ERR_OK },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		CHECK_INT(check_peer_of(table[i].version, "URI:tripod://c/w/witness", true, 0x77),
			  table[i].want);
		CHECK_INT(check_peer_of(table[i].version, "URI:tripod://c/w/77", false, 0x77),
			  table[i].want);
	}
}

TEST(witness, its_certificate_does_not_make_a_master)
{
	CHECK_INT(check_peer("URI:tripod://c/w/witness", true, 0x77), ERR_OK);
	CHECK_INT(check_peer("URI:tripod://c/w/witness", false, 0x77), ERR_FORBIDDEN);
	CHECK_INT(check_peer("URI:tripod://c/w/witness", true, 0), ERR_PROTOCOL);
	CHECK_INT(check_peer("URI:tripod://c/x/witness", true, 0x77), ERR_FORBIDDEN);
	CHECK_INT(check_peer("URI:tripod://c/w/witness2", true, 0x77), ERR_FORBIDDEN);
	CHECK_INT(check_peer("URI:tripod://c/w/77", false, 0x77), ERR_OK);
	CHECK_INT(check_peer("URI:tripod://c/w/77", true, 0x77), ERR_FORBIDDEN);
}
