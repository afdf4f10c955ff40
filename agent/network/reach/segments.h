/* SPDX-License-Identifier: Apache-2.0 */
/* IP packets with a TCP header and no data. Pure. */
#ifndef AGENT_NETWORK_REACH_SEGMENTS_H
#define AGENT_NETWORK_REACH_SEGMENTS_H

#include "base/ip.h"

#define SEGMENT_BYTES_MAX 60

enum segment_flag { SEGMENT_SYN = 2, SEGMENT_RST = 4, SEGMENT_ACK = 16 };

/* Has no padding, so that it can be the key of a map. */
struct tcp_ends {
	struct ip from, to;
	uint16_t from_port, to_port;
};

struct segment {
	struct tcp_ends ends; /* Ports of 0: the packet is not TCP. */
	uint32_t sequence, acknowledgment;
	uint8_t flags;
};

static inline struct tcp_ends tcp_ends_reverse(const struct tcp_ends *e)
{
	return (struct tcp_ends){ e->to, e->from, e->to_port, e->from_port };
}

/* Reads the beginning of any IP packet. False if even its addresses are missing. */
bool segment_parse(struct bytes packet, struct segment *ret);
/* Returns the length. */
size_t segment_write(const struct segment *s, uint8_t packet[SEGMENT_BYTES_MAX]);

#endif
