/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: TLS contexts. Reads certificate, key and CA files and makes an SSL_CTX of them; a reload
 * makes another one and swaps the pointer, connections that run keep the one they began with
 * (OpenSSL counts references).
 *
 * Disabled: the session cache (it costs memory for each connection), renegotiation, compression, TLS
 * below 1.2, the system's CAs, names in the subject's CN as host names. Sessions are resumed only by
 * tickets (tls_ticket.c), where the configuration asks for it.
 * AES-128-GCM is preferred, because it is the fastest in hardware.
 *
 * A CA file holds trust anchors: any certificate in it ends a chain, also an intermediate one, as
 * in Go.
 *
 * Failure modes: unreadable or mismatched files are an error, and the previous configuration stays
 * active; a key file that others can read is refused.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/cause/cause.h"
#include "base/os/broker.h"
#include "base/release.h"
#include "net/tls/tls_identity.h"
#include "net/tls/tls_old_servers.h"
#include "net/tls/tls_openssl.h"

struct tls {
	_Atomic uint32_t refs;
	pthread_mutex_t lock;
	SSL_CTX *context; /* Under lock. */
	/* Under lock. The latest ticket of a client that resumes; NULL: none. */
	SSL_SESSION *session;
	char *cert_file;
	char *key_file;
	char *ca_file;
	char *ticket_secret_file;
	struct buf ca_pem;
	struct tls *ca_of;
	bool system_ca;
	bool server;
	bool client_cert_optional;
	bool any_peer;
	bool resumes;
	struct buf alpn; /* Wire form: length byte and name, again and again. */
};

struct err *openssl_err(enum err_code code, const char *fmt, ...)
{
	unsigned long number = ERR_peek_last_error();
	const char *reason = number == 0 ? NULL : ERR_reason_error_string(number);
	scoped_free char *what = NULL;
	va_list args;
	int rc;

	va_start(args, fmt);
	rc = vasprintf(&what, fmt, args);
	va_end(args);
	ASSERT(rc >= 0);
	ERR_clear_error();
	return err_new(code, "%s: %s", what, reason == NULL ? "unknown reason" : reason);
}

/* ---- files ---- */

struct err *openssl_file_bio(const char *path, bool secret, BIO **ret_bio)
{
	scoped_fd fd = broker_open(path, O_RDONLY);
	scoped_buf content = { 0 };
	struct stat st;
	BIO *bio;

	if (fd < 0) {
		const struct cause *cause = errno == ENOENT ? CAUSE(CertificateFileUnusable) : NULL;

		return err_because(cause, err_errno(errno, "cannot open '%s'", path));
	}
	if (fstat(fd, &st) != 0)
		return err_errno(errno, "cannot stat '%s'", path);
	if (secret && (st.st_mode & 077) != 0)
		return err_new(ERR_FORBIDDEN,
			       "'%s' is accessible by other users (mode %03o, must be 600)", path,
			       (unsigned int)st.st_mode & 0777);
	for (;;) {
		ssize_t n = read(fd, buf_reserve(&content, 4096), 4096);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return err_errno(errno, "cannot read '%s'", path);
		if (n == 0)
			break;
		content.len += (size_t)n;
		if (content.len > TLS_FILE_BYTES_MAX)
			return err_new(ERR_TOO_LARGE, "'%s' is longer than %d bytes", path,
				       TLS_FILE_BYTES_MAX);
	}
	bio = BIO_new(BIO_s_mem());
	ASSERT(bio != NULL);
	if (content.len > 0)
		BIO_write(bio, content.data, (int)content.len);
	if (secret)
		OPENSSL_cleanse(content.data, content.len);
	*ret_bio = bio;
	return NULL;
}

int openssl_no_passphrase(char *buf, int size, int rwflag, void *data)
{
	return -1;
}

/* Takes bio. */
static struct err *read_certs(BIO *bio, const char *name, STACK_OF(X509) * *ret_certs)
{
	STACK_OF(X509) *certs = sk_X509_new_null();
	X509 *cert;

