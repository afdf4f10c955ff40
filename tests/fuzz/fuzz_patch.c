/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: the four patch types. Input: type, kind, patch, a NUL, the document. The result of a
 * successful patch must either be rejected or have a canonical form. A second apply by the same
 * manager must change nothing. How to build and run: docs/internals/tests/fuzzing.md.
 */
#include "api/machinery/defaults.h"
#include "api/machinery/codec/json.h"
#include "api/machinery/patch/managed_fields.h"
#include "api/machinery/patch/patch.h"
#include "tests/fuzz/fuzz.h"
#include "tests/fuzz/fuzz_types.h"

static struct err *apply_once(struct arena *a, struct type t, const struct value *live,
			      struct bytes patch, struct value *ret)
{
	const struct managed_update update = { .manager = "fuzz",
					       .operation = "Apply",
					       .time = "2026-01-01T00:00:00Z" };
	struct value applied;

	TRY(json_parse(a, patch, &applied));
	TRY(managed_fields_check(a, t, &applied));
	TRY(codec_normalize(a, t, &applied, NULL));
	return managed_fields_apply(a, t, live, &applied, &update, true, ret);
}

static void apply_twice(struct arena *a, struct type t, const struct value *live,
			struct bytes patch)
{
	scoped_buf one = { 0 };
	scoped_buf two = { 0 };
	struct value first, second;
	struct err *e = apply_once(a, t, live, patch, &first);

	if (e != NULL) {
		err_free(e);
		return;
	}
	/* As it is stored. */
	codec_json_write(t, &first, NULL, &one);
	ASSERT(codec_json_read(a, t, buf_bytes(&one), NULL, &first) == NULL);
	e = apply_once(a, t, &first, patch, &second);
	ASSERT(e == NULL);
	/* As in Kubernetes, "before-first-apply" gets the fields of an object without owners. */
	if (value_path(&first, "metadata.managedFields") == NULL)
		value_remove(value_need_object(a, &second, "metadata"), "managedFields");
	codec_json_write(t, &second, NULL, &two);
	ASSERT(bytes_eq(buf_bytes(&one), buf_bytes(&two)));
}

static void patch_once(struct arena *a, struct type t, uint8_t form, struct value *doc,
		       struct bytes patch)
{
	struct err *e = codec_json_form(a, t, doc);

	if (e == NULL && form == 0)
		e = json_patch_apply(a, doc, patch);
	else if (e == NULL && form == 1)
		e = merge_patch_apply(a, doc, patch);
	else if (e == NULL)
		e = strategic_patch_apply(a, t, doc, patch);
	if (e == NULL)
		e = codec_normalize(a, t, doc, NULL);
	err_free(e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end;
	struct bytes patch, json;
	struct value doc;
	struct type t;
	struct err *e;
	scoped_arena a = { 0 };

	if (size < 3)
		return 0;
	t = fuzz_type(data[1]);
	end = memchr(data + 2, 0, size - 2);
	if (end == NULL)
		return 0;
	patch = BYTES(data + 2, (size_t)(end - data) - 2);
	json = BYTES(end + 1, size - (size_t)(end - data) - 1);
	e = codec_json_read(&a, t, json, NULL, &doc);
	if (e != NULL) {
		err_free(e);
		return 0;
	}
	if (data[0] % 4 == 3)
		apply_twice(&a, t, &doc, patch);
	else
		patch_once(&a, t, data[0] % 4, &doc, patch);
	return 0;
}
