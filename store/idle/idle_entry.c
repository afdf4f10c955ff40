/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: the content of Begin and End, and which entries can be steps.
 *
 * End has minutes of nearly equal values, and the next write waits for it, also that of a new
 * leader. So it is compressed.
 */
#include <zlib.h>

#include "base/array.h"
#include "base/limits.h"
#include "proto/out/store_numbers.h"
#include "store/range.h"
#include "store/state_machine.h"

#define FORMAT     2
#define TAG_FORMAT (NUMBER_OF(idle_Entry, format) << 3)

bool idle_is_entry(struct bytes entry)
{
	return entry.len >= 2 && entry.data[0] == TAG_FORMAT && entry.data[1] == FORMAT;
}

struct blob *idle_pack(const ProtobufCMessage *message)
{
	struct blob *b = blob_new_uninit(protobuf_c_message_get_packed_size(message));

	protobuf_c_message_pack(message, b->data);
	return b;
}

struct blob *idle_pack_begin(Tripod__Idle__Begin *begin)
{
	Tripod__Idle__Entry entry = TRIPOD__IDLE__ENTRY__INIT;

	entry.format = FORMAT;
	entry.body_case = TRIPOD__IDLE__ENTRY__BODY_BEGIN;
	entry.begin = begin;
	return idle_pack(&entry.base);
}

/* ---- End ---- */

static Tripod__Idle__Row *add_row(struct arena *a, Tripod__Idle__End *end, struct store_kv *kv)
{
	Tripod__Idle__Row *row = ARENA_NEW(a, Tripod__Idle__Row);

	tripod__idle__row__init(row);
	row->key = (ProtobufCBinaryData){ kv->key_len, kv->data };
	row->value = (ProtobufCBinaryData){ kv->value_len, kv->data + kv->key_len };
	row->revision = kv->mod_revision;
	row->version = kv->version;
	ARENA_GROW_BY_COUNT(a, end->row, end->n_row);
	end->row[end->n_row++] = row;
	return row;
}

static void add_known_steps(const struct machine *m, struct arena *a, Tripod__Idle__End *end)
{
	for (size_t i = 0; i < m->idle.row_count; i++)
		add_row(a, end, m->idle.rows[i].kv);
	end->steps = m->idle.steps;
	end->compact_revision = m->compact_revision;
	end->last = m->idle.held;
}

/* Overwrites and compacts whatever steps may have done. */
static void cover_unknown_steps(const struct machine *m, const struct store_renewals *renewals,
				int64_t wall_ms, struct arena *a, Tripod__Idle__End *end)
{
	const Tripod__Idle__Begin *begin = m->idle.begin;
	int64_t revision = begin->revision + begin->revisions;

	for (size_t i = 0; i < begin->n_key; i++) {
		struct store_kv *kv = tree_get(m->tree.node, proto_bytes(&begin->key[i]));
		Tripod__Idle__Row *row = add_row(a, end, kv);
		scoped_buf value = { 0 };

		row->revision = ++revision;
		row->version += begin->revisions + 1;
		if (renewals->extend != NULL &&
		    renewals->extend(store_kv_key(kv), store_kv_value(kv), wall_ms, &value))
			row->value = (ProtobufCBinaryData){ value.len,
							    arena_dup(a, value.data, value.len) };
	}
	end->compact_revision = revision;
}

struct blob *idle_pack_end(const struct machine *m, const struct store_renewals *renewals,
			   int64_t wall_ms)
{
	Tripod__Idle__Entry entry = TRIPOD__IDLE__ENTRY__INIT;
	Tripod__Idle__End end = TRIPOD__IDLE__END__INIT;
	scoped_arena a = { 0 };
	struct blob *plain;
	uLongf len;
	int rv;

	if (m->idle.holder)
		add_known_steps(m, &a, &end);
	else
		cover_unknown_steps(m, renewals, wall_ms, &a, &end);
	plain = idle_pack(&end.base);
	len = compressBound(plain->len);
	entry.format = FORMAT;
	entry.body_case = TRIPOD__IDLE__ENTRY__BODY_END;
	entry.end_bytes = plain->len;
	entry.end.data = arena_alloc(&a, len);
	rv = compress2(entry.end.data, &len, plain->data, plain->len, Z_BEST_SPEED);
	ASSERT(rv == Z_OK);
	entry.end.len = len;
	blob_unref(plain);
	return idle_pack(&entry.base);
}

