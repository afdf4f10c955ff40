/* SPDX-License-Identifier: Apache-2.0 */
/* step: an entry is a header in little-endian, the user with a NUL, the key and the old value. */
#include "store/database/timeline_chunk.h"

#include <endian.h>

#include "base/array.h"

#define TYPE_HOLE 3 /* Its hole_bytes are in the place of `undoes`. */

struct header {
	uint64_t revision, old_revision, time_ms, applied_ms, undoes;
	uint32_t user_len, key_len, value_len;
	uint8_t type, origin;
} __attribute__((packed));

int64_t timeline_entry_size(const struct timeline_entry *e)
{
	return (int64_t)(sizeof(struct header) + strlen(e->change.origin.user) + 1 +
			 e->change.key.len + e->old_value.len);
}

int64_t timeline_entry_time(const struct timeline_entry *e)
{
	return e->change.origin.time_ms != 0 ? e->change.origin.time_ms : e->applied_ms;
}

void timeline_entry_encode(const struct timeline_entry *e, struct buf *out)
{
	const struct timeline_change *c = &e->change;
	size_t user_len = strlen(c->origin.user) + 1;
	const struct header db = { .revision = htole64((uint64_t)c->revision),
				   .old_revision = htole64((uint64_t)e->old_revision),
				   .time_ms = htole64((uint64_t)c->origin.time_ms),
				   .applied_ms = htole64((uint64_t)e->applied_ms),
				   .undoes = htole64((uint64_t)(e->hole_bytes ?: c->origin.undoes)),
				   .user_len = htole32((uint32_t)user_len),
				   .key_len = htole32((uint32_t)c->key.len),
				   .value_len = htole32((uint32_t)e->old_value.len),
				   .type = e->hole_bytes > 0 ? TYPE_HOLE : (uint8_t)c->type,
				   .origin = (uint8_t)c->origin.type };

	buf_add(out, &db, sizeof(db));
	buf_add(out, c->origin.user, user_len);
	buf_add(out, c->key.data, c->key.len);
	buf_add(out, e->old_value.data, e->old_value.len);
}

static bool take_bytes(struct bytes *rest, size_t len, struct bytes *ret)
{
	if (len > rest->len)
		return false;
	*ret = BYTES(rest->data, len);
	*rest = BYTES(rest->data + len, rest->len - len);
	return true;
}

static bool take_entry(struct bytes *rest, int64_t hole_bytes_max, struct timeline_entry *e)
{
	struct timeline_change *c = &e->change;
	struct bytes head, user;
	struct header db;

	if (!take_bytes(rest, sizeof(db), &head))
		return false;
	memcpy(&db, head.data, sizeof(db));
	if (db.type > TYPE_HOLE || !take_bytes(rest, le32toh(db.user_len), &user) ||
	    strnlen((const char *)user.data, user.len) + 1 != user.len)
		return false;
	c->revision = (int64_t)le64toh(db.revision);
	c->type = db.type == TYPE_HOLE ? TIMELINE_CREATED : db.type;
	c->origin = (Tripod__Log__Origin)TRIPOD__LOG__ORIGIN__INIT;
	c->origin.type = db.origin;
	c->origin.time_ms = (int64_t)le64toh(db.time_ms);
	c->origin.undoes = (int64_t)le64toh(db.undoes);
	c->origin.user = (char *)user.data;
	e->applied_ms = (int64_t)le64toh(db.applied_ms);
	e->old_revision = (int64_t)le64toh(db.old_revision);
	e->hole_bytes = db.type == TYPE_HOLE ? c->origin.undoes : 0;
	if (db.type == TYPE_HOLE && (e->hole_bytes <= 0 || e->hole_bytes > hole_bytes_max))
		return false;
	return take_bytes(rest, le32toh(db.key_len), &c->key) &&
	       take_bytes(rest, le32toh(db.value_len), &e->old_value);
}

struct err *timeline_chunk_decode(struct timeline_chunk *c, struct bytes from, int64_t last_id)
{
	struct bytes rest;

	buf_reset(&c->bytes);
	buf_add(&c->bytes, from.data, from.len);
	rest = buf_bytes(&c->bytes);
	c->after_id = c->last_id = 0;
	c->count = 0;
	do {
		ARRAY_GROW(c->entries, c->count, c->cap);
		if (!take_entry(&rest, c->count == 0 ? last_id - (int64_t)from.len : 0,
				&c->entries[c->count]))
			return err_new(ERR_CORRUPT, "the timeline is damaged");
		c->entries[c->count++].change.id = last_id - (int64_t)rest.len;
	} while (rest.len > 0);
	c->after_id = last_id - (int64_t)from.len - c->entries[0].hole_bytes;
	c->last_id = last_id;
	return NULL;
}

static void erase_entry(struct timeline_chunk *c, struct timeline_entry *e)
{
	uint8_t *end = c->bytes.data + c->bytes.len - (c->last_id - e->change.id);
	uint8_t *name = end - e->old_value.len;
	scoped_buf encoded = { 0 };

	for (size_t i = e->change.key.len; i > 0 && e->change.key.data[i - 1] != '/'; i--)
		name--;
	memset(name, 0, (size_t)(end - name));
	e->change.type = TIMELINE_CREATED;
	e->old_revision = 0;
	timeline_entry_encode(e, &encoded);
	memcpy(end - encoded.len, encoded.data, encoded.len);
}

bool timeline_chunk_erase(struct timeline_chunk *c, struct bytes key)
{
	bool found = false;

	for (struct timeline_entry *e = c->entries; e < c->entries + c->count; e++) {
		if (e->hole_bytes == 0 && bytes_eq(e->change.key, key)) {
			erase_entry(c, e);
			found = true;
		}
	}
	return found;
}

bool timeline_entry_is_erased(const struct timeline_entry *e)
{
	return e->change.key.len > 0 && e->change.key.data[e->change.key.len - 1] == '\0';
}

void timeline_chunk_deinit(struct timeline_chunk *c)
{
	buf_deinit(&c->bytes);
	free(c->entries);
}
