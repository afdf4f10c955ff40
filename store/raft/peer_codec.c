/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: packing and unpacking of peer messages.
 *
 * An Append on the wire, in protobuf's encoding: the tag of Message.append and its length, the
 * small fields in order, the tag of field 15 and its length, the bytes of the entries. So the
 * payload is at the end, from a known offset, and the rest is unpacked as a message without it.
 */
#include "store/raft/peer_codec.h"

#include "base/encoding.h"
#include "proto/out/store_numbers.h"

#define TAG_APPEND  ((NUMBER_OF(Message, append) << 3) | 2)
#define TAG_PAYLOAD ((NUMBER_OF(Append, payload) << 3) | 2)

static bool skip_field(struct bytes *b, uint64_t n)
{
	if (n > b->len)
		return false;
	*b = BYTES(b->data + n, b->len - n);
	return true;
}

/* Splits a packed Append into the fields before the payload, and the payload, which must be the
 * last field. */
static bool split_append(struct bytes append, struct bytes *ret_head, struct bytes *ret_payload)
{
	struct bytes b = append;

	*ret_head = append;
	*ret_payload = BYTES(NULL, 0);
	while (b.len > 0) {
		const uint8_t *at = b.data;
		uint64_t tag;
		uint64_t n;

		if (!varint_decode(&b, &tag))
			return false;
		if (tag == TAG_PAYLOAD) {
			if (!varint_decode(&b, &n) || n != b.len)
				return false;
			*ret_head = BYTES(append.data, (size_t)(at - append.data));
			*ret_payload = b;
			return true;
		}
		switch (tag & 7) {
		case 0:
			if (!varint_decode(&b, &n))
				return false;
			break;
		case 1:
			if (!skip_field(&b, 8))
				return false;
			break;
		case 2:
			if (!varint_decode(&b, &n) || !skip_field(&b, n))
				return false;
			break;
		case 5:
			if (!skip_field(&b, 4))
				return false;
			break;
		default:
			return false;
		}
	}
	return true;
}

static ProtobufCAllocator allocator_of(struct arena *arena)
{
	return (ProtobufCAllocator){
		.alloc = arena_protobuf_alloc,
		.free = arena_protobuf_free,
		.allocator_data = arena,
	};
}

static struct err malformed = ERR_STATIC(ERR_PROTOCOL, "malformed peer message");

static struct err *unpack_append(struct bytes append, struct arena *arena, struct peer_message *ret)
{
	ProtobufCAllocator allocator = allocator_of(arena);
	const Tripod__Peer__Append *a;
	struct log_entry *entries;
	struct bytes payload;
	struct bytes head;
	uint64_t sum = 0;

	if (!split_append(append, &head, &payload))
		return &malformed;
	a = tripod__peer__append__unpack(&allocator, head.len, head.data);
	if (a == NULL || a->n_entry_kind != a->n_entry_term ||
	    a->n_entry_bytes != a->n_entry_term || a->n_entry_term > PEER_APPEND_ENTRIES_MAX)
		return &malformed;
	for (size_t i = 0; i < a->n_entry_bytes; i++) {
		sum += a->entry_bytes[i];
		if (a->entry_kind[i] > UINT8_MAX)
			return &malformed;
	}
	if (sum != payload.len)
		return &malformed;
	entries = arena_alloc(arena, a->n_entry_term * sizeof(*entries));
	for (size_t i = 0; i < a->n_entry_term; i++) {
		size_t len = a->entry_bytes[i];

		entries[i] = (struct log_entry){ .term = a->entry_term[i],
						 .kind = (uint8_t)a->entry_kind[i] };
		if (len == 0)
			continue;
		entries[i].data = blob_new(payload.data, len);
		payload = BYTES(payload.data + len, payload.len - len);
	}
	ret->quiet = a->quiet;
	ret->rpc.type = RAFT_RPC_APPEND;
	ret->rpc.term = a->term;
	ret->rpc.append.prev_index = a->prev_log_index;
	ret->rpc.append.prev_term = a->prev_log_term;
	ret->rpc.append.commit = a->leader_commit;
	ret->rpc.append.entries = entries;
	ret->rpc.append.count = a->n_entry_term;
	return NULL;
}

