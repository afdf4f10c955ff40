/* SPDX-License-Identifier: Apache-2.0 */
/* Entry point of a fuzz driver, called with one input. Everything but a normal return is a bug. */
#ifndef TESTS_FUZZ_FUZZ_H
#define TESTS_FUZZ_FUZZ_H

#include "base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Appends the text as an editor on Windows saves it. */
static inline void fuzz_add_with_crlf(struct buf *out, struct bytes text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '\n' && (i == 0 || text.data[i - 1] != '\r'))
			buf_add_byte(out, '\r');
		buf_add_byte(out, text.data[i]);
	}
}

#endif
