/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: two handshakes with TLS 1.2, with the strong cipher suites and with all others. TLS 1.3 has only
 * strong ones, and refuses a client only after the handshake.
 */
#include "net/tls/tls_probe.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/ip.h"

#define TIMEOUT_S 20
#define STRONG    "ECDHE+AESGCM:ECDHE+CHACHA20"
#define WEAK      "ALL:eNULL:!ECDHE+AESGCM:!ECDHE+CHACHA20:@SECLEVEL=0"

struct handshake {
	enum { NO_COMMON_SUITE, CLIENT_REFUSED, COMPLETE } outcome;
	bool trusted;
};

static struct err *shake_hands(SSL_CTX *context, int fd, struct handshake *ret)
{
	SSL *ssl = SSL_new(context);
	int error;

	ASSERT(ssl != NULL);
	SSL_set_fd(ssl, fd);
	/* The kernel restarts no call on a socket with a timeout. */
	do {
		errno = 0;
		error = SSL_get_error(ssl, SSL_connect(ssl));
	} while ((error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) && errno == EINTR);
	*ret = (struct handshake){ .outcome = NO_COMMON_SUITE };
	if (SSL_get_peer_cert_chain(ssl) != NULL) {
		ret->outcome = CLIENT_REFUSED;
		ret->trusted = SSL_get_verify_result(ssl) == X509_V_OK;
	}
	if (error == SSL_ERROR_NONE) {
		ret->outcome = COMPLETE;
		SSL_shutdown(ssl);
	}
	SSL_free(ssl);
	if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
		return err_new(ERR_TIMEOUT, "no answer within %d s", TIMEOUT_S);
	return NULL;
}

static struct err *try_suites(const struct ip *ip, uint16_t port, const char *ca_file,
			      const char *suites, struct handshake *ret)
{
	const struct timeval timeout = { .tv_sec = TIMEOUT_S };
	struct sockaddr_storage to;
	const socklen_t len = ip_to_socket(ip, port, &to);
	scoped_fd fd = socket(to.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	SSL_CTX *context;
	struct err *e;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) != 0 ||
	    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) != 0 ||
	    TEMP_FAILURE_RETRY(connect(fd, (struct sockaddr *)&to, len)) != 0)
		return err_errno(errno, "cannot connect");
	context = SSL_CTX_new(TLS_client_method());
	ASSERT(context != NULL);
	SSL_CTX_set_max_proto_version(context, TLS1_2_VERSION);
	if (SSL_CTX_load_verify_file(context, ca_file) != 1)
		e = err_new(ERR_IO, "cannot read '%s'", ca_file);
	else if (SSL_CTX_set_cipher_list(context, suites) != 1)
		e = err_new(ERR_UNAVAILABLE, "OpenSSL has none of the cipher suites %s", suites);
	else
		e = shake_hands(context, fd, ret);
	SSL_CTX_free(context);
	ERR_clear_error();
	return e;
}

struct err *tls_probe(const char *host, uint16_t port, const char *ca_file, struct tls_traits *ret)
{
	struct handshake strong = { 0 }, weak = { 0 };
	const struct handshake *best;
	struct ip ip;

	if (!ip_parse(BYTES_STR(host), &ip))
		return err_new(ERR_BAD_REQUEST, "not an IP address");
	TRY(try_suites(&ip, port, ca_file, STRONG, &strong));
	TRY(try_suites(&ip, port, ca_file, WEAK, &weak));
	best = weak.outcome > strong.outcome ? &weak : &strong;
	if (best->outcome == NO_COMMON_SUITE)
		return err_new(ERR_PROTOCOL, "no handshake with TLS 1.2");
	*ret = (struct tls_traits){ .trusted = best->trusted,
				    .demands_certificate = best->outcome == CLIENT_REFUSED,
				    .weak = weak.outcome != NO_COMMON_SUITE };
	return NULL;
}
