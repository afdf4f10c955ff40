/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ARP for IPv4 addresses that are on no interface of the kernel, or that it does not announce
 * (RFC 826, RFC 5227). A socket is used by one thread.
 */
#ifndef NET_ARP_H
#define NET_ARP_H

#include "base/mem.h"

struct arp {
	int fd; /* Readable when a frame has arrived. -1: closed. */
	int interface_index;
	uint8_t mac[6];
};
/* Opens a packet socket on an Ethernet interface; needs CAP_NET_RAW. */
struct err *arp_open(const char *interface, struct arp *ret) MUST_CHECK;
void arp_close(struct arp *a);

struct arp_request {
	uint8_t target[4]; /* The requested address. */
	uint8_t mac[6];    /* Of the sender, */
	uint8_t sender[4]; /* and its address. */
};
enum arp_frame { ARP_NOTHING, ARP_REQUEST, ARP_REPLY };
/* Reads one frame without waiting. A reply has the same fields. */
enum arp_frame arp_read(const struct arp *a, struct arp_request *ret);
static inline bool arp_read_request(const struct arp *a, struct arp_request *ret)
{
	return arp_read(a, ret) == ARP_REQUEST;
}
/* Asks all neighbours who has the target. `sender` is an address of this interface. */
void arp_ask(const struct arp *a, const uint8_t sender[4], const uint8_t target[4]);
/* Answers that the requested address is at this interface. */
void arp_reply(const struct arp *a, const struct arp_request *request);
/* Announces to all neighbours that the address is at this interface (RFC 5227 section 3). */
void arp_announce(const struct arp *a, const uint8_t address[4]);

#endif
