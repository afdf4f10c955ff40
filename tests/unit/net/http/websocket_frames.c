/* SPDX-License-Identifier: Apache-2.0 */
/* Frames of WebSocket: what a client may send, cut at any place, and the headers of the server. */
#include "net/http/websocket_frames.h"

#include "tests/lib/test.h"

#define LITERAL(text)                                                                              \
	{                                                                                          \
		(const uint8_t *)(text), sizeof(text) - 1                                          \
	}
#define NO_MASK "\0\0\0\0"

/* The transcript has the parts of messages, "." for the end of each, and other events in brackets. */
static void read_in_pieces(struct bytes input, size_t piece, uint64_t message_max, struct buf *out)
{
	struct websocket_reader r = { .message_max = message_max };

	for (size_t at = 0; at < input.len; at += piece) {
		struct bytes rest = BYTES(input.data + at, min(piece, input.len - at));
		scoped_free uint8_t *room = mem_alloc(rest.len);

		while (rest.len > 0) {
			const struct websocket_event e = websocket_read(&r, &rest, room);
			const bool is_control =
				e.kind == WEBSOCKET_GOT_PING || e.kind == WEBSOCKET_GOT_CLOSE;

			if (e.kind == WEBSOCKET_GOT_FAULT) {
				buf_printf(out, "[%u]", e.fault);
				return;
			}
			CHECK(e.kind != WEBSOCKET_GOT_PART || e.payload.len > 0);
			if (is_control)
				buf_add_str(out,
					    e.kind == WEBSOCKET_GOT_PING ? "[ping " : "[close ");
			buf_add(out, e.payload.data, e.payload.len);
			if (is_control || e.kind == WEBSOCKET_GOT_LAST_PART)
				buf_add_str(out, is_control ? "]" : ".");
		}
	}
}

static void add_frame(struct buf *out, enum websocket_opcode opcode, struct bytes payload)
{
	static const uint8_t mask[] = { 0x11, 0xa2, 0x53, 0xc4 };
	uint8_t room[WEBSOCKET_HEAD_MAX];
	const struct bytes head = websocket_write_head(opcode, payload.len, room);

	room[1] |= 0x80;
	buf_add(out, head.data, head.len);
	buf_add(out, mask, sizeof(mask));
	for (size_t i = 0; i < payload.len; i++)
		buf_add_byte(out, payload.data[i] ^ mask[i % sizeof(mask)]);
}

/* Returns whether one frame, in pieces of each length, has this fault. */
static bool has_fault(enum websocket_opcode opcode, struct bytes payload, const char *fault)
{
	scoped_buf input = { 0 };
	size_t faults = 0;

	add_frame(&input, opcode, payload);
	for (size_t piece = 1; piece <= input.len; piece++) {
		scoped_buf got = { 0 };

		read_in_pieces(buf_bytes(&input), piece, INT64_MAX, &got);
		buf_add_byte(&got, 0); /* It may be empty. */
		faults += memmem(got.data, got.len, fault, strlen(fault)) != NULL;
	}
	CHECK(faults == 0 || faults == input.len);
	return faults > 0;
}

TEST(websocket_frames, frames_of_a_client)
{
	static const struct {
		struct bytes input;
		const char *want;
	} table[] = {
		{ LITERAL("\x82\x85\1\2\3\4`ppa`"), "arsea." },
		{ LITERAL("\x82\x80" NO_MASK "\x81\x81" NO_MASK "x"), ".x." },
		{ LITERAL("\2\x81" NO_MASK "x\0\x80" NO_MASK "\x80\x81" NO_MASK "y"), "xy." },
		{ LITERAL("\2\x81" NO_MASK "x\x89\x82\1\1\1\1qr\x80\x80" NO_MASK), "x[ping ps]." },
		{ LITERAL("\x8a\x81" NO_MASK "x\x89\x80" NO_MASK), "[ping ]" },
		{ LITERAL("\x88\x80" NO_MASK), "[close ]" },
		{ LITERAL("\x88\x83" NO_MASK "\3\xe8x"), "[close \3\xe8x]" },
		/* A character in two frames. */
		{ LITERAL("\1\x81" NO_MASK "\xc3\x80\x81" NO_MASK "\xa4"), "\xc3\xa4." },
		{ LITERAL("\1\x81" NO_MASK "\xc3\x80\x80" NO_MASK), "\xc3[1007]" },
		{ LITERAL("\x82\x81" NO_MASK "\xff"), "\xff." },
		/* The limit is for each message, with all of its frames and no others. */
		{ LITERAL("\x82\x85" NO_MASK "12345\x82\x81" NO_MASK "6"), "12345.6." },
		{ LITERAL("\x82\x86" NO_MASK), "[1009]" },
		{ LITERAL("\2\x83" NO_MASK "123\x80\x83" NO_MASK), "123[1009]" },
		{ LITERAL("\x89\x86" NO_MASK "123456"), "[ping 123456]" },
		{ LITERAL("\x82\xff\x7f\xff\xff\xff\xff\xff\xff\xff" NO_MASK), "[1009]" },
		/* Lengths that are negative, or longer than necessary. */
		{ LITERAL("\x82\xff\x80\0\0\0\0\0\0\0" NO_MASK), "[1002]" },
		{ LITERAL("\x82\xfe\0\x7d" NO_MASK), "[1002]" },
		{ LITERAL("\x82\xff\0\0\0\0\0\0\xff\xff" NO_MASK), "[1002]" },
		{ LITERAL("\x82\1"), "[1002]" },   /* No mask. */
		{ LITERAL("\xc2\x80"), "[1002]" }, /* Reserved bits. */
		{ LITERAL("\x92\x80"), "[1002]" },
		{ LITERAL("\x83\x80"), "[1002]" }, /* Reserved opcodes. */
		{ LITERAL("\x8b\x80"), "[1002]" },
		{ LITERAL("\x80\x80"), "[1002]" }, /* Nothing to continue. */
		{ LITERAL("\2\x80" NO_MASK "\x82\x80"), "[1002]" },
		{ LITERAL("\x09\x80"), "[1002]" }, /* Control frames are whole and short. */
		{ LITERAL("\x89\xfe"), "[1002]" },
		{ LITERAL("\x88\x81" NO_MASK "\3"), "[1002]" },
		{ LITERAL("\x88\x83" NO_MASK "\3\xe8\xc3"), "[1007]" },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		for (size_t piece = 1; piece <= table[i].input.len; piece++) {
			scoped_buf got = { 0 };

			read_in_pieces(table[i].input, piece, 5, &got);
			buf_add_byte(&got, 0);
			CHECK_STR((const char *)got.data, table[i].want);
		}
	}
}

