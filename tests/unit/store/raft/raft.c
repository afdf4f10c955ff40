/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The adapter for libraft: tables for the validation of messages, and the library's known defects,
 * each avoided with the real library.
 */
#include "store/raft/raft_core.h"

#include "tests/lib/test.h"

static const struct conf three = {
	.count = 3,
	.members = {
		{ .id = 1, .role = CONF_VOTER, .name = "a" },
		{ .id = 2, .role = CONF_VOTER, .name = "b" },
		{ .id = 3, .role = CONF_VOTER, .name = "c" },
	},
};

/* ---- configurations ---- */

TEST(raft_conf, an_encoded_configuration_decodes_to_the_same)
{
	struct conf c = three;
	struct conf got;
	struct blob *b;

	c.members[3] = (struct conf_member){
		.id = 0xabcdef, .role = CONF_STANDBY, .name = "c", .renamed = true
	};
	c.count = 4;
	b = conf_encode(&c);
	CHECK_INT(b->len % 8, 0);
	CHECK_OK(conf_decode(blob_bytes(b), &got));
	CHECK(conf_equal(&c, &got));
	CHECK_INT(conf_voters(&got), 3);
	CHECK(conf_voter_named(&got, "c")->id == 3);
	for (size_t len = 0; len + 8 < b->len; len++)
		CHECK_ERR(conf_decode(BYTES(b->data, len), &got), ERR_CORRUPT);
	blob_unref(b);
}

TEST(raft_conf, configurations_differ_by_any_field)
{
	struct conf others[] = { three, three, three, three, three };

	others[0].count--;
	others[1].members[2].id++;
	others[2].members[2].role = CONF_STANDBY;
	others[3].members[2].renamed = true;
	others[4].members[2].name[0]++;
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		CHECK(!conf_equal(&others[i], &three) && conf_equal(&others[i], &others[i]));
}

TEST(raft_conf, malformed_configurations_are_refused)
{
	static const struct {
		const char *what;
		struct conf conf;
	} cases[] = {
		{ "duplicate id",
		  { .count = 2,
		    .members = { { .id = 1, .role = CONF_VOTER, .name = "a" },
				 { .id = 1, .role = CONF_VOTER, .name = "b" } } } },
		{ "duplicate name",
		  { .count = 2,
		    .members = { { .id = 1, .role = CONF_VOTER, .name = "a" },
				 { .id = 2, .role = CONF_VOTER, .name = "a" } } } },
		{ "id 0",
		  { .count = 1, .members = { { .id = 0, .role = CONF_VOTER, .name = "a" } } } },
		{ "no name",
		  { .count = 1, .members = { { .id = 1, .role = CONF_VOTER, .name = "" } } } },
		{ "unknown role",
		  { .count = 1,
		    .members = { { .id = 1, .role = (enum conf_role)7, .name = "a" } } } },
		{ "nobody", { .count = 0 } },
	};
	struct conf got;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct blob *b = conf_encode(&cases[i].conf);
		struct err *e = conf_decode(blob_bytes(b), &got);

		if (e == NULL)
			test_fail(__FILE__, __LINE__, "%s was accepted", cases[i].what);
		err_free(e);
		blob_unref(b);
	}
	CHECK(!conf_name_valid("a#b"));
	CHECK(!conf_name_valid("a/b"));
	CHECK(!conf_name_valid(""));
	CHECK(conf_name_valid("master-1.example"));
}

/* ---- checks ---- */

struct check_case {
	const char *what;
	struct raft_rpc rpc;
	enum raft_role role;
	enum err_code want;
};

static void run_case(const struct check_case *c)
{
	struct raft_view view = { .term = 5, .role = c->role };
	struct raft_rpc rpc = c->rpc;
	struct err *e;

	rpc.peer = 2;
	rpc.term = 5;
	e = raft_rpc_check(&rpc, &view);
	if ((e != NULL ? e->code : ERR_OK) != c->want)
		test_fail(__FILE__, __LINE__, "%s: %s", c->what, e != NULL ? e->message : "taken");
}

/* An append after entry `prev` of term `prev_term`. */
static struct raft_rpc append(uint64_t prev, uint64_t prev_term, struct log_entry *entries,
			      size_t count)
{
	return (struct raft_rpc){
		.type = RAFT_RPC_APPEND,
		.append = { .prev_index = prev,
			    .prev_term = prev_term,
			    .entries = entries,
			    .count = count },
	};
}

