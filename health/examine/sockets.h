/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the kernel's tables of sockets, such as /proc/net/tcp6. Pure. */
#ifndef HEALTH_EXAMINE_SOCKETS_H
#define HEALTH_EXAMINE_SOCKETS_H

#include "api/machinery/value.h"

#define SOCKETS_MAX 48

/*
 * Appends {kind, address, port}. The kind is "TCP" or "UDP" for a socket that waits for clients, or
 * "unanswered" for the peer of a connection whose SYN has been repeated. False: they are too many.
 */
bool sockets_parse(struct arena *a, struct bytes table, bool is_udp, struct value *list);

#endif
