/* SPDX-License-Identifier: Apache-2.0 */
/* What the leader writes about the machine of a node: the condition Unreachable, Events, and that it
 * answers probes. Pure. */
#ifndef MASTER_FAILOVER_VERDICT_H
#define MASTER_FAILOVER_VERDICT_H

#include "api/machinery/value.h"
#include "master/failover/liveness.h"

#define VERDICT_OBSERVERS 3 /* Those that are named. */

struct verdict {
	enum liveness_state state; /* ANSWERING, SILENT or LOST. */
	const char *leader;
	char *const *observers; /* VERDICT_OBSERVERS of them; NULL = none. */
	const char *address;
};

/* ANSWERING, SILENT or LOST: that of a state, and that which a Node has. */
enum liveness_state verdict_of_state(enum liveness_state state);
enum liveness_state verdict_of_node(const struct value *node);
/* The address at which the machine of a Node is probed, in the arena. "": its tunnel is watched instead.
 * NULL: it is not watched. */
const char *verdict_address(struct arena *a, const struct value *node);

const char *verdict_reason(const struct verdict *v);
const char *verdict_message(struct arena *a, const struct verdict *v);
/* A strategic merge patch of nodes/status, which applies only to this revision of the Node. */
void verdict_patch(const struct verdict *v, int64_t revision, int64_t now_s, struct buf *out);

/* Whether a Node records that its machine has answered probes at this address. */
bool verdict_has_proof(const struct value *node, const char *address);
/* A strategic merge patch of a Node that records this. NULL removes the record. */
void verdict_proof_patch(const char *address, struct buf *out);

#endif
