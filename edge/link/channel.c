/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: frames messages, each behind its length in 32 bits.
 *
 * A socket is attached to the first byte of its message. So it has arrived when the message is
 * complete, and sockets are taken in the order of their messages. After any error the channel is of no
 * further use.
 */
#include "edge/link/channel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "base/array.h"

/* This bounds the work that a confined process can give to one turn of the agent's loop. */
#define READ_BYTES 4096
/* The other end takes a socket's buffer at once, so that tables and pings keep up with a flood of queries. */
#define DOWN_READS 64

union control {
	struct cmsghdr header;
	char space[CMSG_SPACE(sizeof(int))];
};

void edge_channel_init(struct edge_channel *c, int fd, bool is_agent, uint64_t accepts)
{
	*c = (struct edge_channel){ .fd = fd, .is_agent = is_agent, .accepts = accepts };
}

void edge_channel_deinit(struct edge_channel *c)
{
	if (c->fd >= 0)
		close(c->fd);
	for (size_t i = 0; i < c->parcel_count; i++)
		close(c->parcels[i].fd);
	free(c->parcels);
	buf_deinit(&c->in);
	buf_deinit(&c->out);
	*c = (struct edge_channel){ .fd = -1 };
}

static void push_parcel(struct edge_channel *c, int fd, size_t offset)
{
	ARRAY_RESIZE(c->parcels, c->parcel_count + 1);
	c->parcels[c->parcel_count++] = (struct edge_parcel){ fd, offset };
}

static int pop_parcel(struct edge_channel *c)
{
	const int fd = c->parcels[0].fd;

	c->parcel_count--;
	memmove(c->parcels, c->parcels + 1, c->parcel_count * sizeof(*c->parcels));
	return fd;
}

/* ---- output ---- */

struct err *edge_channel_queue(struct edge_channel *c, const struct edge_message *m)
{
	const size_t start = c->out.len;
	uint32_t len = 0;

	if (edge_type_has_socket(m->type)) {
		const int copy = fcntl(m->fd, F_DUPFD_CLOEXEC, 0);

		ASSERT(c->is_agent);
		if (copy < 0)
			return err_errno(errno, "cannot copy a socket");
		push_parcel(c, copy, start);
	}
	buf_add(&c->out, &len, sizeof(len));
	edge_message_write(m, &c->out);
	len = (uint32_t)(c->out.len - start - sizeof(len));
	memcpy(c->out.data + start, &len, sizeof(len));
	return NULL;
}

size_t edge_channel_pending(const struct edge_channel *c)
{
	return c->out.len - c->out_sent;
}

/* Sends the output up to the next message with a socket, or that message with it. As send(2). */
static ssize_t send_part(struct edge_channel *c)
{
	const size_t parcels = c->is_agent ? c->parcel_count : 0;
	const bool has_socket = parcels > 0 && c->parcels[0].offset == c->out_sent;
	const size_t next = has_socket ? 1 : 0;
	const size_t end = next < parcels ? c->parcels[next].offset : c->out.len;
	struct iovec part = { c->out.data + c->out_sent, end - c->out_sent };
	struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };
	union control control = { .space = { 0 } };
	ssize_t n;

	if (has_socket) {
		control.header.cmsg_len = CMSG_LEN(sizeof(int));
		control.header.cmsg_level = SOL_SOCKET;
		control.header.cmsg_type = SCM_RIGHTS;
		memcpy(control.space + CMSG_LEN(0), &c->parcels[0].fd, sizeof(int));
		message.msg_control = &control;
		message.msg_controllen = sizeof(control);
	}
	n = sendmsg(c->fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (n > 0 && has_socket)
		close(pop_parcel(c));
	return n;
}

struct err *edge_channel_flush(struct edge_channel *c)
{
	while (edge_channel_pending(c) > 0) {
		const ssize_t n = send_part(c);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return NULL;
		if (n < 0 && (errno == EPIPE || errno == ECONNRESET))
			return err_new(ERR_CLOSED, "the other process has closed its channel");
		if (n < 0)
			return err_errno(errno, "cannot write to the other process");
		c->out_sent += (size_t)n;
	}
	buf_deinit(&c->out);
	c->out_sent = 0;
	return NULL;
}

