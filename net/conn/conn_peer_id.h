/* SPDX-License-Identifier: Apache-2.0 */
/* For servers that refuse revoked certificates. */
#ifndef NET_CONN_CONN_PEER_ID_H
#define NET_CONN_CONN_PEER_ID_H

#include "net/conn/conn.h"
#include "net/tls/tls_peer_id.h"

/* Of the certificate of a server's client; "": there is none. Lives as long as the connection. */
const char *conn_peer_id(const struct conn *conn);

#endif
