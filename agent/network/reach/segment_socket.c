/* SPDX-License-Identifier: Apache-2.0 */
/* io: raw sockets (raw(7)). Segments are rare, so each has a socket of its own. */
#include "agent/network/reach/segment_socket.h"

#include <errno.h>
#include <netinet/in.h>

struct err *segment_send(const struct segment *s)
{
	const int priority = SEGMENT_PRIORITY;
	uint8_t packet[SEGMENT_BYTES_MAX];
	const size_t len = segment_write(s, packet);
	struct sockaddr_storage to;
	const socklen_t to_len = ip_to_socket(&s->ends.to, 0, &to);
	scoped_fd fd = socket(to.ss_family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_RAW);

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority)) != 0)
		return err_errno(errno, "cannot open a raw socket");
	if (sendto(fd, packet, len, 0, (const struct sockaddr *)&to, to_len) < 0)
		return err_errno(errno, "cannot send a TCP segment");
	return NULL;
}

struct err *segment_challenge(const struct tcp_ends *ends, uint32_t sequence)
{
	return segment_send(
		&(struct segment){ .ends = *ends, .sequence = sequence, .flags = SEGMENT_SYN });
}