struct err *idle_unpack(struct arena *a, struct bytes packed, Tripod__Idle__Begin **ret_begin,
			Tripod__Idle__End **ret_end)
{
	ProtobufCAllocator allocator = { arena_protobuf_alloc, arena_protobuf_free, a };
	const Tripod__Idle__Entry *entry =
		tripod__idle__entry__unpack(&allocator, packed.len, packed.data);

	*ret_begin = NULL;
	*ret_end = NULL;
	if (entry != NULL && entry->body_case == TRIPOD__IDLE__ENTRY__BODY_BEGIN)
		*ret_begin = entry->begin;
	if (entry != NULL && entry->body_case == TRIPOD__IDLE__ENTRY__BODY_END &&
	    entry->end_bytes <= LIMIT_LOG_ENTRY_BYTES) {
		uLongf len = entry->end_bytes;
		scoped_free uint8_t *plain = mem_alloc(len + 1);

		if (uncompress(plain, &len, entry->end.data, entry->end.len) == Z_OK)
			*ret_end = tripod__idle__end__unpack(&allocator, len, plain);
	}
	if (*ret_begin == NULL && *ret_end == NULL)
		return err_new(ERR_CORRUPT, "log entry of %zu bytes is malformed", packed.len);
	return NULL;
}

/* ---- renewals ---- */

/*
 * Steps record no request ids. A put that requires the present revision of its key needs none: it
 * cannot succeed twice.
 */
static const Tripod__Log__Put *find_swap(const Tripod__Log__Txn *txn)
{
	const Tripod__Log__Compare *c;
	const Tripod__Log__Put *put;

	if (txn->n_compare != 1 || txn->n_success != 1 || txn->n_failure != 0 ||
	    txn->success[0]->op_case != TRIPOD__LOG__OP__OP_PUT)
		return NULL;
	c = txn->compare[0];
	put = txn->success[0]->put;
	if (c->target != TRIPOD__LOG__COMPARE__TARGET__MOD ||
	    c->result != TRIPOD__LOG__COMPARE__RESULT__EQUAL || c->range_end.len != 0 ||
	    !bytes_eq(proto_bytes(&c->key), proto_bytes(&put->key)))
		return NULL;
	return put->lease == 0 && !put->ignore_value ? put : NULL;
}

static bool add_renewals(const struct machine *m, const struct store_renewals *renewals,
			 struct arena *a, Tripod__Log__Txn *const *txns, size_t count,
			 struct idle_puts *puts)
{
	for (size_t i = 0; i < count; i++) {
		const Tripod__Log__Put *put = find_swap(txns[i]);
		const struct store_kv *kv =
			put != NULL ? tree_get(m->tree.node, proto_bytes(&put->key)) : NULL;

		if (kv == NULL || kv->lease != 0 ||
		    kv->mod_revision != txns[i]->compare[0]->number ||
		    puts->count == LIMIT_IDLE_KEYS ||
		    !renewals->is_renewal(store_kv_key(kv), store_kv_value(kv),
					  proto_bytes(&put->value)))
			return false;
		ARENA_GROW(a, puts->keys, puts->count, puts->cap);
		puts->keys[puts->count++] = proto_bytes(&put->key);
	}
	return true;
}

bool idle_find_renewals(const struct machine *m, const struct store_renewals *renewals,
			struct arena *a, struct bytes packed, struct idle_puts *puts)
{
	Tripod__Log__Entry *entry;
	scoped_err struct err *e = machine_entry_unpack(a, packed, &entry);
	bool only = e == NULL;

	for (size_t i = 0; only && i < entry->n_command; i++) {
		const Tripod__Log__Command *c = entry->command[i];

		if (c->body_case == TRIPOD__LOG__COMMAND__BODY_TXN)
			only = add_renewals(m, renewals, a, &c->txn, 1, puts);
		else if (c->body_case == TRIPOD__LOG__COMMAND__BODY_BATCH)
			only = add_renewals(m, renewals, a, c->batch->txn, c->batch->n_txn, puts);
		else
			only = c->body_case == TRIPOD__LOG__COMMAND__BODY_COMPACT &&
			       c->compact->automatic;
	}
	return only;
}
