/* SPDX-License-Identifier: Apache-2.0 */
/* Fields of protobuf messages. */
#include "api/machinery/codec/wire.h"

#include "tests/lib/test.h"

/* Reads to the end and returns the number of fields; -1: the message is invalid. `last` is the last
 * field. */
static int read_fields(struct bytes message, struct wire_field *last)
{
	struct wire w = wire_open(message);
	int n = 0;

	while (wire_next(&w, last))
		n++;
	return wire_bad(&w) ? -1 : n;
}

#define MESSAGE(text) BYTES(text, sizeof(text) - 1)

TEST(wire, reads_every_type)
{
	struct wire_field f;

	CHECK_INT(read_fields(MESSAGE(""), &f), 0);
	CHECK_INT(read_fields(MESSAGE("\x08\x07"), &f), 1);
	CHECK(f.number == 1 && f.type == WIRE_VARINT && f.varint == 7);
	CHECK_INT(read_fields(MESSAGE("\x08\x07\x10\xac\x02"), &f), 2);
	CHECK(f.number == 2 && f.type == WIRE_VARINT && f.varint == 300);
	CHECK_INT(read_fields(MESSAGE("\xa2\x06\x03"
				      "abc"),
			      &f),
		  1);
	CHECK(f.number == 100 && f.type == WIRE_BYTES && bytes_eq_str(f.payload, "abc"));
	CHECK_INT(read_fields(MESSAGE("\x0a\x00"), &f), 1);
	CHECK(f.type == WIRE_BYTES && f.payload.len == 0);
	CHECK_INT(read_fields(MESSAGE("\x19\x01\0\0\0\0\0\0\0"), &f), 1);
	CHECK(f.number == 3 && f.type == WIRE_FIXED64 && f.varint == 1);
	CHECK_INT(read_fields(MESSAGE("\x0a\x01x\x10\x07"), &f), 2);
	CHECK(f.type == WIRE_VARINT && f.payload.len == 0);
	CHECK_INT(read_fields(MESSAGE("\x25\0\0\0\0"), &f), 1);
	CHECK(f.number == 4 && f.type == WIRE_FIXED32);
}

TEST(wire, refuses_messages_that_end_too_early_and_unknown_types)
{
	static const struct bytes bad[] = {
		{ (const uint8_t *)"\x08", 1 },      /* no value */
		{ (const uint8_t *)"\x88", 1 },      /* tag is cut */
		{ (const uint8_t *)"\x08\x80", 2 },  /* value is cut */
		{ (const uint8_t *)"\x0a\x02x", 3 }, /* payload is cut */
		{ (const uint8_t *)"\x0a\xff\xff\xff\xff\xff\xff\xff\xff\x7f",
		  10 },                                         /* long payload */
		{ (const uint8_t *)"\x19\x01\0\0\0\0\0\0", 8 }, /* fixed64 is cut */
		{ (const uint8_t *)"\x25\0\0\0", 4 },           /* fixed32 is cut */
		{ (const uint8_t *)"\x0b\x0c", 2 },             /* a group */
		{ (const uint8_t *)"\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01", 12 },
	};
	struct wire_field f;

	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		CHECK_INT(read_fields(bad[i], &f), -1);
}

TEST(wire, payload_is_that_of_the_last_field_with_the_number)
{
	CHECK(bytes_eq_str(wire_payload(MESSAGE("\x0a\x01x\x12\x01y\x0a\x01z"), 1), "z"));
	CHECK(bytes_eq_str(wire_payload(MESSAGE("\x0a\x01x\x12\x01y\x0a\x01z"), 2), "y"));
	CHECK_INT(wire_payload(MESSAGE("\x08\x01"), 1).len, 0);
}