	ASSERT(certs != NULL);
	ERR_clear_error();
	while ((cert = PEM_read_bio_X509(bio, NULL, openssl_no_passphrase, NULL)) != NULL)
		sk_X509_push(certs, cert);
	BIO_free(bio);
	/* The end of the file is the error "no start line"; anything else is a broken certificate.
	 */
	if (sk_X509_num(certs) == 0 ||
	    ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
		sk_X509_pop_free(certs, X509_free);
		return err_because(
			CAUSE(CertificateFileUnusable),
			openssl_err(ERR_CORRUPT, "no certificate could be read from '%s'", name));
	}
	ERR_clear_error();
	*ret_certs = certs;
	return NULL;
}

struct err *openssl_file_certs(const char *path, STACK_OF(X509) * *ret_certs)
{
	BIO *bio;

	TRY(openssl_file_bio(path, false, &bio));
	return read_certs(bio, path, ret_certs);
}

BIO *openssl_text_bio(struct bytes text)
{
	/* OpenSSL refuses NULL, which an empty text may have. */
	BIO *bio = BIO_new_mem_buf(text.len > 0 ? (const void *)text.data : "", (int)text.len);

	ASSERT(bio != NULL);
	return bio;
}

struct err *openssl_text_certs(struct bytes pem, const char *name, STACK_OF(X509) * *ret_certs)
{
	if (pem.len > TLS_FILE_BYTES_MAX)
		return err_new(ERR_TOO_LARGE, "'%s' is longer than %d bytes", name,
			       TLS_FILE_BYTES_MAX);
	return read_certs(openssl_text_bio(pem), name, ret_certs);
}

/* OpenSSL 3.0 takes a millisecond to find the type of a key. That of our own keys is named by their
 * first line. */
static EVP_PKEY *read_key(BIO *bio)
{
	unsigned char *der;
	const unsigned char *at;
	EVP_PKEY *key;
	char *text;
	long len = BIO_get_mem_data(bio, &text);

	if (!bytes_has_prefix(BYTES(text, (size_t)len),
			      BYTES_STR("-----BEGIN " PEM_STRING_ECPRIVATEKEY "-----")))
		return PEM_read_bio_PrivateKey(bio, NULL, openssl_no_passphrase, NULL);
	if (PEM_bytes_read_bio(&der, &len, NULL, PEM_STRING_ECPRIVATEKEY, bio,
			       openssl_no_passphrase, NULL) != 1)
		return NULL;
	at = der;
	key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, len);
	OPENSSL_clear_free(der, (size_t)len);
	return key;
}

struct err *openssl_file_key(const char *path, EVP_PKEY **ret_key)
{
	EVP_PKEY *key;
	BIO *bio;

	TRY(openssl_file_bio(path, true, &bio));
	ERR_clear_error();
	key = read_key(bio);
	BIO_free(bio);
	if (key == NULL)
		return err_because(
			CAUSE(CertificateFileUnusable),
			openssl_err(ERR_CORRUPT, "no private key could be read from '%s'", path));
	*ret_key = key;
	return NULL;
}

/* ---- the context ---- */

static struct err *use_identity(SSL_CTX *context, const struct tls *tls)
{
	STACK_OF(X509) *certs = NULL;
	EVP_PKEY *key = NULL;
	struct err *e;

	if (tls->cert_file == NULL)
		return NULL;
	TRY(openssl_file_certs(tls->cert_file, &certs));
	e = openssl_file_key(tls->key_file, &key);
	if (e == NULL && SSL_CTX_use_certificate(context, sk_X509_value(certs, 0)) != 1)
		e = openssl_err(ERR_CORRUPT, "cannot use the certificate in '%s'", tls->cert_file);
	for (int i = 1; e == NULL && i < sk_X509_num(certs); i++) {
		if (SSL_CTX_add1_chain_cert(context, sk_X509_value(certs, i)) != 1)
			e = openssl_err(ERR_CORRUPT, "cannot use the chain in '%s'",
					tls->cert_file);
	}
	if (e == NULL &&
	    (SSL_CTX_use_PrivateKey(context, key) != 1 || SSL_CTX_check_private_key(context) != 1))
		e = err_because(CAUSE(CertificateFileUnusable),
				openssl_err(ERR_INVALID, "'%s' is not the key of '%s'",
					    tls->key_file, tls->cert_file));
	sk_X509_pop_free(certs, X509_free);
	EVP_PKEY_free(key);
	return e;
}

