/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: manifests. Every object has a kind and a name, and an error is one of the input. How to build and run:
 * docs/internals/tests/fuzzing.md. */
#include "master/manifests/manifest.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct manifest_object *objects = NULL;
	scoped_arena a = { 0 };
	size_t count = 0;
	struct err *e;

	e = manifest_read(&a, BYTES(data, size), &objects, &count);
	ASSERT(e == NULL || e->code == ERR_BAD_REQUEST || e->code == ERR_TOO_LARGE);
	err_free(e);
	for (size_t i = 0; i < count; i++)
		ASSERT(objects[i].kind[0] != '\0' && objects[i].name[0] != '\0' &&
		       objects[i].json.data[0] == '{');
	return 0;
}
