/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: signs for, and checks the work of, a process that makes a TLS handshake.
 *
 *   transcript -> its form -> nonce and own certificate -> the client's chain -> its signature
 *
 * An honest process sends only handshakes that OpenSSL has accepted there. So a failure here means
 * that it is not honest, or that a certificate has expired in between.
 */
#include "net/tls/tls_keeper.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/encoding.h"
#include "base/rand.h"
#include "net/tls/tls_openssl.h"
#include "net/tls/tls_transcript.h"

#define MESSAGE_HASH 254 /* The type that stands for a first ClientHello (RFC 8446, 4.4.1). */

struct tls_keeper {
	SSL *ssl; /* Makes no handshake; it holds key, certificates and CAs. */
	char nonce[TLS_NONCE_BYTES + 1];
};

/* RFC 8446, 4.2.3, without SHA-1. tls_keyless.c offers the same. */
static const struct scheme {
	uint16_t number, hash_bits;
	bool is_pss;
} schemes[] = {
	{ 0x0403, 256 },       { 0x0503, 384 },       { 0x0603, 512 }, /* ECDSA */
	{ 0x0807, 0 },         { 0x0808, 0 },                          /* EdDSA */
	{ 0x0804, 256, true }, { 0x0805, 384, true }, { 0x0806, 512, true },
	{ 0x0809, 256, true }, { 0x080a, 384, true }, { 0x080b, 512, true },
	{ 0x0401, 256 },       { 0x0501, 384 },       { 0x0601, 512 }, /* PKCS #1 */
};

static struct tls_keeper *make_keeper(SSL *ssl)
{
	struct tls_keeper *k = NEW(struct tls_keeper);
	uint8_t random[TLS_NONCE_BYTES / 2];

	ASSERT(ssl != NULL);
	k->ssl = ssl;
	rand_secure(random, sizeof(random));
	hex_encode(random, sizeof(random), k->nonce);
	return k;
}

struct err *tls_keeper_new(struct tls *tls, struct tls_keeper **ret)
{
	SSL *ssl;

	ASSERT(tls_is_server(tls));
	TRY(tls_ssl_new(tls, &ssl));
	*ret = make_keeper(ssl);
	return NULL;
}

struct tls_keeper *tls_keeper_copy(const struct tls_keeper *k)
{
	return make_keeper(SSL_new(SSL_get_SSL_CTX(k->ssl)));
}

void tls_keeper_free(struct tls_keeper *k)
{
	if (k != NULL)
		SSL_free(k->ssl);
	free(k);
}

bool tls_keeper_has_same_files(const struct tls_keeper *a, const struct tls_keeper *b)
{
	return SSL_get_SSL_CTX(a->ssl) == SSL_get_SSL_CTX(b->ssl);
}

const char *tls_keeper_nonce(const struct tls_keeper *k)
{
	return k->nonce;
}

static X509_STORE *get_authorities(const struct tls_keeper *k)
{
	return SSL_CTX_get_cert_store(SSL_get_SSL_CTX(k->ssl));
}

static void write_pem(X509 *cert, struct buf *out)
{
	scoped_bio *bio = BIO_new(BIO_s_mem());
	char *text;
	long len;

	ASSERT(bio != NULL);
	ASSERT(PEM_write_bio_X509(bio, cert) == 1);
	len = BIO_get_mem_data(bio, &text);
	buf_add(out, text, (size_t)len);
}

void tls_keeper_describe(const struct tls_keeper *k, struct buf *chain, struct buf *authorities)
{
	STACK_OF(X509) *trusted = X509_STORE_get1_all_certs(get_authorities(k)), *issuers = NULL;

	write_pem(SSL_get_certificate(k->ssl), chain);
	SSL_get0_chain_certs(k->ssl, &issuers);
	for (int i = 0; i < sk_X509_num(issuers); i++)
		write_pem(sk_X509_value(issuers, i), chain);
	for (int i = 0; i < sk_X509_num(trusted); i++)
		write_pem(sk_X509_value(trusted, i), authorities);
	sk_X509_pop_free(trusted, X509_free);
}

/* ---- signatures ---- */

static const char *name_hash(size_t bits)
{
	switch (bits) {
	case 256:
		return "SHA256";
	case 384:
		return "SHA384";
	case 512:
		return "SHA512";
	default:
		return NULL;
	}
}

static bool use_pss(EVP_PKEY_CTX *context)
{
	return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
	       EVP_PKEY_CTX_set_rsa_pss_saltlen(context, RSA_PSS_SALTLEN_DIGEST) > 0;
}

struct err *tls_keeper_sign(const struct tls_keeper *k, const struct tls_signing *request,
			    struct buf *out)
{
	const char *hash = name_hash(request->hash_bits);
	EVP_PKEY *key = SSL_get_privatekey(k->ssl);
	size_t len = (size_t)EVP_PKEY_get_size(key);
	EVP_PKEY_CTX *options;
	EVP_MD_CTX *context;
	bool is_signed;

	if (!tls_is_server_statement(request->text) || (hash == NULL && request->hash_bits != 0))
		return err_new(ERR_FORBIDDEN, "the text to sign is not that of a TLS server");
	context = EVP_MD_CTX_new();
	ASSERT(context != NULL);
	is_signed = EVP_DigestSignInit_ex(context, &options, hash, NULL, NULL, key, NULL) == 1 &&
		    (!request->is_pss || use_pss(options)) &&
		    EVP_DigestSign(context, buf_reserve(out, len), &len, request->text.data,
				   request->text.len) == 1;
	EVP_MD_CTX_free(context);
	if (!is_signed)
		return openssl_err(ERR_INVALID, "cannot sign a handshake");
	out->len += len;
	return NULL;
}

