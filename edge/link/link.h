/* SPDX-License-Identifier: Apache-2.0 */
/* A channel on an event loop. Loop's thread; no callback inside a call. */
#ifndef EDGE_LINK_LINK_H
#define EDGE_LINK_LINK_H

#include "edge/link/channel.h"
#include "net/loop/loop_process.h"

struct edge_link {
	/* Set by the owner. Both may close the link, but only on_broken may free it. */
	void (*on_message)(struct edge_link *l, const struct edge_message *m);
	/* The link has been closed, because the other end was or sent something invalid. */
	void (*on_broken)(struct edge_link *l, const struct err *e);
	struct edge_channel channel;
	/* Private. */
	struct loop *loop;
	struct loop_fd_watch watch;
	struct loop_later flush;
	struct loop_timer retry;
	struct err *error; /* For on_broken. */
};

/* Takes ownership of fd. A failure is reported to on_broken. */
void edge_link_open(struct edge_link *l, struct loop *loop, int fd, bool is_agent,
		    uint64_t accepts);
bool edge_link_is_open(const struct edge_link *l); /* False for a zeroed struct. */
/* Copies the message, and sends it at the end of the turn. Does nothing unless the link is open. */
void edge_link_send(struct edge_link *l, const struct edge_message *m);
/* Sends what the kernel takes at once, and closes. No callback follows. Idempotent. */
void edge_link_close(struct edge_link *l);

#endif
