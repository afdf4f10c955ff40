/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Neighbour discovery for IPv6 addresses that are on no interface of the kernel (RFC 4861). A socket is
 * used by one thread. The messages themselves are pure.
 */
#ifndef NET_NDP_H
#define NET_NDP_H

#include "base/mem.h"

struct ndp {
	int fd; /* Readable when a message has arrived. -1: closed. */
	int group_fd;
	int interface_index;
	uint8_t mac[6];
};
/* Opens a packet socket on an Ethernet interface with this address; needs CAP_NET_RAW. */
struct err *ndp_open(int interface_index, const uint8_t mac[6], struct ndp *ret) MUST_CHECK;
void ndp_close(struct ndp *n);

struct ndp_solicitation {
	uint8_t target[16]; /* The requested address. */
	uint8_t sender[16]; /* All zero: the sender tests whether the address is free. */
	uint8_t mac[6];     /* Of the sender. */
};
enum ndp_message { NDP_NOTHING, NDP_SOLICITATION, NDP_ADVERTISEMENT };
/* Reads one message without waiting. An advertisement has the same fields. */
enum ndp_message ndp_read(const struct ndp *n, struct ndp_solicitation *ret);
static inline bool ndp_read_solicitation(const struct ndp *n, struct ndp_solicitation *ret)
{
	return ndp_read(n, ret) == NDP_SOLICITATION;
}
/* Asks who has the target. `sender` is an address of this interface. */
void ndp_ask(const struct ndp *n, const uint8_t sender[16], const uint8_t target[16]);
/* Answers that the requested address is at this interface. */
void ndp_reply(const struct ndp *n, const struct ndp_solicitation *s);
/* Announces to all neighbours that the address is at this interface (RFC 4861, 7.2.6), and receives
 * their solicitations for it from now on. */
void ndp_announce(struct ndp *n, const uint8_t address[16]);

/* ---- messages, with their IPv6 header ---- */

#define NDP_ADVERTISEMENT_BYTES 72
/* Returns false if the packet is no valid solicitation. Does not set ret->mac. */
bool ndp_parse_solicitation(struct bytes packet, struct ndp_solicitation *ret);
/* to: all zero for all neighbours. */
void ndp_write_advertisement(const uint8_t address[16], const uint8_t to[16], const uint8_t mac[6],
			     uint8_t ret[NDP_ADVERTISEMENT_BYTES]);

#endif
