/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step files of replication: send window, rounds of ReadIndex, election pace, window of own
 * commands, message encoding.
 */
#include "base/rand.h"
#include "store/raft/election_pace.h"
#include "store/raft/forward.h"
#include "store/raft/peer_codec.h"
#include "store/raft/read_round.h"
#include "store/raft/send_window.h"
#include "tests/lib/test.h"

/* ---- send_window ---- */

static void sent(struct send_window *w, size_t count, size_t bytes)
{
	uint64_t first;
	size_t max;

	CHECK(send_window_ready(w, &first, &max));
	CHECK(count <= max);
	send_window_sent(w, count, bytes);
}

static bool ready(const struct send_window *w)
{
	uint64_t first;
	size_t max;

	return send_window_ready(w, &first, &max);
}

TEST(send_window, one_message_until_the_follower_answers_then_many)
{
	struct send_window w;

	send_window_reset(&w);
	CHECK(!ready(&w));
	CHECK_INT(send_window_request(&w, 10, 100), 10);
	sent(&w, 5, 5000);
	CHECK(!ready(&w));
	send_window_acked(&w, 15);
	CHECK(ready(&w));
	sent(&w, 5, 5000);
	sent(&w, 5, 5000);
	CHECK(ready(&w));
	CHECK_INT(w.next, 26);
	CHECK_INT(w.out_bytes, 10000);
	send_window_acked(&w, 20);
	CHECK_INT(w.out_bytes, 5000);
}

TEST(send_window, a_heartbeat_follows_the_last_sent_entry)
{
	struct send_window w;

	send_window_reset(&w);
	send_window_request(&w, 10, 100);
	sent(&w, 5, 5000);
	CHECK_INT(send_window_request(&w, 110, 0), 15); /* 16 to 110 wait here. */
	CHECK_INT(send_window_request(&w, 8, 0), 8);    /* Raft probes another index. */
	send_window_acked(&w, 15);
	sent(&w, 95, 5000);
	CHECK_INT(send_window_request(&w, 110, 0), 110);
}

TEST(send_window, a_request_after_the_end_extends_the_window_and_others_restart_it)
{
	struct send_window w;

	send_window_reset(&w);
	send_window_request(&w, 0, 10);
	sent(&w, 10, 100);
	send_window_acked(&w, 10);
	CHECK_INT(send_window_request(&w, 10, 1), 10);
	CHECK(!w.probing);
	sent(&w, 1, 10);
	CHECK_INT(send_window_request(&w, 11, 1), 11);
	sent(&w, 1, 10);
	CHECK_INT(w.out_count, 2);
	CHECK_INT(send_window_request(&w, 5, 7), 5); /* A message was lost. */
	CHECK(w.probing);
	CHECK_INT(w.out_count, 0);
	CHECK_INT(w.next, 6);
	CHECK_INT(w.end, 12);
}

TEST(send_window, a_slow_link_gets_entries_again_only_after_a_rejection)
{
	struct send_window w;

	send_window_reset(&w);
	CHECK(!send_window_continue(&w, 10, 2));
	send_window_request(&w, 10, 2);
	sent(&w, 2, 1000000);
	CHECK(send_window_continue(&w, 10, 5)); /* Raft has had no answer for a heartbeat. */
	CHECK(!ready(&w));
	CHECK(!send_window_continue(&w, 10, 0));
	CHECK(!send_window_continue(&w, 90, 1)); /* After a snapshot. */
	send_window_acked(&w, 12);
	CHECK_INT(w.next, 13);
	sent(&w, 3, 100);
	w.rejected = true;
	CHECK(!send_window_continue(&w, 12, 3));
	CHECK_INT(send_window_request(&w, 12, 3), 12);
	sent(&w, 3, 100);
	CHECK(send_window_continue(&w, 12, 3));
}

TEST(send_window, unanswered_bytes_and_messages_are_limited)
{
	struct send_window w;

	send_window_reset(&w);
	send_window_request(&w, 0, 1000000);
	sent(&w, 1, 1);
	send_window_acked(&w, 1);
	for (int i = 0; i < SEND_OUT_BYTES / SEND_MESSAGE_BYTES; i++)
		sent(&w, 1, SEND_MESSAGE_BYTES);
	CHECK(!ready(&w));
	send_window_acked(&w, 3);
	CHECK(ready(&w));
	send_window_acked(&w, w.next - 1);
	CHECK_INT(w.out_bytes, 0);
	for (int i = 0; i < SEND_OUT_MESSAGES; i++)
		sent(&w, 1, 1);
	CHECK(!ready(&w));
}

/* ---- read_round ---- */

