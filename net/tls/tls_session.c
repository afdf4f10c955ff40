/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: one TLS connection. OpenSSL uses a custom BIO over borrowed memory: it reads from the loop's
 * input buffer and appends to the output of the turn. So an idle connection has no record buffers
 * (SSL_MODE_RELEASE_BUFFERS frees OpenSSL's own), and no byte is copied through a memory BIO.
 *
 * Normal path: handshake until TLS_OK, then read and write, then end. Failure modes: a certificate
 * that does not verify, in either direction, is ERR_UNAUTHORIZED with OpenSSL's reason; what is not
 * TLS, or breaks its rules, is ERR_PROTOCOL.
 */
#include <netinet/in.h>
#include <pthread.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/cause/cause.h"
#include "base/ip.h"
#include "base/metrics.h"
#include "base/os/system_clock.h"
#include "net/tls/tls_openssl.h"
#include "net/tls/tls_session.h"

#define PEER_ARENA_BYTES 512

struct tls_session {
	SSL *ssl;
	struct tls *tls;  /* Held: its ALPN list is read during the handshake. */
	struct bytes *in; /* Both only during a call. */
	struct buf *out;
	struct arena arena; /* Of the peer. */
	struct tls_peer peer;
	struct tls_peer_id peer_id;
	char *alpn;           /* In the arena. */
	int64_t ticket_due_s; /* When the client gets its next ticket; 0 = never. */
};

METRIC_COUNTER(handshakes_resumed, "tripod_tls_handshakes_resumed_total",
	       "TLS handshakes that resumed a session");

static const struct tls_peer no_peer = { .common_name = "" };

/* ---- the BIO ---- */

static int bio_read(BIO *bio, char *p, size_t len, size_t *ret_len)
{
	struct tls_session *s = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	if (s->in == NULL || s->in->len == 0) {
		BIO_set_retry_read(bio);
		return 0;
	}
	len = min(len, s->in->len);
	memcpy(p, s->in->data, len);
	s->in->data += len;
	s->in->len -= len;
	*ret_len = len;
	return 1;
}

static int bio_write(BIO *bio, const char *p, size_t len, size_t *ret_len)
{
	struct tls_session *s = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	ASSERT(s->out != NULL);
	buf_add(s->out, p, len);
	*ret_len = len;
	return 1;
}

static long bio_ctrl(BIO *bio, int command, long number, void *p)
{
	return command == BIO_CTRL_FLUSH ? 1 : 0;
}

static BIO_METHOD *bio_method;

static void bio_method_make(void)
{
	bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "borrowed");
	ASSERT(bio_method != NULL);
	BIO_meth_set_read_ex(bio_method, bio_read);
	BIO_meth_set_write_ex(bio_method, bio_write);
	BIO_meth_set_ctrl(bio_method, bio_ctrl);
}

static __attribute__((destructor)) void bio_method_free(void)
{
	BIO_meth_free(bio_method);
}

/* ---- creation ---- */

static struct err *expect_name(SSL *ssl, const char *server_name)
{
	struct ip ip;
	int ok;

	SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS |
				       X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
	if (ip_parse(BYTES_STR(server_name), &ip))
		ok = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), server_name);
	else /* SNI has DNS names only, RFC 6066 section 3. */
		ok = SSL_set1_host(ssl, server_name) == 1 &&
		     SSL_set_tlsext_host_name(ssl, server_name) == 1;
	return ok == 1 ? NULL
		       : openssl_err(ERR_INVALID, "'%s' is not a valid server name", server_name);
}

struct err *tls_session_new(struct tls *tls, const char *server_name, struct tls_session **ret)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct tls_session *s;
	struct err *e;
	SSL *ssl;
	BIO *bio;

	pthread_once(&once, bio_method_make);
	TRY(tls_ssl_new(tls, &ssl));
	if (tls_is_server(tls)) {
		SSL_set_accept_state(ssl);
	} else {
		SSL_set_connect_state(ssl);
		e = server_name == NULL ? NULL : expect_name(ssl, server_name);
		if (e != NULL) {
			SSL_free(ssl);
			return e;
		}
	}
	s = NEW(struct tls_session);
	s->ssl = ssl;
	s->tls = tls_ref(tls);
	s->peer = no_peer;
	bio = BIO_new(bio_method);
	ASSERT(bio != NULL);
	BIO_set_data(bio, s);
	BIO_set_init(bio, 1);
	SSL_set_bio(ssl, bio, bio);
	*ret = s;
	return NULL;
}

