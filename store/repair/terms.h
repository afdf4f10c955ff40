/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last terms of a member's history, by which histories are compared after the log was compacted.
 * Members that restart from older files begin a term at the place where their history forks. Pure.
 */
#ifndef STORE_REPAIR_TERMS_H
#define STORE_REPAIR_TERMS_H

#include "base/mem.h"

#define TERMS_MAX            120 /* They fit into one block. */
#define TERM_CHECKED_ENTRIES 8

struct term_span {
	uint64_t term, first, last; /* Committed entries; the term may have more on both sides. */
	uint32_t crc;
	uint32_t checked; /* So many entries from the first of the term on are in `crc`. */
};
struct terms {
	struct term_span spans[TERMS_MAX]; /* Oldest first. */
	size_t count;
};

uint64_t terms_last(const struct terms *t); /* The last index that was added; 0 = none. */
/* Adds a later entry, also after a gap. True: its data should be passed to terms_add_data. */
bool terms_add(struct terms *t, uint64_t index, uint64_t term);
void terms_add_data(struct terms *t, struct bytes data);
uint64_t terms_at(const struct terms *t, uint64_t index);      /* 0 = unknown. */
uint32_t terms_checksum(const struct terms *t, uint64_t term); /* 0 = unknown. */

void terms_encode(const struct terms *t, uint64_t raft_id, struct buf *out);
/* Damaged bytes, and those of another member, give no terms. Bytes after the end are ignored. */
void terms_decode(struct bytes encoded, uint64_t raft_id, struct terms *ret);

#endif
