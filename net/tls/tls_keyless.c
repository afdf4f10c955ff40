/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: a TLS server's context with a stand-in for its key, and a record of its handshake.
 *
 * The keeper's nonce travels as one more name in the list of CAs that the server accepts. That is the
 * one field which a server may fill freely, and a client signs, in both TLS 1.2 and 1.3. Clients
 * ignore a name for which they have no certificate.
 */
#include "net/tls/tls_keyless.h"

#include <openssl/err.h>

#include "net/tls/tls_stand_in.h"

/* Those that tls_keeper.c knows. */
#define SCHEMES                                                                                    \
	"ECDSA+SHA256:ECDSA+SHA384:ECDSA+SHA512:ed25519:ed448:rsa_pss_pss_sha256:"                 \
	"rsa_pss_pss_sha384:rsa_pss_pss_sha512:rsa_pss_rsae_sha256:rsa_pss_rsae_sha384:"           \
	"rsa_pss_rsae_sha512:RSA+SHA256:RSA+SHA384:RSA+SHA512"

struct tls_keyless {
	struct tls *tls;
	SSL_CTX *context; /* That of `tls`. */
	STACK_OF(X509) * chain;
	struct tls_stand_in key;
	struct buf transcript; /* OpenSSL limits the size of each message. */
	bool is_complete;      /* The client's Finished has come. */
};

void tls_keyless_init(void)
{
	ASSERT(OPENSSL_init_ssl(OPENSSL_INIT_LOAD_CONFIG, NULL) == 1);
}

static void record_message(int is_sent, int version, int content_type, const void *message,
			   size_t len, SSL *ssl, void *data)
{
	struct tls_keyless *k = data;

	if (content_type != SSL3_RT_HANDSHAKE || len == 0 || k->is_complete)
		return;
	if (!is_sent && *(const uint8_t *)message == SSL3_MT_FINISHED)
		k->is_complete = true;
	else
		buf_add(&k->transcript, message, len);
}

static struct err *use_chain(struct tls_keyless *k, struct bytes chain)
{
	EVP_PKEY *key;
	bool is_used;

	TRY(openssl_text_certs(chain, "the server's chain", &k->chain));
	k->key.public_key = X509_get0_pubkey(sk_X509_value(k->chain, 0));
	if (k->key.public_key == NULL)
		return openssl_err(ERR_CORRUPT, "cannot read the key of the server's certificate");
	TRY(tls_stand_in_key(&k->key, &key));
	is_used = SSL_CTX_use_certificate(k->context, sk_X509_value(k->chain, 0)) == 1 &&
		  SSL_CTX_use_PrivateKey(k->context, key) == 1;
	EVP_PKEY_free(key);
	for (int i = 1; is_used && i < sk_X509_num(k->chain); i++)
		is_used = SSL_CTX_add1_chain_cert(k->context, sk_X509_value(k->chain, i)) == 1;
	return is_used ? NULL : openssl_err(ERR_CORRUPT, "cannot use the server's certificate");
}

static bool sign_nothing(void *data, const struct tls_signing *request, struct buf *out)
{
	buf_add_byte(out, 0);
	return true;
}

/*
 * OpenSSL builds each algorithm at its first use, which takes longer than a handshake. So the process
 * that forks answers one ClientHello of its own, and checks one signature. Results do not matter.
 */
static void warm_up(struct tls_keyless *k)
{
	SSL_CTX *client_context = SSL_CTX_new(TLS_client_method());
	SSL *client = SSL_new(client_context), *server = SSL_new(k->context);
	X509_STORE_CTX *verification = X509_STORE_CTX_new();
	BIO *client_end, *server_end;

	ASSERT(client != NULL && server != NULL && verification != NULL);
	ASSERT(BIO_new_bio_pair(&client_end, 0, &server_end, 0) == 1);
	SSL_set_bio(client, client_end, client_end);
	SSL_set_bio(server, server_end, server_end);
	k->key.sign = sign_nothing;
	(void)SSL_connect(client);
	(void)SSL_accept(server);
	k->key.sign = NULL;
	if (X509_STORE_CTX_init(verification, SSL_CTX_get_cert_store(k->context),
				sk_X509_value(k->chain, 0), k->chain) == 1)
		(void)X509_verify_cert(verification);
	X509_STORE_CTX_free(verification);
	SSL_free(server);
	SSL_free(client);
	SSL_CTX_free(client_context);
	ERR_clear_error();
}

/*
 * The keeper does not decompress certificates (RFC 8879). The options are set by name, since a program
 * that was built with OpenSSL 3.0 also runs with later versions. Those that lack the names never compress.
 */
static void refuse_compression(SSL_CTX *context)
{
	SSL_CONF_CTX *commands = SSL_CONF_CTX_new();

	ASSERT(commands != NULL);
	SSL_CONF_CTX_set_flags(commands, SSL_CONF_FLAG_FILE | SSL_CONF_FLAG_SERVER);
	SSL_CONF_CTX_set_ssl_ctx(commands, context);
	(void)SSL_CONF_cmd(commands, "Options",
			   "-RxCertificateCompression,-TxCertificateCompression");
	SSL_CONF_CTX_free(commands);
	ERR_clear_error();
}

static struct err *set_up_context(struct tls_keyless *k, const struct tls_config *config,
				  struct bytes chain)
{
	TRY(tls_open_bare(config, &k->tls, &k->context));
	if (SSL_CTX_set1_sigalgs_list(k->context, SCHEMES) != 1)
		return openssl_err(ERR_INTERNAL, "cannot choose the kinds of signatures");
	refuse_compression(k->context);
	TRY(use_chain(k, chain));
	warm_up(k);
	return NULL;
}

struct err *tls_keyless_open(struct bytes chain, struct bytes authorities, const char *const *alpn,
			     struct tls_keyless **ret)
{
	const struct tls_config config = {
		.ca_pem = authorities, .server = true, .client_cert_optional = true, .alpn = alpn
	};
	struct tls_keyless *k = NEW(struct tls_keyless);
	struct err *e = set_up_context(k, &config, chain);

	if (e != NULL)
		tls_keyless_free(k);
	else
		*ret = k;
	return e;
}

void tls_keyless_free(struct tls_keyless *k)
{
	if (k == NULL)
		return;
	tls_unref(k->tls);
	sk_X509_pop_free(k->chain, X509_free);
	buf_deinit(&k->transcript);
	free(k);
}

struct tls *tls_keyless_begin(struct tls_keyless *k, const char *nonce, tls_sign_fn *sign,
			      void *data)
{
	STACK_OF(X509_NAME) *names = SSL_CTX_get_client_CA_list(k->context);
	X509_NAME *name = X509_NAME_new();

	ASSERT(k->key.sign == NULL);
	ASSERT(names != NULL && name != NULL);
	ASSERT(X509_NAME_add_entry_by_NID(name, NID_commonName, MBSTRING_ASC,
					  (const unsigned char *)nonce, -1, -1, 0) == 1);
	ASSERT(sk_X509_NAME_push(names, name) > 0);
	k->key.sign = sign;
	k->key.data = data;
	SSL_CTX_set_msg_callback(k->context, record_message);
	SSL_CTX_set_msg_callback_arg(k->context, k);
	return k->tls;
}

struct bytes tls_keyless_transcript(const struct tls_keyless *k)
{
	ASSERT(k->is_complete);
	return buf_bytes(&k->transcript);
}
