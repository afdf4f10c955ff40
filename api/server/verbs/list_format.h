/* SPDX-License-Identifier: Apache-2.0 */
/* Protobuf and YAML lists in parts, so that their objects can be encoded in several iterations of
 * the loop. Pure; everything is appended to `out`. */
#ifndef API_SERVER_VERBS_LIST_FORMAT_H
#define API_SERVER_VERBS_LIST_FORMAT_H

#include "base/mem.h"

/*
 * Protobuf. The envelope (runtime.Unknown) states the length of the list message, so the message
 * must be complete, or its objects measured, before the first byte is sent:
 *
 *   list_protobuf_begin, an item for each object -> message
 *   answer: list_protobuf_head, message, list_protobuf_tail
 */
struct list_meta {
	int64_t revision;  /* 0 = none. */
	const char *next;  /* Continue token; NULL = the last page. */
	int64_t remaining; /* -1 = unknown. */
};
void list_protobuf_begin(const struct list_meta *meta, struct buf *out);
void list_protobuf_begin_item(size_t object_bytes, struct buf *out); /* The object follows. */
size_t list_protobuf_size(size_t object_bytes); /* Of an item with its object. */
/* The start of any envelope of this type, also that of a stored object. */
void list_protobuf_type(const char *api_version, const char *kind, struct buf *out);
void list_protobuf_head(const char *api_version, const char *kind, size_t message_bytes,
			struct buf *out);
void list_protobuf_tail(struct buf *out);

/*
 * YAML has sorted keys: the kind and metadata of a list follow its items. `empty` is the JSON text
 * of the list without items, `member` the name of its items ("items", "rows"). Writes the text
 * before the items to `head` and the text after them to `tail`.
 */
void list_yaml_split(struct bytes empty, const char *member, struct buf *head, struct buf *tail);
/* One item, from JSON. */
void list_yaml_add(struct bytes json, struct buf *out);

#endif
