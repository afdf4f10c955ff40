/* SPDX-License-Identifier: Apache-2.0 */
/* The cryptography of encryption at rest. Any thread. */
#ifndef STORE_ENCRYPTION_AEAD_H
#define STORE_ENCRYPTION_AEAD_H

#include "base/mem.h"

struct aead_key {
	uint8_t bytes[32];
};
static inline struct bytes aead_key_bytes(const struct aead_key *key)
{
	return BYTES(key->bytes, sizeof(key->bytes));
}
bool aead_key_read(struct bytes from, struct aead_key *ret); /* False: it has another length. */
/* HMAC-SHA256. Keys of different purposes are independent. */
struct aead_key aead_derive(struct bytes secret, const char *purpose, struct bytes input);

/* Both append to `out`. `context` is authenticated, but not stored. */
void aead_seal(const struct aead_key *key, struct bytes context, struct bytes plain,
	       struct buf *out);
bool aead_open(const struct aead_key *key, struct bytes context, struct bytes sealed,
	       struct buf *out) MUST_CHECK;

#endif
