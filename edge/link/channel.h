/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One end of a Unix stream socket that carries messages. Only edge_channel_send and _wait block.
 * Sockets travel down only: the agent's end lets the kernel discard any that come up.
 */
#ifndef EDGE_LINK_CHANNEL_H
#define EDGE_LINK_CHANNEL_H

#include "edge/link/messages.h"

#define EDGE_UP_BYTES   ((size_t)128 * 1024) /* The longest message to the agent, */
#define EDGE_DOWN_BYTES ((size_t)64 << 20)   /* and from it. */

struct edge_channel {
	int fd;           /* -1 = closed. */
	bool is_agent;    /* This is the agent's end. */
	uint64_t accepts; /* The set of types. May change between messages. */
	/* Private. */
	struct buf in, out;
	size_t in_taken, out_sent;
	/* Those to send, each with the place of its message in `out`; or else those received. */
	struct edge_parcel {
		int fd;
		size_t offset;
	} * parcels;
	size_t parcel_count;
};

/* Takes ownership of fd. */
void edge_channel_init(struct edge_channel *c, int fd, bool is_agent, uint64_t accepts);
void edge_channel_deinit(struct edge_channel *c); /* Idempotent. */

struct err *edge_channel_queue(struct edge_channel *c, const struct edge_message *m) MUST_CHECK;
/* Sends as much as the kernel takes. */
struct err *edge_channel_flush(struct edge_channel *c) MUST_CHECK;
size_t edge_channel_pending(const struct edge_channel *c);

/* Reads a bounded part of the input, if there is any. CLOSED: the other end is, and untaken messages are void. */
struct err *edge_channel_fill(struct edge_channel *c) MUST_CHECK;
/* Takes the next message from what was read. *ret_found is false if that is incomplete. */
struct err *edge_channel_take(struct edge_channel *c, struct arena *a, struct edge_message *ret,
			      bool *ret_found) MUST_CHECK;

/* For processes of edge/ that have nothing else to do meanwhile. */
struct err *edge_channel_send(struct edge_channel *c, const struct edge_message *m) MUST_CHECK;
struct err *edge_channel_wait(struct edge_channel *c, struct arena *a,
			      struct edge_message *ret) MUST_CHECK;

#endif