TEST(raft_check, malformed_appends_never_reach_the_library)
{
	struct log_entry ok[] = { { .term = 2, .kind = WAL_COMMAND },
				  { .term = 3, .kind = WAL_BARRIER } };
	struct log_entry back[] = { { .term = 3, .kind = WAL_COMMAND },
				    { .term = 2, .kind = WAL_COMMAND } };
	struct log_entry zero[] = { { .term = 0, .kind = WAL_COMMAND } };
	struct log_entry kind[] = { { .term = 2, .kind = 9 } };
	struct log_entry later[] = { { .term = 9, .kind = WAL_COMMAND } };
	struct log_entry change[] = { { .term = 2, .kind = WAL_CHANGE } };
	const struct check_case cases[] = {
		{ "heartbeat", append(4, 1, NULL, 0), 0, ERR_OK },
		{ "entries", append(4, 1, ok, 2), 0, ERR_OK },
		{ "decreasing terms", append(4, 1, back, 2), 0, ERR_PROTOCOL },
		{ "before prev's term", append(4, 3, ok, 2), 0, ERR_PROTOCOL },
		{ "term 0", append(0, 0, zero, 1), 0, ERR_PROTOCOL },
		{ "unknown kind", append(0, 0, kind, 1), 0, ERR_PROTOCOL },
		{ "later than the message", append(0, 0, later, 1), 0, ERR_PROTOCOL },
		{ "configuration without bytes", append(0, 0, change, 1), 0, ERR_PROTOCOL },
		{ "prev without term", append(4, 0, NULL, 0), 0, ERR_PROTOCOL },
		{ "term without prev", append(0, 1, NULL, 0), 0, ERR_PROTOCOL },
		{ "another leader of our term", append(4, 1, NULL, 0), RAFT_ROLE_LEADER,
		  ERR_CORRUPT },
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		run_case(&cases[i]);
}

TEST(raft_check, other_malformed_messages_never_reach_the_library)
{
	struct blob *conf = conf_encode(&three);
	struct bytes encoded = blob_bytes(conf);
	const struct raft_rpc stored = { .type = RAFT_RPC_APPEND_RESULT,
					 .append_result = { .last_index = 7 } };
	const struct raft_rpc rejected = { .type = RAFT_RPC_APPEND_RESULT,
					   .append_result = { .rejected = 7, .last_index = 6 } };
	const struct raft_rpc has_it = { .type = RAFT_RPC_APPEND_RESULT,
					 .append_result = { .rejected = 7, .last_index = 7 } };
	const struct raft_rpc vote = { .type = RAFT_RPC_VOTE,
				       .vote = { .last_index = 4, .last_term = 2 } };
	const struct raft_rpc future = { .type = RAFT_RPC_VOTE,
					 .vote = { .last_index = 4, .last_term = 8 } };
	const struct raft_rpc half = { .type = RAFT_RPC_VOTE, .vote = { .last_index = 4 } };
	const struct raft_rpc snapshot = {
		.type = RAFT_RPC_INSTALL,
		.install = { .index = 4, .index_term = 2, .conf_index = 1, .conf = encoded },
	};
	struct check_case cases[] = {
		{ "result", stored, RAFT_ROLE_LEADER, ERR_OK },
		{ "rejection", rejected, RAFT_ROLE_LEADER, ERR_OK },
		{ "rejection of an entry that it has", has_it, RAFT_ROLE_LEADER, ERR_PROTOCOL },
		{ "vote", vote, 0, ERR_OK },
		{ "vote for a log of a later term", future, 0, ERR_PROTOCOL },
		{ "vote with an incomplete last entry", half, 0, ERR_PROTOCOL },
		{ "snapshot", snapshot, 0, ERR_OK },
		{ "snapshot at index 1", snapshot, 0, ERR_PROTOCOL },
		{ "snapshot without configuration", snapshot, 0, ERR_PROTOCOL },
		{ "snapshot of another leader of our term", snapshot, RAFT_ROLE_LEADER,
		  ERR_CORRUPT },
	};

	cases[7].rpc.install.index = cases[7].rpc.install.index_term = 1;
	cases[8].rpc.install.conf = BYTES(NULL, 0);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		run_case(&cases[i]);
	blob_unref(conf);
}

TEST(raft_check, entries_before_the_marker_are_removed)
{
	static const struct {
		uint64_t prev, offset, marker;
		size_t count;
		uint64_t want_prev;
		size_t want_count, want_first;
	} cases[] = {
		{ 10, 5, 8, 3, 10, 3, 0 }, /* After the marker: unchanged. */
		{ 6, 5, 8, 3, 6, 3, 0 },   /* Before it, but still in the log. */
		{ 5, 5, 8, 5, 8, 2, 3 },   /* At the start of the log. */
		{ 0, 5, 8, 10, 8, 2, 8 },  /* From the first entry. */
		{ 0, 5, 8, 4, 8, 0, 4 },   /* Everything is covered. */
		{ 0, 0, 0, 2, 0, 2, 0 },   /* No marker. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct log_entry entries[10] = { { 0 } };
		struct raft_view view = { .term = 5,
					  .trail_offset = cases[i].offset,
					  .marker = cases[i].marker,
					  .marker_term = 2 };
		struct raft_rpc rpc = {
			.type = RAFT_RPC_APPEND,
			.append = { .prev_index = cases[i].prev,
				    .entries = entries,
				    .count = cases[i].count },
		};

		raft_rpc_trim(&rpc, &view);
		CHECK_INT(rpc.append.prev_index, cases[i].want_prev);
		CHECK_INT(rpc.append.count, cases[i].want_count);
		CHECK_INT(rpc.append.entries - entries, cases[i].want_first);
	}
}

TEST(raft_check, a_configuration_is_the_first_entry_of_its_part)
{
	struct log_entry entries[] = {
		{ .term = 1, .kind = WAL_COMMAND }, { .term = 1, .kind = WAL_COMMAND },
		{ .term = 2, .kind = WAL_CHANGE },  { .term = 2, .kind = WAL_CHANGE },
		{ .term = 2, .kind = WAL_COMMAND },
	};
	struct raft_rpc rest = {
		.type = RAFT_RPC_APPEND,
		.append = { .prev_index = 7, .prev_term = 1, .entries = entries, .count = 5 }
	};
	static const struct {
		uint64_t prev, term;
		size_t count;
	} want[] = { { 7, 1, 2 }, { 9, 1, 1 }, { 10, 2, 2 } };
	struct raft_rpc part;
	bool begun = false;
	size_t n = 0;

	while (raft_rpc_split(&rest, &begun, &part)) {
		CHECK(n < ARRAY_SIZE(want));
		CHECK_INT(part.append.prev_index, want[n].prev);
		CHECK_INT(part.append.prev_term, want[n].term);
		CHECK_INT(part.append.count, want[n].count);
		n++;
	}
	CHECK_INT(n, ARRAY_SIZE(want));
	begun = false;
	rest = (struct raft_rpc){ .type = RAFT_RPC_APPEND,
				  .append = { .prev_index = 3, .prev_term = 1 } };
	CHECK(raft_rpc_split(&rest, &begun, &part));
	CHECK_INT(part.append.count, 0);
	CHECK(!raft_rpc_split(&rest, &begun, &part));
}

TEST(raft_check, an_old_message_does_not_set_the_commit_index_back)
{
	static const struct {
		uint64_t prev;
		size_t count;
		uint64_t leader_commit, have, want;
	} cases[] = {
		/* It ends before our commit index, which libraft would set back. */
		{ 10, 3, 20, 5, 20 },  { 10, 3, 20, 13, 20 }, /* It ends at our commit index. */
		{ 10, 3, 20, 14, 14 },                        /* Before it. */
		{ 10, 0, 20, 12, 12 },                        /* A heartbeat. */
		{ 10, 0, 11, 12, 11 },                        /* An older one. */
		{ 0, 0, 7, 0, 7 },                            /* Nothing is committed here. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct raft_rpc rpc = {
			.type = RAFT_RPC_APPEND,
			.append = { .prev_index = cases[i].prev,
				    .count = cases[i].count,
				    .commit = cases[i].leader_commit },
		};

		raft_rpc_keep_commit(&rpc, cases[i].have);
		CHECK_INT(rpc.append.commit, cases[i].want);
	}
}

TEST(raft_check, a_late_rejection_does_not_undo_acknowledgements)
{
	static const struct {
		uint64_t rejected, last, match, want_rejected, want_last;
	} cases[] = {
		{ 0, 9, 12, 0, 9 }, /* No such member. */
		{ 14, 12, 12, 14, 12 }, { 14, 13, 12, 14, 13 },
		{ 14, 5, 12, 14, 12 }, /* Not below the acknowledged index. */
		{ 12, 11, 12, 0, 0 },  /* It only shows that the follower is alive. */
		{ 5, 4, 12, 0, 0 },     { 5, 4, 0, 5, 4 }, /* Nothing was acknowledged. */
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct raft_rpc rpc = {
			.type = RAFT_RPC_APPEND_RESULT,
			.append_result = { .rejected = cases[i].rejected,
					   .last_index = cases[i].last },
		};

		raft_rpc_keep_match(&rpc, cases[i].match);
		CHECK_INT(rpc.append_result.rejected, cases[i].want_rejected);
		CHECK_INT(rpc.append_result.last_index, cases[i].want_last);
	}
}

/* ---- the library itself ---- */

static struct raft_core *core_new(uint64_t id, uint64_t now)
{
	struct raft_core_config config = {
		.id = id, .name = "x", .election_ms = 250, .heartbeat_ms = 50, .seed = 7
	};
	struct raft_core *c = raft_core_new(&config);

	raft_core_now(c, now);
	return c;
}

/* A follower with n commands of term 1 after the first configuration, all committed, and the
 * marker at n. */
static struct raft_core *follower(size_t n, uint64_t marker, struct raft_fx *fx)
{
	struct raft_core *c = core_new(2, 1000);
	struct blob *conf = conf_encode(&three);
	struct log_entry entries[32] = { { .term = 1, .kind = WAL_CHANGE, .data = conf } };
	struct raft_marker m = {
		.index = marker, .term = 1, .conf_index = 1, .conf = blob_bytes(conf)
	};

	for (size_t i = 1; i < n; i++)
		entries[i] = (struct log_entry){ .term = 1, .kind = WAL_COMMAND };
	CHECK_OK(raft_core_start(c, 1, 0, &m, marker > 0 ? marker + 1 : 1, entries + marker,
				 n - marker, fx));
	blob_unref(conf);
	return c;
}

TEST(raft, the_installed_library_behaves_as_expected)
{
	CHECK_OK(raft_library_check());
	CHECK_OK(raft_library_check()); /* Its state is cleared. */
}

TEST(raft, an_append_from_before_the_marker_keeps_applied_entries)
{
	struct raft_fx fx;
	struct raft_core *c = follower(10, 8, &fx);
	struct log_entry entries[12];
	struct raft_rpc rpc = { .type = RAFT_RPC_APPEND,
				.peer = 1,
				.term = 2,
				.append = { .entries = entries, .count = 12, .commit = 10 } };

	for (size_t i = 0; i < 12; i++)
		entries[i] = (struct log_entry){ .term = i < 10 ? 1 : 2, .kind = WAL_COMMAND };
	CHECK_INT(raft_core_last(c), 10);
	CHECK_OK(raft_core_receive(c, &rpc, &fx));
	CHECK(fx.term_changed);
	CHECK_INT(fx.append_index, 11); /* Only those that it lacks. */
	CHECK_INT(fx.append_count, 2);
	CHECK(fx.append == &entries[10]);
	CHECK_INT(raft_core_last(c), 12);
	CHECK_INT(raft_core_commit(c), 10);
	raft_core_free(c);
}

TEST(raft, a_configuration_is_recorded_at_its_own_index)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct conf four = three;
	struct blob *encoded;
	struct log_entry entries[3] = { { .term = 1, .kind = WAL_COMMAND },
					{ .term = 1, .kind = WAL_CHANGE },
					{ .term = 1, .kind = WAL_COMMAND } };
	struct raft_rpc rest = {
		.type = RAFT_RPC_APPEND,
		.peer = 1,
		.term = 1,
		.append = { .prev_index = 3,
			    .prev_term = 1,
			    .entries = entries,
			    .count = 3,
			    .commit = 6 },
	};
	struct raft_rpc part;
	bool begun = false;

	four.members[four.count++] =
		(struct conf_member){ .id = 9, .role = CONF_STANDBY, .name = "d" };
	encoded = conf_encode(&four);
	entries[1].data = encoded;
	while (raft_rpc_split(&rest, &begun, &part))
		CHECK_OK(raft_core_receive(c, &part, &fx));
	CHECK_INT(raft_core_commit(c), 6);
	CHECK(raft_core_conf_pending(c));
	CHECK_OK(raft_core_configuration(c, 1, blob_bytes(encoded),
					 &fx)); /* Another index has no effect. */
	CHECK(raft_core_conf_pending(c));
	CHECK_OK(raft_core_configuration(c, 5, blob_bytes(encoded), &fx));
	CHECK(!raft_core_conf_pending(c));
	blob_unref(encoded);
	raft_core_free(c);
}

