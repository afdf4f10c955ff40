/* SPDX-License-Identifier: Apache-2.0 */
/* The state machine's part of an idle period (docs/internals/store/idle.md). Pure. */
#ifndef STORE_IDLE_IDLE_MACHINE_H
#define STORE_IDLE_IDLE_MACHINE_H

#include "proto/out/tripod/idle.pb-c.h"
#include "store/kv.h"
#include "store/idle/renewals.h"

/* More than a row of End needs besides key and value, also if that is extended. */
#define IDLE_ROW_BYTES 72

struct change;
struct machine;

struct machine_idle {
	Tripod__Idle__Begin *begin; /* NULL: the store is not idle. */
	/* State of this process, not replicated: */
	bool dirty;               /* The database has another `begin`. */
	bool holder;              /* No step is applied anywhere that this process does not have. */
	uint64_t steps;           /* Applied. */
	Tripod__Idle__Step *held; /* The next one; NULL = none. */
	struct change *rows;      /* Of the applied steps, without prev. */
	size_t row_count, row_cap;
	size_t row_bytes; /* As rows of End. */
	struct store_idle_periods spans;
};

/* ---- idle_machine.c ---- */

void machine_idle_deinit(struct machine_idle *r);
/* `begin` for the database, with one reference; NULL if the store is not idle. */
struct blob *machine_idle_save(const struct machine_idle *r);
struct err *machine_idle_load(struct machine *m, struct bytes saved) MUST_CHECK;
/* Applies Begin or End. CORRUPT: the process must end. */
struct err *machine_idle_apply(struct machine *m, uint64_t index, uint64_t term,
			       struct bytes entry) MUST_CHECK;
/* On a holder. False: the packed Step is malformed or not the next one, or one is held already. */
bool machine_idle_hold(struct machine *m, struct bytes step);
struct err *machine_idle_apply_held(struct machine *m) MUST_CHECK;
/*
 * Moves the rows that neither a read nor a watch can see after this compaction behind the others,
 * which keep their order. Returns the number of those. Rows of keys that `keeps` stay; it may be NULL.
 */
size_t idle_rows_sift(struct change *rows, size_t count, int64_t compact_revision,
		      bool (*keeps)(struct bytes key));

static inline size_t idle_row_bytes(const struct store_kv *kv)
{
	return kv->key_len + kv->value_len + IDLE_ROW_BYTES;
}

/* ---- idle_entry.c: each blob has one reference ---- */

bool idle_is_entry(struct bytes entry);
struct blob *idle_pack(const ProtobufCMessage *message);
struct blob *idle_pack_begin(Tripod__Idle__Begin *begin);
struct blob *idle_pack_end(const struct machine *m, const struct store_renewals *renewals,
			   int64_t wall_ms);
/* Sets one of the two, in the arena, and the other to NULL. */
struct err *idle_unpack(struct arena *a, struct bytes packed, Tripod__Idle__Begin **ret_begin,
			Tripod__Idle__End **ret_end) MUST_CHECK;

struct idle_puts {
	struct bytes *keys;
	size_t count, cap;
};
/*
 * Whether a tripod.log.Entry has only renewals of present values, and automatic compactions. Adds
 * the keys to `puts`, in the arena.
 */
bool idle_find_renewals(const struct machine *m, const struct store_renewals *renewals,
			struct arena *a, struct bytes packed, struct idle_puts *puts);

#endif
