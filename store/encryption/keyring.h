/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One generation of encryption: what it covers, its data key, and those of all generations before.
 * Immutable; any thread. NULL stands for a store in which encryption has never been on.
 */
#ifndef STORE_ENCRYPTION_KEYRING_H
#define STORE_ENCRYPTION_KEYRING_H

#include "proto/out/tripod/encryption.pb-c.h"
#include "store/encryption/aead.h"

#define KEYRING_MARK_BYTES 8

struct keyring {
	uint32_t generation;
	const Tripod__Encryption__Ring *content;
	const Tripod__Encryption__Record *record;
	struct bytes packed; /* The record. */
	struct aead_key record_key;
	struct keyring *next; /* In its vault. */
};

static inline struct bytes binary_bytes(ProtobufCBinaryData field)
{
	return BYTES(field.data, field.len);
}
static inline ProtobufCBinaryData binary_copy(struct arena *a, struct bytes b)
{
	return (ProtobufCBinaryData){ b.len, arena_dup(a, b.data, b.len) };
}
ProtobufCBinaryData binary_pack(struct arena *a, const ProtobufCMessage *message);
/* NULL: malformed. */
void *binary_unpack(struct arena *a, const ProtobufCMessageDescriptor *type, struct bytes packed);

bool keyring_is_on(const struct keyring *r); /* It covers some key. */
bool keyring_covers(const struct keyring *r, struct bytes key);
/* The generation that has encrypted these bytes; 0: they are plain. */
uint32_t keyring_generation_of(const struct keyring *r, struct bytes stored);

/* These return their input, or replace the content of `room` and return that. */
struct bytes keyring_seal(const struct keyring *r, struct bytes context, struct bytes plain,
			  struct buf *room);
/* What goes to the disk as the value of `key`, which is its context. */
struct bytes keyring_store(const struct keyring *r, struct bytes key, struct bytes value,
			   struct buf *room);
/* CORRUPT: changed, or from another context. */
struct err *keyring_open(const struct keyring *r, struct bytes context, struct bytes stored,
			 struct buf *room, struct bytes *ret) MUST_CHECK;

#endif
