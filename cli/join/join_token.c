/* SPDX-License-Identifier: Apache-2.0 */
/* step: the text of join tokens. */
#include "cli/join/join_token.h"

#include "base/encoding.h"

static bool decode_hash(const char *hex, uint8_t ret[PKI_HASH_BYTES])
{
	if (strncmp(hex, "sha256:", 7) == 0) /* As kubeadm writes it. */
		hex += 7;
	if (strlen(hex) != 2 * (size_t)PKI_HASH_BYTES)
		return false;
	for (size_t i = 0; i < PKI_HASH_BYTES; i++) {
		int high = hex_digit_value((uint8_t)hex[2 * i]);
		int low = hex_digit_value((uint8_t)hex[2 * i + 1]);

		if (high < 0 || low < 0)
			return false;
		ret[i] = (uint8_t)(high << 4 | low);
	}
	return true;
}

static struct err *parse_word(const char *text, struct join_token *ret)
{
	struct bytes token = BYTES(text, min(strlen(text), (size_t)BOOTSTRAP_TOKEN_LEN));
	struct bytes id, secret;

	if (!bootstrap_token_parse(token, &id, &secret) ||
	    (text[BOOTSTRAP_TOKEN_LEN] != ':' && text[BOOTSTRAP_TOKEN_LEN] != '\0'))
		return err_new(
			ERR_BAD_REQUEST,
			"the token is not complete: copy the whole text that 'tripod init' or "
			"'tripod token create' printed");
	if (text[BOOTSTRAP_TOKEN_LEN] == '\0' ||
	    !decode_hash(text + BOOTSTRAP_TOKEN_LEN + 1, ret->hash))
		return err_new(ERR_BAD_REQUEST,
			       "the token lacks the hash of the cluster's CA (a colon and 64 "
			       "hexadecimal digits): copy the whole text that 'tripod token "
			       "create' printed");
	memcpy(ret->token, text, BOOTSTRAP_TOKEN_LEN);
	ret->token[BOOTSTRAP_TOKEN_LEN] = '\0';
	return NULL;
}

/* The token as it is pasted or saved: within blanks or quotes, or in the whole command that was printed. */
struct err *join_token_parse(const char *text, struct join_token *ret)
{
	static const char blanks[] = " \t\r\n\"'", mark[] = "\xef\xbb\xbf", option[] = "--token";
	const char *command = strstr(text, option);
	scoped_free char *word = NULL;
	struct err *e;
	size_t len;

	if (strncmp(text, "\xff\xfe", 2) == 0 || strncmp(text, "\xfe\xff", 2) == 0)
		return err_new(ERR_BAD_REQUEST, "the token is in UTF-16: save it as UTF-8");
	if (command != NULL && strstr(command + 1, option) != NULL)
		return err_new(ERR_BAD_REQUEST,
			       "there are several tokens: keep the one for this machine");
	if (command != NULL)
		text = command + strlen(option) + (command[strlen(option)] == '=');
	else if (strncmp(text, mark, strlen(mark)) == 0)
		text += strlen(mark);
	text += strspn(text, blanks);
	len = strcspn(text, blanks);
	if (command == NULL && text[len + strspn(text + len, blanks)] != '\0')
		return err_new(
			ERR_BAD_REQUEST,
			"the token must be one word, without blanks, line breaks or other text");
	word = mem_strndup(text, len);
	e = parse_word(word, ret);
	explicit_bzero(word, len);
	return e;
}

void join_token_format(const struct join_token *t, char text[JOIN_TOKEN_TEXT_MAX])
{
	memcpy(text, t->token, BOOTSTRAP_TOKEN_LEN);
	text[BOOTSTRAP_TOKEN_LEN] = ':';
	hex_encode(t->hash, sizeof(t->hash), text + BOOTSTRAP_TOKEN_LEN + 1);
}

void join_token_choose(const uint8_t random[BOOTSTRAP_TOKEN_LEN], char ret[BOOTSTRAP_TOKEN_LEN + 1])
{
	/* 32 characters, so that every byte gives each with the same probability. */
	static const char characters[] = "abcdefghijkmnpqrstuvwxyz23456789";

	for (size_t i = 0; i < BOOTSTRAP_TOKEN_LEN; i++)
		ret[i] = characters[random[i] % 32];
	ret[BOOTSTRAP_TOKEN_ID_LEN] = '.';
	ret[BOOTSTRAP_TOKEN_LEN] = '\0';
}
