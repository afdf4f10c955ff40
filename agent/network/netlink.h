/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the kernel's state and notifications by netlink. Changes are made by iproute2 and
 * libnftables. Any thread; a socket belongs to one. */
#ifndef AGENT_NETWORK_NETLINK_H
#define AGENT_NETWORK_NETLINK_H

#include "base/mem.h"

/* `body` is what follows the header of the message; borrowed for the call. */
typedef void netlink_fn(void *data, uint16_t type, struct bytes body);

/* Opens a non-blocking socket. protocol: NETLINK_ROUTE or NETLINK_NETFILTER. */
struct err *netlink_open(int protocol, int *ret_fd) MUST_CHECK;
/* Begins or ends the notifications of a multicast group. */
struct err *netlink_subscribe(int fd, unsigned group, bool on) MUST_CHECK;

enum netlink_read { NETLINK_NOTHING, NETLINK_ALL, NETLINK_SOME_LOST };
/* Calls fn, which may be NULL, for the notifications that are waiting. */
enum netlink_read netlink_read(int fd, netlink_fn *fn, void *data);
/* Sends a request on a socket of its own and calls fn for each answer. The kernel answers at once.
 * dump: asks for all objects. */
struct err *netlink_request(int protocol, uint16_t type, bool dump, struct bytes body,
			    netlink_fn *fn, void *data) MUST_CHECK;

/* The value of an attribute of a body that begins with `header_bytes` of a struct; empty if absent. */
struct bytes netlink_attribute(struct bytes body, size_t header_bytes, uint16_t type);
/* The same as a number in the byte order of the message; 0 if absent. */
uint32_t netlink_u32(struct bytes body, size_t header_bytes, uint16_t type);
/* The same as text, without the final NUL. */
struct bytes netlink_text(struct bytes body, size_t header_bytes, uint16_t type);

#endif
