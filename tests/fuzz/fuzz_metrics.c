/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: the input is an Accept header, and metrics as text. These become whole messages. */
#include "base/encoding.h"
#include "base/metrics_protobuf.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_buf text = { 0 };
	uint64_t len = 0;

	if (metrics_prefers_protobuf(BYTES(data, size)))
		ASSERT(memchr(data, '=', size) != NULL);
	buf_add(&text, data, size);
	metrics_to_protobuf(&text);
	for (struct bytes rest = buf_bytes(&text); rest.len > 0;) {
		ASSERT(varint_decode(&rest, &len) && len > 0 && len <= rest.len);
		rest = BYTES(rest.data + len, rest.len - len);
	}
	return 0;
}
