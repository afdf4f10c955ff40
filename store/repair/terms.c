/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: see terms.h. The encoding has little-endian numbers of 8 bytes: the Raft id, the count, four
 * for each term, and a CRC-32C.
 */
#include "store/repair/terms.h"

#include <endian.h>

#include "base/crc32c.h"

#define HEAD_NUMBERS 2
#define SPAN_NUMBERS 4

uint64_t terms_last(const struct terms *t)
{
	return t->count > 0 ? t->spans[t->count - 1].last : 0;
}

bool terms_add(struct terms *t, uint64_t index, uint64_t term)
{
	const uint64_t before = terms_last(t);
	struct term_span *newest = t->count > 0 ? &t->spans[t->count - 1] : NULL;

	ASSERT(index > before);
	if (newest != NULL && newest->term == term) {
		newest->last = index;
		return newest->checked < TERM_CHECKED_ENTRIES &&
		       index == newest->first + newest->checked;
	}
	if (t->count == TERMS_MAX)
		memmove(t->spans, t->spans + 1, --t->count * sizeof(t->spans[0]));
	t->spans[t->count++] = (struct term_span){ term, index, index, .crc = (uint32_t)index };
	return index == before + 1;
}

void terms_add_data(struct terms *t, struct bytes data)
{
	struct term_span *newest;

	ASSERT(t->count > 0);
	newest = &t->spans[t->count - 1];
	ASSERT(newest->last == newest->first + newest->checked);
	newest->crc = crc32c(newest->crc, data.data, data.len);
	newest->checked++;
}

uint64_t terms_at(const struct terms *t, uint64_t index)
{
	for (size_t i = 0; i < t->count; i++) {
		if (t->spans[i].first <= index && index <= t->spans[i].last)
			return t->spans[i].term;
	}
	return 0;
}

uint32_t terms_checksum(const struct terms *t, uint64_t term)
{
	for (size_t i = 0; i < t->count; i++) {
		if (t->spans[i].term == term && t->spans[i].checked == TERM_CHECKED_ENTRIES)
			return t->spans[i].crc;
	}
	return 0;
}

static void add_number(struct buf *out, uint64_t number)
{
	number = htole64(number);
	buf_add(out, &number, sizeof(number));
}

void terms_encode(const struct terms *t, uint64_t raft_id, struct buf *out)
{
	ASSERT(out->len == 0);
	add_number(out, raft_id);
	add_number(out, t->count);
	for (size_t i = 0; i < t->count; i++) {
		add_number(out, t->spans[i].term);
		add_number(out, t->spans[i].first);
		add_number(out, t->spans[i].last);
		add_number(out, (uint64_t)t->spans[i].checked << 32 | t->spans[i].crc);
	}
	add_number(out, crc32c(0, out->data, out->len));
}

/* 0 after the end. */
static uint64_t get_number(struct bytes b, size_t i)
{
	uint64_t number = 0;

	if (i < b.len / sizeof(number))
		memcpy(&number, b.data + i * sizeof(number), sizeof(number));
	return le64toh(number);
}

void terms_decode(struct bytes encoded, uint64_t raft_id, struct terms *ret)
{
	const size_t end =
		HEAD_NUMBERS + SPAN_NUMBERS * min(get_number(encoded, 1), (uint64_t)TERMS_MAX);

	ret->count = 0;
	if (end >= encoded.len / sizeof(uint64_t) || get_number(encoded, 0) != raft_id ||
	    get_number(encoded, end) != crc32c(0, encoded.data, end * sizeof(uint64_t)))
		return;
	for (size_t at = HEAD_NUMBERS; at < end; at += SPAN_NUMBERS)
		ret->spans[ret->count++] =
			(struct term_span){ get_number(encoded, at), get_number(encoded, at + 1),
					    get_number(encoded, at + 2),
					    (uint32_t)get_number(encoded, at + 3),
					    (uint32_t)(get_number(encoded, at + 3) >> 32) };
}
