/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The privileged half of a TLS server that runs in two processes, for one connection. The other half
 * (tls_keyless.h) makes the handshake and may be hostile. The keeper holds the key, signs only as a
 * server, and believes a client's identity only after it has verified the handshake itself.
 */
#ifndef NET_TLS_TLS_KEEPER_H
#define NET_TLS_TLS_KEEPER_H

#include "net/tls/tls_peer_id.h"

#define TLS_NONCE_BYTES 32 /* Hexadecimal digits. */

struct tls_signing {
	struct bytes text;
	uint16_t hash_bits; /* Of SHA-2; 0 for EdDSA. */
	bool is_pss;
};

struct tls_keeper;
/* Keeps the files that the server `tls` has at this moment. */
struct err *tls_keeper_new(struct tls *tls, struct tls_keeper **ret) MUST_CHECK;
/* Another keeper with the same files. */
struct tls_keeper *tls_keeper_copy(const struct tls_keeper *k);
void tls_keeper_free(struct tls_keeper *k); /* NULL is fine. */
/* False if there was a reload between the two. */
bool tls_keeper_has_same_files(const struct tls_keeper *a, const struct tls_keeper *b);
/* Appends PEM for tls_keyless_open. */
void tls_keeper_describe(const struct tls_keeper *k, struct buf *chain, struct buf *authorities);
/* Random, for tls_keyless_begin. */
const char *tls_keeper_nonce(const struct tls_keeper *k);

/* Appends the signature. FORBIDDEN for anything but a server's part of a handshake. */
struct err *tls_keeper_sign(const struct tls_keeper *k, const struct tls_signing *request,
			    struct buf *out) MUST_CHECK;
/*
 * UNAUTHORIZED unless the holder of a certificate of the CA has signed this handshake, and the handshake
 * has this server's certificate and this keeper's nonce. So one that was recorded earlier, or that
 * the client made with another server, proves nothing. Strings of the peer are in the arena.
 */
struct err *tls_keeper_verify(const struct tls_keeper *k, struct bytes transcript, struct arena *a,
			      struct tls_peer *ret, struct tls_peer_id *ret_id) MUST_CHECK;

#endif