TEST(raft, a_removed_configuration_is_replaced_by_the_one_before_it)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct conf added = three, promoted, got;
	struct log_entry entries[3] = { { .term = 1, .kind = WAL_CHANGE },
					{ .term = 2, .kind = WAL_CHANGE },
					{ .term = 3, .kind = WAL_COMMAND } };
	struct raft_rpc rpc = { .type = RAFT_RPC_APPEND, .peer = 1 };

	added.members[added.count++] =
		(struct conf_member){ .id = 9, .role = CONF_STANDBY, .name = "d" };
	promoted = added;
	promoted.members[3].role = CONF_VOTER;
	entries[0].data = conf_encode(&added);
	entries[1].data = conf_encode(&promoted);
	/* Entries 4 and 5, then another entry 5; none of them is applied. */
	for (size_t i = 0; i < ARRAY_SIZE(entries); i++) {
		rpc.term = entries[i].term;
		rpc.append.prev_index = i == 0 ? 3 : 4;
		rpc.append.prev_term = 1;
		rpc.append.entries = &entries[i];
		rpc.append.count = 1;
		CHECK_OK(raft_core_receive(c, &rpc, &fx));
		CHECK_INT(fx.append_count, 1);
		CHECK_INT(fx.term_changed, i > 0);
		raft_core_conf(c, &got);
		CHECK(conf_equal(&got, i == 1 ? &promoted : &added));
	}
	blob_unref(entries[0].data);
	blob_unref(entries[1].data);
	raft_core_free(c);
}

