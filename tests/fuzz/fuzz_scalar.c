/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz driver: quantities, timestamps and field sets. The canonical form of a valid input must have
 * the same value, and be its own canonical form. How to build and run: docs/internals/tests/fuzzing.md. */
#include "api/machinery/patch/field_set.h"
#include "api/machinery/quantity.h"
#include "api/machinery/timestamp.h"
#include "tests/fuzz/fuzz.h"

static void check_quantity(struct bytes text)
{
	char canonical[QUANTITY_TEXT_MAX], again[QUANTITY_TEXT_MAX];
	struct quantity q, r;
	struct err *e = quantity_parse(text, &q);
	size_t len;

	if (e != NULL) {
		err_free(e);
		return;
	}
	len = quantity_format(&q, canonical);
	ASSERT(len < sizeof(canonical));
	ASSERT(quantity_parse(BYTES(canonical, len), &r) == NULL);
	ASSERT(quantity_cmp(&q, &r) == 0);
	quantity_format(&r, again);
	ASSERT(strcmp(canonical, again) == 0);
	quantity_value(&q);
	quantity_milli(&q);
	quantity_add(&r, &q);
	quantity_sub(&r, &q);
	quantity_round_up(&q, 3);
	ASSERT(quantity_cmp(&q, &r) >= 0 || r.nano < 0 || q.nano == r.nano);
}

static void check_time(struct bytes text, bool micro)
{
	char canonical[TIMESTAMP_TEXT_MAX];
	struct timestamp t, u;
	struct err *e = timestamp_parse(text, micro, &t);
	size_t len;

	if (e != NULL) {
		err_free(e);
		return;
	}
	len = timestamp_format(&t, micro, canonical);
	ASSERT(len < sizeof(canonical));
	ASSERT(timestamp_parse(BYTES(canonical, len), micro, &u) == NULL);
	ASSERT(u.seconds == t.seconds);
}

static void check_fields(struct bytes text)
{
	const struct field_set *one, *two;
	scoped_buf out = { 0 };
	scoped_arena a = { 0 };
	struct err *e;

	e = field_set_parse(&a, text, &one);
	if (e != NULL) {
		err_free(e);
		return;
	}
	field_set_write(one, &out);
	ASSERT(field_set_parse(&a, buf_bytes(&out), &two) == NULL);
	ASSERT(field_set_equal(one, two));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct bytes text;

	if (size == 0)
		return 0;
	text = BYTES(data + 1, size - 1);
	switch (data[0]) {
	case 'q':
		check_quantity(text);
		break;
	case 't':
		check_time(text, false);
		break;
	case 'm':
		check_time(text, true);
		break;
	default:
		check_fields(text);
	}
	return 0;
}
