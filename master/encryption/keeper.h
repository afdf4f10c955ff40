/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the store's encryption as the cluster's setting wants it. Main thread. */
#ifndef MASTER_ENCRYPTION_KEEPER_H
#define MASTER_ENCRYPTION_KEEPER_H

#include "api/server/login/login.h"
#include "store/encryption/vault.h"
#include "store/store.h"

/* The caller sets the first members and zeroes the rest. */
struct encryption_keeper {
	struct store *store;
	struct vault *vault;
	struct loop *loop; /* For the store's answers. */
	/* Its report gets `encryption`: {revision, generation, current, on, secrets, kms, problem}. */
	struct login *login;
	bool by_default; /* Secrets are encrypted while there is no setting. */
	/* At the last round: */
	int64_t revision; /* Of the settings. */
	uint32_t generation;
	uint64_t term;
	bool was_by_default;
	uint64_t next_round_ms;
};

/* Before the store's loop runs. */
struct err *encryption_keeper_start(struct encryption_keeper *k) MUST_CHECK;
/* After a change of the settings or the store's status, and each minute. Waits for KMS plugins. */
void encryption_keeper_update(struct encryption_keeper *k);

#endif
