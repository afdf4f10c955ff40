/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: JSON bodies of the kind selected by the first byte. An accepted object must be
 * canonical: it is the same after writing and reading it as JSON and as protobuf, and both JSON
 * encoders agree. How to build and run: docs/internals/tests/fuzzing.md.
 */
#include "api/machinery/codec/codec.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_types.h"

/* Protobuf does not distinguish an empty list from none, in Kubernetes as here. */
static void check_protobuf(struct arena *a, struct type t, struct value *v)
{
	scoped_buf expected = { 0 };
	scoped_buf bytes = { 0 };
	scoped_buf text = { 0 };
	struct value back;

	codec_json_write(t, v, &(struct codec_json_options){ .read_back = true }, &expected);
	codec_protobuf_write(t, v, &bytes);
	ASSERT(codec_protobuf_read(a, t, buf_bytes(&bytes), false, &back) == NULL);
	codec_json_write(t, &back, NULL, &text);
	ASSERT(bytes_eq(buf_bytes(&text), buf_bytes(&expected)));
	buf_reset(&text);
	ASSERT(codec_transcode(t, buf_bytes(&bytes), NULL, &text) == NULL);
	ASSERT(bytes_eq(buf_bytes(&text), buf_bytes(&expected)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct codec_problems problems = { 0 };
	struct value v, again;
	struct type t;
	struct err *e;
	scoped_buf text = { 0 };
	scoped_buf second = { 0 };
	scoped_arena a = { 0 };

	if (size == 0)
		return 0;
	t = fuzz_type(data[0]);
	e = codec_json_read(&a, t, BYTES(data + 1, size - 1), &problems, &v);
	if (e != NULL) {
		ASSERT(e->code == ERR_BAD_REQUEST);
		err_free(e);
		return 0;
	}
	err_free(codec_problems_error(&problems));
	codec_json_write(t, &v, NULL, &text);
	ASSERT(codec_json_read(&a, t, buf_bytes(&text), &problems, &again) == NULL);
	ASSERT(problems.count == 0 || problems.items != NULL);
	codec_json_write(t, &again, NULL, &second);
	ASSERT(bytes_eq(buf_bytes(&text), buf_bytes(&second)));
	check_protobuf(&a, t, &again);
	return 0;
}
