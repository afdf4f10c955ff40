/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out how a TLS server is set up, by handshakes without a client certificate. Blocks. */
#ifndef NET_TLS_TLS_PROBE_H
#define NET_TLS_TLS_PROBE_H

#include "base/mem.h"

struct tls_traits {
	bool trusted; /* Its certificate is valid now, and from the CA. */
	bool demands_certificate;
	bool weak; /* It accepts a cipher suite without ECDHE, or without AES-GCM or ChaCha20. */
};
/* `host` is an IP address. The caller ignores SIGPIPE. */
struct err *tls_probe(const char *host, uint16_t port, const char *ca_file,
		      struct tls_traits *ret) MUST_CHECK;

#endif
