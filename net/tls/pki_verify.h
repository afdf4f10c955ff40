/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies a certificate that did not come from a TLS handshake. Reads a file; any thread. */
#ifndef NET_TLS_PKI_VERIFY_H
#define NET_TLS_PKI_VERIFY_H

#include "net/tls/pki.h"

/*
 * Checks that `chain` (PEM) begins with a client certificate of a CA in ca_file, and that its key has
 * signed `request` (PKCS#10 as PEM). Ignores all validity periods. *ret has no fingerprint.
 */
struct err *pki_verify_holder(const char *ca_file, struct bytes chain, struct bytes request,
			      struct arena *a, struct pki_names *ret) MUST_CHECK;

/* Whether a server's chain (PEM) leads to one of these CAs. Ignores names and dates. */
bool pki_trusts_server(const char *ca_file, struct bytes chain);

#endif