static bool to_rpc(const Tripod__Peer__Message *m, struct raft_rpc *r)
{
	switch (m->body_case) {
	case TRIPOD__PEER__MESSAGE__BODY_REQUEST_VOTE:
		r->type = RAFT_RPC_VOTE;
		r->term = m->request_vote->term;
		r->vote.last_index = m->request_vote->last_log_index;
		r->vote.last_term = m->request_vote->last_log_term;
		r->vote.disrupt_leader = m->request_vote->disrupt_leader;
		r->vote.pre_vote = m->request_vote->pre_vote;
		return true;
	case TRIPOD__PEER__MESSAGE__BODY_REQUEST_VOTE_RESULT:
		r->type = RAFT_RPC_VOTE_RESULT;
		r->term = m->request_vote_result->term;
		r->vote_result.granted = m->request_vote_result->vote_granted;
		r->vote_result.pre_vote = m->request_vote_result->pre_vote;
		r->vote_result.capacity =
			(uint16_t)min(m->request_vote_result->capacity, UINT16_MAX);
		return true;
	case TRIPOD__PEER__MESSAGE__BODY_APPEND_RESULT:
		r->type = RAFT_RPC_APPEND_RESULT;
		r->term = m->append_result->term;
		r->append_result.rejected = m->append_result->rejected;
		r->append_result.last_index = m->append_result->last_log_index;
		r->append_result.capacity = (uint16_t)min(m->append_result->capacity, UINT16_MAX);
		return true;
	case TRIPOD__PEER__MESSAGE__BODY_TIMEOUT_NOW:
		r->type = RAFT_RPC_TIMEOUT_NOW;
		r->term = m->timeout_now->term;
		r->timeout_now.last_index = m->timeout_now->last_log_index;
		r->timeout_now.last_term = m->timeout_now->last_log_term;
		return true;
	default:
		return false;
	}
}

struct err *peer_unpack(struct bytes packed, uint64_t from, struct arena *arena,
			struct peer_message *ret)
{
	ProtobufCAllocator allocator = allocator_of(arena);
	struct bytes b = packed;
	uint64_t tag;
	uint64_t len;

	*ret = (struct peer_message){ 0 };
	ret->rpc.peer = from;
	if (varint_decode(&b, &tag) && tag == TAG_APPEND && varint_decode(&b, &len) &&
	    len == b.len) {
		TRY(unpack_append(b, arena, ret));
		ret->is_rpc = true;
		return NULL;
	}
	ret->message = tripod__peer__message__unpack(&allocator, packed.len, packed.data);
	if (ret->message == NULL || ret->message->body_case == TRIPOD__PEER__MESSAGE__BODY_APPEND)
		return &malformed;
	ret->is_rpc = to_rpc(ret->message, &ret->rpc);
	return NULL;
}

void peer_message_free(struct peer_message *m)
{
	if (!m->is_rpc || m->rpc.type != RAFT_RPC_APPEND)
		return;
	for (size_t i = 0; i < m->rpc.append.count; i++)
		blob_unref(m->rpc.append.entries[i].data);
}

void peer_pack(const Tripod__Peer__Message *message, struct buf *out)
{
	size_t len = tripod__peer__message__get_packed_size(message);

	tripod__peer__message__pack(message, buf_reserve(out, len));
	out->len += len;
}

