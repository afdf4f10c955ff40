/* SPDX-License-Identifier: Apache-2.0 */
/* io: netlink sockets (netlink(7)). Messages of other senders than the kernel are dropped. */
#include "agent/network/netlink.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sys/socket.h>

#include "base/file.h"

#define DATAGRAM_BYTES 32768 /* The largest that the kernel makes for a dump. */
/* Ends the reading of notifications that arrive faster than they are read. */
#define DATAGRAMS_MAX 4096

struct err *netlink_open(int protocol, int *ret_fd)
{
	const struct sockaddr_nl any = { .nl_family = AF_NETLINK };
	scoped_fd fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&any, sizeof(any)) != 0)
		return err_errno(errno, "cannot open a netlink socket");
	*ret_fd = fd;
	fd = -1;
	return NULL;
}

struct err *netlink_subscribe(int fd, unsigned group, bool on)
{
	if (setsockopt(fd, SOL_NETLINK, on ? NETLINK_ADD_MEMBERSHIP : NETLINK_DROP_MEMBERSHIP,
		       &group, sizeof(group)) != 0)
		return err_errno(errno, "cannot subscribe to netlink group %u", group);
	return NULL;
}

/* Handles one datagram. Returns 0 or an errno value, which may be that of the kernel's answer. */
static int receive_datagram(int fd, netlink_fn *fn, void *data, bool *ret_done)
{
	uint8_t datagram[DATAGRAM_BYTES];
	struct sockaddr_nl from = { 0 };
	socklen_t from_len = sizeof(from);
	ssize_t n = recvfrom(fd, datagram, sizeof(datagram), MSG_TRUNC, (struct sockaddr *)&from,
			     &from_len);
	struct nlmsghdr h;

	if (n < 0 || (size_t)n > sizeof(datagram))
		return n < 0 ? errno : ENOBUFS;
	for (size_t at = 0; from.nl_pid == 0 && at + sizeof(h) <= (size_t)n;
	     at += NLMSG_ALIGN(h.nlmsg_len)) {
		struct bytes body;
		int status = 0;

		memcpy(&h, datagram + at, sizeof(h));
		if (h.nlmsg_len < sizeof(h) || h.nlmsg_len > (size_t)n - at)
			return EBADMSG;
		body = BYTES(datagram + at + sizeof(h), h.nlmsg_len - sizeof(h));
		if (h.nlmsg_type == NLMSG_DONE || h.nlmsg_type == NLMSG_ERROR) {
			memcpy(&status, body.data, min(body.len, sizeof(status)));
			*ret_done = true;
			return -status;
		}
		if (fn != NULL)
			fn(data, h.nlmsg_type, body);
	}
	return 0;
}

enum netlink_read netlink_read(int fd, netlink_fn *fn, void *data)
{
	enum netlink_read result = NETLINK_NOTHING;
	bool done;

	for (int i = 0; i < DATAGRAMS_MAX; i++) {
		int eno = receive_datagram(fd, fn, data, &done);

		if (eno == EAGAIN)
			return result;
		if (result != NETLINK_SOME_LOST)
			result = eno == 0 ? NETLINK_ALL : NETLINK_SOME_LOST;
	}
	return NETLINK_SOME_LOST;
}

struct err *netlink_request(int protocol, uint16_t type, bool dump, struct bytes body,
			    netlink_fn *fn, void *data)
{
	const struct nlmsghdr h = { .nlmsg_len = (uint32_t)(sizeof(h) + body.len),
				    .nlmsg_type = type,
				    .nlmsg_flags =
					    NLM_F_REQUEST | (dump ? NLM_F_DUMP : NLM_F_ACK) };
	scoped_buf request = { 0 };
	scoped_fd fd = -1;
	bool done = false;
	int eno = 0, on = 1;

	TRY(netlink_open(protocol, &fd));
	/* The kernel then applies the fields of the body as a filter of the dump. */
	setsockopt(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	buf_add(&request, &h, sizeof(h));
	buf_add(&request, body.data, body.len);
	if (send(fd, request.data, request.len, 0) < 0)
		eno = errno;
	while (eno == 0 && !done)
		eno = receive_datagram(fd, fn, data, &done);
	return eno == 0 ? NULL : err_errno(eno, "netlink request %u failed", type);
}

struct bytes netlink_attribute(struct bytes body, size_t header_bytes, uint16_t type)
{
	struct nlattr a;

	for (size_t at = NLMSG_ALIGN(header_bytes); at + sizeof(a) <= body.len;
	     at += NLMSG_ALIGN(a.nla_len)) {
		memcpy(&a, body.data + at, sizeof(a));
		if (a.nla_len < sizeof(a) || a.nla_len > body.len - at)
			break;
		if ((a.nla_type & NLA_TYPE_MASK) == type)
			return BYTES(body.data + at + sizeof(a), a.nla_len - sizeof(a));
	}
	return BYTES("", 0);
}

uint32_t netlink_u32(struct bytes body, size_t header_bytes, uint16_t type)
{
	struct bytes value = netlink_attribute(body, header_bytes, type);
	uint32_t number = 0;

	if (value.len == sizeof(number))
		memcpy(&number, value.data, sizeof(number));
	return number;
}

struct bytes netlink_text(struct bytes body, size_t header_bytes, uint16_t type)
{
	struct bytes value = netlink_attribute(body, header_bytes, type);

	return BYTES(value.data, strnlen((const char *)value.data, value.len));
}
