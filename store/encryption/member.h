/* SPDX-License-Identifier: Apache-2.0 */
/* A member's part in encryption at rest. On the store's loop. */
#ifndef STORE_ENCRYPTION_MEMBER_H
#define STORE_ENCRYPTION_MEMBER_H

#include "base/mem.h"

struct store;

struct member_encryption {
	uint64_t change_index; /* Of the last KeyChange that this member has proposed. */
	bool held;             /* Writes wait until more is applied. */
	bool marked;           /* store_config.mark_encrypted has succeeded. */
	uint32_t generation;   /* For which the log is rewritten: */
	enum {
		ERASE_DONE,
		ERASE_SPARES,   /* They are zeroed, then a new segment begins. */
		ERASE_SEGMENTS, /* The entries before keep_from are compacted. */
	} step;
	uint64_t keep_from;
	uint32_t rewritten; /* For MemberInfo. */
};

/* A leader proposes nothing while its log may have a KeyChange that it has not applied. */
bool encryption_holds_writes(const struct store *s);
/* On the leader of a new store. True: the first proposal is now a KeyChange, for an entry of its own. */
bool encryption_begin(struct store *s);
/* On the leader: the command as it goes into the next entry; itself, or in the scratch arena. */
struct bytes encryption_seal_command(struct store *s, struct bytes packed);

/* Once a second: removes what earlier generations have left in this member's files. */
void encryption_tick(struct store *s);
/* Compaction keeps an entry, so an idle log needs new ones before its old segments can go. */
bool encryption_needs_entry(const struct store *s);

#endif
