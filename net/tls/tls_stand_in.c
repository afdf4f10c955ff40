/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a provider for OpenSSL (provider-keymgmt(7), provider-signature(7)).
 *
 * Only a provider sees the text to sign and not merely its hash, which the keeper could not judge.
 * Its keys cannot be exported and name an algorithm of their own, so OpenSSL has to sign with it.
 * It is in a library context of its own, so it is never chosen for other keys.
 */
#include "net/tls/tls_stand_in.h"

#include <openssl/core_dispatch.h>
#include <openssl/core_names.h>
#include <openssl/provider.h>

#define NAME       "stand-in" /* Of the provider, the algorithm, and the parameter with the struct. */
#define PROPERTIES "provider=" NAME
#define FUNCTION(number, f)                                                                        \
	{                                                                                          \
		(number), (void (*)(void))(f)                                                      \
	}

struct key {
	/* NULL: the public key of the certificate, which libssl imports to compare the two. */
	const struct tls_stand_in *stand_in;
};

struct operation {
	const struct tls_stand_in *stand_in;
	struct tls_signing request;
};

/* ---- keys ---- */

static void *make_key(void *provider)
{
	return NEW(struct key);
}

static int import_key(void *data, int selection, const OSSL_PARAM params[])
{
	const OSSL_PARAM *own = OSSL_PARAM_locate_const(params, NAME);
	struct key *key = data;

	if (own != NULL)
		key->stand_in = own->data;
	return 1;
}

static const OSSL_PARAM *list_imports(int selection)
{
	static const OSSL_PARAM params[] = { OSSL_PARAM_octet_string(NAME, NULL, 0),
					     OSSL_PARAM_END };

	return params;
}

static int has_parts(const void *data, int selection)
{
	return data != NULL;
}

/* A stand-in is made from the certificate with which it is compared. */
static int match_keys(const void *a, const void *b, int selection)
{
	return 1;
}

static int get_key_params(void *data, OSSL_PARAM params[])
{
	const struct key *key = data;

	return key->stand_in == NULL || EVP_PKEY_get_params(key->stand_in->public_key, params) == 1;
}

static const OSSL_PARAM *list_key_params(void *provider)
{
	static const OSSL_PARAM params[] = {
		OSSL_PARAM_int(OSSL_PKEY_PARAM_BITS, NULL),
		OSSL_PARAM_int(OSSL_PKEY_PARAM_SECURITY_BITS, NULL),
		OSSL_PARAM_int(OSSL_PKEY_PARAM_MAX_SIZE, NULL),
		OSSL_PARAM_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, NULL, 0),
		OSSL_PARAM_END,
	};

	return params;
}

static const char *name_algorithm(int operation)
{
	return NAME;
}

/* ---- signatures ---- */

static void *make_operation(void *provider, const char *properties)
{
	return NEW(struct operation);
}

static int set_options(void *data, const OSSL_PARAM params[])
{
	const OSSL_PARAM *padding = OSSL_PARAM_locate_const(params, OSSL_SIGNATURE_PARAM_PAD_MODE);
	struct operation *o = data;

	/* libssl sets no other padding, and always a salt as long as the hash. */
	if (padding != NULL)
		o->request.is_pss = true;
	return 1;
}

static const OSSL_PARAM *list_options(void *data, void *provider)
{
	static const OSSL_PARAM params[] = {
		OSSL_PARAM_utf8_string(OSSL_SIGNATURE_PARAM_PAD_MODE, NULL, 0),
		OSSL_PARAM_utf8_string(OSSL_SIGNATURE_PARAM_PSS_SALTLEN, NULL, 0),
		OSSL_PARAM_END,
	};

	return params;
}

static int begin_signing(void *data, const char *hash, void *key_data, const OSSL_PARAM params[])
{
	const struct key *key = key_data;
	struct operation *o = data;
	EVP_MD *md;

	*o = (struct operation){ .stand_in = key->stand_in };
	if (hash != NULL && hash[0] != '\0') {
		md = EVP_MD_fetch(NULL, hash, NULL);
		if (md == NULL)
			return 0;
		o->request.hash_bits = (uint16_t)(EVP_MD_get_size(md) * 8);
		EVP_MD_free(md);
	}
	return o->stand_in != NULL && set_options(o, params);
}

/* Without `signature`, OpenSSL asks for its greatest size. */
static int sign_text(void *data, unsigned char *signature, size_t *ret_len, size_t cap,
		     const unsigned char *text, size_t text_len)
{
	struct operation *o = data;
	const struct tls_stand_in *s = o->stand_in;
	scoped_buf made = { 0 };

	if (signature == NULL) {
		*ret_len = (size_t)EVP_PKEY_get_size(s->public_key);
		return 1;
	}
	o->request.text = BYTES(text, text_len);
	if (s->sign == NULL || !s->sign(s->data, &o->request, &made) || made.len == 0 ||
	    made.len > cap)
		return 0;
	memcpy(signature, made.data, made.len);
	*ret_len = made.len;
	return 1;
}

