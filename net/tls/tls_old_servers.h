/* SPDX-License-Identifier: Apache-2.0 */
/* For probes and hooks, which have to reach every server that kubelet's client accepts. */
#ifndef NET_TLS_TLS_OLD_SERVERS_H
#define NET_TLS_TLS_OLD_SERVERS_H

#include "net/tls/tls.h"

/* Also accepts AES-CBC, RSA keys of 1,024 bits, and servers without RFC 5746. Only for a client with
 * any_peer, before its first connection. tls_reload undoes it. */
void tls_allow_old_servers(struct tls *tls);

#endif
