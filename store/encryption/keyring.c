/* SPDX-License-Identifier: Apache-2.0 */
/* io: an encrypted value is the ring's mark, a generation (4 bytes, big-endian) and a message of aead.h. */
#include "store/encryption/keyring.h"

#include <endian.h>

#define HEADER_BYTES (KEYRING_MARK_BYTES + sizeof(uint32_t))

ProtobufCBinaryData binary_pack(struct arena *a, const ProtobufCMessage *message)
{
	uint8_t *data = arena_alloc(a, protobuf_c_message_get_packed_size(message) + 1);

	return (ProtobufCBinaryData){ protobuf_c_message_pack(message, data), data };
}

void *binary_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };

	return protobuf_c_message_unpack(type, &allocator, packed.len, packed.data);
}

bool keyring_is_on(const struct keyring *r)
{
	return r != NULL && r->content->n_rule > 0;
}

bool keyring_covers(const struct keyring *r, struct bytes key)
{
	for (size_t i = 0; r != NULL && i < r->content->n_rule; i++) {
		if (bytes_has_prefix(key, binary_bytes(r->content->rule[i]->prefix)))
			return r->content->rule[i]->encrypt;
	}
	return false;
}

uint32_t keyring_generation_of(const struct keyring *r, struct bytes stored)
{
	uint32_t generation;

	if (r == NULL || stored.len < HEADER_BYTES ||
	    memcmp(stored.data, r->content->mark.data, KEYRING_MARK_BYTES) != 0)
		return 0;
	memcpy(&generation, stored.data + KEYRING_MARK_BYTES, sizeof(generation));
	return be32toh(generation);
}

static const struct aead_key *get_key(const struct keyring *r, uint32_t generation)
{
	return (const struct aead_key *)r->content->keys.data + generation - 1;
}

struct bytes keyring_seal(const struct keyring *r, struct bytes context, struct bytes plain,
			  struct buf *room)
{
	uint32_t generation = htobe32(r->generation);

	buf_reset(room);
	buf_add(room, r->content->mark.data, KEYRING_MARK_BYTES);
	buf_add(room, &generation, sizeof(generation));
	aead_seal(get_key(r, r->generation), context, plain, room);
	return buf_bytes(room);
}

/* A client's value that looks encrypted must be encrypted, or it could not be read back. */
struct bytes keyring_store(const struct keyring *r, struct bytes key, struct bytes value,
			   struct buf *room)
{
	if (value.len > 0 && (keyring_covers(r, key) || keyring_generation_of(r, value) != 0))
		return keyring_seal(r, key, value, room);
	return value;
}

struct err *keyring_open(const struct keyring *r, struct bytes context, struct bytes stored,
			 struct buf *room, struct bytes *ret)
{
	uint32_t generation = keyring_generation_of(r, stored);

	*ret = stored;
	if (generation == 0)
		return NULL;
	buf_reset(room);
	if (generation > r->generation ||
	    !aead_open(get_key(r, generation), context,
		       BYTES(stored.data + HEADER_BYTES, stored.len - HEADER_BYTES), room))
		return err_new(ERR_CORRUPT, "encrypted data is damaged: %.*s", (int)context.len,
			       context.data);
	*ret = buf_bytes(room);
	return NULL;
}