static void share_authorities(SSL_CTX *context, struct tls *from)
{
	pthread_mutex_lock(&from->lock);
	SSL_CTX_set1_cert_store(context, SSL_CTX_get_cert_store(from->context));
	SSL_CTX_set_mode(context, SSL_CTX_get_mode(from->context) & SSL_MODE_NO_AUTO_CHAIN);
	pthread_mutex_unlock(&from->lock);
}

/*
 * OpenSSL looks up the issuers of a context's own certificate among its CAs, and sends them too. A root
 * is of no use to the peer (RFC 8446 section 4.4.2), but both sides would spend time on it.
 */
static void omit_roots_from_chain(SSL_CTX *context, STACK_OF(X509) * authorities)
{
	for (int i = 0; i < sk_X509_num(authorities); i++) {
		if (X509_self_signed(sk_X509_value(authorities, i), 0) != 1)
			return;
	}
	SSL_CTX_set_mode(context, SSL_MODE_NO_AUTO_CHAIN);
}

/* A directory is read on demand and so needs less memory, but a release knows only that of Debian. */
static bool use_system_authorities(SSL_CTX *context)
{
	const char *file = release_ca_file();

	if (file == NULL || getenv(X509_get_default_cert_dir_env()) != NULL ||
	    access(X509_get_default_cert_dir(), F_OK) == 0)
		return SSL_CTX_set_default_verify_dir(context) == 1;
	return SSL_CTX_load_verify_file(context, file) == 1;
}

static struct err *use_authorities(SSL_CTX *context, const struct tls *tls)
{
	STACK_OF(X509) *certs = NULL;
	X509_STORE *store = SSL_CTX_get_cert_store(context);

	if (tls->ca_of != NULL) {
		share_authorities(context, tls->ca_of);
		return NULL;
	}
	if (tls->system_ca && !use_system_authorities(context))
		return openssl_err(ERR_INTERNAL, "cannot use the system's certificates");
	if (tls->ca_pem.len > 0)
		TRY(openssl_text_certs(buf_bytes(&tls->ca_pem), "the CA bundle", &certs));
	else if (tls->ca_file != NULL)
		TRY(openssl_file_certs(tls->ca_file, &certs));
	else
		return NULL;
	for (int i = 0; i < sk_X509_num(certs); i++) {
		X509_STORE_add_cert(store, sk_X509_value(certs, i));
		if (tls->server) /* Lets the client choose a certificate that can be accepted. */
			SSL_CTX_add_client_CA(context, sk_X509_value(certs, i));
	}
	X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
	omit_roots_from_chain(context, certs);
	sk_X509_pop_free(certs, X509_free);
	ERR_clear_error();
	return NULL;
}

