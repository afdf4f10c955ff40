/* SPDX-License-Identifier: Apache-2.0 */
/* How the past of one key is erased from the timelines of all members (docs/internals/store/timeline.md). */
#ifndef STORE_TIMELINE_ERASURE_H
#define STORE_TIMELINE_ERASURE_H

#include "store/store.h"

/* A member that applies a put of this key erases all earlier changes of the key that the value names. */
#define TIMELINE_ERASURE_KEY "/tripod-erasure"

/*
 * One change of the type TIMELINE_CREATED replaces them, so that the key is absent from earlier states. It
 * has the time and user of the put, and this type of origin, which no command has.
 */
#define TIMELINE_ORIGIN_ERASURE ((Tripod__Log__Origin__Type)255)

/*
 * Old revisions have the erased values until their compaction, so servers show no objects from before this
 * one; 0: no limit. To compact at once would end the series of backups, and a few erasures would push the
 * older series out.
 */
static inline int64_t timeline_last_erasure(struct store *s)
{
	struct store_kv *kv = store_get_now(s, BYTES_STR(TIMELINE_ERASURE_KEY), NULL);
	const int64_t revision = kv != NULL ? kv->mod_revision : 0;

	store_kv_unref(kv);
	return revision;
}

static inline bool timeline_orders_erasure(const struct store_kv *kv)
{
	return bytes_eq_str(store_kv_key(kv), TIMELINE_ERASURE_KEY) && kv->value_len > 0;
}

static inline bool timeline_is_erasure(const struct timeline_change *c)
{
	return c->origin.type == TIMELINE_ORIGIN_ERASURE;
}

#endif