static void add_hash(struct buf *out, size_t hash_bytes, struct bytes text)
{
	ASSERT(EVP_Q_digest(NULL, name_hash(hash_bytes * 8), NULL, text.data, text.len,
			    buf_reserve(out, hash_bytes), NULL) == 1);
	out->len += hash_bytes;
}

/* What the client has signed: RFC 8446, 4.4.3, or RFC 5246, 7.4.8. */
static void write_client_statement(const struct tls_transcript *t, struct buf *out)
{
	static const char context[] = "TLS 1.3, client CertificateVerify";
	const uint8_t retry_header[] = { MESSAGE_HASH, 0, 0, (uint8_t)t->hash_bytes };
	scoped_buf messages = { 0 };

	if (t->hash_bytes == 0) {
		buf_add(out, t->signed_part.data, t->signed_part.len);
		return;
	}
	if (t->retried_hello.len > 0) {
		buf_add(&messages, retry_header, sizeof(retry_header));
		add_hash(&messages, t->hash_bytes, t->retried_hello);
	}
	buf_add(&messages, t->signed_part.data, t->signed_part.len);
	buf_printf(out, "%64s", "");
	buf_add(out, context, sizeof(context));
	add_hash(out, t->hash_bytes, buf_bytes(&messages));
}

static struct err *check_signature(const struct tls_transcript *t, EVP_PKEY *key)
{
	const struct scheme *scheme = NULL;
	scoped_buf text = { 0 };
	EVP_PKEY_CTX *options;
	EVP_MD_CTX *context;
	bool is_valid;

	for (size_t i = 0; i < ARRAY_SIZE(schemes); i++) {
		if (schemes[i].number == t->scheme)
			scheme = &schemes[i];
	}
	if (scheme == NULL || key == NULL)
		return err_new(ERR_UNAUTHORIZED, "the client's kind of signature is unknown");
	write_client_statement(t, &text);
	context = EVP_MD_CTX_new();
	ASSERT(context != NULL);
	is_valid = EVP_DigestVerifyInit_ex(context, &options, name_hash(scheme->hash_bits), NULL,
					   NULL, key, NULL) == 1 &&
		   (!scheme->is_pss || use_pss(options)) &&
		   EVP_DigestVerify(context, t->signature.data, t->signature.len, text.data,
				    text.len) == 1;
	EVP_MD_CTX_free(context);
	return is_valid ? NULL
			: openssl_err(ERR_UNAUTHORIZED, "the client has not signed this handshake");
}

/* ---- certificates ---- */

static bool is_own_certificate(const struct tls_keeper *k, struct bytes der)
{
	unsigned char *own = NULL;
	const int len = i2d_X509(SSL_get_certificate(k->ssl), &own);
	const bool is_own = len > 0 && bytes_eq(BYTES(own, (size_t)len), der);

	OPENSSL_free(own);
	return is_own;
}

static struct err *decode_chain(const struct tls_chain *chain, STACK_OF(X509) * certs)
{
	for (size_t i = 0; i < chain->count; i++) {
		const unsigned char *der = chain->certificates[i].data;
		X509 *cert = d2i_X509(NULL, &der, (long)chain->certificates[i].len);

		if (cert == NULL)
			return openssl_err(ERR_UNAUTHORIZED,
					   "cannot read the client's certificate");
		ASSERT(sk_X509_push(certs, cert) > 0);
	}
	return NULL;
}

/* With the purpose and the strength that libssl asks of a client. */
static struct err *check_chain(const struct tls_keeper *k, STACK_OF(X509) * certs)
{
	X509_STORE_CTX *context = X509_STORE_CTX_new();
	struct err *e = NULL;

	ASSERT(context != NULL);
	ASSERT(X509_STORE_CTX_init(context, get_authorities(k), sk_X509_value(certs, 0), certs) ==
	       1);
	ASSERT(X509_STORE_CTX_set_default(context, "ssl_client") == 1);
	X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context),
					 SSL_get_security_level(k->ssl));
	if (X509_verify_cert(context) != 1)
		e = err_new(ERR_UNAUTHORIZED, "the client's certificate is refused: %s",
			    X509_verify_cert_error_string(X509_STORE_CTX_get_error(context)));
	X509_STORE_CTX_free(context);
	ERR_clear_error();
	return e;
}

static struct err *check_client(const struct tls_keeper *k, const struct tls_transcript *t,
				STACK_OF(X509) * certs)
{
	TRY(decode_chain(&t->client, certs));
	TRY(check_chain(k, certs));
	return check_signature(t, X509_get0_pubkey(sk_X509_value(certs, 0)));
}

struct err *tls_keeper_verify(const struct tls_keeper *k, struct bytes transcript, struct arena *a,
			      struct tls_peer *ret, struct tls_peer_id *ret_id)
{
	STACK_OF(X509) * certs;
	struct tls_transcript t;
	struct err *e;

	if (!tls_transcript_read(transcript, &t))
		return err_new(ERR_UNAUTHORIZED, "the handshake is malformed");
	if (memmem(t.request.data, t.request.len, k->nonce, TLS_NONCE_BYTES) == NULL)
		return err_new(ERR_UNAUTHORIZED, "the handshake is that of another connection");
	if (!is_own_certificate(k, t.server.certificates[0]))
		return err_new(ERR_UNAUTHORIZED, "the handshake is that of another server");
	certs = sk_X509_new_null();
	ASSERT(certs != NULL);
	e = check_client(k, &t, certs);
	if (e == NULL) {
		tls_peer_fill(ret, a, sk_X509_value(certs, 0));
		ret->verified = true;
		*ret_id = tls_peer_identify(ret, sk_X509_value(certs, 0));
	}
	sk_X509_pop_free(certs, X509_free);
	return e;
}
