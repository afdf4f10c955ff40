/* SPDX-License-Identifier: Apache-2.0 */
/* The decisions about Raft ids and histories. */
#include "base/rand.h"
#include "store/repair/standing.h"
#include "store/repair/terms.h"
#include "tests/lib/test.h"

TEST(standing, only_committed_entries_contradict_each_other)
{
	static const struct {
		struct log_point own;
		struct log_end applied;
		enum history_match match;
	} rows[] = {
		{ { 3, 10, 7, 5 }, { 3, 10 }, HISTORY_PRESENT },
		{ { 3, 10, 7, 0 }, { 2, 4 }, HISTORY_PRESENT },
		{ { 3, 10, 8, 5 }, { 3, 10 }, HISTORY_CONTRADICTED },
		{ { 3, 10, 8, 5 }, { 3, 9 }, HISTORY_MISSING },
		{ { 2, 10, 7, 5 }, { 4, 20 }, HISTORY_CONTRADICTED },
		{ { 0, 10 }, { 3, 9 }, HISTORY_MISSING },
		{ { 3, 10, 0, 5 }, { 4, 20 }, HISTORY_UNPROVEN },
		{ { 3, 10, 0, 6 }, { 4, 20 }, HISTORY_CONTRADICTED },
		{ { 0, 10 }, { 3, 20 }, HISTORY_UNPROVEN },
		{ { 0, 10 }, { 2, 20 }, HISTORY_CONTRADICTED },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
		CHECK_INT(history_compare((struct log_point){ 3, 10, 7, 5 }, rows[i].own,
					  rows[i].applied),
			  rows[i].match);
}

TEST(standing, a_current_leader_must_have_every_committed_entry)
{
	struct peer_history known = { 0 };

	history_learn(&known, (struct peer_history){ HISTORY_MISSING, .leading_term = 4 }, 5);
	CHECK_INT(known.match, HISTORY_MISSING);
	history_learn(&known, (struct peer_history){ HISTORY_MISSING, .leading_term = 5 }, 5);
	history_learn(&known, (struct peer_history){ HISTORY_PRESENT }, 5);
	CHECK_INT(known.match, HISTORY_CONTRADICTED);
}

/* The member is in term 5, has applied entry 100, and its configuration is entry 50. */
#define ROW(from, contact, match, listing, leading_term, conf_index, is_known, to)                 \
	{                                                                                          \
		STANDING_##from, CONTACT_##contact,                                                \
			{ HISTORY_##match, MEMBER_##listing, leading_term, conf_index,             \
			  .is_member = (is_known) },                                               \
			STANDING_##to                                                              \
	}

TEST(standing, a_member_joins_again_only_if_nothing_is_lost)
{
	static const struct {
		enum standing from;
		enum leader_contact contact;
		struct peer_history peer;
		enum standing to;
	} rows[] = {
		ROW(MEMBER, LOST, PRESENT, LISTED, 6, 120, true, MEMBER),
		ROW(MEMBER, ELECTION, PRESENT, REPLACED, 6, 120, false, REPLACED),
		ROW(MEMBER, ELECTION, UNPROVEN, REPLACED, 6, 120, true, REPLACED),
		ROW(MEMBER, ELECTION, UNASKED, REPLACED, 6, 120, true, RETIRED),
		ROW(MEMBER, ELECTION, PRESENT, REPLACED, 0, 120, true, RETIRED),
		/* Removed on purpose. */
		ROW(RETIRED, LOST, PRESENT, UNLISTED, 6, 120, true, RETIRED),
		/* Messages from before the removal arrive late. */
		ROW(RETIRED, LEADER, PRESENT, UNLISTED, 5, 120, false, RETIRED),
		ROW(RETIRED, LEADER, PRESENT, UNLISTED, 0, 50, true, RETIRED),
		/* The leader lists it, and no outdated member or other cluster overrules that. */
		ROW(RETIRED, LEADER, PRESENT, LISTED, 5, 120, true, MEMBER),
		ROW(RETIRED, LEADER, MISSING, UNLISTED, 4, 1, true, MEMBER),
		ROW(RETIRED, LEADER, CONTRADICTED, UNLISTED, 0, 120, true, MEMBER),
		ROW(RETIRED, LEADER, UNPROVEN, UNLISTED, 6, 120, false, MEMBER),
		/* The others were restored, or rolled back to before it joined. */
		ROW(MEMBER, LOST, UNPROVEN, REPLACED, 2, 120, false, RETIRED),
		ROW(MEMBER, LOST, CONTRADICTED, REPLACED, 6, 120, false, RETIRED),
		ROW(MEMBER, LOST, UNPROVEN, REPLACED, 6, 1, true, RETIRED),
		ROW(MEMBER, ALONE, CONTRADICTED, REPLACED, 6, 120, false, MEMBER),
		/* A deposed leader. */
		ROW(MEMBER, LOST, MISSING, UNLISTED, 4, 1, true, MEMBER),
		ROW(MEMBER, ALONE, MISSING, LISTED, 4, 1, false, MEMBER),
		/* Two histories. */
		ROW(MEMBER, ELECTION, CONTRADICTED, LISTED, 2, 50, true, DIVERGED),
		ROW(MEMBER, ELECTION, CONTRADICTED, LISTED, 0, 50, true, MEMBER),
		ROW(MEMBER, LOST, CONTRADICTED, LISTED, 0, 50, true, CONTESTED),
		ROW(CONTESTED, LEADER, CONTRADICTED, LISTED, 0, 50, true, MEMBER),
		ROW(DIVERGED, LOST, UNPROVEN, REPLACED, 6, 120, true, DIVERGED),
		ROW(MEMBER, ALONE, UNPROVEN, LISTED, 6, 60, false, DIVERGED),
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct standing_view v = { rows[i].from, rows[i].contact, true, true, 5, 100,
						 50,           &rows[i].peer,   1 };

		CHECK_INT(standing_step(&v), rows[i].to);
	}
	CHECK(!standing_admits(STANDING_DIVERGED, HISTORY_UNPROVEN, true));
	CHECK(standing_admits(STANDING_CONTESTED, HISTORY_UNPROVEN, true));
	CHECK(!standing_admits(STANDING_MEMBER, HISTORY_MISSING, true));
	CHECK(!standing_admits(STANDING_MEMBER, HISTORY_UNASKED, false));
}

TEST(standing, only_a_verified_state_breaks_a_tie)
{
	CHECK_INT(judge_tie(ORIGIN_VERIFIED, ORIGIN_UNVERIFIED), STATE_CONFIRMED);
	CHECK_INT(judge_tie(ORIGIN_UNVERIFIED, ORIGIN_VERIFIED), STATE_OUTVOTED);
	CHECK_INT(judge_tie(ORIGIN_UNVERIFIED, ORIGIN_UNVERIFIED), STATE_DISPUTED);
	CHECK_INT(judge_tie(ORIGIN_VERIFIED, ORIGIN_VERIFIED), STATE_DISPUTED);
	CHECK_INT(judge_tie(ORIGIN_UNVERIFIED, ORIGIN_UNKNOWN), STATE_DISPUTED);
}

#define TERM_ENTRIES 12
#define ENTRIES      (2 * TERMS_MAX * TERM_ENTRIES)

static void fill_terms(struct terms *t, struct rng *rng, uint32_t missing_per_mille)
{
	for (uint64_t i = 1; i < ENTRIES; i++) {
		if (!rng_chance(rng, missing_per_mille) && terms_add(t, i, 1 + i / TERM_ENTRIES))
			terms_add_data(t, BYTES(&i, sizeof(i)));
	}
}

TEST(standing, gaps_make_terms_unknown_but_never_different)
{
	struct terms whole = { 0 }, gapped = { 0 };
	struct rng rng;

	rng_seed(&rng, 1);
	fill_terms(&whole, &rng, 0);
	fill_terms(&gapped, &rng, 100);
	for (uint64_t i = ENTRIES / 2; i < ENTRIES; i++) {
		const uint64_t term = 1 + i / TERM_ENTRIES;
		const uint32_t checksum = terms_checksum(&whole, term);

		CHECK(terms_at(&whole, i) == term && checksum != 0);
		CHECK_INT(terms_at(&gapped, i) ?: term, term);
		CHECK_INT(terms_checksum(&gapped, term) ?: checksum, checksum);
	}
}

TEST(standing, terms_that_are_damaged_or_of_another_member_are_ignored)
{
	struct terms written = { 0 }, read = { 0 };
	scoped_buf file = { 0 };
	struct rng rng;

	rng_seed(&rng, 1);
	fill_terms(&written, &rng, 100);
	terms_encode(&written, 7, &file);
	terms_decode(buf_bytes(&file), 7, &read);
	CHECK(file.len <= 4096 && memcmp(&read, &written, sizeof(read)) == 0);
	terms_decode(buf_bytes(&file), 8, &read);
	CHECK_INT(read.count, 0);
	for (size_t at = 0; at < file.len; at++) {
		const uint8_t change = (uint8_t)rng_range(&rng, 1, 255);

		terms_decode(BYTES(file.data, at), 7, &read);
		CHECK_INT(read.count, 0);
		file.data[at] ^= change;
		terms_decode(buf_bytes(&file), 7, &read);
		CHECK_INT(read.count, 0);
		file.data[at] ^= change;
	}
}
