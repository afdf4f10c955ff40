/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the etcd API of a full cluster keeps from its clients, which pass neither RBAC nor admission nor
 * the audit log (docs/reference/grpc.md). Pure. A NULL ring stands for a store without encryption.
 * Ranges are as in etcd: an empty range_end means one key, and "\0" all further ones.
 */
#ifndef STORE_ETCD_ETCD_GUARD_H
#define STORE_ETCD_ETCD_GUARD_H

#include "store/encryption/keyring.h"
#include "store/store.h"

#define ETCD_HIDDEN_VALUE "(hidden)"

/* Whether clients get ETCD_HIDDEN_VALUE for this key: of Secrets, settings, and all that is encrypted. */
bool etcd_guard_hides(const struct keyring *ring, struct bytes key);

struct etcd_guard {
	const struct keyring *ring;
	int64_t last_erasure; /* See timeline_last_erasure(). */
};
/* Whether a read of this range at or from this revision could show an erased value. 0: the present. */
bool etcd_guard_is_erased(const struct etcd_guard *g, struct bytes key, struct bytes range_end,
			  int64_t revision);

/* These return static errors. A write must not reach the cluster's own keys. */
struct err *etcd_guard_check_write(struct bytes key, struct bytes range_end) MUST_CHECK;
/* An order or a comparison by value would give hidden values away, bit by bit. */
struct err *etcd_guard_check_range(const struct etcd_guard *g,
				   const Tripod__Log__Range *range) MUST_CHECK;
/* Checks both branches, at every depth. */
struct err *etcd_guard_check_txn(const struct etcd_guard *g,
				 const Tripod__Log__Txn *txn) MUST_CHECK;

/* Whether all hidden values are encrypted in the database of this member, and so in a snapshot of it. */
bool etcd_guard_is_sealed(const struct keyring *ring, const struct store_status *member);

#endif
