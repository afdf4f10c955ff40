/* SPDX-License-Identifier: Apache-2.0 */
/* io: see root_key.h. The file of former keys has one in base64 on each line. */
#include "store/encryption/root_key.h"

#include <ctype.h>

#include "base/encoding.h"
#include "base/os/file.h"

#define FILE_BYTES_MAX ((size_t)1024 * 1024)

/* A copy of the file with other line ends or a byte order mark gives the same key. */
static struct aead_key derive_root(struct bytes pem)
{
	scoped_buf text = { 0 };

	buf_reserve(&text, pem.len + 1);
	for (size_t i = 0; i < pem.len; i++) {
		if (isascii(pem.data[i]) && isgraph(pem.data[i]))
			buf_add_byte(&text, pem.data[i]);
	}
	return aead_derive(buf_bytes(&text), "tripod encryption at rest", BYTES(NULL, 0));
}

struct err *root_key_read(const char *pki, struct aead_key *ret)
{
	scoped_free char *path = mem_printf("%s/peer-ca.key", pki);
	scoped_buf pem = { 0 };

	TRY(err_wrap(file_read(path, FILE_BYTES_MAX, &pem), "encryption at rest needs a key"));
	*ret = derive_root(buf_bytes(&pem));
	return NULL;
}

struct err *root_key_proof(const char *pki, char ret[ROOT_KEY_PROOF_BYTES])
{
	struct aead_key root, proof;

	TRY(root_key_read(pki, &root));
	proof = aead_derive(aead_key_bytes(&root), "proof of possession", BYTES(NULL, 0));
	hex_encode(proof.bytes, sizeof(proof.bytes), ret);
	return NULL;
}

struct err *root_keys_read_former(const char *pki, struct buf *out)
{
	scoped_free char *path = mem_printf("%s/" ROOT_KEYS_FORMER_FILE, pki);
	scoped_buf text = { 0 };
	struct err *e = file_read(path, FILE_BYTES_MAX, &text);

	if (e != NULL && e->code != ERR_NOT_FOUND)
		return e;
	err_free(e);
	buf_add_byte(&text, 0);
	for (char *rest = (char *)text.data; rest != NULL;) {
		const char *next = strsep(&rest, "\n");
		struct bytes line = bytes_trim(BYTES_STR(next), " \t\r\xef\xbb\xbf");
		size_t len;

		if (line.len == 0)
			continue;
		if (!base64_decode(line, buf_reserve(out, BASE64_DECODED_MAX(line.len)), &len) ||
		    len != sizeof(struct aead_key))
			return err_new(ERR_INVALID, "'%s' has a line that is no key", path);
		out->len += len;
	}
	return NULL;
}

struct err *root_key_retire(const char *pki, const char *next_pem)
{
	scoped_free char *path = mem_printf("%s/" ROOT_KEYS_FORMER_FILE, pki);
	struct aead_key root, next = derive_root(BYTES_STR(next_pem));
	scoped_buf keys = { 0 }, text = { 0 };
	struct err *e = root_key_read(pki, &root);

	if (e != NULL && e->code == ERR_NOT_FOUND) {
		err_free(e);
		return NULL;
	}
	if (e != NULL || bytes_eq(aead_key_bytes(&root), aead_key_bytes(&next)))
		return e;
	TRY(root_keys_read_former(pki, &keys));
	buf_add(&keys, &root, sizeof(root));
	for (size_t at = 0; at < keys.len; at += sizeof(root)) {
		buf_add_base64(&text, BYTES(keys.data + at, sizeof(root)));
		buf_add_byte(&text, '\n');
	}
	return file_replace_durably(path, buf_bytes(&text), 0600);
}
