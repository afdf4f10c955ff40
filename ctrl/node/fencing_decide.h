/* SPDX-License-Identifier: Apache-2.0 */
/* What the leader does about the fencing Lease of a node (docs/internals/agent/fencing.md). Pure. */
#ifndef CTRL_NODE_FENCING_DECIDE_H
#define CTRL_NODE_FENCING_DECIDE_H

#include "base/mem.h"

/* The clock of a master may run this much faster than the clocks of a node. */
#define FENCING_DRIFT_PERCENT 5

/* Zeroed at first, and for each new leader. Times are monotonic, plus one. */
struct fencing_watch {
	int64_t revision;
	uint64_t noticed_ms; /* Of the first decision with this revision, */
	uint64_t since_ms;   /* and of the first with a later time. */
};

/* The Lease in the cache, however old that is. */
struct fencing_view {
	int64_t revision;
	int64_t duration_s;
	bool is_revoked;
	bool has_pods; /* Some that are bound to it remain to be deleted. */
	/* It has sent a heartbeat since the last write of the Lease, or is deleted; or the deletion has begun. */
	bool node_is_back;
};

/* Writes of the Lease need its revision as a precondition, and those of a Pod the Pod's. */
enum fencing_action { FENCING_WAIT, FENCING_REVOKE, FENCING_DELETE_PODS, FENCING_DELETE_LEASE };

/* The duration of a Lease with the margin. */
uint64_t fencing_wait_ms(int64_t duration_s);
/* *ret_again_ms: when to decide again without a change; UINT64_MAX for never. */
enum fencing_action fencing_decide(struct fencing_watch *w, const struct fencing_view *v,
				   uint64_t now_ms, uint64_t *ret_again_ms);

#endif
