/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: what daemons receive from each other and from their link. The first byte selects
 * 'g' a stream of gRPC messages, 't' a gRPC timeout, 'm' a gRPC error text, 'c' a Raft
 * configuration, 'n' a neighbour solicitation, or else a message between members. What is accepted
 * keeps its meaning when it is written and read again.
 */
#include "net/grpc/grpc_frame.h"
#include "net/ndp.h"
#include "store/raft/peer_codec.h"
#include "store/raft/raft_conf.h"
#include "tests/fuzz/fuzz.h"

#define MESSAGE_MAX 1000

/* Appends the messages with their prefixes. Returns how the stream ends. */
static enum grpc_frame reframe_stream(struct bytes stream, size_t piece, struct buf *out)
{
	enum grpc_frame end = GRPC_FRAME_MORE;
	struct grpc_deframer d = { 0 };

	for (size_t at = 0; at < stream.len && end == GRPC_FRAME_MORE; at += piece) {
		struct bytes in = BYTES(stream.data + at, min(piece, stream.len - at)), message;

		while ((end = grpc_deframe(&d, MESSAGE_MAX, &in, &message)) == GRPC_FRAME_MESSAGE) {
			ASSERT(message.len <= MESSAGE_MAX);
			grpc_put_prefix(buf_reserve(out, GRPC_PREFIX_LEN), message.len);
			out->len += GRPC_PREFIX_LEN;
			buf_add(out, message.data, message.len);
		}
	}
	if (end == GRPC_FRAME_MORE)
		ASSERT(grpc_deframer_is_between(&d) == (out->len == stream.len));
	grpc_deframer_deinit(&d);
	return end;
}

static void check_stream(struct bytes stream)
{
	scoped_buf whole = { 0 }, pieces = { 0 };

	ASSERT(reframe_stream(stream, stream.len, &whole) ==
	       reframe_stream(stream, 1 + stream.len % 7, &pieces));
	ASSERT(bytes_eq(buf_bytes(&whole), buf_bytes(&pieces)));
	ASSERT(bytes_has_prefix(stream, buf_bytes(&whole)));
}

/* Eight digits may need a coarser unit, which must not shorten a time of up to three years. */
static void check_timeout(struct bytes text)
{
	uint64_t ms, again;
	char written[12];

	if (!grpc_timeout_parse(text, &ms))
		return;
	grpc_timeout_format(ms, written);
	ASSERT(grpc_timeout_parse(BYTES_STR(written), &again));
	ms = min(ms, UINT64_C(99999999) * 1000);
	ASSERT(again >= ms && again - ms <= ms / 1000);
}

static void check_error_text(struct arena *a, struct bytes text)
{
	scoped_free char *decoded = grpc_message_decode(text);
	const struct bytes encoded = grpc_message_encode(a, decoded);
	scoped_free char *again = grpc_message_decode(encoded);

	for (size_t i = 0; i < encoded.len; i++)
		ASSERT(encoded.data[i] >= ' ' && encoded.data[i] <= '~');
	ASSERT(strcmp(decoded, again) == 0);
}

static void check_configuration(struct bytes encoded)
{
	struct conf c, again;
	scoped_err struct err *e = conf_decode(encoded, &c);
	struct blob *written;

	if (e != NULL)
		return;
	for (size_t i = 0; i < c.count; i++)
		ASSERT(conf_find(&c, c.members[i].id) == &c.members[i]);
	written = conf_encode(&c);
	ASSERT(conf_decode(blob_bytes(written), &again) == NULL && conf_equal(&c, &again));
	blob_unref(written);
}

/* RFC 4861, 7.1.1: it has passed no router, and asks for a unicast address. */
static void check_solicitation(struct bytes packet)
{
	struct ndp_solicitation s;

	if (!ndp_parse_solicitation(packet, &s))
		return;
	ASSERT(packet.len >= 64 && packet.data[7] == 255 && s.target[0] != 0xff);
	ASSERT(memcmp(s.sender, packet.data + 8, 16) == 0);
	ASSERT(memcmp(s.target, packet.data + 48, 16) == 0);
}

static void pack_rpc(struct arena *a, const struct peer_message *m, struct buf *out)
{
	struct transport_part *parts;
	scoped_buf head = { 0 };
	size_t count;

	if (m->rpc.type != RAFT_RPC_APPEND) {
		peer_pack_rpc(&m->rpc, out);
		return;
	}
	ASSERT(m->rpc.append.count <= PEER_APPEND_ENTRIES_MAX);
	parts = arena_alloc(a, (m->rpc.append.count + 1) * sizeof(*parts));
	count = peer_pack_append(&m->rpc, m->rpc.append.entries, m->rpc.append.count, m->quiet,
				 &head, parts);
	for (size_t i = 0; i < count; i++)
		buf_add(out, parts[i].bytes.data, parts[i].bytes.len);
}

static void check_peer_message(struct arena *a, struct bytes packed)
{
	scoped_buf first = { 0 }, second = { 0 };
	struct peer_message m, again;
	scoped_err struct err *e = peer_unpack(packed, 1, a, &m);

	if (e != NULL || !m.is_rpc || m.rpc.type == RAFT_RPC_INSTALL)
		return;
	pack_rpc(a, &m, &first);
	ASSERT(peer_unpack(buf_bytes(&first), 1, a, &again) == NULL);
	ASSERT(again.is_rpc && again.rpc.type == m.rpc.type && again.rpc.term == m.rpc.term);
	pack_rpc(a, &again, &second);
	ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&second)));
	peer_message_free(&m);
	peer_message_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	struct bytes input;

	if (size == 0)
		return 0;
	input = BYTES(data + 1, size - 1);
	switch (data[0]) {
	case 'g':
		check_stream(input);
		break;
	case 't':
		check_timeout(input);
		break;
	case 'm':
		check_error_text(&a, input);
		break;
	case 'c':
		check_configuration(input);
		break;
	case 'n':
		check_solicitation(input);
		break;
	default:
		check_peer_message(&a, input);
	}
	return 0;
}