static int verify_mode(const struct tls *tls)
{
	if (!tls->server)
		return tls->any_peer ? SSL_VERIFY_NONE : SSL_VERIFY_PEER;
	if (tls->ca_file == NULL && tls->ca_pem.len == 0)
		return SSL_VERIFY_NONE;
	return tls->client_cert_optional ? SSL_VERIFY_PEER
					 : SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

/* Selects the first of our protocols that the client offers, RFC 7301 section 3.2; without a
 * common one the handshake fails. */
static int select_alpn(SSL *ssl, const unsigned char **ret, unsigned char *ret_len,
		       const unsigned char *offered, unsigned int offered_len, void *data)
{
	const struct tls *tls = data;
	unsigned char *selected;

	if (SSL_select_next_proto(&selected, ret_len, tls->alpn.data, (unsigned int)tls->alpn.len,
				  offered, offered_len) != OPENSSL_NPN_NEGOTIATED)
		return SSL_TLSEXT_ERR_ALERT_FATAL;
	*ret = selected;
	return SSL_TLSEXT_ERR_OK;
}

static void set_options(SSL_CTX *context, struct tls *tls)
{
	int ok;

	SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
					     SSL_OP_NO_TICKET | SSL_OP_CIPHER_SERVER_PREFERENCE);
	SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
					  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	SSL_CTX_set_num_tickets(context, 0);
	ok = SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
	ASSERT(ok == 1);
	ok = SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
					       "TLS_CHACHA20_POLY1305_SHA256");
	ASSERT(ok == 1);
	ok = SSL_CTX_set_cipher_list(context, "ECDHE+AESGCM:ECDHE+CHACHA20");
	ASSERT(ok == 1);
	if (tls->alpn.len > 0 && tls->server)
		SSL_CTX_set_alpn_select_cb(context, select_alpn, tls);
	else if (tls->alpn.len > 0)
		SSL_CTX_set_alpn_protos(context, tls->alpn.data, (unsigned int)tls->alpn.len);
}

void tls_allow_old_servers(struct tls *tls)
{
	int ok;

	ASSERT(tls->any_peer);
	SSL_CTX_set_options(tls->context, SSL_OP_LEGACY_SERVER_CONNECT);
	SSL_CTX_set_security_level(tls->context, 1);
	ok = SSL_CTX_set_cipher_list(tls->context, "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES+SHA1");
	ASSERT(ok == 1);
}

/* OpenSSL passes a reference of the session, which is kept. */
static int keep_session(SSL *ssl, SSL_SESSION *session)
{
	SSL_CTX *context = SSL_get_SSL_CTX(ssl);
	struct tls *tls = SSL_CTX_get_app_data(context);

	pthread_mutex_lock(&tls->lock);
	if (tls->context == context) { /* Else verified with earlier files. */
		SSL_SESSION *old = tls->session;

		tls->session = session;
		session = old;
	}
	pthread_mutex_unlock(&tls->lock);
	SSL_SESSION_free(session);
	return 1;
}

static void keep_sessions(SSL_CTX *context, struct tls *tls)
{
	SSL_CTX_clear_options(context, SSL_OP_NO_TICKET);
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_set_app_data(context, tls);
	SSL_CTX_sess_set_new_cb(context, keep_session);
}

static struct err *context_new(struct tls *tls, SSL_CTX **ret)
{
	SSL_CTX *context = SSL_CTX_new(tls->server ? TLS_server_method() : TLS_client_method());
	struct err *e;

	ASSERT(context != NULL);
	set_options(context, tls);
	e = use_identity(context, tls);
	if (e == NULL)
		e = use_authorities(context, tls);
	if (e == NULL && tls->ticket_secret_file != NULL)
		e = tls_tickets_issue(context, tls->ticket_secret_file);
	if (e != NULL) {
		SSL_CTX_free(context);
		return e;
	}
	SSL_CTX_set_verify(context, verify_mode(tls), NULL);
	if (tls->resumes)
		keep_sessions(context, tls);
	*ret = context;
	return NULL;
}

/* ---- the object ---- */

static char *dup_or_null(const char *s)
{
	return s == NULL ? NULL : mem_strdup(s);
}

static struct err *make_tls(const struct tls_config *config, struct tls **ret_tls)
{
	struct tls *tls;
	struct err *e;

