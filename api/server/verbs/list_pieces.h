/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cache of encoded parts of lists, for requests that list the same objects again. Encoding takes
 * two thirds of the time of a large list, and many clients list the same collection, for example
 * informers after a failover. Each server has its own cache, and a server belongs to one loop.
 *
 * A piece contains consecutive objects and is found by the first one. It holds references to the
 * store's immutable key-values, so it is valid as long as the same ones follow each other.
 */
#ifndef API_SERVER_VERBS_LIST_PIECES_H
#define API_SERVER_VERBS_LIST_PIECES_H

#include "api/machinery/schema.h"
#include "net/loop/loop.h"
#include "store/store.h"

struct list_piece {
	struct blob *json;   /* JSON of the objects, separated by commas. */
	struct blob *packed; /* The same as a segment for gzip_join; NULL until needed. */
	uint32_t crc;        /* CRC of json; valid with packed. */
	uint32_t count;
	struct type type;
	struct store_kv **kvs;
	struct list link;
	uint64_t used_ms;
};

struct list_pieces;
struct list_pieces *list_pieces_new(struct loop *loop);
void list_pieces_free(struct list_pieces *c); /* NULL is allowed. */

/* Records that a collection (a key prefix of the store) is listed. True if it was listed shortly
 * before, so that caching its pieces is worthwhile. */
bool list_pieces_note(struct list_pieces *c, const char *prefix);
/* Does a piece of `bytes` bytes end with this object? Depends on the object where possible, so that
 * a change leaves the boundaries of other pieces unchanged. */
bool list_piece_ends(const struct store_kv *last, size_t bytes);

/* Pieces are borrowed until the next call of list_pieces_find or list_pieces_add. NULL: none. */
struct list_piece *list_pieces_find(struct list_pieces *c, struct type type, struct store_kv **kvs,
				    size_t count);
struct list_piece *list_pieces_add(struct list_pieces *c, struct type type, struct store_kv **kvs,
				   size_t count, struct bytes json);
/* Fills `packed` and `crc`. */
void list_piece_pack(struct list_pieces *c, struct list_piece *p);

#endif
