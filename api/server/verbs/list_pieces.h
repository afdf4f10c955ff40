/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of encoded parts of lists, for requests that list the same objects again. Encoding takes
 * two thirds of the time of a large list, and many clients list the same collection, for example
 * informers after a failover. Each server has its own cache, and a server belongs to one loop.
 *
 * A piece contains consecutive objects and is found by the first one. It holds references to the
 * store's immutable key-values, so it is valid as long as the same ones follow each other.
 * Its form is a hash of all else that decides about its bytes.
 */
#ifndef API_SERVER_VERBS_LIST_PIECES_H
#define API_SERVER_VERBS_LIST_PIECES_H

#include "net/loop/loop.h"
#include "store/store.h"

struct list_piece {
	struct list_piece_key {
		uint64_t first, form; /* `first`: the address of kvs[0]. */
	} key;
	struct blob *plain;  /* The items; in JSON with commas between them. */
	struct blob *packed; /* The same as a segment for gzip_join; NULL until needed. */
	uint32_t crc;        /* CRC of plain; valid with packed. */
	uint32_t count;
	size_t stored_bytes; /* Of the objects, which it keeps in memory when they are replaced. */
	/* Unix times between which it is valid: always, unless the caller sets them for ages in a table. */
	int64_t from_s, expires_s;
	struct store_kv **kvs;
	struct list link;
	uint64_t used_ms;
};

struct list_pieces;
struct list_pieces *list_pieces_new(struct loop *loop);
void list_pieces_free(struct list_pieces *c); /* NULL is allowed. */

/* Records that a collection (a key prefix of the store) is listed in a form. True if it was shortly
 * before, so that caching its pieces is worthwhile. Later pages get the answer of the first one. */
bool list_pieces_note(struct list_pieces *c, const char *prefix, uint64_t form, bool first_page);
/* Does a piece of `bytes` bytes end with this object? Depends on the object where possible, so that
 * a change leaves the boundaries of other pieces unchanged. */
bool list_piece_ends(const struct store_kv *last, size_t bytes);

/* Pieces are borrowed until the next call of list_pieces_find or list_pieces_add. NULL: none. */
struct list_piece *list_pieces_find(struct list_pieces *c, uint64_t form, struct store_kv **kvs,
				    size_t count);
struct list_piece *list_pieces_add(struct list_pieces *c, uint64_t form, struct store_kv **kvs,
				   size_t count, struct bytes plain);
/* Fills `packed` and `crc`. */
void list_piece_pack(struct list_pieces *c, struct list_piece *p);

#endif
