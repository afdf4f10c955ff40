/* SPDX-License-Identifier: Apache-2.0 */
/* The text of join tokens. */
#include "cli/join/join_token.h"
#include "tests/lib/test.h"

#define TOKEN "abcdef.0123456789abcdef"
#define HASH  "00112233445566778899aabbccddeeff00112233445566778899AABBCCDDEEFF"

TEST(join_token, is_read_as_it_was_written)
{
	char text[JOIN_TOKEN_TEXT_MAX];
	struct join_token t;

	CHECK_OK(join_token_parse(TOKEN ":" HASH, &t));
	CHECK_STR(t.token, TOKEN);
	CHECK_INT(t.hash[1], 0x11);
	CHECK_INT(t.hash[31], 0xff);
	join_token_format(&t, text);
	CHECK_INT(strcasecmp(text, TOKEN ":" HASH), 0);
}

TEST(join_token, is_read_as_people_paste_and_save_it)
{
	static const char *const texts[] = {
		" " TOKEN ":" HASH "\r\n",
		"\xef\xbb\xbf" TOKEN ":" HASH,
		"\"" TOKEN ":" HASH "\"",
		TOKEN ":sha256:" HASH,
		"tripod join 10.0.0.1 --token " TOKEN ":" HASH "\n",
	};

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct join_token t = { .token = "" };

		CHECK_OK(join_token_parse(texts[i], &t));
		CHECK_STR(t.token, TOKEN);
		CHECK_INT(t.hash[31], 0xff);
	}
}

TEST(join_token, incomplete_text_is_refused_without_repeating_it)
{
	static const char *const texts[] = { "",
					     "abcdef",
					     TOKEN,
					     TOKEN ":",
					     TOKEN ":0011",
					     TOKEN ":" HASH "00",
					     TOKEN "0:" HASH,
					     TOKEN ":" HASH "\n" TOKEN ":" HASH,
					     "tripod join 10.0.0.1 --token " TOKEN ":" HASH
					     "\ntripod join 10.0.0.1 --token " TOKEN ":" HASH,
					     "ABCDEF.0123456789abcdef:" HASH,
					     "abcdef:0123456789abcdef:" HASH };

	for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
		struct join_token t;
		struct err *e = join_token_parse(texts[i], &t);

		CHECK(e != NULL && e->code == ERR_BAD_REQUEST);
		CHECK(strstr(e->message, "0123456789") == NULL);
		err_free(e);
	}
}

TEST(join_token, new_ones_are_valid)
{
	uint8_t random[BOOTSTRAP_TOKEN_LEN];
	char token[BOOTSTRAP_TOKEN_LEN + 1];
	struct bytes id, secret;

	for (unsigned first = 0; first < 256; first++) {
		for (size_t i = 0; i < sizeof(random); i++)
			random[i] = (uint8_t)(first + i);
		join_token_choose(random, token);
		CHECK(bootstrap_token_parse(BYTES_STR(token), &id, &secret));
	}
}
