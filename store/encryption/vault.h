/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes and opens the records that hold a store's data keys, and owns the opened rings
 * (docs/internals/store/encryption.md). Any thread.
 */
#ifndef STORE_ENCRYPTION_VAULT_H
#define STORE_ENCRYPTION_VAULT_H

#include "proto/out/tripod/log.pb-c.h"
#include "store/encryption/keyring.h"

/* The owner sets `pki` and zeroes the rest. */
struct vault {
	const char *pki;
	/* What a leader writes before the first key of a new store; NULL: nothing. */
	Tripod__Log__KeyChange *first;
	struct keyring *newest; /* Atomic; the others follow it. */
	struct arena arena;
};
void vault_deinit(struct vault *v);
#define scoped_vault __attribute__((cleanup(vault_deinit))) struct vault

/* It decrypts all that the other rings do. Accepts and may return NULL. */
const struct keyring *vault_newest(const struct vault *v);
/*
 * Opens a database's record. The first time, this reads key files and waits for KMS plugins.
 * UNAUTHORIZED: the key is missing. UNAVAILABLE: a plugin has failed.
 */
struct err *vault_open(struct vault *v, struct bytes record, const struct keyring **ret) MUST_CHECK;
/* Opens the generation after `before`, without any plugin. */
struct err *vault_follow(struct vault *v, const struct keyring *before,
			 const Tripod__Log__KeyChange *change,
			 const struct keyring **ret) MUST_CHECK;
/* Whether the key files would open this ring at a start. */
struct err *vault_check_files(const struct vault *v, const struct keyring *r) MUST_CHECK;
/* Whether the plugins would open this ring at a start. */
struct err *vault_check_plugins(const struct keyring *r) MUST_CHECK;
/* Whether its record needs the present root key, and not a former one or none. */
struct err *vault_is_current(const struct vault *v, const struct keyring *r, bool *ret) MUST_CHECK;
/* The record in a form that needs no root key, in the arena. Asks no plugin. */
struct err *vault_export(const char *pki, struct bytes record, struct arena *a,
			 struct bytes *ret) MUST_CHECK;

struct vault_order {
	Tripod__Encryption__Rule **rules; /* None if nothing is encrypted. */
	size_t rule_count;
	Tripod__Encryption__Seed **plugins; /* With name, socket and timeout. */
	size_t plugin_count;
	struct aead_key source; /* Enters the data key, with random bytes. */
};
/* The generation after `before`, in the arena. Waits for the plugins. */
struct err *vault_make(const struct vault *v, const struct keyring *before,
		       const struct vault_order *order, struct arena *a,
		       Tripod__Log__KeyChange **ret) MUST_CHECK;

#endif
