/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The id by which a certificate is revoked: a hash of its public key, common name and organizations.
 * The fingerprint would not do, since a holder can change it: if (r, s) is a valid ECDSA signature, so
 * is (r, -s). A renewal with the same key keeps the id. Any thread.
 */
#ifndef NET_TLS_TLS_PEER_ID_H
#define NET_TLS_TLS_PEER_ID_H

#include "net/tls/tls.h"

#define TLS_PEER_ID_LEN 32 /* Hexadecimal digits. */

struct tls_peer_id {
	char text[TLS_PEER_ID_LEN + 1];
};

/* Describes the first certificate of a PEM text, without verifying it. Strings are in the arena. */
struct err *tls_peer_parse(struct bytes pem, struct arena *a, struct tls_peer *ret,
			   struct tls_peer_id *ret_id) MUST_CHECK;
/* Calls `visit` with the id by which certificates name each authority of a file. */
struct err *tls_authorities_visit(const char *ca_file, void (*visit)(void *data, uint64_t id),
				  void *data) MUST_CHECK;

#endif
