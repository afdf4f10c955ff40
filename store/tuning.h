/* SPDX-License-Identifier: Apache-2.0 */
/* The limits of a store that can change while it runs. */
#ifndef STORE_TUNING_H
#define STORE_TUNING_H

#include "store/store.h"

/* As in struct store_config and struct store_renewals. */
struct store_tuning {
	int64_t quota_bytes, compact_age_ms, timeline_ms, timeline_bytes;
	bool renewals_in_memory;
	/*
	 * A transaction that first puts a key with one of these prefixes is accepted above the quota. The list
	 * ends with NULL, and is borrowed.
	 */
	const char *const *exempt_prefixes;
};
/* On the store's loop, or before that runs. */
void store_tune(struct store *s, const struct store_tuning *t);

#endif
