/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Whether nodes are still moving to another master.
 *
 * When a master is lost, thousands of nodes connect to the others at once. On a slow or busy machine
 * that can take longer than the grace period, although no node is lost. Then nodes return one after
 * the other after a long silence, and as long as they do, the remaining ones may be next.
 */
#ifndef CTRL_NODE_NODE_RETURNS_H
#define CTRL_NODE_NODE_RETURNS_H

#include "base/mem.h"

#define NODE_RETURNS 8 /* A few unreliable nodes must not delay the detection of lost ones. */

/* Zeroed at first. Times are monotonic. */
struct node_returns {
	uint64_t at_ms[NODE_RETURNS]; /* A ring. */
	uint32_t next;
};

/* A ready node sent a heartbeat after `silent_ms`. */
void node_returns_add(struct node_returns *r, uint64_t silent_ms, uint64_t grace_ms,
		      uint64_t now_ms);
/* How long a ready node whose grace period has ended may still take; 0: it is lost. At most three grace
 * periods in all. */
uint64_t node_returns_wait(const struct node_returns *r, uint64_t silent_ms, uint64_t grace_ms,
			   uint64_t now_ms);

#endif
