/* SPDX-License-Identifier: Apache-2.0 */
/* Sends TCP segments in the name of one end of a connection that passes this node. Any thread. */
#ifndef AGENT_NETWORK_REACH_SEGMENT_SOCKET_H
#define AGENT_NETWORK_REACH_SEGMENT_SOCKET_H

#include "agent/network/reach/segments.h"

/* The table tripod_reach keeps packets with this priority from connection tracking, which would take them
 * for another connection and change a port. Other programs route by marks, but not by priorities. */
#define SEGMENT_PRIORITY 0x74700001

struct err *segment_send(const struct segment *s) MUST_CHECK;
/* Sends a SYN, which the open connection at `ends->to` answers with an ACK that has its sequence numbers
 * (RFC 5961, 4.2). Stateful firewalls pass a SYN, unlike an ACK with wrong numbers. */
struct err *segment_challenge(const struct tcp_ends *ends, uint32_t sequence) MUST_CHECK;

#endif
