/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: protobuf bodies of the kind selected by the first byte, with and without envelope.
 * An accepted object must be the same after writing and reading it again. How to build and run:
 * docs/internals/tests/fuzzing.md.
 */
#include "api/machinery/codec/codec.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_types.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct codec_envelope envelope;
	struct value v, again;
	struct type t, stored;
	struct bytes body;
	struct err *e;
	scoped_buf bytes = { 0 };
	scoped_buf one = { 0 };
	scoped_buf two = { 0 };
	scoped_arena a = { 0 };

	if (size == 0)
		return 0;
	t = fuzz_type(data[0]);
	body = BYTES(data + 1, size - 1);
	err_free(codec_envelope_open(body, &envelope));
	err_free(codec_storage_read(&a, body, &stored, &v));
	err_free(codec_transcode(t, body, NULL, &one));
	err_free(codec_protobuf_splice(t, body, 7, &two));
	buf_reset(&one);
	buf_reset(&two);
	e = codec_protobuf_read(&a, t, body, false, &v);
	if (e != NULL) {
		ASSERT(e->code == ERR_BAD_REQUEST || e->code == ERR_CORRUPT);
		err_free(e);
		return 0;
	}
	codec_protobuf_write(t, &v, &bytes);
	codec_json_write(t, &v, NULL, &one);
	ASSERT(codec_protobuf_read(&a, t, buf_bytes(&bytes), false, &again) == NULL);
	codec_json_write(t, &again, NULL, &two);
	ASSERT(bytes_eq(buf_bytes(&one), buf_bytes(&two)));
	return 0;
}