TEST(read_round, a_majority_of_the_voters_confirms)
{
	static const struct conf conf = {
		.count = 4,
		.members = {
			{ .id = 1, .role = CONF_VOTER, .name = "a" },
			{ .id = 2, .role = CONF_VOTER, .name = "b" },
			{ .id = 3, .role = CONF_VOTER, .name = "c" },
			{ .id = 4, .role = CONF_STANDBY, .name = "d" },
		},
	};
	static const struct conf alone = {
		.count = 1, .members = { { .id = 1, .role = CONF_VOTER, .name = "a" } }
	};
	struct read_round r = { 0 };

	CHECK(!read_round_begin(&r, 7, 100, 1, &conf));
	CHECK(!read_round_confirm(&r, 4, 7, 1, true));  /* Not a voter. */
	CHECK(!read_round_confirm(&r, 2, 6, 1, true));  /* Another term. */
	CHECK(!read_round_confirm(&r, 2, 7, 1, false)); /* Knows a newer term. */
	CHECK(!read_round_confirm(&r, 2, 7, 0, true));  /* Of an earlier round. */
	CHECK(read_round_confirm(&r, 2, 7, 1, true));
	CHECK(!read_round_confirm(&r, 3, 7, 1, true)); /* Reported once. */
	CHECK(!read_round_begin(&r, 7, 101, 1, &conf));
	CHECK_INT(r.sequence, 2);
	CHECK(!read_round_confirm(&r, 2, 7, 1, true)); /* Too late. */
	read_round_abort(&r);
	CHECK(!read_round_confirm(&r, 2, 7, 2, true));
	CHECK(read_round_begin(&r, 7, 102, 1, &alone));
}

/* ---- election_pace ---- */

TEST(election_pace, timeouts_grow_with_losses_and_shrink_without)
{
	static const struct {
		uint64_t at_s;
		bool lost;
		uint32_t ms;
	} steps[] = {
		/* Not within ten seconds. */
		{ 100, true, 1000 },  { 104, true, 1000 },  { 115, true, 1000 },
		{ 116, true, 1000 },  { 118, true, 2000 }, /* 115, 116, 118. */
		{ 119, true, 2000 },  { 129, true, 2000 },  { 139, true, 4000 },
		{ 140, true, 4000 },  { 141, true, 4000 },  { 142, true, 8000 },
		{ 143, true, 8000 },  { 144, true, 8000 },  { 145, true, 8000 },
		{ 174, false, 8000 }, { 175, false, 4000 }, { 205, false, 2000 },
		{ 235, false, 1000 }, { 300, false, 1000 },
	};
	struct election_pace p;

	election_pace_init(&p, 1000, 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		if (steps[i].lost)
			election_pace_lost(&p, steps[i].at_s * 1000);
		CHECK_INT(election_pace_tick(&p, steps[i].at_s * 1000), steps[i].ms);
	}
}

TEST(election_pace, timeouts_follow_the_third_longest_delay_of_a_minute)
{
	static const struct {
		uint64_t at_ms, delay_ms;
		uint32_t timeout_ms;
	} steps[] = {
		{ 1000, 120, 250 },     { 2000, 120, 250 },
		{ 3000, 120, 250 }, /* Within the timeout. */
		{ 30000, 20000, 250 },  { 30001, 19000, 250 },
		{ 30002, 20000, 250 }, /* One stall. */
		{ 32000, 900, 250 },    { 33000, 300, 750 },
		{ 40000, 600, 1250 },   { 41000, 130, 1250 },
		{ 89000, 0, 1250 },     { 105000, 0, 250 },
		{ 120000, 9000, 250 },  { 130000, 9000, 250 },
		{ 140000, 9000, 8000 }, { 900000, 0, 250 },
	};
	struct election_pace p;

	election_pace_init(&p, 250, 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		election_pace_delay(&p, steps[i].at_ms, steps[i].delay_ms);
		CHECK_INT(election_pace_tick(&p, steps[i].at_ms), steps[i].timeout_ms);
	}
}

/* ---- forward ---- */

TEST(forward, low_water_advances_over_answered_commands)
{
	struct forward_window w;
	struct pending *p = (struct pending *)&w;

	forward_window_init(&w);
	for (uint64_t i = 1; i <= 1000; i++)
		CHECK_INT(forward_window_add(&w, p), i);
	CHECK_INT(w.low_water, 1);
	forward_window_remove(&w, 2);
	forward_window_remove(&w, 3);
	CHECK_INT(w.low_water, 1);
	CHECK(forward_window_find(&w, 2) == NULL);
	CHECK(forward_window_find(&w, 4) == p);
	forward_window_remove(&w, 1);
	CHECK_INT(w.low_water, 4);
	forward_window_remove(&w, 1);
	CHECK(forward_window_find(&w, 1001) == NULL);
	while (!forward_window_full(&w))
		forward_window_add(&w, p);
	CHECK_INT(w.next - w.low_water, FORWARD_SPAN_MAX);
	forward_window_remove(&w, 4);
	CHECK(!forward_window_full(&w));
	forward_window_deinit(&w);
}

/* ---- peer_codec ---- */

static void join_parts(const struct transport_part *parts, size_t n, struct buf *out)
{
	for (size_t i = 0; i < n; i++)
		buf_add(out, parts[i].bytes.data, parts[i].bytes.len);
}

