/* SPDX-License-Identifier: Apache-2.0 */
/* wire_next without calls, so that reader and field stay in registers. It is large: for the few
 * loops that pass most fields of most objects. */
#ifndef API_MACHINERY_CODEC_WIRE_SCAN_H
#define API_MACHINERY_CODEC_WIRE_SCAN_H

#include "api/machinery/codec/wire.h"

#define WIRE_INLINE static inline __attribute__((always_inline))

/* False: the varint is cut or too long. */
WIRE_INLINE bool wire_scan_varint(struct wire *w, uint64_t *ret)
{
	uint64_t x;

	if (w->p >= w->end)
		return false;
	*ret = x = *w->p++;
	if (__builtin_expect(x < 0x80, 1))
		return true;
	x &= 0x7f;
	for (int shift = 7; shift < 64 && w->p < w->end; shift += 7) {
		uint8_t c = *w->p++;

		x |= (uint64_t)(c & 0x7f) << shift;
		if (c < 0x80) {
			*ret = x;
			return true;
		}
	}
	return false;
}

/* What follows the tag. The payload stays empty for other types than WIRE_BYTES. */
WIRE_INLINE bool wire_scan_value(struct wire *w, struct wire_field *f)
{
	uint64_t len;

	if (__builtin_expect(f->type == WIRE_BYTES, 1)) {
		if (!wire_scan_varint(w, &len) || len > (uint64_t)(w->end - w->p))
			return false;
		f->payload = BYTES(w->p, (size_t)len);
		w->p += len;
		return true;
	}
	f->payload = BYTES(w->p, 0);
	if (f->type == WIRE_VARINT)
		return wire_scan_varint(w, &f->varint);
	len = f->type == WIRE_FIXED64 ? 8 : f->type == WIRE_FIXED32 ? 4 : UINT64_MAX;
	if (len > (uint64_t)(w->end - w->p))
		return false;
	if (f->type == WIRE_FIXED64)
		memcpy(&f->varint, w->p, 8);
	w->p += len;
	return true;
}

WIRE_INLINE bool wire_scan(struct wire *w, struct wire_field *f)
{
	struct wire at = *w;
	uint64_t tag;

	if (at.p >= at.end)
		return false;
	if (wire_scan_varint(&at, &tag)) {
		f->number = (uint32_t)(tag >> 3);
		f->type = (uint32_t)(tag & 7);
		if (wire_scan_value(&at, f)) {
			w->p = at.p;
			return true;
		}
	}
	w->p = at.end + 1;
	return false;
}

/* Like wire_payload, but ends at the first such field: stored objects repeat only those of lists.
 * The result is never NULL. */
struct bytes wire_first_payload(struct bytes message, uint32_t number);

#endif
