/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the response to an HTTP probe. Its parts lie within it, and its body only grows with
 * further bytes. How to build and run: tests/fuzz/fuzz_jwt.c.
 */
#include "agent/pod/handler_text.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct bytes answer = BYTES(data, size);
	const struct bytes location = handler_answer_header(answer, "Location");
	const size_t head = handler_answer_head(answer);
	scoped_buf body = { 0 }, half = { 0 };

	ASSERT(head <= size);
	ASSERT(location.len == 0 ||
	       (location.data > data && location.data + location.len < data + size));
	handler_answer_body(answer, &body);
	handler_answer_body(BYTES(data, size / 2), &half);
	ASSERT(body.len <= size - head);
	ASSERT(bytes_has_prefix(buf_bytes(&body), buf_bytes(&half)));
	return 0;
}
