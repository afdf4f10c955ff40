/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Consecutive changes of the timeline as bytes. The id of a change is the offset of its end in the
 * sequence of all chunks. Pure.
 */
#ifndef STORE_DATABASE_TIMELINE_CHUNK_H
#define STORE_DATABASE_TIMELINE_CHUNK_H

#include "store/store.h"

struct timeline_entry {
	struct timeline_change change;
	int64_t applied_ms;   /* By the clock of this member. */
	int64_t old_revision; /* 0: the key did not exist. */
	struct bytes old_value;
	/* If positive, it is no change but a hole, the first entry of its chunk: it stands for removed
	 * changes, and takes so many offsets beyond its size. */
	int64_t hole_bytes;
};
int64_t timeline_entry_size(const struct timeline_entry *e); /* When it is encoded. */
/* The time of its origin if it has one. */
int64_t timeline_entry_time(const struct timeline_entry *e);
void timeline_entry_encode(const struct timeline_entry *e, struct buf *out);

/* Zeroed = empty. */
struct timeline_chunk {
	int64_t after_id, last_id;
	struct buf bytes;
	struct timeline_entry *entries; /* They point into `bytes`. */
	size_t count, cap;
};
/* Replaces the content by a copy of `from`. CORRUPT unless that is one or more whole entries. */
struct err *timeline_chunk_decode(struct timeline_chunk *c, struct bytes from,
				  int64_t last_id) MUST_CHECK;
/*
 * Overwrites the changes of a key, and keeps their ids, times and owner. They become creations of a key
 * whose last part is zeroed, which names no object. False: the chunk has none.
 */
bool timeline_chunk_erase(struct timeline_chunk *c, struct bytes key);
bool timeline_entry_is_erased(const struct timeline_entry *e);
void timeline_chunk_deinit(struct timeline_chunk *c);
#define scoped_timeline_chunk __attribute__((cleanup(timeline_chunk_deinit))) struct timeline_chunk

#endif
