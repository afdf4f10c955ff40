/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: keys in the timeline. The name of an accepted key is its last part, on which the
 * authorization of changes relies. How to build and run: docs/internals/tests/fuzzing.md.
 */
#include "api/server/history/object_key.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	scoped_arena a = { 0 };
	struct object_name n;

	if (object_key_parse(&a, BYTES(data, size), &n)) {
		size_t len = strlen(n.name);

		ASSERT(len > 0 && data[size - len - 1] == '/');
		ASSERT(bytes_eq_str(BYTES(data + size - len, len), n.name));
	}
	return 0;
}
