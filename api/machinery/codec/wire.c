/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Step: reads the fields of a protobuf message one after the other. Every list and watch event calls
 * this for many fields, so its locals stay in registers: nothing takes their address.
 */
#include "api/machinery/codec/wire.h"

static __attribute__((noinline)) struct varint read_long_varint(const uint8_t *p,
								const uint8_t *end)
{
	uint64_t x = 0;

	for (int shift = 0; shift < 64 && p < end; shift += 7) {
		uint8_t c = *p++;

		x |= (uint64_t)(c & 0x7f) << shift;
		if (c < 0x80)
			return (struct varint){ p, x };
	}
	return (struct varint){ NULL, 0 };
}

struct varint wire_varint(const uint8_t *p, const uint8_t *end)
{
	return p < end && *p < 0x80 ? (struct varint){ p + 1, *p } : read_long_varint(p, end);
}

static bool fail_reading(struct wire *w)
{
	w->p = w->end + 1;
	return false;
}

bool wire_next_any(struct wire *w, struct wire_field *f)
{
	const uint8_t *end = w->end;
	struct varint tag, v;

	if (w->p >= end)
		return false;
	tag = wire_varint(w->p, end);
	if (tag.after == NULL)
		return fail_reading(w);
	f->number = (uint32_t)(tag.value >> 3);
	f->type = (uint32_t)(tag.value & 7);
	f->payload = BYTES(tag.after, 0); /* Empty for other types than expected. */
	switch (tag.value & 7) {
	case WIRE_BYTES:
		v = wire_varint(tag.after, end);
		if (v.after == NULL || v.value > (uint64_t)(end - v.after))
			return fail_reading(w);
		f->payload = BYTES(v.after, (size_t)v.value);
		w->p = v.after + v.value;
		return true;
	case WIRE_VARINT:
		v = wire_varint(tag.after, end);
		if (v.after == NULL)
			return fail_reading(w);
		f->varint = v.value;
		w->p = v.after;
		return true;
	case WIRE_FIXED64:
		if (end - tag.after < 8)
			return fail_reading(w);
		memcpy(&f->varint, tag.after, 8);
		w->p = tag.after + 8;
		return true;
	case WIRE_FIXED32:
		if (end - tag.after < 4)
			return fail_reading(w);
		w->p = tag.after + 4;
		return true;
	default:
		return fail_reading(w);
	}
}

struct bytes wire_payload(struct bytes message, uint32_t number)
{
	struct wire w = wire_open(message);
	struct wire_field f;
	struct bytes found = { 0 };

	while (wire_next(&w, &f))
		if (f.number == number && f.type == WIRE_BYTES)
			found = f.payload;
	return found;
}