/* Member `id` with one configuration in its log, of term 1. */
static struct raft_core *started_with(uint64_t id, const struct conf *conf, struct raft_fx *fx)
{
	struct raft_core *c = core_new(id, 1000);
	struct log_entry entry = { .term = 1, .kind = WAL_CHANGE, .data = conf_encode(conf) };

	CHECK_OK(raft_core_start(c, 1, 0, &(struct raft_marker){ 0 }, 1, &entry, 1, fx));
	blob_unref(entry.data);
	return c;
}

static const struct conf voter_and_standby = {
	.count = 2,
	.members = { { .id = 1, .role = CONF_VOTER, .name = "a" },
		     { .id = 2, .role = CONF_STANDBY, .name = "b" } },
};

TEST(raft, a_member_votes_before_it_knows_that_it_is_a_voter)
{
	/* 2 is a standby, and 3 is not in its own configuration. */
	for (uint64_t id = 2; id <= 3; id++) {
		struct raft_fx fx;
		struct raft_core *c = started_with(id, &voter_and_standby, &fx);
		struct raft_rpc request = { .type = RAFT_RPC_VOTE,
					    .peer = 1,
					    .term = 2,
					    .vote = { .last_index = 2, .last_term = 1 } };
		struct conf got;

		CHECK_OK(raft_core_receive(c, &request, &fx));
		CHECK(fx.messages[0].vote_result.granted && fx.term_changed);
		request.peer = 4; /* One vote in a term. */
		CHECK_OK(raft_core_receive(c, &request, &fx));
		CHECK(!fx.messages[0].vote_result.granted);
		raft_core_conf(c, &got);
		CHECK(conf_equal(&got, &voter_and_standby));
		raft_core_free(c);
	}
}