	tls = NEW(struct tls);
	tls->refs = 1;
	pthread_mutex_init(&tls->lock, NULL);
	tls->cert_file = dup_or_null(config->cert_file);
	tls->key_file = dup_or_null(config->key_file);
	tls->ca_file = dup_or_null(config->ca_file);
	tls->ticket_secret_file = dup_or_null(config->ticket_secret_file);
	tls->resumes = config->resumes;
	if (config->ca_pem.len > 0)
		buf_add(&tls->ca_pem, config->ca_pem.data, config->ca_pem.len);
	tls->ca_of = config->ca_of != NULL ? tls_ref(config->ca_of) : NULL;
	tls->system_ca = config->system_ca;
	tls->server = config->server;
	tls->client_cert_optional = config->client_cert_optional;
	tls->any_peer = config->any_peer;
	for (size_t i = 0; config->alpn != NULL && config->alpn[i] != NULL; i++) {
		size_t len = strlen(config->alpn[i]);

		ASSERT(len > 0);
		ASSERT(len < 256);
		buf_add_byte(&tls->alpn, (uint8_t)len);
		buf_add(&tls->alpn, config->alpn[i], len);
	}
	e = context_new(tls, &tls->context);
	if (e != NULL) {
		tls_unref(tls);
		return e;
	}
	*ret_tls = tls;
	return NULL;
}

struct err *tls_open(const struct tls_config *config, struct tls **ret_tls)
{
	if ((config->cert_file == NULL) != (config->key_file == NULL))
		return err_new(ERR_INVALID,
			       "a certificate requires a key, and a key a certificate");
	if (config->server && config->cert_file == NULL)
		return err_new(ERR_INVALID, "a TLS server needs a certificate");
	return make_tls(config, ret_tls);
}

struct err *tls_open_bare(const struct tls_config *config, struct tls **ret_tls,
			  SSL_CTX **ret_context)
{
	ASSERT(config->cert_file == NULL);
	TRY(make_tls(config, ret_tls));
	*ret_context = (*ret_tls)->context;
	return NULL;
}

struct err *tls_open_as(const struct tls_config *config, struct bytes cert, struct bytes key,
			struct tls **ret)
{
	struct tls *tls;
	struct err *e;

	TRY(tls_open(config, &tls));
	e = tls_identity_use(tls->context, cert, key);
	if (e != NULL)
		tls_unref(tls);
	else
		*ret = tls;
	return e;
}

struct err *tls_reload(struct tls *tls)
{
	SSL_CTX *context, *old;
	SSL_SESSION *session;

	TRY(context_new(tls, &context));
	pthread_mutex_lock(&tls->lock);
	old = tls->context;
	tls->context = context;
	session = tls->session;
	tls->session = NULL;
	pthread_mutex_unlock(&tls->lock);
	SSL_SESSION_free(session);
	SSL_CTX_free(old);
	return NULL;
}

struct tls *tls_ref(struct tls *tls)
{
	uint32_t before = atomic_fetch_add_explicit(&tls->refs, 1, memory_order_relaxed);

	ASSERT(before > 0);
	return tls;
}

void tls_unref(struct tls *tls)
{
	if (tls == NULL || atomic_fetch_sub_explicit(&tls->refs, 1, memory_order_acq_rel) > 1)
		return;
	SSL_CTX_free(tls->context);
	SSL_SESSION_free(tls->session);
	tls_unref(tls->ca_of);
	pthread_mutex_destroy(&tls->lock);
	free(tls->cert_file);
	free(tls->key_file);
	free(tls->ca_file);
	free(tls->ticket_secret_file);
	buf_deinit(&tls->ca_pem);
	buf_deinit(&tls->alpn);
	free(tls);
}

bool tls_is_server(const struct tls *tls)
{
	return tls->server;
}

struct err *tls_ssl_new(struct tls *tls, SSL **ret_ssl)
{
	SSL_SESSION *session;
	SSL_CTX *context;
	SSL *ssl;

	pthread_mutex_lock(&tls->lock);
	context = tls->context;
	SSL_CTX_up_ref(context);
	/* OpenSSL marks the one that a connection uses as used up. */
	session = tls->session == NULL ? NULL : SSL_SESSION_dup(tls->session);
	pthread_mutex_unlock(&tls->lock);
	ssl = SSL_new(context);
	SSL_CTX_free(context);
	if (ssl != NULL && session != NULL)
		SSL_set_session(ssl, session);
	SSL_SESSION_free(session);
	if (ssl == NULL)
		return openssl_err(ERR_INTERNAL, "cannot begin a TLS session");
	*ret_ssl = ssl;
	return NULL;
}
