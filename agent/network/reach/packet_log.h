/* SPDX-License-Identifier: Apache-2.0 */
/* Receives the packets that the table tripod_reach reports. One thread. */
#ifndef AGENT_NETWORK_REACH_PACKET_LOG_H
#define AGENT_NETWORK_REACH_PACKET_LOG_H

#include "agent/network/reach/segments.h"

#define PACKET_LOG_GROUP 8474

/* `prefix` is that of the rule. */
typedef void packet_log_fn(void *data, struct bytes prefix, const struct segment *packet);

/* The descriptor is readable at most 10 ms after a packet. The caller closes it. */
struct err *packet_log_open(int *ret_fd) MUST_CHECK;
/* Packets that did not fit into the socket's buffer are lost. */
void packet_log_read(int fd, packet_log_fn *fn, void *data);

#endif
