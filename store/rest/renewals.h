/* SPDX-License-Identifier: Apache-2.0 */
/*
 * While all writes are renewals, the store rests: it keeps them in the memory of all masters
 * (docs/internals/rest.md). Its owner says what a renewal is.
 */
#ifndef STORE_REST_RENEWALS_H
#define STORE_REST_RENEWALS_H

#include "base/mem.h"

struct store;

struct store_renewals {
	bool in_memory;     /* False: no rest begins while this process is a member. */
	uint32_t quiet_ms;  /* A rest begins after so long without another write, */
	uint32_t revisions; /* and uses at most so many. */
	/* Whether this change may be forgotten, provided that `extend` takes its place. */
	bool (*is_renewal)(struct bytes key, struct bytes before, struct bytes after);
	/*
	 * Later renewals of `known` may be forgotten. Writes a value that is as good for their
	 * writer as each of them, and at most 32 bytes longer. False: `known` is such a value.
	 */
	bool (*extend)(struct bytes key, struct bytes known, int64_t wall_ms, struct buf *out);
};
/* Before the store's loop runs. Also without `in_memory`: an earlier rest may have to be ended. */
void store_renewals_set(struct store *s, struct store_renewals renewals);

/* The revisions after `from` and up to `to` are renewals. */
struct rest_span {
	int64_t from, to;
};
/* For readers of the database. */
struct store_rests {
	struct rest_span earlier; /* The last one before `latest` that compaction has reached. */
	struct rest_span latest;
	bool lasts; /* The database may stay at latest.from. */
};
struct store_rests store_rests_get(struct store *s); /* Any thread. */

#endif
