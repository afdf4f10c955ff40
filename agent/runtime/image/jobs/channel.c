/* SPDX-License-Identifier: Apache-2.0 */
/* io: messages on a stream socket: type, length, body. */
#include "agent/runtime/image/jobs/channel.h"

#include <errno.h>
#include <sys/socket.h>

#include "agent/runtime/image/jobs/messages.h"
#include "base/os/system_clock.h"

#define CANCEL_CHECK_MS 100

struct header {
	uint32_t type, len;
};

struct err *channel_poll(const struct channel *c, struct pollfd *fds, size_t count)
{
	const int timeout_ms = c->cancel != NULL || c->deadline_ms != 0 ? CANCEL_CHECK_MS : -1;

	while (c->cancel == NULL || !__atomic_load_n(c->cancel, __ATOMIC_RELAXED)) {
		int n = poll(fds, count, timeout_ms);

		if (n > 0)
			return NULL;
		if (n < 0 && errno != EINTR)
			return err_errno(errno, "cannot wait for a parser of images");
		if (c->deadline_ms != 0 && system_monotonic_ms() > c->deadline_ms)
			return err_new(ERR_IO, "a parser of images does not answer");
	}
	return err_new(ERR_CANCELED, "canceled");
}

static struct err *transfer_bytes(const struct channel *c, short direction, void *data, size_t len)
{
	for (uint8_t *at = data; len > 0;) {
		ssize_t n;

		TRY(channel_poll(c, &(struct pollfd){ .fd = c->fd, .events = direction }, 1));
		n = direction == POLLIN ? recv(c->fd, at, len, MSG_DONTWAIT)
					: send(c->fd, at, len, MSG_DONTWAIT | MSG_NOSIGNAL);
		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			continue;
		if (n <= 0)
			return err_new(ERR_IO, "a parser of images has ended unexpectedly");
		at += n;
		len -= (size_t)n;
	}
	return NULL;
}

struct err *channel_send(struct channel *c, enum channel_type type, struct bytes body)
{
	struct header h = { type, (uint32_t)body.len };

	TRY(transfer_bytes(c, POLLOUT, &h, sizeof(h)));
	return transfer_bytes(c, POLLOUT, (void *)body.data, body.len);
}

static struct err *read_failure(const struct channel *c)
{
	scoped_arena a = { 0 };
	struct err *e = NULL;

	message_error(&(struct fields){ .a = &a, .in = buf_bytes(&c->body) }, &e);
	return e != NULL ? e : err_new(ERR_PROTOCOL, "a parser of images failed without a reason");
}

struct err *channel_receive(struct channel *c)
{
	struct header h = { 0 };

	buf_reset(&c->body);
	TRY(transfer_bytes(c, POLLIN, &h, sizeof(h)));
	if (h.len > CHANNEL_BODY_MAX)
		return err_new(ERR_TOO_LARGE, "a parser of images sent %u bytes at once", h.len);
	TRY(transfer_bytes(c, POLLIN, buf_reserve(&c->body, h.len + 1), h.len));
	c->body.len = h.len;
	c->type = h.type;
	return h.type == CHANNEL_FAILED ? read_failure(c) : NULL;
}

struct err *channel_check(const struct channel *c, enum channel_type type)
{
	if (c->type != type)
		return err_new(ERR_PROTOCOL, "a parser of images sent an unexpected message");
	return NULL;
}

struct err *channel_expect(struct channel *c, enum channel_type type)
{
	TRY(channel_receive(c));
	return channel_check(c, type);
}
