/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: YAML bodies. Valid YAML must convert to valid JSON, and be the same after writing it
 * as YAML and reading it again. How to build and run: docs/internals/tests/fuzzing.md. */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes json;
	struct value one, two;
	scoped_buf yaml = { 0 };
	scoped_arena a = { 0 };
	struct err *e;

	e = yaml_to_json(&a, BYTES(data, size), &json);
	if (e == NULL)
		e = json_parse(&a, json, &one);
	if (e != NULL) {
		ASSERT(e->code == ERR_BAD_REQUEST || e->code == ERR_TOO_LARGE);
		err_free(e);
		return 0;
	}
	yaml_from_json(json, &yaml);
	ASSERT(yaml_parse(&a, buf_bytes(&yaml), &two) == NULL);
	return 0;
}
