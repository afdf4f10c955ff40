/* SPDX-License-Identifier: Apache-2.0 */
/* CAs and revocation lists by which a server verifies clients. Any thread. */
#ifndef NET_TLS_TLS_CLIENTS_H
#define NET_TLS_TLS_CLIENTS_H

#include "base/err.h"
#include "base/mem.h"

/* Check PEM with at least one certificate or revocation list, and append it to `out` without other content. */
struct err *tls_authorities_write(struct bytes certs, struct buf *out) MUST_CHECK;
struct err *tls_revocations_write(struct bytes lists, struct buf *out) MUST_CHECK;

#endif
