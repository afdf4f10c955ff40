/* SPDX-License-Identifier: Apache-2.0 */
/*
 * step: validates a certificate and a key from a user before a server loads them.
 *
 * They are loaded into a TLS context as a server would do it, so this finds everything that OpenSSL
 * would refuse there (short keys, keys of another certificate). The output is encoded again,
 * without text around the PEM blocks and without other blocks.
 */
#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "net/tls/tls_identity.h"
#include "net/tls/tls_openssl.h"

#define HOSTS_MAX 1000
/* An RSA key of 16,384 bits, the most that OpenSSL verifies, has 9,300. */
#define KEY_BYTES_MAX 10000

static bool is_usable_algorithm(int nid)
{
	return nid == NID_rsaEncryption || nid == NID_rsassaPss ||
	       nid == NID_X9_62_id_ecPublicKey || nid == NID_ED25519 || nid == NID_ED448;
}

/* OpenSSL computes the public part of a DSA or DH key in PKCS #8 while it reads it: 10 s for 8 kB. */
static bool is_cheap_to_read(const uint8_t *der, long len)
{
	const ASN1_OBJECT *algorithm = NULL;
	PKCS8_PRIV_KEY_INFO *info;
	int nid;

	if (len > KEY_BYTES_MAX)
		return false;
	ERR_set_mark();
	info = d2i_PKCS8_PRIV_KEY_INFO(NULL, &der, len);
	ERR_pop_to_mark();
	if (info == NULL) /* The older formats contain the public part. */
		return true;
	PKCS8_pkey_get0(&algorithm, NULL, NULL, NULL, info);
	nid = OBJ_obj2nid(algorithm);
	PKCS8_PRIV_KEY_INFO_free(info);
	return is_usable_algorithm(nid);
}

static struct err *decode_key(const uint8_t *der, long len, EVP_PKEY **ret)
{
	if (is_cheap_to_read(der, len)) {
		EVP_PKEY *key = d2i_AutoPrivateKey(NULL, &der, len);

		if (key == NULL)
			return openssl_err(ERR_CORRUPT, "no private key could be read");
		if (is_usable_algorithm(EVP_PKEY_get_base_id(key))) {
			*ret = key;
			return NULL;
		}
		EVP_PKEY_free(key);
	}
	return err_new(ERR_INVALID, "the key must be ECDSA, EdDSA, or RSA of at most 16,384 bits");
}

static struct err *read_key(struct bytes pem, EVP_PKEY **ret)
{
	BIO *bio = openssl_text_bio(BYTES(pem.data, min(pem.len, TLS_FILE_BYTES_MAX)));
	uint8_t *der = NULL;
	struct err *e;
	long len = 0;

	if (PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_EVP_PKEY, bio, openssl_no_passphrase,
			       NULL) == 1)
		e = decode_key(der, len, ret);
	else
		e = openssl_err(ERR_CORRUPT, "no private key could be read");
	OPENSSL_clear_free(der, (size_t)len);
	BIO_free(bio);
	return e;
}

static struct err *use_key(SSL_CTX *context, STACK_OF(X509) * certs, EVP_PKEY *key)
{
	struct err *e = NULL;

	ASSERT(context != NULL);
	if (SSL_CTX_use_certificate(context, sk_X509_value(certs, 0)) != 1)
		e = openssl_err(ERR_CORRUPT, "cannot use the certificate");
	for (int i = 1; e == NULL && i < sk_X509_num(certs); i++) {
		if (SSL_CTX_add1_chain_cert(context, sk_X509_value(certs, i)) != 1)
			e = openssl_err(ERR_CORRUPT, "cannot use the certificate's chain");
	}
	if (e == NULL &&
	    (SSL_CTX_use_PrivateKey(context, key) != 1 || SSL_CTX_check_private_key(context) != 1))
		e = openssl_err(ERR_INVALID, "the key is not the certificate's");
	return e;
}

static struct err *check_key(STACK_OF(X509) * certs, EVP_PKEY *key)
{
	SSL_CTX *context = SSL_CTX_new(TLS_server_method());
	struct err *e = use_key(context, certs, key);

	SSL_CTX_free(context);
	return e;
}

static void write_pem(STACK_OF(X509) * certs, EVP_PKEY *key, struct buf *out)
{
	BIO *bio = BIO_new(BIO_s_mem());
	char *text;
	long len;

	ASSERT(bio != NULL);
	for (int i = 0; i < sk_X509_num(certs); i++)
		PEM_write_bio_X509(bio, sk_X509_value(certs, i));
	PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL);
	len = BIO_get_mem_data(bio, &text);
	buf_add(out, text, (size_t)len);
	OPENSSL_cleanse(text, (size_t)len);
	BIO_free(bio);
}

struct err *tls_identity_write(struct bytes cert, struct bytes key, struct buf *out)
{
	STACK_OF(X509) *certs = NULL;
	EVP_PKEY *pair = NULL;
	struct err *e;

	if (cert.len == 0 || key.len == 0)
		return err_new(ERR_CORRUPT, "there is no %s",
			       cert.len == 0 ? "certificate" : "key");
	TRY(openssl_text_certs(cert, "the certificate", &certs));
	e = read_key(key, &pair);
	if (e == NULL)
		e = check_key(certs, pair);
	if (e == NULL)
		write_pem(certs, pair, out);
	sk_X509_pop_free(certs, X509_free);
	EVP_PKEY_free(pair);
	return e;
}

struct err *tls_identity_use(SSL_CTX *context, struct bytes cert, struct bytes key)
{
	STACK_OF(X509) *certs = NULL;
	EVP_PKEY *pair = NULL;
	struct err *e;

	if (cert.len == 0 || key.len == 0)
		return err_new(ERR_INVALID, "a certificate and its key must be given together");
	TRY(openssl_text_certs(cert, "the certificate", &certs));
	e = read_key(key, &pair);
	if (e == NULL)
		e = use_key(context, certs, pair);
	sk_X509_pop_free(certs, X509_free);
	EVP_PKEY_free(pair);
	return e;
}

static void add_host(const ASN1_IA5STRING *name, struct buf *out)
{
	const uint8_t *text = ASN1_STRING_get0_data(name);

	for (int i = 0; i < ASN1_STRING_length(name); i++)
		buf_add_byte(out, text[i] > ' ' ? (uint8_t)tolower(text[i]) : '?');
	buf_add_byte(out, '\n');
}

struct err *tls_identity_hosts(struct bytes cert, struct buf *out)
{
	BIO *bio = openssl_text_bio(BYTES(cert.data, min(cert.len, TLS_FILE_BYTES_MAX)));
	GENERAL_NAMES *names;
	X509 *first;

	first = PEM_read_bio_X509(bio, NULL, openssl_no_passphrase, NULL);
	BIO_free(bio);
	if (first == NULL)
		return openssl_err(ERR_CORRUPT, "no certificate could be read");
	names = X509_get_ext_d2i(first, NID_subject_alt_name, NULL, NULL);
	for (int i = 0; i < min(sk_GENERAL_NAME_num(names), HOSTS_MAX); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

		if (name->type == GEN_DNS)
			add_host(name->d.dNSName, out);
	}
	GENERAL_NAMES_free(names);
	X509_free(first);
	return NULL;
}
