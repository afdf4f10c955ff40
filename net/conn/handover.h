/* SPDX-License-Identifier: Apache-2.0 */
/* Sockets that one process opens and another one serves. */
#ifndef NET_CONN_HANDOVER_H
#define NET_CONN_HANDOVER_H

#include "net/conn/conn.h"

/* Binds and listens as listener_open does, but accepts nothing. Uses `address` and `freebind`. */
struct err *listener_bind(const struct listener_config *config, int *ret_fd) MUST_CHECK;
/* The address for a listener that takes ownership of such a socket. address_parse never yields one. */
struct address address_of_descriptor(int fd);

#endif
