/* SPDX-License-Identifier: Apache-2.0 */
/* Signatures of ID tokens (RFC 7518, section 3), made here with OpenSSL. */
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#include "api/server/login/id_token.h"
#include "tests/unit/tables.h"

static struct arena a;

/* Three primes are found sooner than two, and the public key has the same form. */
static EVP_PKEY *make_rsa_key(int bits)
{
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
	EVP_PKEY *key = NULL;

	CHECK_INT(EVP_PKEY_keygen_init(context), 1);
	CHECK_INT(EVP_PKEY_CTX_set_rsa_keygen_bits(context, bits), 1);
	CHECK_INT(EVP_PKEY_CTX_set_rsa_keygen_primes(context, 3), 1);
	CHECK_INT(EVP_PKEY_generate(context, &key), 1);
	EVP_PKEY_CTX_free(context);
	return key;
}

static int count_bytes(const EVP_PKEY *key)
{
	return (EVP_PKEY_get_bits(key) + 7) / 8;
}

static const char *encode_parameter(const EVP_PKEY *key, const char *name)
{
	scoped_buf text = { 0 };
	uint8_t bytes[256];
	BIGNUM *n = NULL;

	CHECK_INT(EVP_PKEY_get_bn_param(key, name, &n), 1);
	base64url_encode(BYTES(bytes, (size_t)BN_bn2binpad(n, bytes, count_bytes(key))), &text);
	BN_free(n);
	return arena_text(&a, buf_bytes(&text));
}

static struct value *make_key_set(const EVP_PKEY *key)
{
	if (EVP_PKEY_is_a(key, "RSA"))
		return YAML(&a, "{keys: [{kid: k, kty: RSA, 'n': '%s==', e: AQAB}]}",
			    encode_parameter(key, OSSL_PKEY_PARAM_RSA_N));
	return YAML(&a, "{keys: [{kid: k, kty: EC, crv: P-%d, x: '%s', 'y': '%s'}]}",
		    EVP_PKEY_get_bits(key), encode_parameter(key, OSSL_PKEY_PARAM_EC_PUB_X),
		    encode_parameter(key, OSSL_PKEY_PARAM_EC_PUB_Y));
}

static struct token sign_token(EVP_PKEY *key, const char *algorithm)
{
	const struct bytes text = BYTES_STR("header.claims");
	EVP_MD_CTX *context = EVP_MD_CTX_new();
	size_t len = 512;
	uint8_t *out = arena_zalloc(&a, len);
	EVP_PKEY_CTX *options;

	CHECK_INT(EVP_DigestSignInit_ex(context, &options, arena_printf(&a, "SHA%s", algorithm + 2),
					NULL, NULL, key, NULL),
		  1);
	if (algorithm[0] == 'P') {
		CHECK_INT(EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING), 1);
		CHECK_INT(EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST), 1);
	}
	CHECK_INT(EVP_DigestSign(context, out, &len, text.data, text.len), 1);
	EVP_MD_CTX_free(context);
	if (algorithm[0] == 'E') {
		ECDSA_SIG *pair = d2i_ECDSA_SIG(NULL, &(const uint8_t *){ out }, (long)len);

		len = (size_t)BN_bn2binpad(ECDSA_SIG_get0_r(pair), out, count_bytes(key));
		len += (size_t)BN_bn2binpad(ECDSA_SIG_get0_s(pair), out + len, count_bytes(key));
		ECDSA_SIG_free(pair);
	}
	return (struct token){ algorithm, "k", text, BYTES(out, len) };
}

static void check_each_member_is_needed(const struct token *t, const struct value *set)
{
	const struct value *jwk = value_at(value_get(set, "keys"), 0);

	for (struct member *m = value_members(jwk); m < value_members(jwk) + jwk->len; m++) {
		const struct value right = m->value,
				   wrong[] = { value_null(), value_str("AQ"), value_str("?") };

		for (size_t i = 0; i < ARRAY_SIZE(wrong); i++) {
			m->value = wrong[i];
			CHECK(!id_token_is_signed(t, set));
		}
		m->value = right;
	}
}

TEST(login_signature, holds_only_for_its_algorithm_text_and_key)
{
	static const char *const names[] = { "ES256", "ES384", "ES512", "RS256", "RS384", "RS512",
					     "PS256", "PS384", "PS512", "HS256", "none",  "" };
	EVP_PKEY *keys[] = { EVP_EC_gen("P-256"), EVP_EC_gen("P-384"), EVP_EC_gen("P-521"),
			     make_rsa_key(2048) };

	for (size_t i = 0; names[i][0] != 'H'; i++) {
		EVP_PKEY *key = keys[min(i, ARRAY_SIZE(keys) - 1)];
		const struct value *set = make_key_set(key);
		const struct token good = sign_token(key, names[i]);
		struct token t = good, damaged[] = { good, good, good, good };

		for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
			t.algorithm = names[k];
			CHECK_INT(id_token_is_signed(&t, set), k == i);
		}
		damaged[0].signed_part.len--;
		damaged[1].signature.len--;
		damaged[2].signature.len++;
		damaged[3].signature.data = arena_zalloc(&a, good.signature.len);
		for (size_t k = 0; k < ARRAY_SIZE(damaged); k++)
			CHECK(!id_token_is_signed(&damaged[k], set));
		check_each_member_is_needed(&good, set);
	}
	for (size_t i = 0; i < ARRAY_SIZE(keys); i++)
		EVP_PKEY_free(keys[i]);
}

TEST(login_signature, an_rsa_key_needs_2048_bits)
{
	static const int bits[] = { 1024, 2047, 2048 };

	for (size_t i = 0; i < ARRAY_SIZE(bits); i++) {
		EVP_PKEY *key = make_rsa_key(bits[i]);
		const struct token t = sign_token(key, "RS256");

		CHECK_INT(id_token_is_signed(&t, make_key_set(key)), bits[i] == 2048);
		EVP_PKEY_free(key);
	}
}

TEST(login_signature, a_token_without_a_key_id_is_tried_with_16_keys)
{
	EVP_PKEY *key = EVP_EC_gen("P-256"), *other = EVP_EC_gen("P-256");
	struct value *set = make_key_set(key),
		     *wrong = value_at(value_get(make_key_set(other), "keys"), 0);
	struct token named = sign_token(key, "ES256"), unnamed = named;

	unnamed.key_id = "";
	value_set_str(&a, wrong, "kid", "other");
	for (int position = 1; position <= 17; position++) {
		CHECK(id_token_is_signed(&named, set));
		CHECK_INT(id_token_is_signed(&unnamed, set), position <= 16);
		value_insert(&a, value_get(set, "keys"), 0, *wrong);
	}
	EVP_PKEY_free(key);
	EVP_PKEY_free(other);
}