TEST(websocket_frames, text_must_be_utf8)
{
	static const char *const valid[] = { "\x7f",
					     "\xc2\x80",
					     "\xdf\xbf",
					     "\xe0\xa0\x80",
					     "\xec\xbf\xbf",
					     "\xed\x9f\xbf",
					     "\xee\x80\x80",
					     "\xf0\x90\x80\x80",
					     "\xf3\xbf\xbf\xbf",
					     "x\xf4\x8f\xbf\xbfx" };
	static const char *const invalid[] = { "\x80",
					       "\xc1\xbf",
					       "\xc2\x7f",
					       "\xc2\xc0",
					       "\xe0\x9f\xbf",
					       "\xed\xa0\x80",
					       "\xe1\x80",
					       "\xe1\x80x",
					       "\xf0\x8f\xbf\xbf",
					       "\xf4\x90\x80\x80",
					       "\xf5\x80\x80\x80" };

	for (size_t i = 0; i < ARRAY_SIZE(valid); i++)
		CHECK(!has_fault(WEBSOCKET_TEXT, BYTES_STR(valid[i]), "[1007]"));
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++)
		CHECK(has_fault(WEBSOCKET_TEXT, BYTES_STR(invalid[i]), "[1007]"));
}

TEST(websocket_frames, reasons_for_closing)
{
	static const struct {
		uint16_t reason;
		bool is_valid;
	} table[] = { { 999, false },  { 1000, true }, { 1003, true }, { 1004, false },
		      { 1006, false }, { 1007, true }, { 1014, true }, { 1015, false },
		      { 2999, false }, { 3000, true }, { 4999, true }, { 5000, false } };

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const uint8_t p[] = { (uint8_t)(table[i].reason >> 8), (uint8_t)table[i].reason };

		CHECK_INT(has_fault(WEBSOCKET_CLOSE, BYTES(p, 2), "[1002]"), !table[i].is_valid);
	}
}

TEST(websocket_frames, headers_have_the_shortest_length)
{
	static const struct {
		uint64_t len;
		struct bytes want;
	} table[] = {
		{ 0, LITERAL("\x82\0") },
		{ 125, LITERAL("\x82\x7d") },
		{ 126, LITERAL("\x82\x7e\0\x7e") },
		{ 65535, LITERAL("\x82\x7e\xff\xff") },
		{ 65536, LITERAL("\x82\x7f\0\0\0\0\0\1\0\0") },
	};
	uint8_t room[WEBSOCKET_HEAD_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(table); i++)
		CHECK(bytes_eq(websocket_write_head(WEBSOCKET_BINARY, table[i].len, room),
			       table[i].want));
}

TEST(websocket_frames, the_mask_continues_across_pieces)
{
	static const size_t lengths[] = { 15, 16, 17, 125, 126, 65535, 65536, 70001 };
	static const size_t pieces[] = { 1, 16, 17, 18, 19, 1001, 100000 };

	for (size_t i = 0; i < ARRAY_SIZE(lengths); i++) {
		scoped_buf want = { 0 }, input = { 0 };

		for (size_t k = 0; k < lengths[i]; k++)
			buf_add_byte(&want, (uint8_t)(k * 7 + k / 251));
		add_frame(&input, WEBSOCKET_BINARY, buf_bytes(&want));
		buf_add_byte(&want, '.');
		for (size_t k = 0; k < ARRAY_SIZE(pieces); k++) {
			scoped_buf got = { 0 };

			read_in_pieces(buf_bytes(&input), pieces[k], INT64_MAX, &got);
			CHECK(bytes_eq(buf_bytes(&got), buf_bytes(&want)));
		}
	}
}