void tls_session_free(struct tls_session *s)
{
	if (s == NULL)
		return;
	/* Else OpenSSL discards the ticket when a connection was lost, which is when it is needed. */
	SSL_set_shutdown(s->ssl, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
	SSL_free(s->ssl);
	tls_unref(s->tls);
	arena_deinit(&s->arena);
	free(s);
}

/* ---- errors ---- */

/* The peer refused what we sent: its alert about a certificate. */
static bool is_certificate_alert(int reason)
{
	switch (reason) {
	case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
	case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
	case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
	case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
	case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
	case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
	case SSL_R_TLSV1_ALERT_ACCESS_DENIED:
	case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
		return true;
	default:
		return false;
	}
}

static const struct cause *cause_of_verification(long result)
{
	switch (result) {
	case X509_V_ERR_HOSTNAME_MISMATCH:
	case X509_V_ERR_IP_ADDRESS_MISMATCH:
		return CAUSE(TLSNameMismatch);
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
	case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
	case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
	case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
	case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
	case X509_V_ERR_CERT_SIGNATURE_FAILURE:
		return CAUSE(TLSUnknownCA);
	case X509_V_ERR_CERT_HAS_EXPIRED:
		return CAUSE(TLSExpired);
	case X509_V_ERR_CERT_NOT_YET_VALID:
		return CAUSE(TLSNotYetValid);
	default:
		return CAUSE(TLSCertificateInvalid);
	}
}

static const struct cause *find_cause(int reason, long verify)
{
	switch (reason) {
	case SSL_R_CERTIFICATE_VERIFY_FAILED:
		return cause_of_verification(verify);
	case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
	case SSL_R_TLSV1_ALERT_DECRYPT_ERROR: /* Its CA has the same name, but another key. */
		return CAUSE(TLSAlertUnknownCA);
	case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
		return CAUSE(TLSAlertExpired);
	case SSL_R_WRONG_VERSION_NUMBER:
	case SSL_R_PACKET_LENGTH_TOO_LONG:
	case SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL:
		return CAUSE(TLSWrongProtocol);
	default:
		break;
	}
	/* After a wrong signature, the first error in the queue is that of its algorithm. */
	if (verify == X509_V_ERR_CERT_SIGNATURE_FAILURE)
		return CAUSE(TLSUnknownCA);
	return is_certificate_alert(reason) ? CAUSE(TLSAlertBadCertificate) : NULL;
}

static struct err *session_error(struct tls_session *s, int ssl_error)
{
	unsigned long number = ERR_peek_error();
	int reason = ERR_GET_REASON(number);
	const char *text = number == 0 ? NULL : ERR_reason_error_string(number);
	long verify = SSL_get_verify_result(s->ssl);
	struct err *e;

	if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED)
		e = err_new(ERR_UNAUTHORIZED, "the peer's certificate is refused: %s",
			    X509_verify_cert_error_string(verify));
	else if (reason == SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE)
		e = err_new(ERR_UNAUTHORIZED, "the peer sent no certificate");
	else if (is_certificate_alert(reason))
		e = err_new(ERR_UNAUTHORIZED, "the peer refuses our certificate: %s", text);
	else
		e = err_new(ERR_PROTOCOL, "TLS failed: %s",
			    text != NULL                 ? text
			    : ssl_error == SSL_ERROR_SSL ? "unknown reason"
							 : "cut off");
	ERR_clear_error();
	return tls_is_server(s->tls) ? e : err_because(find_cause(reason, verify), e);
}

/* ---- calls ---- */

static void enter_session(struct tls_session *s, struct bytes *in, struct buf *out)
{
	s->in = in;
	s->out = out;
	/* Clearing writes a kilobyte, also if there is no error. */
	if (ERR_peek_error() != 0)
		ERR_clear_error();
}

static void leave_session(struct tls_session *s)
{
	s->in = NULL;
	s->out = NULL;
}

