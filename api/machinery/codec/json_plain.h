/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the bytes of a text that JSON output does not simply copy, 16 at a time where possible. */
#ifndef API_MACHINERY_CODEC_JSON_PLAIN_H
#define API_MACHINERY_CODEC_JSON_PLAIN_H

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#include "base/mem.h"

/* Whether c is changed in the output. `raw`: the input is JSON already, whose quotes and
 * backslashes are kept and whose white space may have to be removed. */
static inline bool json_is_special(uint8_t c, bool raw)
{
	return c < 0x20 || c >= 0x80 || c == '<' || c == '>' || c == '&' ||
	       (raw ? c == ' ' : c == '"' || c == '\\');
}

#ifdef __SSE2__
/* One bit for each special byte. */
static inline unsigned json_special_bytes(__m128i x, bool raw)
{
	__m128i control = _mm_set1_epi8(raw ? 0x20 : 0x1f);
	__m128i found = _mm_cmpeq_epi8(_mm_min_epu8(x, control), x);

	/* '<' and '>' differ in one bit, as do '"' and '&'. */
	found = _mm_or_si128(found, _mm_cmpeq_epi8(_mm_or_si128(x, _mm_set1_epi8('<' ^ '>')),
						   _mm_set1_epi8('>')));
	if (raw) {
		found = _mm_or_si128(found, _mm_cmpeq_epi8(x, _mm_set1_epi8('&')));
	} else {
		found = _mm_or_si128(found,
				     _mm_cmpeq_epi8(_mm_or_si128(x, _mm_set1_epi8('"' ^ '&')),
						    _mm_set1_epi8('&')));
		found = _mm_or_si128(found, _mm_cmpeq_epi8(x, _mm_set1_epi8('\\')));
	}
	/* The sign bit marks non-ASCII bytes. */
	return (unsigned)_mm_movemask_epi8(_mm_or_si128(found, x));
}
#endif

/* The first special byte of a string, or `end`. */
static inline const uint8_t *json_skip_plain(const uint8_t *p, const uint8_t *end)
{
#ifdef __SSE2__
	for (; end - p >= 16; p += 16) {
		unsigned found = json_special_bytes(_mm_loadu_si128((const void *)p), false);

		if (found != 0)
			return p + __builtin_ctz(found);
	}
#endif
	while (p < end && !json_is_special(*p, false))
		p++;
	return p;
}

#endif
