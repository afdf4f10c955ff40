/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Shares the time of a loop among clients. Work runs at once until the turn has lasted BACKLOG_TURN_MS.
 * The rest waits for later turns, in which the client goes first that has had the least time for its
 * weight. The waiting items of one client run in order.
 *
 * A client that keeps the loop busy while others use it too is paced: all its work waits, and a turn
 * spends only BACKLOG_SLICE_US on such work before it looks for that of the others. While clients that
 * are not busy keep coming, paced work also pauses for a millisecond after each BACKLOG_STRETCH_US:
 * those clients need other threads too, and the kernel makes a thread that never sleeps wait for its CPU.
 *
 * Short slices cost a poll for each request and a commit for each write. So a client that has been
 * alone for BACKLOG_ALONE_MS gets slices of BACKLOG_ALONE_SLICE_US, until another one comes.
 */
#ifndef NET_LOOP_BACKLOG_H
#define NET_LOOP_BACKLOG_H

#include "net/loop/loop.h"

#define BACKLOG_TURN_MS        20
#define BACKLOG_SLICE_US       60
#define BACKLOG_STRETCH_US     250
#define BACKLOG_ALONE_MS       250
#define BACKLOG_ALONE_SLICE_US 1000
/* Busy: it has used this much more than a tenth of the time. */
#define BACKLOG_BURST_US 5000
/* The loop counts as shared for this time after backlog_client_get has changed clients. */
#define BACKLOG_SHARED_MS 10000
/* The highest weight. Such a client is never paced. */
#define BACKLOG_UNPACED 1024U

struct backlog;
struct backlog_client;

/* Zeroed: not waiting. */
struct backlog_item {
	struct backlog_client *client;
	struct list link;
	void (*run)(struct backlog_item *item);
	/* For a `run` that wraps the steps of many kinds of items. */
	void *owner;
	void (*step)(struct backlog_item *item);
};

struct backlog *backlog_new(struct loop *loop);
/* Takes effect with the last reference to a client, so an item may call it. */
void backlog_free(struct backlog *b);

/* Returns a reference, and sets the weight: 1 to BACKLOG_UNPACED. `name` is copied. */
struct backlog_client *backlog_client_get(struct backlog *b, struct bytes name, unsigned weight);
struct backlog_client *backlog_client_ref(struct backlog_client *c);
void backlog_client_unref(struct backlog_client *c); /* NULL is fine. */

/* Calls run(item) inside this call, or in a later turn. An item that waits already keeps its place. */
void backlog_run(struct backlog_client *c, struct backlog_item *item,
		 void (*run)(struct backlog_item *item));
/* The same, but never inside this call. */
void backlog_defer(struct backlog_client *c, struct backlog_item *item,
		   void (*run)(struct backlog_item *item));
void backlog_cancel(struct backlog_item *item); /* Also if it does not wait. */

bool backlog_is_paced(struct backlog_client *c);
/* For an item that could go on: is its time in this turn over? */
bool backlog_should_yield(struct backlog_client *c);
/* For an item that leaves much work to the end of the turn: it counts as a whole slice, whose
 * microseconds are returned. */
uint64_t backlog_end_slice(struct backlog_client *c);

/* Enclose work that is no item. If calls nest, the outermost client pays. */
void backlog_begin(struct backlog_client *c);
void backlog_end(struct backlog_client *c);
void backlog_charge(struct backlog_client *c, uint64_t us); /* For work that cannot be timed. */

#endif
