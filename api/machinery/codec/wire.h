/* SPDX-License-Identifier: Apache-2.0 */
/* Protobuf wire format: reads varints, tags and length-delimited payloads. Used by the codec, and
 * by code that reads single fields without building a tree (api/client). */
#ifndef API_MACHINERY_CODEC_WIRE_H
#define API_MACHINERY_CODEC_WIRE_H

#include "base/mem.h"

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

struct wire {
	const uint8_t *p;
	const uint8_t *end;
};

/*
 * One field: its number, and either the varint (fixed64: the bits) or the payload. Number and type
 * are not adjacent, because compilers merge comparisons of adjacent members to one load, which
 * stalls until both stores have left the store buffer. That took most of the time of such loops.
 */
struct wire_field {
	uint32_t number;
	struct bytes payload;
	uint64_t varint;
	uint32_t type;
};

static inline struct wire wire_open(struct bytes b)
{
	return (struct wire){ b.data, b.len == 0 ? b.data : b.data + b.len }; /* Not NULL + 0. */
}

/* A varint and the position after it; NULL if it is invalid. */
struct varint {
	const uint8_t *after;
	uint64_t value;
};
struct varint wire_varint(const uint8_t *p, const uint8_t *end);
bool wire_next_any(struct wire *w, struct wire_field *f); /* The general case of wire_next. */

/* Returns false at the end and on invalid input; wire_bad() distinguishes them. */
static inline bool wire_next(struct wire *w, struct wire_field *f)
{
	const uint8_t *p = w->p;

	/* Most fields have a payload, and one byte each for tag and length. */
	if (w->end - p < 2 || (p[0] & 0x87) != WIRE_BYTES || p[1] >= 0x80 || p[1] > w->end - p - 2)
		return p < w->end && wire_next_any(w, f);
	f->number = p[0] >> 3;
	f->type = WIRE_BYTES;
	f->payload = BYTES(p + 2, p[1]);
	w->p = p + 2 + p[1];
	return true;
}

static inline bool wire_bad(const struct wire *w)
{
	return w->p > w->end;
}

/* The payload of a field of a message; empty if it is absent. */
struct bytes wire_payload(struct bytes message, uint32_t number);

#endif