TEST(raft, the_only_voter_leads_a_new_term_after_its_start)
{
	struct raft_fx fx;
	struct raft_core *c = started_with(1, &voter_and_standby, &fx);

	CHECK_INT(raft_core_role(c), RAFT_ROLE_LEADER);
	CHECK_INT(raft_core_term(c), 2);
	CHECK_INT(raft_core_voted_for(c), 1);
	CHECK(fx.term_changed);
	raft_core_free(c);
	c = started_with(1, &three, &fx);
	CHECK_INT(raft_core_term(c), 1);
	raft_core_free(c);
}

TEST(raft, the_bounds_of_the_log_follow_truncation_and_compaction)
{
	struct raft_fx fx;
	struct raft_core *c = follower(10, 0, &fx);
	struct blob *conf = conf_encode(&three);
	struct raft_marker marker = {
		.index = 6, .term = 1, .conf_index = 1, .conf = blob_bytes(conf)
	};
	struct log_entry other = { .term = 2, .kind = WAL_COMMAND };
	struct raft_rpc rpc = {
		.type = RAFT_RPC_APPEND,
		.peer = 1,
		.term = 2,
		.append = { .prev_index = 7, .prev_term = 1, .entries = &other, .count = 1 },
	};

	CHECK_INT(raft_core_first(c), 1);
	CHECK_INT(raft_core_last_stored(c), 10);
	CHECK_OK(raft_core_receive(c, &rpc, &fx)); /* Replaces entries 8 to 10. */
	CHECK_INT(raft_core_last(c), 8);
	CHECK_INT(raft_core_last_stored(c), 7);
	CHECK_OK(raft_core_persisted(c, 8, &fx));
	CHECK_INT(raft_core_last_stored(c), 8);
	CHECK_OK(raft_core_compact(c, &marker, 2, &fx));
	CHECK_INT(raft_core_marker(c), 6);
	CHECK_INT(raft_core_first(c), 5);
	marker.index = 7;
	CHECK_OK(raft_core_compact(c, &marker, 100, &fx)); /* Keeps all that is left. */
	CHECK_INT(raft_core_marker(c), 7);
	CHECK_INT(raft_core_first(c), 5);
	blob_unref(conf);
	raft_core_free(c);
}

TEST(raft, a_new_leaders_no_op_precedes_its_first_entries)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct raft_rpc vote = { .type = RAFT_RPC_VOTE_RESULT,
				 .peer = 1,
				 .vote_result = { .granted = true, .pre_vote = true } };
	struct log_entry entry = { .kind = WAL_COMMAND };

	raft_core_now(c, raft_core_deadline(c));
	CHECK_OK(raft_core_timeout(c, &fx));
	CHECK(fx.role_changed);
	CHECK(!fx.term_changed); /* Only a pre-vote. */
	CHECK_INT(fx.message_count, 2);
	vote.term = 2;
	CHECK_OK(raft_core_receive(c, &vote, &fx));
	CHECK(fx.term_changed);
	CHECK_INT(raft_core_voted_for(c), 2);
	vote.vote_result.pre_vote = false;
	CHECK_OK(raft_core_receive(c, &vote, &fx));
	CHECK_INT(raft_core_role(c), RAFT_ROLE_LEADER);
	CHECK_INT(fx.append_count, 1);
	CHECK_INT(fx.append->kind, WAL_BARRIER);
	CHECK(fx.append->data == NULL);
	CHECK_INT(fx.append_index, 4);
	CHECK_OK(raft_core_submit(c, &entry, 1, &fx));
	CHECK_INT(fx.append_index, 5);
	CHECK(fx.append == &entry);
	CHECK_INT(entry.term, 2);
	CHECK_OK(raft_core_persisted(c, 4, &fx));
	CHECK_OK(raft_core_persisted(c, 4, &fx)); /* A repetition has no effect. */
	CHECK_INT(raft_core_commit(c), 1);
	raft_core_free(c);
}

