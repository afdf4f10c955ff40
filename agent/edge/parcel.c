/* SPDX-License-Identifier: Apache-2.0 */
/* io: passes descriptors by SCM_RIGHTS. An incomplete message is an error, and leaves none open. */
#include "agent/edge/parcel.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

union control {
	struct cmsghdr header;
	char space[CMSG_SPACE(PARCEL_FDS_MAX * sizeof(int))];
};

struct err *parcel_send(int fd, const struct parcel *p)
{
	const size_t bytes = p->count * sizeof(int);
	uint64_t number = p->number;
	struct iovec part = { &number, sizeof(number) };
	union control control = { .space = { 0 } };
	const struct msghdr message = { .msg_iov = &part,
					.msg_iovlen = 1,
					.msg_control = &control,
					.msg_controllen = bytes > 0 ? CMSG_SPACE(bytes) : 0 };

	control.header.cmsg_len = CMSG_LEN(bytes);
	control.header.cmsg_level = SOL_SOCKET;
	control.header.cmsg_type = SCM_RIGHTS;
	memcpy(control.space + CMSG_LEN(0), p->fds, bytes);
	if (sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return err_errno(errno, "cannot send descriptors");
	return NULL;
}

struct err *parcel_receive(int fd, int timeout_ms, struct parcel *ret)
{
	struct pollfd ready = { .fd = fd, .events = POLLIN };
	struct iovec part = { &ret->number, sizeof(ret->number) };
	union control control = { .space = { 0 } };
	struct msghdr message = { .msg_iov = &part,
				  .msg_iovlen = 1,
				  .msg_control = &control,
				  .msg_controllen = CMSG_LEN(sizeof(ret->fds)) };
	ssize_t n;

	ret->count = 0;
	if (TEMP_FAILURE_RETRY(poll(&ready, 1, timeout_ms)) == 0)
		return err_new(ERR_TIMEOUT, "no descriptors came within %d ms", timeout_ms);
	n = recvmsg(fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	if (n <= 0)
		return err_new(ERR_CLOSED, "the other process has closed its socket");
	if (message.msg_controllen > 0) {
		ret->count = (control.header.cmsg_len - CMSG_LEN(0)) / sizeof(int);
		memcpy(ret->fds, control.space + CMSG_LEN(0), ret->count * sizeof(int));
	}
	if (n == sizeof(ret->number) && (message.msg_flags & MSG_CTRUNC) == 0)
		return NULL;
	parcel_deinit(ret);
	return err_new(ERR_PROTOCOL, "a message with descriptors is incomplete");
}

void parcel_deinit(struct parcel *p)
{
	while (p->count > 0)
		close(p->fds[--p->count]);
}
