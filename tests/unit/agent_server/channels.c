/* SPDX-License-Identifier: Apache-2.0 */
/* Messages of several streams over one WebSocket, binary and as text. */
#include "agent/server/channels.h"

#include "tests/lib/test.h"

static bool read_in_pieces(const struct channels *c, struct channels_input *in,
			   struct bytes message, size_t size, uint8_t *ret_channel, struct buf *out)
{
	struct bytes data;
	bool good = true;

	for (size_t at = 0; at < message.len; at += size) {
		struct bytes part = BYTES(message.data + at, min(size, message.len - at));

		good = channels_read(c, in, part, false, ret_channel, &data) && good;
		if (good)
			buf_add(out, data.data, data.len);
	}
	return channels_read(c, in, BYTES(NULL, 0), true, ret_channel, &data) && good;
}

TEST(channels, binary_and_text_messages)
{
	static const struct {
		bool text;
		const char *message;
		size_t len;
		int channel; /* -1: invalid message. */
		const char *part;
	} table[] = {
		{ false, "\1abc", 4, 1, "abc" },
		{ false, "\2", 1, 2, "" },
		{ false, "", 0, -1, NULL },
		{ true, "1YWJj", 5, 1, "abc" },
		{ true, "0YWI=", 5, 0, "ab" },
		{ true, "4YQ==", 5, 4, "a" },
		{ true, "3", 1, 3, "" },
		{ true, "1YWJ", 4, -1, NULL },
		{ true, "1****", 5, -1, NULL },
		{ true, "1Y=Jj", 5, -1, NULL },
		{ true, "1YWJj    ", 9, -1, NULL },
	};

	for (size_t i = 0; i < ARRAY_SIZE(table); i++) {
		const struct channels c = { .text = table[i].text };
		const struct bytes message = BYTES(table[i].message, table[i].len);

		/* As a whole, and in parts of any length. */
		for (size_t size = 1; size <= max(message.len, 1); size++) {
			struct channels_input in = { 0 };
			scoped_buf got = { 0 }, out = { 0 };
			uint8_t channel = 0;
			bool good = read_in_pieces(&c, &in, message, size, &channel, &got);

			CHECK_INT(good, table[i].channel >= 0);
			if (good) {
				CHECK_INT(channel, table[i].channel);
				CHECK(bytes_eq_str(buf_bytes(&got), table[i].part));
				channels_write(&c, channel, buf_bytes(&got), &out);
				CHECK(bytes_eq(buf_bytes(&out), message));
			}
			/* An error affects only its own message. */
			buf_reset(&got);
			CHECK(read_in_pieces(&c, &in, BYTES_STR(c.text ? "2YQ==" : "\2a"), size,
					     &channel, &got));
			CHECK_INT(channel, 2);
			CHECK(bytes_eq_str(buf_bytes(&got), "a"));
			channels_input_deinit(&in);
		}
	}
}

TEST(channels, a_single_stream_has_no_number)
{
	const struct channels text = { .text = true }, binary = { 0 };
	scoped_buf out = { 0 };

	channels_write(&text, -1, BYTES_STR("abc"), &out);
	channels_write(&binary, -1, BYTES_STR("abc"), &out);
	CHECK(bytes_eq_str(buf_bytes(&out), "YWJjabc"));
}
