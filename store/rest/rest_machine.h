/* SPDX-License-Identifier: Apache-2.0 */
/* The state machine's part of a rest (docs/internals/rest.md). Pure. */
#ifndef STORE_REST_REST_MACHINE_H
#define STORE_REST_REST_MACHINE_H

#include "proto/out/tripod/rest.pb-c.h"
#include "store/kv.h"
#include "store/rest/renewals.h"

/* More than a row of End needs besides key and value, also if that is extended. */
#define REST_ROW_BYTES 72

struct change;
struct machine;

struct machine_rest {
	Tripod__Rest__Begin *begin; /* NULL: the store does not rest. */
	/* State of this process, not replicated: */
	bool dirty;               /* The database has another `begin`. */
	bool holder;              /* No step is applied anywhere that this process does not have. */
	uint64_t steps;           /* Applied. */
	Tripod__Rest__Step *held; /* The next one; NULL = none. */
	struct change *rows;      /* Of the applied steps, without prev. */
	size_t row_count, row_cap;
	size_t row_bytes; /* As rows of End. */
	struct store_rests spans;
};

/* ---- rest_machine.c ---- */

void machine_rest_deinit(struct machine_rest *r);
/* `begin` for the database, with one reference; NULL if the store does not rest. */
struct blob *machine_rest_save(const struct machine_rest *r);
struct err *machine_rest_load(struct machine *m, struct bytes saved) MUST_CHECK;
/* Applies Begin or End. CORRUPT: the process must end. */
struct err *machine_rest_apply(struct machine *m, uint64_t index, uint64_t term,
			       struct bytes entry) MUST_CHECK;
/* On a holder. False: the packed Step is malformed or not the next one, or one is held already. */
bool machine_rest_hold(struct machine *m, struct bytes step);
struct err *machine_rest_apply_held(struct machine *m) MUST_CHECK;
/*
 * Moves the puts that neither a read nor a watch can see after this compaction behind the others,
 * which keep their order. Returns the number of those.
 */
size_t rest_rows_sift(struct change *rows, size_t count, int64_t compact_revision);

static inline size_t rest_row_bytes(const struct store_kv *kv)
{
	return kv->key_len + kv->value_len + REST_ROW_BYTES;
}

/* ---- rest_entry.c: each blob has one reference ---- */

bool rest_is_entry(struct bytes entry);
struct blob *rest_pack(const ProtobufCMessage *message);
struct blob *rest_pack_begin(Tripod__Rest__Begin *begin);
struct blob *rest_pack_end(const struct machine *m, const struct store_renewals *renewals,
			   int64_t wall_ms);
/* Sets one of the two, in the arena, and the other to NULL. */
struct err *rest_unpack(struct arena *a, struct bytes packed, Tripod__Rest__Begin **ret_begin,
			Tripod__Rest__End **ret_end) MUST_CHECK;

struct rest_puts {
	struct bytes *keys;
	size_t count, cap;
};
/*
 * Whether a tripod.log.Entry has only renewals of present values, and automatic compactions. Adds
 * the keys to `puts`, in the arena.
 */
bool rest_find_renewals(const struct machine *m, const struct store_renewals *renewals,
			struct arena *a, struct bytes packed, struct rest_puts *puts);

#endif
