/* SPDX-License-Identifier: Apache-2.0 */
/*
 * io: reads when the socket is readable, and writes at the end of a turn. While the socket is full,
 * a timer tries again.
 *
 * The agent stops reading while much of its output waits. So a process that asks without reading the
 * answers cannot fill the agent's memory; it misses its pings instead, and is replaced.
 */
#include "edge/link/link.h"

#define RETRY_MS    2
#define PAUSE_BYTES ((size_t)1024 * 1024)

static void break_link(struct edge_link *l, struct err *cause)
{
	scoped_err struct err *e = cause;

	edge_link_close(l);
	l->on_broken(l, e);
}

static struct err *deliver_messages(struct edge_link *l)
{
	bool found = true;

	TRY(edge_channel_fill(&l->channel));
	while (found && edge_link_is_open(l)) {
		scoped_arena a = { 0 };
		struct edge_message m;

		TRY(edge_channel_take(&l->channel, &a, &m, &found));
		if (found)
			l->on_message(l, &m);
	}
	return NULL;
}

static void on_readable(struct loop_fd_watch *watch)
{
	struct edge_link *l = container_of(watch, struct edge_link, watch);
	struct err *e = deliver_messages(l);

	if (e != NULL)
		break_link(l, e);
}

static struct err *flush_output(struct edge_link *l)
{
	struct err *earlier = l->error;
	size_t pending;

	l->error = NULL;
	TRY(earlier);
	TRY(edge_channel_flush(&l->channel));
	pending = edge_channel_pending(&l->channel);
	if (pending > 0)
		loop_timer_start(&l->retry, RETRY_MS);
	if (l->channel.is_agent && pending > PAUSE_BYTES)
		loop_unwatch_fd(&l->watch);
	else if (l->watch.poll == NULL)
		return loop_watch_fd(l->loop, &l->watch, l->channel.fd);
	return NULL;
}

static void on_flush(struct loop_later *later)
{
	struct edge_link *l = container_of(later, struct edge_link, flush);
	struct err *e = flush_output(l);

	if (e != NULL)
		break_link(l, e);
}

static void on_retry(struct loop_timer *timer)
{
	struct edge_link *l = container_of(timer, struct edge_link, retry);

	loop_later(l->loop, &l->flush, on_flush);
}

void edge_link_open(struct edge_link *l, struct loop *loop, int fd, bool is_agent, uint64_t accepts)
{
	ASSERT(!edge_link_is_open(l));
	l->loop = loop;
	l->watch = (struct loop_fd_watch){ .on_readable = on_readable };
	edge_channel_init(&l->channel, fd, is_agent, accepts);
	loop_timer_init(&l->retry, loop, on_retry);
	loop_later(loop, &l->flush, on_flush); /* Begins to read. */
}

bool edge_link_is_open(const struct edge_link *l)
{
	return l->loop != NULL;
}

void edge_link_send(struct edge_link *l, const struct edge_message *m)
{
	if (!edge_link_is_open(l))
		return;
	if (l->error == NULL)
		l->error = edge_channel_queue(&l->channel, m);
	loop_later(l->loop, &l->flush, on_flush);
}

void edge_link_close(struct edge_link *l)
{
	if (!edge_link_is_open(l))
		return;
	err_free(edge_channel_flush(&l->channel));
	loop_unwatch_fd(&l->watch);
	loop_later_cancel(l->loop, &l->flush);
	loop_timer_stop(&l->retry);
	edge_channel_deinit(&l->channel);
	err_free(l->error);
	l->error = NULL;
	l->loop = NULL;
}