TEST(raft, a_refused_submission_changes_nothing)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct log_entry entry = { .kind = WAL_COMMAND };

	CHECK_ERR(raft_core_submit(c, &entry, 1, &fx), ERR_NOT_LEADER);
	CHECK_INT(raft_core_last(c), 3);
	CHECK_ERR(raft_core_transfer(c, 0, &fx), ERR_NOT_LEADER);
	raft_core_free(c);
}

TEST(raft, a_leader_whose_process_ended_does_not_prevent_votes)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct raft_rpc heartbeat = { .type = RAFT_RPC_APPEND,
				      .peer = 1,
				      .term = 1,
				      .append = { .prev_index = 3, .prev_term = 1 } };
	struct raft_rpc request = { .type = RAFT_RPC_VOTE,
				    .peer = 3,
				    .term = 2,
				    .vote = { .last_index = 3, .last_term = 1, .pre_vote = true } };

	CHECK_OK(raft_core_receive(c, &heartbeat, &fx));
	CHECK_INT(raft_core_leader(c), 1);
	raft_core_now(c, 1020);
	CHECK_OK(raft_core_receive(c, &request, &fx));
	CHECK(!fx.messages[0].vote_result.granted);
	raft_core_leader_gone(c, 10);
	CHECK_INT(raft_core_leader(c), 0);
	CHECK(raft_core_deadline(c) <= 1020 + 20);
	CHECK_OK(raft_core_receive(c, &request, &fx));
	CHECK(fx.messages[0].vote_result.granted);
	/* Nor does a leader count that has been silent for the minimum timeout. */
	CHECK_OK(raft_core_receive(c, &heartbeat, &fx));
	raft_core_now(c, 1020 + 250);
	CHECK_OK(raft_core_receive(c, &request, &fx));
	CHECK(fx.messages[0].vote_result.granted);
	raft_core_free(c);
}

TEST(raft, a_denied_pre_vote_tells_the_newer_term)
{
	struct raft_fx fx;
	struct raft_core *voter = follower(3, 0, &fx), *candidate = follower(5, 0, &fx);
	struct raft_rpc rpc = { .type = RAFT_RPC_VOTE,
				.peer = 1,
				.term = 7,
				.vote = { .last_index = 3, .last_term = 1 } };

	CHECK_OK(raft_core_receive(voter, &rpc, &fx));
	for (int round = 0; round < 2; round++) {
		raft_core_now(candidate, raft_core_deadline(candidate));
		CHECK_OK(raft_core_timeout(candidate, &fx));
		rpc = fx.messages[0];
		rpc.peer = 3;
		CHECK_OK(raft_core_receive(voter, &rpc, &fx));
		rpc = fx.messages[0];
		CHECK_INT(rpc.vote_result.granted, round == 1);
		CHECK_OK(raft_core_receive(candidate, &rpc, &fx));
	}
	CHECK_INT(raft_core_term(candidate), 8);
	raft_core_free(voter);
	raft_core_free(candidate);
}

TEST(raft, a_snapshot_replaces_the_log)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct blob *conf = conf_encode(&three);
	struct raft_rpc rpc = {
		.type = RAFT_RPC_INSTALL,
		.peer = 1,
		.term = 4,
		.install = { .index = 100,
			     .index_term = 3,
			     .conf_index = 1,
			     .conf = blob_bytes(conf) },
	};
	struct raft_rpc next = { .type = RAFT_RPC_APPEND,
				 .peer = 1,
				 .term = 4,
				 .append = { .prev_index = 100, .prev_term = 3 } };
	struct raft_marker marker = {
		.index = 100, .term = 3, .conf_index = 1, .conf = blob_bytes(conf)
	};

	CHECK_OK(raft_core_receive(c, &rpc, &fx));
	CHECK(fx.install);
	CHECK_INT(fx.message_count, 0);
	CHECK_OK(raft_core_installed(c, &marker, &fx));
	CHECK_INT(fx.message_count, 1);
	CHECK_INT(fx.messages[0].append_result.last_index, 100);
	CHECK_INT(raft_core_last(c), 100);
	CHECK_INT(raft_core_commit(c), 100);
	CHECK_OK(raft_core_receive(c, &rpc, &fx)); /* Again, although it has it. */
	CHECK(!fx.install);
	CHECK_OK(raft_core_receive(c, &next, &fx));
	CHECK_INT(fx.messages[0].append_result.rejected, 0);
	blob_unref(conf);
	raft_core_free(c);
}