/* ---- input ---- */

static struct err *read_part(struct edge_channel *c, size_t *ret_len)
{
	uint8_t bytes[READ_BYTES];
	struct iovec part = { bytes, sizeof(bytes) };
	struct msghdr message = { .msg_iov = &part, .msg_iovlen = 1 };
	union control control;
	ssize_t n;
	int fd;

	*ret_len = 0;
	if (!c->is_agent) {
		message.msg_control = &control;
		message.msg_controllen = sizeof(control);
	}
	n = recvmsg(c->fd, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return NULL;
	if (n == 0 || (n < 0 && errno == ECONNRESET))
		return err_new(ERR_CLOSED, "the other process has closed its channel");
	if (n < 0)
		return err_errno(errno, "cannot read from the other process");
	if ((message.msg_flags & MSG_CTRUNC) != 0)
		return err_new(ERR_PROTOCOL,
			       "the other process sent a socket that cannot be taken");
	if (message.msg_controllen > 0) {
		memcpy(&fd, control.space + CMSG_LEN(0), sizeof(fd));
		push_parcel(c, fd, 0);
	}
	if (c->in_taken > 0)
		buf_consume(&c->in, c->in_taken);
	c->in_taken = 0;
	buf_add(&c->in, bytes, (size_t)n);
	*ret_len = (size_t)n;
	return NULL;
}

struct err *edge_channel_fill(struct edge_channel *c)
{
	const size_t reads = c->is_agent ? 1 : DOWN_READS;
	size_t len = READ_BYTES;

	for (size_t i = 0; i < reads && len == READ_BYTES; i++)
		TRY(read_part(c, &len));
	return NULL;
}

struct err *edge_channel_take(struct edge_channel *c, struct arena *a, struct edge_message *ret,
			      bool *ret_found)
{
	const size_t left = c->in.len - c->in_taken;
	uint32_t len;

	*ret_found = false;
	if (left < sizeof(len))
		return NULL;
	memcpy(&len, c->in.data + c->in_taken, sizeof(len));
	if (len > (c->is_agent ? EDGE_UP_BYTES : EDGE_DOWN_BYTES))
		return err_new(ERR_TOO_LARGE, "the other process sent %u bytes at once", len);
	if (left - sizeof(len) < len)
		return NULL;
	TRY(edge_message_read(a, BYTES(c->in.data + c->in_taken + sizeof(len), len), c->accepts,
			      ret));
	c->in_taken += sizeof(len) + len;
	if (c->in_taken == c->in.len) {
		buf_deinit(&c->in);
		c->in_taken = 0;
	}
	if (edge_type_has_socket(ret->type)) {
		if (c->is_agent || c->parcel_count == 0)
			return err_new(ERR_PROTOCOL, "a message lacks its socket");
		ret->fd = pop_parcel(c);
	}
	*ret_found = true;
	return NULL;
}

/* ---- blocking calls ---- */

static struct err *wait_for(const struct edge_channel *c, short events)
{
	struct pollfd wanted = { .fd = c->fd, .events = events };

	ASSERT(!c->is_agent);
	if (poll(&wanted, 1, -1) < 0 && errno != EINTR)
		return err_errno(errno, "cannot wait for the agent");
	return NULL;
}

struct err *edge_channel_send(struct edge_channel *c, const struct edge_message *m)
{
	TRY(edge_channel_queue(c, m));
	TRY(edge_channel_flush(c));
	while (edge_channel_pending(c) > 0) {
		TRY(wait_for(c, POLLOUT));
		TRY(edge_channel_flush(c));
	}
	return NULL;
}

struct err *edge_channel_wait(struct edge_channel *c, struct arena *a, struct edge_message *ret)
{
	bool found;

	TRY(edge_channel_take(c, a, ret, &found));
	while (!found) {
		TRY(wait_for(c, POLLIN));
		TRY(edge_channel_fill(c));
		TRY(edge_channel_take(c, a, ret, &found));
	}
	return NULL;
}
