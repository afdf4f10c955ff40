/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The unprivileged half of a TLS server that runs in two processes: it has the certificates, and asks
 * a keeper (tls_keeper.h) for the one signature of a handshake. It serves a single connection, so a
 * process opens it once and then forks. One thread.
 */
#ifndef NET_TLS_TLS_KEYLESS_H
#define NET_TLS_TLS_KEYLESS_H

#include "net/tls/tls_keeper.h"

/* Reads the system's configuration of OpenSSL, for a process that will lose access to files. */
void tls_keyless_init(void);

struct tls_keyless;
/* Takes PEM. Client certificates are optional. */
struct err *tls_keyless_open(struct bytes chain, struct bytes authorities, const char *const *alpn,
			     struct tls_keyless **ret) MUST_CHECK;
void tls_keyless_free(struct tls_keyless *k); /* NULL is fine. After its connection has ended. */

/* Appends the signature. May block. False fails the handshake. */
typedef bool tls_sign_fn(void *data, const struct tls_signing *request, struct buf *out);
/* Once. Returns the context for the connection, borrowed. */
struct tls *tls_keyless_begin(struct tls_keyless *k, const char *nonce, tls_sign_fn *sign,
			      void *data);
/* After the handshake with a client that has a certificate: the proof for tls_keeper_verify. */
struct bytes tls_keyless_transcript(const struct tls_keyless *k);

#endif
