/* SPDX-License-Identifier: Apache-2.0 */
/* Sockets that one process opens and another one serves. */
#ifndef NET_CONN_HANDOVER_H
#define NET_CONN_HANDOVER_H

#include "base/ip.h"
#include "net/conn/conn_peer_id.h"

/* Binds and listens as listener_open does, but accepts nothing. Uses `address` and `freebind`. */
struct err *listener_bind(const struct listener_config *config, int *ret_fd) MUST_CHECK;
/* The address for a listener that takes ownership of such a socket. address_parse never yields one. */
struct address address_of_descriptor(int fd);

/* Serves TLS on a TCP socket that was accepted elsewhere. Takes ownership of fd, also on error. */
struct err *conn_adopt_accepted(struct loop *loop, int fd, struct tls *tls,
				const struct conn_ops *ops, void *data,
				struct conn **ret_conn) MUST_CHECK;

/* The client behind a local connection, on which another process relays its plain text. */
struct conn_origin {
	struct ip ip;
	uint16_t port;
	struct tls_peer peer;
	struct tls_peer_id peer_id;
	/* Called after on_close, with its error, whoever owns the connection by then. */
	void (*on_gone)(struct conn_origin *origin, const struct err *e);
};
/* conn_peer, conn_remote and conn_source then describe that client. Borrows `origin` until on_gone. */
void conn_set_origin(struct conn *conn, struct conn_origin *origin);
struct conn_origin *conn_get_origin(const struct conn *conn); /* NULL: it has none. */
/* What conn_source would be for a client with this address. */
uint64_t conn_source_of(const struct ip *ip);
/* For the metrics of this process, when another one accepts and makes handshakes on its behalf. */
void conn_count_accepted(void);
void conn_count_failed_handshake(void);

#endif
