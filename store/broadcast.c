/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wiring: broadcasts: bytes of other modules that every master gets once, or never.
 *
 * They share the connections of Raft. While the queue of a peer is long, its broadcasts are dropped
 * like append messages, so that they do not delay the log.
 */
#include "store/store_private.h"

struct outgoing_broadcast {
	struct loop_post post;
	struct store *store;
	uint64_t member; /* 0: all masters. */
	size_t len;
	uint8_t payload[];
};

static void send_broadcast(struct loop_post *post)
{
	struct outgoing_broadcast *b = container_of(post, struct outgoing_broadcast, post);
	struct store *s = b->store;
	Tripod__Peer__Message m = TRIPOD__PEER__MESSAGE__INIT;
	Tripod__Peer__Broadcast body = TRIPOD__PEER__BROADCAST__INIT;
	struct transport_part part;

	body.payload = (ProtobufCBinaryData){ .len = b->len, .data = b->payload };
	m.body_case = TRIPOD__PEER__MESSAGE__BODY_BROADCAST;
	m.broadcast = &body;
	if (!s->failed && !s->stopping) {
		buf_reset(&s->packed);
		peer_pack(&m, &s->packed);
		part = (struct transport_part){ .bytes = buf_bytes(&s->packed) };
		for (size_t i = 0; i < s->peer_count; i++) {
			const struct store_peer *p = &s->peers[i];

			if (p->up && (b->member != 0 ? p->raft_id == b->member : !p->witness))
				s->transport->ops->send(s->transport, p->name, &part, 1, true);
		}
	}
	free(b);
}

void store_send(struct store *s, uint64_t member, struct bytes payload)
{
	struct outgoing_broadcast *b;

	if (s->peer_count == 0 || payload.len == 0)
		return;
	b = mem_alloc(sizeof(*b) + payload.len);
	b->store = s;
	b->member = member;
	b->len = payload.len;
	memcpy(b->payload, payload.data, payload.len);
	loop_post(s->loop, &b->post, send_broadcast);
}

void store_broadcast(struct store *s, struct bytes payload)
{
	store_send(s, 0, payload);
}

void store_broadcast_watch(struct store *s, void (*received)(void *data, struct bytes payload),
			   void *data)
{
	s->broadcast.received = received;
	s->broadcast.data = data;
}

void broadcast_message(struct store *s, const Tripod__Peer__Broadcast *m)
{
	if (s->broadcast.received != NULL)
		s->broadcast.received(s->broadcast.data, BYTES(m->payload.data, m->payload.len));
}
