/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the keeper of a key (tls_keeper.h) reads of a handshake that another process makes. Pure; accepts
 * arbitrary bytes. Results refer to the input.
 */
#ifndef NET_TLS_TLS_TRANSCRIPT_H
#define NET_TLS_TLS_TRANSCRIPT_H

#include "base/mem.h"

#define TLS_CHAIN_MAX 10 /* Certificates of one side. */

/*
 * True if this is what a server signs in TLS 1.3 (RFC 8446, 4.4.3) or with ECDHE in TLS 1.2 (RFC 8422,
 * 5.4). Nothing that a client signs has either form.
 */
bool tls_is_server_statement(struct bytes text);

struct tls_chain {
	struct bytes certificates[TLS_CHAIN_MAX]; /* DER, its own first. */
	size_t count;                             /* At least 1. */
};
struct tls_transcript {
	size_t hash_bytes; /* Of the cipher suite in TLS 1.3: 32 or 48. 0: TLS 1.2. */
	/* TLS 1.3: the first ClientHello, if the server asked for another. It precedes `signed_part`. */
	struct bytes retried_hello;
	struct bytes signed_part; /* The messages before the client's CertificateVerify. */
	struct bytes request;     /* The body of the CertificateRequest. */
	struct tls_chain server, client;
	uint16_t scheme;
	struct bytes signature;
};
/* False unless `in` is the messages of a full handshake, up to the client's CertificateVerify. */
bool tls_transcript_read(struct bytes in, struct tls_transcript *ret);

#endif