static void learn_peer(struct tls_session *s)
{
	X509 *cert = SSL_get0_peer_certificate(s->ssl);
	const unsigned char *alpn;
	unsigned int alpn_len;

	if (tls_session_resumed(s))
		metric_add(&handshakes_resumed, 1);
	s->ticket_due_s = tls_ticket_due_s(s->ssl);
	arena_init(&s->arena, PEER_ARENA_BYTES);
	SSL_get0_alpn_selected(s->ssl, &alpn, &alpn_len);
	if (alpn_len > 0)
		s->alpn = arena_strndup(&s->arena, (const char *)alpn, alpn_len);
	if (cert == NULL)
		return;
	tls_peer_fill(&s->peer, &s->arena, cert);
	if (SSL_is_server(s->ssl))
		s->peer_id = tls_peer_identify(&s->peer, cert);
	/* A server without CA requests no certificate, and all others are verified by OpenSSL. */
	s->peer.verified = SSL_get_verify_mode(s->ssl) != SSL_VERIFY_NONE &&
			   SSL_get_verify_result(s->ssl) == X509_V_OK;
}

enum tls_status tls_session_handshake(struct tls_session *s, struct bytes *in, struct buf *out,
				      struct err **ret_err)
{
	int rc, ssl_error;

	enter_session(s, in, out);
	rc = SSL_do_handshake(s->ssl);
	leave_session(s);
	if (rc == 1) {
		learn_peer(s);
		return TLS_OK;
	}
	ssl_error = SSL_get_error(s->ssl, rc);
	if (ssl_error == SSL_ERROR_WANT_READ)
		return TLS_AGAIN;
	*ret_err = session_error(s, ssl_error);
	return TLS_FAILED;
}

enum tls_status tls_session_read(struct tls_session *s, struct bytes *in, struct buf *out,
				 uint8_t *p, size_t cap, size_t *ret_len, struct err **ret_err)
{
	enum tls_status status = TLS_OK;
	size_t len = 0;

	enter_session(s, in, out);
	while (len < cap && status == TLS_OK) {
		size_t n;
		int ssl_error;

		if (in->len == 0 && SSL_has_pending(s->ssl) == 0 && len > 0) {
			status = TLS_AGAIN; /* What one more call would return. */
			break;
		}
		if (SSL_read_ex(s->ssl, p + len, cap - len, &n) == 1) {
			len += n;
			continue;
		}
		ssl_error = SSL_get_error(s->ssl, 0);
		if (ssl_error == SSL_ERROR_WANT_READ) {
			status = TLS_AGAIN;
		} else if (ssl_error == SSL_ERROR_ZERO_RETURN) {
			status = TLS_EOF;
		} else {
			*ret_err = session_error(s, ssl_error);
			status = TLS_FAILED;
		}
	}
	leave_session(s);
	*ret_len = len;
	return status;
}

bool tls_session_resumed(const struct tls_session *s)
{
	return SSL_session_reused(s->ssl) == 1;
}

/* The next write sends the client a new ticket, so that also clients of old connections can resume. */
static void renew_ticket(struct tls_session *s)
{
	if (SSL_new_session_ticket(s->ssl) != 1)
		ERR_clear_error(); /* TLS 1.2, or one is on its way. */
	s->ticket_due_s = tls_ticket_due_s(s->ssl);
}

struct err *tls_session_write(struct tls_session *s, struct bytes plain, struct buf *out)
{
	struct err *e = NULL;

	if (s->ticket_due_s != 0 && system_wall_s() >= s->ticket_due_s)
		renew_ticket(s);
	enter_session(s, NULL, out);
	while (plain.len > 0 && e == NULL) {
		size_t n;

		if (SSL_write_ex(s->ssl, plain.data, plain.len, &n) == 1) {
			plain.data += n;
			plain.len -= n;
		} else {
			e = session_error(s, SSL_get_error(s->ssl, 0));
		}
	}
	leave_session(s);
	return e;
}

void tls_session_end(struct tls_session *s, struct buf *out)
{
	if ((SSL_get_shutdown(s->ssl) & SSL_SENT_SHUTDOWN) != 0)
		return;
	enter_session(s, NULL, out);
	SSL_shutdown(s->ssl);
	leave_session(s);
	ERR_clear_error();
}

const struct tls_peer *tls_session_peer(const struct tls_session *s)
{
	return &s->peer;
}

const char *tls_session_peer_id(const struct tls_session *s)
{
	return s->peer_id.text;
}

const char *tls_session_alpn(const struct tls_session *s)
{
	return s->alpn == NULL ? "" : s->alpn;
}