TEST(peer_codec, a_packed_append_decodes_to_the_same_entries)
{
	struct log_entry entries[3] = {
		{ .term = 3, .kind = WAL_COMMAND, .data = blob_new("hello", 5) },
		{ .term = 4, .kind = WAL_BARRIER },
		{ .term = 4, .kind = WAL_COMMAND, .data = blob_new("world!", 6) },
	};
	struct raft_rpc rpc = {
		.type = RAFT_RPC_APPEND,
		.term = 4,
		.append = { .prev_index = 9, .prev_term = 3, .commit = 8 },
	};
	struct transport_part parts[4];
	struct peer_message m;
	scoped_arena arena = { 0 };
	scoped_buf head = { 0 };
	scoped_buf all = { 0 };

	join_parts(parts, peer_pack_append(&rpc, entries, 3, true, &head, parts), &all);
	CHECK_OK(peer_unpack(buf_bytes(&all), 77, &arena, &m));
	CHECK(m.is_rpc && m.quiet);
	CHECK_INT(m.rpc.peer, 77);
	CHECK_INT(m.rpc.append.prev_index, 9);
	CHECK_INT(m.rpc.append.commit, 8);
	CHECK_INT(m.rpc.append.count, 3);
	CHECK(bytes_eq_str(blob_bytes(m.rpc.append.entries[0].data), "hello"));
	CHECK(m.rpc.append.entries[1].data == NULL);
	CHECK_INT(m.rpc.append.entries[1].kind, WAL_BARRIER);
	CHECK(bytes_eq_str(blob_bytes(m.rpc.append.entries[2].data), "world!"));
	peer_message_free(&m);
	/* Any protobuf decoder reads it as an Append. */
	{
		Tripod__Peer__Message *plain =
			tripod__peer__message__unpack(NULL, all.len, all.data);

		CHECK(plain != NULL && plain->body_case == TRIPOD__PEER__MESSAGE__BODY_APPEND);
		CHECK_INT(plain->append->payload.len, 11);
		CHECK_INT(plain->append->n_entry_term, 3);
		tripod__peer__message__free_unpacked(plain, NULL);
	}
	for (size_t i = 0; i < 3; i++)
		blob_unref(entries[i].data);
}

TEST(peer_codec, random_bytes_give_an_error_or_a_message)
{
	struct log_entry entry = { .term = 3,
				   .kind = WAL_COMMAND,
				   .data = blob_new("0123456789", 10) };
	struct raft_rpc rpc = { .type = RAFT_RPC_APPEND,
				.term = 4,
				.append = { .prev_index = 9, .prev_term = 3 } };
	struct transport_part parts[2];
	scoped_buf head = { 0 };
	scoped_buf all = { 0 };
	struct rng rng;
	size_t taken = 0;

	rng_seed(&rng, test_seed());
	join_parts(parts, peer_pack_append(&rpc, &entry, 1, false, &head, parts), &all);
	for (int i = 0; i < 20000; i++) {
		size_t len = rng_chance(&rng, 300) ? rng_below(&rng, all.len + 1) : all.len;
		uint8_t *copy = mem_alloc(len);
		struct peer_message m;
		scoped_arena arena = { 0 };
		struct err *e;

		arena_init(&arena, 0);
		memcpy(copy, all.data, len);
		for (uint64_t k = rng_below(&rng, 4); k > 0 && len > 0; k--)
			copy[rng_below(&rng, len)] = (uint8_t)rng_u64(&rng);
		e = peer_unpack(BYTES(copy, len), 1, &arena, &m);
		if (e == NULL) {
			peer_message_free(&m);
			taken++;
		} else {
			CHECK_INT(e->code, ERR_PROTOCOL);
		}
		err_free(e);
		free(copy);
	}
	CHECK(taken > 0 && taken < 20000);
	blob_unref(entry.data);
}

TEST(peer_codec, other_raft_messages_decode_to_the_same)
{
	const struct raft_rpc rpcs[] = {
		{ .type = RAFT_RPC_VOTE,
		  .term = 5,
		  .vote = { .last_index = 7, .last_term = 4, .pre_vote = true } },
		{ .type = RAFT_RPC_VOTE_RESULT,
		  .term = 5,
		  .vote_result = { .granted = true, .capacity = 9 } },
		{ .type = RAFT_RPC_APPEND_RESULT,
		  .term = 5,
		  .append_result = { .rejected = 8, .last_index = 7, .capacity = 65535 } },
		{ .type = RAFT_RPC_TIMEOUT_NOW,
		  .term = 5,
		  .timeout_now = { .last_index = 8, .last_term = 5 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rpcs); i++) {
		struct peer_message m;
		scoped_arena arena = { 0 };
		scoped_buf packed = { 0 };

		arena_init(&arena, 0);
		peer_pack_rpc(&rpcs[i], &packed);
		CHECK_OK(peer_unpack(buf_bytes(&packed), 0, &arena, &m));
		CHECK(m.is_rpc);
		CHECK(memcmp(&m.rpc, &rpcs[i], sizeof(m.rpc)) == 0);
	}
}
