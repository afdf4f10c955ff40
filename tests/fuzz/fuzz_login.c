/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzz driver: YAML with a configuration of login, the header and claims of a token, and a key set. No key
 * verifies a signature of zeros, and an accepted user has a whole name.
 */
#include "api/machinery/codec/json.h"
#include "api/machinery/codec/yaml.h"
#include "api/server/login/id_token.h"
#include "tests/fuzz/fuzz.h"

static void add_part(struct arena *a, const struct value *part, struct buf *token)
{
	const struct value v = value_copy(a, part);
	scoped_buf json = { 0 };

	json_write(&json, &v);
	base64url_encode(buf_bytes(&json), token);
	buf_add_byte(token, '.');
}

static struct err *use_input(struct login_document *d, struct bytes text)
{
	static const uint8_t zeros[64];
	struct arena *a = &d->arena;
	scoped_buf compact = { 0 };
	struct value input, info;
	struct token t;
	struct user u;

	TRY(yaml_parse_config(a, text, &input));
	d->root = value_copy(a, value_get(&input, "config"));
	if (value_get(&input, "claims") == NULL)
		return authorization_compile(d);
	add_part(a, value_get(&input, "header"), &compact);
	add_part(a, value_get(&input, "claims"), &compact);
	base64url_encode(BYTES(zeros, sizeof(zeros)), &compact);
	TRY(token_parse(a, buf_bytes(&compact), &t));
	ASSERT(!id_token_is_signed(&t, &input));
	TRY(authentication_compile(d));
	TRY(id_token_map(d, value_at(value_get(&d->root, "jwt"), 0), a, &t, 1, &info));
	TRY(login_user_read(a, &info, &u));
	ASSERT(u.name[0] != '\0' && value_is(value_get(&info, "username"), u.name));
	return NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct login_document d = { 0 };

	err_free(use_input(&d, BYTES(data, size)));
	login_document_deinit(&d);
	return 0;
}
