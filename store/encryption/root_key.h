/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys that protect the store's data keys. The present one derives from peer-ca.key, which all masters
 * have and no witness has. Those of replaced CAs stay in a file, for earlier snapshots. Blocks.
 */
#ifndef STORE_ENCRYPTION_ROOT_KEY_H
#define STORE_ENCRYPTION_ROOT_KEY_H

#include "store/encryption/aead.h"

#define ROOT_KEYS_FORMER_FILE "former-encryption.key"

struct err *root_key_read(const char *pki, struct aead_key *ret) MUST_CHECK;
/* A text that shows possession of the present key without giving it away. With a NUL. */
#define ROOT_KEY_PROOF_BYTES (2 * sizeof(struct aead_key) + 1)
struct err *root_key_proof(const char *pki, char ret[ROOT_KEY_PROOF_BYTES]) MUST_CHECK;
/* Appends a struct aead_key for each. */
struct err *root_keys_read_former(const char *pki, struct buf *out) MUST_CHECK;
/* To be called before peer-ca.key gets the content `next_pem`. */
struct err *root_key_retire(const char *pki, const char *next_pem) MUST_CHECK;

#endif
