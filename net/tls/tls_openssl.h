/* SPDX-License-Identifier: Apache-2.0 */
/* OpenSSL helpers for net/tls*.c and net/tls/pki.c only. */
#ifndef NET_TLS_TLS_OPENSSL_H
#define NET_TLS_TLS_OPENSSL_H

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "net/tls/tls_peer_id.h"

#define TLS_FILE_BYTES_MAX (1024 * 1024)

/* New error with OpenSSL's last reason behind the text; empties the thread's error queue. */
struct err *openssl_err(enum err_code code, const char *fmt, ...) PRINTF_LIKE(2, 3) MUST_CHECK;

/* For PEM_read_bio_*: an encrypted file is an error, OpenSSL must not prompt on the terminal. */
int openssl_no_passphrase(char *buf, int size, int rwflag, void *data);

/* A memory BIO with the file's contents. `secret`: fails when group or others may read it. Owned by
 * the caller. */
struct err *openssl_file_bio(const char *path, bool secret, BIO **ret_bio) MUST_CHECK;
BIO *openssl_text_bio(struct bytes text); /* Borrows the text. */
/* All certificates of a PEM file, at least one. sk_X509_pop_free by the caller. */
struct err *openssl_file_certs(const char *path, STACK_OF(X509) * *ret_certs) MUST_CHECK;
/* The same of PEM text; `name` is what errors call it. */
struct err *openssl_text_certs(struct bytes pem, const char *name,
			       STACK_OF(X509) * *ret_certs) MUST_CHECK;
/* Never prompts for a passphrase. EVP_PKEY_free by the caller. */
struct err *openssl_file_key(const char *path, EVP_PKEY **ret_key) MUST_CHECK;

/* tls_open for a server without files, whose identity the caller adds to the context. It is never reloaded. */
struct err *tls_open_bare(const struct tls_config *config, struct tls **ret_tls,
			  SSL_CTX **ret_context) MUST_CHECK;
/* A new SSL under the context's present files. */
struct err *tls_ssl_new(struct tls *tls, SSL **ret_ssl) MUST_CHECK;
bool tls_is_server(const struct tls *tls);

/* Fills `peer` from a certificate; strings in the arena. Values that contain a NUL are left out,
 * since they are an attack. */
void tls_peer_fill(struct tls_peer *peer, struct arena *arena, X509 *cert);
/* Of a certificate and the peer that was filled from it. */
struct tls_peer_id tls_peer_identify(const struct tls_peer *peer, const X509 *cert);
/* The first bytes of a key identifier as a number; 0: NULL, or a shorter one. */
uint64_t tls_key_id(const ASN1_OCTET_STRING *id);
/* Its parts, also for certificate requests. Each is called once on a fresh peer. */
void tls_peer_fill_subject(struct tls_peer *peer, struct arena *arena, const X509_NAME *subject);
void tls_peer_fill_sans(struct tls_peer *peer, struct arena *arena, const GENERAL_NAMES *names);

/* ---- session tickets (tls_ticket.c) ---- */

/* Lets a server issue and accept tickets with keys from this file. After the CA certificates are
 * set. */
struct err *tls_tickets_issue(SSL_CTX *context, const char *secret_file) MUST_CHECK;
/* When the client of this connection should get its next ticket, in Unix seconds; 0 = never. */
int64_t tls_ticket_due_s(SSL *ssl);

int64_t openssl_unix_seconds(const ASN1_TIME *t); /* 0 if it is malformed. */

static inline void bio_cleanup(BIO **bio)
{
	BIO_free(*bio);
}
#define scoped_bio __attribute__((cleanup(bio_cleanup))) BIO

#endif
