/* SPDX-License-Identifier: Apache-2.0 */
/* No field of a Raft message is lost on the wire, or on its way to and from libraft. */
#include "store/raft/peer_codec.h"
#include "store/raft/raft_message.h"
#include "tests/lib/test.h"

static struct arena a;

static const char *show_numbers(const struct raft_rpc *r, uint64_t x, uint64_t y, uint64_t z)
{
	return arena_printf(&a, "type %d peer %d term %d: %d %d %d", r->type, (int)r->peer,
			    (int)r->term, (int)x, (int)y, (int)z);
}

static const char *show_rpc(struct raft_rpc r)
{
	switch (r.type) {
	case RAFT_RPC_VOTE:
		return show_numbers(&r, r.vote.last_index, r.vote.last_term,
				    2U * r.vote.disrupt_leader + r.vote.pre_vote);
	case RAFT_RPC_VOTE_RESULT:
		return show_numbers(&r, r.vote_result.granted, r.vote_result.pre_vote,
				    r.vote_result.capacity);
	case RAFT_RPC_APPEND_RESULT:
		return show_numbers(&r, r.append_result.rejected, r.append_result.last_index,
				    r.append_result.capacity);
	default:
		return show_numbers(&r, r.timeout_now.last_index, r.timeout_now.last_term, 0);
	}
}

TEST(raft_message, every_field_survives_both_translations)
{
	static const struct raft_rpc rows[] = {
		{ RAFT_RPC_VOTE, 2, 9, .vote = { 5, 4, true, false } },
		{ RAFT_RPC_VOTE, 2, 9, .vote = { 5, 4, false, true } },
		{ RAFT_RPC_VOTE_RESULT, 2, 9, .vote_result = { true, false, 7 } },
		{ RAFT_RPC_VOTE_RESULT, 2, 9, .vote_result = { false, true, 65535 } },
		{ RAFT_RPC_APPEND_RESULT, 2, 9, .append_result = { 5, 4, 7 } },
		{ RAFT_RPC_TIMEOUT_NOW, 2, 9, .timeout_now = { 5, 4 } },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct raft_message *m = ARENA_NEW(&a, struct raft_message);
		scoped_buf packed = { 0 };
		struct peer_message got;

		m->server_id = 2;
		raft_message_fill(m, &rows[i]);
		CHECK_STR(show_rpc(raft_message_read(m)), show_rpc(rows[i]));
		peer_pack_rpc(&rows[i], &packed);
		CHECK_OK(peer_unpack(buf_bytes(&packed), 2, &a, &got));
		CHECK(got.is_rpc);
		CHECK_STR(show_rpc(got.rpc), show_rpc(rows[i]));
	}
}

/* Later versions may add fields, here with the number 14. The byte 'z' is the tag of the payload. */
TEST(peer_codec, an_append_may_have_unknown_fields_but_no_broken_ones)
{
	static const struct {
		const char *fields;
		bool valid;
	} rows[] = {
		{ "\x70z", true },    { "\x71zzzzzzzz", true },
		{ "\x72\2zz", true }, { "\x75zzzz", true },
		{ "\x70" },           { "\x71zzzzzzz" },
		{ "\x72\3zz" },       { "\x75zzz" },
		{ "\x73" },           { "\xff" },
		{ "z\2z" },           { "z\1z" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const char *packed =
			arena_printf(&a, "\x1a%c%s", (int)strlen(rows[i].fields), rows[i].fields);
		struct peer_message got;

		if ((peer_unpack(BYTES_STR(packed), 2, &a, &got) == NULL) != rows[i].valid)
			test_fail(__FILE__, __LINE__, "row %zu", i);
	}
}

TEST(peer_codec, an_entry_is_copied_only_into_its_blob)
{
	static const uint8_t data[10000];
	const struct log_entry entry = { .term = 1,
					 .kind = WAL_COMMAND,
					 .data = blob_new(data, sizeof(data)) };
	struct transport_part parts[2];
	scoped_arena scratch = { 0 };
	scoped_buf packed = { 0 };
	struct peer_message got;

	CHECK_INT(peer_pack_append(&(struct raft_rpc){ RAFT_RPC_APPEND }, &entry, 1, true, &packed,
				   parts),
		  2);
	CHECK(parts[1].blob == entry.data);
	buf_add(&packed, data, sizeof(data));
	CHECK_OK(peer_unpack(buf_bytes(&packed), 2, &scratch, &got));
	CHECK(got.quiet && got.rpc.append.entries[0].data->len == sizeof(data));
	CHECK(scratch.used < sizeof(data));
	peer_message_free(&got);
	blob_unref(entry.data);
}
