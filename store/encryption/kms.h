/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls of the KMS v2 plugin that a seed names. Each blocks for up to its timeout, so none is for the
 * thread of a loop. Errors are UNAVAILABLE and name the plugin; results are in the arena.
 */
#ifndef STORE_ENCRYPTION_KMS_H
#define STORE_ENCRYPTION_KMS_H

#include "store/encryption/keyring.h"

/* Fails unless the plugin is healthy. */
struct err *kms_status(struct arena *a, const Tripod__Encryption__Seed *seed,
		       const char **ret_key_id) MUST_CHECK;
/* Sets key_id and wrapped, and checks that the plugin gives `plain` back. */
struct err *kms_wrap(struct arena *a, Tripod__Encryption__Seed *seed,
		     const struct aead_key *plain) MUST_CHECK;
struct err *kms_unwrap(const Tripod__Encryption__Seed *seed, struct aead_key *ret) MUST_CHECK;

#endif