/* ---- the provider ---- */

static const OSSL_DISPATCH key_functions[] = {
	FUNCTION(OSSL_FUNC_KEYMGMT_NEW, make_key),
	FUNCTION(OSSL_FUNC_KEYMGMT_FREE, free),
	FUNCTION(OSSL_FUNC_KEYMGMT_IMPORT, import_key),
	FUNCTION(OSSL_FUNC_KEYMGMT_IMPORT_TYPES, list_imports),
	FUNCTION(OSSL_FUNC_KEYMGMT_HAS, has_parts),
	FUNCTION(OSSL_FUNC_KEYMGMT_MATCH, match_keys),
	FUNCTION(OSSL_FUNC_KEYMGMT_GET_PARAMS, get_key_params),
	FUNCTION(OSSL_FUNC_KEYMGMT_GETTABLE_PARAMS, list_key_params),
	FUNCTION(OSSL_FUNC_KEYMGMT_QUERY_OPERATION_NAME, name_algorithm),
	{ 0 },
};
static const OSSL_DISPATCH signature_functions[] = {
	FUNCTION(OSSL_FUNC_SIGNATURE_NEWCTX, make_operation),
	FUNCTION(OSSL_FUNC_SIGNATURE_FREECTX, free),
	FUNCTION(OSSL_FUNC_SIGNATURE_DIGEST_SIGN_INIT, begin_signing),
	FUNCTION(OSSL_FUNC_SIGNATURE_DIGEST_SIGN, sign_text),
	FUNCTION(OSSL_FUNC_SIGNATURE_SET_CTX_PARAMS, set_options),
	FUNCTION(OSSL_FUNC_SIGNATURE_SETTABLE_CTX_PARAMS, list_options),
	{ 0 },
};

static const OSSL_ALGORITHM *list_algorithms(void *provider, int operation, int *ret_no_cache)
{
	static const OSSL_ALGORITHM keys[] = {
		{ "EC:id-ecPublicKey", PROPERTIES, key_functions },
		{ "RSA:rsaEncryption", PROPERTIES, key_functions },
		{ "RSA-PSS:RSASSA-PSS", PROPERTIES, key_functions },
		{ "ED25519", PROPERTIES, key_functions },
		{ "ED448", PROPERTIES, key_functions },
		{ 0 },
	};
	static const OSSL_ALGORITHM signatures[] = { { NAME, PROPERTIES, signature_functions },
						     { 0 } };

	*ret_no_cache = 0;
	if (operation == OSSL_OP_KEYMGMT)
		return keys;
	return operation == OSSL_OP_SIGNATURE ? signatures : NULL;
}

static int init_provider(const OSSL_CORE_HANDLE *core, const OSSL_DISPATCH *in,
			 const OSSL_DISPATCH **ret_functions, void **ret_provider)
{
	static const OSSL_DISPATCH functions[] = {
		FUNCTION(OSSL_FUNC_PROVIDER_QUERY_OPERATION, list_algorithms),
		{ 0 },
	};

	*ret_functions = functions;
	*ret_provider = NULL;
	return 1;
}

/* It lasts as long as the process. */
static OSSL_LIB_CTX *get_library(void)
{
	static OSSL_LIB_CTX *library;

	if (library == NULL) {
		library = OSSL_LIB_CTX_new();
		ASSERT(library != NULL);
		ASSERT(OSSL_PROVIDER_add_builtin(library, NAME, init_provider) == 1);
		ASSERT(OSSL_PROVIDER_load(library, NAME) != NULL);
	}
	return library;
}

struct err *tls_stand_in_key(struct tls_stand_in *s, EVP_PKEY **ret)
{
	OSSL_PARAM params[] = { OSSL_PARAM_octet_string(NAME, s, sizeof(*s)), OSSL_PARAM_END };
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(
		get_library(), EVP_PKEY_get0_type_name(s->public_key), NULL);
	bool is_made;

	*ret = NULL;
	is_made = context != NULL && EVP_PKEY_fromdata_init(context) == 1 &&
		  EVP_PKEY_fromdata(context, ret, EVP_PKEY_KEYPAIR, params) == 1;
	EVP_PKEY_CTX_free(context);
	return is_made ? NULL
		       : openssl_err(ERR_INVALID, "the kind of the server's key is not supported");
}
