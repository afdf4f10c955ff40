/* SPDX-License-Identifier: Apache-2.0 */
/*
 * While all writes are renewals, the store is idle: it keeps them in the memory of all masters
 * (docs/internals/store/idle.md). Its owner says what a renewal is.
 */
#ifndef STORE_IDLE_RENEWALS_H
#define STORE_IDLE_RENEWALS_H

#include "base/mem.h"

struct store;

struct store_renewals {
	bool in_memory;     /* False: no idle period begins while this process is a member. */
	uint32_t quiet_ms;  /* An idle period begins after so long without another write, */
	uint32_t revisions; /* and uses at most so many. */
	uint32_t brief_ms;  /* Replaces quiet_ms while that saves writes; 0 = never. */
	/* Whether this change may be forgotten, provided that `extend` takes its place. */
	bool (*is_renewal)(struct bytes key, struct bytes before, struct bytes after);
	/*
	 * Later renewals of `known` may be forgotten. Writes a value that is as good for their
	 * writer as each of them, and at most 32 bytes longer. False: `known` is such a value.
	 */
	bool (*extend)(struct bytes key, struct bytes known, int64_t wall_ms, struct buf *out);
};
/* Before the store's loop runs. Also without `in_memory`: an earlier idle period may have to be ended. */
void store_renewals_set(struct store *s, struct store_renewals renewals);

/* The revisions after `from` and up to `to` are renewals. */
struct idle_span {
	int64_t from, to;
};
/* For readers of the database. */
struct store_idle_periods {
	struct idle_span earlier; /* The last one before `latest` that compaction has reached. */
	struct idle_span latest;
	bool lasts; /* The database may stay at latest.from. */
};
struct store_idle_periods store_idle_periods_get(struct store *s); /* Any thread. */

#endif
