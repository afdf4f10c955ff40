/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: parses WWW-Authenticate.
 *
 *   Bearer realm="https://auth.example/token",service="registry", Basic realm="x"
 *
 * A token without a following "=" begins a challenge; the following name=value pairs are its
 * parameters. Unknown parts are skipped.
 */
#include "workers/image/image_challenge.h"

static bool is_token_char(uint8_t c)
{
	return c > 0x20 && c < 0x7f && strchr("\"(),/:;<=>?@[\\]{}", c) == NULL;
}

static struct bytes read_token(struct bytes *in)
{
	struct bytes token = BYTES(in->data, 0);

	while (token.len < in->len && is_token_char(in->data[token.len]))
		token.len++;
	in->data += token.len;
	in->len -= token.len;
	return token;
}

static void skip_chars(struct bytes *in, const char *characters)
{
	while (in->len > 0 && in->data[0] != '\0' && strchr(characters, in->data[0]) != NULL) {
		in->data++;
		in->len--;
	}
}

/* Reads a token or a quoted string. Returns false if it does not fit into `out`, which is then
 * empty. */
static bool read_value(struct bytes *in, char out[IMAGE_CHALLENGE_TEXT_MAX])
{
	bool quoted = in->len > 0 && in->data[0] == '"', fits = true;
	size_t n = 0;

	if (!quoted) {
		struct bytes token = read_token(in);

		fits = token.len < IMAGE_CHALLENGE_TEXT_MAX;
		n = fits ? token.len : 0;
		if (n > 0)
			memcpy(out, token.data, n);
		out[n] = '\0';
		return fits;
	}
	in->data++;
	in->len--;
	while (in->len > 0 && in->data[0] != '"') {
		bool escaped = in->data[0] == '\\' && in->len > 1;

		fits &= n + 1 < IMAGE_CHALLENGE_TEXT_MAX;
		if (fits)
			out[n++] = (char)in->data[escaped];
		in->data += 1 + escaped;
		in->len -= 1u + escaped;
	}
	skip_chars(in, "\"");
	out[fits ? n : 0] = '\0';
	return fits;
}

static void update_best(struct image_challenge *c, const struct image_challenge *next)
{
	if (next->scheme > c->scheme &&
	    (next->scheme != IMAGE_SCHEME_BEARER || next->realm[0] != '\0'))
		*c = *next;
}

void image_challenge_add(struct image_challenge *c, struct bytes value)
{
	struct image_challenge next = { 0 };
	char text[IMAGE_CHALLENGE_TEXT_MAX];

	for (;;) {
		struct bytes word;

		skip_chars(&value, " \t,");
		word = read_token(&value);
		if (word.len == 0)
			break;
		skip_chars(&value, " \t");
		if (value.len == 0 || value.data[0] != '=') {
			update_best(c, &next);
			next = (struct image_challenge){ .scheme = bytes_eq_nocase(word, "bearer")
									   ? IMAGE_SCHEME_BEARER
								   : bytes_eq_nocase(word, "basic")
									   ? IMAGE_SCHEME_BASIC
									   : IMAGE_SCHEME_NONE };
			continue;
		}
		skip_chars(&value, "= \t");
		if (!read_value(&value, text))
			continue;
		if (bytes_eq_nocase(word, "realm"))
			strcpy(next.realm, text);
		else if (bytes_eq_nocase(word, "service"))
			strcpy(next.service, text);
		else if (bytes_eq_nocase(word, "scope"))
			strcpy(next.scope, text);
	}
	update_best(c, &next);
}
