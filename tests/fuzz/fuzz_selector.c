/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: label and field selectors of a query. Input: kind, labels, a NUL, fields. A label
 * selector must match the same labels after formatting and parsing it again. How to build and run:
 * docs/internals/tests/fuzzing.md.
 */
#include "api/machinery/codec/codec.h"
#include "api/machinery/selector.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_types.h"

static void check_labels(struct arena *a, const char *text)
{
	static const char pod[] = "{\"metadata\":{\"labels\":{\"a\":\"b\",\"tier\":\"1\"}}}";
	struct selector *one, *two;
	struct value object;
	const struct value *labels;
	scoped_buf first = { 0 };
	scoped_buf second = { 0 };
	struct err *e = selector_parse_labels(a, text, &one);

	if (e != NULL) {
		ASSERT(e->code == ERR_BAD_REQUEST);
		err_free(e);
		return;
	}
	ASSERT(codec_json_read(a, type_builtin(K8S_CORE_V1_POD), BYTES_STR(pod), NULL, &object) ==
	       NULL);
	labels = value_path(&object, "metadata.labels");
	selector_format(one, &first);
	buf_add_byte(&first, 0);
	ASSERT(selector_parse_labels(a, (const char *)first.data, &two) == NULL);
	selector_format(two, &second);
	buf_add_byte(&second, 0);
	ASSERT(bytes_eq(buf_bytes(&first), buf_bytes(&second)));
	ASSERT(selector_match_labels(one, labels) == selector_match_labels(two, labels));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct schema_kind *k;
	const uint8_t *end;
	const char *labels, *fields;
	struct selector *s;
	struct value object = value_object();
	struct err *e;
	scoped_arena a = { 0 };

	if (size < 2)
		return 0;
	end = memchr(data + 1, 0, size - 1);
	if (end == NULL)
		end = data + size;
	labels = arena_strndup(&a, (const char *)data + 1, (size_t)(end - data) - 1);
	fields = end == data + size ? ""
				    : arena_strndup(&a, (const char *)end + 1,
						    size - (size_t)(end - data) - 1);
	check_labels(&a, labels);
	k = type_kind(fuzz_type(data[0]));
	if (k == NULL)
		return 0;
	e = selector_parse(&a, &schema_builtin, k, labels, fields, "ns", &s);
	if (e == NULL) {
		selector_match_value(s, &object);
		selector_demanded(s, "metadata.name");
	}
	err_free(e);
	return 0;
}
