/* SPDX-License-Identifier: Apache-2.0 */
/* A number and descriptors in one message on a Unix socket. Different releases exchange this format. */
#ifndef AGENT_EDGE_PARCEL_H
#define AGENT_EDGE_PARCEL_H

#include "base/mem.h"

#define PARCEL_FDS_MAX 253 /* The kernel's SCM_MAX_FD. */

struct parcel {
	uint64_t number;
	int fds[PARCEL_FDS_MAX];
	size_t count;
};
/* From an agent to its own standby, the number is the inode of the socket file, and these are the
 * descriptors. From a standby to the next agent, they are its pid and only the sockets. */
enum { PARCEL_STATE, PARCEL_LISTENER, PARCEL_FIRST_SOCKET };

/* Does not block. The sender keeps its descriptors. */
struct err *parcel_send(int fd, const struct parcel *p) MUST_CHECK;
/* TIMEOUT: nothing has come. CLOSED: nothing will. */
struct err *parcel_receive(int fd, int timeout_ms, struct parcel *ret) MUST_CHECK;
/* Closes the descriptors. Idempotent. */
void parcel_deinit(struct parcel *p);

#endif
