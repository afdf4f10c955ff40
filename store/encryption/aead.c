/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: AES-256-GCM of OpenSSL, as salt (16 bytes), ciphertext, tag (16).
 *
 * Random nonces would limit a key to 2^32 messages. So the random salt selects a key for this message
 * alone, and the nonce is constant.
 */
#include "store/encryption/aead.h"

#include <openssl/evp.h>

#include "base/rand.h"

#define SALT_BYTES 16
#define TAG_BYTES  16

bool aead_key_read(struct bytes from, struct aead_key *ret)
{
	if (from.len != sizeof(ret->bytes))
		return false;
	memcpy(ret->bytes, from.data, from.len);
	return true;
}

struct aead_key aead_derive(struct bytes secret, const char *purpose, struct bytes input)
{
	scoped_buf text = { 0 };
	struct aead_key key;

	buf_add(&text, purpose, strlen(purpose) + 1);
	buf_add(&text, input.data, input.len);
	ASSERT(EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, secret.data, secret.len, text.data,
			 text.len, key.bytes, sizeof(key.bytes), NULL) != NULL);
	return key;
}

enum direction { DECRYPT, ENCRYPT }; /* As EVP_CipherInit_ex counts. */

static bool run_cipher(enum direction direction, struct aead_key key, struct bytes context,
		       struct bytes in, uint8_t *out, uint8_t tag[TAG_BYTES])
{
	static const uint8_t nonce[12] = { 0 };
	EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
	int len;
	bool ok;

	ASSERT(ctx != NULL && in.len <= INT32_MAX && context.len <= INT32_MAX);
	ASSERT(EVP_CipherInit_ex(ctx, EVP_aes_256_gcm(), NULL, key.bytes, nonce, (int)direction) ==
	       1);
	ASSERT(context.len == 0 ||
	       EVP_CipherUpdate(ctx, NULL, &len, context.data, (int)context.len) == 1);
	ASSERT(in.len == 0 || EVP_CipherUpdate(ctx, out, &len, in.data, (int)in.len) == 1);
	if (direction == DECRYPT)
		ASSERT(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, tag) == 1);
	ok = EVP_CipherFinal_ex(ctx, out + in.len, &len) == 1;
	if (direction == ENCRYPT)
		ASSERT(EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, tag) == 1);
	EVP_CIPHER_CTX_free(ctx);
	return ok;
}

static struct aead_key derive_message_key(const struct aead_key *key, const uint8_t *salt)
{
	return aead_derive(aead_key_bytes(key), "message", BYTES(salt, SALT_BYTES));
}

void aead_seal(const struct aead_key *key, struct bytes context, struct bytes plain,
	       struct buf *out)
{
	uint8_t *salt = buf_reserve(out, SALT_BYTES + plain.len + TAG_BYTES);
	uint8_t *text = salt + SALT_BYTES;

	rand_secure(salt, SALT_BYTES);
	ASSERT(run_cipher(ENCRYPT, derive_message_key(key, salt), context, plain, text,
			  text + plain.len));
	out->len += SALT_BYTES + plain.len + TAG_BYTES;
}

bool aead_open(const struct aead_key *key, struct bytes context, struct bytes sealed,
	       struct buf *out)
{
	uint8_t tag[TAG_BYTES];
	struct bytes text;

	if (sealed.len < SALT_BYTES + TAG_BYTES)
		return false;
	text = BYTES(sealed.data + SALT_BYTES, sealed.len - SALT_BYTES - TAG_BYTES);
	memcpy(tag, text.data + text.len, TAG_BYTES);
	if (!run_cipher(DECRYPT, derive_message_key(key, sealed.data), context, text,
			buf_reserve(out, text.len + 1), tag))
		return false;
	out->len += text.len;
	return true;
}
