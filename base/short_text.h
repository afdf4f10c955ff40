/* SPDX-License-Identifier: Apache-2.0 */
/* For names of fields and other short texts, for which a call of memcmp or memcpy costs more than
 * its work. Any length is allowed, and no byte outside of a text is accessed. */
#ifndef BASE_SHORT_TEXT_H
#define BASE_SHORT_TEXT_H

#include "base/mem.h"

/* Compilers inline calls with a constant size. The last word overlaps the one before. */
static inline bool short_text_equal(const void *left, const void *right, size_t len)
{
	const uint8_t *a = left, *b = right;

	if (len < 4)
		return len == 0 ||
		       (a[0] == b[0] && a[len / 2] == b[len / 2] && a[len - 1] == b[len - 1]);
	if (len <= 8)
		return memcmp(a, b, 4) == 0 && memcmp(a + len - 4, b + len - 4, 4) == 0;
	for (; len > 8; len -= 8)
		if (memcmp(a + len - 8, b + len - 8, 8) != 0)
			return false;
	return memcmp(a, b, 8) == 0;
}

/* The order of bytes_cmp. */
static inline int short_text_cmp(struct bytes a, struct bytes b)
{
	if (a.len > 0 && b.len > 0 && a.data[0] != b.data[0])
		return a.data[0] - b.data[0];
	return a.len == b.len && short_text_equal(a.data, b.data, a.len) ? 0 : bytes_cmp(a, b);
}

static inline void short_text_copy(uint8_t *to, const void *text, size_t len)
{
	const uint8_t *from = text;

	if (len >= 4 && len <= 8) {
		memcpy(to, from, 4);
		memcpy(to + len - 4, from + len - 4, 4);
	} else if (len > 8 && len <= 16) {
		memcpy(to, from, 8);
		memcpy(to + len - 8, from + len - 8, 8);
	} else if (len > 0) {
		memcpy(to, from, len);
	}
}

#endif
