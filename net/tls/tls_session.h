/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One TLS connection over borrowed buffers, for net/conn*.c: ciphertext in, ciphertext out, no
 * sockets and no memory of its own for either. All calls on the thread of the connection.
 *
 * `in` is input from the socket; a call consumes what it needs and keeps a partial record. Records
 * for the peer are appended to `out`; the caller sends them in this order, also after an error (a
 * failed handshake appends an alert).
 */
#ifndef NET_TLS_TLS_SESSION_H
#define NET_TLS_TLS_SESSION_H

#include "net/tls/tls.h"

struct tls_session;

enum tls_status {
	TLS_OK,     /* Handshake: done. Read: the buffer is full, there may be more. */
	TLS_AGAIN,  /* More input is needed. */
	TLS_EOF,    /* Read: the peer sent close_notify. */
	TLS_FAILED, /* *ret_err has the reason; the session is of no further use. */
};

/*
 * A session under the files that `tls` has at this moment. Client: server_name (DNS name or IP
 * address) is what the certificate must be good for; NULL: any name. The session holds a reference
 * of `tls`.
 */
struct err *tls_session_new(struct tls *tls, const char *server_name,
			    struct tls_session **ret) MUST_CHECK;
void tls_session_free(struct tls_session *s); /* NULL is fine. */

/* Continues the handshake; the client's first call needs no input. After TLS_OK peer and ALPN
 * are known. */
enum tls_status tls_session_handshake(struct tls_session *s, struct bytes *in, struct buf *out,
				      struct err **ret_err);

/* Decrypts as much as possible into p[cap]. *ret_len is set with every status: data before an
 * EOF or an error is delivered first. */
enum tls_status tls_session_read(struct tls_session *s, struct bytes *in, struct buf *out,
				 uint8_t *p, size_t cap, size_t *ret_len, struct err **ret_err);

/* Encrypts all of `plain`. After the handshake. */
struct err *tls_session_write(struct tls_session *s, struct bytes plain,
			      struct buf *out) MUST_CHECK;

bool tls_session_resumed(const struct tls_session *s); /* After the handshake. */

/* Appends close_notify, once. */
void tls_session_end(struct tls_session *s, struct buf *out);

const struct tls_peer *
tls_session_peer(const struct tls_session *s);                /* Lives as long as the session. */
const char *tls_session_peer_id(const struct tls_session *s); /* Of a client; "" if none. */
const char *tls_session_alpn(const struct tls_session *s);    /* "" if none. */

#endif