void peer_pack_rpc(const struct raft_rpc *rpc, struct buf *out)
{
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__RequestVote vote = TRIPOD__PEER__REQUEST_VOTE__INIT;
	Tripod__Peer__RequestVoteResult vote_result = TRIPOD__PEER__REQUEST_VOTE_RESULT__INIT;
	Tripod__Peer__AppendResult append_result = TRIPOD__PEER__APPEND_RESULT__INIT;
	Tripod__Peer__TimeoutNow timeout_now = TRIPOD__PEER__TIMEOUT_NOW__INIT;

	switch (rpc->type) {
	case RAFT_RPC_VOTE:
		vote.term = rpc->term;
		vote.last_log_index = rpc->vote.last_index;
		vote.last_log_term = rpc->vote.last_term;
		vote.disrupt_leader = rpc->vote.disrupt_leader;
		vote.pre_vote = rpc->vote.pre_vote;
		m.body_case = TRIPOD__PEER__MESSAGE__BODY_REQUEST_VOTE;
		m.request_vote = &vote;
		break;
	case RAFT_RPC_VOTE_RESULT:
		vote_result.term = rpc->term;
		vote_result.vote_granted = rpc->vote_result.granted;
		vote_result.pre_vote = rpc->vote_result.pre_vote;
		vote_result.capacity = rpc->vote_result.capacity;
		m.body_case = TRIPOD__PEER__MESSAGE__BODY_REQUEST_VOTE_RESULT;
		m.request_vote_result = &vote_result;
		break;
	case RAFT_RPC_APPEND_RESULT:
		append_result.term = rpc->term;
		append_result.rejected = rpc->append_result.rejected;
		append_result.last_log_index = rpc->append_result.last_index;
		append_result.capacity = rpc->append_result.capacity;
		m.body_case = TRIPOD__PEER__MESSAGE__BODY_APPEND_RESULT;
		m.append_result = &append_result;
		break;
	case RAFT_RPC_TIMEOUT_NOW:
		timeout_now.term = rpc->term;
		timeout_now.last_log_index = rpc->timeout_now.last_index;
		timeout_now.last_log_term = rpc->timeout_now.last_term;
		m.body_case = TRIPOD__PEER__MESSAGE__BODY_TIMEOUT_NOW;
		m.timeout_now = &timeout_now;
		break;
	case RAFT_RPC_APPEND:
	case RAFT_RPC_INSTALL:
		ASSERT(false);
	}
	peer_pack(&m, out);
}

static void pack_columns(const struct log_entry *entries, size_t n, uint64_t *terms,
			 uint32_t *kinds, uint32_t *lens, uint64_t *ret_payload)
{
	*ret_payload = 0;
	for (size_t i = 0; i < n; i++) {
		terms[i] = entries[i].term;
		kinds[i] = entries[i].kind;
		lens[i] = entries[i].data != NULL ? entries[i].data->len : 0;
		*ret_payload += lens[i];
	}
}

size_t peer_pack_append(const struct raft_rpc *rpc, const struct log_entry *entries, size_t n,
			bool quiet, struct buf *out, struct transport_part *parts)
{
	Tripod__Peer__Append a = TRIPOD__PEER__APPEND__INIT;
	scoped_free uint64_t *terms = mem_alloc(n * (sizeof(*terms) + 2 * sizeof(uint32_t)) + 1);
	uint32_t *kinds = (uint32_t *)(terms + n);
	uint64_t payload;
	size_t part = 1;
	size_t head;
	size_t tail;

	pack_columns(entries, n, terms, kinds, kinds + n, &payload);
	a.term = rpc->term;
	a.prev_log_index = rpc->append.prev_index;
	a.prev_log_term = rpc->append.prev_term;
	a.leader_commit = rpc->append.commit;
	a.n_entry_term = a.n_entry_kind = a.n_entry_bytes = n;
	a.entry_term = terms;
	a.entry_kind = kinds;
	a.entry_bytes = kinds + n;
	a.quiet = quiet;
	head = tripod__peer__append__get_packed_size(&a);
	tail = payload > 0 ? 1 + varint_size(payload) : 0;
	buf_add_byte(out, TAG_APPEND);
	buf_add_varint(out, head + tail + payload);
	tripod__peer__append__pack(&a, buf_reserve(out, head));
	out->len += head;
	if (payload > 0) {
		buf_add_byte(out, TAG_PAYLOAD);
		buf_add_varint(out, payload);
	}
	parts[0] = (struct transport_part){ .bytes = buf_bytes(out) };
	for (size_t i = 0; i < n; i++) {
		if (entries[i].data != NULL && entries[i].data->len > 0)
			parts[part++] =
				(struct transport_part){ .bytes = blob_bytes(entries[i].data),
							 .blob = entries[i].data };
	}
	return part;
}