/* Installing gigabytes takes minutes. */
TEST(raft, a_member_answers_and_votes_while_it_installs_a_snapshot)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct blob *conf = conf_encode(&three);
	struct raft_marker marker = {
		.index = 100, .term = 3, .conf_index = 1, .conf = blob_bytes(conf)
	};
	struct raft_rpc install = {
		.type = RAFT_RPC_INSTALL,
		.peer = 1,
		.term = 4,
		.install = { .index = 100, .index_term = 3, .conf_index = 1, .conf = marker.conf },
	};
	struct raft_rpc heartbeat = { .type = RAFT_RPC_APPEND,
				      .peer = 1,
				      .term = 4,
				      .append = { .prev_index = 100, .prev_term = 3 } };
	struct raft_rpc transfer = { .type = RAFT_RPC_TIMEOUT_NOW,
				     .peer = 1,
				     .term = 4,
				     .timeout_now = { .last_index = 3, .last_term = 1 } };
	struct raft_rpc vote = { .type = RAFT_RPC_VOTE,
				 .peer = 3,
				 .term = 5,
				 .vote = { .last_index = 110, .last_term = 4 } };

	for (int known = 0; known < 2; known++) {
		CHECK_OK(raft_core_receive(c, &install, &fx));
		CHECK(fx.install);
		CHECK_OK(raft_core_receive(c, &install, &fx)); /* Once is enough. */
		CHECK(!fx.install);
		CHECK_OK(raft_core_receive(c, &heartbeat, &fx));
		CHECK_INT(fx.message_count, 1);
		CHECK_INT(fx.messages[0].append_result.rejected, 100);
		CHECK_OK(raft_core_receive(c, &transfer, &fx));
		CHECK_INT(raft_core_role(c), RAFT_ROLE_FOLLOWER);
		raft_core_now(c, raft_core_deadline(c));
		CHECK_OK(raft_core_timeout(c, &fx));
		CHECK_INT(raft_core_role(c), RAFT_ROLE_FOLLOWER);
		CHECK(raft_core_deadline(c) > 0);
		if (known == 0) { /* This one failed. */
			CHECK_OK(raft_core_installed(c, NULL, &fx));
			CHECK_INT(raft_core_last(c), 3);
		}
	}
	CHECK_OK(raft_core_receive(c, &vote, &fx));
	CHECK(fx.messages[0].vote_result.granted);
	/* The leader that sent it is gone, the snapshot is still valid. */
	CHECK_OK(raft_core_installed(c, &marker, &fx));
	CHECK_INT(fx.message_count, 0);
	CHECK_INT(raft_core_leader(c), 0);
	CHECK_INT(raft_core_term(c), 5);
	CHECK_INT(raft_core_last(c), 100);
	CHECK_INT(raft_core_commit(c), 100);
	blob_unref(conf);
	raft_core_free(c);
}

TEST(raft, the_answer_to_a_stale_leader_is_initialized)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct raft_rpc newer = { .type = RAFT_RPC_APPEND,
				  .peer = 3,
				  .term = 5,
				  .append = { .prev_index = 3, .prev_term = 1 } };
	struct raft_rpc old = { .type = RAFT_RPC_APPEND,
				.peer = 1,
				.term = 1,
				.append = { .prev_index = 3, .prev_term = 1 } };

	CHECK_OK(raft_core_receive(c, &newer, &fx));
	CHECK_OK(raft_core_receive(c, &old, &fx));
	CHECK_INT(fx.message_count, 1);
	CHECK_INT(fx.messages[0].term, 5);
	CHECK_INT(fx.messages[0].append_result.rejected, 3);
	CHECK_INT(fx.messages[0].append_result.last_index, 0);
	CHECK_INT(raft_core_leader(c), 3);
	raft_core_free(c);
}

static void elect(struct raft_core *c, struct raft_fx *fx)
{
	struct raft_rpc vote = { .type = RAFT_RPC_VOTE_RESULT,
				 .peer = 1,
				 .term = 2,
				 .vote_result = { .granted = true, .pre_vote = true } };

	raft_core_now(c, raft_core_deadline(c));
	CHECK_OK(raft_core_timeout(c, fx));
	CHECK_OK(raft_core_receive(c, &vote, fx));
	vote.vote_result.pre_vote = false;
	CHECK_OK(raft_core_receive(c, &vote, fx));
	CHECK_INT(raft_core_role(c), RAFT_ROLE_LEADER);
}

static void answer(struct raft_core *c, uint64_t rejected, uint64_t last, struct raft_fx *fx)
{
	struct raft_rpc rpc = { .type = RAFT_RPC_APPEND_RESULT,
				.peer = 1,
				.term = 2,
				.append_result = { .rejected = rejected, .last_index = last } };

	CHECK_OK(raft_core_receive(c, &rpc, fx));
	CHECK_INT(rpc.append_result.rejected, rejected); /* Unchanged. */
	CHECK_INT(rpc.append_result.last_index, last);
}

/* Found by the simulator: reordered messages and a follower without disk space. */
TEST(raft, a_follower_gets_entries_after_a_delayed_rejection)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct log_entry entries[2] = { { .kind = WAL_COMMAND }, { .kind = WAL_COMMAND } };
	size_t found = 0;

	elect(c, &fx); /* Entry 4. */
	CHECK_OK(raft_core_submit(c, entries, 2, &fx));
	CHECK_OK(raft_core_persisted(c, 6, &fx));
	answer(c, 0, 5, &fx);
	CHECK_INT(raft_core_match(c, 1), 5);
	answer(c, 6, 5, &fx); /* It had no space for entry 6. */
	answer(c, 5, 4, &fx); /* Sent before it received entry 5. */
	CHECK_INT(raft_core_match(c, 1), 5);
	for (int i = 0; i < 4; i++) {
		raft_core_now(c, raft_core_deadline(c));
		CHECK_OK(raft_core_timeout(c, &fx));
		for (size_t j = 0; j < fx.message_count; j++) {
			if (fx.messages[j].peer != 1)
				continue;
			CHECK_INT(fx.messages[j].append.prev_index, 5);
			CHECK_INT(fx.messages[j].append.count, 1);
			found++;
		}
	}
	CHECK(found > 0);
	raft_core_free(c);
}

/* The leader's message to member 1, if there is one. */
static bool message_to_1(const struct raft_fx *fx, struct raft_rpc *ret)
{
	for (size_t i = 0; i < fx->message_count; i++) {
		if (fx->messages[i].peer != 1)
			continue;
		*ret = fx->messages[i];
		return true;
	}
	return false;
}

/* Member 1 has no log and rejects everything: counts requests for a snapshot. */
static size_t count_installs(struct raft_core *c, int heartbeats)
{
	struct raft_fx fx;
	struct raft_rpc rpc;
	size_t installs = 0;

	for (int i = 0; i < heartbeats; i++) {
		raft_core_now(c, raft_core_deadline(c));
		CHECK_OK(raft_core_timeout(c, &fx));
		while (message_to_1(&fx, &rpc) && rpc.type == RAFT_RPC_APPEND)
			answer(c, rpc.append.prev_index, 0, &fx);
		installs += message_to_1(&fx, &rpc) && rpc.type == RAFT_RPC_INSTALL;
	}
	return installs;
}

TEST(raft, a_lost_snapshot_is_requested_again_after_a_compaction)
{
	struct raft_fx fx;
	struct raft_core *c = follower(10, 8, &fx);
	struct blob *conf = conf_encode(&three);
	struct raft_marker marker = {
		.index = 11, .term = 2, .conf_index = 1, .conf = blob_bytes(conf)
	};
	struct raft_rpc stored = { .type = RAFT_RPC_APPEND_RESULT,
				   .peer = 3,
				   .term = 2,
				   .append_result = { .last_index = 11 } };

	elect(c, &fx); /* Entry 11. */
	CHECK_OK(raft_core_persisted(c, 11, &fx));
	CHECK_OK(raft_core_receive(c, &stored, &fx));
	CHECK_INT(raft_core_commit(c), 11);
	CHECK(count_installs(c, 4) > 0);
	CHECK_OK(raft_core_compact(c, &marker, 0, &fx));
	CHECK(count_installs(c, 4) > 0);
	blob_unref(conf);
	raft_core_free(c);
}

TEST(raft, leadership_goes_to_a_member_with_the_whole_log)
{
	struct raft_fx fx;
	struct raft_core *c = follower(3, 0, &fx);
	struct log_entry entries[2] = { { .kind = WAL_COMMAND }, { .kind = WAL_COMMAND } };
	struct raft_rpc rpc;

	elect(c, &fx); /* Entry 4. */
	CHECK_OK(raft_core_submit(c, entries, 2, &fx));
	CHECK_OK(raft_core_persisted(c, 6, &fx));
	CHECK_OK(raft_core_transfer(c, 1, &fx));
	CHECK_INT(fx.message_count, 0);
	for (uint64_t stored = 3; stored < 6; stored++) {
		answer(c, 0, stored, &fx);
		CHECK(!message_to_1(&fx, &rpc) || rpc.type != RAFT_RPC_TIMEOUT_NOW);
		CHECK(raft_core_transferring(c));
	}
	answer(c, 0, 6, &fx);
	CHECK(message_to_1(&fx, &rpc));
	CHECK_INT(rpc.type, RAFT_RPC_TIMEOUT_NOW);
	CHECK_INT(rpc.timeout_now.last_index, 6);
	raft_core_free(c);
}

TEST(raft, the_commit_index_does_not_go_back)
{
	struct raft_fx fx;
	struct raft_core *c = follower(6, 0, &fx);
	struct raft_rpc rpc = { .type = RAFT_RPC_APPEND,
				.peer = 1,
				.term = 1,
				.append = { .prev_index = 6, .prev_term = 1, .commit = 6 } };

	CHECK_OK(raft_core_receive(c, &rpc, &fx));
	CHECK_INT(raft_core_commit(c), 6);
	rpc.append.prev_index = 4;
	rpc.append.commit = 9;
	CHECK_OK(raft_core_receive(c, &rpc, &fx));
	CHECK_INT(fx.messages[0].append_result.rejected, 0);
	CHECK_INT(raft_core_commit(c), 6);
	raft_core_free(c);
}
